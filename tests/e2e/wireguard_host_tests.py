"""A WireGuard gateway that is also the subnet's router: its host's addresses, its firewall, `rap doctor`, and the audit log."""

import os
import re
import signal
import socket
import struct
import types

from doctor_tests import doctor
from lib import expect, items, wait_until
from namespace_sockets import UDP, connect, on_readable, socket_in
from netns import ip
from network_dns_tests import OFFICE, Server
from network_tests import FAR, Site
from wireguard_gateway_tests import API_PORT, DB, OTHER, Cluster, Device, command_of, expect_echo, serve_echo

OWN, SECOND = "10.20.0.15", "10.20.7.7"
IP_MTU_DISCOVER, IP_PMTUDISC_DO, ETH_P_IP, MORE_FRAGMENTS = 10, 2, 0x800, 0x20
MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/access/wireguard.md")


class Office(Site):
    """n5 is the gateway, routes the subnet office, and serves db1. n1 has the RAP client's tunnel."""

    def __init__(self, env):
        super().__init__(env, "--api", f"0.0.0.0:{API_PORT}")
        self.init()
        for name in ("n1", "n5"):
            self.enroll(name)
        self.password = os.path.join(env.folder, "password")
        with open(self.password, "w", encoding="utf-8") as f:
            f.write("a long enough password")
        self.gateway = self.net.space_of("n5")
        Server(env, self.lan, FAR, OFFICE)
        for space, port in ((self.lan, DB), (self.gateway, DB), (self.gateway, OTHER)):
            serve_echo(env, space, "0.0.0.0", port)
        for role in ("vpn-connector", "wireguard-gateway"):
            self.a1.ok("node", "role", "add", "n5", role, "--yes")
        self.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5", "--dns", FAR, "--domain", "corp.example")
        self.a1.ok("resource", "create", "db1", "--node", "n5", "--protocol", "tcp", "--target", f"127.0.0.1:{DB}")
        self.n5.stop()
        self.sh(f"sysctl -qw net.ipv4.conf.all.rp_filter=1; ip address add {SECOND}/32 dev lo")
        self.n5.run_args = ["--wireguard", f"{self.net.addresses['n5']}:51820", "--wireguard-dns", FAR]
        self.n5.start()
        env.at_end.insert(0, lambda: Cluster.signal_helpers(self, signal.SIGKILL))
        wait_until(lambda: self.n5.status()["wireguard_gateway"]["running"], "the gateway to run")
        self.wait_led_by("n5")

    def sh(self, script):
        return ip("netns", "exec", self.gateway, "sh", "-ec", script)

    def problems(self):
        return [check for check in doctor(self.n5)[1] if check["result"] == "fail" or check["code"] in ("wireguard_not_tested", "network_overlap")]


class Client:
    """Programs on a host that has run `rap connect`."""
    open, tries = Device.open, Device.tries

    def __init__(self, space):
        self.space = space


def configure(device, settings):
    pid = next(pid for pid in ip("netns", "pids", device.space).split() if command_of(pid)[0] == "wireguard-go")
    ip("netns", "exec", device.space, "nsenter", "-m", "-t", pid, "sh", "-c", f"wg set wg0 {settings}")


def serve_large_datagrams(env, space, address):
    """Linux gives the id 0 to a packet with DF from an unconnected socket."""
    s = socket_in(space, socket.AF_INET, UDP)
    s.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO)
    s.bind((address, DB))
    on_readable(env, s, lambda: (lambda data, client: s.sendto(data * 1400, client))(*s.recvfrom(1)))


def check_own_addresses(c, ana, bob):
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office", "--to", f"10.20.0.0/16:{DB},53")
    c.connect()
    client = Client(c.net.space_of("n1"))
    for address in (OWN, SECOND):
        wait_until(lambda address=address: client.tries(address, DB) == "open", f"the client to reach {address}")
        with ana.open(address, DB) as s:
            expect_echo(s, "a transfer with the gateway's host", 60000)
        expect((seen := (ana.tries(address, OTHER), client.tries(address, OTHER))) == ("reset", "reset"), "a port outside the grant's rules", address, seen)
    ip("-n", bob.space, "route", "add", "default", "dev", "wg0", "table", "9")
    ip("-n", bob.space, "rule", "add", "ipproto", "tcp", "dport", str(DB), "table", "9")
    configure(bob, "peer $(wg show wg0 peers) allowed-ips 0.0.0.0/0")
    for address in (OWN, SECOND, c.net.addresses["n5"]):
        expect((seen := bob.tries(address, DB)) == "reset", "the gateway's host without a grant", address, seen)
    # An administrator may save the ruleset, and load it at boot.
    saved = os.path.join(c.env.folder, "saved.nft")
    c.sh(f"(nft list table inet rap_gateway; nft list table inet rap_gateway_guard) >{saved}; unshare --net nft -f {saved}")


