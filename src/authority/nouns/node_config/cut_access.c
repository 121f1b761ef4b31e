/* The leases that a node is told of: those that begin there, and those whose resources it dials. */
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/self_service.h"
#include "authority/nouns/access/web_app.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/node_config/pool_sample.h"
#include "authority/state/fsm_cut.h"
#include "base/buf.h"
#include "base/db.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"
#include "wire/cmd.h"
#include "wire/protocol.h"

static int cut_egress(struct db *state, unsigned level, const char *lease_id, struct buf *raw,
                      struct mp_list *ret)
{
    struct mp_writer w;
    struct pool_sample sample;
    const int rc = pool_sample_of_lease(state, level, lease_id, &sample);
    if (rc != 0) {
        return rc;
    }
    mp_writer_init(&w, raw);
    for (size_t i = 0; i < sample.count; i++) {
        mp_put_uuid(&w, &sample.id[i]);
    }
    *ret = (struct mp_list){.raw = buf_blob(raw), .count = (uint32_t)sample.count};
    return 0;
}

/* From level 30, the serving node records native SSH. An entry node that is not an authority belongs to the user, so an older
 * serving node must refuse the lease. An authority records its browser terminals itself, with a serving node of any version, and
 * refuses a native session unless the serving node confirms the recording. */
static int cut_ssh_recording(struct db *state, unsigned level, struct db_stmt *row,
                             struct config_lease *m)
{
    if (m->ssh_record == RECORD_OFF) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        state,
        level >= LEVEL_GATEWAY_GROUPS
            ? "SELECT 1 FROM cluster_authorities WHERE node_id = ? AND status <> 'removed' AND NOT "
              "EXISTS (SELECT 1 FROM wireguard_delegations WHERE public_key = ?)"
            : "SELECT 1 FROM cluster_authorities WHERE node_id = ? AND status <> 'removed' AND NOT "
              "EXISTS (SELECT 1 FROM admin_devices WHERE delegated_key = ?)",
        db_col_text(row, "entry_node_id"));
    db_bind_text(st, db_col_text(row, "device_key"));
    const int rc = fsm_exists(st);
    if (rc < 0) {
        return rc;
    }
    m->record = rc == 1 ? m->record : RECORD_OFF;
    if (m->ssh_record == RECORD_MUST && m->record != RECORD_MUST) {
        config_lease_require(m, db_col_int(row, "begins") != 0, LEASE_FEATURE_SSH_RECORDING);
    }
    return 0;
}

/* One attempt to build the leases of a node. */
struct leases_pass {
    enum lease_rules_scope scope;
    uint32_t count;
    size_t rules_bytes;
};

/* `memory` holds what the terms point to. */
static int cut_terms(struct db *state, unsigned level, struct db_stmt *row,
                     enum lease_rules_scope scope, struct buf *memory, struct config_lease *m)
{
    const struct lease_cut cut = {.state = state,
                                  .level = level,
                                  .id = db_col_text(row, "id"),
                                  .terms = db_col_blob(row, "terms"),
                                  .scope = scope,
                                  .begins = db_col_int(row, "begins") != 0,
                                  .serves = db_col_int(row, "serves") != 0,
                                  .memory = memory};
    int rc = access_rule_set(level)->cut_lease(&cut, m);
    if (rc == 1) {
        m->serves = false;
        m->serves_restricted = true;
    }
    if (!blob_equal(m->protocol, blob_str("ssh"))) {
        m->ssh_record = RECORD_OFF;
    }
    if (rc < 0) {
        return rc;
    }
    rc = cut_ssh_recording(state, level, row, m);
    if (db_col_int(row, "begins") == 0) {
        m->record = RECORD_OFF;
    }
    return rc;
}

