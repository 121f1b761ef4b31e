/** Provokes refusals in many fields of many forms. Returns the field that showed each refusal, and its text. */
import { inspect, run } from "./browser.mjs";
import { fill } from "./forms.mjs";
import { arrived, button, signIn } from "./steps.mjs";

const LONG = "x".repeat(300);
const USERS = "Names or email addresses";

/** For each form: its page, its button, valid values, and the cases. A case has the values that differ, and the last of them is at fault
 * unless a label follows. */
const FORMS = [
  ["people", "Invite users", { [USERS]: "zoe" }, [
    [{ [USERS]: "" }], [{ [USERS]: "zoe, Jane Doe" }], [{ [USERS]: Array.from({ length: 51 }, (_, i) => `u${i}`).join("\n") }], [{ [USERS]: "zoe, ben" }],
    [{ "Teams": "dev, what?" }], [{ "Link expires after": "soon" }], [{ "Link expires after": "90d" }],
  ]],
  ["people/ben", "Edit ben", {}, [[{ "Teams": "nowhere" }]]],
  ["teams", "Create a team", { Name: "qa" }, [[{ Name: "Q A" }], [{ Members: "ben", Name: "dev" }], [{ Members: "qa" }]]],
  ["teams/dev", "Add members to dev", {}, [[{ Members: "boss, ben" }]]],
  ["teams/dev", "Edit dev", {}, [[{ "Send access requests to": "slack" }]]],
  ["resources/web1", "Edit web1", {}, [
    [{ "Serving node": "web1" }], [{ Target: "no port" }], [{ Protocol: "Not One" }], [{ Labels: "no label!" }], [{ Description: LONG }],
    [{ Protocol: "postgres", Credential: "hunter2" }], [{ "Health check interval": "1s" }], [{ "Health check interval": "often" }],
    [{ "Protocol": "https", "Verify the target's certificate": "yes" }], [{ "Protocol": "https", "SSO callback paths": "saml" }],
  ]],
  ["grants", "Edit access to web1 for ben", {}, [
    [{ Resource: "nowhere" }], [{ "SSH accounts": "a b!" }], [{ "Expires after": "soon" }], [{ "Maximum session length": "1s" }],
    [{ Schedule: "weekdays" }], [{ Schedule: "09:00-17:00 CET" }], [{ "Name of the grant": "No Good" }],
  ]],
  ["grants", "Edit access to web* as deploy for dev", {}, [[{ "SSH accounts": "" }, "Protocols"], [{ Protocols: "any, ssh" }]]],
  ["grants", "Grant access", { User: "ben", Resource: "web1" }, [[{ "SSH accounts": "" }], [{ "SSH accounts": "root, ben" }], [{ "SSH accounts": "no!" }], [{ "SSH accounts": "root", "User": "nobody" }]]],
  ["grants", "Grant access", { User: "boss", Resource: "web1" }, [[{ User: "web1" }], [{ Resource: "boss" }], [{ "SSH accounts": "no!good" }], [{ Resource: "", Labels: "no!" }],
    [{ Resource: "web*", Protocols: "all" }]]],
  ["tokens", "Create a token", {}, [
    [{ "Number of hosts": "many" }], [{ "Number of hosts": "99999999" }], [{ "Expires after": "90d" }], [{ "Allowed host names": "No Good" }],
    [{ "Allowed address ranges": "10.0.0.0/40" }], [{ "Publish the SSH server of each host": true, "Labels": "no label!" }],
  ]],
  ["networks", "Create a subnet or exit node", { "Name": "office", "Address range": "10.20.0.0/16", "Routers": "a1" }, [
    [{ Routers: "n1" }], [{ Routers: "office" }], [{ Name: "No Good" }], [{ "Address range": "10.20.0.0/40" }], [{ "IPv6 prefix": "fd00" }],
    [{ "Floating address": "192.0.2.1" }], [{ NAT: ["off"] }], [{ "Publish under another range": "10.21.0.0/24" }],
    [{ "DNS servers": "192.0.2.1", "DNS domains": "lan" }, "DNS servers"], [{ "DNS servers": "10.20.0.2", "DNS domains": "no!good" }],
  ]],
  ["sso", "Add an identity provider", { "Name": "corp", "Issuer URL": "http://127.0.0.1:1", "Client ID": "rap", "Allow a provider on an authority's own host": true }, [
    [{ Name: "No Good" }], [{ "Issuer URL": "ftp://127.0.0.1" }], [{ Scopes: "email" }], [{ "Extra authorization parameters": "state=1" }], [{ "CA certificate": "text" }],
    [{ "Client ID": LONG }], [{ "Groups claim": LONG }], [{ "Allow a provider on an authority's own host": false }, "Issuer URL"],
  ]],
  ["settings", "Edit the cluster settings", {}, [
    [{ Name: "No Good!" }], [{ Region: LONG }], [{ "MFA policy": ["required"] }], [{ "Keep session recordings for": "1h" }], [{ Metadata: "{" }],
    [{ "Size limit of one recording (MiB)": "99999999" }], [{ "Interval of stored heartbeats": "1ms" }],
  ]],
];

/** Runs in the page. */
function shownError() {
  const control = document.activeElement;
  const error = document.getElementById(control.getAttribute("aria-describedby")?.split(" ")[0]);
  const isShown = control.ariaInvalid === "true" && error?.role === "alert" && error.checkVisibility();
  return { field: isShown ? control.labels[0].textContent : null, text: (error ?? control).textContent };
}

await run(async (given, browser) => {
  const { page, errors } = await browser();
  const form = page.locator("dialog.form");
  const [found, refusals] = [[], []];
  const setMore = (open) => form.evaluate((dialog, is) => dialog.querySelectorAll("details").forEach((details) => (details.open = is)), open);
  await signIn(page, given.link);
  for (const [path, opener, valid, cases] of FORMS) {
    await page.evaluate((hash) => { location.hash = hash; }, `#/${path}`);
    await arrived(page);
    for (const [values, expected = Object.keys(values).at(-1)] of cases) {
      await button(page, opener).dispatchEvent("click");
      await button(form, "Continue").waitFor();
      await setMore(true);
      await fill(form, { ...valid, ...values });
      await setMore(false);
      await button(form, "Continue").press("Enter");
      await form.locator("[role=alert], .effects").first().waitFor({ state: "attached" });
      refusals.push({ form: opener, expected, ...await page.evaluate(shownError) });
      expected === "Link expires after" && values[expected] === "90d" && found.push(...await inspect(page, given, "field-error"));
      await page.keyboard.press("Escape");
      await form.waitFor({ state: "detached" });
    }
  }
  return { found, errors, refusals };
});
