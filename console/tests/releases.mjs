/** Which version runs where, and a rollout that somebody stops. */
import { inspect, run } from "./browser.mjs";
import { button, go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const found = [];
  await signIn(page, given.link);
  await go(page, "Releases");
  await page.getByRole("heading", { name: `Rollout of ${given.version}`, exact: true }).waitFor();
  const row = (node) => page.getByRole("table", { name: "Nodes", exact: true }).getByRole("row", { name: new RegExp(`^${node}`) });
  await row(given.canary).getByText(given.version).waitFor();
  await row(given.other).getByText("waits for its turn").waitFor();
  await page.getByRole("table", { name: "Channels" }).getByRole("row", { name: /^stable/ }).getByText("lab").first().waitFor({ state: "attached" });
  await page.getByRole("heading", { name: "Rollout of next to channel stable" }).waitFor();
  await button(page, `Unpin ${given.pinned}`).waitFor();
  await button(page, `Block ${given.version}`).waitFor();
  found.push(...(await inspect(page, given, "rollout")));
  await page.getByRole("button", { name: `Pause the rollout of ${given.version}`, exact: true }).click();
  await page.getByRole("dialog").getByText("No more nodes start to upgrade.").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Pause", exact: true }).click();
  await page.getByText("The rollout is paused.").waitFor();
  return { found, errors, text: await page.innerText("main") };
});
