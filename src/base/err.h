/* The one table of errors. Functions return 0 or -ERR_X. Numbers travel between nodes and never
 * change; slugs are the `code` of API problems and never change either. Retryable means: the same
 * request, with the same request id, may succeed later without anybody changing it. */
#ifndef RAP_BASE_ERR_H
#define RAP_BASE_ERR_H

#include "base/base.h"

/*   X(NAME, number, slug, text, retryable, HTTP status, exit code of the command line) */
#define ERR_TABLE(X)                                                                                       \
    X(INVALID, 1, "invalid", "invalid argument", 0, 400, 2)                                                \
    X(MALFORMED, 2, "malformed", "malformed message", 0, 400, 1)                                           \
    X(TOO_LARGE, 3, "too_large", "size limit exceeded", 0, 413, 1)                                         \
    X(NOT_FOUND, 4, "not_found", "not found", 0, 404, 3)                                               \
    X(DENIED, 5, "denied", "permission denied", 0, 403, 4)                                                       \
    X(CONFLICT, 6, "conflict", "the request conflicts with the current state", 0, 409, 5)                                     \
    X(EXISTS, 7, "exists", "already exists", 0, 409, 5)                                                    \
    X(AMBIGUOUS, 8, "ambiguous", "more than one match", 0, 409, 5)                                         \
    X(IO, 9, "io", "input/output error", 0, 500, 1)                                                        \
    X(CORRUPT, 10, "corrupt", "stored data is damaged", 0, 500, 1)                                         \
    X(SCHEMA, 11, "schema", "written by a newer version", 0, 500, 1)                                       \
    X(BUSY, 12, "busy", "too many requests are queued", 1, 503, 6)                                                 \
    X(TIMEOUT, 13, "timeout", "timed out", 1, 504, 7)                                                \
    X(CANCELED, 14, "canceled", "canceled", 1, 503, 6)                                                     \
    X(CLOSED, 15, "closed", "connection closed", 1, 503, 6)                                                \
    X(UNREACHABLE, 16, "unreachable", "cannot be reached", 1, 503, 6)                                      \
    X(NO_QUORUM, 17, "no_quorum", "no quorum of authorities is reachable", 1, 503, 6)                  \
    X(NOT_LEADER, 18, "not_leader", "this authority is not the leader", 1, 503, 6)                                           \
    X(OUTCOME_UNKNOWN, 19, "outcome_unknown", "the leader changed, so the outcome is unknown", 1, 503, 6)            \
    X(FENCED, 20, "fenced", "fenced by a newer recovery epoch", 0, 409, 5)                                             \
    X(CRYPTO, 21, "crypto", "cryptographic failure", 0, 500, 1)                                            \
    X(BAD_SIGNATURE, 22, "bad_signature", "invalid signature", 0, 400, 4)                          \
    X(BAD_CERT, 23, "bad_certificate", "invalid certificate", 0, 400, 1)                            \
    X(CERT_EXPIRED, 24, "certificate_expired", "certificate has expired or is not yet valid", 0, 403, 4)              \
    X(REVOKED, 25, "revoked", "identity is revoked", 0, 403, 4)                                            \
    X(WRONG_CLUSTER, 26, "wrong_cluster", "belongs to another cluster", 0, 409, 5)                         \
    X(WRONG_NODE, 27, "wrong_node", "belongs to another node", 0, 409, 5)                                  \
    X(NOT_AUTHORITY, 28, "not_authority", "peer is not an authority", 0, 403, 4)                           \
    X(ROLLBACK, 29, "rollback", "older than the stored version", 0, 409, 5)                                      \
    X(EXPIRED, 30, "expired", "expired", 0, 409, 5)                                                        \
    X(TOKEN_UNKNOWN, 31, "token_unknown", "no such join token", 0, 404, 3)                                 \
    X(TOKEN_EXPIRED, 32, "token_expired", "join token expired", 0, 409, 4)                                 \
    X(TOKEN_REVOKED, 33, "token_revoked", "join token revoked", 0, 409, 4)                                 \
    X(TOKEN_USED, 34, "token_used", "join token has no uses left", 0, 409, 4)                                       \
    X(TOKEN_SCOPE, 35, "token_scope", "the request is outside the scope of the join token", 0, 403, 4)                         \
    X(BAD_CSR, 36, "bad_csr", "invalid certificate signing request", 0, 400, 1)                             \
    X(KEY_KNOWN, 37, "key_known", "key is already enrolled", 0, 409, 5)                                    \
    X(KEY_REVOKED, 38, "key_revoked", "key is permanently revoked", 0, 409, 4)                      \
    X(NAME_TAKEN, 39, "name_taken", "name is in use", 0, 409, 5)                                           \
    X(FINGERPRINT, 40, "fingerprint_mismatch", "fingerprint does not match", 0, 409, 5)                    \
    X(DECIDED, 41, "already_decided", "request was already approved or rejected", 0, 409, 5)                            \
    X(REJECTED, 42, "rejected", "join request was rejected", 0, 409, 4)                                    \
    X(CAPABILITY, 43, "no_capability", "node does not report the capability", 0, 409, 5)                   \
    X(ROLE_UNKNOWN, 44, "role_unknown", "no such role", 0, 400, 2)                                         \
    X(LAST_VOTER, 45, "quorum_at_risk", "the change would put the quorum at risk", 0, 409, 5)                 \
    X(REUSED_ID, 46, "idempotency_key_reused", "request id was used for another request", 0, 422, 5)       \
    X(NO_SERVICE, 47, "no_service", "peer does not offer the requested service", 0, 503, 6)                              \
    X(DIVERGED, 48, "diverged", "this authority's state differs from that of the quorum", 0, 500, 1)                              \
    X(UNSUPPORTED, 49, "unsupported", "not supported", 0, 501, 1)                                          \
    X(SCOPE, 50, "out_of_scope", "outside the granted scope", 0, 403, 4)                                   \
    X(RATE_LIMITED, 51, "rate_limited", "too many attempts from this address", 1, 429, 6)                  \
    X(BAD_NAME, 52, "bad_name", "invalid name", 0, 400, 2)                                          \
    X(NO_CERT, 53, "certificate_required", "a certificate is required", 0, 403, 4)                         \
    X(NOT_WITNESSED, 60, "not_witnessed", "not signed by a quorum of authorities", 0, 403, 4)           \
    X(BAD_PROOF, 61, "bad_proof", "data does not match the quorum's signatures", 0, 403, 4)                               \
    X(BAD_SET, 62, "bad_authority_set", "the new authority set is not a valid successor of the trusted set", 0, 403, 4)          \
    X(HISTORY, 63, "history_rewritten", "the history conflicts with previously verified history", 0, 403, 4)            \
    X(MIRROR_UNAVAILABLE, 70, "mirror_unavailable", "the required PostgreSQL mirror is too far behind", 1, 503, 6) \
    X(SUSPENDED, 80, "membership_disabled", "membership is disabled", 0, 403, 4)                           \
    X(SPLIT_NOT_READY, 90, "split_not_ready", "the new cluster is not ready to run independently", 0, 409, 5)         \
    X(ADDRESS_TAKEN, 91, "address_taken", "address is in use by another process", 0, 409, 5)      \
    X(MIRROR_NOT_READY, 99, "mirror_not_ready", "PostgreSQL is not ready for the mirror", 0, 409, 5)       \
    X(CODE_UNKNOWN, 100, "code_unknown", "unknown invite code", 0, 404, 4)                               \
    X(NOT_LOGGED_IN, 101, "not_logged_in", "this device is not logged in", 0, 403, 4)                     \
    X(NO_GRANT, 102, "no_grant", "no grant for this resource", 0, 403, 4)                                  \
    X(APPROVAL, 103, "approval_needed", "the access request needs approval", 0, 409, 5)                       \
    X(LEASE_ENDED, 104, "lease_ended", "the lease has expired or was revoked", 0, 403, 4)                      \
    X(TARGET_REFUSED, 105, "target_refused", "connections to the target are not allowed", 0, 403, 4)                   \
    X(TARGET_UNREACHABLE, 106, "target_unreachable", "the target is unreachable", 1, 503, 6)              \
    X(FAULTS_FORBIDDEN, 107, "faults_forbidden", "fault injection is disabled in this cluster", 0, 403, 4)        \
    X(NO_WAY_BACK, 108, "no_way_back", "the fault could not be cleared once injected", 0, 409, 5)                                   \
    X(SECRET, 110, "secret_unusable", "the resource's secret cannot be used", 0, 403, 4)               \
    X(INTERNAL, 140, "internal", "internal error", 0, 500, 1)                                              \
    X(TOUCH_NEEDED, 115, "touch_needed", "step-up authentication with a passkey or password is required", 0, 403, 4)            \
    X(FACTOR_NEEDED, 126, "factor_needed", "this cluster requires MFA, and you have no factor", 0, 403, 4) \
    X(RECORDED, 117, "recorded", "session recording is required", 0, 403, 4)                                \
    X(TOUCH_WRONG, 116, "touch_wrong", "incorrect passkey, password or code", 0, 403, 4)

