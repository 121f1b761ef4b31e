"""Clocks that are wrong, and clocks that jump: elections, leases of attention and staleness use
the monotonic clock; what the wall clock decides is decided by the leader's, once, and never goes back."""

import datetime
import time

from lib import OK, expect, free_port, items, wait_until
from clocks import Clock
from cluster_tests import all_items, events
from doctor_tests import doctor
from services import Person

HOUR = 3600


class SkewedClock(Clock):
    """The wall clock of one node; its daemon has it when it is started again."""

    def __init__(self, env, node):
        super().__init__(env, node.dir + ".clockskew")
        node.environment = self.environment
        node.run_args = [*node.run_args, "--agent-heartbeat", "700ms"]


def seconds_until(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() - time.time()


def offset_near(node, seconds):
    """Until the node says how far its clock is ahead."""
    def near():
        ms = node.status()["clock_ahead_ms"]
        expect(abs(ms / 1000 - seconds) < 30, f"{node.name} about {seconds} s ahead", ms)
        return True
    return wait_until(near, f"{node.name} to see its clock")


def skewed(env, c):
    """Every node started again, each with a clock of its own."""
    c.stop_all()
    clocks = {n.name: SkewedClock(env, n) for n in c.nodes.values()}
    c.start_all()
    return clocks


def test_clock_skew_is_told_and_harms_nothing_before_an_hour(env):
    """Runbook "a clock that is wrong": a node, a follower, and the leader, each an hour off in turn, jumping
    both ways under load. Nobody is elected, nobody goes stale, no command is lost, and each offset is told."""
    # A busy machine alone must elect nobody.
    c = env.cluster(authorities=3, nodes=1, run_args=("--heartbeat", "300ms", "--election", "3s"))
    clocks = skewed(env, c)
    leader = c.wait_leader()
    follower = c.others(leader)[0]
    term = leader.status()["term"]
    # A node can go stale while it reconnects after a start, before any clock is wrong.
    wait_until(lambda: all(n["last_heartbeat_at"] and n["health_status"] == "healthy" for n in all_items(leader, "node")),
               "a heartbeat of every node")
    before = len(all_items(leader, "audit"))
    for node in (c.n1, follower):
        for seconds in (HOUR, -HOUR, 0):
            clocks[node.name].ahead(seconds)
            offset_near(node, seconds)
            leader.ok("token", "create")
    made = []
    for seconds in (HOUR, -HOUR, 0):
        clocks[leader.name].ahead(seconds)
        offset_near(leader, seconds)  # a majority's clocks say whose is wrong
        made.append(leader.ok("token", "create", "--ttl", "2h"))
        c.others(leader)[0].ok("node", "role", "add", "n1", "relay-node")
        wait_until(lambda: "relay-node" in c.n1.roles(), "n1 to get a role")
        leader.ok("node", "role", "remove", "n1", "relay-node")
        wait_until(lambda: "relay-node" not in c.n1.roles(), "n1 to lose it")
    expect(leader.status()["term"] == term, "nobody was elected", term, leader.status()["term"])
    expect(not [e for e in all_items(leader, "audit")[before:] if e["event_type"] == "health_changed" and
                "stale" in str(e["details"])], "nobody went stale")
    # What is decided is stamped by a majority's clocks, and the audit is in order.
    times = [e["created_at"] for e in sorted(all_items(leader, "audit"), key=lambda e: e["seq"])]
    expect(times == sorted(times), "the audit's times rise", times[-5:])
    expect(made[1]["expires_at"] >= made[0]["expires_at"], "as do deadlines", made)
    expect(abs(seconds_until(made[0]["expires_at"]) - 2 * HOUR) < 300, "by the right clock", made[0])
    leader.ok("audit", "verify")
    c.one_digest()


def test_a_host_joins_under_a_leader_whose_clock_is_two_hours_ahead(env):
    """What it certifies is valid at once: it goes by the clocks of a majority. `rap cluster show` and `rap doctor` name it
    on each authority."""
    c = env.cluster(authorities=3, nodes=0)
    clocks = skewed(env, c)
    leader = c.wait_leader()
    clocks[leader.name].ahead(2 * HOUR)
    for asked in c.nodes.values():
        wait_until(lambda a=asked: [r for r in a.ok("cluster", "show")["reasons"]
                                    if f"the clock of authority {leader.name} is 7" in r], "its clock to be named")
    failed, checks = doctor(c.others(leader)[0])
    expect("clock_skew" in failed and "of this authority is 7" in failed["clock_skew"]["text"], "named", checks)
    expect(leader.name in failed["clock_skew"]["subject"], "whose clock it is", failed)
    token, _ = c.token("--uses", "1", "--ttl", "1h", via=leader)
    early = c.add("early")
    joining = early.join_start(token)
    c.approve(c.pending("early", leader), leader)
    expect(joining.wait(30) == OK, "a node joins")
    early.start()
    clocks[leader.name].ahead(0)
    c.settle()
    leader.ok("audit", "verify")


def test_a_lone_authority_that_was_a_day_ahead_is_set_right(env):
    """Nobody contradicts it while it decides. Once its clock is right the log's time goes back, and people decide again."""
    from api_tests import Laptop
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    clocks = skewed(env, c)
    far = Laptop(env, name="far").log_in(c.a1, f"127.0.0.1:{port}", "boss", "--role", "platform_admin")
    far.ok("group", "create", "before")
    clocks["a1"].ahead(24 * HOUR)
    c.a1.ok("token", "create")
    clocks["a1"].ahead(0)
    expect(far.rap("group", "create", "during").rc != OK, "the log is a day ahead")
    expect([r for r in c.a1.ok("cluster", "show")["reasons"] if "the log time is" in r], "the cluster says so")
    waited = [0]

    def set_back():  # the minute that the leader waits goes by quickly
        waited[0] += 5000
        clocks["a1"].slept(-waited[0])
        return events(c.a1, "clock_set_back")
    wait_until(set_back, "the log's time to be set back")
    wait_until(lambda: far.rap("group", "create", "after").rc == OK, "the administrator to decide")
    c.a1.ok("audit", "verify")


def test_a_node_whose_clock_is_set_after_it_subscribed_gets_a_new_configuration(env):
    """A resumed virtual machine reconnects before its clock is corrected, so its configuration still looks valid to it."""
    c = env.cluster(authorities=1, nodes=1)
    clocks = skewed(env, c)
    weekend = 2 * 24 * HOUR

    def has_new_configuration(node):
        return node.is_ready() and seconds_until(node.get("/v1/config")["expires_at"]) > weekend
    wait_until(lambda: c.n1.status()["connected"], "n1 to subscribe")
    c.settle()
    c.n1.stop()
    clocks["a1"].ahead(weekend)
    wait_until(lambda: has_new_configuration(c.a1), "a1 to sign a new configuration")
    c.n1.start()
    offset_near(c.n1, -weekend)  # it has subscribed and a heartbeat was answered
    clocks["n1"].ahead(weekend)
    wait_until(lambda: has_new_configuration(c.n1), "n1 to get a new configuration")


def test_a_cluster_that_slept_through_a_weekend_is_well_when_it_wakes(env):
    """Virtual machines on a laptop: no session notices, and every configuration is too old."""
    c = env.cluster(authorities=3, nodes=1)
    clocks = skewed(env, c)
    for days in (2, 4):  # by the second time nothing is left to decide that would bring a new one anyway
        for clock in clocks.values():
            clock.ahead(days * 24 * HOUR)
        for node in c.nodes.values():
            wait_until(lambda: node.is_ready() and seconds_until(node.get("/v1/config")["expires_at"]) > days * 24 * HOUR,
                       f"{node.name} to have a configuration of today")


def test_a_refused_connection_is_not_audited_again_a_minute_later(env):
    """Repeated refusals are audited together after a minute, and before any newer refusal."""
    c = env.cluster(authorities=1, nodes=0)
    clock = skewed(env, c)["a1"]
    ana = Person(env, "ana", c.a1).log_in(c.a1)

    def refusals():
        return [(e["resource"], e["details"]["count"]) for e in items(c.a1.cli("audit", "list", "--event-type", "access_refused"))]

    def connect(name):
        c.a1.ok("resource", "create", name, "--node", "a1", "--protocol", "tcp", "--target", f"localhost:{free_port()}")
        expect(ana.rap("connect", "--stdio", name).rc != OK, "ana has no grant")
        wait_until(lambda: name in dict(refusals()), "the refusal to be audited")

    connect("first")
    clock.ahead(61)
    connect("second")
    expect(sorted(refusals()) == [("first", 1), ("second", 1)], "each refusal counts once", refusals())
