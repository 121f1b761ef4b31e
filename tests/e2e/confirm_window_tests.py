"""What serving nodes and sshd's key command do when the window of a grant with --confirm has closed."""

import datetime
import json
import pathlib
import select
import signal
import socket
import subprocess
import time

from clocks import Clock
from lib import DENIED, expect, free_port, items, wait_until
from pg import ADMIN, Postgres, binary
from presence import Laptop, connects, echoes, refusal_of
from services import Echo, Web, keep_secret, offer, spawn, talk
from ssh_host import Host, key_of, ssh


class WindowLab:
    """The user ana has a laptop. On web1 at n1, the account ops has a standing grant, and dev needs a confirmation."""

    def __init__(self, env, nodes=1, run_args=()):
        self.env, self.clock, port = env, Clock(env, f"{env.folder}/clock"), free_port()
        self.c = env.cluster(authorities=1, nodes=nodes, run_args=run_args)
        self.admin = self.c.a1
        self.c.stop_all()
        self.admin.run_args += ["--api", f"127.0.0.1:{port}"]
        for node in self.c.nodes.values():
            node.environment = self.clock.environment
        self.c.start_all()
        self.port, self.ana = port, Laptop(env).log_in(self.admin, port, "ana").enrol()
        self.ana.environ |= self.clock.environment

    def grant(self, resource, *more):
        self.admin.ok("grant", "create", "--user", "ana", "--resource", resource, "--confirm", "1m", *more)

    def publish_web1(self):
        host = Host(self.env, self.c.n1)
        host.turn("on")
        offer(self.admin, "web1", self.c.n1, f"localhost:{host.port}", "ssh")
        self.admin.ok("grant", "create", "--user", "ana", "--resource", "web1", "--login", "ops")
        self.grant("web1", "--login", "dev")
        pathlib.Path(self.ana.home, "ssh_config").write_text(self.ana.ok("ssh-config").out, encoding="utf-8")
        return host

    def start(self, *command):
        return spawn(self.env, [*self.ana.prefix, *command], env=self.ana.environ, cwd=self.ana.home, stdin=subprocess.PIPE,
                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def run(self, *command):
        p = self.start(*command)
        out, err = p.communicate(timeout=60)
        return p.returncode, out.decode(), err.decode()

    def forward(self, resource):
        """The address of a running `rap connect`."""
        p = self.ana.start("connect", resource, "--port", port := free_port())
        expect(p.stdout.readline() == f"127.0.0.1:{port}\n".encode(), f"{resource} has a port", p.poll())
        return "127.0.0.1", port

    def refusals(self):
        events = items(self.admin.cli("audit", "list", "--event-type", "access_refused"))
        details = [json.loads(e["details"]) if isinstance(e["details"], str) else e["details"] for e in events]
        return {d["resource"] for d in details if d.get("reason") == "confirmation_required"}


def open_echo(lab, address):
    connection = socket.create_connection(address, timeout=30)
    lab.env.at_end.append(connection.close)
    expect(echoes(connection), "a connection opens inside the window")
    return connection


def expect_refusal(done, target):
    expect(done.rc == DENIED and refusal_of(target) in done.err, f"{target} needs a confirmation", done)


def start_held_login(lab, host):
    """Connects to sshd as dev, and withholds the client's part of the handshake until the returned file exists."""
    proceed = pathlib.Path(lab.ana.home, "proceed")
    settings = lab.run("ssh", "-F", "ssh_config", "-G", "dev@web1")[1]
    proxy = next(line.partition(" ")[2] for line in settings.splitlines() if line.startswith("proxycommand "))
    gate = pathlib.Path(lab.ana.home, "gate")
    gate.write_text(f'(until [ -e {proceed} ]; do sleep 0.05; done; exec cat) | "$@"\n', encoding="utf-8")

    def connections():
        return subprocess.run(["ss", "-Htn", "state", "established", f"sport = :{host.port}"], capture_output=True, check=True).stdout.count(b"\n")
    before = connections()
    login = lab.start("ssh", "-F", "ssh_config", "-o", "BatchMode=yes", "-o", f"ProxyCommand=sh {gate} {proxy}", "dev@web1", "id -un")
    wait_until(lambda: connections() > before, "the held connection to reach sshd")
    return login, proceed


def test_after_the_window_open_connections_continue_and_new_ones_are_refused(env):
    lab = WindowLab(env)
    ana, host = lab.ana, lab.publish_web1()
    host.use_clock(key_clock := Clock(env, f"{env.folder}/key-clock"))
    offer(lab.admin, "echo", lab.c.n1, Echo(env).target)
    lab.grant("echo")
    ana.confirm("dev@web1", "echo")
    shell, connection = ana.start("ssh", "dev@web1", "cat"), open_echo(lab, address := lab.forward("echo"))
    expect(talk(shell) == b"hello\n", "the account opens inside the window")

    key_clock.ahead(61)
    done = ssh(ana, "dev@web1")
    expect("Permission denied" in done.err, "the key command refuses an account that the daemon still allows", done)
    expect(ssh(ana, "ops@web1").out == "ops\n", "the key command allows the standing account")
    key_clock.ahead(0)

    held, proceed = start_held_login(lab, host)
    lab.clock.ahead(61)
    wait_until(lambda: not connects(address), "the serving node to read its clock")
    proceed.touch()
    expect(b"Permission denied" in (seen := held.communicate(timeout=30))[1], "a connection that was held cannot log in", seen)
    expect_refusal(ssh(ana, "dev@web1"), "dev@web1")
    wait_until(lambda: lab.refusals() == {"echo", "web1"}, "the audit log to have both refusals")
    expect(talk(shell) == b"hello\n" and echoes(connection), "open connections continue")

    ana.confirm("echo")
    expect(connects(address), "the open port works directly after a new confirmation")
    expect_refusal(ssh(ana, "dev@web1"), "dev@web1")
    shell.communicate(timeout=30)
    lab.c.n1.wait_for_log("ssh login denied", count=2)  # the second follows the key command's answer for the held login
    expect("keyless ssh refused" not in lab.c.n1.log(), "the held login's refusal is not attributed to the open shell")


def test_nodes_enforce_a_window_of_one_minute_without_an_authority(env):
    keep_secret(secrets := f"{env.folder}/secrets", "db", f"reader:unused\n{ADMIN}:unused\n".encode())
    lab = WindowLab(env, nodes=3, run_args=("--secrets-dir", secrets))
    c, ana, host, pg = lab.c, lab.ana, lab.publish_web1(), Postgres(env, tcp=True)
    pg.start(fsync="off", authentication_timeout=300)
    pg.psql("CREATE ROLE reader LOGIN", db="postgres")
    offer(lab.admin, "echo", c.n1, (echo := Echo(env)).target)
    offer(lab.admin, "sshd", c.n1, f"localhost:{host.port}")
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "sshd")
    for name in ("db", "db-roles"):
        offer(lab.admin, name, c.n2, f"127.0.0.1:{pg.port}", "postgres", "--credential", "file:db")
        lab.grant(name, "--login", ADMIN)
    lab.admin.ok("grant", "create", "--user", "ana", "--resource", "db-roles", "--login", "reader")
    lab.admin.ok("pool", "create", "p")
    lab.admin.ok("pool", "add", "p", "n3", "--yes")
    lab.admin.ok("resource", "create", "pooled", "--pool", "p", "--protocol", "tcp", "--target", echo.target, "--allow-local", "on")
    keep_secret(secrets, "page", b"ana:unused")
    offer(lab.admin, "page", c.n2, f"127.0.0.1:{Web(env).port}", "http", "--credential", "file:page")
    for name in ("echo", "pooled", "page"):
        lab.grant(name)
    until = datetime.datetime.fromisoformat(ana.confirm("*")["until"]).timestamp()

    def psql(address, role, *more):
        return binary("psql"), "-XAtwq", "-h", address[0], "-p", address[1], "-U", role, "-d", "postgres", *more
    port, pooled, db, roles, sshd = (lab.forward(name) for name in ("echo", "pooled", "db", "db-roles", "sshd"))
    name_host, _, name_port = ana.ok("names", "echo", "--json").json["names"][0]["address"].partition(":")
    named = (name_host, int(name_port))
    open_connections = [open_echo(lab, port), open_echo(lab, named)]
    lab.admin.ok("pool", "add", "p", "n2", "--yes")
    master = ("ssh", "-F", "ssh_config", "-o", f"ControlPath={ana.home}/master", "dev@web1")
    shell, query = lab.start(*master, "-o", "ControlMaster=yes", "cat"), lab.start(*psql(db, ADMIN))
    expect(talk(shell) == b"hello\n", "the shell opens")
    sleeper = lab.start(*psql(db, ADMIN, "-c", "SELECT pg_sleep(600)"))
    wait_until(lambda: "pg_sleep(600)" in str(pg.psql("SELECT query FROM pg_stat_activity", db="postgres")), "the statement to run")
    held, proceed = start_held_login(lab, host)
    idle, preconnected = (socket.create_connection(address, timeout=30) for address in (db, lab.forward("page")))
    env.at_end += [idle.close, preconnected.close]
    lab.admin.stop()
    expect(connects(port) and ssh(ana, "dev@web1").out == "dev\n", "the window stays open without an authority")
    expect(not select.select([idle, preconnected], [], [], 0)[0], "idle connections stay open inside the window")
    expect(time.time() < until, "the preparation has taken less than the window")
    wait_until(lambda: time.time() > until + 1, "the window to close", limit=70)

    expect(not any(connects(address) for address in (port, named, pooled)), "new connections through open sessions are refused")
    expect_refusal(ana.rap("connect", "echo", "--stdio"), "echo")
    expect_refusal(ssh(ana, "dev@web1"), "dev@web1")
    expect(ssh(ana, "ops@web1").out == "ops\n", "the standing account works")
    expect(lab.run(*master, "id -un")[1] == "dev\n", "a new channel belongs to its open connection")
    proceed.touch()
    expect(b"Permission denied" in (seen := held.communicate(timeout=30))[1], "a connection that was held cannot log in", seen)
    for sshd_port in (host.port, sshd[1]):
        host.port, own_port = sshd_port, host.port
        expect("Permission denied" in (done := host.plain_ssh("dev", key_of(ana))).stderr, "the key opens no other route to sshd", done)
        host.port = own_port

    expect(select.select([preconnected], [], [], 10)[0], "an unused connection with an injected credential is closed")
    startup = b"\0\3\0\0" + f"user\0{ADMIN}\0database\0postgres\0\0".encode()
    idle.sendall((len(startup) + 4).to_bytes(4, "big") + startup)
    expect(refusal_of(f"{ADMIN}@db").encode() in (seen := idle.recv(1000)), "an idle database connection cannot log in", seen)
    for address, name in ((db, "db"), (roles, "db-roles")):
        expect(refusal_of(f"{ADMIN}@{name}") in (seen := lab.run(*psql(address, ADMIN, "-c", "SELECT 1")))[2], "psql prints the refusal", seen)
    expect(lab.run(*psql(roles, "reader", "-c", "SELECT current_user"))[1] == "reader\n", "the standing role works")
    sleeper.send_signal(signal.SIGINT)
    expect(b"canceling statement" in (seen := sleeper.communicate(timeout=30))[1], "a statement can be cancelled", seen)
    expect(query.communicate(b"SELECT current_user;\n", timeout=30)[0] == f"{ADMIN}\n".encode(), "the database connection continues")

    c.n1.stop()
    c.n1.start(wait=False)
    c.n3.kill9()
    expect(talk(shell) == b"hello\n" and all(map(echoes, open_connections)), "connections resume after a restart of the node")
    expect(not connects(port) and not connects(pooled), "the restart and the pool's other member open nothing")

    lab.admin.start()
    for node in (c.n1, c.n2):
        node.wait_ready(limit=60)
    wait_until(lambda: lab.refusals() >= {"echo", "web1", "db", "db-roles", "pooled"}, "the refusals to reach the audit log")
    expect(talk(shell) == b"hello\n" and all(map(echoes, open_connections)), "the authority's return closes nothing")
    ana.confirm("echo", "pooled")
    expect(all(seen := [connects(address) for address in (port, named, pooled)]), "all open sessions work after a new confirmation", seen)
    shell.communicate(timeout=30)
