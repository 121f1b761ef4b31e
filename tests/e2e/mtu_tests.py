"""Paths that stop carrying large packets in the middle of a transfer, without a word (a VPN below, another
route). Small ones pass, so nothing looks dead."""

from doctor_tests import Filter
from lib import expect, wait_until
from netns import NetCluster, ip
from overlay_tests import MIB, Transfer, mesh, overlay, pinged, report, sent

GAP_LIMIT_MS = 10000
SIZE = 96 * MIB  # eight seconds of the slow wire


def lose_large(c, to, longest, what, moved):
    """From the middle of a transfer to that of the next, packets above this length vanish."""
    for name in c.nodes:  # else a burst of small packets passes the filter as one large one
        ip("-n", c.net.space_of(name), "link", "set", "eth0", "gso_max_segs", "1")

    size = SIZE if c.env.long else SIZE // 2

    def begin():
        before = moved()
        t = Transfer(c.n1, to, size)
        wait_until(lambda: moved() > before + size // 6, "the transfer to be under way")
        return t

    first = begin()
    with Filter(c.net, f"meta length > {longest}"):
        lost = first.finish()
        report(f"{what}, nothing above {longest} bytes", lost)
        second = begin()
    back = second.finish()
    report(f"{what}, all sizes pass again", back)
    expect(max(lost["longest_gap_ms"], back["longest_gap_ms"]) < GAP_LIMIT_MS, "it goes on",
           lost, back)


def test_transfer_goes_on_when_its_path_loses_large_packets(env):
    c = NetCluster(env, "--overlay", "--synthetic")
    c.init()
    c.enroll("n1")
    c.net.slow(c.a1, 100)
    expect(pinged(c.n1, c.a1)["path"] == "direct", "there is no other way")
    lose_large(c, c.a1, 1300, "direct", lambda: sent(c.n1, c.a1))


def test_transfer_goes_on_when_a_relay_loses_large_packets(env):
    c = mesh(env, ["r1"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        c.net.cut(a, c.b1)
    c.net.slow(c.b1, 100)
    expect(pinged(c.n1, c.b1)["path"] == "relayed", "over r1")
    lose_large(c, c.b1, 1310, "over a relay", lambda: overlay(c.r1)["forwarded"] * 1300)


def test_node_starts_where_the_kernel_believes_in_tiny_packets(env):
    """One forged ICMP message is enough for that belief, and it lasts for ten minutes."""
    c = NetCluster(env)
    c.init()
    c.enroll("n1")
    c.n1.stop()
    gateway = c.net.addresses["n1"].rpartition(".")[0] + ".1"
    ip("-n", c.net.space_of("n1"), "route", "replace", "default", "via", gateway, "mtu", "600")
    c.n1.start()
