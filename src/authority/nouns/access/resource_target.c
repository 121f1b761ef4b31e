#include "authority/nouns/access/resource_target.h"

#include "authority/state/command.h"
#include "base/net/place.h"
#include "wire/protocol.h"

#include <strings.h>

static bool parse_ip(const char *host, struct addr *ret)
{
    char text[RESOURCE_REF_MAX_BYTES + sizeof "[]:1"];
    const bool is_v6 = strchr(host, ':') != NULL;
    (void)snprintf(text, sizeof text, "%s%.*s%s:1", is_v6 ? "[" : "", (int)strcspn(host, "%"), host,
                   is_v6 ? "]" : "");
    return addr_parse(text, ret, NULL) == 0;
}

static bool is_same_host(const char *host, const char *other)
{
    struct addr a, b;
    return parse_ip(host, &a) && parse_ip(other, &b) ? place_of(&a, &b, 1) == PLACE_HERE
                                                     : strcasecmp(host, other) == 0;
}

static enum place place_of_host(const char *host)
{
    struct addr ip;
    const char *dot = strrchr(host, '.');
    if (parse_ip(host, &ip)) {
        return place_of(&ip, NULL, 0);
    }
    return strcasecmp(dot == NULL ? host : dot + 1, "localhost") == 0 ? PLACE_HERE
                                                                      : PLACE_ELSEWHERE;
}

bool host_is_loopback(const char *host)
{
    return place_of_host(host) == PLACE_HERE;
}

#define SELECT_NODE_HOSTS                                                                     \
    "SELECT address, iif(json_valid(facts), json_extract(facts, '$.hostname'), NULL) AS hostname" \
    " FROM nodes"

static bool row_has_host(struct db_stmt *node, const char *host)
{
    char advertised[RESOURCE_REF_MAX_BYTES + 1];
    protocol_target_host(blob_str(db_col_text(node, "address")), advertised);
    return is_same_host(host, advertised) || is_same_host(host, db_col_text(node, "hostname"));
}

bool node_has_host(struct db *db, const char *node_id, const char *host)
{
    struct db_stmt *st = fsm_select(db, SELECT_NODE_HOSTS " WHERE id = ?", node_id);
    const bool found = db_step(st) == 1 && row_has_host(st, host);
    db_done(st);
    return found;
}

/* Compares the host with the advertised address and the hostname of each serving node. */
static int find_place(struct db *db, const char *resource_id, const char *host, enum place *ret)
{
    *ret = place_of_host(host);
    struct db_stmt *st = fsm_select(
        db,
        SELECT_NODE_HOSTS
        " WHERE id IN (SELECT node_id FROM organization_resources WHERE id = ?1"
        " UNION SELECT m.node_id FROM organization_resources r JOIN egress_pool_members m ON"
        " m.pool_id = r.egress_pool_id WHERE r.id = ?1)",
        resource_id);
    int rc = 0;
    while (*ret == PLACE_ELSEWHERE && (rc = db_step(st)) == 1) {
        if (row_has_host(st, host)) {
            *ret = PLACE_HERE;
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int warn_of_row(struct fsm_ctx *x, const char *resource_id, struct db_stmt *row)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    enum place place;
    const char *name = db_col_text(row, "name");
    const char *protocol = db_col_text(row, "protocol");
    const struct blob target = blob_str(db_col_text(row, "target_ref"));
    if (protocol_service_port(blob_str(protocol), target) == 0) {
        fsm_warn(x,
                 "users cannot connect to %s, because protocol %s has no default port: run `rap "
                 "resource set %s --target HOST:PORT`",
                 name, protocol, name);
        return 0;
    }
    /* A self-service resource is checked against its pool, and its owner must not learn the addresses of nodes. */
    if (target.len == 0 || db_col_int(row, "self_service") != 0) {
        return 0;
    }
    protocol_target_host(target, host);
    const int rc = find_place(x->db, resource_id, host, &place);
    if (rc == 0 && place == PLACE_FORBIDDEN) {
        fsm_warn(x,
                 "users cannot connect to %s, because %s is a link-local, metadata service or "
                 "reserved address, which nodes refuse",
                 name, host);
    } else if (rc == 0 && place == PLACE_HERE && db_col_int(row, "local_allowed") == 0) {
        fsm_warn(x,
                 "users cannot connect to %s, because %s belongs to the serving node itself: run "
                 "`rap resource set %s --allow-local on`",
                 name, host, name);
    }
    return rc;
}

int fsm_resource_target_warn(struct fsm_ctx *x, const char *resource_id)
{
    if (x->v->level < LEVEL_31) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT iif(organization_id = '', name, organization_id || '/' || name) AS name, protocol,"
        " target_ref, local_allowed, self_service FROM organization_resources WHERE id = ?",
        resource_id);
    int rc = db_step(st);
    rc = rc == 1 ? warn_of_row(x, resource_id, st) : rc;
    db_done(st);
    return rc;
}