enum err {
#define ERR_ENUM_(name, num, ...) ERR_##name = num,
    ERR_TABLE(ERR_ENUM_)
#undef ERR_ENUM_
};

/* All take a return code (0 or negative). An unknown number from a newer peer gets "unknown". */
const char *err_text(int rc);
const char *err_slug(int rc);
bool err_retryable(int rc);
/* The status of an answer over HTTP; 500 for a number from a newer peer. */
int err_http(int rc);
/* The exit code of a command that fails with rc. */
int err_exit(int rc);
/* The return code for a number that a peer sent. A number that this version cannot hold becomes an unknown error. */
#define ERR_NUMBER_MAX 4096
static inline int err_from_wire(uint64_t number)
{
    return number < ERR_NUMBER_MAX ? -(int)number : -ERR_NUMBER_MAX;
}
/* The code for a slug, as a negative number; -ERR_INVALID when unknown. */
int err_from_slug(const char *slug);

#define ERR_REASON_MAX 64
#define ERR_OLD_MAX 256 /* part of the state's format below level 30 */

/* A fixed buffer for what happened, which each layer may prefix: "mirror: connect: refused". */
struct errmsg {
    char text[384];
    char reason[ERR_REASON_MAX]; /* the `reason` of the API error; "": none */
    char old[ERR_OLD_MAX];       /* see errmsg_set_old; "": none */
};

