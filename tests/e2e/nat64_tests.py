"""Hosts on IPv6-only networks without a CLAT. TAYGA translates, and dnsmasq serves the records of a DNS64 server."""

import ipaddress
import json
import os
import select
import shutil
import socket

from lib import OK, expect, run_rap, wait_until
from namespace_sockets import ask, listen, serve_udp
from nat_lab import HTTPS, UDP_PORT, WEB, Computer, NatLab, NatPair, offer
from services import spawn, talk

PREFIX, POOL, DNS64, AUTHORITY_NAME = "2001:db8:6464:", "192.0.2.", "2001:db8:5353::1", "authority.example.test"


def synthesized(ipv4):
    """A /48 prefix puts the reserved octet in the middle of the IPv4 address."""
    octets = socket.inet_aton(ipv4)
    return ipaddress.IPv6Address(ipaddress.IPv6Address(f"{PREFIX}:").packed[:6] + octets[:2] + b"\0" + octets[2:] + bytes(5))


class Nat64Lab(NatLab):
    def __init__(self, env):
        super().__init__(env)
        self.on_router, config = ["ip", "netns", "exec", self.net.router], os.path.join(env.folder, "tayga.conf")
        with open(config, "w", encoding="ascii") as f:
            f.write(f"tun-device nat64\nipv4-addr {POOL}1\nprefix {PREFIX}:/48\ndynamic-pool {POOL}0/24\n")
        self.sh(self.net.router, f"""tayga -c {config} --mktun; ip link set nat64 up; ip address add {DNS64} dev lo nodad
            ip route add {POOL}0/24 dev nat64; ip route add {PREFIX}:/48 dev nat64""")
        spawn(env, [*self.on_router, "tayga", "-c", config, "--nodetach"])
        wait_until(lambda: "LOWER_UP" in self.sh(self.net.router, "ip link show nat64"), "the translator")

    def start_dns64(self, synthesize=synthesized):
        names = {"ipv4only.arpa": "192.0.0.170", AUTHORITY_NAME: self.api_ip}
        spawn(self.env, [*self.on_router, "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--user=root", "--no-resolv", "--no-hosts",
                         "--pid-file=", *(f"--host-record={name},{ip},{synthesize(ip)}" for name, ip in names.items())])
        wait_until(lambda: self.sh(self.net.router, "ss -Hlu6 sport = 53"), "the DNS server")

    def use_dns64(self, space):
        folder = f"/etc/netns/{space}"
        os.makedirs(folder)
        self.env.at_end.append(lambda: shutil.rmtree(folder))
        with open(f"{folder}/resolv.conf", "w", encoding="ascii") as f:
            f.write(f"nameserver {DNS64}\n")

    def space(self, name):
        self.use_dns64(space := super().space(name))
        return space

    def move_behind_nat64(self, space):
        """Replaces the host's interface, and returns its new address."""
        n = next(self.numbers)
        self.sh(space, "sysctl -qw net.ipv6.conf.default.accept_dad=0; ip link delete eth0 || true")
        self.sh(self.net.router, f"""ip link add w{n} type veth peer name eth0 netns {space}
            ip address add 2001:db8:{n}::1/64 dev w{n} nodad; ip link set w{n} up""")
        self.sh(space, f"ip address add 2001:db8:{n}::2/64 dev eth0 nodad; ip link set eth0 up; ip route add default via 2001:db8:{n}::1")
        wait_until(lambda: all(self.sh(end, f"ip -6 address show dev {device} scope link -tentative")
                               for end, device in ((space, "eth0"), (self.net.router, f"w{n}"))), "IPv6 to start on the link")
        return f"2001:db8:{n}::2"

    def add_server(self):
        """Returns a host whose only IPv4 network is a container bridge, and its IPv6 address."""
        node, space = self.add("server"), self.net.space_of("server")
        self.use_dns64(space)
        self.sh(space, "ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up")
        return node, self.move_behind_nat64(space)

    def block(self, match):
        """Replaces the filter in front of the authority."""
        self.sh(self.net.space_of("a1"), "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; "
                                         f"flush chain inet f i; add rule inet f i iifname eth0 {match} drop'")

    def unblock(self):
        self.sh(self.net.space_of("a1"), "nft delete table inet f")


def path_check(result):
    return next(check for check in result.json["items"] if check["check"] == "path")


