/* Authorities: who decides. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(authority, COL("NAME", "name|node_id", TEXT) COL("STATUS", "status", STATE) COL("SIGNS", "signs", FLAG)
       COL("LEADER", "leader", FLAG)
       COL("CONTACT", "in_contact", KNOWN,
           "Whether the authority answers the leader; null if unknown here, as in the first half second of a new "
           "leader")
       COL("ADDRESS", "address", TEXT) COL("ADDED", "added_at", TIME) COL("ID", "node_id", ID)
       KEYS(TEXT, "cluster_id issuer_fingerprint") KEYS(TIME, "removed_at")
       KEYS(LIST, "warnings", "After a removal, the session recordings that stay on the authority's disk")
       KEYS(NUMBER, "match_index",
            "The last log index that the authority has; null unless the leader answers the request"))
ANSWER(leadership, KEYS(TEXT, "leader") KEYS(NUMBER, "term"))
ANSWER(prepared, KEYS(TEXT, "node_id cluster_id name address") KEYS(NUMBER, "voters tolerates")
       KEYS(TEXT, "csr", "The PKCS#10 request, as DER in hex"))

QUERY(authority, list, authorities, AUDITOR, "/v1/authorities", "List the authorities (control plane servers)",
    .details = "The column SIGNS shows whether nodes accept the authority's signature. Nodes trust a configuration "
        "that a quorum of these authorities has signed. If SIGNS stays `no` for a voter, that voter is waiting for a "
        "lost authority. Run `rap doctor` for advice.",
    .many = true, .empty = "No authorities found.")

CALL(authority, prepare, LEADER, ACTION, RECOVERY_ADMIN, "POST", "/v1/authorities/prepare", 200,
    "Get a certificate request for a node's issuing CA key", .fields = {NEED("node", NULL, "", .key = "id")},
    .bare = true, .answer = "prepared", .neutral = true)

CALL(authority, add, LEADER, CHANGE, OWNER, "POST", "/v1/authorities", 202,
    "Make a node an authority (needs the root key)",
    .fields = {
        NEED("node", NULL, "", .key = "id"),
        NEED("issuer", NULL, "The certificate of the issuing CA, as DER in hex")})

CALL(authority, renew, LEADER, CHANGE, OWNER, "POST", "/v1/authorities/{id}/renew", 200,
    "Renew the issuing CA of an authority (needs the root key)",
    .fields = {ID("ID"), NEED("issuer", NULL, "The certificate of the issuing CA, as DER in hex")})

CALL(authority, remove, LEADER, CHANGE, RECOVERY_ADMIN, "DELETE", "/v1/authorities/{id}", 200,
    "Remove an authority from the control plane",
    .fields = {
        ID("ID"),
        FILTER("reason", NULL, "Reason to record in the audit log"),
        FILTER("force", "true", "Proceed even if this reduces fault tolerance")})

CHANGE(authority, promote, AUTHORITY_VOTE, RECOVERY_ADMIN, "POST", "/v1/authorities/{id}/promote", 200,
    "Restore the vote of a demoted authority once it has caught up", .fields = {ID("ID"), REASON})

CALL(authority, demote, LEADER, CHANGE, RECOVERY_ADMIN, "POST", "/v1/authorities/{id}/demote", 200,
    "Make an authority a non-voting standby",
    .fields = {ID("ID"), REASON, OPTION("force", NULL, "Proceed even if this reduces fault tolerance")})

CALL(authority, transfer, UNCONFIRMED, ACTION, RECOVERY_ADMIN, "POST", "/v1/authorities/transfer", 200,
    "Transfer leadership to another authority", .fields = {OPTION("node", NULL, "", .key = "id")},
    .details = "N is the new leader. Without N, any suitable voter takes over.",
    .answer = "leadership", .neutral = true)

CALL(authority, anchor, LEADER, CHANGE, OWNER, "POST", "/v1/trust/authority-set", 200,
    "Sign the current set of authorities (needs the root key)",
    .fields = {NEED("authority_set", NULL, "The signed authority set, as MessagePack in hex")}, .answer = "trust")

EVENTS("authority_added", "authority_damaged", "authority_demoted", "authority_fenced",
       "authority_promoted", "authority_recovered", "authority_removed", "authority_restored",
       "authority_set_changed", "authority_status_changed", "entry_skipped", "partition_promoted")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_AUTHORITY_H)
#define RAP_WIRE_NOUN_AUTHORITY_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Its raft id is core_raft_id of its node id, so no id is ever reused. */
#define AUTHORITY_ADD_FIELDS(X, T)                                                       \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                                                \
    X(T, 2, STR, address, ADDRESS_MAX_BYTES, MSG_REQUIRED)                               \
    X(T, 3, BIN, issuer_der, CERT_DER_MAX, MSG_REQUIRED) /* its CA, signed by the root */ \
    X(T, 4, FIX, issuer_fingerprint, 32, MSG_REQUIRED)                                   \
    X(T, 5, BIN, cert, CMD_CERT_MAX, MSG_REQUIRED) /* its leaf, under that CA */
