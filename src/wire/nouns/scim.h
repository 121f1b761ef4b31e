/* The SCIM directory of an identity provider (decision 0189). The HTTP server turns each SCIM request into an admin_call
 * whose `args` are an encoded scim_call. It sets no actor, and for a write it sets a new request_id. Any authority answers.
 * A read is linearizable, and a write is answered after its commit.
 *
 *     SCIM_METHOD_READ    {"total": N, "items": [RESOURCE, ...]}, in the order of creation. With the type SCIM_NOTHING, the
 *                         call only checks the token, and the document is empty.
 *     SCIM_METHOD_WRITE   RESOURCE without "members", after the change. For a deletion, the document has only "id".
 *     SCIM_METHOD_REJECT  An empty document. It records a request that the HTTP server refused, for `rap sso show`. The
 *                         body is a scim_query of the type SCIM_NOTHING, with the id of the resource that was to change.
 *
 * A RESOURCE is a document with "id", "created_at" and "modified_at" (RFC 3339), and these texts, each of which is absent or
 * nil without a value: "external_id" and "display_name"; for a user also "user_name", "given_name", "family_name" and
 * "email". A user has the boolean "active". With `with_members`, a group has "members", a list of user ids as texts.
 *
 * An error comes with a document whose "detail" is a sentence for the provider's log:
 *     -ERR_DENIED       The provider is unknown, SCIM is off, or the token is wrong. The text is the same for all (401).
 *     -ERR_NOT_FOUND    No user or group has this id (404).
 *     -ERR_EXISTS       Another user has this userName, or another user or group has this externalId (409, uniqueness).
 *     -ERR_INVALID      A required attribute is missing, or a value is malformed (400, invalidValue).
 *     -ERR_TOO_LARGE    The directory is at one of its limits (400).
 *     -ERR_CONFLICT     The deactivation is deferred, because the user is the last owner who can log in (409).
 * Any other error means that the cluster cannot answer now (503). */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

CHANGE(idp, scim_enable, SCIM_SET, PLATFORM_ADMIN, "POST", "/v1/idps/{id}/scim", 200,
    "Turn on SCIM for an identity provider, or replace its bearer token",
    .fields = {
        ID("P"),
        NEED("token_hash", NULL, "The SHA-256 hash of the token's text, in hex. The token must have 256 random bits")},
    .bare = true)

CHANGE(idp, scim_disable, SCIM_SET, PLATFORM_ADMIN, "DELETE", "/v1/idps/{id}/scim", 200,
    "Turn off SCIM for an identity provider; its directory stays, and deactivated users stay blocked",
    .fields = {ID("P")}, .bare = true)

ANSWER(idp_unblocked, KEYS(TEXT, "id name") KEYS(NUMBER, "accounts_count", "The accounts that can log in again"))

CHANGE(idp, unblock, SCIM_UNBLOCK, PLATFORM_ADMIN, "POST", "/v1/idps/{id}/unblock", 200,
    "Undo the recent SCIM deactivations of an identity provider",
    .fields = {
        ID("P"),
        TIME("since", "T", "Undo the deactivations and deletions of this period, such as 2h", .key = "since_ms",
             .required = true)},
    .details = "Correct the provider's settings first, or it deactivates the users again. Each user is enabled at their "
        "next SSO login, so a user whom the provider refuses stays disabled. Revoked devices stay revoked.",
    .answer = "idp_unblocked",
    .done = "Unblocked the accounts that {id} deactivated within {since}. Their users must log in through SSO again.")

EVENTS("scim_disabled", "scim_enabled", "scim_owner_spared", "scim_token_rotated", "scim_unblocked")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_SCIM_H)
#define RAP_WIRE_NOUN_SCIM_H

#include "wire/limits.h"
#include "wire/msg.h"

#define SCIM_METHOD_READ "scim.read"
#define SCIM_METHOD_WRITE "scim.write"
#define SCIM_METHOD_REJECT "scim.reject"
#define SCIM_PATH "/scim/v2/" /* the provider's name follows */

#define SCIM_USERS_MAX 30000         /* of one provider */
#define SCIM_GROUPS_MAX 5000         /* of one provider */
#define SCIM_BLOCKS_MAX 50000        /* deactivated and deleted accounts of one issuer; then it gets no new accounts */
#define SCIM_MEMBERSHIPS_MAX 500000  /* of a cluster */
#define SCIM_GROUP_MEMBERS_MAX 20000 /* of one group, and of each list in one change */
#define SCIM_TEXT_MAX 256            /* bytes of an attribute, which is clean UTF-8 (text_is_clean) */
#define SCIM_PAGE_MAX 200            /* a page of groups with many members may be shorter than requested */
#define SCIM_ID_BYTES 16             /* struct uuid */

enum scim_type { SCIM_NOTHING, SCIM_USER, SCIM_GROUP };
enum scim_action { SCIM_CREATE = 1, SCIM_UPDATE, SCIM_DELETE };

/* The bits of scim_change.set. A group has only the first two attributes and its members. */
enum scim_attribute {
    SCIM_EXTERNAL_ID = 1 << 0,
    SCIM_DISPLAY_NAME = 1 << 1, /* required for a group */
    SCIM_USER_NAME = 1 << 2,    /* required for a user */
    SCIM_GIVEN_NAME = 1 << 3,
    SCIM_FAMILY_NAME = 1 << 4,
    SCIM_EMAIL = 1 << 5,   /* the primary or work address */
    SCIM_ACTIVE = 1 << 6,  /* a user who is created without it is active */
    SCIM_MEMBERS = 1 << 7, /* `add` replaces the members */
};

