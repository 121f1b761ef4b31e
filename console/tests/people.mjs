/** Who administers people and an organization uses each button there once. */
import { run } from "./browser.mjs";
import { go, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await signIn(page, given.link);
  const button = (name) => page.getByRole("button", { name, exact: true });
  /** Opens the question, reads it, and says yes. */
  const decide = async (name, verb, effect, did) => {
    await button(name).click();
    const question = page.getByRole("dialog", { name });
    await question.getByText(effect).waitFor();
    const why = question.getByRole("textbox", { name: "Reason" });
    await why.count() > 0 && await why.fill("a test");
    await question.getByRole("button", { name: verb, exact: true }).click();
    await page.getByText(`You ${did}.`).waitFor();
  };
  const copied = async (name) => {
    await button(`Copy the command: ${name}`).click();
    await button(`Copy the command: ${name}`).getByText("copied").waitFor();
    const text = await page.evaluate(() => navigator.clipboard.readText());
    if (text !== name) {
      throw new Error(`the clipboard has ${text}`);
    }
  };

  await go(page, "Organization");
  await page.getByRole("group", { name: "Organization" }).getByRole("button", { name: "acme" }).click();
  await page.getByRole("heading", { name: "Acme" }).waitFor();
  await decide("End dev's session on wiki", "End", "The session closes within 5 seconds on nodes that can reach an authority", "ended the session of dev on wiki");
  await page.getByText("No sessions are active.").waitFor();
  await page.getByRole("group", { name: "Organization" }).getByRole("button", { name: "rival" }).click();
  await page.getByText("This organization has no resources.").waitFor();

  await go(page, "Users");
  await page.getByLabel("Search users", { exact: true }).fill("de");
  await page.getByRole("link", { name: "dev", exact: true }).click();
  await page.getByRole("heading", { name: "dev", exact: true }).waitFor();
  await copied("rap user show dev");
  await page.getByRole("row", { name: /^acme\/wiki.* applies/ }).waitFor();
  await page.getByRole("link", { name: "Check access" }).click();
  await page.getByRole("form", { name: "Check access" }).getByLabel("Resource").fill("wiki");
  await button("Check").click();
  await page.getByText("dev can reach acme/wiki.").waitFor();
  await page.getByText("A grant covers the resource: direct grant").waitFor();
  await page.goBack();
  await page.goBack();
  await decide(`Revoke ${given.device} of dev`, "Revoke", "log in again with an unused invite code", `revoked ${given.device} of dev`);
  await page.getByRole("row", { name: new RegExp(`^${given.device} revoked`) }).waitFor();
  await decide("Disable dev", "Disable", "cannot open new ones", "disabled dev");
  await page.getByText("This user is disabled and has no access.").waitFor();
  await page.getByRole("link", { name: "blocked: user disabled" }).click();
  await copied("rap access explain dev acme/wiki");
  await page.goBack();
  await decide("Enable dev", "Enable", "The user regains their previous access.", "enabled dev");
  await page.getByRole("link", { name: "Audit events of dev" }).click();
  await page.getByRole("heading", { name: "Audit log" }).waitFor();
  await page.goBack();
  await decide("Remove dev", "Remove", "The audit log keeps the user's events.", "removed dev");
  await page.getByText("User dev not found").waitFor();
  return { found: [], errors };
});
