import assert from "node:assert/strict";
import { test } from "node:test";
import { Problem } from "../src/api/problem";
import type { IdentityProvider, Person } from "../src/api/types";
import { selectorOf, selects } from "../src/forms/coverage";
import { apiDuration, command, Input, type Field, type Step } from "../src/forms/form";
import { loginsError, parseLogins } from "../src/forms/logins";
import { certificatesOf } from "../src/forms/pem";
import { createProvider } from "../src/forms/provider";
import { furtherRefusals, inFormWords, placeRefusal } from "../src/forms/refusal";
import { requestOf } from "../src/forms/request";
import { ruleFields } from "../src/forms/rule";

test("a duration is converted to one integer and one unit", () => {
  for (const [typed, sent] of [["30d", "30d"], ["1h30m", "90m"], ["1h 30min", "90m"], ["2w", "14d"], ["1.5s", "1500ms"], ["soon", "soon"], ["5", "5"], ["-1h", "-1h"], ["0s", "0s"]]) {
    assert.equal(apiDuration(typed), sent);
  }
});

test("a command quotes its words and protects an operand that looks like an option", () => {
  assert.equal(command("team create", ["dev"], ["--group", "R&D's"]), String.raw`rap team create dev --group 'R&D'\''s'`);
  assert.equal(command("resource set", ["db1"], ["--description", ""]), "rap resource set db1 --description ''");
  assert.equal(command("user create", ["--role"], ["--ttl", "1h"]), "rap user create --ttl 1h -- --role");
  assert.equal(command("access explain", ["a\x03b\x1b"]), String.raw`rap access explain 'a'$'\x03''b'$'\x1b'''`);
});

test("an edit sends only the visible fields that changed", () => {
  const fields: Field[] = [{ key: "a", option: "a", label: "A" }, { key: "b", option: "b", label: "B", kind: "list" }, { key: "c", option: "c", label: "C", unsets: true }];
  const input = new Input(fields, { a: " new ", b: "x y", c: "", hidden: "typed" }, { a: "old", b: "x, y", c: "set" });
  assert.deepEqual(input.options(), { body: { a: "new", unset: ["c"] }, words: ["--a", "new", "--unset", "c"], keys: ["a", "c"] });
});

test("a provider for GitHub Actions has the default issuer and no login settings", async () => {
  const values: Record<string, string> = { name: "gh", type: "github-actions", client_id: "typed before the type was selected" };
  const layout = createProvider.layout({}, {} as Person);
  const { steps } = await layout.plan(new Input(layout.fields((key) => values[key] ?? "").filter((field) => field !== false), values));
  assert.deepEqual(steps[0]!.request[2], { name: "gh", type: "github-actions", issuer: "https://token.actions.githubusercontent.com" });
});

test("the refusal of a rule stands beside its field, without an option", () => {
  const fields = [{ key: "name", label: "Name" }, ...ruleFields({ type: "gitlab-ci" } as IdentityProvider)];
  for (const [reason, message, key] of [
    ["claim_rule_too_wide", "the rule would accept the tokens of other projects or accounts; add --claim project_id=VALUE, without a wildcard", "claims"],
    ["claim_rule_ref_ambiguous", "GitLab's claim ref also matches a tag with the name of a branch; use --claim ref_path=refs/heads/BRANCH, or add --claim ref_type=branch", "claims"],
    ["claim_rule_unbound_required", "GitLab cannot bind a token to the key of a job; add --unbound to accept tokens whose audience names only this cluster", "unbound"],
  ] as const) {
    const placed = placeRefusal(new Problem("invalid", message, { reason }), fields, { name: "ci", claims: "ref=main" });
    assert.deepEqual([placed.key, placed.problem.message.includes("--")], [key, false]);
  }
});

test("a wildcard and labels select within one organization", () => {
  const web = { name: "web.1", labels: ["env=prod", "tier=web"] };
  assert.ok(selects(selectorOf("web.*", ["env=prod"]), web) && selects(selectorOf("", ["tier=web"]), web));
  assert.ok(selects(selectorOf("acme/*", []), { ...web, organization_id: "acme" }));
  assert.ok(!selects(selectorOf("*", []), { ...web, organization_id: "acme" }) && !selects(selectorOf("w.b*", []), web));
  assert.ok(!selects(selectorOf("", ["env=prod", "tier=db"]), web) && !selects({ pattern: null }, web));
});

test("only the certificates of pasted PEM text are sent", () => {
  const block = (kind: string, text: string) => `-----BEGIN ${kind}-----\r\n${text}\r\n-----END ${kind}-----\r\n`;
  assert.equal(certificatesOf(block("CERTIFICATE", "AA\r\nBB") + block("PRIVATE KEY", "KEY") + block("CERTIFICATE", "CC==")), "AABB CC==");
  assert.throws(() => certificatesOf(block("PRIVATE KEY", "KEY")));
});

