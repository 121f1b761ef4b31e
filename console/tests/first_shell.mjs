/** From the link that `rap init` prints, through the checklist and the guided flows. The host's sshd also stands in for a database and a
 * web server, because a health check only opens a connection. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { inspect, run } from "./browser.mjs";
import { counter } from "./counting.mjs";
import { copyTexts, fill, submit } from "./forms.mjs";
import { runOnHost, shownCommand, signInWithPasskey } from "./new_host.mjs";
import { button, go, opened, overview } from "./steps.mjs";

/** Answers the first message of each connection. Returns the port. */
async function serve(answer) {
  const server = createServer((socket) => socket.once("data", () => socket.end(answer)).on("error", () => undefined)).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return server.address().port;
}

/** Holds back the authority's greeting until the test calls `connect`. */
function delayShell() {
  const { set } = Object.getOwnPropertyDescriptor(WebSocket.prototype, "onmessage");
  Object.defineProperty(WebSocket.prototype, "onmessage", {
    set(handle) {
      const connected = new Promise((resolve) => (globalThis.connect = resolve));
      set.call(this, (message) => connected.then(() => handle(message)));
    },
  });
}

await run(async (given, browser) => {
  const boss = await browser();
  const { page, errors } = boss;
  const found = [];
  const look = async (name, tab = page) => found.push(...await inspect(tab, given, name, { skipsDark: true }));
  const picture = (name, tab = page) => given.pictures && look(name, tab);
  const dialog = page.locator("dialog.form");
  const checklist = page.getByRole("region", { name: "Get started" });
  await signInWithPasskey(page, given.link);
  const counts = counter(page);
  const counted = async () => ({ clicks: await counts.clicks(), prompts: await counts.prompts() });
  const progress = [await checklist.getByText("of 8 done").innerText()];
  await picture("checklist");

  await counts.reset();
  await button(checklist, "Add a host").click();
  await fill(dialog, { "Unix account": "dev", "Labels": "env=prod" });
  await picture("host-form");
  await button(dialog, "Continue").click();
  await button(dialog, "Create the command").waitFor();
  await picture("host-review");
  await button(dialog, "Create the command").click();
  const command = await shownCommand(dialog);
  await look("host-command");
  assert.equal(await runOnHost(given, command, "web1"), 0);
  await dialog.getByText("web1 reaches its SSH server", { exact: true }).waitFor();
  await picture("host-ready");
  await boss.context.addInitScript(delayShell);
  const terminal = await opened(boss, () => dialog.getByRole("link", { name: "Open terminal" }).click());
  const sees = (text) => terminal.locator(".xterm-rows").getByText(text).first().waitFor();
  await terminal.waitForFunction(() => globalThis.connect !== undefined);
  await terminal.keyboard.type("early=I-am; ec"); // The line begins before the shell exists.
  await terminal.evaluate(() => globalThis.connect());
  await sees("$");
  await terminal.keyboard.type("ho $early-$(id -un)\n");
  await sees("I-am-dev");
  await picture("terminal", terminal);
  await terminal.close();
  const host = await counted();
  await page.keyboard.press("Escape");

  await button(page, "Add").click();
  await page.getByRole("button", { name: /^User/ }).click();
  await submit(page, null, { "Names or email addresses": "ana", "Teams": "dev" }, "Invite", (stage) => picture(`invite-${stage}`)); // There is no team yet.
  await go(page, "Users");
  await page.getByRole("row", { name: /ana dev .*invited/ }).waitFor();
  await page.getByRole("row", { name: /owner .*web1 .*active (now|\d+ \w+ ago)/ }).waitFor();
  await look("users");
  await go(page, "My services");
  await page.getByRole("heading", { name: "web1" }).waitFor();
  assert.deepEqual(await page.getByLabel("Label").locator("option").allTextContents(), ["All labels", "env=prod"]);
  assert.doesNotMatch(await page.innerText("main"), /host-id/);
  await picture("services");
  await go(page, "Resources");

  await counts.reset();
  await button(page, "Add").click();
  await page.getByRole("button", { name: /^Database/ }).waitFor();
  await look("add-menu");
  await page.getByRole("button", { name: /^Database/ }).click();
  await fill(dialog, { "Name": "db1", "Address": `postgres://app:hunter2@localhost:${given.closed}/app`, "Users who get access": "", "Teams that get access": "dev" });
  await dialog.getByText("Remove the user name and password.").waitFor();
  await fill(dialog, { Address: `localhost:${given.closed}` });
  assert.equal(await dialog.getByLabel("Serving node", { exact: true }).inputValue(), "web1");
  await picture("database-form");
  await button(dialog, "Continue").click();
  await button(dialog, "Add and check").click();
  await dialog.getByText(`cannot connect to port ${given.closed} of localhost: connection refused`).waitFor();
  const database = await counted();
  await look("database-wrong-port");
  await dialog.getByLabel("Address").fill("localhost:22");
  await page.keyboard.press("Enter");
  await dialog.getByText("port 22 of localhost is not a postgres server").waitFor();
  const postgres = `localhost:${await serve("N")}`; // PostgreSQL declines TLS with this byte.
  await dialog.getByLabel("Address").fill(postgres);
  await page.keyboard.press("Enter");
  await dialog.getByText(`web1 reaches ${postgres}`, { exact: true }).waitFor();
  const lines = await copyTexts(dialog);
  await picture("database-ready");
  await page.keyboard.press("Escape");

  await counts.reset(); // This flow uses only the keyboard.
  assert.equal(await page.locator(":focus").innerText(), "Add");
  await page.keyboard.press("Enter");
  await page.locator(":focus", { hasText: /^Host/ }).waitFor();
  for (const key of ["ArrowDown", "ArrowDown", "Enter"]) {
    await page.keyboard.press(key);
  }
  await dialog.locator("input:focus").waitFor();
  await page.keyboard.type("wiki");
  await page.keyboard.press("Tab");
  const wiki = `127.0.0.1:${await serve("HTTP/1.1 204 No Content\r\n\r\n")}`;
  await page.keyboard.type(`http://${wiki}/start`);
  await picture("web-form");
  await button(dialog, "Continue").press("Enter");
  await button(dialog, "Add and check").press("Enter");
  await dialog.getByText("Browsers need an ingress node").waitFor();
  await dialog.getByText(`web1 reaches ${wiki}`, { exact: true }).waitFor();
  assert.doesNotMatch(await dialog.innerText(), /`|role:/);
  const web = await counted();
  await picture("web-ready");
  await page.keyboard.press("Escape");

  await go(page, "Overview");
  await checklist.getByText("Grant access to others (done)").waitFor();
  progress.push(await checklist.getByText("of 8 done").innerText());
  await look("checklist-later");
  await boss.context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.setViewportSize({ width: 390, height: 844 });
  await checklist.getByRole("listitem").filter({ hasText: "Add two more authorities" }).locator(".copy").click();
  await checklist.getByText("Copied").waitFor();
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), "sudo rap authority add NODE --owner-dir DIR");
  await page.setViewportSize({ width: 1280, height: 800 });
  assert.equal(await checklist.locator(".is-done > .icon").count(), await checklist.locator(".is-done").count());
  assert.doesNotMatch(await page.innerText("main"), /covered|Leader/);
  await button(checklist, "Dismiss the checklist").click();
  await page.reload();
  await overview(page);
  await button(page, "Add").click();
  await button(page, "Show the checklist").waitFor();
  assert.equal(await checklist.count(), 0);
  await button(page, "Show the checklist").click();
  await checklist.waitFor();
  return { found, errors, host, database, web, progress, lines, command: command.replace(/rapj1_\S+/, "TOKEN") };
});
