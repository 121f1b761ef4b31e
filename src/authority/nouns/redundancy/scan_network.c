/* Single points of failure in the network: relays, required roles, WireGuard gateways and subnet routers. */
#include "authority/nouns/redundancy/scan.h"

#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/network/vpn.h"
#include "authority/state/fsm_cut.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

/* --- relays, as cut_relays lists them for nodes --- */

struct relay_choice {
    bool entry_only;
    const char *region; /* NULL: any */
};

#define RELAY_ASSIGNMENTS                                                                       \
    " FROM node_role_assignments r JOIN nodes n ON n.id = r.node_id JOIN cluster_memberships m" \
    " ON m.node_id = n.id LEFT JOIN node_mesh_settings s ON s.node_id = n.id"                   \
    " WHERE r.status = 'active' AND r.organization_id IS NULL AND coalesce(n.address, '') <> ''" \
    " AND coalesce(s.kind, 'auto') <> 'thin'"

static void add_relaying_voters(struct redundancy_scan *s, const char *region, struct providers *p)
{
    struct db_stmt *st = fsm_select(
        s->db,
        "SELECT a.node_id FROM cluster_authorities a LEFT JOIN node_mesh_settings s"
        " ON s.node_id = a.node_id WHERE a.status = 'voter' AND coalesce(s.kind, 'auto') <> 'thin'"
        " AND (?1 IS NULL OR s.region = ?1) AND NOT EXISTS (SELECT 1 FROM node_role_assignments o"
        "  WHERE o.node_id = a.node_id AND o.status = 'active' AND o.role IN (" CUT_RELAY_ROLES "))"
        " AND NOT EXISTS (SELECT 1" RELAY_ASSIGNMENTS
        "  AND r.role = 'relay-node' AND m.membership_status = 'active')",
        region);
    while (scan_step(s, st)) {
        providers_add_role(s, p, scan_node(s, db_col_text(st, "node_id")), SERVICE_OVERLAY);
    }
    db_done(st);
}

static struct providers count_relays(struct redundancy_scan *s, const struct relay_choice *choice)
{
    struct providers p = {.working = 0};
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT r.node_id, min(r.role) AS role" RELAY_ASSIGNMENTS
                                    " AND r.role IN (" CUT_RELAY_ROLES ")"
                                    " AND (?1 IS NULL OR s.region = ?1)"
                                    " AND (NOT ?2 OR r.role = 'entry-node') GROUP BY r.node_id",
                                    choice->region);
    db_bind_int(st, choice->entry_only);
    while (scan_step(s, st)) {
        providers_add_role(s, &p, scan_node(s, db_col_text(st, "node_id")),
                           db_col_text(st, "role"));
    }
    db_done(st);
    if (!choice->entry_only) {
        add_relaying_voters(s, choice->region, &p);
    }
    return p;
}

/* A voter relays only while no node has the role relay-node, so a single new relay would replace it. */
static void advise_relay(struct redundancy_scan *s, struct single_point *point,
                         const struct providers *relays, bool in_region)
{
    if (point == NULL) {
        return;
    }
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT 1 FROM node_role_assignments WHERE node_id = ?"
                                    " AND status = 'active' AND role IN (" CUT_RELAY_ROLES ")",
                                    relays->last_working->id);
    const bool has_role = scan_step(s, st);
    db_done(st);
    const char *one = in_region ? "choose another node of the intent's region, and run" : "";
    const char *two = in_region ? "for each of two nodes of the intent's region, run"
                                : "for each of two nodes, run";
    single_point_advise(point, has_role ? one : two, "rap node role add NODE relay-node");
}

/* The relay of an organization is no single point, because that organization also uses the relays of the cluster. */
static void find_single_relays(struct redundancy_scan *s)
{
    const struct providers relays = count_relays(s, &(struct relay_choice){.entry_only = false});
    const struct providers entries = count_relays(s, &(struct relay_choice){.entry_only = true});
    advise_relay(s, single_point_if_alone(&relays, SINGLE_RELAY), &relays, false);
    single_point_advise(single_point_if_alone(&entries, SINGLE_ENTRY_NODE), "",
                        "rap node role add NODE entry-node");
}

