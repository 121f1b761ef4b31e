"""Nodes bring themselves to releases, a few at a time, and back when those do not do: with real processes under the real launcher."""

import contextlib
import datetime
import glob
import os
import re
import shlex
import signal
import sqlite3
import subprocess
import time

from access_tests import offer
from api_tests import Laptop
from clock_tests import skewed
from console_tests import Site
from lib import CONFLICT, DENIED, NOT_FOUND, Failure, expect, free_port, items, need_root, wait_until
from releasing import Signers, bad, bundled, number_of, packed, patched, portable
from services import Echo, Person, talk
from storage_tests import FailingDisk, file_of, form_of
from workload_release_tests import archive
from workload_tests import apply, end_all, manifest, wait_state

QUICK = ("--agent-heartbeat", "1s")
SOON = ("--watch", "2s")
WAITS = 2  # seconds for a decision, while authorities restart
BACK = 60  # seconds from a bad release to the old one


def rollout(via):
    return via.get("/v1/rollouts/latest")


def runs(node):
    return int(node.status()["release"])


def wait_rollout(via, status, limit=180):
    return wait_until(lambda: rollout(via)["status"] == status and rollout(via), f"the rollout to be {status}", limit)


def row_of(via, name):
    return next(n for n in rollout(via)["nodes"] if n["node_name"] == name)


def kept(node):
    """The whole files that it has of releases."""
    folder = os.path.join(node.dir, "update", "files")
    return [os.path.join(folder, f) for f in (os.listdir(folder) if os.path.isdir(folder) else []) if "." not in f]


def typed(given):
    """The command lines of the manual's staged rollouts, with what this cluster has in place of its examples."""
    with open(os.path.join(os.path.dirname(__file__), "../../docs/operate/rollouts.md"), encoding="utf-8") as f:
        page = f.read()
    sections = (page.split(f"\n## {title}\n")[1].split("\n## ")[0] for title in ("Register the signing keys", "Roll out a release"))
    blocks = re.findall(r"^ *```sh\n(.*?)^ *```", "\n".join(sections), re.S | re.M)
    lines = [shlex.split(line.strip().removeprefix("sudo "), comments=True) for line in "".join(blocks).splitlines()]
    return [[given.get(word, word) for word in line[1:]] for line in lines if line[:1] == ["rap"]]


