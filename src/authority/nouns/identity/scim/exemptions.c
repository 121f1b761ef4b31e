/* From LEVEL_SCIM_EXEMPTIONS on, a block disables each current and former user of its account, except:
 *
 *   - a user whom an administrator has enabled since the deactivation;
 *   - the last owner who can log in, whose deactivation is deferred while that is so.
 *
 * An exemption names its user, so the block still applies to any other user of the account. It has no effect while its
 * block is not in force, and the next deactivation deletes it. */
#include "authority/nouns/identity/scim/scim_impl.h"

#define INSERT_EXEMPTION \
    "INSERT INTO scim_exemptions (issuer, external_id, user_id, cluster_id, is_deferred) "
#define LAST_OWNER "(SELECT iif(count(*) = 1, min(id), '') FROM (" SCIM_OWNERS_WITH_LOGIN "))"

/* The provider may have been deleted. */
#define DEFERRALS(condition)                                                                      \
    "SELECT e.issuer, e.external_id, e.user_id, u.login, coalesce(i.id, u.id) AS id,"             \
    " coalesce(i.name, '(deleted)') AS name FROM scim_exemptions e CROSS JOIN scim_blocks b ON"   \
    " b.issuer = e.issuer AND b.external_id = e.external_id CROSS JOIN admin_users u ON u.id ="   \
    " e.user_id LEFT JOIN idps i ON i.id = (SELECT i.id FROM idps i" SCIM_JOIN " WHERE i.issuer"  \
    " = e.issuer ORDER BY s.token_hash IS NULL, i.name) WHERE e.is_deferred = 1 AND NOT"          \
    " b.reactivated AND " condition " ORDER BY e.user_id, e.issuer, e.external_id LIMIT 1"
#define FIRST_DUE_DEFERRAL DEFERRALS("e.user_id <> " LAST_OWNER)

static int run_for_exemption(struct db *db, const char *sql, const char *issuer,
                             const char *external_id, const char *user_id)
{
    struct db_stmt *st = scim_select(db, sql, issuer, external_id);
    db_bind_text(st, user_id);
    return db_run(st);
}

static int delete_exemption(struct db *db, const char *issuer, const char *external_id,
                            const char *user_id)
{
    return run_for_exemption(
        db, "DELETE FROM scim_exemptions WHERE issuer = ? AND external_id = ? AND user_id = ?",
        issuer, external_id, user_id);
}

static int disable_or_defer(struct fsm_ctx *x, const char *issuer, const char *external_id,
                            const char *user_id, struct scim_block_result *result)
{
    char login[NAME_MAX_BYTES + 1];
    int rc = delete_exemption(x->db, issuer, external_id, user_id);
    if (rc != 0) {
        return rc;
    }
    const int is_last_owner = fsm_one_text(
        fsm_select(x->db, "SELECT login FROM admin_users WHERE id = ?1 AND ?1 = " LAST_OWNER,
                   user_id),
        login, sizeof login);
    if (is_last_owner < 0) {
        return is_last_owner;
    }
    if (is_last_owner == 0) {
        return fsm_scim_disable_user(x, user_id, issuer, &result->has_disabled);
    }
    text_copy(result->spared, sizeof result->spared, blob_str(login));
    rc = run_for_exemption(
        x->db, INSERT_EXEMPTION "SELECT ?1, ?2, id, cluster_id, 1 FROM admin_users WHERE id = ?3",
        issuer, external_id, user_id);
    if (rc != 0) {
        return rc;
    }
    return fsm_scim_audit_spared(x, user_id);
}

int fsm_scim_disable_users(struct fsm_ctx *x, const char *issuer, const char *external_id,
                           struct scim_block_result *result)
{
    struct node_ids users = {0};
    int rc = node_ids_read(scim_select(x->db, SCIM_USERS_OF_ACCOUNT, issuer, external_id), "id",
                           &users);
    for (size_t i = 0; rc == 0 && i < users.count; i++) {
        rc = disable_or_defer(x, issuer, external_id, users.id[i], result);
    }
    node_ids_fini(&users);
    return rc;
}

int fsm_scim_exempt_user(struct fsm_ctx *x, const char *user_id)
{
    static const char sql[] = INSERT_EXEMPTION
        "SELECT DISTINCT b.issuer, b.external_id, ?1, b.cluster_id, 0" SCIM_BLOCKS_AGAINST(
            "?1") " ORDER BY 1, 2 ON CONFLICT DO UPDATE SET is_deferred = 0";
    return db_run(fsm_select(x->db, sql, user_id));
}

/* --- deferred deactivations --- */

struct db_stmt *scim_spared_owner(struct db *db)
{
    return db_prepare(db, DEFERRALS("e.user_id = " LAST_OWNER));
}

bool scim_has_due_deactivation(struct fsm *f)
{
    return fsm_exists(db_prepare(fsm_db(f), FIRST_DUE_DEFERRAL)) == 1;
}

struct deferral {
    char issuer[IDP_URL_MAX + 1], external_id[SCIM_TEXT_MAX + 1];
    char user_id[UUID_TEXT_MAX], provider[NAME_MAX_BYTES + 1];
};

/* Returns 1, 0 or an error. */
static int find_due_deferral(struct db *db, struct deferral *ret)
{
    struct db_stmt *st = db_prepare(db, FIRST_DUE_DEFERRAL);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->issuer, sizeof ret->issuer, blob_str(db_col_text(st, "issuer")));
        text_copy(ret->external_id, sizeof ret->external_id,
                  blob_str(db_col_text(st, "external_id")));
        text_copy(ret->user_id, sizeof ret->user_id, blob_str(db_col_text(st, "user_id")));
        text_copy(ret->provider, sizeof ret->provider, blob_str(db_col_text(st, "name")));
    }
    db_done(st);
    return rc;
}

int fsm_scim_apply_due_deactivation(struct fsm_ctx *x)
{
    const struct blob kind = x->actor_kind, id = x->actor_id;
    struct scim_block_result result = {.spared = ""};
    struct deferral d;
    const int found = x->v->level < LEVEL_SCIM_EXEMPTIONS ? 0 : find_due_deferral(x->db, &d);
    if (found != 1) {
        return found;
    }
    x->actor_kind = blob_str(ACTOR_SCIM);
    x->actor_id = blob_str(d.provider);
    const int rc = disable_or_defer(x, d.issuer, d.external_id, d.user_id, &result);
    x->actor_kind = kind;
    x->actor_id = id;
    return rc;
}
