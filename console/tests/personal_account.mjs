/** boss grants a personal account always and sudo on request. bob opens a terminal and requests sudo, and boss renumbers bob.
 * boss also grants a group that the host does not allow, and finds the cause on each page that reports it. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { fill, submit } from "./forms.mjs";
import { button, go, opened, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const [boss, bob] = [await browser(), await browser()];
  const found = [];
  const look = async (page, name) => found.push(...await inspect(page, given, `personal_${name}`, { skipsDark: true }));
  await boss.addPasskey();
  await boss.page.goto(given.boss);
  for (const name of ["Sign in", "Add a passkey", "Done"]) {
    await button(boss.page, name).click();
  }
  await boss.page.goto(`${given.url}/#/people/bob`);
  const dialog = boss.page.locator("dialog.form");
  await button(boss.page, "Grant access").click();
  await fill(dialog, { "Resource": "web1", "Personal account": true });
  await button(dialog, "Add accounts").click();
  const { commands } = await submit(boss.page, null, { "sudo in row 2": true }, "Grant", (stage) => look(boss.page, stage));

  await signIn(bob.page, given.bob);
  const terminal = await opened(bob, () => bob.page.getByRole("link", { name: "Open terminal on web1" }).click());
  const sees = (text) => terminal.locator(".xterm-rows").getByText(text).first().waitFor();
  await sees("$");
  assert.equal(await terminal.getByRole("button", { name: /^Log in as/ }).count(), 0, "+sudo is no account");
  await terminal.keyboard.type("echo I-am-$(id -un)\n");
  await sees("I-am-bob_rap");

  await button(bob.page, "Request +sudo on web1").click();
  await bob.page.getByRole("textbox", { name: "Reason" }).fill("INC-4312");
  await button(bob.page, "Send request").click();
  await go(boss.page, "Access requests");
  await button(boss.page, "Approve access to web1 for bob").click();
  await button(boss.page, "Approve").click();
  await terminal.keyboard.type("until sudo -n true; do sleep 0.2; done; echo I-am-$(sudo id -un)\n");
  await sees("I-am-root");
  await bob.page.reload();
  await bob.page.getByText("as bob_rap · +sudo").waitFor();
  await look(bob.page, "mine");
  await go(bob.page, "Access requests");
  await bob.page.getByRole("link", { name: /web1 as \+sudo/ }).click();
  const second = await opened(bob, () => bob.page.getByRole("link", { name: "Open terminal", exact: true }).click());
  await second.locator(".xterm-rows").getByText("bob_rap@").first().waitFor();

  await boss.page.goto(`${given.url}/#/people/bob`);
  await button(boss.page, "Grant access").click();
  const refused = async (values, text, name) => {
    await fill(dialog, values);
    await button(dialog, "Continue").click();
    await dialog.locator('[data-key="login"]').getByText(text).waitFor();
    await look(boss.page, name);
  };
  await refused({ "Resource": "web1", "SSH accounts": "+1st" }, /must be \+me, \+sudo or \+GROUP/, "bad_group");
  await refused({ "SSH accounts": "+docker", "Session recording": ["must"] }, /\+docker with “Session recording”/, "recorded_group");
  await refused({ "Session recording": [""], "Access": ["*"] }, /\+docker with access on request/, "requested_group");
  await submit(boss.page, null, { Access: [""] }, "Grant");
  for (const [name, path, text] of [
    ["alert", "alerts", /bob_rap .*\(group_not_allowed\) on n1/],
    ["node", "nodes/n1", "on, sudo on, UIDs 70000-99999"],
    ["audit", "audit", /the account bob_rap on n1 has sudo$/],
    ["explain", "why?user=bob&resource=web1", "web1 does not allow the group docker."],
  ]) {
    await boss.page.goto(`${given.url}/#/${path}`);
    await boss.page.getByText(text).first().waitFor();
    await look(boss.page, name);
  }
  await boss.page.getByText("The personal Unix account is bob_rap (UID 70000).").waitFor();

  await boss.page.goto(`${given.url}/#/people/bob`);
  await boss.page.getByText("bob_rap (UID 70000)").waitFor();
  await look(boss.page, "user");
  await button(boss.page, "Renumber bob").click();
  await button(boss.page, "Renumber").click();
  await boss.page.getByText("bob2_rap (UID 70001)").waitFor();
  return { found, commands, errors: [...boss.errors, ...bob.errors] };
});
