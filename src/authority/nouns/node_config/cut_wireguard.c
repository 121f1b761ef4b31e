/* The part of a gateway's configuration that lists its devices and their services. */
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/node_config/told.h"
#include "wire/protocol.h"

#define BITMAP_BYTES (WIREGUARD_SERVICES_MAX / 8)
#define SLOTS (2 * WIREGUARD_SERVICES_MAX)

struct builder {
    const char *node_id, *gateway_id;
    unsigned level;
    struct buf services, devices, exit_devices;
    struct config_wireguard config;
    uint8_t public_key[WIREGUARD_KEY_BYTES];
    struct node_ids device_ids;
    struct uuid service_ids[WIREGUARD_SERVICES_MAX];
    uint16_t slots[SLOTS]; /* a hash table of indexes into service_ids, plus one */
    uint8_t bitmaps[WIREGUARD_DEVICES_MAX][BITMAP_BYTES];
};

/* clang-format off */
/* Grants for single resources come first, so that a large wildcard cannot displace them. */
#define GRANTS_OF_DEVICES SQL_GRANTS_OF_DEVICES(COVERAGE_FOR_WIREGUARD) " ORDER BY wildcard, grant_id, organization"
#define RESOURCES_OF_GRANT(or_exit)                                                                 \
    "SELECT r.id, r.name, r.organization_id, r.protocol, coalesce(r.target_ref, '') AS target,"   \
    " r.self_service FROM " COVERAGE_OPEN_PAIRS                                                   \
    " WHERE g.id = ?1 AND ?2 IN ('', r.organization_id) AND (NOT (r.protocol = 'network' AND"     \
    " coalesce(r.target_ref, '') IN ('internet', 'ipv6-only'))" or_exit ") ORDER BY r.id"
#define OR_SELECTED_EXIT                                                                          \
    " OR r.id IN (SELECT exit_resource_id FROM admin_devices WHERE gateway_node_id = ?3 AND"      \
    " trust_state <> 'revoked')"
#define DEVICE_ROWS(key, exit_id)                                                                 \
    SQL_DEVICES("d.id, d.name, d.public_key, d.wireguard_host, d.expires_at, " key " AS delegated_key," \
                " u.login, " exit_id " AS exit_id", "") " ORDER BY d.id"
#define KEY_OF_MEMBER "(SELECT public_key FROM wireguard_delegations WHERE node_id = ?2 AND device_id = d.id)"
#define REPORT_ROW(more, table)                                                                   \
    "SELECT endpoint, public_key, device_network, device_base, service_network" more " FROM " table \
    " p WHERE node_id = ?"
#define COLUMNS_31 ", supports_exits, endpoint_addresses"
#define MEMBER_ROW                                                                                \
    REPORT_ROW(COLUMNS_31 ", supports_groups, gateway_id, " SQL_MEMBER_PROBLEM("p") " AS problem", "wireguard_members")
/* clang-format on */

static int read_host(struct db *state, const struct builder *b, const char *resource_id,
                     uint64_t *ret)
{
    int64_t host = 0;
    struct db_stmt *st = fsm_select(
        state, "SELECT host FROM wireguard_addresses WHERE gateway_id = ? AND resource_id = ?",
        b->gateway_id);
    db_bind_text(st, resource_id);
    const int rc = fsm_one_int(st, &host);
    if (rc < 0) {
        return rc;
    }
    *ret = (uint64_t)host;
    return 0;
}

