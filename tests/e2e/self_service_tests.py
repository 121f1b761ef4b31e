"""An organization runs itself behind a delegated pool, and its client devices enter through its own entry node.

The services are in a network namespace of the test, because a serving node never connects a self-service resource to itself."""

import os
import sys

from access_tests import CUT_S
from api_tests import Laptop
from computer_tests import Computer
from console_tests import Site
from lib import DENIED, OK, expect, free_port, need_root, reason_of, wait_until
from netns import NetCluster, ip
from services import spawn, talk

PORT = 8443
INSIDE, ALSO_INSIDE, OUTSIDE, INSIDE_6 = "10.1.4.7", "10.1.9.7", "10.2.0.7", "fd00:1::7"
# Each connection first learns the address at which it arrived.
SERVICE = """
import socket, threading
server = socket.create_server(("", 7000), family=socket.AF_INET6, dualstack_ipv6=True)
def serve(c):
    with c:
        c.sendall(c.getsockname()[0].removeprefix("::ffff:").encode() + b"\\n")
        while data := c.recv(4096):
            c.sendall(data)
print("ready", flush=True)
while True:
    threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
"""


class Office:
    """The pool `office` with the node n1, delegated to acme. The router of the test network has the services' addresses."""

    def __init__(self, env):
        self.c = c = NetCluster(env, "--api", f"0.0.0.0:{PORT}")
        c.bootstrap(authorities=1, nodes=0)
        c.run_args = []
        self.ok, self.address, router = c.a1.ok, f"{c.net.addresses['a1']}:{PORT}", c.net.router
        c.enroll("n1")
        for address in (INSIDE, ALSO_INSIDE, OUTSIDE):
            ip("-n", router, "address", "add", f"{address}/32", "dev", "lo")
        ip("-n", router, "address", "add", f"{INSIDE_6}/64", "dev", c.net.wires["n1"], "nodad")
        ip("-n", c.net.space_of("n1"), "address", "add", "fd00:1::2/64", "dev", "eth0", "nodad")
        service = spawn(env, ["ip", "netns", "exec", router, sys.executable, "-c", SERVICE], stdout=-1)
        expect(service.stdout.readline() == b"ready\n", "the service listens")
        self.ok("pool", "create", "office")
        self.ok("pool", "add", "office", "n1")
        self.ok("pool", "set", "office", "--org", "acme", "--targets", "10.1.0.0/16", "--targets", "fd00:1::/48",
                "--title", "Main office")
        prefix = ["ip", "netns", "exec", c.net.host("laptop")]
        self.boss = Laptop(env, prefix, "boss").log_in(c.a1, self.address, "boss", "--role", "organization_admin", "--organization", "acme")
        self.ana = Computer(env, prefix=prefix)
        code = self.boss.ok("user", "create", "ana", "--role", "organization_user", "--organization", "acme")["code"]
        self.ana.ok("login", f"https://{self.address}", "--code", code)

    def publish(self, name, host):
        self.boss.ok("resource", "create", name, "--pool", "office", "--protocol", "tcp", "--target", f"{host}:7000")
        self.boss.ok("grant", "create", "--user", "ana", "--resource", name)

    def connect(self, name, address):
        session = self.ana.start("connect", name, "--stdio")
        arrived = session.stdout.readline().decode().strip()
        expect(arrived == address, f"{name} leads to {address}", arrived or session.stderr.read())
        return session

    def refusal(self, name):
        r = self.ana.rap("connect", name, "--stdio")
        expect(r.rc != OK and r.out == "", f"{name} is refused", r.out)
        return r.err


