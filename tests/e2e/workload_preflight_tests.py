"""The preflight and the migration that a workload's release signs."""

import os
import signal

from lib import CONFLICT, DEGRADED, OK, USAGE, expect, reason_of, run_rap, wait_until
from releasing import Signers
from upgrading import old_cluster, upgrade_at_once, using_release
from workload_release_tests import archive, release, wait_log, wait_update
from workload_tests import QUICK, alive, apply, cluster, end_all, manifest, on, own_folder

SHOP = "name: shop\nrelease: shop@%s\nrun: [./bin/shop]\nnodes: [n1]\n"
SIGNED = ("--preflight", "./bin/check '${RAP_DATA_DIR}'", "--migrate", "./bin/migrate")
# The test chooses the behaviour with the file `mode`. Each run leaves a process behind.
CHECK = """
echo "$RAP_PREVIOUS_RELEASE to $RAP_RELEASE, $(cat "$1/schema"), $(cat "$RAP_CONFIG_DIR/colour")"
echo damage 2>/dev/null >> "$1/schema"
setsid sleep 600 &
echo "left $!"
touch "$TMPDIR/file" || exit
while :; do
    case $(cat %s) in
        pass) exit 0 ;;
        fail) printf '\\033[31mthe database\\tis \\377unreachable\\033[0m\\n \\n'; exit 3 ;;
        flood) yes flood | head -n 200000; printf stuck; sleep 600 ;;
    esac
    sleep 0.05
done
"""
FAILURE = "the preflight exited with status 3: the database is ?unreachable"