static int append_service(struct db *state, struct db_stmt *row, const struct uuid *id,
                          struct builder *b)
{
    struct split_dns_parts dns;
    const struct blob target = blob_str(db_col_text(row, "target"));
    struct config_wireguard_service s = {
        .resource_id = *id,
        .name = blob_str(db_col_text(row, "name")),
        .organization_id = blob_str(db_col_text(row, "organization_id")),
        .protocol = blob_str(db_col_text(row, "protocol")),
        .self_service = db_col_int(row, "self_service") != 0};
    s.port = protocol_service_port(s.protocol, target);
    if (blob_equal(s.protocol, blob_str("network")) && target.len <= VPN_NETWORK_MAX_BYTES) {
        const int rc = fsm_vpn_dns_parts(state, b->level, db_col_text(row, "id"), &dns);
        if (rc != 0) {
            return rc;
        }
        s.network = target;
        s.dns = blob_str(dns.base);
        s.dns_more = blob_str(dns.more);
    } else if (b->config.supports_groups) {
        const int rc = read_host(state, b, db_col_text(row, "id"), &s.host);
        if (rc != 0) {
            return rc;
        }
    }
    b->service_ids[b->config.services.count] = *id;
    msg_list_add(&config_wireguard_service_desc, &s, &b->services, &b->config.services.count);
    return b->services.err;
}

/* Sets the resource's bit, and lists the resource if it is new and fits. */
static int mark_service(struct db *state, struct db_stmt *row, struct builder *b, uint8_t *bitmap)
{
    struct uuid id;
    if (uuid_parse(db_col_text(row, "id"), &id) != 0) {
        return -ERR_CORRUPT;
    }
    size_t slot = ((size_t)id.b[14] << 8 | id.b[15]) % SLOTS;
    while (b->slots[slot] != 0 && !uuid_equal(&b->service_ids[b->slots[slot] - 1], &id)) {
        slot = (slot + 1) % SLOTS;
    }
    if (b->slots[slot] == 0) {
        if (b->config.services.count == WIREGUARD_SERVICES_MAX ||
            b->services.len >= WIREGUARD_SERVICES_MAX_BYTES) {
            b->config.services_omitted = true;
            return 0;
        }
        const int rc = append_service(state, row, &id, b);
        if (rc != 0) {
            return rc;
        }
        b->slots[slot] = (uint16_t)b->config.services.count;
    }
    const size_t index = b->slots[slot] - 1u;
    bitmap[index / 8] |= (uint8_t)(1u << (index % 8));
    return 0;
}

static int mark_grant(struct db *state, struct db_stmt *grant, struct builder *b, uint8_t *bitmap)
{
    int rc;
    struct db_stmt *st = fsm_select(state,
                                    b->level < LEVEL_WIREGUARD_EXITS
                                        ? RESOURCES_OF_GRANT("")
                                        : RESOURCES_OF_GRANT(OR_SELECTED_EXIT),
                                    db_col_text(grant, "grant_id"));
    db_bind_text(st, db_col_text(grant, "organization"));
    if (b->level >= LEVEL_WIREGUARD_EXITS) {
        db_bind_text(st, b->gateway_id);
    }
    memset(bitmap, 0, BITMAP_BYTES);
    while ((rc = db_step(st)) == 1 && (rc = mark_service(state, st, b, bitmap)) == 0) {
    }
    db_done(st);
    return rc;
}