def test_node_and_client_behind_nat64_use_ipv4_literals(env):
    lab = Nat64Lab(env)
    node, address = lab.add_server()
    space, token = lab.net.space_of("server"), lab.token("--auto-approve")[0]

    def rap(*args):
        return run_rap(*node.prefix, node.rap, *args, "--data-dir", node.dir, "-o", "json")

    r = rap("doctor", "--token-file", token)
    expect("no NAT64 prefix" in path_check(r)["text"], "without DNS64, doctor names the cause", r)
    lab.start_dns64()
    lab.block(f"tcp dport {HTTPS}")
    expect((r := rap("join", "--token-file", token, "--name", "server")).rc == OK, "the node joins over UDP", r)
    node.start()
    expect("works through NAT64" in path_check(r := rap("doctor"))["text"], "doctor finds that UDP works", r)
    expect(f"[{address}]:7400" in (shown := json.dumps(lab.a1.ok("node", "show", "server"))), "the node advertises its own address", shown)

    lab.sh(lab.net.router, f"ip address add {WEB} dev lo")
    targets = {"far": (listen(lab.net.router, WEB, 7), POOL), "near": (listen(space, "172.17.0.1", 7), "172.17.")}
    for name, (listener, _) in targets.items():
        offer(lab.a1, name, node, f"{listener.getsockname()[0]}:7")
    lab.move_behind_nat64(laptop := lab.space("laptop"))
    node_ip = lab.a1.get("/v1/fabric/sessions")["items"][0]["address"].partition(":")[0]
    lab.block(f"ip saddr != {node_ip} udp dport 7401")
    client = Computer(env, "laptop", ["ip", "netns", "exec", laptop]).log_in(lab.a1, HTTPS, "ana", *targets, host=lab.api_ip)
    for name, (listener, source) in targets.items():
        stream = client.start("connect", name, "--stdio")
        wait_until(lambda: select.select([listener], [], [], 0)[0] or stream.poll() is not None, "a connection to the target")
        expect(stream.poll() is None, "the client connects", stream.poll() and stream.stderr.read().decode())
        connection, (seen, _) = listener.accept()
        env.at_end.append(connection.close)
        connection.sendall(b"hello\n")
        expect(talk(stream) == b"hello\n" and seen.startswith(source), "only a target without a route is translated", name, seen)
    expect("HTTPS" in (r := client.ok("status")).out, "the fallback works through NAT64", r)
    lab.unblock()
    wait_until(lambda: "HTTPS" not in client.ok("status").out, "the client to return to UDP", 90)


def test_authority_with_a_name_is_known_by_its_ipv4_address_behind_nat64(env):
    lab = Nat64Lab(env)
    lab.start_dns64()
    lab.a1.stop()
    lab.use_dns64(lab.net.space_of("a1"))
    lab.a1.start(args=("--advertise", f"{AUTHORITY_NAME}:7401"))
    wait_until(lambda: AUTHORITY_NAME in json.dumps(lab.a1.ok("authority", "list")), "the new address")
    lab.block(f"tcp dport {HTTPS}")
    node, address = lab.add_server()
    r = run_rap(*node.prefix, node.rap, "join", "--token-file", lab.token("--auto-approve")[0], "--name", "server", "--data-dir", node.dir)
    expect(r.rc == OK and AUTHORITY_NAME in r.err, "the node joins by name", r)
    node.start()
    node.wait_for_log(f"advertise=[{address}]:7400")
    addresses = wait_until(lambda: {s["address"] for s in node.get("/v1/fabric/sessions")["items"]}, "a session")
    expect(addresses == {lab.a1.address}, "no session has a synthesized address that the node could pass on", addresses)


def test_syslog_uses_a_nat64_prefix_unless_it_leads_to_the_host_itself(env):
    lab = Nat64Lab(env)
    lab.start_dns64(lambda ipv4: f"2001:db8:bad::{ipv4}")
    node, _ = lab.add_server()
    space, listeners = lab.net.space_of("server"), {}
    for owner, ipv4 in ((space, "198.51.100.8"), (lab.net.router, "198.51.100.9")):
        lab.sh(owner, f"ip address add 2001:db8:bad::{ipv4} dev lo nodad preferred_lft 0")
        listeners[owner] = listen(owner, f"2001:db8:bad::{ipv4}", 514)
        env.at_end.append(listeners[owner].close)

    def was_reached(owner):
        return select.select([listeners[owner]], [], [], 0)[0]

    r = run_rap(*node.prefix, node.rap, "init", "--cluster", "other", "--name", "server", "--listen", "[::1]:7400", "--data-dir", node.dir)
    expect(r.rc == OK, "the host becomes an authority", r)
    node.start()
    node.ok("feed", "create", "elsewhere", "--url", "syslog+tcp://198.51.100.9:514")
    wait_until(lambda: was_reached(lab.net.router), "the syslog sender to use the prefix")
    node.ok("feed", "create", "here", "--url", "syslog+tcp://198.51.100.8:514")
    wait_until(lambda: was_reached(space) or 'feed=here why="cannot connect' in node.log(), "a connection attempt")
    expect(not was_reached(space), "a local service needs --allow-local")


def test_client_with_a_kill_switch_roams_into_and_out_of_nat64(env):
    lab = Nat64Lab(env)
    lab.start_dns64()
    pair = NatPair(lab, "keep", "keep", tunnels=True).connect()
    space, client = pair.client_space, pair.client
    env.at_end.insert(0, lambda: run_rap(*client.prefix, os.path.join(os.path.dirname(env.rap), "rap-net"), "--release-kill-switch"))
    lab.sh(lab.net.router, f"ip address add {WEB} dev lo")
    serve_udp(env, lab.net.router, WEB, UDP_PORT)
    tunnel = client.start("connect", pair.publish("internet"), "--kill-switch")

    def expect_connections(where):
        wait_until(lambda: ask(space, WEB, UDP_PORT) == pair.office.outside, f"the exit to work {where}", 60)
        pair.echo()

    expect_connections("at home")
    lab.block(f"tcp dport {HTTPS}")
    lab.move_behind_nat64(space)
    expect_connections("behind NAT64")
    expect(ask(space, str(synthesized(WEB)), UDP_PORT) == "refused", "other programs cannot use the translator")
    lab.unblock()
    client.ok("ls")  # a new process finds the prefix, although the exit node answers DNS queries

    lab.block(f"tcp dport {HTTPS}")
    lab.sh(space, "ip link delete eth0")
    pair.home.plug(space, 3)
    expect_connections("at home again")

    lab.unblock()
    tunnel.kill()
    wait_until(lambda: "rap0" not in lab.sh(space, "ip link"), "the tunnel to close")
    lab.move_behind_nat64(space)
    client.ok("ls")  # the kill switch alone lets the lookup pass
