/* A gateway's report: its settings, the keys with which it asks for its devices' leases, and their last handshakes. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/state/command.h"
#include "wire/messages/vpn_msg.h"

/* SQL: the host of HOST:PORT or [HOST]:PORT. */
#define HOST_OF(endpoint) \
    "trim(substr(" endpoint ", 1, length(rtrim(" endpoint ", '0123456789')) - 1), '[]')"
#define LAST_HOST HOST_OF("last_endpoint")
#define REPORTED_HOST HOST_OF("?3")

/* A node that reports, and the gateway whose devices it serves. Below LEVEL_GATEWAY_GROUPS, the two ids are equal. */
struct reporter {
    const struct uuid *node;
    const char *node_id;
    char gateway_id[UUID_TEXT_MAX];
};

int wireguard_last_address(struct db *db, unsigned level, const char *node_id, const char *key_hex,
                           char ret[IP_TEXT_MAX_BYTES + 1])
{
#define ADDRESS_OF_DEVICE "SELECT coalesce(" LAST_HOST ", '') FROM admin_devices WHERE "
    struct db_stmt *st = fsm_select(db,
                                    level < LEVEL_GATEWAY_GROUPS ? ADDRESS_OF_DEVICE
                                        "gateway_node_id = ? AND delegated_key = ?"
                                                                 : ADDRESS_OF_DEVICE
                                        "id = " SQL_DELEGATED_DEVICE("?2 AND node_id = ?1"),
                                    node_id);
    db_bind_text(st, key_hex);
    return fsm_one_text(st, ret, IP_TEXT_MAX_BYTES + 1);
}

static int is_gateway(struct fsm_ctx *x, const char *node_id)
{
    return fsm_exists(fsm_select(x->db, "SELECT 1 WHERE " SQL_IS_GATEWAY("?1"), node_id));
}

int fsm_wireguard_role_lost(struct fsm_ctx *x, const char *node_id)
{
    const int rc = x->v->level < LEVEL_WIREGUARD ? 1 : is_gateway(x, node_id);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (x->v->level >= LEVEL_GATEWAY_GROUPS) {
        return fsm_gateway_role_lost(x, node_id, "gateway_role_removed");
    }
    return fsm_leases_end(
        x,
        fsm_select(
            x->db,
            "SELECT l.id FROM service_channel_leases l JOIN admin_devices d ON d.id ="
            " l.device_id WHERE l.entry_node_id = ?1 AND d.gateway_node_id = ?1 ORDER BY l.id",
            node_id),
        "gateway_role_removed");
}

int fsm_wireguard_refuse_report(struct fsm_ctx *x, const char *cause)
{
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(wireguard_report_invalid),
                      "invalid report of a WireGuard gateway: %s", cause);
}

static int store_settings(struct fsm_ctx *x, const struct wireguard_report *b, const char *node_id)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network devices;
    char key[WIREGUARD_KEY_TEXT_BYTES + 1];
    if (wireguard_settings_check(b, &em) != 0 ||
        vpn_subnet_parse(b->device_network, &devices, &em) != 0) {
        return fsm_wireguard_refuse_report(x, em.text);
    }
    wireguard_key_format(b->public_key.data, key);
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO wireguard_gateways (node_id, cluster_id, endpoint, public_key, device_network,"
        " device_base, service_network, last_host) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, 0) ON"
        " CONFLICT (node_id) DO UPDATE SET endpoint = ?3, public_key = ?4, device_network = ?5,"
        " device_base = ?6, service_network = ?7 WHERE (endpoint, public_key, device_network,"
        " service_network) <> (?3, ?4, ?5, ?7)",
        node_id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, b->endpoint);
    db_bind_text(st, key);
    db_bind_opt(st, b->device_network);
    db_bind_int(st, devices.base);
    db_bind_opt(st, b->service_network);
    const int rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    return fsm_audit_simple(x, "wireguard_gateway_changed", "node", node_id, "endpoint",
                            b->endpoint);
}

static int check_addresses(struct fsm_ctx *x, const struct wireguard_report *b)
{
    return b->endpoint_addresses.len % 4 == 0
               ? 0
               : fsm_wireguard_refuse_report(x, "the endpoint's addresses are malformed");
}

static int store_support_and_addresses(struct fsm_ctx *x, const struct wireguard_report *b,
                                       const char *node_id)
{
    const int rc = check_addresses(x, b);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE wireguard_gateways SET supports_exits = nullif(?2, 0),"
                                    " endpoint_addresses = nullif(?3, x'') WHERE node_id = ?1",
                                    node_id);
    db_bind_int(st, b->supports_exits);
    db_bind_blob(st, b->endpoint_addresses);
    return db_run(st);
}

