"""The audit log answers who used which resource, as which account, from where and when."""

import json
import socket
import subprocess

from access_tests import offer
from archive_tests import FEW, PART, make_events, metrics_text, wait_files
from console_tests import Site
from lib import OK, USAGE, expect, items, run_rap, wait_until
from services import Echo, Person, spawn, talk
from ssh_server_tests import Host, key_of, ssh
from upgrading import old_cluster, upgrade, using_release, wait_for_the_level


def listed(node, *filters):
    return items(node.cli("audit", "list", *filters))


def create_failing_feed(env, node, name):
    """Its receiver is a socket that does not listen."""
    receiver = socket.socket()
    receiver.bind(("127.0.0.1", 0))
    env.at_end.append(receiver.close)
    node.ok("feed", "create", name, "--url", f"syslog+tcp://127.0.0.1:{receiver.getsockname()[1]}")


def test_audit_shows_the_account_outcome_address_and_approver_of_ssh_logins(env):
    site = Site(env, nodes=2)
    c = site.cluster
    host = Host(env, c.n2)
    offer(c.a1, "web1", c.n2, f"localhost:{host.port}", "ssh")
    bob = Person(env, "bob", c.n1).log_in(c.a1)
    c.a1.ok("grant", "create", "--user", "bob", "--resource", "web1", "--login", "dev", "--reviewers", "admins")
    host.turn("on")
    create_failing_feed(env, c.a1, "siem")
    following = spawn(env, [env.rap, "audit", "list", "--user", "bob", "--follow", "--data-dir", c.a1.dir],
                      stdout=subprocess.PIPE, text=True)
    expect(following.stdout.readline().split()[:3] == ["TIME", "USER", "ACCOUNT"], "--follow starts")
    expect(ssh(bob, "dev@web1").rc == 255, "the access needs approval")
    c.a1.ok("access", "approve", items(c.a1.cli("lease", "list"))[0]["id"])
    wait_until(lambda: ssh(bob, "dev@web1").out == "dev\n", "the approved login")
    expect(ssh(bob, "root@web1").rc == 255, "the grant does not allow root")
    wait_until(lambda: len(listed(c.a1, "--event-type", "access_closed")) == 2, "both sessions to close")

    def logins(account):
        return [(e["event_type"], e["account"], e["account_claimed"], e["user"], e["source_address"], e["approved_by"])
                for e in listed(c.a1, "--resource", "web1", "--account", account, "--since", "1h ago")
                if e["subject_type"] != "access_request"]
    client = ("bob", "127.0.0.1", "uid:0")
    expect(logins("dev") == [("access_opened", None, "dev", *client), ("ssh_login_allowed", "dev", None, *client),
                             ("access_closed", "dev", None, *client)], "the allowed login", logins("dev"))
    expect(logins("root") == [("access_opened", None, "root", *client), ("ssh_login_denied", "root", None, *client),
                              ("access_closed", None, "root", *client)], "the denied login", logins("root"))
    session, = (s for s in items(c.a1.cli("session", "list", "--all")) if s["account"] == "dev")
    table = run_rap(env.rap, "audit", "list", "--account", "dev", "--data-dir", c.a1.dir).out
    login, = (line.split() for line in table.splitlines() if "ssh_login_allowed" in line)
    expect(login[2:] == ["bob", "dev", "web1", "127.0.0.1", "(n1)", "ssh_login_allowed", "uid:0", session["id"][-8:]], "the table", table)
    expect(listed(c.a1, "--event-type", "lease_requested")[0]["source_address"] == "127.0.0.1", "the lease's address")
    c.n2.wait_for_log('user=bob account="root"')
    lying = bob.run("ssh", "-F", "none", "-i", key_of(bob), "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o",
                    "UserKnownHostsFile=/dev/null", "-c", "aes128-gcm@openssh.com",
                    "-o", f"ProxyCommand={env.rap} connect --stdio --as dev web1", "ops@web1", "true")
    expect(lying.rc == 255, "a client that announces another account is refused", lying)
    wait_until(lambda: len(listed(c.a1, "--event-type", "access_closed")) == 3, "its session to close")
    expect(logins("ops") == [("ssh_login_denied", "ops", None, *client)], "the account that sshd asked about", logins("ops"))
    expect(listed(c.a1, "--user", "bob", "--until", "1h") == [], "nothing happened earlier")
    expect(c.a1.cli("audit", "list", "--since", "teatime").rc == USAGE, "an unknown time is refused")

    events = [e["event_type"] for e in listed(c.a1, "--user", "bob")]
    lines = [following.stdout.readline() for _ in events]
    expect(all(event in line for event, line in zip(events, lines)), "--follow prints each event once", events, lines)
    site.browse("audit", link=f"{site.url}/#code={c.a1.ok('user', 'create', 'eve', '--role', 'auditor')['code']}")


def test_audit_finds_the_sessions_of_an_old_release_before_and_after_archiving(env):
    c = old_cluster(env, "c5a8116a", authorities=1, nodes=0)
    with using_release(env, "c5a8116a"):
        offer(c.a1, "orders", c.a1, Echo(env).target)
        Person(env, "ana", c.a1).log_in(c.a1)
        client = Person(env, "bob", c.a1).log_in(c.a1, "orders").start("connect", "orders", "--stdio")
    expect(talk(client) == b"hello\n", "the service answers")
    client.stdin.close()
    wait_until(lambda: listed(c.a1, "--event-type", "access_closed"), "the session to close")
    c.a1.run_args = list(FEW)
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    queries = (("--user", "bob"), ("--actor", "bob"), ("--resource", "orders", "--since", "1h", "--newest"))
    live = [listed(c.a1, *q) for q in queries]
    by_user, by_actor = ([e["event_type"] for e in found] for found in live[:2])
    expect(by_actor == ["device_bound", "lease_issued", "access_opened", "access_closed"], "bob's actions", by_actor)
    expect({"user_created", "grant_created", *by_actor} <= set(by_user) and "ana" not in json.dumps(live[0]),
           "the events by and about bob", live[0])
    closed = live[1][-1]
    expect((closed["resource"], closed["account"], closed["source_address"]) == ("orders", None, None),
           "an old session has no account or address", closed)

    make_events(c.a1, PART, "r")
    wait_files([c.a1], 1)
    wait_until(lambda: 'kind="audit_seal"' in metrics_text(c.a1), "the events to leave the state")
    for query, before in zip(queries, live):
        expect(listed(c.a1, *query) == before, "the archive has the same events", query, listed(c.a1, *query))
    export = run_rap(env.rap, "audit", "export", "--user", "bob", "--after", str(closed["seq"] - 1), "--data-dir", c.a1.dir)
    expect(export.rc == OK and json.loads(export.out.splitlines()[0])["id"] == closed["id"], "an export continues", export)
