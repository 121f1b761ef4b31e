/* Finds the leases that a changed row or the passing of time can affect, and decides them again. No command revokes by itself, so a
 * new command cannot forget to. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "base/text.h"

#include <stdlib.h>

#define LEASES "SELECT l.id FROM service_channel_leases l "
#define OF_USER LEASES "WHERE l.user_id = ?1"
#define OF_RESOURCE LEASES "WHERE l.resource_id = ?1"
#define ENTERING_AT LEASES "WHERE l.entry_node_id = ?1"
#define OF_NODE ENTERING_AT " AND l.user_id IS NULL"
#define OF_POOL_MEMBERS \
    LEASES "JOIN egress_pool_members m ON m.node_id = l.entry_node_id WHERE m.pool_id = ?1 AND +l.user_id IS NULL"

/* The inputs of the evaluator, except for grants. */
static const struct input {
    const char *table, *columns;
    const char *key, *leases; /* the statement gets the value of this column */
    const char *reason;       /* for a lease that ends */
} inputs[] = {
    {"team_members", " team_id user_id ", "user_id", OF_USER, "left_team"},
    {"admin_users", " login status ", "id", OF_USER, "user_changed"},
    {"idp_people", " user_id joined ", "user_id", OF_USER, "user_changed"},
    {"admin_devices", " organization_id expires_at ", "user_id", OF_USER, "device_changed"},
    {"organization_resources", " labels ", "id", OF_RESOURCE, "resource_labelled"},
    {"organization_resources", " organization_id name protocol record self_service ", "id",
     OF_RESOURCE, "resource_changed"},
    {"organization_resources", " egress_pool_id ", "egress_pool_id", OF_POOL_MEMBERS,
     "left_network"},
    {"egress_pool_members", " pool_id node_id ", "node_id", OF_NODE, "left_network"},
    {"cluster_memberships", " group_id ", "node_id", OF_NODE, "left_group"},
    {"cluster_authorities", " status ", "node_id", ENTERING_AT, "authority_changed"},
    {"cluster_clock", " set_at ", "cluster_id", LEASES "WHERE ?1 IS NOT NULL", "clock_set_back"},
};

/* A name or a reviewers' team decides nothing about a lease. */
#define GRANT_INPUTS                                                                            \
    " subject_id resource_id organization_id pattern selector expires_at max_session_ms hours" \
    " approval ssh_logins record clipboard access_rules wireguard "

struct affected {
    struct db *db;
    struct affected_lease {
        char id[UUID_TEXT_MAX];
        const char *reason;
        size_t position;
    } *leases;
    size_t count, capacity;
};

static int compare_affected(const void *a, const void *b)
{
    const struct affected_lease *x = a, *y = b;
    const int order = strcmp(x->id, y->id);
    return order != 0 ? order : (x->position > y->position) - (x->position < y->position);
}

/* Keeps the first reason for each lease. */
static void remove_repeats(struct affected *all)
{
    size_t kept = 0;
    if (all->count > 1) {
        qsort(all->leases, all->count, sizeof *all->leases, compare_affected);
    }
    for (size_t i = 0; i < all->count; i++) {
        if (kept == 0 || strcmp(all->leases[kept - 1].id, all->leases[i].id) != 0) {
            all->leases[kept] = all->leases[i];
            all->leases[kept++].position = 0;
        }
    }
    all->count = kept;
}

/* Takes over the statement. */
static int add_leases(struct affected *all, struct db_stmt *st, const char *reason)
{
    int rc;
    while ((rc = db_step(st)) == 1) {
        if (all->count == all->capacity) {
            remove_repeats(all);
            all->capacity = 2 * all->count + 64;
            all->leases = xrealloc(all->leases, all->capacity * sizeof *all->leases);
        }
        struct affected_lease *lease = &all->leases[all->count++];
        *lease = (struct affected_lease){.reason = reason, .position = all->count};
        text_copy(lease->id, sizeof lease->id, blob_str(db_col_text(st, "id")));
    }
    db_done(st);
    return rc;
}

/* ?1 is the grant's resource or pattern, and ?2 its user or team. A grant for nodes has no ?2. */
#define OF_SINGLE_GRANT                                                                         \
    OF_RESOURCE " AND (+l.user_id IS ?2 OR EXISTS (SELECT 1 FROM team_members WHERE team_id = ?2" \
                " AND user_id = l.user_id))"
#define OF_PATTERN_GRANT                                                                       \
    "SELECT l.id FROM (SELECT ?2 AS id UNION ALL SELECT user_id FROM team_members WHERE team_id" \
    " = ?2) u CROSS JOIN service_channel_leases l ON l.user_id IS u.id CROSS JOIN"               \
    " organization_resources r ON r.id = l.resource_id WHERE r.name GLOB ?1"

static int add_leases_of_grant(struct affected *all, const struct told_row *grant)
{
    char kind[TOLD_TEXT_MAX + 1], subject[TOLD_TEXT_MAX + 1], target[TOLD_TEXT_MAX + 1];
    const bool single = told_is_null(grant, "pattern");
    (void)told_text(grant, "subject_kind", kind);
    const bool for_users = strcmp(kind, "user") == 0 || strcmp(kind, "team") == 0;
    struct db_stmt *st = fsm_select(all->db, single ? OF_SINGLE_GRANT : OF_PATTERN_GRANT,
                                    told_text(grant, single ? "resource_id" : "pattern", target));
    db_bind_text(st, for_users ? told_text(grant, "subject_id", subject) : NULL);
    return add_leases(all, st, "grant_changed");
}

static int add_leases_of_row(void *data, const struct told_row *row, const struct told_row *other)
{
    struct affected *all = data;
    char key[TOLD_TEXT_MAX + 1];
    int rc = told_differs(row, other, "access_grants", GRANT_INPUTS) ? add_leases_of_grant(all, row)
                                                                     : 0;
    for (const struct input *in = inputs; rc == 0 && in < inputs + ARRAY_SIZE(inputs); in++) {
        if (told_differs(row, other, in->table, in->columns)) {
            rc = add_leases(all, fsm_select(all->db, in->leases, told_text(row, in->key, key)),
                            in->reason);
        }
    }
    return rc;
}

int leases_review(struct fsm_ctx *x, struct told_mark since)
{
    struct affected all = {.db = x->db};
    int rc = told_each_change(x->f, since, add_leases_of_row, &all);
    remove_repeats(&all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_lease_lost(x, all.leases[i].id, all.leases[i].reason);
    }
    free(all.leases);
    return rc;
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

int leases_upgrade(struct fsm_ctx *x)
{
    return fsm_leases_lost(x, db_prepare(x->db, LEASES "ORDER BY l.id"), "grant_changed");
}
