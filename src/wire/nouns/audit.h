/* The audit: what happened, who did it, and what was refused. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(audit, KEYS(NUMBER, "seq authority_term authority_index")
       KEYS(TEXT, "id cluster_id organization_id event_type actor_kind actor_id subject_type subject_id")
       KEYS(TEXT, "prev_hash hash") KEYS(FLAG, "high_risk") KEYS(DOC, "details") KEYS(TIME, "created_at")
       KEYS(TEXT, "actor_name", "With names=true, the name of the node that acted")
       KEYS(TEXT, "actor_host", "With names=true, the authority on whose host actor_id is a uid")
       KEYS(TEXT, "subject_name", "With names=true, the name of the subject")
       KEYS(FLAG, "recorded", "With names=true, whether the session has a recording; null if the session is unknown")
       KEYS(TEXT, "user", "The user who acted, or whose session the event is about")
       KEYS(TEXT, "target_user", "The user whom another actor's change concerns")
       KEYS(TEXT, "resource", "The name of the resource, or the pattern of a grant")
       KEYS(TEXT, "account", "The Unix account of a keyless SSH login or an access request; several are separated by commas")
       KEYS(TEXT, "account_claimed", "The Unix account that the SSH client asked for, which RAP did not verify")
       KEYS(TEXT, "source_address", "The client's IP address") KEYS(TEXT, "device", "The name of the client device")
       KEYS(TEXT, "approved_by", "The approver of the lease or of the access request")
       KEYS(TEXT, "session_id", "The session that the event is about")
       KEYS(TEXT, "cause", "For a refusal, the meaning of its code as a sentence"))
ANSWER(verified_audit, KEYS(NUMBER, "rows") KEYS(TEXT, "head") KEYS(FLAG, "ok"))

QUERY(audit, list, audit, ORGANIZATION_ADMIN, "/v1/audit", "List the events of the audit log",
    .fields = {
        PAGE,
        SEARCH,
        FILTER("actor", "WHO", "Show only events in which this user is the actor"),
        FILTER("user", "USER", "Show only events by or about this user"),
        FILTER("resource", "R", "Show only events about this resource; * and ? are wildcards"),
        FILTER("account", "ACCOUNT", "Show only events about this Unix account"),
        FILTER("since", "TIME", "Show only events at or after this time (RFC 3339, in UTC)"),
        FILTER("until", "TIME", "Show only events before this time (RFC 3339, in UTC)"),
        FILTER("event_type", NULL, "Show only events of this type; an unknown type gives status 400"),
        FILTER("subject_id", NULL, "Show only events about the object with this id or id suffix"),
        FILTER("node", NULL, "Show only events of this node"),
        FILTER("category", "membership|roles|certificates|authority|health|access|faults|security",
               "Show only events of this category"),
        FILTER("order", "oldest|newest", "Which events come first; next_cursor continues in the same direction"),
        FILTER("names", "true", "Add actor_name, actor_host and subject_name, with the current names, and recorded")},
    .details = "With user, resource or account, a time range also selects the sessions that overlap it. A page can be short or "
        "empty although next_cursor is set. To follow the log, pass the response's scanned_to as the cursor of the next request, "
        "in the order oldest.",
    .many = true)

CALL(audit, verify, INDEX, READ, AUDITOR, "GET", "/v1/audit/verify", 200, "Verify the hash chain of the audit log",
    .answer = "verified_audit")

ANSWER(segment, KEYS(NUMBER, "offset size_bytes") KEYS(TEXT, "data", "The bytes, in hex"))

CALL(audit, segment, INDEX, READ, AUDITOR, "GET", "/v1/audit/segments/{id}", 200,
    "Read part of a file of archived audit events, for a backup",
    .fields = {ID("ID"), FILTER("offset", NULL, "", .type = METHOD_UINT)}, .bare = true, .answer = "segment")

EVENTS("command_refused", "forgery_reported", "handshake_refused", "join_denied", "refusals_unlisted",
       "service_refused")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_AUDIT_H)
#define RAP_WIRE_NOUN_AUDIT_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The oldest events of the audit leave the state (fsm_segment.c). */
#define AUDIT_SEAL_FIELDS(X, T) X(T, 1, U64, number, 0, MSG_REQUIRED)
MSG_DECLARE(audit_seal, AUDIT_SEAL_FIELDS)

/* Something was refused before it became a command: it is audited, and nothing else changes. */
enum refusal_what {
    REFUSAL_JOIN = 1,      /* an attempt to enrol */
    REFUSAL_HANDSHAKE = 2, /* a peer that proved who it is */
    REFUSAL_SERVICE = 3,   /* a peer asked for what it may not have */
    REFUSAL_COMMAND = 4,   /* somebody asked for a high-risk change */
    REFUSAL_UNLISTED = 5,  /* any of them, too many to tell apart */
    REFUSAL_ACCESS = 6,    /* from level 31: a user's request for a lease */
};
#define REFUSAL_NOTED_FIELDS(X, T)                                                        \
    X(T, 1, U64, what, 0, MSG_REQUIRED)                                                   \
    X(T, 2, U64, error, 0, 0)            /* enum err; absent: UNLISTED */                 \
    X(T, 3, U64, count, 0, MSG_REQUIRED) /* so many alike, since since_ms */              \
    X(T, 4, I64, since_ms, 0, MSG_REQUIRED)                                               \
    X(T, 5, STR, subject, NAME_MAX_BYTES, 0) /* the joiner's name, the service, the command */ \
    X(T, 6, ID, node_id, 0, 0)                                                            \
    X(T, 7, STR, source_address, ADDRESS_MAX_BYTES, 0)                                    \
    X(T, 8, FIX, fingerprint, 32, 0)     /* of the joiner's key */                        \
    X(T, 9, FIX, token_hash, 32, 0)      /* of a token that exists */                     \
    X(T, 10, STR, detail, REASON_MAX_BYTES, 0)                                            \
    X(T, 11, STR, actor_kind, 16, 0)     /* who was refused, when that is known: the row's actor */ \
    X(T, 12, STR, actor_id, 128, 0)                                                       \
    /* ACCESS, whose subject is the login and whose detail is the reason: */              \
    X(T, 13, STR, resource, RESOURCE_TEXT_MAX, MSG_SINCE(LEVEL_31)) /* as the user typed it */ \
    X(T, 14, ID, resource_id, 0, MSG_SINCE(LEVEL_31))                                     \
    X(T, 15, I64, last_ms, 0, MSG_SINCE(LEVEL_31))
MSG_DECLARE(refusal_noted, REFUSAL_NOTED_FIELDS)

#endif
