"""Whole networks behind nodes: n5 leads to 10.20.0.0/16 and n6 takes over. Each host is a network namespace; the network behind is
one, too, with a switch that both nodes are on."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

from doctor_tests import doctor
from lib import OK, clean_env, expect, items, run_rap, wait_until
from netns import NetCluster, ip
from pg import runs
from services import Person

HERE = os.path.dirname(os.path.abspath(__file__))
FAR, SHARED = "10.20.0.9", "10.20.0.4"
PEER = os.path.join(HERE, "network_peer.py")


class Site(NetCluster):
    """Hosts whose nodes have rap-net, and the network behind n5 and n6."""

    def __init__(self, env, *run_args):
        super().__init__(env, *run_args)
        self.lan, self.admin = f"{self.net.tag}-lan", "a1"
        self.net.space(self.lan)
        ip("-n", self.lan, "link", "add", "sw0", "type", "bridge")
        ip("-n", self.lan, "address", "add", f"{FAR}/16", "dev", "sw0")
        ip("-n", self.lan, "link", "set", "sw0", "up")
        self.peer(self.lan, "serve").stdout.readline()

    def add(self, name, port=None):
        node = super().add(name, port)
        self.net.inside(self.net.space_of(name), "sysctl", "-q", "-w", "net.ipv4.ip_forward=0")  # as most hosts have it
        node.environment = {"RAP_NET_SOCKET": self.tunnels(node.prefix, name)}
        node.helper = self.env.helpers[-1]
        if name in ("n5", "n6"):
            space, port_name = self.net.space_of(name), self.port_of(name)
            ip("-n", self.lan, "link", "add", port_name, "type", "veth", "peer", "name", "lan", "netns", space)
            ip("-n", self.lan, "link", "set", port_name, "master", "sw0", "up")
            ip("-n", space, "address", "add", f"10.20.0.1{name[1]}/16", "dev", "lan")
            ip("-n", space, "link", "set", "lan", "up")
        return node

    def port_of(self, name):
        """Of the switch."""
        return f"{self.net.tag}l{name}"[-15:]

    def wire(self, name, state):
        """The node's wire into the network goes "down" or "up"."""
        ip("-n", self.lan, "link", "set", self.port_of(name), state)

    def three_authorities(self):
        for name in ("a2", "a3"):
            self.promote(self.enroll(name))

    def tunnels(self, prefix, name):
        """A host's rap-net; its socket."""
        path = os.path.join(self.env.folder, f"{name}.net")
        own = "mkdir -p /run/wireguard && mount -t tmpfs none /run/wireguard && exec \"$0\" \"$@\""  # sockets of wireguard-go
        self.env.helpers.append(subprocess.Popen(
            [*prefix, "unshare", "--mount", "sh", "-c", own, os.path.join(os.path.dirname(self.env.rap), "rap-net"), "--listen", path], preexec_fn=self.env.child_setup))
        return path

    def office(self, *more):
        """The network, for root on n1."""
        for name in ("n5", "n6"):
            self.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--node", "n6", *more)
        self.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
        self.wait_led_by("n5")

    def vpn(self):
        return self.nodes[self.admin].get("/v1/vpn-connections")["items"][0]

    def wait_led_by(self, name):
        return wait_until(lambda: (v := self.vpn())["owner_name"] == name and v["state"] == "running" and v,
                          f"{name} to lead to the network")

    def connect(self, name="office", network="10.20.0.0/16"):
        """`rap connect` on n1; returns when programs reach it."""
        p = subprocess.Popen([*self.n1.prefix, self.env.rap, "connect", name, "--data-dir", self.n1.dir],
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=self.env.child_setup,
                             env=clean_env() | self.n1.environment)
        self.env.helpers.append(p)
        line = p.stdout.readline()
        expect(line, "rap connect said nothing", p.poll(), "" if line else p.stderr.read())
        expect(line == f"{network}\n", "what is reached", line)
        return p

    def peer(self, space, *args):
        p = subprocess.Popen(["ip", "netns", "exec", space, sys.executable, PEER, *args], stdout=subprocess.PIPE, text=True,
                             preexec_fn=self.env.child_setup)
        self.env.helpers.append(p)
        return p

    def looks(self, name):
        """What `ip`, `nft` and `sysctl` show on a host."""
        show = ("ip -o -4 address; ip route show table all | grep -v '^multicast\\|fe80\\|ff00'; ip rule; nft list ruleset;"
                " grep . /proc/sys/net/ipv4/conf/*/forwarding")
        return subprocess.run(["ip", "netns", "exec", self.net.space_of(name), "sh", "-c", show], capture_output=True, text=True,
                              check=False).stdout