def check_fragment_ids(c, ana):
    for space, address in ((c.lan, FAR), (c.gateway, OWN)):
        serve_large_datagrams(c.env, space, address)
        with socket_in(ana.space, socket.AF_PACKET, socket.SOCK_DGRAM) as capture, connect(ana.space, address, DB, UDP) as s:
            capture.bind(("wg0", ETH_P_IP))
            capture.settimeout(5)
            ids = []
            for i in range(4):
                s.send(bytes([i]))
                expect(s.recv(2000) == bytes([i]) * 1400, "a datagram that exceeds WireGuard's MTU", address)
                while not (packet := capture.recv(2000))[6] & MORE_FRAGMENTS:
                    pass
                ids.append(struct.unpack_from("!H", packet, 4)[0])
            expect(len(set(ids)) == len(ids), "each fragmented datagram has its own id", ids)


def check_audited_addresses(c, ana):
    def events(kind):
        return [e for e in items(c.a1.cli("audit", "list", "--event-type", kind)) if e["user"] == "ana"]

    def sessions():
        return sorted((s["resource_name"], s["source_address"]) for s in items(c.a1.cli("session", "list", "--all")) if s["login"] == "ana")
    first = c.net.addresses["ana"]
    held = ana.open("db1.rap", DB)
    wait_until(lambda: {name for name, _ in sessions()} == {"db1", "office"}, "the sessions to be listed")
    expect({address for _, address in sessions()} == {first}, "the sessions have the device's address", sessions())
    for kind in ("lease_issued", "access_opened"):
        expect({(e["source_address"], e["details"]["via"]) for e in events(kind)} == {(first, "wireguard")}, kind, events(kind))
    wait_until(lambda: first in (ana.laptop.ok("device", "wireguard", "list")["items"][0]["last_endpoint"] or ""), "the first endpoint to be reported")
    second = c.net.renumber(types.SimpleNamespace(name="ana"))
    configure(ana, "listen-port 40000")  # The apps also open a new socket on a new network.
    expect_echo(held, "a connection continues while the device roams")
    wait_until(lambda: ana.tries("db1.rap", DB) == "open" and ("db1", second) in sessions(), "a session from the new address")
    expect(("db1", first) in sessions(), "the earlier session keeps its address", sessions())
    expect_echo(held, "the earlier session stays open")
    return lambda: wait_until(lambda: [(e["details"]["previous_address"], e["source_address"]) for e in events("device_address_changed")] ==
                              [(first, second)], "the audit log to record the move")


def chain(hook, rules, family="inet", kind="filter", more="priority 0"):
    return f"nft 'table {family} site {{ chain {hook}_rules {{ type {kind} hook {hook} {more}; {rules}; }}; }}'"


TAILSCALE = ("iptables -N ts-input; iptables -A INPUT -j ts-input; "
             "iptables -A ts-input -s 100.64.0.0/10 ! -i tailscale0 -j DROP")
