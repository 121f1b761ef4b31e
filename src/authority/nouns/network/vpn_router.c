/* Which nodes may route a subnet. */
#include "authority/nouns/network/vpn.h"

#include "authority/nouns/membership/role.h"
#include "authority/nouns/node_config/peers.h"
#include "wire/messages/vpn_msg.h"

/* Roles alone let a node have other people's packets. */
static int check_role(struct fsm_ctx *x, const char *node_id, const char *name, bool internet)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM node_role_assignments a JOIN cluster_memberships m ON m.node_id ="
               " a.node_id WHERE a.node_id = ? AND a.status = 'active' AND m.membership_status ="
               " 'active' AND (a.role = 'vpn-exit' OR (a.role = 'vpn-connector' AND ? = 0))");
    db_bind_text(st, node_id);
    db_bind_int(st, internet);
    int rc = fsm_exists(st);
    return rc == 0
               ? fsm_refuse(x, -ERR_CONFLICT,
                            WHY(gateway_role_required, name, internet ? "the internet" : "networks",
                                name, internet ? "vpn-exit" : "vpn-connector"),
                            "node %s lacks the %s role; run `rap node role add %s %s`", name,
                            internet ? "vpn-exit" : "vpn-connector", name,
                            internet ? "vpn-exit" : "vpn-connector")
           : rc < 0 ? rc
                    : 0;
}

int vpn_node_may_route(struct db *db, const char *node_id, bool internet, const char *organization)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM node_role_assignments WHERE node_id = ?1 AND status = 'active' AND (role ="
        " 'vpn-exit' OR (role = 'vpn-connector' AND ?2 = 0)) AND coalesce(organization_id = ?3, 1)",
        node_id);
    db_bind_int(st, internet);
    db_bind_text(st, organization);
    return fsm_exists(st);
}

int fsm_vpn_check_router(struct fsm_ctx *x, const char *node_id, const char *name, bool internet,
                         const char *organization)
{
    int rc = check_role(x, node_id, name, internet);
    if (rc != 0 || x->v->level < LEVEL_30) {
        return rc;
    }
    rc = vpn_node_may_route(x->db, node_id, internet, organization);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    const char *role = internet ? "vpn-exit" : "vpn-connector";
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(gateway_role_restricted),
                      "the %s role of node %s is restricted to an organization that does not own "
                      "this subnet; run `rap node role add %s %s%s%s`",
                      role, name, name, role, organization[0] == '\0' ? "" : " --org ",
                      organization);
}

int fsm_vpn_find_router(struct fsm_ctx *x, struct blob text, bool internet,
                        const char *organization, struct uuid *ret)
{
    char id[UUID_TEXT_MAX] = "", name[NAME_MAX_BYTES + 1] = "";
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT id, name FROM nodes WHERE lower(?1) IN"
                                    " (name, id) AND enrollment_status = 'enrolled' AND device_id"
                                    " IS NULL ORDER BY id");
    db_bind_textn(st, (const char *)text.data, text.len);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(id, sizeof id, "%s", db_col_text(st, "id"));
        (void)snprintf(name, sizeof name, "%s", db_col_text(st, "name"));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND,
                          WHY(node_not_found, (int)text.len, (const char *)text.data),
                          "there is no node \"%.*s\": see `rap node list`", (int)text.len,
                          (const char *)text.data);
    }
    rc = rc < 0 ? rc : fsm_vpn_check_router(x, id, name, internet, organization);
    return rc != 0 ? rc : uuid_parse(id, ret);
}

/* --- the upgrade to level 30 --- */
