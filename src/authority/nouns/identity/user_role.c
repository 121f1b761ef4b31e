/* What a person may do besides using services, in the cluster or in one organization. */
#include "authority/state/command.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/policy/policy.h"
#include "authority/state/step_up.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_origin.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/identity/related_credentials.h"
#include "wire/right.h"

static int audit_role(struct fsm_ctx *x, const char *event, const char *user_id, struct blob role,
                      struct blob organization)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, "SELECT login FROM admin_users WHERE id = ?");
    db_bind_text(st, user_id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "login", db_col_text(st, "login"));
    }
    db_done(st);
    fsm_json_str(&j, "role", role);
    if (organization.len > 0) {
        fsm_json_str(&j, "organization_id", organization);
    }
    const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = user_id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static bool in_cluster(enum method_right role)
{
    return role != RIGHT_ORGANIZATION_ADMIN && role != RIGHT_ORGANIZATION_USER;
}

static int check_role(struct fsm_ctx *x, const struct user_role *b)
{
    enum method_right role;
    if (!right_parse(b->role, &role) ||
        (role == RIGHT_RECORDING_VIEWER && x->v->level < LEVEL_29)) {
        return fsm_refuse(
            x, -ERR_ROLE_UNKNOWN,
            WHY(user_role_unknown, (int)b->role.len, (const char *)b->role.data),
            "there is no user role \"%.*s\"; run `rap help user role` to list the roles",
            (int)b->role.len, (const char *)b->role.data);
    }
    if (in_cluster(role) != (b->organization_id.len == 0)) {
        const char *name = method_right_name(role);
        return in_cluster(role)
                   ? fsm_refuse(x, -ERR_INVALID, WHY(user_role_is_cluster_wide, name),
                                "%s is a cluster-wide role; omit --organization", name)
                   : fsm_refuse(x, -ERR_INVALID, WHY(user_role_requires_organization, name),
                                "%s is an organization role; add --organization ORGANIZATION",
                                name);
    }
    return 0;
}

static struct db_stmt *find_binding(struct fsm_ctx *x, const char *user_id,
                                    const struct user_role *b)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM admin_role_bindings WHERE user_id = ?"
                                           " AND role = ? AND organization_id = ?");
    db_bind_text(st, user_id);
    db_bind_textn(st, (const char *)b->role.data, b->role.len);
    db_bind_textn(st, b->organization_id.len == 0 ? "" : (const char *)b->organization_id.data,
                  b->organization_id.len);
    return st;
}

int fsm_role_bind(struct fsm_ctx *x, const char *user_id, const struct user_role *b)
{
    char id[UUID_TEXT_MAX];
    int64_t count = 0;
    if (b->role.len == 0) {
        /* Who administers an organization makes people of that one. */
        return x->person.id[0] == '\0'
                   ? 0
                   : fsm_person_needs(x, RIGHT_ORGANIZATION_ADMIN, blob_of(NULL, 0));
    }
    int rc = check_role(x, b);
    rc = rc != 0 ? rc : fsm_person_may_give(x, b->role, b->organization_id);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_exists(find_binding(x, user_id, b));
    if (rc == 1) {
        return fsm_refuse(x, -ERR_EXISTS, WHY(user_role_already_assigned),
                          "the user already has this role");
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT count(*) FROM admin_role_bindings WHERE user_id = ?");
    db_bind_text(st, user_id);
    rc = rc < 0 ? rc : fsm_one_int(st, &count);
    if (rc >= 0 && count >= ROLES_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(user_role_limit_reached, ROLES_MAX),
                          "a user can have at most %d roles", ROLES_MAX);
    }
    rc = rc < 0 ? rc : fsm_organization_named(x, b->organization_id);
    if (rc < 0) {
        return rc;
    }
    st = db_prepare(x->db, "INSERT INTO admin_role_bindings (id, cluster_id, user_id, role,"
                           " organization_id, created_by_user_id, created_at)"
                           " VALUES (?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->binding_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, user_id);
    db_bind_textn(st, (const char *)b->role.data, b->role.len);
    db_bind_textn(st, b->organization_id.len == 0 ? "" : (const char *)b->organization_id.data,
                  b->organization_id.len);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    return rc != 0 ? rc : audit_role(x, "user_role_added", user_id, b->role, b->organization_id);
}

int fsm_role_unbind_all(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_RIGHTS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM admin_role_bindings WHERE user_id = ? ORDER BY id");
    db_bind_text(st, user_id);
    return fsm_each(x, st, "DELETE FROM admin_role_bindings WHERE id = ?");
}

static int unbind_role(struct fsm_ctx *x, const char *id)
{
    char user[UUID_TEXT_MAX] = "", role[NAME_MAX_BYTES + 1] = "";
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct db_stmt *st = fsm_select(
        x->db, "SELECT user_id, role, organization_id FROM admin_role_bindings WHERE id = ?", id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(user, sizeof user, "%s", db_col_text(st, "user_id"));
        (void)snprintf(role, sizeof role, "%s", db_col_text(st, "role"));
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    if (rc <= 0) {
        return rc;
    }
    rc = db_run(fsm_select(x->db, "DELETE FROM admin_role_bindings WHERE id = ?", id));
    return rc != 0
               ? rc
               : audit_role(x, "user_role_removed", user, blob_str(role), blob_str(organization));
}

int fsm_roles_unbind(struct fsm_ctx *x, struct db_stmt *ids)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = unbind_role(x, all.id[i]);
    }
    node_ids_fini(&all);
    return rc;
}

