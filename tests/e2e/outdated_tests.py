"""Nodes, clients, clusters and packages before 0.4.0 are refused, with the cause.

CI has only the oldest release, which has no clients and no rollouts. For those, it uses this program under the version 0.3.0."""

import os
import pathlib

from computers import Computer
from lib import FAILED, LIMIT, OK, expect, free_port, items, run_rap, wait_until
from releasing import Signers, patched
from services import Echo, Person
from udp_gate import turn_gate_off
from upgrading import old_cluster, reaches, upgrade, using_release, wait_for_the_level

UPGRADE = "upgrade this computer to 0.4.0 or later"
OLD_CLUSTER = "upgrade all of its authorities to 0.4.0 or later"
FAST_HEARTBEAT = ("--agent-heartbeat", "1s")


def pretend_0_3_0(env):
    own = run_rap(env.rap, "version", "-o", "json").json["version"]
    return patched(env, "rap-0.3.0", 0, (f" version={own} ".encode(), b" version=0.3.0 "))[0]


def run_instead(node, program):
    node.stop()
    node.rap = program
    node.start(wait=False)


def open_alerts(via):
    return {alert["kind"]: alert for alert in via.get("/v1/alerts?status=open")["items"]}


def doctor_checks(node):
    return {check["code"]: check for check in node.cli("doctor").json["items"]}


def publish_echo(env, admin, node):
    admin.ok("resource", "create", "echo", "--node", node.name, "--protocol", "tcp", "--target", Echo(env).target, "--allow-local", "on")


def wait_until_refused(c, node, version):
    def is_recorded():
        shown = c.a1.ok("node", "show", node.name)
        return (shown["health_status"], shown["agent_version"]) == ("stale", version)
    wait_until(is_recorded, f"{node.name} to count as offline")


def refuse_old_node(env, commit, version):
    c = old_cluster(env, commit, authorities=1, nodes=1)
    with using_release(env, commit):
        waiting = c.add("waiting")
    join = waiting.join_args(c.token()[0])
    waiting.ok(*join, "--no-wait")
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    wait_until_refused(c, c.n1, version)
    expect(f"n1 is refused, because it runs RAP {version}" in str(shown := c.a1.cli("cluster", "show").json), "the cause", shown)
    held = c.n1.status()["config_version"]
    c.a1.ok("node", "role", "add", "n1", "relay-node", "--yes")
    publish_echo(env, c.a1, c.n1)
    ana = Person(env, "ana", c.a1).log_in(c.a1, "echo")
    r = ana.rap("connect", "echo", "--stdio", stdin="hello\n")
    expect(r.rc == FAILED and "upgrade them to 0.4.0 or later" in r.err, "the user learns the cause", r)
    expect(items(c.a1.cli("lease", "list")) == [], "no lease names the node")
    r = c.a1.cli("authority", "add", "n1", "--owner-dir", c.owner_dir(), "--yes")
    expect(r.rc == FAILED and "0.4.0 or later" in r.err, "the node cannot become an authority", r)
    with using_release(env, commit):
        late = c.add("late")
    r = late.cli(*late.join_args(c.token("--auto-approve")[0]))
    expect(r.rc != OK and UPGRADE in r.out + r.err, "the old program prints why it cannot join", r)
    c.approve(c.pending("waiting"))
    waiting.rap = env.rap
    expect((r := waiting.cli(*join)).rc == OK, "a join that began before the upgrade completes after it", r)

    alert = wait_until(lambda: open_alerts(c.a1).get("node_outdated"), "the alert")
    expect(f"n1 runs RAP {version}" in alert["title"] and "0.4.0 or later" in alert["detail"], "the alert has the node and the fix", alert)
    expect("node_silent" not in open_alerts(c.a1), "one alert is enough")
    expect("n1" in doctor_checks(c.a1)["node_outdated"]["text"], "rap doctor names the node")
    expect(c.n1.status()["config_version"] == held and c.n1.roles() == [], "the node has received no configuration", c.n1.status())

    upgrade(c.n1)
    wait_until(lambda: c.n1.roles() == ["relay-node"] and reaches(ana, "echo"), "the upgraded node to serve without a new join")
    wait_until(lambda: "node_outdated" not in open_alerts(c.a1), "the alert to be resolved")


def test_a_node_of_9e0db4a_gets_nothing_until_its_upgrade(env):
    refuse_old_node(env, "9e0db4a", "0.1.0")


