/* Roles: explicit, per cluster, never above what the node reports it can do. */
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/state/command.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/membership/role.h"
#include "authority/state/query_list.h"

int fsm_role_insert(struct fsm_ctx *x, const char *id, const char *node_id, struct blob role,
                    struct blob organization, struct blob policy)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_role_assignments (id, cluster_id, node_id, role,"
               " organization_id, status, assigned_by_user_id, assigned_at, policy,"
               " authority_index) VALUES (?, ?, ?, ?, ?, 'active', ?, ?, ?, ?)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node_id);
    db_bind_textn(st, (const char *)role.data, role.len);
    db_bind_opt(st, organization);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    db_bind_opt(st, policy);
    db_bind_int(st, (int64_t)x->index);
    int rc = db_run(st);
    return rc != 0 ? rc : fsm_organization_named(x, organization);
}

int fsm_role_check_room(struct fsm_ctx *x, const struct fsm_node *n, int64_t more)
{
    int64_t roles = 0;
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT count(*) FROM node_role_assignments WHERE node_id = ?"
                                    " AND status <> 'removed'");
    db_bind_text(st, n->id);
    const int rc = fsm_one_int(st, &roles);
    if (rc == 1 && roles + more > ROLES_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(node_role_limit_reached, n->name, ROLES_MAX),
                          "node %s has reached the limit of %d roles; remove one first", n->name,
                          ROLES_MAX);
    }
    return rc < 0 ? rc : 0;
}

static int role_checks(struct fsm_ctx *x, const struct role_assign *b, const struct fsm_node *n)
{
    int role_len = (int)b->role.len;
    const char *role = (const char *)b->role.data;
    if (!role_is_known_at(b->role, x->v->level)) {
        return fsm_refuse(x, -ERR_ROLE_UNKNOWN, WHY(node_role_unknown, role_len, role),
                          "there is no role \"%.*s\"", role_len, role);
    }
    if (blob_equal(b->role, blob_str("authority"))) {
        return fsm_refuse(x, -ERR_DENIED, WHY(authority_role_not_assignable, n->name),
                          "the authority role requires the root key; run `rap authority add %s`",
                          n->name);
    }
    const char *capability = role_capability(b->role);
    if (capability[0] != '\0') {
        struct db_stmt *st = db_prepare(
            x->db, "SELECT 1 FROM node_capabilities WHERE node_id = ? AND capability = ?");
        db_bind_text(st, n->id);
        db_bind_text(st, capability);
        int rc = fsm_exists(st);
        if (rc == 0) {
            return fsm_refuse(
                x, -ERR_CAPABILITY,
                WHY_VARIANT(capability_not_reported, 2, n->name, capability, role_len, role),
                "node %s does not report the capability %s, which the role %.*s requires", n->name,
                capability, role_len, role);
        }
        if (rc < 0) {
            return rc;
        }
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM node_role_assignments WHERE node_id = ?1 AND role = ?2"
               " AND coalesce(organization_id, '') = ?3 AND status <> 'removed'");
    db_bind_text(st, n->id);
    db_bind_textn(st, role, b->role.len);
    db_bind_textn(st, (const char *)b->organization_id.data, b->organization_id.len);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_EXISTS, WHY(node_role_already_assigned, n->name, role_len, role),
                          "node %s already has the role %.*s", n->name, role_len, role);
    }
    if (rc < 0) {
        return rc;
    }
    return fsm_role_check_room(x, n, 1);
}

/* Every node is told who relays. */
static void note_relay(struct fsm_ctx *x, struct blob role)
{
    bool relays = blob_equal(role, blob_str("relay-node")) ||
                  blob_equal(role, blob_str("core-mesh")) ||
                  (x->v->level >= LEVEL_29 && blob_equal(role, blob_str("entry-node")));
    x->config_changed = x->config_changed || (relays && x->v->level >= LEVEL_RELAYS);
}

