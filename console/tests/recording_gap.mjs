/** A recording that reaches its size limit: the terminal says that it is no longer recorded, and the list and the player warn.
 * An administrator then deletes it. */
import { inspect, run } from "./browser.mjs";
import { button, go, opened, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const dev = await browser();
  await signIn(dev.page, given.link);
  const terminal = await opened(dev, () => dev.page.getByRole("link", { name: "Open terminal on web1" }).click());
  const sees = (page, text) => page.locator(".xterm-rows").getByText(text).first().waitFor();
  await terminal.getByLabel("Remote username").fill(given.user);
  await terminal.getByRole("button", { name: "Switch user" }).click();
  await sees(terminal, `${given.user}@web1's password:`);
  await terminal.keyboard.type(`${given.password}\n`);
  await sees(terminal, "here>");
  await terminal.getByText("This session is recorded.").waitFor();
  await terminal.keyboard.type("head -c 200000 /dev/zero; echo af''ter\n");
  await sees(terminal, "after");
  await terminal.getByText(/^This session is not being recorded: the recording reached its size limit/).waitFor();
  await terminal.keyboard.type("exit\n");
  await terminal.getByText("The session has ended").waitFor();

  const boss = await browser();
  await signIn(boss.page, given.watcher);
  await go(boss.page, "Sessions");
  await boss.page.getByText("Recordings", { exact: true }).click();
  const row = boss.page.getByRole("row").filter({ hasText: "(incomplete)" });
  const film = await opened(boss, () => row.getByRole("link", { name: "Play dev on web1" }).click());
  await film.getByText("This recording is incomplete: it reached the size limit for one recording.").waitFor();
  await sees(film, "here>");
  const found = await inspect(film, given, "watched-incomplete");

  await row.getByRole("link", { name: "dev on web1", exact: true }).click();
  await button(boss.page, "Delete recording of dev on web1").click();
  await boss.page.getByRole("dialog").getByRole("textbox").fill("contains a password");
  await button(boss.page.getByRole("dialog"), "Delete recording").click();
  await boss.page.getByText(/^boss deleted this recording on/).waitFor();
  await boss.page.getByRole("link", { name: "Play dev on web1" }).waitFor({ state: "detached" });
  return { found, errors: [...dev.errors, ...boss.errors] };
});
