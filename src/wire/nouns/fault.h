/* Faults that people inject. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(fault, COL("KIND", "kind", TEXT) COL("NODES", "node_names", LIST) COL("FROM", "from_names", LIST)
       COL("STATE", "status", STATE, "on, over, cleared, failed")
       COL("ENDS", "ends_at", TIME, "the nodes end it then, told or not") COL("WHY", "reason", TEXT)
       COL("ID", "id", ID) WIDE("AMOUNT", "amount", NUMBER, "milliseconds, or permille")
       WIDE("ONE WAY", "one_way", FLAG) WIDE("BY", "injected_by", TEXT) WIDE("BEGAN", "begins_at", TIME)
       KEYS(TIME, "ended_at"))
ANSWER(cleared, KEYS(NUMBER, "cleared") KEYS(TEXT, "not_reached", "nodes where it ends when its time is over"))
ANSWER(permit, KEYS(FLAG, "allowed"))

QUERY(fault, list, faults, AUDITOR, "/v1/faults", "faults that people injected", .many = true,
    .fields = {PAGE, FILTER("status", NULL, "\"on\": only those that are")})

CHANGE(fault, allow, FAULTS_ALLOW, CLUSTER_ADMIN, "PATCH", "/v1/faults", 200,
    "allow faults, with the owner's signature, or forbid them, which ends what is on", .bare = true,
    .answer = "permit", .fields = {FLAG("allowed", "", .required = true),
    NUMBER("seq", NULL, "to allow: one more than faults_seq of the cluster"),
    OPTION("signature", NULL, "to allow: of {cluster id, seq}, with the root key, in hex")})

CALL(fault, inject, LEADER, CHANGE, CLUSTER_ADMIN, "POST", "/v1/faults", 201,
    "break something on purpose, for a while; it begins about a second after the answer",
    .fields = {NEED("kind", NULL, "`rap help fault inject` lists them"),
    NEED("nodes", NULL, "whom it befalls", .type = METHOD_STRS),
    OPTION("from", NULL, "only what passes between them and these; none is all others", .type = METHOD_STRS),
    FLAG("one_way", "partition: they still hear the others"), OPTION("amount", NULL, "50ms or 10%"),
    TIME("for", NULL, "1s to 1h", .key = "for_ms", .required = true), REASON,
    FLAG("force", "even if no authority is left that could clear it")})

CALL(fault, clear, LEADER, CHANGE, CLUSTER_ADMIN, "POST", "/v1/faults/clear", 200,
    "end one fault, or all, on every node in reach", .answer = "cleared",
    .fields = {OPTION("id", NULL, "none is all"), REASON})

QUERY(fault, show, faults, AUDITOR, "/v1/faults/{id}", "one fault", .fields = {ID("ID")})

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
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(fault_clear, FAULT_CLEAR_FIELDS)

/* Faults whose time was over by before_ms: nobody had to end them. */
#define FAULT_OVER_FIELDS(X, T) X(T, 1, I64, before_ms, 0, MSG_REQUIRED)
MSG_DECLARE(fault_over, FAULT_OVER_FIELDS)

#endif
