"""Refusals have a stable reason, and their text is not part of the replicated state (decision 0100)."""

import uuid

from browser import Browser
from lib import NOT_FOUND, OK, expect, free_port, items, reason_of, run_rap

REVOKE_A1 = ("node", "revoke", "a1", "--reason", "retired", "--yes")


def last_refused_revocation(node):
    events = items(node.cli("audit", "list", "--event-type", "command_refused", "--limit", "500"))
    return max((e for e in events if e["details"]["command"] == "node_revoke"), key=lambda e: e["seq"])["details"]


def serve_api(env):
    port = free_port()
    return env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")), port


def log_in(env, c, port, *user):
    browser = Browser(port)
    status, answer = browser.log_in(c.a1.ok("user", "create", *user)["code"])
    expect(status == 200, "a login", answer)
    return browser


def test_api_errors_have_a_reason(env):
    c = env.cluster(authorities=1, nodes=0)
    r = c.a1.refused(NOT_FOUND, "not_found", "grant", "delete", str(uuid.uuid4()), "--yes")
    expect(reason_of(r) == "grant_not_found", "a reason for a name that the leader cannot resolve", r)

    path, body = "/v1/nodes/a1/revoke", {"reason": "retired"}
    key = {"Idempotency-Key": str(uuid.uuid4())}
    dry_run = c.a1.api("POST", path + "?dry_run=true", body)[1]
    first = c.a1.api("POST", path, body, key)[1]
    retry = c.a1.api("POST", path, body, key)[1]
    for problem in (dry_run, first, retry):
        expect((problem["code"], problem.get("reason")) == ("conflict", "node_is_authority") and problem["detail"],
               "the same code and reason for a dry run, a request and its retry", problem)
    expect("a1" in first["detail"] and first["detail"] == dry_run["detail"], "the specific text", first, dry_run)


def test_audit_list_shows_a_reason_as_words(env):
    c, port = serve_api(env)
    admin = log_in(env, c, port, "ops", "--role", "cluster_admin")
    status, problem = admin.ask("POST", "/v1/nodes/a1/revoke", {"reason": "retired"})
    expect(status == 409 and problem["reason"] == "node_is_authority", "a refusal", problem)
    details = last_refused_revocation(c.a1)
    expected = {"command": "node_revoke", "error": "conflict", "detail": "node_is_authority", "target": "/v1/nodes/a1/revoke"}
    expect(details.items() >= expected.items(), "the keys of earlier releases, and the target", details)
    r = run_rap(env.rap, "audit", "list", "--data-dir", c.a1.dir)
    expect(r.rc == OK and "node is authority (/v1/nodes/a1/revoke)" in r.out, "the reason below the table", r.out)


def test_a_reason_does_not_disclose_another_organizations_resource(env):
    c, port = serve_api(env)
    c.a1.ok("resource", "create", "payroll", "--node", "a1", "--protocol", "tcp", "--target", "10.20.0.5:5432",
            "--org", "south")
    expect(c.a1.api("GET", "/v1/resources/invoices")[1]["reason"] == "resource_not_found", "a reason for root")
    admin = log_in(env, c, port, "ops", "--role", "organization_admin", "--organization", "north")
    existing, missing = ({k: v for k, v in admin.ask("GET", f"/v1/resources/{name}")[1].items()
                          if k not in ("instance", "request_id")} for name in ("payroll", "invoices"))
    expect(existing["code"] == "not_found" and existing == missing, "the same answer for both", existing, missing)
