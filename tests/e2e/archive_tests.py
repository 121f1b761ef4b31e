"""The audit has no end, the state has: old events lie in files, and are found there."""

import contextlib
import glob
import json
import os
import shutil
import threading

from lib import OK, UnixConnection, expect, in_parallel, wait_until
from cluster_tests import all_items, events
from mirror_tests import caught_up, enable, mirrored, postgres
from recovery_tests import owner_copy, restore

PART = 1024  # events in each file
FEW = ("--audit-kept", "1")


def make_events(node, count, name):
    """Each request that changes the region is an event; where an early version knows none, each token."""
    left, lock = [count], threading.Lock()

    def work(worker):
        c = UnixConnection(os.path.join(node.dir, "rap.sock"), 30)
        while True:
            with lock:
                if left[0] == 0:
                    return
                left[0] -= 1
                body = json.dumps({"region": f"{name}-{worker}-{left[0]}"})
            status = 503
            while status == 503:  # an election: asked again
                c.request("PATCH", "/v1/cluster", body, {"Content-Type": "application/json"})
                r = c.getresponse()
                status, said = r.status, r.read()
                if status == 405:
                    c.request("POST", "/v1/tokens", "{}", {"Content-Type": "application/json"})
                    r = c.getresponse()
                    status, said = r.status, r.read()
            expect(status in (200, 201), "the change is made", status, said)

    in_parallel(16, range(16), work)


def files(node):
    return sorted(glob.glob(os.path.join(node.dir, "**", "audit", "*.zst"), recursive=True))


def wait_files(nodes, count):
    for n in nodes:
        wait_until(lambda n=n: len(files(n)) == count, f"{n.name} to have {count} files")


def metrics_text(node):
    with contextlib.closing(UnixConnection(os.path.join(node.dir, "rap.sock"), 10)) as connection:
        connection.request("GET", "/v1/metrics")
        return connection.getresponse().read().decode()


def wait_first_segment(node):
    """A leader writes the file first, and only then commits the removal of its events from the state."""
    wait_files([node], 1)
    wait_until(lambda: 'kind="audit_seal"' in metrics_text(node), "the events to leave the state")


