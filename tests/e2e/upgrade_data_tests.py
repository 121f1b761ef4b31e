"""The data of each release in OLD_VERSION opens: data directories, backups and PostgreSQL mirrors.

Every test stops all hosts, installs the new version on them, and starts them."""

import os
import pathlib
import re
import threading

from archive_tests import FEW, PART, make_events, wait_files, wait_first_segment
from computers import Computer
from failing_disk import FailingDisk
from lib import CHECKOUT, UNAVAILABLE, Failure, expect, free_port, run_rap, wait_until
from mirror_tests import caught_up, enable, verified
from pg import ADMIN, postgres
from recovery_tests import backup, owner_copy, recover
from releasing import Signers, patched
from upgrading import (Deployment, all_items, audit_hashes, expect_replicas_agree, has, old_cluster, upgrade,
                       using_release, wait_for_the_level)
from upgrading_access import ConfirmedDevice
from upgrading_features import PartialDeployment, Policy, deploy

OLDEST_LIVE_LEVEL = 32

# The authorities and nodes derive these, and they have a value only for a moment, or while a host name resolves.
TRANSIENT_AT_LEVEL_31 = {"backlog.cluster_id", "cluster_alerts.unsent_channels", "cluster_peers.addresses_changed_at",
                         "wireguard_gateways.endpoint_addresses"}
# These have a value only during an ACME order, while the members of a gateway disagree, or while a host name resolves.
TRANSIENT_AT_LEVEL_32 = {"acme_certificates.attempt_id", "acme_certificates.thumbprint", "acme_certificates.reserved",
                         "acme_certificates.reserved_at", "wireguard_members.difference", "wireguard_members.endpoint_addresses"}


def deploy_within_budget(env, commit, c):
    """CI has no time for every kind of object of 0.4.0, which its rolling upgrade covers. With --long, the cluster has them."""
    return PartialDeployment(env, commit, c, ()) if commit == "81deef378" and not env.long else deploy(env, commit, c)


def crash_under_writes(c):
    """Kills the authorities while a client creates groups, and stops the nodes. Returns the groups that were acknowledged."""
    leader, groups = c.wait_leader(), []

    def write():
        try:
            while True:
                name = f"g{len(groups)}"
                if leader.api("POST", "/v1/groups", {"name": name})[0] in (200, 201, 409):
                    groups.append(name)
        except Failure:
            pass  # The leader is dead.
    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    wait_until(lambda: len(groups) >= 5, "the first writes")
    for node in (leader, *(a for a in c.authorities() if a is not leader)):
        node.kill9()
    writer.join()
    c.stop_all()
    return groups


def expect_data_kept(d, groups, but=()):
    via = d.c.a1
    expect(set(groups) <= {g["name"] for g in all_items(via, "group")}, "every acknowledged write is kept", groups)
    d.expect_unchanged(via, but=("group", *but))
    d.expect_working(via)


def expect_new_authority_agrees(c):
    c.promote(c.enroll("a4"))
    expect_replicas_agree(c)


def open_directories(env, commit, authorities):
    c = old_cluster(env, commit, authorities, nodes=2)
    d = deploy_within_budget(env, commit, c)
    groups = crash_under_writes(c)
    d.install_everywhere()
    c.start_all()
    wait_for_the_level(c.a1)
    expect_data_kept(d, groups)
    expect_new_authority_agrees(c)


def expect_upgrade_waits_for_room(c, api):
    """Returns the leader. No authority can write its backup."""
    leader = wait_until(lambda: next((a for a in (c.a1, c.a2) if "state.before" in a.status().get("upgrade_waits", "")), None),
                        "the leader to name the cause")
    follower = c.a2 if leader is c.a1 else c.a1
    shown = run_rap(leader.rap, "status", "--check", "--data-dir", leader.dir)
    expect(shown.rc != 0 and "No space left" in shown.out, "rap status names the cause", shown)
    found = [check for check in leader.cli("doctor").json["items"] if check["code"] == "upgrading"]
    expect(found and "No space left" in found[0]["text"], "rap doctor names the cause", found)
    wait_until(lambda: "waits for the leader" in follower.status().get("upgrade_waits", ""), "the follower to name the leader")
    for node, command in ((leader, ("node", "list", "--stale")), (follower, ("group", "create", "early"))):
        r = node.refused(UNAVAILABLE, "busy", *command, "--timeout", "1s")
        expect("upgrading its data" in r.err, "the refusal explains the wait", r)
    r = Computer(c.env).rap("login", f"https://{api}", "--code", "7F3K-9M2Q-XT4B-C6WP", "--timeout", "1s")
    expect(r.rc == UNAVAILABLE and "upgrading its data" in r.err, "HTTPS gets the same refusal", r)
    wait_until(lambda: c.n1.status()["contact_error"] == "no_quorum", "a node to be turned away")
    return leader


