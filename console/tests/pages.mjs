/** Who has only a browser opens an internal page: signed in through the ingress with a passkey, while an authority dies. */
import { writeFile } from "node:fs/promises";
import { request } from "node:https";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { addAuthenticator, inspect, run } from "./browser.mjs";
import { button, signOut } from "./steps.mjs";

/** What the ingress answers to who makes their headers up. */
const ask = (method, address, headers) => new Promise((resolve, reject) => {
  const { host, port, pathname, search } = new URL(address);
  request({ host: "127.0.0.1", port, method, path: pathname + search, headers: { Host: host, ...headers }, rejectUnauthorized: false },
    (answer) => resolve(answer.resume().statusCode)).on("error", reject).end();
});

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  const signed = [];
  context.on("request", (r) => r.url().includes("/.rap/in?") && signed.push(r.url()));
  await addAuthenticator(page);
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await page.getByRole("heading", { name: "My services" }).waitFor();
  const link = `${await page.getByRole("link", { name: "Open application wiki" }).getAttribute("href")}form?q=${"long%20".repeat(150)}#code=/a?b=c%20d`;
  await signOut(page, given.login);
  await page.goto(link);
  await button(page, "Sign in with a passkey").waitFor();
  await page.goto(given.url); // as a company's provider sends people back
  await button(page, "Sign in with a passkey").click();
  await button(page, "Send").waitFor();
  const arrived = page.url();
  await button(page, "Send").click(); // of a page that tells no referrer
  await page.getByText("0 bytes").waitFor();
  await page.goto(given.url);
  await page.getByRole("heading", { name: "My services" }).waitFor();
  const found = await inspect(page, given, "pages");

  const [wiki] = await Promise.all([context.waitForEvent("page"), page.getByRole("link", { name: "Open application wiki" }).click()]);
  wiki.on("pageerror", (e) => errors.push(String(e)));
  await wiki.getByText("visit 1").waitFor();
  await wiki.reload();
  await wiki.getByText("visit 2").waitFor(); // by a cookie of the page's own
  const address = wiki.url();
  const Cookie = (await context.cookies(address)).map((c) => `${c.name}=${c.value}`).join("; ");
  const another = Cookie.replace(/(rap-page=[^.]*)\.\w+/, `$1.${"0".repeat(32)}`);
  const guards = {
    own: await ask("POST", `${address}upload`, { Cookie, Origin: new URL(address).origin, "Content-Length": "0" }),
    ofAnotherPage: await ask("POST", `${address}upload`, { Cookie, Origin: address.replace("wiki", "other").slice(0, -1), "Content-Length": "0" }),
    ofANamelessPage: await ask("POST", `${address}upload`, { Cookie, Origin: "null", "Sec-Fetch-Site": "same-site", "Content-Length": "0" }),
    withoutCookie: await ask("POST", `${address}upload`, { "Content-Length": "0" }),
    signedForAnother: await ask("GET", signed[0], { Cookie: another }),
    anotherName: await ask("POST", `${address.replace("wiki", "other")}upload`, { Cookie, "Content-Length": "0" }),
  };

  const did = await wiki.evaluate(async (bytes) => {
    const answer = await fetch("/upload", { method: "POST", body: new Uint8Array(bytes) });
    const socket = new WebSocket(`wss://${location.host}/socket`);
    const echo = await new Promise((resolve, reject) => {
      socket.onopen = () => socket.send("hello");
      socket.onmessage = (e) => resolve(e.data);
      socket.onerror = () => reject(new Error("no WebSocket"));
    });
    const tired = [];
    for (let i = 0; i < 3; i++) {
      tired.push((await fetch("/tired")).status);
    }
    const whole = await (await fetch("/whole")).text();
    const part = await fetch("/cut");
    await fetch("/now");
    const cut = await part.text().catch(() => "broken");
    return { uploaded: await answer.text(), echo, tired, whole, cut };
  }, given.bytes);

  await context.clearCookies({ name: "__Host-rap-page" }); // two tabs sign in at once, and the browser has the cookie of the second
  const [first, second] = [await context.newPage(), await context.newPage()];
  const begun = second.waitForResponse((r) => r.url() === `${address}second`);
  const refused = first.waitForResponse((r) => r.url().includes("/.rap/in?") && r.status() === 403);
  await first.route(/\.rap\/in\?/, (route) => begun.then(() => route.continue()));
  await second.route(/\.rap\/in\?/, (route) => refused.then(() => route.continue()));
  for (const [tab, name] of [[first, "first"], [second, "second"]]) {
    await tab.goto(`${address}${name}`);
  }
  for (const tab of [second, first]) {
    await tab.getByText("visit 2").waitFor();
    await tab.close();
  }

  await writeFile(join(given.folder, "kill"), ""); // the authority that has this very session
  while (!existsSync(join(given.folder, "killed"))) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await wiki.goto(address);
  await wiki.getByText("visit 3").waitFor(); // signed in anew by the console, which nobody notices
  const back = wiki.url();

  await writeFile(join(given.folder, "revoke"), "");
  const began = Date.now();
  const over = await wiki.evaluate(async () => {
    for (;;) {
      const answer = await fetch("/", { headers: { Accept: "text/plain" } }).catch(() => null);
      if (answer === null || !answer.ok) {
        return answer?.status ?? 0;
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  });
  return { found, errors, link, arrived, address, back, guards, did, over, seconds: (Date.now() - began) / 1000 };
});
