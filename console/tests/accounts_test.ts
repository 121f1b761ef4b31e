import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { accessOf } from "../src/api/access";
import type { AccessRequest, Grant, Person, Resource, Service } from "../src/api/types";
import { commandsFor, terminalAccounts } from "../src/api/ways";
import { Input, type Layout, type Values } from "../src/forms/form";
import { createGrant, editGrant } from "../src/forms/grant";
import { withName } from "../src/forms/grant_rows";
import { errorOf } from "../src/forms/refusal";
import { createResource } from "../src/forms/resource";

mock.timers.enable({ apis: ["setInterval"] }); // This module imports the console's polling, which would keep the process alive.
const { resourceActions } = await import("../src/forms/bulk");

const ADMIN = { login: "boss", roles: [], can: ["team.create"] } as unknown as Person;
const RESOURCES: Resource[] = [
  { id: "1", name: "web1", protocol: "ssh", labels: ["env=prod"] }, { id: "2", name: "db1", protocol: "mariadb", credential_ref: "file:db", labels: ["env=prod", "tier=db"] },
  { id: "3", name: "k1", protocol: "kubernetes", credential_ref: "file:k" }, { id: "4", name: "plain", protocol: "postgres" },
];
const ANSWERS = { resources: { items: RESOURCES }, teams: null, pools: null, grants: null, nodes: null };
const fieldsOf = (layout: Layout, values: Values) => layout.fields((key) => values[key] ?? "").filter((field) => field !== false);

test("a grant's names are called what they are on the resources that it covers", () => {
  const layout = createGrant().layout(ANSWERS, ADMIN);
  const targets: Values[] = [{ resource: "web1" }, { resource: "db1" }, { resource: "k1" }, { resource: "plain" }, { labels: "tier=db" }, { labels: "env=prod" }];
  assert.deepEqual(targets.map((values) => fieldsOf(layout, values).find(({ key }) => key === "login")!.label),
    ["SSH accounts", "Database roles", "Kubernetes groups", "Access", "Database roles", "SSH accounts"]);
  assert.deepEqual(targets.map((values) => fieldsOf(layout, values).some(({ key }) => key === "record")), [true, true, true, false, true, true]);
});

test("each kind of name goes into its own option", async () => {
  const layout = createGrant().layout(ANSWERS, ADMIN);
  const cases: [string, object, string][] = [
    ["web1", {}, "--login a"], ["db1", {}, "--db-role a"], ["k1", {}, "--kube-group a"], ["web*", { db_role: "hidden" }, "--login a"],
    ["*", {}, "--login a"], ["*", { db_role: "b, c", kube_group: "d" }, "--login a --db-role b,c --kube-group d"],
  ];
  for (const [resource, more, options] of cases) {
    const values = { kind: "user", user: "ana", resource, login: JSON.stringify([{ accounts: "a", access: "", ...more }]) };
    assert.equal((await layout.plan(new Input(fieldsOf(layout, values), values))).steps[0]!.command.replace(/.*--resource \S+ /, ""), options);
  }
});

test("the checkboxes for a personal account and sudo keep the typed accounts", () => {
  assert.deepEqual([withName("", "+me", true), withName("none", "+me", true), withName("deploy, +me", "+sudo", true), withName("+me,deploy", "+me", false)],
    ["+me", "+me", "deploy,+me,+sudo", "deploy"]);
});

test("the review says what +me, +sudo and +GROUP give", async () => {
  const layout = createGrant().layout(ANSWERS, ADMIN);
  const values = { kind: "user", user: "ana", resource: "web1", login: JSON.stringify([{ accounts: "+me,+adm", access: "" }, { accounts: "+sudo", access: "*" }]) };
  const plan = await layout.plan(new Input(fieldsOf(layout, values), values));
  assert.deepEqual(plan.effects.slice(1, 3), [
    "Keyless SSH login as the user's personal account, with the Unix group adm in the personal account, is available always.",
    "The use of sudo in the personal account is available on request, after an administrator approves."]);
  assert.deepEqual(plan.steps.map(({ request }) => (request[2] as { login: string }).login), ["+me,+adm", "+sudo"]);
});

test("the terminal never offers a + name as an account", () => {
  const service = { protocol: "ssh", ssh_logins: "none", confirmations: [{ accounts: "+sudo,ana_rap,a+b" }, { accounts: null }] } as Service;
  assert.deepEqual(terminalAccounts(service), ["ana_rap", "a+b"]);
});

test("an edit changes the option that holds the grant's names", () => {
  const optionsOf = (grant: object) => {
    const layout = editGrant({ subject_kind: "user", resource_name: "db1", ...grant } as Grant).layout(ANSWERS, ADMIN);
    return fieldsOf(layout, layout.current!).map(({ option }) => option).filter((option) => /login|role|group/.test(option ?? "")).join();
  };
  assert.deepEqual([{}, { db_roles: "a" }, { ssh_logins: "a" }, { pattern: "*" }].map(optionsOf), ["db-role", "db-role", "login", "login,db-role,kube-group"]);
});

test("a bulk grant does not turn an SSH account into a role or a group", async () => {
  const { plan } = resourceActions.actions.find((action) => action.method === "grant.create")!.layout(ANSWERS, ADMIN, RESOURCES);
  const plans = await Promise.all(RESOURCES.map((r) => plan(r, { kind: "user", user: "ana", login: "root" })));
  assert.deepEqual(plans.map((p) => p.steps[0]!.command.replace("rap grant create --user ana --resource ", "")), ["web1 --login root", "db1", "k1", "plain"]);
});

test("a new Kubernetes resource takes the address and port of an https URL, and needs a credential for recording", async () => {
  const layout = createResource().layout(ANSWERS, ADMIN);
  const values = { name: "k2", protocol: "kubernetes", node: "n1", target_ref: "https://10.0.0.5/", record: "must" };
  const errorWith = (more: Values) => errorOf(fieldsOf(layout, { ...values, ...more }).find(({ key }) => key === "record")!, "must");
  assert.match(errorWith({})!, /needs a credential/);
  assert.deepEqual([errorWith({ credential_ref: "file:k" }), errorWith({ protocol: "ssh", target_ref: "" })], [undefined, undefined]);
  const whole = { ...values, credential_ref: "file:k" };
  assert.equal((await layout.plan(new Input(fieldsOf(layout, whole), whole))).steps[0]!.command,
    "rap resource create k2 --protocol kubernetes --node n1 --target 10.0.0.5:443 --credential file:k --record must");
});

test("an access request says what its names are", () => {
  const of = (protocol: string | null, account: string | null) => accessOf({ resource_name: "x", protocol, account } as AccessRequest);
  assert.deepEqual([of("ssh", "root"), of(null, "root"), of("kubernetes", "a,b"), of("mysql", "app"), of("mysql", null)],
    ["x as root", "x as root", "x with the Kubernetes groups a,b", "x with the database role app", "x"]);
});

test("a service's command starts its client if the serving node logs in", () => {
  const of = (protocol: string, more: object) => commandsFor({ id: "1", name: "x", protocol, ...more }).join("; ");
  assert.deepEqual([of("kubernetes", { impersonates: true }), of("kubernetes", {}), of("postgresql", { ssh_logins: "app,b" }), of("mariadb", { ssh_logins: "a$b" }), of("mysql", { ssh_logins: "none" })],
    ["rap connect x -- kubectl get pods; rap kubeconfig x", "rap connect x", "rap connect x -- psql -U app", "rap connect x -- mysql -u 'a$b'", "rap connect x"]);
});