def test_release_the_manual_holds_and_every_node_follows(env):
    """docs/operate/rollouts.md: its commands as they stand there, and then the way back. People and workloads notice nothing."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    env.at_end.append(lambda: end_all(env))
    apply(env, c.a1, "name: web\nrun: sleep 5001\nnodes: [n1]\n")
    pid = wait_state(c.a1, "web", "running")["pid"]
    offer(c.a1, "echo", c.n1, Echo(env).target)
    session = Person(env, "ann", c.a1).log_in(c.a1, "echo").start("connect", "echo", "--stdio")
    expect(talk(session) == b"hello\n", "a session is open")
    good, number = patched(env, "good", 1)
    given = {name: os.path.join(env.folder, name) for name in ("release.key", "other.key", "next.release")}
    c.a1.ok("release", "keys", "--new", given["other.key"], "--dry-run")
    expect(not os.path.exists(given["other.key"]), "a dry run creates no key")
    given |= {"rap_*.deb": packed(good), "/media/owner": c.owner_dir(),
              "KEY2": c.a1.ok("release", "keys", "--new", given["other.key"])["key"]}
    c.a1.ok("group", "create", "lab")
    first, *rest = typed(given)
    given["KEY1"] = c.a1.ok(*first)["key"]
    c.n2.stop()  # it is off, and nobody waits for it
    for line in typed(given)[1:]:
        c.a1.ok(*line, *((*SOON, "--ring", "group:lab", "--at-most", "10") if line[:2] == ["rollout", "start"] else ()))
    expect(len(rest) == 6 and rest[4][:3] == ["rollout", "start", "1.4.0"], "the page has what this test knows", rest)
    c.a1.ok("rollout", "pause")
    c.a1.ok("rollout", "resume")
    wait_until(lambda: runs(c.n1) == number and row_of(c.a1, "n1")["state"] == "done", "the canary to be well", 60)
    expect(talk(session) == b"hello\n", "the session goes on")
    wait_rollout(c.a1, "done")
    expect([runs(n) for n in (c.a1, c.n1)] == [number] * 2, "both run it", rollout(c.a1))
    expect(wait_state(c.a1, "web", "running")["pid"] == pid, "the workload was not touched")
    for process in (c.n1.process.pid, program_of(c.n1)):
        with open(f"/proc/{process}/comm", encoding="ascii") as f:
            expect(f.read() == "rap\n", "`pgrep rap` finds it")
    c.n2.start()
    wait_until(lambda: runs(c.n2) == number, "who was off to follow", 60)
    row, = c.a1.get("/v1/releases")["items"]
    expect(row["channel"] == "current", "it is what everybody runs", row)
    c.a1.ok("release", "pin", "installed", "n2")
    c.a1.ok("rollout", "back")
    wait_rollout(c.a1, "done")
    expect([runs(n) for n in (c.a1, c.n1, c.n2)] == [number_of(env.rap)] * 2 + [number], "who is not pinned is back", rollout(c.a1))
    c.a1.refused(NOT_FOUND, "not_found", "release", "show", "current")
    c.a1.ok("release", "channel", "1.4.0", "stable")
    expect(c.a1.ok("release", "show", "stable")["version"] == "1.4.0", "a channel is a name for it")
    c.a1.ok("release", "pin", "none", "n2")
    wait_until(lambda: runs(c.n2) == number_of(env.rap), "n2 to follow", 60)
    c.a1.ok("release", "block", "1.4.0", "--yes")


def test_release_a_bad_one_is_gone_within_a_minute_and_nobody_else_gets_it(env):
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    old = number_of(env.rap)
    # One that crashes, one that hangs, and this very program, which speaks to no authority.
    programs = {"crashes": bad(env, "crash", 1), "hangs": bad(env, "hang ", 2),
                "deaf": patched(env, "deaf", 3, (b"rap/1\0", b"rax/1\0"))[0]}
    for name, program in programs.items():
        signers.release(program, name)
        c.a1.ok("rollout", "start", name, "--canary", "n1", "--window", "8s")
        start = time.monotonic()
        now = wait_rollout(c.a1, "halted", BACK)
        n1 = next(n for n in now["nodes"] if n["node_name"] == "n1")
        print(f"    {name}: {time.monotonic() - start:.0f} s, {n1['detail']}")
        expect(n1["state"] == "failed" and n1["detail"], "it says why", n1)
        wait_until(lambda: c.n1.is_ready() and runs(c.n1) == old, "the old one to serve", BACK)
    c.a1.refused(CONFLICT, "conflict", "rollout", "pause")
    wait_until(lambda: [(a["subject_id"], a["next"]) for a in items(c.a1.cli("alert", "list"))
                        if a["kind"] == "rollout" and a["ended_at"] is None] == [(now["id"], "rap rollout show")],
               "an alert to be firing for the last rollout only")
    expect("trying a release" not in c.n2.final_log() + c.a1.final_log(), "nobody else got it")


def test_release_canaries_are_those_whom_people_named(env):
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    good, _ = patched(env, "good", 1)
    Signers(env, c, count=1, need=1).release(good, "next")
    for option in ("--canary", "--ring"):
        r = c.a1.refused(NOT_FOUND, "not_found", "rollout", "start", "next", option, "n22")
        expect("n22" in r.err, "a name that is mistyped is told", r)
    c.n2.stop()
    made = c.a1.ok("rollout", "start", "next", "--canary", "n2", "--ring", "n1", "--ring", "all", *SOON)
    expect((len(made["canary"]), len(made["rings"])) == (1, 2), "it is as it was typed", made)

    def n2():
        return next(n for n in rollout(c.a1)["nodes"] if n["node_name"] == "n2")
    wait_until(lambda: "other nodes are waiting" in (n2()["detail"] or ""), "them to wait for n2")
    c.n2.start()
    wait_until(lambda: n2()["state"] == "done", "n2 to have it", 60)
    expect("trying a release" not in c.n1.log() + c.a1.log(), "nobody tried it in its place", rollout(c.a1))
    wait_rollout(c.a1, "done")


def test_release_a_thief_of_keys_or_of_an_authority_brings_nothing(env):
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    good, _ = patched(env, "good", 1)
    thief = Signers(env, c, count=1, need=1)
    signers = Signers(env, c, count=2, need=2)  # the owner names others: the first key is worth nothing now
    stolen = thief.sign(good, "stolen")
    r = c.a1.cli("release", "add", stolen, good)
    expect(r.rc == DENIED and "bad_signature" in r.err, "a key that is no longer named", r)
    one = signers.sign(good, "one", keys=signers.keys[:1])
    r = c.a1.cli("release", "add", one, good)
    expect(r.rc == DENIED and "bad_signature" in r.err, "one signature of two", r)
    # Who has all keys that count, and a node: it keeps the program, and has no say in what runs.
    whole = signers.sign(good, "whole")
    for command in (("release", "add", whole, good), ("rollout", "start", "whole")):
        r = c.n1.cli(*command)
        expect(r.rc != 0, "keys alone decide nothing", r)
    expect(c.a1.get("/v1/releases")["items"] == [], "the cluster knows nothing of it")
    c.a1.refused(CONFLICT, "conflict", "release", "sign", whole, "--key", signers.keys[0], "--floor", "7")
    for path in kept(c.n1):
        os.unlink(path)
    # Who has an authority's disk, and puts another program under a signed release's hash, is found out.
    signers.release(good, "next")
    files = os.path.join(c.a1.dir, "update", "files")
    name, = [f for f in os.listdir(files) if not f.endswith(".part")]
    with open(os.path.join(files, name), "r+b") as f:
        f.seek(4096)
        f.write(b"another program")
    c.a1.ok("rollout", "start", "next", "--canary", "n1")
    wait_until(lambda: "does not match its signed checksum" in c.n1.log(), "n1 to refuse it", 60)
    expect("trying a release" not in c.n1.final_log(), "it is never run")


def test_release_authorities_go_one_by_one_and_approvals_do_not_wait(env):
    """With --long the cluster has nine nodes."""
    nodes = 9 if env.long else 1
    c = env.cluster(authorities=3, nodes=nodes, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    good, number = patched(env, "good", 1)
    signers.release(good, "next")
    c.a1.ok("rollout", "start", "next", *SOON)
    worst, i, deadline = 0.0, 0, time.monotonic() + 300

    def is_done():
        for via in (c.a2, c.a3, c.a1):
            with contextlib.suppress(Failure):  # it is the one that is being replaced
                return rollout(via)["status"] == "done"
        return False
    while not is_done():
        began = time.monotonic()
        for via in (c.a2, c.a3, c.a1) * 20:  # whoever gets no answer asks the next authority
            r = via.cli("group", "create", f"g{i}", "--timeout", "2s")
            if r.rc == 0 or "exists" in r.err:
                break
        worst, i = max(worst, time.monotonic() - began), i + 1
        expect(time.monotonic() < deadline, "the rollout ends")
        c.a2.cli("group", "delete", f"g{i - 1}", "--timeout", "2s")
    print(f"    the longest of {i} decisions took {worst:.2f} s")
    wait_until(lambda: [runs(n) for n in c.nodes.values()] == [number] * (3 + nodes), "all to run it", 60)
    expect(worst < WAITS, "nobody waits long", worst)
    before = [a.log().partition("trying a release")[0].rpartition("state=ready")[2] for a in c.authorities()]
    expect(any("leadership transfer before shutdown" in text for text in before), "who leads hands that over first", before)


def test_release_one_that_fills_the_disk_leaves_room_for_the_old_one(env):
    need_root()
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    c.n1.stop()
    kept = c.n1.dir + ".kept"
    os.rename(c.n1.dir, kept)
    os.mkdir(c.n1.dir)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=40m,mode=700", "none", c.n1.dir], check=True)
    env.at_end.append(lambda: subprocess.run(["umount", "--lazy", c.n1.dir], check=True))
    subprocess.run(["cp", "-a", kept + "/.", c.n1.dir], check=True)
    c.n1.start()
    signers.release(bad(env, "disk ", 1), "greedy")
    c.a1.ok("rollout", "start", "greedy", "--canary", "n1", "--window", "8s")
    wait_rollout(c.a1, "halted", BACK)
    wait_until(lambda: c.n1.is_ready() and runs(c.n1) == number_of(env.rap), "the old one to serve", BACK)
    expect(os.statvfs(c.n1.dir).f_bavail * os.statvfs(c.n1.dir).f_frsize < 8 << 20, "the disk is as good as full")
    # What comes next has no room there; the node says so, and the others go on.
    good, number = patched(env, "good", 2)
    signers.release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "a1", "--window", "20s", *SOON)
    wait_rollout(c.a1, "done")
    expect(runs(c.a1) == number, "the authority runs the release")
    # The rollout does not wait for a node that has yet to reconnect to the restarted authority.
    wait_until(lambda: "not enough disk space" in (row_of(c.a1, "n1")["detail"] or ""), "n1 to report its full disk")
    expect(c.n1.is_ready() and runs(c.n1) == number_of(env.rap), "and goes on with what it has")
    os.unlink(os.path.join(c.n1.dir, "filled"))
    subprocess.run(["mount", "-o", "remount,size=96m", c.n1.dir], check=True)
    wait_until(lambda: runs(c.n1) == number, "it to follow when there is room", 60)


def program_of(node):
    """The process that the launcher started."""
    pid = node.process.pid
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as f:
        return int(f.read().split()[0])


def tries(node):
    """The process of a release that it runs, if there is one."""
    with contextlib.suppress(OSError, IndexError):
        pid = program_of(node)
        with open(f"/proc/{pid}/cmdline", "rb") as f:
            return os.readlink(f"/proc/{pid}/exe").startswith(node.dir) and b"--version" not in f.read() and pid
    return None


def is_back(c, old):
    return c.n1.is_ready() and runs(c.n1) == old and rollout(c.a1)["status"] == "halted"


def test_release_one_that_crashes_or_hangs_later_goes_back_as_well(env):
    """It was well, and is watched until everybody has it."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    old = number_of(env.rap)
    for i, (name, harm) in enumerate((("crashes", signal.SIGKILL), ("hangs", signal.SIGSTOP))):
        good, number = patched(env, name, i + 1)
        signers.release(good, name)
        c.a1.ok("rollout", "start", name, "--canary", "n1", "--window", "12s", "--watch", "1h")
        wait_until(lambda: rollout(c.a1)["done_count"] == 1, "the canary to be well", 60)
        expect(runs(c.n1) == number, "it runs it")  # pylint: disable=cell-var-from-loop
        hurt = set()

        def harmed():
            with contextlib.suppress(OSError, IndexError):  # between two of them
                pid = program_of(c.n1)
                if pid not in hurt and os.readlink(f"/proc/{pid}/exe").startswith(c.n1.dir):
                    os.kill(pid, harm)  # pylint: disable=cell-var-from-loop
                    hurt.add(pid)       # pylint: disable=cell-var-from-loop
            return is_back(c, old)
        wait_until(harmed, f"the old one to be back, for the new one {name}", BACK)
        n1 = next(n for n in rollout(c.a1)["nodes"] if n["node_name"] == "n1")
        print(f"    {name}: {n1['detail']}")
        expect(n1["state"] == "failed" and n1["detail"], "it says why", n1)
    expect("trying a release" not in c.n2.final_log() + c.a1.final_log(), "nobody else got it")


