/** Every page that console/src/pages.ts has, and the first thing that each leads to, as whoever may see all has them; what opens over a
 * page; and what people see who may not, or not yet. given.furnished: there is something of each kind.
 *
 * Each view takes up to four runs of axe, so one run inspects only the views of given.part: "pages", "details" (the first item of each page)
 * or "other" (sign-in, errors, dialogs and a guest's views). Without given.axe, axe checks the pages of given.sample. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { arrived, go, opened, PAGES, signIn, waitInPage } from "./steps.mjs";

await run(async (given, browser) => {
  const found = [];
  const audited = (name) => (given.sample?.includes(name) ? { axe: "desktop", ...given } : given);
  const look = async (page, name) => found.push(...(await inspect(page, audited(name), `${given.furnished ? "" : "empty-"}${name}`)));
  const boss = await browser();
  const { page, errors } = boss;

  await page.goto(given.url);
  await page.getByRole("textbox", { name: "Invite code" }).fill("NO-SUCH-CODE");
  await page.getByRole("button", { name: "Sign in", exact: true }).click();
  await page.getByRole("alert").waitFor();
  if (given.part === "other") {
    await look(page, "sign-in-refused");
    for (const way of ["Password", "Recovery code"]) {
      await page.getByText(way, { exact: true }).click();
      await look(page, `sign-in-${way.split(" ")[0]}`);
    }
  }

  await signIn(page, given.link);
  await arrived(page);
  if (PAGES.length < 15) {
    throw new Error(`only ${PAGES.length} pages were found in console/src/pages.ts`);
  }
  for (const { path, name, one } of given.part === "other" ? [] : PAGES) {
    await (path === "requests" && !given.furnished ? page.goto(`${given.url}/#/requests`) : go(page, name)); // No row links to an empty list.
    await waitInPage(page, (title) => document.title.includes(`${title} · `), name);
    await arrived(page);
    given.part === "pages" && await look(page, path || "overview");
    given.furnished && path === "mesh" && await page.getByText("n2 has no link.").waitFor(); // it is silent
    const first = page.locator(`main a[href^="#/${path}/"]`).first();
    const isGrant = path === "grants" && given.furnished; // Only an alert links to the page of a grant.
    if (isGrant || (path !== "" && await first.count() > 0)) {
      await (isGrant ? page.goto(`${given.url}/#/grants/${given.grant}`) : first.click());
      await arrived(page);
      (given.part === "details" || !given.furnished) && await look(page, `${path}-one`);
    } else if (one && given.furnished) {
      throw new Error(`${name} leads to nothing: let tests/e2e/pages_tests.py make one`);
    }
  }
  if (given.part !== "other") {
    return { found, errors };
  }

  for (const nowhere of ["nowhere", "nodes/nobody", "people/nobody", "workloads/none", "roles/none", "resources/none", "teams/none", "open/none"]) {
    await page.goto(`${given.url}/#/${nowhere}`);
    await arrived(page);
    await look(page, nowhere.replace("/", "-"));
  }
  const closes = async (name) => {
    await look(page, name);
    await page.keyboard.press("Escape");
    await page.getByRole("dialog").waitFor({ state: "detached" });
  };
  await page.keyboard.press("Control+k");
  await page.getByRole("option").first().waitFor();
  await closes("palette");
  await page.keyboard.press("?");
  await closes("help");
  await page.locator(".side .account").click();
  await closes("account");

  const guest = await browser();
  await signIn(guest.page, given.guest);
  await arrived(guest.page);
  await look(guest.page, "guest");
  await guest.page.goto(`${given.url}/#/nodes`);
  await guest.page.getByRole("heading", { name: "Permission denied" }).waitFor();
  await look(guest.page, "denied");
  for (const path of [...PAGES.map((p) => p.path).filter((path) => !["", "organization"].includes(path)), "mine"]) {
    await guest.page.goto(`${given.url}/#/${path}`);
    await waitInPage(guest.page, (name) => document.title.startsWith(name), PAGES.find((p) => p.path === path).name);
    await arrived(guest.page);
    const text = await guest.page.locator("main").textContent();
    assert.doesNotMatch(text, /rap (grant|user|node|release|resource|team|token|cluster) /, `a user without a role on #/${path}`);
  }
  await go(guest.page, "My services");
  for (const [kind, name] of [["terminal on", "web1"], ["desktop", "desk1"]]) {
    const other = await opened(guest, () => guest.page.getByRole("link", { name: `Open ${kind} ${name}` }).click());
    await other.locator("#status").getByText(/\w{3}.*[^…]$/).waitFor(); // nothing is behind it, and it says so
    await look(other, name);
  }
  return { found, errors: [...errors, ...guest.errors] };
});
