/* PostgreSQL, which follows the log. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(mirror, KEYS(NUMBER, "max_lag_ms applied_index mirror_index lag_ms rows_per_second rows transactions resyncs")
       KEYS(NUMBER, "rebuilds verified_differences") KEYS(TEXT, "server_version last_error alarm_detail leader_node_id")
       KEYS(TIME, "last_error_at alarm_at verified_at") KEYS(TEXT, "mode", "disabled, async or required")
       KEYS(TEXT, "state",
            "disabled, standby, waiting, connecting, checking, following, resyncing, verifying, fenced or failed")
       KEYS(TEXT, "dsn", "The connection string, which contains no secrets")
       KEYS(FLAG, "available", "Whether the cluster accepts security-sensitive requests")
       KEYS(NUMBER, "reserve_used",
            "The number of requests that revoked access and were committed while PostgreSQL lagged too far")
       KEYS(NUMBER, "lag_entries", "The lag in log entries; -1 while the position of PostgreSQL is unknown")
       KEYS(TEXT, "alarm", "ahead, diverged, edited or unfit; empty if there is no alarm"))
ANSWER(comparison, KEYS(NUMBER, "index mirror_index differences") KEYS(FLAG, "preview") KEYS(DOCS, "tables")
       KEYS(DOCS, "rows", "Up to 50 rows that differ"))

CALL(mirror, status, STALE, READ, AUDITOR, "GET", "/v1/mirror", 200,
    "Show the state, lag, last error and speed of the mirror")

CALL(mirror, enable, LEADER, CHANGE, PLATFORM_ADMIN, "PUT", "/v1/mirror", 200,
    "Start replicating the cluster state to PostgreSQL",
    .fields = {
        NEED("dsn", NULL, "The connection string, which must not contain secrets"),
        OPTION("mode", "async|required", "The replication mode (default: async)"),
        TIME("max_lag", NULL, "The lag that the mode required tolerates, from 1s to 1h", .key = "max_lag_ms"),
        FLAG("allow_insecure", "Allow a remote server without sslmode=verify-full"),
        FLAG("force", "Skip the connection test on each authority")})

CHANGE(mirror, disable, MIRROR_SET, PLATFORM_ADMIN, "DELETE", "/v1/mirror", 200,
    "Stop replicating the cluster state to PostgreSQL")

CALL(mirror, verify, STALE, ACTION, PLATFORM_ADMIN, "POST", "/v1/mirror/verify", 200,
    "Compare every row of the mirror with the cluster state",
    .fields = {FLAG("preview", "Raise no alarm, and compare even a mirror that has an alarm")},
    .answer = "comparison", .neutral = true)

CHANGE(mirror, rebuild, MIRROR_REBUILD, PLATFORM_ADMIN, "POST", "/v1/mirror/rebuild", 200,
    "Rewrite the mirror from the cluster state and clear its alarm", .fields = {REASON})

EVENTS("mirror_alarm", "mirror_disabled", "mirror_enabled", "mirror_rebuild", "mirror_rewound")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_MIRROR_H)
#define RAP_WIRE_NOUN_MIRROR_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Where PostgreSQL is. mode: disabled, async, required. The connection string has no
 * secret in it: what is in the log stays there. */
#define MIRROR_SET_FIELDS(X, T)                                    \
    X(T, 1, STR, mode, 16, MSG_REQUIRED)                           \
    X(T, 2, STR, dsn, MIRROR_DSN_MAX, 0)                           \
    X(T, 3, U64, max_lag_ms, 0, 0)
MSG_DECLARE(mirror_set, MIRROR_SET_FIELDS)

/* PostgreSQL is written anew from the state, and an alarm is over. reason: kept in the audit. */
#define MIRROR_REBUILD_FIELDS(X, T) X(T, 1, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(mirror_rebuild, MIRROR_REBUILD_FIELDS)

/* The leader found that PostgreSQL is not to be believed (mirror_alarm, with its kind), or that it went
 * back to an earlier state and was caught up (mirror_rewound). */
#define MIRROR_EVENT_FIELDS(X, T)                                  \
    X(T, 1, STR, event, 32, MSG_REQUIRED)                          \
    X(T, 2, STR, kind, 32, 0)                                      \
    X(T, 3, STR, detail, MIRROR_DETAIL_MAX, 0)
MSG_DECLARE(mirror_event, MIRROR_EVENT_FIELDS)

#endif
