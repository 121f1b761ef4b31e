"""A workload's data is replaced only with consent, and the replaced data is kept."""

import contextlib
import glob
import os
import random
import shutil
import signal
import socket
import time

from lib import CONFLICT, DEGRADED, OK, expect, items, reason_of, run_rap, wait_until
from recovery_tests import backup, owner_copy
from releasing import Signers
from upgrading import upgrade_at_once
from workload_release_tests import SHOP, release, wait_update
from workload_tests import QUICK, alive, apply, cluster, end_all, manifest, on, parents

# The program appends numbered records to its data, and acknowledges each one in a file outside the data.
WRITER = """while :; do
    n=$(($(wc -l < {acks}) + 1))
    echo "$n.$$" >> "$RAP_DATA_DIR/records" && echo "$n.$$" >> {acks}
    sleep 0.1
done"""
SETTLED = ("running", "held", "failed", "rolled_back")


class Shop:
    """The workload shop on the node n1. Its releases are signed in the given order, and each migrates the data."""

    def __init__(self, env, versions, c=None):
        self.env, self.c = env, c or cluster(env, nodes=1)
        self.acks = os.path.join(env.folder, "acks")
        with open(self.acks, "w", encoding="ascii"):
            pass
        self.signers = Signers(env, self.c, count=1, need=1)
        self.sign(versions)
        self.owner = owner_copy(self.c)

    def sign(self, versions):
        self.versions = versions
        for version in versions:
            release(self.signers, version, run=WRITER.format(acks=self.acks))

    def file(self, version):
        return manifest(self.env, SHOP % (version, "n1"))

    def text(self, *args):
        return run_rap(self.env.rap, *args, "--data-dir", self.c.a1.dir)

    def run(self, version, *options):
        result = self.c.a1.ok("workload", "apply", self.file(version), *options)
        self.wait_writing(wait_update(self.c.a1, "running", version))
        return result

    def records(self, *patterns):
        found = set()
        for path in (p for pattern in patterns for p in glob.glob(os.path.join(self.c.n1.dir, "workloads", pattern))):
            with contextlib.suppress(FileNotFoundError), open(path, encoding="ascii") as f:
                found.update(f.read().split())
        return found

    def live(self):
        return self.records("*/data/records", "retained/shop/records")

    def acknowledged(self):
        with open(self.acks, encoding="ascii") as f:
            return set(f.read().split("\n")[:-1])

    def wait_writing(self, instance):
        wait_until(lambda: any(r.endswith(f".{instance['pid']}") for r in self.live() & self.acknowledged()), "a record")

    def written(self):
        """The acknowledged records in the data in use."""
        return self.acknowledged() & self.live()

    def copies(self, count):
        def listed():
            found = self.c.a1.get("/v1/workloads/shop")["data_copies"]
            return len(found) == count and [found]
        return wait_until(listed, f"{count} copies")[0]

    def wait_alert(self, kind, is_open=True):
        def found():
            return [a for a in items(self.c.a1.cli("alert", "list", "--status", "open")) if a["kind"] == kind]
        wait_until(lambda: bool(found()) == is_open, f"the alert {kind} to be {'open' if is_open else 'over'}")
        return found()

    def events(self, kind):
        return [e["details"] for e in self.c.a1.get("/v1/audit?order=newest")["items"] if e["event_type"] == kind]

    def back_up(self, name):
        file = os.path.join(self.env.folder, name)
        backup(self.c.a1, file)
        return file

    def restore(self, file):
        a1, n1 = self.c.a1, self.c.n1
        epoch = a1.status()["epoch"]
        a1.kill9()
        kept = os.path.join(self.env.folder, "archives")
        shutil.copytree(os.path.join(a1.dir, "update", "files"), kept, dirs_exist_ok=True)
        shutil.rmtree(a1.dir)
        a1.ok("authority", "restore", file, "--listen", a1.address, "--owner-dir", self.owner, "--as", "a1", "--yes",
              "--epoch", str(epoch + 1))
        shutil.copytree(kept, os.path.join(a1.dir, "update", "files"), dirs_exist_ok=True)
        a1.start()
        wait_until(lambda: n1.get("/v1/config")["epoch"] == epoch + 1, "n1 to follow the restored authority", 60)


