/* Finds the requests and leases that a changed row or the passing of time can affect, and decides them again. No command revokes by
 * itself, so a new command cannot forget to. */
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "authority/nouns/backlog.h"
#include "base/text.h"

#include <stdlib.h>

/* These replace `select` for some grants. A resource can have thousands of temporary grants, so those search by their user. */
struct grant_selects {
    const char *pattern, *temporary;
};

/* Columns that the evaluator reads. A request or lease that several changes affect ends with the reason of the first input. */
struct input {
    const char *table, *columns;
    const char *key;    /* the statement gets the value of this column; NULL for grants */
    const char *select; /* the column id */
    const char *reason;
    const struct grant_selects *of_grant;
};

/* For a grant, ?1 is its resource or pattern, and ?2 its user or team. A grant for nodes has no ?2. */
#define HELD_BY_SUBJECT(user) \
    " AND (+" user " IS ?2 OR EXISTS (SELECT 1 FROM team_members WHERE team_id = ?2 AND user_id = " user "))"
#define USERS_OF_SUBJECT "(SELECT ?2 AS id UNION ALL SELECT user_id FROM team_members WHERE team_id = ?2) u"
#define GRANT_INPUTS                                                                            \
    " subject_id resource_id organization_id pattern selector expires_at max_session_ms hours" \
    " zone_rule approval ssh_logins record clipboard access_rules wireguard role_terms"        \
    " db_roles kube_groups confirm_ms devices protocols "

#define REQUESTS_OF_USER "SELECT id FROM access_requests WHERE +ended_at IS NULL AND user_id = ?1"
#define REQUESTS_OF_RESOURCE "SELECT id FROM access_requests q WHERE ended_at IS NULL AND resource_id = ?1"
#define REQUESTS_OF_PATTERN                                                                        \
    "SELECT q.id FROM " USERS_OF_SUBJECT " CROSS JOIN access_requests q ON q.user_id IS u.id WHERE" \
    " +q.ended_at IS NULL AND q.resource_name GLOB ?1"

/* clang-format off */
static const struct grant_selects requests_of_grant = {
    REQUESTS_OF_PATTERN, "SELECT id FROM access_requests WHERE +resource_id = ?1 AND user_id = ?2 AND +ended_at IS NULL"};
static const struct input request_inputs[] = {
    {"admin_users", " login status ", "id", REQUESTS_OF_USER, "user_changed", NULL},
    {"idp_people", " user_id joined ", "user_id", REQUESTS_OF_USER, "user_changed", NULL},
    {"team_members", " team_id user_id ", "user_id", REQUESTS_OF_USER, "left_team", NULL},
    {"organization_resources", " labels ", "id", REQUESTS_OF_RESOURCE, "resource_labelled", NULL},
    {"organization_resources", " record ", "id", REQUESTS_OF_RESOURCE, "resource_changed", NULL},
    {"access_grants", GRANT_INPUTS "reviewers_team_id ", NULL, REQUESTS_OF_RESOURCE HELD_BY_SUBJECT("q.user_id"),
     "grant_changed", &requests_of_grant},
    {0},
};
/* clang-format on */

#define LEASES "SELECT l.id FROM service_channel_leases l "
#define OF_USER LEASES "WHERE l.user_id = ?1"
#define OF_RESOURCE LEASES "WHERE l.resource_id = ?1"
#define ENTERING_AT LEASES "WHERE l.entry_node_id = ?1"
#define OF_NODE ENTERING_AT " AND l.user_id IS NULL"
#define OF_DEVICE LEASES "WHERE l.user_id = (SELECT user_id FROM admin_devices WHERE id = ?1) AND +l.device_id = ?1"
#define OF_POOL_MEMBERS \
    LEASES "JOIN egress_pool_members m ON m.node_id = l.entry_node_id WHERE m.pool_id = ?1 AND +l.user_id IS NULL"
#define OF_PATTERN(table)                                                                 \
    "SELECT l.id FROM " USERS_OF_SUBJECT " CROSS JOIN " table " l ON l.user_id IS u.id" \
    " CROSS JOIN organization_resources r ON r.id = l.resource_id WHERE r.name GLOB ?1"

