/** A user who holds a grant with --confirm changes factors with a password and a TOTP code. */
import { inspect, run } from "./browser.mjs";
import { addPassword, appCode, PASSWORD } from "./forms.mjs";
import { button, go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await go(page, "Account security");
  const secret = await addPassword(page);
  const verify = async (code) => {
    await page.locator("#touch").fill(PASSWORD);
    await page.locator("#touch-code").fill(code);
    await button(page, "Verify").click();
  };
  const code = appCode(secret);
  await button(page, "Generate codes").click();
  await verify(code === "000000" ? "111111" : "000000");
  await page.getByText("TOTP code is incorrect").waitFor();
  const found = await inspect(page, given, "totp-step-up");
  await verify(code);
  await button(page, "Regenerate codes").click();
  await verify(code);
  await page.getByText("TOTP code was already used").waitFor();
  return { found, errors };
});
