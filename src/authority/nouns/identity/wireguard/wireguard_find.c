/* Lookups and API answers about WireGuard devices and gateways. */
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "base/net/addr.h"
#include "wire/messages/allowed_ips.h"
#include "wire/messages/gateway_host.h"

int wireguard_is_device(struct db *db, unsigned level, const char *device_id)
{
    if (level < LEVEL_WIREGUARD || device_id == NULL) {
        return 0;
    }
    return fsm_exists(fsm_select(
        db, "SELECT 1 FROM admin_devices WHERE id = ? AND gateway_node_id IS NOT NULL", device_id));
}

int wireguard_key_is_delegated(struct db *db, unsigned level, const char *key_hex)
{
    if (level < LEVEL_WIREGUARD) {
        return 0;
    }
    return fsm_exists(fsm_select(db,
                                 level < LEVEL_GATEWAY_GROUPS
                                     ? "SELECT 1 FROM admin_devices WHERE delegated_key = ?"
                                     : "SELECT 1 FROM wireguard_delegations WHERE public_key = ?",
                                 key_hex));
}

int gateway_find_approved_lease(struct fsm_ctx *x, const struct lease_holder *holder,
                                char ret_id[UUID_TEXT_MAX])
{
    const int rc = x->v->level < LEVEL_GATEWAY_GROUPS
                       ? 0
                       : wireguard_is_device(x->db, x->v->level, holder->device);
    if (rc != 1) {
        return rc;
    }
#define LEASES_FOR_RESOURCE "FROM service_channel_leases WHERE user_id = ?1 AND device_id = ?2 AND +resource_id = ?3"
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id " LEASES_FOR_RESOURCE
        " AND (status = 'pending' OR approved_by_user_id IS NOT NULL)"
        " AND expires_at > ?5 AND NOT EXISTS (SELECT 1 " LEASES_FOR_RESOURCE
        " AND +entry_node_id = ?4)"
        " ORDER BY status = 'pending', id",
        holder->user);
    db_bind_text(st, holder->device);
    db_bind_text(st, holder->resource);
    db_bind_text(st, holder->entry);
    db_bind_int(st, x->now_ms);
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

/* clang-format off */
#define OWN_DEVICES                                                                               \
    "SELECT id FROM admin_devices WHERE user_id = ?1 AND ?2 IN ('', organization_id) AND"         \
    " gateway_node_id IS NOT NULL AND trust_state <> 'revoked'"
#define ADDRESS(host) "printf('%d.%d.%d.%d', w.device_base >> 24, (w.device_base >> 16) & 255," \
    " ((w.device_base + " host ") >> 8) & 255, (w.device_base + " host ") & 255)"
#define GRANTED_NETWORKS                                                                          \
    COVERAGE_WIREGUARD_RESOURCES("(SELECT user_id FROM admin_devices WHERE id = ?1)", "?2")       \
    " AND r.protocol = 'network' AND coalesce(d.organization_id = r.organization_id, 1)"
#define NETWORKS                                                                                  \
    "(SELECT json_group_array(network) FROM (SELECT 1 AS place, w.device_network AS network"      \
    " UNION SELECT 2, w.service_network UNION SELECT 3, r.target_ref FROM " GRANTED_NETWORKS      \
    " AND r.target_ref NOT IN ('internet', 'ipv6-only') ORDER BY 1, 2))"
#define DEVICE_AND_GATEWAY                                                                        \
    "admin_devices d JOIN wireguard_gateways w ON w.node_id = d.gateway_node_id"
#define DEVICE(is_served, name, suspended, allowed_ips, more)                                                \
    "SELECT d.id, d.name, u.login, d.public_key, CASE WHEN d.trust_state = 'revoked' THEN"        \
    " 'revoked' WHEN NOT " is_served suspended " THEN 'suspended' WHEN" \
    " d.expires_at <= ?2 THEN 'expired' ELSE 'active' END AS state, d.created_at, d.expires_at,"  \
    " w.node_id AS gateway_id, " name " AS gateway_name, w.endpoint, w.public_key AS gateway_public_key, " \
    ADDRESS("d.wireguard_host") " || '/32' AS address, " ADDRESS("1") " AS dns, 1280 AS mtu, "    \
    allowed_ips " AS allowed_ips, d.last_handshake_at, d.last_endpoint" more " FROM "             \
    DEVICE_AND_GATEWAY " JOIN admin_users u ON u.id = d.user_id WHERE d.id = ?1"
