"""UDP and ICMP in a subnet's tunnel travel as datagrams: on every path, counted in the audit log, and never stale."""

import contextlib
import os
import select
import signal
import socket
import struct
import time

from carrier_tests import HTTPS, OfficeNetwork
from lib import OK, expect, items, wait_until
from namespace_sockets import UDP, connect, socket_in
from network_rule_tests import create_office
from network_tests import FAR, Site

PORT = 7100
SIZES = (0, 1, 1200, 1472, 1473, 9000, 65507)
PAUSE_SECONDS = 1.6  # a datagram is stale after one second
FLOOD_PACKETS = 300
IP_RECVERR = 11
ICMP_TIME_EXCEEDED, ICMP_UNREACHABLE = 11, 3


def is_stopped(pid):
    with open(f"/proc/{pid}/stat", encoding="utf-8") as f:
        return f.read().rpartition(") ")[2].startswith("T")


class Flow:
    """A UDP socket on the client, and its peer in the subnet."""

    def __init__(self, c, client="n1"):
        self.space = c.net.space_of(client)
        self.server = socket_in(c.lan, socket.AF_INET, UDP)
        self.server.bind((FAR, 0))
        self.client = connect(self.space, *self.server.getsockname(), UDP)
        self.client_address = None  # as the server sees it
        self.received = []

    def receives(self, s, payload):
        while select.select([s], [], [], 0.3)[0]:
            data, sender = s.recvfrom(65536)
            self.received.append(data)
            if s is self.server:
                self.client_address = sender
            if data == payload:
                return True
        return False

    def echoes(self, payload):
        with contextlib.suppress(OSError):  # an ICMP error, or no route
            self.client.send(payload)
            if self.receives(self.server, payload):
                self.server.sendto(payload, self.client_address)
                return self.receives(self.client, payload)
        return False

    def wait_for_echo(self, size=16):
        payload = os.urandom(size)
        wait_until(lambda: self.echoes(payload), f"{size} bytes to arrive in both directions")

    def expect_all_sizes(self):
        for size in SIZES:
            self.wait_for_echo(size)

    def expect_nothing_stale(self, pid, name):
        """Datagrams that wait for a stopped process are dropped. A stream would deliver them."""
        self.wait_for_echo()
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_until(lambda: is_stopped(pid), f"{name} to stop")
            for size in (16, 3000):
                self.client.send(b"stale upstream".ljust(size))
                self.server.sendto(b"stale downstream".ljust(size), self.client_address)
            time.sleep(PAUSE_SECONDS)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.wait_for_echo()
        stale = [data.strip() for data in self.received if data.startswith(b"stale")]
        expect(not stale, f"no stale datagram arrives after {name} was stopped", stale)

    def trace(self, ttl):
        """The ICMP type and the sender of the answer to one probe of traceroute."""
        options = ((socket.IPPROTO_IP, socket.IP_TTL, ttl), (socket.IPPROTO_IP, IP_RECVERR, 1))
        with connect(self.space, FAR, PORT, UDP, options=options) as s:
            s.send(b"probe")
            expect(select.select([s], [], [], 2)[0], "an answer to the probe")
            (_, _, error), = s.recvmsg(64, 256, socket.MSG_ERRQUEUE)[1]
        icmp_type, sender = struct.unpack_from("5xB14x4s", error)
        return icmp_type, socket.inet_ntoa(sender)


def one_gateway(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5"):
        c.enroll(name)
    create_office(c, "n5")
    return c, c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")


def test_datagrams_are_counted_never_stale_and_end_with_the_lease(env):
    c, grant = one_gateway(env)
    tunnel, flow = c.connect(), Flow(c)
    flow.expect_all_sizes()
    for _ in range(FLOOD_PACKETS):  # both ends pause during a flood, and must read again after it
        flow.client.send(b"flood")
        flow.server.sendto(b"flood", flow.client_address)
    expect(wait_until(lambda: flow.trace(1), "the first hop")[0] == ICMP_TIME_EXCEEDED, "the gateway is the first hop")
    expect(wait_until(lambda: flow.trace(2), "the second hop") == (ICMP_UNREACHABLE, FAR), "the host is the second hop")
    for process, name in ((tunnel, "rap connect"), (c.n1.process, "the client's node"), (c.n5.process, "the gateway")):
        flow.expect_nothing_stale(process.pid, name)

    # The stopped client cannot close its tunnel, so the nodes must stop the datagrams.
    tunnel.send_signal(signal.SIGSTOP)
    c.a1.ok("grant", "delete", grant["id"], "--yes")
    closed = wait_until(lambda: items(c.a1.cli("audit", "list", "--event-type", "access_closed")), "the session to close")
    flow.received.clear()
    tunnel.send_signal(signal.SIGCONT)
    expect(not flow.echoes(b"revoked") and not flow.received, "no datagram passes after the revocation", flow.received)
    expect(tunnel.wait(10) != OK, "rap connect exits")
    for direction in ("bytes_in", "bytes_out"):
        counted = sum(event["details"][direction] for event in closed)
        expect(counted >= sum(SIZES), "the audit log counts the datagrams", direction, counted)


def test_datagrams_take_relayed_paths_and_the_https_fallback(env):
    c = OfficeNetwork(env)
    c.enroll("n5")
    create_office(c, "n5")
    c.laptop.environ["RAP_NET_SOCKET"] = c.tunnels(c.laptop.prefix, "laptop")
    c.laptop.log_in(c.a1, HTTPS, "ana", "office", host=c.at)
    c.let_out(f"ip daddr {c.at}")
    tunnel = c.laptop.start("connect", "office")
    expect(tunnel.stdout.readline() == b"10.20.0.0/16\n", "the tunnel opens through the relay")
    flow = Flow(c, "laptop")
    flow.expect_all_sizes()
    flow.expect_nothing_stale(c.a1.process.pid, "the relay")
    c.let_out(f"ip daddr {c.at} tcp dport {HTTPS}")
    wait_until(lambda: flow.echoes(b"?") and "using HTTPS fallback" in c.says(), "the client to fall back to HTTPS")
    flow.expect_all_sizes()
    flow.expect_nothing_stale(c.a1.process.pid, "the HTTPS listener")
