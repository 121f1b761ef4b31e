"""The web console explains refused connections, and its buttons fix their causes."""

import socket
import time

from access_tests import offer
from console_tests import Site
from lib import OK, expect, free_port, items, run_rap, wait_until
from services import Echo, Person


def refused_pairs(authority):
    events = items(authority.cli("audit", "list", "--event-type", "access_refused"))
    return {(e["details"]["login"], e["resource"]) for e in events}


def test_a_refused_connection_is_explained_and_fixed_with_a_button(env):
    site = Site(env)
    a1, target = site.cluster.a1, Echo(env).target.replace("127.0.0.1", "localhost")
    a1.ok("resource", "create", "echo", "--node", "a1", "--protocol", "tcp", "--target", target, "--allow-local", "off")
    offer(a1, "db", a1, target)
    offer(a1, "dead", a1, f"localhost:{free_port()}")
    users = {name: Person(env, name, a1).log_in(a1, *grants)
             for name, grants in (("ana", ["echo"]), ("bob", ["db"]), ("dan", ["dead"]), ("eve", []))}
    closed_day = time.strftime("%a", time.gmtime(time.time() + 3 * 86400)).lower()
    for command in ("grant create --user dan --resource db --for 1s", "team create sre", "grant create --team sre --resource db",
                    "grant create --user dan --label env=test", "grant create --user ana --resource db --reviewers admins",
                    "user create idle", "user disable bob"):
        a1.ok(*command.split())
    a1.ok("grant", "create", "--user", "bob", "--resource", "echo", "--hours", f"{closed_day} 08:00-09:00 +00:00")
    users["ana"].ok(env.client, "access", "request", "db", "--reason", "debugging", "--no-wait")
    wait_until(lambda: a1.get("/v1/access-explanation?user=dan&resource=db")["reason"] == "no_grant", "the grant to expire")
    attempts = {("ana", "echo"), ("bob", "db"), ("dan", "db"), ("dan", "dead")}
    for name, resource in attempts:
        refused = users[name].rap("connect", resource, "--stdio", stdin="hello\n")
        expect(refused.rc != OK, f"{name} is refused at {resource}", refused)
    wait_until(lambda: refused_pairs(a1) == attempts, "the refusals to reach the audit log")
    shown = run_rap(a1.rap, "access", "explain", "dan", "dead", "--data-dir", a1.dir).out
    expect("Last refused connection" in shown and "could not connect to the target" in shown, "the CLI knows the refusal", shown)

    links = {name: f"{site.url}/#code={a1.ok('user', 'create', name, *role)['code']}"
             for name, role in (("admin", ["--role", "cluster_admin"]), ("auditor", ["--role", "auditor"]), ("plain", []))}
    seen = site.browse("why", **links, client=env.client, target=target, users={n: u.environ for n, u in users.items()})
    expect(seen["clicks"] == {"Users": 2, "Resources": 2}, "both pages give the cause within 2 clicks", seen["clicks"])
    expect(seen["fix"] == {"clicks": 3, "prompts": 1}, "the fix takes one prompt", seen["fix"])


def test_a_refusal_in_an_open_session_is_reported_until_a_connection_succeeds(env):
    a1, port = env.cluster(authorities=1, nodes=0).a1, free_port()
    offer(a1, "db", a1, f"127.0.0.1:{port}")
    local_port, _ = Person(env, "ana", a1).log_in(a1, "db").connect("db")

    def last_refusal():
        return (a1.get("/v1/access-explanation?user=ana&resource=db")["last_refusal"] or {}).get("reason")

    with socket.create_connection(("127.0.0.1", local_port)):
        wait_until(lambda: last_refusal() == "target_unreachable", "the refusal")
    with socket.create_server(("127.0.0.1", port)), socket.create_connection(("127.0.0.1", local_port)):
        wait_until(lambda: last_refusal() is None, "the success to clear the refusal")
    events = [e["event_type"] for e in items(a1.cli("audit", "list", "--user", "ana")) if e["event_type"].startswith("access_")]
    expect(sorted(events) == ["access_opened", "access_recovered", "access_refused"], "one session has all three events", events)
