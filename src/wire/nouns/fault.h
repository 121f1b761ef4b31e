/* Faults that people inject. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(fault, COL("KIND", "kind", TEXT) COL("NODES", "node_names", LIST) COL("PEERS", "from_names", LIST)
       COL("STATE", "status", STATE, "on, over, cleared or failed")
       COL("EXPIRES", "ends_at", TIME, "The time at which the nodes stop the fault, even if no authority is reachable")
       COL("REASON", "reason", TEXT) COL("ID", "id", ID)
       WIDE("AMOUNT", "amount", NUMBER, "Milliseconds, or parts per thousand") WIDE("ONE WAY", "one_way", FLAG)
       WIDE("INJECTED BY", "injected_by", TEXT) WIDE("STARTED", "begins_at", TIME) KEYS(TIME, "ended_at"))
ANSWER(cleared, KEYS(NUMBER, "cleared")
       KEYS(TEXT, "not_reached", "The unreachable nodes, on which the fault continues until it expires"))
ANSWER(permit, KEYS(FLAG, "allowed"))

QUERY(fault, list, faults, AUDITOR, "/v1/faults", "List injected faults",
    .fields = {PAGE, FILTER("status", NULL, "\"on\" shows only active faults")}, .many = true)

CHANGE(fault, allow, FAULTS_ALLOW, CLUSTER_ADMIN, "PATCH", "/v1/faults", 200,
    "Allow fault injection (needs the root key), or forbid it and clear all faults",
    .fields = {
        FLAG("allowed", "", .required = true),
        NUMBER("seq", NULL, "To allow faults, the cluster's faults_seq plus one"),
        OPTION("signature", NULL, "To allow faults, the root key's signature of {cluster id, seq}, in hex")},
    .bare = true, .answer = "permit")

CALL(fault, inject, UNCONFIRMED, CHANGE, CLUSTER_ADMIN, "POST", "/v1/faults", 201,
    "Inject a temporary fault, which starts about one second after the response",
    .fields = {
        NEED("kind", NULL, "The type of fault; see `rap help fault inject`"),
        NEED("nodes", NULL, "The target nodes", .type = METHOD_STRS),
        OPTION("from", NULL, "Affect only the traffic between the targets and these nodes (default: all other nodes)",
               .type = METHOD_STRS),
        FLAG("one_way", "For a partition, drop only the packets that the targets send"),
        OPTION("amount", NULL, "The size of the fault, such as 50ms or 10%"),
        TIME("for", NULL, "The duration, from 1s to 1h", .key = "for_ms", .required = true),
        REASON,
        FLAG("force", "Proceed even if no authority would be left to clear the fault")})

CALL(fault, clear, UNCONFIRMED, CHANGE, CLUSTER_ADMIN, "POST", "/v1/faults/clear", 200,
    "Clear one fault or all faults on every reachable node",
    .fields = {OPTION("id", NULL, "The fault to clear (default: all)"), REASON}, .answer = "cleared")

QUERY(fault, show, faults, AUDITOR, "/v1/faults/{id}", "Show a fault", .fields = {ID("ID")})

EVENTS("fault_ended", "fault_injected", "faults_allowed", "faults_forbidden")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_FAULT_H)
#define RAP_WIRE_NOUN_FAULT_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/fault_msg.h"

/* Allowed by the owner's signature alone; forbidden by any administrator. */
#define FAULTS_ALLOW_FIELDS(X, T)        \
    X(T, 1, FLAG, allowed, 0, 0)         \
    X(T, 2, U64, seq, 0, 0)              \
    X(T, 3, FIX, signature, 64, 0) /* of fault_permit, with the root key */
MSG_DECLARE(faults_allow, FAULTS_ALLOW_FIELDS)

/* Committed before any node is told to begin. */
#define FAULT_INJECT_FIELDS(X, T)                        \
    X(T, 1, BIN, fault, FAULT_BYTES_MAX, MSG_REQUIRED)   \
    X(T, 2, U64, in_ms, 0, 0)                            \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)            \
    X(T, 4, FLAG, force, 0, 0) /* even if no authority is left to clear it */
MSG_DECLARE(fault_inject, FAULT_INJECT_FIELDS)

/* Ends one fault, or all that are on if no id is given. */
#define FAULT_CLEAR_FIELDS(X, T)                                  \
    X(T, 1, ID, fault_id, 0, 0)                                   \
    X(T, 2, STR, outcome, 16, MSG_REQUIRED) /* cleared, failed */ \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)                     \
    X(T, 4, I64, until_ms, 0, MSG_SINCE(LEVEL_BOUNDED_FAULT_CLEAR)) /* faults that were injected later stay; 0: none does */
MSG_DECLARE(fault_clear, FAULT_CLEAR_FIELDS)

/* Faults whose time was over by before_ms: nobody had to end them. */
#define FAULT_OVER_FIELDS(X, T) X(T, 1, I64, before_ms, 0, MSG_REQUIRED)
MSG_DECLARE(fault_over, FAULT_OVER_FIELDS)

#endif
