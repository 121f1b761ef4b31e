/** A browser of somebody's, with a profile of its own: what every test of the page begins with.
 *
 * A test is run by tests/e2e/console_tests.py, which says in its one argument, JSON, where the page is and what waits there.
 * What it returns is printed as JSON. */
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { addPasskey, launch as launchFirefox } from "./firefox.mjs";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const RULES = {
  light: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"],
  dark: ["color-contrast", "link-in-text-block"], // the others look at no colour
};
const LIMIT_MS = 20_000;
const NO_WEB_FONTS = "MAP fonts.googleapis.com ~NOTFOUND"; // The pages of the test's identity provider import one.
const OF_PICTURES = "sha256-YjaKGiklmzC6wjXA513HAMmzus8VE61XCOT+SmwNZWA="; // "body {}", which Playwright tries to add in Firefox for each

/** As a policy of companies sets it: sites store nothing. */
async function storeNothing(profile) {
  await mkdir(join(profile, "Default"));
  await writeFile(join(profile, "Default/Preferences"), JSON.stringify({ profile: { default_content_setting_values: { cookies: 2 } } }));
}

/** The headless shell has Chromium's engine and needs far less CPU. It has no windows, site settings or certificate
 * warnings. A test that needs the warning page sets given.warns. */
function chromiumFor(given) {
  const shell = `${given.chromium}-headless-shell`;
  return !given.display && given.stores !== false && !given.warns && existsSync(shell) ? shell : given.chromium;
}

/** With usesDns, the test runs the browser on a host that has its own DNS server. */
const resolverRules = ({ url, usesDns, address = "127.0.0.1" }) => usesDns ? NO_WEB_FONTS
  : `MAP ${new URL(url).hostname} ${address}, MAP *.apps.test ${address}, ${NO_WEB_FONTS}`;

/** A quarter of a test's CPU time goes into starting Chromium's processes and into the messages between them. */
const ONE_PROCESS = ["--single-process", "--no-zygote", "--disable-gpu", "--disable-software-rasterizer"];
const processModel = (given) => (given.oneProcess && chromiumFor(given) !== given.chromium ? ONE_PROCESS : []);

const launchChromium = (given, profile) => chromium.launchPersistentContext(profile, {
  executablePath: chromiumFor(given),
  args: ["--no-sandbox", `--host-resolver-rules=${resolverRules(given)}`, ...processModel(given)],
  env: { ...process.env, HOME: given.home, DISPLAY: given.display },
  headless: !given.display,
  reducedMotion: "reduce", // axe finds too little contrast in whatever is still fading in
  viewport: given.display ? null : { width: 1280, height: 800 },
});

/** given: {url, home, folder, chromium, firefox, stores, display}; home knows the test's own authority of certificates. Chromium, unless there is a
 * Firefox; in a window, if there is a display of X. */
export async function open(given) {
  const profile = await mkdtemp(join(given.folder, "profile-"));
  if (given.stores === false) {
    await storeNothing(profile);
  }
  const context = await (given.firefox ? launchFirefox : launchChromium)(given, profile);
  context.setDefaultTimeout(LIMIT_MS);
  const page = context.pages()[0];
  const errors = [];
  page.on("pageerror", (e) => String(e).includes(OF_PICTURES) || errors.push(String(e)));
  page.on("console", (m) => m.type() === "error" && !m.text().startsWith("Failed to load") && errors.push(m.text())); // refusals are answers
  return { context, page, errors, addPasskey: () => (given.firefox ? addPasskey(profile) : addAuthenticator(page)) };
}

/** A passkey that says yes. */
export async function addAuthenticator(page) {
  const cdp = await page.context().newCDPSession(page);
  await cdp.send("WebAuthn.enable");
  const { authenticatorId } = await cdp.send("WebAuthn.addVirtualAuthenticator", {
    options: {
      protocol: "ctap2", transport: "internal", hasResidentKey: true, hasUserVerification: true,
      isUserVerified: true, automaticPresenceSimulation: true,
    },
  });
  return { cdp, authenticatorId };
}

const SIZES = [["phone", 390, 844], ["desktop", 1280, 800]]; // the last one is what the test goes on with