def site(env, *more):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    c.office(*more)
    return c


def reaches(c, size=1):
    return subprocess.run([*c.n1.prefix, sys.executable, PEER, "reach", FAR, str(size)], check=False).returncode == 0


def test_network_is_reached_by_who_was_granted_it_and_hosts_are_as_before_afterwards(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    before = {name: c.looks(name) for name in ("n1", "n5", "n6")}
    expect(not reaches(c), "the network is reached without a tunnel")
    c.office()
    p = c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    expect(reaches(c, 1472), "a packet of 1500 bytes is not carried in one piece")
    as_ssh = subprocess.run([*c.n1.prefix, env.rap, "connect", "--stdio", "office", "--data-dir", c.n1.dir], capture_output=True,
                            text=True, check=False, timeout=30, stdin=subprocess.DEVNULL, env=clean_env() | c.n1.environment)
    expect("office is a subnet" in as_ssh.stderr and as_ssh.returncode != 0, "what `rap ssh office` is told", as_ssh)
    session = wait_until(lambda: [s for s in items(c.a1.cli("session", "list")) if s["resource_name"] == "office"],
                         "the session to be listed")
    expect(session[0]["login"] == "node:n1", "whose session it is", session)
    # Killed, all of it: nobody tidies up but the kernel, and what systemd runs after rap-net.
    p.kill()
    for name in ("n1", "n5", "n6"):
        node = c.nodes[name]
        node.kill9()
        pids = subprocess.run(["ip", "netns", "pids", c.net.space_of(name)], capture_output=True, text=True, check=False).stdout
        for pid in map(int, pids.split()):
            with contextlib.suppress(ProcessLookupError):  # it ended with the one before
                os.kill(pid, signal.SIGKILL)
            wait_until(lambda pid=pid: not runs(pid), "it to have ended, as systemd waits for")
        subprocess.run([*node.prefix, os.path.join(os.path.dirname(env.rap), "rap-net"), "--tidy"], check=True)
    for name, was in before.items():
        wait_until(lambda name=name, was=was: expect((now := c.looks(name)) == was, "the same", now, was) or True, f"{name} to be as it was")


def always(seconds, true, what):
    """Asks all the time."""
    end = time.time() + seconds
    while time.time() < end:
        expect(true(), what)


def test_people_are_told_what_is_wrong_with_a_network(env):
    c = Site(env)
    c.init()
    c.enroll("n5")

    def refused(text, *args):
        r = c.a1.cli("subnet", "create", *args)
        expect(r.rc != OK and text in r.err + r.out, f"it says \"{text}\"", args, r.out, r.err)
    refused("rap node role add n5 vpn-connector", "office", "--network", "10.20.0.0/16", "--node", "n5")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    refused("host bits set: use 10.20.0.0/16", "office", "--network", "10.20.7.0/16", "--node", "n5")
    refused("reserved address range", "office", "--network", "127.0.0.0/8", "--node", "n5")
    refused("no node \\\"n7\\\"", "office", "--network", "10.20.0.0/16", "--node", "n7")
    refused("must be an IPv4 CIDR from /8 to /30", "office", "--network", "10.20.0.0 /16", "--node", "n5")
    for network, why in (("0.0.0.0/0", "--network internet"), ("10.20.0.9/32", "For single hosts"), ("10.20.0.0/24,10.21.0.0/24", "a subnet for each range")):
        refused(why, "office", "--network", network, "--node", "n5")
    refused("missing option: --network", "office", "--node", "n5")
    for why, *more in (("use 2001:db8:1234:5678::/64", "2001:db8:1234:5678::1/64"), ("--network internet", "::/0"),
                       ("once for IPv6", "fd00:1::/64", "--network", "fd00:2::/64"),
                       ("--address supports only IPv4", "fd00:1::/64", "--address", "fd00:1::4"),
                       ("--as supports only IPv4", "fd00:1::/64", "--as", "10.30.0.0/16")):
        refused(why, "office", "--network", *more, "--node", "n5")
    sent = os.path.join(env.folder, "sent.conf")
    for text, why in (("nonsense", "is not a WireGuard configuration"), ("[Interface]\nPrivateKey = k\nAddress = 10.50.0.2\n[Peer]\nPublicKey = p\n"
                                                                "AllowedIPs = 10.50.0.0/16, 10.60.0.0/16", "has 2 networks")):
        with open(sent, "w", encoding="ascii") as f:
            f.write(text)
        refused(why, "office", "--wireguard", sent, "--node", "n5")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "N5")
    refused("office already uses the addresses 10.20.0.0/16", "lab", "--network", "10.20.7.0/24", "--node", "n5")
    r = c.a1.cli("resource", "create", "lab", "--node", "n5", "--protocol", "network", "--target", "10.30.0.0/16")
    expect(r.rc != OK and "rap subnet create" in r.err + r.out, "the command for it", r.out, r.err)
    c.n5.helper.kill()
    os.unlink(c.n5.environment["RAP_NET_SOCKET"])
    c.n5.kill9()
    c.n5.start()
    v = wait_until(lambda: (v := c.vpn())["state"] == "blocked" and v, "the state to be told")
    expect("rap-net" in v["detail"], "why it does not run", v)


