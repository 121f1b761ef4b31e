"""A cluster out of PostgreSQL alone (decision 0013): what the
mirror holds is signed, so it can be believed, or named as edited, when no authority is left."""

import os
import signal
import time

from lib import (CONFLICT, DENIED, FAILED, NOT_FOUND, OK, USAGE, expect, free_port, items, wait_until)
from pg import postgres
from presence import Laptop
from services import Echo, offer, talk
from cluster_tests import all_items, events
from mirror_tests import EDIT, caught_up, enable, mirrored, status, verified
from recovery_tests import (backup, other_owner, owner_copy, recover, restore, wait_state,
                            wait_voters)


def from_postgres(node, pg, owner, *more):
    return node.cli("authority", "restore", "--from-postgres", pg.dsn(), "--listen", node.address,
                    "--owner-dir", owner, *more)


def audit_of(node, pg, *more):
    return node.cli("audit", "verify", "--from-postgres", pg.dsn(), *more)


def sealed(pg, index):
    """Until the mirror has that entry."""
    wait_until(lambda: int(pg.value('SELECT max("index") FROM rap.authority_applied')) >= index,
               "the mirror to be there")


def test_cluster_is_rebuilt_from_postgresql_alone(env):
    """Runbook "every authority is lost, PostgreSQL is not": directories of all three are gone; state,
    roles, tokens, audit and first results come back, nodes follow, the mirror goes on in the new epoch, and a
    writer of the old one is refused by the database."""
    c, pg = mirrored(env, 3, "--mode", "required", nodes=1)
    owner = owner_copy(c)
    _, kept = c.token("--uses", "3")
    c.a2.ok("node", "role", "add", "n1", "relay-node")
    wait_until(lambda: "relay-node" in c.n1.roles(), "n1 to get its role")
    caught_up(c.a1)
    before = c.a1.ok("audit", "verify")
    cluster_id = c.a1.status()["cluster_id"]
    lost, place, port = c.authorities(), c.a1, c.a1.port
    pg.stop()
    c.a1.ok("group", "create", "apart")  # the mirror lacks this write, which keeps a returning authority fenced
    c.settle()
    for a in lost:
        a.kill9()
        del c.nodes[a.name]
    pg.start()
    claim, _ = pg.position(cluster_id)
    new = c.add("a9", port)
    checked = audit_of(new, pg, "--owner-dir", owner)
    expect(checked.rc == OK and checked.json["ok"] and checked.json["rows"] >= before["rows"],
           "the mirror holds the audit, whole", checked)
    new.refused(CONFLICT, "wrong_cluster", "audit", "verify", "--from-postgres", pg.dsn(),
                "--owner-dir", other_owner(env))
    plan = from_postgres(new, pg, owner, "--as", "a1", "--dry-run", "--yes")
    expect(plan.rc == OK and plan.json["new_epoch"] >= 2 and plan.json["kind"] == "restore" and
           plan.json["base_index"] == checked.json["index"], "a preview", plan)
    expect(not os.path.exists(os.path.join(new.dir, "raft.db")), "which changed nothing")
    done = from_postgres(new, pg, owner, "--as", "a1", "--yes", "--reason", "fire")
    expect(done.rc == OK, "restored", done)
    new.start()
    s = new.status()
    expect(s["node_id"] == place.id and s["epoch"] >= 2 and s["voters"] == 1 and
           s["epoch_began_by"] == "restore" and s["epoch_base_index"] == checked.json["index"],
           "it goes on from the mirror", s)
    expect(kept["id"] in [t["id"] for t in all_items(new, "token")], "the token is there")
    after = new.ok("audit", "verify")
    expect(after["rows"] > before["rows"], "the chain goes on", after)
    rows = events(new, "authority_restored")
    expect(len(rows) == 1 and rows[0]["actor_kind"] == "owner", "audited", rows)
    wait_until(lambda: c.n1.get("/v1/config")["epoch"] == s["epoch"], "n1 to follow")
    expect("relay-node" in c.n1.roles(), "n1 keeps its role")
    # The mirror goes on by itself, in the new epoch.
    caught_up(new)
    epoch = pg.value("SELECT epoch || ' ' || writer_epoch FROM rap.authority_applied")
    expect(epoch == f"{s['epoch']} {s['epoch']}", "written in the new epoch", epoch)
    r = new.cli("mirror", "verify")
    expect(r.rc == OK and r.json["differences"] == 0, "and equal", r)
    expect(audit_of(new, pg, "--owner-dir", owner).json["epoch"] == s["epoch"], "and sealed")
    # A writer of the old epoch that wakes up: the claim of then, and a claim anew, both end there.
    for change in (f'claim = {claim}, "index" = "index" + 1000, writer_epoch = 1, writer_term = 99',
                   'claim = claim + 1, writer_epoch = 1, writer_term = 999'):
        r = pg.psql(f"UPDATE rap.authority_applied SET {change}", user="rap_mirror", check=False)
        expect(r.returncode != 0 and "stale writer" in r.stderr, "the database refuses", r.stderr)
    # One of the lost was not lost: fenced, not believed, and it does not write either.
    back = lost[1]
    back.start(wait=False)
    wait_state(back, "fenced")
    back.kill9()
    # It grows again.
    for a in lost[1:]:
        new.ok("authority", "remove", a.name, "--yes")
    node = c.enroll("a4", via=new)
    new.ok("authority", "add", "a4", "--owner-dir", owner, "--yes")
    wait_voters(c, new, node)


