#include "authority/nouns/access/grants/grant_unique.h"

#include "authority/state/fsm_person.h"
#include "wire/messages/ssh_login.h"

/* The last condition lets the index skip the subject's grants for other resources. */
#define SAME_TARGET(columns, more)                                                                \
    "SELECT " columns " FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND id <> ?3" \
    " AND (resource_id = ?4 OR (organization_id = ?5 AND pattern = ?6)) AND resource_id IN (SELECT ?4" \
    " UNION ALL SELECT resource_id FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND" \
    " pattern IS NOT NULL)" more

/* Stands for the default of a grant without --login, if the subject is not one user. No account has this name. */
#define OWN_ACCOUNTS "*"
/* What a grant without --login means for the subject ?1 on the resource ?2. */
#define DEFAULT_ACCOUNT                                                                    \
    "SELECT coalesce((SELECT 'none' FROM organization_resources WHERE id = ?2 AND has_roles)," \
    " (SELECT login FROM admin_users WHERE id = ?1), '" OWN_ACCOUNTS "')"

/* The statement refers to these texts. */
struct grant_ids {
    char grant[UUID_TEXT_MAX], subject[UUID_TEXT_MAX];
};

static struct db_stmt *select_same_target(struct fsm_ctx *x, const struct grant_create *b,
                                          const struct grant_terms *t, struct grant_ids *ids)
{
    const bool level_30 = x->v->level >= LEVEL_SEVERAL_GRANTS;
    struct db_stmt *st = db_prepare(
        x->db, level_30
                   ? SAME_TARGET("id, name, ssh_logins", " AND coalesce(selector, '') = ?7 AND"
                                                         " parent_grant_id IS NULL ORDER BY id")
               : b->pattern.len > 0
                   ? SAME_TARGET("1", "")
                   : "SELECT 1 FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND"
                     " resource_id = ?4");
    db_bind_textn(st, (const char *)b->subject_kind.data, b->subject_kind.len);
    db_bind_text(st, fsm_id(&b->subject_id, ids->subject));
    db_bind_text(st, fsm_id(&b->grant_id, ids->grant));
    db_bind_text(st, t->resource);
    if (level_30 || b->pattern.len > 0) {
        db_bind_text(st, t->pattern.organization);
        db_bind_text(st, t->pattern.names);
    }
    if (level_30) {
        db_bind_text(st, t->pattern.selector);
    }
    return st;
}

/* Returns 1 if accounts can tell the grants for this target apart. They mean nothing for a subnet or a plain TCP service. */
static int accounts_distinguish(struct fsm_ctx *x, const struct grant_create *b,
                                const struct grant_terms *t)
{
    if (x->v->level < LEVEL_ADDITIVE_GRANTS || blob_equal(b->subject_kind, blob_str("network"))) {
        return 0;
    }
    return b->pattern.len > 0 ? 1
                              : fsm_exists(fsm_select(
                                    x->db,
                                    "SELECT 1 FROM organization_resources WHERE id = ? AND"
                                    " (has_roles OR (protocol = 'ssh' AND self_service IS NOT 1))",
                                    t->resource));
}

static bool find_shared_account(struct blob accounts, struct blob others, struct blob *ret)
{
    while (account_list_next(&accounts, ret)) {
        if (account_list_has(others, *ret)) {
            return true;
        }
    }
    return false;
}

static int refuse_duplicate(struct fsm_ctx *x, const char *grant, struct blob account)
{
    char shared[SSH_LOGIN_MAX_BYTES + 32] = "";
    if (blob_equal(account, blob_str(OWN_ACCOUNTS))) {
        (void)snprintf(shared, sizeof shared, " with the default account");
    } else if (account.len > 0 && !blob_equal(account, blob_str("none"))) {
        (void)snprintf(shared, sizeof shared, " with the account %.*s", (int)account.len,
                       (const char *)account.data);
    }
    return fsm_refuse(x, -ERR_EXISTS, WHY(grant_already_exists),
                      "a grant for this subject and resource already exists%s; change it with `rap "
                      "grant set %s`%s%s",
                      shared, grant, shared[0] == '\0' ? "" : ", or leave that account out",
                      x->person.delegated ? "" : ", or add --name to create a second grant");
}

static int check_accounts(struct fsm_ctx *x, const struct grant_create *b,
                          const struct grant_terms *t, enum grant_change change)
{
    char own[2 * NAME_MAX_BYTES + 2];
    struct grant_ids ids;
    struct db_stmt *st = fsm_select(x->db, DEFAULT_ACCOUNT, fsm_id(&b->subject_id, ids.subject));
    db_bind_text(st, t->resource);
    int rc = fsm_one_text(st, own, sizeof own);
    if (rc < 0) {
        return rc;
    }
    st = select_same_target(x, b, t, &ids);
    while ((rc = db_step(st)) == 1) {
        const char *others = db_col_text(st, "ssh_logins");
        struct blob shared;
        /* A grant could always be edited beside one that has a name. */
        const bool counts = change != GRANT_NEW_ACCOUNTS || db_col_is_null(st, "name");
        if (counts && find_shared_account(t->logins.len > 0 ? t->logins : blob_str(own),
                                          blob_str(others[0] != '\0' ? others : own), &shared)) {
            rc = refuse_duplicate(x, db_col_text(st, "id"), shared);
            break;
        }
    }
    db_done(st);
    return rc;
}

int grant_check_unique(struct fsm_ctx *x, const struct grant_create *b, const struct grant_terms *t,
                       enum grant_change change)
{
    char id[UUID_TEXT_MAX];
    struct grant_ids ids;
    if (b->name.len > 0 || change == GRANT_SAME_TARGET) {
        return 0;
    }
    int rc = accounts_distinguish(x, b, t);
    if (rc != 0 || change == GRANT_NEW_ACCOUNTS) {
        return rc <= 0 ? rc : check_accounts(x, b, t, change);
    }
    rc = fsm_one_text(select_same_target(x, b, t, &ids), id, sizeof id);
    if (rc <= 0) {
        return rc;
    }
    return refuse_duplicate(x, x->v->level >= LEVEL_SEVERAL_GRANTS ? id : "GRANT", blob_str(""));
}
