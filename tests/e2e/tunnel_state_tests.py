"""`rap connect`, `rap doctor` and `rap subnet join` report the observed state of a tunnel, and give only safe advice."""

import contextlib
import os
import shutil

from doctor_tests import doctor
from lib import CONFLICT, OK, expect, items, run_rap, wait_until
from network_tests import Site, asked_by, internet, reaches, site
from services import Person

UNREACHABLE = 6
WEB, EXIT = "203.0.113.9", "203.0.113.5"


def user_on_n1(env, c, *grants):
    user = Person(env, "ana", c.n1).log_in(c.a1, *grants)
    user.environ |= c.n1.environment
    return user


def connect(user, name, network):
    """Returns the process, and a function that returns its standard error so far."""
    p = user.start("connect", name)
    line = p.stdout.readline()
    expect(line == f"{network}\n".encode(), "the connection succeeds", line, "" if line else p.stderr.read())
    os.set_blocking(p.stderr.fileno(), False)
    chunks = []

    def messages():
        with contextlib.suppress(BlockingIOError):
            chunks.append(os.read(p.stderr.fileno(), 65536).decode())
        return "".join(chunks)
    return p, messages


def network_checks(node):
    return {check["code"]: check for check in doctor(node)[1] if check["check"] == "network"}


def expect_refusal(c, user, name, reason):
    r = user.rap("connect", name, "--timeout", "4s")
    expect(r.rc == UNREACHABLE and r.out == "" and reason in r.err and "disconnect with" not in r.err, reason, r)
    wait_until(lambda: "rap0" not in c.looks("n1"), "the tunnel to be removed")


def test_connect_reports_a_blocked_or_bypassed_tunnel(env):
    c = Site(env)
    resolver = f"/etc/netns/{c.net.space_of('n5')}"
    os.makedirs(resolver)
    env.at_end.append(lambda: shutil.rmtree(resolver))
    with open(f"{resolver}/resolv.conf", "w", encoding="ascii") as f:
        f.write("nameserver 10.99.0.9\n")
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    internet(c)
    for role in ("vpn-exit", "vpn-connector"):
        c.a1.ok("node", "role", "add", "n5", role, "--yes")
    for name, network in (("out", "internet"), ("office", "10.20.0.0/16")):
        c.a1.ok("subnet", "create", name, "--network", network, "--node", "n5")
    ana = user_on_n1(env, c, "out", "office")

    def rule(verb, destination):
        """As another VPN adds it, ahead of RAP's rules."""
        c.net.inside(c.net.space_of("n1"), "ip", "rule", verb, "priority", "1", "to", destination, "lookup", "51820")
    router = c.looks("n1").partition("default via ")[2].split()[0]
    c.net.inside(c.net.space_of("n1"), "ip", "route", "add", "default", "via", router, "table", "51820")

    p, messages = connect(ana, "out", "internet")
    expect(asked_by(c, WEB) == EXIT, "the first connection after the success uses the exit node")
    expect(set(network_checks(c.n1)) == {"ok"}, "doctor checks the routing", network_checks(c.n1))
    for destination, warning in (("0.0.0.0/1", "internet traffic bypasses the tunnel rap0"),
                                 ("198.18.0.1", "DNS queries bypass the tunnel rap0")):
        rule("add", destination)
        expect(warning in network_checks(c.n1)["tunnel_bypassed"]["text"], "doctor reports the bypass", network_checks(c.n1))
        if destination == "0.0.0.0/1":
            wait_until(lambda warning=warning: warning in messages(), "the warning")
        rule("delete", destination)
    wait_until(lambda: "uses the tunnel rap0 again" in messages(), "the end of the bypass to be reported")
    p.terminate()
    wait_until(lambda: "rap0" not in c.looks("n1"), "the tunnel to be removed")

    rule("add", "10.20.0.0/16")
    expect_refusal(c, ana, "office", "subnet traffic bypasses the tunnel rap0: 10.20.0.1 is routed through eth0")
    rule("delete", "10.20.0.0/16")

    c.wire("n5", "down")
    c.net.inside(c.net.space_of("n5"), "ip", "address", "flush", "dev", "wan")
    wait_until(lambda: all(v["state"] == "blocked" for v in items(c.a1.cli("subnet", "list"))), "both to be blocked")
    expect_refusal(c, ana, "office", "no active router, because its nodes are blocked")
    expect_refusal(c, ana, "out", "no active exit node, because its nodes are blocked")


def test_connect_exits_after_a_deliberate_end(env):
    c = site(env)
    ana = user_on_n1(env, c, "office")
    p, messages = connect(ana, "office", "10.20.0.0/16")
    expect(reaches(c), "the subnet is reachable as soon as the command reports it")
    c.n6.kill9()
    for lease in items(c.a1.cli("lease", "list")):
        c.a1.ok("lease", "revoke", lease["id"])
    expect(p.wait(30) != OK and "revoked" in messages(), "a revocation ends it although the standby is offline", messages())
    wait_until(lambda: "rap0" not in c.looks("n1"), "the tunnel to be removed")

    p, messages = connect(ana, "office", "10.20.0.0/16")
    c.a1.kill9()
    ana.rap("logout", "--timeout", "1s")
    expect(p.wait(30) != OK and "you logged out" in messages(), "a logout that reaches no authority ends it", messages())
    wait_until(lambda: "rap0" not in c.looks("n1"), "the tunnel to be removed")


def test_vpn_commands_refuse_what_cannot_work_and_give_safe_advice(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    for node, role in (("n5", "vpn-connector"), ("n1", "vpn-exit")):
        c.a1.ok("node", "role", "add", node, role, "--yes")
    for name, network, node in (("office", "10.20.0.0/16", "n5"), ("lab", "10.30.0.0/16", "n5"), ("out", "internet", "n1")):
        c.a1.ok("subnet", "create", name, "--network", network, "--node", node)

    def rap(*args):
        return run_rap(env.rap, "subnet", *args, "--data-dir", c.a1.dir)
    r = rap("join", "office", "lab")
    expect(r.rc == CONFLICT and "node n5 is a router for both" in r.err and not items(c.a1.cli("grant", "list")), "a shared gateway", r)
    r = rap("join", "office", "out")
    said = r.out + r.err
    expect(r.rc == OK and "ip route" not in said and "On each host" in said and "Do not change the default route" in said, "an exit node", r)
    for option, others in (("--network", ()), ("--as", ("--network", "10.40.0.0/16")), ("--address", ("--network", "10.40.0.0/16"))):
        r = rap("create", "wiki", option, "intranet.example.com", *others, "--node", "n5")
        expect(r.rc == 2 and f"{option} must be an IPv4" in r.err and "log" not in r.err, "a host name", r)