def test_a_node_of_76be9ee4_gets_nothing_until_its_upgrade(env):
    refuse_old_node(env, "76be9ee4", "0.3.0")


def test_a_downgraded_node_gets_no_configuration_from_an_authority_or_a_cache(env):
    """The state still has the newer version when the node subscribes."""
    c = env.cluster(authorities=1, nodes=3, run_args=FAST_HEARTBEAT)
    c.n1.stop()
    c.a1.ok("node", "role", "add", "n1", "relay-node", "--yes")
    c.n1.rap = pretend_0_3_0(env)
    c.n1.start(wait=False)
    wait_until_refused(c, c.n1, "0.3.0")
    expect(c.n1.roles() == [], "the authority sends nothing", c.n1.status())

    # n3 shows that the cache has a copy for each node that may have one.
    index = c.a1.status()["index"]
    c.a1.ok("node", "role", "add", "n2", "config-storage", "--yes")
    wait_until(lambda: c.n2.status()["configs_kept_version"] >= index, "n2 to have all of its copies")
    expect(c.n2.status()["configs_kept"] == 1, "n2 caches only that of n3", c.n2.status())


def refuse_old_client(env, c, laptop, old):
    """`laptop` is logged in, and may use the resource echo."""
    laptop.end()
    laptop.program = old
    r = laptop.rap("connect", "echo", "--stdio", stdin="hello\n")
    expect(r.rc != OK and UPGRADE in r.err and r.out == "", "the old client prints why it gets no lease", r)
    expect(items(c.a1.cli("lease", "list")) == [], "no lease names the client")
    code = c.a1.ok("user", "create", "ben", "--grant", "echo")["code"]
    r = Computer(env, "other", program=old).rap("login", c.url, "--code", code)
    expect(UPGRADE in r.err, "and why it cannot log in", r)
    expect(c.a1.ok("cluster", "show")["health"] == "healthy", "an old client does not affect the cluster's health")
    laptop.end()
    laptop.program = env.rap
    expect(laptop.ok("connect", "echo", "--stdio", stdin="hello\n").out == "hello\n", "the first command after the upgrade works")


def serve_https(c):
    port = free_port()
    c.url, c.a1.run_args = f"https://127.0.0.1:{port}", [*c.a1.run_args, "--api", f"127.0.0.1:{port}"]
    c.a1.stop()
    c.a1.start()
    return port


def test_an_outdated_client_gets_no_lease_and_is_told_to_upgrade(env):
    c = env.cluster(authorities=1, nodes=0)
    port = serve_https(c)
    publish_echo(env, c.a1, c.a1)
    refuse_old_client(env, c, Computer(env).log_in(c.a1, port, "ana", "echo"), pretend_0_3_0(env))


def test_a_client_of_76be9ee4_gets_no_lease_and_is_told_to_upgrade(env):
    c, old = old_cluster(env, "76be9ee4", authorities=1, nodes=0), env.release("76be9ee4")
    port = serve_https(c)
    publish_echo(env, c.a1, c.a1)
    laptop = Computer(env, program=old).log_in(c.a1, port, "ana", "echo")
    upgrade(c.a1)
    wait_for_the_level(c.a1)
    refuse_old_client(env, c, laptop, old)


def test_a_cluster_of_9e0db4a_is_named_as_too_old_and_fails_a_trial(env):
    c = old_cluster(env, "9e0db4a", authorities=1, nodes=1)
    late = c.add("late")
    joining = late.join_start(c.token()[0])
    c.approve(c.pending("late"))
    expect(joining.wait(LIMIT) == FAILED and OLD_CLUSTER in late.log(), "a new host does not join", late.log())

    # That release has no launcher, so the test writes the slots with a trial (agent/update/slots.c), and starts the trial itself.
    slots = pathlib.Path(c.n1.dir, "update", "slots")
    slots.parent.mkdir()
    slots.write_bytes(b"\x81\x02\xc4\x24" + b"\x81\x01\xc4\x20" + bytes(32))
    c.n1.stop()
    r = run_rap("env", f"RAP_RELEASE_HASH={'00' * 32}", "RAP_RELEASE_AS=packaged trial", env.rap, "agent", "run", "--data-dir", c.n1.dir,
                timeout=30)
    expect(r.rc != OK and b"the cluster is below schema level 32" in slots.read_bytes(), "the trial fails with the cause", r)
    os.unlink(slots)

    c.n1.rap = env.rap
    c.n1.start(wait=False)
    wait_until(lambda: "is too old; upgrade its authorities" in run_rap(env.rap, "status", "--data-dir", c.n1.dir).out, "rap status to name the cause")
    expect(doctor_checks(c.n1)["cluster_outdated"]["next"] == OLD_CLUSTER and OLD_CLUSTER in c.n1.log(), "so do the doctor and the log")
    upgrade(c.a1)
    c.n1.wait_ready()