def test_release_a_canary_that_falls_silent_after_its_trial_keeps_others_from_it(env):
    """The release may have taken its host from the network: with a heartbeat of 1 s, 8 s are enough to count as silent."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    good, number = patched(env, "good", 1)
    Signers(env, c, count=1, need=1).release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--watch", "4s")
    wait_until(lambda: rollout(c.a1)["done_count"] == 1, "the canary to be well", 60)
    child = program_of(c.n1)
    os.kill(child, signal.SIGSTOP)

    def n1():
        return next(n for n in rollout(c.a1)["nodes"] if n["node_name"] == "n1")
    seen = time.monotonic()
    while time.monotonic() - seen < 4 + 8 + 4:
        expect("trying a release" not in c.n2.log() + c.a1.log(), "nobody else gets it", rollout(c.a1))
        time.sleep(0.5)
    expect("other nodes are waiting" in (n1()["detail"] or ""), "it says why", n1())
    os.kill(child, signal.SIGCONT)
    wait_rollout(c.a1, "done")
    expect(runs(c.n2) == number, "all have it")


def test_release_who_is_off_after_it_was_told_fails_nobody_and_asks_when_it_is_back(env):
    """Half a minute is the silence after which a node counts as off."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    good, number = patched(env, "good", 1)
    signers.release(good, "next")
    c.n1.freeze()
    c.a1.ok("rollout", "start", "next", "--ring", "n1", *SOON)
    now = wait_rollout(c.a1, "done")
    expect(now["failed_count"] == 0 and runs(c.n2) == number, "the others go on", now)
    c.a1.ok("release", "block", "next", "--yes")
    c.n1.thaw()
    wait_until(lambda: c.n1.is_ready() and c.n1.status()["config_version"] == c.n2.status()["config_version"], "it to be told")
    expect("trying a release" not in c.n1.final_log(), "it does not try what was blocked", c.n1.log())


