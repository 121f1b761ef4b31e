"""What programs are told of desktops, line by line: the way of a lease tried without a desktop, its session, its mailbox, and the gates."""

import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor, wait

from access_tests import offer
from lib import CONFLICT, DENIED, OK, USAGE, expect, items, run_rap, wait_until
from secret_tests import need_programs
from services import Echo, Person
from workspace_tests import GATES, HANDSHAKE, open_desk, rdp_worker, rubbish

# Of each wrong batch: what is said of it. None of them is delivered.
REFUSED = [
    (("display", "--probe-only", "off"), "probe_only required"),
    (("smoke",), "unknown_channel"),
    (("display", "--direction", "to_worker"), "bad_direction"),
    (("display", "--service-class", "vpn"), "service_class_mismatch"),
    (("display", "--channel-class", "input"), "channel_class_mismatch"),
    (("display", "--payload-encoding", "h264"), "unsupported_payload_encoding"),
]
# frames, and what of them is accepted, dropped; whether their sender waits instead
TAKEN = [("display", 1, 1, 0, False), ("display", 11, 8, 3, False), ("input", 11, 0, 0, True), ("input", 8, 8, 0, False)]
SESSIONS = "/v1/remote-workspace/adapter-sessions"
CONTRACT = ("stream_path", "stream_media_type")


def lease_of(env, c):
    """Somebody has used the desktop desk1, behind n1."""
    offer(c.a1, "desk1", c.n1, Echo(env).target, "vnc")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "desk1")
    ops.connect("desk1")
    lease, = items(c.a1.cli("lease", "list"))
    wait_until(lambda: c.n1.cli("workspace", "probe", lease["id"], "display").rc == OK, "the node to know the lease")
    return lease


def test_the_way_of_a_desktop_is_tried_without_one(env):
    c = env.cluster(authorities=1, nodes=1)
    lease, n1 = lease_of(env, c), c.n1

    def probe(*more):
        return n1.cli("workspace", "probe", lease["id"], *more)
    elsewhere = c.a1.cli("workspace", "probe", lease["id"], "display")
    expect(elsewhere.rc != OK and "has no session under lease" in elsewhere.err, "a node that the lease does not name", elsewhere)
    empty = probe("display").json
    expect((empty["payload_flow"], empty["payload_traffic"], empty["accepted_count"]) == ("validated_only", "none", 0), "no batch", empty)
    expect("probe_only required" in (r := probe("display", "--probe-only", "off")).err, "which is a probe all the same", r)
    for words, why in REFUSED:
        r = probe(*words, "--frames", "1")
        expect(r.rc != OK and why in r.err, why, r)
        expect(n1.ok("workspace", "show")["last_rejected_reason"] == why, "which is noted", why)
    expect(n1.ok("workspace", "show")["session_created_total"] == 0, "nothing was delivered")
    for channel, frames, accepted, dropped, waits in TAKEN:
        got = probe(channel, "--frames", frames).json
        expect((got["accepted_count"], got["dropped_count"], got["backpressure"]) == (accepted, dropped, waits), channel, got)
        expect(("delivery_status" in got) != waits and got["payload_flow"] == "validated_probe_only", "a receipt, or none", got)
        expect(got["session_state"] == ("backpressure" if waits or dropped else "probe_bound"), "its state", got)
        holds(got, acked_count=accepted, payload_traffic="none", batch_schema_version="rap.remote_workspace_frame_batch.v1")
    before = n1.ok("workspace", "show")
    session, = before["sessions"]
    expect(before["acked_total"] == before["accepted_total"] == 17 and before["dropped_total"] == 3, "all are counted", before)

    version = n1.ok("status")["config_version"]
    offer(c.a1, "desk2", n1, Echo(env).target, "vnc")
    c.a1.ok("grant", "create", "--user", "ops", "--resource", "desk2")
    c.a1.ok("workspace", "open", "n1", "vnc")  # where real ones open, a probe is still one
    wait_until(lambda: n1.ok("status")["config_version"] > version, "another configuration")
    again = holds(probe("display", "--frames", "1").json, payload_traffic="none", delivery_status="delivered_probe_only")
    after = n1.ok("workspace", "show")
    expect(after["delivery_total"] == before["delivery_total"] + 1, "the count goes on", after)
    expect(again["adapter_session_id"] == session["adapter_session_id"] == after["sessions"][0]["adapter_session_id"], "in the same session")

    told = {"lease list": lease, "lease show": c.a1.ok("lease", "show", lease["id"]), "the session": session, "a receipt": again}
    expect(all([t[k] for k in CONTRACT] == [lease[k] for k in CONTRACT] for t in told.values()), "one contract", told)
    expect(lease["stream_path"] == f"remote-workspaces/{lease['resource_id']}/streams/{{channel_class}}", "by this way", lease)
    expect(lease["service_class"] == "remote_workspace", "and this class", lease)
    told = n1.ok("status")["remote_workspace_adapter_sink"]
    expect(told == n1.ok("workspace", "show", "--all", "true"), "the status carries the same", told)
    told = c.a1.ok("workspace", "report", "n1")["sessions"]
    expect(told == n1.ok("workspace", "show", "--all", "true"), "and the report of an authority", told)