static void find_single_intents(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(s->db,
                                    "SELECT name, via_kind, via_ref FROM cluster_route_intents"
                                    " WHERE status = 'active' AND policy = 'require'"
                                    " AND via_kind IN ('node', 'region') ORDER BY name");
    while (scan_step(s, st)) {
        const char *name = db_col_text(st, "name"), *via = db_col_text(st, "via_ref");
        const bool by_region = strcmp(db_col_text(st, "via_kind"), "region") == 0;
        struct providers p = {.working = 0};
        if (by_region) {
            p = count_relays(s, &(struct relay_choice){.region = via});
        } else {
            providers_add(&p, scan_node(s, via), NULL);
        }
        struct single_point *point = single_point_if_alone(&p, SINGLE_INTENT);
        single_point_add_subject(point, name);
        if (by_region) {
            advise_relay(s, point, &p, true);
        } else {
            single_point_advise(point, "create an intent for a region with two relays, and run",
                                "rap intent delete %s", name);
        }
    }
    db_done(st);
}

/* --- roles --- */

static struct providers count_role_holders(struct redundancy_scan *s, const char *role)
{
    struct providers p = {.working = 0};
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT DISTINCT node_id FROM node_role_assignments"
                                    " WHERE role = ? AND status = 'active'",
                                    role);
    while (p.working < 2 && scan_step(s, st)) {
        providers_add_role(s, &p, scan_node(s, db_col_text(st, "node_id")), role);
    }
    db_done(st);
    return p;
}

static void find_single_required_roles(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(s->db, "SELECT role FROM required_roles ORDER BY role");
    while (scan_step(s, st)) {
        const char *role = db_col_text(st, "role");
        const struct providers p = count_role_holders(s, role);
        struct single_point *point = single_point_if_alone(&p, SINGLE_REQUIRED_ROLE);
        single_point_add_subject(point, role);
        const char *protocol = role_desktop_kind(blob_str(role));
        if (protocol != NULL) {
            single_point_advise(point, "", "rap workspace open NODE %s", protocol);
        } else if (strcmp(role, DESKTOP_ROLE) == 0) {
            single_point_advise(point, "", "rap workspace open NODE");
        } else {
            single_point_advise(point, "", "rap node role add NODE %s", role);
        }
    }
    db_done(st);
}

/* --- WireGuard gateways --- */

/* `rap pool add` prefers a pool to a gateway of the same name. */
static void note_gateway(struct redundancy_scan *s, const char *id, const char *name,
                         const struct providers *members)
{
    struct single_point *point = single_point_if_alone(members, SINGLE_WIREGUARD_GATEWAY);
    struct db_stmt *st = fsm_select(s->db, "SELECT 1 FROM egress_pools WHERE name = ?", name);
    const bool is_ambiguous = scan_step(s, st);
    db_done(st);
    single_point_add_subject(point, name);
    single_point_advise(point, "give a second node the same key file, settings and role, and run",
                        "rap pool add %s NODE", is_ambiguous ? id : name);
}

static void find_single_gateways(struct redundancy_scan *s)
{
    char id[UUID_TEXT_MAX] = "", name[NAME_MAX_BYTES + 1] = "";
    struct providers members = {.working = 0};
    struct db_stmt *st = wireguard_gateway_members(s->db);
    while (scan_step(s, st)) {
        if (strcmp(id, db_col_text(st, "gateway_id")) != 0) {
            note_gateway(s, id, name, &members);
            members = (struct providers){.working = 0};
            text_copy(id, sizeof id, blob_str(db_col_text(st, "gateway_id")));
            text_copy(name, sizeof name, blob_str(db_col_text(st, "gateway_name")));
        }
        providers_add_role(s, &members, scan_node(s, db_col_text(st, "node_id")), WIREGUARD_ROLE);
    }
    db_done(st);
    note_gateway(s, id, name, &members);
}

