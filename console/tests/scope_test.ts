import assert from "node:assert/strict";
import { test } from "node:test";
import type { Grant, Page, Person, Resource } from "../src/api/types";
import { accessChanges, accessToNewHosts } from "../src/forms/coverage";
import { Input, type Form, type Values } from "../src/forms/form";
import { createGrant, editGrant } from "../src/forms/grant";
import { reviewGrant } from "../src/forms/grant_review";
import { editResource } from "../src/forms/resource";
import { scopeOf, type ScopeTerms } from "../src/forms/scope";
import { conditions } from "../src/parts/conditions";

const ADMIN = { login: "boss", roles: [], can: ["team.create", "resource.label"] } as unknown as Person;
const RESOURCES = Object.entries({
  host: { protocol: "ssh" }, agentless: { protocol: "ssh", target_ref: "10.0.0.5:22" }, tenant: { protocol: "ssh", target_ref: "127.0.0.1:22", self_service: true },
  db: { protocol: "mariadb", credential_ref: "file:db" }, plain: { protocol: "postgres", credential_ref: "file:db", credential_ignored: true },
  redis: { protocol: "redis" }, kube: { protocol: "kubernetes", credential_ref: "file:k" }, bare: { protocol: "kubernetes" },
  wiki: { protocol: "http" }, office: { protocol: "network" },
}).map(([name, more]): Resource => ({ id: name, name, labels: ["host", "db", "wiki"].includes(name) ? ["env=prod"] : [], ...more }));
const ALL = RESOURCES.map((r) => r.name).join(" ");

const grant = (terms: Partial<Grant>) => ({ id: "g", subject_kind: "team", subject_name: "dev", resource_name: "env=prod", pattern: "*", labels: ["env=prod"], ...terms }) as Grant;
const pageOf = (...items: Grant[]) => ({ items, next_cursor: null }) as Page<Grant>;

async function planOf(form: Form, typed: Values, grants = pageOf()) {
  const layout = form.layout({ resources: { items: RESOURCES }, open: { items: [] }, grants, teams: null, pools: null, nodes: null }, ADMIN);
  const values = { ...layout.current, ...layout.initial, ...typed };
  const { effects, steps } = await layout.plan(new Input(layout.fields((key) => values[key] ?? "").filter((field) => field !== false), values, layout.current));
  return { effects: effects.join("\n"), commands: steps.map((step) => step.command), bodies: steps.map((step) => step.request[2]) };
}

const create = (rows: object[], more: Values = {}) =>
  planOf(createGrant(), { user: "ana", labels: "env=prod", login: JSON.stringify(rows.map((row) => ({ accounts: "", access: "", ...row }))), ...more });

test("account options and protocols decide what a grant covers", () => {
  const cases: [ScopeTerms, string][] = [
    [{}, ALL],
    [{ ssh_logins: "deploy" }, "host"],
    [{ ssh_logins: "+me,+sudo", kube_groups: "none" }, "host"],
    [{ ssh_logins: "none" }, "host agentless tenant"],
    [{ ssh_logins: "none", db_roles: "app" }, "db"],
    [{ ssh_logins: "deploy", db_roles: "app", kube_groups: "dev" }, "host db kube"],
    [{ kube_groups: "none" }, "kube"],
    [{ db_roles: "none" }, ""],
    [{ ssh_logins: "+sudo,+adm" }, "+host"],
    [{ ssh_logins: "+sudo", protocols: "any" }, "+host"],
    [{ ssh_logins: "+sudo", db_roles: "app" }, "+host db"],
    [{ ssh_logins: "+sudo", protocols: "unrestricted" }, ALL.replace(" db", "")],
    [{ ssh_logins: "deploy", protocols: "any" }, ALL],
    [{ ssh_logins: "deploy", protocols: "mysql,postgresql,ssh,subnet" }, "host agentless tenant db plain office"],
    [{ db_roles: "app", protocols: "any" }, "host agentless tenant db kube bare wiki office"],
    [{ db_roles: "app", protocols: "postgres,redis" }, "redis"],
    [{ db_roles: "none", protocols: "postgres,redis" }, ""],
    [{ db_roles: "app", protocols: "redis" }, ""],
    [{ db_roles: "none", kube_groups: "dev", protocols: "any" }, "host agentless tenant kube wiki office"],
    [{ db_roles: "none", protocols: "unrestricted" }, ALL.replace(" db", "")],
    [{ pattern: null, ssh_logins: "deploy" }, ALL],
    [{ pattern: null, db_roles: "none" }, "host agentless tenant kube bare wiki office"],
  ];
  for (const [terms, expected] of cases) {
    const covered = RESOURCES.flatMap((r) => ({ opens: [r.name], supplement: [`+${r.name}`], excluded: [] })[scopeOf({ pattern: "*", ...terms }, r)]);
    assert.equal(covered.join(" "), expected, JSON.stringify(terms));
  }
});

