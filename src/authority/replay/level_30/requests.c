/* Access requests at level 30: a request has one grant, and each change of a grant, user, team or resource reviews all requests. */
#include "authority/replay/level_30/level_30_impl.h"
#include "authority/replay/level_30/level_30.h"
#include "authority/nouns/access/requests/access_request_impl.h"
#include "authority/state/fsm_person.h"
#include "base/text.h"
#include "wire/grant_hours.h"

/* SQL: the longest access that an approval under grant g gives. */
#define SQL_APPROVAL_MAX_MS "coalesce(nullif(g.max_session_ms, 0), 28800000)"
_Static_assert(LEASE_LIFE_MS == 28800000, "SQL_APPROVAL_MAX_MS must match");
/* SQL: the Unix accounts that grant g opens on resource r, or NULL. A self-service resource opens none. */
#define SQL_GRANT_ACCOUNTS(user) \
    "CASE WHEN r.protocol = 'ssh' AND r.self_service IS NOT 1 THEN nullif(coalesce(g.ssh_logins, " OWN_SSH_LOGIN(user) "), 'none') END"
/* SQL: the same for the lease with this id, which may be NULL. A lease of a WireGuard device opens no account. */
#define SQL_LEASE_ACCOUNTS(lease_id, user)                                                              \
    "CASE WHEN NOT EXISTS (SELECT 1 FROM service_channel_leases wl JOIN admin_devices wd ON wd.id ="    \
    " wl.device_id WHERE wl.id = " lease_id " AND wd.gateway_node_id IS NOT NULL) THEN " SQL_GRANT_ACCOUNTS(user) " END"
/* SQL: whether resource r is the one that the text names. */
#define SQL_RESOURCE_IS_NAMED(text) \
    "lower(" text ") IN (r.id, r.name, r.organization_id || '/' || r.name)"

/* --- creation and approval --- */

/* Returns 1 and fills in s->terms if the grant in the current row allows the request. */
static int try_grant(struct fsm_ctx *x, const struct access_request_create *b, struct db_stmt *row,
                     struct grant_search *s)
{
    const char *accounts = db_col_text(row, "accounts");
    const int64_t max_ms = db_col_int(row, "max_ms");
    struct request_terms *t = &s->terms;
    struct grant_found found;
    const char *why;
    text_copy(t->account, sizeof t->account, b->account.len > 0 ? b->account : blob_str(accounts));
    if (!accounts_include(accounts, t->account)) {
        return note_mismatch(s, MISMATCH_ACCOUNT);
    }
    text_copy(t->grant_id, sizeof t->grant_id, blob_str(db_col_text(row, "id")));
    const int rc = fsm_grant_find_by_id(x, t->grant_id, x->person.id, NULL, t->resource_id, &found,
                                        &why);
    if (rc <= 0) {
        return rc < 0 ? rc : note_mismatch(s, MISMATCH_SCHEDULE);
    }
    if (b->duration_ms > max_ms) {
        if (max_ms > s->longest_ms) {
            s->longest_ms = max_ms;
            text_copy(s->longest, sizeof s->longest, blob_str(db_col_text(row, "max_text")));
        }
        return note_mismatch(s, MISMATCH_DURATION);
    }
    t->duration_ms = b->duration_ms != 0                  ? b->duration_ms
                     : max_ms < ACCESS_REQUEST_DEFAULT_MS ? max_ms
                                                          : ACCESS_REQUEST_DEFAULT_MS;
    return 1;
}

/* ?1 the user, ?2 the resource as typed, ?3 the device's organization, ?4 the time. */
#define REQUESTABLE_GRANTS                                                                      \
    FSM_GRANTS_OF_USER("?1") " WHERE g.approval AND " SQL_RESOURCE_IS_NAMED("?2") " AND ?3 IN"   \
    " ('', r.organization_id) AND coalesce(g.expires_at > ?4, 1)"

static struct db_stmt *select_requestable(struct fsm_ctx *x, const char *sql, const char *name)
{
    struct db_stmt *st = fsm_select(x->db, sql, x->person.id);
    db_bind_text(st, name);
    db_bind_text(st, x->person.reach);
    db_bind_int(st, x->now_ms);
    return st;
}