/* Returns 1 if the node may serve the devices of r->gateway_id, 0 or an error. */
static int store_member(struct fsm_ctx *x, const struct wireguard_report *b, struct reporter *r)
{
    struct errmsg em = ERRMSG_INIT;
    int rc;
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        text_copy(r->gateway_id, sizeof r->gateway_id, blob_str(r->node_id));
        if ((rc = store_settings(x, b, r->node_id)) != 0 ||
            (x->v->level >= LEVEL_WIREGUARD_EXITS &&
             (rc = store_support_and_addresses(x, b, r->node_id)) != 0)) {
            return rc;
        }
        return 1;
    }
    if (wireguard_settings_check(b, &em) != 0) {
        return fsm_wireguard_refuse_report(x, em.text);
    }
    if ((rc = check_addresses(x, b)) != 0 ||
        (rc = fsm_gateway_store_member(x, r->node_id, b)) != 0) {
        return rc;
    }
    return gateway_served_by(x->db, r->node_id, r->gateway_id);
}

/* Returns 1 if the gateway has the device and the node has not registered this key for it, 0 or an error. */
static int is_new_delegation(struct fsm_ctx *x, const struct reporter *r, const char *id,
                             const char *key)
{
#define UNREVOKED_DEVICE \
    "SELECT 1 FROM admin_devices WHERE id = ?1 AND gateway_node_id = ?2 AND trust_state <> 'revoked' AND "
    const bool has_groups = x->v->level >= LEVEL_GATEWAY_GROUPS;
    struct db_stmt *st = fsm_select(x->db,
                                    has_groups ? UNREVOKED_DEVICE
                                        "id IS NOT " SQL_DELEGATED_DEVICE("?3 AND node_id = ?4")
                                               : UNREVOKED_DEVICE "delegated_key IS NOT ?3",
                                    id);
    db_bind_text(st, r->gateway_id);
    db_bind_text(st, key);
    if (has_groups) {
        db_bind_text(st, r->node_id);
    }
    return fsm_exists(st);
}

/* A release without groups derives the key from the gateway's shared secret, so a former member may have registered the same one. */
static int release_key_of_former_member(struct fsm_ctx *x, const struct reporter *r, const char *id,
                                        const char *key)
{
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "DELETE FROM wireguard_delegations WHERE public_key = ? AND device_id = ? AND node_id NOT"
        " IN (SELECT node_id FROM wireguard_members WHERE gateway_id = ?)",
        key);
    db_bind_text(st, id);
    db_bind_text(st, r->gateway_id);
    return db_run(st);
}

static int check_key_is_unused(struct fsm_ctx *x, struct blob key, const char *key_hex)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT 1 FROM admin_devices WHERE public_key = ? UNION ALL"
                                    " SELECT 1 FROM node_identities WHERE public_key = ?",
                                    key_hex);
    db_bind_blob(st, key);
    int rc = fsm_exists(st);
    if (rc == 0) {
        rc = wireguard_key_is_delegated(x->db, x->v->level, key_hex);
    }
    if (rc != 1) {
        return rc;
    }
    return fsm_wireguard_refuse_report(x, "a delegated key is already in use");
}

static int replace_key(struct fsm_ctx *x, const struct reporter *r, const char *id, const char *key)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM service_channel_leases WHERE entry_node_id = ? AND device_id = ?"
        " ORDER BY id",
        r->node_id);
    db_bind_text(st, id);
    const int rc = fsm_leases_end(x, st, "key_replaced");
    if (rc != 0) {
        return rc;
    }
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        st = fsm_select(x->db, "UPDATE admin_devices SET delegated_key = ? WHERE id = ?", key);
        db_bind_text(st, id);
        return db_run(st);
    }
    st = fsm_select(x->db,
                    "INSERT INTO wireguard_delegations (public_key, device_id, node_id, cluster_id)"
                    " VALUES (?1, ?2, ?3, ?4) ON CONFLICT (node_id, device_id) DO UPDATE SET"
                    " public_key = ?1",
                    key);
    db_bind_text(st, id);
    db_bind_text(st, r->node_id);
    db_bind_text(st, x->cluster_id);
    return db_run(st);
}

/* The signature proves that the node holds the key, so it cannot claim the key of another device. */
static int store_delegation(struct fsm_ctx *x, const struct reporter *r, struct blob encoded)
{
    struct wireguard_delegation d;
    uint8_t bytes[WIREGUARD_DELEGATION_BYTES];
    char id[UUID_TEXT_MAX], key[HEX32];
    if (msg_decode(&wireguard_delegation_desc, MSG_STRICT, encoded, &d) != 0) {
        return fsm_wireguard_refuse_report(x, "a delegation is malformed");
    }
    wireguard_delegation_bytes(r->node, &d.device_id, bytes);
    if (pki_verify(d.key.data, WIREGUARD_DELEGATION_DOMAIN, blob_of(bytes, sizeof bytes),
                   d.signature) != 0) {
        return fsm_wireguard_refuse_report(x, "a delegated key did not sign its delegation");
    }
    int rc = is_new_delegation(x, r, fsm_id(&d.device_id, id), fsm_hex(d.key, key));
    if (rc != 1 || (rc = release_key_of_former_member(x, r, id, key)) != 0 ||
        (rc = check_key_is_unused(x, d.key, key)) != 0 || (rc = replace_key(x, r, id, key)) != 0) {
        return rc;
    }
    return fsm_device_audit(x, "device_key_delegated", id, blob_of(NULL, 0));
}