#define NODE_NAME "(SELECT name FROM nodes WHERE id = w.node_id)"
#define DEVICE_30 DEVICE(SQL_IS_GATEWAY("w.node_id"), NODE_NAME, "", NETWORKS, "")
#define DEVICE_31 DEVICE_WITH_EXIT(SQL_IS_GATEWAY("w.node_id"), NODE_NAME)
#define DEVICE_32 DEVICE_WITH_EXIT(SQL_IS_SERVED("w"), SQL_GATEWAY_NAME("w"))
/* The apps keep their own packets out of a default route, and the Windows app blocks other interfaces only with one. */
#define DEVICE_WITH_EXIT(is_served, name)                                                         \
    DEVICE(is_served, name, " OR (d.exit_resource_id IS NOT NULL AND w.supports_exits IS NULL)",                   \
           "iif(d.exit_resource_id IS NULL, ?3, json_array('0.0.0.0/0', '::/0'))",                \
           ", " SQL_EXIT_NAME("d") " AS exit_name, " EXIT_STATE " AS exit_state, " ADDRESS6 " AS address6, " \
           SEARCH_DOMAINS " AS dns_search")
/* Those of older subnets come first, so that a new subnet does not change what a short name means. */
#define SEARCH_DOMAINS                                                                            \
    "(SELECT json_group_array(domain) FROM (SELECT domain FROM (SELECT s.value AS domain,"        \
    " row_number() OVER (ORDER BY v.created_at, v.id, s.key) AS place FROM vpn_connections v,"    \
    " json_each(v.dns_search) s WHERE v.id IN (SELECT r.id FROM " GRANTED_NETWORKS "))"           \
    " GROUP BY domain ORDER BY min(place) LIMIT 16))"
#define EXIT_STATE                                                                                \
    "iif(d.exit_resource_id IS NULL, NULL, coalesce((SELECT CASE WHEN NOT EXISTS (SELECT 1 FROM " \
    GRANTED_NETWORKS " AND r.id = v.id) THEN 'not granted' WHEN v.desired_state = 'disabled' THEN" \
    " 'disabled' ELSE 'granted' END FROM vpn_connections v WHERE v.id = d.exit_resource_id), 'deleted'))"
#define ADDRESS6                                                                                  \
    "iif(d.exit_resource_id IS NULL, NULL, printf('" GATEWAY_IPV6_PREFIX "%x:%x/128',"            \
    " w.device_base >> 16, (w.device_base + d.wireguard_host) & 65535))"
/* The exit nodes of user ?1 at the time ?2, in the organization ?3. A label has the organization if two share a name. */
#define EXITS                                                                                     \
    "(SELECT id, path, iif(count(*) OVER (PARTITION BY name) > 1, path, name) AS label FROM"      \
    " (SELECT DISTINCT r.id, r.name, coalesce(nullif(r.organization_id, '') || '/', '') || r.name" \
    " AS path FROM " COVERAGE_WIREGUARD_RESOURCES("?1", "?2") " AND r.protocol = 'network' AND"   \
    " r.target_ref = 'internet' AND ?3 IN ('', r.organization_id)) ORDER BY label)"
#define EXIT_NODES ", (SELECT json_group_array(label) FROM " EXITS " WHERE w.supports_exits) AS exit_nodes"
/* Why the gateway service of node n does not run, according to its last report, or NULL if it runs. count() makes the
 * subquery return a row even if the node has not reported. */