def test_a_session_is_controlled_and_read_by_programs(env):
    c = env.cluster(authorities=1, nodes=1)
    lease, n1 = lease_of(env, c), c.n1
    session = n1.ok("workspace", "probe", lease["id"], "display", "--frames", "1")["adapter_session_id"]
    read = n1.ok("workspace", "mailbox", session, "--consumer", "viewer")
    expect([e["event_type"] for e in read["events"]] == ["frame_batch_probe_delivered"], "what became of it", read)
    expect(n1.ok("workspace", "preflight", session, "--consumer", "viewer", "--resume", "checkpoint")["diagnostic_state"] == "caught_up", "all is read")
    expect(n1.ok("workspace", "consumers", session)["consumer_count"] == 1, "by one")
    for action, state in (("close", "closed"), ("expire", "expired"), ("reset", "reset")):
        n1.ok("workspace", "probe", lease["id"], "display", "--frames", "1")
        done = n1.ok("workspace", "control", session, action, "--reason", "tests")
        expect((done["previous_state"], done["session_state"]) == ("probe_bound", state), action, done)
        shown = holds(n1.ok("workspace", "show"), active_count=0, last_control_action=action, last_control_state=state, **{f"session_{state}_total": 1})
        ready = holds(shown["adapter_runtime_readiness"], ready=False, no_session_summary=None)
        holds(ready["terminal_session_summary"], adapter_session_id=session, session_state=state)
        expect((ready["status"], ready["last_session_state"], ready["terminal_session_summary"]["reason"]) == ("idle", state, "tests"), state, ready)
    for words in (("close", "--reason", "x" * 201), ("stop",)):
        expect(n1.cli("workspace", "control", session, *words).rc != OK, "refused", words)
    expect(n1.cli("workspace", "mailbox", session).rc != OK, "who is over has no mailbox")


