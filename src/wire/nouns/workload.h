/* Workloads: programs that nodes run. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(workload, COL("NAME", "name", TEXT) COL("STATE", "state", STATE, "the worst of any node's")
       COL("RUNNING", "running_count", NUMBER, "nodes where it runs and is ready")
       COL("NODES", "nodes_count", NUMBER, "nodes that are to run it") COL("RESTARTS", "restarts", NUMBER)
       COL("WHERE", "places", LIST) COL("CHANGED", "updated_at", TIME) WIDE("ID", "id", ID)
       KEYS(TEXT, "cluster_id manifest", "JSON") KEYS(TEXT, "desired", "running or stopped") KEYS(TIME, "created_at")
       KEYS(TEXT, "digest", "of a manifest with `privileges` or `user: root`, and of its places: what a second person approves")
       KEYS(TEXT, "applied_by", "who applied the manifest") KEYS(TEXT, "approved_by", "null: nobody yet")
       KEYS(TEXT, "rollout", "how the last rollout of a manifest is; null: there was none")
       KEYS(DOCS, "instances", "one node each: how it is there; of one workload only"))

ANSWER(workload_log, KEYS(TEXT, "text node_name") KEYS(TEXT, "cursor", "what follows is there")
       KEYS(NUMBER, "skipped_bytes", "that were written since the cursor, and are gone")
       KEYS(FLAG, "more", "there is more already"))

CALL(workload, list, STALE, READ, AUDITOR, "GET", "/v1/workloads", 200, "programs that nodes run, and how they are",
    .many = true, .fields = {PAGE},
    .empty = "no workloads: `rap workload apply FILE` makes one (`rap help workload apply`)")

CALL(workload, show, STALE, READ, AUDITOR, "GET", "/v1/workloads/{id}", 200,
    "one workload: how it is on each node, and why", .fields = {ID("W")})

CHANGE(workload, apply, WORKLOAD_APPLY, PLATFORM_ADMIN, "POST", "/v1/workloads", 200,
    "run a program on nodes, or change it", .fields = {NEED("name", NULL, "one of this name is changed"),
    NEED("manifest", NULL, "JSON: {\"run\": [\"/usr/bin/program\", \"argument\"]}; WORKLOADS has the rest"),
    NEED("nodes", NULL, "where: names of nodes, \"role:R\", \"group:G\" or \"all\"", .type = METHOD_STRS),
    FLAG("rollout", "change it on a few nodes at a time, and go back where it does not run (`rap rollout show NAME`)"),
    OPTION("canary", "NODE", "with rollout: first here (default: any one node)", .type = METHOD_STRS),
    OPTION("ring", "WHERE", "then here: a node, group:G or role:R; the rest comes last", .type = METHOD_STRS),
    NUMBER("at_most", "N", "nodes at once (default 5)"),
    TIME("window", "T", "a node where it is not ready by then goes back (default 5m)", .key = "window_ms"),
    TIME("watch", "T", "how long canaries, and all in the end, are watched before it goes on (default 2m)", .key = "watch_ms")})

CHANGE(workload, approve, WORKLOAD_APPROVE, PLATFORM_ADMIN, "POST", "/v1/workloads/{id}/approve", 200,
    "approve a workload that runs as root or with container privileges", .fields = {ID("W"),
    NEED("digest", "D", "of what you have looked at: `rap workload show W` has it")}, .done = "approved")

CHANGE(workload, start, WORKLOAD_SET, CLUSTER_ADMIN, "POST", "/v1/workloads/{id}/start", 200,
    "have a workload run again that was stopped", .fields = {ID("W")}, .done = "started")

CHANGE(workload, stop, WORKLOAD_SET, CLUSTER_ADMIN, "POST", "/v1/workloads/{id}/stop", 200,
    "end a workload on all its nodes, until it is started", .fields = {ID("W")}, .done = "stopped")

CHANGE(workload, restart, WORKLOAD_SET, CLUSTER_ADMIN, "POST", "/v1/workloads/{id}/restart", 200,
    "end a workload and have it begin anew, on all its nodes", .fields = {ID("W")}, .done = "restarted")

CALL(workload, logs, STALE, READ, CLUSTER_ADMIN, "GET", "/v1/workloads/{id}/logs", 200,
    "what a workload has written on one node", .answer = "workload_log", .fields = {ID("W"),
    FILTER("node", "N", "on this node; needed when several run it"),
    FILTER("lines", NULL, "without a cursor: the last so many (first 100)", .type = METHOD_UINT),
    FILTER("cursor", NULL, "of an answer before"),
    FILTER("wait", NULL, "for something new, at most 2s", .key = "wait_ms", .type = METHOD_DURATION)})

CHANGE(workload, delete, WORKLOAD_DELETE, CLUSTER_ADMIN, "DELETE", "/v1/workloads/{id}", 200,
    "end a workload and forget it, with what it wrote", .fields = {ID("W")}, .done = "deleted")

EVENTS("workload_approved", "workload_changed", "workload_created", "workload_deleted", "workload_restarted", "workload_started",
       "workload_stopped")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_WORKLOAD_H)
#define RAP_WIRE_NOUN_WORKLOAD_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Makes the workload of that name, or changes it. `nodes` says where it runs: "all", "role:R", "group:G", and else a node. */
#define WORKLOAD_APPLY_FIELDS(X, T)                                   \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED) /* of a new one, or of the rollout */ \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                  \
    X(T, 3, STR, manifest, WORKLOAD_MANIFEST_MAX, MSG_REQUIRED) /* wire/workload_spec.h */ \
    X(T, 4, LIST, nodes, WORKLOAD_PLACES_MAX, MSG_REQUIRED)     /* of str */ \
    X(T, 5, FLAG, rollout, 0, MSG_SINCE(LEVEL_29)) /* a few nodes at a time; the rest as in rollout_start */ \
    X(T, 6, LIST, canary, ROLLOUT_RINGS_MAX, MSG_SINCE(LEVEL_29))                       \
    X(T, 7, LIST, rings, ROLLOUT_RINGS_MAX, MSG_SINCE(LEVEL_29))                        \
    X(T, 8, U64, at_most, 0, MSG_SINCE(LEVEL_29))                                       \
    X(T, 9, U64, window_ms, 0, MSG_SINCE(LEVEL_29))                                     \
    X(T, 10, U64, watch_ms, 0, MSG_SINCE(LEVEL_29))
MSG_DECLARE(workload_apply, WORKLOAD_APPLY_FIELDS)

/* A container gets the privileges of its manifest: it is that one that was looked at. */
#define WORKLOAD_APPROVE_FIELDS(X, T)             \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED)     \
    X(T, 2, STR, digest, 64, MSG_REQUIRED) /* in hex; its first 32 digits are enough */
MSG_DECLARE(workload_approve, WORKLOAD_APPROVE_FIELDS)

#define WORKLOAD_SET_FIELDS(X, T)                 \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED)     \
    X(T, 2, FLAG, stopped, 0, 0)                  \
    X(T, 3, FLAG, anew, 0, 0) /* ends what runs, and starts it again */
MSG_DECLARE(workload_set, WORKLOAD_SET_FIELDS)

#define WORKLOAD_DELETE_FIELDS(X, T) X(T, 1, ID, workload_id, 0, MSG_REQUIRED)
MSG_DECLARE(workload_delete, WORKLOAD_DELETE_FIELDS)

#endif