#define SERVICE_PROBLEM                                                                           \
    "(SELECT CASE WHEN count(*) = 0 THEN 'the node has not reported its gateway service yet' WHEN" \
    " s.value ->> 'state' <> 'running' THEN 'the gateway service is ' || (s.value ->> 'state') ||" \
    " coalesce(': ' || (s.value ->> 'detail'), '') END FROM node_latest_state l,"                 \
    " json_each(iif(json_valid(l.services), l.services, '{}')) s WHERE l.node_id = n.id AND"      \
    " s.key = '" WIREGUARD_ROLE "' AND s.type = 'object')"
/* The reports of all nodes, with what the authorities have observed. `problem` is NULL while the node serves. */
#define OBSERVED_MEMBERS                                                                          \
    "(SELECT p.node_id, p.gateway_id, p.public_key, p.endpoint, n.name, n.health_status, CASE WHEN NOT " \
    SQL_IS_GATEWAY("p.node_id") " THEN 'the node is disabled or lacks the role " WIREGUARD_ROLE "'" \
    " WHEN n.health_status = 'stale' THEN 'the node is offline' ELSE coalesce(" SQL_MEMBER_PROBLEM("p") \
    ", " SERVICE_PROBLEM ")"                                                                      \
    " END AS problem FROM wireguard_members p JOIN nodes n ON n.id = p.node_id ORDER BY n.name)"
#define OF_MEMBERS(value, condition) "(SELECT " value " FROM observed o WHERE o.gateway_id = w.node_id" condition ")"
#define GROUP_HEALTH                                                                              \
    OF_MEMBERS("CASE WHEN min(o.health_status = 'healthy' AND o.problem IS NULL) THEN 'healthy'"  \
               " WHEN min(o.health_status = 'stale') THEN 'offline' ELSE 'degraded' END", "")
/* Other gateways t with the key of gateway w. */
#define SAME_KEY                                                                                  \
    "wireguard_gateways t WHERE t.public_key = w.public_key AND t.node_id <> w.node_id AND " SQL_IS_SERVED("t")
#define GROUP_PROBLEMS                                                                            \
    "(SELECT json_group_array(problem) FROM (SELECT o.name || ': ' || o.problem AS problem FROM"  \
    " observed o WHERE o.problem IS NOT NULL AND coalesce(o.gateway_id = w.node_id, (o.public_key," \
    " o.endpoint) = (w.public_key, w.endpoint)) UNION ALL SELECT 'the separate gateway ' || "     \
    SQL_GATEWAY_NAME("t") " || ' has the same key' FROM " SAME_KEY "))"
#define GATEWAYS_32                                                                               \
    "WITH observed AS " OBSERVED_MEMBERS " SELECT w.node_id AS id, " SQL_GATEWAY_NAME("w") " AS name," \
    " w.endpoint, w.public_key, " GROUP_HEALTH " AS health" EXIT_NODES ", "                       \
    OF_MEMBERS("json_group_array(o.name)", "") " AS members, "                 \
    OF_MEMBERS("json_group_array(o.name)", " AND o.problem IS NULL") " AS serving, " \
    GROUP_PROBLEMS " AS problems FROM wireguard_gateways w WHERE " SQL_IS_SERVED("w") \
    " ORDER BY 2, 1"
/* The alerts about nodes cover a gateway with a single member. */
#define MEMBER_PROBLEMS                                                                           \
    "WITH observed AS " OBSERVED_MEMBERS " SELECT o.node_id, o.name, o.problem FROM observed o WHERE" \
    " o.problem IS NOT NULL AND (o.gateway_id IS NULL OR EXISTS (SELECT 1 FROM wireguard_members WHERE" \
    " gateway_id = o.gateway_id AND node_id <> o.node_id)) ORDER BY 1"
#define SHARED_KEYS                                                                               \
    "SELECT * FROM (SELECT w.node_id AS id, " SQL_GATEWAY_NAME("w") " AS name, (SELECT min("      \
    SQL_GATEWAY_NAME("t") ") FROM " SAME_KEY " AND t.node_id < w.node_id) AS other_name FROM"     \
    " wireguard_gateways w WHERE " SQL_IS_SERVED("w") ") WHERE other_name IS NOT NULL ORDER BY 1"