def test_workload_data_is_set_aside_only_with_consent_and_comes_back(env):
    shop = Shop(env, ("1.0", "2.0", "1.1"))
    a1 = shop.c.a1
    shop.run("1.0")
    shop.run("1.1")
    before = shop.written()

    for args in (("apply", shop.file("2.0")), ("revert", "shop")):
        r = a1.cli("workload", *args)
        expect(r.rc == CONFLICT and reason_of(r) == "workload_data_rollback_not_allowed" and "shop@1.1 on n1" in r.err,
               "the refusal names the data", args, r)
    plan = shop.text("workload", "revert", "shop", "--allow-data-rollback", "--dry-run")
    expect("the data of shop@1.1 on n1 will be set aside" in plan.out, "the plan names the data", plan)
    expect(before <= shop.live(), "nothing has changed")

    r = shop.text("workload", "apply", shop.file("1.0"), "--timeout", "60s")
    expect(r.rc == OK and "the data of shop@1.1 on n1 will be set aside" in r.err, "an earlier version needs no option", r)
    first, = shop.copies(1)
    expect(first["release"] == "shop@1.1" and not before <= shop.live(), "the data is set aside", first)
    expect(first["name"] in shop.text("workload", "show", "shop").out, "the table lists the copy")
    expect(first["name"] in shop.wait_alert("workload_data_set_aside")[0]["detail"], "the alert names the copy")
    expect(shop.events("workload_data_rollback_allowed") == [{"nodes": "n1", "data_of": "shop@1.1", "release": "shop@1.0"}] and
           shop.events("workload_data_set_aside") == [{"node": "n1", "copy": first["name"], "release": "shop@1.1"}],
           "the audit log has the consent and the outcome", shop.events("workload_data_set_aside"))

    r = a1.cli("workload", "apply", shop.file("1.0"), "--restore-data", "latest")
    expect(reason_of(r) == "workload_copy_too_new", "an earlier release cannot use the copy", r)
    r = a1.cli("workload", "revert", "shop", "--restore-data", "1-000000x")
    expect(reason_of(r) == "workload_copy_not_found", "an unknown copy is refused", r)
    shop.wait_writing(on(a1, "shop"))
    meanwhile = shop.written()
    r = shop.text("workload", "revert", "shop", "--restore-data", "latest", "--timeout", "60s")
    expect(r.rc == OK and before <= shop.live(), "one command puts the data back", r)
    expect("deletes the backup" in r.err, "the output names the backup that it may delete", r)
    expect(shop.records("*/data/schema") == {"[1.0][1.1]"}, "it is not migrated again", shop.records("*/data/schema"))
    wait_until(lambda: shop.events("workload_data_restored"), "the audit event")
    second, = shop.copies(1)
    expect(meanwhile <= shop.records(f"set-aside/shop/{second['name']}/records"), "the data in use was set aside", second)

    shutil.rmtree(os.path.join(shop.c.n1.dir, "workloads/set-aside/shop", second["name"]))
    shop.copies(0)
    shop.wait_alert("workload_data_set_aside", False)


def test_workload_data_is_held_after_a_restore_that_repeats_an_old_consent(env):
    shop = Shop(env, ("1", "2"))
    a1, n1 = shop.c.a1, shop.c.n1
    shop.run("1")
    shop.run("2")
    n1.stop()  # The backup has a consent that the node has not used.
    expect(a1.ok("workload", "apply", shop.file("1"))["warnings"], "the return has consent")
    file = shop.back_up("backup")
    apply(env, a1, SHOP % ("2", "n1"))
    n1.start()
    running = wait_update(a1, "running", "2")
    before = shop.written()

    shop.restore(file)
    held = wait_update(a1, "held", "2")
    expect(held["pid"] == running["pid"] and before <= shop.live(), "the release keeps running on its data", held)
    expect("runs shop@2" in shop.wait_alert("workload_data_held")[0]["detail"], "the alert names the release")
    r = shop.text("workload", "apply", shop.file("1"))
    expect(r.rc == DEGRADED and "--allow-data-rollback" in r.out and before <= shop.live(), "the same file is no consent", r)
    shop.run("1", "--allow-data-rollback")
    expect(before <= shop.records("set-aside/shop/*/records"), "with consent, the data is set aside")
    shop.wait_alert("workload_data_held", False)


def test_workload_data_is_held_if_a_rollout_from_before_a_restore_fails(env):
    shop = Shop(env, ("1", "2"))
    a1 = shop.c.a1
    shop.run("1")
    shop.run("2", "--rollout", "--watch", "10m")
    shop.restore(shop.back_up("backup"))
    before = shop.written()
    os.kill(wait_update(a1, "running", "2")["pid"], signal.SIGKILL)
    wait_until(lambda: a1.get("/v1/rollouts/shop")["status"] == "halted", "the rollout to halt")
    expect(not shop.events("workload_data_rollback_allowed"), "the restore has cancelled the rollout's consent")
    wait_update(a1, "held", "2")
    expect(before <= shop.live(), "the node keeps the data")
    a1.ok("rollout", "back", "--workload", "shop")
    shop.copies(1)


