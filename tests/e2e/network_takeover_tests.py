"""Whole networks, while their nodes and the authorities fail: the next node leads there, and never two at once."""

import bisect
import json
import os
import signal
import time

from lib import OK, expect, items, run_rap, wait_until
from mirror_tests import caught_up
from netns import ip
from network_tests import FAR, SHARED, Site, always, reaches, site
from pg import postgres
from services import Person


def counted(c, flow, witness, since):
    """The longest silence that the client saw after that, and how often the far end saw another node."""
    end = time.time()
    flow.send_signal(signal.SIGTERM)
    witness.send_signal(signal.SIGTERM)
    told, seen = json.loads(flow.communicate()[0]), json.loads(witness.communicate()[0].splitlines()[-1])
    expect(not told["error"], "the connection went on", told)
    times = [*told["times"], end]
    gap = max(b - a for a, b in zip(times, times[1:]) if b > since)
    return gap, seen


def comes(peer):
    """Returns when something new has come back to it."""
    peer.send_signal(signal.SIGUSR1)
    line = peer.stdout.readline()
    expect(line == "came\n", "the connection went on", line)


def take_over(env, name, harm, mend=None, way="--receive"):
    """n5 leads, and is harmed: an open TCP connection goes on by n6, and packets come from one node at a time."""
    c = site(env, "--address", SHARED)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    witness = c.peer(c.lan, "watch", SHARED)
    witness.stdout.readline()
    flow = c.peer(c.net.space_of("n1"), "flow", FAR, way)
    flow.stdout.readline()
    comes(flow)
    since = time.time()
    harm(c)
    c.wait_led_by("n6")
    witness.stdout.readline()  # until the sender changes, the client may still receive what n5 forwarded
    comes(flow)
    if mend is not None:
        mend(c)
        c.n5.wait_healthy(c.a1)
        comes(flow)
    gap, seen = counted(c, flow, witness, since)
    print(f"    {name}: {gap:.2f} s without an answer; {seen['packets']} packets, from {seen['nodes']}, {seen['changes']} change",
          flush=True)
    expect(seen["nodes"] == 2 and seen["changes"] == 1, "the far end saw one node at a time", seen)
    expect(seen["announced"], "the hosts of the network were told where the address is", seen)
    return c, gap


def test_network_goes_on_by_the_next_node_when_the_first_is_killed(env):
    _, gap = take_over(env, "killed", lambda c: c.n5.kill9())
    expect(gap < 4, "the connection stood still for too long", gap)


def test_network_goes_on_by_the_next_node_when_the_first_is_frozen_and_wakes(env):
    take_over(env, "frozen", lambda c: c.n5.freeze(), lambda c: c.n5.thaw(), "--send")


def test_network_goes_on_by_the_next_node_when_the_first_is_cut_off(env):
    def cut(c):
        for other in (c.a1, c.n1, c.n6):
            c.net.cut(c.n5, other)

    def mend(c):
        for other in (c.a1, c.n1, c.n6):
            c.net.mend(c.n5, other)
    take_over(env, "cut off", cut, mend)


def test_network_moves_when_somebody_says_so(env):
    c, gap = take_over(env, "moved", lambda c: c.a1.ok("subnet", "move", "office", "n6"))
    expect(gap < 1, "the connection stood still for too long", gap)
    expect(c.a1.cli("subnet", "move", "office", "n6").rc != OK, "it is there already")
    expect(c.vpn()["cause"] == "moved", "why it is there", c.vpn())
    c.a1.ok("subnet", "delete", "office", "--yes")
    wait_until(lambda: not reaches(c), "the network to be gone")


