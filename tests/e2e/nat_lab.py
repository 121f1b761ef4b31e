"""Sites behind Linux NATs, in network namespaces. A site is written as its routers from the internet inwards, joined by "+":

    keep     a NAT that preserves ports, and drops unsolicited packets to itself
    plain    a NAT that preserves ports, and records unsolicited packets as flows, so that it can be poisoned
    random   a NAT with a random port for each destination
    forward  the same, with UDP 7400 forwarded to the node
    wall     a stateful firewall without NAT (innermost only)
    hop      an ordinary router"""

import itertools
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from access_tests import offer
from carrier_tests import ECHO, HTTPS
from computer_tests import Computer
from lib import OK, Failure, Node, expect, run_rap, wait_until
from namespace_sockets import ask, serve_udp
from netns import NetCluster
from restart_tests import metrics
from services import spawn, talk

PROBE_UDP_LENGTH = 25
WITHOUT_IPV6 = [sys.executable, "-S", os.path.join(os.path.dirname(os.path.abspath(__file__)), "without_ipv6.py")]
WEB, UDP_PORT = "203.0.113.250", 7001


def router_rules(kind, node_ip):
    rules = ["add table inet r", "add chain inet r post { type nat hook postrouting priority 100; }",
             "add chain inet r pre { type nat hook prerouting priority -100; }",
             "add chain inet r own { type filter hook input priority 0; }",
             "add chain inet r through { type filter hook forward priority 0; }"]
    if kind not in ("hop", "wall"):
        random = "fully-random" if kind in ("random", "forward") else ""
        rules.append(f"add rule inet r post oifname wan meta nfproto ipv4 masquerade {random}")
    if kind == "forward":
        rules.append(f"add rule inet r pre iifname wan udp dport 7400 dnat ip to {node_ip}")
    if kind not in ("hop", "plain"):
        rules.append("add rule inet r own iifname wan meta l4proto udp ct state new drop")
    if kind != "hop":
        rules += ["add rule inet r through ct status dnat accept", "add rule inet r through iifname wan ct state new drop"]
    return "; ".join(rules)