#define ERRMSG_INIT ((struct errmsg){.text = ""})

/* Sets the text and returns rc, so that `return errmsg_set(em, -ERR_IO, ...)` reads well. em may be NULL. errmsg_set
 * and errmsg_wrap are macros so that an analyzer that reads one file alone sees that they return rc: a function of
 * another file could return 0 for all it knows. */
#define errmsg_set(em, rc, ...) errmsg_rc_((rc), errmsg_set_text((em), __VA_ARGS__))
/* Puts "prefix: " in front. Returns rc. */
#define errmsg_wrap(em, rc, ...) errmsg_rc_((rc), errmsg_wrap_text((em), __VA_ARGS__))

/* As errmsg_set and errmsg_wrap, for an error that releases up to schema level 29 wrote into the replicated state.
 * `old` is OLD_TEXT(...) of wire/refusals_29.h and goes to em->old. The remaining arguments are the text for users,
 * which may be reworded. */
#define errmsg_set_old(em, rc, old, ...) \
    errmsg_rc_((rc), errmsg_set_old_text(errmsg_set_text((em), __VA_ARGS__), old))
#define errmsg_wrap_old(em, rc, old, ...) \
    errmsg_rc_((rc), errmsg_wrap_old_text(errmsg_wrap_text((em), __VA_ARGS__), old))

/* Sets the reason of the text that was set last. errmsg_set clears the reason, so a text that replaces another one to
 * hide something also hides its reason. em and reason may be NULL. */
void errmsg_set_reason(struct errmsg *em, const char *reason);

/* All return em. */
struct errmsg *errmsg_set_old_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *errmsg_wrap_old_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *errmsg_set_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct errmsg *errmsg_wrap_text(struct errmsg *em, const char *fmt, ...) PRINTF_LIKE(2, 3);

static inline int errmsg_rc_(int rc, const void *told)
{
    (void)told;
    return rc;
}

/* When rc is a failing disk or damaged data (-ERR_IO, -ERR_CORRUPT), adds where to read what to do:
 * a place in the runbooks, "docs/operate/troubleshooting.md#...". Returns rc. */
int errmsg_runbook(struct errmsg *em, int rc, const char *place);
#define ERRMSG_RUNBOOK "; see the runbook: " /* before the place */

#endif