def test_network_that_a_host_cannot_lead_to_does_not_end_the_others(env):
    c = site(env)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    space = c.net.space_of("n5")
    ip("-n", space, "address", "add", "10.30.0.15/16", "dev", "lan")
    c.a1.ok("subnet", "create", "lab", "--network", "10.30.0.0/16", "--node", "n5", "--address", "10.30.0.15")

    def of(name):
        return next(v for v in items(c.a1.cli("subnet", "list")) if v["name"] == name)
    lab = wait_until(lambda: (v := of("lab"))["state"] == "blocked" and v, "lab to be refused")
    expect("already belongs to this host" in lab["detail"], "why", lab)
    always(5, lambda: reaches(c) and of("office")["owner_name"] == "n5", "office is as it was")
    ip("-n", space, "address", "delete", "10.30.0.15/16", "dev", "lan")
    wait_until(lambda: of("lab")["state"] == "running", "lab to be led to once it can be")
    expect("eth0/forwarding:1" in c.looks("n5"), "it is reached by the way to everywhere")
    c.a1.ok("subnet", "delete", "lab", "--yes")
    wait_until(lambda: "eth0/forwarding:0" in c.looks("n5"), "its device to forward no more")
    expect(reaches(c), "office is as it was")


def test_people_hear_why_a_network_is_not_reached(env):
    """Their computer came to a network with the same addresses; and its node ended."""
    c = site(env)
    p, space = c.connect(), c.net.space_of("n1")
    wait_until(lambda: reaches(c), "the network to be reached")
    os.set_blocking(p.stderr.fileno(), False)
    said = [""]

    def hears(text):
        with contextlib.suppress(BlockingIOError):
            said[0] += os.read(p.stderr.fileno(), 4096).decode()
        return text in said[0]
    second = subprocess.run([*c.n1.prefix, env.rap, "connect", "office", "--data-dir", c.n1.dir], capture_output=True, text=True,
                            check=False, timeout=30, env=clean_env() | c.n1.environment)
    expect("all local users can use" in second.stderr and "cluster show" not in second.stderr, "the first tunnel serves all of the host", second)
    ip("-n", space, "link", "add", "wlan0", "type", "veth", "peer", "name", "cafe")
    ip("-n", space, "address", "add", "10.20.3.4/16", "dev", "wlan0")
    for nic in ("cafe", "wlan0"):
        ip("-n", space, "link", "set", nic, "up")
    wait_until(lambda: hears("10.20.0.0/16 stays routed through wlan0"), "the overlap to be told", 10)
    command = said[0].partition("`sudo ")[2].partition("`")[0].replace("ADDRESS", FAR)
    subprocess.run([*c.n1.prefix, *command.split()], check=True)
    expect(reaches(c), "a host is reached by what was said", said)
    ip("-n", space, "link", "delete", "wlan0")
    wait_until(lambda: hears("all of office is routed"), "the end of it to be told", 10)
    c.n1.stop()
    wait_until(lambda: hears("lost the path to office"), "why nothing comes back", 60)
    c.n1.start()
    wait_until(lambda: hears("reconnected to office") and reaches(c), "it to be back", 60)


