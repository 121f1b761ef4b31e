/* The role `desktop` stands for the roles of the two adapters, rdp-worker and vnc-worker. Earlier releases, their nodes and their
 * scripts know only those, so each keeps its own assignment. A node has an assignment of `desktop` exactly while it has one of an
 * adapter, and every role selector therefore works with all three names. */
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/role.h"
#include "pki/pki.h"

#define OF_NODE " FROM node_role_assignments WHERE node_id = ?1 AND organization_id IS NULL AND status <> 'removed'"
#define ADAPTERS OF_NODE " AND role IN (" DESKTOP_ADAPTERS_SQL ")"
#define DESKTOP OF_NODE " AND role = '" DESKTOP_ROLE "'"
#define IMPLIED "'implied'" /* the disabled_reason of an assignment that was removed with another one */

/* Every replica derives the same id. */
static void derive_id(const char *from_id, const char *role, char ret[UUID_TEXT_MAX])
{
    const struct blob parts[] = {blob_str(from_id), blob_str(role)};
    uint8_t hash[PKI_HASH_BYTES];
    struct uuid id;
    pki_sha256_parts(parts, ARRAY_SIZE(parts), hash);
    memcpy(id.b, hash, sizeof id.b);
    uuid_format(&id, ret);
}

static int insert_if_missing(struct fsm_ctx *x, const char *node_id)
{
    char adapter_id[UUID_TEXT_MAX], id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id" ADAPTERS " AND NOT EXISTS (SELECT 1" DESKTOP ") AND (SELECT count(*) FROM"
        " node_role_assignments WHERE node_id = ?1 AND status <> 'removed') < ?2 ORDER BY id",
        node_id);
    db_bind_int(st, ROLES_MAX);
    const int rc = fsm_one_text(st, adapter_id, sizeof adapter_id);
    if (rc != 1) {
        return rc;
    }
    derive_id(adapter_id, DESKTOP_ROLE, id);
    return fsm_role_insert(x, id, node_id, blob_str(DESKTOP_ROLE), blob_of(NULL, 0),
                           blob_of(NULL, 0));
}

int fsm_desktop_role_sync(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_DESKTOP_ROLE) {
        return 0;
    }
    const int rc = insert_if_missing(x, node_id);
    if (rc != 0) {
        return rc;
    }
    /* The role takes the status of the adapter that is closest to running. */
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE node_role_assignments AS d SET status = a.status, disabled_reason = a.reason,"
        " removed_at = iif(a.status = 'removed', ?2, NULL), authority_index = ?3"
        " FROM (SELECT status, disabled_reason AS reason" ADAPTERS
        " UNION ALL SELECT 'removed', " IMPLIED " ORDER BY 1, 2 DESC LIMIT 1) AS a"
        " WHERE d.id = (SELECT id" DESKTOP ")"
        " AND (d.status <> a.status OR d.disabled_reason IS NOT a.reason)",
        node_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, (int64_t)x->index);
    return db_run(st);
}

int fsm_desktop_removal_imply(struct fsm_ctx *x, const char *id)
{
    return db_run(fsm_select(
        x->db, "UPDATE node_role_assignments SET disabled_reason = " IMPLIED " WHERE id = ?", id));
}

int fsm_desktop_removal_confirm(struct fsm_ctx *x, const char *node_id, struct blob role,
                                char ret_id[UUID_TEXT_MAX])
{
    if (x->v->level < LEVEL_DESKTOP_ROLE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM (SELECT id, disabled_reason FROM node_role_assignments WHERE node_id = ?"
        " AND role = ? ORDER BY authority_index DESC, id LIMIT 1) WHERE disabled_reason = " IMPLIED,
        node_id);
    db_bind_opt(st, role);
    int rc = fsm_one_text(st, ret_id, UUID_TEXT_MAX);
    if (rc != 1) {
        return rc;
    }
    rc = db_run(fsm_select(
        x->db, "UPDATE node_role_assignments SET disabled_reason = NULL WHERE id = ?", ret_id));
    return rc != 0 ? rc : 1;
}

int desktop_adapter_find(struct db *db, const char *node_id, const char *role,
                         char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(db, "SELECT id" OF_NODE " AND role = ?2", node_id);
    db_bind_text(st, role);
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

static int is_disabled(struct db *db, const char *node_id)
{
    return fsm_exists(
        fsm_select(db, "SELECT 1" DESKTOP " AND disabled_reason = 'administrator'", node_id));
}

int fsm_desktop_adapter_insert(struct fsm_ctx *x, const char *id, const char *node_id,
                               const char *role)
{
    const struct blob none = blob_of(NULL, 0);
    const int disabled = is_disabled(x->db, node_id);
    if (disabled < 0) {
        return disabled;
    }
    int rc = fsm_role_insert(x, id, node_id, blob_str(role), none, none);
    if (rc == 0) {
        rc = disabled == 1 ? fsm_role_set_status(x, id, "administrator")
                           : fsm_role_hold_if_unverified(x, id, blob_str(role));
    }
    return rc != 0 ? rc : fsm_desktop_role_sync(x, node_id);
}

/* Returns 1 if the node can run the adapter and lacks its assignment. */
static int adapter_is_missing(struct db *db, const char *node_id, const char *role)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM node_capabilities WHERE node_id = ?1 AND capability = ?2"
        " AND NOT EXISTS (SELECT 1" OF_NODE " AND role = ?3)",
        node_id);
    db_bind_text(st, role_capability(blob_str(role)));
    db_bind_text(st, role);
    return fsm_exists(st);
}

int fsm_desktop_role_assign(struct fsm_ctx *x, const char *assignment_id, const struct fsm_node *n)
{
    char id[UUID_TEXT_MAX];
    bool added = false;
    if (is_disabled(x->db, n->id) == 1) {
        return fsm_refuse(x, -ERR_EXISTS, WHY_NEW(desktop_role_disabled),
                          "node %s already has the role desktop, which is disabled; run `rap node "
                          "role enable %s desktop`",
                          n->name, n->name);
    }
    for (const char *const *role = desktop_adapters; *role != NULL; role++) {
        int rc = adapter_is_missing(x->db, n->id, *role);
        if (rc == 1) {
            added = true;
            derive_id(assignment_id, *role, id);
            rc = fsm_role_check_room(x, n, 2);
            rc = rc != 0 ? rc : fsm_desktop_adapter_insert(x, id, n->id, *role);
        }
        if (rc != 0) {
            return rc;
        }
    }
    int rc = desktop_adapter_find(x->db, n->id, DESKTOP_ROLE, id);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CAPABILITY, WHY_NEW(desktop_worker_missing),
                          "node %s cannot serve desktops, because it reports neither "
                          "can_run_rdp_worker nor can_run_vnc_worker; install the package "
                          "rap-workspace on its host",
                          n->name);
    }
    if (rc == 1 && added) {
        rc = fsm_role_audit(x, "role_assigned", n->id, blob_str(DESKTOP_ROLE), blob_of(NULL, 0));
    }
    return rc < 0 ? rc : fsm_doc_put(x, FSM_SQL_ROLE_30 " WHERE a.id = ?", id);
}

bool role_is_part_of_desktop(struct db *db, const char *node_id, const char *role)
{
    if (role_desktop_kind(blob_str(role)) == NULL) {
        return false;
    }
    struct db_stmt *st = fsm_select(db,
                                    "SELECT status, disabled_reason" OF_NODE " AND role = ?2"
                                    " INTERSECT SELECT status, disabled_reason" DESKTOP,
                                    node_id);
    db_bind_text(st, role);
    return fsm_exists(st) == 1;
}
