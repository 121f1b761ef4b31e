"""An authority starts from its Raft snapshot, and runs no state migration (decision 0203)."""

import contextlib
import os
import re
import sqlite3

from lib import expect, items, wait_until


def raft_db(node):
    return contextlib.closing(sqlite3.connect(os.path.join(node.dir, "member", "raft.db")))


def has_snapshot(node):
    with raft_db(node) as db:
        return db.execute("SELECT count(*) FROM snapshots").fetchone() == (1,)


def migrations_of_a_start(node):
    """Starts and stops the authority. Returns the levels up to which it ran migrations."""
    before = len(node.log()) if os.path.exists(node.log_path) else 0
    node.start(args=("--log-level", "debug"))
    node.stop()  # The log is complete only now.
    return [int(level) for level in re.findall(r'msg="running state migrations" from=\d+ to=(\d+)', node.log()[before:])]


def test_second_start_of_an_authority_runs_no_state_migration(env):
    a1 = env.new_cluster().add("a1")
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1")
    expect(not has_snapshot(a1), "rap init writes only a log")
    first = migrations_of_a_start(a1)
    expect(migrations_of_a_start(a1) == [], "the second start runs no migration", a1.log())
    a1.start()
    expect(first[0] == 1 and first[-1] == a1.status()["level"], "the first start ran all migrations", first)


def test_added_authority_restarts_without_migrations_and_also_from_its_log_alone(env):
    c = env.cluster(authorities=3, nodes=0)
    token = c.a1.ok("token", "create")
    c.settle()
    c.a3.stop()
    expect(migrations_of_a_start(c.a3) == [], "an added authority restarts without a migration", c.a3.log())
    with raft_db(c.a3) as db:
        expect(db.execute("SELECT min(log_index) FROM log_entries").fetchone() == (1,), "it received the whole log")
        db.executescript("DELETE FROM snapshots; DELETE FROM snapshot_parts")
    expect(migrations_of_a_start(c.a3)[0] == 1, "without its snapshot, it replays the log from level 1")
    expect(has_snapshot(c.a3), "it takes a snapshot again")
    c.a3.start()
    c.settle()
    c.one_digest()
    expect(token["id"] in [t["id"] for t in items(c.a3.cli("token", "list"))], "it has the state")


def test_upgraded_authority_without_a_snapshot_runs_the_migrations_once(env):
    a1 = env.new_cluster().add("a1")
    a1.rap = env.release("9e0db4a")  # Releases up to 0.3.0 write no snapshot when they start.
    a1.ok("init", "--cluster", "demo", "--listen", a1.address, "--name", "a1")
    a1.start().stop()
    a1.rap = env.rap
    a1.start()
    wait_until(lambda: a1.status()["level"] == a1.status()["level_known"], "the level to rise")
    a1.stop()
    # The daemon may have stopped while it still wrote the snapshot of the previous level.
    if pending := migrations_of_a_start(a1):
        expect(len(pending) == 1 and pending[0] > 1, "at most the last raise is replayed", pending)
    expect(migrations_of_a_start(a1) == [], "the next start runs no migration", a1.log())
