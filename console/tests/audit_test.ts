import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { eventOf, isDecision, SAYS, says, whoDid, whyDid, whyRefused } from "../src/api/says";
import type { AuditEvent } from "../src/api/types";

test("a refusal's reason is shown as words, with the request path", () => {
  assert.equal(whyRefused({ detail: "node_is_authority", target: "/v1/nodes/a1/revoke" }), "node is authority (/v1/nodes/a1/revoke)");
  assert.equal(whyRefused({ detail: "node_is_authority" }), "node is authority");
});

test("a sentence from an older release is shown unchanged", () => {
  assert.equal(whyRefused({ detail: "a node may not ask for node_revoke" }), "a node may not ask for node_revoke");
  assert.equal(whyRefused(null), "");
});

test("access rules and split DNS changes are described", () => {
  const said = (event_type: string, details: Record<string, string>) => says({ event_type, subject_name: "office", details } as unknown as AuditEvent);
  const grant = { subject_name: "dev", resource_name: "office" };
  assert.equal(said("grant_created", grant), "granted dev access to office");
  assert.equal(said("grant_created", { ...grant, protocols: "ssh,subnet" }), "granted dev access to office, only ssh or subnet");
  assert.equal(said("grant_created", { ...grant, access_rules: "10.20.3.0/24:22" }), "granted dev access to office, only to 10.20.3.0/24:22");
  assert.equal(said("vpn_ipv6_set", { network6: "fd00:1::/64" }), "set the IPv6 prefix of the subnet office to fd00:1::/64");
  assert.equal(said("vpn_ipv6_set", {}), "removed the IPv6 prefix of the subnet office");
  assert.equal(said("vpn_dns_set", {}), "changed the split DNS settings of the subnet office");
});

const sentence = (e: AuditEvent): string => `${whoDid(e)} ${says(e)}`;
const event = (event_type: string, actor_id: string, details: object, more: object = {}) =>
  ({ event_type, actor_kind: "admin", actor_id, hash: "", details, ...more }) as unknown as AuditEvent;
const ofNode = (type: string, details: object, more: object = {}) =>
  event(type, "019e7044-8802-7000-8000-000100000002", { login: "hal", ...details }, { actor_kind: "node", actor_name: "n1", user: "hal", ...more });

test("a sentence has the accounts, and has its user once", () => {
  const request = { login: "hal", resource: "db1", account: "root" };
  const grant = { subject_name: "dev", resource_name: "web1" };
  for (const [e, expected] of [
    [event("access_request_created", "user:hal", request), "hal requested access to db1 as root"],
    [event("access_request_approved", "user:ben", request), "ben approved the request of hal for db1 as root"],
    [event("grant_created", "user:ben", { ...grant, ssh_logins: "deploy,ops" }), "ben granted dev access to web1 as deploy, ops"],
    [event("grant_changed", "user:ben", { ...grant, ssh_logins: "root", approval: 1 }), "ben changed the access of dev to web1 as root, on request"],
    [event("grant_deleted", "user:ben", { ...grant, ssh_logins: "root" }), "ben revoked the access of dev to web1 as root"],
    [event("factor_removed", "user:ben", { login: "hal", kind: "password" }), "ben removed an MFA factor of hal: password"],
    [ofNode("lease_issued", { resource_name: "db1" }), "hal obtained a lease on db1"],
    [ofNode("device_bound", { name: "laptop" }), "hal registered the device laptop"],
    [ofNode("team_joined", { team: "dev" }, { subject_name: "hal" }), "n1 added hal to the team dev"],
    [ofNode("recording_finished", { resource: "db1" }), "n1 stored the recording of a session of hal on db1"],
    [event("level_raised", "user:ben", { to: 31 }, { subject_type: "cluster", subject_name: "demo" }), "ben raised the schema version to 31"],
    [eventOf({ event_type: "access_opened", actor: null, login: "hal", resource_name: "db1", created_at: "" }), "hal opened a session on db1"],
  ] as const) {
    assert.equal(sentence(e), expected);
  }
});

test("a client's login is its user's, and a host's automatic approval is its token's", () => {
  const joined = (details: object) => sentence(event("join_approved", "token:01a2c3f6-6134-79f0-aacb-87ac81c322ed", details, { subject_name: "vm" }));
  assert.equal(joined({ login: "hal" }), "hal logged in with the client on vm");
  assert.equal(joined({}), "the join token 81c322ed approved vm");
});

test("a job, a pod and SCIM are named, and so is the cause of a refusal", () => {
  const rule = { provider: "gh", claims: ["repository_id=1", "ref=a"] };
  const refusedJob = event("command_refused", "rule:01a2c3f6-6134-79f0-aacb-87ac81c322ed", { command: "job_login" });
  for (const [e, expected] of [
    [ofNode("device_signed_in", { name: "acme/web run 7", provider: "gh", rule_id: "1", claims: { run_id: "7" } }), "hal signed in as the job acme/web run 7 with gh"],
    [event("service_account_rule_created", "user:ben", rule, { subject_name: "ci" }), "ben allowed CI jobs of gh with repository_id=1, ref=a to log in as ci"],
    [event("token_created", "user:ben", rule), "ben created a join token for OIDC tokens of gh with repository_id=1, ref=a"],
    [event("user_disabled", "corp", {}, { actor_kind: "scim", subject_name: "hal" }), "corp (SCIM) disabled the user hal"],
    [ofNode("join_submitted", { oidc_identity: "rap pod k1-0" }), "n1 requested to join the cluster as rap pod k1-0"],
    [refusedJob, "a CI job with the rule 81c322ed was refused the operation “job login”"],
  ] as const) {
    assert.equal(sentence(e), expected);
  }
  assert.equal(isDecision(refusedJob), false);
  assert.equal(whyDid(event("join_denied", "", { detail: "the OIDC token expired" }, { cause: "Access was denied." })), "the OIDC token expired");
});

test("a decision quotes the reviewer, and not the requester", () => {
  assert.equal(whyDid(event("access_request_created", "user:hal", { reason: "disk full" })), "disk full");
  assert.equal(whyDid(event("access_request_denied", "user:ben", { reason: "disk full", comment: "use the replica" })), "use the replica");
  assert.equal(whyDid(event("grant_deleted", "user:ben", { reason: "grant_expired" })), "grant expired");
});

test("every kind of event has a sentence", () => {
  const folder = `${process.env.SOURCES}/wire/nouns`;
  const kinds = readdirSync(folder).flatMap((file) => readFileSync(`${folder}/${file}`, "utf8").match(/^EVENTS\([^)]*/gm) ?? []).join().match(/(?<=")\w+(?=")/g)!;
  assert.ok(kinds.length > 150);
  assert.deepEqual(kinds.filter((kind) => !(kind in SAYS)), []);
});
