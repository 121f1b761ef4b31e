/* Which intents apply to a node or pool. A change of that can lift a restriction, so it needs step-up authentication. */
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

struct db_stmt *intents_restricting(struct db *db, const char *from_node_id, const char *to_node_id)
{
    struct db_stmt *st = fsm_select(
        db,
        "WITH pools AS (SELECT pool_id FROM egress_pool_members WHERE node_id = ?2)"
        " SELECT i.name, i.service_class, i.via_kind = 'any' AS forbids_all"
        " FROM cluster_route_intents i WHERE i.status = 'active'"
        " AND (i.policy = 'deny' OR (i.policy = 'require' AND i.via_kind <> 'any'))"
        " AND CASE i.destination_kind WHEN 'any' THEN 1 WHEN 'node' THEN i.destination_ref = ?2"
        " WHEN 'pool' THEN i.destination_ref IN pools WHEN 'resource' THEN EXISTS (SELECT 1 FROM"
        " organization_resources r WHERE r.id = i.destination_ref AND (r.node_id = ?2 OR"
        " r.egress_pool_id IN pools)) END AND (i.source_kind = 'any' OR " INTENT_CONCERNS ")"
        " ORDER BY forbids_all DESC, i.name",
        from_node_id);
    db_bind_text(st, to_node_id);
    return st;
}

int intents_spare_node(struct db *db, const char *node_id)
{
    return fsm_exists(fsm_select(
        db,
        "SELECT 1 FROM cluster_authorities WHERE node_id = ?1 AND status <> 'removed' UNION ALL"
        " SELECT 1 FROM node_role_assignments r JOIN nodes n ON n.id = r.node_id LEFT JOIN"
        " node_mesh_settings s ON s.node_id = n.id WHERE r.node_id = ?1 AND r.status = 'active'"
        " AND r.role IN ('relay-node', 'core-mesh') AND r.organization_id IS NULL"
        " AND n.address <> '' AND s.kind IS NOT 'thin'",
        node_id));
}
