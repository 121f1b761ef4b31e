"""Cluster health, alerts and metrics follow what nodes report."""

import contextlib
import os
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

from access_tests import offer
from lib import USAGE, UnixConnection, expect, free_port, items, run_rap, wait_until
from workload_tests import apply, end_all, on, wait_state

# Only the leader has the reports, so a busy machine must not cause an election.
STEADY_LEADER = ("--election", "2s")


def test_health_follows_what_nodes_report(env):
    """A relay, a workload and a resource's target fail and recover. Every query goes to a follower."""
    c = env.cluster(authorities=2, nodes=2, run_args=(*STEADY_LEADER, "--agent-heartbeat", "1s", "--alert-program", "/bin/false"))
    leader = c.wait_leader()
    admin = c.a2 if leader is c.a1 else c.a1

    def firing():
        return sorted((a["kind"], a["subject_name"]) for a in items(admin.cli("alert", "list", "--status", "open")))

    def service(name):
        return next((s for s in items(admin.cli("node", "services", "n1")) if s["service_type"] == name), {})

    def relays():
        return next(r for r in items(admin.cli("node", "role", "list", "--coverage")) if r["role"] == "relay-node")

    def health():
        return {r["name"]: r["health"] for r in items(admin.cli("resource", "list"))}

    def metrics():
        with contextlib.closing(UnixConnection(os.path.join(leader.dir, "rap.sock"), 10)) as connection:
            connection.request("GET", "/v1/metrics")
            return connection.getresponse().read().decode()

    admin.ok("mesh", "set", "--overlay", "off", "--yes")
    admin.ok("node", "role", "add", "n1", "relay-node")
    admin.ok("cluster", "update", "--require-role", "relay-node")
    admin.refused(USAGE, "invalid", "node", "role", "add", "n1", "web-ingress", "--org", "acme")
    admin.ok("node", "role", "add", "n2", "config-storage")
    port = free_port()
    offer(admin, "db", c.n1, f"localhost:{port}")
    offer(admin, "unchecked", c.n1, f"localhost:{port}")
    admin.refused(USAGE, "invalid", "resource", "set", "db", "--check", "1s")
    admin.ok("resource", "set", "db", "--check", "2s")
    apply(env, admin, "name: shop\nnodes: [n1]\nrun: [/bin/false]\nrestart: never\n")

    wait_until(lambda: firing() == [("resource_check", "db"), ("role_gap", "relay-node")], "one alert for each fault")
    expect(service("relay-node")["reported_state"] == "degraded" and "overlay is off" in service("relay-node")["detail"],
           "the node reports why it does not relay", service("relay-node"))
    expect(service("workload:shop")["reported_state"] == "degraded", "a workload placed by name", service("workload:shop"))
    expect(relays()["gap"] and relays()["degraded"] == 1, "the required role is a gap", relays())
    expect(health() == {"db": "unhealthy", "unchecked": "unknown"}, "only a check gives a result", health())
    expect("connection refused" in admin.ok("resource", "show", "db")["health_detail"], "the cause is shown")
    shown = admin.ok("cluster", "show")
    expect(shown["health"] == "degraded" and shown["workload_health"]["short"] == 1 and
           shown["config_copies"] == {"requested": 2, "lowest": 1} and len(shown["reasons"]) == 3, "all causes", shown)
    placement = {r["node_name"]: (r["state"], r["keepers"]) for r in items(admin.cli("config", "placement"))}
    expect(placement["n1"] == ("short", ["n2"]), "the storage node of each copy", placement)
    doctor = admin.cli("doctor").out + c.n1.cli("doctor").out
    expect(all(code in doctor for code in ("role_gap", "workload_short", "config_copies_short", "workload_not_running")),
           "doctor names each fault", doctor)
    status = run_rap(env.rap, "status", "--data-dir", c.n1.dir, "-o", "table")
    expect("1 of 1 are not running" in status.out, "status names the workload", status)
    wait_until(lambda: 'rap_alert_channel_failing{channel="program"} 1' in metrics(), "the failed notification")
    expect('rap_role_gap{role="relay-node"} 1' in metrics() and "rap_config_copies_missing 1" in metrics(), "metrics")

    with socket.create_server(("127.0.0.1", port)):
        admin.ok("mesh", "set", "--overlay", "on", "--yes")
        admin.ok("cluster", "update", "--config-copies", "1")
        apply(env, admin, "name: shop\nnodes: [n1]\nrun: sleep 1000\n")
        wait_until(lambda: firing() == [] and admin.ok("cluster", "show")["health"] == "healthy", "the alerts to resolve")
        expect(health()["db"] == "healthy" and relays()["state"] == "covered", "both work", health(), relays())
        admin.ok("resource", "set", "db", "--allow-local", "off")
        wait_until(lambda: health()["db"] == "unhealthy", "the check to obey the rules for targets")
    admin.ok("resource", "set", "db", "--check", "off")
    expect(health()["db"] == "unknown", "no result without a check", health())

    admin.ok("node", "role", "disable", "n1", "relay-node", "--yes")
    wait_until(lambda: "relay-node" not in c.n1.roles(), "the node to lose the disabled role")
    expect(relays()["gap"] and service("relay-node")["reported_state"] == "stopped", "a disabled role covers nothing")
    admin.ok("node", "role", "enable", "n1", "relay-node", "--yes")
    wait_until(lambda: relays()["state"] == "covered", "the node to relay again")


