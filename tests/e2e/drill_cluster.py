"""The cluster of a failover drill, with each node on a host of its own.

    a1 a2 a3   authorities
    i1 i2      web ingress nodes behind a floating address
    g1 g2      relays, and a WireGuard gateway behind a floating address
    s1 s2      a pool, subnet routers and exit nodes, with a second link to the office network"""

import contextlib
import os
import pathlib
import shutil
import signal

import drill_targets
from drill_plan import AUTHORITIES, GATEWAYS, INGRESSES, SERVERS
from drill_targets import GREETER_PORT, INTERNET_HOST, OFFICE_HOST, RESOLVER, WIKI_PORT
from floating_address import FloatingAddress
from lib import OK, expect, run_rap, wait_until
from netns import NetCluster, ip
from services import keep_secret, make_certificate, spawn

CONSOLE, APPS = "rap.example.test", "apps.example.test"
OFFICE, OFFICE_FLOATING = "10.20.0.0/16", "10.20.0.4"
OFFICE_ADDRESSES = {"s1": "10.20.0.11", "s2": "10.20.0.12"}


class DrillCluster(NetCluster):
    def __init__(self, env, plan, *run_args):
        super().__init__(env, *run_args)
        self.plan, self.lost, self.office = plan, set(), self.net.space_of("office")
        for name in (*AUTHORITIES, *INGRESSES, *GATEWAYS, *SERVERS):
            self.add(name)
        env.at_end.insert(0, self.end_helpers)
        self.ingresses = plan.without("has no certificate", plan.without("is no ingress", INGRESSES))
        self.gateways = plan.without("is no gateway", GATEWAYS)
        self.web = FloatingAddress(env, self.net, self.named(INGRESSES), "web-ingress")
        self.gateway = FloatingAddress(env, self.net, self.named(GATEWAYS), "wireguard-gateway")
        self.build_networks()
        self.cert, self.key = make_certificate(env.folder, CONSOLE, "-addext", f"subjectAltName=DNS:{CONSOLE},DNS:*.{APPS}", days=90)
        for node in self.nodes.values():
            self.configure(node)
        self.start_nodes()
        self.assign_roles()
        self.form_gateway_group()
        self.publish_basics()
        self.start_floating_addresses()

    def named(self, names):
        return [self.nodes[name] for name in names]

    # --- hosts ---
    def sh(self, space, script):
        self.net.inside(space, "sh", "-ec", script)

    def build_networks(self):
        self.net.space(self.office)
        self.sh(self.office, f"ip link add sw0 address 02:00:00:00:00:01 type bridge; ip address add {OFFICE_HOST}/16 dev sw0; ip link set sw0 up")
        for name, address in OFFICE_ADDRESSES.items():
            space = self.net.space_of(name)
            self.sh(self.office, f"ip link add {name} type veth peer name lan netns {space}; ip link set {name} master sw0 up")
            self.sh(space, f"ip address add {address}/16 dev lan; ip link set lan up")
        self.sh(self.net.router, f"ip address add {INTERNET_HOST} dev lo; ip address add {RESOLVER} dev lo")
        drill_targets.start_resolver(self.env, self.net.router)
        drill_targets.serve(self.env, self.net.router, INTERNET_HOST, GREETER_PORT, drill_targets.Greeter)

    def write_etc(self, name):
        folder = pathlib.Path("/etc/netns", self.net.space_of(name))
        folder.mkdir(parents=True)
        self.env.at_end.append(lambda: shutil.rmtree(folder))
        (folder / "hosts").write_text(f"127.0.0.1 localhost\n{self.web.address} {CONSOLE}\n")
        (folder / "resolv.conf").write_text(f"nameserver {RESOLVER}\n")

    def user_host(self, name):
        """A host behind the router. Returns its namespace."""
        self.write_etc(name)
        return self.net.host(name)

    def start_net_helper(self, name):
        """Returns the environment of the programs that use the host's rap-net."""
        path = os.path.join(self.env.folder, f"{name}.net")
        private = 'mkdir -p /run/wireguard && mount -t tmpfs none /run/wireguard && exec "$0" "$@"'
        spawn(self.env, ["ip", "netns", "exec", self.net.space_of(name), "unshare", "--mount", "sh", "-c", private,
                         os.path.join(os.path.dirname(self.env.rap), "rap-net"), "--listen", path])
        wait_until(lambda: os.path.exists(path), f"rap-net to listen on {name}")
        return {"RAP_NET_SOCKET": path}

    def end_helpers(self):
        """rap-net would keep a gateway's interface for two minutes. Each process on these hosts was started for this test."""
        for name in GATEWAYS:
            for pid in ip("netns", "pids", self.net.space_of(name)).split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)

    def configure(self, node):
        name, node.run_args = node.name, list(self.run_args)
        self.write_etc(name)
        if name in AUTHORITIES:
            node.run_args += ["--api", "0.0.0.0:7443", "--api-url", f"https://{CONSOLE}/"]
        if name in self.plan.without("has no certificate", INGRESSES):
            node.run_args += ["--web", "0.0.0.0:443", "--api-cert", self.cert, "--api-key", self.key]
        if name in GATEWAYS:
            node.run_args += ["--wireguard", f"{self.gateway.address}:51820"]
        if name in SERVERS:
            node.run_args += ["--secrets-dir", self.secrets_of(name)]
            os.makedirs(self.secrets_of(name), mode=0o700)
        if name in (*GATEWAYS, *SERVERS):
            node.environment = self.start_net_helper(name)

    def secrets_of(self, name):
        return os.path.join(self.env.folder, f"{name}.secrets")

    # --- the cluster ---
    def start_nodes(self):
        self.a1.ok("init", "--cluster", "demo", "--listen", self.a1.address, "--name", "a1")
        self.a1.start()
        others = [node for node in self.nodes.values() if node is not self.a1]
        token, _ = self.token("--auto-approve", "--uses", len(others))
        for node in others:
            joined = run_rap(*node.prefix, node.rap, *node.join_args(token), "--data-dir", node.dir)
            expect(joined.rc == OK, f"{node.name} joins", joined)
            node.start(wait=False)
        for node in others:
            node.wait_ready()
        for name in AUTHORITIES[1:]:
            self.promote(self.nodes[name])

    def assign_roles(self):
        without = self.plan.without
        for role, names in (("relay-node", without("is no relay", GATEWAYS)), ("web-ingress", without("is no ingress", INGRESSES)),
                            ("vpn-connector", SERVERS), ("vpn-exit", SERVERS)):
            for name in names:
                self.a1.ok("node", "role", "add", name, role, "--yes")

    def form_gateway_group(self):
        first, *others = self.named(self.gateways)
        self.a1.ok("node", "role", "add", first.name, "wireguard-gateway", "--yes")
        wait_until(lambda: self.a1.ok("device", "wireguard", "gateways")["items"], "the gateway to register")
        for node in others:
            shutil.copy(os.path.join(first.dir, "wireguard.key"), node.dir)
            self.a1.ok("node", "role", "add", node.name, "wireguard-gateway", "--yes")
            wait_until(lambda node=node: self.a1.ok("pool", "add", first.name, node.name, "--yes"), f"{node.name} to join the gateway")

    def publish_basics(self):
        without = self.plan.without
        self.a1.ok("team", "create", "staff")
        self.a1.ok("pool", "create", "servers")
        for name in without("is not in the pool", SERVERS):
            self.a1.ok("pool", "add", "servers", name)
        for subnet, weakness, *options in (("office", "is no subnet router", "--network", OFFICE, "--address", OFFICE_FLOATING),
                                           ("out", "is no exit node", "--network", "internet")):
            self.a1.ok("subnet", "create", subnet, *options, *(f"--node={name}" for name in without(weakness, SERVERS)))
            self.a1.ok("grant", "create", "--team", "staff", "--resource", subnet)
        self.publish("greeter", "tcp", drill_targets.serve(self.env, self.office, OFFICE_HOST, GREETER_PORT, drill_targets.Greeter))
        self.publish("wiki", "http", drill_targets.serve(self.env, self.office, OFFICE_HOST, WIKI_PORT, drill_targets.Wiki))
        self.a1.ok("resource", "set", "wiki", "--check", "2s")

    def start_floating_addresses(self):
        self.web.start()
        self.gateway.start()
        self.wait_floating_addresses()

    def wait_floating_addresses(self):
        """Until keepalived accepts each node that can serve, and one of them has the address."""
        for address, names in ((self.web, self.ingresses), (self.gateway, self.gateways)):
            address.wait_holder(self.named(name for name in names if name not in self.lost))

    def publish(self, name, protocol, target, secret=None, ca=None, grant=()):
        for server in SERVERS if secret else ():
            keep_secret(self.secrets_of(server), name, secret)
            if ca:
                keep_secret(self.secrets_of(server), f"{name}.ca", ca)
        self.a1.ok("resource", "create", name, "--pool", "servers", "--protocol", protocol, "--target", target,
                   *(["--credential", f"file:{name}"] if secret else []))
        self.a1.ok("grant", "create", "--team", "staff", "--resource", name, *grant)

    def admin(self):
        """An authority that the drill has not taken down."""
        return next(self.nodes[name] for name in AUTHORITIES if name not in self.lost)

    def invite(self, login, *options):
        """Returns the invite code of a new member of the team that has every grant."""
        code = self.admin().ok("user", "create", login, *options)["code"]
        self.admin().ok("team", "add", "staff", login)
        return code

    def health_of(self, name):
        return self.admin().get(f"/v1/nodes/{self.nodes[name].id}")["health_status"]

    # --- faults ---
    def weaken(self):
        """Breaks what the plan has set up first, and waits until the control plane reports it."""
        for name, weakness in self.plan.weaknesses.items():
            if weakness == "is offline":
                self.take_down(name, "killed")
                wait_until(lambda name=name: self.health_of(name) != "healthy", f"{name} to be reported as offline", 60)
            elif weakness == "lacks a secret":
                os.unlink(os.path.join(self.secrets_of(name), "db"))
                self.wait_failing(name, "db")
            elif weakness == "cannot reach a target":
                self.sh(self.office, "nft 'add table ip f; add chain ip f i { type filter hook input priority 0; }; add rule ip f i "
                        f"ip saddr {OFFICE_ADDRESSES[name]} tcp dport {WIKI_PORT} reject with tcp reset'")
                self.wait_failing(name, "wiki")

    def wait_failing(self, name, resource):
        def failing():
            seen = self.admin().ok("resource", "show", resource)
            expect([node["node_name"] for node in seen["failing_nodes"]] == [name], "the failing nodes", seen)
            return True
        wait_until(failing, f"{name} to be reported as failing for {resource}", 60)

    def link_ends(self, name):
        """The namespace and the device of both ends of each link of the host."""
        space = self.net.space_of(name)
        return [(space, "eth0"), (self.net.router, self.net.wires[name]), *([(space, "lan"), (self.office, name)] if name in SERVERS else [])]

    def cut_off(self, name):
        """The links keep their carrier, so the host and its peers notice only the silence."""
        for space, device in self.link_ends(name):
            self.net.inside(space, "nft", f'table netdev cut_{name} {{ chain from_{device} {{ '
                                          f'type filter hook ingress device "{device}" priority 0; policy drop; }}; }}')

    def reconnect(self, name):
        for space in {space for space, _ in self.link_ends(name)}:
            self.net.inside(space, "nft", f"delete table netdev cut_{name}")

    def take_down(self, name, manner):
        self.lost.add(name)
        node = self.nodes[name]
        {"killed": node.kill9, "frozen": node.freeze, "cut off": lambda: self.cut_off(name)}[manner]()

    def restore(self, name, manner):
        node = self.nodes[name]
        {"killed": lambda: node.start(wait=False), "frozen": node.thaw, "cut off": lambda: self.reconnect(name)}[manner]()

    def wait_healthy(self, name):
        self.nodes[name].wait_ready(60)
        self.lost.discard(name)
        running = [other for other in self.nodes if other not in self.lost]
        self.settle([self.nodes[other] for other in running if other in AUTHORITIES])
        for other in running:
            wait_until(lambda other=other: self.health_of(other) == "healthy", f"{other} to be reported as healthy", 60)
        self.wait_floating_addresses()
