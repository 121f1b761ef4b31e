/* Splits: nodes that leave for a cluster of their own. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(split, COL("NAME", "name", TEXT, "The name of the new cluster") COL("STATUS", "status", STATE)
       COL("SEED", "seed_name", TEXT) COL("STARTED", "begun_at", TIME) COL("ENDED", "ended_at", TIME)
       COL("ID", "id", ID)
       WIDE("NEW CLUSTER", "new_cluster_id", ID) KEYS(TEXT, "cluster_id seed_node_id reason")
       KEYS(TIME, "last_attempt_at") KEYS(TEXT, "root_pin", "The fingerprint of the new cluster's root")
       KEYS(LIST, "members", "The names of the leaving nodes")
       KEYS(LIST, "staying", "While the split is open, the names of the nodes that have not left yet")
       KEYS(TEXT, "last_attempt",
            "This authority's answer to the last attempt to finish the open split, if one was made since the authority "
            "started"))
ANSWER(split_report, KEYS(TEXT, "cluster_id cluster_name") KEYS(NUMBER, "epoch voters voters_in_contact")
       KEYS(DOCS, "nodes roles")
       KEYS(NUMBER, "config_version", "The version of the configuration that is in force for every node")
       KEYS(NUMBER, "login_nodes", "The healthy nodes other than the seed that serve the HTTPS API or are a web ingress")
       KEYS(TEXT, "admin_name", "The authority that answered the request"))

QUERY(split, list, splits, AUDITOR, "/v1/splits", "List open and completed cluster splits", .fields = {PAGE},
    .many = true, .empty = "No cluster splits found.")

CHANGE(split, begin, SPLIT_BEGIN, OWNER, "POST", "/v1/splits", 201,
    "Start moving nodes into a new cluster (needs the root key)",
    .fields = {
        NEED("id", NULL, "A new id, chosen by the caller"),
        NEED("name", NULL, "The name of the new cluster"),
        NEED("cluster_id", NULL, "The id of the new cluster", .key = "new_cluster_id"),
        NEED("root_pin", NULL, "The SHA-256 fingerprint of the new cluster's root key, in hex"),
        NEED("seed", NULL, "The leaving node on whose host the new cluster was created"),
        NEED("nodes", NULL,
             "Up to 256 node ids in ascending order; an element may contain several, separated by commas",
             .type = METHOD_STRS),
        NEED("signature", NULL, "The root key's signature of the terms of the split, in hex")})

QUERY(split, show, splits, AUDITOR, "/v1/splits/{id}", "Show a split and its nodes", .fields = {ID("NAME")})

CHANGE(split, finish, SPLIT_FINISH, OWNER, "POST", "/v1/splits/{id}/finish", 200,
    "Complete a split, so that its nodes leave (needs the root key)",
    .fields = {
        ID("ID"),
        NEED("report", NULL, "The output of `rap split report`, in parts", .type = METHOD_STRS),
        FLAG("drop_resources", "Proceed even if resources lose their last node"),
        NEED("signature", NULL, "The root key's signature of the end of the split, in hex")})

CHANGE(split, cancel, SPLIT_CANCEL, OWNER, "POST", "/v1/splits/{id}/cancel", 200,
    "Cancel a split and keep its nodes (needs the root key)",
    .fields = {ID("ID"), REASON, NEED("signature", NULL, "The root key's signature of the end of the split, in hex")})

CALL(split, report, LEADER, READ, OWNER, "GET", "/v1/split-report", 200,
    "Create the new cluster's readiness report (needs its root key)",
    .fields = {FILTER("nodes", NULL, "Report only on these nodes, as comma-separated names")}, .answer = "split_report")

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
