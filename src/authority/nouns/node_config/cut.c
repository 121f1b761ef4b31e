/* What a configuration says: the part of one node, and the part that every node is told. */
#include "authority/state/fsm_cut.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/membership/api_address.h"
#include "authority/nouns/membership/gate_settings.h"
#include "authority/nouns/operations/fault.h"
#include "authority/nouns/node_config/told.h"
#include "wire/cmd.h"

static int finish(const struct cut *c, int rc)
{
    for (size_t i = 0; rc == 0 && i < CUT_BUF_COUNT; i++) {
        rc = c->buf[i].err;
    }
    return rc;
}

/* --- one node's part --- */

static int cut_names(struct db *state, const char *id, struct cut *c)
{
    struct db_stmt *st = db_prepare(state, "SELECT n.name, n.fingerprint, n.config_index,"
                                           " m.membership_status, m.cluster_id FROM nodes n"
                                           " JOIN cluster_memberships m ON m.node_id = n.id"
                                           " WHERE n.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(c->node_name, sizeof c->node_name, "%s", db_col_text(st, "name"));
        (void)snprintf(c->membership, sizeof c->membership, "%s",
                       db_col_text(st, "membership_status"));
        c->config_index = (uint64_t)db_col_int(st, "config_index");
        if (hex_decode(db_col_text(st, "fingerprint"), c->fingerprint, sizeof c->fingerprint) !=
                0 ||
            uuid_parse(db_col_text(st, "cluster_id"), &c->body.cluster_id) != 0) {
            rc = -ERR_CORRUPT;
        }
    }
    db_done(st);
    return rc == 1 ? 0 : rc == 0 ? -ERR_NOT_FOUND : rc;
}

static void cut_roles(struct db *state, const char *id, struct cut *c)
{
    struct db_stmt *st = db_prepare(state,
                                    "SELECT role, coalesce(organization_id, '') AS organization_id"
                                    " FROM node_role_assignments"
                                    " WHERE node_id = ? AND status = 'active' ORDER BY id");
    db_bind_text(st, id);
    uint32_t count = 0;
    while (db_step(st) == 1) {
        struct config_role row = {
            .role = blob_str(db_col_text(st, "role")),
            .organization_id = blob_str(db_col_text(st, "organization_id")),
        };
        msg_list_add(&config_role_desc, &row, &c->buf[CUT_ROLES], &count);
    }
    db_done(st);
    c->body.roles = (struct mp_list){.raw = buf_blob(&c->buf[CUT_ROLES]), .count = count};
}

static void cut_organization_relays(struct db *state, const char *id, struct cut *c);

int cut_node(struct db *state, unsigned level, const struct uuid *node_id, struct cut *c)
{
    char id[UUID_TEXT_MAX];
    uuid_format(node_id, id);
    int rc = cut_names(state, id, c);
    if (rc != 0) {
        return rc;
    }
    if (strcmp(c->membership, "active") == 0) { /* a disabled one authorizes nothing */
        cut_roles(state, id, c);
        if (level >= LEVEL_30) {
            cut_organization_relays(state, id, c);
        }
        rc = cut_node_mesh(state, level, id, c);
        rc = rc != 0 ? rc : cut_node_access(state, level, id, c);
        rc = rc != 0 ? rc : told_cut(state, level, id, c);
    }
    if (rc != 0) {
        return rc;
    }
    struct mp_writer w;
    mp_writer_init(&w, &c->buf[CUT_SCOPES]);
    mp_put_str(&w, "node");
    c->body.node_id = *node_id;
    c->body.scopes = (struct mp_list){.raw = buf_blob(&c->buf[CUT_SCOPES]), .count = 1};
    c->body.node_name = blob_str(c->node_name);
    c->body.membership_status = blob_str(c->membership);
    return finish(c, 0);
}

/* --- every node's part --- */

