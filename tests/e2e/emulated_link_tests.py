"""The link emulator, on which the WAN benchmarks and tests rely."""

import random
import socket
import time

from emulated_link import Link
from lib import expect, in_parallel
from namespace_sockets import UDP, connect, listen, socket_in
from netns import Net

PORT = 7000
UDP_SEGMENT = 103


def linked_hosts(env, **settings):
    """Returns the link, the sender's namespace, and the namespace and address of the receiver behind the link."""
    net = Net(env)
    sender, receiver = net.host("sender"), net.host("receiver")
    return Link(env, net, "receiver", **settings), sender, receiver, net.addresses["receiver"]


def test_emulated_link_delays_limits_and_drops_tcp_without_corrupting_it(env):
    link, sender, receiver, address = linked_hosts(env, rtt_ms=50)
    data, start = random.Random(1).randbytes(1_000_000), time.monotonic()
    with listen(receiver, address, PORT) as listener, connect(sender, address, PORT, timeout=30) as out, listener.accept()[0] as into:
        expect(time.monotonic() - start >= 0.05, "the handshake takes a round trip")
        link.set(mbit=20, loss_percent=2, up={})
        start = time.monotonic()
        _, received = in_parallel(2, (lambda: out.sendall(data), lambda: into.recv(len(data), socket.MSG_WAITALL)), lambda step: step())
        expect(time.monotonic() - start >= 0.4, "8 Mbit take 0.4 s")
    expect(received == data, "the data arrives unchanged")
    down, up = link.counters(), link.counters(up=True)
    expect(down.dropped > 0 and up.dropped == 0, "only one direction drops packets", down, up)


def test_emulated_link_judges_each_datagram_of_a_batch(env):
    link, sender, receiver, address = linked_hosts(env, mbit=0.0001, queue_bytes=5500, policer=True, block_segments=True)
    datagrams = [bytes([n]) * 1000 for n in range(10)]  # The second starts like a segment of a jumbo packet.
    with socket_in(receiver, socket.AF_INET, UDP) as into, \
            connect(sender, address, PORT, UDP, options=[(socket.IPPROTO_UDP, UDP_SEGMENT, 1000)]) as out:
        into.bind((address, PORT))
        into.settimeout(30)
        out.send(b"".join(datagrams))
        out.send(b"end")
        received = list(iter(lambda: into.recv(2000), b"end"))
    expect(received == [datagrams[0], *datagrams[2:6]], "five datagrams fit the burst", [(d[0], len(d)) for d in received])
    seen = link.counters()
    expect((seen.datagrams, seen.datagram_bytes, seen.segments, seen.dropped) == (11, 10003, 1, 5), "the counters agree", seen)
