/** A shell where the grant is enough: nobody is asked for a password. */
import { inspect, run } from "./browser.mjs";
import { signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { context, page, errors } = await browser();
  await signIn(page, given.link);
  await page.getByRole("heading", { name: "My services" }).waitFor();
  const [terminal] = await Promise.all([context.waitForEvent("page"),
    page.getByRole("link", { name: "Open terminal on web1" }).click()]);
  const screen = terminal.locator(".xterm-rows");
  const sees = (text) => screen.getByText(text).first().waitFor();
  await terminal.getByLabel("Remote username").fill(given.user);
  await terminal.getByRole("button", { name: "Switch user" }).click();
  await sees("$");
  await terminal.keyboard.type("echo I-am-$(id -un)\n");
  await sees(`I-am-${given.user}`);
  return { found: await inspect(terminal, given, "by_grant"), errors };
});
