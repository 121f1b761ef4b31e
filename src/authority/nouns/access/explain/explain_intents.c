/* The routing intents between a subject and a resource. Nodes enforce them as fabric/mesh/mesh_intents.h describes. Only the nodes
 * know which paths exist, so an intent with --via is reported as a limit and not as a block. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/network/intent.h"
#include "base/text.h"

/* Raises *worst to the effect of the intents that one end of the connection obeys. A serving node does not choose the path and
 * cannot tell services apart, so its `service` is NULL. */
static int judge_end(struct db *db, const char *node_id, const char *peer_id, const char *service,
                     struct intent_finding *worst)
{
    const int spared = intents_spare_node(db, peer_id);
    if (spared != 0) {
        return spared < 0 ? spared : 0;
    }
    int rc;
    struct db_stmt *st = intents_restricting(db, node_id, peer_id);
    while ((rc = db_step(st)) == 1) {
        const char *only = db_col_text(st, "service_class");
        const enum intent_effect effect = db_col_int(st, "forbids_all") != 0 ? INTENT_BLOCKS
                                                                             : INTENT_LIMITS_PATHS;
        const bool applies = service == NULL ? only[0] == '\0' && effect == INTENT_BLOCKS
                                             : only[0] == '\0' || strcmp(only, service) == 0;
        if (applies && effect > worst->effect) {
            worst->effect = effect;
            text_copy(worst->name, sizeof worst->name, blob_str(db_col_text(st, "name")));
        }
    }
    db_done(st);
    return rc;
}

static int judge_pair(const struct explanation *e, const char *entry_id, const char *serving_id,
                      struct intent_finding *ret)
{
    const char *service = e->result.facts.resource.kind == RESOURCE_SUBNET ? "vpn_packet"
                                                                           : "remote_workspace";
    *ret = (struct intent_finding){.effect = INTENT_NO_EFFECT};
    const int spared = intents_spare_node(e->db, serving_id);
    if (spared < 0) {
        return spared;
    }
    if (spared == 1 || strcmp(entry_id, serving_id) == 0) {
        return 0;
    }
    const int rc = judge_end(e->db, entry_id, serving_id, service, ret);
    if (rc != 0) {
        return rc;
    }
    return judge_end(e->db, serving_id, entry_id, NULL, ret);
}

/* A connection needs only one node of a pool, so the least restricted of the available nodes counts. */
static int judge_entry_node(const struct explanation *e, const char *entry_id,
                            struct intent_finding *ret)
{
    struct intent_finding pair;
    struct db_stmt *st = fsm_select(
        e->db,
        "WITH serving AS (SELECT n.id, m.membership_status = 'active' AND n.health_status <> "
        "'stale'"
        " AS available FROM organization_resources r LEFT JOIN egress_pool_members p ON p.pool_id ="
        " r.egress_pool_id JOIN nodes n ON n.id IN (r.node_id, p.node_id) JOIN cluster_memberships "
        "m"
        " ON m.node_id = n.id WHERE r.id = ?) SELECT id FROM serving WHERE available ="
        " (SELECT max(available) FROM serving) ORDER BY id LIMIT ?",
        e->resource_id);
    db_bind_int(st, POOL_MEMBERS_MAX);
    int rc;
    *ret = (struct intent_finding){.effect = INTENT_NO_EFFECT};
    for (bool first = true; (rc = db_step(st)) == 1 &&
                            (rc = judge_pair(e, entry_id, db_col_text(st, "id"), &pair)) == 0;
         first = false) {
        if (first || pair.effect < ret->effect) {
            *ret = pair;
        }
    }
    db_done(st);
    return rc;
}

#define ENTRY_NODES                                                                                            \
    "WITH entries AS (SELECT id FROM nodes WHERE id = ?1 UNION SELECT coalesce(p.node_id"                      \
    ", (SELECT id FROM nodes WHERE device_id = d.id AND enrollment_status ="                                   \
    " 'enrolled'), (SELECT max(entry_node_id) FROM service_channel_leases WHERE user_id = ?1"                  \
    " AND device_id = d.id), d.node_id) FROM admin_devices d LEFT JOIN wireguard_members p ON" \
    " p.gateway_id = d.gateway_node_id WHERE d.user_id = ?1 AND" \
    " d.trust_state <> 'revoked' AND coalesce(d.organization_id = ?2, 1))"                                     \
    " SELECT coalesce(n.id, '') AS node_id, n.name, m.membership_status FROM (SELECT 1)"                       \
    " LEFT JOIN entries LEFT JOIN nodes n ON n.id = entries.id"                                                \
    " LEFT JOIN cluster_memberships m ON m.node_id = n.id ORDER BY n.name"

struct db_stmt *explain_select_entry_nodes(const struct explanation *e)
{
    struct db_stmt *st = fsm_select(e->db, ENTRY_NODES, e->subject_id);
    db_bind_text(st, e->result.facts.resource.organization);
    return st;
}

static int conceal_intent(const struct explanation *e, struct intent_finding *found)
{
    char id[QUERY_FOUND_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct tenant_view view;
    const int rc = explain_view_begin(e, &view);
    if (rc != 0 || query_find(e->db, &rows_intents.find, found->name, id, &em) != 0) {
        found->name[0] = '\0';
    }
    tenant_view_end(&view);
    return rc;
}

int explain_find_intent(const struct explanation *e, struct intent_finding *ret)
{
    struct intent_finding entry;
    struct db_stmt *st = explain_select_entry_nodes(e);
    bool blocks_all = true;
    int rc;
    *ret = (struct intent_finding){.effect = INTENT_NO_EFFECT};
    while ((rc = db_step(st)) == 1 &&
           (rc = judge_entry_node(e, db_col_text(st, "node_id"), &entry)) == 0) {
        blocks_all = blocks_all && entry.effect == INTENT_BLOCKS;
        if (entry.effect > ret->effect) {
            *ret = entry;
        }
    }
    db_done(st);
    if (rc != 0 || ret->effect == INTENT_NO_EFFECT) {
        return rc;
    }
    if (ret->effect == INTENT_BLOCKS && !blocks_all) {
        ret->effect = INTENT_BLOCKS_SOME_DEVICES;
    }
    return conceal_intent(e, ret);
}
