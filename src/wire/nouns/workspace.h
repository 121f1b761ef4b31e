/* Desktops that browsers show, as the node that dials them has them (agent/desktop/adapter.h). */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

#define ADAPTER_SESSIONS "/v1/remote-workspace/adapter-sessions"

ANSWER(workspace, KEYS(TEXT, "schema_version") KEYS(DOCS, "sessions", "each with its state, times, queue and counters")
       KEYS(NUMBER, "active_count terminal_count") KEYS(DOC, "adapter_runtime_readiness", "what a worker is ready for, and why not"))
ANSWER(workspace_control, KEYS(TEXT, "schema_version adapter_session_id action previous_state session_state"))
ANSWER(workspace_mailbox, KEYS(TEXT, "adapter_session_id") KEYS(DOCS, "events", "what became of each batch")
       KEYS(NUMBER, "returned_count skipped_count mailbox_depth") KEYS(FLAG, "empty"))
ANSWER(workspace_consumers, KEYS(TEXT, "adapter_session_id") KEYS(DOCS, "consumers", "readers of the mailbox, each with its cursor")
       KEYS(NUMBER, "consumer_count consumer_capacity"))
ANSWER(workspace_preflight, KEYS(TEXT, "diagnostic_state operator_status operator_severity operator_summary recommended_action")
       KEYS(NUMBER, "missing_dropped_count next_window_count"))
ANSWER(workspace_receipt, KEYS(TEXT, "schema_version batch_schema_version adapter_session_id payload_flow payload_traffic")
       KEYS(NUMBER, "accepted_count dropped_count acked_count") KEYS(FLAG, "backpressure"))

HERE(workspace, show, READ, AUDITOR, "GET", ADAPTER_SESSIONS, 200, "desktops behind this node that browsers show",
    .fields = {FILTER("include_terminal", "true|false", "with those that are over", .option = "all"),
    FILTER("limit", "N", "at most so many sessions (first 64)", .type = METHOD_UINT)})

HERE(workspace, control, ACTION, CLUSTER_ADMIN, "POST", ADAPTER_SESSIONS "/{id}/control", 200, "end the session of a desktop",
    .answer = "workspace_control", .fields = {ID("SESSION"),
    WORD("action", "close|expire|reset", "after reset the next picture begins it anew"), OPTION("reason", "TEXT", "why")},
    .neutral = true)

HERE(workspace, mailbox, ACTION, CLUSTER_ADMIN, "GET", ADAPTER_SESSIONS "/{id}/mailbox", 200,
    "what became of the last batches of a desktop", .answer = "workspace_mailbox", .fields = {ID("SESSION"),
    FILTER("limit", "N", "at most so many (first 64)", .type = METHOD_UINT),
    FILTER("drain", "true|false", "take them out"),
    FILTER("consumer_id", "NAME", "who reads: its cursor goes on", .option = "consumer"),
    FILTER("ack_sequence", "N", "it has dealt with those up to there", .type = METHOD_UINT, .option = "ack"),
    FILTER("reset_consumer", "true|false", "its cursor begins anew", .option = "reset"),
    FILTER("after_sequence", "N", "only newer ones", .type = METHOD_UINT, .option = "after"),
    FILTER("resume_from", "ack|checkpoint", "after its cursor", .option = "resume"),
    FILTER("wait", NULL, "for something new, at most 10s", .key = "wait_ms", .type = METHOD_DURATION),
    FILTER("wait_ms", "N", "the same, in milliseconds", .type = METHOD_UINT, .option = "wait-ms")}, .neutral = true)

HERE(workspace, consumers, READ, AUDITOR, "GET", ADAPTER_SESSIONS "/{id}/mailbox/consumers", 200, "who reads the mailbox of a desktop",
    .answer = "workspace_consumers", .fields = {ID("SESSION")})

HERE(workspace, preflight, READ, AUDITOR, "GET", ADAPTER_SESSIONS "/{id}/mailbox/preflight", 200,
    "what a reader of the mailbox would get next, and what to do when it came too late", .answer = "workspace_preflight",
    .fields = {ID("SESSION"), FILTER("consumer_id", "NAME", "who reads", .option = "consumer"),
    FILTER("resume_from", "ack|checkpoint", "after its cursor", .option = "resume")})

