/* Egress pools and what queues of relays do. */
#include "authority/state/command.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/held.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/network/pool.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"

#define FSM_SQL_POOL POOL_COLUMNS("")
#define FSM_SQL_POOL_30 \
    POOL_COLUMNS(" p.title, coalesce('[\"' || replace(p.targets, ' ', '\",\"') || '\"]', '[]') AS targets,")
#define POOL_COLUMNS(more)                                                                     \
    "SELECT p.id, p.cluster_id, p.name, p.organization_id," more                               \
    " (SELECT json_group_array(node_id) FROM (SELECT node_id FROM egress_pool_members"         \
    "  WHERE pool_id = p.id ORDER BY node_id)) AS members, p.created_at FROM egress_pools p"

#define GATEWAY_AS_POOL                                                                        \
    "SELECT w.node_id AS id, w.cluster_id, " SQL_GATEWAY_NAME("w") " AS name, NULL AS organization_id," \
    " (SELECT json_group_array(node_id) FROM (SELECT node_id FROM wireguard_members WHERE"     \
    " gateway_id = w.node_id ORDER BY node_id)) AS members, NULL AS created_at," \
    " 'gateway' AS kind FROM wireguard_gateways w"
#define POOL_BY_NAME "SELECT id FROM egress_pools WHERE name = ?1"
#define POOL_FINDER(ids)                                                                       \
    .noun = "pool", .reason = "pool_not_found", .list = "rap pool list", QUERY_IDS(ids, "id"), \
    .by_name = POOL_BY_NAME, .names = "SELECT name FROM egress_pools"

struct pool_row {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
};

static int get_pool(struct fsm_ctx *x, const struct uuid *pool_id, struct pool_row *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT name FROM egress_pools WHERE id = ?");
    db_bind_text(st, fsm_id(pool_id, ret->id));
    int rc = db_step(st);
    (void)snprintf(ret->name, sizeof ret->name, "%s", rc == 1 ? db_col_text(st, "name") : "");
    db_done(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(pool_not_found, ret->id),
                                 "there is no pool %s: see `rap pool list`", ret->id)
           : rc < 0 ? rc
                    : 0;
}

COMMAND(pool_create, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(pool_create, pool, create, FRESH(pool_id), TEXT(name, "name"),
                        TEXT(organization_id, "organization_id"))});

int fsm_pool_create(struct fsm_ctx *x, const struct pool_create *b)
{
    char id[UUID_TEXT_MAX];
    int64_t count = 0;
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(pool_name_invalid),
            "a pool name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM egress_pools WHERE name = ?");
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN,
                          WHY(pool_name_taken, (int)b->name.len, (const char *)b->name.data),
                          "pool %.*s already exists", (int)b->name.len, (const char *)b->name.data);
    }
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM egress_pools"), &count);
    if (rc < 0) {
        return rc;
    }
    if (count >= POOLS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(pool_limit_reached, POOLS_MAX),
                          "the limit of %d pools is reached; delete one first", POOLS_MAX);
    }
    st = db_prepare(x->db, "INSERT INTO egress_pools (id, cluster_id, name, organization_id,"
                           " created_at) VALUES (?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->pool_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_opt(st, b->organization_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : fsm_organization_named(x, b->organization_id);
    rc = rc != 0 ? rc : fsm_intents_pool(x, id);
    rc = rc != 0 ? rc : fsm_audit_simple(x, "egress_pool_created", "pool", id, "name", b->name);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_POOL " WHERE p.id = ?", id);
}

static int not_needed(struct fsm_ctx *x, const struct pool_row *pool)
{
    if (x->v->level < LEVEL_RESOURCES) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM organization_resources"
                                           " WHERE egress_pool_id = ?");
    db_bind_text(st, pool->id);
    int rc = fsm_exists(st);
    return rc == 1 ? fsm_refuse(x, -ERR_CONFLICT, WHY_VARIANT(object_in_use, 3, pool->name),
                                "pool %s serves a resource; run `rap resource set` or `rap "
                                "resource delete` first",
                                pool->name)
                   : rc;
}

COMMAND(pool_delete, IN_CLUSTER, NARROWS,
        .asked = {ASKED(pool_delete, pool, delete, AT(pool_id, pools))});

int fsm_pool_delete(struct fsm_ctx *x, const struct pool_delete *b)
{
    struct pool_row pool;
    int rc = get_pool(x, &b->pool_id, &pool);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_held(x, "pool", pool.id, pool.name);
    rc = rc != 0 ? rc : fsm_intents_none_about(x, "pool", pool.id, pool.name);
    rc = rc != 0 ? rc : not_needed(x, &pool);
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_POOL " WHERE p.id = ?", pool.id);
    rc = rc != 0 ? rc : fsm_intents_pool(x, pool.id);
    static const char *const sql[] = {"DELETE FROM egress_pool_members WHERE pool_id = ?",
                                      "DELETE FROM egress_pools WHERE id = ?"};
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_object_delete(x, OBJECT_POOL, pool.id, "pool_deleted");
    }
    for (size_t i = 0; rc == 0 && x->v->level < LEVEL_30 && i < ARRAY_SIZE(sql); i++) {
        struct db_stmt *st = db_prepare(x->db, sql[i]);
        db_bind_text(st, pool.id);
        rc = db_run(st);
    }
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "egress_pool_deleted", "pool", pool.id, "name",
                                      blob_str(pool.name));
}

