"""rap-net on an IPv6 router: forwarding, NAT66, the firewall, and what it leaves behind. The test takes the node's place."""

import os
import select
import signal
import socket
import struct
import subprocess
import sys

from lib import expect, wait_until
from net_helper_tests import Host
from netns import ip

CLIENT = "fd72:6170:7670:6e00::c612:9"
SUBNET, INTERNET = "fd00:1::/64", "2000::/3"
OFFICE_HOST, NEIGHBOUR, SITE = "fd00:1::9", "2001:db8:2::9", "2001:db8:ffff::9"
ECHO_REPLY, PROHIBITED, TOO_BIG = (129, 0), (1, 1), (2, 0)
CONF = "/proc/sys/net/ipv6/conf"
OLD_KERNEL = f"mount --bind /dev/null {CONF}/all/force_forwarding"  # before Linux 6.17, the setting does not exist
READ_ONLY = f"mount --bind {CONF} {CONF} && mount -o remount,bind,ro {CONF}"
ADVERTISE = """
import socket, struct, sys
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
s.sendto(struct.pack(">BBHBBHII", 134, 0, 0, 64, 0, int(sys.argv[1]), 0, 0), ("ff02::1", 0, 0, socket.if_nametoindex("nic")))
"""


def icmp_packet(source, destination, body):
    """Fills in the checksum."""
    addresses = socket.inet_pton(socket.AF_INET6, source) + socket.inet_pton(socket.AF_INET6, destination)
    total = sum(struct.unpack(f">{16 + len(body) // 2}H", addresses + body)) + len(body) + socket.IPPROTO_ICMPV6
    body = body[:2] + struct.pack(">H", 0xffff - total % 0xffff) + body[4:]
    return bytes(10) + struct.pack(">IHBB", 6 << 28, len(body), socket.IPPROTO_ICMPV6, 255) + addresses + body


class Router(Host):
    """The host has a link to an office, and one to an upstream router that also holds the address of a web site."""

    def __init__(self, env, preparation="true"):
        super().__init__(env)
        self.listed, self.tunnels, self.reports = os.path.join(env.folder, "networks"), [], {}
        env.at_end.append(lambda: [os.close(fd) for fd in self.tunnels])
        self.office, self.upstream = self.link("office", "fd00:1::"), self.link("upstream", "2001:db8:2::")
        ip("-n", self.upstream, "address", "add", f"{SITE}/128", "dev", "lo")
        setup = f'mount -t tmpfs none /etc && mkdir /etc/rap && ln -s "$0" /etc/rap/networks && {preparation} && exec "$@"'
        self.helper = [*self.prefix, "unshare", "--mount", "sh", "-c", setup, self.listed, self.program]
        self.path += "6"
        self.listener = subprocess.Popen([*self.helper, "--listen", self.path], preexec_fn=env.child_setup)
        env.helpers.append(self.listener)
        wait_until(self.is_listening, "rap-net to listen")
        self.node = None

    def link(self, name, prefix):
        far = self.net.space_of(name)
        self.net.space(far)
        ip("-n", far, "link", "add", "nic", "type", "veth", "peer", "name", name, "netns", self.space)
        for space, device, host in ((far, "nic", 9), (self.space, name, 15)):
            ip("-n", space, "link", "set", device, "addrgenmode", "none", "up")
            for address in (f"{prefix}{host}", f"fe80::{host}"):
                ip("-n", space, "address", "add", f"{address}/64", "dev", device, "nodad")
        return far

    def run(self, script):
        return ip("netns", "exec", self.space, "sh", "-c", script)

    def settings(self):
        return self.run(f"grep . {CONF}/*/*forwarding {CONF}/*/accept_ra | grep -v /rap")

    def advertise(self, lifetime_s):
        self.net.inside(self.upstream, sys.executable, "-c", ADVERTISE, str(lifetime_s))
        return ("default" in ip("-n", self.space, "-6", "route")) == (lifetime_s > 0)

    def lead(self, *prefixes):
        self.node, _ = self.ask("lead", kept=self.tunnels)
        self.reports = {}
        for prefix in prefixes:
            self.node.send(f"ipv6 add {prefix}".encode())

    def wait_report(self, prefix, start):
        while not self.reports.get(prefix, "").startswith(start):
            expect(select.select([self.node], [], [], 30)[0], f"a report '{start}' about {prefix}", self.reports)
            _, about, report = self.node.recv(500).decode().split(" ", 2)
            self.reports[about] = report

    def hold(self, prefix, ms=10000):
        self.node.send(f"ipv6 hold {ms} {prefix}".encode())

    def ping(self, destination, source=CLIENT, size=64):
        """Returns the type and code of the answer that enters the tunnel, or None."""
        request = icmp_packet(source, destination, struct.pack(">BBH", 128, 0, 0) + os.urandom(4) + bytes(size - 48))
        os.write(self.tunnels[-1], request)
        while select.select([self.tunnels[-1]], [], [], 0.3)[0]:
            answer = os.read(self.tunnels[-1], 65536)
            if request[54:58] in answer:
                return answer[50], answer[51]
        return None

    def reaches(self, prefix, destination):
        self.hold(prefix)
        return self.ping(destination) == ECHO_REPLY

    def forwards_between_links(self):
        """Counts at the receiver, so that no route back is needed."""
        self.net.inside(self.upstream, "nft", "add table ip6 seen; delete table ip6 seen; add table ip6 seen; add chain ip6 seen in "
                        f"{{ type filter hook input priority 0; }}; add rule ip6 seen in ip6 saddr {OFFICE_HOST} counter")
        ip("-n", self.office, "route", "replace", "default", "via", "fd00:1::15")
        subprocess.run(["ip", "netns", "exec", self.office, "ping", "-c", "2", "-i", "0.1", "-W", "0.2", NEIGHBOUR],
                       capture_output=True, check=False)
        return "packets 0 " not in ip("netns", "exec", self.upstream, "nft", "list", "table", "ip6", "seen")

    def close(self):
        self.node.shutdown(socket.SHUT_WR)
        while self.node.recv(500):
            pass
        os.close(self.tunnels.pop())