def test_a_report_says_what_keeps_desktops_from_browsers(env):
    """Nothing is passed; one after the other, none skipped; complete and still not enabled; stopped; a new chain that names the old one."""
    a1 = env.cluster(authorities=1, nodes=0).a1

    def report():
        r = a1.ok("workspace", "report", a1.name)
        expect(r["total_count"] == len(GATES) == r["passed_count"] + r["blocking_count"], "all gates", r)
        expect(r["missing_gates"] == GATES[r["passed_count"]:], "which are missing", r)
        expect(r["next_gate"] == (*r["missing_gates"], "")[0], "which is next", r)
        # The rows of a chain that was stopped stay as they were.
        expect("stopped" in r["reason"] or [g["gate"] for g in r["gates"] if g["blocking"]] == r["missing_gates"], "which block", r)
        enabled = r["blocking_count"] == 0
        expect((r["decision"], r["status"], r["mode"], r["payload_traffic"]) ==
               (("enabled", "ready", "real_adapter", "frame_batches") if enabled else ("blocked", "degraded", "contract_probe", "none")), "what follows", r)
        expect(enabled or (r["reason"] and r["next_action"]), "why, and what to do", r)
        return r

    def gate(name, *more):
        return a1.cli("workspace", "gate", a1.name, "vnc", name, *more)
    expect(report()["blocking_count"] == len(GATES), "all block")
    for passed, name in enumerate(GATES[:-1]):
        expect(gate(GATES[passed + 1]).rc != OK, "none is skipped", name)
        expect(gate(name, "--evidence", f"for {name}").rc == OK, name)
        r = report()
        expect(r["passed_count"] == passed + 1 and r["gates"][passed]["evidence"] == f"for {name}", "one more", r)
    expect(report()["missing_gates"] == ["enablement"], "complete, and still blocked")
    expect(gate("enablement").rc != OK, "until somebody says that they want it")
    expect(gate("enablement", "--enable").rc == OK and report()["decision"] == "enabled", "who does")
    expect(gate("enablement", "--stop", "--evidence", "not needed").rc == OK, "and ends it")
    stopped = report()
    expect("not needed" in stopped["reason"] and stopped["blocking_count"] == len(GATES), "all block again", stopped)
    refused = len(items(a1.cli("audit", "list", "--event-type", "command_refused")))
    expect(gate("permission").rc != OK, "it does not go on")
    wait_until(lambda: len(items(a1.cli("audit", "list", "--event-type", "command_refused"))) > refused, "the audit to have the attempt", limit=100)
    expect(report() == stopped, "and nothing has changed")
    expect(gate(GATES[0]).rc == OK, "a new one begins")
    expect(report()["previous"] == stopped["digest"] and report()["passed_count"] == 1, "which names the old one", report())


def test_a_report_has_no_secret_and_opens_nothing(env):
    """With a desktop, its secret's name and a lease there, as with nothing at all."""
    c = env.cluster(authorities=1, nodes=1)
    empty = c.a1.ok("workspace", "report", "n1")
    lease = lease_of(env, c)
    c.a1.ok("resource", "set", "desk1", "--credential", "file:desk-password")
    target = c.a1.ok("resource", "show", "desk1")["target_ref"]
    c.n1.ok("workspace", "probe", lease["id"], "display", "--frames", "1")
    asked = c.a1.ok("workspace", "report", "n1")
    expect(len(asked["sessions"]["sessions"]) == 1, "it tells of the session", asked)
    expect(target not in str(asked) and "desk-password" not in str(asked), "but not where it leads, or with what", asked)
    for r in (empty, asked):
        holds(r, decision="blocked", mode="contract_probe", payload_traffic="none", passed_count=0)


def test_an_intent_that_denies_the_class_of_a_lease_keeps_its_desktop_closed(env):
    c = env.cluster(authorities=1, nodes=2, run_args=["--overlay"])
    offer(c.a1, "desk1", c.n2, Echo(env).target, "vnc")
    ops = Person(env, "ops", c.n1).log_in(c.a1, "desk1")

    def deny(service):
        c.a1.ok("intent", "create", service.replace("_", "-"), "--policy", "deny", "--from", "node:n1", "--to", "node:n2", "--service", service, "--yes")
        wait_until(lambda: service in str(c.n1.ok("route", "explain", c.n2.id)["denied_services"]), "n1 to know")
        return ops.rap("connect", "desk1", "--stdio", stdin="hello")
    expect((r := deny("vpn_packet")).out == "hello", "another class is no matter", r)
    expect((r := deny("remote_workspace")).rc == DENIED and "intent" in r.err and r.out == "", "its own is", r)


def holds(doc, **wanted):
    expect({k: doc.get(k) for k in wanted} == wanted, f"{wanted}", doc)
    return doc