def test_a_new_client_names_a_cluster_of_76be9ee4_as_too_old(env):
    c = old_cluster(env, "76be9ee4", authorities=1, nodes=0)
    port = serve_https(c)
    publish_echo(env, c.a1, c.a1)
    laptop = Computer(env, program=c.a1.rap).log_in(c.a1, port, "ana", "echo")
    laptop.program = env.rap
    expect(OLD_CLUSTER in (r := laptop.rap("connect", "echo", "--stdio", stdin="hello\n")).err, "a connection fails with the cause", r)
    r = Computer(env, "other").rap("login", c.url, "--code", c.a1.ok("user", "create", "ben")["code"])
    expect(OLD_CLUSTER in r.err, "so does a login", r)


def expect_rollback(c, signers, cause):
    """Rolls a later build out to n1 first."""
    before = c.n1.status()["release"]
    signers.release(patched(c.env, "next", 2)[0], "next")
    c.a1.ok("rollout", "start", "next", "--canary", "n1")
    rollout = wait_until(lambda: (r := c.a1.get("/v1/rollouts/latest"))["status"] == "halted" and r, "the rollout to halt", 90)
    n1, = [row for row in rollout["nodes"] if row["node_name"] == "n1"]
    expect(n1["state"] == "failed" and cause in n1["detail"], "the rollout has the cause", n1)
    wait_until(lambda: c.n1.is_ready() and c.n1.status()["release"] == before, "the previous daemon to serve")
    expect("trying a release" not in c.a1.log(), "no other node tries the release")


def test_a_rollout_onto_an_outdated_package_rolls_back_with_the_cause(env):
    """An earlier rollout has upgraded the daemon of n1, so the cluster serves it."""
    c = env.cluster(authorities=1, nodes=1, run_args=FAST_HEARTBEAT)
    signers = Signers(env, c, count=1, need=1)
    program, number = patched(env, "first", 1)
    signers.release(program, "first")
    c.a1.ok("release", "pin", "installed", "a1")
    c.a1.ok("rollout", "start", "first", "--canary", "n1", "--watch", "1s")
    wait_until(lambda: c.a1.get("/v1/rollouts/latest")["status"] == "done", "the first rollout", 90)
    run_instead(c.n1, pretend_0_3_0(env))
    wait_until(lambda: c.n1.is_ready() and int(c.n1.status()["release"]) == number, "the old launcher to start the release")
    expect_rollback(c, signers, "the installed package is RAP 0.3.0")


def test_a_rollout_onto_a_package_of_76be9ee4_rolls_back_with_the_cause(env):
    c = turn_gate_off(old_cluster(env, "81deef378", authorities=1, nodes=0))
    with using_release(env, "76be9ee4"):
        c.enroll("n1")
    expect_rollback(c, Signers(env, c, count=1, need=1), "the installed package is RAP 0.3.0")


def test_a_rollout_onto_a_cluster_of_76be9ee4_rolls_back_with_the_cause(env):
    c = old_cluster(env, "76be9ee4", authorities=1, nodes=1)
    expect_rollback(c, Signers(env, c, count=1, need=1), "the cluster is below schema level 32")


def test_an_authority_of_9e0db4a_that_returns_is_named_until_its_upgrade(env):
    c = old_cluster(env, "9e0db4a", authorities=3, nodes=0)
    c.stop_all()
    for node in (c.a1, c.a2):
        node.rap = env.rap
        node.start(wait=False)
    c.a1.wait_ready()
    c.a3.start(wait=False)
    expect(c.a3.process.wait(LIMIT) != OK, "the old authority stops at data that it cannot read", c.a3.log()[-500:])
    c.a3.process = None
    alert = wait_until(lambda: open_alerts(c.a1).get("node_outdated"), "the alert")
    expect(alert["subject_name"] == "a3", "only the old authority is named", alert)
    c.a1.ok("group", "create", "berlin")
    c.a3.rap = env.rap
    c.a3.start()
    wait_until(lambda: "node_outdated" not in open_alerts(c.a1), "the alert to be resolved")
    c.settle()
    c.one_digest()
