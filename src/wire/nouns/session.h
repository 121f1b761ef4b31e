/* Sessions: what is open at a service, and was. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(session, COL("USER", "login", TEXT) COL("RESOURCE", "resource_name", TEXT)
       COL("ACCOUNT", "account_summary", TEXT, "For display: account, or else account_claimed followed by (claimed)")
       COL("FROM", "entry_node_name", TEXT) COL("OPENED", "opened_at", TIME) COL("CLOSED", "closed_at", TIME)
       COL("OUTCOME", "outcome", TEXT,
           "open; closed, by the client or the service; empty, if it carried nothing; failed, if no connection or login succeeded; "
           "or interrupted, for example by a revocation")
       COL("REASON", "reason", TEXT)
       COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id user_id device_name resource_id lease_id entry_node_id egress_node_id")
       KEYS(TEXT, "egress_node_name") KEYS(NUMBER, "bytes_in bytes_out")
       KEYS(TEXT, "protocol", "In session.list and session.show, the resource's current protocol; null if it was deleted")
       KEYS(TEXT, "account", "The Unix accounts of keyless SSH logins, or the database roles that were used, separated by commas")
       KEYS(TEXT, "account_claimed", "The unverified account that an SSH client announced; null once the session's events have been archived")
       KEYS(TEXT, "database_roles database_names", "The database users and the databases of a recorded session that has closed, "
            "separated by commas; a list that is too long includes ...")
       KEYS(NUMBER, "statement_count error_count", "Of a recorded database session that has closed")
       KEYS(TEXT, "source_address", "The client's IP address")
       KEYS(TEXT, "approved_by", "The approvers of the lease and of the access requests that the session could use, separated by commas")
       KEYS(TEXT, "recording", "The session recording, which `rap session watch` plays; null if there is none")
       WIDE("RECORDING", "recording_status", TEXT,
            "active; complete; incomplete; unconfirmed, if the end of the recording was not reported; deleted; deleting, until the "
            "authority that stores a deleted recording has erased it; or null, if the session was not to be recorded")
       KEYS(TEXT, "recording_gaps", "The reasons that the recording is incomplete, separated by commas")
       KEYS(TEXT, "recording_sha256", "The SHA-256 of the finished recording")
       KEYS(TIME, "recording_deleted_at", "When an administrator deleted the recording")
       KEYS(TEXT, "recording_deleted_by", "That administrator's login, or uid:N for the local admin socket")
       KEYS(TEXT, "recording_node_id", "The authority that stores the recording"))
ANSWER(recording, KEYS(TEXT, "text", "Lines in the asciicast format, version 2")
       KEYS(NUMBER, "next", "The position at which the next part starts")
       KEYS(FLAG, "more", "Whether more data is already available"))
ANSWER(statement, KEYS(NUMBER, "number", "The position among the session's statements, in the order in which they were sent")
       KEYS(TIME, "at", "When the statement was sent") KEYS(NUMBER, "connection", "The number of the connection in the session")
       KEYS(TEXT, "type", "query; execute, for a prepared statement; prepare, if that failed or the statement never ran; commit, for an "
            "error at the end of an implicit transaction; request, for Kubernetes; or gap, whose text says what is missing")
       KEYS(TEXT, "role database") KEYS(TEXT, "groups", "The Kubernetes groups") KEYS(TEXT, "method", "The HTTP method")
       KEYS(TEXT, "name", "The name of the prepared statement or portal")
       KEYS(TEXT, "text", "The SQL, or the path with its query; null if the name is unknown. A NUL or a byte that is not UTF-8 is "
            "written as a backslash, x and two hex digits")
       KEYS(NUMBER, "text_bytes", "The size of the whole text")
       KEYS(TEXT, "text_cursor", "Set if text has only the first 16 KiB; session.statement_text returns the whole")
       KEYS(DOCS, "parameters", "Each has format (text, hex or null), value and truncated. A truncated one can have the bytes and "
            "sha256 of the whole value. A binary one of PostgreSQL can have type_oid, and its text as decoded")
       KEYS(NUMBER, "parameters_omitted")
       KEYS(TEXT, "result", "ok; error; skipped, after an earlier error; unknown, if no answer was recorded; or running")
       KEYS(TEXT, "sqlstate") KEYS(NUMBER, "status", "The HTTP status") KEYS(TEXT, "audit_id", "The Audit-Id of the API server")
       KEYS(DOCS, "results", "Each has tag and rows") KEYS(NUMBER, "results_omitted")
       KEYS(NUMBER, "rows", "The sum over all results") KEYS(NUMBER, "duration_us"))
ANSWER(statements, KEYS(DOCS, "items", "Objects of the schema statement, in the order in which they ended")
       KEYS(DOCS, "pending", "At the current end of an open recording, the statements that have not ended; each appears in items later")
       KEYS(NUMBER, "pending_omitted")
       KEYS(TEXT, "next_cursor", "Null once the recording has ended and has been read; a page can be empty although this is set")
       KEYS(FLAG, "more", "Whether more data is already available; otherwise wait a second before the next request")
       KEYS(TEXT, "protocol", "postgres, mysql or kubernetes; null for the recording of a terminal or desktop")
       KEYS(TEXT, "recording_status recording_gaps", "As in the session"))
ANSWER(statement_text, KEYS(TEXT, "text", "The next part of the text") KEYS(TEXT, "next_cursor", "Null after the last part"))

QUERY(session, list, sessions, ORGANIZATION_ADMIN, "/v1/sessions", "List sessions",
    .fields = {PAGE, SEARCH, FILTER("status", "open|recorded", "Show only open sessions, or only those with a recording"),
               FILTER("order", "oldest|newest", "Which sessions come first"),
               FILTER("user", "USER", "Show only sessions of this user"),
               FILTER("resource", "R", "Show only sessions of this resource; * and ? are wildcards"),
               FILTER("since", "TIME", "Show only sessions that were open at or after this time (RFC 3339, in UTC)"),
               FILTER("until", "TIME", "Show only sessions that opened before this time (RFC 3339, in UTC)")},
    .many = true)

QUERY(session, show, sessions, ORGANIZATION_ADMIN, "/v1/sessions/{id}", "Show a session", .fields = {ID("ID")})

CHANGE(session, end, LEASE_REVOKE, ORGANIZATION_ADMIN, "POST", "/v1/sessions/{id}/end", 200,
    "Close a session and revoke its lease", .fields = {ID("ID"), REASON},
    .done = "Revoked the lease of session {id}. The session closes " REVOCATION_TIME
        ". Grants allow new connections until you run `rap grant delete`.")

CHANGE(session, watch, SESSION_WATCH, RECORDING_VIEWER, "POST", "/v1/sessions/{id}/watch", 200,
    "Start the playback of a session recording", .fields = {ID("ID")})

CHANGE(session, delete_recording, SESSION_DELETE_RECORDING, PLATFORM_ADMIN, "POST", "/v1/sessions/{id}/delete-recording", 200,
    "Permanently delete the recording of a closed session", .fields = {ID("ID"), REASON},
    .command = "session delete-recording", .done = "Deleted the recording of session {id}.")

CALL(session, recording, LEADER, READ, RECORDING_VIEWER, "GET", "/v1/sessions/{id}/recording", 200,
    "Read a terminal recording; the caller must have called session.watch within the last hour",
    .fields = {ID("ID"), FILTER("from", "N", "The value of next in the previous response", .type = METHOD_UINT)},
    .bare = true, .answer = "recording")

CALL(session, statements, LEADER, READ, RECORDING_VIEWER, "GET", "/v1/sessions/{id}/statements", 200,
    "List the SQL statements or Kubernetes requests of a recording; the caller must have called session.watch within the last hour, "
    "or the reason of the error is playback_not_audited",
    .fields = {ID("ID"), PAGE,
               FILTER("q", "TEXT", "Show only gaps and the statements that contain all of these words, in any order and letter case; "
                      "word* matches a prefix, and -word excludes a word"),
               FILTER("since", "TIME", "Show only statements that were sent at or after this time (RFC 3339, in UTC)"),
               FILTER("until", "TIME", "Show only statements that were sent before this time (RFC 3339, in UTC)")},
    .bare = true, .answer = "statements")

CALL(session, statement_text, LEADER, READ, RECORDING_VIEWER, "GET", "/v1/sessions/{id}/statement-text", 200,
    "Read the whole text of a long statement; the caller must have called session.watch within the last hour",
    .fields = {ID("ID"), FILTER("cursor", "C", "The statement's text_cursor, and then the next_cursor of the previous response")},
    .bare = true, .answer = "statement_text")

EVENTS("access_closed", "access_opened", "access_refused", "recording_watched", "secret_refused", "secret_resolved")
EVENTS("recording_finished", "recording_gap", "recording_settings_changed", "ssh_commands")
EVENTS("kubernetes_requests", "recording_deleted", "recording_erased", "recording_moved", "access_cancel_failed")
EVENTS("ssh_login_allowed", "ssh_login_denied", "ssh_keyless_refused", "access_recovered")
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
    /* From LEVEL_30 on: the outcome of a login to the node's own sshd as `account`. */
    SESSION_SSH_ALLOWED = 6,
    SESSION_SSH_DENIED = 7,
    /* From LEVEL_31 on: a connection of an open session succeeded after another one was refused. */
    SESSION_RECOVERED = 8,
    /* From LEVEL_31 on: a connection has the database role `account`. The event of the session's end lists it. */
    SESSION_ROLE_USED = 9,
    /* From LEVEL_CANCEL_FAILURES on: a database statement may have continued after its connection closed. */
    SESSION_CANCEL_FAILED = 10,
    /* From LEVEL_AUDITED_SSH_KEYS on: the node refused a keyless login as `account`, but sshd may have accepted another credential. */
    SESSION_SSH_KEYLESS_REFUSED = 11,
    SESSION_RECORDING =
        16, /* from level 30: the start of the serving node's recording, gaps, and commands */
};
#define DATABASE_NAMES_MAX_BYTES 400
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
    X(T, 18, ID, recording_id, 0, MSG_SINCE(LEVEL_29)) /* at the entry node; RECORDING: the session's id */ \
    X(T, 24, STR, account, SSH_LOGIN_MAX_BYTES, MSG_SINCE(LEVEL_30)) /* SSH_*: as sshd asked; otherwise as the client claims */ \
    X(T, 25, STR, peer_address, IP_TEXT_MAX_BYTES, MSG_SINCE(LEVEL_30)) /* of the entry node, if the path is direct */ \
    X(T, 26, STR, browser_address, IP_TEXT_MAX_BYTES, MSG_SINCE(LEVEL_30)) /* as the entry node claims */ \
    X(T, 40, U64, recording_gaps, 0, MSG_SINCE(LEVEL_30)) /* RECORDING: wire/messages/recording_gap.h */ \
    X(T, 41, BIN, ssh_commands, 8192, MSG_SINCE(LEVEL_30)) /* RECORDING: a sequence of bin: ssh_command */ \
    X(T, 42, U64, ssh_batch, 0, MSG_SINCE(LEVEL_30))       /* numbers the reports with commands, from 1 */ \
    X(T, 43, U64, ssh_omitted, 0, MSG_SINCE(LEVEL_30))     /* entries beyond SSH_COMMANDS_MAX */ \
    X(T, 44, STR, ssh_account, SSH_LOGIN_MAX_BYTES, MSG_SINCE(LEVEL_30)) \
    X(T, 45, FIX, restricted_key_hash, 32, MSG_SINCE(LEVEL_AUDITED_SSH_KEYS)) /* SSH_ALLOWED: the SHA-256 of a key with command= */ \
    /* CLOSED: the summary of a recorded database session. Commas separate the names. */ \
    X(T, 50, STR, database_roles, DATABASE_NAMES_MAX_BYTES, MSG_SINCE(LEVEL_31)) \
    X(T, 51, STR, database_names, DATABASE_NAMES_MAX_BYTES, MSG_SINCE(LEVEL_31)) \
    X(T, 52, U64, statement_count, 0, MSG_SINCE(LEVEL_31))  \
    X(T, 53, U64, error_count, 0, MSG_SINCE(LEVEL_31))