test("pasted users are read as distinct names in lower case", () => {
  for (const [text, logins] of [
    ["Ana, ben;cy\r\n\r\nANA,", "ana|ben|cy"], ["Email\nana@x.example\n", "ana@x.example"], ["email", "email"],
    ['"Doe, Jane" <Jane@x.example>, Bo Li <bo@x.example>', "jane@x.example|bo@x.example"], ["Doe, Jane <j@x.example>; Li, Bo <b@x.example>", "j@x.example|b@x.example"],
    ["ana, Jane Doe <j@x.example>", "ana|j@x.example"], ["Name\tEmail\nJane Doe\tj@x.example\tSales", "j@x.example"],
    ["\ufeff'a@x.example' , mailto:b@x.example\u00a0c@x.example", "a@x.example|b@x.example|c@x.example"], ["Jane Doe", "jane doe"], ["ana b@x.example", "ana b@x.example"],
  ] as const) {
    assert.equal(parseLogins(text).join("|"), logins);
  }
  assert.equal(loginsError(["a", "b+1@x.example"], 2), undefined);
  assert.match(loginsError(["a", "b", "c"], 2)!, /at most 2 users/);
  assert.match(loginsError(["a", "jane doe"], 2)!, /“jane doe” is not a valid/);
});

test("a refusal is reworded with the labels of the form", () => {
  const fields: Field[] = [{ key: "target_ref", option: "target", label: "Target" }, { key: "local_allowed", option: "allow-local", kind: "switch", label: "Allow local" },
    { key: "ttl", option: "ttl", label: "Expires after" }];
  for (const [message, shown] of [
    ["--ttl of a token must be at most 30 days", "“Expires after” must be at most 30 days."],
    ["the target must be HOST:PORT: use --target localhost:80", "The target must be HOST:PORT. Enter localhost:80."],
    ["the issuer is local; use --allow-local on to allow this", "The issuer is local. Turn on “Allow local” to allow this."],
    ["there is no node --ttl-x: see `rap node list`", "There is no node --ttl-x."], ["the name is taken; add --name to create another", "The name is taken."],
    ["pool p is full; run `rap pool remove p NODE`", "Pool p is full. Run `rap pool remove p NODE`."],
  ] as const) {
    assert.equal(inFormWords(message, fields, { node: "--ttl-x" }), shown);
  }
});

test("a refusal belongs to the field of its step, and a failure of the cluster to no field", () => {
  const fields: Field[] = [{ key: "name", label: "Name" }, { key: "members", label: "Members" }];
  const steps: Step[] = [{ command: "", request: ["POST", "/a"] }, { command: "", request: ["POST", "/b"], field: "members", item: "ana" }];
  const placed = placeRefusal(new Problem("conflict", "the limit is reached", { index: 1 }), fields, {}, steps);
  assert.deepEqual([placed.key, placed.problem.message], ["members", "For ana: The limit is reached."]);
  assert.equal(placeRefusal(new Problem("no_quorum", "no quorum", { index: 1 }), fields, {}, steps).key, undefined);
});

test("a duplicate grant belongs to the field of its step, even if that field is empty", () => {
  const fields: Field[] = [{ key: "user", label: "User" }, { key: "login", label: "SSH accounts" }];
  const problem = new Problem("exists", "a grant for ben already exists", { reason: "grant_already_exists" });
  assert.equal(placeRefusal(problem, fields, { user: "ben" }, [{ command: "", request: ["POST", "/v1/grants"], field: "login" }]).key, "login");
});

test("all items with the same fault are reported together", async () => {
  const steps = ["ana", "ben", "cy", "dee"].map((item): Step => ({ command: "", request: ["POST", "/v1/users"], field: "users", item }));
  const further = (taken: string[]) => furtherRefusals(new Problem("exists", "", { index: 0 }), steps, async (rest) => {
    const index = rest.findIndex((step) => taken.includes(step.item!));
    if (index >= 0) {
      throw new Problem("exists", "", rest.length === 1 ? {} : { index });
    }
  });
  assert.equal(await further(["ana"]), "");
  assert.equal(await further(["ana", "cy", "dee"]), " The same applies to cy and dee.");
  assert.equal(await further(["ana", "ben", "cy", "dee"]), " The same applies to ben, cy and dee.");
});

test("a plan that exceeds the limits of a batch is refused in the browser", () => {
  const steps = (length: number, text = ""): Step[] => Array.from({ length }, () => ({ command: "", request: ["POST", "/v1/teams", { text }] }));
  assert.deepEqual([requestOf(steps(1))[1], requestOf(steps(200))[1]], ["/v1/teams", "/v1/batch"]);
  assert.throws(() => requestOf(steps(201)), /several parts/);
  assert.throws(() => requestOf(steps(2, "é".repeat(6200))), /several parts/);
});