def test_a_tenant_publishes_within_the_targets_of_a_delegated_pool(env):
    office = Office(env)
    boss, ok, n1 = office.boss, office.ok, office.c.n1
    hosts = os.path.join(env.folder, "hosts")
    with open(hosts, "w", encoding="ascii") as f:
        f.write(f"{OUTSIDE} elsewhere.test\n{OUTSIDE} several.test\n{ALSO_INSIDE} several.test\nfd00:1::2 itself.test\n")
    nsswitch = os.path.join(env.folder, "nsswitch.conf")
    with open(nsswitch, "w", encoding="ascii") as f:
        f.write("passwd: files\ngroup: files\nhosts: files\n")
    n1.stop()
    n1.prefix += ["unshare", "-m", "sh", "-c", f'mount --bind {hosts} /etc/hosts && mount --bind {nsswitch} /etc/nsswitch.conf && exec "$@"', "sh"]
    n1.environment = {"RESOLV_MULTI": "on"}
    n1.start()

    r = boss.rap("resource", "create", "far", "--pool", "office", "--protocol", "tcp", "--target", f"{OUTSIDE}:7000", "-o", "json")
    expect(r.rc == DENIED and reason_of(r) == "target_outside_pool_ranges", "an address outside the targets is refused", r.out, r.err)
    r = boss.rap("resource", "create", "far", "--node", "n1", "--protocol", "ssh")
    expect(r.rc == DENIED and "only a cluster administrator can use --node" in r.err, "--node is refused", r.err)
    for name, host in (("crm", INSIDE), ("six", f"[{INSIDE_6}]"), ("mapped", f"[::ffff:{INSIDE}]"), ("several", "several.test"),
                       ("elsewhere", "elsewhere.test"), ("itself", "itself.test"), ("missing", "missing.test")):
        office.publish(name, host)
    crm, six, several = office.connect("crm", INSIDE), office.connect("six", INSIDE_6), office.connect("several", ALSO_INSIDE)
    office.connect("mapped", INSIDE)
    errors = {office.refusal(name).replace(name, "NAME") for name in ("elsewhere", "itself", "missing")}
    expect(len(errors) == 1 and "has no address that its pool allows" in str(errors), "one refusal, without an address", errors)

    def expect_health(**wanted):
        wait_until(lambda: {name: boss.ok("resource", "show", name)["health"] for name in wanted} == wanted, f"the results {wanted}")

    for name in ("crm", "six", "elsewhere"):
        ok("resource", "set", name, "--check", "2s")
    expect_health(crm="healthy", six="healthy", elsewhere="unhealthy")  # the service also listens outside the targets
    shown = boss.rap("resource", "show", "elsewhere", "-o", "json").out
    expect(OUTSIDE not in shown and "node n1" not in shown, "a result reveals no address and no node", shown)

    panel = boss.rap("organization", "panel", "acme").out
    expect(any(line.split()[:4] == ["crm", "tcp", "Main", "office"] for line in panel.splitlines()) and "{" not in panel and "n1" not in panel,
           "the panel is a table with the pool's title", panel)
    ok("node", "role", "add", "n1", "vpn-connector", "--yes")
    ok("subnet", "create", "plant", "--org", "acme", "--network", "10.30.0.0/16", "--node", "n1")
    ok("subnet", "create", "core", "--network", "10.40.0.0/16", "--node", "n1")
    subnets = boss.rap("subnet", "list").out
    expect("10.30.0.0/16" in subnets and "core" not in subnets and "n1" not in subnets, "the organization's subnet, without its router", subnets)
    ok("resource", "create", "vault", "--node", "n1", "--protocol", "ssh")
    events, cursor = [], ()
    while cursor is not None:
        page = boss.ok("audit", "list", "--limit", "5", *cursor)
        events, cursor = events + page["items"], page["next_cursor"] and ("--cursor", page["next_cursor"])
    expected = [e["seq"] for e in ok("audit", "list", "--limit", "500")["items"] if e["organization_id"] == "acme"]
    expect([e["seq"] for e in events] == expected[:len(events)] and len(events) > 20, "the pages hold the organization's events", events, expected)
    done = {(e["actor_id"], e["event_type"], e["subject_name"]) for e in events}
    expect({("user:boss", "resource_created", "crm"), ("user:boss", "user_created", "ana"), (None, "egress_pool_changed", "office")} <= done,
           "only members are named as actors", done)

    ok("pool", "set", "office", "--targets", "10.1.4.0/24")
    for session in (six, several):
        session.wait(CUT_S)
    expect(talk(crm) == b"hello\n", "a session within the narrower targets stays open")
    expect(all("has no address" in office.refusal(name) for name in ("six", "several")), "existing resources obey the narrower targets")
    expect_health(crm="healthy", six="unhealthy")
    ok("pool", "set", "office", "--targets", "none")
    crm.wait(CUT_S)
    expect("no longer delegated" in office.refusal("crm"), "the delegation has ended")
    boss.ok("resource", "delete", "crm", "--yes")


