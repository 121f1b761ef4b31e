/** What the tests of confirmations share: a user with a passkey, and commands beside the browser. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { button, openInvite, until } from "./steps.mjs";

export const administer = (given, ...args) => execFileSync(given.rap, [...args, "--data-dir", given.dir, "--yes"], { stdio: "pipe" });

/** Returns the browser, and a function that counts the passkey's signatures. */
export async function signInWithPasskey(given, browser) {
  const own = await browser();
  const { cdp, authenticatorId } = await own.addPasskey();
  await openInvite(own.page, given.link);
  await button(own.page, "Sign in").click();
  await button(own.page, "Add a passkey").click();
  await button(own.page, "Done").click();
  const count = async () => (await cdp.send("WebAuthn.getCredentials", { authenticatorId })).credentials[0].signCount;
  let before = await count();
  const countNewPrompts = async () => {
    const earlier = before;
    before = await count();
    return before - earlier;
  };
  return { ...own, countNewPrompts };
}

/** Starts a command of the client in a terminal. `result` resolves when it exits. */
export function start({ program, environment }, command) {
  const child = spawn("script", ["-qec", `exec '${program}' ${command}`, "/dev/null"], { env: environment });
  const state = { output: "", child };
  child.stdout.on("data", (text) => (state.output += text));
  return Object.assign(state, { result: once(child, "close").then(([status]) => ({ status, output: state.output })) });
}

/** Starts a command that prints a link and a code. The link is for the browser's name of the ingress node. */
export async function startWithLink(given, client, command) {
  const started = start(client, command);
  const pattern = /(https:\S+)\s+Enter this code there: +(\S+)\s/;
  await until("the code", () => pattern.test(started.output) || started.child.exitCode !== null);
  const [, url, code] = pattern.exec(started.output) ?? assert.fail(started.output);
  return Object.assign(started, { link: `${given.url}/${new URL(url).hash}`, code });
}

export async function enterCode(page, code) {
  await page.getByLabel("Code from your terminal").fill(code);
  await page.getByLabel("Code from your terminal").press("Enter");
}

export const showsInTerminal = (page, text) => page.locator(".xterm-rows").getByText(text).first().waitFor();

export async function usesShell(page, account) {
  await showsInTerminal(page, "$");
  await page.keyboard.type("echo is-$(whoami)\n");
  await showsInTerminal(page, `is-${account}`);
}
