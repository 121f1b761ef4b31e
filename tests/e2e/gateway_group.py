"""A WireGuard gateway with the members g1 and g2 behind a floating address, and devices that run wireguard-go. s1 serves the
service db1, routes the subnet office, and is the exit node out."""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys

from floating_address import FloatingAddress
from lib import Failure, expect, items, wait_until
from namespace_sockets import UDP, connect, listen, repeat
from netns import NetCluster, ip
from services import spawn
from wireguard_user import DeviceOwner

ROLE, PORT, API_PORT, HEALTH_PORT, GREETER_PORT = "wireguard-gateway", 51820, 7443, 9465, 5432
GATEWAY_DNS, OFFICE_HOST, INTERNET_HOST = "100.96.0.1", "10.20.0.9", "203.0.113.9"
RESOLVER, PUBLIC_ANSWER = "203.0.113.53", "192.0.2.4"
FAILOVER_LIMIT = 30


class GatewayGroup(NetCluster):
    """Only g1 has the role at first."""

    def __init__(self, env):
        super().__init__(env)
        self.owners = {}
        for name in ("a1", "g1", "g2", "s1"):
            self.add(name)
        self.members = [self.g1, self.g2]
        self.floating = FloatingAddress(env, self.net, self.members, ROLE)
        env.at_end.insert(0, lambda: [self.end_net_helper(node) for node in self.members])
        self.build_networks()
        self.a1.run_args = ["--api", f"0.0.0.0:{API_PORT}"]
        for node in self.members:
            node.run_args = ["--wireguard", f"{self.floating.address}:{PORT}", "--wireguard-dns", RESOLVER]
        self.start_nodes()
        self.a1.ok("node", "role", "add", "g1", ROLE, "--yes")
        self.a1.ok("node", "role", "add", "s1", "vpn-exit", "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "s1")
        self.a1.ok("subnet", "create", "out", "--network", "internet", "--node", "s1")
        self.a1.ok("resource", "create", "db1", "--node", "s1", "--protocol", "tcp", "--target", f"{OFFICE_HOST}:{GREETER_PORT}")
        wait_until(lambda: self.g1.status()["wireguard_gateway"]["running"] if ROLE in self.g1.roles() else False, "the gateway to run")
        wait_until(lambda: all(v["state"] == "running" for v in items(self.a1.cli("subnet", "list"))), "the routers to run")

    def build_networks(self):
        office, s1, router = self.net.space_of("office"), self.net.space_of("s1"), self.net.router
        self.net.space(office)
        ip("-n", office, "link", "add", "lan", "type", "veth", "peer", "name", "lan", "netns", s1)
        for space, address in ((office, OFFICE_HOST), (s1, "10.20.0.15")):
            ip("-n", space, "address", "add", f"{address}/16", "dev", "lan")
            ip("-n", space, "link", "set", "lan", "up")
        for address in (INTERNET_HOST, RESOLVER):
            ip("-n", router, "address", "add", address, "dev", "lo")
        self.office_clients = self.serve_greetings(office, OFFICE_HOST)
        self.serve_greetings(router, INTERNET_HOST)
        resolver = spawn(self.env, ["ip", "netns", "exec", router, sys.executable, pathlib.Path(__file__).with_name("dns_server.py"),
                                    RESOLVER, PUBLIC_ANSWER, os.devnull], stdout=subprocess.PIPE)
        expect(resolver.stdout.readline(), "the DNS server started")
        etc = pathlib.Path("/etc/netns", s1)
        etc.mkdir(parents=True)
        self.env.at_end.append(lambda: shutil.rmtree(etc))
        (etc / "resolv.conf").write_text(f"nameserver {RESOLVER}\n")

    def serve_greetings(self, space, address):
        """Greets each client, and keeps its connection open until the client closes it. Returns the list of open connections."""
        server, clients = listen(space, address, GREETER_PORT), []

        def serve(_done):
            for s in select.select([server, *clients], [], [], 0.2)[0]:
                if s is server:
                    clients.append(server.accept()[0])
                    clients[-1].sendall(b"hello")
                else:  # A client sends no data, so this is the end of its connection.
                    clients.remove(s)
                    s.close()
        repeat(self.env, serve)
        return clients

    def start_nodes(self):
        self.a1.ok("init", "--cluster", "demo", "--listen", self.a1.address, "--name", "a1")
        self.a1.start()
        token, _ = self.token("--auto-approve", "--uses", "3")
        others = [*self.members, self.s1]
        for joining in [node.join_start(token) for node in others]:
            expect(joining.wait(30) == 0, "a node joins")
        for node in others:
            self.start_net_helper(node)
            node.start(wait=False)
        for node in others:
            node.wait_ready()

    # --- the members' hosts ---
    def start_net_helper(self, node):
        """Runs the rap-net that belongs to the node's program."""
        path = os.path.join(self.env.folder, f"{node.name}.net")
        private = 'mkdir -p /run/wireguard && mount -t tmpfs none /run/wireguard && exec "$0" "$@"'
        spawn(self.env, [*node.prefix, "unshare", "--mount", "sh", "-c", private, pathlib.Path(node.rap).with_name("rap-net"), "--listen", path])
        wait_until(lambda: os.path.exists(path), f"rap-net to listen on {node.name}")
        node.environment = {"RAP_NET_SOCKET": path}

    def pids(self, node, word):
        """The processes on the node's host whose program or first argument ends with the word."""
        found = []
        for pid in ip("netns", "pids", self.net.space_of(node.name)).split():
            with contextlib.suppress(OSError):
                if any(w.endswith(word) for w in pathlib.Path(f"/proc/{pid}/cmdline").read_text(encoding="utf-8").split("\0")[:2]):
                    found.append(int(pid))
        return found

    def send_signal(self, node, word, number):
        for pid in self.pids(node, word):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def end_net_helper(self, node):
        """rap-net would keep the gateway's interfaces for two minutes."""
        self.send_signal(node, "rap-net", signal.SIGKILL)
        wait_until(lambda: not self.pids(node, "rap-net") + self.pids(node, "wireguard-go"), f"rap-net to exit on {node.name}")
        pathlib.Path(self.env.folder, f"{node.name}.net").unlink(missing_ok=True)

    def peer_count(self, node):
        """The peers of the gateway's WireGuard interface. Only rap-net's mount namespace has the socket of wireguard-go."""
        helper = str(self.pids(node, "rap-net")[0])
        return len(subprocess.run(["nsenter", "--target", helper, "--mount", "--net", "wg", "show", "rapgw", "peers"],
                                  check=True, capture_output=True).stdout.split())

    # --- the group ---
    @staticmethod
    def readiness(node):
        """Returns "ready", or the reason why the node is not."""
        found = node.status()["role_readiness"].get(ROLE, {"reason": "no role"})
        return found["reason"] or "ready"

    def wait_readiness(self, node, text):
        def shown():
            expect(text in (seen := self.readiness(node)), "the readiness", seen)
            return True
        wait_until(shown, f"the readiness of {node.name} to be '{text}'")

    def prepare_standby(self):
        shutil.copy(os.path.join(self.g1.dir, "wireguard.key"), self.g2.dir)
        self.a1.ok("node", "role", "add", "g2", ROLE, "--yes")
        self.wait_readiness(self.g2, "pool add")

    def add_standby(self):
        wait_until(lambda: self.a1.ok("pool", "add", "g1", "g2", "--yes"), "g2 to report the gateway's settings")
        for node in self.members:
            wait_until(lambda node=node: self.readiness(node) == "ready", f"{node.name} to be ready")

    def start_keepalived(self):
        """Returns the active member and the standby."""
        active = self.floating.start().wait_holder()
        return active, next(node for node in self.members if node is not active)

    def add_device(self, user, *options):
        grants = [word for name in ("db1", "office", "out") for word in ("--grant", name)]
        owner = self.owners[user] = DeviceOwner(self.env, ["ip", "netns", "exec", self.net.router], user)
        owner.enrol(f"{self.net.addresses['a1']}:{API_PORT}", self.a1.ok("user", "create", user, *grants)["code"])
        return Device(self, user, owner.add_device("phone", *options))


class Device:
    """Only the test's own destinations are routed into the tunnel."""

    def __init__(self, c, name, path):
        self.c, self.path, self.space = c, path, c.net.host(name)
        self.sockets = pathlib.Path(c.env.folder, f"{name}.wg")
        self.sockets.mkdir()
        self.settings = dict(line.split(" = ") for line in pathlib.Path(path).read_text(encoding="ascii").splitlines() if " = " in line)
        self.has_exit = "0.0.0.0/0" in self.settings["AllowedIPs"]
        spawn(c.env, self.command("exec wireguard-go -f wg0"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until((self.sockets / "wg0.sock").exists, "the device's WireGuard to start")
        ip("-n", self.space, "address", "add", self.settings["Address"].split(", ")[0], "dev", "wg0")
        ip("-n", self.space, "link", "set", "wg0", "mtu", self.settings["MTU"], "up")
        for network in ("100.96.0.0/15", "10.20.0.0/16", INTERNET_HOST):
            ip("-n", self.space, "route", "add", network, "dev", "wg0")

    def command(self, script):
        return ["ip", "netns", "exec", self.space, "sh", "-ec", f"mkdir -p /run/wireguard; mount --bind {self.sockets} /run/wireguard; {script}"]

    def turn_on(self, node=None):
        """Starts a new session with the unchanged file, or with the node's own address as the endpoint."""
        edit = f"s/^Endpoint .*/Endpoint = {self.c.net.addresses[node.name]}:{PORT}/" if node else ""
        subprocess.run(self.command(f"sed -E '/^(Address|DNS|MTU) /d; {edit}' {self.path} | wg setconf wg0 /dev/stdin"), check=True)
        return self

    def endpoint(self):
        return subprocess.run(self.command("wg show wg0 endpoints"), check=True, capture_output=True, text=True).stdout.split()[1]

    def lookup(self, name):
        """Returns the name's address, or None after a second without one."""
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        with contextlib.suppress(OSError), connect(self.space, GATEWAY_DNS, 53, UDP, timeout=1) as s:
            s.send(struct.pack("!6H", 7, 0x100, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, 1, 1))
            response = s.recv(512)
            return socket.inet_ntoa(response[-4:]) if response[7] else None
        return None

    def open(self, address):
        try:
            s = connect(self.space, address, GREETER_PORT, timeout=2)
            expect(s.recv(5) == b"hello", f"the greeting of {address}")
            return s
        except OSError as e:
            raise Failure(f"{address}: {e!r}") from None

    def reach_all(self):
        """Uses public DNS, the service, the subnet and any exit node. Returns the service's address."""
        expect((seen := self.lookup("www.example.com")) == PUBLIC_ANSWER, "a public name's address", seen)
        expect(service := self.lookup("db1.rap"), "the service has an address")
        for address in (service, OFFICE_HOST, *[INTERNET_HOST] * self.has_exit):
            self.open(address).close()
        return service

    def wait_reach_all(self):
        return wait_until(self.reach_all, "the device to reach everything")
