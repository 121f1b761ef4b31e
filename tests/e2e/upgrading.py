"""Fixtures for the upgrade tests: clusters that run a release, and the steps of docs/operate/upgrade.md."""

import contextlib
import os
import time

from cluster_tests import all_items
from computers import Computer
from lib import DENIED, LIBC, LIMIT, NOT_FOUND, OK, Cluster, expect, in_parallel, releases, wait_until
from services import Echo, Person
from workload_tests import apply, wait_state

CLONE_NEWNET = 0x40000000

# The first release that has each kind of object, by the noun of its `list` command.
FIRST_RELEASE = {"node": "9e0db4a", "token": "9e0db4a", "role": "9e0db4a", "group": "9e0db4a",
                 "organization": "9e0db4a", "resource": "9e0db4a", "user": "abb2254", "device": "abb2254",
                 "grant": "abb2254", "team": "c5a8116a", "workload": "c5a8116a", "vpn": "c5a8116a",
                 "peer": "87c776b1", "feed": "87c776b1", "access": "87c776b1", "release": "87c776b1",
                 "sso": "76be9ee4"}
# Fields that change when a process restarts or a subnet's standby gateway takes over.
VOLATILE = {"node": {"last_seen_at", "last_heartbeat_at", "health_status", "agent_version", "load"},
            "resource": {"status", "health", "health_detail", "health_note", "failing_nodes", "offline_nodes", "problem"},
            "workload": {"state", "running_count"},
            "vpn": {"owner_node_id", "owner_name", "token", "owned_at", "cause", "state", "detail"},
            "device": {"last_handshake_at", "last_endpoint"},
            "peer": {"synced_at", "stale_at", "state", "detail"},
            "feed": {"sent_seq", "sent_at", "behind"},
            "sso": {"scim_request_at"}}


def is_older(commit, other):
    return releases().index(commit) < releases().index(other)


def has(commit, noun):
    """Whether a release has this kind of object."""
    return not is_older(commit, FIRST_RELEASE[noun])


@contextlib.contextmanager
def using_release(env, commit):
    """Nodes that are added and programs that users start in this block run the release."""
    current, env.rap = env.rap, env.release(commit)
    try:
        yield
    finally:
        env.rap = current


class LoopbackCluster(Cluster):
    """A cluster whose nodes have no rap-net, also if this machine runs one."""

    def __init__(self, env, name="c"):
        super().__init__(env, os.path.join(env.folder, name))
        env.clusters.append(self)

    def add(self, name, port=None):
        node = super().add(name, port)
        node.environment = {"RAP_NET_SOCKET": os.path.join(self.folder, "absent.sock")}
        return node


def old_cluster(env, commit, authorities, nodes):
    """A running cluster that the release created."""
    with using_release(env, commit):
        c = LoopbackCluster(env, commit).bootstrap(authorities, nodes)
        wait_for_the_level(c.a1)  # a new cluster of an older release starts at a lower level
        return c


def upgrade(node):
    node.stop()
    node.rap = node.env.rap
    node.start()


def upgrade_at_once(c):
    """The upgrade from a release before 0.4.0."""
    c.stop_all()
    for node in c.nodes.values():
        node.rap = c.env.rap
    c.start_all()
    wait_for_the_level(c.a1)


def wait_for_the_level(node, limit=LIMIT):
    """Waits until the cluster is at the highest schema level that the node supports, and returns that level."""
    def raised():
        s = node.status()
        expect("level" in s and s["level"] == s["level_known"], "the highest level", s)
        return s["level"]
    return wait_until(raised, "the schema level to rise", limit)


def make_leader(c, node):
    """Each transfer must succeed, but an election can follow it before the test has seen the new leader."""
    deadline = time.monotonic() + LIMIT
    while c.wait_leader() is not node:
        expect(time.monotonic() < deadline, f"{node.name} does not keep the leadership")
        node.ok("authority", "transfer", node.name, "--yes")


def audit_hashes(node):
    return [e["hash"] for e in all_items(node, "audit", "--limit", "500")]


def expect_replicas_agree(c):
    """All authorities have one state digest and one audit log."""
    c.settle()
    c.one_digest()
    # Refusals are still being appended, so the logs are compared at one event. Its hash covers all earlier events.
    first, *others = c.authorities()
    head = audit_hashes(first)[-1]
    wait_until(lambda: all(head in audit_hashes(n) for n in others), f"every audit log to reach the head of {first.name}")


