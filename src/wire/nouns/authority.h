/* Authorities: who decides. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(authority, COL("NAME", "name|node_id", TEXT) COL("STATUS", "status", STATE) COL("SIGNS", "signs", FLAG)
       COL("LEADER", "leader", FLAG)
       COL("CONTACT", "in_contact", KNOWN, "whether it answers the leader; null: not known here, as for "
       "half a second under a new leader") COL("ADDRESS", "address", TEXT) COL("ADDED", "added_at", TIME)
       COL("ID", "node_id", ID) KEYS(TEXT, "cluster_id issuer_fingerprint") KEYS(TIME, "removed_at")
       KEYS(NUMBER, "match_index", "what it has of the log; null: only the leader knows"))
ANSWER(leadership, KEYS(TEXT, "leader") KEYS(NUMBER, "term"))
ANSWER(prepared, KEYS(TEXT, "node_id cluster_id name address") KEYS(NUMBER, "voters tolerates")
       KEYS(TEXT, "csr", "PKCS#10 DER as hex"))

QUERY(authority, list, authorities, AUDITOR, "/v1/authorities", "the nodes that decide", .many = true,
    .details = "SIGNS: nodes believe what a majority of these signed. A voter that has no there for longer "
    "than a moment waits for one that was lost: `rap doctor` says what to do.", .empty = "no authorities")

CALL(authority, prepare, MEMBERS, ACTION, RECOVERY_ADMIN, "POST", "/v1/authorities/prepare", 200,
    "ask a node for the request of its issuing key", .bare = true, .answer = "prepared",
    .fields = {NEED("node", NULL, "", .key = "id")}, .neutral = true)

CALL(authority, add, MEMBERS, CHANGE, OWNER, "POST", "/v1/authorities", 202,
    "make a node an authority; needs the owner's root key", .fields = {NEED("node", NULL, "", .key = "id"),
    NEED("issuer", NULL, "the issuing CA certificate as hex DER")})

CALL(authority, renew, LEADER, CHANGE, OWNER, "POST", "/v1/authorities/{id}/renew", 200,
    "certify an authority's CA anew; needs the owner's root key", .fields = {ID("ID"),
    NEED("issuer", NULL, "the CA certificate, DER in hex")})

CALL(authority, remove, MEMBERS, CHANGE, RECOVERY_ADMIN, "DELETE", "/v1/authorities/{id}", 200,
    "take an authority out; it can neither vote nor read afterwards", .fields = {ID("ID"),
    FILTER("reason", NULL, "why; kept in the audit"),
    FILTER("force", "true", "also when fewer losses are survived afterwards")})

CHANGE(authority, promote, AUTHORITY_VOTE, RECOVERY_ADMIN, "POST", "/v1/authorities/{id}/promote", 200,
    "let a demoted authority vote again, once it has caught up", .fields = {ID("ID"), REASON})

CALL(authority, demote, MEMBERS, CHANGE, RECOVERY_ADMIN, "POST", "/v1/authorities/{id}/demote", 200,
    "keep an authority without a vote", .fields = {ID("ID"), REASON,
    OPTION("force", NULL, "also when fewer losses are survived afterwards")})

CALL(authority, transfer, MEMBERS, ACTION, RECOVERY_ADMIN, "POST", "/v1/authorities/transfer", 200,
    "hand leadership over, to N or to whoever is fit", .fields = {OPTION("node", NULL, "", .key = "id")},
    .answer = "leadership", .neutral = true)

CALL(authority, anchor, LEADER, CHANGE, OWNER, "POST", "/v1/trust/authority-set", 200,
    "vouch for the authorities as they are; needs the owner's root key", .answer = "trust",
    .fields = {NEED("authority_set", NULL, "the signed authority set, msgpack in hex")})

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
