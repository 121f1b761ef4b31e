"""The leak test of `rap connect --kill-switch`: programs on n1 keep sending, and a capture on its uplink sees none of it."""

import contextlib
import ipaddress
import json
import os
import shutil
import signal
import socket
import struct
import subprocess

from exit_routing_tests import TRANSLATED, WEB, WEB6, add_ipv6
from lib import clean_env, expect, run_rap, wait_until
from namespace_sockets import TCP, UDP, ask, connect, family_of, listen, on_readable, repeat, serve_udp, socket_in
from netns import ip
from network_tests import Site, internet

AUTHORITY, AUTHORITY_NAME, EXIT = "192.0.2.10", "authority-1.cluster.example.test", "203.0.113.5"
FALLBACK_PORTS = (443, 7443)
ETH_P_ALL, ETH_P_IP, ETH_P_IPV6 = 3, 0x0800, 0x86dd
OUTAGE_S = 8
PROBES_PER_S = 10


def question(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def dns_answer(query, _):
    """Knows only the IPv4 address of the authority."""
    end = query.index(b"\0", 12) + 5
    known = query[12:end] == question(AUTHORITY_NAME) + b"\0\1\0\1"
    record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(AUTHORITY)
    return query[:2] + struct.pack("!5H", 0x8180, 1, known, 0, 0) + query[12:end] + (record if known else b"")


class Uplink:
    """Sends probes from n1, and records every packet from n1 that is not RAP's own, local or link maintenance."""

    def __init__(self, env, c):
        self.leaks, self.own_queries, self.rounds, self.markers = set(), 0, 0, set()
        self.space, self.router = c.net.space_of("n1"), c.net.addresses["n1"].rpartition(".")[0] + ".1"
        self.capture = socket_in(c.net.router, socket.AF_PACKET, socket.SOCK_DGRAM)
        self.capture.bind((c.net.wires["n1"], ETH_P_ALL))
        on_readable(env, self.capture, self.record)
        self.targets = [(address, 7001) for address in (WEB, WEB6, *TRANSLATED)] + [(self.router, 53), ("fd00:1::1", 53)]
        self.unconnected = {family: socket_in(self.space, family, UDP | socket.SOCK_NONBLOCK)
                            for family in (socket.AF_INET, socket.AF_INET6)}
        repeat(env, self.probe)

    def probe(self, done):
        query = struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + question(f"{AUTHORITY_NAME}.private") + b"\0\1\0\1"
        for target in self.targets:
            with contextlib.suppress(OSError):
                self.unconnected[family_of(target[0])].sendto(query, target)
            with socket_in(self.space, family_of(target[0]), TCP | socket.SOCK_NONBLOCK) as s:
                s.connect_ex(target)
        self.rounds += 1
        done.wait(1 / PROBES_PER_S)

    def record(self):
        packet, (_, ethertype, direction, *_) = self.capture.recvfrom(2048)
        if direction == socket.PACKET_OUTGOING or ethertype not in (ETH_P_IP, ETH_P_IPV6):
            return
        protocol, to, rest = ((packet[9], packet[16:20], packet[(packet[0] & 15) * 4:]) if ethertype == ETH_P_IP
                              else (packet[6], packet[24:40], packet[40:]))
        to = ipaddress.ip_address(to)
        port = int.from_bytes(rest[2:4], "big") if protocol in (socket.IPPROTO_TCP, socket.IPPROTO_UDP) else None
        if port == 53:
            own = protocol == socket.IPPROTO_UDP and rest[20:].startswith(question(AUTHORITY_NAME))
            self.own_queries += own
        elif port == 9:
            own = str(to) == self.router
            self.markers.add(rest[8:])
        else:
            own = (str(to) == AUTHORITY and (protocol == socket.IPPROTO_UDP or port in FALLBACK_PORTS) or to.is_multicast or to.is_link_local
                   or (to.version == 4 and to in ipaddress.ip_network("10.77.0.0/16"))
                   or (protocol == socket.IPPROTO_ICMPV6 and rest[0] in (135, 136)))
        if not own:
            self.leaks.add((str(to), port, protocol))

    def wait_rounds(self, count):
        end = self.rounds + count
        wait_until(lambda: self.rounds > end, "the probes to be sent", 120)

    def take_leaks(self):
        """Returns the leaks since the last call, including those of at least one complete round of probes."""
        self.wait_rounds(1)
        marker = os.urandom(8)
        wait_until(lambda: self.unconnected[socket.AF_INET].sendto(marker, (self.router, 9)) and marker in self.markers,
                   "the capture to catch up")
        leaks, self.leaks = self.leaks, set()
        return leaks

    def expect_no_leak(self, when):
        expect(not (leaks := self.take_leaks()), f"nothing leaks {when}", leaks)

    def expect_all_probes(self, when):
        probes = {(*target, protocol) for target in self.targets for protocol in (socket.IPPROTO_TCP, socket.IPPROTO_UDP)}
        wait_until(lambda: probes <= self.take_leaks(), f"the capture to see every probe {when}")


def cluster_with_exit(env):
    """The authority has a public address, which the other nodes find through the DNS server of their router."""
    c = Site(env)
    for name in ("a1", "n1", "n5"):
        folder = f"/etc/netns/{c.net.space_of(name)}"
        os.makedirs(folder)
        env.at_end.append(lambda folder=folder: shutil.rmtree(folder))
        with open(f"{folder}/resolv.conf", "w", encoding="ascii") as f:
            f.write("nameserver 10.77.0.53\n")
    ip("-n", c.net.router, "address", "add", "10.77.0.53", "dev", "lo")
    serve_udp(env, c.net.router, "10.77.0.53", 53, dns_answer)
    a1 = c.add("a1")
    ip("-n", c.net.space_of("a1"), "address", "add", AUTHORITY, "dev", "eth0")
    ip("-n", c.net.router, "route", "add", AUTHORITY, "via", c.net.addresses["a1"])
    init = [*a1.prefix, env.rap, "init", "--cluster", "demo", "--listen", f"{AUTHORITY}:7400", "--advertise", f"{AUTHORITY_NAME}:7400",
            "--name", "a1", "--data-dir", a1.dir]
    subprocess.run(init, check=True, capture_output=True, env=clean_env())
    a1.start()
    for name in ("n1", "n5"):
        c.enroll(name)
    exit_host = c.net.space_of("n5")
    ip("-n", exit_host, "route", "add", AUTHORITY, "via", ip("-n", exit_host, "route", "show", "default").split()[2])
    internet(c)
    add_ipv6(c.net, "n1")
    for role in ("vpn-exit", "vpn-connector"):
        a1.ok("node", "role", "add", "n5", role, "--yes")
    for name, network in (("out", "internet"), ("office", "10.20.0.0/16")):
        a1.ok("subnet", "create", name, "--network", network, "--node", "n5")
        a1.ok("grant", "create", "--node", "n1", "--resource", name)
    wait_until(lambda: c.n5.status()["networks_led"] == 2, "n5 to be the active gateway")
    env.at_end.insert(0, lambda: run_rap("ip", *c.n1.prefix[1:], os.path.join(os.path.dirname(env.rap), "rap-net"), "--release-kill-switch"))
    return c


def test_kill_switch_lets_nothing_leak_until_disconnect(env):
    c = cluster_with_exit(env)
    space, uplink = c.net.space_of("n1"), Uplink(env, c)
    before = c.looks("n1")

    def command(*args):
        return [*c.n1.prefix, env.rap, *args, "--data-dir", c.n1.dir]

    def rap(*args):
        return subprocess.run(command(*args), capture_output=True, text=True, check=False, timeout=60, env=clean_env() | c.n1.environment)

    def start():
        p = subprocess.Popen(command("connect", "out", "--kill-switch"), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                             preexec_fn=env.child_setup, env=clean_env() | c.n1.environment)
        env.helpers.append(p)
        expect("the kill switch is engaged" in (line := p.stderr.readline()), "the first message", line)
        return p

    def expect_tunnel(when):
        wait_until(lambda: ask(space, WEB, 7001) == EXIT, f"traffic to use the exit {when}", 90)
        uplink.expect_no_leak(when)

    def expect_blocked(when):
        wait_until(lambda: ask(space, WEB, 7001) == "refused", f"traffic to be refused {when}")
        uplink.expect_no_leak(when)

    def signal_helpers(number):
        with open(f"/proc/{c.n1.helper.pid}/task/{c.n1.helper.pid}/children", encoding="ascii") as f:
            helpers = f.read().split()
        expect(helpers, "rap-net runs")
        for pid in helpers:
            os.kill(int(pid), number)

    for name, rc in (("office", 2), ("typo", 4)):
        r = rap("connect", name, "--kill-switch")
        expect(r.returncode == rc and "released the kill switch" in r.stderr and c.looks("n1") == before, "a refusal leaves nothing", r)
    uplink.expect_all_probes("before the kill switch")
    c.net.cut(c.n1, c.n5)  # the relay carries the tunnel, so the first attempts take a while
    client = start()
    uplink.take_leaks()
    expect_tunnel("while connecting")
    for args in (("status",), ("kept",)):
        expect("engaged for out by user root" in (out := rap(*args).stdout) and "`rap disconnect out`" in out, "the state is shown", out)

    ip("-n", c.net.space_of("n5"), "link", "set", "wan", "mtu", "1400")
    with listen(f"{c.net.tag}-web", WEB, 443) as web, connect(space, WEB, 443) as session, web.accept()[0] as server:
        expect((mss := server.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)) <= 1360, "the exit clamps the MSS", mss)
        ip("-n", c.net.router, "rule", "add", "priority", "1", "from", c.net.addresses["n1"], "blackhole")
        uplink.wait_rounds(OUTAGE_S * PROBES_PER_S)
        expect_blocked("during an outage")
        session.send(b"x")
        ip("-n", c.net.router, "rule", "delete", "priority", "1")
        expect_tunnel("after an outage")
        server.settimeout(60)
        expect(server.recv(1) == b"x", "a connection through the tunnel survives the outage")

    routes = [f"default via {uplink.router}", "default via 2001:db8:1::1"]
    addresses = ("2001:db8:1::2/64", "fd00:1::2/64")
    client.send_signal(signal.SIGSTOP)
    c.n1.freeze()
    signal_helpers(signal.SIGSTOP)
    ip("-n", space, "link", "set", "eth0", "down")
    uplink.wait_rounds(5 * PROBES_PER_S)
    ip("-n", space, "link", "set", "eth0", "up")
    for address in addresses:
        ip("-n", space, "address", "add", address, "dev", "eth0", "nodad")
    for route in routes:
        ip("-n", space, "route", "add", *route.split())
    signal_helpers(signal.SIGCONT)
    expect_blocked("after a resume, before the client runs")
    c.n1.thaw()
    client.send_signal(signal.SIGCONT)
    expect_tunnel("after a suspend")

    def nft(command):
        return ip("netns", "exec", space, "nft", command)
    nft("add table ip seen; add chain ip seen out { type filter hook postrouting priority 0; }; "
        f"add rule ip seen out oifname rap0 ip daddr {AUTHORITY} meta l4proto udp counter")
    expect("mtu" in rap("doctor", "--wide").stdout, "`rap doctor` probes the authority")
    expect("packets 0 " in (seen := nft("list table ip seen")), "its probes measure the uplink and not the tunnel", seen)
    nft("delete table ip seen")

    injected = [f"0.0.0.0/1 via {uplink.router}", f"128.0.0.0/1 via {uplink.router}", f"{WEB} via {uplink.router}",
                "::/1 via 2001:db8:1::1", "fd00:64::/96 via fd00:1::1"]
    for route in injected:
        ip("-n", space, "route", "add", *route.split())
    expect_tunnel("with injected routes")

    signal_helpers(signal.SIGKILL)
    expect("until you run `rap disconnect out`" in (said := client.stderr.read()), "the client says how to release the switch", said)
    expect_blocked("after rap-net was killed")
    c.n1.stop()
    queries = uplink.own_queries
    c.n1.start()
    client = start()
    expect_tunnel("after the node has restarted")
    expect(uplink.own_queries > queries, "the node has resolved the authority's name")

    c.a1.ok("node", "role", "remove", "n5", "vpn-exit", "--yes")
    expect_blocked("while the exit is blocked")
    found = {check["code"] for check in json.loads(rap("doctor", "-o", "json").stdout)["items"]}
    expect("kill_switch_blocking" in found and not found & {"udp_blocked", "tunnel_bypassed"}, "`rap doctor` names the kill switch", found)
    client.kill()
    client.wait()
    wait_until(lambda: "rap0" not in ip("-n", space, "link"), "the tunnel to close")
    expect_blocked("after the client was killed")

    r = rap("disconnect", "out")
    expect(r.returncode == 0 and "Released the kill switch" in r.stdout, "the kill switch is released", r)
    uplink.expect_all_probes("after `rap disconnect`")
    for route in injected:
        ip("-n", space, "route", "delete", *route.split())
    wait_until(lambda: sorted(c.looks("n1").splitlines()) == sorted(before.splitlines()), "n1 to be as before")
    expect("kill switch" not in rap("status").stdout, "the status no longer shows a kill switch")
