/** The host n1 has keyless SSH without a trust anchor. */
import { inspect, run } from "./browser.mjs";
import { go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const found = [];
  const look = async (name) => given.pictures && found.push(...await inspect(page, given, name));
  await signIn(page, given.link);
  await page.getByRole("link", { name: "Keyless SSH on n1 is unverified" }).click();
  await page.getByRole("button", { name: "sudo rap ssh-server on" }).waitFor();
  await page.getByRole("definition").getByText("unverified: run sudo rap ssh-server on").waitFor();
  await look("keyless-node");
  await go(page, "Nodes");
  await page.getByRole("row", { name: /n1.*SSH unverified/ }).waitFor();
  await look("keyless-nodes");
  return { found, errors };
});