def lasts(node, days):
    """Whether it is well, and its certificate is good for that long from the true today on."""
    ends = datetime.datetime.fromisoformat(node.get("/v1/status")["certificate_expires_at"].replace("Z", "+00:00"))
    return node.is_ready() and ends.timestamp() > time.time() + days * 24 * 3600


def test_release_a_node_that_was_off_for_three_months_comes_back_and_updates(env):
    """Its certificate ended meanwhile, so it joins again; what everybody runs comes by itself."""
    c = env.cluster(authorities=1, nodes=2)
    signers = Signers(env, c, count=1, need=1)
    clocks = skewed(env, c)
    c.n2.stop()
    good, number = patched(env, "good", 1)
    signers.release(good, "next")
    c.a1.ok("rollout", "start", "next", *SOON)
    wait_rollout(c.a1, "done")
    for day in range(6, 91, 6):  # the others renew what ends
        for clock in clocks.values():
            clock.ahead(day * 24 * 3600)
        wait_until(lambda d=day: lasts(c.a1, d + 7) and lasts(c.n1, d + 7), "the others to renew", 60)
    c.n2.start(wait=False)
    wait_until(lambda: "certificate_expired" in c.a1.log(), "its certificate to be refused")
    c.n2.kill9()
    c.a1.ok("node", "revoke", "n2", "--reason", "its certificate expired", "--yes")
    c.a1.ok("node", "remove", "n2", "--yes")
    token, _ = c.token("--uses", "1", "--auto-approve")
    expect(c.n2.join_start(token, "--again").wait(30) == 0, "it joins again under its name")
    c.n2.start()
    wait_until(lambda: c.n2.is_ready() and runs(c.n2) == number, "it to run what all run", 60)