/* clang-format off */
static const struct grant_selects leases_of_grant = {OF_PATTERN("service_channel_leases"), LEASES "WHERE +l.resource_id = ?1 AND l.user_id = ?2"};
static const struct input lease_inputs[] = {
    {"team_members", " team_id user_id ", "user_id", OF_USER, "left_team", NULL},
    {"admin_users", " login status ", "id", OF_USER, "user_changed", NULL},
    {"idp_people", " user_id joined ", "user_id", OF_USER, "user_changed", NULL},
    {"admin_devices", " organization_id expires_at ", "user_id", OF_USER, "device_changed", NULL},
    {"nodes", " approved_at ", "id", ENTERING_AT, "device_unapproved", NULL},
    {"organization_resources", " labels ", "id", OF_RESOURCE, "resource_labelled", NULL},
    {"organization_resources", " organization_id name protocol record self_service has_roles ", "id", OF_RESOURCE,
     "resource_changed", NULL},
    {"organization_resources", " egress_pool_id ", "egress_pool_id", OF_POOL_MEMBERS, "left_network", NULL},
    {"egress_pool_members", " pool_id node_id ", "node_id", OF_NODE, "left_network", NULL},
    {"cluster_memberships", " group_id ", "node_id", OF_NODE, "left_group", NULL},
    {"cluster_authorities", " status ", "node_id", ENTERING_AT, "authority_changed", NULL},
    {"cluster_clock", " set_at ", "cluster_id", LEASES "WHERE ?1 IS NOT NULL", "clock_set_back", NULL},
    {"access_grants", GRANT_INPUTS, NULL, OF_RESOURCE HELD_BY_SUBJECT("l.user_id"), "grant_changed", &leases_of_grant},
    {"access_confirmations", " confirmed_at closed_at ", "device_id", OF_DEVICE, "confirmation_ended", NULL},
    {0},
};

/* The uses of personal accounts (accounts/unix_account.h) outlast their leases. Their review needs no reason. */
#define USES "SELECT l.id FROM unix_account_uses l WHERE "
static const struct grant_selects uses_of_grant = {OF_PATTERN("unix_account_uses"), USES "l.resource_id = ?1 AND l.user_id = ?2"};
static const struct input use_inputs[] = {
    {"team_members", " team_id user_id ", "user_id", USES "l.user_id = ?1", "", NULL},
    {"admin_users", " status ", "id", USES "l.user_id = ?1", "", NULL},
    {"organization_resources", " labels organization_id name protocol self_service target_ref node_id egress_pool_id ", "id",
     USES "l.resource_id = ?1", "", NULL},
    {"access_grants", GRANT_INPUTS, NULL, USES "l.resource_id = ?1" HELD_BY_SUBJECT("l.user_id"), "", &uses_of_grant},
    {"access_requests", " expires_at ended_at ", "id",
     USES "(user_id, resource_id) = (SELECT user_id, resource_id FROM access_requests WHERE id = ?1)", "", NULL},
    {"cluster_clock", " set_at ", "cluster_id", USES "?1 IS NOT NULL", "", NULL},
    {"clusters", " unix_uids ", "id", USES "?1 IS NOT NULL AND " SQL_UNIX_ACCOUNT("uid", "l.user_id") " IS NULL", "", NULL},
    {0},
};
/* clang-format on */

struct affected {
    struct db *db;
    const struct input *inputs;
    struct affected_row {
        char id[UUID_TEXT_MAX];
        const struct input *input;
    } *rows;
    size_t count, capacity;
    struct node_ids pattern_subjects; /* once for each search by pattern */
    char last_pattern[TOLD_TEXT_MAX + 1];
};

static int compare_affected(const void *a, const void *b)
{
    const struct affected_row *x = a, *y = b;
    const int order = strcmp(x->id, y->id);
    return order != 0 ? order : (x->input > y->input) - (x->input < y->input);
}

/* Also sorts the rows, so that all replicas audit in the same order, whatever their query plans. */
static void remove_repeats(struct affected *all)
{
    size_t kept = 0;
    if (all->count > 1) {
        qsort(all->rows, all->count, sizeof *all->rows, compare_affected);
    }
    for (size_t i = 0; i < all->count; i++) {
        if (kept == 0 || strcmp(all->rows[kept - 1].id, all->rows[i].id) != 0) {
            all->rows[kept++] = all->rows[i];
        }
    }
    all->count = kept;
}

/* A search by pattern reads the rows of all members of a team. After the two versions of one grant, the subject's next search
 * therefore covers every pattern, and further ones are needless. Returns the pattern to search for, or NULL. */
static const char *choose_pattern(struct affected *all, const char *subject, const char *pattern)
{
    const struct node_ids *subjects = &all->pattern_subjects;
    if (subjects->count > 0 && strcmp(subjects->id[subjects->count - 1], subject) == 0 &&
        strcmp(all->last_pattern, pattern) == 0) {
        return NULL; /* a command can write one row several times */
    }
    size_t searches = 0;
    for (size_t i = 0; i < subjects->count; i++) {
        searches += strcmp(subjects->id[i], subject) == 0;
    }
    if (searches > 2) {
        return NULL;
    }
    node_ids_add(&all->pattern_subjects, subject);
    (void)snprintf(all->last_pattern, sizeof all->last_pattern, "%s", pattern);
    return searches == 2 ? "*" : pattern;
}

