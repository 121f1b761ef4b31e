/** Only an owner sees the security warnings, and the one about the local admin socket outlasts the checklist. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { button, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const found = [], errors = [];
  for (const [link, count] of [[given.owner, 1], [given.admin, 0]]) {
    const user = await browser();
    const { page } = user;
    const checklist = page.getByRole("region", { name: "Get started" });
    const command = page.getByRole("button", { name: "sudo rap cluster update --local-admin read-only" });
    const look = async (name) => count > 0 && given.pictures && found.push(...await inspect(page, given, name));
    await signIn(page, link);
    await checklist.waitFor();
    await page.getByRole("region", { name: "Single points of failure" }).getByText("no authority has an API listener").waitFor();
    assert.equal(await command.count(), count);
    assert.equal(await checklist.getByText("authority a2 serves resources").count(), count);
    await look("security-checklist");
    await button(checklist, "Dismiss the checklist").click();
    await checklist.waitFor({ state: "detached" });
    assert.equal(await command.count(), count);
    await look("security-dismissed");
    errors.push(...user.errors);
  }
  return { found, errors };
});
