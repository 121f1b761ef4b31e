"""Each user and each organization has a share of the recording storage."""

import contextlib
import glob
import os
import shutil

import prom
from browser import Browser
from database_lab import DatabaseLab, stored_recording
from doctor_checks import doctor
from lib import OK, UnixConnection, expect, free_port, wait_until
from pg import binary
from services import Person, offer
from ssh_host import AnchoredHost
from upgrading import old_cluster, upgrade_at_once

USER_IS_FULL = "your share of the storage is full: ask an administrator to raise --recording-storage-mib"
ORGANIZATION_IS_FULL = "your organization's share is full: ask an administrator to raise --recording-storage-mib"


def psql(user, resource, script):
    return user.rap("connect", resource, "--", binary("psql"), "-XAtwq", "-v", "ON_ERROR_STOP=1", "-U", "app", "-d", "shop", stdin=script)


def statements_of(size_mib):
    """A recording keeps all text outside literals."""
    return "".join(f"SELECT /* {f'report {i:04} ' * 2730} */ 1;\n" for i in range(size_mib * 32))


def recorded_sessions(admin):
    return admin.get("/v1/sessions?order=newest&status=recorded")["items"]


def expect_recorded(admin, user, resource):
    earlier = {s["id"] for s in recorded_sessions(admin)}
    r = psql(user, resource, "SELECT count(*) FROM orders")
    expect(r.rc == OK and r.out == "100\n", f"{user.name}'s session opens", r)
    session, = wait_until(lambda: [s for s in recorded_sessions(admin) if s["id"] not in earlier and s["login"] == user.name and
                                   s["recording_sha256"]], f"{user.name}'s recording to be stored")
    expect(not session["recording_gaps"] and b"FROM orders" in stored_recording(admin, session), "the recording is complete", session)


def wait_for_refusal(user, resource, text):
    """The serving node learns of a full share from the answer to an upload."""
    wait_until(lambda: text in psql(user, resource, "SELECT 1").err, f"{user.name} to be refused")


def share_alerts(admin):
    return {a["subject_name"]: a for a in admin.get("/v1/alerts?status=open")["items"] if a["kind"].startswith("recording_share")}


def used_ratio(node, limit, party):
    with contextlib.closing(UnixConnection(os.path.join(node.dir, "rap.sock"), 10)) as connection:
        connection.request("GET", "/v1/metrics")
        families = prom.parse(connection.getresponse().read().decode())
    return prom.value(families, "rap_recording_share_used_ratio", limit=limit, party=party)


def test_a_user_who_fills_their_share_of_the_recording_storage_blocks_no_other_user(env):
    lab = DatabaseLab(env)
    admin, server, ana = lab.admin, lab.c.n2, lab.user
    ben, cleo = (Person(env, name, lab.c.n1).log_in(admin) for name in ("ben", "cleo"))
    for organization, users in (("acme", (ana, ben)), ("globex", (cleo,))):
        offer(admin, "db", server, f"127.0.0.1:{lab.pg.port}", "postgres", "--org", organization, "--credential", "file:db",
              "--record", "must")
        for user in users:
            admin.ok("grant", "create", "--user", user.name, "--resource", f"{organization}/db", "--db-role", "app")
    admin.ok("cluster", "update", "--recording-storage-mib", "16")

    # acme has 14 MiB, and ana has 12.25 of them.
    expect(psql(ana, "acme/db", statements_of(10)).rc == OK, "one user can use most of the storage")
    large, = wait_until(lambda: [s for s in recorded_sessions(admin) if s["recording_sha256"]], "the recording to be stored")
    alert = wait_until(lambda: share_alerts(admin).get("ana"), "an alert before the share is reached")
    expect("User ana has nearly reached their share" in alert["title"] and alert["severity"] == "warn" and
           "--recording-storage-mib" in alert["next"] and list(share_alerts(admin)) == ["ana"], "only ana has an alert", alert)
    expect("error=malformed" not in server.log(), "the authority accepts the node's report about its spool", server.log())

    port = free_port()
    admin.stop()
    admin.start(args=("--api", f"127.0.0.1:{port}"))
    wait_until(lambda: 0.8 < used_ratio(admin, "storage", "user") < 0.85, "the restarted authority to count her recording")
    warnings = [c["text"] for c in doctor(admin)[1] if c["code"] == "recording_share_low"]
    expect(len(warnings) == 1 and warnings[0].startswith("User ana has nearly reached their share of the recording storage (10."),
           "rap doctor warns", warnings)

    tenant = Browser(port)
    code = admin.ok("user", "create", "gina", "--role", "organization_admin", "--organization", "globex")["code"]
    expect(tenant.log_in(code)[0] == 200, "the administrator of globex logs in")
    for path in ("/v1/alerts", f"/v1/alerts/{alert['id']}", "/v1/status"):
        expect(tenant.ask("GET", path)[0] == 403, f"{path} does not disclose ana to another organization")

    idle = lab.open("acme/db")
    idle.value("SELECT 1")
    psql(ana, "acme/db", statements_of(3))  # The refusal can arrive before or after the last statement.
    wait_for_refusal(ana, "acme/db", USER_IS_FULL)
    expect(idle.psql("SELECT 1").rc != OK, "her other session has the same share")
    expect_recorded(admin, ben, "acme/db")
    expect_recorded(admin, cleo, "globex/db")
    wait_until(lambda: {name: a["severity"] for name, a in share_alerts(admin).items()} == {"ana": "bad", "acme": "warn"},
               "alerts about ana and acme")

    server.stop()
    server.start()
    wait_until(lambda: used_ratio(server, "spool", "user") > 0, "the restarted node to count the lines that wait in its spool")
    wait_for_refusal(ana, "acme/db", USER_IS_FULL)
    expect_recorded(admin, ben, "acme/db")

    # The share of acme is now smaller than what ana holds.
    admin.ok("cluster", "update", "--recording-storage-mib", "13")
    wait_for_refusal(ben, "acme/db", ORGANIZATION_IS_FULL)
    expect_recorded(admin, cleo, "globex/db")

    admin.ok("session", "delete-recording", large["id"], "--yes")
    wait_until(lambda: all(s["recording_sha256"] for s in recorded_sessions(admin)), "the waiting lines to be stored")
    wait_until(lambda: not share_alerts(admin), "the alerts to be resolved")
    expect_recorded(admin, ana, "acme/db")