def test_release_the_console_shows_where_it_runs_and_stops_it(env):
    site = Site(env, nodes=2, run_args=QUICK)
    c = site.cluster
    signers = Signers(env, c, count=1, need=1)
    good, _ = patched(env, "good", 1)
    signers.release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--watch", "1h")
    wait_until(lambda: rollout(c.a1)["done_count"] == 1, "the canary to be well", 60)
    c.a1.ok("group", "create", "lab")
    c.a1.ok("channel", "follow", "lab", "stable")
    c.a1.ok("release", "channel", "next", "stable")
    c.n2.stop()  # A pin needs no running node.
    c.a1.ok("release", "pin", "next", "n2")
    code = c.a1.ok("user", "create", "ops", "--role", "cluster_admin")["code"]
    site.browse("releases", link=f"{site.url}/#code={code}", version="next", canary="n1", other="a1", pinned="n2")
    expect(rollout(c.a1)["status"] == "paused", "it is paused", rollout(c.a1))


def test_release_the_console_shows_a_new_manifest_on_its_way_and_stops_it(env):
    site = Site(env, nodes=1, run_args=QUICK)
    env.at_end.append(lambda: end_all(env))
    via = site.cluster.a1
    apply(env, via, "name: web\nrun: sleep 5001\nnodes: all\n")
    Signers(env, site.cluster, count=1, need=1).release(archive(env, "2.1"), "2.1", "--component", "shop")
    via.ok("workload", "apply", manifest(env, "name: web\nrelease: shop@2.1\nrun: ./bin/shop\nnodes: all\n"),
           "--rollout", "--canary", "n1", "--watch", "1h")
    wait_until(lambda: via.get("/v1/rollouts/web")["done_count"] == 1, "the canary to be well", 60)
    code = via.ok("user", "create", "ops", "--role", "cluster_admin")["code"]
    site.browse("manifest", link=f"{site.url}/#code={code}", canary="n1", other="a1")
    expect(via.get("/v1/rollouts/web")["status"] == "paused", "it is paused", via.get("/v1/rollouts/web"))