static int check_member(struct fsm_ctx *x, const struct pool_row *pool, const struct fsm_node *n,
                        bool removed)
{
    int64_t count = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM egress_pool_members WHERE pool_id = ?"
                                           " AND node_id = ?");
    db_bind_text(st, pool->id);
    db_bind_text(st, n->id);
    int rc = fsm_exists(st);
    if (rc < 0) {
        return rc;
    }
    if ((rc == 1) != removed) {
        return fsm_refuse(
            x, -ERR_DECIDED,
            WHY(pool_membership_unchanged, n->name, removed ? "not in" : "in", pool->name),
            "node %s is %s pool %s", n->name, removed ? "not in" : "already in", pool->name);
    }
    st = db_prepare(x->db, "SELECT count(*) FROM egress_pool_members WHERE pool_id = ?");
    db_bind_text(st, pool->id);
    rc = fsm_one_int(st, &count);
    if (rc >= 0 && !removed && count >= POOL_MEMBERS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE,
                          WHY(pool_member_limit_reached, pool->name, POOL_MEMBERS_MAX),
                          "pool %s has reached the limit of %d nodes; remove one first", pool->name,
                          POOL_MEMBERS_MAX);
    }
    return rc < 0 ? rc : removed ? 0 : fsm_vpn_has_room(x, pool->id, pool->name, count);
}

/* A deny intent for a pool stops applying to a node that leaves the pool, and so does an exit's refusal of a subnet. A gateway can
 * take the settings of the members that remain. */
static int member_change_widens(struct db *db, const void *body, bool *ret)
{
    const struct pool_member *b = body;
    char id[UUID_TEXT_MAX];
    const int is_gateway = gateway_exists(db, fsm_id(&b->pool_id, id));
    if (is_gateway < 0) {
        return is_gateway;
    }
    if (b->removed && is_gateway == 0) {
        const int rc = intents_restrict_pool(db, id, ret);
        return rc != 0 || *ret ? rc : vpn_restricts_exit(db, id, ret);
    }
    *ret = true;
    return 0;
}

/* A new member is a further host behind each local target. The routers of a subnet all serve the same range. */
static int end_local_approvals(struct fsm_ctx *x, const char *pool_id)
{
    if (x->v->level < LEVEL_31) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id FROM organization_resources r WHERE egress_pool_id ="
                                    " ? AND " SQL_TARGET_IS_LOCAL " ORDER BY id",
                                    pool_id);
    return access_requests_end_for_resources(x, st, "pool_node_added");
}

