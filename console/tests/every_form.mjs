/** An owner uses each form of given.part once: "access" or "cluster".
 * Returns what each dialog showed, in order. */
import assert from "node:assert/strict";
import { inspect, run } from "./browser.mjs";
import { confirm, fill, submit } from "./forms.mjs";
import { arrived, askOutside, button, signIn } from "./steps.mjs";

await run(async (given, browser) => {
  const { page, errors } = await browser();
  await (await page.context().newCDPSession(page)).send("Emulation.setTimezoneOverride", { timezoneId: "Europe/Berlin" });
  const dialog = page.getByRole("dialog");
  const found = [];
  const shown = {};
  const look = async (name) => found.push(...await inspect(page, given, name, { skipsDark: name !== "resource-refused" }));
  const visit = async (path, heading) => {
    await page.evaluate((hash) => { location.hash = hash; }, `#/${path}`);
    await page.getByRole("heading", { level: 1, name: heading, exact: true }).waitFor();
    await arrived(page);
  };
  const use = async (name, opener, values, verb) => {
    shown[name] = await submit(page, opener, values, verb, async (stage) => stage === "form" && look(`${name}-${stage}`));
  };
  const addResource = async () => {
    await visit("resources", "Resources");
    assert.equal(await button(page, "Create a resource").count(), 0, "the page has one button that adds");
    await button(page, "Add").click();
    await page.getByRole("button", { name: /^Other resource/ }).click();
  };
  const more = { "More options": true };

  async function access() {
    await visit("teams", "Teams");
    shown.dev = await submit(page, "Create a team", { Name: "dev", Members: "ben" }, "Create");
    shown.ops = await submit(page, "Create a team", { Name: "ops" }, "Create");

    await visit("grants", "Grants");
    shown["label-grant"] = await submit(page, "Grant access", { "Grant to": ["team"], "Team": "dev", "Labels": "env=staging", "Expires after": "1w", ...more,
      "Database roles": "app", "Kubernetes groups": "team:dev",
      "Schedule": "mon-fri 08:00-18:00 +01:00", "Clipboard of browser desktops": ["in"], "Name of the grant": "staging" }, "Grant",
    (stage) => stage === "form" && look("label-grant"));

    await addResource();
    await fill(dialog, { "Name": "db1", "Protocol": "postgres", "Serving node": "nowhere", "Target": "127.0.0.1:5432", "Description": given.markup,
      "Credential": "file:db1",
      "Allow a target on the serving node itself": true });
    await button(dialog, "Continue").click();
    const refusal = await dialog.getByRole("alert").innerText();
    await page.mouse.click(5, 5); // A click beside the form keeps the form open.
    await look("resource-refused");
    await use("resource", null, { "Serving node": "a1", "Labels": "env=staging, old=yes", ...more, "Health check interval": "10m" }, "Create");
    await visit("resources/db1", "db1");
    const description = await page.locator("main .sentence").innerText();
    await use("resource-edit", "Edit db1", { "Credential": "", "Protocol": "ssh", "Target": "127.0.0.1:5433", "Labels": "env=prod", "Description": "-1 is $HOME's `id`", ...more, "Health check interval": "",
      "Session recording for all users": ["must"] }, "Save");

    await addResource();
    shown["web-app"] = await submit(page, null, { "Name": "wiki", "Serving node": "a1", "Target": "https://127.0.0.1:8443/start", ...more,
      "Allow a target on the serving node itself": true, "Verify the target's certificate": "ca", "SSO callback paths": "/saml/acs" }, "Create");
    await visit("resources/wiki", "wiki");
    await use("web-app-edit", "Edit wiki", { "Protocol": "http", ...more, "Verify the target's certificate": "", "Send the user's identity": true }, "Save");

    await visit("people", "Users");
    await use("user", "Invite users", { "Names or email addresses": "Ana@corp.example", "Teams": "dev", "Role": ["auditor"], ...more, "Link expires after": "2h" }, "Invite");
    shown.robot = await submit(page, "Invite users", { "Names or email addresses": "ci", ...more, "Service account": true }, "Invite");
    await visit("people/ben", "ben");
    await use("user-edit", "Edit ben", { "Teams": "ops", "cluster_admin": true, ...more, "Add to organization": "acme" }, "Save");
    await use("user-code", "Create an invite link for ben", {}, "Create");
    await use("user-reset", "Reset credentials of ben", {}, "Reset");

    await visit("teams/ops", "ops");
    await use("team-add", "Add members to ops", { Members: "ci, ana@corp.example" }, "Add");
    shown["team-remove"] = await confirm(page, "Remove ci from ops", "Remove");
    await use("grant", "Grant access", { "Resource": "db*", "Protocols": "ssh, vnc", "SSH accounts": "deploy,root", "Access": ["*"], "Session recording": ["must"],
      "Expires after": "30d", ...more, "Maximum session length": "1h30m", "Schedule": "mon-fri 08:00-18:00",
      "Confirmation window": "15m", "Client devices": ["approved"] }, "Grant");
    given.pictures && await look("team");
    await visit("grants", "Grants");
    await use("grant-edit", "Edit access to env=staging with database role app and Kubernetes group team:dev for dev",
      { "Labels": "env=prod", "Protocols": "any", "Database roles": "reader", "Access": ["*"], "Session recording": ["try"], "Remove the expiry": true, ...more, "Schedule": "" }, "Save");
    await page.getByText("recorded if possible").first().waitFor({ state: "attached" });
    const texts = { grants: await page.innerText("main") };
    given.pictures && await look("grants");
    await visit("people/ana@corp.example", "ana@corp.example");
    await page.getByText("matches env=prod").waitFor();
    texts.user = await page.innerText("main");
    await look("user");
    return { texts, refusal, description, images: await page.locator("img").count() };
  }

  async function cluster() {
    await visit("sso", "Single sign-on");
    await use("provider", "Add an identity provider", { "Name": "corp", "Type": ["keycloak"], "Issuer URL": given.issuer, "Client ID": "rap",
      ...more, "Groups claim": "realm_access.roles", "Extra authorization parameters": "a=1&b=2",
      "Allow a provider on an authority's own host": true }, "Add");
    await use("provider-secret", "Set client secret for corp", { "Client secret": given.secret }, "Save");
    await use("provider-edit", "Edit corp", { "Client ID": "rap two", ...more, "Scopes": "openid email", "Groups claim": "" }, "Save");
    shown.platform = await submit(page, "Add an identity provider", { "Name": "gh", "Type": ["github-actions"], "Issuer URL": given.platform, ...more,
      "Allow a provider on an authority's own host": true }, "Add");
    shown.scim = await submit(page, "Turn on SCIM for corp", {}, "Turn on");
    shown["scim-rotate"] = await submit(page, "Rotate the SCIM token for corp", {}, "Rotate", async (stage) => {
      for (let i = 0; stage === "result" && i < 3; i++) {
        await page.keyboard.press("Escape"); // The token stays, and submit() then finds the button Done.
      }
      stage === "result" && given.pictures && await look("scim-token");
    });
    assert.equal(await button(page, "Set client secret for gh").count(), 0);

    await visit("people", "Users");
    shown["service-account"] = await submit(page, "Create a service account for CI jobs", { "Name": "ci", "Claims": "repository_id=740112233\n\n workflow=deploy, or test \nworkflow=deploy",
      "Role": ["auditor"], ...more, "Longest login of a job": "1h30m" }, "Create");
    await visit("people/ci", "ci");
    shown.rule = await submit(page, "Create a rule for ci", { "Claims": `sub=${given.markup}`, ...more, "Accept tokens with a fixed audience": true,
      "Rule expires after": "1w" }, "Create");

    await visit("teams", "Teams");
    shown.team = await submit(page, "Create a team", { "Name": "dev", "Members": "ben", "Synchronize from": ["corp"], "Group at the provider": "R&D's staff" }, "Create",
      async (stage) => {
        if (stage === "form") {
          assert.deepEqual(await dialog.locator("select option").allTextContents(), ["No identity provider", "corp"]);
          await look("team-form");
        }
      });
    await visit("grants", "Grants");
    shown["label-grant"] = await submit(page, "Grant access", { "Grant to": ["team"], "Team": "dev", "Labels": "env=prod",
      "Access": ["dev"] }, "Grant");
    await visit("teams/dev", "dev");
    await use("team-edit", "Edit dev", { "Send access requests to": "mailto:dev@corp.example" }, "Save");

    await visit("networks", "Subnets");
    await use("subnet", "Create a subnet or exit node", { "Name": "office", "Address range": "10.20.0.0/16", "Routers": "a1", ...more,
      "Floating address": "10.20.0.4" }, "Create");
    shown.plant = await submit(page, "Create a subnet or exit node", { "Name": "plant", "Address range": "10.30.0.0/16", "Routers": "a1", ...more,
      "IPv6 prefix": "fd00:3::/64", "Publish under another range": "10.31.0.0/16" }, "Create");
    await page.getByRole("link", { name: "office" }).click();
    await use("subnet-edit", "Edit office", { "DNS servers": "10.20.0.2, 10.20.0.3", "DNS domains": "corp.example, lan",
      "Search domains": "lan, corp.example", "IPv6 prefix": "fd00:1::/64" }, "Save");
    await use("route", "Add a route policy to office", { "Address range": "10.20.7.0/24", "Priority": "5" }, "Add");
    shown["subnet-grant"] = await submit(page, "Grant access", { "User": "ben", ...more, "Allowed addresses and ports of a subnet": "10.20.3.0/24:22,443 10.20.0.2:53 [fd00:1::5]:22" }, "Grant");
    await button(page, "Remove the route policy for 10.20.7.0/24").waitFor();
    await look("subnet");
    shown["subnet-disable"] = await confirm(page, "Disable office", "Disable");

    await visit("tokens", "Join tokens");
    await use("token", "Create a token", { "Number of hosts": "5", "Expires after": "7d", "Admit hosts without approval": true,
      "Publish the SSH server of each host": true, "Labels": "env=prod", ...more,
      "Allowed host names": "web-*", "Allowed address ranges": "10.0.0.0/8, 192.0.2.7", "relay-node": true }, "Create");
    shown["public-token"] = await submit(page, "Create a token", { "Require an OIDC token of": ["gh"], "Claims": "repository_id=740112233", ...more,
      "Accept tokens with a fixed audience": true }, "Create", async (stage) => given.pictures && look(`public-token-${stage}`));

    await visit("settings", "Settings");
    await use("settings", "Edit the cluster settings", { "Region": "eu-west", "Workload policy": ["signed"], "Keep session recordings for": "2w",
      ...more, "Size limit of one recording (MiB)": "512", "Metadata": '{"team": "it\'s"}' }, "Save");

    await page.locator("main").getByText('{"team":"it\'s"}').waitFor();
    given.pictures && await look("settings");
    await askOutside(given, "use-values", JSON.stringify(shown));
    await provisioning();
    return {};
  }

  /** The pages after a job, a host and a SCIM client have used the values that the forms showed. */
  async function provisioning() {
    const shows = async (path, heading, ...texts) => {
      await visit(path, heading);
      for (const text of texts) {
        await page.locator("main").getByText(text).locator("visible=true").first().waitFor();
      }
      assert.equal(await page.locator("img").count(), 0);
      (given.pictures || path === "sso") && await look(`provisioning-${path.replace(/\W/g, "-")}`);
    };
    const job = `${given.markup} run 7`;
    await shows("tokens", "Join tokens", "not secret: needs an OIDC token of gh with repository_id=740112233", /^\d, no limit$/, "never");
    await shows("requests", "Join requests", `identifies it as ${job}`);
    await shows("people/dev1", "dev1", "reactivate the user at the provider");
    await shows("audit", "Audit log", `ci signed in as the job ${job}`, `requested to join the cluster as ${job}`, "corp (SCIM) disabled the user dev1");

    await shows("people/ci", "ci", `by ${job}`, `sub=${given.markup}`, ...shown["service-account"].secrets);
    await confirm(page, `Delete the rule ${/rule=.{28}(.{8})/.exec(shown.rule.secrets[0])[1]}`, "Delete");
    await page.getByText(`sub=${given.markup}`).waitFor({ state: "detached" });

    await shows("sso", "Single sign-on", "1 user, 0 groups", "Last rejection", "Providers for CI jobs and hosts");
    assert.deepEqual(await page.getByRole("region", { name: "SCIM for corp" }).getByRole("link").allTextContents(), ["dev2", "ben", "boss", "dev"]);
    shown.unblock = await submit(page, "Undo deactivations by corp", { "Within the last": "2h" }, "Undo");
    shown["scim-off"] = await confirm(page, "Turn off SCIM for corp", "Turn off SCIM");
    await page.getByText("SCIM is off").waitFor();
    await shows("people", "Users", "disabled by SCIM");
    await shows("people/dev1", "dev1", "next SSO login lifts the block");
  }

  await signIn(page, given.link);
  return { ...await { access, cluster }[given.part](), found, errors, shown };
});