def test_upgrade_opens_data_directories_of_9e0db4a(env):
    """Also with a lost authority, a full disk and a crash during the raise."""
    c, api = old_cluster(env, "9e0db4a", authorities=3, nodes=2), f"127.0.0.1:{free_port()}"
    d, level = deploy(env, "9e0db4a", c), wait_for_the_level(c.a1)
    groups = crash_under_writes(c)
    d.install_everywhere()
    del c.nodes["a3"]
    c.a1.run_args = [*c.a1.run_args, "--api", api]
    disks = {a: FailingDisk(env, a, restart=False) for a in (c.a1, c.a2)}
    for disk in disks.values():
        disk.fail("write ENOSPC state.before")
    for node in c.nodes.values():
        node.start(wait=False)
    leader = expect_upgrade_waits_for_room(c, api)

    env.crashes.let_die(leader.process.pid)
    disks[leader].fail("sync KILL raft.db 1")  # There is room now, and the raise is the next entry of the log.
    wait_until(lambda: leader.process.poll() is not None, "the leader to die during the raise")
    leader.kill9()
    for disk in disks.values():
        disk.recover()
    leader.start(wait=False)
    wait_until(leader.status, "the daemon to answer")
    c.a1.ok("group", "create", "early")  # The command's own retries outlast the upgrade.
    c.start_all()
    expect(c.a1.status()["level"] == OLDEST_LIVE_LEVEL, "the lost authority holds back only the later levels", c.a1.status())
    expect_data_kept(d, groups)

    c.a1.ok("authority", "remove", "a3", "--yes", "--force")
    wait_for_the_level(c.a1)
    kept = leader.ok("authority", "verify", os.path.join(leader.dir, "member", f"state.before.{level}"), "--owner-dir", c.owner_dir())
    expect(kept["level"] == level, "the backup of the release's data outlasts the next raise", kept)
    expect_new_authority_agrees(c)


def test_upgrade_of_76be9ee4_is_not_held_by_an_open_rollout(env):
    c = old_cluster(env, "76be9ee4", authorities=1, nodes=1)
    with using_release(env, "76be9ee4"):
        Signers(env, c, count=1, need=1).release(patched(env, "next", 1)[0], "next")
    c.n1.stop()
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--watch", "1h")
    upgrade(c.a1)
    expect(c.a1.status()["level"] == OLDEST_LIVE_LEVEL, "the rollout holds back only the later levels", c.a1.status())
    c.a1.ok("rollout", "cancel", "--yes")
    wait_for_the_level(c.a1)


def test_upgrade_opens_data_directories_of_abb2254(env):
    open_directories(env, "abb2254", authorities=1)


def test_upgrade_opens_data_directories_of_c5a8116a(env):
    open_directories(env, "c5a8116a", authorities=1)


def test_upgrade_opens_data_directories_of_87c776b1(env):
    open_directories(env, "87c776b1", authorities=1)


def test_upgrade_opens_data_directories_of_76be9ee4(env):
    open_directories(env, "76be9ee4", authorities=1)


def test_upgrade_opens_data_directories_of_81deef378(env):
    open_directories(env, "81deef378", authorities=1)


def replace_authority(d, program, file):
    """The only authority is lost, and `program` restores it on a new host. Stopped nodes start."""
    c = d.c
    owner, lost = owner_copy(c), c.a1
    d.forget_key_of(lost)
    if lost.process:
        lost.kill9()
    os.rename(lost.dir, f"{lost.dir}.lost")
    lost.rap = program
    lost.ok("authority", "restore", file, "--listen", lost.address, "--owner-dir", owner, "--as", "a1", "--yes")
    c.start_all()
    epoch = lost.status()["epoch"]
    for node in (c.n1, c.n2, *d.added_nodes):
        wait_until(lambda node=node: node.get("/v1/config")["epoch"] == epoch, f"{node.name} to follow the new epoch")
    d.restored(f"{lost.dir}.lost")


