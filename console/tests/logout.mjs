/** Signing out closes the web application sessions on every authority, and so does another user's sign-in. */
import { inspect, run } from "./browser.mjs";
import { button, signIn, signOut, until } from "./steps.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  /** The ingress node routes by the authority id at the start of the cookie. */
  async function openApp({ url, authority }) {
    await context.addCookies([{ name: "__Host-rap-page", value: `${authority}.0`, domain: new URL(url).hostname, path: "/", secure: true }]);
    const tab = await context.newPage();
    await tab.goto(url);
    await tab.getByText(/visit \d/).waitFor();
    return tab;
  }
  const status = (tab) => tab.evaluate(() => fetch("/data", { cache: "no-store" }).then((r) => r.status, () => 0));
  const closed = (tab) => until("the session closes", async () => (await status(tab)) === 401);

  await signIn(page, given.links[0]);
  const tabs = [];
  for (const app of given.apps) {
    tabs.push(await openApp(app));
  }
  const before = await Promise.all(tabs.map(status));
  await page.locator(".side .account").click();
  await page.getByText("you need a new invite code").waitFor();
  const found = await inspect(page, given, "sign-out-warning");
  await button(page, "Close").click();
  await signOut(page, "ana");
  await page.getByText("You signed out.").waitFor();
  await Promise.all(tabs.map(closed));

  await signIn(page, given.links[1]);
  const inherited = await openApp(given.apps[0]);
  await signIn(page, given.otherUser);
  await closed(inherited);

  await page.route("**/revoke*", (route) => route.abort());
  await signOut(page, "ben");
  const warning = await page.locator(".banner").innerText();
  await page.reload();
  await page.getByRole("heading", { name: "Sign in" }).waitFor();
  return { found, errors, before, warning };
});
