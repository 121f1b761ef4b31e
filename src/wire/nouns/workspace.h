/* Desktops that browsers show, as the node that dials them has them (agent/desktop/adapter.h). */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

#define ADAPTER_SESSIONS "/v1/remote-workspace/adapter-sessions"

ANSWER(workspace, KEYS(TEXT, "schema_version")
       KEYS(DOCS, "sessions", "Each session with its state, times, queue and counters")
       KEYS(NUMBER, "active_count terminal_count")
       KEYS(DOC, "adapter_runtime_readiness", "What the worker is ready for, and the reason if it is not ready"))
ANSWER(workspace_control, KEYS(TEXT, "schema_version adapter_session_id action previous_state session_state"))
ANSWER(workspace_mailbox, KEYS(TEXT, "adapter_session_id") KEYS(DOCS, "events", "The outcome of each batch")
       KEYS(NUMBER, "returned_count skipped_count mailbox_depth") KEYS(FLAG, "empty"))
ANSWER(workspace_consumers, KEYS(TEXT, "adapter_session_id")
       KEYS(DOCS, "consumers", "The consumers of the mailbox, each with its cursor")
       KEYS(NUMBER, "consumer_count consumer_capacity"))
ANSWER(workspace_preflight, KEYS(TEXT, "diagnostic_state operator_status operator_severity operator_summary recommended_action")
       KEYS(NUMBER, "missing_dropped_count next_window_count"))
ANSWER(workspace_receipt, KEYS(TEXT, "schema_version batch_schema_version adapter_session_id payload_flow payload_traffic")
       KEYS(NUMBER, "accepted_count dropped_count acked_count") KEYS(FLAG, "backpressure"))

HERE(workspace, show, READ, AUDITOR, "GET", ADAPTER_SESSIONS, 200,
    "List the browser desktop sessions that this node serves",
    .fields = {
        FILTER("include_terminal", "true|false", "Include closed sessions", .option = "all"),
        FILTER("limit", "N", "Maximum number of sessions to show (default: 64)", .type = METHOD_UINT)})

HERE(workspace, control, ACTION, CLUSTER_ADMIN, "POST", ADAPTER_SESSIONS "/{id}/control", 200,
    "Close, expire or reset a browser desktop session",
    .fields = {
        ID("SESSION"),
        WORD("action", "close|expire|reset", "The action; after reset, the next frame restarts the session"),
        OPTION("reason", "TEXT", "Reason for the action")},
    .details = "After reset, the next frame restarts the session.", .answer = "workspace_control", .neutral = true)

HERE(workspace, mailbox, ACTION, CLUSTER_ADMIN, "GET", ADAPTER_SESSIONS "/{id}/mailbox", 200,
    "Show the outcome of a desktop session's most recent batches",
    .fields = {
        ID("SESSION"),
        FILTER("limit", "N", "Maximum number of events to show (default: 64)", .type = METHOD_UINT),
        FILTER("drain", "true|false", "Remove the events that are shown from the mailbox"),
        FILTER("consumer_id", "NAME", "Name of the consumer, whose cursor advances", .option = "consumer"),
        FILTER("ack_sequence", "N", "Acknowledge the events up to this sequence number", .type = METHOD_UINT,
               .option = "ack"),
        FILTER("reset_consumer", "true|false", "Reset the consumer's cursor", .option = "reset"),
        FILTER("after_sequence", "N", "Show only events after this sequence number", .type = METHOD_UINT,
               .option = "after"),
        FILTER("resume_from", "ack|checkpoint", "Continue after the consumer's acknowledgement or checkpoint",
               .option = "resume"),
        FILTER("wait", NULL, "Time to wait for new events, at most 10s", .key = "wait_ms", .type = METHOD_DURATION),
        FILTER("wait_ms", "N", "Time to wait for new events, in milliseconds", .type = METHOD_UINT,
               .option = "wait-ms")},
    .answer = "workspace_mailbox", .neutral = true)