static void cut_authorities(struct db *state, unsigned level, struct cut *c)
{
    struct db_stmt *st = db_prepare(
        state, "SELECT a.node_id, a.address, a.issuer_fingerprint, a.status, n.name"
               " FROM cluster_authorities a JOIN nodes n ON n.id = a.node_id"
               " WHERE a.status <> 'removed' ORDER BY a.node_id");
    uint32_t count = 0;
    while (db_step(st) == 1) {
        uint8_t fingerprint[PKI_HASH_BYTES];
        struct api_addresses_of_node api = {.direct = ""};
        if (level >= LEVEL_31) {
            api_addresses_of_node(state, db_col_text(st, "node_id"), &api);
        }
        struct config_authority row = {
            .name = blob_str(db_col_text(st, "name")),
            .address = blob_str(db_col_text(st, "address")),
            .issuer_fingerprint = blob_of(fingerprint, sizeof fingerprint),
            .status = blob_str(db_col_text(st, "status")),
            .api_address = blob_str(api.direct),
            .api_url_address = blob_str(api.by_url),
        };
        if (uuid_parse(db_col_text(st, "node_id"), &row.node_id) == 0 &&
            hex_decode(db_col_text(st, "issuer_fingerprint"), fingerprint, sizeof fingerprint) ==
                0) {
            msg_list_add(&config_authority_desc, &row, &c->buf[CUT_AUTHORITIES], &count);
        }
    }
    db_done(st);
    c->body.authorities = (struct mp_list){.raw = buf_blob(&c->buf[CUT_AUTHORITIES]),
                                           .count = count};
}

static struct mp_list fingerprints(struct db_stmt *st, struct buf *out)
{
    struct mp_writer w;
    uint32_t count = 0;
    mp_writer_init(&w, out);
    while (db_step(st) == 1) {
        uint8_t fingerprint[PKI_HASH_BYTES];
        if (hex_decode(db_col_text(st, "fingerprint"), fingerprint, sizeof fingerprint) == 0) {
            mp_put_bin(&w, blob_of(fingerprint, sizeof fingerprint));
            count++;
        }
    }
    db_done(st);
    return (struct mp_list){.raw = buf_blob(out), .count = count};
}

/* As many as there are, or fit: where a majority signs, who is not among the newest cannot show that it is a member. */
static int64_t revoked_told(struct db *state, unsigned level)
{
    int64_t sets = 0;
    return level >= LEVEL_29 &&
                   fsm_one_int(db_prepare(state, "SELECT count(*) FROM authority_sets"), &sets) ==
                       1 &&
                   sets > 0
               ? REVOKED_TOLD_MAX
               : INT64_MAX;
}

/* Banned keys whose certificates could still be valid (older ones are refused by their expiry), and
 * apart from them the CAs of removed authorities. */
static void cut_revocations(struct db *state, unsigned level, int64_t at_ms, struct cut *c)
{
    struct db_stmt *st = db_prepare(
        state, "SELECT fingerprint FROM (SELECT fingerprint FROM banned_keys"
               " WHERE (not_after IS NULL OR not_after >= ?1) AND fingerprint NOT IN"
               " (SELECT issuer_fingerprint FROM cluster_authorities)"
               " ORDER BY banned_at DESC, fingerprint LIMIT ?2) ORDER BY fingerprint");
    db_bind_int(st, at_ms);
    db_bind_int(st, revoked_told(state, level));
    c->body.revocations = fingerprints(st, &c->buf[CUT_REVOCATIONS]);
    st = db_prepare(state, "SELECT issuer_fingerprint AS fingerprint FROM"
                           " cluster_authorities WHERE status = 'removed'"
                           " ORDER BY issuer_fingerprint");
    c->body.retired_issuers = fingerprints(st, &c->buf[CUT_RETIRED]);
    st = db_prepare(state, "SELECT n.fingerprint FROM nodes n JOIN cluster_memberships m"
                           " ON m.node_id = n.id WHERE m.membership_status = 'disabled'"
                           " ORDER BY n.fingerprint");
    c->body.disabled_keys = fingerprints(st, &c->buf[CUT_DISABLED]);
}

