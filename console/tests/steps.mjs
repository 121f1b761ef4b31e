/** What people do in the console, for the tests that do it. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const table = readFileSync(new URL("../src/pages.ts", import.meta.url), "utf8").split("export const PAGES")[1];
export const PAGES = [...table.matchAll(/\{ path: "(\w*)", name: "([^"]+)"[^{]*?\}/g)].map(([row, path, name]) => ({
  path, name, entry: /\bentry: "(\w+)"/.exec(row)[1], key: /\bkey: "(.)"/.exec(row)?.[1], one: /\bpage: (lazyPage\([^)]+\)), one: (?!\1)/.test(row),
}));

/** Waits until a function returns true in the page. By default, Playwright polls on every frame, which keeps the browser drawing. */
export const waitInPage = (page, condition, argument) => page.waitForFunction(condition, argument, { polling: 50 });

export const arrived = (page) => waitInPage(page, () => document.querySelector("main h1") !== null && document.querySelector("main .loading") === null);
export const overview = (page) => page.getByRole("heading", { name: "Recent activity" }).waitFor();
export const button = (page, name) => page.getByRole("button", { name, exact: true });

/** Opens a page with the fewest clicks, on a desktop or a phone. "Join requests" opens the first pending row of the Nodes page. */
export async function go(page, name) {
  const { path, entry } = PAGES.find((p) => p.name === name) ?? {};
  if (path === undefined) {
    throw new Error(`console/src/pages.ts has no page ${name}`);
  }
  const link = `a[href="#/${path}"]`;
  const menu = page.locator(".side .pages, .bar").locator("visible=true");
  await menu.waitFor();
  const entryLink = menu.getByRole("link", { name: new RegExp(`^${entry}`) });
  if (path === "organization" && await menu.locator(`a[href="#/"], ${link}`).count() === 0) { // The menu of an organization's member.
    await go(page, "My services");
    return page.locator(".tabs").locator(link).click();
  }
  if (path === "requests") {
    await go(page, "Nodes");
    await page.getByRole("region", { name }).getByRole("link", { name: /is waiting for approval$/ }).first().click();
  } else if (entry === "Account") {
    await page.locator(".account:visible").click();
    await page.getByRole("dialog").locator(link).click();
  } else if (await menu.locator(link).count() > 0) {
    await menu.locator(link).click();
  } else if (await entryLink.count() > 0) {
    await entryLink.getAttribute("aria-current") === null && await entryLink.click();
    await page.locator(".tabs").locator(link).click();
  } else {
    await menu.getByRole("button", { name: "More" }).click();
    await page.getByRole("dialog").locator(link).click();
  }
}

/** Compares by eye, as far as a program can, and decides. */
export async function approve(page, host) {
  await go(page, "Join requests");
  await page.getByRole("heading", { name: host }).waitFor();
  await page.getByLabel("Fingerprint on the host").fill((await page.locator("p.digits").innerText()).replace(/\s/g, ""));
  await page.getByText("The fingerprints match.").waitFor();
  await page.getByRole("button", { name: `Approve ${host}` }).click();
  const question = page.getByRole("dialog", { name: `Approve ${host}` });
  await question.getByText("becomes a node").waitFor();
  await question.getByRole("button", { name: "Approve", exact: true }).click();
  await page.getByText(`You approved ${host}.`).waitFor();
}

export async function signOut(page, login) {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("button", { name: new RegExp(`^${login}`) }).click();
  await button(page, "Sign out").click();
  await page.getByRole("heading", { name: "Sign in" }).waitFor();
}

/** Waits until the form has the code of an invite link. */
export function hasInvite(page, link) {
  const code = new URLSearchParams(new URL(link).hash.slice(1)).get("code");
  return waitInPage(page, (expected) => document.querySelector("input#code")?.value === expected, code);
}

/** If the console is already open, only the fragment changes, and `goto` returns while the previous form is still shown. */
export async function openInvite(page, link) {
  await page.goto(link);
  await hasInvite(page, link);
}

/** By a link with a code, on a computer that is new here. */
export async function signIn(page, link) {
  await openInvite(page, link);
  await button(page, "Sign in").click();
  await button(page, "Skip for now").click(); // without a passkey
}

/** The page that a click opens beside this one. */
export async function opened(browser, click) {
  const [page] = await Promise.all([browser.context.waitForEvent("page"), click()]);
  page.on("pageerror", (e) => browser.errors.push(String(e)));
  page.on("console", (m) => m.type() === "error" && browser.errors.push(m.text()));
  return page;
}

/** For what no locator waits for. */
export async function until(what, look, limitMs = 30_000) {
  for (const end = Date.now() + limitMs; Date.now() < end; await new Promise((next) => setTimeout(next, 50))) {
    if (await look()) {
      return;
    }
  }
  throw new Error(`not in time: ${what}`);
}

/** Passes a text to the Python test, and waits until the test has acted on it. */
export async function askOutside(given, name, text = "") {
  const path = join(given.folder, name);
  writeFileSync(`${path}.new`, text);
  renameSync(`${path}.new`, path);
  await until(name, () => !existsSync(path));
}
