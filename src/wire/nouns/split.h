/* Splits: nodes that leave for a cluster of their own. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(split, COL("NAME", "name", TEXT, "of the new cluster") COL("STATUS", "status", STATE)
       COL("SEED", "seed_name", TEXT) COL("BEGUN", "begun_at", TIME) COL("ENDED", "ended_at", TIME)
       COL("ID", "id", ID) WIDE("NEW CLUSTER", "new_cluster_id", ID)
       KEYS(TEXT, "cluster_id seed_node_id reason") KEYS(TIME, "last_attempt_at")
       KEYS(TEXT, "root_pin", "fingerprint of the new cluster's root")
       KEYS(LIST, "members", "names of the nodes")
       KEYS(LIST, "staying", "while it is open: names of those that have not left")
       KEYS(TEXT, "last_attempt", "what this authority answered to the last finish of an open split, since "
       "it started"))
ANSWER(split_report, KEYS(TEXT, "cluster_id cluster_name") KEYS(NUMBER, "epoch voters voters_in_contact")
       KEYS(DOCS, "nodes roles")
       KEYS(NUMBER, "config_version", "of the configuration in force for every node")
       KEYS(TEXT, "admin_name", "the authority whose API was asked"))

QUERY(split, list, splits, AUDITOR, "/v1/splits", "splits, open and ended", .many = true, .fields = {PAGE},
    .empty = "nothing was ever split")

CHANGE(split, begin, SPLIT_BEGIN, OWNER, "POST", "/v1/splits", 201,
    "nodes are to leave for a cluster of their own; needs the owner's root key",
    .fields = {NEED("id", NULL, "new, the caller's choice"), NEED("name", NULL, "of the new cluster"),
    NEED("cluster_id", NULL, "of the new cluster", .key = "new_cluster_id"),
    NEED("root_pin", NULL, "SHA-256 fingerprint of its root's key, in hex"),
    NEED("seed", NULL, "one of the nodes"),
    NEED("nodes", NULL, "ids in rising order; an element may hold several, separated by commas; at most "
    "256", .type = METHOD_STRS), NEED("signature", NULL, "of the terms with the root key, in hex")})

QUERY(split, show, splits, AUDITOR, "/v1/splits/{id}", "one split and who is in it", .fields = {ID("NAME")})

CHANGE(split, finish, SPLIT_FINISH, OWNER, "POST", "/v1/splits/{id}/finish", 200,
    "the nodes leave; needs the owner's root key", .fields = {ID("ID"),
    NEED("report", NULL, "the text that `rap split report` writes, in pieces", .type = METHOD_STRS),
    NEED("signature", NULL, "of the end with the root key, in hex")})

CHANGE(split, cancel, SPLIT_CANCEL, OWNER, "POST", "/v1/splits/{id}/cancel", 200,
    "give a split up: its nodes stay; needs the owner's root key", .fields = {ID("ID"), REASON,
    NEED("signature", NULL, "of the end with the root key, in hex")})

CALL(split, report, MAJORITY, READ, OWNER, "GET", "/v1/split-report", 200,
    "in the new cluster: what it has, signed with its root key", .answer = "split_report",
    .fields = {FILTER("nodes", NULL, "only these, by name, separated by commas")})

EVENTS("split_begun", "split_cancelled", "split_finished")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_SPLIT_H)
#define RAP_WIRE_NOUN_SPLIT_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/split_msg.h"

#define SPLIT_BEGIN_FIELDS(X, T)                                              \
    X(T, 1, BIN, terms, SPLIT_TERMS_MAX, MSG_REQUIRED) /* split_terms */      \
    X(T, 2, FIX, signature, 64, MSG_REQUIRED) /* of them, with the root key */
MSG_DECLARE(split_begin, SPLIT_BEGIN_FIELDS)

/* The memberships of all its nodes are disabled, the seed's last. */
#define SPLIT_FINISH_FIELDS(X, T)                                                             \
    X(T, 1, ID, split_id, 0, MSG_REQUIRED)                                                    \
    X(T, 2, BIN, report, SIGNED_SPLIT_REPORT_MAX, MSG_REQUIRED) /* signed_split_report */      \
    X(T, 3, FIX, signature, 64, MSG_REQUIRED) /* of split_end, with the root key */
MSG_DECLARE(split_finish, SPLIT_FINISH_FIELDS)

#define SPLIT_CANCEL_FIELDS(X, T)                                                             \
    X(T, 1, ID, split_id, 0, MSG_REQUIRED)                                                    \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)                                                 \
    X(T, 3, FIX, signature, 64, MSG_REQUIRED) /* of split_end, with the root key */
MSG_DECLARE(split_cancel, SPLIT_CANCEL_FIELDS)

#endif
