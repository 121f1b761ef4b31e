/* Networks behind nodes. To people each is a resource of the protocol "network", so grants, leases, sessions and the audit are those
 * of every service; its nodes are a pool. What is here is which of them leads there, and the token that rises with each change.
 * When one may begin, and has to stop, is no matter of the log: vpn/tenure.h, node_api/vpn_serve.c. */
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/network/vpn_sql.h"
#include "authority/nouns/node_config/peers.h"

#include "authority/state/command.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"
#include "authority/replay/replay.h"
#include "wire/messages/vpn_msg.h"

#define VPN_PROTOCOL "network"
#define NEW_NODE_MS 10000 /* by then the owner has heard of a node that was added */

static int put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, ONE_VPN(x), id);
}

struct vpn_row {
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], pool[UUID_TEXT_MAX];
    char owner[UUID_TEXT_MAX], organization[ORGANIZATION_MAX_BYTES + 1];
    bool internet;
    uint64_t token;
    int64_t owned_at;
};

static int get_vpn(struct fsm_ctx *x, const struct uuid *vpn_id, struct vpn_row *ret)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT r.name, r.organization_id, r.target_ref, "
                                    "r.egress_pool_id, v.owner_node_id, v.token,"
                                    " v.owned_at FROM vpn_connections v JOIN "
                                    "organization_resources r ON r.id = v.id WHERE v.id = ?");
    db_bind_text(st, fsm_id(vpn_id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->pool, sizeof ret->pool, "%s", db_col_text(st, "egress_pool_id"));
        (void)snprintf(ret->owner, sizeof ret->owner, "%s", db_col_text(st, "owner_node_id"));
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
        ret->internet = vpn_is_internet(blob_str(db_col_text(st, "target_ref")));
        ret->token = (uint64_t)db_col_int(st, "token");
        ret->owned_at = db_col_int(st, "owned_at");
    }
    db_done(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(network_not_found, ret->id),
                                 "there is no network %s: see `rap subnet list`", ret->id)
           : rc < 0 ? rc
                    : 0;
}

/* --- who is told --- */

int fsm_vpn_pool_config(struct fsm_ctx *x, const char *pool_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT node_id FROM egress_pool_members WHERE pool_id = ?1 AND EXISTS (SELECT 1"
               " FROM vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE"
               " r.egress_pool_id = ?1)");
    db_bind_text(st, pool_id);
    return fsm_nodes_config(x, st);
}

int fsm_vpn_config(struct fsm_ctx *x, const char *vpn_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT m.node_id FROM organization_resources r JOIN egress_pool_members m ON"
               " m.pool_id = r.egress_pool_id WHERE r.id = ?1 AND EXISTS (SELECT 1 FROM"
               " vpn_connections WHERE id = ?1)");
    db_bind_text(st, vpn_id);
    return fsm_nodes_config(x, st);
}

int fsm_vpn_peer(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, FSM_SQL_VPN_PEERS);
    db_bind_text(st, node_id);
    return fsm_nodes_config(x, st);
}

int fsm_vpn_is_none(struct fsm_ctx *x, const char *resource_id, const char *name)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM vpn_connections WHERE id = ?");
    db_bind_text(st, resource_id);
    int rc = fsm_exists(st);
    return rc == 1
               ? fsm_refuse(x, -ERR_CONFLICT, WHY(object_is_network, name, name, name),
                            "%s is a subnet; run `rap pool add %s NODE` to add a subnet router, or "
                            "`rap subnet delete %s` to delete the subnet",
                            name, name, name)
               : rc;
}

/* A node beyond those that all are told of would not be asked for its word. */
int fsm_vpn_has_room(struct fsm_ctx *x, const char *pool_id, const char *name, int64_t count)
{
    if (x->v->level < LEVEL_29 || count < VPN_NODES_MAX) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM vpn_connections v JOIN organization_resources r"
                                    " ON r.id = v.id WHERE r.egress_pool_id = ?");
    db_bind_text(st, pool_id);
    int rc = fsm_exists(st);
    return rc == 1 ? fsm_refuse(x, -ERR_TOO_LARGE,
                                WHY(gateway_limit_reached, VPN_NODES_MAX, name, name),
                                "the limit of %d routers for subnet %s is reached; run `rap pool "
                                "remove %s NODE` first",
                                VPN_NODES_MAX, name, name)
                   : rc;
}

