/** The search (Ctrl K) finds the standard terms, and the first result of each term opens a useful page. */
import { inspect, run } from "./browser.mjs";
import { arrived, button, go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await signIn(page, given.link);
  await arrived(page);
  const type = async (term) => {
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Search the console" }).fill(term);
  };
  const open = async (term, label, heading) => {
    await type(term);
    await page.getByRole("option", { selected: true }).locator(".label").getByText(label, { exact: true }).waitFor();
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { level: 1, name: heading, exact: true }).waitFor();
    await arrived(page);
    return page.innerText("main");
  };
  const decide = async (name, verb) => {
    await button(page, name).click();
    await page.getByRole("dialog").getByRole("button", { name: verb, exact: true }).click();
    await button(page, name).waitFor({ state: "detached" });
  };

  const pages = {};
  for (const [term, [label, heading]] of Object.entries(given.terms)) {
    pages[term] = await open(term, label, heading);
    await go(page, "My services");
    await page.getByRole("heading", { level: 1, name: "My services" }).waitFor();
  }
  await type("zzz");
  await page.getByText("No results.").waitFor();
  await page.keyboard.press("Escape");

  const found = [];
  for (const [term, name] of given.axe ? [["devices", "Devices"], ["sso", "Single sign-on"]] : []) {
    await open(term, name, name);
    found.push(...await inspect(page, given, term));
  }
  await open("tokens", "Join tokens", "Join tokens");
  await decide(`Revoke the join token ${given.token}`, "Revoke");
  await open("access requests", "Access requests", "Access requests");
  await decide("Deny access to orders for ana", "Deny");
  return { found, errors, pages };
});
