/* Who is told what an entry changed. From LEVEL_29 on no command says so: every row that an entry wrote is looked
 * at, as it was and as it is, and leads to the nodes whose configuration is cut from it (cut.c).
 *
 * A row leads there over others: a lease to its resource, the resource to the node that serves it. Each step reads what
 * stands at the end of the entry. Should a row on the way have gone in the same entry, it is among those that are
 * looked at, and nearer to the node. So nobody is forgotten, whatever goes together.
 *
 * tests/unit/authority_fsm_told_test.c holds the list below against the columns that cut.c reads, and the tree that is
 * kept against one made anew. */
#include "authority/nouns/peering/peer.h"
#include "authority/replay/level_30/level_30.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/fsm_cut.h"
#include "authority/nouns/node_config/told_row.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/accreditation.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/web_app.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/pool_sample.h"
#include "authority/nouns/network/vpn.h"
#include "base/base.h"

#define CELL_MAX TOLD_TEXT_MAX

static int tell_each(struct fsm_ctx *x, const char *sql, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, sql);
    db_bind_text(st, id);
    return fsm_nodes_config(x, st);
}

/* --- the ways --- */

static int everybody(struct fsm_ctx *x, const struct told_row *v)
{
    (void)v;
    x->config_changed = !PLANTED("revocation_not_told");
    return 0;
}

static int the_node(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return fsm_node_config(x, told_text(v, "id", id));
}

/* Everybody is told the names of the authorities and the keys of who is disabled; who serves a lease of the node itself
 * reads the node's name in it. */
static int who_knows_it(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM cluster_authorities WHERE node_id = ?1 AND status <> 'removed' UNION"
               " ALL SELECT 1 FROM cluster_memberships WHERE node_id = ?1 AND"
               " membership_status = 'disabled'");
    db_bind_text(st, told_text(v, "id", id));
    int rc = fsm_exists(st);
    x->config_changed = x->config_changed || rc == 1;
    return rc < 0 ? rc : fsm_nodes_config(x, fsm_leases_peers(x->db, id));
}

/* An authority's facts state its HTTPS addresses, and whether it relays for the HTTPS fallback. */
static int tell_of_authority_facts(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    if (x->v->level < LEVEL_31) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 1 FROM cluster_authorities WHERE node_id = ?1 AND status <> 'removed' AND"
        " iif(json_valid(?2), coalesce(json_extract(?2, '$.api_address'), json_extract(?2,"
        " '$.api_url_address'), json_extract(?2, '$.serves_fallback')), NULL) IS NOT NULL",
        told_text(v, "id", id));
    struct mp_reader r;
    mp_reader_init(&r, told_cell(v, "facts"));
    db_bind_opt(st, mp_get_str(&r, SIZE_MAX));
    const int rc = fsm_exists(st);
    x->config_changed = x->config_changed || rc == 1;
    return rc < 0 ? rc : 0;
}

static int who_obeys_about_it(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return fsm_intents_node(x, told_text(v, "id", id));
}

static int tell_clients_of_member(struct fsm_ctx *x, const struct told_row *v)
{
    char user[CELL_MAX + 1], organization[CELL_MAX + 1];
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT n.id AS node_id FROM admin_devices d JOIN nodes n ON n.device_id = d.id WHERE"
        " d.user_id = ?1 AND EXISTS (SELECT 1 FROM node_role_assignments WHERE organization_id = ?2"
        " AND role = 'entry-node')",
        told_text(v, "user_id", user));
    db_bind_text(st, told_text(v, "organization_id", organization));
    return fsm_nodes_config(x, st);
}

static int tell_client_of_device(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return x->v->level < LEVEL_30
               ? 0
               : tell_each(
                     x,
                     "SELECT id AS node_id FROM nodes WHERE device_id = ? AND EXISTS (SELECT 1"
                     " FROM node_role_assignments WHERE organization_id IS NOT NULL AND role"
                     " = 'entry-node')",
                     told_text(v, "id", id));
}

