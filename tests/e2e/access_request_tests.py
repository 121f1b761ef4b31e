"""Access requests: the reviewers are notified, and the waiting requester gets the shell or the reason."""

import json
import mailbox
import os
import pty
import time

from access_tests import offer
from account_host import AccountHost
from alert_tests import KEY, Hook, Post, hear
from api_tests import Laptop
from console_tests import Site
from lib import CONFLICT, DENIED, NOT_FOUND, OK, expect, free_port, items, reason_of, wait_until
from services import Echo, Person, talk
from ssh_server_tests import Host


def read_until(stream, text):
    """The output of a process up to the text, which need not end a line."""
    seen = ""
    while text not in seen:
        more = os.read(stream.fileno(), 4096).decode()
        expect(more, f"the output has \"{text}\"", seen)
        seen += more
    return seen


def pending(reviewer):
    return items(reviewer.rap("access", "list", "--status", "pending", "-o", "json"))


def create_teams(admin, **members):
    for team, user in members.items():
        admin.ok("team", "create", team)
        admin.ok("team", "add", team, user)


def test_a_waiting_ssh_gets_the_denial_or_a_shell_that_ends_on_time(env):
    """Neither user has a role or an HTTPS login, except that alice enrols her password over HTTPS."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=1)
    a1 = c.a1
    a1.stop()
    a1.run_args += ["--api", f"127.0.0.1:{port}"]
    a1.start()
    host = Host(env, c.n1)
    host.turn("on")
    offer(a1, "db1", c.n1, f"localhost:{host.port}", "ssh")
    bob, alice = (Person(env, name, c.n1).log_in(a1) for name in ("bob", "alice"))
    password = os.path.join(env.folder, "password")
    with open(password, "w", encoding="utf-8") as f:
        f.write("a long enough password")
    laptop = Laptop(env)
    laptop.ok("login", f"https://127.0.0.1:{port}", "--code", a1.ok("user", "code", "alice")["code"])
    laptop.ok("mfa", "add", "password", "--no-authenticator", "--password-file", password)
    create_teams(a1, developers="bob", sre="alice")
    a1.ok("grant", "create", "--team", "developers", "--resource", "db1", "--login", "dev", "--for", "30d")
    a1.ok("grant", "create", "--team", "developers", "--resource", "db1", "--login", "ops", "--reviewers", "sre", "--max-session", "4h")
    verdicts = [a1.ok("access", "explain", "bob", f"{account}@db1")["verdict"] for account in ("dev", "ops")]
    expect(verdicts == ["allow", "request"], "each account has the terms of its own grant", verdicts)
    standing = bob.start("ssh", "dev@db1", "cat")
    expect(talk(standing) == b"hello\n", "the shell that needs no approval")

    command = ("ssh", "--reason", "disk full", "--for", "2h", "ops@db1", "id -un; cat")
    waiting = bob.start(*command)
    read_until(waiting.stderr, "for ops on db1 (2h) is waiting for team sre")
    table = alice.rap("access", "list").out.split("\n")[1]
    expect(table.split()[1:] == ["bob", "db1", "ops", "2h", "disk", "full", "pending"], "the reviewer sees the terms", table)
    first = table.split()[0]
    own = bob.rap("access", "approve", first, "-o", "json")
    expect(own.rc == DENIED and reason_of(own) == "access_request_is_own", "the requester cannot approve", own)
    laptop.ok("access", "deny", first, "--reason", "use the replica")
    denial = 'alice denied your access request for db1 (reason: "use the replica")'
    expect(waiting.wait(20) != OK and denial in waiting.stderr.read().decode(), "the waiting command shows the reason")
    for retry in (command, ("ssh", "ops@db1", "-o", "BatchMode=yes", "true")):
        again = bob.rap(*retry)
        expect(again.rc != OK and denial in again.err and pending(alice) == [], "a retry repeats the denial", again)

    waiting = bob.start("ssh", "--reason", "the replica is full too", "ops@db1", "id -un; cat")
    read_until(waiting.stderr, "is waiting")
    second, = pending(alice)
    unconfirmed = alice.rap("access", "approve", second["id"])
    expect(unconfirmed.rc != OK and "password" in unconfirmed.err, "an approval needs the reviewer's factor", unconfirmed)
    alice.ok(env.client, "access", "approve", second["id"], "--for", "15s", "--password-file", password)
    approved_at = time.monotonic()
    line = waiting.stdout.readline()
    print(f"    the shell opened {time.monotonic() - approved_at:.1f} s after the approval")
    expect(line == b"ops\n", "the shell opens without a further command", line)
    read_until(waiting.stderr, "approved by alice until")
    steps = [(e["event_type"], *(e["details"].get(key) for key in ("login", "resource", "account", "approved_by", "ended_by")))
             for e in items(a1.cli("audit", "list")) if e["subject_type"] == "access_request"]
    expect(sorted(steps, key=str) == [("access_request_approved", "bob", "db1", "ops", "alice", None),
                                      *[("access_request_created", "bob", "db1", "ops", None, None)] * 2,
                                      ("access_request_denied", "bob", "db1", "ops", None, "alice")], "the audit log", steps)
    a1.stop()
    expect(waiting.wait(30) != OK, "the approved shell closes without an authority")
    expect(talk(standing) == b"hello\n", "the other shell stays open")
    standing.stdin.close()  # otherwise its proxy command outlives the test and waits for the node
    expect(standing.wait(20) == OK, "the other shell ends normally")


def test_connect_on_a_terminal_asks_for_a_reason_and_waits(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    offer(a1, "orders", a1, Echo(env).target)
    bob, alice, carol = (Person(env, name, a1).log_in(a1) for name in ("bob", "alice", "carol"))
    create_teams(a1, sre="alice")
    a1.ok("team", "create", "dba")
    a1.ok("grant", "create", "--user", "bob", "--resource", "order*", "--reviewers", "dba")
    a1.ok("grant", "create", "--user", "bob", "--resource", "orders", "--reviewers", "sre")
    script = bob.rap("connect", "orders", "--", "true")
    expect(script.rc == CONFLICT and "rap access request orders --reason" in script.err and pending(alice) == [],
           "a script neither waits nor creates a request", script)

    def on_terminal(user, *args):
        master, slave = pty.openpty()
        process = user.start(*args, stdin=slave, stderr=slave)
        os.close(slave)
        screen = os.fdopen(master, "r+b", buffering=0)
        env.at_end.append(screen.close)
        return process, screen

    client, screen = on_terminal(bob, "connect", "orders", "--", "echo", "connected")
    read_until(screen, "requires approval. Reason")
    screen.write(b"month-end report\n")
    read_until(screen, "is waiting for team dba or sre")
    request, = pending(alice)
    expect(carol.rap("access", "show", request["id"]).rc == NOT_FOUND and pending(carol) == [], "other users see nothing")
    approval, prompt = on_terminal(alice, "access", "approve", request["id"][-4:])
    shown = read_until(prompt, "[y/N]")
    expect(all(term in shown for term in ("bob", "orders", "1h", "month-end report")), "the terms come before the question", shown)
    prompt.write(b"y\n")
    expect(approval.wait(20) == OK and client.wait(20) == OK and client.stdout.read() == b"connected\n", "the program runs")

    session = bob.start("connect", "orders", "--stdio")
    expect(talk(session) == b"hello\n", "the approval covers further sessions")
    alice.ok(env.client, "access", "revoke", request["id"])
    expect(session.wait(20) != OK, "a revocation closes the session")

    def traced():
        return [e["event_type"] for e in items(a1.cli("audit", "list")) if e["details"].get("approved_by") == "alice"]
    wait_until(lambda: traced().count("access_closed") == 2, "the end of both sessions to name the approver")
    expect(traced().count("access_opened") == 2 and "lease_issued" in traced(), "so do their beginnings", traced())
    timed_out = bob.rap("access", "request", "orders", "--reason", "again", "--timeout", "3s")
    expect("is still pending" in timed_out.err, "--timeout ends the wait", timed_out)
    bob.ok(env.client, "access", "cancel", pending(bob)[0]["id"])
    expect(pending(alice) == [], "the requester can cancel")


def test_reviewers_are_notified_at_their_own_destination(env):
    """The authority has no alert channel of its own."""
    post, hook, secrets = Post(env), Hook(env), os.path.join(env.folder, "secrets")
    os.mkdir(secrets, 0o700)
    for name, text in (("key", KEY), ("chat", f"http://127.0.0.1:{hook.port}/hook"), ("password", "hunter2")):
        with open(os.path.join(secrets, name), "w", encoding="utf-8") as f:
            f.write(text + "\n")
    a1 = env.cluster(authorities=1, nodes=0, run_args=(
        "--secrets-dir", secrets, "--alert-smtp", f"smtp://127.0.0.1:{post.port}", "--alert-webhook-key", f"{secrets}/key",
        "--api", f"127.0.0.1:{free_port()}", "--api-url", "https://rap.example.org/")).a1
    bob = Person(env, "bob", a1).log_in(a1)
    wait_until(post.listens, "the mail server")
    reason, ids = "<!channel> @here `*now*`", {}
    for team, destination in (("sre", "file:chat"), ("dba", "mailto:dba@example.org"), ("typo", "file:password")):
        a1.ok("team", "create", team)
        a1.ok("team", "set", team, "--notify", destination)
        offer(a1, f"of-{team}", a1, Echo(env).target)
        a1.ok("grant", "create", "--user", "bob", "--resource", f"of-{team}", "--reviewers", team)
        ids[team] = json.loads(bob.rap("access", "request", f"of-{team}", "--reason", reason, "--no-wait", "-o", "json").out)["id"]
    wait_until(lambda: hook.seen and post.letters() and "does not contain an HTTP" in a1.log(), "the notifications", limit=10)
    (_, alert), = hook.seen
    expect(alert["text"] == "demo: bob is waiting for access to of-sre: `Duration: 1h. Reason: \u2039!channel\u203a \uff20here '*now*'`: "
           f"`rap access show {ids['sre']}` https://rap.example.org/#/access/{ids['sre']}", "the line for a chat", alert)
    letter, = mailbox.Maildir(post.folder)
    expect(letter["To"] == "dba@example.org" and letter.get_content_type() == "text/plain" and
           all(text in letter.get_payload(decode=True).decode() for text in (reason, f"#/access/{ids['dba']}")), "the email", str(letter))
    a1.ok("access", "deny", ids["sre"])
    a1.ok("grant", "create", "--user", "bob", "--resource", "of-sr*", "--reviewers", "dba")
    shared = json.loads(bob.rap("access", "request", "of-sre", "--reason", "again", "--no-wait", "-o", "json").out)["id"]
    hear(hook, "resolved: bob is waiting for access to of-sre")
    wait_until(lambda: any(shared in alert["text"] for _, alert in hook.seen) and
               any(shared in mail.get_payload(decode=True).decode() for mail in mailbox.Maildir(post.folder)),
               "both teams to receive the request that their grants share", limit=10)
    expect("hunter2" not in a1.final_log(), "another secret stays out of the log")


def test_a_browser_requests_access_and_a_reviewer_decides(env):
    site = Site(env)
    a1 = site.cluster.a1
    host = Host(env, a1)
    host.turn("on")
    offer(a1, "web1", a1, f"localhost:{host.port}", "ssh")
    links = {name: f"{site.url}/#code={a1.ok('user', 'create', name)['code']}" for name in ("bob", "alice")}
    links["boss"] = f"{site.url}/#code={a1.ok('user', 'create', 'boss', '--role', 'cluster_admin')['code']}"
    create_teams(a1, sre="alice", developers="bob")
    a1.ok("resource", "create", "orders", "--node", "a1", "--protocol", "postgres", "--target", "127.0.0.1:5432")
    seen = site.browse("access_request", **links)
    print(f"    clicks and prompts: {seen['counts']}")
    expect(seen["counts"]["rule"][1] == 1, "both grants take one form and one prompt", seen["counts"])
    expect(seen["counts"]["request"][0] <= 3 and seen["counts"]["approval"] == [2, 1], "the taps on a phone", seen["counts"])
    expect(not {"SSH accounts", "Session recording", "Clipboard of browser desktops"} & set(seen["fields"]["orders"]) and "Access" in seen["fields"]["orders"] and
           not any("Clipboard" in label or "ports" in label for label in seen["fields"]["web1"]), "only the fields that apply", seen["fields"])
    expect(seen["pending_buttons"] == ["Withdraw"], "a pending request can only be withdrawn", seen["pending_buttons"])
    grants = sorted((g["ssh_logins"], g["name"], g["reviewers"]) for g in items(a1.cli("grant", "list")) if g["parent_grant_id"] is None)
    expect(grants == [("dev", None, None), ("ops", None, "sre")], "the form made two grants without names", grants)


def test_a_browser_grants_opens_and_renumbers_a_personal_account(env):
    site = Site(env, nodes=1, run_args=("--agent-heartbeat", "1s"))  # An alert needs two heartbeats.
    c = site.cluster
    AccountHost(env, c.n1).opt_in("--sudo", "on").publish(c.a1, "web1")
    users = {"bob": (), "boss": ("--role", "cluster_admin")}
    links = {name: f"{site.url}/#code={c.a1.ok('user', 'create', name, *more)['code']}" for name, more in users.items()}
    seen = site.browse("personal_account", **links)
    expect([command.split(" --login ")[1] for command in seen["commands"]] == ["+me", "+sudo --reviewers admins"], "the two grants", seen)


def test_no_command_chooses_silently_among_several_grants(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.ok("resource", "create", "db1", "--node", "a1", "--protocol", "ssh")
    bob = Person(env, "bob", a1).log_in(a1)
    create_teams(a1, dev="bob")
    for kind, subject, target in (("--team", "dev", "db*"), ("--user", "bob", "db1"), ("--node", "a1", "db1")):
        grant = ("grant", "create", kind, subject, "--resource", target, "--login")
        ids = [a1.ok(*grant, *more)["id"] for more in (["deploy"], ["root", "--reviewers", "admins"], ["dba", "--reviewers", "admins"])]
        expect(a1.cli(*grant, "deploy,www", "--reviewers", "admins").rc == CONFLICT, "a grant that shares an account")
        for command in (["show"], ["set", "--max-session", "1h"], ["delete"]):
            refused = a1.cli("grant", command[0], f"{subject}/{target}", *command[1:])
            expect(refused.rc == CONFLICT and all(one in refused.out + refused.err for one in ids), f"grant {command[0]} lists the matches", refused)
        if kind == "--team":
            asked = bob.rap("access", "request", "db1", "--reason", "a test", "--no-wait")
            expect(asked.rc == OK and "this request is only for" in asked.err, "a request without an account names the others", asked)
        deleted = [a1.ok("grant", "delete", name)["id"] for name in (f"{subject}/dba@{target}", f"{subject}/root@{target}", f"{subject}/{target}")]
        expect(deleted == ids[::-1], "an account identifies its grant", deleted, ids)