static int compare_ids(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* NULL: the device is not listed. */
static uint8_t *bitmap_of(struct builder *b, const char *device_id)
{
    char(*found)[UUID_TEXT_MAX] = bsearch(device_id, b->device_ids.id, b->device_ids.count,
                                          UUID_TEXT_MAX, compare_ids);
    return found == NULL ? NULL : b->bitmaps[found - b->device_ids.id];
}

/* The resources of a grant are read once, however many devices share the grant. */
static int collect_services(struct db *state, struct builder *b)
{
    char previous[UUID_TEXT_MAX + ORGANIZATION_MAX_BYTES + 1] = "", current[sizeof previous];
    uint8_t of_grant[BITMAP_BYTES] = {0};
    int rc = 0;
    struct db_stmt *st = fsm_select(state, GRANTS_OF_DEVICES, b->gateway_id);
    while (rc >= 0 && (rc = db_step(st)) == 1) {
        (void)snprintf(current, sizeof current, "%s%s", db_col_text(st, "grant_id"),
                       db_col_text(st, "organization"));
        if (strcmp(current, previous) != 0) {
            memcpy(previous, current, sizeof previous);
            rc = mark_grant(state, st, b, of_grant);
        }
        uint8_t *bitmap = bitmap_of(b, db_col_text(st, "device_id"));
        for (size_t i = 0; bitmap != NULL && i < BITMAP_BYTES; i++) {
            bitmap[i] |= of_grant[i];
        }
    }
    db_done(st);
    return rc;
}

static int append_device(struct db_stmt *row, int64_t base, struct builder *b)
{
    uint8_t public_key[WIREGUARD_KEY_BYTES], delegated[PKI_KEY_BYTES];
    const uint8_t *bitmap = bitmap_of(b, db_col_text(row, "id"));
    struct config_wireguard_device d = {
        .public_key = blob_of(public_key, sizeof public_key),
        .address = (uint64_t)(base + db_col_int(row, "wireguard_host")),
        .name = blob_str(db_col_text(row, "name")),
        .login = blob_str(db_col_text(row, "login")),
        .expires_at_ms = db_col_int(row, "expires_at"),
        .services = blob_of(bitmap, (b->config.services.count + 7) / 8)};
    if (bitmap == NULL || uuid_parse(db_col_text(row, "id"), &d.device_id) != 0 ||
        !wireguard_key_parse(blob_str(db_col_text(row, "public_key")), public_key)) {
        return -ERR_CORRUPT;
    }
    if (hex_decode(db_col_text(row, "delegated_key"), delegated, sizeof delegated) == 0) {
        d.delegated_key = blob_of(delegated, sizeof delegated);
    }
    if (db_col_is_null(row, "exit_id")) {
        msg_list_add(&config_wireguard_device_desc, &d, &b->devices, &b->config.devices.count);
        return b->devices.err;
    }
    if (uuid_parse(db_col_text(row, "exit_id"), &d.exit_id) != 0) {
        return -ERR_CORRUPT;
    }
    msg_list_add(&config_wireguard_device_desc, &d, &b->exit_devices,
                 &b->config.exit_devices.count);
    return b->exit_devices.err;
}

static struct db_stmt *select_devices(struct db *state, const struct builder *b)
{
    if (b->level < LEVEL_GATEWAY_GROUPS) {
        return fsm_select(state,
                          b->level < LEVEL_WIREGUARD_EXITS
                              ? DEVICE_ROWS("d.delegated_key", "NULL")
                              : DEVICE_ROWS("d.delegated_key", "d.exit_resource_id"),
                          b->gateway_id);
    }
    struct db_stmt *st = fsm_select(state, DEVICE_ROWS(KEY_OF_MEMBER, "d.exit_resource_id"),
                                    b->gateway_id);
    db_bind_text(st, b->node_id);
    return st;
}

static int collect_devices(struct db *state, int64_t base, struct builder *b)
{
    int rc = node_ids_read(
        fsm_select(state, SQL_DEVICES("d.id", "") " ORDER BY d.id", b->gateway_id), "id",
        &b->device_ids);
    if (rc != 0 || b->device_ids.count == 0) {
        return rc;
    }
    rc = b->device_ids.count > WIREGUARD_DEVICES_MAX ? -ERR_CORRUPT : collect_services(state, b);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = select_devices(state, b);
    while ((rc = db_step(st)) == 1 && (rc = append_device(st, base, b)) == 0) {
    }
    db_done(st);
    b->config.devices.raw = buf_blob(&b->devices);
    b->config.exit_devices.raw = buf_blob(&b->exit_devices);
    b->config.services.raw = buf_blob(&b->services);
    return rc;
}

/* The configuration points into the row. */
static int repeat_report(struct db_stmt *row, struct builder *b)
{
    if (b->level >= LEVEL_WIREGUARD_EXITS) {
        b->config.supports_exits = !db_col_is_null(row, "supports_exits");
        b->config.endpoint_addresses = db_col_blob(row, "endpoint_addresses");
    }
    if (b->level >= LEVEL_GATEWAY_GROUPS) {
        b->gateway_id = db_col_text(row, "gateway_id");
        b->config.supports_groups = !db_col_is_null(row, "supports_groups");
        b->config.problem = blob_str(db_col_text(row, "problem"));
    }
    b->config.endpoint = blob_str(db_col_text(row, "endpoint"));
    b->config.public_key = blob_of(b->public_key, sizeof b->public_key);
    b->config.device_network = blob_str(db_col_text(row, "device_network"));
    b->config.service_network = blob_str(db_col_text(row, "service_network"));
    return wireguard_key_parse(blob_str(db_col_text(row, "public_key")), b->public_key)
               ? 0
               : -ERR_CORRUPT;
}

static int cut_wireguard(struct db *state, unsigned level, const char *node_id,
                         struct config_body *ret, struct buf *raw)
{
    int rc = fsm_exists(fsm_select(state, "SELECT 1 WHERE " SQL_IS_GATEWAY("?1"), node_id));
    if (rc != 1) {
        return rc;
    }
    struct builder *b = xcalloc(1, sizeof *b);
    buf_init(&b->services, WIREGUARD_CONFIG_MAX_BYTES);
    buf_init(&b->devices, WIREGUARD_CONFIG_MAX_BYTES);
    buf_init(&b->exit_devices, WIREGUARD_CONFIG_MAX_BYTES);
    b->node_id = b->gateway_id = node_id;
    b->level = level;
    b->config.enabled = true;
    b->config.level_31 = level >= LEVEL_31;
    b->config.level_32 = level >= LEVEL_GATEWAY_GROUPS;
    struct db_stmt *st = fsm_select(
        state,
        level < LEVEL_WIREGUARD_EXITS  ? REPORT_ROW("", "wireguard_gateways")
        : level < LEVEL_GATEWAY_GROUPS ? REPORT_ROW(COLUMNS_31, "wireguard_gateways")
                                       : MEMBER_ROW,
        node_id);
    rc = db_step(st);
    if (rc == 1) {
        rc = repeat_report(st, b);
    }
    if (rc == 0 && b->config.endpoint.len > 0 && b->config.problem.len == 0) {
        rc = collect_devices(state, db_col_int(st, "device_base"), b);
    }
    if (rc == 0) {
        msg_encode(&config_wireguard_desc, &b->config, raw);
        ret->wireguard = buf_blob(raw);
    }
    db_done(st);
    node_ids_fini(&b->device_ids);
    buf_fini(&b->services);
    buf_fini(&b->devices);
    buf_fini(&b->exit_devices);
    free(b);
    return rc;
}

/* --- the gateways that need a new configuration --- */

#define WITH_DEVICES(table, gateway)                                                          \
    "SELECT node_id FROM " table " w WHERE EXISTS (SELECT 1 FROM admin_devices WHERE"          \
    " gateway_node_id = w." gateway ")"

/* For nodes that do not depend on the changed row. */
static int tell_selected(struct fsm_ctx *x, const char *sql)
{
    const int rc = fsm_nodes_config(x, db_prepare(x->db, sql));
    if (rc != 0) {
        return rc;
    }
    return TOLD_FOR_ALL_ROWS;
}

static int tell_gateways_with_devices(struct fsm_ctx *x, const struct told_row *row)
{
    (void)row;
    return tell_selected(x, x->v->level < LEVEL_GATEWAY_GROUPS
                                ? WITH_DEVICES("wireguard_gateways", "node_id")
                                : WITH_DEVICES("wireguard_members", "gateway_id"));
}

int fsm_tell_wireguard_gateways(struct fsm_ctx *x)
{
    x->telling = true;
    const int rc = fsm_nodes_config(
        x,
        db_prepare(x->db, x->v->level < LEVEL_GATEWAY_GROUPS
                              ? "SELECT node_id FROM wireguard_gateways"
                              : "SELECT node_id FROM wireguard_gateways UNION SELECT node_id FROM"
                                " node_role_assignments WHERE role = '" WIREGUARD_ROLE "'"));
    x->telling = false;
    return rc;
}

static int tell_members(struct fsm_ctx *x, const struct told_row *row, const char *gateway_column)
{
    char id[TOLD_TEXT_MAX + 1];
    if (told_is_null(row, gateway_column)) {
        return 0;
    }
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        return fsm_node_config(x, told_text(row, gateway_column, id));
    }
    return fsm_nodes_config(
        x, fsm_select(x->db, "SELECT node_id FROM wireguard_members WHERE gateway_id = ?",
                      told_text(row, gateway_column, id)));
}

