"""`rap cluster list`: the summaries of several clusters, the load of nodes, and the audit of views."""

import contextlib
import os
import re
import socket
import time

from access_tests import offer
from api_tests import Laptop
from console_tests import Site
from lib import OK, USAGE, expect, free_port, run_rap, wait_until
from peering_tests import accept, make_offer, start_cluster, start_home
from workload_tests import apply

DEGRADED = 8
FAST = ("--agent-heartbeat", "1s")
PATIENT = ("--timeout", "30s")


def serve_api(cluster, name):
    """Names the cluster, and returns the address at which a1 serves the API."""
    address = f"127.0.0.1:{free_port()}"
    cluster.a1.ok("cluster", "update", "--name", name)
    cluster.a1.stop()
    cluster.a1.run_args += ["--api", address]
    cluster.a1.start()
    return address


def listed(laptop, *args):
    return {row["context"]: row for row in laptop.rap("cluster", "list", "-o", "json", *PATIENT, *args).json["items"]}


def table(laptop, *args):
    """Maps the first cell of each row to the row's cells by title."""
    lines = laptop.rap("cluster", "list", *PATIENT, *args).out.split("\n\n")[0].splitlines()
    titles, *rows = (re.split(r" {2,}", line.strip()) for line in lines)
    return {row[0]: dict(zip(titles, row)) for row in rows}


def views(node):
    return node.get("/v1/audit?event_type=cluster_viewed")["items"]


@contextlib.contextmanager
def dropping_packets(address):
    """The kernel drops the connection attempts to a listener whose queue is full."""
    target = ("127.0.0.1", int(address.split(":")[1]))
    with socket.create_server(target, backlog=0), socket.create_connection(target):
        yield


def check_healthy_clusters(hq, laptop):
    def complete():
        summary = listed(laptop)["hq"]["summary"]
        return summary and summary["cluster"]["health"] == "healthy" and summary["workloads"][0]["running"] == 1 and (
            summary["load"] or {}).get("nodes_reporting") == 5 and summary
    summary = wait_until(complete, "all nodes to report through a follower")
    expect(0 < summary["load"]["memory_used_bytes"] < summary["load"]["memory_bytes"], "the memory in use", summary["load"])
    wait_until(lambda: laptop.rap("cluster", "list", *PATIENT).rc == OK, "exit code 0 while all clusters are healthy")
    row = table(laptop, "--wide")["hq"]
    version = hq.a1.status()["version"]
    expect([row[k] for k in ("STATE", "NODES", "QUORUM", "VERSIONS", "PARTITIONS")] == ["healthy", "5/5", "3/3", version, "0"]
           and row["CPU"].endswith("%"), "the row of a healthy cluster", row)

    def has_cells(option, name, cells):  # After an election in site-b, its leader needs new heartbeats.
        rows = table(laptop, option)
        expect([rows[name][c] for c in ("hq", "site-b", "site-c")] == cells, f"the row {name}", rows)
        return True
    for option, name, cells in (("--roles", "authority", ["3/3", "2/2", "1/1"]),
                                ("--workloads", "shop", ["1/1 on n1", "-", "-"]),
                                ("--nodes", f"version {version}", ["5", "2", "1"]),
                                ("--capacity", "workloads", ["1/256", "0/256", "0/256"])):
        wait_until(lambda: has_cells(option, name, cells), f"{option} to have a column per cluster")
    if "host" in hq.a1.ok("node", "show", "n1")["facts"]:
        row, = table(laptop, "--hosts").values()
        expect((row["hq"], row["site-c"]) == ("a1, a2, a3, n1, n2", "a1"), "one host runs nodes of all clusters", row)
    expect(list(listed(laptop, "--context", "site-c")) == ["site-c"], "--context selects one cluster")
    expect(laptop.rap("cluster", "list", "--roles", "--hosts").rc == USAGE, "two views at once are refused")


def check_load_is_live_only(hq):
    leader = hq.wait_leader()

    def loads_at_one_index():
        index, seen = leader.status()["index"], set()
        wait_until(lambda: seen.add(str(leader.get("/v1/nodes/n1?stale=true")["load"])) or len(seen) >= 3,
                   "the load to change", every=0.3)  # A linearizable read may append an entry.
        return leader.status()["index"] == index
    wait_until(loads_at_one_index, "changes of load without a log entry")
    text = run_rap(hq.a1.rap, "node", "show", "n1", "--data-dir", hq.a1.dir).out
    expect(re.search(r"load +CPU \d+%, memory \d+%, connections 0, traffic .*/s out", text), "node show has the load", text)


def check_audit(hq):
    event, = views(hq.a1)
    expect((event["actor_id"], event["subject_type"]) == ("user:ops", "device"), "many lists leave one event", event)
    for _ in range(1000):
        hq.a1.get("/v1/cluster/summary")
    hq.settle()
    actors = sorted(e["actor_id"] for e in views(hq.a1))
    expect(actors == [f"uid:{os.getuid()}", "user:ops"], "a thousand refreshes leave one more event", actors)


def check_organization_admin(env, hq, address):
    hq.a1.ok("organization", "set", "acme")
    boss = Laptop(env, name="boss").log_in(hq.a1, address, "boss", "--role", "organization_admin", "--organization", "acme")
    for args in ((), ("--hosts",)):
        row = listed(boss, *args)["hq"]
        expect(row["state"] == "restricted" and [row.get(k) for k in ("summary", "detail", "nodes")] == [None] * 3,
               "an organization administrator learns only the name", row)
    answer = boss.rap("cluster", "list", *PATIENT)
    expect(answer.rc == OK and not re.search(r"\d", answer.out), "the table has no number", answer.out)


