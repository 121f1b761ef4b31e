"""What operators watch: metrics, the dashboard and the rules made of them."""

import http.client
import json
import os
import re
import shutil
import subprocess
import xml.etree.ElementTree

import prom
from access_tests import offer
from lib import Cluster, DENIED, Failure, OK, USAGE, expect, free_port, wait_until
from pg import postgres
from services import Echo
from workload_tests import apply

DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs")

BAD_TEXTS = {
    "no end": "# HELP a A.\n# TYPE a gauge\na 1",
    "no type": "a 1\n",
    "counter without _total": "# HELP a A.\n# TYPE a counter\na 1\n",
    "gauge with _total": "# HELP a_total A.\n# TYPE a_total gauge\na_total 1\n",
    "family twice": "# HELP a A.\n# TYPE a gauge\na 1\n# HELP a A.\n# TYPE a gauge\n",
    "sample twice": '# HELP a A.\n# TYPE a gauge\na{x="1"} 1\na{x="1"} 2\n',
    "another family's sample": "# HELP a A.\n# TYPE a gauge\nb 1\n",
    "open label": '# HELP a A.\n# TYPE a gauge\na{x="1} 1\n',
    "raw quote": '# HELP a A.\n# TYPE a gauge\na{x="1"2"} 1\n',
    "no value": "# HELP a A.\n# TYPE a gauge\na \n",
    "hex value": "# HELP a A.\n# TYPE a gauge\na 0x1\n",
    "falling buckets": "# HELP a A.\n# TYPE a histogram\n" + "".join(
        f'a_bucket{{le="{le}"}} {n}\n' for le, n in (("1", 2), ("2", 1), ("+Inf", 2)))
        + "a_sum 1\na_count 2\n",
    "no +Inf": '# HELP a A.\n# TYPE a histogram\na_bucket{le="1"} 2\na_sum 1\na_count 2\n',
}


def fetch(port, path="/metrics", host=None):
    conn = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    conn.request("GET", path, headers={"Host": host} if host else {})
    answer = conn.getresponse()
    text = answer.read().decode()
    conn.close()
    return answer.status, answer.getheader("Content-Type"), text


def scrape(node):
    status, kind, text = fetch(node.metrics_port)
    expect(status == 200 and kind.startswith("text/plain; version=0.0.4"), "a scrape", status, kind)
    return prom.parse(text), text


class Watched(Cluster):
    """A cluster whose nodes all serve metrics."""

    def __init__(self, env):
        super().__init__(env, os.path.join(env.folder, "c"))
        env.clusters.append(self)
        self.run_args = []

    def add(self, name, port=None):
        node = super().add(name, port)
        node.metrics_port = free_port()
        node.run_args = ["--overlay", "--metrics", f"127.0.0.1:{node.metrics_port}", *self.run_args]
        return node


def watched(env, nodes=1):
    c = Watched(env)
    c.init()
    for i in range(nodes):
        c.enroll(f"n{i + 1}")
    return c


def test_metrics_say_what_the_cluster_does(env):
    for what, text in BAD_TEXTS.items():
        try:
            prom.parse(text)
        except Failure:
            continue
        raise Failure(f"the reader takes {what}")
    c = watched(env)
    before, text = scrape(c.a1)
    prom.promtool("check", "metrics", text=text)
    again, _ = scrape(c.a1)
    for name, (kind, samples) in before.items():
        for sample, labels, v in samples if kind == "counter" else []:
            expect(prom.value(again, sample, **labels) >= v, f"{name} does not fall", v)
    status = c.a1.status()
    expect(prom.value(before, "rap_raft_role", role="leader") == 1, "leads")
    expect(prom.value(before, "rap_raft_quorum") == 1, "quorum")
    expect(prom.value(before, "rap_raft_term") == status["term"], "term")
    expect(prom.value(before, "rap_raft_leader_info", node_id=status["leader"]) == 1, "leader")
    expect(prom.value(before, "rap_commands_total", kind="join_approve", outcome="ok") == 1, "joins")
    made = prom.value(before, "rap_commands_total", kind="token_create", outcome="ok")
    c.token("--ttl", "1h")
    after, _ = scrape(c.a1)
    expect(prom.value(after, "rap_commands_total", kind="token_create", outcome="ok") == made + 1,
           "a token is a command")
    expect(prom.value(after, "rap_command_commit_seconds_count") >
           prom.value(before, "rap_command_commit_seconds_count"), "which took time")
    wait_until(lambda: prom.value(scrape(c.a1)[0], "rap_audit_head") ==
               len(c.a1.ok("audit", "list", "--limit", "500")["items"]), "the audit's head")
    expect(prom.value(before, "rap_join_requests", status="approved") == 1, "requests by status")
    # An ordinary node, which knows the authority's clock.
    def compared():
        families, _ = scrape(c.n1)
        return families if "rap_agent_clock_ahead_seconds" in families else None
    node = wait_until(compared, "a heartbeat to be answered")
    expect(prom.value(node, "rap_authority") == 0 and "rap_raft_term" not in node, "no authority")
    expect(abs(prom.value(node, "rap_agent_clock_ahead_seconds")) < 5, "one clock")
    expect(prom.value(node, "rap_agent_connected") == 1, "connected")
    ends = prom.value(node, "rap_certificate_expires_timestamp_seconds", certificate="leaf")
    now = prom.value(node, "process_start_time_seconds")
    expect(29 * 86400 < ends - now < 31 * 86400, "leaf of 30 days", ends - now)
    # The same over the socket, for its owner.
    code, _, headers = c.a1.api("GET", "/v1/metrics")
    expect(code == 200 and headers["Content-Type"].startswith("text/plain; version=0.0.4"),
           "over the socket", code, headers)


