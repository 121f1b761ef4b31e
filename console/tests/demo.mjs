/** The link that `./dev demo --keep` prints signs its user in, after the browser's certificate warning. */
import { join } from "node:path";
import { run } from "./browser.mjs";
import { arrived, button, go, overview } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const warning = await page.goto(given.link).then(() => "", String);
  await page.locator("#details-button").click();
  await page.locator("#proceed-link").click();
  await page.getByRole("button", { name: "Sign in" }).click();
  await button(page, "Skip for now").click(); // Skip the offer to add an MFA factor.
  await overview(page);
  given.pictures && await page.screenshot({ path: join(given.pictures, "demo.png") });
  await go(page, "Nodes");
  await arrived(page);
  await page.getByRole("link", { name: "n3", exact: true }).waitFor();
  return { warning, errors, nodes: await page.innerText("main") };
});