MSG_DECLARE(authority_add, AUTHORITY_ADD_FIELDS)

/* joining -> standby -> voter, as the Raft configuration follows. */
#define AUTHORITY_STATUS_FIELDS(X, T)                              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, status, 16, MSG_REQUIRED)
MSG_DECLARE(authority_status, AUTHORITY_STATUS_FIELDS)

/* The authority's key is banned and its CA retired: nothing under that CA is an authority any more. Ordinary leaves
 * that the CA signed are renewed elsewhere at once, and count at an authority only for the key that the state lists
 * for that node (see docs/security.md). */
#define AUTHORITY_REMOVE_FIELDS(X, T)                              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)                      \
    X(T, 3, FLAG, force, 0, 0) /* even the seed of an open split; from LEVEL_SPLITS on */
MSG_DECLARE(authority_remove, AUTHORITY_REMOVE_FIELDS)

/* Whether an authority is meant to vote. One that is not follows, serves nodes, and can be promoted. */
#define AUTHORITY_VOTE_FIELDS(X, T)                                \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, FLAG, votes, 0, 0)                                     \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(authority_vote, AUTHORITY_VOTE_FIELDS)

/* Removes an authority that was to vote and has not caught up for AUTHORITY_WAIT_MAX_MS. Below LEVEL_29 only. */
#define AUTHORITY_EXPIRE_FIELDS(X, T)                              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)
MSG_DECLARE(authority_expire, AUTHORITY_EXPIRE_FIELDS)

/* An authority came back with a log behind what it had acknowledged: it votes no more until it has
 * caught up from nothing. */
#define AUTHORITY_FENCED_FIELDS(X, T)                              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, U64, acked_index, 0, 0)                                \
    X(T, 3, U64, shown_index, 0, 0)                                \
    X(T, 4, U64, acked_term, 0, 0)                                 \
    X(T, 5, U64, shown_term, 0, 0)
MSG_DECLARE(authority_fenced, AUTHORITY_FENCED_FIELDS)

/* The log of an authority does not verify: it votes no more until it has caught up from nothing. */
#define AUTHORITY_DAMAGED_FIELDS(X, T)    \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, why, LOG_DAMAGE_MAX, 0)
MSG_DECLARE(authority_damaged, AUTHORITY_DAMAGED_FIELDS)

/* A new certificate for the issuing CA key that an authority has, by the root root_id. The certificate before it
 * counts until the next renewal, for what it signed. */
#define AUTHORITY_RENEW_FIELDS(X, T)                     \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                \
    X(T, 2, BIN, issuer_der, CERT_DER_MAX, MSG_REQUIRED) \
    X(T, 3, FIX, issuer_fingerprint, 32, MSG_REQUIRED)   \
    X(T, 4, FIX, root_id, 32, MSG_REQUIRED)
MSG_DECLARE(authority_renew, AUTHORITY_RENEW_FIELDS)

#endif
