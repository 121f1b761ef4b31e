"""Hosts that sleep, and hosts that move to another network, while somebody works over a stream. Nodes listen on IP:PORT, as the
README has it."""

import time

from lib import OK, expect, wait_until
from netns import NetCluster
from overlay_tests import MIB, Transfer, pinged, report, sent

SIZE = 12 * MIB  # about seven seconds of the slow wire


def two_nodes(env):
    c = NetCluster(env, "--synthetic")  # without an overlay: there is no relay to turn to
    c.init()
    c.enroll("n1")
    c.net.slow(c.a1, 16)
    c.net.slow(c.n1, 16)
    pinged(c.n1, c.a1)
    return c


def under_way(a, b):
    before = sent(a, b)
    t = Transfer(a, b, SIZE)
    wait_until(lambda: sent(a, b) > before + MIB, "the transfer to be under way")
    return t


def test_stream_goes_on_after_its_host_has_slept(env):
    c = two_nodes(env)
    for a, b in ((c.n1, c.a1), (c.a1, c.n1)):
        t = under_way(a, b)
        c.n1.freeze()
        time.sleep(6)  # longer than a session lives without its peer
        c.n1.thaw()
        report(f"{a.name} to {b.name}, over six seconds of sleep", t.finish())


def test_stream_goes_on_when_its_host_gets_another_address(env):
    c = two_nodes(env)
    t = under_way(c.n1, c.a1)
    new = c.net.renumber(c.n1)
    report("to an authority", t.finish())

    def is_told():
        told = c.a1.ok("node", "show", "n1").get("address", "")
        return told.startswith(new)
    wait_until(is_told, "the directory to have the new address")
    expect(c.a1.cli("node", "ping", c.n1.id, "--timeout", "10s").rc == OK, "and it is found there")


def test_stream_goes_on_when_the_host_that_was_dialled_gets_another_address(env):
    """Who dialled does not know where to, so the other end dials."""
    c = two_nodes(env)
    c.enroll("n2")
    for n in (c.n1, c.n2):  # they are told of each other
        c.a1.ok("node", "role", "add", n.name, "audit-sink", "--org", "acme", "--yes")
    pinged(c.n2, c.n1)
    t = under_way(c.n2, c.n1)
    c.net.renumber(c.n1)
    report("to a host that moves", t.finish())
