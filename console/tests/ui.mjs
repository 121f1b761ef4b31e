/** The page of several clusters: where somebody is needed comes first, and it leads to their consoles. */
import { inspect, run } from "./browser.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await page.goto(given.page);
  await page.getByRole("heading", { name: "Clusters" }).waitFor();
  const found = await inspect(page, given, "clusters");
  const [text, links] = [await page.innerText("main"), await page.locator("main a").evaluateAll((all) => all.map((a) => a.href))];
  await page.clock.install();
  await page.reload();
  await page.route(given.page, (route) => route.abort()); // as when the program has ended
  await page.clock.runFor(10_000);
  await page.getByText("This page has expired").waitFor();
  return { found, errors, text, links };
});