/* Tells the nodes that have this node in their own list of relays (cut_organization_relays). */
static int tell_users_of_relay(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    int rc = fsm_exists(fsm_select(x->db,
                                   "SELECT 1 FROM node_role_assignments WHERE node_id = ? AND"
                                   " organization_id IS NOT NULL AND role IN (" CUT_RELAY_ROLES ")",
                                   node_id));
    if (rc != 1) {
        return rc;
    }
    rc = tell_each(x, CLIENTS_OF_ENTRY_NODES " AND e.node_id = ?1", node_id);
    if (rc != 0) {
        return rc;
    }
    return tell_each(x,
                     "SELECT node_id FROM node_role_assignments WHERE status = 'active' AND (role"
                     " IN (" CUT_RELAY_ROLES ") OR organization_id IN (SELECT organization_id FROM"
                     " node_role_assignments WHERE node_id = ?1)) UNION SELECT node_id FROM"
                     " cluster_authorities WHERE status <> 'removed'",
                     node_id);
}

static int tell_authority_of_relays(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return x->v->level < LEVEL_30 ? 0 : fsm_node_config(x, told_text(v, "node_id", id));
}

static int who_reaches(struct fsm_ctx *x, const char *node_id)
{
    int rc = fsm_note_relay(x, node_id);
    rc = rc != 0 ? rc : tell_users_of_relay(x, node_id);
    rc = rc != 0 ? rc : fsm_peers_changed(x, node_id);
    return rc != 0 ? rc : fsm_vpn_peer(x, node_id);
}

static int who_reaches_it(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return who_reaches(x, told_text(v, "id", id));
}

static int of_the_member(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    char status[CELL_MAX + 1];
    int rc = fsm_node_config(x, told_text(v, "node_id", id));
    x->config_changed = x->config_changed ||
                        strcmp(told_text(v, "membership_status", status), "disabled") == 0;
    return rc != 0 ? rc : who_reaches(x, id);
}

static int of_the_role(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    char word[CELL_MAX + 1];
    int rc = fsm_node_config(x, told_text(v, "node_id", id));
    (void)told_text(v, "role", word);
    x->config_changed = x->config_changed || strcmp(word, "relay-node") == 0 ||
                        strcmp(word, "core-mesh") == 0 ||
                        (x->v->level >= LEVEL_29 && strcmp(word, "entry-node") == 0);
    rc = rc != 0 ? rc : tell_users_of_relay(x, id);
    return rc != 0 ? rc : fsm_ring_changed(x, told_text(v, "organization_id", word), id);
}

static int of_the_settings(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    int rc = fsm_node_config(x, told_text(v, "node_id", id));
    rc = rc != 0 ? rc : tell_users_of_relay(x, id);
    return rc != 0 ? rc : fsm_note_relay(x, id);
}

static int of_the_intent(struct fsm_ctx *x, const struct told_row *v)
{
    char kind[CELL_MAX + 1];
    char ref[CELL_MAX + 1];
    return fsm_selector_config(x, told_text(v, "source_kind", kind),
                               told_text(v, "source_ref", ref));
}

/* A pool or resource without an organization is everybody's to see, or nobody's. */
static int of_the_pool(struct fsm_ctx *x, const struct told_row *v)
{
    char owner[CELL_MAX + 1];
    (void)told_text(v, "organization_id", owner);
    return fsm_selector_config(x, owner[0] == '\0' ? "any" : "organization", owner);
}

static int tell_pool_of_targets(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return x->v->level < LEVEL_30
               ? 0
               : tell_each(x, "SELECT node_id FROM egress_pool_members WHERE pool_id = ?",
                           told_text(v, "id", id));
}

static int of_the_pools_member(struct fsm_ctx *x, const struct told_row *v)
{
    char pool[CELL_MAX + 1];
    char id[CELL_MAX + 1];
    int rc = fsm_intents_pool(x, told_text(v, "pool_id", pool));
    rc = rc != 0 ? rc : fsm_leases_pool(x, pool);
    return rc != 0 ? rc : fsm_node_config(x, told_text(v, "node_id", id));
}

