"""`rap fault`: people break their own cluster on purpose, and it mends itself."""

import datetime
import json
import time

from lib import CONFLICT, DENIED, FAILED, LIMIT, NOT_FOUND, OK, USAGE, expect, has_quorum, items, wait_until
from cluster_tests import events
from partitions import wait_partition

QUICK = ("--agent-heartbeat", "300ms")


def allow(c):
    c.a1.ok("cluster", "update", "--faults", "allow", "--owner-dir", c.owner_dir())


def clock(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def here(node):
    return [f["kind"] for f in node.status()["faults"]]


def test_partition_of_the_leader_is_decided_audited_and_ends_by_itself(env):
    c = env.cluster(authorities=3, nodes=0, run_args=QUICK)
    leader = c.settle()
    ask = ("fault", "inject", "partition", "--nodes", leader.name, "--for", "18s", "--why", "drill")
    leader.refused(DENIED, "faults_forbidden", *ask)
    allow(c)
    wait_until(lambda: all(n.status()["faults_allowed"] for n in c.authorities()), "all to be told")
    rest = c.others(leader)
    made = rest[0].ok(*ask)
    expect(made["node_names"] == [leader.name] and made["status"] == "on", "it is on", made)
    wait_until(lambda: here(leader) == ["partition"], "the leader to be cut off")
    second = c.wait_leader(rest)
    expect(rest[0].ok("token", "create")["id"], "the majority decides")
    wait_until(lambda: not has_quorum(leader.status()), "the one that is cut off to know")
    expect(second.status()["faults_in_cluster"] == 1, "the others say that a fault is on")
    expect([f["reason"] for f in items(second.cli("fault", "list"))] == ["drill"], "it is listed")
    found = wait_partition(second, leader)
    expect(found["member_names"] == [leader.name], "who is out", found)
    # Nobody ends it, and another process goes on with it.
    leader.stop()
    leader.start(wait=False)
    wait_until(lambda: here(leader) == ["partition"], "it to be cut off still")
    wait_until(lambda: here(leader) == [], "the node to end it")
    c.settle()
    wait_until(lambda: items(second.cli("partition", "list"))[-1]["resolution"] == "healed", "the partition to be over")
    wait_until(lambda: not items(second.cli("fault", "list")), "the fault to be over")
    injected, = events(second, "fault_injected")
    expect(injected["details"]["reason"] == "drill" and injected["details"]["nodes"] == [leader.name] and
           injected["actor_id"].startswith("uid:"), "who, what and why is in the audit", injected)
    ended, = events(second, "fault_ended")
    expect(ended["details"]["outcome"] == "over", "and how it ended", ended)


def test_partitions_of_every_shape_are_listed_and_heal(env):
    """A majority that is cut off, a leader that hears and is not heard, and five in a ring, of whom each has two neighbours."""
    c = env.cluster(authorities=5, nodes=0, run_args=QUICK)
    c.settle()
    c.a1.ok("mesh", "set", "--overlay", "off", "--yes")  # or the ring heals at once, over the neighbours
    allow(c)
    wait_until(lambda: all(n.status()["faults_allowed"] for n in c.authorities()), "all to be told")

    def open_ones():
        return [p for p in items(c.a1.cli("partition", "list", "--stale")) if p["resolution"] is None]
    # While a partition is open, a new fault changes its members and adds no row.
    wait_until(lambda: not open_ones(), "any earlier partition to be resolved")
    for shape in ("majority", "one-way", "ring"):
        leader = c.settle()
        others, known = c.others(leader), len(items(c.a1.cli("partition", "list")))
        if shape == "majority":
            cuts = [("--nodes", ",".join(a.name for a in others[:3]))]
        elif shape == "one-way":
            cuts = [("--nodes", leader.name, "--one-way")]
        else:
            circle = c.authorities()
            cuts = [("--nodes", a.name, "--from", circle[(i + 2) % 5].name) for i, a in enumerate(circle)]
        for cut in cuts:
            leader.ok("fault", "inject", "partition", *cut, "--for", "8s", "--why", shape)
        wait_until(lambda n=known: len(items(c.a1.cli("partition", "list", "--stale"))) > n, f"{shape}: to be listed")
        wait_until(lambda: not open_ones(), f"{shape}: to heal by itself")


def test_fault_is_cleared_from_any_authority_and_needs_somebody_who_can(env):
    c = env.cluster(authorities=3, nodes=1, run_args=QUICK)
    leader = c.settle()
    allow(c)
    long = ("--for", "10m")
    for rc, slug, args in (
            (NOT_FOUND, "not_found", ("partition", "--nodes", "nobody", *long)),
            (USAGE, "invalid", ("partition", "--nodes", "a1,a1", *long)),
            (USAGE, "invalid", ("partition", "--nodes", "a1", "--for", "2h")),
            (USAGE, "invalid", ("partition", "--nodes", "a1", "--amount", "10%", *long)),
            (USAGE, "invalid", ("loss", "--nodes", "a1", "--amount", "10ms", *long)),
            (USAGE, "invalid", ("earthquake", "--nodes", "a1", *long))):
        leader.refused(rc, slug, "fault", "inject", *args)
    # No majority anywhere: two of three are alone, and so is the third.
    c.a1.ok("fault", "inject", "partition", "--nodes", "a2", *long)
    wait_until(lambda: here(c.a2) == ["partition"], "a2 to be cut off")
    c.settle([c.a1, c.a3])  # A leader that is cut off after it commits a fault cannot start that fault.
    c.a1.ok("fault", "inject", "partition", "--nodes", "a3", *long)
    wait_until(lambda: here(c.a2) == here(c.a3) == ["partition"], "two to be cut off")
    wait_until(lambda: not any(has_quorum(a.status()) for a in c.authorities()), "the majority to be gone")
    for a in (c.a2, c.a3):
        a.cli("fault", "clear", "--timeout", "1s")
        expect(here(a) == [], f"{a.name} is told by hand")
    leader = c.settle()
    wait_until(lambda: leader.cli("fault", "clear").rc == OK, "it to be written down")
    expect(items(leader.cli("fault", "list")) == [], "none is on")
    # Between two only, one way, and ended from a third.
    follower, third = c.others(leader)
    leader.ok("fault", "inject", "partition", "--nodes", follower.name, "--from", third.name, "--one-way", *long)
    wait_until(lambda: here(follower) == ["partition"], "the link to be cut")
    wait_until(lambda: has_quorum(follower.status()) and has_quorum(third.status()), "both to have the leader despite the cut")
    done = third.ok("fault", "clear", "--why", "enough")
    expect(done["cleared"] == 1 and here(follower) == [], "cleared", done)
    c.n1.stop()
    leader.refused(CONFLICT, "conflict", "fault", "inject", "partition", "--nodes", "n1", *long)
    expect(items(leader.cli("fault", "list")) == [], "who is away cannot end a fault by itself")
    c.n1.start()
    # Who forbids them ends them.
    leader.ok("fault", "inject", "loss", "--nodes", "n1", "--amount", "5%", *long)
    wait_until(lambda: here(c.n1) == ["loss"], "the node to lose packets")
    third.ok("cluster", "update", "--faults", "forbid")
    wait_until(lambda: here(c.n1) == [] and not c.n1.status()["faults_allowed"], "the node to stop that")
    third.refused(CONFLICT, "already_decided", "cluster", "update", "--faults", "forbid")


def test_paused_killed_and_diskless_authorities_come_back(env):
    c = env.cluster(authorities=3, nodes=0, run_args=QUICK)
    allow(c)
    leader = c.settle()
    victim = c.others(leader)[0]
    kill = ("fault", "inject", "kill", "--nodes", victim.name, "--for", "6s")
    leader.refused(CONFLICT, "no_way_back", *kill)
    leader.refused(CONFLICT, "no_way_back", "fault", "inject", "pause", "--nodes", "a1,a2,a3", "--for", "5s")
    victim.environment = {"RAP_SUPERVISED": "1"}  # this test starts it again
    victim.stop()
    victim.start()
    c.settle()
    # Killed, and away until the time is over, although it is started again at once.
    made = leader.ok(*kill)
    victim.process.wait(LIMIT)
    victim.process = None
    victim.start(wait=False)
    wait_until(lambda: "an injected fault delays the start of this node" in victim.log(), "it to say why")
    victim.wait_ready()
    expect(clock(made["ends_at"]) <= time.time() + 1, "it came when it was over")
    # A disk that is full ends an authority, again and again, until there is room.
    full = leader.ok("fault", "inject", "disk-full", "--nodes", victim.name, "--for", "4s")

    def ended():
        leader.ok("token", "create")  # that has to be written everywhere
        return victim.process.poll() is not None
    wait_until(ended, "it to end")
    expect("No space left on device" in victim.log(), "it says what is wrong")

    def supervised():
        if victim.process is None or victim.process.poll() is not None:
            victim.process = None
            victim.start(wait=False)
        return time.time() > clock(full["ends_at"]) + 1 and victim.cli("status", "--check", "--timeout", "1s").rc == OK
    wait_until(supervised, "it to be back")
    # A leader that does nothing is replaced, and finds its way back.
    leader = c.settle()
    rest = c.others(leader)
    leader.ok("fault", "inject", "pause", "--nodes", leader.name, "--for", "6s")
    wait_until(lambda: c.leader(rest) is not None, "another leader")
    c.settle()
    c.one_digest()


def test_clock_that_is_wrong_and_slow_disk_are_this_nodes_alone(env):
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    allow(c)
    c.a1.ok("fault", "inject", "clock", "--nodes", "n1", "--amount", "-2m", "--for", "4s")
    wait_until(lambda: c.n1.status()["clock_ahead_ms"] < -100000, "the clock to be behind")
    expect(abs(c.a1.status()["clock_ahead_ms"]) < 60000, "nobody else's is")
    wait_until(lambda: c.n1.status()["clock_ahead_ms"] > -60000, "the clock to be right again")
    c.a1.ok("fault", "inject", "disk-slow", "--nodes", "a1", "--amount", "700ms", "--for", "10m")
    wait_until(lambda: here(c.a1) == ["disk-slow"], "the disk to be slow")
    began = time.monotonic()
    c.a1.ok("token", "create")
    expect(time.monotonic() - began >= 0.7, "a decision waits for it")
    c.a1.ok("fault", "clear")


def play(c, node, name, *steps, out=None):
    """`rap fault run` of these steps."""
    path = f"{node.dir}.{name}.yaml"
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"name: {name}\nsteps:\n" + "".join(f"  - {{{s}}}\n" for s in steps))
    return node.cli("fault", "run", path, *(["--out", out] if out else []))