HERE(workspace, consumers, READ, AUDITOR, "GET", ADAPTER_SESSIONS "/{id}/mailbox/consumers", 200,
    "List the consumers of a desktop session's mailbox", .fields = {ID("SESSION")}, .answer = "workspace_consumers")

HERE(workspace, preflight, READ, AUDITOR, "GET", ADAPTER_SESSIONS "/{id}/mailbox/preflight", 200,
    "Check whether a mailbox consumer can resume",
    .fields = {
        ID("SESSION"),
        FILTER("consumer_id", "NAME", "Name of the consumer", .option = "consumer"),
        FILTER("resume_from", "ack|checkpoint", "Continue after the consumer's acknowledgement or checkpoint",
               .option = "resume")},
    .details = "Shows the events that the consumer would receive next, and the recommended action if it has fallen too "
        "far behind.",
    .answer = "workspace_preflight")

HERE(workspace, probe, ACTION, CLUSTER_ADMIN, "POST", "/v1/remote-workspace/frame-batches", 200,
    "Test the stream of a browser desktop without sending any frames",
    .fields = {
        WORD("lease_id", "LEASE", ""),
        WORD("channel", "CHANNEL", "display, input, control, cursor, clipboard, audio or file"),
        OPTION("direction", "to_page|to_worker", "Direction of the batch (default: that of the channel)"),
        NUMBER("frames", "N", "Number of frames in the batch (default: 0, which tests only the path)"),
        NUMBER("sequence", "N", "Sequence number of the batch"),
        OPTION("service_class", "CLASS", "Service class (default: remote_workspace)"),
        OPTION("channel_class", "CLASS", "Channel class (default: the channel)"),
        OPTION("payload_encoding", "ENCODING", "Payload encoding; only the default, none, is supported"),
        SWITCH("probe_only", "Send no desktop data; only the default, on, is supported", .option = "probe-only")},
    .details = "LEASE is a lease of this node. CHANNEL is display, input, control, cursor, clipboard, audio or file.",
    .answer = "workspace_receipt", .neutral = true)

ANSWER(workspace_forgotten, KEYS(TEXT, "resource"))
HERE(workspace, forget, ACTION, CLUSTER_ADMIN, "DELETE", "/v1/remote-workspace/certificates/{id}", 200,
    "Forget the pinned certificate of an RDP server", .fields = {ID("RESOURCE")},
    .details = "Run this command on the serving node. The node pins the next certificate that the server presents.",
    .answer = "workspace_forgotten", .done = "Removed the pinned RDP server certificate of resource {id}.")

ANSWER(workspace_gate, COL("NODE", "node_name", TEXT) COL("KIND", "kind", TEXT) COL("GATE", "gate", TEXT)
       COL("RESULT", "result", STATE, "passed or stopped") COL("ACTOR", "created_by", TEXT)
       COL("TIME", "created_at", TIME)
       COL("EVIDENCE", "evidence", TEXT) WIDE("DIGEST", "digest", SHORT) WIDE("PREVIOUS", "previous", SHORT)
       KEYS(TEXT, "id cluster_id node_id") KEYS(NUMBER, "place", "The position in the chain of this node and protocol"))
ANSWER(workspace_check, KEYS(TEXT, "node_name kind")
       KEYS(FLAG, "binary supervisor health_probe payload", "Whether the check passes")
       KEYS(TEXT, "sha256", "The SHA-256 hash of the worker program")
       KEYS(TEXT, "detail", "The reason that a check fails")
       KEYS(TEXT, "next_gate", "The next gate to pass; empty if browser desktops are enabled"))

QUERY(workspace, gates, workspace_gates, AUDITOR, "/v1/workspace-gates",
    "List the enablement checks (gates) by node and protocol", .fields = {PAGE},
    .many = true, .answer = "workspace_gate",
    .empty = "Browser desktops are not enabled on any node. Run `rap workspace open NODE vnc` to enable them.")

