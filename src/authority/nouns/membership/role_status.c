/* An assignment is disabled by an administrator, or because the cluster enforces verification and the role's capability is not verified.
 * Both set the status that every reader of roles already checks.
 *
 * Only an administrator's command disables a role. If a node's report could, a node could escape a deny intent for its role by
 * dropping a capability. */
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/state/command.h"

#define IS_VERIFIED                                                                                \
    "EXISTS (SELECT 1 FROM node_capabilities c WHERE c.node_id = a.node_id AND c.capability = ?2" \
    " AND c.verified = 1)"

bool capabilities_are_enforced(struct db *db)
{
    return fsm_exists(db_prepare(db, "SELECT 1 FROM clusters WHERE capabilities_enforced = 1")) ==
           1;
}

int fsm_role_set_status(struct fsm_ctx *x, const char *id, const char *reason)
{
    char node_id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE node_role_assignments SET status = iif(?1 IS NULL, 'active', 'disabled'),"
               " disabled_reason = ?1, authority_index = ?2 WHERE id = ?3");
    db_bind_text(st, reason);
    db_bind_int(st, (int64_t)x->index);
    db_bind_text(st, id);
    int rc = db_run(st);
    if (rc == 0) {
        st = fsm_select(x->db, "SELECT node_id FROM node_role_assignments WHERE id = ?", id);
        rc = fsm_one_text(st, node_id, sizeof node_id);
    }
    return rc == 1 ? fsm_desktop_role_sync(x, node_id) : rc;
}

/* Sets the status of each assignment in the statement's column id. */
static int set_status_of_each(struct fsm_ctx *x, struct db_stmt *st, const char *reason)
{
    struct node_ids ids = {0};
    int rc = node_ids_read(st, "id", &ids);
    for (size_t i = 0; rc == 0 && i < ids.count; i++) {
        rc = fsm_role_set_status(x, ids.id[i], reason);
    }
    node_ids_fini(&ids);
    return rc;
}

/* A NULL id matches every node or assignment. */
static int hold_role(struct fsm_ctx *x, struct blob role, const char *node_id,
                     const char *assignment_id)
{
    const char *capability = role_capability(role);
    if (x->v->level < LEVEL_CAPABILITY_ENFORCEMENT || capability[0] == '\0' ||
        !capabilities_are_enforced(x->db)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT a.id FROM node_role_assignments a WHERE a.role = ?1 AND a.status = 'active'"
               " AND NOT " IS_VERIFIED " AND coalesce(a.node_id = ?3, 1) AND coalesce(a.id = ?4, 1)"
               " ORDER BY a.id");
    db_bind_textn(st, (const char *)role.data, role.len);
    db_bind_text(st, capability);
    db_bind_text(st, node_id);
    db_bind_text(st, assignment_id);
    return set_status_of_each(x, st, "unverified");
}

int fsm_role_hold_if_unverified(struct fsm_ctx *x, const char *assignment_id, struct blob role)
{
    return hold_role(x, role, NULL, assignment_id);
}

int fsm_roles_hold(struct fsm_ctx *x, const char *node_id, struct blob capability)
{
    int rc = 0;
    for (const struct role_kind *k = role_kinds; rc == 0 && k->name != NULL; k++) {
        if (blob_equal(capability, blob_str(k->capability))) {
            rc = hold_role(x, blob_str(k->name), node_id, NULL);
        }
    }
    return rc;
}

int fsm_roles_release(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_CAPABILITY_ENFORCEMENT || !capabilities_are_enforced(x->db)) {
        return 0;
    }
    int rc = 0;
    for (const struct role_kind *k = role_kinds; rc == 0 && k->name != NULL; k++) {
        struct db_stmt *st = db_prepare(
            x->db,
            "SELECT a.id FROM node_role_assignments a WHERE a.role = ?1 AND a.status = 'disabled'"
            " AND a.disabled_reason = 'unverified' AND " IS_VERIFIED
            " AND coalesce(a.node_id = ?3, 1) ORDER BY a.id");
        db_bind_text(st, k->name);
        db_bind_text(st, k->capability);
        db_bind_text(st, node_id);
        rc = set_status_of_each(x, st, NULL);
    }
    return rc;
}

