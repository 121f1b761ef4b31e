/** A desktop that has to be recorded says so; whoever may watch it sees the same picture, by the same page. */
import { readFile } from "node:fs/promises";
import { run } from "./browser.mjs";
import { go, opened, signIn, until } from "./steps.mjs";

/** Where the terminal writes. */
const seen = (page) => page.locator("canvas").evaluate((c) =>
  c.width < 400 ? "" : Array.from(c.getContext("2d").getImageData(0, 0, 400, 60).data).reduce((all, v) => (all * 31 + v) >>> 0, 7).toString());

await run(async (given, browser) => {
  const dev = await browser();
  await dev.context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await signIn(dev.page, given.link);
  const desktop = await opened(dev, () => dev.page.getByRole("link", { name: "Open desktop desk1" }).click());
  await desktop.getByLabel("Remote password").fill(given.password);
  await desktop.getByRole("button", { name: "Connect", exact: true }).click();
  await desktop.getByText("This session is recorded.").waitFor();
  await desktop.getByRole("toolbar").waitFor();
  await desktop.mouse.click(200, 200);
  await until("what is typed", async () => {
    await desktop.keyboard.type("to be seen again\n");
    return (await readFile(given.typed, "utf8").catch(() => "")).includes("to be seen again\n");
  });
  let live = "";
  await until("the picture to rest", async () => live !== "" && live === await seen(desktop) || (live = await seen(desktop), await desktop.waitForTimeout(1000), false));
  await desktop.close();

  const boss = await browser();
  await signIn(boss.page, given.watcher);
  await go(boss.page, "Sessions");
  const film = await opened(boss, () => boss.page.getByRole("link", { name: "Play dev on desk1" }).first().click());
  await film.getByLabel("Playback speed").selectOption("8");
  await until("the same picture", async () => await seen(film) === live);
  return { found: [], errors: [...dev.errors, ...boss.errors] };
});
