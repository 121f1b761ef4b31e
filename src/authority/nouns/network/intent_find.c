/* Whether a change of a node or pool also changes what an intent applies to. Such a change can lift a restriction, so it needs
 * step-up authentication. */
#include "authority/nouns/network/intent.h"

/* Takes over the statement. */
static int has_rows(struct db_stmt *st, bool *ret)
{
    const int rc = fsm_exists(st);
    if (rc < 0) {
        return rc;
    }
    *ret = rc == 1;
    return 0;
}

int intents_follow_name(struct db *db, struct blob name, bool *ret)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM nodes g JOIN cluster_route_intents i ON g.id IN (i.source_ref,"
            " i.destination_ref, i.via_ref) WHERE g.name = ? AND g.enrollment_status <> 'enrolled'"
            " AND i.policy <> 'direct'");
    db_bind_opt(st, name);
    return has_rows(st, ret);
}

int intents_restrict_pool(struct db *db, const char *pool_id, bool *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM cluster_route_intents WHERE status = 'active' AND policy NOT IN ('prefer',"
        " 'direct') AND (destination_ref = ?1 OR destination_ref IN (SELECT id FROM"
        " organization_resources WHERE egress_pool_id = ?1))",
        pool_id);
    return has_rows(st, ret);
}