def test_person_has_the_network_as_long_as_the_grant(env):
    c = site(env)
    ana, bob = (Person(env, name, c.n1) for name in ("ana", "bob"))
    ana.log_in(c.a1, "office")
    bob.log_in(c.a1)
    for one in (ana, bob):
        one.environ |= c.n1.environment
    r = bob.rap("connect", "office")
    expect(r.rc != OK and not reaches(c), "who was not granted it is refused", r)
    p = ana.start("connect", "office")
    line = p.stdout.readline()
    expect(line == b"10.20.0.0/16\n", "what is reached", line, p.poll())
    wait_until(lambda: reaches(c), "the network to be reached")
    grant, = [g for g in items(c.a1.cli("grant", "list")) if g["resource_name"] == "office" and g["subject_kind"] == "user"]
    c.a1.ok("grant", "delete", grant["id"], "--yes")
    wait_until(lambda: not reaches(c), "the network to be gone with the grant", 5)
    expect(p.wait(10) != OK, "rap connect ends, and says why", p.stderr.read())
    closed = wait_until(lambda: [e for e in items(c.a1.cli("audit", "list")) if e["event_type"] == "access_closed"], "the audit")
    expect(json.loads(closed[0]["details"])["login"] == "ana" if isinstance(closed[0]["details"], str) else
           closed[0]["details"]["login"] == "ana", "whose session it was", closed[0])


def test_people_are_not_reached_from_the_network_that_they_reach(env):
    """Somebody there sends what is for people by way of the node: their own services stay theirs."""
    c = site(env)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    inner = [w for w in c.looks("n1").split() if w.startswith("198.18.") or w.startswith("198.19.")][0].partition("/")[0]
    c.peer(c.net.space_of("n1"), "serve").stdout.readline()
    ip("-n", c.lan, "route", "add", "198.18.0.0/15", "via", "10.20.0.15")
    r = subprocess.run(["ip", "netns", "exec", c.lan, sys.executable, PEER, "reach", inner, "1"], check=False)
    expect(r.returncode != 0, "a host of the network reaches a service of a person's computer")
    expect(reaches(c), "the network is reached as before")


def test_network_that_the_nodes_are_in_does_not_swallow_the_way_to_them(env):
    """The tunnel's own packets go to addresses that the tunnel covers."""
    c = Site(env)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.77.0.0/16", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    wait_until(lambda: c.vpn()["state"] == "running", "n5 to lead there")
    c.peer(c.net.space_of("a1"), "serve").stdout.readline()
    p = subprocess.Popen([*c.n1.prefix, env.rap, "connect", "office", "--data-dir", c.n1.dir], stdout=subprocess.PIPE, text=True,
                         preexec_fn=env.child_setup, env=clean_env() | c.n1.environment)
    env.helpers.append(p)
    expect(p.stdout.readline() == "10.77.0.0/16\n", "what is reached")
    far = [*c.n1.prefix, sys.executable, PEER, "reach", c.net.addresses["a1"], "1"]
    wait_until(lambda: subprocess.run(far, check=False).returncode == 0, "a host of the network to answer")
    always(3, lambda: subprocess.run(far, check=False).returncode == 0, "it carries packets, and goes on to")


def test_people_learn_how_large_packets_to_a_network_may_be(env):
    """The node reaches the network by something narrower, such as a tunnel of another kind."""
    c = site(env)
    for name in ("n5", "n6"):
        ip("-n", c.net.space_of(name), "link", "set", "lan", "mtu", "1400")
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    wait_until(lambda: reaches(c, 1472) or "mtu 1400" in ip("-n", c.net.space_of("n1"), "route", "get", FAR),
               "the host to learn the size", 5)


def test_session_of_a_network_ends_in_time_though_a_node_began_anew(env):
    c = site(env)
    c.a1.ok("grant", "delete", items(c.a1.cli("grant", "list"))[0]["id"], "--yes")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office", "--max-session", "1m")
    p = c.connect()
    began = time.time()
    wait_until(lambda: reaches(c), "the network to be reached")
    always(20, lambda: reaches(c), "it lasts")
    c.n6.stop()
    c.n6.start()
    expect(p.wait(100) != OK and 55 < time.time() - began < 70, "it lasts for a minute", time.time() - began)
    expect("run the command again" in (text := p.stderr.read()), "it says why", text)


def second_site(c, prefix="10.30"):
    """The network lab behind m1, and a router in each of the two that knows the one route it needs."""
    lab, space = f"{c.net.tag}-lab", c.net.space_of("m1")
    c.net.space(lab)
    ip("-n", lab, "link", "add", "lan", "type", "veth", "peer", "name", "lan", "netns", space)
    ip("-n", lab, "address", "add", f"{prefix}.0.9/16", "dev", "lan")
    ip("-n", space, "address", "add", f"{prefix}.0.11/16", "dev", "lan")
    for where in (lab, space):
        ip("-n", where, "link", "set", "lan", "up")
    c.peer(lab, "serve").stdout.readline()
    return lab


