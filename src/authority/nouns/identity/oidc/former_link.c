#include "authority/nouns/identity/oidc/former_link.h"

#include "authority/nouns/identity/scim/scim.h"

/* SQL: the row is a ban of the subject ?2 at the issuer of the provider ?1. */
#define IS_BAN_OF_ACCOUNT \
    "subject = ?2 AND user_id = '' AND coalesce(issuer = (SELECT issuer FROM idps WHERE id = ?1), 1)"

static struct db_stmt *select_account(struct db *db, const char *sql, const char *idp_id,
                                      const char *subject)
{
    struct db_stmt *st = fsm_select(db, sql, idp_id);
    db_bind_text(st, subject);
    return st;
}

int fsm_former_link_record(struct fsm_ctx *x, const char *idp_id, const char *subject)
{
    const int rc = db_run(select_account(
        x->db,
        "INSERT INTO idp_former_links (user_id, issuer, subject, cluster_id, object_id)"
        " SELECT user_id, issuer, subject, cluster_id, object_id FROM idp_people"
        " WHERE idp_id = ?1 AND subject = ?2 AND issuer IS NOT NULL"
        " ON CONFLICT DO UPDATE SET object_id = coalesce(excluded.object_id, object_id)",
        idp_id, subject));
    if (rc != 0) {
        return rc;
    }
    return db_run(select_account(
        x->db, "UPDATE idp_people SET former_user_id = user_id WHERE idp_id = ?1 AND subject = ?2",
        idp_id, subject));
}

static int refuse_unlinked_account(struct db *db, struct db_stmt *user, const char *provider,
                                   struct errmsg *em)
{
    const char *login = db_col_text(user, "login");
    if (scim_is_user_blocked(db, LEVEL_SCIM_FORMER_LINKS, db_col_text(user, "id")) == 1) {
        return errmsg_set(em, -ERR_DENIED,
                          "the identity provider deactivated user %s through SCIM; have the user "
                          "reactivated there, then run `rap login`",
                          login);
    }
    return errmsg_set(em, -ERR_DENIED,
                      "an administrator unlinked this account from user %s; log in with an "
                      "invite code, then run `rap login --provider %s --join`",
                      login, provider);
}

int former_link_check_ban(struct db *db, const struct vouched *v, struct errmsg *em)
{
    /* Each provider of the issuer can have a ban. The query prefers one that the caller cannot lift. */
    struct db_stmt *st = select_account(
        db,
        "SELECT u.id, u.login, u.id IS ?3 AS is_caller FROM idp_people LEFT JOIN admin_users u"
        " ON u.id = former_user_id WHERE " IS_BAN_OF_ACCOUNT " ORDER BY 2, 1 LIMIT 1",
        v->idp_id, v->subject);
    db_bind_text(st, v->joins);
    int rc = db_step(st);
    if (rc == 1 && db_col_is_null(st, "login")) {
        rc = 0;
    } else if (rc == 1 && db_col_int(st, "is_caller") == 0) {
        rc = refuse_unlinked_account(db, st, v->idp, em);
    }
    db_done(st);
    return rc;
}

int fsm_former_link_lift_bans(struct fsm_ctx *x, const struct vouched *v)
{
    int rc;
    do {
        struct db_stmt *st = select_account(
            x->db,
            "DELETE FROM idp_people WHERE subject = ?2 AND idp_id = (SELECT min(idp_id)"
            " FROM idp_people WHERE " IS_BAN_OF_ACCOUNT " AND former_user_id = ?3)",
            v->idp_id, v->subject);
        db_bind_text(st, v->joins);
        rc = db_run(st);
    } while (rc == 0 && db_changes(x->db) > 0);
    return rc;
}