static bool overlap(const char *one, const struct vpn_network *other)
{
    struct vpn_network n;
    struct errmsg em = ERRMSG_INIT;
    return vpn_network_parse(blob_str(one), &n, &em) == 0 && n.mask != 0 && other->mask != 0 &&
           ((n.base ^ other->base) & n.mask & other->mask) == 0;
}

int fsm_vpn_is_apart(struct fsm_ctx *x, const char *pool_id)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network own;
    int rc;
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT coalesce(v.real_network, r.target_ref) AS own, coalesce(w.real_network,"
        " s.target_ref) AS other, s.name, n.name AS node FROM organization_resources r JOIN"
        " vpn_connections v ON v.id = r.id JOIN egress_pool_members m ON m.pool_id ="
        " r.egress_pool_id JOIN nodes n ON n.id = m.node_id JOIN egress_pool_members o ON o.node_id"
        " = m.node_id JOIN organization_resources s ON s.egress_pool_id = o.pool_id AND s.id <> "
        "r.id"
        " JOIN vpn_connections w ON w.id = s.id WHERE r.egress_pool_id = ? ORDER BY s.id, n.id");
    db_bind_text(st, pool_id);
    while ((rc = db_step(st)) == 1) {
        if (vpn_network_parse(blob_str(db_col_text(st, "own")), &own, &em) == 0 &&
            overlap(db_col_text(st, "other"), &own)) {
            rc = fsm_refuse(x, -ERR_CONFLICT,
                            WHY(gateway_subnet_overlap, db_col_text(st, "node"),
                                db_col_text(st, "name"), db_col_text(st, "other")),
                            "node %s is already a router for subnet %s, whose range %s overlaps "
                            "this subnet; choose another node",
                            db_col_text(st, "node"), db_col_text(st, "name"),
                            db_col_text(st, "other"));
            break;
        }
    }
    db_done(st);
    return rc;
}

/* The time is above every token that was counted up from an earlier one. */
int fsm_vpn_new_epoch(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE vpn_connections SET token = max(token + 1, ?)");
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* --- making one --- */

/* Two networks that overlap, behind the same node, would be one route there. */
static int check_overlap(struct fsm_ctx *x, const struct vpn_network *n)
{
    int64_t count = 0;
    int rc = 0;
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT r.name, r.target_ref FROM vpn_connections v JOIN"
                                    " organization_resources r ON r.id = v.id ORDER BY v.id");
    char name[NAME_MAX_BYTES + 1] = "", text[VPN_NETWORK_MAX_BYTES + 1] = "";
    bool same = false;
    while (!same && (rc = db_step(st)) == 1) {
        (void)snprintf(name, sizeof name, "%s", db_col_text(st, "name"));
        (void)snprintf(text, sizeof text, "%.*s", VPN_NETWORK_MAX_BYTES,
                       db_col_text(st, "target_ref"));
        same = overlap(text, n);
        count++;
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (same) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(network_overlap, name, text),
                          "network %s already uses the addresses %s; use --as to map the new "
                          "network to other addresses",
                          name, text);
    }
    return count >= VPNS_MAX
               ? fsm_refuse(x, -ERR_TOO_LARGE, WHY(network_limit_reached, VPNS_MAX),
                            "the limit of %d networks is reached; delete one first", VPNS_MAX)
               : 0;
}

/* What is made besides has its own answer, which nobody asked for. */
static int quietly(struct fsm_ctx *x, size_t len, int rc)
{
    if (rc == 0) {
        x->doc.out->len = len;
        buf_clear(&x->warnings);
    }
    return rc;
}