def test_release_nodes_that_keep_files_pass_on_what_was_approved(env):
    """A site with a slow line has one: it has the files when the authorities have lost theirs, and fetches anew what it lost.
    A file that nobody has keeps it from no other."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    c.a1.ok("node", "role", "add", "n1", "update-cache")
    c.a1.ok("release", "add", signers.sign(bad(env, "crash", 2), "later"))
    good, number = patched(env, "good", 1)
    signers.release(good, "next")
    for path in wait_until(lambda: kept(c.n1), "n1 to keep it"):
        os.unlink(path)
    c.n1.stop()
    c.n1.start()
    wait_until(lambda: kept(c.n1), "n1 to fetch it anew")
    for path in kept(c.a1):
        os.rename(path, path + ".lost")
    c.a1.ok("rollout", "start", "next", "--canary", "n2", *SOON)
    wait_until(lambda: runs(c.n2) == number, "n2 to have it from n1", 60)


def test_release_an_authority_without_a_configuration_keeps_its_files(env):
    """As after a recovery: until it hears what it keeps, it keeps all."""
    c = env.cluster(authorities=1, nodes=0, run_args=QUICK)
    Signers(env, c, count=1, need=1).release(patched(env, "good", 1)[0], "next")
    c.a1.stop()
    folder = os.path.join(c.a1.dir, "update", "files")
    files = os.listdir(folder)
    for name in files:  # what is recent stays in any case
        os.utime(os.path.join(folder, name), (0, 0))
    with contextlib.closing(sqlite3.connect(file_of(c.a1, "node.db"))) as db, db:
        db.execute("DELETE FROM snapshot")
    c.a1.start()
    expect(files and os.listdir(folder) == files, "they are there", files, os.listdir(folder))


def test_release_whose_files_are_damaged_comes_again(env):
    """Meanwhile the program of the package runs."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    good, number = patched(env, "good", 1)
    Signers(env, c, count=1, need=1).release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", *SOON)
    wait_rollout(c.a1, "done")
    c.n1.stop()
    folder = os.path.join(c.n1.dir, "update", "files")
    for name in os.listdir(folder):
        with open(os.path.join(folder, name), "r+b") as f:
            f.write(b"damaged")
    c.n1.start()
    expect(runs(c.n1) == number_of(env.rap), "it is there without them")
    wait_until(lambda: runs(c.n1) == number, "what everybody runs to come again", 30)


def test_release_as_a_bundle_runs_from_its_tree_which_is_repaired_at_a_start(env):
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    c.n1.stop()
    c.n1.rap, _ = portable(env, "installed", 0)
    c.n1.start()
    good, number = portable(env, "good", 1)
    Signers(env, c, count=1, need=1).release(bundled(good), "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1")
    wait_until(lambda: row_of(c.a1, "n1")["state"] == "done", "n1 to run the bundle", 60)
    program, = glob.glob(os.path.join(c.n1.dir, "update/programs/*/bin/rap"))
    c.n1.stop()
    os.chmod(program, 0o755)
    with open(program, "r+b") as f:
        f.write(b"damaged")
    c.n1.start()
    expect(runs(c.n1) == number, "the launcher unpacks the bundle again", c.n1.log())


def test_release_that_cannot_read_what_a_node_keeps_is_refused_before_it_runs(env):
    """Releases say which forms they read, and each node holds its own against that: of node.db, and raft.db of an authority."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    with open(env.rap, "rb") as f:
        line = re.search(rb" forms=(\d+),(\d+),", f.read())
    forms = [int(form) for form in line.groups()]
    for i, (node, store) in enumerate(((c.n1, "node"), (c.a1, "raft"))):
        older = [form - (k == i) for k, form in enumerate(forms)]
        program, _ = patched(env, store, i + 1, (line.group(0), b" forms=%d,%d," % tuple(older)))
        signers.release(program, store)
        c.a1.ok("rollout", "start", store, "--canary", node.name)
        its = next(n for n in wait_rollout(c.a1, "halted")["nodes"] if n["node_name"] == node.name)
        expect(f"cannot read this node's data: `{store}` has format {forms[i]}" in its["detail"], "it says why", its)
    expect("trying a release" not in c.n1.final_log() + c.a1.final_log(), "neither ran")


def test_release_that_is_blocked_while_a_node_tries_it_is_given_back(env):
    """The node keeps no files for others, so nothing is left that it is told of releases."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    good, _ = patched(env, "good", 1)
    Signers(env, c, count=1, need=1).release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--window", "2m")
    pid = wait_until(lambda: tries(c.n1), "n1 to try it", 60)
    os.kill(pid, signal.SIGSTOP)
    c.a1.ok("release", "block", "next", "--yes")
    os.kill(pid, signal.SIGCONT)
    wait_until(lambda: c.n1.is_ready() and runs(c.n1) == number_of(env.rap), "n1 to be back", 60)
    expect("release is healthy" not in c.n1.final_log(), "it was never its own", c.n1.log())


