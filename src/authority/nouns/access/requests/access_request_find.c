/* Who sees which access request, and what a user can request. Replicas use the relation to authorize decisions, so a change of it
 * after a release needs a new level. */
#include "authority/nouns/access/requests/access_request_impl.h"

#include "wire/right.h"

static const char *const relation_names[] = {[RELATION_REQUESTER] = "requester",
                                             [RELATION_REVIEWER] = "reviewer",
                                             [RELATION_ADMINISTRATOR] = "administrator",
                                             [RELATION_ORGANIZATION_ADMIN] = "organization_admin",
                                             [RELATION_AUDITOR] = "auditor"};

/* The statements below have the viewer in ?1 (user), ?2 (the device's organization) and ?3 (cluster_relation).
 *
 * An organization's administrator can log in as a member with a device that is limited to the organization. Such a device therefore
 * does not count as a reviewer's. */
/* clang-format off */
#define HAS_ROLE(user, condition) \
    "EXISTS (SELECT 1 FROM admin_role_bindings b WHERE b.user_id = " user " AND b.organization_id = q.organization_id" condition ")"
#define VISIBLE_REQUESTS(teams)                                                                                           \
    "(SELECT q.*, CASE WHEN ?2 NOT IN ('', q.organization_id) THEN NULL"                        \
    " WHEN q.user_id = ?1 THEN 'requester'"                                                                          \
    " WHEN ?2 = '' AND EXISTS (SELECT 1 FROM " teams " CROSS JOIN team_members m ON m.team_id = t.id AND"          \
    " m.user_id = ?1) THEN 'reviewer'"                                                                               \
    " WHEN ?3 IS NOT 'administrator' AND q.organization_id <> '' AND " HAS_ROLE("q.user_id", "")                     \
    " AND " HAS_ROLE("?1", " AND b.role = 'organization_admin'") " THEN 'organization_admin'"                        \
    " ELSE ?3 END AS relation FROM access_requests q) q WHERE relation IS NOT NULL"

/* An organization's administrator sees no team, and no user from outside the organization. */
#define SEES_PLATFORM "(relation <> 'organization_admin' OR ?3 IS NOT NULL)"
#define VISIBLE_LOGIN(column) \
    "CASE WHEN " SEES_PLATFORM " OR " HAS_ROLE("(SELECT id FROM admin_users WHERE login = q." column ")", "") \
    " THEN " column " END AS " column
#define REQUEST_DOCUMENTS(teams, more)                                                                               \
    "SELECT id, login, resource_name, account, " SQL_DURATION_TEXT("duration_ms") " AS duration, duration_ms,"       \
    " reason, status, CASE WHEN " SEES_PLATFORM " THEN " SQL_REVIEWER_NAMES(teams) " END AS reviewers,"              \
    " created_at, expires_at, "                                                                                      \
    VISIBLE_LOGIN("approved_by") ", approved_at, " VISIBLE_LOGIN("ended_by") ", ended_at, end_reason,"               \
    " nullif(organization_id, '') AS organization_id, resource_id, grant_id, lease_id, relation" more " FROM " VISIBLE_REQUESTS(teams)
/* Only queries have this column, because replicas store the results of commands. */
#define PROTOCOL_COLUMN ", (SELECT protocol FROM organization_resources r WHERE r.id = q.resource_id) AS protocol"
#define RELATION_BY_ID(teams) "SELECT id, relation FROM " VISIBLE_REQUESTS(teams) " AND id = lower(?4)"
#define RELATION_BY_SUFFIX(teams) \
    "SELECT id, relation FROM " VISIBLE_REQUESTS(teams) " AND length(?4) >= 4 AND substr(id, -length(?4)) = lower(?4)"
#define COMMAND_RESULT(teams) REQUEST_DOCUMENTS(teams, "") " AND id = ?4"
#define ONE_REQUEST(teams) REQUEST_DOCUMENTS(teams, PROTOCOL_COLUMN) " AND id = ?4"
#define PAGE_OF_REQUESTS(teams)                                                                                      \
    REQUEST_DOCUMENTS(teams, PROTOCOL_COLUMN)                                                                        \
    " AND coalesce(id < ?4, 1) AND coalesce(status = ?5, 1) AND coalesce(lower(?6) IN"      \
    " (resource_id, resource_name, organization_id || '/' || resource_name), 1) AND coalesce(?7 = CASE WHEN relation" \
    " IN ('requester', 'auditor') THEN relation ELSE 'approver' END, 1) ORDER BY id DESC LIMIT ?8"
#define PENDING_REQUESTS(teams)                                                                                      \
    "SELECT * FROM (SELECT q.id, q.login, q.resource_name AS name, q.account, " SQL_DURATION_TEXT("q.duration_ms")   \
    " AS duration, q.reason, (SELECT min(t.notify) FROM " teams ") AS notify FROM access_requests q WHERE q.status =" \
    " 'pending' AND q.expires_at > ?) ORDER BY row_number() OVER (PARTITION BY notify ORDER BY id), id"
#define DESTINATIONS(teams) "SELECT DISTINCT t.notify FROM access_requests q CROSS JOIN " teams " WHERE q.id = ? ORDER BY 1"
/* clang-format on */