#define MEMBER_COUNTS                                                                             \
    "WITH observed AS " OBSERVED_MEMBERS " SELECT gateway_id, count(*) - count(problem) AS serving_count," \
    " count(problem) AS failed_count FROM observed WHERE gateway_id IS NOT NULL GROUP BY 1 ORDER BY 1"
#define UNUSED_ADDRESSES                                                                          \
    "SELECT resource_id AS id FROM wireguard_addresses WHERE gateway_id = ?1 EXCEPT SELECT r.id FROM" \
    " (SELECT DISTINCT grant_id, organization FROM (" SQL_GRANTS_OF_DEVICES(COVERAGE_FOR_WIREGUARD) ")) e, " \
    COVERAGE_OPEN_PAIRS " WHERE g.id = e.grant_id AND e.organization IN ('', r.organization_id) ORDER BY 1"
#define FULL_GATEWAYS                                                                                                 \
    "SELECT w.node_id AS id, " SQL_GATEWAY_NAME("w") " AS name FROM wireguard_gateways w WHERE (SELECT count(*) FROM" \
    " admin_devices WHERE gateway_node_id = w.node_id AND trust_state <> 'revoked') >= ? ORDER BY 1 LIMIT ?"
#define MEMBERS_32                                                                                \
    "SELECT p.gateway_id, " SQL_GATEWAY_NAME("w") " AS gateway_name, n.id AS node_id, n.name AS"  \
    " node_name, count(*) OVER (PARTITION BY p.gateway_id) AS member_count FROM wireguard_members p" \
    " JOIN wireguard_gateways w ON w.node_id = p.gateway_id JOIN nodes n ON n.id = p.node_id WHERE " \
    SQL_MAY_SERVE("p") " ORDER BY 2, 1, 4"
/* clang-format on */
_Static_assert(WIREGUARD_MTU == 1280 && WIREGUARD_GATEWAY_HOST == 1, "DEVICE must match");
_Static_assert(SPLIT_DNS_SEARCH_MAX == 16, "SEARCH_DOMAINS must match");