def test_scenario_breaks_the_cluster_and_judges_it(env):
    c = env.cluster(authorities=3, nodes=0, run_args=QUICK)
    allow(c)
    c.settle()
    history = c.a1.dir + ".jsonl"
    r = play(c, c.a1, "leader", "leader: elsewhere", "inject: partition, nodes: leader, for: 5s",
             "expect: leader within 10s", "expect: nothing acknowledged is lost", "clear: all", out=history)
    expect(r.rc == OK and r.json["verdict"] == "held" and r.json["acknowledged"] > 10 and r.json["noticed"],
           "it held, and something happened", r)
    with open(history, encoding="utf-8") as f:
        lines = [json.loads(line) for line in f]
    expect({x["type"] for x in lines} >= {"invoke", "ok", "info"} and
           [x["f"] for x in lines if x["process"] == "faults"] == ["partition", "clear"], "a history", lines[:5])
    expect(lines == sorted(lines, key=lambda x: x["t_ns"]), "in the order in which it happened")
    r = play(c, c.a1, "alone", "inject: partition, nodes: here, for: 4s", "expect: refused in the minority",
             "expect: leader within 20s")
    expect(r.rc == OK, "who is alone refuses, and comes back", r)
    c.a1.ok("mesh", "set", "--synthetic", "on", "--yes")
    r = play(c, c.a1, "stream", "leader: elsewhere", "stream: leader, for: 6s", "wait: 1s",
             "inject: partition, nodes: here, from: leader, for: 5s", "expect: streams survive")
    expect(r.rc == OK, "what was open goes on", r)
    r = play(c, c.a1, "wrong", "expect: refused in the minority within 1s")
    expect(r.rc == FAILED and r.json["violations"] == 1, "what does not hold is told", r)
    expect(items(c.a1.cli("organization", "list")) == [], "nothing is left behind")
    r = play(c, c.a1, "typo", "expect: laeder within 1s")
    expect(r.rc == USAGE and ".yaml:3: " in r.err and "did you mean leader" in r.err, "the line that is wrong", r)


def test_a_slow_leader_is_kept_when_nobody_else_can_say_that_it_does_nothing(env):
    """One of three is being upgraded: without the leader there is no majority."""
    c = env.cluster(authorities=3, nodes=0, run_args=QUICK)
    allow(c)
    leader = c.settle()
    asks, away = c.others(leader)
    away.stop()
    leader.ok("fault", "inject", "disk-slow", "--nodes", leader.name, "--amount", "4s", "--for", "12s")
    wait_until(lambda: here(leader) == ["disk-slow"], "the disk to be slow")
    asks.cli("token", "create")  # the answer may come too late
    wait_until(lambda: asks.cli("token", "create").rc == OK, "the disk to be well again")
    expect("temporarily ignoring an authority" not in asks.final_log(), "who asked hears the leader", asks.log()[-2000:])