def reaches_from(space, host, size=1):
    return subprocess.run(["ip", "netns", "exec", space, sys.executable, PEER, "reach", host, str(size)], check=False).returncode == 0


def test_hosts_of_two_networks_reach_each_other_without_rap(env):
    c = Site(env)
    c.init()
    for name in ("n5", "n6", "m1"):
        c.enroll(name)
    before = {name: c.looks(name) for name in ("n5", "n6", "m1")}
    lab = second_site(c)
    before["m1"] = c.looks("m1")
    for name in ("n5", "n6", "m1"):
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--node", "n6", "--address", SHARED)
    c.a1.ok("subnet", "create", "lab", "--network", "10.30.0.0/16", "--node", "m1")
    said = run_rap(env.rap, "subnet", "join", "office", "lab", "--data-dir", c.a1.dir)
    expect(said.rc == OK and f"ip route add 10.30.0.0/16 via {SHARED}" in said.err + said.out, "the route of each router", said.out, said.err)
    ip("-n", c.lan, "route", "add", "10.30.0.0/16", "via", SHARED)
    ip("-n", lab, "route", "add", "10.20.0.0/16", "via", "10.30.0.11")
    wait_until(lambda: reaches_from(c.lan, "10.30.0.9"), "office to reach lab", 60)
    wait_until(lambda: reaches_from(lab, FAR), "lab to reach office", 60)
    expect(reaches_from(lab, FAR, 1472), "a packet of 1500 bytes is not carried in one piece")
    c.n5.kill9()
    wait_until(lambda: reaches_from(c.lan, "10.30.0.9"), "office to reach lab by the next node", 30)
    wait_until(lambda: reaches_from(lab, FAR), "lab to reach office by the next node", 30)
    c.a1.ok("subnet", "delete", "lab", "--yes")
    wait_until(lambda: not reaches_from(c.lan, "10.30.0.9") and not reaches_from(lab, FAR), "the ways to end with the network")
    c.a1.ok("subnet", "delete", "office", "--yes")
    for name in ("n6", "m1"):
        wait_until(lambda name=name: c.looks(name) == before[name], f"{name} to be as it was")


def internet(c):
    """203.0.113.9 is a host of the internet, 10.99.0.9 one that only the exit reaches; both tell who asks. n1 has a way to the first without
    a tunnel, too."""
    web, space = f"{c.net.tag}-web", c.net.space_of("n5")
    c.net.space(web)
    ip("-n", web, "link", "add", "net0", "type", "veth", "peer", "name", "wan", "netns", space)
    for address in ("203.0.113.9/24", "10.99.0.9/16"):
        ip("-n", web, "address", "add", address, "dev", "net0")
    ip("-n", space, "address", "add", "203.0.113.5/24", "dev", "wan")
    ip("-n", space, "address", "add", "10.99.0.5/16", "dev", "wan")
    for where, nic in ((web, "net0"), (space, "wan")):
        ip("-n", where, "link", "set", nic, "up")
    router = ip("-n", space, "route", "show", "default").split()[2]
    ip("-n", space, "route", "add", "10.77.0.0/16", "via", router)
    ip("-n", space, "route", "replace", "default", "via", "203.0.113.9")
    ip("-n", web, "link", "add", "far", "type", "veth", "peer", "name", "internet", "netns", c.net.router)
    ip("-n", web, "address", "add", "198.51.100.1/24", "dev", "far")
    ip("-n", c.net.router, "address", "add", "198.51.100.2/24", "dev", "internet")
    ip("-n", web, "link", "set", "far", "up")
    ip("-n", c.net.router, "link", "set", "internet", "up")
    ip("-n", c.net.router, "route", "add", "203.0.113.0/24", "via", "198.51.100.1")
    ip("-n", web, "route", "add", "10.77.0.0/16", "via", "198.51.100.2")
    c.peer(web, "who").stdout.readline()


def asked_by(c, host, port=7001):
    """The address that the host sees, when n1 asks it."""
    return subprocess.run([*c.n1.prefix, sys.executable, PEER, "ask", host, str(port)], capture_output=True, text=True, check=False).stdout.strip()