/* The relation that the viewer's cluster-wide roles give; NULL without such a role. */
static int cluster_relation(struct db *db, const struct access_viewer *viewer, const char **ret)
{
    enum method_right role;
    bool administers = viewer->user_id[0] == '\0';
    bool reads = false;
    int rc;
    struct db_stmt *st = fsm_select(db,
                                    "SELECT role FROM admin_role_bindings WHERE user_id = ? AND "
                                    "organization_id = '' AND ? = ''",
                                    viewer->user_id);
    db_bind_text(st, viewer->device_organization);
    while ((rc = db_step(st)) == 1) {
        if (right_parse(blob_str(db_col_text(st, "role")), &role)) {
            administers = administers || right_covers(role, RIGHT_ORGANIZATION_ADMIN);
            reads = reads || right_covers(role, RIGHT_AUDITOR);
        }
    }
    db_done(st);
    *ret = administers ? relation_names[RELATION_ADMINISTRATOR]
           : reads     ? relation_names[RELATION_AUDITOR]
                       : NULL;
    return rc;
}

static int select_visible(struct db *db, const struct access_viewer *viewer, const char *sql,
                          struct db_stmt **ret)
{
    const char *relation;
    const int rc = cluster_relation(db, viewer, &relation);
    if (rc == 0) {
        *ret = fsm_select(db, sql, viewer->user_id);
        db_bind_text(*ret, viewer->device_organization);
        db_bind_text(*ret, relation);
    }
    return rc;
}

int access_request_find(struct db *db, const struct access_viewer *viewer, const char *text,
                        char ret_id[UUID_TEXT_MAX], enum access_relation *ret_relation,
                        struct errmsg *em)
{
    struct db_stmt *st;
    char id[UUID_TEXT_MAX] = "";
    size_t relation = 0;
    int rc = select_visible(db, viewer,
                            strlen(text) == UUID_TEXT_MAX - 1
                                ? WITH_REVIEWER_TEAMS(viewer->level, RELATION_BY_ID)
                                : WITH_REVIEWER_TEAMS(viewer->level, RELATION_BY_SUFFIX),
                            &st);
    if (rc != 0) {
        return rc;
    }
    db_bind_text(st, text);
    rc = db_step(st);
    if (rc == 1) {
        text_copy(id, sizeof id, blob_str(db_col_text(st, "id")));
        while (strcmp(relation_names[relation], db_col_text(st, "relation")) != 0) {
            CHECK(++relation < ARRAY_SIZE(relation_names));
        }
        rc = db_step(st);
    }
    db_done(st);
    if (rc != 0) {
        return rc < 0 ? rc
                      : errmsg_set(em, -ERR_AMBIGUOUS,
                                   "more than one access request matches \"%.64s\"; specify a "
                                   "longer ID suffix",
                                   text);
    }
    if (id[0] == '\0') {
        rc = errmsg_set(em, -ERR_NOT_FOUND,
                        "access request \"%.64s\" does not exist, or you are neither its requester "
                        "nor its reviewer; run `rap access list`",
                        text);
        errmsg_set_reason(em, "access_request_not_found");
        return rc;
    }
    memcpy(ret_id, id, sizeof id);
    *ret_relation = (enum access_relation)relation;
    return 0;
}

static int put_request(struct db *db, const struct access_viewer *viewer, const char *sql,
                       const char *id, struct mp_writer *w)
{
    struct db_stmt *st;
    int rc = select_visible(db, viewer, sql, &st);
    if (rc != 0) {
        return rc;
    }
    db_bind_text(st, id);
    rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : rc < 0 ? rc : -ERR_NOT_FOUND;
}

int access_request_put_result(struct fsm_ctx *x, const char *id)
{
    return put_request(x->db, &(struct access_viewer){x->person.id, x->person.reach, x->v->level},
                       WITH_REVIEWER_TEAMS(x->v->level, COMMAND_RESULT), id, &x->doc);
}

static int check_filter(const char *name, const char *value, const char *choices, struct errmsg *em)
{
    return value == NULL || (strchr(value, ',') == NULL && accounts_include(choices, value))
               ? 0
               : errmsg_set(em, -ERR_INVALID, "%s must be one of %s", name, choices);
}

int access_requests_query(struct db *db, const struct access_viewer *viewer,
                          const struct query_args *args, const struct access_filter *filter,
                          struct mp_writer *w, struct errmsg *em)
{
    struct query_page page = {.cursor_column = "id"};
    struct db_stmt *st;
    int rc;
    if (args->id != NULL) {
        char id[UUID_TEXT_MAX];
        enum access_relation relation;
        if ((rc = access_request_find(db, viewer, args->id, id, &relation, em)) != 0) {
            return rc;
        }
        return put_request(db, viewer, ONE_REQUEST(REVIEWER_TEAMS_31), id, w);
    }
    rc = check_filter("status", args->status, "pending,approved,denied,cancelled,expired,revoked",
                      em);
    if (rc == 0) {
        rc = check_filter("relation", filter->relation, "requester,approver", em);
    }
    if (rc == 0) {
        rc = query_page_limit(args, &page.limit, em);
    }
    if (rc == 0) {
        rc = select_visible(db, viewer, PAGE_OF_REQUESTS(REVIEWER_TEAMS_31), &st);
    }
    if (rc != 0) {
        return rc;
    }
    db_bind_text(st, args->cursor);
    db_bind_text(st, args->status);
    db_bind_text(st, filter->resource);
    db_bind_text(st, filter->relation);
    db_bind_int(st, (int64_t)page.limit + 1);
    return query_put_page(&page, st, w, em);
}

struct db_stmt *access_requests_pending(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(db, PENDING_REQUESTS(REVIEWER_TEAMS_31));
    db_bind_int(st, now_ms);
    return st;
}

bool access_request_is_pending(struct db *db, const char *id, int64_t now_ms)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT 1 FROM access_requests WHERE id = ? AND status = 'pending' AND expires_at > ?",
        id);
    db_bind_int(st, now_ms);
    return fsm_exists(st) == 1;
}

struct db_stmt *access_request_destinations(struct db *db, const char *id)
{
    return fsm_select(db, DESTINATIONS(REVIEWER_TEAMS_31), id);
}