static int make_pool(struct fsm_ctx *x, const struct vpn_create *b, char first[UUID_TEXT_MAX])
{
    const size_t len = x->doc.out->len;
    const struct pool_create pool = {
        .pool_id = b->pool_id, .name = b->name, .organization_id = b->organization_id};
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct mp_reader r;
    text_copy(organization, sizeof organization, b->organization_id);
    int rc = fsm_organization_require(x, organization);
    rc = rc != 0 ? rc : quietly(x, len, fsm_pool_create(x, &pool));
    if (rc == 0 && b->nodes.count == 0) {
        rc = fsm_refuse(x, -ERR_INVALID, WHY(gateway_required),
                        "the subnet requires a subnet router; specify --node");
    }
    mp_reader_init(&r, b->nodes.raw);
    for (uint32_t i = 0; rc == 0 && i < b->nodes.count; i++) {
        struct pool_member m = {.pool_id = b->pool_id};
        struct blob text = mp_get_str(&r, NAME_MAX_BYTES);
        rc = r.err != 0 ? fsm_refuse(x, -ERR_INVALID, WHY(gateway_name_malformed),
                                     "a node name must be a string")
                        : fsm_vpn_find_router(x, text, vpn_is_internet(b->network), organization,
                                              &m.node_id);
        rc = rc != 0 ? rc : quietly(x, len, fsm_pool_member(x, &m));
        if (rc == 0 && i == 0) {
            (void)fsm_id(&m.node_id, first);
        }
    }
    return rc;
}

static int check_nat(const struct vpn_create *b, struct errmsg *em)
{
    if (b->nat.len == 0) {
        return 0;
    }
    if (!blob_equal(b->nat, blob_str("off"))) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_check_nat_1),
                              "--nat must be on or off");
    }
    if (vpn_is_internet(b->network)) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_check_nat_2),
                              "an exit node requires NAT, because the internet has no route to "
                              "client addresses; omit --nat off");
    }
    if (b->peer.len > 0) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_check_nat_3),
                              "a WireGuard peer accepts only the address that it assigned, so NAT "
                              "is required; omit --nat off");
    }
    if (b->address.len == 0) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_check_nat_4),
                              "--nat off requires --address, an unused address in the subnet to "
                              "which the site's IP router sends replies");
    }
    return 0;
}

static int check_place(struct fsm_ctx *x, const struct vpn_create *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network n = {0};
    uint32_t address;
    if (vpn_is_ipv6_only(b->network) && b->network6.len > 0) {
        const int refused = fsm_vpn_check_ipv6_only(x, b);
        return refused != 0 ? refused : check_overlap(x, &n); /* only the number of subnets */
    }
    int rc = vpn_network_parse(b->network, &n, &em);
    struct vpn_network real = n;
    if (rc == 0 && b->real_network.len > 0) {
        rc = vpn_subnet_parse(b->real_network, &real, &em);
    }
    if (rc == 0 && real.mask != n.mask) {
        rc = errmsg_set_old(
            &em, -ERR_INVALID, OLD_TEXT(vpn_check_place_1),
            "addresses are mapped one to one, so both ranges must have the same size");
    }
    if (rc == 0 && b->address.len > 0) {
        rc = vpn_address_parse(b->address, &real, &address, &em);
    }
    if (rc == 0 && b->peer.len > 0 && n.mask == 0) {
        rc = errmsg_set_old(
            &em, -ERR_INVALID, OLD_TEXT(vpn_check_place_2),
            "the network behind a WireGuard peer must be a subnet, not the internet");
    }
    if (rc == 0) {
        rc = check_nat(b, &em);
    }
    return rc != 0 ? fsm_refuse(x, rc, WHY(network_settings_invalid, em.old), "%s", em.text)
                   : check_overlap(x, &n);
}