/* The rows of one node come one after the other; its roles become one entry. A node that relays for
 * everybody does not lose that by an assignment for one organization beside it. */
#define RELAYS_FROM_                                                                       \
    " FROM node_role_assignments r JOIN nodes n ON n.id = r.node_id"                       \
    " JOIN cluster_memberships m ON m.node_id = n.id"
#define RELAYS_COLUMNS_                                                                    \
    "SELECT n.id, n.address, max(r.role = 'relay-node') AS relay,"                         \
    " max(r.role = 'core-mesh') AS core,"                                                  \
    " CASE WHEN max(r.organization_id IS NULL) THEN '' ELSE min(r.organization_id) END"    \
    " AS organization_id"
#define RELAYS_WHERE_(roles)                                                               \
    " WHERE m.membership_status = 'active' AND r.role IN (" roles ")"                      \
    " AND r.status = 'active' AND n.identity_state = 'active'"                             \
    " AND coalesce(n.address, '') <> ''"
#define RELAY_ROLES_ "'relay-node', 'core-mesh'"
#define PLACED_(roles) PLACED_WHERE_(roles, "", "max(r.role = 'entry-node')", "")
#define PLACED_WHERE_(roles, where, entry, having)                                                  \
    RELAYS_COLUMNS_ ", " entry " AS entry,"                               \
                    " coalesce(s.region, '') AS region,"                                   \
                    " coalesce(s.bandwidth_mbps, 0) AS bandwidth_mbps,"                    \
                    " coalesce(s.trust, 100) AS trust" RELAYS_FROM_                        \
                    " LEFT JOIN node_mesh_settings s ON s.node_id = n.id" RELAYS_WHERE_(   \
                        roles) where " AND coalesce(s.kind, 'auto') <> 'thin'"                  \
                    " GROUP BY n.id" having " ORDER BY n.id LIMIT ?"
#define RELAYS_ORDER_ " GROUP BY n.id ORDER BY n.id LIMIT ?"

/* As long as nobody has the role for everybody, the authorities do its work. CROSS JOIN: no member is looked
 * at. */
#define AUTHORITIES_AS_RELAYS_(trust, where)                                               \
    "SELECT n.id, n.address, 1 AS relay, 0 AS core, 0 AS entry, '' AS organization_id,"                \
    " coalesce(s.region, '') AS region, coalesce(s.bandwidth_mbps, 0) AS bandwidth_mbps,"  \
    " " trust " AS trust FROM cluster_authorities a"                                       \
    " CROSS JOIN nodes n ON n.id = a.node_id CROSS JOIN cluster_memberships m ON m.node_id = n.id"     \
    " LEFT JOIN node_mesh_settings s ON s.node_id = n.id"                                  \
    " WHERE " where " AND m.membership_status = 'active'"                                  \
    " AND n.identity_state = 'active' AND coalesce(n.address, '') <> ''"                   \
    " AND coalesce(s.kind, 'auto') <> 'thin' AND NOT EXISTS (SELECT 1 FROM"                \
    " node_role_assignments o WHERE o.node_id = n.id AND o.status = 'active' AND"          \
    " o.role IN (" RELAY_ROLES_ ", 'entry-node')) ORDER BY n.id LIMIT ?"
#define RELAYS_UNTIL_OTHERS_DO_ AUTHORITIES_AS_RELAYS_("coalesce(s.trust, 100)", "a.status = 'voter'")
/* A node that uses the HTTPS fallback reaches no other relay. The lowest trust keeps other traffic on the assigned relays. */
#define RELAYS_FOR_FALLBACK_                                                               \
    AUTHORITIES_AS_RELAYS_("0", "a.status = 'voter' AND iif(json_valid(n.facts),"          \
                                " json_extract(n.facts, '$.serves_fallback'), 0) = 1")

