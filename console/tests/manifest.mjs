/** A workload's new manifest on its way, and somebody who stops it. */
import { inspect, run } from "./browser.mjs";
import { button, go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await go(page, "Workloads");
  await page.getByRole("link", { name: "web" }).first().click();
  const rollout = page.getByRole("region", { name: "Manifest rollout" });
  await rollout.getByText("The rollout is in progress.").waitFor();
  await rollout.getByRole("row", { name: new RegExp(`^${given.canary}`) }).getByText("new").waitFor();
  await rollout.getByRole("row", { name: new RegExp(`^${given.other}`) }).getByText("waits for its turn").waitFor();
  await page.getByRole("cell", { name: "shop@2.1", exact: true }).waitFor();
  const found = await inspect(page, given, "manifest");
  await button(page, "Pause the rollout of web").click();
  await page.getByRole("dialog").getByText("rap rollout pause --workload web").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Pause", exact: true }).click();
  await rollout.getByText("The rollout is paused.").waitFor();
  return { found, errors };
});