def read(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return f.read()


def test_workload_preflight_guards_the_running_version_and_the_signed_migration_follows(env):
    c = cluster(env, nodes=1)
    signers = Signers(env, c, count=1, need=1)
    mode = os.path.join(env.folder, "mode")

    def set_mode(word):
        with open(mode, "w", encoding="ascii") as f:
            f.write(word)

    def shop(version, more=""):
        return SHOP % version + f"files: {{colour: colour{version}}}\n" + more

    def leftovers():
        lines = read(os.path.join(folder, "log.1")).splitlines()
        return [int(line.split()[-1]) for line in lines if line.startswith("preflight: left ")]

    def wait_preflight(runs):
        wait_until(lambda: len(leftovers()) == runs, f"preflight {runs} to begin")

    def expect_untouched(now):
        expect(now["pid"] == first["pid"] and alive(first["pid"]), "version 1 keeps its process", now, first)
        expect(read(folder + "/data/schema") == "[1]" and read(folder + "/files/config/colour") == "colour1",
               "and its data and files")
        wait_until(lambda: not any(map(alive, leftovers())) and not os.path.exists(folder + "/preflight"),
                   "the preflight to leave nothing behind")

    # The signature covers the commands.
    release(signers, "1", *SIGNED, check=CHECK % mode)
    path, file = archive(env, "2", check=CHECK % mode), os.path.join(env.folder, "2.release")
    sign = ("release", "sign", file, path, "--component", "shop", "--version", "2", "--key", signers.keys[0])
    for bad in ("", "./a | ./b", "./a " + "x" * 300, "./a '\x1b[2K'"):
        r = run_rap(env.rap, *sign, "--migrate", bad)
        expect(r.rc == USAGE and "--migrate" in r.err, "a bad command is not signed", bad, r)
    r = run_rap(env.rap, *sign, *SIGNED)
    expect(r.rc == OK and "You sign this migrate command: ./bin/migrate" in r.err, "the signer sees the commands", r)
    expect(run_rap(env.rap, *sign, "--migrate", "./bin/shop").rc == CONFLICT, "a later signer cannot change them")
    with open(file, "rb") as f, open(file + ".changed", "wb") as changed:
        changed.write(f.read().replace(b"./bin/migrate", b"./bin/destroy"))
    r = c.a1.cli("release", "add", file + ".changed", path)
    expect(reason_of(r) == "release_verification_failed", "a changed migration breaks the signature", r)
    c.a1.ok("release", "add", file, path)
    for shown in (c.a1.ok("release", "show", "shop@2"), c.a1.ok("release", "inspect", file)):
        expect((shown["preflight_command"], shown["migrate_command"]) == SIGNED[1::2], "they are shown", shown)
    shown = run_rap(env.rap, "release", "show", "shop@2", "--data-dir", c.a1.dir).out
    expect(SIGNED[1] in shown and SIGNED[3] in shown, "also as text", shown)

    # The first installation has a preflight too.
    set_mode("fail")
    apply(env, c.a1, shop("1"))
    folder = own_folder(c.n1, "shop", c.a1)
    now = wait_until(lambda: (i := on(c.a1, "shop")).get("update_state") == "failed" and i, "the first preflight to fail")
    expect(FAILURE in now["detail"] and now["pid"] == 0 and not os.listdir(folder + "/data"), "nothing has run", now)
    set_mode("pass")
    c.a1.ok("workload", "restart", "shop")
    wait_log(c.a1, "shop@1 has [1]")
    first = wait_update(c.a1, "running", "1")

    # A failure halts a rollout.
    set_mode("fail")
    c.a1.ok("workload", "apply", manifest(env, shop("2")), "--rollout")
    wait_until(lambda: any(FAILURE in a["detail"] for a in c.a1.get("/v1/alerts?status=open")["items"]), "an alert", 60)
    expect(c.a1.get("/v1/rollouts/shop")["status"] == "halted", "the rollout is halted")
    expect_untouched(wait_update(c.a1, "running", "1"))
    c.a1.ok("rollout", "resume", "--workload", "shop")
    wait_preflight(4)
    wait_until(lambda: c.a1.get("/v1/rollouts/shop")["status"] == "halted", "the rollout to halt again")
    c.a1.ok("rollout", "back", "--workload", "shop")
    wait_until(lambda: c.a1.get("/v1/rollouts/shop")["status"] == "ended", "the rollout to end")

    # The manifest can replace neither command.
    replacing = shop("2", "preflight: /bin/true\nmigrate: [/bin/false]\n")
    r = run_rap(env.rap, "workload", "apply", manifest(env, replacing), "--timeout", "60s", "--data-dir", c.a1.dir)
    expect(r.rc == DEGRADED and FAILURE in r.out and "`migrate` of the manifest is ignored" in r.err, "`apply` reports it", r)
    expect("The previous version keeps running." in r.out, "and that nothing was stopped", r)
    expect(FAILURE in run_rap(env.rap, "workload", "show", "shop", "--data-dir", c.a1.dir).out, "and so does `show`")
    wait_log(c.a1, "preflight: shop@1 to shop@2, [1], colour2", 3)
    expect_untouched(wait_update(c.a1, "failed", "1"))

    # A restart repeats only the preflight, and a newer manifest cancels it.
    set_mode("wait")
    c.a1.ok("workload", "restart", "shop")
    wait_preflight(6)
    wait_update(c.a1, "preflight", "1")
    apply(env, c.a1, shop("1"))
    expect_untouched(wait_update(c.a1, "running", "1"))

    # The preflight outlives both the node's daemon and the running version.
    apply(env, c.a1, shop("2"))
    wait_preflight(7)
    c.n1.kill9()
    os.kill(first["pid"], signal.SIGKILL)
    c.n1.start()
    wait_log(c.a1, "shop@1 has [1]", 2)
    expect(alive(leftovers()[6]), "the preflight is still running")
    set_mode("pass")
    wait_log(c.a1, "shop@2 has [1][2]")
    wait_update(c.a1, "running", "2")

    # A return runs no preflight, which would fail now.
    set_mode("fail")
    apply(env, c.a1, shop("1"))
    wait_log(c.a1, "shop@1 has [1]", 3)
    first = wait_update(c.a1, "running", "1")

    r = run_rap(env.rap, "workload", "apply", manifest(env, shop("2")), "--timeout", "60s", "--data-dir", c.a1.dir)
    expect("n1: degraded, shop@2 failed" in r.out, "`apply` does not report the exit of an earlier version", r)

    # A manifest's own preflight has the same limits, and its failure does not fence the node.
    set_mode("flood")
    release(signers, "3", "--no-downgrade", check=CHECK % mode)
    apply(env, c.a1, shop("3", "preflight: [./bin/check, '${RAP_DATA_DIR}']\npreflight_timeout: 12s\n"))
    now = wait_update(c.a1, "failed", "1")
    expect("the preflight did not finish within 12s: stuck" in now["detail"], "the time limit is reported", now)
    expect(len(leftovers()) == 9 and os.path.getsize(folder + "/log.1") < 1100_000, "the log has only part of the flood")
    expect_untouched(now)

    # Some of these restarts arrive while the node stages the release again.
    set_mode("fail")
    for _ in range(8):
        c.a1.ok("workload", "restart", "shop")
    expect_untouched(wait_update(c.a1, "failed", "1"))


def replace_supervisor(env, commit):
    """The supervisor outlives the upgrade. It knows no signed commands."""
    env.at_end.append(lambda: end_all(env))
    c = old_cluster(env, commit, authorities=1, nodes=1)
    with using_release(env, commit):
        apply(env, c.a1, "name: shop\nrun: sleep 600\nnodes: [n1]\n")
    first = wait_until(lambda: (i := on(c.a1, "shop"))["state"] == "running" and i, "the program to run")
    for node in c.nodes.values():
        node.run_args = list(QUICK)
    upgrade_at_once(c)
    wait_until(lambda: on(c.a1, "shop")["pid"] == first["pid"], "the upgrade to leave the program running")
    Signers(env, c, count=1, need=1).release(archive(env, "1"), "1", "--component", "shop", *SIGNED)
    apply(env, c.a1, SHOP % "1")
    wait_log(c.a1, "shop@1 has [1]")


def test_a_supervisor_of_c5a8116a_is_replaced_before_its_workload_changes(env):
    replace_supervisor(env, "c5a8116a")


def test_a_supervisor_of_87c776b1_is_replaced_before_its_workload_changes(env):
    replace_supervisor(env, "87c776b1")