EDITS = [
    ("rap.nodes", "UPDATE rap.nodes SET name = 'mallory' WHERE name = 'n1'"),
    ("rap.cluster_audit_events", "DELETE FROM rap.cluster_audit_events WHERE seq = 3"),
    ("rap.banned_keys", "INSERT INTO rap.banned_keys SELECT id, repeat('f', 64), 'x', 1, 2"
                        " FROM rap.clusters"),
    ("rap.authority_applied", "UPDATE rap.authority_applied SET digest = repeat('0', 64)"),
    # A thorough one: the sums are put right by copying, the seal cannot be.
    ("rap.mirror_sums", "DELETE FROM rap.node_join_tokens;"
                        "DELETE FROM rap.mirror_sums WHERE table_name = 'node_join_tokens'"),
    ("seal", "UPDATE rap.mirror_seals SET seal = set_byte(seal, 40, get_byte(seal, 40) # 1)"),
]


def test_edited_mirror_is_refused_and_the_table_named(env):
    """S14: no edit, however small, gets into a cluster by way of a restore."""
    c = env.cluster(authorities=1, nodes=1)
    owner = owner_copy(c)
    pg = postgres(env)
    host = c.add("a9")
    r = from_postgres(host, pg, owner, "--as", "a1", "--yes")
    expect(r.rc != OK and "rap" in r.err, "no such database", r)
    pg.prepare(c.a1)
    r = from_postgres(host, pg, owner, "--as", "a1", "--yes")
    expect(r.rc == NOT_FOUND and "contains no mirrored cluster" in r.err, "an empty mirror", r)
    c.a1.refused(USAGE, "either FILE or --from-postgres", "authority", "restore", "--listen",
                 host.address)
    enable(c, pg)
    c.token("--uses", "3")
    caught_up(c.a1)
    c.a1.kill9()
    whole = audit_of(host, pg)
    expect(whole.rc == OK, "whole before", whole)
    for table, sql in EDITS:
        pg.psql("CREATE DATABASE kept TEMPLATE rap", db="postgres")
        pg.psql(EDIT + sql)
        for r in (audit_of(host, pg, "--owner-dir", owner),
                  from_postgres(host, pg, owner, "--as", "a1", "--yes")):
            expect(r.rc in (FAILED, DENIED) and table in r.err, f"{table} is named", r, sql)
        expect(not os.path.exists(os.path.join(host.dir, "raft.db")), "nothing is left behind")
        pg.psql("DROP DATABASE rap", db="postgres")
        pg.psql("ALTER DATABASE kept RENAME TO rap", db="postgres")
    expect(audit_of(host, pg).json["head"] == whole.json["head"], "whole again")
    # A leader does not go on from rows that were signed by nobody either.
    pg.psql(EDIT + "UPDATE rap.mirror_sums SET rows = rows + 1 WHERE table_name = 'nodes'")
    c.a1.start()
    wait_until(lambda: status(c.a1)["alarm"] == "edited", "the alarm")
    expect("mirror_sums" in status(c.a1)["alarm_detail"], "says what", status(c.a1))
    r = c.a1.cli("mirror", "rebuild", "--yes")
    expect(r.rc == OK, "a rebuild ends it", r)
    expect(audit_of(host, pg).rc == OK, "and seals it anew")