def test_the_last_report_of_an_offline_node_outlasts_the_leader(env):
    c = env.cluster(authorities=3, nodes=1, run_args=(*STEADY_LEADER, "--agent-heartbeat", "1s"))
    env.at_end.append(lambda: end_all(env))
    leader = c.wait_leader()
    admin = c.others(leader)[0]

    def services(node="n1"):
        return {s["service_type"]: s for s in admin.get(f"/v1/nodes/{node}/services")["items"]}

    admin.ok("node", "role", "add", "n1", "relay-node")
    apply(env, admin, "name: job\nnodes: [n1]\nrun: [/bin/false]\nrestart: never\n")
    wait_state(admin, "job", "failed")
    wait_until(lambda: services()["relay-node"]["reported_state"] == "running", "the relay")
    current = services()
    expect(all(s["last_reported_at"] is None for s in current.values()), "a node that reports has no past state", current)
    began = time.time()
    heard = admin.ok("node", "show", "n1")["last_heartbeat_at"]
    wait_until(lambda: admin.ok("node", "show", "n1")["last_heartbeat_at"] != heard, "a heartbeat without a change")
    c.n1.stop()
    stopped = time.time()
    wait_until(lambda: services()["relay-node"]["detail"] == "the node is offline", "the node to be offline")
    past = services()
    expect({name: (s["reported_state"], s["last_reported_state"]) for name, s in past.items()} ==
           {name: ("unknown", s["reported_state"]) for name, s in current.items()}, "the last states", past)
    at = past["relay-node"]["last_reported_at"]
    # The leader can receive the last heartbeat after the node's exit. It declares the node offline three seconds later.
    expect(began <= datetime.fromisoformat(at).timestamp() <= stopped + 1, "the time of the last heartbeat", at, began, stopped)

    leader.kill9()
    c.wait_leader(c.others(leader))
    # Until the new leader declares the node offline, its detail says that the node has not reported yet.
    first = {name: s | {"detail": past[name]["detail"]} for name, s in services().items()}
    expect(first == past, "a new leader shows the same last report at once", first)
    wait_until(lambda: services() == past, "the new leader to declare the node offline")
    expect(services(leader.name)["authority"]["last_reported_state"] == "running", "the old leader has a record too")
    for authority in c.others(leader):
        authority.kill9()
    for authority in c.others(leader):
        authority.start(wait=False)
    for authority in c.others(leader):
        authority.wait_ready()
    c.wait_leader(c.others(leader))
    wait_until(lambda: services() == past, "the same after a restart of all authorities")
    job = on(admin, "job")
    expect((job["state"], job["last_reported_state"], job["last_reported_at"]) == ("unknown", "failed", at), "the workload", job)
    for command, row in ((("node", "services", "n1"), r"relay-node +unknown +built in +running +\d+s ago"),
                         (("workload", "show", "job"), r"n1 +unknown .* failed +\d+s ago")):
        table = run_rap(env.rap, *command, "--data-dir", admin.dir, "-o", "table").out
        expect("LAST REPORTED" in table and re.search(row, table), "the table has both states", table)

    c.n1.start()
    wait_until(lambda: services() == current, "the current states alone")


def test_a_leader_that_cannot_confirm_its_state_answers_only_stale_reads(env):
    """The leader adds its observations to these reads. They must be linearizable like all others."""
    c = env.cluster(authorities=3, nodes=0)
    leader = c.settle()
    paths = ("/v1/workloads", "/v1/vpn-connections", "/v1/nodes/a1/services", "/v1/mesh/links")
    for path in paths:
        leader.get(path)
    for follower in c.others(leader):
        follower.freeze()
    with ThreadPoolExecutor(len(paths)) as pool:  # All requests must arrive before the leader steps down.
        answers = list(pool.map(lambda path: leader.api("GET", path, timeout=30), paths))
    for path, (status, body, _) in zip(paths, answers):
        expect((status, body.get("code")) == (503, "no_quorum"), f"{path} needs a quorum", status, body)
        leader.get(f"{path}?stale=true")
    for follower in c.others(leader):
        follower.thaw()
