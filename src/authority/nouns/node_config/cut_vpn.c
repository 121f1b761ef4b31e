/* The networks that a node is told of: those that it may lead to, if it has a role for that. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/network/vpn.h"
#include "wire/vpn_routes.h"

#define LEADS_TO(scope)                                                                           \
    "SELECT v.id, r.name, coalesce(r.target_ref, '') AS network, coalesce(v.address, '') AS"      \
    " address, coalesce(v.peer, '') AS peer, coalesce(r.credential_ref, '') AS credential_ref,"   \
    " coalesce(v.real_network, '') AS real_network, v.nat AS nat,"                                \
    " v.owner_node_id, v.token, r.egress_pool_id, ?1 AS node_id FROM vpn_connections v JOIN"      \
    " organization_resources r ON r.id = v.id WHERE r.egress_pool_id IN (SELECT pool_id FROM"     \
    " egress_pool_members WHERE node_id = ?1) AND EXISTS (SELECT 1 FROM node_role_assignments"    \
    " WHERE node_id = ?1 AND status = 'active' AND (role = 'vpn-exit' OR (role = 'vpn-connector'" \
    " AND r.target_ref <> '" VPN_INTERNET "'))" scope ") AND v.desired_state IS NOT 'disabled' ORDER BY v.id"

static int put_nodes(struct db *state, const char *pool_id, struct buf *raw, struct mp_list *ret)
{
    struct mp_writer w;
    int rc;
    mp_writer_init(&w, raw);
    *ret = (struct mp_list){.count = 0};
    struct db_stmt *st = db_prepare(state, "SELECT node_id FROM egress_pool_members WHERE pool_id ="
                                           " ?1 ORDER BY node_id LIMIT ?2");
    db_bind_text(st, pool_id);
    db_bind_int(st, VPN_NODES_MAX);
    while ((rc = db_step(st)) == 1) {
        struct uuid id;
        if (uuid_parse(db_col_text(st, "node_id"), &id) == 0) {
            mp_put_uuid(&w, &id);
            ret->count++;
        }
    }
    db_done(st);
    ret->raw = buf_blob(raw);
    return rc;
}

/* Networks to which the hosts of this one go by the nodes that lead here. */
static int put_joined(struct db *state, const char *id, struct buf *raw, struct mp_list *ret)
{
    struct mp_writer w;
    int rc;
    mp_writer_init(&w, raw);
    *ret = (struct mp_list){.count = 0};
    struct db_stmt *st = db_prepare(
        state, "SELECT r.name FROM organization_resources r JOIN vpn_connections v ON v.id = r.id"
               " WHERE r.id <> ?1 AND r.target_ref <> '" VPN_IPV6_ONLY
               "' AND EXISTS (SELECT 1 FROM access_grants g WHERE " COVERAGE_JOINS_SITE(
                   "?1") ") ORDER BY r.name LIMIT ?2");
    db_bind_text(st, id);
    db_bind_int(st, VPNS_MAX);
    while ((rc = db_step(st)) == 1) {
        mp_put_str(&w, db_col_text(st, "name"));
        ret->count++;
    }
    db_done(st);
    ret->raw = buf_blob(raw);
    return rc;
}

static void add_prefix(const char *text, struct buf *raw, struct mp_list *list)
{
    struct mp_writer w;
    if (text[0] != '\0' && !vpn_is_internet(blob_str(text)) && !vpn_is_ipv6_only(blob_str(text))) {
        mp_writer_init(&w, raw);
        mp_put_str(&w, text);
        *list = (struct mp_list){.raw = buf_blob(raw), .count = list->count + 1};
    }
}

/* A disabled subnet is otherwise absent from the configuration, so an exit node would route to its public addresses. */
static int put_disabled(struct db *state, const char *node_id, struct buf *raw, struct buf *raw6,
                        struct config_vpn *v)
{
    int rc;
    struct db_stmt *st = db_prepare(
        state, "SELECT v.id, r.target_ref, coalesce(v.real_network, '') AS real_network FROM"
               " vpn_connections v JOIN organization_resources r ON r.id = v.id JOIN"
               " egress_pool_members m ON m.pool_id = r.egress_pool_id WHERE m.node_id = ? AND"
               " v.desired_state = 'disabled' ORDER BY v.id");
    db_bind_text(st, node_id);
    while ((rc = db_step(st)) == 1) {
        char network6[IP6_PREFIX_TEXT_MAX];
        rc = fsm_vpn_network6(state, db_col_text(st, "id"), network6);
        if (rc != 0) {
            break;
        }
        add_prefix(db_col_text(st, "target_ref"), raw, &v->disabled);
        add_prefix(db_col_text(st, "real_network"), raw, &v->disabled);
        add_prefix(network6, raw6, &v->disabled6);
    }
    db_done(st);
    return rc;
}