/* Whoever serves it is told of its leases only. */
static int who_serves_it(struct fsm_ctx *x, const struct told_row *v, const char *id)
{
    char word[CELL_MAX + 1];
    if (!v->leases_changed) {
        struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM service_channel_leases"
                                               " WHERE resource_id = ? LIMIT 1");
        db_bind_text(st, id);
        int rc = fsm_exists(st);
        if (rc != 1) {
            return rc;
        }
    }
    int rc = fsm_node_config(x, told_text(v, "node_id", word));
    return rc != 0 ? rc
                   : tell_each(x, "SELECT node_id FROM egress_pool_members WHERE pool_id = ?",
                               told_text(v, "egress_pool_id", word));
}

static int of_the_resource(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    char word[CELL_MAX + 1];
    int rc = fsm_intents_resource(x, told_text(v, "id", id));
    rc = rc != 0 ? rc
                 : fsm_selector_config(x, "organization", told_text(v, "organization_id", word));
    rc = rc != 0 ? rc : fsm_leases_resource(x, id);
    return rc != 0 ? rc : who_serves_it(x, v, id);
}

#define SERVES_                                                                               \
    "SELECT node_id FROM organization_resources WHERE id = ?1 AND node_id IS NOT NULL UNION"   \
    " SELECT m.node_id FROM organization_resources r JOIN egress_pool_members m"              \
    " ON m.pool_id = r.egress_pool_id WHERE r.id = ?1"

static int of_the_lease(struct fsm_ctx *x, const struct told_row *v)
{
    char word[CELL_MAX + 1];
    int rc = fsm_node_config(x, told_text(v, "entry_node_id", word));
    return rc != 0 ? rc : tell_each(x, SERVES_, told_text(v, "resource_id", word));
}

#define ENDS_OF_LEASES_(whose)                                                                \
    "SELECT entry_node_id AS node_id FROM service_channel_leases WHERE " whose " = ?1 UNION"   \
    " SELECT r.node_id FROM service_channel_leases l JOIN organization_resources r"           \
    " ON r.id = l.resource_id WHERE l." whose " = ?1 AND r.node_id IS NOT NULL UNION"          \
    " SELECT m.node_id FROM service_channel_leases l JOIN organization_resources r"           \
    " ON r.id = l.resource_id JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"      \
    " WHERE l." whose " = ?1"

/* Who records an SSH session depends on whether its entry node is an authority. */
static int tell_leases_of_authority(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return x->v->level < LEVEL_30
               ? 0
               : tell_each(x, ENDS_OF_LEASES_("entry_node_id"), told_text(v, "node_id", id));
}

/* From level 31, a lease has its own copy of the terms. */
static int of_the_grant(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return x->v->level >= LEVEL_31
               ? 0
               : tell_each(x, ENDS_OF_LEASES_("grant_id"), told_text(v, "id", id));
}

static int of_the_user(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1];
    return tell_each(x, ENDS_OF_LEASES_("user_id"), told_text(v, "id", id));
}

static int tell_device_leases(struct fsm_ctx *x, const struct told_row *v)
{
    char id[CELL_MAX + 1], organization[CELL_MAX + 1];
    if (x->v->level < LEVEL_30 || told_text(v, "organization_id", organization)[0] == '\0') {
        return 0;
    }
    return tell_each(x, ENDS_OF_LEASES_("device_id"), told_text(v, "id", id));
}

static int tell_web_apps_of_scope(struct fsm_ctx *x, const struct told_row *row)
{
    return x->v->level < LEVEL_GRANT_PROTOCOLS ? 0 : web_app_tell_all(x, row);
}

/* --- which row leads which way --- */

