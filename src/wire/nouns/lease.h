/* Leases: who may use what from where right now. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(lease, COL("USER", "login", TEXT) COL("RESOURCE", "resource_name", TEXT) COL("FROM", "entry_node_name", TEXT)
       COL("ACCOUNT", "account", TEXT, "For a pending lease, the Unix accounts, Kubernetes groups or database roles that an approval opens")
       COL("DURATION", "duration", TEXT, "For a pending lease, how long an approval lasts, such as 8h")
       COL("STATUS", "status", STATE) COL("EXPIRES", "expires_at", TIME) COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id user_id device_id device_name resource_id organization_id service_class")
       KEYS(TEXT, "entry_node_id grant_id approved_by_user_id") KEYS(TIME, "issued_at")
       KEYS(TEXT, "stream_path stream_media_type",
            "For a browser desktop, describes the stream of frame batches; otherwise null"))

QUERY(lease, list, leases, ORGANIZATION_ADMIN, "/v1/leases", "List active leases and pending access requests",
    .fields = {PAGE, SEARCH, FILTER("status", "pending", "Show only the access requests that await approval")},
    .details = "A lease authorizes one device, on one host, to use one resource for a limited time. A pending lease is "
        "an access request that a connection attempt created. `rap access list` shows all access requests.",
    .many = true, .empty = "No leases or access requests found.")

QUERY(lease, show, leases, ORGANIZATION_ADMIN, "/v1/leases/{id}", "Show a lease or access request",
    .fields = {ID("ID")})

CHANGE(lease, approve, LEASE_APPROVE, ORGANIZATION_ADMIN, "POST", "/v1/leases/{id}/approve", 200,
    "Approve a pending access request", .fields = {ID("ID"), REASON},
    .done = "Approved access request {id}[ of {answer.login} for {answer.resource_name}].")

CHANGE(lease, revoke, LEASE_REVOKE, ORGANIZATION_ADMIN, "POST", "/v1/leases/{id}/revoke", 200,
    "Revoke a lease and close its sessions, or deny an access request", .fields = {ID("ID"), REASON},
    .done = "Revoked lease {id}[ of {answer.login} for {answer.resource_name}]. The lease's sessions close "
        REVOCATION_TIME ". Grants allow new connections until you run `rap grant delete`.")

EVENTS("lease_approved", "lease_ended", "lease_extended", "lease_issued", "lease_moved", "lease_requested")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_LEASE_H)
#define RAP_WIRE_NOUN_LEASE_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Asked for by a device, whose signature over `ask` (access_ask) every authority checks. */
#define LEASE_ISSUE_FIELDS(X, T)                    \
    X(T, 1, ID, lease_id, 0, MSG_REQUIRED)          \
    X(T, 2, ID, entry_node_id, 0, MSG_REQUIRED)     \
    X(T, 3, FIX, device_key, 32, MSG_REQUIRED)      \
    X(T, 4, BIN, ask, ACCESS_ASK_MAX, MSG_REQUIRED) \
    X(T, 5, FIX, signature, 64, MSG_REQUIRED)       \
    X(T, 6, ID, resource_id, 0, MSG_REQUIRED)       \
    X(T, 7, STR, client_address, IP_TEXT_MAX_BYTES, MSG_SINCE(LEVEL_30)) /* as an authority observed it */ \
    X(T, 8, STR, claimed_address, IP_TEXT_MAX_BYTES, MSG_SINCE(LEVEL_31)) /* of the client, as the entry node claims */
MSG_DECLARE(lease_issue, LEASE_ISSUE_FIELDS)

#define LEASE_APPROVE_FIELDS(X, T) X(T, 1, ID, lease_id, 0, MSG_REQUIRED)
MSG_DECLARE(lease_approve, LEASE_APPROVE_FIELDS)

#define LEASE_REVOKE_FIELDS(X, T)          \
    X(T, 1, ID, lease_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(lease_revoke, LEASE_REVOKE_FIELDS)

/* What has ended by before_ms goes: leases, codes nobody used, grants. */
#define LEASE_EXPIRE_FIELDS(X, T) X(T, 1, I64, before_ms, 0, MSG_REQUIRED)
MSG_DECLARE(lease_expire, LEASE_EXPIRE_FIELDS)

#endif
