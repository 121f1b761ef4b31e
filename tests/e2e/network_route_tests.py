"""What administrators say of a network that runs: route policies, that it is disabled, that its node is out."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys

from computers import Computer
from lib import CONFLICT, OK, expect, free_port, items, run_rap, wait_until
from netns import ip
from network_tests import FAR, SHARED, Site, always, asked_by, internet, partner, reaches, reaches_from, second_site, site
from recovery_tests import backup, owner_copy
from services import Person

OTHER = "10.20.7.9"
# Says how a connection ends, or that it is there. "listen": it only hears; "udp": a datagram, of three fragments.
TRY = """
import errno, socket, sys
host, way = sys.argv[1:]
s = socket.socket(type=socket.SOCK_DGRAM if way == "udp" else socket.SOCK_STREAM)
s.settimeout(10)
try:
    s.connect((host, 7000))
    s.send(b"r" * (4000 if way == "udp" else 1))
    s.recv(1)
    print("there", flush=True)
    while way == "listen" and s.recv(65536):
        pass
except OSError as e:
    print(errno.errorcode.get(e.errno, "silence"))
"""


def test_policies_decide_what_of_a_network_is_reached_also_for_open_connections(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    ip("-n", c.lan, "address", "add", f"{OTHER}/16", "dev", "sw0")
    # The usual way of n1 leads to another host with the address FAR.
    ip("-n", c.net.router, "address", "add", f"{FAR}/32", "dev", "lo")
    c.peer(c.net.router, "who").stdout.readline()
    before = c.looks("n1")
    c.a1.ok("mesh", "set", "--overlay", "on", "--yes")
    c.office()

    def route(*args):
        return c.a1.ok("subnet", "route", "office", *args)

    def begin(host, way):
        env.helpers.append(subprocess.Popen([*c.n1.prefix, sys.executable, "-c", TRY, host, way], stdout=subprocess.PIPE, text=True,
                                            preexec_fn=env.child_setup))
        return env.helpers[-1].stdout

    def tried(host, way="tcp"):
        return begin(host, way).readline().strip()

    for why, *args in (("route_policy_range_invalid", "10.30.0.0/24", "--action", "refuse"),
                       ("route_policy_action_invalid", OTHER, "--action", "deny"),
                       ("between 1 and 65535", OTHER, "--action", "refuse", "--priority", "0")):
        r = c.a1.cli("subnet", "route", "office", *args)
        expect(r.rc != OK and why in r.err + r.out, f"it says \"{why}\"", args, r.out, r.err)

    route(FAR, "--action", "around")
    route("10.20.7.0/24", "--action", "reach", "--class", "interactive")
    p = c.connect()
    wait_until(lambda: asked_by(c, FAR) == c.net.addresses["n1"], "a part to go the usual way")
    ip("-n", c.net.space_of("n1"), "route", "add", FAR, "dev", "rap0")
    expect(tried(FAR) == "ECONNREFUSED", "the node forwards what was to go around, for a host that sends it there")
    ip("-n", c.net.space_of("n1"), "route", "delete", FAR, "dev", "rap0")
    c.a1.ok("subnet", "route", "office", FAR, "--action", "none")
    wait_until(lambda: reaches(c), "the part to go by the tunnel again")

    def class_is(name):
        return c.n5.ok("route", "explain", c.n1.status()["node_id"])["data_class"] == name
    expect(tried(FAR, "udp") == "there", "fragments go there and back")
    download = begin(OTHER, "listen")
    expect(download.readline() == "there\n", "a host is reached")
    wait_until(lambda: class_is("interactive"), "what comes from there to have its class")
    wait_until(lambda: reaches(c) and class_is("bulk"), "the least urgent class to count")

    route("10.20.7.0/24", "--action", "refuse")
    expect((end := download.readline()) == "ECONNRESET\n", "an open connection ends at once", end)
    expect((tried(OTHER), tried(OTHER, "udp")) == ("ECONNREFUSED", "EHOSTUNREACH") and reaches(c), "that part alone is refused, at once")
    c.a1.ok("subnet", "move", "office", "n6")
    c.wait_led_by("n6")
    wait_until(lambda: reaches(c), "the next node to lead there")
    expect(tried(OTHER) == "ECONNREFUSED", "the next node refuses it, too")
    route("10.20.0.0/17", "--action", "reach", "--priority", "7")
    wait_until(lambda: tried(OTHER) == "there", "the lower priority to decide")

    routes = c.a1.ok("subnet", "show", "office")["routes"]
    expect(routes == [{"cidr": "10.20.0.0/17", "action": "reach", "priority": 7, "qos_class": None},
                      {"cidr": "10.20.7.0/24", "action": "refuse", "priority": 100, "qos_class": None}], "the policies", routes)
    shown = run_rap(env.rap, "subnet", "show", "office", "--data-dir", c.a1.dir, "-o", "table").out
    expect(["10.20.7.0/24", "refuse", "100", "-"] in [line.split() for line in shown.splitlines()], "what people see", shown)
    removed, = [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "vpn_route_removed"]
    details = json.loads(removed["details"]) if isinstance(removed["details"], str) else removed["details"]
    expect((details["cidr"], details["action"]) == (f"{FAR}/32", "around"), "what the audit keeps", removed)
    route("10.20.200.0/24", "--action", "around")
    said = [""]
    os.set_blocking(p.stderr.fileno(), False)

    def hears(text):
        with contextlib.suppress(BlockingIOError):
            said[0] += os.read(p.stderr.fileno(), 4096).decode()
        return text in said[0]
    wait_until(lambda: hears("around 10.20.200.0/24"), "the person to hear of it")
    p.kill()
    wait_until(lambda: c.looks("n1") == before, "n1 to be as it was")


def test_network_is_disabled_and_enabled_and_both_kinds_of_admin_fence_its_node(env):
    c = site(env)
    c.a1.ok("subnet", "route", "office", "10.20.0.0/24", "--action", "refuse")
    c.connect()
    c.a1.ok("subnet", "set", "office", "--enabled", "off")
    wait_until(lambda: c.n5.status()["networks"] == c.n6.status()["networks"] == 0, "its nodes to let go of it")
    c.a1.ok("subnet", "route", "office", "10.20.0.0/24", "--action", "none")
    expect(c.vpn()["state"] == "disabled" and not reaches(c), "nobody leads there", c.vpn())
    c.a1.ok("subnet", "set", "office", "--enabled", "on")
    wait_until(lambda: reaches(c), "who stayed connected to reach it, by the policies that it has now")
    # A second time, as somebody does who has not seen that the next node took over.
    for role, cause, out, stays in (("recovery_admin", "fenced", "n5", "n6"), ("cluster_admin", "moved", "n6", "n5")):
        c.a1.cli("subnet", "move", "office", out)
        admin = Person(env, role.replace("_", "-"), c.a1).log_in(c.a1)
        c.a1.ok("user", "role", "add", admin.name, role)
        if stays == "n5":
            c.a1.ok("pool", "add", "office", "n5")
        first, second = (admin.rap("subnet", "fence", "office", out) for _ in range(2))
        expect(first.rc == OK and second.rc == CONFLICT and c.vpn()["node_names"] == [stays], "that node alone is out", role, first, second, c.vpn())
        expect(c.wait_led_by(stays)["cause"] in (cause, "taken_over"), "why the other one leads there", c.vpn())


def test_a_cluster_admin_fences_a_router_over_https(env):
    """On the node's socket, root is the local administrator, whose role is not checked."""
    c = env.cluster(authorities=1, nodes=1)
    c.a1.stop()
    c.a1.start(args=("--api", f"127.0.0.1:{free_port()}"))
    c.a1.ok("node", "role", "add", "n1", "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n1")
    admin = Computer(env)
    admin.ok("login", c.a1.api_url(), "--code", c.a1.ok("user", "create", "adm", "--role", "cluster_admin")["code"])
    admin.ok("subnet", "fence", "office", "n1")
    expect((shown := c.a1.ok("subnet", "show", "office"))["node_names"] == [], "the router is excluded", shown)