/* SQL_ENDPOINT_PROBLEM depends on the devices of other gateways. */
static int tell_gateway_of_device(struct fsm_ctx *x, const struct told_row *row)
{
    const int rc = tell_members(x, row, "gateway_node_id");
    if (rc != 0 || x->v->level < LEVEL_GATEWAY_GROUPS || told_is_null(row, "gateway_node_id")) {
        return rc;
    }
    return fsm_nodes_config(
        x, db_prepare(x->db, "SELECT node_id FROM wireguard_members p WHERE EXISTS (SELECT 1 "
                             "FROM " SQL_SAME_ENDPOINT("p") ")"));
}

static int tell_gateway_of_address(struct fsm_ctx *x, const struct told_row *row)
{
    return tell_members(x, row, "gateway_id");
}

static int tell_member(struct fsm_ctx *x, const struct told_row *row)
{
    char id[TOLD_TEXT_MAX + 1];
    return fsm_node_config(x, told_text(row, "node_id", id));
}

/* The problem of such a node names the gateway that it could join. */
static int tell_nodes_without_gateway(struct fsm_ctx *x, const struct told_row *row)
{
    (void)row;
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        return TOLD_FOR_ALL_ROWS;
    }
    return tell_selected(x, "SELECT node_id FROM wireguard_members WHERE gateway_id IS NULL");
}

