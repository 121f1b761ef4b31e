"""Session recordings under wrong clocks, at the end of their retention period, and when their authority is removed."""

import contextlib
import glob
import os
import select
import shutil
import socket
import subprocess
import time
import uuid

from access_tests import offer
from audit_query_tests import metrics_text
from browser import frames
from clock_tests import HOUR, SkewedClock
from cluster_tests import events
from lib import LIMIT, OK, expect, free_port, items, wait_until
from recovery_tests import backup, owner_copy
from tenant_tests import Tenant, signed_ask
from terminal_tests import ask_for_shell, say

DAY = 24 * HOUR


def record_terminal(env, node):
    """Restarts the authority with an API, and records a browser terminal whose target closes at once. Returns the session."""
    port = free_port()
    node.stop()
    node.start(args=("--api", f"127.0.0.1:{port}"))
    ana = Tenant(port, wait_until(lambda: node.ok("user", "create", "ana")["code"], "a login code"))
    with socket.create_server(("127.0.0.1", 0)) as target:
        offer(node, "web1", node, f"127.0.0.1:{target.getsockname()[1]}", "ssh")
        node.ok("grant", "create", "--user", "ana", "--resource", "web1", "--record", "must")
        target.settimeout(LIMIT)
        with ask_for_shell(ana, f"https://127.0.0.1:{port}")[1] as browser:
            say(browser, f"signed {ana.key.public.hex()} {signed_ask(ana, node.id, 'web1')}")
            say(browser, "open 80 24 deploy web1")
            target.accept()[0].close()
    return wait_until(lambda: [s for s in items(node.cli("session", "list", "--all")) if s["recording_sha256"] and s["closed_at"]],
                      "the finished recording")[0]


def stored(node):
    return {os.path.basename(path) for path in glob.glob(f"{node.dir}/recordings/*")}


def write_old_file(path, text):
    with open(path, "w", encoding="ascii") as f:
        f.write(text)
    os.utime(path, (time.time() - 400 * DAY,) * 2)


def alert(node, kind):
    return next((a for a in items(node.cli("alert", "list", "--status", "open")) if a["kind"] == kind), None)


def test_a_browser_terminal_records_only_within_its_user_s_share(env):
    port = free_port()
    a1 = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}")).a1
    ana, ben = (Tenant(port, a1.ok("user", "create", name)["code"]) for name in ("ana", "ben"))

    @contextlib.contextmanager
    def terminal(user, resource):
        with ask_for_shell(user, f"https://127.0.0.1:{port}")[1] as browser, contextlib.closing(frames(browser)) as received:
            say(browser, f"signed {user.key.public.hex()} {signed_ask(user, a1.id, resource)}")
            say(browser, f"open 80 24 deploy {resource}")
            yield browser, received

    def type_until(browser, received, text):
        """The target never answers, so the terminal only echoes."""
        browser.sendall(b"\x82\x85" + bytes(4) + b"hello")
        seen = b""
        while text not in seen and (frame := next(received, None)):
            seen += frame[1]
        expect(text in seen, f"the terminal shows {text}", seen)

    def sessions():
        return a1.get("/v1/sessions?order=newest&status=recorded")["items"]

    with socket.create_server(("127.0.0.1", 0)) as target:
        target.settimeout(LIMIT)
        for mode in ("must", "try"):
            offer(a1, mode, a1, f"127.0.0.1:{target.getsockname()[1]}", "ssh", "--record", mode)
        for name in ("ana", "ben"):
            a1.ok("grant", "create", "--user", name, "--resource", "*")
        with terminal(ana, "must"):
            target.accept()[0].close()
        first, = wait_until(lambda: [s for s in sessions() if s["recording_sha256"]], "the finished recording")

        with terminal(ana, "must") as (browser, received), target.accept()[0]:
            type_until(browser, received, b"hello")
            with open(f"{a1.dir}/recordings/{first['recording']}.cast.0001", "wb") as f:
                f.truncate(3600 << 20)  # of the default limit of 4,096 MiB; the file takes no disk space
            wait_until(lambda: alert(a1, "recording_share_user"), "an alert about ana")
            type_until(browser, received, b"session recording is required, and your share of the storage is full")
        with terminal(ana, "must") as (_, received):
            seen = b"".join(data for _, data in received)
            expect(b"your share of the storage is full" in seen, "her next terminal is refused", seen)
        expect(not select.select([target], [], [], 0)[0], "that terminal has not reached the target")
        with terminal(ana, "try") as (browser, received), target.accept()[0]:
            type_until(browser, received, b"unrecorded your share of the storage is full")
        with terminal(ben, "must") as (browser, received), target.accept()[0]:
            type_until(browser, received, b"hello")
    wait_until(lambda: {(s["login"], s["recording_gaps"]) for s in sessions() if s["recording_sha256"]} ==
               {("ana", None), ("ana", "storage_limit"), ("ben", None)}, "a gap in ana's recording, and none in ben's")


