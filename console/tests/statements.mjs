/** An auditor finds who deleted rows from a table yesterday and who approved that access, and reads the session. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { inspect, run } from "./browser.mjs";
import { button, go, signIn } from "./steps.mjs";

/** Presses the button as if it were tomorrow. Requests are signed with the time, so the clock cannot stay ahead. */
const pressTomorrow = (target) => target.evaluate((element) => {
  const Real = Date;
  globalThis.Date = class extends Real {
    constructor(...given) {
      super(...(given.length > 0 ? given : [Real.now() + 86_400_000]));
    }
  };
  element.click();
  globalThis.Date = Real;
});

await run(async (given, browser) => {
  const { page, context, errors } = await browser();
  const west = new Date().getUTCHours() - 12; // In this zone it is noon, so the date does not change during the test.
  await (await context.newCDPSession(page)).send("Emulation.setTimezoneOverride", { timezoneId: `Etc/GMT${west < 0 ? "" : "+"}${west}` });
  const status = (text) => page.getByRole("status").getByText(text).waitFor();
  await signIn(page, given.link);

  await go(page, "Statements");
  await page.getByLabel("Words", { exact: true }).fill("delete orders");
  await page.getByLabel("Resource", { exact: true }).fill("db1");
  await button(page, "Yesterday").click();
  await button(page, "Search").click();
  await page.getByText("No session matches").waitFor();
  await pressTomorrow(button(page, "Yesterday"));
  await page.getByLabel("Words", { exact: true }).press("Enter");
  await status("Found 3 statements.");
  await status("1 session could not be searched in full");
  await page.getByRole("listitem").getByText("The session was not recorded.").waitFor();
  await page.getByText("2 sessions carried nothing or failed to log in.").waitFor();
  const deletion = page.getByRole("row").filter({ hasText: "id > 95" });
  assert.deepEqual((await deletion.getByRole("cell").allInnerTexts()).slice(0, 6).map((text) => text.trim()),
    [`DELETE FROM orders WHERE id > 95 /* ${given.markup} <U+202E> */`, "ana on db1, approved by alice", "app", "shop", "DELETE 5", "5"]);
  assert.equal(await page.locator("main img").count(), 0);
  await page.getByRole("row").filter({ hasText: "reader" }).getByRole("cell", { name: "error 42501", exact: true }).waitFor();
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: /^Download all/ }).click()]);
  assert.equal(readFileSync(await file.path(), "utf8"), `/*${"x".repeat(given.padding)}*/ DELETE FROM orders WHERE id = 1`);
  const found = await inspect(page, given, "statements-found");

  await deletion.getByRole("link", { name: "ana on db1" }).click();
  await page.locator(".facts div").filter({ hasText: "Approved by" }).getByText("alice").waitFor();
  await page.getByText(`${given.statements} statements, 1 error`).waitFor();
  await status(/^Showing the first 10\d statements/); // The authority may end a page early.
  await button(page, "Show more statements").press("Enter");
  await status(`Found ${given.statements} statements.`);
  await page.keyboard.type("/select note\n");
  await status("Found 1 statement.");
  assert.deepEqual(await page.getByRole("list", { name: "Parameters" }).getByRole("listitem").allInnerTexts(), ["42", "late"]); // 42 is binary.
  found.push(...await inspect(page, given, "statements-session", { skipsDark: !given.pictures }));

  const session = page.url().split("?")[0];
  await page.goto(`${given.url}/terminal#watch:${session.split("/").at(-1)}`); // The audit log links there.
  await page.waitForURL(session);

  await go(page, "Sessions");
  const failed = page.getByRole("row").filter({ hasText: "the role is not granted" });
  await page.getByRole("row").filter({ hasText: "closed" }).getByRole("cell", { name: "reader", exact: true }).waitFor();
  found.push(...await inspect(page, given, "sessions-outcomes", { skipsDark: !given.pictures }));
  await failed.getByRole("link", { name: "ana on db1" }).click();
  await page.locator(".facts div").filter({ hasText: "Recording" }).getByText("nothing to record").waitFor();
  if (given.pictures) {
    await inspect(page, given, "session-failed");
  }

  await go(page, "Access requests");
  await page.getByText("ana requests access to db1 with the database role app for 1h").waitFor();
  await go(page, "My services");
  await button(page, "Copy the command: rap connect db1 -- psql -U reader").waitFor();
  return { found, errors };
});