/* Grants with reviewers come first, because a request under another grant reaches only administrators. */
int level_30_request_terms(struct fsm_ctx *x, const struct access_request_create *b,
                           struct request_terms *ret)
{
    struct grant_search s = {.mismatch = MISMATCH_RESOURCE};
    char name[RESOURCE_TEXT_MAX + 1];
    int64_t resources = 0;
    text_copy(name, sizeof name, b->resource);
    int rc = fsm_one_int(
        select_requestable(x, "SELECT count(DISTINCT r.id) FROM " REQUESTABLE_GRANTS, name),
        &resources);
    if (rc < 0) {
        return rc;
    }
    if (resources > 1) {
        return access_request_refuse_ambiguous(x, name);
    }
    /* clang-format off */
    struct db_stmt *st = select_requestable(
        x, "SELECT g.id, r.id AS resource_id, " SQL_GRANT_ACCOUNTS("?1") " AS accounts, " SQL_APPROVAL_MAX_MS
           " AS max_ms, " SQL_DURATION_TEXT(SQL_APPROVAL_MAX_MS) " AS max_text FROM " REQUESTABLE_GRANTS
           " ORDER BY g.reviewers_team_id IS NULL, g.id", name);
    /* clang-format on */
    while ((rc = db_step(st)) == 1) {
        text_copy(s.terms.resource_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "resource_id")));
        rc = try_grant(x, b, st, &s);
        if (rc != 0) {
            break;
        }
    }
    db_done(st);
    if (rc == 1) {
        *ret = s.terms;
        return 0;
    }
    return rc < 0 ? rc : access_request_refuse_mismatch(x, b, &s, name);
}

int level_30_insert_lease_request(struct fsm_ctx *x, const char *lease_id)
{
    /* clang-format off */
    return db_run(fsm_select(
        x->db,
        "INSERT INTO access_requests (id, cluster_id, organization_id, user_id, login, resource_id, resource_name,"
        " account, duration_ms, grant_id, lease_id, status, created_at, expires_at) SELECT l.id, l.cluster_id,"
        " l.organization_id, l.user_id, coalesce(u.login, 'node:' || n.name), r.id, r.name, "
        SQL_LEASE_ACCOUNTS("l.id", "l.user_id") ", " SQL_APPROVAL_MAX_MS ", g.id, l.id, 'pending', l.issued_at, l.expires_at"
        " FROM service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id JOIN access_grants g"
        " ON g.id = l.grant_id JOIN nodes n ON n.id = l.entry_node_id LEFT JOIN admin_users u ON u.id = l.user_id"
        " WHERE l.id = ?",
        lease_id));
    /* clang-format on */
}

int level_30_choose_parent(struct fsm_ctx *x, const struct request_row *r, int64_t *ret_ends_ms)
{
    struct grant_found parent;
    const char *why;
    const int rc = fsm_grant_find_by_id(x, r->grant_id, r->user_id, NULL, r->resource_id, &parent,
                                        &why);
    if (rc == 1) {
        *ret_ends_ms = parent.until_ms;
    }
    return rc;
}

/* --- requests that their grants no longer cover --- */

/* One row for each open request q, with its grant g and its temporary grant t. An approved lease follows its grant by itself. */
/* clang-format off */
#define OPEN_REQUESTS                                                                                                \
    "SELECT q.id, q.lease_id, q.account, " SQL_LEASE_ACCOUNTS("q.lease_id", "q.user_id") " AS accounts, g.hours,"    \
    " q.duration_ms = " SQL_APPROVAL_MAX_MS " AS same_duration, t.expires_at, u.status = 'disabled' AS disabled,"    \
    " g.subject_kind = 'team' AND NOT EXISTS (SELECT 1 FROM team_members m WHERE m.team_id = g.subject_id AND"       \
    " m.user_id = q.user_id) AS left_team, g.approval AND " FSM_GRANT_COVERS " AND (t.id IS NULL OR ("               \
    " coalesce(t.expires_at <= g.expires_at, 1) AND q.duration_ms <= " SQL_APPROVAL_MAX_MS                           \
    " AND (g.record IS NULL OR t.record IN (g.record, 'must'))"                                                      \
    " AND (g.clipboard IS NULL OR t.clipboard IN (g.clipboard, 'none'))"                                             \
    " AND (g.wireguard IS NULL OR t.wireguard IS NOT NULL)"                                                          \
    " AND (g.access_rules IS NULL OR t.access_rules = g.access_rules))) AS covered"                                  \
    " FROM access_requests q LEFT JOIN access_grants g ON g.id = q.grant_id LEFT JOIN organization_resources r ON"   \
    " r.id = q.resource_id LEFT JOIN admin_users u ON u.id = q.user_id LEFT JOIN access_grants t ON t.id ="          \
    " q.temporary_grant_id WHERE q." SQL_REQUEST_IS_OPEN " AND q.expires_at > ? AND (q.lease_id IS NULL OR"          \
    " q.status = 'pending') ORDER BY q.id"
