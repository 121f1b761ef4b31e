"""Sessions outlive what happens to hosts and networks. `tests/e2e/endure` is the long run."""

import os

import unheard
from access_tests import offer
from clock_tests import HOUR, Clock, seconds_until, skewed
from enduring import Enduring
from lib import OK, expect, items, wait_until
from overlay_tests import MIB
from services import Echo, Person, talk


def test_a_shell_and_a_transfer_outlive_every_trouble(env):
    Enduring(env, size=2 * MIB, mbit=16, asleep_s=5, cut_off_s=5).run()


def test_sessions_go_on_and_are_audited_without_authorities_and_postgresql(env):
    unheard.run(env, seconds=5, every=1)


def wait_for_extended_leases(c):
    """A node closes a session if its clock passes the lease's previous expiry before the extension arrives."""
    extended = items(c.a1.cli("audit", "list", "--event-type", "lease_extended"))
    expect(extended, "a lease was extended")
    wait_until(lambda: all(n.status()["config_version"] >= extended[-1]["authority_index"] for n in (c.n1, c.n2)),
               "the nodes to receive the extended leases")


def test_a_session_outlives_its_lease_as_long_as_its_grant_stands(env):
    """A lease lasts for eight hours. Who is still there after half of it gets a later end, but no longer session than the grant
    allows."""
    c = env.cluster(authorities=1, nodes=2)
    clocks, service = skewed(env, c), Echo(env)
    offer(c.a1, "db1", c.n2, service.target)
    offer(c.a1, "vault", c.n2, service.target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "vault", "--max-session", "6h")
    own = Clock(env, os.path.join(env.folder, "ops.clock"))
    ops.environ |= own.environment
    open_now = {name: ops.start("connect", name, "--stdio") for name in ("db1", "vault")}

    def ends():
        return {i["resource_name"]: i["expires_at"] for i in items(c.a1.cli("lease", "list"))}

    def later(hours):
        """First for who is still there, whose question is refused as long as the authority has another time."""
        own.lived(hours * HOUR)
        for client in open_now.values():
            talk(client)
        for clock in clocks.values():
            clock.ahead(hours * HOUR)

    def renewed():
        for client in open_now.values():  # it wakes, and sees what time it is
            expect(talk(client) == b"hello\n", "it goes on")
        return all(now > first[name] for name, now in ends().items())
    for client in open_now.values():
        expect(talk(client) == b"hello\n", "open")
    first = ends()
    later(5)
    wait_until(renewed, "later ends of both leases")
    wait_for_extended_leases(c)
    later(9)
    expect(open_now["vault"].wait(20) != OK, "six hours are over", open_now["vault"].stderr.read())
    expect(talk(open_now["db1"]) == b"hello\n", "nine hours, by a lease for eight")


def test_a_session_that_begins_in_the_last_seconds_of_a_lease_goes_on(env):
    c = env.cluster(authorities=1, nodes=2)
    clocks = [*skewed(env, c).values(), Clock(env, os.path.join(env.folder, "ops.clock"))]
    offer(c.a1, "db1", c.n2, Echo(env).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    ops.environ |= clocks[-1].environment

    def ends():
        return [i["expires_at"] for i in items(c.a1.cli("lease", "list"))]

    def before_its_end(seconds):
        for clock in clocks:
            clock.ahead(int(seconds_until(first)) - seconds)
    ops.ok(env.rap, "connect", "db1", "--stdio", stdin="hello\n")
    first, = ends()
    before_its_end(25)
    client = ops.start("connect", "db1", "--stdio")
    expect(talk(client) == b"hello\n", "open")
    wait_until(lambda: ends() != [first], "the lease to end, or to get a later end")
    wait_for_extended_leases(c)
    before_its_end(-60)
    expect(talk(client) == b"hello\n" and ends() > [first], "it goes on", ends())


def test_who_connects_just_after_the_authority_of_their_host_died_gets_a_lease_from_another(env):
    c = env.cluster(authorities=3, nodes=1)
    offer(c.a1, "db1", c.n1, Echo(env).target)
    ops = Person(env, "ops", c.n1).log_in(c.a1, "db1")
    follows, = [a for a in c.authorities() if a.id == c.n1.status()["connected_to"]]
    follows.kill9()
    expect(ops.ok(env.rap, "connect", "db1", "--stdio", stdin="hello\n") == "hello\n", "the service answers")
