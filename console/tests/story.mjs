/** Somebody's first evening at the console, from their passkey to a majority that was lost and is back. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect, run } from "./browser.mjs";
import { approve, button, go, opened, overview } from "./steps.mjs";

await run(async (given, browser) => {
  const own = await browser();
  const { page, errors } = own;
  const found = [];
  /** The test outside does something meanwhile. */
  const ask = async (what) => {
    await writeFile(join(given.folder, what), "");
    while (!existsSync(join(given.folder, `${what}-done`))) {
      await page.waitForTimeout(50);
    }
  };
  const decide = async (verb) => page.getByRole("dialog").getByRole("button", { name: verb, exact: true }).click();

  await own.addPasskey();
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await overview(page);

  await approve(page, given.host); // the passkey confirms it, and all that follows

  await go(page, "Overview");
  await page.getByRole("link", { name: `Node ${given.silent} is offline` }).click();
  await page.getByRole("heading", { name: given.silent }).waitFor();
  await page.getByText(`approved ${given.silent}`).waitFor(); // who decided about it

  await go(page, "Nodes");
  await page.getByLabel("Search nodes").fill(given.well);
  await page.getByRole("link", { name: given.well }).click();
  await page.getByLabel("Assign a role").selectOption("relay-node");
  await page.getByRole("dialog", { name: `Assign the role relay-node to ${given.well}` }).getByText("forwards for nodes").waitFor();
  await decide("Assign");
  await page.getByText(`You assigned the role relay-node to ${given.well}.`).waitFor();
  await page.getByRole("button", { name: "Disable the role relay-node" }).click();
  await decide("Disable role");
  await page.getByText("the role is disabled or awaits verification").waitFor(); // in the list of services
  await page.getByRole("button", { name: "Enable the role relay-node" }).click();
  await decide("Enable role");
  await page.getByText(`You enabled the role relay-node on ${given.well}.`).waitFor();

  await go(page, "My services");
  const terminal = await opened(own, () => page.getByRole("link", { name: `Open terminal on ${given.shell}` }).click());
  const sees = (text) => terminal.locator(".xterm-rows").getByText(text).first().waitFor();
  await terminal.getByLabel("Remote username").fill(given.user);
  await terminal.getByRole("button", { name: "Switch user" }).click();
  await sees(`${given.user}@${given.shell}'s password:`);
  await terminal.keyboard.type(`${given.password}\n`);
  await sees("here>");
  await terminal.keyboard.type("same=shell; clear\n");
  await terminal.reload();
  await sees("here>");
  await terminal.getByLabel("Terminal input").focus();
  await terminal.keyboard.type("echo the-$same-is-here\n");
  await sees("the-shell-is-here");

  await page.bringToFront();
  await go(page, "Sessions");
  await page.getByRole("button", { name: `End ${given.login}'s session on ${given.resource}` }).click();
  await decide("End");
  await page.getByText(`You ended the session of ${given.login}`).waitFor();

  await ask("freeze");
  const banner = page.getByText("the cluster is read-only");
  await banner.waitFor({ timeout: 60_000 });
  await go(page, "Nodes");
  await page.getByRole("link", { name: given.well }).click();
  await page.getByRole("button", { name: `Disable ${given.well}` }).click();
  await page.getByRole("dialog").getByRole("alert").waitFor({ timeout: 60_000 });
  const refusal = await page.getByRole("dialog").innerText();
  found.push(...(await inspect(page, given, "no-majority")));
  await decide("Close");
  await terminal.bringToFront();
  await terminal.keyboard.type("echo still-$same\n"); // sessions need no authority
  await sees("still-shell");
  await page.bringToFront();
  await ask("thaw");
  await banner.waitFor({ state: "detached", timeout: 60_000 });
  return { found, errors, refusal };
});