/* Whoever has a role in one organization alone is its administrators' to disable, and to log in as with a new code. They
 * take in nobody whom they could not touch before. */
static int may_take_in(struct fsm_ctx *x, const char *user_id)
{
    int rc = x->v->level < LEVEL_FACTORS || x->person.id[0] == '\0'
                 ? 1
                 : fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN, blob_of(NULL, 0));
    return rc != 0 ? (rc < 0 ? rc : 0) : fsm_person_may_touch(x, user_id);
}

static int judge_role(struct prepare *p, const void *body)
{
    const struct user_role *b = body;
    return b->role.len > 0 || b->organization_id.len == 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID,
                            "an organization requires a role; add --role ROLE");
}

/* Removing a role can lift the MFA requirement from a user who has no factor, and so unblock that user's other roles. */
static int role_change_widens(struct db *db, const void *body, bool *ret)
{
    const struct user_role *b = body;
    struct mfa_status mfa;
    char id[UUID_TEXT_MAX];
    int rc = mfa_status_get(db, LEVEL_30, fsm_id(&b->user_id, id), &mfa);
    *ret = rc != 0 || !uuid_is_nil(&b->binding_id) || mfa.missing;
    return rc;
}

COMMAND(user_role, IN_EACH(organization_id, "SELECT ?1 AS organization_id"),
        WIDENS_WHEN(role_change_widens), TAKES_AWAY_UNLESS(binding_id), .about_people = true,
        .judge = judge_role,
        .asked = {ASKED(user_role, user, role_add, AT(user_id, users), FRESH(binding_id),
                        TEXT(role, "role"), TEXT(organization_id, "organization_id")),
                  ASKED(user_role, user, role_remove, AT(user_id, users), IS(binding_id, 0),
                        TEXT(role, "role"), TEXT(organization_id, "organization_id"))});

/* An organization's administrators can neither see nor disable a user who has no role in it, so the user's own grants for its
 * resources end with the last role. */
static int end_grants_of_former_member(struct fsm_ctx *x, const char *user_id,
                                       struct blob organization)
{
    if (x->v->level < LEVEL_30 || organization.len == 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT g.id FROM access_grants g LEFT JOIN organization_resources r ON r.id ="
        " g.resource_id WHERE g.subject_kind = 'user' AND g.subject_id = ?1 AND"
        " coalesce(g.organization_id, r.organization_id) = ?2 AND NOT EXISTS (SELECT 1 FROM"
        " admin_role_bindings WHERE user_id = ?1 AND organization_id = ?2) ORDER BY g.id",
        user_id);
    db_bind_textn(st, (const char *)organization.data, organization.len);
    return fsm_grants_end(x, st, "left_organization");
}

int fsm_user_role(struct fsm_ctx *x, const struct user_role *b)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_users WHERE id = ?");
    db_bind_text(st, fsm_id(&b->user_id, id));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(user_not_found, id),
                                   "there is no user %s: see `rap user list`", id);
    }
    if (!uuid_is_nil(&b->binding_id)) {
        rc = may_take_in(x, id);
        rc = rc != 0 ? rc : fsm_guest_refuse(x, id, "add a role to");
        rc = rc != 0 ? rc : fsm_role_bind(x, id, b);
        rc = rc != 0 ? rc : fsm_user_warn_of_origin(x, id);
        return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", id);
    }
    rc = check_role(x, b);
    rc = rc != 0 ? rc : fsm_person_may_give(x, b->role, b->organization_id);
    rc = rc != 0 ? rc : fsm_exists(find_binding(x, id, b));
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(user_role_not_assigned),
                                   "the user does not have this role");
    }
    rc = fsm_guest_refuse(x, id, "remove a role from");
    /* The result comes first, because the user may leave the caller's view together with the role. */
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", id);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_each(x, find_binding(x, id, b), "DELETE FROM admin_role_bindings WHERE id = ?");
    rc = rc != 0 ? rc : end_grants_of_former_member(x, id, b->organization_id);
    rc = rc != 0 ? rc : policy_note_role_removal(x, id);
    if (rc == 0) {
        rc = fsm_credentials_warn_of_user(x, id);
    }
    return rc != 0 ? rc : audit_role(x, "user_role_removed", id, b->role, b->organization_id);
}

struct db_stmt *user_roles(struct db *db, const char *user_id, const char *reach)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT role, organization_id FROM admin_role_bindings WHERE user_id = ?1"
        " AND (?2 = '' OR organization_id = ?2) ORDER BY role, id",
        user_id);
    db_bind_text(st, reach);
    return st;
}
