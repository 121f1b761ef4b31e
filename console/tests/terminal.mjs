/** Who has only a browser: a click opens a shell, which goes when what let them in does. */
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect, run } from "./browser.mjs";
import { button, opened, signIn } from "./steps.mjs";

const OF_ONE_MAX = 8;

await run(async (given, browser) => {
  const own = await browser();
  const { context, page, errors } = own;
  const found = [];
  await signIn(page, given.link);
  await page.getByRole("heading", { name: "My services" }).waitFor();
  found.push(...(await inspect(page, given, "services")));
  const services = await page.innerText("main");

  const openTab = () => opened(own, () => page.getByRole("link", { name: "Open terminal on web1" }).click());
  let terminal = await openTab();
  const screen = (tab = terminal) => tab.locator(".xterm-rows");
  const sees = (text, tab = terminal) => screen(tab).getByText(text).first().waitFor();
  await terminal.getByLabel("Remote username").fill(given.user);
  await terminal.getByRole("button", { name: "Switch user" }).click();
  await sees(`${given.user}@web1's password:`);
  await terminal.keyboard.type(`${given.password}\n`);
  await sees("here>");
  await terminal.keyboard.type("echo $((6 * 7))-$TERM; stty size\n");
  await sees("42-xterm-256color");
  found.push(...(await inspect(terminal, given, "terminal")));
  await terminal.setViewportSize({ width: 700, height: 500 });
  await terminal.keyboard.type("clear; echo \"size $(stty size)\"\n");
  await sees(/^size \d+ \d+/);
  const size = await screen().innerText();

  await terminal.keyboard.type("clear; echo a'rro'w; sleep 1000\n"); // keys that a phone has not
  await sees(/^arrow/);
  await button(terminal, "Ctrl").click();
  await terminal.keyboard.type("c");
  await sees("here>");
  await button(terminal, "Up").click();
  await sees("sleep 1000");
  await terminal.keyboard.press("Control+u");

  await terminal.keyboard.type("printf '\\e]0;%s\\a%s\\n' '<img src=x>'{,-too}\n"); // as its title, and on the screen
  await sees(/^<img src=x>-too/);
  const [title, images] = [await terminal.title(), await terminal.locator("img").count()];

  // More than is kept for who comes back; and a question to the terminal, as editors ask them, which is answered once.
  await terminal.keyboard.type("same=shell; seq 60000; printf '\\e[c'; read -sd c; echo as'k'ed\n");
  await sees(/^asked/);
  await terminal.addInitScript(() => {
    globalThis.WebSocket = new Proxy(WebSocket, { construct: (Own, args) => ((globalThis.protocols = args[1]), new Own(...args)) });
  });
  const isTheSame = async (word) => {
    await sees(/^asked/);
    await terminal.getByLabel("Terminal input").focus();
    await terminal.keyboard.type(`echo ${word}-$same-is-here\n`);
    await sees(new RegExp(`^${word}-shell-is-here`));
  };
  await terminal.reload();
  await isTheSame("the");
  const protocols = await terminal.evaluate(() => globalThis.protocols);

  const first = terminal;
  terminal = await opened(own, () => first.evaluate(() => void open(location.href))); // a copy of the tab
  await first.getByText("This session moved to another tab.").waitFor();
  await isTheSame("that");
  await first.close();

  await terminal.keyboard.down("Control"); // and W
  const [question] = await Promise.all([terminal.waitForEvent("dialog"), terminal.close({ runBeforeUnload: true })]);
  await question.dismiss();
  await terminal.keyboard.up("Control");

  if (given.long) {
    const tab = await openTab();
    const logIn = async () => {
      await sees("password:", tab);
      await tab.getByLabel("Terminal input").focus();
      await tab.keyboard.type(`${given.password}\n`);
      await sees("here>", tab);
    };
    for (let i = 0; i < OF_ONE_MAX; i++) { // shells whose tabs never come back take nobody's room, and not all of them wait
      await logIn();
      await tab.evaluate(() => sessionStorage.clear());
      await tab.reload();
    }
    await logIn();
    await tab.close();
    while ((await readdir(given.terminals)).filter((name) => /^[0-9a-f]{32}$/.test(name)).length > OF_ONE_MAX + 1) {
      await page.waitForTimeout(50);
    }
  }
  await terminal.bringToFront();
  await terminal.getByLabel("Terminal input").focus();

  const lines = "0123456789\n".repeat(8_000); // more than a message of the WebSocket may have
  await terminal.keyboard.type("clear; (stty -echo; echo 'paste'd; wc -c)\n");
  await sees(/^pasted/);
  await terminal.locator(".xterm-helper-textarea").evaluate((area, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    area.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
  }, lines);
  await terminal.keyboard.press("Control+d");
  await sees(String(lines.length));

  await writeFile(join(given.folder, "open"), ""); // the grant is taken away
  const began = Date.now();
  await terminal.getByText("The session has ended").waitFor();
  return { found, errors, services, size, title, images, protocols, last: await screen().innerText(), seconds: (Date.now() - began) / 1000 };
});