static int add_affected(struct affected *all, const struct input *in, const struct told_row *row)
{
    char kind[TOLD_TEXT_MAX + 1], subject[TOLD_TEXT_MAX + 1], key[TOLD_TEXT_MAX + 1];
    const bool of_grant = in->of_grant != NULL,
               by_pattern = of_grant && !told_is_null(row, "pattern");
    const char *column = by_pattern ? "pattern" : of_grant ? "resource_id" : in->key;
    const char *value = told_text(row, column, key);
    bool for_users = false;
    int rc;
    if (of_grant) {
        (void)told_text(row, "subject_kind", kind);
        for_users = strcmp(kind, "user") == 0 || strcmp(kind, "team") == 0;
        (void)told_text(row, "subject_id", subject);
    }
    if (by_pattern && value != NULL && strcmp(kind, "user") != 0) {
        value = choose_pattern(all, for_users ? subject : "", value);
    }
    if (value == NULL) {
        return 0;
    }
    const bool is_temporary = of_grant && !told_is_null(row, "parent_grant_id");
    const char *select = by_pattern     ? in->of_grant->pattern
                         : is_temporary ? in->of_grant->temporary
                                        : in->select;
    struct db_stmt *st = fsm_select(all->db, select, value);
    if (of_grant) {
        db_bind_text(st, for_users ? subject : NULL);
    }
    while ((rc = db_step(st)) == 1) {
        if (all->count == all->capacity) {
            remove_repeats(all);
            all->capacity = 2 * all->count + 64;
            all->rows = xrealloc(all->rows, all->capacity * sizeof *all->rows);
        }
        struct affected_row *added = &all->rows[all->count++];
        added->input = in;
        text_copy(added->id, sizeof added->id, blob_str(db_col_text(st, "id")));
    }
    db_done(st);
    return rc;
}

static int add_affected_by_row(void *data, const struct told_row *row, const struct told_row *other)
{
    struct affected *all = data;
    int rc = 0;
    for (const struct input *in = all->inputs; rc == 0 && in->table != NULL; in++) {
        rc = told_differs(row, other, in->table, in->columns) ? add_affected(all, in, row) : 0;
    }
    return rc;
}

/* The members of a deleted team lose their access before its grants in the backlog end, and with the same reason. */
static const char *reason_of(const struct fsm_ctx *x, const struct input *in)
{
    return x->backlog.reason != NULL && strcmp(in->table, "team_members") == 0 ? x->backlog.reason
                                                                               : in->reason;
}

static int review_affected(struct fsm_ctx *x, struct told_mark since, const struct input *inputs,
                           enum backlog_task task)
{
    struct affected all = {.db = x->db, .inputs = inputs};
    int rc = told_each_change(x->f, since, add_affected_by_row, &all);
    remove_repeats(&all);
    for (const struct input *in = inputs; rc == 0 && all.count > 0 && in->table != NULL; in++) {
        struct node_ids ids = {0};
        for (size_t i = 0; i < all.count; i++) {
            if (all.rows[i].input == in) {
                node_ids_add(&ids, all.rows[i].id);
            }
        }
        rc = fsm_backlog_review(x, task, &ids, reason_of(x, in));
        node_ids_fini(&ids);
    }
    node_ids_fini(&all.pattern_subjects);
    free(all.rows);
    return rc;
}

/* Requests come first, because the end of a request deletes its temporary grant. In the backlog, a lease's review begins with its
 * own requests instead. */
int access_review_changes(struct fsm_ctx *x, struct told_mark since)
{
    int rc;
    if ((rc = fsm_confirmations_review(x, since)) != 0 ||
        (rc = review_affected(x, since, request_inputs, BACKLOG_REQUESTS)) != 0 ||
        (rc = review_affected(x, since, lease_inputs, BACKLOG_LEASES)) != 0 ||
        x->v->level < LEVEL_PERSONAL_ACCOUNTS) {
        return rc;
    }
    return review_affected(x, since, use_inputs, BACKLOG_ACCOUNTS);
}

static struct db_stmt *select_outlasting(struct db *db, int64_t now_ms, int64_t limit)
{
    struct db_stmt *st = db_prepare(db,
                                    "SELECT id FROM service_channel_leases WHERE grant_ends_at <"
                                    " expires_at AND grant_ends_at <= ? ORDER BY"
                                    " grant_ends_at, id LIMIT ?");
    db_bind_int(st, now_ms);
    db_bind_int(st, limit);
    return st;
}

int leases_follow_grants(struct fsm_ctx *x)
{
    return fsm_leases_lost(x, select_outlasting(x->db, x->now_ms, FSM_EXPIRE_STEP), "expired");
}

bool leases_outlast_grants(struct db *db, int64_t now_ms)
{
    return fsm_exists(select_outlasting(db, now_ms, 1)) == 1;
}