def check_host_stays_a_host(r):
    wait_until(lambda: r.advertise(600), "the advertised default route")
    before = r.settings()
    r.lead(SUBNET, INTERNET)
    r.wait_report(INTERNET, "on")
    wait_until(lambda: r.reaches(SUBNET, OFFICE_HOST), "a host without a route to the client to answer")
    wait_until(lambda: r.reaches(INTERNET, SITE), "the advertised route to lead to the site")
    expect(not r.forwards_between_links(), "the host forwards between its own links")

    wait_until(lambda: r.advertise(0), "the host to accept the withdrawal of its default route")
    r.wait_report(INTERNET, "unavailable this host has no IPv6 default route")
    wait_until(lambda: r.advertise(600), "the host to accept a new default route")
    r.wait_report(INTERNET, "on")

    r.run("sysctl -qw net.ipv6.conf.all.forwarding=0; ip route del fd72:6170:7670:6e00::/64")
    wait_until(lambda: r.reaches(SUBNET, OFFICE_HOST), "forwarding and the tunnel's route to be restored")
    r.close()
    expect(r.settings() == before and "default" in ip("-n", r.space, "-6", "route"), "the settings are restored", r.settings())

    r.lead(SUBNET)
    r.wait_report(SUBNET, "on")
    with open(f"/proc/{r.listener.pid}/task/{r.listener.pid}/children", encoding="ascii") as f:
        os.kill(int(f.read().split()[-1]), signal.SIGKILL)
    r.close()
    expect(r.settings() != before, "a killed rap-net leaves forwarding on")
    wait_until(lambda: subprocess.run([*r.helper, "--tidy"], check=True) and r.settings() == before, "--tidy to restore the settings")

    r.lead(SUBNET)
    r.wait_report(SUBNET, "on")
    r.run("sysctl -qw net.ipv6.conf.all.forwarding=1")
    wait_until(r.forwards_between_links, "the administrator's own forwarding to work")
    r.close()
    expect(r.forwards_between_links(), "rap-net has turned off the administrator's forwarding")


def test_ipv6_router_stays_a_host_on_its_links(env):
    check_host_stays_a_host(Router(env))


def test_ipv6_router_stays_a_host_with_only_global_forwarding(env):
    check_host_stays_a_host(Router(env, OLD_KERNEL if os.path.exists(f"{CONF}/all/force_forwarding") else "true"))