def test_node_that_is_fenced_is_out_at_once_until_somebody_lets_it_in(env):
    c = site(env)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    c.n5.freeze()  # it neither hears of it nor answers
    c.n6.freeze()  # Otherwise n6 becomes active after a second, and a slow command fences n6.
    said = run_rap(env.rap, "subnet", "fence", "office", "--data-dir", c.a1.dir)
    c.n6.thaw()
    expect(said.rc == OK and "rap pool add office n5" in said.err + said.out, "who lets it in again", said)
    expect("Make sure that it is switched off" in said.err + said.out, "the warning about an unreachable gateway", said)
    v = c.vpn()
    expect(v["owner_name"] == "n6" and v["node_names"] == ["n6"], "n5 is out", v)
    wait_until(lambda: reaches(c), "the network to be reached by n6", 10)
    c.n5.thaw()
    c.n5.wait_healthy(c.a1)
    c.n6.kill9()
    wait_until(lambda: c.vpn()["state"] != "running", "n6 to be missed")
    expect(c.a1.cli("subnet", "move", "office", "n5").rc != OK, "n5 leads there again, and nobody let it in")
    alone = run_rap(env.rap, "subnet", "fence", "office", "--data-dir", c.a1.dir)
    expect(alone.rc == OK and "active router: none" in alone.err + alone.out, "the last one", alone)
    expect("n6 is fenced" in c.vpn()["detail"], "why nobody leads there", c.vpn())


def test_fence_activates_a_standby_that_the_fenced_router_never_knew(env):
    c = site(env)
    recovery = Person(env, "recovery", c.a1).log_in(c.a1)
    c.a1.ok("user", "role", "add", recovery.name, "recovery_admin")
    c.a1.ok("subnet", "fence", "office", "n6")
    wait_until(lambda: c.n6.status()["networks"] == 0, "n6 to forget the subnet")
    c.wait_led_by("n5")
    r = c.a1.cli("subnet", "fence", "office", "--dry-run")
    expect(r.rc == OK and "would be excluded" in r.err and c.vpn()["node_names"] == ["n5"], "a dry run changes nothing", r)
    c.a1.ok("node", "role", "add", "a1", "vpn-connector", "--yes")
    c.n5.kill9()
    c.a1.ok("pool", "add", "office", "a1")  # It is the first standby by name, and loses its role.
    c.a1.ok("node", "role", "remove", "a1", "vpn-connector", "--yes")
    c.a1.ok("pool", "add", "office", "n6")
    r = run_rap(env.rap, "subnet", "fence", "office", "n5", "--data-dir", c.a1.dir)
    expect(r.rc == OK and "active router: n6" in r.err, "the command waits until the new standby is eligible", r)
    c.wait_led_by("n6")
    c.connect()
    wait_until(lambda: reaches(c), "the subnet to be reached through n6")

    c.a1.ok("pool", "add", "office", "n5")
    r = recovery.rap("subnet", "fence", "office", "n6")
    expect(r.rc == OK and "rap subnet move office NODE" in r.err, "a role that may not move a subnet learns the next step", r)
    expect(c.vpn()["node_names"] == ["a1", "n5"], "the router is fenced nevertheless", c.vpn())


def test_tunnel_outlives_the_authority_and_nobody_takes_over_without_one(env):
    """`--long`: three authorities and their PostgreSQL, for ten minutes."""
    c = site(env)
    gone = [c.a1]
    if env.long:
        c.three_authorities()
        pg = postgres(env)
        pg.prepare(c.a1)
        c.a1.ok("mirror", "enable", "--dsn", pg.dsn())
        caught_up(c.a1)
        gone += [c.a2, c.a3, pg]
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    flow = c.peer(c.net.space_of("n1"), "flow", FAR, "--send")
    flow.stdout.readline()
    for one in gone:
        one.kill9()
    since = time.time()
    while time.time() - since < (600 if env.long else 3):  # a word is good for 1.2 s
        comes(flow)
    flow.send_signal(signal.SIGTERM)
    told = json.loads(flow.communicate()[0])
    expect(not told["error"], "the connection went on", told["error"])
    gap = max(b - a for a, b in zip(told["times"], told["times"][1:]))
    print(f"    {told['times'][-1] - since:.0f} s without authorities: at most {gap:.2f} s without an answer", flush=True)
    c.n6.kill9()
    wait_until(lambda: not reaches(c), "n5 to stop, for it cannot know what n6 does")
    c.n6.start(wait=False)
    wait_until(lambda: reaches(c), "n5 to go on once n6 answers again")
    c.n5.kill9()
    always(3, lambda: not reaches(c), "n6 took over, and nobody decided that")
    for one in gone[:2]:
        one.start(wait=False)
    wait_until(lambda: reaches(c), "n6 to lead there once there are authorities again")