NO_RULES = "nft delete table inet site"
# The fault, its removal, the code, and patterns for the cause and the advice. The advice's command must repair a firewall.
FAULTS = (
    (chain("forward", 'policy drop; iifname "rap0" accept; oifname "rap0" accept'), NO_RULES, "wireguard_firewall", "DNS server.*chain forward_rules of table inet site.*policy drop", "nft insert"),
    (chain("input", 'iifname "rapgwtun" reject'), NO_RULES, "wireguard_firewall", "the service at.*input_rules.*reject", "nft insert"),
    (chain("output", 'oifname "rapgwtun" drop'), NO_RULES, "wireguard_firewall", "DNS servers of subnets.*output_rules", "oifname"),
    (chain("prerouting", "fib saddr . iif oif missing drop"), NO_RULES, "wireguard_firewall", "prerouting_rules.*fib saddr", "nft insert"),
    (chain("postrouting", "ip saddr 10.20.0.0/16 ip daddr 100.96.0.0/16 drop", "ip"), "nft delete table ip site", "wireguard_firewall",
     "the subnet with.*table ip site", "oifname"),
    (chain("ingress", "policy drop", "netdev", more="device rapgw priority 0"), "nft delete table netdev site", "wireguard_firewall",
     "table netdev site", "nft insert"),
    (chain("input", 'iifname "eth0" udp dport 51820 drop'), NO_RULES, "port_blocked", "UDP port 51820", "udp dport 51820 accept"),
    (TAILSCALE, "iptables -F; iptables -X", "wireguard_firewall", "Tailscale's chain ts-input.*100.64.0.0/10", "`wireguard-devices`"),
    ("iptables-legacy -P FORWARD DROP; iptables-legacy -A FORWARD -i rap0 -j ACCEPT; iptables-legacy -A FORWARD -o rap0 -j ACCEPT",
     "iptables-legacy -P FORWARD ACCEPT; iptables-legacy -F", "wireguard_firewall",
     "chain FORWARD of table iptables-legacy filter", "iptables-legacy -t filter -I FORWARD"),
    ("ip route add 100.96.0.0/28 dev lan table 52; ip rule add priority 5270 table 52", "ip route flush table 52; ip rule delete priority 5270",
     "network_overlap", "100.96.0.0/28.*dev lan table 52", "`wireguard-devices`"),
    ("ip route add 100.97.0.0/16 dev lan table 52; ip rule add priority 5270 table 52", "ip route flush table 52; ip rule delete priority 5270; "
     "ip rule delete priority 2", "wireguard_misrouted", "the service at.*dev lan table 52", "ip rule add"),
)


def works(device):
    address = device.lookup("db1.rap")
    return address is not None and device.tries(address, DB, 1) == device.tries(FAR, DB, 1) == device.tries(OWN, DB, 1) == "open" and \
        device.lookup("wiki.corp.example") == OFFICE


def expect_problem(c, code, cause, advice):
    problems = c.problems()
    expect(len(problems) == 1 and problems[0]["result"] == "fail" and problems[0]["code"] == code and re.search(cause, problems[0]["text"]) and
           advice in problems[0]["next"], f"rap doctor fails with {code}, and names {cause}", problems)
    return problems[0]["next"]


def check_doctor(c, ana):
    expect(not (problems := c.problems()), "rap doctor passes on a working gateway", problems)
    for fault, removal, *expected in FAULTS:
        c.sh(fault)
        command = re.search("`sudo ([^`]*)`", expect_problem(c, *expected))
        if command:
            c.sh(command[1])
            wait_until(lambda: works(ana), f"the device to work after `{command[1]}`")
        c.sh(removal)
    expect("rap_doctor" not in c.sh("nft list tables"), "rap doctor removes its rules")

    Cluster.signal_helpers(c, signal.SIGSTOP)
    c.sh("sysctl -qw net.ipv4.conf.rapgwtun.rp_filter=1 net.ipv4.conf.rapgwtun.accept_local=0")
    try:
        expect_problem(c, "wireguard_sysctl", "rapgwtun.rp_filter is not 2", "sysctl")
    finally:
        Cluster.signal_helpers(c, signal.SIGCONT)
    c.sh("sysctl -qw net.ipv4.conf.rapgw.forwarding=0")
    wait_until(lambda: works(ana), "rap-net to restore the interfaces' settings")


def check_manual(c, ana):
    """The other rules are those of any node and of a subnet router."""
    with open(MANUAL, encoding="utf-8") as f:
        commands = re.findall("^sudo (nft insert rule .*)$", f.read(), re.MULTILINE)
    c.sh("""nft 'table inet filter {
        chain input { type filter hook input priority 0; policy drop; iifname { "lo", "rap0" } accept; ct state established accept; udp dport != 51820 iifname "eth0" accept; }
        chain forward { type filter hook forward priority 0; policy drop; iifname "rap0" accept; oifname "rap0" accept; }
        chain output { type filter hook output priority 0; policy drop; oifname != "rapgw*" accept; }; }'""")
    c.sh("\n".join(commands))
    wait_until(lambda: works(ana), "the device to work with the manual's rules")
    expect(not (problems := c.problems()), "rap doctor passes with the manual's rules", problems)


def test_wireguard_gateway_serves_its_own_host_and_doctor_names_what_drops_its_packets(env):
    c = Office(env)
    ana = Device(c, "ana", "db1", f"office --to 10.20.0.0/16:{DB},53").wait_active()
    bob = Device(c, "bob", "db1").wait_active()
    check_own_addresses(c, ana, bob)
    check_fragment_ids(c, ana)
    wait_for_move = check_audited_addresses(c, ana)
    check_doctor(c, ana)
    check_manual(c, ana)
    wait_for_move()
