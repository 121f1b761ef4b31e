import assert from "node:assert/strict";
import { test } from "node:test";
import { says, whyRefused } from "../src/api/says";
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
  assert.equal(said("grant_created", { ...grant, access_rules: "10.20.3.0/24:22" }), "granted dev access to office, only to 10.20.3.0/24:22");
  assert.equal(said("vpn_ipv6_set", { network6: "fd00:1::/64" }), "set the IPv6 prefix of the subnet office to fd00:1::/64");
  assert.equal(said("vpn_ipv6_set", {}), "removed the IPv6 prefix of the subnet office");
  assert.equal(said("vpn_dns_set", {}), "changed the split DNS settings of the subnet office");
});
