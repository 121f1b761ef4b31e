/* Requests of hosts that ask to join. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(request, COL("NAME", "node_name", TEXT) COL("STATUS", "status", STATE)
       COL("FINGERPRINT", "node_fingerprint", SHORT) COL("SOURCE", "source_address", TEXT)
       COL("OIDC IDENTITY", "oidc_identity", TEXT, "The pod or subject of the OIDC token that the host presented")
       COL("REVOKED NODE", "revoked_node_name", TEXT,
           "A revoked node that had the host's OIDC subject, so that the request is not approved automatically")
       KEYS(LIST, "warnings", "After an approval, a notice if the subject is approved automatically again")
       COL("PUBLISH SSH", "publish_ssh", FLAG, "The approval creates an SSH resource with the host's name")
       COL("LABELS", "labels", LIST, "The labels of that resource, as KEY=VALUE")
       COL("CREATED", "created_at", TIME) COL("ID", "id", ID) WIDE("REQUESTED ROLES", "requested_roles", LIST)
       KEYS(TEXT, "cluster_id address join_token_id reviewed_by_user_id approved_node_id rejection_reason")
       KEYS(LIST, "reported_capabilities") KEYS(DOC, "reported_facts") KEYS(TIME, "expires_at reviewed_at"))

QUERY(request, list, requests, AUDITOR, "/v1/requests", "List the join requests of hosts",
    .fields = {PAGE, FILTER("status", "pending|approved|rejected|expired", "Show only requests with this status")},
    .many = true,
    .empty = "No join requests found. Run `rap join --token-file F --listen IP:PORT` on a host to submit a request.")

QUERY(request, show, requests, AUDITOR, "/v1/requests/{id}", "Show a join request's host facts, source and fingerprint",
    .fields = {ID("ID")})

CHANGE(request, approve, JOIN_APPROVE, CLUSTER_ADMIN, "POST", "/v1/requests/{id}/approve", 200,
    "Approve a join request after comparing its fingerprint",
    .fields = {
        ID("ID"),
        NEED("fingerprint", NULL, "The fingerprint of the host's key: all 64 hex digits, or the first 16")})

CHANGE(request, reject, JOIN_REJECT, CLUSTER_ADMIN, "POST", "/v1/requests/{id}/reject", 200, "Reject a join request",
    .fields = {ID("ID"), NEED("reason", "TEXT", "Reason to record in the audit log")},
    .done = "Rejected join request {id}[ of host {answer.node_name}].")

EVENTS("join_approved", "join_expired", "join_rejected", "join_submitted")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_REQUEST_H)
#define RAP_WIRE_NOUN_REQUEST_H

#include "wire/limits.h"
#include "wire/msg.h"

#define JOIN_SUBMIT_FIELDS(X, T)                                                    \
    X(T, 1, ID, join_id, 0, MSG_REQUIRED)                                           \
    X(T, 2, FIX, token_hash, 32, MSG_REQUIRED)                                      \
    X(T, 3, STR, node_name, NAME_MAX_BYTES, MSG_REQUIRED)                           \
    X(T, 4, FIX, public_key, 32, MSG_REQUIRED)                                      \
    X(T, 5, FIX, fingerprint, 32, MSG_REQUIRED)                                     \
    X(T, 6, STR, facts, FACTS_MAX_BYTES, 0)          /* JSON object, as text */      \
    X(T, 7, LIST, capabilities, CAPABILITIES_MAX, 0) /* of str */                    \
    X(T, 8, LIST, requested_roles, ROLES_MAX, 0)     /* of str */                    \
    X(T, 9, STR, source_address, ADDRESS_MAX_BYTES, 0)                              \
    X(T, 10, STR, address, ADDRESS_MAX_BYTES, 0)     /* where it will listen */      \
    X(T, 11, I64, expires_at_ms, 0, MSG_REQUIRED)    /* abandoned after this */      \
    X(T, 12, BIN, id_token, ID_TOKEN_MAX, MSG_SINCE(LEVEL_31)) /* with a public join token */
MSG_DECLARE(join_submit, JOIN_SUBMIT_FIELDS)

#define JOIN_APPROVE_FIELDS(X, T)                                  \
    X(T, 1, ID, join_id, 0, MSG_REQUIRED)                          \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 3, BIN, cert, CMD_CERT_MAX, MSG_REQUIRED) /* cmd_cert */
MSG_DECLARE(join_approve, JOIN_APPROVE_FIELDS)

#define JOIN_REJECT_FIELDS(X, T)                                   \
    X(T, 1, ID, join_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, reason, REASON_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(join_reject, JOIN_REJECT_FIELDS)

/* Ends every pending request whose time is over by before_ms. */
#define JOIN_EXPIRE_FIELDS(X, T)                                   \
    X(T, 1, I64, before_ms, 0, MSG_REQUIRED)
MSG_DECLARE(join_expire, JOIN_EXPIRE_FIELDS)

/* refusal_noted has taken its place. Nobody proposes it any more; logs, and leaders of an older version, have it. */
#define JOIN_DENIED_FIELDS(X, T)                                   \
    X(T, 1, U64, error, 0, MSG_REQUIRED) /* enum err */            \
    X(T, 2, STR, source_address, ADDRESS_MAX_BYTES, 0)             \
    X(T, 3, STR, node_name, NAME_MAX_BYTES, 0)                     \
    X(T, 4, FIX, fingerprint, 32, 0)                               \
    X(T, 5, FIX, token_hash, 32, 0)
MSG_DECLARE(join_denied, JOIN_DENIED_FIELDS)

#endif