def test_recordings_are_deleted_by_running_time_and_with_an_audit_event(env):
    """No other authority contradicts the clock of this one."""
    a1 = env.cluster(authorities=1, nodes=0).a1
    clock = SkewedClock(env, a1)
    session = record_terminal(env, a1)
    a1.ok("cluster", "update", "--recording-retention", "1d")
    copied, spooled = str(uuid.uuid4()), f"{a1.dir}/recording-spool/{uuid.uuid4()}"
    write_old_file(f"{a1.dir}/recordings/{copied}.cast", "{}\n")
    write_old_file(f"{a1.dir}/recordings/notes.cast", "{}\n")
    write_old_file(f"{spooled}.cast", "{}\n")
    write_old_file(f"{spooled}.upload", "done 00000000\n")
    files = stored(a1)

    clock.ahead(4 * DAY)
    held = wait_until(lambda: alert(a1, "recording_retention"), "an alert about the postponed deletion")
    expect("within 14 days: 2." in held["detail"] and stored(a1) == files, "a jump of the clock deletes nothing", held, stored(a1))
    expect(a1.cli("session", "watch", session["id"]).rc == OK, "the recording plays")

    hours = 0
    while stored(a1) == files:
        expect(hours < 100, "the recordings expire")
        index, hours = a1.status()["index"], hours + 2
        clock.set(f"{4 * DAY + hours * HOUR} {-hours * HOUR * 1000}")
        wait_until(lambda index=index: a1.status()["index"] > index, "the leader's hourly write")
    expect(hours >= 24, "also a file with an old time is kept for the retention period after it was copied", hours)
    wait_until(lambda: stored(a1) == {"notes.cast"}, "both recordings to be deleted")
    deleted = {e["subject_id"] for e in events(a1, "recording_deleted")}
    expect(deleted == {copied, session["recording"]}, "the audit log has each deletion", deleted)
    expect(os.path.exists(f"{spooled}.cast"), "a recording that no authority has received is kept")


def test_recordings_outlive_the_shorter_retention_of_a_restored_backup(env):
    c = env.cluster(authorities=1, nodes=0)
    a1, owner, file, copy = c.a1, owner_copy(c), f"{env.folder}/backup", f"{env.folder}/copy"
    clock = SkewedClock(env, a1)
    session = record_terminal(env, a1)
    a1.ok("cluster", "update", "--recording-retention", "1d")
    backup(a1, file)
    a1.kill9()
    os.rename(f"{a1.dir}/recordings", copy)
    shutil.rmtree(a1.dir)
    r = a1.cli("authority", "restore", file, "--listen", a1.address, "--owner-dir", owner, "--as", a1.name, "--yes")
    expect(r.rc == OK and "retention period for session recordings" in r.err, "the restore points out the retention period", r)
    os.rename(copy, f"{a1.dir}/recordings")
    clock.ahead(10 * DAY)
    a1.start()
    wait_until(lambda: alert(a1, "recording_retention"), "an alert before anything is deleted")
    expect(a1.cli("session", "watch", session["id"]).rc == OK, "the recording plays")
    deleted = a1.ok("session", "delete-recording", session["id"], "--yes")
    expect(deleted["recording_status"] == "deleted" and not stored(a1), "an administrator can delete a browser's recording", deleted)


def test_recordings_survive_a_wrong_clock_and_the_replacement_of_their_authority(env):
    c = env.cluster(authorities=3, nodes=1)
    old, a2, a3, new = c.a1, c.a2, c.a3, c.n1
    session = record_terminal(env, old)
    recording = a2.ok("session", "show", session["id"])["recording"] + ".cast"
    content = a2.cli("session", "watch", session["id"]).out

    old.stop()
    clock = SkewedClock(env, old)
    clock.ahead(100 * DAY)
    old.start(wait=False)
    wait_until(lambda: os.path.exists(f"{old.dir}/rap.sock"), "the local API")
    wait_until(lambda: f"\nrap_recording_storage_bytes {len(content)}\n" in metrics_text(old), "the authority to count the recording")
    old.stop()
    clock.ahead(0)
    old.start()

    # The procedure for a healthy authority, in docs/operate/high-availability.md.
    c.promote(new)
    for option in ("--dry-run", "--yes"):
        r = a2.cli("authority", "remove", old.name, option)
        expect(r.rc == OK and f"only a1 stores 1 session recording ({session['id']}); after the removal, copy" in r.out + r.err,
               "the removal works as in earlier releases, and warns of the recording", r)
    c.wait_leader([a2, a3, new])
    r = a2.cli("session", "watch", session["id"])
    expect("the authority a1 that stored this recording was removed" in r.err, "playback gives the reason", r)
    a2.ok("node", "remove", old.name, "--yes")

    os.makedirs(f"{a3.dir}/recordings")
    write_old_file(f"{a3.dir}/recordings/{recording}", content + '[1.0, "o", "forged"]\n')
    wait_until(lambda: "does not have the SHA-256" in a3.log(), "an altered copy to be refused")
    subprocess.run(["rsync", "-a", "--update", f"{old.dir}/recordings/", f"{new.dir}/recordings/"], check=True)
    moved, = wait_until(lambda: events(a2, "recording_moved"), "the new authority to take over the recording")
    expect(moved["subject_id"] == session["id"] and moved["details"]["from_node_id"] == old.id, "the audit log has the move", moved)
    expect(a2.cli("session", "watch", session["id"]).out == content, "the recording plays again")

    new.kill9()
    c.wait_leader([a2, a3])
    r = wait_until(lambda: (r := a2.cli("authority", "remove", new.name, "--yes")).rc == OK and r, "a failed authority to be removed")
    expect("1 session recording" in r.err, "its removal names the recording", r)
    r = a2.cli("session", "delete-recording", session["id"], "--yes")
    expect(r.rc == OK and f"erase the files recordings/{recording}*" in r.out + r.err, "a deletion names the files that it cannot reach", r)
    wait_until(lambda: not stored(a3), "the altered copy to be erased")