MSG_DECLARE(session_report, SESSION_REPORT_FIELDS)

/* One entry of the audit event ssh_commands. */
enum ssh_command_type {
    SSH_COMMAND_SHELL = 1,
    SSH_COMMAND_EXEC = 2,
    SSH_COMMAND_SFTP = 3,
    SSH_COMMAND_EXIT = 4,     /* number: the exit code */
    SSH_COMMAND_SIGNAL = 5,   /* number: the signal that ended the command */
    SSH_COMMAND_UPLOAD = 6,   /* number: bytes */
    SSH_COMMAND_DOWNLOAD = 7, /* number: bytes */
    SSH_COMMAND_FILE = 8,     /* any other operation of sftp-server */
    /* From LEVEL_31 on, for the event kubernetes_requests. text: the method and the target. number: the HTTP status, or 0. */
    SSH_COMMAND_KUBERNETES_EXEC = 9,    /* also attach, and the kubelet's own API */
    SSH_COMMAND_KUBERNETES_SECRET = 10, /* any request for Secrets */
    SSH_COMMAND_KUBERNETES_CHANGE = 11,
    SSH_COMMAND_KUBERNETES_UPGRADE = 12, /* any other upgrade, such as port-forward */
    SSH_COMMAND_KUBERNETES_REVIEW = 13,  /* a POST that only asks about the user's own rights */
};
#define SSH_COMMAND_FIELDS(X, T)                                \
    X(T, 1, U64, type, 0, MSG_REQUIRED)                         \
    X(T, 2, I64, at_ms, 0, 0)                                   \
    X(T, 3, U64, channel, 0, 0)                                 \
    X(T, 4, STR, text, SSH_COMMAND_MAX_BYTES, 0)                \
    X(T, 5, FLAG, truncated, 0, 0)                              \
    X(T, 6, I64, number, 0, 0)                                  \
    X(T, 7, U64, result, 0, 0) /* enum ssh_result; read from level 31 on */ \
    X(T, 8, U64, limit, 0, 0)  /* enum ssh_quota: this entry only reports that the quota is used up */