int wireguard_device_find(struct db *db, const struct wireguard_owner *owner, struct blob name,
                          char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(db, OWN_DEVICES " AND ?3 IN (id, name) ORDER BY id <> ?3, id",
                                    owner->user_id);
    db_bind_text(st, owner->organization);
    db_bind_opt(st, name);
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

static struct db_stmt *select_with_exits(struct db *db, const char *sql,
                                         const struct wireguard_owner *owner, int64_t now_ms)
{
    struct db_stmt *st = fsm_select(db, sql, owner->user_id);
    db_bind_int(st, now_ms);
    db_bind_text(st, owner->organization);
    return st;
}

int wireguard_exit_find(struct db *db, const struct wireguard_owner *owner, struct blob name,
                        int64_t now_ms, char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = select_with_exits(
        db, "SELECT id FROM " EXITS " WHERE ?4 IN (id, path, label) ORDER BY id <> ?4, id", owner,
        now_ms);
    db_bind_opt(st, name);
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

static void exclude_endpoint(struct db_stmt *gateway, struct allowed_ips *list)
{
    const struct blob addresses = db_col_blob(gateway, "endpoint_addresses");
    struct addr literal;
    uint32_t address;
    if (addr_parse(db_col_text(gateway, "endpoint"), &literal, NULL) == 0 &&
        addr_ipv4(&literal, &address)) {
        allowed_ips_exclude(list, address);
    }
    for (size_t at = 0; at + sizeof address <= addresses.len; at += sizeof address) {
        const uint8_t *a = addresses.data + at;
        allowed_ips_exclude(list, (uint32_t)a[0] << 24 | (uint32_t)a[1] << 16 |
                                      (uint32_t)a[2] << 8 | a[3]);
    }
}

/* Appends a JSON array. */
static int format_allowed_ips(struct db *db, const char *id, int64_t now_ms, struct buf *out)
{
    struct allowed_ips list = {.count = 0};
    struct db_stmt *st = fsm_select(
        db,
        "SELECT j.value AS network, w.endpoint, w.endpoint_addresses,"
        " lead(0) OVER (ORDER BY j.key) IS NULL AS is_last FROM " DEVICE_AND_GATEWAY
        ", json_each(" NETWORKS ") j WHERE d.id = ?1 ORDER BY j.key",
        id);
    db_bind_int(st, now_ms);
    int rc;
    while ((rc = db_step(st)) == 1) {
        (void)allowed_ips_add(
            &list, blob_str(db_col_text(st, "network"))); /* each is valid, and all fit */
        if (db_col_int(st, "is_last") != 0) {
            exclude_endpoint(st, &list);
        }
    }
    db_done(st);
    buf_add_str(out, "[\"");
    allowed_ips_format(&list, "\",\"", out);
    buf_add_str(out, "\"]");
    return rc != 0 ? rc : out->err;
}

int wireguard_device_put(struct db *db, unsigned level, const char *id, int64_t now_ms,
                         struct mp_writer *w)
{
    AUTO_BUF(allowed_ips, (size_t)ALLOWED_IPS_MAX * (VPN_NETWORK_MAX_BYTES + 4));
    int rc = level < LEVEL_31 ? 0 : format_allowed_ips(db, id, now_ms, &allowed_ips);
    struct db_stmt *st = fsm_select(db,
                                    level < LEVEL_31               ? DEVICE_30
                                    : level < LEVEL_GATEWAY_GROUPS ? DEVICE_31
                                                                   : DEVICE_32,
                                    id);
    db_bind_int(st, now_ms);
    if (level >= LEVEL_31) {
        db_bind_opt(st, buf_blob(&allowed_ips));
    }
    rc = rc != 0 ? rc : db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : rc == 0 ? -ERR_CORRUPT : rc;
}

/* Writes a page with the statement's rows or, with as_devices, the devices that it names. Takes over the statement. */
static int put_list(struct db *db, unsigned level, struct db_stmt *st, bool as_devices,
                    int64_t now_ms, struct mp_writer *w)
{
    struct mp_doc d;
    uint32_t count = 0;
    int rc = 0;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    const size_t at = mp_list_begin(w);
    for (; rc >= 0 && (rc = db_step(st)) == 1; count++) {
        if (as_devices) {
            rc = wireguard_device_put(db, level, db_col_text(st, "id"), now_ms, w);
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

int wireguard_devices_put(struct db *db, unsigned level, const struct wireguard_owner *owner,
                          int64_t now_ms, struct mp_writer *w)
{
    struct db_stmt *st = fsm_select(db, OWN_DEVICES " ORDER BY name", owner->user_id);
    db_bind_text(st, owner->organization);
    return put_list(db, level, st, true, now_ms, w);
}

int wireguard_gateways_put(struct db *db, unsigned level, const struct wireguard_owner *owner,
                           int64_t now_ms, struct mp_writer *w)
{
    struct db_stmt *st = select_with_exits(db, GATEWAYS_32, owner, now_ms);
    return put_list(db, level, st, false, now_ms, w);
}

struct db_stmt *wireguard_full_gateways(struct db *db, int64_t limit)
{
    struct db_stmt *st = db_prepare(db, FULL_GATEWAYS);
    db_bind_int(st, WIREGUARD_DEVICES_MAX);
    db_bind_int(st, limit);
    return st;
}

struct db_stmt *wireguard_gateway_members(struct db *db)
{
    return db_prepare(db, MEMBERS_32);
}

struct db_stmt *wireguard_member_problems(struct db *db)
{
    return db_prepare(db, MEMBER_PROBLEMS);
}

struct db_stmt *wireguard_shared_keys(struct db *db)
{
    return db_prepare(db, SHARED_KEYS);
}

struct db_stmt *wireguard_member_counts(struct db *db)
{
    return db_prepare(db, MEMBER_COUNTS);
}

struct db_stmt *gateway_unused_addresses(struct db *db, const char *gateway_id)
{
    return fsm_select(db, UNUSED_ADDRESSES, gateway_id);
}
