"""One user's UDP flood does not harm another user's call, on a link of 10 Mbit/s in front of the subnet's router."""

import contextlib
import select
import socket
import statistics
import struct
import threading
import time

from lib import expect, wait_until
from namespace_sockets import UDP, connect, socket_in
from netns import ip
from network_rule_tests import create_office
from network_tests import FAR, Site
from services import Person
from wireguard_gateway_tests import Cluster, Device

LINK_MBIT, FLOOD_MBIT, FLOOD_BYTES = 10, 50, 1200
CALL_HZ, CALL_BYTES = 50, 160
LAB = "10.30.0.9"
CALL = struct.Struct("d")  # the time at which it was sent


class Pair:
    """Two connected UDP sockets: in a user's namespace, and in the subnet."""

    def __init__(self, c, space, address):
        server = socket_in(c.lan, socket.AF_INET, UDP)
        server.bind((address, 0))
        client = connect(space, *server.getsockname(), UDP)

        def arrives():
            with contextlib.suppress(OSError):
                client.send(b"hello")
            return select.select([server], [], [], 0.2)[0]
        wait_until(arrives, "the tunnel to carry UDP")
        server.connect(server.recvfrom(16)[1])
        self.ends = {"upstream": (client, server), "downstream": (server, client)}


def flood(sender, receiver, done, counts):
    began, payload = time.monotonic(), bytes(FLOOD_BYTES)
    while not done.wait(0.002):
        while counts["sent"] < (time.monotonic() - began) * FLOOD_MBIT * 1e6 / 8 / FLOOD_BYTES and not done.is_set():
            with contextlib.suppress(OSError):
                sender.send(payload)
            counts["sent"] += 1
        while select.select([receiver], [], [], 0)[0]:
            counts["received"] += len(receiver.recv(2048)) == FLOOD_BYTES


def call(sender, receiver, seconds):
    """The delays of the packets that arrived."""
    began, delays = time.monotonic(), []
    for tick in range((seconds + 1) * CALL_HZ):
        if tick < seconds * CALL_HZ:
            sender.send(CALL.pack(time.monotonic()).ljust(CALL_BYTES))
        while select.select([receiver], [], [], max(began + (tick + 1) / CALL_HZ - time.monotonic(), 0))[0]:
            if len(data := receiver.recv(2048)) == CALL_BYTES and (sent := CALL.unpack_from(data)[0]) >= began:
                delays.append(time.monotonic() - sent)
    return delays


def measure(what, caller, flooder, seconds):
    """The call's loss in percent, for each direction."""
    losses = {}
    for direction in ("upstream", "downstream"):
        done, counts = threading.Event(), {"sent": 0, "received": 0}
        thread = threading.Thread(target=flood, args=(*flooder.ends[direction], done, counts))
        thread.start()
        try:
            delays = call(*caller.ends[direction], seconds)
        finally:
            done.set()
            thread.join()
        loss = losses[f"{what}, {direction}"] = 100 - 100 * len(delays) / (seconds * CALL_HZ)
        carried_mbit = counts["received"] * FLOOD_BYTES * 8 / 1e6 / (seconds + 1)
        print(f"    {what}, {direction}: the call lost {loss:.1f}% with a median delay of {1000 * statistics.median(delays or [0]):.0f} ms,"
              f" and {carried_mbit:.1f} Mbit/s of the flood arrived", flush=True)
        expect(0 < carried_mbit < LINK_MBIT, "the link limits the flood", carried_mbit)
    return losses


def entry_node_pairs(c):
    """Two users of the host n2. A host routes a subnet into only one tunnel, so each user has another subnet."""
    c.enroll("n2")
    ip("-n", c.lan, "address", "add", f"{LAB}/16", "dev", "sw0")
    ip("-n", c.net.space_of("n5"), "address", "add", "10.30.0.15/16", "dev", "lan")
    c.a1.ok("subnet", "create", "lab", "--network", "10.30.0.0/16", "--node", "n5")
    for user, subnet, address in (("cy", "office", FAR), ("dan", "lab", LAB)):
        person = Person(c.env, user, c.n2).log_in(c.a1, subnet)
        person.environ |= c.n2.environment
        expect(person.start("connect", subnet).stdout.readline().endswith(b"/16\n"), "the tunnel opens")
        yield Pair(c, c.net.space_of("n2"), address)


def narrow_router_link(c):
    c.net.slow(c.n5, LINK_MBIT)
    c.net.inside(c.net.space_of("n5"), "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", f"{LINK_MBIT}mbit", "burst", "32k",
                 "latency", "30ms")


def test_users_of_one_node_have_their_own_datagram_queues(env):
    """The bound allows for a loaded machine. With one queue for both users, the call loses about half."""
    c = Site(env)
    c.init()
    c.enroll("n5")
    create_office(c, "n5")
    pairs = list(entry_node_pairs(c))
    narrow_router_link(c)
    losses = measure("entry node", *pairs, seconds=3)
    expect(max(losses.values()) < 20, "the call keeps most of its packets", losses)


def test_a_flood_does_not_harm_another_users_call(env):
    c = Cluster(env)
    devices = [Device(c, user, "db1", "office").wait_active() for user in ("ana", "bob")]
    entries = {"gateway": [Pair(c, device.space, FAR) for device in devices], "entry node": list(entry_node_pairs(c))}
    narrow_router_link(c)
    losses = {}
    for path in ("direct", "relayed"):
        for node in (c.n1, c.n2):
            if path == "relayed":
                c.net.cut(node, c.n5)
        for space in (devices[0].space, c.net.space_of("n2")):
            Pair(c, space, FAR)  # waits until the session has moved
        for entry, pairs in entries.items():
            losses |= measure(f"{entry}, {path}", *pairs, seconds=20)
    expect(max(losses.values()) < 1, "the call loses under 1%", losses)
