/* Lookups and API answers about WireGuard devices and gateways. */
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/identity/wireguard/wireguard.h"

int wireguard_is_device(struct db *db, unsigned level, const char *device_id)
{
    if (level < LEVEL_30 || device_id == NULL) {
        return 0;
    }
    return fsm_exists(fsm_select(
        db, "SELECT 1 FROM admin_devices WHERE id = ? AND gateway_node_id IS NOT NULL", device_id));
}

int wireguard_key_is_delegated(struct db *db, unsigned level, const char *key_hex)
{
    if (level < LEVEL_30) {
        return 0;
    }
    return fsm_exists(
        fsm_select(db, "SELECT 1 FROM admin_devices WHERE delegated_key = ?", key_hex));
}

/* clang-format off */
#define OWN_DEVICES                                                                               \
    "SELECT id FROM admin_devices WHERE user_id = ?1 AND ?2 IN ('', organization_id) AND"         \
    " gateway_node_id IS NOT NULL AND trust_state <> 'revoked'"
#define ADDRESS(host) "printf('%d.%d.%d.%d', w.device_base >> 24, (w.device_base >> 16) & 255," \
    " ((w.device_base + " host ") >> 8) & 255, (w.device_base + " host ") & 255)"
#define DEVICE                                                                                    \
    "SELECT d.id, d.name, u.login, d.public_key, CASE WHEN d.trust_state = 'revoked' THEN"        \
    " 'revoked' WHEN NOT " SQL_IS_GATEWAY("d.gateway_node_id") " THEN 'suspended' WHEN"           \
    " d.expires_at <= ?2 THEN 'expired' ELSE 'active' END AS state, d.created_at, d.expires_at,"  \
    " n.id AS gateway_id, n.name AS gateway_name, w.endpoint, w.public_key AS gateway_public_key, " \
    ADDRESS("d.wireguard_host") " || '/32' AS address, " ADDRESS("1") " AS dns, 1280 AS mtu,"     \
    " (SELECT json_group_array(network) FROM (SELECT 1 AS place, w.device_network AS network"     \
    " UNION SELECT 2, w.service_network UNION SELECT 3, r.target_ref FROM "                       \
    COVERAGE_WIREGUARD_RESOURCES("(SELECT user_id FROM admin_devices WHERE id = ?1)", "?2")       \
    " AND r.protocol = 'network' AND r.target_ref NOT IN ('internet', 'ipv6-only') AND"               \
    " coalesce(d.organization_id = r.organization_id, 1)"                                         \
    " ORDER BY 1, 2)) AS allowed_ips, d.last_handshake_at, d.last_endpoint FROM admin_devices d"  \
    " JOIN admin_users u ON u.id = d.user_id JOIN nodes n ON n.id = d.gateway_node_id"            \
    " JOIN wireguard_gateways w ON w.node_id = n.id WHERE d.id = ?1"
#define GATEWAYS                                                                                  \
    "SELECT n.id, n.name, w.endpoint, w.public_key, CASE n.health_status WHEN 'healthy' THEN"     \
    " 'healthy' WHEN 'stale' THEN 'offline' ELSE 'degraded' END AS health FROM wireguard_gateways" \
    " w JOIN nodes n ON n.id = w.node_id WHERE " SQL_IS_GATEWAY("n.id") " ORDER BY n.name"
/* clang-format on */
_Static_assert(WIREGUARD_MTU == 1280 && WIREGUARD_GATEWAY_HOST == 1, "DEVICE must match");

int wireguard_device_find(struct db *db, const struct wireguard_owner *owner, struct blob name,
                          char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(db, OWN_DEVICES " AND ?3 IN (id, name) ORDER BY id <> ?3, id",
                                    owner->user_id);
    db_bind_text(st, owner->organization);
    db_bind_opt(st, name);
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

int wireguard_device_put(struct db *db, const char *id, int64_t now_ms, struct mp_writer *w)
{
    struct db_stmt *st = fsm_select(db, DEVICE, id);
    db_bind_int(st, now_ms);
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : rc == 0 ? -ERR_CORRUPT : rc;
}

/* Writes a page with the statement's rows or, with as_devices, the devices that it names. Takes over the statement. */
static int put_list(struct db *db, struct db_stmt *st, bool as_devices, int64_t now_ms,
                    struct mp_writer *w)
{
    struct mp_doc d;
    uint32_t count = 0;
    int rc = 0;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    const size_t at = mp_list_begin(w);
    for (; rc >= 0 && (rc = db_step(st)) == 1; count++) {
        if (as_devices) {
            rc = wireguard_device_put(db, db_col_text(st, "id"), now_ms, w);
        } else {
            fsm_doc_row(st, w);
        }
    }
    db_done(st);
    mp_list_end(w, at, count);
    mp_doc_str(w, &d, "next_cursor", NULL);
    mp_doc_end(w, &d);
    return rc;
}

int wireguard_devices_put(struct db *db, const struct wireguard_owner *owner, int64_t now_ms,
                          struct mp_writer *w)
{
    struct db_stmt *st = fsm_select(db, OWN_DEVICES " ORDER BY name", owner->user_id);
    db_bind_text(st, owner->organization);
    return put_list(db, st, true, now_ms, w);
}

int wireguard_gateways_put(struct db *db, struct mp_writer *w)
{
    return put_list(db, db_prepare(db, GATEWAYS), false, 0, w);
}

struct db_stmt *wireguard_full_gateways(struct db *db, int64_t limit)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT n.id, n.name FROM wireguard_gateways w JOIN nodes n ON n.id = w.node_id"
            " WHERE (SELECT count(*) FROM admin_devices WHERE gateway_node_id = n.id AND"
            " trust_state <> 'revoked') >= ? ORDER BY n.id LIMIT ?");
    db_bind_int(st, WIREGUARD_DEVICES_MAX);
    db_bind_int(st, limit);
    return st;
}
