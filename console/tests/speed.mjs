/** For tests/bench/consoles: how long it takes from asking for each page, in a tab that has nothing of it, until it is drawn with all its
 * answers. The browser's cache is off. */
import { run } from "./browser.mjs";
import { PAGES, signIn } from "./steps.mjs";

const TIMES = 3;
const TINY_PAGES = 2;

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  await signIn(page, given.link);
  const cdp = await context.newCDPSession(page);
  await cdp.send("Network.enable");
  await cdp.send("Network.setCacheDisabled", { cacheDisabled: true });
  await page.addInitScript(() => {
    globalThis.drawn = new Promise((resolve) => new MutationObserver((_, observer) => {
      if (document.querySelector("main h1") !== null && document.querySelector("main .loading") === null) {
        observer.disconnect();
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
      }
    }).observe(document, { childList: true, subtree: true }));
  });
  const took = {};
  let bytes = 0;
  for (const path of [...PAGES.slice(0, given.tiny ? TINY_PAGES : undefined).map((p) => p.path), ...given.more]) {
    took[path] = [];
    for (let i = 0; i < (given.tiny ? 1 : TIMES); i++) {
      await page.goto("about:blank");
      await page.goto(`${given.url}/#/${path}`, { waitUntil: "commit" });
      took[path].push(await page.evaluate(() => globalThis.drawn));
    }
    (await page.locator("main .refused").count()) > 0 && errors.push(`${path}: ${await page.innerText("main")}`);
    bytes ||= await page.evaluate(() => performance.getEntries().filter((e) => "encodedBodySize" in e && !e.name.includes("/v1/"))
      .reduce((sum, e) => sum + e.encodedBodySize, 0));
    given.pictures && await page.screenshot({ path: `${given.pictures}/large-${path.replace(/\W/g, "-") || "overview"}.png` });
  }
  return { found: [], errors, took, bytes };
});
