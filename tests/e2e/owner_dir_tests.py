"""Every command accepts the same two forms of --owner-dir: the owner directory of a cluster, or its parent."""

import os
import shutil

from lib import CONFLICT, NOT_FOUND, expect
from mirror_tests import caught_up, mirrored
from recovery_tests import other_owner


def owner_directories(env, c):
    """Returns the accepted forms, and a parent that has another cluster's root under this cluster's id."""
    own, other = c.owner_dir(), other_owner(env)
    parent, wrong = os.path.join(env.folder, "offline"), os.path.join(env.folder, "wrong")
    for directory in (own, other):
        shutil.copytree(directory, os.path.join(parent, os.path.basename(directory)))
    shutil.copytree(other, os.path.join(wrong, os.path.basename(own)))
    shutil.rmtree(own)
    return [parent, os.path.join(parent, os.path.basename(own))], wrong


def check_command(node, command, accepted, wrong):
    for directory in accepted:
        node.ok(*command, "--owner-dir", directory)
    node.refused(CONFLICT, "wrong_cluster", *command, "--owner-dir", wrong)
    node.refused(NOT_FOUND, "not_found", *command, "--owner-dir", os.path.join(wrong, "missing"))


def test_backup_commands_accept_the_owner_dir_or_its_parent(env):
    c = env.cluster(authorities=1, nodes=0)
    accepted, wrong = owner_directories(env, c)
    new = c.add("a9")
    for i, directory in enumerate(accepted):
        backup = os.path.join(env.folder, f"backup{i}")
        c.a1.ok("authority", "backup", backup, "--owner-dir", directory)
        c.a1.ok("cluster", "update", "--faults", "allow" if i == 0 else "forbid", "--owner-dir", directory, "--yes")
    rejected = os.path.join(env.folder, "rejected")
    c.a1.refused(CONFLICT, "wrong_cluster", "authority", "backup", rejected, "--owner-dir", wrong)
    expect(not os.path.exists(rejected), "a backup under another root is not kept")
    check_command(new, ("authority", "verify", backup), accepted, wrong)
    check_command(new, ("authority", "restore", backup, "--listen", new.address, "--as", "a1", "--dry-run", "--yes"),
                  accepted, wrong)


def test_postgresql_commands_accept_the_owner_dir_or_its_parent(env):
    c, pg = mirrored(env, 1)
    caught_up(c.a1)
    accepted, wrong = owner_directories(env, c)
    new = c.add("a9")
    check_command(new, ("audit", "verify", "--from-postgres", pg.dsn()), accepted, wrong)
    check_command(new, ("authority", "restore", "--from-postgres", pg.dsn(), "--listen", new.address, "--as", "a1",
                        "--dry-run", "--yes"), accepted, wrong)
