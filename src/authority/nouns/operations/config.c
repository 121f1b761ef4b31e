/* Who keeps a node's configuration for the time without an authority (decision 0083). Nodes with the role config-storage do, as many for
 * each node as the cluster says. Which ones follows from a hash of both ids: they share the work evenly, and one that comes or goes
 * moves few copies. Those of a site fail together, so the copies are at different ones, and not at the node's own, as far as there
 * are any. One that has the role for an organization keeps what is of that organization's nodes. */
#include "authority/nouns/operations/config.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/told.h"
#include "authority/state/command.h"

#define STORAGES_MAX 64 /* that are chosen from */
#define KEEPS "config-storage"

#define IS_AUTHORITY_ " IN (SELECT node_id FROM cluster_authorities WHERE status <> 'removed')"

struct storage {
    struct keeper who;
    char group[UUID_TEXT_MAX]; /* then the site that it is in */
    bool placed, taken;
    uint8_t weight[PKI_HASH_BYTES];
};

static int by_weight(const void *a, const void *b)
{
    return memcmp(((const struct storage *)a)->weight, ((const struct storage *)b)->weight,
                  PKI_HASH_BYTES);
}

static int read_storages(struct db *state, const char *node_id, struct storage *list, size_t *count)
{
    struct db_stmt *st = db_prepare(
        state,
        "SELECT DISTINCT n.id, n.address, coalesce(m.group_id, '') AS group_id FROM"
        " node_role_assignments r JOIN nodes n ON n.id = r.node_id JOIN cluster_memberships m ON"
        " m.node_id = n.id WHERE r.role = '" KEEPS "' AND r.status = 'active' AND"
        " m.membership_status = 'active' AND n.identity_state = 'active' AND"
        " coalesce(n.address, '') <> '' AND n.id <> ?1 AND n.id NOT" IS_AUTHORITY_
        " AND (r.organization_id IS NULL OR r.organization_id IN (SELECT organization_id FROM"
        " node_role_assignments WHERE node_id = ?1 AND status = 'active')) ORDER BY n.id LIMIT ?2");
    int rc;
    db_bind_text(st, node_id);
    db_bind_int(st, STORAGES_MAX);
    while ((rc = db_step(st)) == 1) {
        struct storage *s = &list[(*count)++];
        *s = (struct storage){.placed = false};
        (void)snprintf(s->who.id, sizeof s->who.id, "%s", db_col_text(st, "id"));
        (void)snprintf(s->who.address, sizeof s->who.address, "%s", db_col_text(st, "address"));
        (void)snprintf(s->group, sizeof s->group, "%s", db_col_text(st, "group_id"));
        const struct blob both[] = {blob_str(node_id), blob_str(s->who.id)};
        pki_sha256_parts(both, ARRAY_SIZE(both), s->weight);
    }
    db_done(st);
    return rc;
}

/* 1, and in which group it is, when others may keep something for this node. */
static int read_own(struct db *state, const char *node_id, char ret_group[UUID_TEXT_MAX],
                    size_t *ret_copies)
{
    struct db_stmt *st = db_prepare(
        state, "SELECT c.config_copies, coalesce(m.group_id, '') AS group_id FROM nodes n JOIN"
               " cluster_memberships m ON m.node_id = n.id JOIN clusters c ON c.id = m.cluster_id"
               " WHERE n.id = ?1 AND n.device_id IS NULL AND n.id NOT" IS_AUTHORITY_);
    db_bind_text(st, node_id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret_group, UUID_TEXT_MAX, "%s", db_col_text(st, "group_id"));
        *ret_copies = (size_t)db_col_int(st, "config_copies");
    }
    db_done(st);
    return rc;
}