static const struct told_way ways[] = {
    {"access_grants", " id max_session_ms clipboard record access_rules ", of_the_grant},
    {"access_grants",
     " id subject_kind subject_id resource_id organization_id pattern max_session_ms hours approval"
     " ssh_logins record selector ",
     level_30_tell_ssh_nodes_of_grant},
    {"access_grants", " expires_at ", level_30_tell_ssh_nodes_of_grant},
    {"access_grants",
     " id subject_kind subject_id resource_id organization_id pattern expires_at max_session_ms"
     " hours approval record access_rules selector wireguard ",
     level_30_tell_gateways_of_grant},
    {"team_members", " team_id user_id ", level_30_tell_gateways_of_user},
    {"team_members", " team_id user_id ", web_app_tell_user},
    {"idp_people", " idp_id user_id joined ", web_app_tell_user},
    {"access_grants",
     " subject_kind subject_id resource_id organization_id pattern selector confirm_ms devices ",
     web_app_tell_all},
    {"access_grants", GRANT_SCOPE_COLUMNS, tell_web_apps_of_scope},
    {"idps", " id name ", web_app_tell_all},
    {"teams", " id name ", web_app_tell_all},
    {"organization_resources", " identity ", of_the_resource},
    {"cluster_memberships", " node_id group_id ", level_30_tell_gateways_of_node},
    {"egress_pool_members", " pool_id node_id ", level_30_tell_gateways_of_node},
    {"admin_devices", " id organization_id ", tell_device_leases},
    {"admin_devices", " id user_id organization_id ", tell_client_of_device},
    {"admin_role_bindings", " user_id organization_id ", tell_clients_of_member},
    {"admin_users", " id login ", of_the_user},
    {"authority_sets", " seq ", everybody}, /* how many revocations are told */
    {"banned_keys", " fingerprint not_after banned_at ", everybody},
    {"cluster_authorities", " node_id address issuer_fingerprint status ", everybody},
    {"cluster_authorities", " node_id status ", tell_authority_of_relays},
    {"cluster_authorities", " node_id status ", tell_leases_of_authority},
    {"cluster_memberships", " node_id cluster_id membership_status ", of_the_member},
    {"cluster_route_intents",
     " id name policy source_kind source_ref destination_kind destination_ref via_kind via_ref"
     " qos_class service_class organization_id status ",
     of_the_intent},
    {"clusters", " id name leaf_life_ms ", everybody},
    {"clusters", " recording_retention_ms recording_size_mib recording_storage_mib ", everybody},
    {"clusters", " gate_key gate_previous_key gate_key_at gate_rotating gate_enforced ", everybody},
    {"egress_pool_members", " pool_id node_id ", of_the_pools_member},
    {"egress_pools", " id name organization_id ", of_the_pool},
    {"egress_pools", " targets ", tell_pool_of_targets},
    {"fault_settings", " allowed seq ", everybody},
    {"idp_people", " user_id joined ", level_30_tell_ssh_nodes_of_member},
    {"mesh_settings", " overlay synthetic cut_off_after_ms ", everybody},
    {"node_mesh_settings", " node_id overlay synthetic kind region bandwidth_mbps trust ",
     of_the_settings},
    {"node_role_assignments", " id node_id role organization_id status policy ", of_the_role},
    {"nodes", " id name fingerprint device_id ", the_node},
    {"nodes", " id name fingerprint ", who_knows_it},
    {"nodes", " id address identity_state ", who_reaches_it},
    {"nodes", " facts ", tell_of_authority_facts},
    {"nodes", " health_status ", pool_sample_tell_health},
    {"nodes", " id ", who_obeys_about_it},
    {"organization_resources",
     " id organization_id name protocol target_ref credential_ref local_allowed node_id"
     " egress_pool_id legacy_rdp_allowed self_service record labels ",
     of_the_resource},
    {"qos_policies", " channel_class priority rate droppable floor_permille limit_kib life_ms ",
     everybody},
    {"team_members", " team_id user_id ", level_30_tell_ssh_nodes_of_member},
    {"service_channel_leases",
     " id entry_node_id resource_id grant_id user_id device_id device_key status expires_at"
     " by_name terms ",
     of_the_lease},
    {0},
};
static const struct telling common = {.ways = ways};

#define TELLING_(noun) extern const struct telling noun##_telling;
TELLINGS(TELLING_)
#undef TELLING_
#define TELLING_(noun) &noun##_telling,
static const struct telling *const tellings[] = {&common, TELLINGS(TELLING_)};
#undef TELLING_

int told_rows(struct db *state, const char *sql, const char *node_id, told_put put, struct buf *raw,
              struct mp_list *ret)
{
    uint32_t count = 0;
    int rc;
    struct db_stmt *st = db_prepare(state, sql);
    db_bind_text(st, node_id);
    while ((rc = db_step(st)) == 1 && (rc = put(state, st, raw, &count)) == 0) {
    }
    db_done(st);
    *ret = (struct mp_list){.raw = buf_blob(raw), .count = count};
    return rc;
}

