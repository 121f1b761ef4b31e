/** The menu and its tabs: their size, the clicks to each page, old addresses, the keyboard, a phone, and users with fewer roles. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { counter } from "./counting.mjs";
import { arrived, button, go, PAGES, signIn, waitInPage } from "./steps.mjs";

/** The addresses and shortcuts of earlier versions: the path, the key after "g", and the page. */
const OLD = [["", "o", "Overview"], ["mine", "m", "My services"], ["organization", "z", "Organization"], ["clusters", "b", "Clusters"],
  ["nodes", "n", "Nodes"], ["requests", "j", "Join requests"], ["tokens", "l", "Join tokens"], ["mesh", "e", "Mesh"], ["roles", "r", "Node roles"],
  ["workloads", "w", "Workloads"], ["releases", "v", "Releases"], ["settings", "x", "Settings"], ["resources", "s", "Resources"],
  ["people", "u", "Users"], ["devices", "f", "Devices"], ["networks", "k", "Subnets"], ["teams", "p", "Teams"], ["grants", "t", "Grants"],
  ["access", "q", "Access requests"], ["sessions", "i", "Sessions"], ["sso", "d", "Single sign-on"], ["alerts", "h", "Alerts"],
  ["audit", "a", "Audit log"], ["trust", "c", "Certificates"], ["connect", "0", "Install the client"], ["mydevices", "g", "My devices"],
  ["keys", "y", "Account security"]];

await run(async (given, browser) => {
  const { page, context, errors } = await browser();
  const shows = async (name) => {
    await waitInPage(page, (title) => document.title.includes(`${title} · `), name);
    await arrived(page);
    assert.equal(await page.locator("main .refused").count(), 0, name);
  };
  const names = (within) => page.locator(`${within} .name`).allInnerTexts();
  const count = counter(page);
  await signIn(page, given.owner);
  await shows("Overview");

  const entries = await page.locator(".side .pages a").evaluateAll((all) => all.map((a) => {
    const { x, bottom } = a.getBoundingClientRect();
    return { icon: a.querySelector("path").getAttribute("d"), isInView: a.contains(document.elementFromPoint(x + 20, bottom - 2)) };
  }));
  assert.ok(entries.length <= 8 && entries.every((e) => e.isInView), "at most eight entries, without scrolling");
  assert.equal(new Set(entries.map((e) => e.icon)).size, entries.length, "each entry has its own icon");
  await page.locator(".side").getByRole("link", { name: "Nodes 1" }).waitFor(); // The badge of the pending host.

  for (const [path, key, name] of OLD.filter((_, i) => given.long || i % 5 === 1)) {
    await page.keyboard.type(`g${key}`);
    await shows(name);
    assert.equal(new URL(page.url()).hash, `#/${path}`);
  }

  const clicks = {};
  for (const [size, width, height] of [["phone", 390, 844], ["desktop", 1280, 800]]) {
    await page.setViewportSize({ width, height });
    clicks[size] = {};
    for (const name of given.counted ?? PAGES.map((p) => p.name)) {
      await page.evaluate(() => void (location.hash = "#/nowhere")); // No entry is current there, so no tab is in reach.
      await shows("Page not found");
      await count.reset();
      await go(page, name);
      await shows(name);
      clicks[size][name] = await count.clicks();
    }
  }

  const tabTo = async (target, key = "Tab") => {
    for (let i = 0; !await target.evaluate((e) => e === document.activeElement); i++) {
      assert.ok(i < 20, `${key} reaches ${target}`);
      await page.keyboard.press(key);
    }
  };
  const enter = (...how) => tabTo(...how).then(() => page.keyboard.press("Enter"));
  await enter(page.locator(".side").getByRole("link", { name: "Users" }), "Shift+Tab");
  await shows("Users");
  await enter(page.locator(".tabs").getByRole("link", { name: "Teams" }));
  await shows("Teams");
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  const command = button(page, "Copy the command: rap team list");
  assert.ok(!await command.locator("code").isVisible(), "the command is an icon until it has the focus");
  await enter(command);
  await command.locator("code").waitFor();
  await command.getByText("copied").waitFor();
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), "rap team list");
  await enter(page.locator(".side .account"), "Shift+Tab");
  await enter(page.getByRole("dialog").getByRole("link", { name: "My devices" }));
  await shows("My devices");
  await page.setViewportSize({ width: 390, height: 844 });
  await enter(button(page, /^More/));
  await enter(page.getByRole("dialog").getByRole("link", { name: "Audit log" }));
  await shows("Audit log");
  await button(page, /^More/).click();
  const found = await inspect(page, given, "all-pages", { skipsDark: true });
  await page.keyboard.press("Escape");

  const menus = {};
  for (const [role, [link, start]] of Object.entries(given.others)) {
    await signIn(page, link);
    await shows(start);
    menus[role] = {};
    assert.doesNotMatch(await page.locator("main").textContent(), /rap grant create/, `the start page of ${role}`);
    for (const name of await names(".side")) {
      await page.locator(".side .pages").getByRole("link", { name }).click();
      await page.locator(".side [aria-current]").getByText(name).waitFor();
      await arrived(page);
      menus[role][name] = await names(".tabs");
    }
  }
  return { found, errors, clicks, menus };
});