def test_metrics_are_for_this_host(env):
    c = Watched(env)
    node = c.init()
    expect(fetch(node.metrics_port, "/v1/status")[0] == 404, "no API")
    expect(fetch(node.metrics_port, "/metrics", host="evil.example")[0] == 404, "no rebinding")
    node.stop()
    r = node.cli("agent", "run", "--metrics", "0.0.0.0:9464")
    expect(r.rc == USAGE and "127.0.0.1" in r.err, "not for other hosts", r)


# What makes each alert of rap.rules.yml fire: series, and their values a minute.
TROUBLE = {
    "RapDown": {"^up{": "0x60"},
    "RapNotWatched": None,
    "RapNoQuorum": {"^rap_raft_quorum{": "0x60"},
    "RapTwoLeaders": {'^rap_raft_role{.*role="leader"': "1x60"},
    "RapFenced": {'^rap_authority_state{.*state="fenced"': "1x60"},
    "RapElections": {"^rap_raft_term{": "1+1x60"},
    "RapAuthorityBehind": {"^rap_raft_peer_lag_entries{": "5000x60"},
    "RapAuthorityOutOfContact": {"^rap_raft_peer_in_contact{": "0x60"},
    "RapCommitSlow": {"^rap_command_commit_seconds_bucket{": "0x60",
                      '^rap_command_commit_seconds_bucket{.*le="[+]Inf"': "0+60x60"},
    "RapCertificateExpiring": {"^rap_certificate_expires_timestamp_seconds{": "86400x60"},
    "RapCertificateAlarm": {"^rap_certificate_alarms{": "1x60"},
    "RapConfigStale": {"^rap_agent_config_expires_timestamp_seconds{": "7200x60"},
    "RapNodeCutOff": {"^rap_agent_connected{": "0x60"},
    "RapClockSkew": {"^rap_agent_clock_ahead_seconds{": "-100x60"},
    "RapMirrorBehind": {"^rap_mirror_lag_seconds{": "100x60"},
    "RapMirrorAlarm": {"^rap_mirror_alarm{": "1x60"},
    "RapForgery": {"^rap_forgeries_reported{": "1x60"},
    "RapRefusals": {"^rap_refusals_total{": "0+120x60"},
    "RapHandshakesFail": {"^rap_fabric_handshakes_failed_total{": "0+600x60"},
    "RapRelayDrops": {"^rap_relay_dropped_total{": "0+120x60"},
    "RapRoleGap": {"^rap_role_gap{": "1x60"},
    "RapWorkloadShort": {'^rap_workload_instances{.*state="degraded"': "1x60"},
    "RapResourceCheckFailing": {"^rap_resource_check_failing{": "1x60"},
    "RapResourceDown": {"^rap_resource_working_nodes{": "0x60"},
    "RapScimRequestsRefused": {"^rap_scim_providers_refused{": "1x60"},
    "RapScimLastOwner": {"^rap_scim_last_owner_spared{": "1x60"},
    "RapConfigCopiesMissing": {"^rap_config_copies_missing{": "1x60"},
    "RapBacklogStuck": {"^rap_backlog_jobs{": "1x60"},
    "RapAlertDeliveryFailing": {"^rap_alert_channel_failing{": "1x60"},
    "RapApprovalWaiting": {"^rap_approvals_pending{": "1x60"},
    "RapMemory": {"^process_resident_memory_bytes{": "3000000000x60"},
    "RapFilesRunOut": {"^process_open_fds{": "1000x60", "^process_max_fds{": "1024x60"},
    "RapLoopBlocked": {"^rap_loop_turn_longest_seconds{": "1x60"},
}