class NatSite:
    """`router` is the innermost router's namespace, `lan` the first three bytes of its network, `outside` the public IP."""

    def __init__(self, lab, kinds, lan):
        self.lab, self.outside, self.number = lab, None, next(lab.numbers)
        self.lan = f"203.0.113.{8 * next(lab.public_lans)}" if kinds.endswith("wall") else f"{lan}.0"
        above, routed = lab.net.router, []
        for kind in kinds.split("+"):
            n = next(lab.numbers)
            prefix = f"100.64.{n}" if self.outside else ("198.51.100", "192.0.2", "203.0.113")[n // 120]
            up, own = (f"{prefix}.{2 * (n % 120) + i}" for i in (2, 3))
            self.router, self.wire = lab.space(f"r{n}"), f"w{n}"
            lab.sh(above, f"ip link add w{n} type veth peer name wan netns {self.router}; ip address add {up}/31 dev w{n}; ip link set w{n} up")
            lab.sh(self.router, f"""ip address add {own}/31 dev wan; ip link set wan up; ip route add default via {up}
                sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; nft '{router_rules(kind, self.ip(5))}'""")
            if not self.outside:
                for space, via in routed:
                    lab.sh(space, f"ip route add {own} via {via}")
                routed.append((above, own))
                self.outside = None if kind in ("hop", "wall") else own
            above = self.router
        lab.sh(self.router, f"ip link add lan type bridge; ip address add {self.ip(1)}/29 dev lan; ip link set lan up")
        for space, via in [] if self.outside else routed:
            lab.sh(space, f"ip route add {self.lan}/29 via {via}")

    def ip(self, host):
        head, _, base = self.lan.rpartition(".")
        return f"{head}.{int(base) + host}"

    def plug(self, space, host):
        self.lab.sh(self.router, f"ip link add h{host} type veth peer name eth0 netns {space}; ip link set h{host} master lan up")
        self.lab.sh(space, f"ip address add {self.ip(host)}/29 dev eth0; ip link set eth0 up; ip route add default via {self.ip(1)}")

    def lose(self, percent):
        self.lab.sh(self.router, f"nft 'insert rule inet r through numgen random mod 100 < {percent} drop'")

    def give_ipv6(self, space):
        """For a site with one router."""
        p = f"2001:db8:{self.number}"
        self.lab.sh(self.lab.net.router, f"ip address add {p}::1/64 dev {self.wire} nodad; ip route add {p}:1::/64 via {p}::2")
        self.lab.sh(self.router, f"ip address add {p}::2/64 dev wan nodad; ip address add {p}:1::1/64 dev lan nodad; ip route add default via {p}::1")
        self.lab.sh(space, f"ip address add {p}:1::5/64 dev eth0 nodad; ip route add default via {p}:1::1")


class NatPair:
    """A client device at home that uses an echo service on a node in an office. The office "same" is the home's LAN.
    `wrapper` is a command that runs the programs of both hosts. With `tunnels`, both hosts run rap-net."""

    def __init__(self, lab, home, office, ipv6=False, advertise=False, node_rap=None, client_rap=None, wrapper=(), tunnels=False):
        n = next(lab.numbers)
        self.lab, self.name, self.stream, self.tunnel = lab, f"{home} / {office}", None, None
        self.home = NatSite(lab, home, "192.168.1")
        self.office = office if isinstance(office, NatSite) else self.home if office == "same" else NatSite(lab, office, "10.20.0")
        self.client_space, self.node_space = lab.space(f"l{n}"), lab.space(f"n{n}")
        for site, space, host in ((self.home, self.client_space, 4), (self.office, self.node_space, 5)):
            site.plug(space, host)
            if ipv6:
                site.give_ipv6(space)
            lab.sh(space, f"nft 'add table inet c; add chain inet c o {{ type filter hook output priority 0; }}; "
                          f"add rule inet c o udp length {PROBE_UDP_LENGTH} counter'")
        self.node = node = lab.nodes[f"n{n}"] = Node(lab.env, lab.folder, f"n{n}", 7400)
        node.prefix, node.rap = ["ip", "netns", "exec", self.node_space, *wrapper], node_rap or lab.env.rap
        node.environment = lab.run_net_helper(self.node_space) if tunnels else {}
        more = ["--advertise", f"{self.office.outside}:7400"] if advertise else []
        joined = run_rap(*node.prefix, node.rap, "join", "--token-file", lab.token("--auto-approve", "--uses", "1")[0],
                         "--name", node.name, "--data-dir", node.dir, *more)
        expect(joined.rc == OK, "the node joins", joined)
        node.start()
        echo = spawn(lab.env, [*node.prefix, sys.executable, "-S", "-c", ECHO], stdout=subprocess.PIPE, text=True)
        expect(echo.stdout.readline() == "ready\n", "the service listens")
        self.service, self.user = f"echo{n}", f"user{n}"
        offer(lab.a1, self.service, node, "127.0.0.1:7")
        self.client = Computer(lab.env, f"laptop{n}", ["ip", "netns", "exec", self.client_space, *wrapper], client_rap)
        self.client.environ |= lab.run_net_helper(self.client_space) if tunnels else {}
        self.client.log_in(lab.a1, HTTPS, self.user, self.service, host=lab.api_ip)

    def connect(self):
        self.stream = self.client.start("connect", self.service, "--stdio")
        self.echo()
        return self

    def publish(self, network):
        """Makes the node the router of "internet" or of the office's "lan", and returns the name of that resource."""
        a1, name, is_exit = self.lab.a1, f"{network}-{self.node.name}", network == "internet"
        for role in ("vpn-connector", "vpn-exit") if is_exit else ("vpn-connector",):
            a1.ok("node", "role", "add", self.node.name, role, "--yes")
        a1.ok("subnet", "create", name, "--network", network if is_exit else f"{self.office.lan}/29", "--node", self.node.name)
        a1.ok("grant", "create", "--user", self.user, "--resource", name)
        wait_until(lambda: a1.ok("subnet", "show", name)["state"] == "running", "an active gateway")
        return name

    def open_tunnel(self, name):
        self.tunnel = self.client.start("connect", name)
        expect(line := self.tunnel.stdout.readline(), "the tunnel opens", line or self.tunnel.stderr.read())

    def connect_tunnel(self, network):
        """Connects to "internet" or to the office's "lan". Returns a function that sends a datagram there and returns the answer."""
        space, host = (self.lab.net.router, WEB) if network == "internet" else (self.office.router, self.office.ip(1))
        if network == "internet":
            self.lab.sh(space, f"ip address add {WEB} dev lo")
        serve_udp(self.lab.env, space, host, UDP_PORT)
        self.open_tunnel(self.publish(network))
        return lambda: ask(self.client_space, host, UDP_PORT)

    def echo(self):
        text = os.urandom(2000)
        if self.stream.poll() is not None or talk(self.stream, text) != text:
            self.stream.kill()
            raise Failure(f"{self.name}: the stream of {self.user} broke: {self.stream.stderr.read()}")

    def paths(self):
        """The paths of the sessions with the client, as the node sees them."""
        self.echo()
        sessions = self.node.get("/v1/fabric/sessions")["items"]
        return {"direct" if s["path"] == "direct" else "relayed" for s in sessions if not s["authority"]}

    def wait_path(self, path, limit=30):
        wait_until(lambda: self.paths() == {path}, f"{self.name}: a {path} path", limit)

    def client_selector(self):
        return "node:" + self.client.ok("status", "-o", "json").json["node_name"]

    def reasons(self):
        """Why the client's connections are relayed."""
        return {row["reason"] for row in self.client.ok("status", "-o", "json").json.get("paths", [])}

    def rounds(self):
        """The node's count of each outcome that occurred."""
        _, samples = metrics(self.node)["rap_nat_traversal_rounds_total"]
        return {dict(labels)["outcome"]: value for _, labels, value in samples if value}

    def probes(self):
        """The numbers of probes that the client and the node have sent."""
        return [int(self.lab.sh(space, "nft list table inet c").split("packets ")[1].split()[0])
                for space in (self.client_space, self.node_space)]


class NatLab(NetCluster):
    """One authority, which is also the relay: on the internet, or with `inside` behind the router of the site `office`."""

    def __init__(self, env, rap=None, inside=False):
        super().__init__(env, "--api", f"0.0.0.0:{HTTPS}")
        # A process is killed when the thread that started it exits, so these threads last as long as the test.
        self.threads = ThreadPoolExecutor(4)
        env.at_end.append(lambda: self.threads.shutdown(cancel_futures=True))
        self.numbers, self.public_lans = itertools.count(1), itertools.count(1)
        self.sh(self.net.router, "sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0")
        a1, more = self.add("a1", 7401), []
        a1.rap, self.api_ip = rap or env.rap, self.net.addresses["a1"]
        if inside:
            self.office = site = NatSite(self, "keep", "10.20.0")
            self.sh(self.net.space_of("a1"), "ip link delete eth0")
            site.plug(self.net.space_of("a1"), 2)
            self.sh(site.router, f"nft 'add rule inet r pre ip daddr {site.outside} th dport {{ 7401, {HTTPS} }} dnat ip to {site.ip(2)}; "
                                 f"add rule inet r post oifname lan ip saddr {site.lan}/29 masquerade'")
            a1.address, self.api_ip, more = f"{site.ip(2)}:7401", site.outside, ["--advertise", f"{site.outside}:7401"]
        a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1", *more)
        a1.start()

    def add_relay(self, name):
        relay = self.enroll(name)
        self.a1.ok("node", "role", "add", name, "relay-node", "--yes")
        return relay

    def run_net_helper(self, space):
        """Returns the environment of the programs that use the helper."""
        path = os.path.join(self.env.folder, f"{space}.net")
        spawn(self.env, ["ip", "netns", "exec", space, os.path.join(os.path.dirname(self.env.rap), "rap-net"), "--listen", path])
        return {"RAP_NET_SOCKET": path}

    def in_parallel(self, items, work):
        return list(self.threads.map(work, items))

    def space(self, name):
        space = self.net.space_of(name)
        self.net.space(space)
        self.sh(space, "sysctl -qw net.ipv6.conf.default.accept_dad=0")
        return space

    @staticmethod
    def sh(space, script):
        done = subprocess.run(["ip", "netns", "exec", space, "sh", "-ec", script], capture_output=True, text=True, check=False)
        expect(done.returncode == 0, script, done.stderr)
        return done.stdout