MSG_DECLARE(ssh_command, SSH_COMMAND_FIELDS)

static inline bool ssh_command_is_kubernetes(uint64_t type)
{
    return type >= SSH_COMMAND_KUBERNETES_EXEC && type <= SSH_COMMAND_KUBERNETES_REVIEW;
}

/* An authority reports that it stores a recording. With sha256, the recording is finished. */
#define RECORDING_REPORT_FIELDS(X, T)                           \
    X(T, 1, ID, session_id, 0, MSG_REQUIRED)                    \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                       \
    X(T, 3, U64, gaps, 0, 0) /* wire/messages/recording_gap.h */         \
    X(T, 4, FIX, sha256, 32, 0)                                 \
    X(T, 5, I64, size_bytes, 0, 0)                              \
    /* The authority has a copy of a recording whose authority was removed: */ \
    X(T, 20, FLAG, copied, 0, MSG_SINCE(LEVEL_31))              \
    /* It asks to delete the recording with the id session_id, whose files last changed at changed_ms: */ \
    X(T, 21, FLAG, expired, 0, MSG_SINCE(LEVEL_31))             \
    X(T, 22, I64, changed_ms, 0, MSG_SINCE(LEVEL_31))           \
    /* It has erased its files of a deleted recording, which had that digest and size: */ \
    X(T, 23, FLAG, erased, 0, MSG_SINCE(LEVEL_RECORDING_DELETION))
MSG_DECLARE(recording_report, RECORDING_REPORT_FIELDS)

/* Somebody looks at its recording. */
#define SESSION_WATCH_FIELDS(X, T) X(T, 1, ID, session_id, 0, MSG_REQUIRED)
MSG_DECLARE(session_watch, SESSION_WATCH_FIELDS)

#define SESSION_DELETE_RECORDING_FIELDS(X, T) \
    X(T, 1, ID, session_id, 0, MSG_REQUIRED)  \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(session_delete_recording, SESSION_DELETE_RECORDING_FIELDS)

#endif
