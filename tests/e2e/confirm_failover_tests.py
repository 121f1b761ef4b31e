"""Grants with --confirm and --devices when a serving node or the leader fails, for a CI job, and on an older serving node."""

import datetime
import socket
import time

from computers import Computer
from lib import DENIED, expect, free_port, items, wait_until
from platform_issuer import PlatformIssuer
from presence import Laptop, connects, echoes, refusal_of
from services import Echo, offer
from upgrading import make_leader


def test_a_window_holds_across_pool_failover_and_elections(env):
    c, echo, api = env.cluster(authorities=3, nodes=3), Echo(env), free_port()
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{api}"))
    c.settle()
    c.a1.ok("pool", "create", "p")
    members = [c.n1, c.n2, c.n3]
    for member in members:
        c.a1.ok("pool", "add", "p", member.name, "--yes")
    c.a1.ok("resource", "create", "db", "--pool", "p", "--protocol", "tcp", "--target", echo.target, "--allow-local", "on")
    laptop = Laptop(env).log_in(c.a1, api, "ana").enrol()
    c.a1.ok("grant", "create", "--user", "ana", "--resource", "db", "--confirm", "1m")
    make_leader(c, c.a2)
    until = datetime.datetime.fromisoformat(laptop.confirm("db")["until"]).timestamp()
    forwarder = laptop.start("connect", "db", "--port", port := free_port())
    forwarder.stdout.readline()

    def connect():
        connection = socket.create_connection(("127.0.0.1", port), timeout=60)
        env.at_end.append(connection.close)
        return connection

    def kill_serving_member():
        def serving():
            sessions = items(c.a1.cli("session", "list"))
            return [m for m in members if any(s.get("closed_at") is None and m.name in s.values() for s in sessions)]
        member = wait_until(serving, "a member to report the session")[0]
        members.remove(member)
        member.kill9()

    def expect_closed():
        expect(not connects(("127.0.0.1", port)), "the open session gets no new connection")
        done = laptop.rap("connect", "db", "--stdio", stdin="hi")
        expect(done.rc == DENIED and refusal_of("db") in done.err, "a new session is refused", done)

    expect(echoes(connect()), "the window is open")
    kill_serving_member()
    c.a2.kill9()
    kept = connect()
    expect(echoes(kept), "another member knows the window, also during an election")
    c.a2.start()
    c.settle()

    wait_until(lambda: time.time() > until, "the window to end", 90)
    expect_closed()
    make_leader(c, c.a3)
    c.a3.kill9()
    expect_closed()
    c.settle()
    expect(echoes(kept), "the open connection outlasts the window and an election")
    kill_serving_member()
    expect_closed()
    expect(forwarder.poll() is None, "rap connect keeps its port")
    laptop.confirm("db")
    expect(echoes(connect()), "a new confirmation opens the last member")


def test_a_ci_job_can_neither_confirm_nor_be_approved(env):
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{free_port()}")).a1
    issuer, runner, echo = PlatformIssuer(env), Computer(env, "runner"), Echo(env)
    a1.ok("sso", "create", "gh", "--type", "github-actions", "--issuer", issuer.url)
    rule = a1.ok("user", "create", "ci", "--robot", "--provider", "gh", "--claim", "repository=acme/infra")
    a1.ok("team", "create", "sre")
    a1.ok("team", "add", "sre", "ci")
    for name, terms in (("open", ()), ("confirmed", ("--confirm", "1h")), ("approved", ("--devices", "approved"))):
        offer(a1, name, a1, echo.target)
        a1.ok("grant", "create", "--team", "sre", "--resource", name, *terms)

    def job(command):
        runner.environ |= {"RAP_KEY": rule["rap_key"], "TMPDIR": env.folder} | issuer.github_job()
        return runner.rap("robot", "run", env.client, *command.split(), stdin="hi\n")
    expect((done := job("connect open --stdio")).out == "hi\n", "a grant without the terms works", done)
    for command, text in (("connect confirmed --stdio", "which this login cannot give"), ("access confirm confirmed", "cannot"),
                          ("connect approved --stdio", "requires an approved device")):
        expect((done := job(command)).rc == DENIED and text in done.err, f"rap {command} is refused", done)
