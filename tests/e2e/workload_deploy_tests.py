"""Applying several manifests, plans, history and rolling restarts."""

import os
import time

from lib import DEGRADED, NOT_FOUND, OK, expect, run_rap, wait_until
from workload_tests import cluster, manifest, on, wait_state

TIMED_OUT = 7
TWO = "name: one\nnodes: [a1]\nrun: [/bin/sleep, '600']\n---\nname: two\nnodes: [%s]\nrun: [/bin/sleep, '600']\n"
WEB = r"""name: web
nodes: [%s]
run: [/bin/sleep, '%d']
env: {TOKEN: %s, QUOTED: "a \"b\" \\ \u00e9"}
files: {app.conf: "one\n\ttwo\n"}
stop: {timeout: 5s}
"""


def typed(env, node, *args):
    return run_rap(env.rap, "workload", *args, "--data-dir", node.dir)


def check_nothing_is_applied_or_started(env, node):
    r = typed(env, node, "apply", manifest(env, TWO % "nowhere"))
    expect(r.rc == NOT_FOUND and "manifest.yaml:5: workload two: " in r.err and "nothing" in r.err, "the error has a line", r)
    expect(node.get("/v1/workloads")["items"] == [], "the first manifest was not applied")
    r = typed(env, node, "apply", manifest(env, TWO % "a1"), "--dry-run")
    expect(r.rc == OK and "one: create\n" in r.out and "two: create\n" in r.out, "the plan names both", r)
    expect(typed(env, node, "apply", manifest(env, TWO % "a1"), "--no-wait").rc == OK, "both are applied")
    node.ok("workload", "stop", "two")
    r = typed(env, node, "apply", manifest(env, TWO % "a1"), "--no-wait")
    expect("two is unchanged and stays stopped" in r.out and node.get("/v1/workloads/two")["desired"] == "stopped", "no start", r)


def test_workload_apply_is_atomic_and_can_be_planned_and_reverted(env):
    c = cluster(env)
    check_nothing_is_applied_or_started(env, c.a1)

    large = "---\n".join(f"name: large{i}\nnodes: [{'a1' if i < 7 else 'nowhere'}]\nrun: [/bin/echo, {'x' * 3500}]\n" for i in range(8))
    r = typed(env, c.a1, "apply", manifest(env, large))
    expect(r.rc == NOT_FOUND and "one by one" in r.err and len(c.a1.get("/v1/workloads")["items"]) == 2, "all are checked first", r)

    c.a1.ok("workload", "apply", manifest(env, WEB % ("a1", 601, "old-secret")))
    first = c.a1.get("/v1/workloads/web")["manifest"]
    second = manifest(env, WEB % ("a1, n1", 602, "new-secret"))
    r = typed(env, c.a1, "apply", second, "--dry-run")
    expect(r.out == 'web: change\n  ~ env.TOKEN: (hidden) -> (hidden)\n  ~ run: ["/bin/sleep", "601"] -> ["/bin/sleep", "602"]\n'
           "  ~ placement: a1 -> a1,n1\n  Starts on n1.\n  Restarts on a1.\n", "the plan", r)
    plan = c.a1.cli("workload", "apply", second, "--dry-run")
    expect(plan.json["restart_nodes"] == ["a1"] and "secret" not in plan.out, "the plan as JSON", plan)
    c.a1.ok("workload", "apply", second)
    expect(typed(env, c.a1, "apply", second, "--dry-run").out == "web: unchanged\n", "nothing is left to change")

    history = c.a1.ok("workload", "history", "web")["items"]
    expect([(h["revision"], h["changed"]) for h in history] == [(2, "env, run, placement"), (1, None)], "the history", history)
    expect("env, run, placement" in typed(env, c.a1, "history", "web").out, "the history as a table")
    exported = manifest(env, typed(env, c.a1, "history", "web", "--export", "1").out)
    r = typed(env, c.a1, "revert", "web", "--timeout", "60s")
    expect(r.rc == OK and "web: runs on a1\n" in r.out and c.a1.get("/v1/workloads/web")["manifest"] == first, "the revert", r)
    r = typed(env, c.a1, "apply", exported, "--dry-run")
    expect(r.out == "web: unchanged\n", "the export is the first revision", r)

    gate = os.path.join(env.folder, "gate")
    slow = manifest(env, f"name: slow\nnodes: all\nrun: [/bin/sleep, '600']\nready: [/usr/bin/test, -e, {gate}]\n")
    r = typed(env, c.a1, "apply", slow, "--timeout", "2s")
    expect(r.rc == TIMED_OUT, "a slow workload times out", r)
    r = typed(env, c.a1, "apply", manifest(env, "name: bad\nnodes: n1\nrun: [/bin/false]\nrestart: never\n"), "--timeout", "60s")
    expect(r.rc == DEGRADED, "a broken workload does not", r)


def process_age(pid):
    """In seconds. The kernel rounds the start time down."""
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        started = int(f.read().rsplit(")", 1)[1].split()[19]) / os.sysconf("SC_CLK_TCK")
    return time.clock_gettime(time.CLOCK_BOOTTIME) - started


def test_workload_change_succeeds_only_after_the_first_second_of_a_late_start(env):
    """Each instance ignores its stop signal, so the next one starts long after the command."""
    c = cluster(env, nodes=1)
    text = "name: web\nnodes: [n1]\nrun: [/bin/sleep, '%d']\nstop: {signal: WINCH, timeout: 1s}\n"
    c.a1.ok("workload", "apply", manifest(env, text % 600))
    wait_state(c.a1, "web", "running")

    r = typed(env, c.a1, "apply", manifest(env, text % 601), "--timeout", "60s")
    ages = {"apply": process_age(on(c.a1, "web")["pid"])}
    expect(r.rc == OK, "the change succeeds", r)

    c.a1.ok("workload", "apply", manifest(env, text % 602), "--rollout", "--watch", "1h")
    wait_until(lambda: c.a1.get("/v1/rollouts/web")["done_count"] == 1, "the node to be updated", 60)
    ages["rollout"] = process_age(on(c.a1, "web")["pid"])
    expect(min(ages.values()) >= 1, "the program had run for a second", ages)
    expect(on(c.a1, "web")["just_started"] is False, "the node has confirmed it", on(c.a1, "web"))


def test_workload_rolling_restart_halts_at_the_first_instance_that_is_not_ready(env):
    c = cluster(env)
    broken = os.path.join(env.folder, "broken")
    c.a1.ok("workload", "apply", manifest(
        env, f"name: web\nnodes: all\nrun: [/bin/sh, -c, 'test -e {broken} && exit 1; exec sleep 600']\n"))

    def restart(status):
        before = {n: wait_state(c.a1, "web", "running", n)["pid"] for n in c.nodes}
        c.a1.ok("workload", "restart", "web", "--rolling", "--watch", "1s")
        wait_until(lambda: c.a1.get("/v1/rollouts/web")["status"] == status, f"the restart to be {status}", 60)
        return [n for n in c.nodes if on(c.a1, "web", n)["pid"] != before[n]]

    expect(len(restart("done")) == len(c.nodes), "all instances restart")
    with open(broken, "w", encoding="ascii"):
        pass
    expect(len(restart("halted")) == 1, "the other instances keep running")
    expect("after its restart" in c.a1.get("/v1/rollouts/web")["detail"], "the reason names the restart")
