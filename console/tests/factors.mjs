/** From a one-time code to a passkey, a password and recovery codes, and in again by each. */
import { createHmac } from "node:crypto";
import { addAuthenticator, inspect, run } from "./browser.mjs";
import { approve, button, go, overview, signOut } from "./steps.mjs";

const PASSWORD = "correct horse battery";
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/** As the app on a phone does it. */
function appCode(secret) {
  const bits = [...secret.replace(/\s/g, "")].map((c) => BASE32.indexOf(c).toString(2).padStart(5, "0")).join("");
  const key = Buffer.from(bits.match(/.{8}/g).map((b) => parseInt(b, 2)));
  const step = Buffer.alloc(8);
  step.writeBigUInt64BE(BigInt(Math.floor(Date.now() / 30_000)));
  const mac = createHmac("sha1", key).update(step).digest();
  return String((mac.readUInt32BE(mac.at(-1) & 15) & 0x7fffffff) % 1_000_000).padStart(6, "0");
}

async function addPassword(page, given) {
  await button(page, "Add a password and an authenticator app").click();
  await page.getByLabel("New password").fill(PASSWORD);
  const secret = await page.locator(".secret").innerText();
  const found = await inspect(page, given, "password");
  await page.getByLabel("Authentication code").fill(appCode(secret));
  await button(page, "Save").click();
  await button(page, "Change password").waitFor();
  return { found, secret };
}

await run(async (given, browser) => {
  const first = await browser();
  const { page } = first;
  const key = await addAuthenticator(page);
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await approve(page, given.host); // the passkey confirms it, and nobody is asked for more

  const second = await browser();
  const fresh = second.page;
  const { cdp, authenticatorId } = await addAuthenticator(fresh);
  const { credentials } = await key.cdp.send("WebAuthn.getCredentials", { authenticatorId: key.authenticatorId });
  await cdp.send("WebAuthn.addCredential", { authenticatorId, credential: credentials[0] });
  await fresh.goto(given.url);
  await button(fresh, "Sign in with a passkey").click();
  await overview(fresh);

  await go(fresh, "Account security");
  const { found, secret } = await addPassword(fresh, given);
  await button(fresh, "Generate codes").click();
  const code = await fresh.locator(".codes code").first().innerText();
  found.push(...(await inspect(fresh, given, "keys")));
  await signOut(fresh, given.login);

  await fresh.getByText("Password", { exact: true }).click();
  await fresh.getByLabel("Username").fill(given.login);
  await fresh.getByLabel("Password", { exact: true }).last().fill(PASSWORD);
  await fresh.getByLabel("Authentication code").fill(appCode(secret));
  found.push(...(await inspect(fresh, given, "by-password")));
  await button(fresh, "Sign in").click();
  await overview(fresh);
  await signOut(fresh, given.login);

  await fresh.getByText("Recovery code", { exact: true }).click();
  await fresh.getByLabel("Username").fill(given.login);
  await fresh.getByLabel("Recovery code").last().fill(code);
  await button(fresh, "Sign in").click();
  await overview(fresh);
  return { found, errors: [...first.errors, ...second.errors] };
});
