"""From one version to the next: directories that the version before wrote, groups of two versions, and
what the older one says of a newer state."""

import collections
import contextlib
import os
import re

from archive_tests import FEW, PART, make_events, wait_files
from cluster_tests import all_items
from lib import FAILED, LIMIT, OK, expect, items, run_rap, wait_until
from rights_tests import MORE, NOT_THERE, SAID, all_methods
from split_tests import NewCluster, begin, begin_args
from stolen_tests import let_idle
from storage_tests import FailingDisk
from witness_tests import believes


def old_cluster(env, authorities, nodes):
    """A running cluster of hosts of the version before."""
    new_rap, env.rap = env.rap, env.old_rap
    try:
        return env.new_cluster().bootstrap(authorities, nodes)
    finally:
        env.rap = new_rap


def upgrade(node):
    node.stop()
    node.rap = node.env.rap
    node.start()


def wait_for_the_level(c, limit=LIMIT):
    def raised():
        s = c.a1.status()
        expect(s.get("level") == s.get("level_known"), "the highest level", s)
        return s["level"]
    return wait_until(raised, "the schema level to rise", limit)


def test_a_directory_of_the_version_before_opens(env):
    c = old_cluster(env, authorities=3, nodes=1)
    c.a1.ok("role", "assign", "n1", "relay-node", "--yes")
    c.a1.ok("role", "assign", "n1", "update-cache", "--org", "acme", "--yes")
    before = {noun: items(c.a1.cli(noun, "list")) for noun in ("node", "token", "role", "audit")}
    c.stop_all()
    for n in c.nodes.values():
        n.rap = env.rap
    c.start_all()
    for noun in ("token", "role"):
        now = items(c.a1.cli(noun, "list"))
        kept = len(now) == len(before[noun]) and all(
            was.items() <= row.items() for was, row in zip(before[noun], now))
        expect(kept, f"the same {noun} list, but for fields that are new", before[noun], now)
    expect([n["fingerprint"] for n in items(c.a1.cli("node", "list"))] ==
           [n["fingerprint"] for n in before["node"]], "the same nodes")
    kept = {e["hash"] for e in items(c.a1.cli("audit", "list"))}
    expect(kept >= {e["hash"] for e in before["audit"]}, "the same audit rows, and more")
    expect(c.a1.ok("audit", "verify")["ok"] is True, "the audit chain verifies")
    wait_for_the_level(c)
    expect([o["id"] for o in items(c.a1.cli("organization", "list"))] == ["acme"],
           "who has a role is an organization")
    c.a1.ok("role", "unassign", "n1", "update-cache", "--org", "acme", "--yes")
    c.enroll("n2")


def test_a_long_audit_of_the_version_before_leaves_the_state(env):
    c = old_cluster(env, authorities=3, nodes=0)
    make_events(c.wait_leader(), 2 * PART, "old")
    before = [e["hash"] for e in all_items(c.a1, "audit", "--limit", "500")]
    for n in c.authorities():
        n.run_args = FEW
        upgrade(n)
    wait_for_the_level(c)
    wait_files(c.authorities(), 2)
    for n in c.authorities():
        now = [e["hash"] for e in all_items(n, "audit", "--limit", "500")]
        expect(now[:len(before)] == before, f"the same events on {n.name}", len(before), len(now))
        n.ok("audit", "verify")
    c.settle()
    c.one_digest()


def test_a_rolling_upgrade_keeps_approving(env):
    c = old_cluster(env, authorities=3, nodes=0)
    enrolled = []
    for node in c.authorities():
        upgrade(node)
        # Leadership goes round, so that either version leads the other.
        for leader in c.authorities():
            if c.wait_leader() is not leader:
                leader.ok("authority", "transfer", leader.name, "--yes")
                wait_until(lambda: c.leader() is leader,  # pylint: disable=cell-var-from-loop
                           f"{leader.name} to lead")
            enrolled.append(f"n{len(enrolled) + 1}")
            c.enroll(enrolled[-1], via=leader)
    wait_for_the_level(c)
    c.settle()
    c.one_digest()
    seen = {n["name"] for n in items(c.a1.cli("node", "list"))}
    expect(seen >= set(enrolled), "every host approved on the way", seen)


# What would end the cluster, or the test, when it is not refused.
NOT_ASKED = {"authority.remove", "authority.demote", "authority.transfer", "fault.inject", "backup.create", "cluster.local_admin",
             "mirror.enable"}


def ask_for_everything(node, methods, about):
    """Each change that the API knows, about what there is and what there is not, twice: most is refused. Of a version before,
    that does not know a method, the answer is another refusal. How many there were, by code."""
    codes = collections.Counter()
    for m in methods:
        body = {k: SAID.get(k) for k in m.body} | MORE.get(m.name, {})
        query = "?" + "&".join(f"{k}={SAID.get(k)}" for k in m.query) if m.query else ""
        for thing in (about, about, NOT_THERE):
            said = {k: [thing] if k == "nodes" else thing if k == "node" else v for k, v in body.items()}
            status, answer, _ = node.api(m.http, re.sub(r"\{\w+\}", thing, m.path) + query, said or None, timeout=30)
            if status >= 400 and isinstance(answer, dict):
                codes[answer.get("code")] += 1
    return codes