int told_cut(struct db *state, unsigned level, const char *node_id, struct cut *c)
{
    int rc = 0;
    CHECK(ARRAY_SIZE(tellings) - 1 <= CUT_NOUNS_MAX);
    for (size_t i = 1; rc == 0 && i < ARRAY_SIZE(tellings); i++) {
        rc = level < tellings[i]->since
                 ? 0
                 : tellings[i]->cut(state, level, node_id, &c->body, &c->buf[CUT_NOUNS + i - 1]);
    }
    return rc;
}

bool fsm_told_knows(const char *table, const char *column)
{
    char word[80];
    (void)snprintf(word, sizeof word, " %s ", column);
    for (size_t i = 0; i < ARRAY_SIZE(tellings); i++) {
        for (const struct told_way *way = tellings[i]->ways; way->table != NULL; way++) {
            if (strcmp(way->table, table) == 0 && strstr(way->columns, word) != NULL) {
                return true;
            }
        }
    }
    return false;
}

/* The ways that concern one table, without those that have returned TOLD_FOR_ALL_ROWS. */
struct table_ways {
    const struct fsm_table *table; /* NULL: they are not collected yet */
    const struct told_way *all[16];
    size_t count;
};

static void collect_ways(const struct fsm_table *t, unsigned level, struct table_ways *ret)
{
    ret->table = t;
    for (size_t i = 0; i < ARRAY_SIZE(tellings); i++) {
        for (const struct told_way *way = tellings[i]->ways; way->table != NULL; way++) {
            if (level >= tellings[i]->since && way->table[0] == t->name[0] &&
                strcmp(way->table, t->name) == 0) {
                CHECK(ret->count < ARRAY_SIZE(ret->all));
                ret->all[ret->count++] = way;
            }
        }
    }
}

static int tell_row(struct fsm_ctx *x, struct table_ways *of_table, const struct told_row *old,
                    const struct told_row *new)
{
    int rc = 0;
    for (size_t i = 0; rc >= 0 && i < of_table->count; i++) {
        const struct told_way *way = of_table->all[i];
        if (way == NULL || !told_differs(old, new, way->table, way->columns)) {
            continue;
        }
        rc = old->row.len == 0 ? 0 : way->tell(x, old);
        rc = rc != 0 || new->row.len == 0 ? rc : way->tell(x, new);
        if (rc == TOLD_FOR_ALL_ROWS) {
            of_table->all[i] = NULL;
        }
    }
    return rc < 0 ? rc : 0;
}

/* Every command writes to these tables. Nothing is derived from their rows, so no walk visits them. */
static bool is_history(struct blob table)
{
    return blob_equal(table, blob_str("cluster_audit_events")) ||
           blob_equal(table, blob_str("request_results"));
}

static bool is_read(struct blob table)
{
    if (is_history(table)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(tellings); i++) {
        for (const struct told_way *way = tellings[i]->ways; way->table != NULL; way++) {
            if (table.data[0] == (uint8_t)way->table[0] &&
                blob_equal(table, blob_str(way->table))) {
                return true;
            }
        }
    }
    return false;
}

/* The old row of an update, taken off what is left of them. */
static struct blob take_old(struct blob *rest)
{
    struct mp_reader r;
    mp_reader_init(&r, *rest);
    struct blob row = mp_skip(&r);
    *rest = blob_of(rest->data + row.len, rest->len - row.len);
    return row;
}

/* Both buffers from where telling ended. */
static struct blob rest_of(const struct buf *b, size_t from)
{
    return from >= b->len ? blob_of(NULL, 0) : blob_of(b->data + from, b->len - from);
}

static bool has_leases(struct blob changes)
{
    struct fsm_change c;
    while (fsm_change_next(&changes, &c)) {
        if (blob_equal(c.table, blob_str("service_channel_leases"))) {
            return true;
        }
    }
    return false;
}

