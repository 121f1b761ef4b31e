"""The lock of a data directory excludes a second daemon. A command that inspects the directory keeps no daemon out."""

import fcntl
import os
import pathlib

from lib import CONFLICT, OK, expect


def files_of(node):
    return {str(p): (p.stat().st_mtime_ns, p.read_bytes()) for p in pathlib.Path(node.dir).rglob("*") if p.is_file()}


def diagnosis(node):
    return {check["check"]: check["code"] for check in node.cli("doctor").json["items"]}


def test_doctor_neither_locks_nor_changes_the_directory_of_a_stopped_node(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    for end in (a1.kill9, a1.stop):  # The first leaves a write-ahead log.
        if a1.process is None:
            a1.start()
        end()
        os.unlink(f"{a1.dir}/lock")  # A command that takes the lock creates the file again.
        before = files_of(a1)
        seen = diagnosis(a1)
        expect((seen["daemon"], seen["config"]) == ("not_running", "ok"), "doctor reads the stored configuration", seen)
        after = files_of(a1)
        expect(after == before, "no file has changed", [p for p in before | after if before.get(p) != after.get(p)])


def test_a_daemon_waits_for_a_command_but_not_for_another_daemon(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    a1.stop()
    with open(f"{a1.dir}/lock", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # as the doctor of an earlier release does
        a1.start(wait=False)
        a1.wait_for_log("release the data directory")
    a1.wait_ready()
    a1.freeze()
    second = a1.cli("agent", "run")
    expect(second.rc == CONFLICT and "in use by another rap process" in second.err and "waiting" not in second.err,
           "a second daemon is refused at once", second)
    seen = diagnosis(a1)
    expect(seen["daemon"] == "daemon_stuck", "doctor tells a frozen daemon from a stopped one", seen)
    a1.thaw()
    expect(a1.cli("status").rc == OK, "the first daemon continues")