static int audit(struct fsm_ctx *x, const char *event, const char *id, int64_t silent_ms)
{
    static const char *const columns[] = {"name", "network", "owner_name", "cause"};
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, ONE_VPN(x));
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        fsm_json_text(&j, columns[i], db_col_text(st, columns[i]));
    }
    if (rc == 1) {
        fsm_json_int(&j, "token", db_col_int(st, "token"));
    }
    if (rc == 1 && x->v->level >= LEVEL_31 && !db_col_is_null(st, "network6")) {
        fsm_json_text(&j, "network6", db_col_text(st, "network6"));
    }
    if (rc == 1 && db_col_text(st, "real_network")[0] != '\0') {
        fsm_json_text(&j, "real_network", db_col_text(st, "real_network"));
    }
    if (rc == 1 && strcmp(db_col_text(st, "nat"), "off") == 0) {
        fsm_json_text(&j, "nat", "off");
    }
    if (rc == 1 && x->v->level >= LEVEL_30 &&
        (strcmp(db_col_text(st, "dns_servers"), "[]") != 0 || strcmp(event, "vpn_dns_set") == 0)) {
        fsm_json_raw(&j, "dns_servers", db_col_text(st, "dns_servers"));
        fsm_json_raw(&j, "dns_domains", db_col_text(st, "dns_domains"));
        if (x->v->level >= LEVEL_31) {
            fsm_json_raw(&j, "dns_search", db_col_text(st, "dns_search"));
        }
    }
    if (rc == 1 && x->v->level >= LEVEL_30) {
        text_copy(organization, sizeof organization, blob_str(db_col_text(st, "organization_id")));
    }
    if (silent_ms > 0) {
        fsm_json_int(&j, "silent_ms", silent_ms);
    }
    db_done(st);
    const struct fsm_audit a = {.event = event,
                                .subject_type = "vpn",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_vpn_audit(struct fsm_ctx *x, const char *event, const char *vpn_id)
{
    return audit(x, event, vpn_id, 0);
}

int fsm_vpn_report(struct fsm_ctx *x, const char *event, const char *vpn_id)
{
    const int rc = audit(x, event, vpn_id, 0);
    return rc != 0 ? rc : put(x, vpn_id);
}

static int map(struct fsm_ctx *x, const struct vpn_create *b, const char *id)
{
    char pool[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE vpn_connections SET real_network = ?1, nat = ?2 WHERE id = ?3");
    db_bind_opt(st, b->real_network);
    db_bind_opt(st, b->nat);
    db_bind_text(st, id);
    int rc = db_run(st);
    return rc != 0 ? rc : fsm_vpn_is_apart(x, fsm_id(&b->pool_id, pool));
}

COMMAND(vpn_create, IN_CLUSTER, WIDENS, .judge = vpn_judge_families,
        .asked = {ASKED(vpn_create, vpn, create, FRESH(vpn_id), FRESH(pool_id), TEXT(name, "name"),
                        TEXT(network, "network", .word = VPN_IPV6_ONLY), LIST(nodes, "nodes"),
                        TEXT(address, "address"), TEXT(peer, "peer"),
                        TEXT(credential_ref, "credential_ref"), TEXT(real_network, "real_network"),
                        TEXT(nat, "nat", .none = "on"),
                        LIST(dns_servers, "dns_servers", .since = LEVEL_30),
                        LIST(dns_domains, "dns_domains", .since = LEVEL_30),
                        TEXT(organization_id, "organization_id", .since = LEVEL_30),
                        LIST(dns_search, "dns_search", .since = LEVEL_31),
                        TEXT(network6, "network6", .since = LEVEL_31))});
int fsm_vpn_create(struct fsm_ctx *x, const struct vpn_create *b)
{
    char id[UUID_TEXT_MAX], first[UUID_TEXT_MAX] = "";
    const size_t len = x->doc.out->len;
    int rc = check_place(x, b);
    rc = rc != 0 ? rc : make_pool(x, b, first);
    rc = rc != 0 ? rc
                 : quietly(x, len,
                           fsm_resource_create(
                               x, &(struct resource_create){.resource_id = b->vpn_id,
                                                            .organization_id = b->organization_id,
                                                            .name = b->name,
                                                            .protocol = blob_str(VPN_PROTOCOL),
                                                            .target_ref = b->network,
                                                            .credential_ref = b->credential_ref,
                                                            .egress_pool_id = b->pool_id}));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO vpn_connections (id, cluster_id, address, owner_node_id, token,"
               " owned_at, cause, created_at, peer) VALUES (?1, ?2, ?3, ?4, 1, ?6, 'created',"
               " ?6, ?5)");
    db_bind_text(st, fsm_id(&b->vpn_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, b->address);
    db_bind_text(st, first);
    db_bind_opt(st, b->peer);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : map(x, b, id);
    rc = rc != 0 ? rc : fsm_vpn_ipv6_update(x, id, b->network6);
    rc = rc != 0 ? rc : fsm_vpn_dns_update(x, id, b->dns_servers, b->dns_domains, b->dns_search);
    rc = rc != 0 ? rc : audit(x, "vpn_created", id, 0);
    return rc != 0 ? rc : fsm_vpn_put_warned(x, ONE_VPN(x), id);
}

/* --- another node --- */

static int set_owner(struct fsm_ctx *x, const struct vpn_row *v, const char *node_id,
                     const char *cause)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE vpn_connections SET owner_node_id = ?, token ="
                                           " token + 1, owned_at = ?, cause = ? WHERE id = ?");
    db_bind_text(st, node_id);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, cause);
    db_bind_text(st, v->id);
    return db_run(st);
}