def test_ipv6_tunnel_forwards_only_what_is_held_and_allowed(env):
    r = Router(env)
    r.run(f"ip route add default via {NEIGHBOUR}; ip address add 2001:db8:7::1/128 dev lo; ip link set office mtu 1300;"
          "nft 'add table ip6 filter; add chain ip6 filter FORWARD { type filter hook forward priority 0; policy drop; }'")
    r.lead(SUBNET)
    r.wait_report(SUBNET, "on")
    expect(r.ping(OFFICE_HOST) is None, "a standby forwards")
    wait_until(lambda: r.reaches(SUBNET, OFFICE_HOST), "the subnet to be reached despite the drop policy of ip6tables")
    expect(r.ping(OFFICE_HOST, size=1400) == TOO_BIG, "the first packet of a flow gets the path's MTU")
    expect(r.ping(SITE) is None and r.ping(OFFICE_HOST, source="fd00:9::1") is None, "other addresses are forwarded")
    ip("-n", r.office, "route", "add", CLIENT, "via", "fd00:1::15")
    subprocess.run(["ip", "netns", "exec", r.office, "ping", "-c", "1", "-W", "0.2", CLIENT], capture_output=True, check=False)
    while select.select([r.tunnels[0]], [], [], 0)[0]:
        expect(os.read(r.tunnels[0], 65536)[50] != 128, "a host of the subnet opens a connection to a client")
    r.hold(SUBNET, 100)
    wait_until(lambda: r.ping(OFFICE_HOST) is None, "forwarding to stop when the hold expires")

    r.node.send(f"ipv6 add {INTERNET}".encode())
    r.wait_report(INTERNET, "on")
    wait_until(lambda: r.reaches(INTERNET, SITE), "the site to be reached")
    for local in (NEIGHBOUR, "2001:db8:2::15", "2001:db8:7::1"):
        expect(r.ping(local) == PROHIBITED, "the exit node refuses its own addresses and links", local)
    r.run("ip address add 203.0.113.15/24 dev upstream")
    wait_until(lambda: r.reaches(INTERNET, NEIGHBOUR), "a link with public IPv4 addresses to count as the internet")
    expect(r.ping("2001:db8:2::15") == PROHIBITED, "the exit node's own address is reached")

    with open(r.listed, "w", encoding="ascii") as f:
        f.write(f"0.0.0.0/0\n{SUBNET}\n")
    r.wait_report(INTERNET, "unavailable this IPv6 prefix is not allowed on this host: root must add ::/0")
    expect(r.reaches(SUBNET, OFFICE_HOST) and r.ping(SITE) is None, "only the listed prefix is reached")
    ip("-n", r.space, "link", "set", "office", "down")
    r.wait_report(SUBNET, "unavailable interface office, which connects this host to the IPv6 prefix, is down")
    for request in ("ipv6 add ::/0", "ipv6 add fd00:1::1/64", f"ipv6 hold 10001 {SUBNET}", f"ipv6 add 1 {SUBNET}", "ipv6 add"):
        r.node.send(request.encode())
        expect(b"invalid or unsupported" in r.node.recv(500), "the request is refused", request)
    r.close()
    expect("rap" not in r.run("nft list ruleset"), "the rules are removed", r.run("nft list ruleset"))


def test_ipv6_router_reports_read_only_settings(env):
    r = Router(env, READ_ONLY)
    r.lead(SUBNET)
    r.wait_report(SUBNET, "failed cannot enable IPv6 forwarding (Read-only file system)")
    r.run("sysctl -qw net.ipv6.conf.all.forwarding=1")
    r.wait_report(SUBNET, "on")
    wait_until(lambda: r.reaches(SUBNET, OFFICE_HOST), "the subnet to be reached after the advice was followed")


def test_ipv6_rules_that_the_kernel_rejects_leave_ipv4_running(env):
    r = Router(env, f"export LD_PRELOAD={os.path.dirname(env.rap)}/tests/libnftfault.so RAP_NFT_FAULT=reject")
    before = r.settings()
    r.lead(SUBNET)
    r.node.send(b"hold 10000 10.20.0.0/16 -")
    r.wait_report(SUBNET, "failed cannot set up the IPv6 firewall")
    wait_until(lambda: "10.20.0.0/16" in r.run("nft list table inet rap"), "the IPv4 rules")
    expect(r.settings() == before and not r.reaches(SUBNET, OFFICE_HOST), "IPv6 is forwarded without its rules")
