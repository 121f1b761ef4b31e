"""Confirmations in a cluster of three authorities: an election, the loss of the quorum, the mirror and a restore."""

import contextlib
import json
import os
import shutil

from browser import Passkey
from lib import DENIED, OK, UNAVAILABLE, UnixConnection, expect, free_port, has_quorum, items, wait_until
from pg import postgres
from presence import Laptop, Phone
from services import Echo, offer, talk

CONFIRMATIONS = "/v1/access-confirmations"


def connects(laptop, resource):
    done = laptop.rap("connect", resource, "--stdio", stdin="hi")
    expect(done.out == "hi" or done.rc == DENIED and "requires a confirmation" in done.err, "a connection opens or is refused", done)
    return done.out == "hi"


def metrics_of(node):
    with contextlib.closing(UnixConnection(os.path.join(node.dir, "rap.sock"), 10)) as connection:
        connection.request("GET", "/v1/metrics")
        return connection.getresponse().read().decode()


def confirmations_of(node):
    events = items(node.cli("audit", "list", "--event-type", "access_confirmed"))
    return [e["details"] if isinstance(e["details"], dict) else json.loads(e["details"]) for e in events]


def test_confirmations_survive_an_election_and_need_a_quorum(env):
    c, echo, port = env.cluster(authorities=3, nodes=1), Echo(env), free_port()
    leader = c.settle()
    near, far = c.others(leader)
    near.stop()
    near.start(args=("--api", f"127.0.0.1:{port}"))
    c.settle()
    pg = postgres(env)
    pg.prepare(near)
    near.ok("mirror", "enable", "--dsn", pg.dsn())
    laptop = Laptop(env).log_in(near, port, "ana").enrol()
    grants = {}
    for name in ("first", "second", "third"):
        offer(near, name, c.n1, echo.target)
        grants[name] = near.ok("grant", "create", "--user", "ana", "--resource", name, "--confirm", "1h")["id"]

    expect(not connects(laptop, "first"), "an unconfirmed grant opens nothing")
    laptop.confirm("first")
    expect(connects(laptop, "first") and not connects(laptop, "second"), "the confirmed grant works at once, and no other")
    leader.kill9()
    c.settle()
    expect(connects(laptop, "first"), "the window survives the election")
    laptop.confirm("second")
    expect(connects(laptop, "second"), "the new leader accepts a confirmation")
    events = confirmations_of(far)
    expect(sorted((e["factor"], e["grants"]) for e in events) == sorted(("recovery", grants[n]) for n in ("first", "second")),
           "both confirmations are audited", events)
    expect('rap_commands_total{kind="access_confirm",outcome="ok"} 2\n' in metrics_of(far), "a replica counts them")
    wait_until(lambda: pg.value("SELECT count(*) FROM rap.access_confirmations") == "2", "the mirror to have both rows")
    wait_until(lambda: near.cli("mirror", "verify").rc == OK, "the mirror to equal the state")

    shell = laptop.start("connect", "second", "--stdio")
    expect(talk(shell) == b"hello\n", "a connection is open")
    near.ok("grant", "set", grants["second"], "--login", "root")
    wait_until(lambda: not connects(laptop, "second"), "a changed grant to need a new confirmation")
    expect(talk(shell) == b"hello\n", "the open connection continues")
    laptop.confirm("second")
    expect(connects(laptop, "second"), "a confirmation renews an existing lease at once")

    far.kill9()
    wait_until(lambda: not has_quorum(near.status()), "the loss of the quorum")
    expect(connects(laptop, "first") and talk(shell) == b"hello\n", "open windows and connections work without a quorum")
    refused = laptop.with_recovery_code("access", "confirm", "third")
    expect(refused.rc == UNAVAILABLE, "a confirmation needs a quorum", refused)
    far.start()
    c.settle()
    expect(not connects(laptop, "third") and len(confirmations_of(near)) == 3, "the failed confirmation does not apply later")


def test_a_restored_backup_keeps_windows_and_guesses_are_limited(env):
    port, file = free_port(), os.path.join(env.folder, "backup")
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    a1 = c.a1
    phone = Phone(env, port, a1.ok("user", "create", "ana")["code"])
    offer(a1, "db", a1, Echo(env).target)
    grant = a1.ok("grant", "create", "--user", "ana", "--resource", "d*", "--confirm", "1h")["id"]
    body = {"entry_node_id": phone.cluster_id, "grants": [grant]}

    status, preview = phone.ask("POST", CONFIRMATIONS + "?dry_run=true", body)
    expect(status == 200 and preview["entry_node_name"] == "browser", "a dry run needs no factor", status, preview)
    status, listed = phone.ask("GET", CONFIRMATIONS)
    expect(status == 200 and [g["resources"] for g in listed["grants"]] == [["db"]] and listed["windows"] == [] and
           [d["entry_node_id"] for d in listed["devices"]] == [phone.cluster_id], "the lists show what to confirm", listed)
    status, problem = phone.ask("POST", CONFIRMATIONS, body | {"grants": [grant] * 65}, phone.passkey)
    expect(status == 400 and "at most 64" in problem["detail"], "the limit is stated", status, problem)
    status, problem = phone.ask("POST", CONFIRMATIONS, body | {"grants": [phone.cluster_id]}, phone.passkey)
    expect(problem.get("reason") == "confirmation_grant_not_found", "an unknown grant is refused", problem)
    wait_until(lambda: "access_confirm" in a1.cli("audit", "list", "--event-type", "command_refused").out, "the refusal's audit event")
    status, answer = phone.ask("POST", CONFIRMATIONS, body, phone.passkey)
    expect(status == 200, "the passkey confirms", answer)

    a1.ok("authority", "backup", file)
    owner = shutil.copytree(c.owner_dir(), os.path.join(env.folder, "owner"))
    a1.kill9()
    shutil.rmtree(a1.dir)
    a1.ok("authority", "restore", file, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    a1.start()
    c.settle()
    windows = phone.ask("GET", CONFIRMATIONS)[1]["windows"]
    expect([w["ends_at"] for w in windows] == [answer["until"]], "the restored window ends at the same time", windows, answer)

    wrong = Passkey(env.folder)
    wrong.name = phone.passkey.name
    codes = [phone.ask("POST", CONFIRMATIONS, body, wrong)[1].get("code") for _ in range(12)]
    expect(codes[0] == "touch_wrong" and "rate_limited" in codes, "wrong factors are rate-limited", codes)