def test_host_goes_to_the_internet_by_a_node_and_the_usual_way_when_anything_dies(env):
    c = Site(env)
    names = f"/etc/netns/{c.net.space_of('n5')}"
    os.makedirs(names)
    env.at_end.append(lambda: shutil.rmtree(names))
    with open(f"{names}/resolv.conf", "w", encoding="ascii") as f:
        f.write("nameserver 127.0.0.53\nnameserver 10.99.0.9\n")
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    internet(c)
    usual = wait_until(lambda: asked_by(c, "203.0.113.9"), "the internet to be reached without a tunnel")
    expect(usual.startswith("10.77."), "who n1 is there", usual)
    before = c.looks("n1")
    c.a1.ok("node", "role", "add", "n5", "vpn-connector", "--yes")
    r = c.a1.cli("subnet", "create", "out", "--network", "internet", "--node", "n5")
    expect(r.rc != OK and "vpn-exit" in r.err + r.out, "the role that it needs", r.out, r.err)
    c.a1.ok("node", "role", "add", "n5", "vpn-exit", "--yes")
    c.a1.ok("subnet", "create", "out", "--network", "internet", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "out")
    wait_until(lambda: c.vpn()["state"] == "running", "n5 to lead there")

    def through():
        return asked_by(c, "203.0.113.9") == "203.0.113.5"
    p = c.connect("out", "internet")
    wait_until(through, "n1 to go there by n5")
    expect(asked_by(c, "198.51.100.1", 53) == "10.99.0.5", "names are looked up where n5 asks for them", asked_by(c, "198.51.100.1", 53))
    expect(asked_by(c, "10.99.0.9") == "", "who reaches the internet by a node does not reach what is private there")
    expect(asked_by(c, c.net.addresses["a1"]) == "", "nobody answers there, and that is no matter of the tunnel")
    for action, seen in (("refuse", ""), ("around", usual), ("reach", "203.0.113.5")):
        c.a1.ok("subnet", "route", "out", "203.0.113.0/24", "--action", action)
        wait_until(lambda seen=seen: asked_by(c, "203.0.113.9") == seen, f"a part of the internet to follow {action}", 10)
    os.set_blocking(p.stderr.fileno(), False)
    said = [""]

    def told(text):
        with contextlib.suppress(BlockingIOError):
            said[0] += os.read(p.stderr.fileno(), 4096).decode()
        return text in said[0]
    for harm, mend, tells in ((lambda: p.send_signal(signal.SIGSTOP), lambda: p.send_signal(signal.SIGCONT), False),
                              (c.n5.freeze, c.n5.thaw, True)):
        harm()
        wait_until(lambda: asked_by(c, "203.0.113.9") == usual, "n1 to go the usual way while that is frozen", 30)
        expect(told("uses the default route") or not tells, "the person believes that all goes by n5", said)
        mend()
        wait_until(through, "n1 to go there by n5 again", 60)
    p.kill()
    expect(told("routed through exit node out") and "stays" not in said[0], "what is said of it", said)
    wait_until(lambda: c.looks("n1") == before, "n1 to be as it was")
    expect(asked_by(c, "203.0.113.9") == usual, "n1 goes the usual way")


def partner(c, folder):
    """Somebody else's WireGuard, at 10.20.0.9, with 10.50.0.1 behind it; the file that they send."""
    def wg(*args, said=None):
        return subprocess.run(["wg", *args], input=said, capture_output=True, text=True, check=True).stdout.strip()
    ours, theirs = wg("genkey"), wg("genkey")
    device = f"p{os.getpid()}"
    with open(f"{folder}/theirs", "w", encoding="ascii") as f:
        f.write(f"[Interface]\nPrivateKey = {theirs}\nListenPort = 51820\n[Peer]\nPublicKey = {wg('pubkey', said=ours)}\n"
                "AllowedIPs = 10.50.0.2/32\n")
    inside = ["ip", "netns", "exec", c.lan]
    c.env.helpers.append(subprocess.Popen([*inside, "wireguard-go", "-f", device], preexec_fn=c.env.child_setup, stdout=subprocess.DEVNULL,
                                          stderr=subprocess.DEVNULL))
    control = f"/var/run/wireguard/{device}.sock"
    c.env.at_end.append(lambda: pathlib.Path(control).unlink(missing_ok=True))  # a killed wireguard-go leaves it

    def listens():
        with socket.socket(socket.AF_UNIX) as s:
            return s.connect_ex(control) == 0
    wait_until(listens, "wireguard-go to listen")  # wg deletes a socket that refuses it, and wireguard-go then exits
    subprocess.run([*inside, "wg", "setconf", device, f"{folder}/theirs"], check=True)
    ip("-n", c.lan, "address", "add", "10.50.0.1/16", "dev", device)
    ip("-n", c.lan, "link", "set", device, "up")
    with open(f"{folder}/partner.conf", "w", encoding="ascii") as f:
        f.write(f"# for you\n[Interface]\nPrivateKey = {ours}\nAddress = 10.50.0.2/32\nDNS = 10.50.0.1\n\n[Peer]\n"
                f"PublicKey = {wg('pubkey', said=theirs)}\nEndpoint = {FAR}:51820\nAllowedIPs = 10.50.0.0/16\nPersistentKeepalive = 1\n")
    return ours


