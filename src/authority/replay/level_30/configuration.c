/* The terms of a lease in a node's configuration. */
#include "authority/replay/level_30/level_30.h"

#include "authority/replay/level_30/level_30_impl.h"
#include "wire/access_rules.h"
#include "wire/messages/workspace_batch.h"

/* --- the access rules of a subnet --- */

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
    return raw->err != 0 ? raw->err : 1;
}

static int restrict_subnet_lease(struct db *state, const char *lease_id,
                                 enum lease_rules_scope scope, struct buf *raw,
                                 struct config_lease *lease)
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

/* --- SSH accounts --- */

/* An organization administrator can log in with a code that they made for a user, but cannot grant SSH accounts. From level 30, a
 * device that is limited to an organization therefore opens none. Nor does a WireGuard device, whose gateway could
 * put its own SSH key into the request. */
static int cut_ssh_logins(struct db *state, unsigned level, const char *lease_id,
                          struct ssh_logins *ret)
{
    if (level >= LEVEL_30) {
        int rc = fsm_exists(
            fsm_select(state,
                       "SELECT 1 FROM service_channel_leases l JOIN admin_devices d"
                       " ON d.id = l.device_id WHERE l.id = ? AND"
                       " (d.organization_id IS NOT NULL OR d.gateway_node_id IS NOT NULL)",
                       lease_id));
        if (rc != 0) {
            return rc < 0 ? rc : 0;
        }
    }
    return fsm_ssh_logins(state, level, lease_id, ret);
}

static int put_ssh_logins(const struct lease_cut *c, struct config_lease *m)
{
    struct ssh_logins logins = {.until_ms = 0};
    const int rc = cut_ssh_logins(c->state, c->level, c->id, &logins);
    buf_add(c->memory, &logins, sizeof logins);
    if (rc != 0 || c->memory->err != 0) {
        return rc != 0 ? rc : c->memory->err;
    }
    const struct ssh_logins *kept = (const void *)c->memory->data;
    m->ssh_logins = blob_str(kept->now);
    m->ssh_logins_ms = kept->until_ms;
    m->ssh_logins_after = blob_str(kept->until_ms == 0 ? "" : kept->after);
    m->ssh_login_ends = blob_str(c->level >= LEVEL_30 ? kept->ends : "");
    return 0;
}

/* --- the terms of the lease's own grant --- */

#define RECORD_29 "CASE g.record WHEN 'must' THEN 2 WHEN 'try' THEN 1 ELSE 0 END"
#define RECORD_30 "max(" RECORD_29 ", CASE r.record WHEN 'must' THEN 2 WHEN 'try' THEN 1 ELSE 0 END)"
#define OWN_TERMS(record, clipboard)                                                            \
    "SELECT g.max_session_ms, " record " AS record, " clipboard " AS clipboard FROM"             \
    " service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id LEFT JOIN" \
    " access_grants g ON g.id = l.grant_id WHERE l.id = ?"

static bool has_protocol(const struct config_lease *m, const char *protocol)
{
    return blob_equal(m->protocol, blob_str(protocol));
}

int level_30_cut_lease(const struct lease_cut *c, struct config_lease *ret)
{
    struct db_stmt *st = fsm_select(c->state,
                                    c->level >= LEVEL_30   ? OWN_TERMS(RECORD_30, "g.clipboard")
                                    : c->level >= LEVEL_29 ? OWN_TERMS(RECORD_29, "g.clipboard")
                                                           : OWN_TERMS("0", "NULL"),
                                    c->id);
    const int rc = db_step(st);
    if (rc == 1) {
        const bool is_desktop = has_protocol(ret, "vnc") || has_protocol(ret, "rdp");
        const char *way = c->serves && is_desktop ? db_col_text(st, "clipboard") : "";
        ret->max_session_ms = db_col_int(st, "max_session_ms");
        ret->record = (uint64_t)db_col_int(st, "record");
        ret->ssh_record = c->level >= LEVEL_30 ? ret->record : RECORD_OFF;
        ret->clipboard_shut = strcmp(way, "in") == 0     ? BATCH_TO_PAGE
                              : strcmp(way, "out") == 0  ? BATCH_TO_WORKER
                              : strcmp(way, "none") == 0 ? BATCH_BOTH
                                                         : BATCH_NO_WAY;
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (ret->serves && c->level >= LEVEL_29 && has_protocol(ret, "ssh")) {
        return put_ssh_logins(c, ret);
    }
    return c->serves && c->level >= LEVEL_30 && has_protocol(ret, "network")
               ? restrict_subnet_lease(c->state, c->id, c->scope, c->memory, ret)
               : 0;
}