static int cut_lease(struct db *state, unsigned level, struct db_stmt *row, struct cut *c,
                     struct leases_pass *pass)
{
    uint8_t key[PKI_KEY_BYTES];
    char alias[ALIAS_MAX_BYTES + 1];
    struct buf egress;
    struct buf terms;
    bool begins = db_col_int(row, "begins") != 0;
    bool serves = db_col_int(row, "serves") != 0;
    const bool self_service = db_col_int(row, "self_service") != 0;
    struct config_lease m = {
        .device_key = blob_of(key, sizeof key),
        .resource_name = blob_str(db_col_text(row, "name")),
        .organization_id = blob_str(db_col_text(row, "organization_id")),
        .protocol = blob_str(db_col_text(row, "protocol")),
        .login = blob_str(db_col_text(row, "login")),
        .expires_at_ms = db_col_int(row, "expires_at"),
        .serves = serves && !self_service,
        .serves_restricted = serves && self_service,
        .self_service = begins && self_service,
        .whole_name = begins && db_col_int(row, "by_name") == 0,
    };
    if (uuid_parse(db_col_text(row, "id"), &m.lease_id) != 0 ||
        uuid_parse(db_col_text(row, "entry_node_id"), &m.entry_node_id) != 0 ||
        uuid_parse(db_col_text(row, "resource_id"), &m.resource_id) != 0 ||
        hex_decode(db_col_text(row, "device_key"), key, sizeof key) != 0) {
        return -ERR_CORRUPT;
    }
    if (!self_service &&
        protocol_alias(m.protocol, blob_str(db_col_text(row, "target_ref")), alias) != 0) {
        m.alias = blob_str(alias);
    }
    if (serves) {
        m.target = blob_str(db_col_text(row, "target_ref"));
        m.allowed_targets = blob_str(db_col_text(row, "allowed_targets"));
        m.credential = blob_str(db_col_text(row, "credential_ref"));
        m.local_allowed = db_col_int(row, "local_allowed") != 0;
        m.legacy_rdp_allowed = db_col_int(row, "legacy_rdp_allowed") != 0;
    }
    if (begins && level >= LEVEL_30 && blob_equal(m.protocol, blob_str("network")) &&
        strlen(db_col_text(row, "target_ref")) <= VPN_NETWORK_MAX_BYTES) {
        m.network = blob_str(db_col_text(row, "target_ref"));
    }
    struct split_dns_parts dns;
    dns.base[0] = dns.more[0] = '\0';
    int rc = m.network.len == 0
                 ? 0
                 : fsm_vpn_dns_parts(state, level, db_col_text(row, "resource_id"), &dns);
    m.dns = blob_str(dns.base);
    m.dns_more = blob_str(dns.more);
    char network6[IP6_PREFIX_TEXT_MAX] = "";
    if (rc == 0 && m.network.len > 0) {
        rc = fsm_vpn_network6(state, db_col_text(row, "resource_id"), network6);
    }
    m.network6 = blob_str(network6);
    buf_init(&terms, (size_t)2 * LEASE_RULES_MAX_BYTES);
    if (rc == 0) {
        rc = cut_terms(state, level, row, pass->scope, &terms, &m);
        pass->rules_bytes += m.grants.raw.len;
    }
    struct buf identity;
    buf_init(&identity, LEASE_IDENTITY_MAX);
    if (rc == 0 && level >= LEVEL_30 && protocol_is_page(m.protocol)) {
        rc = web_app_put_identity(state, db_col_text(row, "id"), m.grants, false, &identity);
    }
    if (identity.len > 0) {
        config_lease_require(&m, begins, LEASE_FEATURE_IDENTITY_HEADERS);
    }
    if (rc == 0 && (m.serves_if & LEASE_FEATURE_KUBERNETES) != 0) {
        rc = web_app_put_identity(state, db_col_text(row, "id"), m.grants, true, &identity);
    }
    m.identity = blob_of(identity.data, serves ? identity.len : 0);
    buf_init(&egress, (size_t)LEASE_EGRESS_MAX * 32);
    if (rc == 0 && begins) {
        rc = cut_egress(state, level, db_col_text(row, "id"), &egress, &m.egress);
    }
    if (rc == 0) {
        msg_list_add(&config_lease_desc, &m, &c->buf[CUT_LEASES], &pass->count);
    }
    buf_fini(&identity);
    buf_fini(&terms);
    buf_fini(&egress);
    return rc;
}

/* clang-format off */
/* SQL for a FROM and its WHERE: the resources o that node ?1 serves itself, or through a pool. */
#define SERVED_BY_NODE_ "organization_resources o WHERE o.node_id = ?1"
#define SERVED_BY_POOL_ \
    "egress_pool_members p CROSS JOIN organization_resources o ON o.egress_pool_id = p.pool_id WHERE p.node_id = ?1"
