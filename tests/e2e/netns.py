"""A network of namespaces: one router, and each host on a wire of its own to it, so that any pair of
hosts can be cut off from each other, one way or both, without either noticing but by silence. Needs
root and iproute2 (./dev deps test)."""

import itertools
import os
import subprocess
import sys

from lib import Cluster, Failure, Node, need_root
from stock_limits import use_stock_tcp

COUNTER = itertools.count()


def ip(*args):
    done = subprocess.run(["ip", *args], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"ip {' '.join(args)}: {done.stderr.strip()}")
    return done.stdout


def ip_batch(space, *commands):
    """Runs several commands of `ip` in one process. The first failure ends it."""
    done = subprocess.run(["ip", "-n", space, "-batch", "-"], input="".join(f"{command}\n" for command in commands),
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"ip -n {space}: {'; '.join(commands)}: {done.stderr.strip()}")


class Net:
    def __init__(self, env):
        need_root()
        self.tag = f"rap{os.getpid()}-{next(COUNTER)}"
        self.router, self.spaces, self.lines = f"{self.tag}-r", [], []
        self.addresses, self.wires, self.nics = {}, {}, {}  # of hosts
        self.plugs = itertools.count(1)
        self.stock_tcp = env.stock_tcp
        env.at_end.append(self.remove)
        self.space(self.router)
        self.inside(self.router, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1")

    def space(self, name):
        ip("netns", "add", name)
        self.spaces.append(name)
        ip("-n", name, "link", "set", "lo", "up")
        if self.stock_tcp:
            use_stock_tcp("ip", "netns", "exec", name)

    @staticmethod
    def inside(space, *command):
        ip("netns", "exec", space, *command)

    def space_of(self, name):
        return f"{self.tag}-{name}"

    def host(self, name):
        """A new host; its namespace."""
        space = self.space_of(name)
        self.space(space)
        self.plug(name, "eth0")
        return space

    def plug(self, name, nic):
        """A wire from this interface of the host to the router, with an address."""
        n = next(self.plugs)
        space, wire = self.space_of(name), f"{self.tag}w{n}"[-15:]
        ip_batch(self.router, f"link add {wire} type veth peer name {nic} netns {space}",
                 f"address add 10.77.{n}.1/30 dev {wire}", f"link set {wire} up")
        ip_batch(space, f"address add 10.77.{n}.2/30 dev {nic}", f"link set {nic} up", f"route add default via 10.77.{n}.1")
        self.addresses[name], self.wires[name], self.nics[name] = f"10.77.{n}.2", wire, nic

    def replug(self, node, nic):
        """The host's network is gone, and it finds another one by another interface."""
        ip("-n", self.router, "link", "delete", self.wires[node.name])
        self.plug(node.name, nic)

    def renumber(self, node):
        """The host of node gets another address, as in another network; the old one is nobody's."""
        space, wire, nic = self.space_of(node.name), self.wires[node.name], self.nics[node.name]
        old = self.addresses[node.name]
        new = old.replace("10.77.", "10.78.")
        ip("-n", self.router, "address", "add", new.rpartition(".")[0] + ".1/30", "dev", wire)
        ip("-n", space, "address", "delete", f"{old}/30", "dev", nic)
        ip("-n", space, "address", "add", f"{new}/30", "dev", nic)
        ip("-n", space, "route", "replace", "default", "via", new.rpartition(".")[0] + ".1")
        self.addresses[node.name] = new
        return new

    def largest(self, node, size):
        """The host's network carries IP packets up to this size from now on."""
        ip("-n", self.router, "link", "set", self.wires[node.name], "mtu", str(size))
        ip("-n", self.space_of(node.name), "link", "set", self.nics[node.name], "mtu", str(size))

    def remap(self, node, port):
        """A NAT in front of the host shows others this port instead of the node's own, and forgets the one before."""
        address = self.addresses[node.name]
        self.inside(self.router, "nft", f"""
            table ip nat-{node.name} {{}}
            delete table ip nat-{node.name}
            table ip nat-{node.name} {{
                chain ports {{
                    type filter hook prerouting priority -300;
                    ip saddr {address} udp sport {node.port} udp sport set {port}
                    ip daddr {address} udp dport {port} udp dport set {node.port} accept
                    ip daddr {address} udp dport {node.port} drop
                }}
            }}""")

    def rule(self, verb, a, b):
        ip("-n", self.router, "rule", verb, "from", self.addresses[a.name], "to",
           self.addresses[b.name], "blackhole")

    def delay(self, node, ms, lost=0):
        """From now on what node sends arrives that much later, but for so many of a thousand packets."""
        name = f"late{list(self.addresses).index(node.name) + 1}"
        line = subprocess.Popen(
            [sys.executable, os.path.join(os.path.dirname(__file__), "delay_line.py"),
             f"{self.tag}-{node.name}", self.router, name, self.addresses[node.name], str(ms), str(lost)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.lines.append(line)
        if line.stdout.readline() != "ready\n":
            raise Failure(f"no delay line for {node.name}")

    def slow(self, node, mbit):
        """The wire to node carries no more than this from now on, behind a queue of 30 ms."""
        wire = self.wires[node.name]
        self.inside(self.router, "tc", "qdisc", "add", "dev", wire, "root", "tbf", "rate",
                    f"{mbit}mbit", "burst", "32k", "latency", "30ms")

    def cut_one_way(self, a, b):
        """What a sends to b is lost."""
        self.rule("add", a, b)

    def mend_one_way(self, a, b):
        self.rule("del", a, b)

    def cut(self, a, b):
        self.cut_one_way(a, b)
        self.cut_one_way(b, a)

    def mend(self, a, b):
        self.mend_one_way(a, b)
        self.mend_one_way(b, a)

    def remove(self):
        for line in self.lines:
            line.stdin.close()
            line.wait()
        for name in self.spaces:
            subprocess.run(["ip", "netns", "delete", name], capture_output=True, check=False)
        self.spaces = []


class NetCluster(Cluster):
    """A cluster whose nodes each run on a host of their own."""

    def __init__(self, env, *run_args):
        super().__init__(env, os.path.join(env.folder, "c"))
        env.clusters.append(self)
        self.net, self.run_args = Net(env), list(run_args)

    def add(self, name, port=None):
        node = Node(self.env, self.folder, name, port or 7400)
        space = self.net.host(name)
        node.prefix = ["ip", "netns", "exec", space]
        node.address = f"{self.net.addresses[name]}:{node.port}"
        node.run_args = self.run_args
        self.nodes[name] = node
        return node