def test_programs_find_each_field_of_a_session_where_it_is_promised(env):
    """By the API, from the first batch to the end: what each answer says, and what the node then says of itself and of the session."""
    c = env.cluster(authorities=1, nodes=1)
    lease, n1 = lease_of(env, c), c.n1

    def probe(frames=1):
        status, told, _ = n1.api("POST", "/v1/remote-workspace/frame-batches", {"lease_id": lease["id"], "channel": "display", "frames": frames, "sequence": 7})
        expect(status == 200, "a receipt", told)
        return told

    def both(**wanted):
        shown = holds(n1.get(f"{SESSIONS}?include_terminal=true"), **wanted)
        expect(shown == n1.status()["remote_workspace_adapter_sink"], "the status has the same")
        holds(shown["sessions"][0], **wanted)
        return shown, shown["sessions"][0], shown["adapter_runtime_readiness"]
    fresh = holds(n1.get(SESSIONS), schema_version="rap.remote_workspace_adapter_session_snapshot.v1", adapter_contract_probe=True,
                  requires="fabric_service_channel", backend_relay_steady_state=False)
    holds(fresh["channel_map"], display="to_page", input="to_worker", clipboard="both")
    holds(fresh["adapter_runtime_readiness"]["no_session_summary"], summary_features=["no_history"])

    receipt = holds(probe(), schema_version="rap.remote_workspace_frame_batch_delivery.v1", delivery_status="delivered_probe_only",
                    adapter_runtime_id="node_agent_rdp_worker_contract_probe")
    path = f"{SESSIONS}/{receipt['adapter_session_id']}"
    n1.cli("workspace", "probe", lease["id"], "smoke", "--sequence", "9")
    shown, session, ready = both(session_created_total=1, session_bound_total=1, delivery_total=1, frame_total=1)
    holds(shown, last_rejected_channel="unknown", last_rejected_sequence=9, rejected_total=1)
    holds(session, adapter_session_id=receipt["adapter_session_id"], adapter_runtime_id=receipt["adapter_runtime_id"])
    holds(session, session_state="probe_bound", latest_sequence=7, latest_channel_class="display", latest_frame_count=1, queue_capacity=8,
          queue_depth=0, payload_traffic="none", last_backpressure_at=None)
    expect(all(session[k] for k in ("created_at", "bound_at", "last_activity_at")), "its times", session)
    holds(ready, ready=True, preflight_attention_status="unknown", preflight_total=0, last_preflight=None, terminal_session_summary=None)
    probe(11)
    _, session, ready = both(backpressure_count=1, mailbox_enqueued_total=2)
    expect(session["last_backpressure_at"] and ready["current_session_lifecycle_state"] == "backpressure", "it is full", session, ready)

    read = holds(n1.get(f"{path}/mailbox?consumer_id=viewer&ack_sequence=1"), checkpoint_sequence=2, ack_sequence=1, lag=0, mailbox_depth=2)
    holds(read["events"][1], event_type="backpressure", sequence=2, channel_class="display", accepted_count=8, dropped_count=3,
          resource_id=lease["resource_id"], route_id=session["route_id"])
    late = holds(n1.get(f"{path}/mailbox?after_sequence=2&wait_ms=100"), empty=True, waited=True, wait_timeout=True)
    expect(late["wait_ms"] >= 100, "for so long", late)
    with ThreadPoolExecutor(1) as beside:
        waiting = beside.submit(n1.get, f"{path}/mailbox?after_sequence=2&wait=9s")
        expect(not wait([waiting], 0.3).done, "a reader waits")
        probe()
        holds(waiting.result(), returned_count=1, skipped_count=2, wait_timeout=False)
    holds(n1.get(f"{path}/mailbox?consumer_id=viewer&resume_from=ack&limit=1"), resume_from="ack", resume_sequence=1, returned_count=1)
    shown, session, ready = both(mailbox_read_total=4, mailbox_wait_total=2, mailbox_wait_timeout_total=1, mailbox_empty_read_total=1, mailbox_ack_total=1,
                                 mailbox_after_sequence_read_total=2, mailbox_resume_read_total=1, mailbox_returned_total=4, mailbox_skipped_total=5)
    for told in (shown, session):
        holds(told["last_mailbox_read"], consumer_id="viewer", resume_from="ack", after_sequence=1, returned_count=1, skipped_count=1)
    holds(ready, mailbox_depth=3, last_consumer_id="viewer", last_cursor_sequence=2, lag=1, returned_total=4, skipped_total=5)
    holds(n1.get(f"{path}/mailbox/consumers")["consumers"][0], consumer_id="viewer", checkpoint_sequence=2, ack_sequence=1, lag=1, read_total=2, ack_total=1)

    def preflight(by):
        told = holds(n1.get(f"{path}/mailbox/preflight?consumer_id=viewer&resume_from={by}"), cursor_provenance=by)
        steps = told["remediation_checklist"]
        holds(told["operator_summary_fields"], consumer_id="viewer", missing_dropped_count=told["missing_dropped_count"], next_window_count=told["next_window_count"])
        expect(told["operator_summary"] and told["action_reason"] and all(s["required"] and not s["satisfied"] for s in steps), "in words", told)
        return holds(told, remediation_total_count=len(steps), remediation_checklist_status="pending" if steps else "satisfied")
    holds(preflight("ack"), cursor_sequence=1, next_window_count=2, operator_status="ready", operator_severity="info")
    holds(n1.get(f"{path}/mailbox?consumer_id=viewer&reset_consumer=true"), returned_count=3, ack_sequence=0)
    reader, = holds(n1.get(f"{path}/mailbox/consumers"), consumer_count=1, consumer_capacity=8)["consumers"]
    expect(all(reader[k] for k in ("created_at", "last_read_at", "last_reset_at")), "its times", reader)
    holds(preflight("checkpoint"), operator_status="caught_up", operator_severity="info", preflight_attention_reason="clean")
    for _ in range(66):
        probe()
    stale = holds(preflight("checkpoint"), operator_status="stale", operator_severity="warning", stale_cursor=True, preflight_attention_reason="single")
    holds(stale["action_context"], cursor_sequence=3, first_retained_sequence=6, last_retained_sequence=69, missing_dropped_count=2, next_window_count=64)
    expect([s["step"] for s in stale["remediation_checklist"]] == ["reset_cursor", "full_adapter_resync", "resume_from_checkpoint"], "what to do", stale)
    holds(preflight("checkpoint"), preflight_attention_reason="repeated")
    _, _, ready = both(preflight_total=4, preflight_ack_total=1, preflight_checkpoint_total=3, consumer_created_total=1, consumer_reset_total=1,
                       mailbox_dropped_total=5)
    for told in (ready, ready["last_preflight"]):
        holds(told, diagnostic_state="stale_cursor", operator_status_counts={"ready": 1, "caught_up": 1, "stale": 2},
              operator_severity_counts={"info": 2, "warning": 2})

    holds(n1.get(f"{path}/mailbox?drain=true&limit=60"), returned_count=60, mailbox_depth=4)
    both(mailbox_drained_total=60)

    for wrong, status in ((f"{SESSIONS}?limit=0", 400), (f"{SESSIONS}/x/mailbox", 400), (f"{SESSIONS}/{32 * '0'}/mailbox", 404), (f"{path}/mailbox?limit=x", 400)):
        expect(n1.api("GET", wrong)[0] == status, wrong, n1.api("GET", wrong))
    expect(n1.api("POST", f"{path}/control", "close")[0] == 400, "what is no object is no order")
    for before in ("probe_bound", "closed"):
        holds(n1.api("POST", f"{path}/control", {"action": "close", "reason": "tests"})[1], previous_state=before,
              schema_version="rap.remote_workspace_adapter_session_control.v1")
    shown, _, ready = both(session_control_total=2, session_closed_total=1)
    holds(shown, last_control_action="close", last_control_session_id=receipt["adapter_session_id"], last_control_state="closed", active_count=0, terminal_count=1)
    holds(n1.get(SESSIONS), sessions=[])
    summary = holds(holds(ready, ready=False, last_preflight=None)["terminal_session_summary"], summary_features=["terminal_session"],
                    schema_version="rap.remote_workspace_adapter_terminal_session_summary.v1")
    expect(all(summary[k] for k in summary["summary_contract"]), "all that it promises", summary)


