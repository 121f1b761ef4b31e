"""One authority is stolen, and leads."""

import os

from lib import expect, items, wait_until
from restart_tests import with_images
from storage_tests import file_of, flip_entry
from witness_tests import answer_of, attacker


def lead(c, node):
    if c.wait_leader() is not node:
        c.wait_leader().ok("authority", "transfer", node.name, "--yes")
        wait_until(lambda: c.leader() is node, f"{node.name} to lead")


def let_idle(env, c, node):
    """Its program leads as ever, and puts no command into the log while the file exists that this returns."""
    file = node.dir + ".idle"
    program = os.path.join(os.path.dirname(env.rap), "tests", "e2e", "idleleader")
    expect(os.access(program, os.X_OK), f"{program} is built (the target `idleleader`)")
    node.stop()
    node.rap, node.environment = program, {"IDLELEADER": file}
    node.start()
    c.settle()
    lead(c, node)
    return file


def test_a_leader_that_does_nothing_is_left_and_removed(env):
    c = env.cluster(authorities=3, nodes=1)
    file = let_idle(env, c, c.a3)
    with open(file, "w", encoding="ascii"):
        pass
    # Within the time of one command: the others find that it does nothing, and elect one of themselves.
    c.a1.ok("node", "role", "add", "n1", "relay-node")
    leader = c.wait_leader([c.a1, c.a2])
    for a in (c.a1, c.a2):
        a.wait_for_log("temporarily ignoring an authority")
    other = c.a1 if leader is c.a2 else c.a2
    other.ok("authority", "remove", "a3", "--force", "--reason", "stolen", "--yes")
    wait_until(lambda: "relay-node" in c.n1.roles(), "n1 to hear of its role")
    c.a3.kill9()  # what it took will never end
    expect(c.a1.ok("audit", "verify")["ok"] is True, "the audit is whole")


def uses(node, *args):
    return {t["max_uses"] for t in items(node.cli("token", "list", *args))}


def test_a_state_that_a_stolen_leader_made_up_is_refused(env):
    """decision 0079: one that lost its log is given an image, and takes it when the others have the same."""
    c = with_images(env, 4)  # of two others, one lies, and it could not know which
    c.a1.stop()
    answer_of(attacker(env, "image", log=file_of(c.a1, "raft.db"), sql="UPDATE node_join_tokens SET max_uses = 1000"))
    c.a1.start()
    lead(c, c.a1)
    expect(uses(c.a1) == {1000} and uses(c.a3) == {1}, "old tokens let hosts in again where the thief is", uses(c.a1), uses(c.a3))
    c.a2.stop()
    flip_entry(c.a2)
    c.a2.start(wait=False)
    wait_until(lambda: "the leader's snapshot differs from the state of the other authorities" in c.a2.log(), "the image to be refused")
    lead(c, c.a3)
    wait_until(lambda: c.authority_status(c.a2, c.a3) == "voter", "it to be back", limit=90)
    expect(uses(c.a2, "--stale") == {1}, "with what is true", uses(c.a2, "--stale"))
