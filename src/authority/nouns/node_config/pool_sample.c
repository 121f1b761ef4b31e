#include "authority/nouns/node_config/pool_sample.h"

#include "authority/nouns/node_config/peers.h"
#include "pki/pki.h"
#include "wire/cmd.h"

#define SERVING_NODES                                                                           \
    "SELECT r.node_id AS node_id FROM service_channel_leases l JOIN organization_resources r"   \
    " ON r.id = l.resource_id WHERE l.id = ?1 AND r.node_id IS NOT NULL"                        \
    " UNION SELECT m.node_id FROM service_channel_leases l JOIN organization_resources r"       \
    " ON r.id = l.resource_id JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"       \
    " WHERE l.id = ?1 ORDER BY node_id LIMIT ?2"

/* The entry nodes of the leases on those of the pools that have more than ?1 members. */
#define ENTRY_NODES_OF_LARGE(pools)                                                             \
    "SELECT DISTINCT l.entry_node_id AS node_id FROM (" pools ") p CROSS JOIN"                  \
    " organization_resources r ON r.egress_pool_id = p.pool_id CROSS JOIN"                      \
    " service_channel_leases l ON l.resource_id = r.id WHERE l.status = 'active' AND"           \
    " (SELECT count(*) FROM egress_pool_members WHERE pool_id = p.pool_id) > ?1 ORDER BY 1"

struct sampled_member {
    struct uuid id;
    bool is_online;
    uint8_t hash[PKI_HASH_BYTES];
};

static int by_preference(const void *a, const void *b)
{
    const struct sampled_member *x = a;
    const struct sampled_member *y = b;
    if (x->is_online != y->is_online) {
        return x->is_online ? -1 : 1;
    }
    return memcmp(x->hash, y->hash, sizeof x->hash);
}

static int weigh_member(struct db *state, const char *lease_id, struct sampled_member *m)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&m->id, id);
    const int rc = fsm_exists(fsm_select(
        state,
        "SELECT 1 FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id WHERE n.id = ? AND"
        " m.membership_status = 'active' AND n.health_status <> 'stale'",
        id));
    if (rc < 0) {
        return rc;
    }
    const struct blob parts[] = {blob_str(lease_id), blob_str(id)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), m->hash);
    m->is_online = rc == 1;
    return 0;
}

static int read_serving_nodes(struct db *state, const char *lease_id, int64_t limit,
                              struct sampled_member *members, size_t *count)
{
    struct db_stmt *st = fsm_select(state, SERVING_NODES, lease_id);
    int rc;
    db_bind_int(st, limit);
    while ((rc = db_step(st)) == 1) {
        *count += uuid_parse(db_col_text(st, "node_id"), &members[*count].id) == 0;
    }
    db_done(st);
    return rc;
}

int pool_sample_of_lease(struct db *state, unsigned level, const char *lease_id,
                         struct pool_sample *ret)
{
    struct sampled_member members[POOL_MEMBERS_MAX];
    size_t count = 0;
    const int64_t limit = level >= LEVEL_POOL_SAMPLES ? POOL_MEMBERS_MAX : LEASE_EGRESS_MAX;
    int rc = read_serving_nodes(state, lease_id, limit, members, &count);
    for (size_t i = 0; rc == 0 && count > LEASE_EGRESS_MAX && i < count; i++) {
        rc = weigh_member(state, lease_id, &members[i]);
    }
    if (rc != 0) {
        return rc;
    }
    if (count > LEASE_EGRESS_MAX) {
        qsort(members, count, sizeof *members, by_preference);
        count = LEASE_EGRESS_MAX;
    }
    for (size_t i = 0; i < count; i++) {
        ret->id[i] = members[i].id;
    }
    ret->count = count;
    qsort(ret->id, count, sizeof *ret->id, uuid_compare);
    return 0;
}

/* The function sees both versions of the row, so a change to or from `stale` passes the test once. */
int pool_sample_tell_health(struct fsm_ctx *x, const struct told_row *node)
{
    char text[TOLD_TEXT_MAX + 1];
    if (x->v->level < LEVEL_POOL_SAMPLES ||
        strcmp(told_text(node, "health_status", text), "stale") != 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, ENTRY_NODES_OF_LARGE("SELECT pool_id FROM egress_pool_members WHERE node_id = ?2"));
    db_bind_int(st, LEASE_EGRESS_MAX);
    db_bind_text(st, told_text(node, "id", text));
    return fsm_nodes_config(x, st);
}

int pool_sample_upgrade(struct fsm_ctx *x)
{
    struct db_stmt *st = db_prepare(x->db,
                                    ENTRY_NODES_OF_LARGE("SELECT id AS pool_id FROM egress_pools"));
    db_bind_int(st, LEASE_EGRESS_MAX);
    x->telling = true;
    const int rc = fsm_nodes_config(x, st);
    x->telling = false;
    return rc;
}