int fsm_role_audit(struct fsm_ctx *x, const char *event, const char *node_id, struct blob role,
                   struct blob organization)
{
    char org[65];
    (void)snprintf(org, sizeof org, "%.*s", (int)organization.len,
                   organization.len == 0 ? "" : (const char *)organization.data);
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "role", role);
    const struct fsm_audit a = {
        .event = event,
        .subject_type = "node",
        .subject_id = node_id,
        .organization_id = org[0] == '\0' ? NULL : org,
    };
    struct blob details = fsm_json_end(&j);
    int rc = PLANTED("audit_row_missing") ? 0 : fsm_audit_add(x, &a, details);
    fsm_json_fini(&j);
    return rc;
}

static int judge_assign(struct prepare *p, const void *body)
{
    const struct role_assign *b = body;
    if (b->organization_id.len > 0 &&
        (blob_equal(b->role, blob_str("web-ingress")) ||
         blob_equal(b->role, blob_str(WIREGUARD_ROLE)) ||
         blob_equal(b->role, blob_str(DESKTOP_ROLE)) || role_desktop_kind(b->role) != NULL)) {
        return errmsg_set(
            p->em, -ERR_INVALID,
            "the role %.*s serves all organizations and cannot be restricted to one; omit --org",
            (int)b->role.len, (const char *)b->role.data);
    }
    return role_check(b->role, p->em);
}

/* Opening desktops assigns their role, and scripts may assign it afterwards. Returns 1 if the node has the role. */
static int find_desktop_role(struct fsm_ctx *x, const struct role_assign *b, const char *node_id,
                             char ret_id[UUID_TEXT_MAX])
{
    if (x->v->level < LEVEL_30 || role_desktop_kind(b->role) == NULL ||
        b->organization_id.len > 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM node_role_assignments WHERE node_id = ? AND role = ?"
        " AND coalesce(organization_id, '') = '' AND (status = 'active'"
        " OR (? AND status = 'disabled' AND disabled_reason = 'unverified'))",
        node_id);
    db_bind_opt(st, b->role);
    db_bind_int(st, x->v->level >= LEVEL_31); /* the role desktop may have assigned it */
    return fsm_one_text(st, ret_id, UUID_TEXT_MAX);
}

int fsm_role_give(struct fsm_ctx *x, const struct role_assign *b, const struct fsm_node *n)
{
    char id[UUID_TEXT_MAX];
    const bool restricted = x->v->level >= LEVEL_30 && b->organization_id.len > 0;
    int rc;
    if ((rc = role_checks(x, b, n)) != 0 ||
        (rc = fsm_role_insert(x, fsm_id(&b->assignment_id, id), n->id, b->role, b->organization_id,
                              restricted ? blob_str(ROLE_POLICY_RESTRICTED) : b->policy)) != 0 ||
        (rc = fsm_node_config(x, n->id)) != 0 || (rc = fsm_peers_changed(x, n->id)) != 0) {
        return rc;
    }
    note_relay(x, b->role);
    if ((rc = fsm_role_audit(x, "role_assigned", n->id, b->role, b->organization_id)) != 0 ||
        (rc = fsm_role_hold_if_unverified(x, id, b->role)) != 0) {
        return rc;
    }
    return fsm_desktop_role_sync(x, n->id);
}

COMMAND(role_assign, IN_CLUSTER, WIDENS, .judge = judge_assign,
        .asked = {ASKED(role_assign, role, assign, FRESH(assignment_id),
                        NAMED(node_id, "node", nodes), TEXT(role, "role"),
                        TEXT(organization_id, "organization_id"), IS_TEXT(policy, ""))});