def same_everywhere(c):
    """One digest of the state, and one head of the audit."""
    c.settle()
    c.one_digest()

    def one_head():
        last = {all_items(n, "audit", "--limit", "500")[-1]["hash"] for n in c.authorities()}
        return len(last) == 1
    wait_until(one_head, "one head of the audit")


def test_a_leader_that_keeps_the_schema_at_an_old_level_is_left(env):
    """By the others, after five minutes (--long); else it dies, and cannot hold the level back by that, either."""
    c = old_cluster(env, authorities=3, nodes=0)
    file = let_idle(env, c, c.a3)
    with open(file, "w", encoding="ascii"):
        pass
    upgrade(c.a1)
    upgrade(c.a2)
    s = c.a1.status()
    expect(c.leader() is c.a3 and s["level"] < s["level_known"], "all know a higher level, and a3 leads", s)
    if not env.long:
        c.a3.kill9()
    wait_for_the_level(c, limit=420)
    expect(c.leader([c.a1, c.a2]) is not None, "another one to lead")
    expect(not env.long or "does not raise the schema level" in c.a1.log() + c.a2.log(), "why", c.a1.log()[-2000:])


def test_an_upgrade_goes_on_after_refusals(env):
    """Why something was refused is part of the state, so the new version has to say the same of old entries, which it reads
    again when it starts, and of new ones while two versions run."""
    c = old_cluster(env, authorities=3, nodes=2)
    methods = [m for m in all_methods() if m.http != "GET" and m.path.startswith("/v1/") and m.name not in NOT_ASKED]
    refused = ask_for_everything(c.a1, methods, "n1")
    expect(sum(refused.values()) > 50 and len(refused) > 1, "refusals of many kinds", refused)
    same_everywhere(c)
    for node in c.authorities():
        upgrade(node)
        same_everywhere(c)
        ask_for_everything(node, methods, "n2")
        same_everywhere(c)
    for node in c.authorities():
        node.expect_running()
        node.ok("audit", "verify")
    wait_for_the_level(c)
    same_everywhere(c)
    c.enroll("n3")


def test_a_cluster_from_before_gets_its_authority_set(env):
    """decision 0008: a cluster that was made before there were authority sets goes on as it was, until its owner
    vouches for the authorities; then its nodes ask for a majority."""
    c = old_cluster(env, authorities=3, nodes=1)
    for n in c.nodes.values():
        upgrade(n)
    wait_for_the_level(c)
    expect(not c.n1.ok("config", "verify")["witnessed"], "nobody was vouched for")
    r = c.a1.cli("authority", "anchor", "--owner-dir", c.n1.dir, "--yes")
    expect(r.rc != 0, "not without the owner's key", r)
    c.a2.ok("authority", "anchor", "--owner-dir", c.owner_dir(), "--yes")
    for n in c.nodes.values():
        wait_until(lambda n=n: believes(n, 3), f"{n.name} to believe three authorities")
    # Links follow by themselves, and a new one of the owner's goes on from there.
    c.a1.ok("authority", "remove", "a3", "--yes", "--force")
    wait_until(lambda: believes(c.n1, 2), "n1 to believe two")
    c.a1.ok("authority", "anchor", "--owner-dir", c.owner_dir(), "--yes")
    events = c.a1.ok("audit", "list", "--event-type", "authority_set_changed")["items"]
    expect([(e["details"]["members"], e["actor_kind"]) for e in events] ==
           [(3, "owner"), (2, "system"), (2, "owner")], "who vouched", events)
    wait_until(lambda: believes(c.n1, 2), "n1 to follow")
    c.enroll("n2")
    wait_until(lambda: believes(c.n2, 2), "a host that joins believes them too")


def test_the_version_before_refuses_a_newer_state_and_says_what_to_do(env):
    c = env.new_cluster()
    c.init()
    wait_for_the_level(c)
    c.a1.stop()
    c.a1.rap = env.old_rap
    c.a1.start(wait=False)
    rc = c.a1.process.wait(LIMIT)
    last = c.a1.log().splitlines()[-3:]
    expect(rc != 0, "the old binary to stop", rc)
    expect(any("unknown to this version" in line or "newer" in line for line in last),
           "the reason in its last lines", last)
    c.a1.process = None
    c.a1.rap = env.rap
    c.a1.start()
    c.a1.ok("token", "create")


