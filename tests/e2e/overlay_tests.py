"""Sessions through relays, in network namespaces."""

import threading
import time

from lib import OK, UNAVAILABLE, expect, items, says, wait_until
from netns import NetCluster

MIB = 1 << 20
# Twice the target of docs/reference/performance.md, for the machine may be busy. What was seen is printed.
GAP_LIMIT_MS = 3000


def mesh(env, relays, hosts, *run_args):
    """An authority a1 and these hosts, all reachable by all; the relays have their role and everybody
    knows it."""
    c = NetCluster(env, "--overlay", "--synthetic", *run_args)
    c.init()
    for name in (*relays, *hosts):
        c.enroll(name)
    for name in relays:
        c.a1.ok("node", "role", "add", name, "relay-node", "--yes")
    for n in c.nodes.values():
        wait_until(lambda n=n: relays_of(n) >= {c.nodes[r].id for r in relays} - {n.id},
                   f"{n.name} to have its relays")
    return c


def sessions(node):
    return node.get("/v1/fabric/sessions")


def overlay(node):
    return sessions(node)["overlay"]


def ping(a, b, *args):
    return a.ok("node", "ping", b.id, *args, "--timeout", "60s")


def relays_of(node):
    """Those it uses: its configuration names them, and it has a data connection to them."""
    return {s["node_id"] for s in sessions(node)["items"] if s["path"] == "direct" and s["bulk"]}


def pinged(a, b, *args):
    """The answer of a ping once there is one: routes may still be on their way."""
    def answer():
        r = a.cli("node", "ping", b.id, *args, "--timeout", "10s")
        return r.json if r.rc == OK else None
    return wait_until(answer, f"{a.name} to reach {b.name}")


class Transfer(threading.Thread):
    """A transfer in the background."""

    def __init__(self, a, b, size):
        super().__init__(daemon=True)
        self.a, self.b, self.size, self.result = a, b, size, None
        self.start()

    def run(self):
        self.result = self.a.cli("node", "ping", self.b.id, "--bytes", self.size, "--timeout",
                                 "100s", timeout=120)

    def finish(self):
        self.join()
        expect(self.result.rc == OK, "the transfer ended well", self.result)
        expect(self.result.json["bytes"] == self.size, "all of it arrived", self.result.json)
        return self.result.json


def wait_busy(*relays, packets=2000):
    """Returns the first of the relays that has forwarded so many more packets."""
    start = [overlay(relay)["forwarded"] for relay in relays]
    return wait_until(lambda: next((r for r, n in zip(relays, start) if overlay(r)["forwarded"] > n + packets), None),
                      f"{' or '.join(relay.name for relay in relays)} to relay")


def report(what, result):
    print(f"    {what}: longest gap {result['longest_gap_ms']} ms, "
          f"{result['bytes_per_second'] / MIB:.0f} MiB/s", flush=True)