def test_a_restore_leaves_no_refusal_and_no_share_of_recordings_that_it_forgets(env):
    lab = DatabaseLab(env)
    admin, server, ana = lab.admin, lab.c.n2, lab.user
    owner, file, copy = (f"{env.folder}/{name}" for name in ("owner", "backup", "copy"))
    shutil.copytree(lab.c.owner_dir(), owner)
    lab.publish("db", "--record", "must")
    admin.ok("cluster", "update", "--recording-storage-mib", "16")
    expect(psql(ana, "db", statements_of(12)).rc == OK, "one user can use most of the storage")
    large, = wait_until(lambda: [s for s in recorded_sessions(admin) if s["recording_sha256"] and s["closed_at"]], "the recording")
    wait_until(lambda: used_ratio(server, "spool", "user") == 0, "the recording to leave the spool")
    admin.ok("authority", "backup", file)
    shutil.copytree(f"{admin.dir}/recordings", copy)
    psql(ana, "db", statements_of(3))
    wait_for_refusal(ana, "db", USER_IS_FULL)
    wait_until(lambda: all(s["closed_at"] for s in recorded_sessions(admin)), "the node to report the end of each session")

    admin.kill9()
    shutil.rmtree(admin.dir)
    admin.ok("authority", "restore", file, "--listen", admin.address, "--owner-dir", owner, "--as", admin.name, "--yes")
    os.rename(copy, f"{admin.dir}/recordings")
    admin.start()
    deleted = admin.ok("session", "delete-recording", large["id"], "--yes")
    expect(deleted["recording_status"] == "deleted" and not os.listdir(f"{admin.dir}/recordings"), "the restored copy is erased", deleted)
    wait_until(lambda: psql(ana, "db", "SELECT 1").rc == OK, "the refusal of a forgotten session's upload to end")

    expect(used_ratio(server, "spool", "user") > 0.1, "the forgotten recording stays in the spool")
    for path in glob.glob(f"{server.dir}/recording-spool/*"):
        with contextlib.suppress(FileNotFoundError):  # The node deletes the last session's files itself.
            os.unlink(path)
    wait_until(lambda: used_ratio(server, "spool", "user") < 0.01, "the removed files to free her share of the spool")


def test_recording_shares_count_the_recordings_of_76be9ee4_and_hold_on_a_small_disk(env):
    c = old_cluster(env, "76be9ee4", 1, 1)
    admin, server = c.a1, c.n1
    ana, ben = (Person(env, name, server).log_in(admin) for name in ("ana", "ben"))
    host = AnchoredHost(env, server)
    host.share_accounts()
    server.prefix = host.inside
    host.install(server.rap)
    host.turn("on")
    host.publish(admin, "db1", "--record", "must")
    admin.ok("grant", "create", "--user", "ben", "--resource", "db1", "--login", "dev", "--record", "must")
    admin.ok("cluster", "update", "--recording-storage-mib", "16")

    def show(user, size_mib):
        """Only the output to a terminal is recorded in full."""
        r = user.rap("ssh", "dev@db1", "-o", "BatchMode=yes", "-tt", f"head -c {size_mib << 20} /dev/zero | tr '\\0' x; echo")
        return r.rc, r.out[-200:] + r.err

    def finished(login):
        return [s for s in recorded_sessions(admin) if s["login"] == login and s["recording_status"] == "complete"]

    expect(show(ana, 10)[0] == OK, "release 0.3.0 records a long session")
    wait_until(lambda: finished("ana"), "its upload")
    upgrade_at_once(c)
    host.install(server.rap)
    host.turn("on")
    show(ana, 7)
    wait_until(lambda: share_alerts(admin).get("ana", {}).get("severity") == "bad", "the authority to stop at her share")
    wait_until(lambda: USER_IS_FULL in show(ana, 1)[1], "the node to refuse ana")
    expect(show(ben, 1)[0] == OK, "the node still serves other users")
    wait_until(lambda: finished("ben"), "ben's recording to be stored")
    admin.ok("cluster", "update", "--recording-storage-mib", "4096")
    spool = f"{server.dir}/recording-spool"
    wait_until(lambda: os.listdir(spool) == [], "all uploads")

    # Recordings leave 64 MiB of a disk free, so 16 MiB remain. During the outage, nothing leaves the spool.
    server.stop()
    server.prefix = [*host.inside, "unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=80m tmpfs "$0" && exec "$@"', spool]
    server.start()
    expect(show(ana, 0)[0] == OK and show(ben, 0)[0] == OK, "both users have a lease")
    admin.stop()
    expect(show(ana, 10)[0] == OK, "a session is recorded during an outage")
    wait_until(lambda: used_ratio(server, "spool", "user") > 0.7, "the node to measure its disk")
    rc, text = show(ana, 10)
    expect(rc != OK and "your share of the disk is full" in text, "her share of the spool follows the free disk space", rc, text)
    expect(show(ben, 1)[0] == OK, "ben has room in the spool")