def put_back(node):
    """docs/operations/upgrade.md: the version before, and what it left."""
    member = os.path.join(node.dir, "member")
    node.stop()
    for name in ("node.db", "raft.db"):
        with contextlib.suppress(FileNotFoundError):
            os.rename(os.path.join(member, name + ".before"), os.path.join(member, name))
            os.unlink(os.path.join(member, name + "-wal"))
    node.rap = node.env.old_rap


def test_a_node_goes_back_to_the_version_before(env):
    c = old_cluster(env, authorities=1, nodes=1)
    for node in (c.a1, c.n1):
        upgrade(node)
    wait_for_the_level(c)
    c.a1.ok("role", "assign", "n1", "relay-node", "--yes")
    wait_until(lambda: c.n1.roles() == ["relay-node"], "n1 to hear it")
    put_back(c.n1)
    c.n1.start()
    wait_until(lambda: c.n1.is_ready() and c.n1.roles() == ["relay-node"], "n1 to hear it again")


def test_the_only_authority_goes_back_where_the_new_version_never_served(env):
    c = old_cluster(env, authorities=1, nodes=0)
    _, token = c.token()
    FailingDisk(env, c.a1, restart=False).fail("write ENOSPC state.before")
    upgrade(c.a1)
    put_back(c.a1)
    c.a1.start()
    expect(token["id"] in [t["id"] for t in items(c.a1.cli("token", "list"))], "it has what it had")
    c.a1.ok("token", "create")


def test_a_cluster_goes_back_to_the_version_before(env):
    """From the backup that its leader made before the state got another form."""
    c = old_cluster(env, authorities=1, nodes=1)
    before = c.a1.status().get("level", 1)
    c.a1.ok("role", "assign", "n1", "relay-node", "--yes")
    for node in (c.a1, c.n1):
        upgrade(node)
    if wait_for_the_level(c) == before or run_rap(env.old_rap, "authority", "restore", "--help").rc != OK:
        return  # everything has the form that it had, or this version knows no way back
    c.a1.ok("role", "assign", "n1", "update-cache", "--yes")
    wait_until(lambda: len(c.n1.roles()) == 2, "n1 to hear of what will be gone")
    put_back(c.n1)
    owner, aside = c.owner_dir(), c.a1.dir + ".new"
    c.a1.stop()
    os.rename(c.a1.dir, aside)
    c.a1.rap = env.old_rap
    c.a1.ok("authority", "restore", os.path.join(aside, "member", "state.before"), "--listen", c.a1.address,
            "--owner-dir", owner.replace(c.a1.dir, aside), "--as", "a1", "--yes")
    c.a1.start()
    c.n1.start()
    wait_until(lambda: c.n1.is_ready() and c.n1.roles() == ["relay-node"], "n1 to have what was decided before")
    c.a1.ok("token", "create")


def test_a_leader_of_the_version_before_is_asked_for_nothing_that_it_would_overlook(env):
    """It reads the members of a request that it knows, and would make this network with NAT."""
    c = old_cluster(env, authorities=2, nodes=0)
    if c.a1.status().get("level", 1) >= 29:
        return
    c.a1.cli("role", "assign", "a1", "vpn-connector", "--yes")
    upgrade(c.a1)
    if c.wait_leader() is not c.a2:
        c.a1.ok("authority", "transfer", "a2", "--yes")
        wait_until(lambda: c.leader() is c.a2, "a2 to lead")
    r = c.a1.cli("vpn", "create", "lab", "--network", "10.30.0.0/16", "--node", "a1", "--address", "10.30.0.4", "--nat", "off")
    expect(r.rc == FAILED and "nat needs 29" in r.out + r.err, "it waits for the level", r)


def test_a_split_waits_until_every_authority_knows_it(env):
    """decision 0005: a group with one member of the version before refuses, whoever leads, and says what for;
    once the last one is upgraded the same command does it."""
    c = old_cluster(env, authorities=3, nodes=2)
    for n in (c.a1, c.a2, c.n1, c.n2):
        upgrade(n)
    new = NewCluster(env, "n1")
    for leader in (c.a1, c.a3):
        if c.wait_leader() is not leader:
            leader.ok("authority", "transfer", leader.name, "--yes")
            wait_until(lambda: c.leader() is leader,  # pylint: disable=cell-var-from-loop
                       f"{leader.name} to lead")
        for asked in (c.a1, c.a2):
            r = asked.refused(FAILED, "unsupported", *begin_args(c, new))
            expect("level 1, split.begin needs 15: it moves there by itself once every authority runs a version"
                   in r.err if leader is c.a1 else "the leader runs an older version, which has no split.begin: "
                   "upgrade every authority" in r.err, "what it waits for", r)
            asked.refused(FAILED, "unsupported", "split", "list")
            r = asked.refused(FAILED, "unsupported", "node", "enable", "n1", "--yes")
            expect("every authority" in r.err, "the same of other methods", r)
    upgrade(c.a3)
    wait_for_the_level(c)
    expect(begin(c, new)["status"] == "open", "begun")
    c.settle()
    c.one_digest()