static int put(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    struct vpn_routes routes = {.count = 0};
    char network6[IP6_PREFIX_TEXT_MAX];
    int rc = fsm_vpn_routes(state, db_col_text(row, "id"), &routes);
    rc = rc != 0 ? rc : fsm_vpn_network6(state, db_col_text(row, "id"), network6);
    if (rc != 0) {
        return rc;
    }
    struct config_vpn v = {.name = blob_str(db_col_text(row, "name")),
                           .network = blob_str(db_col_text(row, "network")),
                           .network6 = blob_str(network6),
                           .address = blob_str(db_col_text(row, "address")),
                           .real_network = blob_str(db_col_text(row, "real_network")),
                           .peer = blob_str(db_col_text(row, "peer")),
                           .credential_ref = blob_str(db_col_text(row, "credential_ref")),
                           .token = (uint64_t)db_col_int(row, "token")};
    struct buf nodes, joined, policies, disabled, disabled6;
    buf_init(&disabled6, (size_t)VPNS_MAX * (VPN_NETWORK6_MAX_BYTES + 8));
    buf_init(&disabled, (size_t)2 * VPNS_MAX * (VPN_NETWORK_MAX_BYTES + 8));
    buf_init(&policies, VPN_TOLD_MAX);
    v.routes = vpn_routes_write(&routes, &policies);
    buf_init(&nodes, (size_t)VPN_NODES_MAX * 32);
    buf_init(&joined, (size_t)VPNS_MAX * (NAME_MAX_BYTES + 8));
    rc = uuid_parse(db_col_text(row, "id"), &v.vpn_id) == 0 &&
                 uuid_parse(db_col_text(row, "owner_node_id"), &v.owner_node_id) == 0
             ? put_nodes(state, db_col_text(row, "egress_pool_id"), &nodes, &v.nodes)
             : -ERR_CORRUPT;
    if (rc == 0 && !vpn_is_ipv6_only(v.network)) {
        rc = put_joined(state, db_col_text(row, "id"), &joined, &v.joined);
    }
    if (rc == 0 && vpn_is_internet(v.network)) {
        rc = put_disabled(state, db_col_text(row, "node_id"), &disabled, &disabled6, &v);
    }
    if (strcmp(db_col_text(row, "nat"), "off") == 0) {
        config_vpn_bare(&v);
    } else if (vpn_routes_restrict(&routes) || v.real_network.len > 0) {
        config_vpn_veil(&v);
    }
    if (rc == 0) {
        msg_list_add(&config_vpn_desc, &v, raw, count);
    }
    buf_fini(&nodes);
    buf_fini(&joined);
    buf_fini(&policies);
    buf_fini(&disabled);
    buf_fini(&disabled6);
    return rc;
}

static int cut(struct db *state, unsigned level, const char *id, struct config_body *ret,
               struct buf *raw)
{
    return told_rows(
        state,
        level >= LEVEL_30
            ? LEADS_TO(
                  " AND coalesce(node_role_assignments.organization_id = r.organization_id, 1)")
            : LEADS_TO(""),
        id, put, raw, &ret->vpns);
}

/* Its nodes ask each other, so one that comes or goes concerns all. */
static int of_the_vpns_pool(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return fsm_vpn_pool_config(x, told_text(v, "pool_id", id));
}

static int of_the_vpn(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return fsm_vpn_config(x, told_text(v, "id", id));
}

static int tell_clients(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return x->v->level < LEVEL_30 ? 0 : fsm_leases_resource(x, told_text(v, "id", id));
}

static int of_the_policy(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    return fsm_vpn_config(x, told_text(v, "vpn_connection_id", id));
}

static int of_the_joined(struct fsm_ctx *x, const struct told_row *v)
{
    char word[TOLD_TEXT_MAX + 1];
    return strcmp(told_text(v, "subject_kind", word), "network") == 0
               ? fsm_vpn_config(x, told_text(v, "subject_id", word))
               : 0;
}

static int tell_site_of_scope(struct fsm_ctx *x, const struct told_row *v)
{
    return x->v->level < LEVEL_GRANT_PROTOCOLS ? 0 : of_the_joined(x, v);
}

static const struct told_way ways[] = {
    {"access_grants", GRANT_SCOPE_COLUMNS, tell_site_of_scope},
    {"access_grants", " subject_kind subject_id resource_id organization_id pattern ",
     of_the_joined},
    {"egress_pool_members", " pool_id node_id ", of_the_vpns_pool},
    {"organization_resources", " id organization_id name target_ref egress_pool_id ", of_the_vpn},
    {"vpn_connection_route_policies", " vpn_connection_id cidr action priority qos_class ",
     of_the_policy},
    {"vpn_connections",
     " id address peer owner_node_id token desired_state real_network nat network6 ", of_the_vpn},
    {"vpn_connections", " dns_servers dns_domains dns_search network6 ", tell_clients},
    {0},
};

const struct telling vpn_telling = {.since = LEVEL_29, .cut = cut, .ways = ways};
