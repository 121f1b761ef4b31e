/** Debian's own Firefox, as people have it. Playwright speaks WebDriver BiDi with it, which knows no passkeys: for those there is Marionette,
 * the port that Firefox has for drivers.
 *
 * package.json holds Playwright at 1.64. Later versions send emulation.setMediaFeaturesOverride, which Firefox ESR 153 lacks. */
import { copyFile, readFile, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { firefox } from "playwright-core";

/** given: as for open() of browser.mjs. What the home knows of certificates has to be in the profile: passkeys are for sites that are
 * trusted. */
export async function launch(given, profile) {
  for (const file of ["cert9.db", "key4.db", "pkcs11.txt"]) {
    await copyFile(join(given.home, ".pki/nssdb", file), join(profile, file));
  }
  const settings = {
    "network.dns.localDomains": new URL(given.url).hostname,
    "marionette.port": 0, // any
    "remote.prefs.recommended": !given.display, // with those its window has no focus of the system's, and composes no letters
    "security.webauth.webauthn_enable_softtoken": true,
    "security.webauth.webauthn_enable_usbtoken": false,
  };
  await writeFile(join(profile, "user.js"), Object.entries(settings).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`).join(""));
  const own = await firefox.launch({
    channel: "moz-firefox", // WebDriver BiDi, which an unpatched Firefox speaks
    executablePath: given.firefox,
    ignoreDefaultArgs: true, // Playwright has a profile of its own, which nobody can fill before
    args: [...given.display ? [] : ["--headless"], "--marionette", "--remote-debugging-port=0", "--profile", profile],
    env: { ...process.env, HOME: given.home, DISPLAY: given.display },
  });
  const context = await own.newContext({ viewport: given.display ? null : { width: 1280, height: 800 } });
  await context.newPage();
  return context;
}

/** A passkey that says yes. The connection stays open: with it goes the browser's session. */
export async function addPasskey(profile) {
  const socket = connect(Number(await readFile(join(profile, "MarionetteActivePort"), "utf8")), "127.0.0.1").unref();
  const hear = () => new Promise((resolve, reject) => socket.once("data", (data) => resolve(String(data))).once("error", reject));
  await hear(); // what it is
  const command = JSON.stringify([0, 1, "WebAuthn:AddVirtualAuthenticator", {
    protocol: "ctap2", transport: "internal", hasResidentKey: true, hasUserVerification: true, isUserConsenting: true, isUserVerified: true,
  }]);
  socket.write(`${command.length}:${command}`);
  const answer = await hear();
  const [, , error] = JSON.parse(answer.slice(answer.indexOf(":") + 1));
  if (error !== null) {
    throw new Error(`Firefox takes no passkey: ${error.message}`);
  }
}
