"""Going back to the latest release after an upgrade, as docs/operate/upgrade.md describes it."""

import contextlib
import os
import shutil

from lib import expect, items, releases, wait_until
from storage_tests import FailingDisk
from upgrade_data_tests import replace_authority
from upgrading import old_cluster, upgrade, using_release, wait_for_the_level
from upgrading_features import deploy

# The schema level of each release.
LEVELS = {"9e0db4a": 19, "abb2254": 25, "c5a8116a": 29, "87c776b1": 30, "76be9ee4": 31, "81deef378": 32}


def test_rollback_without_the_old_data_is_refused_with_the_reason(env):
    """Every release with a lower schema level stops, and leaves the data usable."""
    c = env.new_cluster()
    c.init()
    level = wait_for_the_level(c.a1)
    programs = [env.release(commit) for commit in releases(of_soak=env.long) if LEVELS[commit] < level]
    expect(programs, "a release has a lower level", level)
    for program in programs:
        c.a1.stop()
        c.a1.rap = program
        c.a1.start(wait=False)
        wait_until(lambda: c.a1.process.poll() is not None, f"{program} to stop")
        last = c.a1.log().splitlines()[-3:]
        expect(c.a1.process.returncode != 0, f"{program} fails", last)
        expect(any("unknown to this version" in line or "newer" in line for line in last),
               "the reason in its last lines", program, last)
        c.a1.process = None
        c.a1.rap = env.rap
        c.a1.start()
        c.a1.ok("token", "create")


def put_back(node, commit):
    """Stops the node, and puts back the release and the databases that it left."""
    member = os.path.join(node.dir, "member")
    node.stop()
    for name in ("node.db", "raft.db"):
        with contextlib.suppress(FileNotFoundError):
            os.rename(os.path.join(member, name + ".before"), os.path.join(member, name))
            os.unlink(os.path.join(member, name + "-wal"))
    node.rap = node.env.release(commit)


def test_rollback_of_a_node(env):
    commit = releases()[-1]
    c = old_cluster(env, commit, authorities=1, nodes=1)
    for node in (c.a1, c.n1):
        upgrade(node)
    wait_for_the_level(c.a1)
    c.a1.ok("node", "role", "add", "n1", "relay-node", "--yes")
    wait_until(lambda: c.n1.roles() == ["relay-node"], "n1 to receive its role")
    put_back(c.n1, commit)
    c.n1.start()
    wait_until(lambda: c.n1.is_ready() and c.n1.roles() == ["relay-node"], f"n1 to have its role with {commit}")


def test_rollback_of_the_only_authority_before_the_new_version_served(env):
    commit = releases()[-1]
    c = old_cluster(env, commit, authorities=1, nodes=0)
    _, token = c.token()
    FailingDisk(env, c.a1, restart=False).fail("write ENOSPC state.before")
    upgrade(c.a1)
    put_back(c.a1, commit)
    c.a1.start()
    expect(token["id"] in [t["id"] for t in items(c.a1.cli("token", "list"))], f"{commit} has its state")
    c.a1.ok("token", "create")


def test_rollback_of_a_cluster(env):
    """The release restores the backup that the leader made before it raised the schema level."""
    commit = releases()[-1]
    c = old_cluster(env, commit, authorities=1, nodes=1)
    expect(wait_for_the_level(c.a1) == LEVELS[commit], f"the schema level of {commit}")
    c.a1.ok("node", "role", "add", "n1", "relay-node", "--yes")
    for node in (c.a1, c.n1):
        upgrade(node)
    if wait_for_the_level(c.a1) == LEVELS[commit]:
        return  # No level was added since that release, so the leader made no backup.
    c.a1.ok("node", "role", "add", "n1", "update-cache", "--yes")
    wait_until(lambda: len(c.n1.roles()) == 2, "n1 to receive the role that the rollback loses")
    put_back(c.n1, commit)
    owner, aside = c.owner_dir(), c.a1.dir + ".new"
    c.a1.stop()
    os.rename(c.a1.dir, aside)
    c.a1.rap = env.release(commit)
    c.a1.ok("authority", "restore", os.path.join(aside, "member", "state.before"), "--listen", c.a1.address,
            "--owner-dir", owner.replace(c.a1.dir, aside), "--as", "a1", "--yes")
    c.a1.start()
    c.n1.start()
    wait_until(lambda: c.n1.is_ready() and c.n1.roles() == ["relay-node"], f"n1 to have its roles of {commit}")
    c.a1.ok("token", "create")


def roll_back_and_upgrade_again(env, commit):
    """The restore leaves a Raft snapshot, so the second upgrade starts from a snapshot that the release wrote."""
    c = old_cluster(env, commit, authorities=1, nodes=2)
    d = deploy(env, commit, c)
    for node in c.nodes.values():
        d.upgrade(node)
    expect(wait_for_the_level(c.a1) > LEVELS[commit], "the level rises")
    c.a1.ok("group", "create", "lost")
    for node in (c.n1, c.n2, *d.added_nodes):
        put_back(node, commit)
        d.install(node, node.rap)
        node.start()
    replace_authority(d, env.release(commit), shutil.copy(os.path.join(c.a1.dir, "member", "state.before"), env.folder))
    expect(wait_for_the_level(c.a1) == LEVELS[commit], "the cluster is at the level of the release")
    d.expect_unchanged(c.a1)
    with using_release(env, commit):
        d.expect_access()
    for node in c.nodes.values():
        d.upgrade(node)
    wait_for_the_level(c.a1)
    d.expect_unchanged(c.a1)
    d.expect_working(c.a1)


def test_rollback_to_81deef378_and_a_second_upgrade_keep_every_object_working(env):
    roll_back_and_upgrade_again(env, "81deef378")
