/* The status changes of an access request, with their audit events. */
#include "authority/nouns/access/requests/access_request_impl.h"

#include "authority/nouns/access/rule_set.h"

/* The user's login, or the actor id of a caller on the local socket. */
static struct blob caller_name(const struct fsm_ctx *x)
{
    return x->person.id[0] != '\0' ? blob_str(x->person.login) : x->actor_id;
}

#define AUDITED_REQUEST(teams)                                                 \
    "SELECT q.*, q.resource_name AS resource, " SQL_REVIEWER_NAMES(teams) " AS" \
    " reviewers FROM access_requests q WHERE q.id = ?"

int access_request_audit(struct fsm_ctx *x, const char *event, const char *id, struct blob comment)
{
    static const char *const texts[] = {"login",    "resource",    "account",  "reason",
                                        "grant_id", "approved_by", "ended_by", "reviewers"};
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    struct db_stmt *st = fsm_select(x->db, WITH_REVIEWER_TEAMS(x->v->level, AUDITED_REQUEST), id);
    fsm_json_begin(&j);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(texts); i++) {
        if (!db_col_is_null(st, texts[i])) {
            fsm_json_text(&j, texts[i], db_col_text(st, texts[i]));
        }
    }
    if (rc == 1) {
        fsm_json_int(&j, "duration_ms", db_col_int(st, "duration_ms"));
        fsm_json_int(&j, "expires_at", db_col_int(st, "expires_at"));
        text_copy(organization, sizeof organization, blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
    if (comment.len > 0) {
        fsm_json_str(&j, "comment", comment);
    }
    const struct fsm_audit a = {.event = event,
                                .subject_type = "access_request",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int access_request_mark_approved(struct fsm_ctx *x, const char *id, int64_t until_ms,
                                 struct blob reason)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE access_requests SET status = 'approved', approved_by = ?2, approved_at = ?3,"
        " expires_at = ?4, duration_ms = ?4 - ?3 WHERE id = ?1 AND status = 'pending'",
        id);
    db_bind_opt(st, caller_name(x));
    db_bind_int(st, x->now_ms);
    db_bind_int(st, until_ms);
    const int rc = db_run(st);
    return rc != 0 || db_changes(x->db) == 0
               ? rc
               : access_request_audit(x, "access_request_approved", id, reason);
}

/* --- the end of a request --- */

/* Returns 1 if the request was open. `by` is empty if no user ended the request. */
static int mark_ended(struct fsm_ctx *x, const char *id, const char *status, struct blob by,
                      struct blob reason)
{
    char event[48];
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE access_requests SET status = ?2, ended_by = ?3, end_reason = ?4, ended_at = ?5,"
        " expires_at = min(expires_at, ?5) WHERE id = ?1 AND " SQL_REQUEST_IS_OPEN,
        id);
    db_bind_text(st, status);
    db_bind_opt(st, by);
    db_bind_opt(st, reason);
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    (void)snprintf(event, sizeof event, "access_request_%s", status);
    rc = access_request_audit(x, event, id, reason);
    return rc != 0 ? rc : 1;
}

/* The request has ended already, so the hooks that these calls reach do nothing. */
static int end_access(struct fsm_ctx *x, const char *id, const char *cause)
{
    const int rc =
        access_rule_set(x->v->level)
            ->end_approvals(
                x,
                fsm_select(
                    x->db,
                    "SELECT l.id FROM access_requests q JOIN service_channel_leases l ON l.id ="
                    " q.lease_id WHERE q.id = ?",
                    id),
                cause);
    return rc != 0 ? rc
                   : fsm_grants_end(x,
                                    fsm_select(x->db,
                                               "SELECT g.id FROM access_requests q JOIN"
                                               " access_grants g ON g.id = q.temporary_grant_id"
                                               " WHERE q.id = ?",
                                               id),
                                    cause);
}

int access_request_close(struct fsm_ctx *x, const char *id, const char *status, struct blob reason)
{
    char cause[48];
    const int rc = mark_ended(x, id, status, caller_name(x), reason);
    (void)snprintf(cause, sizeof cause, "access_request_%s", status);
    return rc <= 0 ? rc : end_access(x, id, cause);
}

static int end_by_cause(struct fsm_ctx *x, const char *id, const char *cause)
{
    char status[16];
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT CASE WHEN expires_at <= ?2 THEN 'expired' WHEN status = 'pending' THEN 'cancelled'"
        " ELSE 'revoked' END FROM access_requests WHERE id = ?1 AND " SQL_REQUEST_IS_OPEN,
        id);
    db_bind_int(st, x->now_ms);
    int rc = fsm_one_text(st, status, sizeof status);
    if (rc == 1) {
        rc = mark_ended(x, id, status, blob_str(""),
                        blob_str(strcmp(status, "expired") == 0 ? "" : cause));
    }
    return rc <= 0 ? rc : end_access(x, id, cause);
}