def test_one_role_serves_desktops_under_each_of_its_names(env):
    """n1 has only the VNC worker. a1 has both workers."""
    need_programs(rdp_worker(env))
    c = env.cluster(authorities=1, nodes=0, run_args=("--agent-heartbeat", "1s"))
    a1, own = c.a1, env.rap
    env.rap = shutil.copy(own, env.folder)
    os.chmod(shutil.copy(os.path.join(os.path.dirname(own), "vnc-worker"), env.folder), 0o755)
    c.enroll("n1", token_file=c.token("--role", "desktop")[0]).wait_healthy(a1)
    env.rap = own

    def text(*args):
        return run_rap(env.rap, *args, "--data-dir", a1.dir, "-o", "table").out

    def roles(node):
        return [role for role in a1.ok("node", "show", node)["roles"] if role != "authority"]

    def coverage():
        return next(r for r in items(a1.cli("node", "role", "list", "--coverage")) if r["role"] == "desktop")

    a1.refused(USAGE, "invalid", "node", "role", "add", "n1", "desktop", "--org", "acme")
    for node in ("a1", "n1"):
        a1.ok("node", "role", "add", node, "desktop")
        a1.ok("workspace", "open", node)
    expect((roles("a1"), roles("n1")) == (["desktop", "rdp-worker", "vnc-worker"], ["desktop", "vnc-worker"]), "JSON has every name")
    expect(a1.ok("workspace", "report", "a1", "--kind", "rdp")["decision"] == "enabled", "both protocols are enabled")
    wait_until(lambda: coverage()["running"] == 2, "both nodes to perform the role")
    offer(a1, "desk1", c.n1, rubbish(HANDSHAKE), "vnc")
    ops = Person(env, "ops", a1).log_in(a1, "desk1")
    open_desk(ops, "desk1").end()
    for command in ("node list", "node show n1", "node services a1", "node role list", "node role list --coverage", "cluster show --wide"):
        shown = text(*command.split())
        expect("desktop" in shown and "-worker" not in shown.replace("_worker", ""), f"rap {command} has one name", shown)

    path = os.path.join(env.folder, "policy.yaml")
    exported = run_rap(env.rap, "export", "--policy", "prod", "--data-dir", a1.dir).out
    expect("desktop" in exported and "-worker" not in exported, "the export has one name", exported)

    def apply(n1_roles, *more):
        with open(path, "w", encoding="utf-8") as f:
            f.write(f"version: 1\npolicy: prod\nnodes:\n  n1: {{roles: [{n1_roles}]}}\n")
        a1.ok("apply", path, *more)
    apply("vnc-worker", "--adopt", "--yes")
    apply("desktop", "--check")
    apply("desktop, relay-node", "--yes")
    apply("vnc-worker, relay-node", "--check")
    apply("", "--yes")
    expect(roles("n1") == [] and a1.ok("workspace", "report", "n1")["decision"] == "blocked", "the removal closes the desktops")
    apply("desktop", "--yes")
    apply("desktop", "--check")

    a1.ok("node", "role", "disable", "a1", "rdp-worker", "--yes")
    expect(re.search("rdp-worker +disabled", text("node", "role", "list")), "an adapter that differs has its own row")
    a1.ok("workspace", "close", "a1")
    a1.refused(CONFLICT, "conflict", "workspace", "close", "a1")
