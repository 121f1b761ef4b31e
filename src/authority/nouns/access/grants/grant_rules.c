#include "authority/nouns/access/grants/grant_rules.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/node_config/peers.h"
#include "base/text.h"
#include "wire/access_rules.h"
#include "wire/grant_hours.h"
#include "wire/vpn_routes.h"

/* --- a new grant --- */

struct subnet {
    char name[NAME_MAX_BYTES + 1];
    char range[VPN_NETWORK_MAX_BYTES + 1];      /* as users see it */
    char real_range[VPN_NETWORK_MAX_BYTES + 1]; /* "": the subnet is not mapped */
};

static int find_subnet(struct fsm_ctx *x, const struct grant_create *b, struct subnet *ret)
{
    char id[UUID_TEXT_MAX];
    if (b->pattern.len > 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_with_wildcard),
                          "cannot use --to with a wildcard: name one subnet or exit node in "
                          "--resource");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT r.name, r.target_ref, coalesce(v.real_network, '') AS real_network FROM"
        " vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE v.id = ?",
        fsm_id(&b->resource_id, id));
    int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        text_copy(ret->range, sizeof ret->range, blob_str(db_col_text(st, "target_ref")));
        text_copy(ret->real_range, sizeof ret->real_range,
                  blob_str(db_col_text(st, "real_network")));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_requires_network),
                          "cannot use --to: the resource is not a subnet or an exit node");
    }
    return rc < 0 ? rc : 0;
}

static int check_within(const struct access_rule *rule, const char *range, struct errmsg *em)
{
    char text[VPN_NETWORK_MAX_BYTES + 1];
    struct vpn_network network;
    struct vpn_network part;
    int rc = vpn_network_parse(blob_str(range), &network, em);
    if (rc != 0) {
        return rc;
    }
    vpn_part_format(&rule->range, text);
    return vpn_part_parse(blob_str(text), &network, &part, em);
}

static int add_rule(struct fsm_ctx *x, const struct subnet *subnet, struct blob text,
                    struct buf *out)
{
    enum { QUOTED_MAX = 64 };
    struct errmsg em = ERRMSG_INIT;
    struct access_rule rule;
    char quoted[QUOTED_MAX];
    if (access_rule_parse(text, &rule, &em) != 0) {
        const bool printable = text_is_clean((const char *)text.data, text.len);
        text_copy(quoted, sizeof quoted, printable ? text : blob_str(""));
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_invalid),
                          "invalid access rule \"%s\": %s", quoted, em.text);
    }
    if (check_within(&rule, subnet->range, &em) != 0) {
        const bool real = check_within(&rule, subnet->real_range, &ERRMSG_INIT) == 0;
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_outside_network),
                          "invalid access rule for %s: %s%s", subnet->name, em.text,
                          real ? " (rules use the mapped addresses of --as)" : "");
    }
    if (out->len > 0) {
        buf_add_str(out, " ");
    }
    access_rule_format(&rule, out);
    return 0;
}

int grant_rules_store(struct fsm_ctx *x, const struct grant_create *b, const char *grant_id)
{
    struct subnet subnet = {.name = ""};
    struct mp_reader r;
    struct buf rules;
    if (b->access_rules.count == 0) {
        return 0;
    }
    buf_init(&rules, GRANT_RULES_MAX_BYTES);
    mp_reader_init(&r, b->access_rules.raw);
    int rc = find_subnet(x, b, &subnet);
    for (uint32_t i = 0; rc == 0 && i < b->access_rules.count; i++) {
        const struct blob text = mp_get_str(&r, CMD_BODY_MAX);
        rc = add_rule(x, &subnet, r.err == 0 ? text : blob_str(""), &rules);
    }
    if (rc == 0 && rules.err != 0) {
        rc = fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(access_rules_too_long),
                        "the access rules of a grant can have at most %d characters: combine "
                        "addresses or ports into ranges",
                        GRANT_RULES_MAX_BYTES);
    }
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db,
                                        "UPDATE access_grants SET access_rules = ? WHERE id = ?");
        db_bind_opt(st, buf_blob(&rules));
        db_bind_text(st, grant_id);
        rc = db_run(st);
    }
    buf_fini(&rules);
    return rc;
}

/* --- the grants that add up --- */

/* ?1 is the user or node, and ?2 the subnet. A wildcard grant may require a recording, which no tunnel can provide. */
#define GRANTS_FOR_SUBNET(grants)                                                              \
    "SELECT DISTINCT g.id, coalesce(g.access_rules, '') AS access_rules, g.expires_at,"        \
    " g.max_session_ms, coalesce(g.hours, '') AS hours, g.approval, g.wireguard FROM " grants " WHERE r.id" \
    " = ?2 AND g.record IS NOT 'must' ORDER BY g.approval, g.access_rules IS NOT NULL, g.id"

/* A grant that does not fit is left out, which only narrows the lease. */
static void add_grant(const struct lease_grant *grant, struct buf *raw, uint32_t *count)
{
    const size_t len = raw->len;
    const uint32_t count_before = *count;
    msg_list_add(&lease_grant_desc, grant, raw, count);
    if (raw->len > LEASE_RULES_MAX_BYTES || *count > LEASE_GRANTS_MAX) {
        raw->len = len;
        *count = count_before;
    }
}