HERE(workspace, probe, ACTION, CLUSTER_ADMIN, "POST", "/v1/remote-workspace/frame-batches", 200,
    "try the way of a desktop's batches, under a lease of this node, with nothing in them", .answer = "workspace_receipt",
    .fields = {WORD("lease_id", "LEASE", ""), WORD("channel", "CHANNEL", "display, input, control, cursor, clipboard, audio, file"),
    OPTION("direction", "to_page|to_worker", "(first: the channel's own)"),
    NUMBER("frames", "N", "in the batch (first 0: the way alone is looked at)"), NUMBER("sequence", "N", "of the batch"),
    OPTION("service_class", "CLASS", "(first remote_workspace)"), OPTION("channel_class", "CLASS", "(first: the channel)"),
    OPTION("payload_encoding", "ENCODING", "(first none, and there is no other)"),
    SWITCH("probe_only", "(first on, and nothing else is taken)", .option = "probe-only")}, .neutral = true)

ANSWER(workspace_forgotten, KEYS(TEXT, "resource"))
HERE(workspace, forget, ACTION, CLUSTER_ADMIN, "DELETE", "/v1/remote-workspace/certificates/{id}", 200,
    "take the certificate that a desktop's server shows next, in the place of the one it had", .answer = "workspace_forgotten",
    .fields = {ID("RESOURCE")})

ANSWER(workspace_gate, COL("NODE", "node_name", TEXT) COL("KIND", "kind", TEXT) COL("GATE", "gate", TEXT)
       COL("RESULT", "result", STATE, "passed or stopped") COL("BY", "created_by", TEXT) COL("AT", "created_at", TIME)
       COL("EVIDENCE", "evidence", TEXT) WIDE("DIGEST", "digest", SHORT) WIDE("PREVIOUS", "previous", SHORT)
       KEYS(TEXT, "id cluster_id node_id") KEYS(NUMBER, "place", "in the chain of this node and kind"))
ANSWER(workspace_check, KEYS(TEXT, "node_name kind") KEYS(FLAG, "binary supervisor health_probe payload", "whether it passes")
       KEYS(TEXT, "sha256", "of the worker's program") KEYS(TEXT, "detail", "what keeps it from passing")
       KEYS(TEXT, "next_gate", "that somebody has to pass; empty: desktops are open"))

QUERY(workspace, gates, workspace_gates, AUDITOR, "/v1/workspace-gates",
    "what was decided about desktops in browsers, a node and kind after the other", .many = true, .fields = {PAGE},
    .answer = "workspace_gate", .empty = "nobody has opened desktops for browsers: `rap workspace open NODE vnc`")

CHANGE(workspace, gate, WORKSPACE_GATE, CLUSTER_ADMIN, "POST", "/v1/workspace-gates", 201,
    "pass the next gate before desktops of a node open in browsers, or stop there", .answer = "workspace_gate",
    .fields = {WORD("node", "NODE", ""), WORD("kind", "vnc|rdp", ""),
    WORD("gate", "GATE", "operator_confirmation, binary, permission, supervisor, health_probe, payload, enablement"),
    OPTION("evidence", "TEXT", "why; kept for good"), FLAG("stop", "it does not pass: a new chain may begin"),
    FLAG("enable", "with enablement: desktops open from here on")})

CALL(workspace, check, STALE, READ, CLUSTER_ADMIN, "GET", "/v1/workspace-checks/{id}", 200,
    "try a node's worker with a built-in picture", .answer = "workspace_check", .fields = {ID("NODE"),
    FILTER("kind", "vnc|rdp", "(first vnc)")})

ANSWER(workspace_report, KEYS(TEXT, "schema_version node_id node_name kind") KEYS(TEXT, "mode", "real_adapter, contract_probe")
       KEYS(TEXT, "status", "ready, degraded")
       KEYS(TEXT, "decision", "enabled, blocked") KEYS(TEXT, "reason next_gate next_action payload_traffic digest previous")
       KEYS(DOCS, "gates", "in their order, each with its result: passed, stopped or missing")
       KEYS(LIST, "missing_gates") KEYS(NUMBER, "total_count passed_count blocking_count")
       KEYS(DOC, "sessions", "as `rap workspace show` there; null: the node does not answer"))
CALL(workspace, report, STALE, READ, AUDITOR, "GET", "/v1/workspace-reports/{id}", 200,
    "what keeps desktops of a node from browsers, and what is open there", .answer = "workspace_report", .fields = {ID("NODE"),
    FILTER("kind", "vnc|rdp", "(first vnc)")})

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
