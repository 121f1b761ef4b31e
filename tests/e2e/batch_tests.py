"""POST /v1/batch: several changes in one signed request."""

import json
import secrets
import uuid

from attack_tests import audit, details
from browser import Browser, Passkey
from factor_tests import ok, person, refused
from lib import expect, free_port


def post(path, **body):
    return {"method": "POST", "path": path, "body": body}


def invite(login, **more):
    return post("/v1/users", name=login, code_hash=secrets.token_hex(32), **more)


def send(browser, requests, touch=None, query=""):
    return browser.ask("POST", f"/v1/batch{query}", {"requests": requests}, touch)


def refused_at(answer, code, index, what):
    refused(answer, code, what)
    expect(answer[1].get("request_index") == index, f"{what}: the refusal names request {index}", answer)


def names(c, noun, key="name"):
    return {row[key] for row in c.a1.ok(noun, "list")["items"]}


def check_confirmation(env, c, ops, passkey):
    team = [post("/v1/teams", name="dev"), *(invite(f"dev{i}") for i in range(8)),
            *(post("/v1/teams/dev/members", user=f"dev{i}") for i in range(8)),
            post("/v1/tokens", secret_hash=secrets.token_hex(32))]
    before = len(audit(c))
    expect(ok(send(ops, team, query="?dry_run=true"), "a dry run needs no factor")["dry_run"], "it is a dry run")
    refused(send(ops, team), "touch_needed", "the device alone")
    refused(send(ops, team, Passkey(env.folder)), "touch_wrong", "another passkey")
    expect(names(c, "team") == set() and len(audit(c)) == before, "nothing has changed", audit(c)[before:])
    refused_at(send(ops, [*team, post("/v1/teams/dev/members", user="nobody")], passkey), "not_found", 18, "an unknown user")
    expect(names(c, "team") == set() and names(c, "user", "login") == {"ops"}, "a refused batch changes nothing")

    body, request = json.dumps({"requests": team}).encode(), str(uuid.uuid4())
    results, again = (ok(ops.send("POST", "/v1/batch", body, ops.sign("POST", "/v1/batch", body, passkey, request)),
                         "one confirmation")["results"] for _ in range(2))
    expect(results[0]["name"] == "dev" and results[8]["login"] == "dev7" and results[-1]["addresses"], "each answer", results)
    expect([r["id"] for r in again] == [r["id"] for r in results], "a repetition returns the first results", again)
    expect(c.a1.ok("team", "show", "dev")["members_count"] == 8, "the team has its members")
    created = [details(e)["by"] for e in audit(c) if e["event_type"] == "user_created" and "by" in details(e)]
    expect([(by["login"], by["confirmed_by"]) for by in created] == [("ops", "passkey")] * 8, "each change is audited", created)
    ok(send(ops, [post("/v1/users/dev0/disable"), post("/v1/teams/dev/members/remove", user="dev1")]), "revoking needs no factor")


def check_bad_input(ops, passkey):
    first = post("/v1/teams", name="first")
    for what, request in (("an unknown field", post("/v1/teams", nam="x")), ("an unknown path", post("/v1/nothing")),
                          ("no path", {"method": "POST"}), ("text", "POST /v1/teams"),
                          ("a read", {"method": "GET", "path": "/v1/teams"}),
                          ("a dry run of one part", post("/v1/teams?dry_run=true", name="x")),
                          ("a nested batch", post("/v1/batch", requests=[first])),
                          ("a new code", post("/v1/users/dev2/code", code_hash="00" * 32)),
                          ("a factor", post("/v1/factors", **passkey.factor()))):
        answer = send(ops, [first, request], passkey)
        expect(answer[0] == 400 and answer[1].get("request_index") == 1, f"{what} is refused", answer)
    for count in (0, 201):
        answer = send(ops, [first] * count, passkey)
        expect(answer[0] == 400 and "1 to 200" in answer[1]["detail"], f"{count} requests are refused", answer)


def check_tenant(env, c, port):
    c.a1.ok("organization", "set", "acme", "--name", "Acme")
    boss = Browser(port)
    ok(boss.log_in(c.a1.ok("user", "create", "boss", "--role", "organization_admin", "--organization", "acme")["code"]), "login")
    member = invite("member", role="organization_user", organization_id="acme")
    for team in ("dev", "missing"):
        refused_at(send(boss, [member, post(f"/v1/teams/{team}/members", user="member")]), "denied", 1, "a team of the cluster")
    refused_at(send(boss, [member, post("/v1/users/dev2/disable")]), "not_found", 1, "a user outside the organization")
    alone = ok(boss.ask("POST", "/v1/users", invite("alone", role="organization_user", organization_id="acme")["body"]), "alone")
    batched = ok(send(boss, [member, post("/v1/users/member/disable")]), "within the organization")["results"]
    visible = [{key for key, value in answer.items() if value is not None and key[0] != "_"} for answer in (alone, batched[0])]
    expect(visible[0] == visible[1] and batched[1]["status"] == "disabled", "a batch discloses the same fields", (alone, batched))


def test_a_batch_is_applied_whole_after_one_confirmation(env):
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    ops, passkey = person(env, c, port, "ops", "cluster_admin"), Passkey(env.folder)
    ok(ops.ask("POST", "/v1/factors", passkey.factor()), "a passkey")
    check_confirmation(env, c, ops, passkey)
    check_bad_input(ops, passkey)
    check_tenant(env, c, port)
    status, answer, _ = c.a1.api("POST", "/v1/batch", {"requests": [post("/v1/teams", name=f"t{i}") for i in range(199)] + [post("/v1/tokens")]})
    expect(status == 200 and answer["results"][199]["token"].startswith("rapj1_"), "root sends the longest batch", status)
