"""Overlapping grants at a real sshd: each account keeps its own conditions."""

from access_tests import offer
from lib import OK, expect, wait_until
from services import Echo, Person, talk
from ssh_recording_tests import ACCOUNT as RECORDED
from ssh_recording_tests import finished, last_session, recording_host
from ssh_server_tests import key_of


def test_each_account_keeps_the_conditions_of_its_grant(env):
    c = env.cluster(authorities=1, nodes=2)
    a1, echo = c.a1, Echo(env)
    host = recording_host(env, c.n1)
    host.add_account("temp", 4010)
    host.turn("on")
    for name in ("db1", "db2"):
        offer(a1, name, c.n1, f"localhost:{host.port}", "ssh")
    ana = Person(env, "ana", c.n2).log_in(a1)
    a1.ok("team", "create", "sre")
    for resource, *terms in (("db1", "ops", "--max-session", "4m"), ("db1", "dev"), ("db1", RECORDED, "--record", "must"),
                             ("db2", "temp", "--reviewers", "sre")):
        a1.ok("grant", "create", "--user", "ana", "--resource", resource, "--name", terms[0], "--login", *terms)

    def approve(duration):
        request = ana.rap("access", "request", "db2", "--reason", f"incident, {duration}", "--for", duration, "--no-wait", "-o", "json")
        a1.ok("access", "approve", request.json["id"], "--yes")

    approve("4m")
    shells = {to: ana.start("ssh", to, "-o", "BatchMode=yes", "cat") for to in ("dev@db1", "ops@db1", "temp@db2")}
    for to, shell in shells.items():
        expect(talk(shell) == b"hello\n", "the shell opens", to)
    approve("1h")

    forward = ana.start("ssh", "dev@db1", "-o", "BatchMode=yes", "-W", echo.target)
    expect(talk(forward) == b"hello\n", "the unrecorded account may forward a port")
    forward.stdin.close()
    expect(ana.rap("ssh", f"{RECORDED}@db1", "-o", "BatchMode=yes", "id -un").out == f"{RECORDED}\n", "the recorded account opens")
    recorded = finished(a1, wait_until(lambda: last_session(a1), "the recorded session"))
    expect(len(a1.get("/v1/sessions?status=recorded")["items"]) == 1 and recorded["commands"][0]["account"] == RECORDED,
           "only that account is recorded", recorded)
    for announced, account, rc in (("", "dev", OK), ("", RECORDED, 255), ("--as dev", RECORDED, 255)):
        proxy = f"ProxyCommand={env.rap} connect --stdio {announced} --data-dir {c.n2.dir} db1"
        done = ana.run("ssh", "-F", "none", "-i", key_of(ana), "-o", proxy, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o",
                       "UserKnownHostsFile=/dev/null", f"{account}@db1", "true")
        expect(done.rc == rc, "an unrecorded session reaches only unrecorded accounts", announced, account, done)

    shells["recorded"] = ana.start("ssh", f"{RECORDED}@db1", "-o", "BatchMode=yes", "cat")
    expect(talk(shells["recorded"]) == b"hello\n", "a recorded shell opens")
    c.n1.stop()
    c.n1.start()  # the next process takes over each session with its start and its recording mode
    for to, shell in shells.items():
        expect(talk(shell) == b"hello\n", "the shell survives a restart", to)
    a1.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())
    a1.ok("fault", "inject", "clock", "--nodes", "n1,n2", "--amount", "5m", "--for", "10m")
    limited = shells.pop("ops@db1")
    expect(limited.wait(20) != OK, "the session limit closes its account's shell")
    cause = limited.stderr.read()
    expect(b"maximum duration" in cause, "the user learns the cause", cause)
    for to, shell in shells.items():
        expect(talk(shell) == b"hello\n", "the other shells stay open", to)
        shell.stdin.close()
        expect(shell.wait(20) == OK, "the shell exits normally", to)