def test_workload_data_of_each_failed_rollout_is_kept_and_a_reboot_is_no_failure(env):
    shop = Shop(env, ("1", "2", "3"))
    a1, n1 = shop.c.a1, shop.c.n1
    shop.run("1")
    started = shop.run("2", "--rollout", "--watch", "10m")
    expect("sets aside" in started["warnings"][0], "the rollout warns", started)
    wait_until(lambda: a1.get("/v1/rollouts/shop")["done_count"] == 1, "the soak time to begin")
    n1.stop()
    end_all(env)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as slow:  # After the reboot, no supervisor starts at first.
        n1.environment = {"RAP_WORKLOAD_SPAWNER": os.path.join(env.folder, "spawner")}
        slow.bind(n1.environment["RAP_WORKLOAD_SPAWNER"])
        slow.listen()
        n1.start()
        wait_until(lambda: a1.get("/v1/rollouts/shop")["done_count"] == 0, "the leader to see the reboot")
        n1.stop()
    n1.environment = {}
    n1.start()
    running = wait_until(lambda: (i := on(a1, "shop"))["state"] == "running" and i, "the program to start again")
    shop.wait_writing(running)
    expect(running["release"] == "shop@2" and a1.get("/v1/rollouts/shop")["status"] == "running", "the rollout continues")

    os.kill(running["pid"], signal.SIGKILL)
    first, = shop.copies(1)
    wait_update(a1, "running", "1")
    expect(first["name"] in shop.text("rollout", "show", "shop").out, "the rollout names the copy")
    shop.run("3", "--rollout", "--watch", "10m")
    plan = a1.ok("rollout", "back", "--workload", "shop", "--dry-run")
    expect("the data of shop@3 on n1 will be set aside" in plan["warnings"][0], "the plan names the data", plan)
    r = shop.text("rollout", "back", "--workload", "shop")
    expect(r.rc == OK and "the data of shop@3 on n1 will be set aside" in r.err, "the output names the data", r)
    expect([c["release"] for c in shop.copies(2)] == ["shop@3", "shop@2"], "both copies are kept")

    a1.ok("workload", "delete", "shop")
    wait_until(lambda: n1.status()["workloads"] == 0 and not parents(env), "the workload to leave the node")
    lost = shop.acknowledged() - shop.live() - shop.records("set-aside/shop/*/records")
    expect(not lost, "the copies outlive the workload", lost)


def test_workload_data_survives_the_upgrade_from_87c776b1(env):
    """The old supervisor outlives the upgrade, and would delete the replaced data at the next return."""
    new, env.rap = env.rap, env.release("87c776b1")
    env.at_end.append(lambda: end_all(env))
    shop = Shop(env, ("1", "2"), env.new_cluster().bootstrap(authorities=1, nodes=1))
    env.rap = new
    a1 = shop.c.a1
    shop.run("1")
    file = shop.back_up("backup")
    for version in "212":
        shop.run(version)
    expect(shop.records("*/backups/replaced/records"), "the old supervisor has replaced data")
    for node in shop.c.nodes.values():
        node.run_args = list(QUICK)
    upgrade_at_once(shop.c)
    shop.run("1")
    shop.run("2")
    running = on(a1, "shop")
    newer, older = shop.copies(2)
    expect((newer["release"], older["release"]) == ("shop@2", None), "both copies are listed", newer, older)
    r = a1.cli("workload", "apply", shop.file("2"), "--restore-data", older["name"])
    expect(reason_of(r) == "workload_copy_unlabelled", "data of an unknown version is not migrated", r)

    shop.restore(file)
    expect(wait_update(a1, "held", "2")["pid"] == running["pid"], "a backup of the old release replaces no data")
    lost = shop.acknowledged() - shop.live() - shop.records("set-aside/shop/*/records")
    expect(not lost, "no record is lost", lost)


