/** A password and a TOTP code confirm the link of a waiting command. */
import { run } from "./browser.mjs";
import { enterCode, startWithLink } from "./confirmation.mjs";
import { addPassword, appCode, PASSWORD } from "./forms.mjs";
import { button, go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await go(page, "Account security");
  const secret = await addPassword(page);
  const waiting = await startWithLink(given, given.laptop, "access confirm dev@web1 --browser");
  await page.goto(waiting.link);
  await enterCode(page, waiting.code);
  await button(page, "Confirm").click();
  await page.locator("#touch").fill(PASSWORD);
  await page.locator("#touch-code").fill(appCode(secret));
  await button(page, "Verify").click();
  await page.getByRole("heading", { name: "Confirmed" }).waitFor();
  return { found: [], errors, confirmed: await waiting.result };
});
