/* Access requests, from LEVEL_30 on (decision 0151).
 *
 *   pending ──> approved ──> expired, revoked, cancelled
 *      └──────> denied, expired, cancelled
 *
 * A user creates a request with a reason, and its approval creates a temporary grant. Under a grant without reviewers, a connection
 * attempt also creates a request, together with a pending lease. Its approval activates that lease. The temporary grant or the lease
 * has the id of the request. */
#ifndef RAP_AUTHORITY_NOUN_ACCESS_REQUEST_H
#define RAP_AUTHORITY_NOUN_ACCESS_REQUEST_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL: a duration in the largest unit that divides it, such as "90m". */
#define SQL_DURATION_TEXT(ms)                                                                  \
    "CASE 0 WHEN (" ms ") % 86400000 THEN ((" ms ") / 86400000) || 'd' WHEN (" ms ") % 3600000" \
    " THEN ((" ms ") / 3600000) || 'h' WHEN (" ms ") % 60000 THEN ((" ms ") / 60000) || 'm'"    \
    " ELSE (((" ms ") + 999) / 1000) || 's' END"
/* SQL for a FROM: the teams t that review request q. Below level 31, and for the request of a lease, they are its grant's. */
#define REVIEWER_TEAMS_30 \
    "access_grants rg JOIN teams t ON rg.id = q.grant_id AND t.id = rg.reviewers_team_id"
#define REVIEWER_TEAMS_31                                                                       \
    "json_each(coalesce(q.reviewer_teams, (SELECT json_array(reviewers_team_id) FROM"            \
    " access_grants WHERE id = q.grant_id))) rt CROSS JOIN teams t ON t.id = rt.value"
/* The statement that the macro `sql` makes of the one of these two that fits the level. */
#define WITH_REVIEWER_TEAMS(level, sql) \
    ((level) >= LEVEL_31 ? sql(REVIEWER_TEAMS_31) : sql(REVIEWER_TEAMS_30))
/* SQL: their names, such as "dba,sre", or NULL. */
#define SQL_REVIEWER_NAMES(teams) \
    "(SELECT group_concat(name) FROM (SELECT t.name FROM " teams " ORDER BY t.name))"
/* SQL: the condition for a request that has not ended. */
#define SQL_REQUEST_IS_OPEN "status IN ('pending', 'approved')"

/* --- For leases. These functions do nothing below LEVEL_30. --- */

/* Refuses a connection attempt that must not create a request. user_id is "" for a node. */
int access_request_admit_lease(struct fsm_ctx *x, const char *user_id, const char *login,
                               const char *resource_id, const char *grant_id);
/* Creates the request of a new pending lease. */
int access_request_lease_pending(struct fsm_ctx *x, const char *lease_id);
int access_request_lease_approved(struct fsm_ctx *x, const char *lease_id, int64_t until_ms,
                                  struct blob reason);
/* Call before an administrator's revocation ends the lease. A pending request is denied. */
int access_request_lease_revoked(struct fsm_ctx *x, const char *lease_id, struct blob reason);
/* Call after the lease's row is deleted. */
int access_request_lease_ended(struct fsm_ctx *x, const char *lease_id, const char *cause);
/* The lease continues under a grant that needs no approval. */
int access_request_lease_moved(struct fsm_ctx *x, const char *lease_id);
/* Adds approved_by and access_request_id to the details of an audit event, if the lease depends on an approval. */
int access_request_audit_lease(struct fsm_ctx *x, const char *lease_id, struct fsm_json *j);

/* --- For the rest of the state --- */

/* Ends the open requests in the statement's column id, with their access. Takes over the statement. */
int access_requests_end(struct fsm_ctx *x, struct db_stmt *ids, const char *cause);
/* From LEVEL_31 on, ends the open requests for the resources in the statement's column id, which no longer mean what was requested.
 * Takes over the statement. */
int access_requests_end_for_resources(struct fsm_ctx *x, struct db_stmt *ids, const char *cause);
/* Ends unanswered requests, and deletes those that are old by settled time. */
int access_requests_expire(struct fsm_ctx *x, int64_t before_ms, int64_t settled_ms);
bool access_requests_overdue(struct db *db, int64_t now_ms, int64_t settled_ms);

/* --- Reading --- */

struct access_viewer {
    const char *user_id;             /* "": root on the local socket */
    const char *device_organization; /* the device is limited to this organization; "": it is not */
    unsigned level;                  /* of the state */
};
struct access_filter {
    const char *resource; /* NAME, ORGANIZATION/NAME or an id; NULL: all */
    const char *relation; /* "requester" or "approver"; NULL: all */
};
/* One request (args->id), or a page of them. Only requests that the viewer may see are found. */
int access_requests_query(struct db *db, const struct access_viewer *viewer,
                          const struct query_args *args, const struct access_filter *filter,
                          struct mp_writer *w, struct errmsg *em);
/* A page of the resources and grants under which the viewer can create a request. */
int access_eligible_query(struct db *db, const struct access_viewer *viewer,
                          const struct query_args *args, const struct access_filter *filter,
                          struct mp_writer *w, struct errmsg *em);
/* The pending requests, at any level from LEVEL_ACCESS on: id, login, name (of the resource), account, duration, reason, and notify
 * (the first of the reviewers' destinations). Columns without a value are NULL. The destinations take turns, each with its oldest
 * request first. */
struct db_stmt *access_requests_pending(struct db *db, int64_t now_ms);
/* From LEVEL_30 on. */
bool access_request_is_pending(struct db *db, const char *id, int64_t now_ms);
/* The column notify: the distinct destinations of the request's reviewers, with NULL for a team that has none. */
struct db_stmt *access_request_destinations(struct db *db, const char *id);

#endif