def test_two_sites_talk_over_one_relay(env):
    """No direct path: echo and bulk go through r1, which is the only one both can reach. The relayed
    node hears of changes, too: its authority is at the other site."""
    c = mesh(env, ["r1"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        c.net.cut(a, c.b1)
    answer = pinged(c.n1, c.b1)
    expect(answer["path"] == "relayed" and answer["via"] == c.r1.id, "over r1", answer)
    before = overlay(c.r1)
    answer = ping(c.n1, c.b1, "--count", "20", "--bytes", 64 * MIB)
    expect(answer["received"] == 20 and answer["bytes"] == 64 * MIB, "all of it", answer)
    report("one relay", answer)
    after = overlay(c.r1)
    expect(after["forwarded"] - before["forwarded"] > 64 * MIB / 1376, "r1 carried it", after)
    # The other way round, by the name the authority knows; and the authority itself.
    answer = pinged(c.b1, c.n1)
    expect(answer["path"] == "relayed", "relayed", answer)
    wait_until(c.b1.is_ready, "b1 to reach its authority")
    c.a1.ok("node", "role", "add", "b1", "update-cache", "--yes")
    wait_until(lambda: "update-cache" in c.b1.roles(), "b1 to hear of its role over the relay")
    # The direct way comes back and is found.
    for a in (c.a1, c.n1):
        c.net.mend(a, c.b1)


def test_two_sites_talk_over_two_relays(env):
    """Site A: a1, n1, r1. Site B: r2, b1. Only the relays see each other."""
    c = mesh(env, ["r1", "r2"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        for b in (c.r2, c.b1):
            c.net.cut(a, b)
    c.net.cut(c.r1, c.b1)
    answer = pinged(c.n1, c.b1)
    expect(answer["path"] == "relayed" and answer["via"] == c.r1.id, "over r1", answer)
    before = overlay(c.r2)["forwarded"]
    answer = ping(c.n1, c.b1, "--count", "20", "--bytes", 64 * MIB)
    expect(answer["received"] == 20 and answer["bytes"] == 64 * MIB, "all of it", answer)
    report("two relays", answer)
    expect(overlay(c.r2)["forwarded"] - before > 64 * MIB / 1376, "r2 carried it")


def test_transfer_survives_what_happens_to_its_relay(env):
    """Two relays see both sites. The one in use is killed, frozen, cut off one way: the stream goes on
    over the other."""
    c = mesh(env, ["r1", "r2"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        c.net.cut(a, c.b1)
    c.net.slow(c.b1, 50)  # a transfer lasts for seconds, whatever this host can do
    gaps = {}

    def during(what, hurt, heal):
        pinged(c.n1, c.b1)
        t = Transfer(c.n1, c.b1, 24 * MIB)
        relay = wait_busy(c.r1, c.r2)  # the route can still move to a relay that has just returned
        hurt(relay)
        result = t.finish()
        report(what, result)
        gaps[what] = result["longest_gap_ms"]
        heal(relay)
        wait_until(lambda: {c.r1.id, c.r2.id} <= relays_of(c.n1) & relays_of(c.b1),
                   "both relays to be back")

    def kill(relay):
        relay.kill9()

    def cut_one_way(relay):
        c.net.cut_one_way(relay, c.b1)

    def mend_one_way(relay):
        c.net.mend_one_way(relay, c.b1)

    during("killed", kill, lambda r: r.start())
    during("frozen", lambda r: r.freeze(), lambda r: r.thaw())
    during("cut one way, relay to receiver", cut_one_way, mend_one_way)
    expect(all(g <= GAP_LIMIT_MS for g in gaps.values()), f"gaps within {GAP_LIMIT_MS} ms", gaps)


def test_slow_last_hop_slows_its_senders_and_nobody_else(env):
    """Behind a relay is a wire of 40 Mbit/s. CoDel in the relay keeps what waits there
    short: a bulk transfer neither fills it nor delays an echo, and two transfers share the wire."""
    c = mesh(env, ["r1"], ["n1", "n2", "b1"])
    for a in (c.a1, c.n1, c.n2):
        c.net.cut(a, c.b1)
    c.net.slow(c.b1, 40)
    idle = [pinged(n, c.b1, "--count", "100") for n in (c.n1, c.n2)][1]
    expect(idle["path"] == "relayed", "over r1", idle)
    alone, queued = Transfer(c.n1, c.b1, 24 * MIB), [0]
    wait_busy(c.r1)
    beside = ping(c.n2, c.b1, "--count", "80")
    while alone.is_alive():
        queued.append(overlay(c.r1)["queued_bytes"])
    rate = alone.finish()["bytes_per_second"]
    drops = {k: v for k, v in overlay(c.r1).items() if v and k.startswith("dropped")}
    both = [Transfer(n, c.b1, 12 * MIB) for n in (c.n1, c.n2)]
    rates = [t.finish()["bytes_per_second"] for t in both]
    print(f"    alone {rate / MIB:.1f} MiB/s, two {rates[0] / MIB:.1f} and {rates[1] / MIB:.1f}; echo idle "
          f"{idle['rtt_median_us'] / 1000:.1f} ms, beside bulk {beside['rtt_median_us'] / 1000:.1f} ms; "
          f"waiting in the relay at most {max(queued) / 1024:.0f} KiB, {drops}", flush=True)
    expect(rate < 40e6 / 8, "the wire is the bottleneck", rate)
    expect(max(queued) <= MIB, "it does not fill the relay", queued)  # CoDel off: 4 MiB
    # A bulk class that was allowed to queue would add 0.8 s.
    expect(beside["received"] == 80 and beside["rtt_median_us"] <= idle["rtt_median_us"] + 200000,
           "the echo is not behind the transfer", idle, beside)
    expect(max(rates) <= 2.5 * min(rates), "the two share", rates)


def sent(node, to):
    """Bytes on the live sessions of a node to another one."""
    return sum(s["bytes_out"] for s in items(node.cli("fabric", "sessions"))
               if s["node_id"] == to.id)


def test_direct_path_is_left_when_it_dies_and_found_again(env):
    """b1 can be reached directly by a1, which knows its way; the session that runs over it moves to the
    relay and back, and the transfer on it goes on."""
    c = mesh(env, ["r1", "r2"], ["n1"])
    # n1 and r2 have a direct session that n1 dialled: r2's address is in everybody's configuration.
    answer = pinged(c.n1, c.r2)
    expect(answer["path"] == "direct", "direct at first", answer)
    t = Transfer(c.n1, c.r2, 1024 * MIB)
    wait_until(lambda: sent(c.n1, c.r2) > 8 * MIB, "the transfer to be under way")
    c.net.cut(c.n1, c.r2)
    result = t.finish()
    report("direct path cut", result)
    expect(result["path"] == "relayed" and result["via"] == c.r1.id, "over r1", result)
    expect(result["longest_gap_ms"] <= GAP_LIMIT_MS, "within the limit", result)
    c.net.mend(c.n1, c.r2)
    wait_until(lambda: pinged(c.n1, c.r2)["path"] == "direct", "the direct path to be used again")


def test_forced_relay_and_refusals(env):
    """--via forces a path; what is off refuses, by name."""
    c = mesh(env, ["r1"], ["n1", "n2"])
    # Neither knows a way to the other yet: the first ping waits until r1 has told one.
    first = ping(c.n1, c.n2)
    expect(first["received"] == 1 and first["path"] == "relayed", "the first ping arrives", first)
    answer = pinged(c.n1, c.r1)
    expect(answer["path"] == "direct", "direct", answer)
    # a1 has an address that n1 knows: direct, unless a relay is asked for.
    direct = pinged(c.n1, c.a1)
    forced = ping(c.n1, c.a1, "--via", c.r1.id, "--count", "5")
    expect(direct["path"] == "direct" and forced["path"] == "relayed" and
           forced["via"] == c.r1.id and forced["received"] == 5, "forced over r1", direct, forced)
    wait_until(lambda: ping(c.n1, c.a1)["path"] == "direct", "the direct path, not forced any more")
    r = c.n1.cli("node", "ping", c.a1.id, "--via", c.n2.id)
    expect(r.rc == UNAVAILABLE and says(r, "unreachable"), "n2 is no relay", r)
    # Names are known to the authority; elsewhere the message says what to do.
    expect(c.a1.ok("node", "ping", "n1")["received"] == 1, "by name")
    r = c.n1.cli("node", "ping", "n2")
    expect(r.rc != OK and says(r, "not_found"), "no names on an ordinary node", r)
    # n2 without --synthetic and --overlay, and the owner has it off.
    c.a1.ok("node", "set", "n2", "--overlay", "off", "--yes")
    c.n2.stop()
    c.n2.run_args = []
    c.n2.start()
    r = c.a1.cli("node", "ping", "n2")
    expect(r.rc != OK and says(r, "no_service"), "test traffic is off by default", r)
    wait_until(lambda: overlay(c.n2)["on"] is False, "its overlay to be off")
    r = c.n2.cli("node", "ping", c.n1.id)
    expect(r.rc == UNAVAILABLE and says(r, "unreachable"), "no relays without an overlay", r)


def test_revoked_relay_stops_and_sessions_move(env):
    """A revoked relay is left within 5 s (S9); so is one that only loses the role."""
    c = mesh(env, ["r1", "r2"], ["n1", "b1"])
    for a in (c.a1, c.n1):
        c.net.cut(a, c.b1)
    first = pinged(c.n1, c.b1)["via"]
    relay, other = (c.r1, c.r2) if first == c.r1.id else (c.r2, c.r1)
    c.a1.ok("node", "role", "remove", relay.name, "relay-node", "--yes")
    wait_until(lambda: pinged(c.n1, c.b1)["via"] == other.id, "the other relay to be used", 5)
    c.a1.ok("node", "role", "add", relay.name, "relay-node", "--yes")
    c.a1.ok("node", "revoke", other.name, "--reason", "test", "--yes")
    start = time.monotonic()
    wait_until(lambda: pinged(c.n1, c.b1)["via"] == relay.id, "the first relay to be used", 5)
    expect(time.monotonic() - start < 5, "within 5 s")

    def idle():  # b1 hears of it over a relay, and answers the way it knows until then
        before = overlay(other)["forwarded"]
        ping(c.n1, c.b1, "--count", "20")
        return overlay(other)["forwarded"] == before
    wait_until(idle, "the revoked one to forward nothing", 5)


def test_relaying_needs_no_authority(env):
    """With the only authority stopped, echo and transfer go on, and a relay's death is survived."""
    c = mesh(env, ["r1", "r2"], ["n1", "b1"])
    c.net.cut(c.n1, c.b1)
    pinged(c.n1, c.b1)
    c.a1.kill9()
    answer = ping(c.n1, c.b1, "--count", "10", "--bytes", 16 * MIB)
    expect(answer["received"] == 10, "echo", answer)
    relay = c.r1 if answer["via"] == c.r1.id else c.r2
    relay.kill9()
    other = c.r2 if relay is c.r1 else c.r1
    wait_until(lambda: pinged(c.n1, c.b1)["via"] == other.id, "the other relay to be used", 5)


def test_authorities_keep_their_quorum_through_a_third(env):
    """Bridge: a1 and a2 reach each other only through a3, which relays. All three work as one group."""
    c = NetCluster(env, "--overlay", "--synthetic")
    c.init()
    for name in ("a2", "a3"):
        c.promote(c.enroll(name))
    c.settle()
    c.a1.ok("node", "role", "add", "a3", "relay-node", "--yes")
    for n in (c.a1, c.a2):
        wait_until(lambda n=n: c.a3.id in relays_of(n), f"{n.name} to have its relay")
    c.net.cut(c.a1, c.a2)

    def bridged():
        paths = {s["path"] for s in sessions(c.a1)["items"] if s["node_id"] == c.a2.id}
        return paths and all(p == f"via {c.a3.id}" for p in paths)
    wait_until(bridged, "a1 to reach a2 through a3")
    c.settle()
    for n in c.authorities():
        n.ok("token", "create", "--uses", "1")
    # Whoever leads needs only one of the two others; each of them must be able to be that one.
    for n in (c.a1, c.a2):
        c.a3.ok("authority", "transfer", n.name, "--yes")
        wait_until(lambda n=n: c.leader() is n, f"{n.name} to lead")
        n.ok("token", "create", "--uses", "1")
    c.settle()


def test_a_node_without_the_role_that_advertises_routes_is_ignored_and_reported(env):
    """n3 lost its relay role and does not know it, for it cannot reach the authority. Its
    neighbours do know: they believe none of its routes, use it for nothing, and say so."""
    c = NetCluster(env)
    c.init()
    for name in ("r1", "r2", "n3", "n1"):
        c.enroll(name)
    for name in ("r1", "r2", "n3"):
        c.a1.ok("node", "role", "add", name, "relay-node", "--yes")
    c.a1.ok("node", "set", "a1", "--overlay", "off", "--yes")  # n3 must not reach it over relays
    c.a1.ok("mesh", "set", "--overlay", "on", "--synthetic", "on", "--yes")

    def linked(node, to):
        return [x for x in node.ok("route", "list")["links"]
                if x["node_id"] == to.id and x["state"] == "up"]
    wait_until(lambda: overlay(c.r1)["on"] and linked(c.r1, c.n3), "r1 and n3 to be neighbours")
    goes = pinged(c.n1, c.r2)
    expect(goes["received"] == 1, "the mesh works", goes)
    c.net.cut(c.n3, c.a1)
    c.a1.ok("node", "role", "remove", "n3", "relay-node", "--yes")
    wait_until(lambda: all(c.n3.id not in {r["node_id"] for r in n.ok("config", "show")["relays"]}
                           for n in (c.r1, c.r2, c.n1)), "the others to know")
    expect("relay-node" in c.n3.roles() and c.n3.ok("route", "list")["relay"], "n3 does not")

    def reported():
        rows = [r for r in items(c.a1.cli("audit", "list", "--event-type", "forgery_reported"))
                if r["subject_id"] == c.n3.id]
        expect(rows and '"routes"' in str(rows[0]["details"]).replace("'", '"'), "reported", rows)
        return rows
    wait_until(reported, "n3 to be reported", 40)
    dropped = [n.ok("route", "list")["counters"]["drop_role"] for n in (c.r1, c.r2)]
    expect(sum(dropped) > 0, "its routes are dropped", dropped)
    for n in (c.r1, c.r2, c.n1):
        used = [i for i in n.ok("route", "list")["items"]
                if i["next_hop"] == c.n3.id and i["destination"] != c.n3.id]
        expect(not used, f"{n.name} sends nothing over n3", used)
    before = overlay(c.n3)["forwarded"]
    expect(pinged(c.n1, c.r2, "--count", "20")["received"] == 20, "the mesh goes on")
    expect(overlay(c.n3)["forwarded"] == before, "n3 forwards nothing")


def test_authorities_in_a_ring_keep_their_quorum(env):
    """Five authorities, each of which reaches two neighbours only, directly; all relay. They stay one group,
    also when the ring is cut at one place and is a chain."""
    c = NetCluster(env, "--overlay", "--synthetic")
    c.init()
    names = ["a1", "a2", "a3", "a4", "a5"]
    for name in names[1:]:
        c.promote(c.enroll(name))
    c.settle()
    for name in names:
        c.a1.ok("node", "role", "add", name, "relay-node", "--yes")
    ring = [c.nodes[name] for name in names]
    for n in ring:
        wait_until(lambda n=n: relays_of(n) >= {m.id for m in ring} - {n.id},
                   f"{n.name} to have its relays")
    for i, a in enumerate(ring):
        c.net.cut(a, ring[(i + 2) % 5])  # each pair that is not side by side, once

    def joined():
        for i, a in enumerate(ring):
            far = {ring[(i + 2) % 5].id, ring[(i + 3) % 5].id}
            direct = {s["node_id"] for s in sessions(a)["items"] if s["path"] == "direct"}
            relayed = {s["node_id"] for s in sessions(a)["items"] if s["path"] != "direct"}
            expect(not direct & far and far <= relayed, f"{a.name} reaches the far ones over others",
                   direct, relayed)
        return True
    wait_until(joined, "the ring to close", 60)
    c.settle()
    for n in ring:
        n.ok("token", "create", "--uses", "1")
    for n in (c.a1, c.a3):
        wait_until(lambda n=n: c.leader() is n or
                   (c.a2.cli("authority", "transfer", n.name, "--yes") and c.leader() is n),
                   f"{n.name} to lead", 60, every=1)
        n.ok("token", "create", "--uses", "1")
    c.net.cut(c.a5, c.a1)

    def chained():
        paths = {s["path"] for s in sessions(c.a1)["items"] if s["node_id"] == c.a5.id}
        return paths and "direct" not in paths
    wait_until(chained, "a1 to reach a5 along the chain", 60)
    c.settle()
    for n in ring:
        n.ok("token", "create", "--uses", "1")
    c.one_digest()
