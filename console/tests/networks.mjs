/** Which node leads to a network, who is next, and why nobody does. */
import { inspect, run } from "./browser.mjs";
import { go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await go(page, "Subnets");
  await page.getByText("No active router for office.").waitFor();
  await page.getByText(given.why).first().waitFor();
  return { found: await inspect(page, given, "networks"), errors };
});
