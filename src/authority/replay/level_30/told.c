/* Up to level 30, a configuration reads all grants of a lease's holder. These functions find the nodes that a changed row affects. */
#include "authority/replay/level_30/level_30.h"

#include "authority/nouns/access/lease.h"
#include "authority/nouns/node_config/peers.h"

static bool applies(const struct fsm_ctx *x)
{
    return access_rule_set(x->v->level)->cut_lease == level_30_cut_lease;
}

static int tell_nodes(struct fsm_ctx *x, const char *sql, const char *id)
{
    return applies(x) ? fsm_nodes_config(x, fsm_select(x->db, sql, id)) : 0;
}

/* --- the nodes that serve SSH accounts --- */

static int tell_ssh_nodes_of_user(struct fsm_ctx *x, const char *user)
{
    return tell_nodes(x,
                      "SELECT r.node_id FROM service_channel_leases l JOIN organization_resources r"
                      " ON r.id = l.resource_id WHERE l.user_id = ?1 AND r.protocol = 'ssh' AND"
                      " r.node_id IS NOT NULL UNION SELECT m.node_id FROM service_channel_leases l"
                      " JOIN organization_resources r ON r.id = l.resource_id JOIN"
                      " egress_pool_members m ON m.pool_id = r.egress_pool_id WHERE l.user_id = ?1"
                      " AND r.protocol = 'ssh'",
                      user);
}

int level_30_tell_ssh_nodes_of_member(struct fsm_ctx *x, const struct told_row *row)
{
    char user[TOLD_TEXT_MAX + 1];
    return tell_ssh_nodes_of_user(x, told_text(row, "user_id", user));
}

int level_30_tell_ssh_nodes_of_grant(struct fsm_ctx *x, const struct told_row *row)
{
    char kind[TOLD_TEXT_MAX + 1], id[TOLD_TEXT_MAX + 1];
    struct node_ids all = {0};
    (void)told_text(row, "subject_kind", kind);
    (void)told_text(row, "subject_id", id);
    if (strcmp(kind, "user") == 0) {
        return tell_ssh_nodes_of_user(x, id);
    }
    if (strcmp(kind, "team") != 0 || !applies(x)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT DISTINCT user_id FROM service_channel_leases WHERE user_id IN (SELECT user_id"
        " FROM team_members WHERE team_id = ?) ORDER BY user_id");
    db_bind_text(st, id);
    int rc = node_ids_read(st, "user_id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = tell_ssh_nodes_of_user(x, all.id[i]);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_recordings_upgrade(struct fsm_ctx *x)
{
    struct node_ids resources = {0};
    int rc = node_ids_read(
        db_prepare(x->db, "SELECT DISTINCT r.id FROM service_channel_leases l JOIN access_grants g"
                          " ON g.id = l.grant_id JOIN organization_resources r ON r.id ="
                          " l.resource_id WHERE g.record IS NOT NULL AND r.protocol = 'ssh'"
                          " ORDER BY r.id"),
        "id", &resources);
    x->telling = true;
    for (size_t i = 0; rc == 0 && i < resources.count; i++) {
        rc = fsm_leases_resource(x, resources.id[i]);
    }
    x->telling = false;
    node_ids_fini(&resources);
    return rc;
}

/* --- the gateways that need a new configuration --- */

/* A lease whose own grant has no rules does not depend on other grants. */
#define GATEWAYS_OF_RESTRICTED_LEASES(condition)                                              \
    "SELECT DISTINCT m.node_id FROM vpn_connections v CROSS JOIN organization_resources r ON" \
    " r.id = v.id CROSS JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id WHERE"     \
    " EXISTS (SELECT 1 FROM service_channel_leases l JOIN access_grants g ON g.id ="          \
    " l.grant_id WHERE l.resource_id = r.id AND g.access_rules IS NOT NULL AND " condition ")"

static int tell_gateways(struct fsm_ctx *x, const char *sql, const struct told_row *row,
                         const char *column)
{
    char value[TOLD_TEXT_MAX + 1];
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    return tell_nodes(x, sql, told_text(row, column, value));
}

int level_30_tell_gateways_of_grant(struct fsm_ctx *x, const struct told_row *row)
{
    char pattern[TOLD_TEXT_MAX + 1];
    if (told_text(row, "pattern", pattern)[0] != '\0') {
        return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("r.name GLOB ?1"), row, "pattern");
    }
    return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("r.id = ?1"), row, "resource_id");
}

int level_30_tell_gateways_of_user(struct fsm_ctx *x, const struct told_row *row)
{
    return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("l.user_id = ?1"), row, "user_id");
}

int level_30_tell_gateways_of_node(struct fsm_ctx *x, const struct told_row *row)
{
    return tell_gateways(
        x, GATEWAYS_OF_RESTRICTED_LEASES("l.user_id IS NULL AND l.entry_node_id = ?1"), row,
        "node_id");
}