/* --- subnets, exit nodes and site-to-site links --- */

static struct providers count_routers(struct redundancy_scan *s, struct db_stmt *subnet,
                                      bool is_exit)
{
    struct providers p = {.working = 0};
    struct uuid id;
    const bool runs = uuid_parse(db_col_text(subnet, "id"), &id) == 0 &&
                      s->observer->subnet_runs(s->observer->data, &id);
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT node_id FROM egress_pool_members WHERE pool_id = ?",
                                    db_col_text(subnet, "pool_id"));
    while (scan_step(s, st)) {
        struct scanned_node *n = scan_node(s, db_col_text(st, "node_id"));
        const char *organization = db_col_text(subnet, "organization_id");
        if (vpn_node_may_route(s->db, n->id, is_exit, organization) != 1) {
            continue;
        }
        /* A node reports one state for all subnets of a role, so a failure may concern another one. */
        const bool forwards = runs && strcmp(n->id, db_col_text(subnet, "owner_node_id")) == 0;
        const char *role = is_exit ? "vpn-exit" : "vpn-connector";
        if (forwards || !node_has_role(s->db, n->id, role)) {
            providers_add(&p, n, NULL);
        } else {
            providers_add_role(s, &p, n, role);
        }
    }
    db_done(st);
    return p;
}

static void advise_router(struct single_point *point, struct db_stmt *subnet, bool is_exit)
{
    single_point_advise(point,
                        is_exit ? "give a second node the role vpn-exit, and run"
                                : "give a second node the role vpn-connector, and run",
                        "rap pool add %s NODE", db_col_text(subnet, "pool_name"));
}

static void note_site_links(struct redundancy_scan *s, struct db_stmt *subnet, bool is_exit,
                            const struct providers *routers)
{
    struct db_stmt *st = fsm_select(
        s->db,
        "SELECT DISTINCT a.name || ' to ' || b.name AS name FROM access_grants g"
        " JOIN organization_resources a ON a.id = g.subject_id"
        " JOIN organization_resources b ON b.id = g.resource_id WHERE g.subject_kind = 'network'"
        " AND ?1 IN (g.subject_id, g.resource_id) ORDER BY 1",
        db_col_text(subnet, "id"));
    while (scan_step(s, st)) {
        struct single_point *point = single_point_if_alone(routers, SINGLE_SITE_LINK);
        single_point_add_subject(point, db_col_text(st, "name"));
        advise_router(point, subnet, is_exit);
    }
    db_done(st);
}

static void find_single_routers(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(
        s->db, "SELECT v.id, r.name, r.organization_id, r.target_ref, v.owner_node_id,"
               " p.id AS pool_id, p.name AS pool_name FROM vpn_connections v"
               " CROSS JOIN organization_resources r ON r.id = v.id"
               " JOIN egress_pools p ON p.id = r.egress_pool_id"
               " WHERE coalesce(v.desired_state, 'enabled') = 'enabled' ORDER BY r.name");
    while (scan_step(s, st)) {
        const bool is_exit = strcmp(db_col_text(st, "target_ref"), VPN_INTERNET) == 0;
        const struct providers routers = count_routers(s, st, is_exit);
        struct single_point *point = single_point_if_alone(&routers, is_exit ? SINGLE_EXIT_NODE
                                                                             : SINGLE_SUBNET);
        if (point != NULL) {
            single_point_add_subject(point, db_col_text(st, "name"));
            advise_router(point, st, is_exit);
            note_site_links(s, st, is_exit, &routers);
        }
    }
    db_done(st);
}

void scan_network(struct redundancy_scan *s)
{
    find_single_relays(s);
    find_single_intents(s);
    find_single_required_roles(s);
    find_single_gateways(s);
    find_single_routers(s);
}