int fsm_role_assign(struct fsm_ctx *x, const struct role_assign *b)
{
    char id[UUID_TEXT_MAX];
    struct fsm_node n;
    int rc = fsm_node_get_host(x, &b->node_id, &n);
    if (rc == 0 && x->v->level >= LEVEL_31 && blob_equal(b->role, blob_str(DESKTOP_ROLE))) {
        return b->organization_id.len == 0
                   ? fsm_desktop_role_assign(x, fsm_id(&b->assignment_id, id), &n)
                   : fsm_refuse(x, -ERR_INVALID, WHY_NEW(desktop_role_not_restrictable),
                                "the role desktop serves all organizations and cannot be "
                                "restricted to one; omit --org");
    }
    if (rc == 0) {
        rc = find_desktop_role(x, b, n.id, id);
    }
    if (rc == 1) {
        return fsm_doc_put(x, FSM_SQL_ROLE_30 " WHERE a.id = ?", id);
    }
    if (rc == 0) {
        (void)fsm_id(&b->assignment_id, id);
        rc = fsm_role_give(x, b, &n);
    }
    return rc != 0 ? rc
                   : fsm_doc_put(x,
                                 x->v->level >= LEVEL_30 ? FSM_SQL_ROLE_30 " WHERE a.id = ?"
                                                         : FSM_SQL_ROLE " WHERE a.id = ?",
                                 id);
}

static int judge_unassign(struct prepare *p, const void *body)
{
    return role_check(((const struct role_unassign *)body)->role, p->em);
}

static int mark_removed(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE node_role_assignments SET status = 'removed', removed_at = ?,"
               " authority_index = ? WHERE id = ?");
    db_bind_int(st, x->now_ms);
    db_bind_int(st, (int64_t)x->index);
    db_bind_text(st, id);
    return db_run(st);
}

static int remove_desktop_adapters(struct fsm_ctx *x, const struct uuid *node_id, const char *node)
{
    int rc = 0;
    for (const char *const *role = desktop_adapters; rc == 0 && *role != NULL; role++) {
        char id[UUID_TEXT_MAX];
        rc = desktop_adapter_find(x->db, node, *role, id);
        if (rc == 1) {
            rc = mark_removed(x, id);
            rc = rc != 0 ? rc : fsm_desktop_removal_imply(x, id);
            rc = rc != 0 ? rc : fsm_workspace_role_removed(x, node_id, blob_str(*role), id);
        }
    }
    return rc;
}

/* A deny intent for a role stops applying to a node that loses the role. */
COMMAND(role_unassign, IN_CLUSTER, WIDENS, TAKES_AWAY, .judge = judge_unassign,
        .asked = {ASKED(role_unassign, role, unassign, NAMED(node_id, "node", nodes),
                        TEXT(role, "role"), TEXT(organization_id, "organization_id"))});

int fsm_role_unassign(struct fsm_ctx *x, const struct role_unassign *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    if (blob_equal(b->role, blob_str("authority")) && n.authority[0] != '\0' &&
        strcmp(n.authority, "removed") != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(authority_role_not_removable, n.name),
                          "the authority role cannot be unassigned; run `rap authority remove %s`",
                          n.name);
    }
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM node_role_assignments WHERE node_id = ?1 AND role = ?2"
               " AND coalesce(organization_id, '') = ?3 AND status <> 'removed'");
    db_bind_text(st, n.id);
    db_bind_textn(st, (const char *)b->role.data, b->role.len);
    db_bind_textn(st, (const char *)b->organization_id.data, b->organization_id.len);
    rc = db_step(st);
    (void)snprintf(id, sizeof id, "%s", rc == 1 ? db_col_text(st, "id") : "");
    db_done(st);
    if (rc == 0 && b->organization_id.len == 0) {
        rc = fsm_desktop_removal_confirm(x, n.id, b->role, id);
        if (rc == 1) {
            return fsm_doc_put(x, FSM_SQL_ROLE " WHERE a.id = ?", id);
        }
    }
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND,
            WHY(node_role_not_assigned, n.name, (int)b->role.len, (const char *)b->role.data),
            "node %s does not have the role %.*s: see `rap node role list`", n.name,
            (int)b->role.len, (const char *)b->role.data);
    }
    rc = rc < 0 ? rc : fsm_peers_changed(x, n.id);
    if (rc != 0) {
        return rc;
    }
    rc = mark_removed(x, id);
    if (rc == 0) {
        rc = fsm_node_config(x, n.id);
    }
    if (rc == 0) {
        note_relay(x, b->role);
        rc = fsm_role_audit(x, "role_removed", n.id, b->role, b->organization_id);
    }
    if (rc == 0) {
        rc = fsm_wireguard_role_lost(x, n.id);
    }
    if (rc == 0 && b->organization_id.len == 0) {
        rc = blob_equal(b->role, blob_str(DESKTOP_ROLE))
                 ? remove_desktop_adapters(x, &b->node_id, n.id)
                 : fsm_workspace_role_removed(x, &b->node_id, b->role, id);
    }
    if (rc == 0) {
        rc = fsm_desktop_role_sync(x, n.id);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_ROLE " WHERE a.id = ?", id);
}

