"""The entry node chooses a member of a pool that is near and that works."""

import collections
import contextlib
import getpass
import json
import os
import subprocess
import sys

from lib import DENIED, OK, expect, items, wait_until
from netns import NetCluster, ip
from services import Person, Sshd, spawn

PEER = os.path.join(os.path.dirname(__file__), "member_peer.py")
PORT = 7001


class PoolScene:
    """Users work on n1. The other nodes are the members of the resource `db`, whose target is a host of its own."""

    def __init__(self, env, members):
        self.env, self.c, self.last_command = env, NetCluster(env), None
        self.c.bootstrap(1, nodes=members + 1)
        self.net, self.admin = self.c.net, self.c.a1
        self.members = [self.c.nodes[f"n{i}"] for i in range(2, members + 2)]
        self.target_prefix = ["ip", "netns", "exec", self.net.host("target")]
        self.target = self.net.addresses["target"]
        server = spawn(env, [*self.target_prefix, sys.executable, PEER, "serve", PORT], stdout=subprocess.PIPE)
        expect(server.stdout.readline() == b"ready\n", "the target listens")
        self.admin.ok("pool", "create", "p")
        for node in self.members:
            self.admin.ok("pool", "add", "p", node.name)
        self.admin.ok("resource", "create", "db", "--pool", "p", "--protocol", "tcp", "--target", f"{self.target}:{PORT}")

    def name_of(self, address):
        return next((name for name, own in self.net.addresses.items() if own == address), address)

    def connect(self, login):
        """Returns a function that makes connections as a new user. It counts them by member, and returns the longest time."""
        user = Person(self.env, login, self.c.n1).log_in(self.admin, "db")
        port, self.last_command = user.connect("db")

        def ask(count=20):
            results = json.loads(user.ok(sys.executable, PEER, "ask", port, count))
            return collections.Counter(self.name_of(address) for address, _ in results), max(s for _, s in results)
        return ask

    def sessions(self, login):
        """The serving nodes of the user's sessions, open or closed."""
        return sorted(s["egress_node_name"] for s in items(self.admin.cli("session", "list", "--all", "--limit", "500")) if s["login"] == login)

    @contextlib.contextmanager
    def without_target(self, node, how):
        """`how` is "prohibit" or "blackhole"."""
        rule = ("from", self.net.addresses[node.name], "to", self.target, how)
        ip("-n", self.net.router, "rule", "add", *rule)
        yield
        ip("-n", self.net.router, "rule", "del", *rule)


@contextlib.contextmanager
def frozen(node):
    node.freeze()
    yield
    node.thaw()


@contextlib.contextmanager
def killed(node):
    node.kill9()
    yield


def test_a_pool_uses_its_nearest_member_until_that_member_fails(env):
    """`--long` adds two faults, and makes 20 connections after each."""
    scene = PoolScene(env, members=2)
    far, near = scene.members
    scene.net.delay(far, 60)
    faults = {"refused": scene.without_target(near, "prohibit"), "frozen": frozen(near)} if env.long else {}
    faults |= {"black-holed": scene.without_target(near, "blackhole"), "killed": killed(near)}
    count = 20 if env.long else 5
    for login, fault in faults.items():
        ask = scene.connect(login)  # A new lease has no demotion from the previous fault.
        used, _ = ask(5)
        expect(used == {near.name: 5}, f"{login}: the nearest member serves", used)
        with fault:
            used, longest_s = ask(count)
            print(f"    {login}: the slowest connection took {longest_s:.2f} s", flush=True)
            expect(set(used) == {far.name}, f"{login}: every connection works through the other member", used)
    os.set_blocking(scene.last_command.stderr.fileno(), False)
    wait_until(lambda: b"the session continues" in (scene.last_command.stderr.readline() or b""),
               "`rap connect` to move its session to the remaining member")


