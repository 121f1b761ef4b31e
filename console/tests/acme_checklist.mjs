/** A user without a factor turns ACME on at the self-signed address, sees two failures, moves to the trusted address, and turns ACME off. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { confirm, copyTexts, fill, submit } from "./forms.mjs";
import { askOutside, button, go, opened } from "./steps.mjs";

const RETRY = "Try again to get the certificates";

await run(async (given, browser) => {
  const ana = await browser();
  const { page, errors } = ana;
  const { hostname } = new URL(given.url);
  const found = [];
  const look = async (name) => found.push(...await inspect(page, given, name, { skipsDark: true }));
  const dialog = page.getByRole("dialog");
  const step = page.getByRole("region", { name: "Get started" }).getByRole("listitem").filter({ hasText: "Get a trusted HTTPS certificate" });
  // The headless shell has no warning page. This accepts the self-signed certificate, only in this tab.
  await (await ana.context.newCDPSession(page)).send("Security.setIgnoreCertificateErrors", { ignore: true });
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Skip for now").click();

  await button(step, "Get a certificate by ACME").click();
  assert.equal(await dialog.getByRole("link", { name: "the terms of Let's Encrypt" }).getAttribute("href"), "https://letsencrypt.org/repository/");
  await fill(dialog, { "DNS name": given.url });
  await button(dialog, "Continue").click();
  await dialog.locator("[data-key=acme]").getByText("without https://").waitFor();
  await fill(dialog, { "DNS name": hostname });
  await button(dialog, "Continue").click();
  await dialog.getByText("from Let's Encrypt").waitFor();
  await button(dialog, "Back").click();
  const { commands } = await submit(page, null, { "More options": true, "Directory URL of another CA": given.directory,
    "Private root certificate": given.root, "Contact email address": "ops@example.test" }, "Accept and order",
  (stage) => given.axe && look(`acme-${stage}`));
  await step.getByText(`a1 cannot get the certificate for ${hostname}.`).waitFor();
  await askOutside(given, "failed", await step.innerText());

  await confirm(page, RETRY, "Try again");
  await step.getByText(given.hostile).waitFor();
  const alert = page.getByRole("region", { name: "Needs attention" }).getByRole("listitem").filter({ hasText: given.hostile });
  assert.equal(await alert.getByRole("link").getAttribute("href"), "#/settings");
  assert.deepEqual(await alert.locator("code").allTextContents(), ["rap doctor"]);
  assert.match(await step.innerText(), /to do/);
  await look("acme-failed");

  await button(step, RETRY).click(); // The dialog stays, even if the node's own next attempt comes first.
  await button(dialog, "Try again").waitFor();
  commands.push(...await copyTexts(dialog));
  await askOutside(given, "fix");
  await button(dialog, "Try again").click();
  await step.getByText("(done)").waitFor();
  assert.equal(await step.getByRole("link").getAttribute("href"), given.url);
  given.pictures && await look("acme-done");

  await button(step, `Create a sign-in link for ${hostname}`).click();
  await button(dialog, "Continue").click();
  await button(dialog, "Create").click();
  const trusted = await opened(ana, () => dialog.getByRole("link", { name: `Open ${hostname}` }).click());
  await button(trusted, "Sign in").click();
  await button(trusted, "Add a passkey").waitFor();
  await assert.rejects(trusted.goto(page.url()), /ERR_CERT_/);
  await trusted.close();
  await button(dialog, "Close").click();

  await askOutside(given, "remove-role");
  await go(page, "Settings");
  await page.getByText("Waiting for an ingress node").waitFor();
  assert.deepEqual(await copyTexts(page.getByRole("region", { name: "HTTPS certificates" })), ["rap node role add NODE web-ingress"]);
  commands.push(...(await confirm(page, "Turn off automatic certificates", "Turn off")).commands);
  await button(page, "Get a certificate by ACME").waitFor();
  return { found, errors, commands };
});
