/** An administrator follows the alert of an upgraded grant and narrows the grant, then keeps another one from the list. */
import { inspect, run } from "./browser.mjs";
import { submit } from "./forms.mjs";
import { arrived, button, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const found = [];
  const look = async (name) => found.push(...await inspect(page, given, name, { skipsDark: true }));
  await signIn(page, given.link);
  await page.getByRole("link", { name: "Grant deploy opens more than its accounts suggest" }).click();
  await page.getByRole("heading", { level: 1, name: "Grant for ana" }).waitFor();
  const review = "Review access to env=prod as deploy for ana";
  const narrowed = await submit(page, review, {}, "Save", (stage) => stage === "form" && look("grant-review"));
  await button(page, review).waitFor({ state: "detached" });
  await page.locator("main").getByRole("link", { name: "Grants" }).last().click();
  await page.getByRole("heading", { level: 1, name: "Grants" }).waitFor();
  await arrived(page);
  await look("grants-unreviewed");
  await submit(page, "Review access to * with database role app for ana", { Decision: ["keep"] }, "Save");
  return { found, errors, narrowed: narrowed.effects };
});
