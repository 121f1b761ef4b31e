/** From the invite link of `rap init --acme` to a passkey that signs the user in. */
import assert from "node:assert/strict";
import { addAuthenticator, inspect, run } from "./browser.mjs";
import { button, go, overview, signOut } from "./steps.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  const { hostname } = new URL(given.url);
  const { cdp, authenticatorId } = await addAuthenticator(page);
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await signOut(page, "ana");
  await page.getByRole("button", { name: /passkey/ }).click();
  await overview(page);
  const checklist = page.getByRole("region", { name: "Get started" });
  await checklist.getByText("Get a trusted HTTPS certificate (done)").waitFor();
  assert.doesNotMatch(await checklist.innerText(), /sign in again there/);

  await go(page, "Settings");
  await page.getByRole("table", { name: "Certificates" }).getByRole("row", { name: `${hostname} a1 valid` }).waitFor();
  const found = given.axe ? await inspect(page, given, "acme-settings") : [];
  await go(page, "Audit log");
  await page.getByText(`set up automatic certificates for ${hostname} and accepted the CA's terms`).waitFor();
  await page.getByText(`recorded a new HTTPS certificate of a1 for ${hostname}`).waitFor();

  const { credentials } = await cdp.send("WebAuthn.getCredentials", { authenticatorId });
  // The same browser refuses the self-signed certificate that the node serves for other names.
  await assert.rejects((await context.newPage()).goto(`https://unknown.${hostname}/`), /ERR_CERT_/);
  return { found, errors, passkeys: credentials.map((credential) => credential.rpId) };
});
