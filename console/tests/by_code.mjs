/** Somebody's first time: a code in the address, the overview, a host that waits, and who did what. */
import { inspect, run } from "./browser.mjs";
import { approve, go, overview } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const found = [];
  await page.goto(given.link);
  await page.getByRole("button", { name: "Sign in" }).waitFor();
  const address = page.url();
  found.push(...(await inspect(page, given, "sign-in")));
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("button", { name: "Skip for now" }).click(); // without a passkey
  await overview(page);
  found.push(...(await inspect(page, given, "overview")));

  const loads = [];
  for (let i = 0; i < 3; i++) {
    await page.reload();
    await overview(page);
    loads.push(await page.evaluate(() => performance.getEntriesByName("shown")[0].startTime));
  }
  await approve(page, given.host);
  await go(page, "Audit log");
  await page.getByText("created the cluster").waitFor();
  const text = await page.innerText("main");
  const images = await page.locator("main img").count();
  await page.evaluate(() => localStorage.setItem("rap-active", String(Date.now() - 31 * 60_000)));
  await page.reload();
  await page.getByText("You were signed out after 30 minutes of inactivity.").waitFor();
  await page.reload();
  await page.getByRole("textbox", { name: "Invite code" }).waitFor();
  return { address, found, errors, loads, text, images };
});