def test_rap_connect_outlasts_the_replacement_of_every_member(env):
    """The members are an ordinary node, an authority, and the user's own node. Each learns of its removal at another moment."""
    scene = PoolScene(env, members=2)
    c, admin = scene.c, scene.admin
    admin.ok("pool", "remove", "p", "n3", "--yes")
    ask = scene.connect("ana")
    command = scene.last_command
    os.set_blocking(command.stderr.fileno(), False)

    def wait_moved(successor):
        def has_moved():
            expect(command.poll() is None, "`rap connect` still runs", command.poll())
            return b"the session continues" in (command.stderr.readline() or b"")
        wait_until(has_moved, f"the session to move to {successor.name}")
        expect((used := ask(3)[0]) == {successor.name: 3}, f"{successor.name} serves", used)

    for former, successor in ((c.n2, c.a1), (c.a1, c.n1), (c.n1, c.n2), (c.n2, c.n3)):
        admin.ok("pool", "add", "p", successor.name, "--yes")
        admin.ok("pool", "remove", "p", former.name, "--yes")
        wait_moved(successor)

    admin.ok("pool", "add", "p", "n2", "--yes")
    c.n3.kill9()
    wait_moved(c.n2)

    admin.ok("pool", "add", "p", "a1", "--yes")
    session = wait_until(lambda: [s for s in items(admin.cli("session", "list")) if s["egress_node_name"] == "n2"], "the session")
    admin.ok("session", "end", session[0]["id"], "--yes")
    expect(command.wait(10) == DENIED, "an ended session does not move", command.stderr.read())


def test_a_relayed_member_is_ranked_by_its_whole_path(env):
    scene = PoolScene(env, members=2)
    direct, relayed = scene.members
    scene.admin.ok("node", "role", "add", "a1", "relay-node")
    scene.net.cut(scene.c.n1, relayed)
    scene.net.delay(direct, 80)
    ask = scene.connect("ana")
    wait_until(lambda: ask(1)[0] == {relayed.name: 1}, "the relayed member to be measured")
    used, _ = ask()
    expect(used == {relayed.name: 20}, "a near member behind a relay wins", used)
    scene.net.delay(relayed, 200)
    wait_until(lambda: ask(1)[0] == {direct.name: 1}, "the longer path to be measured")


def test_ties_spread_over_a_large_pool_and_a_ninth_member_takes_over(env):
    scene = PoolScene(env, members=10)
    users = [scene.connect(f"user{i}") for i in range(16)]
    chosen = collections.Counter(ask(5)[0].most_common(1)[0][0] for ask in users)
    print(f"    16 devices chose {dict(chosen)}", flush=True)
    expect(len(chosen) >= 4 and set(chosen) <= {n.name for n in scene.members}, "the devices spread over the members", chosen)
    survivor = scene.members[-1]
    for node in scene.members[:-1]:
        node.kill9()
    for ask in users:  # Some leases lack the survivor, except with a probability of 3 %.
        wait_until(lambda ask=ask: ask(1)[0] == {survivor.name: 1}, "the last member to serve", 120)


def test_rap_ssh_avoids_a_member_that_cannot_reach_the_server(env):
    """`rap ssh` binds the connection to one member before ssh starts, because it must name that member's host key."""
    scene = PoolScene(env, members=2)
    far, near = scene.members
    scene.net.delay(far, 40)
    sshd = Sshd(env, scene.target, prefix=scene.target_prefix, port=2222)
    scene.admin.ok("resource", "create", "shell", "--pool", "p", "--protocol", "ssh", "--target", sshd.target)
    for how in ("prohibit", "blackhole"):
        user = Person(env, how, scene.c.n1).log_in(scene.admin, "shell")

        def member(user=user):
            r = user.rap("ssh", "-i", sshd.key, f"{getpass.getuser()}@shell", "echo $SSH_CONNECTION")
            expect(r.rc == OK, "a shell opens", r)
            return scene.name_of(r.out.split()[0])
        expect(member() == near.name, "the nearest member serves")
        with scene.without_target(near, how):
            expect(member() == far.name, f"{how}: the first command uses the other member")
        wait_until(lambda how=how: far.name in scene.sessions(how), "the session to be reported")
        expect(scene.sessions(how) == sorted((near.name, far.name)), "each command has one session", scene.sessions(how))