/* Adds the other grants of the lease's holder, each with its conditions: a configuration does not depend on the time, so the
 * gateway evaluates them. Sets ret_whole if one of them allows the whole subnet for as long as the lease lasts. */
static int add_other_grants(struct db *state, struct db_stmt *lease, struct buf *raw,
                            uint32_t *count, bool *ret_whole)
{
    const char *user_id = db_col_text(lease, "user_id");
    const bool is_user = user_id[0] != '\0';
    int rc = 0;
    struct db_stmt *st = db_prepare(
        state, is_user ? GRANTS_FOR_SUBNET(FSM_GRANTS_OF_USER_FOR("?1", "SELECT ?2"))
                       : GRANTS_FOR_SUBNET(FSM_GRANTS_OF_NODE("?1")));
    db_bind_text(st, is_user ? user_id : db_col_text(lease, "entry_node_id"));
    db_bind_text(st, db_col_text(lease, "resource_id"));
    while (!*ret_whole && (rc = db_step(st)) == 1) {
        if (db_col_int(st, "approval") != 0 ||
            (db_col_int(lease, "of_wireguard") != 0 && !db_col_is_null(st, "wireguard")) ||
            strcmp(db_col_text(st, "id"), db_col_text(lease, "grant_id")) == 0) {
            continue;
        }
        struct lease_grant grant = {.access_rules = blob_str(db_col_text(st, "access_rules")),
                                    .expires_at_ms = db_col_int(st, "expires_at"),
                                    .max_session_ms = db_col_int(st, "max_session_ms"),
                                    .hours = blob_str(db_col_text(st, "hours"))};
        if (grant.expires_at_ms >= db_col_int(lease, "expires_at")) {
            grant.expires_at_ms = 0;
        }
        if (grant.access_rules.len == 0) {
            grant.access_rules = blob_str(ACCESS_RULE_ALL);
            *ret_whole = grant.expires_at_ms == 0 && grant.max_session_ms == 0 &&
                         grant.hours.len == 0;
        }
        add_grant(&grant, raw, count);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int restrict_lease(struct db *state, struct db_stmt *row, enum lease_rules_scope scope,
                          struct buf *raw, struct config_lease *lease)
{
    uint32_t count = 0;
    bool whole = false;
    /* The lease's own grant needs no conditions, because the lease and its sessions end with them. */
    add_grant(&(struct lease_grant){.access_rules = blob_str(db_col_text(row, "access_rules"))},
              raw, &count);
    const struct mp_list own = {.raw.len = raw->len, .count = count};
    int rc = add_other_grants(state, row, raw, &count, &whole);
    if (rc != 0 || whole) {
        return rc;
    }
    lease->serves = false;
    lease->serves_restricted = true;
    switch (scope) {
        case LEASE_RULES_ALL:
            lease->grants = (struct mp_list){.raw = buf_blob(raw), .count = count};
            break;
        case LEASE_RULES_OWN_GRANT:
            lease->grants = (struct mp_list){.raw = blob_of(raw->data, own.raw.len),
                                             .count = own.count};
            break;
        case LEASE_RULES_NONE:
            break;
    }
    return raw->err;
}

int grant_rules_restrict_lease(struct db *state, const char *lease_id, enum lease_rules_scope scope,
                               struct buf *raw, struct config_lease *lease)
{
    struct db_stmt *st = fsm_select(
        state,
        "SELECT coalesce(l.user_id, '') AS user_id, l.entry_node_id, l.resource_id, l.grant_id,"
        " EXISTS (SELECT 1 FROM admin_devices WHERE delegated_key = l.device_key) AS of_wireguard,"
        " l.expires_at, g.access_rules FROM service_channel_leases l JOIN access_grants g ON g.id ="
        " l.grant_id WHERE l.id = ? AND g.access_rules IS NOT NULL",
        lease_id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = restrict_lease(state, st, scope, raw, lease);
    }
    db_done(st);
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
    return fsm_nodes_config(x, fsm_select(x->db, sql, told_text(row, column, value)));
}

int grant_rules_tell_grant(struct fsm_ctx *x, const struct told_row *row)
{
    char pattern[TOLD_TEXT_MAX + 1];
    if (told_text(row, "pattern", pattern)[0] != '\0') {
        return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("r.name GLOB ?1"), row, "pattern");
    }
    return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("r.id = ?1"), row, "resource_id");
}

int grant_rules_tell_user(struct fsm_ctx *x, const struct told_row *row)
{
    return tell_gateways(x, GATEWAYS_OF_RESTRICTED_LEASES("l.user_id = ?1"), row, "user_id");
}

int grant_rules_tell_node(struct fsm_ctx *x, const struct told_row *row)
{
    return tell_gateways(
        x, GATEWAYS_OF_RESTRICTED_LEASES("l.user_id IS NULL AND l.entry_node_id = ?1"), row,
        "node_id");
}