def test_node_takes_over_after_the_cluster_went_back_to_a_backup(env):
    """The nodes have heard of changes that the backup does not know."""
    c = site(env)
    c.a1.ok("subnet", "route", "office", OTHER, "--action", "refuse")
    file, owner = os.path.join(env.folder, "backup"), owner_copy(c)
    backup(c.a1, file)
    for name in ("n6", "n5", "n6"):
        c.a1.ok("subnet", "move", "office", name)
        c.wait_led_by(name)
    c.a1.kill9()
    shutil.rmtree(c.a1.dir)
    c.a1.ok("authority", "restore", file, "--listen", c.a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
    c.a1.start()
    leads = wait_until(lambda: (v := c.vpn())["state"] == "running" and v, "a node to lead there, by what the authority knows")["owner_name"]
    expect(c.vpn()["route_count"] == 1, "the policy is kept", c.vpn())
    c.connect()
    c.nodes[leads].kill9()
    c.wait_led_by("n6" if leads == "n5" else "n5")
    wait_until(lambda: reaches(c), "the network to be reached by the next node")


def test_node_that_slept_is_ready_for_a_network_that_was_made_anew_meanwhile(env):
    """It hears of the end of the one and of the other one at once."""
    c = site(env)
    c.a1.ok("subnet", "route", "office", FAR, "--action", "refuse")
    c.n6.stop()
    c.a1.ok("subnet", "delete", "office", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--node", "n6", "--address", SHARED)
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    c.a1.freeze()  # n6 begins with what it has stored
    c.n6.start(wait=False)
    wait_until(lambda: "10.20.0.0/16 masquerade" in c.looks("n6"), "n6 to be ready for the network of before")
    c.a1.thaw()
    wait_until(lambda: f"snat ip to {SHARED}" in c.looks("n6"), "its rules to stand before it leads there", 15)
    c.connect()
    wait_until(lambda: reaches(c), "the policies to have gone with the network of before")


def test_two_networks_with_the_same_addresses_are_reached_by_others(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6", "m1"):
        c.enroll(name)
        if name != "n1":
            c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    lab, n1 = second_site(c, "10.20"), c.net.space_of("n1")
    before = c.looks("n6")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--as", "10.121.0.0/16", "--node", "n5", "--node", "n6", "--address", SHARED)
    c.a1.ok("subnet", "create", "lab", "--network", "10.20.0.0/16", "--node", "m1")
    said = run_rap(env.rap, "subnet", "join", "lab", "office", "--data-dir", c.a1.dir)
    expect(said.rc == CONFLICT and "--as" in said.err + said.out and not items(c.a1.cli("grant", "list")), "a route into their own network", said)
    c.a1.ok("subnet", "delete", "lab", "--yes")
    c.a1.ok("subnet", "create", "lab", "--network", "10.20.0.0/16", "--as", "10.122.0.0/16", "--node", "m1")
    said = run_rap(env.rap, "subnet", "join", "office", "lab", "--data-dir", c.a1.dir)
    expect(f"ip route add 10.122.0.0/16 via {SHARED}" in said.err + said.out, "the route of each router", said)
    ip("-n", c.lan, "route", "add", "10.122.0.0/16", "via", SHARED)
    ip("-n", lab, "route", "add", "10.121.0.0/16", "via", "10.20.0.11")
    for space, what in ((c.lan, "who"), (lab, "who"), (c.net.space_of("n5"), "serve")):
        c.peer(space, what).stdout.readline()
    for name, network in (("office", "10.121.0.0/16"), ("lab", "10.122.0.0/16")):
        c.a1.ok("grant", "create", "--node", "n1", "--resource", name)
        c.connect(name, network)
    wait_until(lambda: (asked_by(c, "10.121.0.9"), asked_by(c, "10.122.0.9")) == (SHARED, "10.20.0.11"), "each host to be reached by its node")
    expect(c.peer(n1, "flow", "10.121.0.15", "--send").stdout.readline() == "ready\n", "the node itself is reached")
    wait_until(lambda: reaches_from(c.lan, "10.122.0.9") and reaches_from(lab, "10.121.0.9"), "the sites to reach each other")
    flow = c.peer(n1, "flow", "10.121.0.9", "--receive")
    flow.stdout.readline()
    c.n5.kill9()
    wait_until(lambda: reaches_from(n1, "10.121.0.9"), "the next node to map it, too")
    flow.send_signal(signal.SIGUSR1)
    expect(flow.stdout.readline() == "came\n", "an open connection goes on")
    c.a1.ok("subnet", "route", "office", "10.121.0.9", "--action", "refuse")
    wait_until(lambda: not reaches_from(n1, "10.121.0.9") and not reaches_from(lab, "10.121.0.9"), "a policy to count for people and sites")
    expect(reaches_from(c.lan, "10.122.0.9"), "a host that is refused still reaches the other site")
    c.a1.ok("subnet", "delete", "office", "--yes")
    wait_until(lambda: c.looks("n6") == before, "n6 to be as it was")


def test_exit_leads_to_no_other_network_of_its_node(env):
    """They have public addresses, of their own or by --as. n1 is granted the internet alone."""
    c = Site(env)
    names, n1 = f"/etc/netns/{c.net.space_of('n5')}", c.net.space_of("n1")
    os.makedirs(names)
    env.at_end.append(lambda: shutil.rmtree(names))
    with open(f"{names}/resolv.conf", "w", encoding="ascii") as f:
        f.write("nameserver 10.99.0.9\n")

    def all_are(state):
        wait_until(lambda: {v["state"] for v in items(c.a1.cli("subnet", "list"))} == {state}, f"each network to be {state}", 20)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    internet(c)
    c.a1.ok("node", "role", "add", "n5", "vpn-exit", "--yes")
    ip("-n", c.net.space_of("n5"), "route", "delete", "default")
    for name in ("out", "guests"):
        c.a1.ok("subnet", "create", name, "--network", "internet", "--node", "n5")
    all_are("blocked")  # what the host refuses, it refuses to both
    ip("-n", c.net.space_of("n5"), "route", "add", "default", "via", "203.0.113.9")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "out")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/24", "--as", "192.0.2.0/24", "--node", "n5")
    all_are("running")
    c.connect("out", "internet")
    wait_until(lambda: asked_by(c, "203.0.113.9") == "203.0.113.5", "n1 to go there by n5")
    expect(not reaches_from(n1, "192.0.2.9"), "a private network is reached without its grant")
    c.a1.ok("subnet", "create", "servers", "--network", "10.99.0.0/16", "--node", "n5", "--address", "10.99.0.4", "--nat", "off")
    wait_until(lambda: "back by 10.99.0.4" in c.looks("n5"), "n5 to be ready for the network that its server of names is in")
    expect(asked_by(c, "198.18.0.1", 53) == "10.99.0.5", "names are looked up all the same")
    for more in ((), ("--as", "10.130.0.0/24")):
        c.a1.ok("subnet", "create", "campus", "--network", "203.0.113.0/24", "--node", "n5", *more)
        wait_until(lambda: asked_by(c, "203.0.113.9") == "", "a network with public addresses to need its grant", 10)
        if not more:
            c.a1.ok("subnet", "set", "campus", "--enabled", "off")
            wait_until(lambda: c.n5.status()["networks"] == 4, "n5 to hear that it is disabled")
            always(3, lambda: asked_by(c, "203.0.113.9") == "", "a disabled network is a part of the internet")
        c.a1.ok("subnet", "delete", "campus", "--yes")
        wait_until(lambda: asked_by(c, "203.0.113.9") == "203.0.113.5", "it to be a part of the internet again", 10)


def test_partner_that_is_joined_to_a_network_of_its_own_nodes_stays_reached(env):
    """Each node has a tunnel to the partner for the hosts of office, before it leads there itself."""
    secrets = os.path.join(env.folder, "secrets")
    os.makedirs(secrets, mode=0o700)
    c = Site(env, "--secrets-dir", secrets)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    with open(f"{secrets}/partner", "w", encoding="ascii", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
        f.write(partner(c, env.folder) + "\n")
    c.office()
    c.a1.ok("subnet", "create", "partner", "--wireguard", f"{env.folder}/partner.conf", "--node", "n5", "--node", "n6")
    for source, destination in (("partner", "office"), ("office", "partner")):  # `rap subnet join` refuses shared gateways
        said = run_rap(env.rap, "grant", "create", "--network", source, "--resource", destination, "--data-dir", c.a1.dir)
    wait_until(lambda: any(f"10.50.0.0/16 dev rap{i}" in c.looks("n6") for i in (1, 2)), "n6 to have its tunnel there")
    c.a1.cli("subnet", "move", "partner", "n6")
    wait_until(lambda: "10.50.0.0/16 dev rapwg" in c.looks("n6"), "n6 to lead there", 15)
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "partner")
    c.connect("partner", "10.50.0.0/16")
    wait_until(lambda: reaches_from(c.net.space_of("n1"), "10.50.0.1"), "the partner to be reached", 15)
    expect("is a router for both" in said.err and "office has no --address" in said.err, "the grant's warnings", said)
    shown = run_rap(env.rap, "subnet", "show", "partner", "--data-dir", c.a1.dir)
    expect("n5 is a router for both" in shown.err and "`rap pool remove " in shown.err, "who looks later hears of it, too", shown)