int fsm_capability_enforcement_set(struct fsm_ctx *x, struct blob mode)
{
    const bool enforced = blob_equal(mode, blob_str("verified"));
    if (!enforced && !blob_equal(mode, blob_str("reported"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(capability_mode_invalid),
                          "--capabilities must be reported or verified");
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE clusters SET capabilities_enforced = ?");
    db_bind_int(st, enforced);
    int rc = db_run(st);
    for (const struct role_kind *k = role_kinds; rc == 0 && enforced && k->name != NULL; k++) {
        rc = hold_role(x, blob_str(k->name), NULL, NULL);
    }
    if (rc == 0 && !enforced) {
        st = db_prepare(x->db, "SELECT id FROM node_role_assignments WHERE status = 'disabled'"
                               " AND disabled_reason = 'unverified' ORDER BY id");
        rc = set_status_of_each(x, st, NULL);
    }
    if (rc != 0) {
        return rc;
    }
    return fsm_audit_simple(x, "capability_enforcement_changed", "cluster", x->cluster_id,
                            "capabilities", mode);
}

static int switch_assignment(struct fsm_ctx *x, const char *id, struct blob role, bool enable)
{
    const int rc = fsm_role_set_status(x, id, enable ? NULL : "administrator");
    return rc == 0 && enable ? fsm_role_hold_if_unverified(x, id, role) : rc;
}

static int switch_desktop_adapters(struct fsm_ctx *x, const char *node_id, bool enable)
{
    int rc = 0;
    for (const char *const *role = desktop_adapters; rc == 0 && *role != NULL; role++) {
        char id[UUID_TEXT_MAX];
        rc = desktop_adapter_find(x->db, node_id, *role, id);
        if (rc == 1) {
            rc = switch_assignment(x, id, blob_str(*role), enable);
        }
    }
    return rc;
}

static bool has_disabled_adapter(struct db *db, const char *node_id)
{
    return fsm_exists(fsm_select(
               db,
               "SELECT 1 FROM node_role_assignments WHERE node_id = ? AND organization_id IS NULL"
               " AND role IN (" DESKTOP_ADAPTERS_SQL
               ") AND status = 'disabled' AND disabled_reason = 'administrator'",
               node_id)) == 1;
}

static int switch_role(struct fsm_ctx *x, const struct uuid *node_id, struct blob role,
                       struct blob organization, bool enable)
{
    struct fsm_node n;
    char id[UUID_TEXT_MAX] = "";
    int rc = fsm_node_get(x, node_id, &n);
    if (rc != 0) {
        return rc;
    }
    if (blob_equal(role, blob_str("authority"))) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY_NEW(authority_role_not_switchable),
            "the authority role cannot be disabled or enabled; see `rap help authority`");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id, disabled_reason IS 'administrator' AS disabled FROM node_role_assignments"
        " WHERE node_id = ?1 AND role = ?2 AND coalesce(organization_id, '') = ?3"
        " AND status <> 'removed'",
        n.id);
    db_bind_textn(st, (const char *)role.data, role.len);
    db_bind_textn(st, organization.len == 0 ? "" : (const char *)organization.data,
                  organization.len);
    rc = db_step(st);
    const bool disabled = rc == 1 && db_col_int(st, "disabled") != 0;
    if (rc == 1) {
        (void)snprintf(id, sizeof id, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY_NEW(role_assignment_not_found),
            "node %s has no such assignment of the role %.*s: see `rap node role list`", n.name,
            (int)role.len, (const char *)role.data);
    }
    const bool desktop = blob_equal(role, blob_str(DESKTOP_ROLE));
    if (disabled != enable && !(desktop && enable && has_disabled_adapter(x->db, n.id))) {
        /* A script that switches each listed role has switched this one under another name. */
        if (x->v->level >= LEVEL_DESKTOP_ROLE && organization.len == 0 &&
            (desktop || role_desktop_kind(role) != NULL)) {
            return fsm_doc_put(x, FSM_SQL_ROLE_30 " WHERE a.id = ?", id);
        }
        return fsm_refuse(x, -ERR_DECIDED, WHY_NEW(role_status_unchanged),
                          "the role %.*s of node %s is already %s", (int)role.len,
                          (const char *)role.data, n.name, enable ? "enabled" : "disabled");
    }
    rc = desktop ? switch_desktop_adapters(x, n.id, enable)
                 : switch_assignment(x, id, role, enable);
    if (rc == 0 && !enable) {
        rc = fsm_wireguard_role_lost(x, n.id);
    }
    if (rc == 0) {
        rc = fsm_role_audit(x, enable ? "role_enabled" : "role_disabled", n.id, role, organization);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_ROLE_30 " WHERE a.id = ?", id);
}

static int judge_disable(struct prepare *p, const void *body)
{
    return role_check(((const struct role_disable *)body)->role, p->em);
}

/* A deny intent for a role stops applying to a node whose role is disabled. */
COMMAND(role_disable, IN_CLUSTER, WIDENS, TAKES_AWAY, .judge = judge_disable,
        .asked = {ASKED(role_disable, role, disable, NAMED(node_id, "node", nodes),
                        TEXT(role, "role"), TEXT(organization_id, "organization_id"))});

int fsm_role_disable(struct fsm_ctx *x, const struct role_disable *b)
{
    return switch_role(x, &b->node_id, b->role, b->organization_id, false);
}

static int judge_enable(struct prepare *p, const void *body)
{
    return role_check(((const struct role_enable *)body)->role, p->em);
}

COMMAND(role_enable, IN_CLUSTER, WIDENS, .judge = judge_enable,
        .asked = {ASKED(role_enable, role, enable, NAMED(node_id, "node", nodes),
                        TEXT(role, "role"), TEXT(organization_id, "organization_id"))});

int fsm_role_enable(struct fsm_ctx *x, const struct role_enable *b)
{
    return switch_role(x, &b->node_id, b->role, b->organization_id, true);
}
