"""A fast link with delay, loss and a rate limit between a host of a Net and its router. See link_emulator.c."""

import collections
import json
import subprocess

from lib import expect
from netns import ip
from services import spawn
from stock_limits import built_for_tests


class Counters(collections.namedtuple("Counters", "packets dropped datagrams datagram_bytes segments")):
    """What entered one direction of a link. Packets are TCP or UDP, and segments are the datagrams of jumbo packets."""

    def __sub__(self, earlier):
        return Counters(*(a - b for a, b in zip(self, earlier)))


def encode(rtt_ms, loss_percent=0, mbit=0, queue_bytes=None, policer=False, block_segments=False):
    """The settings of one direction. By default, the rate is unlimited, and a queue holds one round trip or 128 KiB, whichever is
    more. A policer delays nothing, and allows bursts of queue_bytes. block_segments makes the probes for jumbo packets fail."""
    bytes_per_s = mbit * 1e6 / 8
    if queue_bytes is None:
        queue_bytes = max(bytes_per_s * rtt_ms / 1000, 128 << 10)
    return [round(n) for n in (rtt_ms * 1e6 / 2, loss_percent * 1e4, bytes_per_s, queue_bytes, policer, block_segments)]


class Link:
    """Replaces the link of the host with this name. The host keeps its address, and its TCP uses CUBIC on the link."""

    def __init__(self, env, net, name, **settings):
        space, wire, nic, address = net.space_of(name), net.wires[name], net.nics[name], net.addresses[name]
        gateway = address.rpartition(".")[0] + ".1"
        ip("-n", net.router, "link", "delete", wire)
        self.process = spawn(env, ["ip", "netns", "exec", net.router, built_for_tests(env, "e2e/link_emulator"), wire, nic],
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.set(**settings)
        ip("-n", net.router, "link", "set", nic, "netns", space)
        for where, device, own in ((net.router, wire, gateway), (space, nic, address)):
            ip("-n", where, "address", "add", f"{own}/30", "dev", device)
            ip("-n", where, "link", "set", device, "txqueuelen", "20000", "up")
        ip("-n", space, "route", "add", "default", "via", gateway, "congctl", "cubic")

    def set(self, rtt_ms=0, up=None, **settings):
        """Replaces all settings: see encode(). They apply in both directions, unless `up` has others for what the host sends."""
        self.request = encode(rtt_ms, **settings) + encode(rtt_ms, **(settings if up is None else up))
        self.counters()

    def counters(self, up=False):
        """The totals towards the host, or from it."""
        print(*self.request, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        expect(answer, "the link emulator answers", self.process.poll())
        return Counters(*json.loads(answer)[up])
