/* policy_objects records each owned object by name, with the digest of its settings at the last apply. The row outlives a
 * manual deletion, so the next plan can tell a deleted object from a new one.
 *
 * A policy never deletes a user. From LEVEL_31, policy_former_users and policy_former_members record what it released,
 * so that its earlier files can take the user back with the user's teams. */
#include "authority/nouns/policy/policy.h"

#include "authority/nouns/access/grants/grant_protocols.h"

int policy_revision(struct db *db, uint64_t *ret)
{
    int64_t revision = 0;
    const int rc = fsm_one_int(db_prepare(db, "SELECT revision FROM policy_revisions"), &revision);
    *ret = (uint64_t)revision;
    return rc < 0 ? rc : 0;
}

int policy_object_id(struct db *db, enum policy_kind kind, const char *name,
                     char ret[UUID_TEXT_MAX])
{
    /* ?1 is the name, and ?2 the organization. */
    static const char *const sql[POLICY_KIND_COUNT] = {
        [POLICY_USER] = "SELECT id FROM admin_users WHERE login = ?1 AND ?2 = ''",
        [POLICY_TEAM] = "SELECT id FROM teams WHERE name = ?1 AND ?2 = ''",
        [POLICY_NODE] = ("SELECT id FROM nodes WHERE name = ?1 AND ?2 = '' AND enrollment_status ="
                         " 'enrolled' ORDER BY id"),
        [POLICY_POOL] = "SELECT id FROM egress_pools WHERE name = ?1 AND ?2 = ''",
        [POLICY_NETWORK] = ("SELECT v.id FROM vpn_connections v JOIN organization_resources r ON"
                            " r.id = v.id WHERE r.name = ?1 AND ?2 = '' ORDER BY v.id"),
        [POLICY_RESOURCE] = ("SELECT id FROM organization_resources WHERE name = ?1 AND"
                             " organization_id = ?2"),
        [POLICY_GRANT] = "SELECT id FROM access_grants WHERE name = ?1 AND ?2 = ''",
    };
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct db_stmt *st = fsm_select(db, sql[kind], policy_name_split(name, organization));
    db_bind_text(st, organization);
    return fsm_one_text(st, ret, UUID_TEXT_MAX);
}

int policy_owner_of(struct db *db, const char *object_id, char ret[NAME_MAX_BYTES + 1])
{
    const int rc = fsm_one_text(
        fsm_select(db, "SELECT policy FROM policy_objects WHERE object_id = ?", object_id), ret,
        NAME_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

static struct db_stmt *select_row(struct db *db, const char *sql, enum policy_kind kind,
                                  const char *name)
{
    struct db_stmt *st = fsm_select(db, sql, policy_schema_of(kind)->noun);
    db_bind_text(st, name);
    return st;
}

int policy_remember_departure(struct fsm_ctx *x, const struct team_member *b)
{
    char user[UUID_TEXT_MAX], team[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_FORMER_POLICY_USERS) {
        return 0;
    }
    /* The condition is that of remember_user. */
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT OR IGNORE INTO policy_former_members (user_id, team_id, cluster_id)"
        " SELECT ?1, ?2, ?3 FROM policy_objects WHERE kind = 'user' AND object_id = ?1",
        fsm_id(&b->user_id, user));
    db_bind_text(st, fsm_id(&b->team_id, team));
    db_bind_text(st, x->cluster_id);
    return db_run(st);
}

int policy_forget_departure(struct fsm_ctx *x, const struct team_member *b)
{
    char user[UUID_TEXT_MAX], team[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_FORMER_POLICY_USERS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "DELETE FROM policy_former_members WHERE user_id = ? AND team_id = ?",
        fsm_id(&b->user_id, user));
    db_bind_text(st, fsm_id(&b->team_id, team));
    const int rc = db_run(st);
    return rc != 0 ? rc : db_changes(x->db) > 0;
}

/* A user who was removed and created again under the same name is not the one that the policy owned. */
static int remember_user(struct fsm_ctx *x, const char *login)
{
    return db_run(fsm_select(x->db,
                             "INSERT OR IGNORE INTO policy_former_users (user_id, cluster_id, "
                             "policy) SELECT u.id, o.cluster_id, o.policy"
                             " FROM policy_objects o JOIN admin_users u ON u.id = o.object_id "
                             "WHERE o.kind = 'user' AND o.name = ?",
                             login));
}

static int forget_user(struct fsm_ctx *x, const char *id)
{
    int rc = db_run(fsm_select(x->db, "DELETE FROM policy_former_users WHERE user_id = ?", id));
    /* The digest of the state depends on the order of the deletions. */
    for (bool more = rc == 0; more; more = rc == 0 && db_changes(x->db) > 0) {
        rc = db_run(
            fsm_select(x->db,
                       "DELETE FROM policy_former_members WHERE user_id = ?1 AND team_id ="
                       " (SELECT min(team_id) FROM policy_former_members WHERE user_id = ?1)",
                       id));
    }
    return rc;
}

int policy_note_role_removal(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_FORMER_POLICY_USERS) {
        return 0;
    }
    const int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM policy_former_users WHERE user_id = ?", user_id));
    return rc <= 0 ? rc : forget_user(x, user_id);
}