def test_partner_is_reached_by_the_file_that_they_sent_and_by_one_node_at_a_time(env):
    secrets = os.path.join(env.folder, "secrets")
    os.makedirs(secrets, mode=0o700)
    c = Site(env, "--secrets-dir", secrets)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
        if name != "n1":
            c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    key = partner(c, env.folder)
    before = {name: c.looks(name) for name in ("n5", "n6")}
    said = run_rap(env.rap, "subnet", "create", "partner", "--wireguard", f"{env.folder}/partner.conf", "--node", "n5", "--node", "n6",
                   "--data-dir", c.a1.dir)
    expect(said.rc == OK and "/etc/rap/secrets/partner" in said.err and key not in said.out + said.err, "where its key belongs", said)
    v = wait_until(lambda: (v := c.vpn())["state"] == "blocked" and "not responded yet" not in v["detail"] and v, "the missing key to be told")
    expect("partner" in v["detail"] and key not in json.dumps(v), "what is missing", v)
    with open(f"{secrets}/partner", "w", encoding="ascii", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
        f.write(key + "\n")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "partner")
    c.connect("partner", "10.50.0.0/16")
    wait_until(lambda: reaches_from(c.net.space_of("n1"), "10.50.0.1"), "the partner to be reached", 30)
    owner, other = (c.n5, c.n6) if c.vpn()["owner_name"] == "n5" else (c.n6, c.n5)
    c.peer(c.net.space_of(owner.name), "serve").stdout.readline()
    expect(not reaches_from(c.lan, "10.50.0.2"), "the partner reaches services of the node")
    owner.freeze()
    wait_until(lambda: reaches_from(c.net.space_of("n1"), "10.50.0.1"), "the partner to be reached by the next node", 30)
    wait_until(lambda: "rapwg" not in ip("-n", c.net.space_of(owner.name), "link"), "the frozen node's tunnel to end by itself")
    expect(c.vpn()["owner_name"] == other.name, "who leads there", c.vpn())
    owner.thaw()
    owner.wait_healthy(c.a1)
    c.a1.ok("subnet", "move", "partner", owner.name)
    c.wait_led_by(owner.name)
    wait_until(lambda: reaches_from(c.net.space_of("n1"), "10.50.0.1"), "the partner to be reached by the node that was frozen", 30)
    for action, reached in (("refuse", False), ("none", True)):
        c.a1.ok("subnet", "route", "partner", "10.50.0.1", "--action", action)
        wait_until(lambda reached=reached: reaches_from(c.net.space_of("n1"), "10.50.0.1") == reached, f"the partner to follow {action}", 10)
    c.a1.ok("subnet", "delete", "partner", "--yes")
    c.a1.ok("subnet", "create", "partner", "--wireguard", f"{env.folder}/partner.conf", "--as", "10.150.0.0/16", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "partner")
    wait_until(lambda: c.vpn()["state"] == "running", "n5 to lead there")
    c.connect("partner", "10.150.0.0/16")
    wait_until(lambda: reaches_from(c.net.space_of("n1"), "10.150.0.1"), "the partner to be reached by other addresses")
    c.a1.ok("subnet", "delete", "partner", "--yes")
    for name, was in before.items():
        wait_until(lambda name=name, was=was: c.looks(name) == was, f"{name} to be as it was")