/* 1: one of its nodes, and when it became one. */
static int check_member(struct fsm_ctx *x, const struct vpn_row *v, const struct uuid *node_id,
                        char id[UUID_TEXT_MAX], int64_t *ret_added_at)
{
    char name[NAME_MAX_BYTES + 1] = "";
    struct db_stmt *st = db_prepare(
        x->db, "SELECT m.added_at, n.name FROM egress_pool_members m JOIN nodes n ON n.id ="
               " m.node_id WHERE m.pool_id = ? AND m.node_id = ?");
    db_bind_text(st, v->pool);
    db_bind_text(st, fsm_id(node_id, id));
    int rc = db_step(st);
    if (rc == 1) {
        *ret_added_at = db_col_int(st, "added_at");
        (void)snprintf(name, sizeof name, "%s", db_col_text(st, "name"));
    }
    db_done(st);
    return rc == 0
               ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(gateway_not_found, v->name, v->name),
                            "the node is not a router for subnet %s; run `rap pool add %s NODE`",
                            v->name, v->name)
           : rc < 0 ? rc
                    : fsm_vpn_check_router(x, id, name, v->internet, v->organization);
}

/* 1: it is. */
static int is_disabled(struct fsm_ctx *x, const struct vpn_row *v)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM vpn_connections WHERE id = ? AND desired_state = 'disabled'");
    db_bind_text(st, v->id);
    return fsm_exists(st);
}

COMMAND_OF_NOBODY(vpn_take);
int fsm_vpn_take(struct fsm_ctx *x, const struct vpn_take *b)
{
    struct vpn_row v;
    char id[UUID_TEXT_MAX];
    int64_t added_at = 0;
    int rc = get_vpn(x, &b->vpn_id, &v);
    rc = rc != 0 ? rc : check_member(x, &v, &b->node_id, id, &added_at);
    rc = rc != 0 ? rc : is_disabled(x, &v);
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_CONFLICT, WHY(network_disabled, v.name),
                                   "network %s is disabled", v.name);
    }
    if (v.token != b->token || strcmp(v.owner, id) == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(gateway_already_elected),
                          "another node has already become the active router");
    }
    /* An owner that is cut off from here goes on as long as all that it knows of let it: this one has to be one of them. */
    if (added_at > v.owned_at && !b->asked) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(gateway_not_acknowledged),
                          "cannot fail over the subnet: the active router does not know about this "
                          "standby router yet");
    }
    rc = set_owner(x, &v, id, "taken_over");
    rc = rc != 0 ? rc : audit(x, "vpn_taken_over", v.id, (int64_t)b->silent_ms);
    return rc != 0 ? rc : put(x, v.id);
}

