/** A user adds, renews and revokes a WireGuard device. The test leaves the downloaded file and screenshots of the QR code in given.folder. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect, run } from "./browser.mjs";
import { button, go, signIn } from "./steps.mjs";

/** Returns the contents of the browser's storage for this site. */
const stored = (page) => page.evaluate(async () => {
  const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const all = [{ ...localStorage }, { ...sessionStorage }, document.cookie, location.href];
  for (const { name } of await indexedDB.databases()) {
    const db = await result(indexedDB.open(name));
    for (const store of db.objectStoreNames) {
      all.push(await result(db.transaction(store).objectStore(store).getAll()));
    }
    db.close();
  }
  return JSON.stringify(all);
});

await run(async (given, browser) => {
  const rap = (...args) => execFileSync(given.rap, [...args, "--data-dir", given.dir, "--yes"], { stdio: "pipe" });
  const { page, context, errors, addPasskey } = await browser();
  const found = [];
  const look = async (on, name, skipsDark = true) => found.push(...await inspect(on, given, name, { skipsDark }));
  const requests = [];
  context.on("request", (r) => requests.push(`${r.method()} ${r.url()} ${JSON.stringify(r.headers())} ${r.postData() ?? ""}`));
  await addPasskey();
  await page.goto(given.link);
  await button(page, "Sign in").click();
  await button(page, "Add a passkey").click();
  await button(page, "Done").click();
  await go(page, "My devices");

  const dialog = page.getByRole("dialog");
  await button(page, "Add a device").click();
  await dialog.getByLabel("Device name").fill("my phone");
  await button(page, "Add").click();
  await dialog.getByRole("alert").waitFor();
  await look(page, "device-add");
  await dialog.getByLabel("Device name").fill("phone");
  await button(page, "Add").click();
  await page.locator(".qr path[d^=M]").waitFor();
  await look(page, "device-setup");
  for (const [name, width, height, colorScheme] of [["phone", 390, 844, "dark"], ["desktop", 1280, 800, "light"]]) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(given.folder, `qr-${name}.png`) });
  }
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: /^Download/ }).click()]);
  const file = readFileSync(await download.path(), "utf8");
  await button(page, "Done").click();

  const card = page.getByRole("region", { name: "Device phone" });
  await card.getByText("in 11 h").waitFor();
  await button(page, "Renew phone").click();
  await dialog.getByLabel("Expires after").selectOption("7d");
  await look(page, "device-renew");
  await dialog.getByRole("button", { name: "Renew", exact: true }).click();
  await card.getByText("in 6 d").waitFor();

  rap("grant", "create", "--user", "ana", "--resource", "office");
  await card.getByText("10.20.0.0/16").waitFor();
  await go(page, "My services");
  await button(page, "Request access to vault").click();
  await dialog.getByRole("textbox", { name: "Reason" }).fill("a migration");
  await button(page, "Send request").click();
  await dialog.waitFor({ state: "detached" });
  await go(page, "My devices");
  await page.getByRole("region", { name: "Waiting for approval" }).getByText("vault").waitFor();
  await look(page, "my-devices", false);
  const remains = `${await stored(page)} ${await page.content()}`;

  const admin = await browser();
  await signIn(admin.page, given.admin);
  await go(admin.page, "Devices");
  await admin.page.getByRole("row", { name: /ana.*phone.*WireGuard/ }).waitFor();
  await admin.page.getByRole("table", { name: "WireGuard gateways" }).getByRole("link", { name: "a1" }).waitFor();
  await look(admin.page, "devices-wireguard");
  await go(admin.page, "Grants");
  await button(admin.page, "Edit access to office for ana").click();
  await admin.page.getByText("More options").click();
  await admin.page.getByLabel("WireGuard devices").selectOption("deny");
  await button(admin.page, "Continue").click();
  await button(admin.page, "Save").click();
  await admin.page.getByRole("row", { name: /office.*no WireGuard devices/ }).waitFor();
  await card.getByText("10.20.0.0/16").waitFor({ state: "detached" });

  await button(page, "Revoke phone").click();
  await dialog.getByRole("button", { name: "Revoke", exact: true }).click();
  await page.getByRole("heading", { name: "No WireGuard devices" }).waitFor();

  rap("grant", "create", "--user", "ana", "--resource", "out");
  await page.reload();
  await button(page, "Add a device").click();
  await dialog.getByLabel("Device name").fill("travel");
  await dialog.getByLabel("Exit node").selectOption("out");
  await dialog.getByText("--exit out").waitFor();
  await button(page, "Add").click();
  const [second] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: /^Download/ }).click()]);
  const exitFile = readFileSync(await second.path(), "utf8");
  await button(page, "Done").click();
  rap("subnet", "set", "out", "--enabled", "off");
  await page.getByRole("region", { name: "Device travel" }).getByText("The exit node is disabled").waitFor();
  return { exitFile, found, errors: [...errors, ...admin.errors], file, fileName: download.suggestedFilename(), requests, remains };
});
