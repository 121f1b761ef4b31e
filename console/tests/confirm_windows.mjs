/** The rest of confirmations: a link before the sign-in, an older client, a desktop, the end of a window, and approved devices. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { administer, enterCode, showsInTerminal, signInWithPasskey, start, startWithLink, usesShell } from "./confirmation.mjs";
import { button, go, signOut, until } from "./steps.mjs";

await run(async (given, browser) => {
  const { context, page, errors, countNewPrompts } = await signInWithPasskey(given, browser);
  const found = [];
  const look = async (name) => found.push(...await inspect(page, given, name));

  await go(page, "My services");
  await page.getByText("confirmation required").first().waitFor();
  await page.getByText("requires an approved device").waitFor();
  await look("confirm-services");
  await page.goto(`${given.url}/#/why?resource=web1&account=dev`);
  await page.getByText("ana must confirm with an MFA factor to reach web1 as dev.").waitFor();
  await page.getByRole("row", { name: /ops confirmation every 15m/ }).waitFor();
  await look("confirm-why");

  const refused = await start(given.script, "ssh dev@web1 whoami").result;
  await go(page, "My devices");
  const card = page.getByRole("region", { name: `Confirmations on ${given.script.node}`, exact: true });
  await card.getByRole("button", { name: /^Confirm web1 as dev/ }).click();
  await card.getByText("New connections can start for another").waitFor();
  await look("confirm-devices");
  const admitted = await start(given.script, "ssh dev@web1 whoami").result;

  await signOut(page, "ana");
  const waiting = await startWithLink(given, given.laptop, "ssh dev@web1 whoami");
  await page.goto("about:blank");
  await page.goto(`${waiting.link}&name=forged&account=root`);
  await page.getByText("Sign in to confirm").waitFor();
  await page.getByRole("button", { name: /passkey/ }).click();
  await enterCode(page, waiting.code.toLowerCase());
  await page.getByText("web1 as dev").waitFor();
  assert.doesNotMatch(await page.innerText("main"), /forged|root/);
  await button(page, "Confirm").click();
  assert.equal((await waiting.result).status, 0);
  await page.goto(waiting.link.slice(0, -1));
  await page.getByText("This link is incomplete").waitFor();

  await countNewPrompts();
  await page.goto(`${given.url}/desktop#desk1`);
  await page.getByLabel("Remote password").waitFor();
  assert.equal(await countNewPrompts(), 1);
  await page.goto(given.locked);
  await page.getByText("requires an approved device").waitFor();

  const address = `${given.app}/report?a=1#part`;
  await page.goto(`${given.url}/terminal#dev@web1`);
  await usesShell(page, "dev");
  await page.keyboard.type("kept=shell; echo set-$kept\n");
  await showsInTerminal(page, "set-shell");
  await page.goto(address, { waitUntil: "commit" });
  await page.getByText("ok", { exact: true }).waitFor();
  assert.equal(await countNewPrompts(), 2);

  const fetchStatus = () => page.evaluate(async () => (await fetch("/data")).status);
  assert.equal(await fetchStatus(), 200);
  ["dev", "app"].forEach((grant) => administer(given, "grant", "set", grant, "--confirm", "1m"));
  const isRefused = async () => await fetchStatus() === 403;
  await until("the end of the window", isRefused, 90_000);
  await page.reload({ waitUntil: "commit" });
  await until("the prompt", async () => await countNewPrompts() === 1);
  await page.getByText("ok", { exact: true }).waitFor();
  assert.equal(page.url(), address);

  await page.goto(`${given.url}/terminal#dev@web1`); // This tab's shell is an open connection.
  await showsInTerminal(page, "set-shell");
  await page.keyboard.type("echo still-$kept; exit\n");
  await showsInTerminal(page, "still-shell");
  assert.equal(await countNewPrompts(), 0);
  await button(page, "Reconnect").click();
  await until("the prompt", async () => await countNewPrompts() === 1);
  await usesShell(page, "dev");

  // An application that always reports a closed window must not start an endless series of redirects.
  let returns = 0;
  const uuid = "11111111-1111-7111-8111-111111111111";
  const refusal = `${given.url}/?open=app&node=${uuid}&session=${uuid}&confirm=1&at=%2F`;
  await context.route(`${given.app}/.rap/in?**`, (route) => route.fulfill({ status: 303, headers: { Location: refusal, "Test-Return": String(++returns) } }));
  await page.goto(refusal, { waitUntil: "commit" });
  await page.getByText("has not accepted your confirmation").waitFor();
  assert.equal(returns, 1);
  return { found, errors, refused, admitted };
});