CHANGE(workspace, gate, WORKSPACE_GATE, CLUSTER_ADMIN, "POST", "/v1/workspace-gates", 201,
    "Pass or fail a node's next enablement check (gate)",
    .fields = {
        WORD("node", "NODE", ""),
        WORD("kind", "vnc|rdp", ""),
        WORD("gate", "GATE",
             "operator_confirmation, binary, permission, supervisor, health_probe, payload or enablement"),
        OPTION("evidence", "TEXT", "Reason for passing or failing the check, which is stored permanently"),
        FLAG("stop", "Fail the gate, after which a new sequence can start"),
        FLAG("enable", "With the gate enablement, turn on browser desktops")},
    .details = "A node serves browser desktops after it has passed these gates in order: operator_confirmation, "
        "binary, permission, supervisor, health_probe, payload and enablement. `rap workspace open` runs all of them.",
    .answer = "workspace_gate",
    .done = "Recorded gate {gate} as [{stop}failed|passed] for {kind} desktops on node {node}.")

CALL(workspace, check, STALE, READ, CLUSTER_ADMIN, "GET", "/v1/workspace-checks/{id}", 200,
    "Test a node's desktop worker with a built-in image",
    .fields = {ID("NODE"), FILTER("kind", "vnc|rdp", "Protocol of the worker (default: vnc)")},
    .answer = "workspace_check")

ANSWER(workspace_report, KEYS(TEXT, "schema_version node_id node_name kind")
       KEYS(TEXT, "mode", "real_adapter or contract_probe") KEYS(TEXT, "status", "ready or degraded")
       KEYS(TEXT, "decision", "enabled or blocked")
       KEYS(TEXT, "reason next_gate next_action payload_traffic digest previous")
       KEYS(DOCS, "gates", "The gates in order, each with its result: passed, stopped or missing")
       KEYS(LIST, "missing_gates") KEYS(NUMBER, "total_count passed_count blocking_count")
       KEYS(DOC, "sessions", "The output of `rap workspace show` on the node; null if the node does not answer"))
CALL(workspace, report, STALE, READ, AUDITOR, "GET", "/v1/workspace-reports/{id}", 200,
    "Show a node's browser desktop readiness and open sessions",
    .fields = {ID("NODE"), FILTER("kind", "vnc|rdp", "Protocol to report on (default: vnc)")},
    .answer = "workspace_report")

EVENTS("workspace_gate_passed", "workspace_gate_stopped")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_WORKSPACE_H)
#define RAP_WIRE_NOUN_WORKSPACE_H

#include "wire/limits.h"
#include "wire/msg.h"

/* In this order. The last one is what somebody wants who has looked at the others. */
#define WORKSPACE_GATES(X) \
    X(operator_confirmation) X(binary) X(permission) X(supervisor) X(health_probe) X(payload) X(enablement)

#define WORKSPACE_GATE_FIELDS(X, T)                       \
    X(T, 1, ID, gate_id, 0, MSG_REQUIRED)                 \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                 \
    X(T, 3, STR, kind, WORKSPACE_KIND_MAX, MSG_REQUIRED)  \
    X(T, 4, STR, gate, 32, MSG_REQUIRED)                  \
    X(T, 5, STR, evidence, WORKSPACE_EVIDENCE_MAX, 0)     \
    X(T, 6, FLAG, stopped, 0, 0)                          \
    X(T, 7, FLAG, enables, 0, 0) /* with the last gate */
MSG_DECLARE(workspace_gate, WORKSPACE_GATE_FIELDS)

/* Desktops of this kind open in browsers behind this node. */
#define CONFIG_WORKSPACE_FIELDS(X, T)                     \
    X(T, 1, STR, kind, WORKSPACE_KIND_MAX, MSG_REQUIRED)  \
    X(T, 2, FIX, digest, 32, MSG_REQUIRED) /* of the last row of the chain that says so */
MSG_DECLARE(config_workspace, CONFIG_WORKSPACE_FIELDS)

#endif