/* A session keeps the address at which it began, so this event is the record of a device that roams. */
static int audit_move(struct fsm_ctx *x, const char *gateway_id, const char *id,
                      struct blob endpoint)
{
    struct fsm_json j;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT u.login, d.name, " REPORTED_HOST " AS source_address, " LAST_HOST
        " AS previous_address"
        " FROM admin_devices d JOIN admin_users u ON u.id = d.user_id"
        " WHERE d.id = ?1 AND d.gateway_node_id = ?2 AND source_address <> previous_address",
        id);
    db_bind_text(st, gateway_id);
    db_bind_opt(st, endpoint);
    fsm_json_begin(&j);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "login", db_col_text(st, "login"));
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        fsm_json_text(&j, "source_address", db_col_text(st, "source_address"));
        fsm_json_text(&j, "previous_address", db_col_text(st, "previous_address"));
    }
    db_done(st);
    if (rc == 1) {
        const struct fsm_audit a = {
            .event = "device_address_changed", .subject_type = "device", .subject_id = id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rc;
}

/* A member can report a handshake after the device has moved to another member. Returns 1 in that case, 0 or an error. */
static int is_superseded(struct fsm_ctx *x, const char *id, int64_t at_ms)
{
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        return 0;
    }
    /* A time in the future was stored before the cluster's clock was set back. */
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT 1 FROM admin_devices WHERE id = ? AND last_handshake_at"
                                    " > ? AND last_handshake_at <= ?",
                                    id);
    db_bind_int(st, at_ms);
    db_bind_int(st, x->now_ms);
    return fsm_exists(st);
}

static int store_handshake(struct fsm_ctx *x, const char *gateway_id, struct blob encoded)
{
    struct wireguard_handshake h;
    char id[UUID_TEXT_MAX];
    if (msg_decode(&wireguard_handshake_desc, MSG_STRICT, encoded, &h) != 0 || h.at_ms <= 0 ||
        !wireguard_endpoint_is_valid(h.endpoint)) {
        return fsm_wireguard_refuse_report(x, "a handshake is malformed");
    }
    int rc = is_superseded(x, fsm_id(&h.device_id, id), h.at_ms);
    if (rc == 1) {
        return 0;
    }
    if (rc < 0) {
        return rc;
    }
    if (x->v->level >= LEVEL_AUDITED_DEVICE_MOVES &&
        (rc = audit_move(x, gateway_id, id, h.endpoint)) != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE admin_devices SET last_handshake_at = ?3, last_endpoint"
                                    " = ?4 WHERE id = ?1 AND gateway_node_id = ?2",
                                    id);
    db_bind_text(st, gateway_id);
    db_bind_int(st, h.at_ms < x->now_ms ? h.at_ms : x->now_ms);
    db_bind_opt(st, h.endpoint);
    return db_run(st);
}

static int store_device_reports(struct fsm_ctx *x, const struct wireguard_report *b,
                                const struct reporter *reporter)
{
    struct mp_reader r;
    int rc = fsm_gateway_assign_addresses(x, reporter->gateway_id, b->proposals);
    mp_reader_init(&r, b->delegations.raw);
    for (uint32_t i = 0; rc == 0 && i < b->delegations.count; i++) {
        rc = store_delegation(x, reporter, mp_get_bin(&r, CMD_BODY_MAX));
    }
    mp_reader_init(&r, b->handshakes.raw);
    for (uint32_t i = 0; rc == 0 && i < b->handshakes.count; i++) {
        rc = store_handshake(x, reporter->gateway_id, mp_get_bin(&r, CMD_BODY_MAX));
    }
    return rc;
}

COMMAND_OF_NOBODY(wireguard_report);

int fsm_wireguard_report(struct fsm_ctx *x, const struct wireguard_report *b)
{
    struct fsm_node n;
    struct mp_doc d;
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    rc = rc != 0 ? rc : fsm_node_is_actor(x, &n);
    if (rc != 0) {
        return rc;
    }
    rc = is_gateway(x, n.id);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(wireguard_role_required),
                          "node %s does not have the role " WIREGUARD_ROLE, n.name);
    }
    struct reporter reporter = {.node = &b->node_id, .node_id = n.id};
    if (rc == 1 && (rc = store_member(x, b, &reporter)) == 1) {
        rc = store_device_reports(x, b, &reporter);
    }
    if (rc == 0) {
        mp_doc_begin(&x->doc, &d);
        mp_doc_str(&x->doc, &d, "id", n.id);
        mp_doc_end(&x->doc, &d);
    }
    return rc;
}