/* The problem of any node can depend on a gateway's key or endpoint. */
static int tell_gateway(struct fsm_ctx *x, const struct told_row *row)
{
    if (x->v->level < LEVEL_GATEWAY_GROUPS) {
        return tell_member(x, row);
    }
    return tell_selected(x, "SELECT node_id FROM wireguard_members");
}

static int tell_gateways_of_scope(struct fsm_ctx *x, const struct told_row *row)
{
    return x->v->level < LEVEL_GRANT_PROTOCOLS ? 0 : tell_gateways_with_devices(x, row);
}

static const struct told_way ways[] = {
    {"wireguard_gateways",
     " node_id endpoint public_key device_network device_base service_network supports_exits"
     " endpoint_addresses name ",
     tell_gateway},
    {"wireguard_members",
     " node_id gateway_id difference endpoint public_key device_network device_base service_network"
     " supports_exits endpoint_addresses supports_groups ",
     tell_member},
    {"wireguard_delegations", " node_id device_id public_key ", tell_member},
    {"wireguard_addresses", " gateway_id resource_id host ", tell_gateway_of_address},
    {"nodes", " name ", tell_nodes_without_gateway},
    {"egress_pools", " name ", tell_nodes_without_gateway},
    {"admin_devices",
     " id user_id name public_key trust_state expires_at organization_id gateway_node_id"
     " wireguard_host delegated_key exit_resource_id ",
     tell_gateway_of_device},
    {"admin_users", " id login status ", tell_gateways_with_devices},
    {"team_members", " team_id user_id ", tell_gateways_with_devices},
    {"access_grants",
     " id subject_kind subject_id resource_id organization_id pattern selector wireguard "
     "confirm_ms devices ",
     tell_gateways_with_devices},
    {"organization_resources", " id organization_id name protocol target_ref self_service labels ",
     tell_gateways_with_devices},
    {"access_grants", GRANT_SCOPE_COLUMNS, tell_gateways_of_scope},
    {"organization_resources", " has_roles ", tell_gateways_of_scope},
    {"vpn_connections", " id dns_servers dns_domains dns_search ", tell_gateways_with_devices},
    {0},
};
const struct telling wireguard_telling = {
    .since = LEVEL_WIREGUARD, .cut = cut_wireguard, .ways = ways};
