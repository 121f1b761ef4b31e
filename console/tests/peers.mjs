/** The peers of a cluster, and the marks of its guests. */
import { inspect, run } from "./browser.mjs";
import { go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const seen = { found: [], errors };
  await signIn(page, given.link);
  for (const [name, shown] of [["Certificates", "Chain of trust"], ["Teams", "hq:ops"], ["Users", "hq:ben"]]) {
    await go(page, name);
    await page.getByText(shown).first().waitFor();
    seen.found.push(...(await inspect(page, given, `peers-${name}`)));
    seen[name] = await page.innerText("main");
  }
  await page.getByRole("link", { name: "hq:ben" }).first().click();
  await page.getByRole("heading", { name: "hq:ben" }).waitFor();
  seen.found.push(...(await inspect(page, given, "peers-guest")));
  return { ...seen, guest: await page.innerText("main") };
});
