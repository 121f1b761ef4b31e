/* Authorities out of contact, epochs, and what an older epoch decided apart. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(partition,
       COL("UNREACHABLE", "member_names", LIST, "The names of the unreachable authorities, or their ids if they have no name")
       COL("STATUS", "status", STATE) COL("QUORUM", "has_quorum", FLAG) COL("DETECTED", "detected_at", TIME)
       COL("RESOLVED", "resolved_at", TIME) COL("ID", "id", ID) WIDE("RESOLUTION", "resolution", TEXT)
       KEYS(LIST, "reachable") KEYS(TEXT, "resolved_by")
       KEYS(LIST, "members", "The ids of the unreachable authorities"))
ANSWER(plan, KEYS(TEXT, "cluster_id node_id kind") KEYS(NUMBER, "epoch new_epoch base_index base_term")
       KEYS(DOCS, "authorities") KEYS(LIST, "reachable")
       KEYS(TEXT, "statement", "The statement that the owner signs, in hex"))

QUERY(partition, list, partitions, AUDITOR, "/v1/partitions", "List current and past partitions between authorities",
    .fields = {PAGE}, .many = true, .empty = "No partitions have been detected.")

QUERY(partition, show, partitions, AUDITOR, "/v1/partitions/{id}",
    "Show a partition's authorities, start and resolution", .fields = {ID("ID")})

CALL(partition, probe, LOCAL, ACTION, RECOVERY_ADMIN, "POST", "/v1/partitions/probe", 200,
    "Query every voter, and return the effect of promoting this side and the statement to sign",
    .bare = true, .answer = "plan", .neutral = true)

CALL(partition, promote, LOCAL, ACTION, OWNER, "POST", "/v1/partitions/promote", 202,
    "Continue on this side of a partition (needs the root key)",
    .fields = {NEED("statement", NULL, "The statement, signed with the root key, in hex")})

CHANGE(partition, merge, PARTITION_MERGE, OWNER, "POST", "/v1/partitions/merge", 200,
    "Readmit a fenced authority and discard its divergent writes",
    .fields = {
        NEED("node", NULL, "", .key = "id"),
        NUMBER("epoch", NULL, "", .required = true),
        NUMBER("rows", NULL, "The number of rows in the divergence report", .required = true),
        NEED("signature", NULL, "The root key's signature of the consent, in hex")},
    .answer = "authority")

ANSWER(report, COL("NODE", "node_name|node_id", TEXT) COL("STATUS", "status", STATE) COL("EPOCH", "from_epoch", NUMBER)
       COL("FENCED BY", "epoch", NUMBER, "The epoch that fenced the authority") COL("COMMANDS", "rows_total", NUMBER)
       COL("REPORTED", "reported_at", TIME)
       WIDE("COMMON INDEX", "common_index", NUMBER, "The last log entry that both histories share")
       WIDE("LAST INDEX", "last_index", NUMBER) KEYS(NUMBER, "rows_stored"))
ANSWER(divergence, COL("INDEX", "log_index", NUMBER) COL("COMMITTED", "committed", FLAG)
       COL("COMMAND", "kind", TEXT) COL("ACTOR", "actor_id", ID) COL("SUBJECT", "subject_id", ID)
       COL("TIME", "created_at", TIME) WIDE("TERM", "log_term", NUMBER) WIDE("ACTOR KIND", "actor_kind", TEXT)
       WIDE("REQUEST", "request_id", ID))

QUERY(divergence, list, reports, AUDITOR, "/v1/divergence", "List the divergence reports of fenced authorities",
    .fields = {PAGE},
    .many = true, .answer = "report", .command = "partition reports", .empty = "No divergence reports found.")

CALL(divergence, own, LOCAL, READ, AUDITOR, "GET", "/v1/divergence/own", 200,
    "List the divergent writes of this authority, if it is fenced", .fields = {PAGE}, .many = true, .bare = true)

QUERY(divergence, show, divergence, AUDITOR, "/v1/divergence/{id}", "List the log entries of a divergence report",
    .fields = {PAGE, ID("ID")}, .many = true)

EVENTS("divergence_reported", "partition_changed", "partition_detected", "partition_merged",
       "partition_resolved")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_PARTITION_H)
#define RAP_WIRE_NOUN_PARTITION_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/recovery_msg.h"

/* The first entry of an epoch. Nobody proposes it: the authority that the owner's statement names writes it into the
 * log. The fields from node_name on are there only in a restore; without a name the host takes the place of the
 * authority whose id it has. */
#define EPOCH_START_FIELDS(X, T)                                   \
    X(T, 1, BIN, statement, SIGNED_RECOVERY_MAX, MSG_REQUIRED)     \
    X(T, 2, STR, node_name, NAME_MAX_BYTES, 0)                     \
    X(T, 3, STR, address, ADDRESS_MAX_BYTES, 0)                    \
    X(T, 4, BIN, cert, CMD_CERT_MAX, 0) /* cmd_cert, under its own CA */ \
    X(T, 5, FIX, issuer_fingerprint, 32, 0)
MSG_DECLARE(epoch_start, EPOCH_START_FIELDS)

/* Which authorities the leader hears and which it does not: opens, changes or closes the row of
 * cluster_partitions. */
#define PARTITION_SEEN_FIELDS(X, T)                                \
    X(T, 1, ID, partition_id, 0, MSG_REQUIRED) /* of a row that it opens */ \
    X(T, 2, LIST, out, AUTHORITIES_MAX, 0)     /* of id */         \
    X(T, 3, LIST, in, AUTHORITIES_MAX, 0)      /* of id */         \
    X(T, 4, FLAG, quorum, 0, 0)
MSG_DECLARE(partition_seen, PARTITION_SEEN_FIELDS)

/* A part of what an authority of an older epoch hands over; a report without rows is one part. */
#define DIVERGENCE_REPORTED_FIELDS(X, T)                           \
    X(T, 1, BIN, report, CMD_BODY_MAX, MSG_REQUIRED) /* divergence_report */
MSG_DECLARE(divergence_reported, DIVERGENCE_REPORTED_FIELDS)

#define PARTITION_MERGE_FIELDS(X, T)                               \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, U64, epoch, 0, MSG_REQUIRED)                           \
    X(T, 3, U64, rows, 0, 0)                                       \
    X(T, 4, FIX, signature, 64, MSG_REQUIRED) /* of merge_consent, with the root key */
MSG_DECLARE(partition_merge, PARTITION_MERGE_FIELDS)

#endif
