"""The data of each release in OLD_VERSION opens: data directories, backups and PostgreSQL mirrors."""

import os
import pathlib
import re

from archive_tests import FEW, PART, make_events, wait_files
from lib import CHECKOUT, expect, wait_until
from mirror_tests import caught_up, enable, verified
from pg import ADMIN, postgres
from recovery_tests import backup, owner_copy
from upgrading import Deployment, audit_hashes, expect_replicas_agree, old_cluster, upgrade, wait_for_the_level
from upgrading_access import ConfirmedDevice
from upgrading_features import PartialDeployment, Policy, deploy

# The authorities and nodes derive these, and they have a value only for a moment, or while a host name resolves.
TRANSIENT_AT_LEVEL_31 = {"backlog.cluster_id", "cluster_alerts.unsent_channels", "cluster_peers.addresses_changed_at",
                         "wireguard_gateways.endpoint_addresses"}
# These have a value only during an ACME order, while the members of a gateway disagree, or while a host name resolves.
TRANSIENT_AT_LEVEL_32 = {"acme_certificates.attempt_id", "acme_certificates.thumbprint", "acme_certificates.reserved",
                         "acme_certificates.reserved_at", "wireguard_members.difference", "wireguard_members.endpoint_addresses"}


def open_directories(env, commit, authorities):
    """All hosts stop, and start with the new version. The rolling upgrades open more directories of authorities."""
    c = old_cluster(env, commit, authorities, nodes=2)
    d = deploy(env, commit, c)
    c.stop_all()
    for n in c.nodes.values():
        d.install(n, env.rap)
    c.start_all()
    wait_for_the_level(c.a1)
    d.expect_unchanged(c.a1)
    d.expect_working(c.a1)
    expect_replicas_agree(c)


def test_upgrade_opens_data_directories_of_9e0db4a(env):
    open_directories(env, "9e0db4a", authorities=3)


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
    """The only authority is lost, and `program` restores it on a new host."""
    c = d.c
    owner, lost = owner_copy(c), c.a1
    d.forget_key_of(lost)
    lost.kill9()
    os.rename(lost.dir, f"{lost.dir}.lost")
    lost.rap = program
    lost.ok("authority", "restore", file, "--listen", lost.address, "--owner-dir", owner, "--as", "a1", "--yes")
    lost.start()
    epoch = lost.status()["epoch"]
    for node in (c.n1, c.n2, *d.added_nodes):
        wait_until(lambda node=node: node.get("/v1/config")["epoch"] == epoch, f"{node.name} to follow the new epoch")
    d.restored(f"{lost.dir}.lost")


def restore_backup(env, commit):
    """The new version restores the release's backup. The nodes still run the release."""
    c = old_cluster(env, commit, authorities=1, nodes=2)
    d, file = deploy(env, commit, c), os.path.join(env.folder, "backup")
    backup(c.a1, file)
    replace_authority(d, env.rap, file)
    wait_for_the_level(c.a1)
    d.expect_unchanged(c.a1)
    d.expect_working(c.a1)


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
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    verified(c.a1)
    d.expect_unchanged(c.a1, but=("token",))
    d.expect_working(c.a1)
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
    for n in c.authorities():
        n.run_args = FEW
        upgrade(n)
    wait_for_the_level(c.a1)
    wait_files(c.authorities(), 2)
    for n in c.authorities():
        now = audit_hashes(n)
        expect(now[:len(before)] == before, f"the same events on {n.name}", len(before), len(now))
        n.ok("audit", "verify")
    c.settle()
    c.one_digest()


def test_upgrade_reads_the_snapshot_and_audit_files_of_c5a8116a(env):
    """A restore leaves a Raft snapshot, so the new version starts from a snapshot that the release wrote."""
    c = old_cluster(env, "c5a8116a", authorities=1, nodes=2)
    d, file = Deployment(env, "c5a8116a", c, c.n2), os.path.join(env.folder, "backup")
    backup(c.a1, file)
    c.a1.run_args = FEW
    replace_authority(d, c.a1.rap, file)
    make_events(c.a1, PART, "old")
    wait_files([c.a1], 1)
    d.audit = audit_hashes(c.a1)
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    d.expect_unchanged(c.a1)
    d.expect_working(c.a1)
