/** A user who has signed in with a passkey keeps working in the console and in a web application, while the Python test causes
 * the faults that `given.faults` names. */
import { addAuthenticator, run } from "./browser.mjs";
import { askOutside, button, go, signOut } from "./steps.mjs";

const RELOAD_AFTER_MS = 2000;
const GIVE_UP_MS = 60_000; // The Python test judges the times.

/** A node that holds the floating address without serving refuses requests or ignores them, so the user has to reload. */
async function open(page, address, mayReload) {
  const load = async (timeout) => {
    await page.goto(address, { timeout, waitUntil: "commit" });
    await page.getByText(`page ${new URL(address).pathname}`).waitFor({ timeout: timeout && 2 * timeout });
    return true;
  };
  for (const end = Date.now() + GIVE_UP_MS; mayReload && Date.now() < end; await page.waitForTimeout(50)) {
    if (await load(RELOAD_AFTER_MS).catch(() => false)) {
      return;
    }
  }
  await load();
}

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  const { cdp, authenticatorId } = await addAuthenticator(page);
  const countPrompts = async () => (await cdp.send("WebAuthn.getCredentials", { authenticatorId })).credentials[0].signCount;
  const signIn = async () => {
    await signOut(page, given.login);
    await button(page, "Sign in with a passkey").click();
    await go(page, "Users");
    await page.getByRole("link", { name: given.login, exact: true }).waitFor();
  };
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await signIn();
  const promptsBefore = await countPrompts();
  const wiki = await context.newPage();
  await open(wiki, `${given.application}/first`, false);

  const seconds = {};
  for (const { name, mayReload } of given.faults) {
    await go(page, "My services");
    await askOutside(given, "step", `prepare ${name}`); // Creates the user that the console must show after the fault.
    await askOutside(given, "step", `cause ${name}`);
    const began = Date.now();
    const timed = async (work) => work.then(() => (Date.now() - began) / 1000);
    const [inConsole, inApplication] = await Promise.all([
      timed(go(page, "Users").then(() => page.getByRole("link", { name, exact: true }).waitFor({ timeout: GIVE_UP_MS }))),
      timed(open(wiki, `${given.application}/${name}`, mayReload)),
    ]);
    seconds[name] = { console: inConsole, application: inApplication };
    await askOutside(given, "step", `finish ${name}`);
    await open(wiki, `${given.application}/later`, false);
  }
  const prompts = await countPrompts() - promptsBefore;
  given.signsInAgain && await signIn();
  return { found: [], errors, seconds, prompts, promptsToSignIn: await countPrompts() - promptsBefore - prompts };
});
