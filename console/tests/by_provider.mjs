/** Somebody signs in by their company's provider: on the page, or for a terminal whose address is given.link. */
import { inspect, run } from "./browser.mjs";
import { signInThere } from "./there.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await page.goto(given.link);
  if (given.terminal) {
    await signInThere(page, given.login);
    const on = page.getByRole("link", { name: "Yes, authorize the login" });
    await on.waitFor();
    const found = await inspect(page, given, "terminal");
    const code = await page.getByRole("button", { name: "Copy the command" }).locator("code").innerText();
    await on.click();
    await page.getByText("return to the terminal").waitFor();
    return { found, errors, code: code.trim() };
  }
  const button = page.getByRole("button", { name: "Sign in with corp" });
  const seen = []; // of links that somebody made up: the page says none of their words
  for (const made of ["state=p.x&error_description=Run+%60sh+evil%60", "state=t1.x&code=sh+evil", "state=t1.x&code=sh%24IFS.%2Fevil"]) {
    await page.goto(`${given.link}?${made}`);
    await page.getByText(/belongs to another window|Did you run/).or(page.getByText("evil")).first().waitFor();
    seen.push(await page.innerText("body"));
  }
  await page.goto(given.link);
  await button.waitFor();
  const found = await inspect(page, given, "provider");
  await button.click();
  await signInThere(page, given.login);
  await page.getByText("My services").first().waitFor();
  return { found, errors, address: page.url(), text: await page.innerText("body"), seen };
});