static int tell_rows(struct fsm_ctx *x, struct blob changes, struct blob before)
{
    bool leases = has_leases(changes);
    struct table_ways *tables = NULL; /* in the order of f->tables */
    struct fsm_change c;
    int rc = 0;
    while (rc == 0 && fsm_change_next(&changes, &c)) {
        struct blob old = c.op == 'U' ? take_old(&before) : blob_of(NULL, 0);
        if (is_read(c.table)) {
            const struct fsm_table *t = fsm_track_table(x->f, c.table);
            tables = tables != NULL ? tables : xcalloc(x->f->tables_count, sizeof *tables);
            struct table_ways *of_table = &tables[t - x->f->tables];
            if (of_table->table == NULL) {
                collect_ways(t, x->v->level, of_table);
            }
            rc = tell_row(x, of_table, &(struct told_row){t, c.op == 'D' ? c.row : old, leases},
                          &(struct told_row){t, c.op == 'D' ? blob_of(NULL, 0) : c.row, leases});
        }
    }
    free(tables);
    return rc;
}

struct told_mark told_mark(const struct fsm *f)
{
    return (struct told_mark){.changes = f->changes.len, .before = f->before.len};
}

int told_each_change(struct fsm *f, struct told_mark since, told_visit visit, void *data)
{
    const bool told_all = f->told_changes > since.changes;
    struct blob changes = rest_of(&f->changes, told_all ? f->told_changes : since.changes);
    struct blob before = rest_of(&f->before, told_all ? f->told_before : since.before);
    struct fsm_change c;
    int rc = 0;
    if (f->changes.err != 0 || f->before.err != 0) {
        return 0; /* The last record is incomplete, and the engine fails the entry. */
    }
    while (rc == 0 && fsm_change_next(&changes, &c)) {
        const struct blob old_row = c.op == 'U' ? take_old(&before) : blob_of(NULL, 0);
        if (is_history(c.table)) {
            continue;
        }
        const struct fsm_table *t = fsm_track_table(f, c.table);
        const struct told_row row = {.table = t, .row = c.row};
        const struct told_row old = {.table = t, .row = old_row};
        rc = visit(data, &row, &old);
        if (rc == 0 && c.op == 'U') {
            rc = visit(data, &old, &row);
        }
    }
    return rc;
}

void fsm_told_all(struct fsm *f)
{
    f->told_changes = f->changes.len;
    f->told_before = f->before.len;
}

int fsm_tell(struct fsm *f, bool *config_changed)
{
    if (f->vars.level < LEVEL_29 || f->changes.err != 0 || f->before.err != 0) {
        return 0;
    }
    struct fsm_ctx x = {.f = f,
                        .db = f->db,
                        .v = &f->vars,
                        .now_ms = f->vars.time_ms,
                        .index = f->vars.index,
                        .term = f->vars.term,
                        .cluster_id = f->vars.cluster_id,
                        .telling = true};
    /* Telling writes rows, too, which are no news. */
    struct buf copy;
    struct blob changes = rest_of(&f->changes, f->told_changes);
    struct blob before = rest_of(&f->before, f->told_before);
    buf_init(&copy, 2 * FSM_CHANGES_MAX);
    buf_add(&copy, changes.data, changes.len);
    buf_add(&copy, before.data, before.len);
    int rc = copy.err != 0 ? copy.err
                           : tell_rows(&x, blob_of(copy.data, changes.len),
                                       blob_of(copy.data + changes.len, before.len));
    buf_fini(&copy);
    fsm_told_all(f);
    *config_changed = *config_changed || x.config_changed;
    return rc;
}

static int finish_entry(struct fsm *f, bool *config_changed)
{
    const int rc = fsm_peering_lists_update(f);
    return rc != 0 ? rc : fsm_tell(f, config_changed);
}

static int finish_command(struct fsm_ctx *x, size_t changes_from, size_t before_from)
{
    const struct told_mark since = {.changes = changes_from, .before = before_from};
    int rc = access_review(x, since);
    rc = rc != 0 ? rc : accreditations_reconcile(x, since);
    return rc != 0 ? rc : fsm_peering_users_follow(x, since);
}

const struct fsm_telling fsm_telling = {.cut_node = cut_node,
                                        .cut_cluster = cut_cluster,
                                        .changed = finish_entry,
                                        .applied = finish_command};
