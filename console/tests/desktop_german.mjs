/** Somebody at a German keyboard, before a browser's window: keys are pressed by their places on a display of X, whose clipboard is the
 * computer's. given.there is the display of the desktop, where a terminal writes what it gets into given.typed. */
import { execFile, spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { run } from "./browser.mjs";
import { signIn, until } from "./steps.mjs";

/** What X calls the keys, by what they write on an American keyboard. */
const [Y, Z, MINUS, EQUAL, BACKQUOTE, SEMICOLON, PERIOD, A, E, Q, U, V] = [29, 52, 20, 21, 49, 47, 60, 38, 26, 24, 30, 55];
const [SHIFT, CONTROL, ALT_GR, CAPS_LOCK, NUM_LOCK, PAD_1, INSERT, ENTER] = [50, 37, 108, 66, 77, 87, 118, 36];

const on = async (display, program, ...args) =>
  (await promisify(execFile)(program, args.map(String), { env: { ...process.env, DISPLAY: display }, timeout: 10_000, maxBuffer: 4 << 20 })).stdout;
const clipboardOf = (display) => on(display, "xclip", "-selection", "clipboard", "-o").catch(() => "");

/** The program that holds it ends with its display. */
async function copy(display, text) {
  spawn("xclip", ["-display", display, "-selection", "clipboard"], { stdio: ["pipe", "ignore", "ignore"] }).stdin.end(text);
  await until("the text to be copied", async () => await clipboardOf(display) === text);
}

await run(async (given, browser) => {
  const hands = (...args) => on(given.display, "xdotool", ...args);
  const press = (...keys) => hands(...keys.map((k) => [k].flat()).flatMap((all) =>
    [...all.flatMap((k) => ["keydown", k]), ...all.toReversed().flatMap((k) => ["keyup", k])]));
  let read = 0;
  const rest = async () => (await readFile(given.typed, "utf8").catch(() => "")).slice(read);
  const typed = async (text) => {
    await until(`a line in the desktop: ${text}`, async () => /.\n/.test(await rest()));
    const line = await rest();
    read += line.length;
    if (line.trim() !== text) {
      throw new Error(`${JSON.stringify(line)} was typed there, not ${text}`);
    }
  };
  await hands("key", SHIFT); // the keyboard of programs is there from its first key on
  await on(given.display, "setxkbmap", "de");
  await press(NUM_LOCK); // before there is a desktop that could hear of it

  const { page, errors } = await browser();
  const picture = async (name) => given.pictures && await page.screenshot({ path: join(given.pictures, `${given.name}-${name}.png`) });
  /** It has the size of the window, and the terminal's white. */
  const shown = () => until("the desktop in the size of the window", () => page.locator("canvas").evaluate((c) => {
    const place = c.parentElement;
    return c.width === (place.clientWidth & ~1) && c.height === (place.clientHeight & ~1)
      && c.getContext("2d").getImageData(400, 300, 1, 1).data[0] === 255;
  }));
  const written = () => page.locator("canvas").evaluate((c) =>
    c.getContext("2d").getImageData(0, 0, 300, 120).data.reduce((all, v) => (all * 31 + v) >>> 0, 7));
  const openDesktop = async (first) => {
    await page.getByLabel("Remote password").fill(given.password);
    if (given.kind === "rdp") {
      await page.getByLabel("Remote username").fill("na");
      first && await page.getByLabel("Keyboard layout").selectOption({ label: "German" });
    }
    await page.getByRole("button", { name: "Connect", exact: true }).click();
  };
  await signIn(page, given.link);
  await page.goto(`${given.url}/desktop#${given.resource}`);
  await until("the window", () => hands("search", "--onlyvisible", "--name", given.resource).catch(() => ""));
  const window = (await hands("search", "--onlyvisible", "--name", given.resource)).split("\n")[0];
  const resize = async (w, h) => {
    await hands("windowmove", window, 0, 0, "windowsize", window, w, h, "windowfocus", window);
    await until("the window's size", () => page.evaluate((most) => innerWidth <= most && innerWidth > most - 60, w));
  };
  const click = () => hands("mousemove", 300, 400, "click", 1);
  await resize(1100, 800);
  await openDesktop(true);
  await shown();

  await click();
  await press(Y, Z, MINUS, SEMICOLON, [SHIFT, PERIOD], [ALT_GR, Q], EQUAL, E, BACKQUOTE, A, [SHIFT, EQUAL], [SHIFT, E], ENTER);
  await typed("zyßö:@éâÈ");
  await press(PAD_1, CAPS_LOCK, A, CAPS_LOCK, A, ENTER);
  await typed("1Aa");

  await copy(given.display, "Grüße von hier");
  await press([SHIFT, INSERT]);
  await until("what is pasted", async () => { // the terminal asks for it, and Enter may come first
    await press(ENTER);
    return (await rest()).trim() !== "";
  });
  await typed("Grüße von hier");
  await picture("typed");

  await copy(given.display, given.many.repeat(10_000));
  await press([CONTROL, V]);
  await until("the clipboard there", async () => await clipboardOf(given.there) === given.many.repeat(10_000));
  await press(A, [CONTROL, U]); // a terminal takes the key after Ctrl V as it is; then the line is empty again
  const back = given.many.toUpperCase().slice(0, 20).repeat(10_000);
  await click(); // Firefox lets a page write the clipboard for some seconds after that
  await copy(given.there, back);
  await until("the clipboard here", async () => await clipboardOf(given.display) === back);

  // A film goes as JPEG, from the server too. Once it stands still, it is there to the bit, and so is the text beside it.
  const AREA = [0, 0, 1000, 380];
  const film = spawn("python3", [given.shows, given.there, "film"], { stdio: "ignore" });
  try {
    let [pictures, last] = [0, 0];
    await until("the film to play", async () => { // here its green stands still
      const [red, green] = await page.locator("canvas").evaluate((c) => [...c.getContext("2d").getImageData(420, 80, 1, 1).data]);
      pictures += red !== last && Math.abs(green - 174) < 12;
      last = red;
      return pictures >= 15;
    });
    await picture("film");
    film.kill("SIGSTOP");
    await until("the film without loss", async () => JSON.parse(await on(given.there, "python3", given.shows, given.there, "digest", ...AREA))
      === await page.locator("canvas").evaluate(async (c, area) => {
        const digest = await crypto.subtle.digest("SHA-256", c.getContext("2d").getImageData(...area).data);
        return [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
      }, AREA));
  } finally {
    film.kill("SIGKILL");
  }

  await resize(900, 700);
  await shown();
  await picture("resized");
  const before = await written();

  const began = Date.now();
  await page.reload();
  await openDesktop(false);
  await until("the same desktop", async () => await written() === before);
  const again = Date.now() - began;
  await shown();
  await picture("reloaded");
  await click();
  await press(Y, ENTER);
  await typed("z");
  // For a picture Playwright adds a style of its own, which Firefox refuses.
  return { found: [], errors: errors.filter((e) => !(given.pictures && e.includes("style-src-elem"))), again };
});