def echo_on(node):
    """An Echo on the loopback interface of the node's host, which may be a network namespace."""
    def listen(_):
        if node.prefix:
            with open(f"/run/netns/{node.prefix[-1]}", "rb") as namespace:
                expect(LIBC.setns(namespace.fileno(), CLONE_NEWNET) == 0, "the thread enters the namespace")
        return Echo(node.env)
    return in_parallel(1, [None], listen)[0]  # A separate thread, because setns affects the calling thread.


def is_kept(before, now):
    """A nested object may have new fields too."""
    if isinstance(before, dict) and isinstance(now, dict):
        return all(k in now and is_kept(v, now[k]) for k, v in before.items())
    return before == now


def reaches(user, resource):
    r = user.rap("connect", resource, "--stdio", stdin="hello\n")
    return r.rc == OK and r.out == "hello\n"


def has_alert(via, kind):
    return any(alert["kind"] == kind for alert in via.get("/v1/alerts?status=open")["items"])


class Feature:
    """Creates objects of one kind with the release, in the deployment `d`."""

    def __init__(self, d):
        self.d, self.env, self.c = d, d.env, d.c

    def expect_access(self):
        """Uses the objects and changes nothing, so it can run after each step of an upgrade."""

    def expect_unchanged(self, via):
        """Compares what the authority `via` has with what the release had, beyond the lists of objects."""

    def expect_changes(self, via):
        """Changes the objects once, and checks the effect."""
        raise NotImplementedError

    def open_sessions(self):
        """Returns the sessions that must survive a rolling upgrade, by description. Each echoes its input."""
        return {}

    def expect_sessions(self, upgraded):
        """Checks the open sessions that do not echo, after the upgrade of a node."""

    def install(self, node):
        """Replaces the other programs on the host of a stopped node with those beside `node.rap`."""

    def upgrade_clients_and_peers(self):
        """A client continues with the profile and the background node's data that the release wrote."""
        for client in vars(self).values():
            if isinstance(client, Computer):
                client.end()
                client.program = self.env.rap

    def restored(self, lost_dir):
        """Does what the manual asks for after a restore on a new host."""