def expect_raise_in_first_entry(node):
    """An upgrading leader would have left a backup whose name ends with the old level."""
    expect(not list(pathlib.Path(node.dir, "member").glob("state.before.[0-9]*")), "the epoch begins at a live level")


def restore_backup(env, commit):
    c = old_cluster(env, commit, authorities=1, nodes=2)
    d, file = deploy_within_budget(env, commit, c), os.path.join(env.folder, "backup")
    backup(c.a1, file)
    c.stop_all()
    d.install_everywhere()
    replace_authority(d, env.rap, file)
    wait_for_the_level(c.a1)
    expect_raise_in_first_entry(c.a1)
    d.expect_unchanged(c.a1)
    d.expect_working(c.a1)


def test_upgrade_recovers_the_last_authority_of_9e0db4a(env):
    c = old_cluster(env, "9e0db4a", authorities=2, nodes=0)
    before, groups = audit_hashes(c.a1), crash_under_writes(c)
    c.a1.rap = env.rap
    recover(c.a1, owner_copy(c))
    c.a1.start()
    wait_for_the_level(c.a1)
    expect_raise_in_first_entry(c.a1)
    expect(set(groups) <= {g["name"] for g in all_items(c.a1, "group")}, "every acknowledged write is kept", groups)
    expect(audit_hashes(c.a1)[:len(before)] == before, "the same audit events, and more")


def test_upgrade_restores_a_backup_of_9e0db4a(env):
    restore_backup(env, "9e0db4a")


def test_upgrade_restores_a_backup_of_abb2254(env):
    restore_backup(env, "abb2254")


def test_upgrade_restores_a_backup_of_c5a8116a(env):
    restore_backup(env, "c5a8116a")


def test_upgrade_restores_a_backup_of_87c776b1(env):
    restore_backup(env, "87c776b1")


def test_upgrade_restores_a_backup_of_76be9ee4(env):
    restore_backup(env, "76be9ee4")


def test_upgrade_restores_a_backup_of_81deef378(env):
    restore_backup(env, "81deef378")


def expect_values_in_new_columns(pg, migration, exempt, whole_rows=True):
    """The deployment has a value in each column that the release's migration adds. Without `whole_rows`, any row satisfies a
    new table."""
    text = pathlib.Path(CHECKOUT, "migrations/postgres", migration).read_text(encoding="utf-8")
    tables = [(table, column) for table, body in re.findall(r"CREATE TABLE rap\.(\w+)(.*?);", text, re.S)
              for column in (re.findall(r'^ +"(\w+)"', body, re.M) if whole_rows else ["cluster_id"])]
    unused = pg.value(" UNION ALL ".join(
        f"SELECT '{table}.{column}' WHERE NOT EXISTS (SELECT FROM rap.{table} WHERE \"{column}\" IS NOT NULL)"
        for table, column in tables + re.findall(r'ALTER TABLE rap\.(\w+) ADD COLUMN "(\w+)"', text)))
    expect(not (missing := set(unused.split()) - exempt), "the deployment has every kind of object", sorted(missing))


def migrate_mirror(env, commit, check_schema=lambda pg: None, create=deploy):
    """The schema is migrated first, as the manual says, and both versions write to it. Before that, the new version
    restores a cluster from the schema as the release left it."""
    c = old_cluster(env, commit, authorities=1, nodes=2)
    pg = postgres(env)
    schema = pg.prepare(c.a1)["schema_to"]
    enable(c, pg, "--mode", "required")
    d = create(env, commit, c)
    caught_up(c.a1)
    check_schema(pg)

    copy = env.new_cluster("copy").add("a1")
    copy.ok("authority", "restore", "--from-postgres", pg.dsn(), "--listen", copy.address, "--owner-dir", owner_copy(c),
            "--as", "a1", "--yes")

    migrated = copy.ok("mirror", "migrate", "--dsn", pg.dsn(user=ADMIN))
    expect(migrated["schema_from"] == schema <= migrated["schema_to"], "the release's schema is migrated", migrated)
    c.a1.ok("token", "create")
    caught_up(c.a1)
    groups = crash_under_writes(c)
    d.install_everywhere()
    c.start_all()
    wait_for_the_level(c.a1)
    verified(c.a1)
    expect_data_kept(d, groups, but=("token",))
    verified(c.a1)

    # The copy starts last, when it can reach neither the database, a node nor a peer.
    for cluster in env.clusters:
        cluster.stop_all()
    pg.stop()
    copy.run_args = c.a1.run_args
    copy.start(wait=False)
    wait_for_the_level(copy)
    d.forget_key_of(copy)
    d.expect_unchanged(copy)