COMMAND(vpn_move, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(vpn_move, vpn, move, AT(vpn_id, vpns), NAMED(node_id, "node", nodes))});
int fsm_vpn_move(struct fsm_ctx *x, const struct vpn_move *b)
{
    struct vpn_row v;
    char id[UUID_TEXT_MAX];
    int64_t added_at = 0;
    int rc = get_vpn(x, &b->vpn_id, &v);
    rc = rc != 0 ? rc : check_member(x, &v, &b->node_id, id, &added_at);
    if (rc != 0) {
        return rc;
    }
    if (strcmp(v.owner, id) == 0) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(gateway_already_active, v.name),
                          "the node is already the active router of subnet %s", v.name);
    }
    if (added_at > v.owned_at && x->now_ms - added_at < NEW_NODE_MS) {
        return fsm_refuse(x, -ERR_BUSY, WHY(gateway_not_ready),
                          "the node was just added as a subnet router; try again in ten seconds");
    }
    rc = set_owner(x, &v, id, "moved");
    return rc != 0 ? rc : fsm_vpn_report(x, "vpn_moved", v.id);
}

/* The first by name that `rap subnet move` would take. 0: there is none. */
static int find_next(struct fsm_ctx *x, const struct vpn_row *v, char ret[UUID_TEXT_MAX])
{
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT n.id FROM egress_pool_members p JOIN nodes n ON n.id = p.node_id JOIN"
        " cluster_memberships m ON m.node_id = n.id WHERE p.pool_id = ?1 AND m.membership_status"
        " = 'active' AND p.added_at <= max(?2, ?3) AND EXISTS (SELECT 1 FROM"
        " node_role_assignments WHERE node_id = n.id AND status = 'active' AND (role ="
        " 'vpn-exit' OR (role = 'vpn-connector' AND ?4 = 0)) AND coalesce(organization_id = ?5,"
        " 1)) ORDER BY n.name, n.id LIMIT 1");
    db_bind_text(st, v->pool);
    db_bind_int(st, v->owned_at);
    db_bind_int(st, x->now_ms - NEW_NODE_MS);
    db_bind_int(st, v->internet);
    db_bind_text(st, x->v->level >= LEVEL_30 ? v->organization : NULL);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    return rc;
}

/* 1: it is one of its nodes. */
static int has_node(struct fsm_ctx *x, const struct vpn_row *v, const char *node_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM egress_pool_members WHERE pool_id = ? AND node_id = ?");
    db_bind_text(st, v->pool);
    db_bind_text(st, node_id);
    return fsm_exists(st);
}

/* Who names the node may say it twice, or after another one took over, and harms none that works. */
COMMAND(vpn_fence, IN_CLUSTER, NARROWS, TAKES_AWAY,
        .asked = {ASKED(vpn_fence, vpn, fence, AT(vpn_id, vpns), NAMED(node_id, "node", nodes))});
int fsm_vpn_fence(struct fsm_ctx *x, const struct vpn_fence *b)
{
    struct vpn_row v;
    struct pool_member out = {.node_id = b->node_id, .removed = true};
    char id[UUID_TEXT_MAX], next[UUID_TEXT_MAX];
    const size_t len = x->doc.out->len;
    int rc = get_vpn(x, &b->vpn_id, &v);
    rc = rc != 0 ? rc : uuid_parse(v.pool, &out.pool_id);
    rc = rc != 0 || !uuid_is_nil(&out.node_id) ? rc : uuid_parse(v.owner, &out.node_id);
    rc = rc != 0 ? rc : has_node(x, &v, fsm_id(&out.node_id, id));
    if (rc != 1) {
        return rc < 0 ? rc
                      : fsm_refuse(
                            x, -ERR_DECIDED, WHY(gateway_already_removed, v.name),
                            "the node is already fenced from network %s (excluded from routing it)",
                            v.name);
    }
    rc = quietly(x, len, fsm_pool_member(x, &out));
    rc = rc != 0 ? rc : fsm_audit_simple(x, "vpn_fenced", "vpn", v.id, "node_id", blob_str(id));
    rc = rc != 0 || strcmp(id, v.owner) != 0 ? rc : find_next(x, &v, next);
    if (rc == 1) {
        rc = set_owner(x, &v, next, "fenced");
        rc = rc != 0 ? rc : audit(x, "vpn_moved", v.id, 0);
    }
    return rc != 0 ? rc : put(x, v.id);
}