int access_requests_end_each(struct fsm_ctx *x, const struct node_ids *ids, const char *cause)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ids->count; i++) {
        rc = end_by_cause(x, ids->id[i], cause);
    }
    return rc;
}

int access_requests_end(struct fsm_ctx *x, struct db_stmt *ids, const char *cause)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    if (rc == 0) {
        rc = access_requests_end_each(x, &all, cause);
    }
    node_ids_fini(&all);
    return rc;
}

int access_requests_end_for_resources(struct fsm_ctx *x, struct db_stmt *ids, const char *cause)
{
    struct node_ids resources = {0};
    int rc = node_ids_read(ids, "id", &resources);
    for (size_t i = 0; rc == 0 && x->v->level >= LEVEL_31 && i < resources.count; i++) {
        rc = access_requests_end(x,
                                 fsm_select(x->db,
                                            "SELECT id FROM access_requests WHERE resource_id = ?"
                                            " AND ended_at IS NULL ORDER BY id",
                                            resources.id[i]),
                                 cause);
    }
    node_ids_fini(&resources);
    return rc;
}

int access_requests_expire(struct fsm_ctx *x, int64_t before_ms, int64_t settled_ms)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT id FROM access_requests WHERE " SQL_REQUEST_IS_OPEN
                                    " AND expires_at <= ? ORDER BY id LIMIT ?");
    db_bind_int(st, before_ms);
    db_bind_int(st, FSM_EXPIRE_STEP);
    const int rc = access_requests_end(x, st, "expired");
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "SELECT id FROM access_requests WHERE ended_at <= ? ORDER BY ended_at,"
                           " id LIMIT ?");
    db_bind_int(st, settled_ms - ACCESS_REQUEST_KEPT_MS);
    db_bind_int(st, FSM_EXPIRE_STEP);
    return fsm_each(x, st, "DELETE FROM access_requests WHERE id = ?");
}

bool access_requests_overdue(struct db *db, int64_t now_ms, int64_t settled_ms)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT EXISTS (SELECT 1 FROM access_requests WHERE " SQL_REQUEST_IS_OPEN
            " AND expires_at <= ?) OR EXISTS (SELECT 1 FROM access_requests WHERE ended_at <= ?)");
    db_bind_int(st, now_ms);
    db_bind_int(st, settled_ms - ACCESS_REQUEST_KEPT_MS);
    return fsm_number(st) != 0;
}

/* --- requests that belong to a lease --- */

/* Returns 1 and the status if the lease has an open request. */
static int find_lease_request(struct fsm_ctx *x, const char *lease_id, char ret_status[16])
{
    return x->v->level < LEVEL_ACCESS_REQUESTS
               ? 0
               : fsm_one_text(fsm_select(x->db,
                                         "SELECT status FROM access_requests WHERE id = ? AND"
                                         " lease_id = id AND " SQL_REQUEST_IS_OPEN,
                                         lease_id),
                              ret_status, 16);
}

int access_request_lease_approved(struct fsm_ctx *x, const char *lease_id, int64_t until_ms,
                                  struct blob reason)
{
    char status[16];
    const int rc = find_lease_request(x, lease_id, status);
    return rc <= 0 ? rc : access_request_mark_approved(x, lease_id, until_ms, reason);
}

int access_request_lease_revoked(struct fsm_ctx *x, const char *lease_id, struct blob reason)
{
    char status[16];
    int rc = find_lease_request(x, lease_id, status);
    if (rc == 1) {
        rc = mark_ended(x, lease_id, strcmp(status, "pending") == 0 ? "denied" : "revoked",
                        caller_name(x), reason);
    }
    return rc < 0 ? rc : 0;
}

int access_request_lease_ended(struct fsm_ctx *x, const char *lease_id, const char *cause)
{
    char status[16];
    const int rc = find_lease_request(x, lease_id, status);
    return rc <= 0 ? rc : end_by_cause(x, lease_id, cause);
}

int access_request_lease_moved(struct fsm_ctx *x, const char *lease_id)
{
    char status[16];
    int rc = find_lease_request(x, lease_id, status);
    if (rc == 1) {
        rc = mark_ended(x, lease_id, "cancelled", blob_str(""), blob_str("replaced"));
    }
    return rc < 0 ? rc : 0;
}

int access_request_audit_lease(struct fsm_ctx *x, const char *lease_id, struct fsm_json *j)
{
    if (x->v->level < LEVEL_ACCESS_REQUESTS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT q.id, q.approved_by FROM service_channel_leases l JOIN access_requests q ON q.id IN"
        " (l.id, l.grant_id) WHERE l.id = ? AND q.approved_by IS NOT NULL AND l.grant_id ="
        " coalesce(q.temporary_grant_id, q.grant_id)",
        lease_id);
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(j, "approved_by", db_col_text(st, "approved_by"));
        fsm_json_text(j, "access_request_id", db_col_text(st, "id"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}
