/* Which nodes share leases with a resource, a pool or another node, and so need a new configuration when it changes. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/node_config/peers.h"
#include "package/build.h"

int fsm_leases_resource(struct fsm_ctx *x, const char *resource_id)
{
    if (x->v->level < LEVEL_ACCESS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT entry_node_id AS node_id FROM service_channel_leases WHERE resource_id = ?1"
        " UNION SELECT r.node_id FROM organization_resources r WHERE r.id = ?1 AND r.node_id IS"
        " NOT NULL AND EXISTS (SELECT 1 FROM service_channel_leases WHERE resource_id = ?1)"
        " UNION SELECT m.node_id FROM organization_resources r JOIN egress_pool_members m"
        " ON m.pool_id = r.egress_pool_id WHERE r.id = ?1"
        " AND EXISTS (SELECT 1 FROM service_channel_leases WHERE resource_id = ?1)");
    db_bind_text(st, resource_id);
    return fsm_nodes_config(x, st);
}

int fsm_leases_pool(struct fsm_ctx *x, const char *pool_id)
{
    struct node_ids all = {0};
    if (x->v->level < LEVEL_ACCESS || fsm_rows_tell(x)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM organization_resources WHERE egress_pool_id = ? ORDER BY id");
    db_bind_text(st, pool_id);
    int rc = node_ids_read(st, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_leases_resource(x, all.id[i]);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_leases_peer(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_ACCESS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT l.entry_node_id AS node_id FROM organization_resources r JOIN"
        " service_channel_leases l ON l.resource_id = r.id WHERE r.node_id = ?1 UNION"
        " SELECT l.entry_node_id FROM egress_pool_members m JOIN organization_resources r"
        " ON r.egress_pool_id = m.pool_id JOIN service_channel_leases l ON l.resource_id = r.id"
        " WHERE m.node_id = ?1");
    db_bind_text(st, node_id);
    return fsm_nodes_config(x, st);
}

int fsm_lease_check_versions(struct fsm_ctx *x, const char *resource_id, const char *resource_name)
{
    if (x->v->level < LEVEL_REFUSES_OUTDATED_NODES) {
        return 0;
    }
    const int rc = fsm_exists(fsm_select(
        x->db,
        "SELECT 1 FROM organization_resources r LEFT JOIN egress_pool_members m ON m.pool_id ="
        " r.egress_pool_id JOIN nodes n ON n.id = coalesce(r.node_id, m.node_id) WHERE r.id = ?"
        " GROUP BY r.id HAVING min(" SQL_VERSION_IS_OUTDATED("n.agent_version") ")",
        resource_id));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_UNSUPPORTED, WHY_NEW(node_outdated),
                      "%s is served only by nodes that run RAP before 0.4.0; ask an administrator "
                      "to upgrade them to 0.4.0 or later",
                      resource_name);
}

struct db_stmt *fsm_leases_peers(struct db *state, const char *node_id)
{
    struct db_stmt *st = db_prepare(
        state,
        "SELECT r.node_id AS node_id FROM service_channel_leases l JOIN organization_resources r"
        " ON r.id = l.resource_id WHERE l.entry_node_id = ?1 AND l.status = 'active'"
        " AND r.node_id IS NOT NULL AND r.node_id <> ?1"
        " UNION SELECT m.node_id FROM service_channel_leases l JOIN organization_resources r"
        " ON r.id = l.resource_id JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"
        " WHERE l.entry_node_id = ?1 AND l.status = 'active' AND m.node_id <> ?1");
    db_bind_text(st, node_id);
    return st;
}