/* Whether one of them relays for everybody. */
static bool put_relays(struct db_stmt *st, bool placed, uint32_t *count, struct buf *out)
{
    bool any = false;
    db_bind_int(st, RELAYS_MAX - *count);
    while (db_step(st) == 1) {
        struct config_relay row = {
            .address = blob_str(db_col_text(st, "address")),
            .organization_id = blob_str(db_col_text(st, "organization_id")),
        };
        row.roles |= db_col_int(st, "relay") != 0 ? CONFIG_RELAY_NODE : 0;
        row.roles |= db_col_int(st, "core") != 0 ? CONFIG_CORE_MESH : 0;
        row.roles |= placed && db_col_int(st, "entry") != 0 ? CONFIG_ENTRY_NODE : 0;
        any = any || ((row.roles & CONFIG_RELAY_NODE) != 0 && row.organization_id.len == 0);
        if (placed) {
            row.region = blob_str(db_col_text(st, "region"));
            row.bandwidth_mbps = (uint64_t)db_col_int(st, "bandwidth_mbps");
            row.distrust = TRUST_LEVEL_MAX - (uint64_t)db_col_int(st, "trust");
        }
        if (uuid_parse(db_col_text(st, "id"), &row.node_id) == 0) {
            msg_list_add(&config_relay_desc, &row, out, count);
        }
    }
    db_done(st);
    return any;
}

static void cut_relays(struct db *state, unsigned level, struct cut *c)
{
    bool placed = level >= LEVEL_MESH;
    /* A thin node relays for nobody, whatever its roles. */
    struct db_stmt *st = db_prepare(
        state, level >= LEVEL_30
                   ? PLACED_WHERE_(CUT_RELAY_ROLES, "",
                                   "max(r.role = 'entry-node' AND r.organization_id IS NULL)",
                                   " HAVING max(r.organization_id IS NULL)")
               : level >= LEVEL_29 ? PLACED_(RELAY_ROLES_ ", 'entry-node'")
               : placed            ? PLACED_(RELAY_ROLES_)
                        : RELAYS_COLUMNS_ RELAYS_FROM_ RELAYS_WHERE_(RELAY_ROLES_) RELAYS_ORDER_);
    uint32_t count = 0;
    if (!put_relays(st, placed, &count, &c->buf[CUT_RELAYS]) && level >= LEVEL_29) {
        (void)put_relays(db_prepare(state, RELAYS_UNTIL_OTHERS_DO_), placed, &count,
                         &c->buf[CUT_RELAYS]);
    } else if (level >= LEVEL_31) {
        (void)put_relays(db_prepare(state, RELAYS_FOR_FALLBACK_), placed, &count,
                         &c->buf[CUT_RELAYS]);
    }
    c->body.relays = (struct mp_list){.raw = buf_blob(&c->buf[CUT_RELAYS]), .count = count};
}

#define ROLES_OF_NODE_ " FROM node_role_assignments WHERE node_id = ?1 AND status = 'active'"
/* The organizations of a client device's user, or the one that the device is limited to. */
#define ORGANIZATIONS_OF_CLIENT_                                                           \
    "SELECT b.organization_id FROM nodes c JOIN admin_devices d ON d.id = c.device_id JOIN" \
    " admin_role_bindings b ON b.user_id = d.user_id WHERE c.id = ?1 AND b.organization_id <> ''" \
    " AND coalesce(d.organization_id = b.organization_id, 1)"