def test_the_clients_of_an_organization_prefer_its_entry_node(env):
    office = Office(env)
    c, ok = office.c, office.ok
    entry = c.enroll("entry")
    ok("mesh", "set", "--overlay", "on", "--yes")
    ok("node", "role", "add", "n1", "update-cache", "--org", "acme", "--yes")
    c.net.delay(entry, 10)  # the authority, which relays too, is the faster path
    laptop = type("Host", (), {"name": "laptop"})
    c.net.cut(laptop, c.n1)
    office.publish("crm", INSIDE)
    session = office.connect("crm", INSIDE)
    ok("node", "role", "add", "entry", "entry-node", "--org", "acme", "--yes")
    data_dir = os.path.join(office.ana.home, ".local/share/rap/demo")

    def next_hop():
        expect(talk(session) == b"hello\n", "the session stays open")
        routes = office.ana.rap("route", "list", "--data-dir", data_dir, "-o", "json").json["items"]
        return [r["next_hop"] for r in routes if r["destination"] == c.n1.id and r["selected"]]
    wait_until(lambda: next_hop() == [entry.id], "the client to use the organization's entry node", every=0.3)
    expect(entry.address in office.boss.rap("organization", "panel", "acme").out, "the panel shows the entry point")
    entry.stop()
    wait_until(lambda: next_hop() == [c.a1.id], "the client to fall back to the platform's relay", every=0.3)


def test_an_organization_administrator_creates_and_deletes_a_resource_in_the_console(env):
    need_root()  # for the role vpn-connector
    site = Site(env)
    ok = site.cluster.a1.ok
    ok("pool", "create", "office")
    ok("pool", "add", "office", "a1")
    ok("pool", "set", "office", "--org", "acme", "--targets", "10.1.0.0/16", "--title", "Main office")
    ok("node", "role", "add", "a1", "entry-node", "--org", "acme", "--yes")
    ok("node", "role", "add", "a1", "vpn-connector", "--org", "acme", "--yes")
    ok("subnet", "create", "plant", "--org", "acme", "--network", "10.30.0.0/16", "--node", "a1")
    code = ok("user", "create", "boss", "--role", "organization_admin", "--organization", "acme")["code"]
    shown = site.browse("self_service", link=f"{site.url}/#code={code}")["shown"]
    expect(all(text in shown for text in ("crm", "Main office", "10.1.0.0/16", "10.30.0.0/16", site.cluster.a1.address)) and "entry-node" not in shown,
           "the page has the pool's title, the subnet and the entry point", shown)
    events = [(e["event_type"], e["actor_id"]) for e in ok("audit", "list", "--search", "crm")["items"]]
    expect(events == [("resource_created", "user:boss"), ("resource_deleted", "user:boss")], "both changes were made", events)


def test_a_new_organization_sees_no_events_of_a_deleted_one_with_its_name(env):
    c = env.cluster(authorities=1, nodes=0)
    ok, port = c.a1.ok, free_port()
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{port}"))

    def publish(name):
        ok("resource", "create", name, "--org", "acme", "--node", "a1", "--protocol", "ssh")
    publish("former")
    ok("resource", "delete", "former", "--yes")
    ok("organization", "delete", "acme", "--yes")
    publish("present")
    boss = Computer(env)
    code = ok("user", "create", "boss", "--role", "organization_admin", "--organization", "acme")["code"]
    boss.ok("login", f"https://127.0.0.1:{port}", "--code", code)
    for command in (("audit", "list"), ("organization", "panel", "acme")):
        events = boss.ok(*command, "-o", "json").out
        expect("present" in events and "former" not in events and "organization_deleted" not in events, f"rap {command[0]}", events)
