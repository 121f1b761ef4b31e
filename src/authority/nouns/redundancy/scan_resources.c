/* Single points of failure among the nodes that serve resources. */
#include "authority/nouns/redundancy/scan.h"

#include "authority/nouns/access/resource_target.h"
#include "authority/nouns/membership/role.h"
#include "wire/protocol.h"

#define RESOURCE_NAME_SQL "iif(organization_id = '', name, organization_id || '/' || name)"

/* --- pools --- */

struct pool_members {
    struct scanned_node *all[POOL_MEMBERS_MAX];
    size_t count;
};

static void load_pool_members(struct redundancy_scan *s, const char *pool_id,
                              struct pool_members *ret)
{
    struct db_stmt *st = fsm_select(
        s->db, "SELECT node_id FROM egress_pool_members WHERE pool_id = ? ORDER BY node_id",
        pool_id);
    for (ret->count = 0; ret->count < POOL_MEMBERS_MAX && scan_step(s, st); ret->count++) {
        ret->all[ret->count] = scan_node(s, db_col_text(st, "node_id"));
    }
    db_done(st);
}

/* A member can fail for one resource, for example without its secret, and serve the others. */
static struct service_verdict observe_member(struct redundancy_scan *s,
                                             const struct scanned_node *n,
                                             const struct uuid *resource_id)
{
    struct service_verdict verdict = {.failing = false};
    if (n->presence == PRESENCE_ONLINE) {
        s->observer->resource(s->observer->data, &n->uuid, resource_id, &verdict);
    }
    return verdict;
}

static struct providers count_servers(struct redundancy_scan *s, const struct pool_members *members,
                                      const struct uuid *resource_id)
{
    struct providers p = {.working = 0};
    for (size_t i = 0; i < members->count && p.working < 2; i++) {
        const struct service_verdict verdict = observe_member(s, members->all[i], resource_id);
        providers_add(&p, members->all[i], &verdict);
    }
    return p;
}

/* Any member serves a native client, but a browser needs a member that runs the worker of the protocol. */
static void find_single_desktop_worker(struct redundancy_scan *s,
                                       const struct pool_members *members, struct db_stmt *resource,
                                       const struct uuid *resource_id)
{
    char role[PROTOCOL_MAX_BYTES + sizeof "-worker"];
    const char *protocol = db_col_text(resource, "protocol");
    const char *candidate = "NODE";
    struct providers workers = {.working = 0};
    (void)snprintf(role, sizeof role, "%s-worker", protocol);
    if (role_desktop_kind(blob_str(role)) == NULL) {
        return;
    }
    for (size_t i = 0; i < members->count && workers.working < 2; i++) {
        struct scanned_node *n = members->all[i];
        const struct service_verdict verdict = observe_member(s, n, resource_id);
        if (!node_has_role(s->db, n->id, role)) {
            candidate = n->presence == PRESENCE_ONLINE && !verdict.failing ? n->name : candidate;
        } else if (verdict.failing) {
            providers_add(&workers, n, &verdict);
        } else {
            providers_add_role(s, &workers, n, role);
        }
    }
    struct single_point *point = single_point_if_alone(&workers, SINGLE_DESKTOP);
    single_point_add_subject(point, db_col_text(resource, "name"));
    single_point_advise(point, "", "rap workspace open %s %s", candidate, protocol);
}

static void scan_pool(struct redundancy_scan *s, const char *pool_id, const char *pool_name)
{
    struct pool_members members;
    load_pool_members(s, pool_id, &members);
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT id, protocol, " RESOURCE_NAME_SQL " AS name"
                                    " FROM organization_resources WHERE egress_pool_id = ?"
                                    " AND id NOT IN (SELECT id FROM vpn_connections)",
                                    pool_id);
    while (scan_step(s, st)) {
        struct uuid resource_id;
        if (uuid_parse(db_col_text(st, "id"), &resource_id) != 0) {
            continue;
        }
        const struct providers servers = count_servers(s, &members, &resource_id);
        struct single_point *point = single_point_if_alone(&servers, SINGLE_POOL);
        single_point_add_subject(point, db_col_text(st, "name"));
        single_point_advise(point, "", "rap pool add %s NODE", pool_name);
        if (servers.working > 1) {
            find_single_desktop_worker(s, &members, st, &resource_id);
        }
    }
    db_done(st);
}

static void find_single_pool_members(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(s->db, "SELECT id, name FROM egress_pools ORDER BY name");
    while (scan_step(s, st)) {
        scan_pool(s, db_col_text(st, "id"), db_col_text(st, "name"));
    }
    db_done(st);
}

/* --- resources of one node --- */

/* No second node could keep such a service available. */
static bool is_host_service(struct redundancy_scan *s, struct db_stmt *resource)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    const struct blob target = blob_str(db_col_text(resource, "target_ref"));
    if (target.len == 0) {
        return true;
    }
    protocol_target_host(target, host);
    return host_is_loopback(host) || node_has_host(s->db, db_col_text(resource, "node_id"), host);
}

static void find_single_serving_nodes(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(s->db, "SELECT " RESOURCE_NAME_SQL " AS name, node_id,"
                                           " target_ref FROM organization_resources"
                                           " WHERE node_id IS NOT NULL");
    while (scan_step(s, st)) {
        if (is_host_service(s, st)) {
            s->host_services++;
            continue;
        }
        struct providers server = {.working = 0};
        providers_add(&server, scan_node(s, db_col_text(st, "node_id")), NULL);
        struct single_point *point = single_point_if_alone(&server, SINGLE_RESOURCE);
        single_point_add_subject(point, db_col_text(st, "name"));
        single_point_advise(point, "create a pool of two nodes that reach the target, and run",
                            "rap resource set %s --pool POOL", db_col_text(st, "name"));
    }
    db_done(st);
}

void scan_resources(struct redundancy_scan *s)
{
    find_single_pool_members(s);
    find_single_serving_nodes(s);
}
