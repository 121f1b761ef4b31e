/* Rules that apply only below level 30. They are frozen, because released logs must replay unchanged. */
#include "authority/replay/replay.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/session.h"
#include "authority/nouns/network/pool.h"
#include "pki/id_token.h"

/* Ends the open sessions at services behind this node, because the node may not report their end any more. */
static int fsm_sessions_forget_node(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM access_sessions WHERE egress_node_id = ?"
                                           " AND closed_at IS NULL ORDER BY id");
    db_bind_text(st, node_id);
    return fsm_sessions_end(x, st, reason);
}

/* Ends the leases that begin at the node, and those that it served. */
static int fsm_leases_forget_node(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_ACCESS) {
        return 0;
    }
    int rc;
    if ((rc = fsm_leases_end_from(x, node_id, "node_revoked")) != 0 ||
        (rc = fsm_grants_end_about(x, "node", node_id, "node_revoked")) != 0 ||
        (rc = fsm_sessions_forget_node(x, node_id, "node_revoked")) != 0) {
        return rc;
    }
    return fsm_leases_peer(x, node_id);
}

static int fsm_resource_forget_node(struct fsm_ctx *x, const char *node_id)
{
    return fsm_resources_detach(
        x, fsm_select(x->db, "SELECT id FROM organization_resources WHERE node_id = ? ORDER BY id",
                      node_id));
}

/* Forgets what was observed of a node's links and routes. */
static int fsm_mesh_forget_node(struct fsm_ctx *x, const char *node_id)
{
    /* By one index each: rows must change in one order whatever SQLite's version. */
    static const char *const sql[] = {
        "DELETE FROM mesh_links WHERE from_node_id = ?",
        "DELETE FROM mesh_links INDEXED BY mesh_links_by_end WHERE to_node_id = ?",
        "DELETE FROM mesh_routes INDEXED BY mesh_routes_by_from WHERE from_node_id = ?",
        "DELETE FROM mesh_routes INDEXED BY mesh_routes_by_end WHERE to_node_id = ?"};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        struct db_stmt *st = db_prepare(x->db, sql[i]);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

int replay_forget_node(struct fsm_ctx *x, const char *node_id)
{
    int rc = fsm_leases_forget_node(x, node_id);
    if (rc == 0 && x->v->level >= LEVEL_INTENTS) {
        rc = fsm_pool_forget_node(x, node_id);
    }
    if (rc == 0 && x->v->level >= LEVEL_RESOURCES) {
        rc = fsm_resource_forget_node(x, node_id);
    }
    if (rc == 0 && x->v->level >= LEVEL_MESH_LOG) {
        rc = fsm_mesh_forget_node(x, node_id);
    }
    return rc;
}

int fsm_vpn_routes_end(struct fsm_ctx *x, const char *vpn_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "DELETE FROM vpn_connection_route_policies WHERE vpn_connection_id = ?");
    db_bind_text(st, vpn_id);
    return db_run(st);
}

void derive_login_29(const struct id_token *t, char ret[NAME_MAX_BYTES + 1])
{
    static const char *const claims[] = {"preferred_username", "email", "name"};
    char text[256] = "";
    size_t n = 0;
    for (size_t i = 0; i < ARRAY_SIZE(claims) && text[0] == '\0'; i++) {
        (void)id_token_text(t, claims[i], text, sizeof text);
    }
    text[strcspn(text, "@")] = '\0';
    for (const char *c = text; *c != '\0' && n < NAME_MAX_BYTES - 4; c++) {
        const char low = text_lower(*c);
        const bool word = (low >= 'a' && low <= 'z') || (low >= '0' && low <= '9');
        if (word || (n > 0 && strchr("._-+ ", low) != NULL)) {
            ret[n++] = (char)(low == ' ' ? '.' : low);
        }
    }
    while (n > 0 && strchr("._-+", ret[n - 1]) != NULL) {
        n--;
    }
    ret[n] = '\0';
    if (n == 0) {
        (void)snprintf(ret, NAME_MAX_BYTES + 1, "person");
    }
}