/* --- what is told of them --- */

static int filter_roles(struct query_filter *f, const struct query_args *args, struct errmsg *em)
{
    query_filter_add(f, "status <> 'removed'", "");
    return query_filter_object(f, "node_id = $", &rows_nodes, args->node, em);
}

static const struct query_list role_list = {
    .sorts = {{"node", "node_name, role"}, {"role", "role"}}, .filter = filter_roles};

ROWS(roles, .list = &role_list, .query = {{.all = FSM_SQL_ROLE_30}});

/* Lists every node role, including those that only select nodes for workloads. The caller adds the coverage. */
static int query_role_kinds(struct db *db, const struct query_args *args, struct mp_writer *w,
                            struct errmsg *em)
{
    struct mp_doc d, row;
    uint32_t count = 0;
    (void)db;
    (void)args;
    (void)em;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    size_t at = mp_list_begin(w);
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        mp_doc_begin(w, &row);
        mp_doc_str(w, &row, "role", k->name);
        mp_doc_str(w, &row, "purpose", k->purpose);
        mp_doc_str(w, &row, "capability", k->capability);
        mp_doc_str(w, &row, "runs", k->workload == NULL ? "built in" : k->workload);
        mp_doc_end(w, &row);
        count++;
    }
    mp_list_end(w, at, count);
    mp_doc_str(w, &d, "next_cursor", NULL);
    mp_doc_end(w, &d);
    return 0;
}

ROWS(role_kinds, .query = {{.run = query_role_kinds}});

bool node_has_role(struct db *db, const char *node_id, const char *role)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM node_role_assignments WHERE node_id = ? AND role = ?"
        " AND status = 'active'",
        node_id);
    db_bind_text(st, role);
    return fsm_exists(st) == 1;
}

bool member_has_role(struct db *db, const char *node_id, const char *role)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM node_role_assignments r JOIN cluster_memberships m ON"
        " m.node_id = r.node_id WHERE r.node_id = ?1 AND r.role = ?2 AND r.status ="
        " 'active' AND m.membership_status = 'active'",
        node_id);
    db_bind_text(st, role);
    return fsm_exists(st) == 1;
}

struct db_stmt *role_holders(struct db *db, const char *role)
{
    /* The checks of `rap workspace open` test a desktop worker itself, and release 0.1.0 reports other evidence. */
    const bool desktop = role_desktop_kind(blob_str(role)) != NULL;
    struct db_stmt *st = fsm_select(
        db,
        "SELECT r.node_id, n.name, max(m.membership_status = 'active' AND r.status = 'active'"
        " AND n.health_status NOT IN ('stale', 'unhealthy') AND (?2 = '' OR EXISTS"
        " (SELECT 1 FROM node_capabilities c WHERE c.node_id = r.node_id"
        " AND c.capability = ?2))) AS eligible"
        " FROM node_role_assignments r JOIN nodes n ON n.id = r.node_id"
        " JOIN cluster_memberships m ON m.node_id = r.node_id"
        " WHERE r.role = ?1 AND r.status <> 'removed' GROUP BY r.node_id",
        role);
    db_bind_text(st, desktop ? "" : role_capability(blob_str(role)));
    return st;
}

bool node_has_disabled_role(struct db *db, const char *node_id, const char *role)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT 1 FROM node_role_assignments WHERE node_id = ? AND "
                                    "role = ? AND status = 'disabled'",
                                    node_id);
    db_bind_text(st, role);
    return fsm_exists(st) == 1;
}
