/** A passkey confirms the links of two waiting commands, a terminal and a web application. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { enterCode, signInWithPasskey, startWithLink, usesShell } from "./confirmation.mjs";
import { button } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors, countNewPrompts } = await signInWithPasskey(given, browser);
  const found = [];
  const look = async (name) => given.inspects && found.push(...await inspect(page, given, name));
  const [dev, ops] = await Promise.all(["dev", "ops"].map((account) => startWithLink(given, given.laptop, `ssh ${account}@web1 whoami`)));
  const refuses = async (link, code) => {
    await page.goto(link);
    await enterCode(page, code);
    await page.getByText("This code belongs to another request. Close this page, and use the URL in your terminal.").waitFor();
  };
  await refuses(ops.link, dev.code);
  await look("confirm-code");
  await enterCode(page, ops.code);
  await page.getByText("web1 as ops").waitFor();
  await refuses(dev.link, ops.code); // Only the fragment changes, and the checked code must not carry over.
  await enterCode(page, dev.code);
  await page.getByText("web1 as dev").waitFor();
  const shown = await page.innerText("main");
  await look("confirm-request");
  await button(page, "Confirm").click();
  await page.getByRole("heading", { name: "Confirmed" }).waitFor();
  await look("confirm-done");
  const confirmed = await dev.result;
  assert.equal(await countNewPrompts(), 1);
  assert.equal(ops.child.exitCode, null, "the other command still waits");
  ops.child.kill();

  await page.goto(`${given.url}/terminal#dev@web1`); // The laptop's window does not open the browser.
  await usesShell(page, "dev");
  assert.equal(await countNewPrompts(), 1);

  const address = `${given.app}/report?from=a%20b&to=//c#part`;
  await page.goto(address, { waitUntil: "commit" });
  await page.getByText("ok", { exact: true }).waitFor();
  assert.equal(page.url(), address);
  assert.equal(await countNewPrompts(), 1);
  return { found, errors, shown, confirmed };
});