/* An object that a later step completes is recorded as it is now, so that a manual change after an interruption is a conflict. */
static int choose_digest(struct fsm_ctx *x, enum policy_kind kind, const char *id,
                         struct blob planned, char ret[HEX32])
{
    uint8_t stored[PKI_HASH_BYTES];
    if (x->v->level < LEVEL_STEP_DIGESTS || !policy_digest_is_unfinished(planned.data)) {
        (void)fsm_hex(planned, ret);
        return 0;
    }
    const int rc = policy_stored_digest(x->db, kind, id, stored);
    if (rc == 0) {
        (void)fsm_hex(blob_of(stored, POLICY_DIGEST_BYTES), ret);
    }
    return rc;
}

int policy_ownership_set(struct fsm_ctx *x, struct blob policy, const struct policy_change *change)
{
    char name[POLICY_NAME_MAX_BYTES + 1], owner[NAME_MAX_BYTES + 1];
    char id[UUID_TEXT_MAX], digest[HEX32];
    enum policy_kind kind;
    CHECK(policy_kind_parse(change->kind, &kind));
    text_copy(name, sizeof name, change->name);
    int rc = fsm_one_text(
        select_row(x->db, "SELECT policy FROM policy_objects WHERE kind = ? AND name = ?", kind,
                   name),
        owner, sizeof owner);
    if (rc < 0) {
        return rc;
    }
    if (rc == 1 && !blob_equal(policy, blob_str(owner))) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(policy_object_owned),
                          "the object belongs to policy %s", owner);
    }
    const bool tracks_user = kind == POLICY_USER && x->v->level >= LEVEL_FORMER_POLICY_USERS;
    if (change->digest.len == 0) {
        rc = tracks_user ? remember_user(x, name) : 0;
        return rc != 0 ? rc
                       : db_run(select_row(x->db,
                                           "DELETE FROM policy_objects WHERE kind = ? AND name = ?",
                                           kind, name));
    }
    rc = policy_object_id(x->db, kind, name, id);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(policy_object_not_found),
                                   "the object does not exist after the plan's changes");
    }
    if ((tracks_user && (rc = forget_user(x, id)) != 0) ||
        (rc = choose_digest(x, kind, id, change->digest, digest)) != 0) {
        return rc;
    }
    /* The files have the grant as it now is, including its protocols. */
    if (kind == POLICY_GRANT && !policy_digest_is_unfinished(change->digest.data) &&
        (rc = grant_protocols_mark_reviewed(x, id)) != 0) {
        return rc;
    }
    struct db_stmt *st = select_row(
        x->db,
        "INSERT INTO policy_objects (kind, name, cluster_id, policy, object_id, digest) VALUES (?1,"
        " ?2, ?3, ?4, ?5, ?6) ON CONFLICT (kind, name) DO UPDATE SET object_id = ?5, digest = ?6",
        kind, name);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, policy);
    db_bind_text(st, id);
    db_bind_text(st, digest);
    return db_run(st);
}