def test_release_that_nobody_could_fetch_still_goes_to_one_node_first(env):
    """It was added without its program, and one node after the other was told of it in vain."""
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    program = bad(env, "hang ", 1)
    signed = Signers(env, c, count=1, need=1).sign(program, "next")
    c.a1.ok("release", "add", signed)
    c.a1.ok("rollout", "start", "next", "--window", "5s")
    wait_until(lambda: "no node has this release file" in (row_of(c.a1, "n2")["detail"] or ""), "both to wait for it")
    c.a1.ok("release", "add", signed, program)
    wait_rollout(c.a1, "halted", BACK)
    tried = [name for name, n in c.nodes.items() if "trying a release" in n.final_log()]
    expect(len(tried) == 1, "nobody else got it", tried)


def test_release_rollouts_say_whom_they_wait_for(env):
    c = env.cluster(authorities=3, nodes=1, run_args=QUICK)
    c.a1.ok("release", "add", Signers(env, c, count=1, need=1).sign(bad(env, "crash", 1), "next"))
    via = c.wait_leader()
    off = c.others(via)[0]
    off.stop()
    via.ok("rollout", "start", "next", "--canary", "n1", "--window", "5s")
    wait_until(lambda: "; other nodes are waiting" in (row_of(via, "n1")["detail"] or ""), "the canary to be named")
    wait_until(lambda: "other authorities are waiting" in (row_of(via, off.name)["detail"] or ""), "the authority to be named")


