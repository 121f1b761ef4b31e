"""Authorities whose data directory is replaced by an older copy, as when a virtual machine is restored."""

import json
import os
import shutil

from lib import expect, wait_until
from cluster_tests import all_items, events
from doctor_tests import doctor
from recovery_tests import recover, wait_voters


def test_voter_restored_from_an_old_disk_is_not_believed(env):
    """S1, S2, with an old data directory restored. Its peers notice, it votes again only after it
    has caught up as one that does not count."""
    c = env.cluster(authorities=3, nodes=0)
    leader = c.wait_leader()
    victim = c.others(leader)[0]
    other = c.others(leader, victim)[0]
    victim.stop()
    old = victim.dir + ".old"
    shutil.copytree(victim.dir, old, symlinks=True)
    victim.start()
    c.settle()
    tokens = [leader.ok("token", "create")["id"] for _ in range(5)]
    for to in (other, leader):  # both remember what it acknowledged, and terms it acted in
        to.ok("authority", "transfer", to.name, "--yes")
        wait_until(lambda to=to: to.status()["leader"] == to.id, f"{to.name} to lead")
        to.ok("token", "create")
        c.settle()
    victim.kill9()
    shutil.rmtree(victim.dir)
    shutil.move(old, victim.dir)
    victim.start(wait=False)
    row = wait_until(lambda: events(leader, "authority_fenced"), "the old disk to be noticed")
    expect(len(row) == 1 and row[0]["subject_id"] == victim.id, "who it is", row)
    details = row[0]["details"] if isinstance(row[0]["details"], dict) else json.loads(
        row[0]["details"])
    expect(details["shown_index"] < details["acknowledged_index"], "what was shown", details)
    wait_voters(c, leader, victim)
    c.settle()
    expect(leader.status()["voters"] == 3, "three voters again")
    for a in (leader, other, victim):
        have = {t["id"] for t in all_items(a, "token")}
        expect(set(tokens) <= have, f"{a.name} has every token", have)
    # Another leader, which knew it before and has not heard it since, listens to it.
    other.ok("authority", "transfer", other.name, "--yes")
    wait_until(lambda: other.status()["leader"] == other.id and other.status()["seen"] == 3,
               f"{other.name} to lead and to hear both")
    leader = other
    # An ordinary restart is no reason.
    victim.kill9()
    victim.start()
    c.settle()
    expect(len(events(leader, "authority_fenced")) == 1, "once")


def put_back_cluster(env, heartbeat="1s"):
    """The only authority is stopped, and its directory lacks changes that n1 has seen."""
    c = env.cluster(authorities=1, nodes=1, run_args=("--agent-heartbeat", heartbeat))
    c.a1.stop()
    week_ago = os.path.join(env.folder, "snapshot")
    shutil.copytree(c.a1.dir, week_ago)
    c.a1.start()
    for i in range(5):
        c.a1.ok("group", "create", f"g{i}")
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    wait_until(lambda: "relay-node" in c.n1.roles(), "n1 to get its role")
    c.a1.stop()
    shutil.rmtree(c.a1.dir)
    shutil.copytree(week_ago, c.a1.dir)
    return c


def test_only_authority_put_back_from_a_snapshot_is_told_by_its_nodes(env):
    """Of a virtual machine, say: nothing that it decides arrives, until the owner says that it goes on from there."""
    c = put_back_cluster(env)
    c.a1.start()
    wait_until(lambda: [r for r in c.a1.ok("cluster", "show")["reasons"] if "n1 is degraded" in r], "the authority to say so")
    failed, checks = doctor(c.n1)
    expect("rap authority recover" in failed["history_rewritten"]["next"], "n1 says why, and what to do", checks)
    for i in range(20):  # later it has decided more than was lost
        c.a1.ok("group", "create", f"h{i}")
    c.a1.ok("node", "role", "add", "n1", "version-storage")
    wait_until(lambda: "configuration rejected" in c.n1.log(), "n1 to be sent something newer")
    expect("history_rewritten" in doctor(c.n1)[0], "it is no better for that")
    c.a1.stop()
    recover(c.a1, c.owner_dir())
    c.a1.start()
    wait_until(lambda: c.n1.roles() == ["version-storage"] and not doctor(c.n1)[0], "n1 to follow")


def test_reads_do_not_hide_that_the_only_authority_was_put_back(env):
    """Each consistent read adds an entry to the Raft log, so the log can pass the index of a node that connects late.
    The first heartbeat must reveal the loss, although no command has been committed at that index."""
    c = put_back_cluster(env, heartbeat="60s")
    seen = c.n1.get("/v1/config")["config_version"]
    c.n1.freeze()
    c.a1.start()
    wait_until(lambda: c.a1.get("/v1/cluster") and c.a1.status()["index"] > seen, "reads to fill the log", every=0)
    c.n1.thaw()
    wait_until(lambda: c.n1.status().get("contact_error") == "history_rewritten", "n1 to learn of the loss")
    wait_until(lambda: "committed changes have been lost" in c.a1.log(), "the authority to log the loss")


def test_later_audit_events_do_not_hide_that_the_only_authority_was_put_back(env):
    """These changes do not concern n1, so the authority has no new configuration that n1 could reject."""
    c = put_back_cluster(env)
    seen = c.n1.get("/v1/config")["config_version"]
    c.n1.freeze()
    c.a1.start()
    for _ in range(20):
        c.token("--uses", "1")
    wait_until(lambda: c.a1.get("/v1/cluster") and c.a1.status()["index"] > seen, "reads to fill the log", every=0)
    c.n1.thaw()
    wait_until(lambda: "committed changes have been lost" in c.a1.log(), "the authority to log the loss")
    wait_until(lambda: c.n1.status().get("contact_error") == "history_rewritten", "n1 to learn of the loss")
