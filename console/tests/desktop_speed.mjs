/** From a key to the pixel that it changes, in the browser: for tests/bench/desktops. */
import { execFileSync } from "node:child_process";
import { run } from "./browser.mjs";
import { signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await page.goto(`${given.url}/desktop#desk1`);
  await page.getByLabel("Remote password").fill(given.password);
  given.kind === "rdp" && await page.getByLabel("Remote username").fill("na");
  await page.getByRole("button", { name: "Connect", exact: true }).click();
  await page.getByRole("toolbar").waitFor();
  await page.mouse.click(given.x, given.y + 60);
  await page.waitForTimeout(1000); // what the new size changes
  // First, for a canvas that is read is painted in another way from then on.
  const [left, top] = await page.locator("canvas").evaluate((c) => [screenX, screenY + outerHeight - innerHeight + c.getBoundingClientRect().top]);
  const window = JSON.parse(execFileSync("python3", [given.shows, given.display, "keys", left + given.x, Math.round(top) + given.y, given.keys].map(String)));
  const canvas = await page.evaluate(async ([x, y, keys]) => {
    const picture = document.querySelector("canvas").getContext("2d");
    const light = () => picture.getImageData(x, y, 1, 1).data[0] > 128;
    const turn = () => new Promise((go) => {
      const channel = new MessageChannel();
      channel.port1.onmessage = go;
      channel.port2.postMessage(0);
    });
    const press = (type) => document.activeElement.dispatchEvent(new KeyboardEvent(type, { code: "KeyA", key: "a", cancelable: true, bubbles: true }));
    const all = [];
    for (let i = 0; i < keys; i++) {
      const was = light();
      const began = performance.now();
      press("keydown");
      while (light() === was && performance.now() - began < 1000) {
        await turn();
      }
      all.push(performance.now() - began);
      press("keyup");
      await new Promise((go) => setTimeout(go, 100 + Math.random() * 60));
    }
    return all;
  }, [given.x, given.y, given.keys]);
  return { found: [], errors, window, canvas };
});