/* The token rises, so the owner stops with the leader's next answer, whatever its configuration and the other nodes say. */
COMMAND(vpn_set, IN_CLUSTER, WIDENS_UNLESS(disabled), TAKES_AWAY_IF(disabled),
        .asked = {ASKED(vpn_set, vpn, disable, AT(vpn_id, vpns), IS(disabled, 1)),
                  ASKED(vpn_set, vpn, enable, AT(vpn_id, vpns), IS(disabled, 0))});
int fsm_vpn_set(struct fsm_ctx *x, const struct vpn_set *b)
{
    const char *wanted = b->disabled ? "disabled" : "enabled";
    struct vpn_row v;
    int rc = get_vpn(x, &b->vpn_id, &v);
    rc = rc != 0 ? rc : is_disabled(x, &v);
    if (rc < 0) {
        return rc;
    }
    if ((rc == 1) == b->disabled) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(network_status_unchanged, v.name, wanted),
                          "network %s is already %s", v.name, wanted);
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE vpn_connections SET desired_state = ?, token = token + ? WHERE id = ?");
    db_bind_text(st, wanted);
    db_bind_int(st, b->disabled);
    db_bind_text(st, v.id);
    rc = db_run(st);
    return rc != 0 ? rc : fsm_vpn_report(x, b->disabled ? "vpn_disabled" : "vpn_enabled", v.id);
}

static int deletion_widens(struct db *db, const void *body, bool *ret)
{
    const struct vpn_delete *b = body;
    char id[UUID_TEXT_MAX];
    return vpn_restricts_exit(db, fsm_id(&b->vpn_id, id), ret);
}

COMMAND(vpn_delete, IN_CLUSTER, WIDENS_WHEN(deletion_widens),
        .asked = {ASKED(vpn_delete, vpn, delete, AT(vpn_id, vpns))});
int fsm_vpn_delete(struct fsm_ctx *x, const struct vpn_delete *b)
{
    struct vpn_row v;
    int rc = get_vpn(x, &b->vpn_id, &v);
    rc = rc != 0 ? rc : put(x, v.id);
    rc = rc != 0 ? rc : audit(x, "vpn_deleted", v.id, 0);
    if (rc != 0) {
        return rc;
    }
    const size_t len = x->doc.out->len;
    struct pool_delete pool;
    if (x->v->level >= LEVEL_30) {
        rc = fsm_object_delete(x, OBJECT_NETWORK, v.id, "network_deleted");
    } else {
        rc = db_run(fsm_select(x->db, "DELETE FROM vpn_connections WHERE id = ?", v.id));
        rc = rc != 0 ? rc : fsm_vpn_routes_end(x, v.id);
        rc = rc != 0 ? rc : fsm_grants_end_about(x, "network", v.id, "network_deleted");
    }
    rc = rc != 0 ? rc : uuid_parse(v.pool, &pool.pool_id);
    rc = rc != 0
             ? rc
             : quietly(x, len,
                       fsm_resource_delete(x, &(struct resource_delete){.resource_id = b->vpn_id}));
    return rc != 0 ? rc : quietly(x, len, fsm_pool_delete(x, &pool));
}

/* --- what is told of them --- */

#define VPN_BY_NAME                                                                            \
    "SELECT v.id FROM vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE"    \
    " r.name = ?1"
static const struct query_list vpn_list = {
    .sorts = {{"name", "name"}, {"network", "network"}, {"created", "created_at"}}};

ROWS(vpns,
     .find = {.noun = "network",
              .reason = "network_not_found",
              .list = "rap subnet list",
              QUERY_IDS("vpn_connections", "id"),
              .by_name = VPN_BY_NAME,
              .names = "SELECT r.name FROM vpn_connections v JOIN organization_resources r ON r.id"
                       " = v.id"},
     .said = {.by_name = VPN_BY_NAME, .by_part = PART_OF("vpn_connections", "id")},
     .list = &vpn_list, .query = {{.all = FSM_SQL_VPN_31}});