def test_cluster_list_shows_the_worst_cluster_first_and_is_audited_once(env):
    hq = env.cluster(3, 2, run_args=(*FAST, "--heartbeat", "300ms", "--election", "3s"))  # A busy machine must cause no election.
    site_b, site_c = env.new_cluster("site-b").bootstrap(2, 0), env.new_cluster("site-c").bootstrap(1, 0)
    laptop = Laptop(env)
    addresses = {}
    for name, cluster in (("hq", hq), ("site-b", site_b), ("site-c", site_c)):
        addresses[name] = serve_api(cluster, name)
        laptop.log_in(cluster.a1, addresses[name], "ops", "--role", "auditor")
    if hq.wait_leader() is hq.a1:
        hq.a1.ok("authority", "transfer", "a2")
    apply(env, hq.a1, "name: shop\nnodes: [n1]\nrun: sleep 1000\n")
    check_healthy_clusters(hq, laptop)
    check_load_is_live_only(hq)
    check_audit(hq)
    check_organization_admin(env, hq, addresses["hq"])

    site_b.a2.kill9()
    site_c.a1.kill9()
    wait_until(lambda: site_b.a1.get("/v1/cluster?stale=true")["health"] == "no_quorum", "site-b to lose its quorum")
    with dropping_packets(addresses["site-c"]):
        began = time.monotonic()
        answer = laptop.rap("cluster", "list", "-o", "json")
        took = time.monotonic() - began
    rows = answer.json["items"]
    expect([(r["context"], r["state"]) for r in rows] == [("site-b", "no_quorum"), ("site-c", "offline"), ("hq", "healthy")],
           "the worst cluster comes first", rows)
    expect(answer.rc == DEGRADED and 2 < took < 8, "exit code 8 before a connection would time out", answer.rc, took)
    expect(rows[0]["summary"]["load"] is None and rows[0]["next"].endswith("--context site-b"), "site-b's row", rows[0])
    expect("last seen" in rows[1]["detail"], "site-c's row says when it last responded", rows[1])
    row = table(laptop)["site-b"]
    expect([row[k] for k in ("STATE", "NODES", "QUORUM", "CPU")] == ["no quorum", "?/2", "1/2", "unknown"], "no quorum", row)
    answer = site_b.a1.api("GET", "/v1/cluster/summary?quorum=required")
    expect(answer[0] == 503, "a client can ask for an authority with a quorum", answer)
    local, = site_b.a1.cli("cluster", "list", *PATIENT).json["items"]
    expect((local["context"], local["state"]) == ("local", "no_quorum"), "--data-dir selects the local cluster", local)
    logged = [line for line in site_b.a1.final_log().splitlines() if "cluster summary viewed" in line and "user:ops" in line]
    expect(len(logged) == 1, "without a quorum, the view is logged once", logged)


def test_cluster_list_includes_the_peers_in_which_the_user_is_an_auditor(env):
    hq, site = start_home(env), start_cluster(env, "site-b")
    laptop = Laptop(env).log_in(hq.a1, f"127.0.0.1:{hq.api_port}", "ana")
    hq.a1.ok("team", "add", "ops", "ana")
    expect(accept(site, make_offer(hq, hq.url), "--role", "auditor").rc == OK, "the offer is accepted")
    wait_until(lambda: site.a1.api("GET", "/v1/users/hq:ana")[0] == 200 and all(
        c.a1.get("/v1/peers")["items"][0]["state"] == "active" for c in (hq, site)), "the peering to be active")
    rows = table(laptop, "--wide")
    expect((rows["hq"]["STATE"], rows["site-b"]["PEERS"]) == ("restricted", "hq (active)"), "one login shows both", rows)
    event, = wait_until(lambda: views(site.a1), "the host to audit the view")
    expect(event["actor_id"] == "user:hq:ana", "the event names the guest", event)


def test_the_console_has_a_page_with_the_clusters_summary(env):
    site = Site(env, nodes=1, run_args=FAST)
    a1 = site.cluster.a1
    offer(a1, "web1", site.cluster.n1, f"127.0.0.1:{free_port()}", "ssh")
    a1.ok("cluster", "update", "--require-role", "relay-node")
    code = a1.ok("user", "create", "ops", "--role", "auditor")["code"]
    seen = site.browse("clusters", link=f"{site.url}/#code={code}")
    for section, text in (("Needs attention", "required role relay-node"), ("Quorum", "a1 leader reachable"),
                          ("Role coverage", "relay-node 0 of 0 running gap"), ("Enabled services", "ssh 1 resource"),
                          ("Nodes", f"Version {a1.status()['version']}"), ("Capacity", "Resources 1 of 20,000"),
                          ("Peers", "No peers")):
        expect(text in seen["sections"][section], f"the section {section}", seen["sections"])
    expect("1 cluster" in seen["overview"] and "Memory" in seen["node"], "the overview and the node's page", seen)
    expect(seen["totals"] == ["Resources 1", "Users 1", "Active sessions 0", "Nodes 2"], "the overview's totals", seen["totals"])
    expect([e["actor_id"] for e in views(a1)] == ["user:ops"], "the view is audited")