def test_release_that_failed_cuts_no_way_to_the_next_nor_to_itself(env):
    """The first does not start on this host. The second is good, and the host stands still while it tries it."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    signers.release(bad(env, "never", 1), "broken")
    c.a1.ok("rollout", "start", "broken", "--canary", "n1")
    wait_rollout(c.a1, "halted", BACK)
    expect("does not start" in row_of(c.a1, "n1")["detail"] and "trying a release" not in c.n1.log(), "it never ran", rollout(c.a1))
    good, number = patched(env, "good", 2)
    signers.release(good, "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1", "--window", "5s")
    os.kill(wait_until(lambda: tries(c.n1), "n1 to try the repaired one"), signal.SIGSTOP)
    wait_rollout(c.a1, "halted", BACK)
    c.a1.ok("rollout", "start", "next", "--canary", "n1")
    wait_until(lambda: row_of(c.a1, "n1")["state"] == "done" and runs(c.n1) == number, "n1 to have another turn")


def test_release_that_is_damaged_where_it_is_kept_comes_from_elsewhere(env):
    c = env.cluster(authorities=1, nodes=2, run_args=QUICK)
    c.a1.ok("node", "role", "add", "n1", "update-cache")
    good, number = patched(env, "good", 1)
    Signers(env, c, count=1, need=1).release(good, "next")
    path, = wait_until(lambda: kept(c.n1), "n1 to keep it")
    with open(path, "r+b") as f:
        f.write(b"damaged")
    c.a1.ok("rollout", "start", "next", "--canary", "n2", "--watch", "1h")
    wait_until(lambda: runs(c.n2) == number, "n2 to have it")

    def whole():
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as f:
            return f.read(4) == b"\x7fELF"
        return False
    wait_until(whole, "n1 to fetch it anew")


def test_release_from_a_laptop_outlives_a_change_of_its_keys(env):
    api = f"127.0.0.1:{free_port()}"
    c = env.cluster(authorities=1, nodes=0, run_args=(*QUICK, "--api", api))
    laptop = Laptop(env).log_in(c.a1, api, "ops", "--role", "platform_admin")
    good, number = patched(env, "good", 1)
    laptop.ok("release", "add", Signers(env, c, count=1, need=1).sign(good, "next"), good)
    laptop.ok("rollout", "start", "next", *SOON)
    wait_rollout(c.a1, "done", 60)
    others = Signers(env, c, count=2, need=1)

    def alerts():
        return [a["kind"] for a in items(c.a1.cli("alert", "list", "--status", "open"))]
    wait_until(lambda: "release_unsigned" in alerts() and "of the trusted release keys, but requires" in c.a1.log(),
               "an alert about the signatures of the running release")
    expect(row_of(c.a1, "a1")["state"] == "done", "a change of keys is no failure of the node", rollout(c.a1))
    laptop.ok("release", "add", others.sign(good, "next"))
    wait_until(lambda: "release_unsigned" not in alerts() and runs(c.a1) == number, "the release to count again")


def test_release_changes_no_form_until_all_have_it_and_does_before_the_next(env):
    """Nobody restarts the node between two rollouts."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    signers.release(patched(env, "one", 1)[0], "one")
    c.a1.ok("rollout", "start", "one", "--canary", "n1", *SOON)
    wait_until(lambda: row_of(c.a1, "n1")["state"] == "done", "the canary to be well", 60)
    c.a1.ok("rollout", "pause")
    c.n1.stop()
    new = form_of(c.n1, "node.db")
    with contextlib.closing(sqlite3.connect(file_of(c.n1, "node.db"))) as db:
        db.executescript("DROP TABLE desktop_certificates; PRAGMA user_version = 4")  # as the version before left it
    c.n1.start()
    expect(not os.path.exists(file_of(c.n1, "node.db") + ".before"), "the version before may still be back")
    c.a1.ok("rollout", "resume")
    wait_rollout(c.a1, "done")
    wait_until(lambda: "release is now permanent" in c.n1.log(), "n1 to hear of it")
    program, number = patched(env, "two", 2)
    signers.release(program, "two")
    c.a1.ok("rollout", "start", "two", "--canary", "n1", "--watch", "1h")
    wait_until(lambda: runs(c.n1) == number, "n1 to try the next", 60)
    c.n1.stop()
    expect(form_of(c.n1, "node.db") == new and form_of(c.n1, "node.db.before") == 4, "it finds the new form, and a copy of the old one")


def test_release_a_node_that_is_killed_at_a_disk_step_has_the_old_or_the_new_one(env):
    """With --long before each sync of an update, and of its promotion. What a disk loses besides is agent_update_test's."""
    c = env.cluster(authorities=1, nodes=1, run_args=QUICK)
    signers = Signers(env, c, count=1, need=1)
    disk = FailingDisk(env, c.n1)
    steps = [(False, nth) for nth in range(1, 9)] + [(True, 1), (True, 2)]
    for i, (on_trial, nth) in enumerate(steps if env.long else steps[7:8], 1):
        old, (program, new) = runs(c.n1), patched(env, f"r{i}", i)
        signers.release(program, f"r{i}")
        if not on_trial:
            disk.fail(f"sync KILL /update {nth}")
        seen = len(c.n1.log())
        c.a1.ok("rollout", "start", f"r{i}", "--canary", "n1", "--watch", "1h")
        if on_trial:
            wait_until(lambda: "state=health_checking" in c.n1.log()[seen:], "its trial")  # pylint: disable=cell-var-from-loop
            disk.fail(f"sync KILL /update {nth}")
        pid = tries(c.n1) or c.n1.process.pid
        wait_until(lambda p=pid: c.n1.process.poll() is not None or not os.path.exists(f"/proc/{p}"), "it to be killed", every=0.01)
        c.n1.kill9()
        disk.recover()
        wait_until(lambda: not c.n1.is_ready(), "what it started to end with it")
        c.n1.start(wait=False)
        first = wait_until(lambda: c.n1.is_ready() and runs(c.n1), "it to serve")
        expect(first in (old, new), "it is one of the two", first)
        wait_until(lambda n=new: row_of(c.a1, "n1")["state"] == "done" and runs(c.n1) == n, "it to go on by itself")
