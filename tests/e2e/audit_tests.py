"""The audit, event by event: each thing below is done once with real processes, and found
under its name, about its subject, by who did it."""

import json

from lib import OK, expect, wait_until
from cluster_tests import all_items

# What is done, and the event that tells it.
EVENTS = {
    "token created": "token_created",
    "token revoked": "token_revoked",
    "request received": "join_submitted",
    "request approved": "join_approved",
    "request rejected": "join_rejected",
    "certificate issued": "certificate_issued",
    "certificate rotated": "certificate_rotated",
    "certificate revoked": "certificate_revoked",
    "role assigned": "role_assigned",
    "role removed": "role_removed",
    "health changed": "health_changed",
    "partition detected": "partition_detected",
    "partition resolved": "partition_resolved",
}
HIGH_RISK = {"join_approved", "role_assigned", "role_removed", "node_revoked", "certificate_revoked",
             "authority_added", "authority_removed", "membership_disabled", "membership_enabled",
             "certificate_policy_changed", "capability_verified"}
NOT_HIGH_RISK = {"token_created", "join_submitted", "health_changed", "node_renamed", "group_created"}


def details(row):
    return row["details"] if isinstance(row["details"], dict) else json.loads(row["details"])


def audit(node):
    return sorted(all_items(node, "audit"), key=lambda e: e["seq"])


def test_every_event_of_the_list_is_in_the_audit(env):
    # With a heartbeat that makes a node stale within a second.
    c = env.cluster(authorities=3, nodes=2, run_args=("--agent-heartbeat", "300ms"))
    leader = c.wait_leader()
    before = len(audit(leader))
    did = {}
    # Tokens and requests.
    _, kept = c.token("--uses", "3", via=leader)
    _, gone = c.token("--uses", "1", via=leader)
    leader.ok("token", "revoke", gone["id"])
    did["token created"], did["token revoked"] = kept["id"], gone["id"]
    token, _ = c.token("--uses", "2", via=leader)
    refused = c.add("refused")
    waiting = refused.join_start(token)
    request = c.pending("refused", leader)
    did["request received"] = did["request rejected"] = request["id"]
    leader.ok("node", "reject", request["id"], "--reason", "not ours")
    expect(waiting.wait(30) != OK, "the host is told")
    new = c.enroll("x1", via=leader, token_file=token)
    joined = next(r for r in all_items(leader, "request") if r["node_name"] == "x1")
    did["request approved"], did["certificate issued"] = joined["id"], new.id
    # Roles, and a certificate that is made anew because the node became an authority.
    leader.ok("node", "role", "add", "n1", "relay-node")
    leader.ok("node", "role", "remove", "n1", "relay-node")
    did["role assigned"] = did["role removed"] = c.n1.id
    c.promote(new, via=leader)
    did["certificate rotated"] = new.id
    leader.ok("authority", "remove", "x1", "--yes", "--force")
    # Revocation, disabling, policy, capability: high-risk.
    leader.ok("node", "disable", "n1", "--reason", "test", "--yes")
    leader.ok("node", "enable", "n1")
    leader.ok("cluster", "update", "--leaf-lifetime", "20d", "--yes")
    leader.ok("node", "set", "n1", "--name", "n1b")
    leader.ok("cluster", "update", "--auto-verify", "can_route_mesh")
    leader.ok("group", "create", "rack1")
    leader.ok("node", "revoke", "n2", "--reason", "stolen", "--yes")
    did["certificate revoked"] = c.n2.id
    # Health and partitions, which nobody asks for.
    c.n1.kill9()
    did["health changed"] = c.n1.id
    wait_until(lambda: [e for e in audit(leader) if e["event_type"] == "health_changed" and
                        e["subject_id"] == c.n1.id and details(e)["to"] == "stale"], "n1 to go stale")
    away = c.others(leader)[0]
    away.kill9()
    detected = wait_until(lambda: [e for e in audit(leader) if e["seq"] > before and
                                   e["event_type"] == "partition_detected"], "the partition")
    away.start()
    wait_until(lambda: [e for e in audit(leader) if e["event_type"] == "partition_resolved" and
                        e["subject_id"] == detected[-1]["subject_id"]], "its end")
    did["partition detected"] = did["partition resolved"] = detected[-1]["subject_id"]

    rows = audit(leader)
    for item, event in EVENTS.items():
        found = [e for e in rows if e["seq"] > before and e["event_type"] == event and
                 did[item] in (e["subject_id"], details(e).get("node_id"))]
        expect(found, f"{item}: {event} about {did[item]}",
               sorted({e["event_type"] for e in rows if e["seq"] > before}))
        by_nobody = event in ("health_changed", "partition_detected", "partition_resolved")
        actors = {e["actor_kind"] for e in found}
        expect(actors <= ({"system"} if by_nobody else {"admin", "owner", "node", "system"}) and
               all(e["authority_index"] > 0 and e["created_at"] for e in found), f"{event}: by whom", found)
    for e in rows:
        if e["event_type"] in HIGH_RISK:
            expect(e["high_risk"], f"{e['event_type']} is high-risk", e)
        if e["event_type"] in NOT_HIGH_RISK:
            expect(not e["high_risk"], f"{e['event_type']} is not", e)
    seen = {e["event_type"] for e in rows}
    expect(HIGH_RISK - {"capability_verified"} <= seen, "each high-risk act left a row",
           HIGH_RISK - seen)
    # Append-only: gap-free, nothing of before changed, and no way to take a row out.
    expect([e["seq"] for e in rows] == list(range(1, len(rows) + 1)), "no gap")
    leader.ok("audit", "verify")
    for method, path in (("DELETE", "/v1/audit"), ("DELETE", f"/v1/audit/{rows[0]['id']}"),
                         ("POST", "/v1/audit"), ("PUT", f"/v1/audit/{rows[0]['id']}")):
        code, _, _ = leader.api(method, path, {} if method != "DELETE" else None)
        expect(code in (404, 405), f"{method} {path} does not exist", code)
    expect(audit(leader)[:len(rows)] == rows, "what was there is there")