/* Of a group the nearest site that it is in, or else itself. */
static void find_site(struct db *state, char group[UUID_TEXT_MAX])
{
    if (group[0] == '\0') {
        return;
    }
    struct db_stmt *st = db_prepare(
        state, "WITH RECURSIVE up (id, step) AS (SELECT ?1, 0 UNION SELECT g.parent_group_id,"
               " up.step + 1 FROM node_groups g JOIN up ON g.id = up.id) SELECT g.id FROM up JOIN"
               " node_groups g ON g.id = up.id WHERE g.kind = 'site' ORDER BY up.step LIMIT 1");
    char id[UUID_TEXT_MAX];
    memcpy(id, group, sizeof id);
    db_bind_text(st, id);
    if (db_step(st) == 1) {
        (void)snprintf(group, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
    }
    db_done(st);
}

static bool fails_with(struct db *state, struct storage *s, const char *own_site,
                       const struct storage *list, size_t count)
{
    if (!s->placed) {
        find_site(state, s->group);
        s->placed = true;
    }
    if (s->group[0] == '\0') {
        return false; /* nobody said where it is */
    }
    bool shared = strcmp(s->group, own_site) == 0;
    for (size_t i = 0; i < count && !shared; i++) {
        shared = list[i].taken && strcmp(s->group, list[i].group) == 0;
    }
    return shared;
}

int keepers_of(struct db *state, unsigned level, const char *node_id, struct keepers *ret)
{
    char site[UUID_TEXT_MAX] = "";
    struct storage list[STORAGES_MAX];
    size_t count = 0, copies = 0;
    *ret = (struct keepers){.count = 0};
    if (level < LEVEL_29) {
        return 0;
    }
    int rc = read_storages(state, node_id, list, &count);
    rc = rc != 0 || count == 0 ? rc : read_own(state, node_id, site, &copies);
    if (rc <= 0) {
        return rc;
    }
    find_site(state, site);
    qsort(list, count, sizeof list[0], by_weight);
    for (int apart = 1; apart >= 0; apart--) {
        for (size_t i = 0; i < count && ret->count < copies && ret->count < KEEPERS_MAX; i++) {
            if (!list[i].taken && !(apart && fails_with(state, &list[i], site, list, count))) {
                list[i].taken = true;
                ret->list[ret->count++] = list[i].who;
            }
        }
    }
    return 0;
}

/* --- what nodes are told --- */

static int cut(struct db *state, unsigned level, const char *id, struct config_body *ret,
               struct buf *raw)
{
    struct keepers all;
    uint32_t count = 0;
    int rc = keepers_of(state, level, id, &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct config_peer row = {.address = blob_str(all.list[i].address)};
        rc = uuid_parse(all.list[i].id, &row.node_id) == 0 ? 0 : -ERR_CORRUPT;
        msg_list_add(&config_peer_desc, &row, raw, &count);
    }
    ret->keepers = (struct mp_list){.raw = buf_blob(raw), .count = count};
    return rc;
}

static int everybody(struct fsm_ctx *x)
{
    return fsm_nodes_config(
        x, db_prepare(x->db, "SELECT id AS node_id FROM nodes WHERE device_id IS NULL"));
}

/* Who keeps what is decided anew, if anybody does. */
static int if_kept(struct fsm_ctx *x, const struct told_row *v)
{
    (void)v;
    int rc = fsm_exists(db_prepare(x->db, "SELECT 1 FROM node_role_assignments WHERE role ="
                                          " '" KEEPS "' AND status = 'active' LIMIT 1"));
    return rc == 1 ? everybody(x) : rc;
}

static int of_the_role(struct fsm_ctx *x, const struct told_row *v)
{
    char role[TOLD_TEXT_MAX + 1];
    return strcmp(told_text(v, "role", role), KEEPS) == 0 ? everybody(x) : 0;
}

/* Of a node that keeps some; where another one is matters to itself alone. */
static int of_the_storage(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM node_role_assignments WHERE node_id = ?"
                                           " AND role = '" KEEPS "' AND status = 'active'");
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    return rc == 1 ? everybody(x) : rc;
}

static int of_the_node(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return of_the_storage(x, told_text(v, "id", id));
}

static int of_the_member(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    struct keepers all;
    int rc = of_the_storage(x, told_text(v, "node_id", id));
    rc = rc != 0 ? rc : keepers_of(x->db, x->v->level, id, &all);
    return rc != 0 || all.count == 0 ? rc : fsm_node_config(x, id);
}

static const struct told_way ways[] = {
    {"cluster_authorities", " node_id status ", if_kept},
    {"cluster_memberships", " node_id membership_status group_id ", of_the_member},
    {"clusters", " config_copies ", if_kept},
    {"node_groups", " id parent_group_id kind ", if_kept},
    {"node_role_assignments", " node_id role organization_id status ", of_the_role},
    {"nodes", " id address identity_state ", of_the_node},
    {0},
};

const struct telling config_telling = {.since = LEVEL_29, .cut = cut, .ways = ways};

/* --- how many --- */

COMMAND(config_copies, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(config_copies, config, copies, NUMBER(copies, "copies"))});

int fsm_config_copies(struct fsm_ctx *x, const struct config_copies *b)
{
    struct fsm_json j;
    struct mp_doc d;
    if (b->copies > KEEPERS_MAX) {
        return fsm_refuse(x, -ERR_INVALID, WHY(config_cache_count_invalid, KEEPERS_MAX),
                          "the number of configuration cache nodes must be between 0 and %d",
                          KEEPERS_MAX);
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE clusters SET config_copies = ?");
    db_bind_int(st, (int64_t)b->copies);
    int rc = db_run(st);
    fsm_json_begin(&j);
    fsm_json_int(&j, "copies", (int64_t)b->copies);
    const struct fsm_audit a = {
        .event = "config_copies_set", .subject_type = "cluster", .subject_id = x->cluster_id};
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "copies", (int64_t)b->copies);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* By the id: what was sent meanwhile does not come again. Few changed, most of the time: an index finds those. */
#define DUE_(id)                                                                               \
    "SELECT n.id, i.public_key FROM nodes n JOIN node_identities i ON i.node_id = n.id AND"     \
    " i.identity_status = 'active' WHERE " id " > ?1 AND n.config_index > ?2 AND n.device_id"   \
    " IS NULL ORDER BY " id " LIMIT ?3"

struct db_stmt *copies_due(struct db *db, const char *after, int64_t since, size_t max)
{
    struct db_stmt *st = fsm_select(db, since < 0 ? DUE_("n.id") : DUE_("+n.id"), after);
    db_bind_int(st, since);
    db_bind_int(st, (int64_t)max);
    return st;
}

int64_t copies_requested(struct db *db)
{
    return fsm_number(db_prepare(db, "SELECT config_copies FROM clusters"));
}

struct db_stmt *copies_owners(struct db *db, const char *after, size_t max)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT n.id, n.name, n.config_index FROM nodes n JOIN "
                                    "cluster_memberships m ON m.node_id = n.id"
                                    " WHERE n.id > ?1 AND m.membership_status = 'active' AND "
                                    "n.device_id IS NULL AND n.id NOT" IS_AUTHORITY_
                                    " ORDER BY n.id LIMIT ?2",
                                    after);
    db_bind_int(st, (int64_t)max);
    return st;
}
