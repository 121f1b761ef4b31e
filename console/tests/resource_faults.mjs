/** The pool member n2 lacks the secret of `missing`, and no member reaches the target of `down`. */
import { inspect, run } from "./browser.mjs";
import { go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const found = [];
  const look = async (name) => given.pictures && found.push(...await inspect(page, given, name));
  await signIn(page, given.link);
  await page.getByRole("link", { name: "Resource missing is failing on n2 (secret missing)" }).waitFor();
  await go(page, "Resources");
  await page.getByRole("row", { name: /down.*failing.*no node works/ }).waitFor();
  const row = page.getByRole("row", { name: /missing.*partly failing.*works on 1 of 2: n2 \(secret missing\)/ });
  await row.waitFor();
  await look("faults-list");
  await row.getByRole("link").first().click();
  await page.getByRole("definition").getByText(/^n2: cannot use the secret: .*secrets-n2\/missing/).waitFor();
  await look("faults-resource");
  return { found, errors };
});
