#include "authority/nouns/identity/user_origin.h"

/* Several providers can have the account's issuer, and a deleted provider has no name. */
#define ACCOUNT "coalesce(i.name, p.issuer, 'deleted') || ':' || p.subject"
#define PRIMARY_ACCOUNTS                                                                             \
    " FROM idp_people p LEFT JOIN idps i ON i.id = p.idp_id WHERE p.user_id = u.id AND p.joined = 0" \
    " ORDER BY i.name IS NULL, p.idp_id DESC"
#define ORIGINS                                                                                          \
    "SELECT * FROM (SELECT u.id, u.login, coalesce((SELECT 'the SSO account ' || " ACCOUNT " ||"         \
    " coalesce(' (' || p.email || ')', '')" PRIMARY_ACCOUNTS " LIMIT 1),"                                \
    " 'a user who was created by an administrator of organization ' || u.quota_organization_id) AS origin," \
    " (SELECT group_concat(account, char(10)) FROM (SELECT " ACCOUNT " AS account" PRIMARY_ACCOUNTS "))" \
    " AS accounts FROM admin_users u) WHERE origin IS NOT NULL"

struct db_stmt *user_origins(struct db *db)
{
    return db_prepare(db, ORIGINS);
}

/* Organizations see no providers, addresses or other organizations. */
static bool may_see_origins(const struct fsm_ctx *x)
{
    return x->v->level >= LEVEL_30 && !x->person.tenant_view && !x->person.delegated;
}

int fsm_user_origin(struct fsm_ctx *x, const char *login, char ret[USER_ORIGIN_MAX])
{
    ret[0] = '\0';
    if (!may_see_origins(x)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db, ORIGINS " AND login = ?", login);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret, USER_ORIGIN_MAX, blob_str(db_col_text(st, "origin")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int fsm_user_warn_of_origin(struct fsm_ctx *x, const char *user_id)
{
    if (!may_see_origins(x)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db, ORIGINS " AND id = ?", user_id);
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_warn(x, "user %s is %s", db_col_text(st, "login"), db_col_text(st, "origin"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}
