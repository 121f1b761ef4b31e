/** An administrator approves a computer on the Devices page, first with a wrong fingerprint, and withdraws the approval. */
import { inspect, run } from "./browser.mjs";
import { confirm, fill, submit } from "./forms.mjs";
import { arrived, button, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const dialog = page.getByRole("dialog");
  await signIn(page, given.link);
  await arrived(page);
  await page.goto(`${given.url}/#/devices`);
  await button(page, `Approve ${given.node}`).click();
  await fill(dialog, { Fingerprint: "0".repeat(16) });
  await button(dialog, "Continue").click();
  await dialog.getByText("different fingerprint").first().waitFor();
  const approval = await submit(page, null, { Fingerprint: given.fingerprint }, "Approve");
  await button(page, `Unapprove ${given.node}`).waitFor();
  const row = await page.getByRole("row", { name: given.node }).innerText();
  const found = await inspect(page, given, "approved-device");
  await confirm(page, `Unapprove ${given.node}`, "Unapprove");
  await button(page, `Approve ${given.node}`).waitFor();
  return { found, errors, row, commands: approval.commands };
});
