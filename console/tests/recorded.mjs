/** A terminal that has to be recorded says so; whoever may watch it sees what it showed, and not what was typed. */
import { inspect, run } from "./browser.mjs";
import { go, opened, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const dev = await browser();
  const found = [];
  await signIn(dev.page, given.link);
  const terminal = await opened(dev, () => dev.page.getByRole("link", { name: "Open terminal on web1" }).click());
  const sees = (page, text) => page.locator(".xterm-rows").getByText(text).first().waitFor();
  await terminal.getByLabel("Remote username").fill(given.user);
  await terminal.getByRole("button", { name: "Switch user" }).click();
  await sees(terminal, `${given.user}@web1's password:`);
  await terminal.getByText("This session is recorded.").waitFor();
  await terminal.keyboard.type(`${given.password}\n`);
  await sees(terminal, "here>");
  await terminal.keyboard.type("printf '%s-\\303\\251t\\303\\251\\n' $((6 * 7))\n");
  await sees(terminal, "42-été");
  await terminal.reload();
  await terminal.getByText("This session is recorded.").waitFor();
  await sees(terminal, "42-été");
  found.push(...(await inspect(terminal, given, "recorded")));
  await terminal.setViewportSize({ width: 900, height: 700 });
  await terminal.keyboard.type("clear; printf '\\033[2;999H@\\n'\n");
  const edge = (page) => page.locator(".xterm-rows > div").evaluateAll((rows) => rows.map((r) => r.textContent.indexOf("@")).find((at) => at >= 60));
  await sees(terminal, /^ *@/);
  const column = await edge(terminal);
  await terminal.setViewportSize({ width: 1400, height: 700 });
  await terminal.keyboard.type("printf 'wider-\\303\\251t\\303\\251\\n'\n");
  await sees(terminal, "wider-été");
  await terminal.keyboard.type("exit\n");
  await terminal.getByText("The session has ended").waitFor();

  const boss = await browser();
  await signIn(boss.page, given.watcher);
  await go(boss.page, "Sessions");
  const film = await opened(boss, () => boss.page.getByRole("link", { name: "Play dev on web1" }).first().click());
  await film.getByLabel("Playback speed").selectOption("8");
  await sees(film, "wider-été"); // Earlier output is cleared, and may be on the screen too briefly to be seen.
  await film.getByLabel("Play or pause").filter({ hasText: /^Play$/ }).waitFor();
  const place = film.getByLabel("Playback position");
  await place.fill("0");
  await film.locator(".xterm-rows").getByText("wider-été").waitFor({ state: "detached" });
  await place.fill(await place.getAttribute("max")); // all of it at once, and each part in the size that it was written for
  await sees(film, "wider-été");
  await film.getByRole("timer").filter({ hasText: /^(\d+:\d\d) \/ \1$/ }).waitFor();
  await film.locator("#name").filter({ hasText: /^dev: / }).waitFor();
  if (await edge(film) !== column) {
    throw new Error(`what stood in column ${column} is seen in ${await edge(film)}`);
  }
  found.push(...(await inspect(film, given, "watched")), ...(await inspect(boss.page, given, "sessions-recorded")));

  // The slider's last step can be in a later second than the last output.
  const text = '{"width":80,"height":24}\n[1.95,"o","last output"]\n';
  await film.route(/\/recording\?from=0$/, (route) => route.fulfill({ json: { text, next: text.length, more: false } }));
  await film.reload();
  await sees(film, "last output");
  await film.getByLabel("Play or pause").filter({ hasText: /^Play$/ }).waitFor();
  await place.fill("0");
  await place.fill(await place.getAttribute("max"));
  await film.getByRole("timer").filter({ hasText: "0:01 / 0:01" }).waitFor();

  await boss.page.locator(".side .account").click();
  await boss.page.getByRole("button", { name: "Sign out", exact: true }).click();
  await film.getByText("You are not signed in.").waitFor();
  return { found, errors: [...dev.errors, ...boss.errors] };
});
