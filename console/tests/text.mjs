/** How often each of some pages shows a script as text, and whether it became more than that. */
import { run } from "./browser.mjs";
import { arrived, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const pages = {};
  await signIn(page, given.link);
  for (const path of given.pages) {
    await page.goto("about:blank");
    await page.goto(`${given.url}/#/${path}`);
    await arrived(page);
    pages[path] = { times: (await page.innerText("main")).split(given.script).length - 1, images: await page.locator("img").count(),
      commands: await page.locator("main .head code").allTextContents() };
  }
  return { found: [], errors, pages };
});