def test_node_that_is_added_takes_over_for_those_who_are_connected(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    c.a1.ok("pool", "add", "office", "n6")
    wait_until(lambda: len(items(c.a1.cli("session", "list"))) == 2, "the person to have a way to n6, too")
    c.a1.kill9()  # It may have relayed the session, so some packets can be lost now.
    expired = time.monotonic() + 2  # The leader's last renewal lasts for 1.2 s.
    wait_until(lambda: time.monotonic() > expired and reaches(c), "n5 to forward with the renewals of n6 alone")
    c.a1.start()
    c.n5.kill9()
    c.wait_led_by("n6")
    wait_until(lambda: reaches(c), "the network to be reached by n6")


def test_node_that_is_added_while_no_other_answers_is_found_by_those_who_are_connected(env):
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
        c.a1.ok("node", "role", "add", name, "vpn-connector", "--yes")
    c.a1.ok("subnet", "create", "office", "--network", "10.20.0.0/16", "--node", "n5")
    c.a1.ok("grant", "create", "--node", "n1", "--resource", "office")
    p = c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    c.n5.freeze()  # as without power: it says nothing of its end
    c.a1.ok("pool", "add", "office", "n6")
    os.set_blocking(p.stderr.fileno(), False)
    wait_until(lambda: "lost the path to office" in p.stderr.readline(), "the person to be told")
    wait_until(lambda: [s for s in items(c.a1.cli("session", "list")) if s["egress_node_name"] == "n6"], "the person to have a way to n6")


def test_node_without_its_wire_into_the_network_leaves_it_to_the_next(env):
    """And one whose wire comes later than the node, as at a boot, leads by that wire."""
    c = Site(env)
    c.init()
    for name in ("n1", "n5", "n6"):
        c.enroll(name)
    n6 = c.net.space_of("n6")
    ip("-n", n6, "link", "set", "lan", "down")
    c.office("--address", SHARED)
    wait_until(lambda: "snat ip to" in c.looks("n6"), "n6 to be ready")
    ip("-n", n6, "link", "set", "lan", "up")
    wait_until(lambda: "lan/forwarding:1" in (now := c.looks("n6")) and "eth0/forwarding:0" in now, "n6 to forward by its wire alone")
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    c.wire("n5", "down")
    c.wait_led_by("n6")
    wait_until(lambda: reaches(c), "the network to be reached by n6")
    ip("-n", n6, "link", "set", "lan", "down")
    v = wait_until(lambda: (v := c.vpn())["state"] == "blocked" and v, "the state to be told")
    expect("lan, which connects this host to the subnet, is down" in v["detail"], "why nobody leads there", v)
    c.wire("n5", "up")
    wait_until(lambda: reaches(c), "the network to be reached by n5 again")


def silences(times, begun):
    """The longest one after each of the failures, by their kind."""
    ends = [since for _, since in begun[1:]] + [time.time()]
    gaps = {}
    for (way, since), end in zip(begun, ends):
        near = times[bisect.bisect(times, since) - 1:bisect.bisect(times, end)]
        gaps.setdefault(way, []).append(max(b - a for a, b in zip(near, near[1:])))
    return gaps


def fail_in_turns(env, relayed):
    """Killed, frozen, cut off, without power, stopped, and moved by hand, each right after the other node came back. `--long`: twenty times
    each, and while the first of three authorities is dead. Returns the longest time without a packet, by the kind of failure."""
    c = site(env, "--address", SHARED)
    if relayed:
        c.net.cut(c.n1, c.n5)
        c.net.cut(c.n1, c.n6)
    c.connect()
    wait_until(lambda: reaches(c), "the network to be reached")
    if env.long:
        c.three_authorities()
        c.a1.kill9()
        c.admin = c.wait_leader().name
        always(3, lambda: reaches(c), "the tunnel goes on")  # a new leader waits until the words of the one before are over
    admin = c.nodes[c.admin]

    def cut(node, verb):
        for other in c.nodes.values():
            if other is not node:
                getattr(c.net, verb)(node, other)

    def power(node, state):
        ip("-n", c.net.router, "link", "set", c.net.wires[node.name], state)
        c.wire(node.name, state)
        (node.start if state == "up" else node.kill9)()
    ways = {"killed": (lambda n, _: n.kill9(), lambda n: n.start()), "frozen": (lambda n, _: n.freeze(), lambda n: n.thaw()),
            "cut off": (lambda n, _: cut(n, "cut"), lambda n: cut(n, "mend")),
            "without power": (lambda n, _: power(n, "down"), lambda n: power(n, "up")),
            "stopped": (lambda n, _: n.stop(), lambda n: n.start()),
            "moved": (lambda _, to: admin.ok("subnet", "move", "office", to.name), lambda n: None)}
    witness = c.peer(c.lan, "watch", SHARED)
    witness.stdout.readline()
    flow = c.peer(c.net.space_of("n1"), "flow", FAR, "--receive")
    flow.stdout.readline()
    beat = c.peer(c.net.space_of("n1"), "beat", FAR)
    beat.stdout.readline()
    comes(beat)  # a silence is counted from the last answer before it
    begun = []
    for _ in range(20 if env.long else 1):
        for way, (harm, mend) in ways.items():
            owner, other = (c.n5, c.n6) if c.vpn()["owner_name"] == "n5" else (c.n6, c.n5)
            comes(flow)
            begun.append((way, time.time()))
            harm(owner, other)
            c.wait_led_by(other.name)
            comes(flow)
            witness.stdout.readline()  # Until the sender changes, the client may receive data through the previous router.
            comes(beat)
            mend(owner)
            owner.wait_healthy(admin)
            wait_until(lambda name=owner.name: "snat ip to" in c.looks(name), "the tunnel of who may be the next one to be ready")
    comes(flow)
    flow.send_signal(signal.SIGTERM)
    witness.send_signal(signal.SIGTERM)
    beat.send_signal(signal.SIGTERM)
    told, seen = json.loads(flow.communicate()[0]), json.loads(witness.communicate()[0].splitlines()[-1])
    expect(not told["error"], "the connection went on", told["error"], told["times"][-1:], begun, seen)
    packets, answers = silences(json.loads(beat.communicate()[0]), begun), silences(told["times"], begun)
    for what, gaps in (("a packet", packets), ("an answer on the connection", answers)):
        for way, all_of in gaps.items():
            print(f"    {way}: {', '.join(f'{g:.2f}' for g in sorted(all_of))} s without {what}", flush=True)
    expect(seen["changes"] == len(begun), "the far end saw one node at a time", seen, len(begun))
    expect(not env.long or max(map(max, answers.values())) < 4, "the connection stood still for too long", answers)
    return {way: max(all_of) for way, all_of in packets.items()}


def test_one_connection_goes_on_however_often_its_nodes_fail(env):
    longest = fail_in_turns(env, relayed=False)
    expect(not env.long or all(gap <= (0.3 if way == "moved" else 2) for way, gap in longest.items()), "packets flow again in time", longest)


def test_one_connection_goes_on_where_only_relays_lead_to_its_nodes(env):
    """A node that has just come back is not in the relays' routes yet."""
    longest = fail_in_turns(env, relayed=True)
    expect(not env.long or all(gap <= (1 if way == "moved" else 3) for way, gap in longest.items()), "packets flow again in time", longest)