def test_dashboard_and_rules_say_something_of_a_real_cluster(env):
    """On samples of real nodes, put to Prometheus's own engine: each panel shows something, with the labels that its
    legend names; no alert fires, and each does in its trouble, with a summary that names whom it is about."""
    c = watched(env)
    c.promote(c.enroll("a2"))
    pg = postgres(env)
    pg.prepare(c.a1)
    c.a1.ok("mirror", "enable", "--dsn", pg.dsn())
    apply(env, c.a1, "name: shop\nnodes: [n1]\nrun: sleep 1000\n")
    offer(c.a1, "db", c.n1, Echo(env).target)
    c.a1.ok("resource", "set", "db", "--check", "on")
    wait_until(lambda: c.a1.ok("resource", "show", "db")["health"] == "healthy", "a result of the health check")

    def complete():
        scrapes = {n.name: scrape(n)[0] for n in (c.a1, c.a2, c.n1)}
        led = [f for f in scrapes.values() if "rap_mirror_lag_seconds" in f]
        return scrapes if led and "rap_agent_clock_ahead_seconds" in scrapes["n1"] else None
    world = prom.World(wait_until(complete, "a leader that writes to PostgreSQL"))
    rules = os.path.join(DOCS, "prometheus", "rap.rules.yml")
    prom.promtool("check", "rules", rules)

    moving = world.with_changes({f"^{name}{{": "0+60x60" for name in world.counters})
    queries = [prom.whole_query(expression, label)
               for _, expression, legend in prom.dashboard_queries(os.path.join(DOCS, "grafana", "rap.json"))
               for label in prom.labels_named(legend) or [None]]
    # One sample stands for an hour, and the longest turn of a node that has just started depends on the machine's speed.
    calm = world.with_changes({"^rap_loop_turn_longest_seconds{": "0.01x60"})
    groups = [prom.group(moving, queries), prom.group(calm, [('ALERTS{alertstate="firing"}', None)])]
    summaries = prom.alerts_in(rules)
    expect(set(summaries) == set(TROUBLE), "each alert has its trouble", set(summaries) ^ set(TROUBLE))
    for alert, summary in summaries.items():
        trouble, labels = TROUBLE[alert], prom.labels_named(summary)
        expect(labels, f"the summary of {alert} names somebody", summary)
        firing = f'ALERTS{{alertname="{alert}",alertstate="firing"}}'
        series = world.with_changes(trouble) if trouble is not None else {"other": "1x60"}
        groups.append(prom.group(series, [prom.whole_query(firing, label) for label in labels]))
    tests = os.path.join(env.folder, "rules_test.json")  # JSON is YAML
    with open(tests, "w", encoding="utf-8") as f:
        json.dump({"rule_files": [os.path.abspath(rules)], "evaluation_interval": "1m", "tests": groups}, f)
    prom.promtool("test", "rules", tests)


SVG = "{http://www.w3.org/2000/svg}"


def rendered(env, svg):
    """Chromium's picture of it, where Chromium is: it draws, so it is well-formed and not empty."""
    chromium = shutil.which("chromium")
    if chromium is None or not os.environ.get("RAP_TEST_CHROMIUM"):
        return
    png = os.path.join(env.folder, "map.png")
    subprocess.run([chromium, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars",
                    f"--screenshot={png}", "--window-size=900,940", f"file://{svg}"],
                   capture_output=True, check=True, timeout=60)
    expect(os.path.getsize(png) > 10000, "a picture", os.path.getsize(png))


def test_mesh_is_drawn(env):
    """The text and the picture hold each node, each link and its figures; the same mesh, the same bytes."""
    c = Watched(env)
    c.run_args = ["--agent-heartbeat", "500ms"]
    c.init()
    for name in ("r1", "n1", "n2"):
        c.enroll(name)
    c.a1.ok("node", "role", "add", "r1", "relay-node", "--yes")
    c.a1.ok("node", "set", "n1", "--region", "eu", "--yes")

    def linked():
        links = c.a1.ok("mesh", "links")["items"]
        pairs = {(k["from_node_name"], k["to_node_name"]) for k in links if k["status"] == "up"}
        return {("n1", "r1"), ("r1", "n1"), ("n2", "r1"), ("r1", "n2")} <= pairs
    wait_until(linked, "links to be reported")
    for name in ("r1", "n1", "n2"):
        c.nodes[name].wait_healthy(c.a1)
    svg = os.path.join(env.folder, "map.svg")
    r = c.a1.cli("mesh", "map", "--svg", svg)
    expect(r.rc == OK and os.stat(svg).st_mode & 0o077 == 0, "for the owner alone", r)
    root = xml.etree.ElementTree.parse(svg).getroot()
    titles = [e.text for e in root.iter(f"{SVG}title")]
    for name, kind in (("a1", "authority"), ("r1", "relay"), ("n1", "node"), ("n2", "node")):
        expect(f"{name}: {kind}, healthy" in titles, f"{name} is drawn", titles)
        expect(name in [e.text for e in root.iter(f"{SVG}text")], f"{name} has its name")
    expect(any(re.fullmatch(r"r1 - n1: up, [0-9.]+ ms, [0-9.]+ % lost, \d+ routes", t)
               for t in titles), "the link is drawn", titles)
    expect("eu" in [e.text for e in root.iter(f"{SVG}text")], "and the region")
    text = subprocess.run([env.rap, "mesh", "map", "--data-dir", c.a1.dir], capture_output=True,
                          text=True, check=True).stdout
    expect("1 authorities, 1 relays, 2 other nodes" in text and "\neu\n  n1 " in text, "in text", text)
    rendered(env, svg)
    # Only who owns an authority's socket sees it.
    expect(c.n1.cli("mesh", "map").rc == DENIED, "not on an ordinary node", c.n1.cli("mesh", "map"))