class Deployment:
    """The objects that a release created in a cluster, as far as it has them, and the checks that they still work.

    The users work on n1. `server` serves the resource "echo" and runs the workload. Ana has a grant of her own, Carl
    has one through the team "dev", and Bob has none."""

    def __init__(self, env, commit, c, server):
        self.env, self.commit, self.c, self.server = env, commit, c, server
        self.echo, self.granted, self.pid, self.added_nodes = echo_on(server), [], None, []
        with using_release(env, commit):
            self.create_basics()
            if has(commit, "user"):
                self.create_users()
            if has(commit, "workload"):
                apply(env, c.a1, f"name: worker\nrun: [/bin/sh, -c, 'echo started; exec sleep infinity']\n"
                                 f"nodes: [{server.name}]\n")
                self.pid = wait_state(c.a1, "worker", "running", server.name)["pid"]
            self.create_more()
        self.objects = {noun: self.listed(c.a1, noun) for noun in FIRST_RELEASE if has(commit, noun)}
        self.audit = audit_hashes(c.a1)

    def create_basics(self):
        a1, server = self.c.a1, self.server.name
        self.token_file, _ = self.c.token("--uses", "5")
        a1.ok("node", "role", "add", "n1", "relay-node", "--yes")
        a1.ok("node", "role", "add", "n1", "update-cache", "--org", "acme", "--yes")
        a1.ok("group", "create", "berlin")
        a1.ok("node", "set", "n1", "--group", "berlin")
        more = ("--allow-local", "on") if has(self.commit, "user") else ("--org", "acme")
        a1.ok("resource", "create", "echo", "--node", server, "--protocol", "tcp", "--target", self.echo.target, *more)
        if has(self.commit, "vpn"):
            if "vpn-connector" not in self.server.roles():
                a1.ok("node", "role", "add", server, "vpn-connector", "--yes")
            a1.ok("subnet", "create", "lab", "--network", "10.30.0.0/16", "--node", server)
            a1.ok("subnet", "set", "lab", "--enabled", "off", "--yes")

    def create_users(self):
        a1, n1 = self.c.a1, self.c.n1
        self.ana = Person(self.env, "ana", n1).log_in(a1)
        self.anas_grant = a1.ok("grant", "create", "--user", "ana", "--resource", "echo")
        self.bob = Person(self.env, "bob", n1).log_in(a1)
        self.granted.append(self.ana)
        if has(self.commit, "team"):
            self.granted.append(Person(self.env, "carl", n1).log_in(a1))
            a1.ok("team", "create", "dev")
            a1.ok("team", "add", "dev", "carl")
            a1.ok("grant", "create", "--team", "dev", "--resource", "ec*")

    def create_more(self):
        """A subclass creates its objects here."""

    def open_sessions(self):
        """Returns the sessions that must survive a rolling upgrade, by description. Each echoes its input."""
        return {"Ana's session": self.ana.start("connect", "echo", "--stdio")}

    def expect_sessions(self, upgraded):
        """A subclass checks its other open sessions here, after the upgrade of a node."""

    def install(self, node, program):
        """Puts a version on the host of a stopped node."""
        node.rap = program

    def upgrade(self, node):
        node.stop()
        self.install(node, self.env.rap)
        node.start()

    def install_everywhere(self):
        """Puts the new version on all hosts, which are stopped."""
        for node in self.c.nodes.values():
            self.install(node, self.env.rap)

    def restored(self, lost_dir):
        """Is called after a1 was restored on a new host. `lost_dir` is its previous data directory."""

    @staticmethod
    def listed(via, noun):
        return [{k: v for k, v in row.items() if k not in VOLATILE.get(noun, ())} for row in all_items(via, noun)]

    def forget_key_of(self, node):
        """A restored authority has a new key, a new certificate and the address of its new host."""
        row, = [n for n in self.objects["node"] if n["name"] == node.name]
        for field in [k for k in row if k in ("fingerprint", "address") or k.startswith("certificate_")]:
            del row[field]
        (row.get("facts") or {}).pop("jwt_key", None)

    def expect_unchanged(self, via, but=()):
        """The objects and the audit log are as the release listed them. Objects may have new fields. `but` names the
        nouns of which the test has added objects."""
        for noun, before in self.objects.items():
            now = self.listed(via, noun)
            expect(before, f"the release listed a {noun}")
            expect(noun in but or len(now) == len(before), f"the same number of {noun} objects", before, now)
            for was in before:
                changes = min(({k: (v, row.get(k)) for k, v in was.items() if k not in row or not is_kept(v, row[k])}
                               for row in now), key=len, default=was)
                expect(not changes, f"every field of a {noun} is kept", changes, was)
        expect(audit_hashes(via)[:len(self.audit)] == self.audit, "the same audit events, and more")
        expect(via.ok("audit", "verify")["ok"] is True, "the audit chain verifies")

    def try_echo(self, user):
        """Runs `rap connect`. The releases answer no_quorum if a busy machine delays the followers, so the command is
        repeated in that case while an authority runs the release."""
        has_old_authority = any(a.rap == self.env.release(self.commit) for a in self.c.authorities())

        def attempt():
            r = user.rap("connect", "echo", "--stdio", stdin="hello\n")
            expect(not (has_old_authority and "has no quorum" in r.err), "the leader has a quorum", r)
            return r
        return wait_until(attempt, f"an answer for {user.name}")

    def expect_access(self):
        """The logins still work, and the grants still decide."""
        for user in self.granted:
            r = self.try_echo(user)
            expect(r.rc == OK and r.out == "hello\n", f"{user.name} reaches the resource", r)
        if self.granted:
            r = self.try_echo(self.bob)
            expect(r.rc in (NOT_FOUND, DENIED) and r.out == "", "a user without a grant is refused", r)

    def expect_workload(self, via):
        """The process that the release started still runs, and the cluster controls it."""
        if self.pid is None:
            return
        now = wait_state(via, "worker", "running", self.server.name)
        expect(now["pid"] == self.pid, "the workload was not restarted", now, self.pid)
        expect(via.cli("workload", "logs", "worker").out.count("started") == 1, "its log is kept")
        via.ok("workload", "restart", "worker")
        wait_until(lambda: wait_state(via, "worker", "running", self.server.name)["pid"] != self.pid,
                   "the workload to restart")

    def expect_working(self, via):
        """Everything works, and the cluster accepts changes to the release's objects."""
        self.expect_access()
        self.expect_workload(via)
        expect([o["id"] for o in all_items(via, "organization")] == ["acme"], "a role names its organization")
        via.ok("node", "role", "remove", "n1", "update-cache", "--org", "acme", "--yes")
        wait_until(lambda: self.c.n1.roles() == ["relay-node"], "n1 to receive the change")
        self.c.enroll("n9", via=via, token_file=self.token_file)