def test_mirror_of_an_older_writer_is_sealed_anew(env):
    """Upgrade: rows that a program without seals wrote are no alarm; the next leader writes the whole."""
    c, pg = mirrored(env, 1)
    caught_up(c.a1)
    c.a1.kill9()
    host = c.add("a9")
    pg.psql(EDIT + "DELETE FROM rap.mirror_sums; DELETE FROM rap.mirror_seals")
    r = audit_of(host, pg)
    expect(r.rc == NOT_FOUND, "nothing is sealed", r)
    c.a1.start()
    sealed(pg, caught_up(c.a1)["mirror_index"])
    expect(audit_of(host, pg).rc == OK, "sealed", audit_of(host, pg))
    expect(status(c.a1)["alarm"] in ("", "none", None), "no alarm", status(c.a1))


def connections(pg):
    """To this server, accepted or waiting for that."""
    with open("/proc/net/unix", encoding="utf-8") as f:
        return sum(line.endswith(f" {pg.dir}/.s.PGSQL.{pg.port}\n") for line in f)


def test_leader_checks_the_mirror_by_itself(env):
    """S14: an edit is found without anybody asking, while writing goes on, and raises the alarm."""
    c, pg = mirrored(env, 1, nodes=1)
    c.a1.stop()
    c.a1.run_args = ["--mirror-check", "500ms"]
    c.a1.start()
    first = wait_until(lambda: status(c.a1)["verified_at"], "a first check")
    c.token("--uses", "3")
    wait_until(lambda: status(c.a1)["verified_at"] > first, "another one")
    expect(status(c.a1)["state"] == "following" and status(c.a1)["alarm"] == "", "nothing is wrong")
    pg.psql(EDIT + "UPDATE rap.nodes SET name = 'mallory' WHERE name = 'n1'")
    wait_until(lambda: status(c.a1)["alarm"] == "edited", "the alarm")
    expect("rap.nodes" in status(c.a1)["alarm_detail"], "which table", status(c.a1))
    wait_until(lambda: events(c.a1, "mirror_alarm"), "the alarm in the audit")
    r = c.a1.cli("mirror", "rebuild", "--yes")
    expect(r.rc == OK, "a rebuild ends it", r)
    again = status(c.a1)["verified_at"]
    wait_until(lambda: status(c.a1)["verified_at"] > again, "a check that finds nothing")
    # A frozen PostgreSQL holds up neither the check's end nor the authority's.
    seen, counts = status(c.a1)["verified_at"], []

    def checked_again():
        counts.append(connections(pg))
        return status(c.a1)["verified_at"] > seen
    wait_until(checked_again, "a check to be over")
    idle = min(*counts, connections(pg))  # A single count may include the connection of a check.
    pg.signal_all(signal.SIGSTOP)
    wait_until(lambda: connections(pg) > idle, "the next check to hang in its connection")
    start = time.monotonic()
    c.a1.stop()
    took = time.monotonic() - start
    pg.signal_all(signal.SIGCONT)
    expect(took < 5, "a clean stop beside a frozen server", took)


def test_restored_cluster_is_obeyed_by_nodes_that_saw_later_epochs(env):
    """The backup is older than the last recovery, so it does not know how far the epochs got."""
    c = env.cluster(authorities=1, nodes=1)
    owner = owner_copy(c)
    file = os.path.join(env.folder, "backup")
    backup(c.a1, file)
    for epoch in (2, 3):
        c.a1.stop()
        recover(c.a1, owner)
        c.a1.start()
        wait_until(lambda epoch=epoch: c.n1.get("/v1/config")["epoch"] == epoch, "n1 to follow")
    c.a1.kill9()
    port = c.a1.port
    del c.nodes["a1"]
    # Told an epoch that is over, it hears so from the first node, and is not healthy.
    c.n1.freeze()  # restore() waits for readiness, which ends when the node connects.
    low = restore(c, "a8", file, owner, "--as", "a1", "--epoch", "2", port=port)
    c.n1.thaw()
    s = wait_state(low, "fenced")
    expect(s["fenced_by_epoch"] == 3 and not s["ready"], "which epoch it missed", s)
    r = low.refused(CONFLICT, "fenced", "node", "revoke", "n1", "--reason", "lost", "--yes")
    expect("rap authority restore" in r.err, "the way on", r)
    low.kill9()
    del c.nodes["a8"]
    new = restore(c, "a9", file, owner, "--as", "a1", port=port)
    epoch = new.status()["epoch"]
    expect(epoch > 3, "above all that was", epoch)
    wait_until(lambda: c.n1.get("/v1/config")["epoch"] == epoch, "n1 to obey")
    new.ok("node", "revoke", "n1", "--reason", "lost", "--yes")
    wait_until(lambda: c.n1.status()["health"] == "revoked", "n1 to be cut off")