def test_upgrade_migrates_a_postgresql_mirror_of_9e0db4a(env):
    migrate_mirror(env, "9e0db4a")


def test_upgrade_migrates_a_postgresql_mirror_of_abb2254(env):
    migrate_mirror(env, "abb2254")


def test_upgrade_migrates_a_postgresql_mirror_of_c5a8116a(env):
    migrate_mirror(env, "c5a8116a")


def test_upgrade_migrates_a_postgresql_mirror_of_87c776b1(env):
    migrate_mirror(env, "87c776b1")


def test_upgrade_migrates_a_postgresql_mirror_of_76be9ee4(env):
    migrate_mirror(env, "76be9ee4",
                   lambda pg: expect_values_in_new_columns(pg, "0025_release.sql", TRANSIENT_AT_LEVEL_31, whole_rows=False))


def test_upgrade_migrates_a_postgresql_mirror_of_81deef378(env):
    """With --long, the cluster has every kind of object. Otherwise it has the basic ones, a policy and a confirmed device."""
    if env.long:
        migrate_mirror(env, "81deef378", lambda pg: expect_values_in_new_columns(pg, "0026_release.sql", TRANSIENT_AT_LEVEL_32))
    else:
        migrate_mirror(env, "81deef378", create=lambda env, commit, c: PartialDeployment(env, commit, c, (Policy, ConfirmedDevice)))


def test_upgrade_archives_a_long_audit_log_of_abb2254(env):
    """That release keeps the whole audit log in the state."""
    c = old_cluster(env, "abb2254", authorities=3, nodes=0)
    make_events(c.wait_leader(), 2 * PART, "old")
    c.settle()
    before = audit_hashes(c.a1)
    c.stop_all()
    for n in c.authorities():
        n.rap, n.run_args = env.rap, FEW
    c.start_all()
    wait_for_the_level(c.a1)
    wait_files(c.authorities(), 2)
    for n in c.authorities():
        now = audit_hashes(n)
        expect(now[:len(before)] == before, f"the same events on {n.name}", len(before), len(now))
        n.ok("audit", "verify")
    c.settle()
    c.one_digest()


def read_files(env, commit):
    """A restore leaves a Raft snapshot, so the new version starts from a snapshot that the release wrote. The release
    also writes an audit archive and the profile of a client."""
    c = old_cluster(env, commit, authorities=1, nodes=2)
    d = PartialDeployment(env, commit, c, ()) if has(commit, "peer") else Deployment(env, commit, c, c.n2)
    file, port = os.path.join(env.folder, "backup"), d.api_port if has(commit, "peer") else free_port()
    backup(c.a1, file)
    c.a1.run_args = (*FEW, "--api", f"127.0.0.1:{port}")
    replace_authority(d, c.a1.rap, file)
    laptop = Computer(env, program=c.a1.rap).log_in(c.a1, port, "olga", "echo")
    laptop.ok("connect", "echo", "--stdio", stdin="hello\n")
    laptop.end()
    make_events(c.a1, PART, "old")
    wait_first_segment(c.a1)
    d.audit = audit_hashes(c.a1)
    c.stop_all()
    d.install_everywhere()
    c.start_all()
    wait_for_the_level(c.a1)
    d.expect_unchanged(c.a1, but=("user", "device", "grant", "node", "token"))
    d.expect_working(c.a1)
    laptop.program = env.rap
    expect(laptop.ok("connect", "echo", "--stdio", stdin="hello\n").out == "hello\n", "the client's login is kept")


def test_upgrade_reads_the_snapshot_audit_files_and_client_profile_of_c5a8116a(env):
    read_files(env, "c5a8116a")


def test_upgrade_reads_the_snapshot_audit_files_and_client_profile_of_87c776b1(env):
    read_files(env, "87c776b1")


def test_upgrade_reads_the_snapshot_audit_files_and_client_profile_of_76be9ee4(env):
    read_files(env, "76be9ee4")


def test_upgrade_reads_the_snapshot_audit_files_and_client_profile_of_81deef378(env):
    read_files(env, "81deef378")