/* Returns the statement for the node's own list of relays, or NULL. Most nodes have none, and are spared the larger query. */
static const char *organization_relays_sql(struct db *state, const char *id)
{
    if (fsm_exists(fsm_select(state,
                              "SELECT 1" ROLES_OF_NODE_ " AND role IN (" CUT_RELAY_ROLES
                              ") UNION ALL"
                              " SELECT 1 FROM cluster_authorities WHERE node_id = ?1 AND status <>"
                              " 'removed'",
                              id)) == 1) {
        return PLACED_WHERE_(CUT_RELAY_ROLES, " AND ?1 IS NOT NULL", "max(r.role = 'entry-node')",
                             " HAVING NOT max(r.organization_id IS NULL)");
    }
    if (fsm_exists(fsm_select(state, "SELECT 1" ROLES_OF_NODE_ " AND organization_id IS NOT NULL",
                              id)) == 1) {
        return PLACED_WHERE_(CUT_RELAY_ROLES,
                             " AND (r.organization_id IS NULL OR r.organization_id IN (SELECT"
                             " organization_id" ROLES_OF_NODE_ "))",
                             "max(r.role = 'entry-node')",
                             " HAVING NOT max(r.organization_id IS NULL)");
    }
    if (fsm_exists(fsm_select(state, ORGANIZATIONS_OF_CLIENT_, id)) == 1) {
        return PLACED_WHERE_("'entry-node'",
                             " AND r.organization_id IN (" ORGANIZATIONS_OF_CLIENT_ ")", "1", "");
    }
    return NULL;
}

/* From level 30, a relay that serves only organizations is listed for other relays, for authorities and for the hosts of those
 * organizations. A client device receives the entry nodes of its user's organizations. Hosts and client devices learn only the
 * assignments for their own organizations. */
static void cut_organization_relays(struct db *state, const char *id, struct cut *c)
{
    const char *sql = organization_relays_sql(state, id);
    uint32_t count = 0;
    if (sql == NULL) {
        return;
    }
    (void)put_relays(fsm_select(state, sql, id), true, &count,
                     &c->buf[CUT_ORGANIZATION_RELAYS]); /* none relays for all */
    c->body.organization_relays = (struct mp_list){
        .raw = buf_blob(&c->buf[CUT_ORGANIZATION_RELAYS]), .count = count};
}

static int cut_policy(struct db *state, struct cut *c)
{
    struct db_stmt *st = db_prepare(state, "SELECT leaf_life_ms FROM clusters");
    int rc = db_step(st);
    c->body.leaf_life_ms = rc == 1 ? db_col_int(st, "leaf_life_ms") : 0;
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int cut_gate(struct db *state, unsigned level, struct cut *c)
{
    struct gate_settings s;
    const int rc = gate_settings_get(state, level, &s);
    c->gate_key = s.key;
    c->gate_previous_key = s.previous;
    c->body.gate_key = gate_key_blob(&c->gate_key);
    c->body.gate_previous_key = gate_key_blob(&c->gate_previous_key);
    c->body.gate_rotating = s.rotating;
    c->body.gate_enforced = s.enforced;
    return rc;
}

int cut_cluster(struct db *state, unsigned level, struct cut *c)
{
    /* updated_at moves with config_version: the time by which old bans are left out must not move
     * without it. */
    int64_t at_ms = 0;
    struct db_stmt *st = db_prepare(state, "SELECT name, updated_at FROM clusters");
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(c->cluster_name, sizeof c->cluster_name, "%s", db_col_text(st, "name"));
        at_ms = db_col_int(st, "updated_at");
    }
    db_done(st);
    if (rc != 1) {
        return rc == 0 ? -ERR_NOT_FOUND : rc;
    }
    rc = level >= LEVEL_MODEL ? cut_policy(state, c) : 0;
    if (rc != 0) {
        return rc;
    }
    cut_authorities(state, level, c);
    cut_revocations(state, level, at_ms, c);
    if (level >= LEVEL_RELAYS) {
        cut_relays(state, level, c);
    }
    rc = cut_cluster_mesh(state, level, c);
    if (rc != 0) {
        return rc;
    }
    struct fault_settings faults;
    rc = fault_settings_get(state, level, &faults);
    if (rc != 0) {
        return rc;
    }
    rc = recording_settings_cut(state, level, &c->body);
    if (rc != 0) {
        return rc;
    }
    c->body.faults = faults.allowed;
    c->body.peers_prove = level >= LEVEL_SIGNED; /* for nodes of 0.4.0 */
    c->body.cluster_name = blob_str(c->cluster_name);
    return finish(c, cut_gate(state, level, c));
}