/* One atomic change of a user or a group. An attribute whose bit is in `set` gets the value here, where an empty text
 * removes it, and all other attributes keep their values. A change that changes nothing succeeds.
 *
 * The lists `remove` and `add` are user ids of SCIM_ID_BYTES each, in any order. `remove` is applied first. Unknown and
 * repeated ids are ignored. */
#define SCIM_CHANGE_FIELDS(X, T)                                         \
    X(T, 1, U64, type, 0, MSG_REQUIRED)   /* enum scim_type */           \
    X(T, 2, U64, action, 0, MSG_REQUIRED) /* enum scim_action */         \
    X(T, 3, ID, id, 0, 0)                 /* absent for SCIM_CREATE */   \
    X(T, 4, U64, set, 0, 0)               /* enum scim_attribute */      \
    X(T, 5, STR, external_id, SCIM_TEXT_MAX, 0)                          \
    X(T, 6, STR, display_name, SCIM_TEXT_MAX, 0)                         \
    X(T, 7, STR, user_name, SCIM_TEXT_MAX, 0)                            \
    X(T, 8, STR, given_name, SCIM_TEXT_MAX, 0)                           \
    X(T, 9, STR, family_name, SCIM_TEXT_MAX, 0)                          \
    X(T, 10, STR, email, SCIM_TEXT_MAX, 0)                               \
    X(T, 11, FLAG, active, 0, 0)                                         \
    X(T, 12, BIN, remove, (size_t)SCIM_GROUP_MEMBERS_MAX * SCIM_ID_BYTES, 0) \
    X(T, 13, BIN, add, (size_t)SCIM_GROUP_MEMBERS_MAX * SCIM_ID_BYTES, 0)
MSG_DECLARE(scim_change, SCIM_CHANGE_FIELDS)
#define SCIM_CHANGE_MAX (2u * SCIM_GROUP_MEMBERS_MAX * SCIM_ID_BYTES + 4096) /* encoded */

/* With `id`, the answer has that one item, or the error is -ERR_NOT_FOUND. `filter` is 0, SCIM_EXTERNAL_ID,
 * SCIM_DISPLAY_NAME or SCIM_USER_NAME, which must equal `value`. Names are compared without regard to ASCII case. */
#define SCIM_QUERY_FIELDS(X, T)                                          \
    X(T, 1, U64, type, 0, 0) /* enum scim_type */                        \
    X(T, 2, ID, id, 0, 0)                                                \
    X(T, 3, U64, filter, 0, 0)                                           \
    X(T, 4, STR, value, SCIM_TEXT_MAX, 0)                                \
    X(T, 5, U64, offset, 0, 0) /* startIndex minus 1 */                  \
    X(T, 6, U64, count, 0, 0)  /* 0: only the total; at most SCIM_PAGE_MAX are returned */ \
    X(T, 7, FLAG, with_members, 0, 0)
MSG_DECLARE(scim_query, SCIM_QUERY_FIELDS)

#define SCIM_CALL_FIELDS(X, T)                                                              \
    X(T, 1, STR, provider, NAME_MAX_BYTES, MSG_REQUIRED) /* its name, from the URL */       \
    X(T, 2, FIX, token_hash, 32, MSG_REQUIRED) /* SHA-256 of the bearer token's text, or of "" */ \
    X(T, 3, BIN, body, SCIM_CHANGE_MAX, 0)     /* an encoded scim_query or scim_change */   \
    X(T, 4, STR, cause, REASON_MAX_BYTES, 0)   /* only SCIM_METHOD_REJECT */
MSG_DECLARE(scim_call, SCIM_CALL_FIELDS)
#define SCIM_CALL_MAX (SCIM_CHANGE_MAX + 1024) /* encoded */

/* --- the commands of the log --- */

#define SCIM_SET_FIELDS(X, T)            \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED) \
    X(T, 2, FIX, token_hash, 32, 0) /* absent: SCIM is turned off */
MSG_DECLARE(scim_set, SCIM_SET_FIELDS)

/* The attachment is a scim_change. */
#define SCIM_APPLY_FIELDS(X, T)                          \
    X(T, 1, STR, provider, NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, FIX, token_hash, 32, MSG_REQUIRED)
MSG_DECLARE(scim_apply, SCIM_APPLY_FIELDS)

/* An authority has answered a request that changed nothing. */
#define SCIM_NOTE_FIELDS(X, T)                                         \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED)                               \
    X(T, 2, FLAG, authenticated, 0, 0)                                 \
    X(T, 3, STR, cause, REASON_MAX_BYTES, 0) /* absent: it succeeded */ \
    X(T, 4, FLAG, raises_alert, 0, MSG_SINCE(LEVEL_SCIM_REFUSALS))     \
    X(T, 5, ID, resource_id, 0, MSG_SINCE(LEVEL_SCIM_REFUSALS)) /* the user or group whose change was refused */
MSG_DECLARE(scim_note, SCIM_NOTE_FIELDS)

#define SCIM_UNBLOCK_FIELDS(X, T)        \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, since_ms, 0, 0) /* a duration that ends now */
MSG_DECLARE(scim_unblock, SCIM_UNBLOCK_FIELDS)

#endif