const finishAnimations = () => document.getAnimations().filter((a) => a.effect.getTiming().iterations !== Infinity).forEach((a) => a.finish());

/** Faults that any view can have: a command that is cut off or has no Copy button, and an internal notation in the text. */
function findRoughEdges() {
  const isInside = (inner, outer) => inner.left >= outer.left - 1 && inner.right <= outer.right + 1 && inner.bottom <= outer.bottom + 1;
  const isWhole = (command) => command.querySelector(".copy")?.checkVisibility() && [...command.querySelectorAll("code, .copy")]
    .every((part) => part.scrollWidth <= part.clientWidth + 1 && isInside(part.getBoundingClientRect(), command.getBoundingClientRect()));
  const commands = [...document.querySelectorAll(".command:not(.as-icon)")].filter((command) => command.checkVisibility());
  const text = [...commands, ...document.querySelectorAll(".xterm")].reduce((rest, part) => rest.replace(part.innerText, ""), document.body.innerText);
  return [
    ...commands.filter((command) => !isWhole(command)).map((command) => `not fully shown: ${command.ariaLabel}`),
    ...text.match(/`(sudo )?rap [^`]*`/g) ?? [],
    ...location.hash.startsWith("#/audit") ? [] : text.match(/.*host-id=.*/g) ?? [],
  ];
}

const runAxe = async (rules) => (await globalThis.axe.run({ runOnly: rules, resultTypes: ["violations"] })).violations;

const findTooWide = () => (document.documentElement.scrollWidth <= innerWidth ? []
  : [...document.querySelectorAll("body *")].filter((e) => e.getBoundingClientRect().right > innerWidth).map((e) => e.outerHTML.slice(0, 200)));

/** What axe finds on this view, and what is wider than the screen: on a phone and a desktop, light and dark. Its pictures, where
 * given.pictures is a folder. A view whose colours another view already covers can skip the dark scheme.
 *
 * given.axe is "all", "desktop" for only the light desktop view, or absent. The layout is always checked at both sizes. */
export async function inspect(page, given, name, { skipsDark = false } = {}) {
  const found = [];
  if (given.axe && !await page.evaluate(() => "axe" in globalThis)) {
    await page.evaluate(AXE);
  }
  for (const [size, width, height] of SIZES) {
    await page.setViewportSize({ width, height });
    for (const [colorScheme, rules] of Object.entries(RULES).slice(0, skipsDark || given.axe !== "all" ? 1 : 2).reverse()) {
      const view = `${name}-${size}-${colorScheme}`;
      await page.emulateMedia({ colorScheme });
      // axe would compare the colours of two schemes if it ran before the page is drawn in the new one.
      await page.evaluate(() => document.hidden || new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn))));
      await page.evaluate(finishAnimations); // Firefox cannot emulate reduced motion
      const violations = ["all", size].includes(given.axe) ? await page.evaluate(runAxe, rules) : [];
      const wide = await page.evaluate(findTooWide);
      found.push(...violations.map((v) => `${view}: ${v.id}: ${v.nodes.map((n) => n.html).join(" ")}`));
      found.push(...(await page.evaluate(findRoughEdges)).map((fault) => `${view}: ${fault}`));
      wide.length > 0 && found.push(`${view}: wider than the screen: ${wide.slice(-3).join(" ")}`);
      given.pictures && await page.screenshot({ path: join(given.pictures, `${view}.png`), fullPage: true });
    }
  }
  return found;
}

export async function run(test) {
  const given = JSON.parse(process.argv[2]);
  const browsers = [];
  const browser = async () => {
    browsers.push(await open(given));
    return browsers.at(-1);
  };
  try {
    console.log(JSON.stringify(await test(given, browser)));
  } catch (e) {
    for (const [i, b] of browsers.entries()) {
      for (const page of b.context.pages()) {
        console.error(`browser ${i + 1}: ${page.url()}\n${await page.innerText("body").catch(() => "")}`);
      }
      console.error(b.errors.join("\n"));
    }
    throw e;
  } finally {
    await Promise.all(browsers.map((b) => b.context.browser()?.close() ?? b.context.close()));
  }
}