#define SERVED_ "SELECT o.id FROM " SERVED_BY_NODE_ " UNION ALL SELECT o.id FROM " SERVED_BY_POOL_
/* A node can serve thousands of resources, and a cluster can have thousands of leases. ?3 says that the leases are fewer. */
#define LEASES_ARE_FEWER_ SERVED_ " LIMIT 1 OFFSET (SELECT count(*) FROM service_channel_leases)"
#define OF_NODE_                                                                                               \
    "SELECT id FROM service_channel_leases WHERE entry_node_id = ?1 UNION ALL SELECT k.id FROM (" SERVED_ ") s" \
    " CROSS JOIN service_channel_leases k ON k.resource_id = s.id WHERE NOT ?3 UNION ALL SELECT k.id FROM"      \
    " service_channel_leases k CROSS JOIN organization_resources o ON o.id = k.resource_id WHERE ?3 AND"        \
    " (o.node_id = ?1 OR o.egress_pool_id IN (SELECT pool_id FROM egress_pool_members WHERE node_id = ?1))"
/* clang-format on */

/* by_name_, terms_, legacy_rdp_, targets_: columns that came later. */
#define LEASES_(by_name_, terms_, legacy_rdp_, targets_) \
    "SELECT * FROM (SELECT l.id, l.entry_node_id, l.resource_id, l.device_key, l.expires_at," \
    " coalesce(u.login, 'node:' || e.name) AS login, r.name, r.organization_id, r.protocol," \
    " coalesce(r.target_ref, '') AS target_ref, coalesce(r.credential_ref, '') AS" \
    " credential_ref, r.local_allowed, l.entry_node_id = ?1 AS begins," \
    " " by_name_ " AS by_name, " terms_ " AS terms, " legacy_rdp_ " AS legacy_rdp_allowed," \
    " " targets_ " AS allowed_targets, (" targets_ ") IS NOT NULL AS self_service," \
    " (coalesce(r.node_id, '') = ?1 OR EXISTS (SELECT 1 FROM egress_pool_members m WHERE" \
    "  m.pool_id = r.egress_pool_id AND m.node_id = ?1)) AS serves" \
    " FROM service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id" \
    " JOIN nodes e ON e.id = l.entry_node_id LEFT JOIN admin_users u ON u.id = l.user_id" \
    " WHERE l.status = 'active' AND l.id IN (" OF_NODE_ "))" \
    " ORDER BY id LIMIT ?2"

static int cut_leases(struct db *state, unsigned level, const char *id, struct cut *c,
                      struct leases_pass *pass)
{
    int rc = fsm_exists(fsm_select(state, SERVED_, id));
    rc = rc == 1 ? fsm_exists(fsm_select(state, LEASES_ARE_FEWER_, id)) : rc;
    if (rc < 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        state, level >= LEVEL_31
                   ? LEASES_("l.by_name", "l.terms", "r.legacy_rdp_allowed", SELF_SERVICE_TARGETS)
               : level >= LEVEL_30
                   ? LEASES_("l.by_name", "NULL", "r.legacy_rdp_allowed", SELF_SERVICE_TARGETS)
               : level >= LEVEL_29 ? LEASES_("l.by_name", "NULL", "0", "NULL")
                                   : LEASES_("1", "NULL", "0", "NULL"));
    db_bind_text(st, id);
    db_bind_int(st, 2 * LEASES_OF_NODE_MAX);
    db_bind_int(st, rc);
    while ((rc = db_step(st)) == 1) {
        rc = cut_lease(state, level, st, c, pass);
        if (rc != 0) {
            break;
        }
    }
    db_done(st);
    c->body.leases = (struct mp_list){.raw = buf_blob(&c->buf[CUT_LEASES]), .count = pass->count};
    return rc;
}

/* Access rules may take this much even if the leases fill their share of the configuration. */
#define RULES_RESERVE_BYTES (32u << 10)

/* A grant that is created later enlarges existing leases. If they no longer fit, rules are left out, which only narrows access. */
int cut_node_access(struct db *state, unsigned level, const char *id, struct cut *c)
{
    static const enum lease_rules_scope scopes[] = {LEASE_RULES_ALL, LEASE_RULES_OWN_GRANT,
                                                    LEASE_RULES_NONE};
    struct buf *leases = &c->buf[CUT_LEASES];
    for (size_t i = 0; level >= LEVEL_ACCESS && i < ARRAY_SIZE(scopes); i++) {
        struct leases_pass pass = {.scope = scopes[i]};
        buf_clear(leases);
        c->rules_omitted = pass.scope != LEASE_RULES_ALL;
        int rc = cut_leases(state, level, id, c, &pass);
        if (rc != 0 || pass.rules_bytes <= RULES_RESERVE_BYTES ||
            (leases->err == 0 && leases->len <= LEASES_BYTES_MAX)) {
            return rc;
        }
    }
    return 0;
}
