/* What certificates stand on: roots, issuing CAs, authority sets, lifetimes. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(trust, KEYS(TEXT, "cluster_id last_phase authority_set authority_set_pin authority_set_next")
       KEYS(NUMBER, "epoch seq leaf_life_ms nodes_not_under_active_root_count") KEYS(DOCS, "roots issuers")
       KEYS(LIST, "retired_issuers nodes_not_under_active_root alarms"))

QUERY(trust, show, trust, AUDITOR, "/v1/trust", "Show the root and issuing CAs, expiry and rotation status")

CHANGE(trust, policy, CERT_POLICY, PLATFORM_ADMIN, "PATCH", "/v1/trust", 200, "Set the lifetime of node certificates",
    .fields = {
        TIME("leaf_lifetime", "T", "Lifetime of new certificates, from 1m to 90d; a new cluster uses 30d",
             .key = "leaf_life_ms", .required = true)},
    .answer = "cluster", .done = "Set the lifetime of new node certificates to {leaf_lifetime}.")

CALL(trust, rotate, LEADER, CHANGE, OWNER, "POST", "/v1/trust/rotate", 200, "Rotate the root CA (needs the root key)",
    .fields = {
        NEED("record", NULL, "The record of trusted roots, signed by the owner, in hex"),
        OPTION("authority_set", NULL, "The authority set, signed by the root that becomes active, in hex"),
        OPTION("issuers", NULL,
               "The CA certificates of all authorities under the root that becomes active, as DER in hex",
               .type = METHOD_STRS),
        FLAG("force", "Proceed without the nodes that are not ready")})

EVENTS("certificate_alarm_over", "certificate_expired", "certificate_expires_soon",
       "certificate_expiry_critical", "certificate_policy_changed", "certificate_rotated", "issuer_renewed",
       "trust_root_activated", "trust_root_prepared", "trust_root_retired", "trust_root_rolled_back")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_TRUST_H)
#define RAP_WIRE_NOUN_TRUST_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/trust_msg.h"
#include "wire/messages/witness_msg.h"

/* The next link of the chain of authority sets (wire/messages/witness_msg.h). */
#define AUTHORITY_SET_NEXT_FIELDS(X, T)                            \
    X(T, 1, BIN, signed_set, SIGNED_SET_MAX, MSG_REQUIRED)
MSG_DECLARE(authority_set_next, AUTHORITY_SET_NEXT_FIELDS)

/* A node was shown what no majority signed: audited, nothing else changes. */
#define FORGERY_REPORTED_FIELDS(X, T)                              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) /* who reports it */     \
    X(T, 2, STR, kind, FORGERY_KIND_MAX_BYTES, MSG_REQUIRED)       \
    X(T, 3, STR, error, 32, MSG_REQUIRED)                          \
    X(T, 4, STR, detail, REASON_MAX_BYTES, 0)                      \
    X(T, 5, ID, offender_id, 0, 0)                                 \
    X(T, 6, FIX, offender_fingerprint, 32, 0)                      \
    X(T, 7, FIX, evidence, 32, 0)                                  \
    X(T, 8, I64, seen_at_ms, 0, 0)
MSG_DECLARE(forgery_reported, FORGERY_REPORTED_FIELDS)

/* One phase of a rotation of the root (wire/messages/trust_msg.h). record is what the owner signed, and what
 * nodes believe; the rest says the same in rows. */
#define TRUST_ROTATE_FIELDS(X, T)                                                               \
    X(T, 1, U64, seq, 0, MSG_REQUIRED)                                                          \
    X(T, 2, BIN, record, TRUST_SIGNED_MAX, MSG_REQUIRED) /* signed_trust */                     \
    X(T, 3, FIX, active_id, 32, MSG_REQUIRED) /* fingerprint of the root active from now on */  \
    X(T, 4, FIX, other_id, 32, 0)             /* of the one prepared or retiring */             \
    X(T, 5, U64, other_status, 0, 0)          /* enum trust_root_status */                      \
    X(T, 6, BIN, new_root_der, CERT_DER_MAX, 0) /* prepare: the root that comes in */           \
    X(T, 7, LIST, issuers, AUTHORITIES_MAX, 0) /* of bin: trust_issuer; when active_id changes */ \
    X(T, 8, FLAG, force, 0, 0)                /* nodes without a certificate under it are left */ \
    X(T, 9, BIN, signed_set, SIGNED_SET_MAX, 0) /* when active_id changes: the authority set, signed by \
                                                 the root that becomes active, for who joins later */
MSG_DECLARE(trust_rotate, TRUST_ROTATE_FIELDS)

#define TRUST_ISSUER_FIELDS(X, T)         \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 2, BIN, der, CERT_DER_MAX, MSG_REQUIRED)
MSG_DECLARE(trust_issuer, TRUST_ISSUER_FIELDS)

/* A certificate's remaining life crossed a threshold, either way: audited once each time. */
#define CERT_ALARM_FIELDS(X, T)                                                      \
    X(T, 1, STR, subject_kind, 16, MSG_REQUIRED) /* root, issuer, node */            \
    X(T, 2, STR, subject_id, 64, MSG_REQUIRED)   /* root id, node id */              \
    X(T, 3, STR, severity, 16, MSG_REQUIRED)     /* ok, warning, critical, expired */ \
    X(T, 4, I64, not_after_ms, 0, MSG_REQUIRED)
MSG_DECLARE(cert_alarm, CERT_ALARM_FIELDS)

/* How long node certificates live that are made from now on. */
#define CERT_POLICY_FIELDS(X, T) X(T, 1, I64, leaf_life_ms, 0, MSG_REQUIRED)
MSG_DECLARE(cert_policy, CERT_POLICY_FIELDS)

#endif