test("the preview promises no default account or role on a resource that the grant does not cover", async () => {
  const ssh = await create([{ accounts: "deploy" }]);
  assert.match(ssh.effects, /now covers host\.\n.* exclude db and wiki\./);
  assert.doesNotMatch(ssh.effects, /default role/);
  assert.deepEqual(ssh.bodies, [{ user: "ana", labels: ["env=prod"], login: "deploy" }]);
  assert.doesNotMatch((await create([{ db_role: "app" }])).effects, /SSH/);
  assert.match((await create([{}])).effects, /now covers host, db and wiki\..*own name.*default role/s);
  assert.match((await create([{ accounts: "+sudo" }])).effects, /allows no SSH login/);
});

test("the preview has the coverage of each row, if the rows differ", async () => {
  assert.match((await create([{}, { accounts: "root", access: "*" }])).effects, /row 1 now covers host, db and wiki\.\nThe grant of row 2 now covers host\./);
  assert.match((await create([{ accounts: "+me" }, { accounts: "+sudo", access: "*" }])).effects, /The grant now covers host\./);
});

test("protocols never turn an SSH account into a role or a group", async () => {
  const optionsOf = async (protocol: string) => (await create([{ accounts: "deploy" }], { protocol })).commands[0]!.replace(/.*--protocol \S+ /, "");
  assert.deepEqual(await Promise.all(["ssh, http", "ssh, kubernetes", "ssh, mysql", "any"].map(optionsOf)),
    ["--login deploy", "--login deploy --db-role none", "--login deploy --kube-group none", "--login deploy --kube-group none"]);
  const { effects, bodies } = await create([{ accounts: "deploy" }], { protocol: "ssh, http" });
  assert.match(effects, /now covers host and wiki\./);
  assert.deepEqual(bodies, [{ user: "ana", labels: ["env=prod"], protocol: ["ssh", "http"], login: "deploy" }]);
});

test("an edit of accounts or protocols shows the new coverage", async () => {
  assert.match((await planOf(editGrant(grant({ ssh_logins: "deploy" })), { db_role: "app" })).effects, /now covers host and db\./);
  assert.match((await planOf(editGrant(grant({ ssh_logins: "deploy" })), { protocol: "any" })).effects, /also count as database roles/);
  assert.doesNotMatch((await planOf(editGrant(grant({ ssh_logins: "deploy" })), { protocol: "ssh" })).effects, /database roles/);
  const narrowed = await planOf(editGrant(grant({ ssh_logins: "deploy", protocols: "any" })), { protocol: "" });
  assert.match(narrowed.effects, /now covers host\./);
  assert.deepEqual(narrowed.bodies, [{ unset: ["protocol"] }]);
  const single = grant({ pattern: null, labels: null, resource_name: "host", ssh_logins: "+sudo", protocols: "unrestricted" });
  assert.match((await planOf(editGrant(single), { resource: "*" })).effects, /unrestricted → not set\nThe grant now covers host\./);
});

test("a review narrows a grant, or sends its protocols again", async () => {
  const form = reviewGrant(grant({ ssh_logins: "deploy", protocols: "any", unreviewed: true }));
  const [narrowed, kept] = [await planOf(form, {}), await planOf(form, { keep: "keep" })];
  assert.match(narrowed.effects, /no longer opens db and wiki\./);
  assert.deepEqual([...narrowed.bodies, ...kept.bodies], [{ unset: ["protocol"] }, { protocol: ["any"] }]);
  assert.deepEqual([...narrowed.commands, ...kept.commands], ["rap grant set g --unset protocol", "rap grant set g --protocol any"]);
});

test("a new or changed resource gains only the grants that cover it", async () => {
  const grants = pageOf(grant({ subject_name: "ssh", ssh_logins: "deploy" }), grant({ subject_name: "dba", db_roles: "app" }), grant({ subject_name: "adm", ssh_logins: "+adm" }));
  assert.deepEqual(accessToNewHosts(grants, ["env=prod"]),
    ["The team ssh gains access through the grant for env=prod.", "The team adm gains sudo or groups, but no login, through the grant for env=prod."]);
  assert.deepEqual(accessChanges(grants, null, { name: "cache", protocol: "redis", labels: ["env=prod"] }), []);
  assert.match((await planOf(editResource(RESOURCES[0]!), { target_ref: "10.0.0.5:22" }, grants)).effects, /The team ssh loses the access/);
  assert.match((await planOf(editResource(RESOURCES[3]!), { credential_ref: "" }, grants)).effects, /The team dba loses the access/);
});

test("a list has the protocols in words", () => {
  assert.deepEqual([{ protocols: "http,ssh" }, { protocols: "any", unreviewed: true }, { protocols: "unrestricted" }].map(conditions),
    ["only http or ssh", "any protocol, not reviewed since the upgrade", "any protocol, even where its accounts have no effect"]);
});