def test_terms_approvals_and_confirmations_survive_a_restore_from_a_backup_and_from_the_mirror(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=1)
    a1, owner, file = c.a1, owner_copy(c), os.path.join(env.folder, "backup")
    a1.stop()
    a1.start(args=("--api", api))
    pg = postgres(env)
    pg.prepare(a1)
    enable(c, pg)
    offer(a1, "echo", c.n1, Echo(env).target)
    laptop = Laptop(env).log_in(a1, api.partition(":")[2], "ana").enrol()
    a1.ok("grant", "create", "--user", "ana", "--resource", "echo", "--confirm", "1h", "--devices", "approved")
    node = items(a1.cli("device", "list"))[0]["client_node_name"]
    a1.ok("device", "approve", node, "--fingerprint", laptop.ok("status", "--json").json["device_fingerprint"])
    laptop.confirm("echo")
    backup(a1, file)
    verified(a1)
    row = pg.value("SELECT g.confirm_ms || ' ' || g.devices || ' ' || n.name FROM rap.access_confirmations c JOIN"
                        " rap.access_grants g ON g.id = c.grant_id JOIN rap.nodes n ON n.id = c.entry_node_id"
                        " WHERE n.approved_at IS NOT NULL AND c.confirmed_at IS NOT NULL")
    expect(row == f"3600000 approved {node}", "the mirror has the terms, the approval and the confirmation", row)

    for name, source in (("from-mirror", ("--from-postgres", pg.dsn())), ("from-backup", (file,))):
        a1.kill9()
        del c.nodes[a1.name]
        a1 = c.add(name, a1.port)
        a1.ok("authority", "restore", *source, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
        a1.start(args=("--api", api))
        grant, = items(a1.cli("grant", "list"))
        expect((grant["confirm"], grant["devices"]) == ("1h", "approved"), f"the terms are restored {name}", grant)
        wait_until(lambda: talk(laptop.start("connect", "echo", "--stdio")) == b"hello\n", f"a connection {name}")
        a1.ok("device", "unapprove", node)
        wait_until(lambda: laptop.rap("connect", "echo", "--stdio").rc == DENIED, f"a refusal {name}")


def account_of(node, login):
    user = node.ok("user", "show", login)
    return user["unix_account"], user["unix_uid"]


def test_no_restore_reuses_the_uid_of_a_personal_account(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=1)
    a1, owner, file = c.a1, owner_copy(c), os.path.join(env.folder, "backup")
    a1.stop()
    a1.start(args=("--api", api))
    pg = postgres(env)
    pg.prepare(a1)
    enable(c, pg)
    offer(a1, "web", c.n1, Echo(env).target, "ssh")
    laptop = Laptop(env).log_in(a1, api.partition(":")[2], "ana").enrol()
    a1.ok("grant", "create", "--user", "ana", "--resource", "web", "--login", "+me")
    expect(account_of(a1, "ana") == (None, None), "no account before the first lease")
    a1.refused(USAGE, "invalid", "cluster", "update", "--unix-uids", "500-600")
    a1.ok("cluster", "update", "--unix-uids", "80000-89999")
    expect(a1.ok("cluster", "show")["unix_uids"] == "80000-89999", "the range is shown")

    talk(laptop.start("connect", "web", "--stdio"))
    expect(account_of(a1, "ana") == ("ana_rap", 80000), "the first lease assigns the account", account_of(a1, "ana"))
    backup(a1, file)
    a1.ok("user", "renumber", "ana")
    expect(account_of(a1, "ana") == ("ana2_rap", 80001), "a new name and UID", account_of(a1, "ana"))
    verified(a1)

    for name, source, before, after in (("from-mirror", ("--from-postgres", pg.dsn()), 80001, 81002),
                                        ("from-backup", (file,), 80000, 81001)):
        a1.kill9()
        del c.nodes[a1.name]
        a1 = c.add(name, a1.port)
        a1.ok("authority", "restore", *source, "--listen", a1.address, "--owner-dir", owner, "--as", "a1", "--yes")
        a1.start(args=("--api", api))
        expect(account_of(a1, "ana")[1] == before, f"the account is restored {name}", account_of(a1, "ana"))
        wait_until(lambda: a1.cli("user", "renumber", "ana").rc == 0, "the restored authority to accept a change")
        expect(account_of(a1, "ana")[1] == after, f"1,000 UIDs are skipped {name}", account_of(a1, "ana"))