static int change_gateway(struct fsm_ctx *x, const struct pool_member *b, const char *id)
{
    struct fsm_node n;
    int rc = b->removed ? fsm_node_get(x, &b->node_id, &n) : fsm_node_get_host(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    rc = b->removed ? fsm_gateway_remove_member(x, id, &n) : fsm_gateway_add_member(x, id, &n);
    if (rc != 0) {
        return rc;
    }
    return fsm_doc_put(x, GATEWAY_AS_POOL " WHERE w.node_id = ?", id);
}

/* A pool is preferred to a WireGuard gateway of the same name. */
#define POOL_OR_GATEWAY_IDS "(SELECT id FROM egress_pools UNION ALL SELECT node_id FROM wireguard_gateways)"
static const struct query_finder pool_or_gateway = {POOL_FINDER(POOL_OR_GATEWAY_IDS),
                                                    .by_name2 = SQL_GATEWAY_BY_NAME};
static ROWS(pools_and_gateways, .find = {POOL_FINDER("egress_pools")},
            .said = {.by_name = POOL_BY_NAME,
                     .by_name_32 = POOL_BY_NAME " UNION ALL " SQL_GATEWAY_BY_NAME
                                                " AND NOT EXISTS (" POOL_BY_NAME ")",
                     .by_part = PART_OF("egress_pools", "id"),
                     .by_part_32 = PART_OF(POOL_OR_GATEWAY_IDS, "id")},
            .query = {
                {.all = "SELECT p.id FROM " POOL_OR_GATEWAY_IDS " p", .find = &pool_or_gateway}});

COMMAND(pool_member, IN_CLUSTER, WIDENS_WHEN(member_change_widens),
        .asked = {ASKED(pool_member, pool, add, AT(pool_id, pools_and_gateways),
                        NAMED(node_id, "node", nodes), IS(removed, 0)),
                  ASKED(pool_member, pool, remove, AT(pool_id, pools_and_gateways),
                        NAMED(node_id, "node", nodes), IS(removed, 1))});

int fsm_pool_member(struct fsm_ctx *x, const struct pool_member *b)
{
    struct pool_row pool;
    struct fsm_node n;
    int rc = gateway_exists(x->db, fsm_id(&b->pool_id, pool.id));
    if (rc < 0) {
        return rc;
    }
    if (rc > 0) {
        return change_gateway(x, b, pool.id);
    }
    rc = get_pool(x, &b->pool_id, &pool);
    if (rc == 0) {
        rc = b->removed ? fsm_node_get(x, &b->node_id, &n) : fsm_node_get_host(x, &b->node_id, &n);
    }
    rc = rc != 0 ? rc : check_member(x, &pool, &n, b->removed);
    if (rc != 0) {
        return rc;
    }
    rc = b->removed ? fsm_leases_pool(x, pool.id) : 0; /* whoever leaves hears of it, too */
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, b->removed ? "DELETE FROM egress_pool_members WHERE pool_id = ?1 AND node_id = ?2"
                          : "INSERT INTO egress_pool_members (pool_id, node_id, cluster_id,"
                            " added_at) VALUES (?1, ?2, ?3, ?4)");
    db_bind_text(st, pool.id);
    db_bind_text(st, n.id);
    if (!b->removed) {
        db_bind_text(st, x->cluster_id);
        db_bind_int(st, x->now_ms);
    }
    rc = db_run(st);
    rc = rc != 0      ? rc
         : b->removed ? access_revoke(x, &(struct revocation){.kind = REVOKE_LEFT_POOL,
                                                              .id = n.id,
                                                              .other_id = pool.id})
                      : fsm_vpn_is_apart(x, pool.id);
    rc = rc != 0 || b->removed ? rc : end_local_approvals(x, pool.id);
    rc = rc != 0 ? rc : fsm_intents_pool(x, pool.id);
    rc = rc != 0 ? rc : fsm_leases_pool(x, pool.id);
    rc = rc != 0
             ? rc
             : fsm_audit_simple(x,
                                b->removed ? "egress_pool_node_removed" : "egress_pool_node_added",
                                "pool", pool.id, "node_id", blob_str(n.id));
    return rc != 0 ? rc : fsm_vpn_put_warned(x, FSM_SQL_POOL " WHERE p.id = ?", pool.id);
}

int fsm_pool_forget_node(struct fsm_ctx *x, const char *node_id)
{
    struct node_ids pools = {0};
    struct db_stmt *st = db_prepare(x->db, "SELECT pool_id FROM egress_pool_members"
                                           " WHERE node_id = ? ORDER BY pool_id");
    db_bind_text(st, node_id);
    int rc = node_ids_read(st, "pool_id", &pools);
    for (size_t i = 0; rc == 0 && i < pools.count; i++) {
        st = db_prepare(x->db, "DELETE FROM egress_pool_members WHERE pool_id = ?"
                               " AND node_id = ?");
        db_bind_text(st, pools.id[i]);
        db_bind_text(st, node_id);
        rc = db_run(st);
        rc = rc != 0 ? rc : fsm_intents_pool(x, pools.id[i]);
        rc = rc != 0 ? rc : fsm_leases_pool(x, pools.id[i]);
    }
    node_ids_fini(&pools);
    return rc;
}

/* --- queues --- */

/* --- what is told of them --- */

/* With the names of its nodes. */
#define POOLS_NAMED(pools)                                                                        \
    "SELECT p.*, (SELECT json_group_array(name) FROM (SELECT coalesce(n.name, m.node_id) AS name" \
    " FROM egress_pool_members m LEFT JOIN nodes n ON n.id = m.node_id WHERE m.pool_id = p.id"    \
    " ORDER BY 1)) AS member_names FROM (" pools ") p"

int fsm_pool_put(struct fsm_ctx *x, const char *pool_id)
{
    return fsm_doc_put(x, POOLS_NAMED(FSM_SQL_POOL_30) " WHERE p.id = ?", pool_id);
}

static const struct query_finder pool_but_no_gateway = {
    POOL_FINDER("egress_pools"),
    .mistaken =
        "SELECT ?1 || ' is a WireGuard gateway, which only `rap pool add` and `rap pool remove`"
        " treat as a pool: see `rap device wireguard gateways`' FROM (" SQL_GATEWAY_BY_NAME ")"};

ROWS(pools, .find = {POOL_FINDER("egress_pools")},
     .said = {.by_name = POOL_BY_NAME, .by_part = PART_OF("egress_pools", "id")},
     .list = &query_named_list,
     .query = {{.all = POOLS_NAMED(FSM_SQL_POOL_30), .find = &pool_but_no_gateway}});
