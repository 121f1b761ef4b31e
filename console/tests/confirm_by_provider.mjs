/** The link of a waiting command survives an SSO login, and a second login at the provider confirms it. */
import { run } from "./browser.mjs";
import { enterCode, startWithLink } from "./confirmation.mjs";
import { button } from "./steps.mjs";
import { signInThere } from "./there.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  const waiting = await startWithLink(given, given.laptop, "access confirm db --browser");
  await page.goto(waiting.link);
  await button(page, "Sign in with corp").click();
  await signInThere(page, given.login);
  await enterCode(page, waiting.code);
  await button(page, "Confirm").click();
  const [provider] = await Promise.all([context.waitForEvent("page"), button(page, "Verify with corp").click()]);
  await signInThere(provider, given.login);
  await page.getByRole("heading", { name: "Confirmed" }).waitFor();
  return { found: [], errors, confirmed: await waiting.result };
});
