/* Sessions: what is open at a service, and was. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(session, COL("USER", "login", TEXT) COL("RESOURCE", "resource_name", TEXT) COL("FROM", "entry_node_name", TEXT)
       COL("OPENED", "opened_at", TIME) COL("CLOSED", "closed_at", TIME) COL("REASON", "reason", TEXT)
       COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id user_id device_name resource_id lease_id entry_node_id egress_node_id")
       KEYS(TEXT, "egress_node_name") KEYS(NUMBER, "bytes_in bytes_out")
       KEYS(TEXT, "recording", "The session recording, which `rap session watch` plays; null if there is none"))
ANSWER(recording, KEYS(TEXT, "text", "Lines in the asciicast format, version 2")
       KEYS(NUMBER, "next", "The position at which the next part starts")
       KEYS(FLAG, "more", "Whether more data is already available"))

QUERY(session, list, sessions, ORGANIZATION_ADMIN, "/v1/sessions", "List sessions",
    .fields = {PAGE, SEARCH, FILTER("status", "open", "Show only open sessions")}, .many = true)

QUERY(session, show, sessions, ORGANIZATION_ADMIN, "/v1/sessions/{id}", "Show a session", .fields = {ID("ID")})

CHANGE(session, end, LEASE_REVOKE, ORGANIZATION_ADMIN, "POST", "/v1/sessions/{id}/end", 200,
    "Close a session and revoke its lease", .fields = {ID("ID"), REASON},
    .done = "Revoked the lease of session {id}. The session closes within seconds.")

CHANGE(session, watch, SESSION_WATCH, RECORDING_VIEWER, "POST", "/v1/sessions/{id}/watch", 200,
    "Start the playback of a session recording", .fields = {ID("ID")})

CALL(session, recording, LEADER, READ, RECORDING_VIEWER, "GET", "/v1/sessions/{id}/recording", 200,
    "Read a terminal recording; the caller must have called session.watch within the last hour",
    .fields = {ID("ID"), FILTER("from", "N", "The value of next in the previous response", .type = METHOD_UINT)},
    .bare = true, .answer = "recording")

EVENTS("access_closed", "access_opened", "access_refused", "recording_watched", "secret_refused", "secret_resolved")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_SESSION_H)
#define RAP_WIRE_NOUN_SESSION_H

#include "wire/limits.h"
#include "wire/msg.h"

/* What the node that dials the target says of a session: that it opened, ended, or was refused; that it got the
 * resource's secret, or did not. */
enum session_event {
    SESSION_OPENED = 1,
    SESSION_CLOSED = 2,
    SESSION_REFUSED = 3,
    SESSION_SECRET_RESOLVED = 4,
    SESSION_SECRET_REFUSED = 5,
};
#define SESSION_REPORT_FIELDS(X, T)                     \
    X(T, 1, ID, session_id, 0, MSG_REQUIRED)            \
    X(T, 2, U64, event, 0, MSG_REQUIRED)                \
    X(T, 3, ID, egress_node_id, 0, MSG_REQUIRED)        \
    X(T, 4, ID, entry_node_id, 0, MSG_REQUIRED)         \
    X(T, 5, ID, lease_id, 0, MSG_REQUIRED)              \
    X(T, 6, ID, resource_id, 0, MSG_REQUIRED)           \
    X(T, 7, STR, resource_name, NAME_MAX_BYTES, 0)      \
    X(T, 8, STR, login, NAME_MAX_BYTES + 8, 0)          \
    X(T, 9, FIX, device_key, 32, MSG_REQUIRED)          \
    X(T, 10, I64, opened_at_ms, 0, MSG_REQUIRED)        \
    X(T, 11, I64, closed_at_ms, 0, 0)                   \
    X(T, 12, U64, bytes_in, 0, 0)  /* to the target */  \
    X(T, 13, U64, bytes_out, 0, 0) /* from it */        \
    X(T, 14, U64, streams, 0, 0)                        \
    X(T, 15, STR, reason, 64, 0)                        \
    X(T, 16, STR, organization_id, ORGANIZATION_MAX_BYTES, 0) \
    X(T, 17, STR, credential, RESOURCE_REF_MAX_BYTES, 0) /* SECRET_*: its name */ \
    X(T, 18, ID, recording_id, 0, MSG_SINCE(LEVEL_29)) /* at the entry node */
MSG_DECLARE(session_report, SESSION_REPORT_FIELDS)

/* Somebody looks at its recording. */
#define SESSION_WATCH_FIELDS(X, T) X(T, 1, ID, session_id, 0, MSG_REQUIRED)
MSG_DECLARE(session_watch, SESSION_WATCH_FIELDS)

#endif
