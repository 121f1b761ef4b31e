/** Web application sessions of an earlier sign-in survive the idle timeout, but no sign-out and no sign-in of another user. */
import { inspect, run } from "./browser.mjs";
import { arrived, button, signIn, signOut, until } from "./steps.mjs";

const DAY_MS = 86_400_000;

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  const status = (tab) => tab.evaluate(() => fetch("/data", { cache: "no-store" }).then((r) => r.status, () => 0));
  const closed = (tab, why) => until(`the session closes ${why}`, async () => (await status(tab)) === 401).then(() => tab.close());
  const signInAs = async (login) => {
    await signIn(page, given.links[login].pop());
    await arrived(page);
  };
  const signInAndOpen = async (login) => {
    await signInAs(login);
    const tab = await context.newPage();
    await tab.goto(given.app);
    await tab.getByText(/visit \d/).waitFor();
    await page.bringToFront();
    return tab;
  };
  const timedOut = () => page.getByText("You were signed out after 30 minutes of inactivity.").waitFor();
  const leftOver = button(page, "Sign out of web applications");

  // The console stays open, and its idle timeout occurred three days before the sign-out.
  let app = await signInAndOpen("ana");
  await page.evaluate((ago) => {
    const now = Date.now;
    Date.now = () => now() - ago;
    localStorage.setItem("rap-active", "1");
  }, 3 * DAY_MS);
  await page.keyboard.press("Shift");
  await timedOut();
  await leftOver.waitFor();
  await page.reload();
  await page.evaluate(() => localStorage.setItem("rap-active", String(Date.now())));
  await page.reload();
  await leftOver.waitFor(); // The key is gone: recent activity does not bring the sign-in back.
  await signInAs("ana");
  const afterTimeout = await status(app);
  await signOut(page, "ana");
  await closed(app, "at the sign-out after an idle timeout");

  app = await signInAndOpen("ana");
  await signInAs("ana");
  await signOut(page, "ana");
  await closed(app, "after a second sign-in and a sign-out");

  // The console finds out about the idle timeout when it is loaded.
  app = await signInAndOpen("ana");
  await page.evaluate(() => localStorage.setItem("rap-active", "1"));
  await page.reload();
  await timedOut();
  await signInAs("ben");
  await closed(app, "when another user signs in after an idle timeout");

  app = await signInAndOpen("ana");
  await page.route("**/revoke*", (route) => route.abort());
  await signOut(page, "ana");
  await page.getByText("did not confirm the sign-out").waitFor();
  await leftOver.waitFor();
  const found = await inspect(page, given, "earlier-sessions");
  const afterFailure = await status(app);
  await page.unroute("**/revoke*");
  await leftOver.click();
  await closed(app, "when a failed sign-out is repeated");
  await leftOver.waitFor({ state: "detached" });
  return { found, errors, afterTimeout, afterFailure };
});
