/** Overview lists the single points of failure by node, and follows the cluster without a reload. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { askOutside, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const list = page.getByRole("region", { name: "Single points of failure" });
  const command = (text) => list.getByRole("button", { name: `Copy the command: ${text}` });
  const nodes = () => list.getByRole("heading", { level: 3 }).allTextContents();
  await signIn(page, given.link);
  await list.getByText("If a1 fails, no authority has an API listener for clients. On another authority, set api in rap.yaml, and run:").waitFor();
  assert.deepEqual(await nodes(), ["a1", "n1", "a2"]);
  await list.getByText("1 more node").click();
  await command("rap resource set db --pool POOL").waitFor();
  assert.equal(await command("rap pool add edge NODE").count(), 1);
  const found = await inspect(page, given, "single-points", { skipsDark: !given.pictures });

  await askOutside(given, "remedy");
  await list.getByText("None were found.").waitFor();
  assert.deepEqual(await nodes(), []);

  await askOutside(given, "failure");
  await list.getByText("no relay connects the nodes and clients that have no direct path (a3 is offline)").waitFor();
  await list.getByRole("link", { name: "n1" }).click();
  await page.getByRole("heading", { name: "n1", level: 1 }).waitFor();
  return { found, errors };
});