def test_verifying_a_long_audit_causes_no_election(env):
    """RAP_TEST_EVENTS=3650000: ten years of 1,000 a day."""
    count = int(os.environ.get("RAP_TEST_EVENTS", str(2 * PART)))
    c = env.cluster(authorities=3, nodes=0, run_args=FEW)
    leader = c.wait_leader()
    make_events(leader, count, "v")
    wait_until(lambda: len(files(leader)) >= count // PART, "old events to leave the state")
    leader = c.wait_leader()
    term = leader.status()["term"]
    seen = in_parallel(4, range(4), lambda _: leader.ok("audit", "verify"))
    expect(all(r["ok"] and r["rows"] > count for r in seen), "all of it", seen)
    expect(c.leader() is leader and leader.status()["term"] == term, "the same leader in the same term", term, leader.status())


def test_old_events_are_found_in_files(env):
    c = env.cluster(authorities=3, nodes=1, run_args=FEW)
    leader = c.wait_leader()
    c.n1.stop()  # it knows the audit as it was, and will want a proof of what came since
    make_events(leader, PART + 20, "r")
    wait_files(c.authorities(), 1)
    other = c.others(leader)[0]
    all_of_them = all_items(other, "audit")
    expect([e["seq"] for e in all_of_them] == list(range(1, len(all_of_them) + 1)) and
           len(all_of_them) > PART + 20, "every event once, in order", len(all_of_them))
    first = other.ok("audit", "list", "--limit", "3")["items"]
    expect([e["seq"] for e in first] == [1, 2, 3], "a list begins where the audit does", first)
    last = other.ok("audit", "list", "--newest", "--limit", "500", "--cursor", "600")["items"]
    expect([e["seq"] for e in last] == list(range(599, 99, -1)), "backwards, too", last[:2])
    made = events(other, "cluster_created")
    expect(len(made) == 1 and made[0]["seq"] == 1, "by kind", made)
    joined = other.ok("audit", "list", "--node", "n1")["items"]
    expect([e["event_type"] for e in joined][:2] == ["join_submitted", "join_approved"], "by node",
           joined)
    about = other.ok("audit", "list", "--subject", c.n1.id[-12:], "--limit", "5")["items"]
    expect(about and all(e["subject_id"] == c.n1.id for e in about), "by the end of an id", about)

    whole = os.path.join(env.folder, "audit.json")
    r = other.cli("audit", "export")
    with open(whole, "w", encoding="utf-8") as f:
        f.write(r.out)
    checked = other.ok("audit", "verify", "--file", whole)
    held = other.ok("audit", "verify")
    expect(checked["first_seq"] == 1 and held["ok"] and held["rows"] >= checked["rows"] > PART,
           "one chain from the first event on", checked, held)
    c.n1.start()
    c.n1.wait_healthy(leader)
    c.n1.expect_running()


def test_missing_and_damaged_events_come_from_the_others(env):
    c = env.cluster(authorities=3, nodes=0, run_args=FEW)
    leader = c.wait_leader()
    make_events(leader, PART + 20, "r")
    wait_files(c.authorities(), 1)
    other = c.others(leader)[0]
    file = files(other)[0]
    with open(file, "r+b") as f:
        f.seek(200)
        f.write(b"other bytes")
    r = other.cli("audit", "verify")
    expect(r.rc != OK and "audit log events 1 to 1024 are damaged" in r.err, "it is named", r)
    wait_until(lambda: other.cli("audit", "verify").rc == OK, "the others to give it")
    other.stop()
    os.unlink(file)
    other.start()
    wait_until(lambda: os.path.exists(file), "the others to give it again")
    other.ok("audit", "verify")


def test_a_backup_has_the_old_events_and_each_is_fetched_once(env):
    c = env.cluster(authorities=1, nodes=0, run_args=FEW)
    owner = owner_copy(c)
    make_events(c.a1, PART + 20, "r")
    wait_first_segment(c.a1)
    folder = os.path.join(env.folder, "backups")
    os.mkdir(folder)
    first, second = (os.path.join(folder, n) for n in ("one", "two"))
    c.a1.ok("authority", "backup", first)
    kept = glob.glob(os.path.join(folder, "audit-*", "*.zst"))
    expect(len(kept) == 1, "beside the backup", os.listdir(folder))
    was = os.stat(kept[0]).st_mtime_ns
    c.a1.ok("authority", "backup", second)
    expect(os.stat(kept[0]).st_mtime_ns == was, "what is there is not fetched again")
    with open(kept[0], "r+b") as f:
        f.seek(200)
        f.write(b"other bytes")
    damaged = c.a1.cli("authority", "verify", second)
    expect(damaged.rc != 0 and os.path.basename(kept[0]) in damaged.err, "verification names a damaged file", damaged)
    c.a1.ok("authority", "backup", os.path.join(folder, "three"))
    verified = c.a1.ok("authority", "verify", second)
    expect((verified["audit_files"], verified["audit_files_missing"]) == (1, 0), "the next backup repairs it", verified)
    c.a1.kill9()
    new = restore(c, "a9", second, owner, "--as", "a1")
    new.ok("audit", "verify")
    expect(new.ok("audit", "list", "--limit", "1")["items"][0]["event_type"] == "cluster_created",
           "the first event")


def test_a_backup_after_a_restore_has_the_events_of_its_own_history(env):
    """In the folder where those of the history before are, which other events followed."""
    c = env.cluster(authorities=1, nodes=0, run_args=FEW)
    owner = owner_copy(c)
    folder = os.path.join(env.folder, "backups")
    os.mkdir(folder)
    first, lost, second = (os.path.join(folder, n) for n in ("first", "lost", "second"))
    c.a1.ok("authority", "backup", first)
    make_events(c.a1, PART + 20, "before")
    wait_first_segment(c.a1)
    c.a1.ok("authority", "backup", lost)
    c.a1.kill9()
    new = restore(c, "a8", first, owner, "--as", "a1")
    new.stop()
    new.run_args = list(FEW)
    new.start()
    make_events(new, PART + 20, "after")
    wait_first_segment(new)
    new.ok("authority", "backup", second)
    new.kill9()
    last = restore(c, "a9", second, owner, "--as", "a1")
    last.ok("audit", "verify")
    page = last.ok("audit", "list", "--limit", "200")["items"]
    expect("after-" in json.dumps(page) and "before-" not in json.dumps(page), "what happened", page[-1])


def test_nodes_follow_a_restored_authority_that_lacks_old_events(env):
    c = env.cluster(authorities=1, nodes=1, run_args=FEW)
    owner = owner_copy(c)
    c.n1.stop()  # what it saw last is in the file that gets lost
    make_events(c.a1, PART + 20, "r")
    wait_files([c.a1], 1)
    file, port = os.path.join(env.folder, "backup"), c.a1.port
    c.a1.ok("authority", "backup", file)
    shutil.rmtree(glob.glob(os.path.join(env.folder, "audit-*"))[0])
    c.a1.kill9()
    new = restore(c, "a9", file, owner, "--as", "a1", port=port)
    r = new.cli("audit", "verify")
    expect(r.rc != OK and "audit log events 1 to 1024 are not on this authority" in r.err, "it says so", r)
    c.n1.start()
    wait_until(lambda: c.n1.get("/v1/config")["epoch"] > 1, "n1 to believe the new epoch")


def test_postgresql_keeps_old_events_and_gives_them_back(env):
    c, pg = mirrored(env, 1)
    c.a1.stop()
    c.a1.run_args = list(FEW)
    c.a1.start()
    make_events(c.a1, PART + 20, "r")
    wait_first_segment(c.a1)
    caught_up(c.a1)
    expect(pg.value("SELECT count(*), max(seq) FROM rap.cluster_audit_archive") == f"{PART}|{PART}",
           "they are beside the others")
    expect(pg.value("SELECT min(seq) FROM rap.cluster_audit_events") == str(PART + 1), "once")
    c.a1.stop()
    os.unlink(files(c.a1)[0])
    c.a1.start()
    wait_files([c.a1], 1)
    c.a1.ok("audit", "verify")


def test_postgresql_gets_events_that_left_before_it_was_there(env):
    """Its mirror is switched on when two files lie there already; one of them is damaged, and comes from the others."""
    c = env.cluster(authorities=3, nodes=0, run_args=FEW)
    leader = c.wait_leader()
    make_events(leader, 2 * PART + 20, "r")
    wait_files(c.authorities(), 2)
    with open(files(leader)[1], "r+b") as f:
        f.seek(200)
        f.write(b"other bytes")
    pg = postgres(env)
    pg.prepare(leader)
    enable(c, pg, via=leader)
    caught_up(leader)
    wait_until(lambda: pg.value("SELECT count(*) FROM rap.cluster_audit_archive") == str(2 * PART),
               "PostgreSQL to have them", 90)
    held = {row: pg.value(f"SELECT md5(t::text) FROM rap.cluster_audit_archive t WHERE seq = {row}")
            for row in (1, PART, PART + 1)}
    expect(all(held.values()), "each of them", held)
    checked = leader.ok("audit", "verify", "--from-postgres", pg.dsn())
    expect(checked["ok"] and checked["rows"] > 2 * PART, "all of it is checked", checked)
    make_events(leader, PART, "s")  # and what leaves from now on arrives as ever
    wait_files(c.authorities(), 3)
    caught_up(leader)
    leader.ok("audit", "verify", "--from-postgres", pg.dsn())
    pg.psql("SET session_replication_role = replica;"
           " UPDATE rap.cluster_audit_archive SET actor_id = 'somebody else' WHERE seq = 5")
    r = leader.cli("audit", "verify", "--from-postgres", pg.dsn())
    expect(r.rc != OK and "events 1 to 1024" in r.err, "an edited one is found", r)
