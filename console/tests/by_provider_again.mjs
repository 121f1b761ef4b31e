/** Somebody without a passkey decides what matters: their company's provider confirms it, in a window of its own. */
import { addAuthenticator, inspect, run } from "./browser.mjs";
import { approve, button, go } from "./steps.mjs";
import { signInThere } from "./there.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  await addAuthenticator(page);
  await page.goto(given.url);
  await button(page, "Sign in with corp").click();
  await signInThere(page, given.login);

  const question = page.getByRole("dialog", { name: "Verify your identity" });
  const once = question.getByRole("button", { name: "Verify with corp" });
  const lost = question.getByRole("button", { name: "Reopen the corp window" });
  const windowBy = async (pressed) => {
    const [there] = await Promise.all([context.waitForEvent("page"), pressed.click()]);
    await there.locator("input[name=login]").waitFor(); // Chromium can lose a request to close a window that is still navigating.
    return there;
  };
  const confirm = async (pressed) => {
    const there = await windowBy(pressed);
    const closed = there.waitForEvent("close");
    await signInThere(there, given.login);
    await closed;
  };

  const confirmAtSecondAttempt = async () => {
    await once.waitFor();
    const violations = await inspect(page, given, "by-company");
    await (await windowBy(once)).close(); // by mistake
    await confirm(lost);
    return violations;
  };

  page.setDefaultTimeout(60_000); // The approval waits through the inspection and both windows.
  const [, found] = await Promise.all([approve(page, given.host), confirmAtSecondAttempt()]);

  await go(page, "Account security");
  await button(page, "Add a passkey").click();
  await confirm(once);
  await button(page, "Done").waitFor();
  const text = await page.innerText("main");
  return { found, errors, text };
});
