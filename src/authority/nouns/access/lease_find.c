/* How leases are listed and found by id. */
#include "authority/nouns/access/grants/grant.h"
#include "authority/state/rows.h"
#include "authority/nouns/access/lease.h"

ROWS(leases,
     .find = {.noun = "lease",
              .reason = "lease_not_found",
              .list = "rap lease list",
              QUERY_IDS("service_channel_leases", "id")},
     .said = {.by_part = PART_OF("service_channel_leases", "id")},
     .query = {{.level = LEVEL_29, LEASE_QUERIES(FSM_SQL_LEASE_NOW)},
               {.level = LEVEL_ACCESS, LEASE_QUERIES(FSM_SQL_LEASE)}});

int fsm_lease_own_grant(struct fsm_ctx *x, const char *lease_id, const char *user_id,
                        const char *entry, const char *resource, struct grant_found *ret,
                        const char **ret_why)
{
    char grant_id[UUID_TEXT_MAX];
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT grant_id FROM service_channel_leases WHERE id = ?", lease_id),
        grant_id, sizeof grant_id);
    if (rc < 0) {
        return rc;
    }
    return fsm_grant_find_by_id(x, x->v->level >= LEVEL_30 ? grant_id : NULL, user_id, entry,
                                resource, ret, ret_why);
}

struct db_stmt *leases_pending(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(
        db,
        "SELECT l.id, coalesce(u.login, 'A node') AS login, r.name FROM service_channel_leases l"
        " JOIN organization_resources r ON r.id = l.resource_id LEFT JOIN admin_users u ON"
        " u.id = l.user_id WHERE l.status = 'pending' AND l.expires_at > ? ORDER BY l.id");
    db_bind_int(st, now_ms);
    return st;
}