/* clang-format on */

static bool is_covered(const struct fsm_ctx *x, struct db_stmt *row)
{
    const char *account = db_col_text(row, "account"), *accounts = db_col_text(row, "accounts");
    const char *hours = db_col_text(row, "hours");
    int64_t schedule_ends_ms = 0;
    if (db_col_int(row, "covered") == 0) {
        return false;
    }
    /* A lease takes the terms of its grant, which must be the terms that the approver sees. */
    if (!db_col_is_null(row, "lease_id")) {
        return strcmp(account, accounts) == 0 && db_col_int(row, "same_duration") != 0;
    }
    return accounts_include(accounts, account) &&
           (hours[0] == '\0' || db_col_is_null(row, "expires_at") ||
            (grant_hours_joined(blob_str(hours), blob_str(""), x->now_ms, &schedule_ends_ms) == 1 &&
             schedule_ends_ms >= db_col_int(row, "expires_at")));
}

static bool may_affect_coverage(struct blob changes)
{
    static const char *const tables[] = {"access_grants", "admin_users", "organization_resources",
                                         "team_members"};
    struct fsm_change c;
    while (fsm_change_next(&changes, &c)) {
        for (size_t i = 0; c.op != 'I' && i < ARRAY_SIZE(tables); i++) {
            if (blob_equal(c.table, blob_str(tables[i]))) {
                return true;
            }
        }
    }
    return false;
}

static int end_uncovered_requests(struct fsm_ctx *x)
{
    struct node_ids disabled = {0}, left_team = {0}, uncovered = {0};
    int rc;
    struct db_stmt *st = db_prepare(x->db, OPEN_REQUESTS);
    db_bind_int(st, x->now_ms);
    while ((rc = db_step(st)) == 1) {
        struct node_ids *list = db_col_int(st, "disabled") != 0    ? &disabled
                                : db_col_int(st, "left_team") != 0 ? &left_team
                                : !is_covered(x, st)               ? &uncovered
                                                                   : NULL;
        if (list != NULL) {
            node_ids_add(list, db_col_text(st, "id"));
        }
    }
    db_done(st);
    if (rc == 0) {
        rc = access_requests_end_each(x, &disabled, "user_disabled");
    }
    if (rc == 0) {
        rc = access_requests_end_each(x, &left_team, "left_team");
    }
    if (rc == 0) {
        rc = access_requests_end_each(x, &uncovered, "grant_changed");
    }
    node_ids_fini(&disabled);
    node_ids_fini(&left_team);
    node_ids_fini(&uncovered);
    return rc;
}

int level_30_review_requests(struct fsm_ctx *x, struct told_mark since)
{
    const size_t changes_from = since.changes;
    const struct buf *changes = &x->f->changes;
    if (x->v->level < LEVEL_30 || changes->len <= changes_from ||
        !may_affect_coverage(blob_of(changes->data + changes_from, changes->len - changes_from))) {
        return 0;
    }
    return end_uncovered_requests(x);
}

/* --- the limits of an organization administrator --- */

/* The columns that could_grant_all reads, for a grant g and a resource r that it covers. A grant that names no SSH account opens
 * the user's own account. */
#define ACCESS_COLUMNS                                                                     \
    "SELECT r.organization_id, r.protocol = 'ssh' AND g.ssh_logins IS NOT 'none' AS opens_account"

/* Whether the caller could grant the access in every row. Takes over the statement. */
static int could_grant_all(struct fsm_ctx *x, struct db_stmt *st, bool *ret)
{
    int rc;
    *ret = true;
    while ((rc = db_step(st)) == 1) {
        rc = db_col_int(st, "opens_account") != 0
                 ? 0
                 : fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN,
                                  blob_str(db_col_text(st, "organization_id")));
        if (rc != 1) {
            *ret = false;
            break;
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int level_30_could_grant_lease(struct fsm_ctx *x, const char *lease_id, bool *ret)
{
    return could_grant_all(x,
                           fsm_select(x->db,
                                      ACCESS_COLUMNS
                                      " FROM service_channel_leases l JOIN organization_resources r"
                                      " ON r.id = l.resource_id LEFT JOIN access_grants g"
                                      " ON g.id = l.grant_id WHERE l.id = ?",
                                      lease_id),
                           ret);
}

int level_30_could_grant_user(struct fsm_ctx *x, const char *user_id, bool *ret)
{
    return could_grant_all(
        x, fsm_select(x->db, ACCESS_COLUMNS " FROM " FSM_GRANTS_OF_USER("?1"), user_id), ret);
}