def test_doctor_names_what_keeps_people_from_a_network(env):
    c = site(env)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")

    def said(node):
        return {check["code"]: check for check in doctor(node)[1] if check["check"] == "network"}
    expect("network_overlap" not in said(c.n1) and "forward_dropped" not in said(c.n5), "all is well", said(c.n1), said(c.n5))
    n1, n5 = c.net.space_of("n1"), c.net.space_of("n5")
    ip("-n", n1, "route", "add", "10.20.7.0/24", "dev", "eth0")
    overlap = said(c.n1)["network_overlap"]
    expect("10.20.7.0/24 is routed through eth0" in overlap["text"], "the same addresses at two places", overlap)
    expect("ip route del" not in overlap["next"] and "ip route add ADDRESS dev rap0" in overlap["next"], "the local route stays", overlap)
    # As Docker and ufw have it, from one moment to the next; what one of their rules says stays.
    c.net.inside(n5, "nft", "add table ip filter; add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }")
    wait_until(lambda: "rap0" in c.looks("n5").partition("table ip filter")[2], "the tunnel to be let through")
    wait_until(lambda: reaches(c), "the network to be reached again", 10)
    c.net.inside(n5, "nft", "insert rule ip filter FORWARD udp dport 7000 drop")
    expect(not reaches(c), "a rule of somebody else is overruled")
    c.net.inside(n5, "nft", "delete table ip filter")
    c.net.inside(n5, "nft", "add table ip later; add chain ip later of; add rule ip later of ip daddr 224.0.0.0/4 accept")
    expect(set(said(c.n5)) == {"ok"}, "nothing drops it, and a network in the rules of others is none of this node", said(c.n5))
    c.net.inside(n5, "nft", "add table inet off { flags dormant; }; add chain inet off to { type filter hook forward priority 0; policy drop; }")
    c.net.inside(n5, "nft", 'add chain ip later to { type filter hook forward priority 0; comment "was: policy drop"; }')
    expect(set(said(c.n5)) == {"ok"}, "a dormant table and a comment drop nothing", said(c.n5))
    without_nft = {check["code"]: check for check in doctor(c.n5, prefix=("env", "PATH=/nonexistent"))[1]}
    expect("install the program nft" in without_nft["firewall_not_checked"]["next"], "unread rules are reported", without_nft)
    # As people write it.
    c.net.inside(n5, "nft", "add table inet own; add chain inet own to { type filter hook forward priority 0; }; add rule inet own to counter drop")
    wait_until(lambda: not reaches(c), "another firewall to drop it")
    drop = said(c.n5)["forward_dropped"]
    c.net.inside(n5, "sh", "-c", drop["next"].partition(": ")[2])
    wait_until(lambda: reaches(c), "what doctor says to help", 10)
    expect("forward_dropped" not in said(c.n5), "it helped", said(c.n5))
    # FAR is the router between n5 and lab, where nobody asks n5 for the address.
    ip("-n", c.lan, "address", "add", "10.30.0.9/32", "dev", "sw0")
    ip("-n", n5, "route", "add", "10.30.0.0/16", "via", FAR)
    c.a1.ok("subnet", "create", "lab", "--network", "10.30.0.0/16", "--node", "n5", "--address", "10.30.0.4")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "lab")
    back = wait_until(lambda: said(c.n5).get("network_no_way_back"), "the missing way back to be named", 10)
    c.connect("lab", "10.30.0.0/16")

    def answers():
        return subprocess.run([*c.n1.prefix, "ping", "-c", "1", "-W", "1", "10.30.0.9"], capture_output=True, check=False).returncode == 0
    wait_until(lambda: c.n5.status()["networks_led"] == 2, "n5 to lead there")
    expect(not answers(), "answers come back all the same")
    c.net.inside(c.lan, *back["next"].partition("`")[2].partition("`")[0].replace("THIS_HOST", "10.20.0.15").split())
    wait_until(answers, "what doctor says to help", 10)
    ip("-n", n5, "route", "add", "10.30.0.0/24", "dev", "lan")
    expect("network_no_way_back" not in said(c.n5), "an address on a wire of the host needs no route", said(c.n5))


def test_a_subnet_is_redundant_only_while_its_standby_router_works(env):
    c = site(env)
    c.three_authorities()

    def listed():
        return [(p["kind"], p["node_name"], p["subjects"]) for p in c.a1.get("/v1/cluster/single-points")["items"]]
    wait_until(lambda: listed() == [], "the standby to count")
    c.a1.ok("subnet", "fence", "office", "n6", "--yes")
    wait_until(lambda: listed() == [("subnet", "n5", ["office"])], "the remaining router to be listed")