class History:
    """Random operations. Each returns whether it announced that data is set aside."""

    def __init__(self, shop, seed):
        self.shop, self.a1, self.random = shop, shop.c.a1, random.Random(seed)
        self.backups, self.rounds = [], 0

    def begin_round(self):
        """Each round has new releases, because no earlier release runs once the node has lost the backup for it."""
        first = 3 * self.rounds + 1
        self.rounds += 1
        self.shop.sign((f"{first}.0", f"{first + 1}.0", f"{first}.1", f"{first + 2}.0"))
        self.shop.run(f"{first}.0")
        self.backups = [self.shop.back_up(f"backup{self.rounds}")]
        return False

    def command(self, *args):
        r = self.a1.cli(*args)
        expect(r.rc == OK or reason_of(r), "the command succeeds or is refused", args, r)
        return r.rc == OK and any(" will be set aside" in w for w in r.json.get("warnings", []))

    def any_file(self):
        return self.shop.file(self.random.choice(self.shop.versions))

    def options(self):
        return self.random.choice(((), (), ("--allow-data-rollback",), ("--restore-data", "latest")))

    def apply(self):
        return self.command("workload", "apply", self.any_file(), *self.options())

    def revert(self):
        return self.command("workload", "revert", "shop", *self.options())

    def rollout(self):
        announced = self.command("workload", "apply", self.any_file(), "--rollout", "--watch", "10m")
        r = self.a1.cli("rollout", "show", "shop")
        if r.rc != OK or r.json["status"] != "running":
            return announced
        wait_until(lambda: self.a1.get("/v1/rollouts/shop")["nodes"][0]["state"] != "waits for its turn", "the canary")
        instance = self.settle()
        if self.random.random() < 0.5 and instance["state"] == "running":
            os.kill(instance["pid"], signal.SIGKILL)
            wait_until(lambda: self.a1.get("/v1/rollouts/shop")["status"] == "halted", "the soak to fail")
            announced = True
        announced = self.command("rollout", "back", "--workload", "shop") or announced
        wait_until(lambda: self.a1.get("/v1/rollouts/shop")["status"] == "ended", "the rollback", 60)
        return announced

    def restore(self):
        self.backups.append(self.shop.back_up(f"backup{self.rounds}-{len(self.backups)}"))
        self.shop.restore(self.random.choice(self.backups[:-1]))
        return False

    def delete(self):
        self.a1.ok("workload", "delete", "shop")
        wait_until(lambda: not parents(self.shop.env), "the workload to leave the node")
        return self.command("workload", "apply", self.any_file())

    def crash(self):
        announced = self.apply()
        time.sleep(self.random.random() * 0.5)  # The delay selects the step at which the update is interrupted.
        self.shop.c.n1.kill9()
        for pid in parents(self.shop.env):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.shop.c.n1.start()
        return announced

    def settle(self):
        def at_rest():
            i = on(self.a1, "shop")
            return (i.get("current") and i["update_state"] in SETTLED and i["state"] in ("running", "degraded") and
                    (alive(i["pid"]) or i["state"] == "degraded") and i)
        return wait_until(at_rest, "the workload to come to rest", 90)


def test_workload_data_keeps_every_acknowledged_record_in_random_histories(env):
    """RAP_TEST_SEED selects another history."""
    seed = int(os.environ.get("RAP_TEST_SEED", "1"))
    shop = Shop(env, ())
    history = History(shop, seed)
    kinds = ["apply", "apply", "revert", "rollout", "restore", "delete", "crash"]
    steps = [kind for _ in range(12 if env.long else 1)
             for kind in ["begin_round", "apply", *history.random.sample(kinds, len(kinds))]]
    for number, kind in enumerate(steps):
        before = shop.written()
        announced = getattr(history, kind)()
        instance = history.settle()
        where = f"seed {seed}, step {number} ({kind})"
        expect(announced or before <= shop.live(), "the data in use is replaced only with consent", where, instance)
        lost = shop.acknowledged() - shop.live() - shop.records("set-aside/shop/*/records")
        expect(not lost, "no acknowledged record is lost", where, lost)

    shop.run(shop.versions[-1])
    on_disk = [p for p in glob.glob(os.path.join(shop.c.n1.dir, "workloads/set-aside/shop/*")) if os.path.isdir(p)]
    expect(on_disk, "the history has set data aside")
    copy = history.random.choice(shop.copies(min(len(on_disk), 10)))["name"]
    records = shop.records(f"set-aside/shop/{copy}/records")
    history.a1.ok("workload", "apply", shop.file(shop.versions[-1]), "--restore-data", copy)
    wait_until(lambda: records <= shop.live() and on(history.a1, "shop")["state"] == "running", "the copy to be restored", 60)
