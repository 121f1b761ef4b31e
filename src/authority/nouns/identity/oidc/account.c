#include "authority/nouns/identity/oidc/account.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/oidc/former_link.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/user.h"
#include "wire/messages/person_msg.h"

#define ISSUER_OF(idp) "(SELECT issuer FROM idps WHERE id = " idp ")"
#define SUBJECT_MAX 256

/* The provider's own row comes first, because below LEVEL_30 one account could get a user at each provider. The issuer
 * of a provider that was deleted below LEVEL_30 may be unknown. Such a row can only refuse a login: it is a ban, or it
 * leads to a user who is disabled. */
struct db_stmt *account_find(struct db *db, const char *idp_id, const char *subject)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT user_id, coalesce(login, '') AS login FROM idp_people WHERE subject = ?2 AND"
        " (issuer = " ISSUER_OF(
            "?1") " OR (issuer IS NULL AND user_id NOT IN"
                  " (SELECT id FROM admin_users WHERE status = 'active')))"
                  " ORDER BY idp_id <> ?1, issuer IS NULL, user_id <> '', idp_id LIMIT 1",
        idp_id);
    db_bind_text(st, subject);
    return st;
}

int fsm_account_record(struct fsm_ctx *x, const char *idp_id, const char *subject,
                       const char *user_id, bool linked)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, issuer, joined)"
        " SELECT i.id, ?2, ?3, i.cluster_id, i.issuer, coalesce((SELECT min(joined) FROM idp_people"
        " WHERE issuer = i.issuer AND subject = ?2 AND user_id = ?3), ?4) FROM idps i"
        " WHERE i.id = ?1 ON CONFLICT DO NOTHING",
        idp_id);
    db_bind_text(st, subject);
    db_bind_text(st, user_id);
    db_bind_int(st, linked);
    return db_run(st);
}

int fsm_account_label(struct fsm_ctx *x, const char *idp_id, const char *subject,
                      const char *display_name, const char *email)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE idp_people SET display_name = coalesce(?3, display_name),"
        " email = coalesce(?4, email) WHERE idp_id = ?1 AND subject = ?2",
        idp_id);
    db_bind_text(st, subject);
    db_bind_opt(st, blob_str(display_name));
    db_bind_opt(st, blob_str(email));
    return db_run(st);
}

int fsm_account_identify(struct fsm_ctx *x, const char *idp_id, const char *subject,
                         const char *object_id)
{
    if (object_id[0] == '\0') {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE idp_people SET object_id = ?3 WHERE idp_id = ?1 AND"
                                    " subject = ?2 AND object_id IS NOT ?3",
                                    idp_id);
    db_bind_text(st, subject);
    db_bind_text(st, object_id);
    return db_run(st);
}

#define COPY_ACCOUNTS_(columns)                                                              \
    "INSERT INTO idp_people (idp_id, " columns ") SELECT ?2, " columns " FROM idp_people"    \
    " WHERE idp_id = ?1 ORDER BY subject ON CONFLICT DO NOTHING"
#define COPY_ACCOUNTS(more) \
    COPY_ACCOUNTS_("subject, user_id, cluster_id, login, joined, issuer, display_name, email" more)

static const char *copy_accounts_sql(unsigned level)
{
    if (level >= LEVEL_SCIM_FORMER_LINKS) {
        return COPY_ACCOUNTS(", object_id, former_user_id");
    }
    return level >= LEVEL_SCIM ? COPY_ACCOUNTS(", object_id") : COPY_ACCOUNTS("");
}

static int move_accounts(struct fsm_ctx *x, const char *from, const char *to)
{
    struct db_stmt *st = fsm_select(x->db, copy_accounts_sql(x->v->level), from);
    db_bind_text(st, to);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    /* A row that lost to another user's row stays, because it marks its own user as named by a provider. */
    st = fsm_select(x->db,
                    "DELETE FROM idp_people WHERE idp_id = ?1 AND EXISTS (SELECT 1 FROM idp_people"
                    " n WHERE n.idp_id = ?2 AND n.subject = idp_people.subject AND"
                    " n.user_id = idp_people.user_id)",
                    from);
    db_bind_text(st, to);
    return db_run(st);
}

int fsm_accounts_adopt(struct fsm_ctx *x, const char *idp_id)
{
    struct node_ids deleted = {0};
    /* Ids rise with time, so the newest provider decides where two disagree. */
    int rc = node_ids_read(
        fsm_select(x->db,
                   "SELECT DISTINCT idp_id FROM idp_people WHERE idp_id NOT IN"
                   " (SELECT id FROM idps) AND issuer = " ISSUER_OF("?") " ORDER BY idp_id DESC",
                   idp_id),
        "idp_id", &deleted);
    for (size_t i = 0; rc == 0 && i < deleted.count; i++) {
        rc = move_accounts(x, deleted.id[i], idp_id);
    }
    node_ids_fini(&deleted);
    return rc;
}

/* `rap user readmit` lifts a ban by this name. A login can be used again, so a number keeps two bans apart. */
static int choose_ban_name(struct fsm_ctx *x, const char *user_id, char ret[NAME_MAX_BYTES + 1])
{
    char login[NAME_MAX_BYTES + 1];
    int rc = fsm_one_text(fsm_select(x->db,
                                     "SELECT coalesce((SELECT login FROM admin_users WHERE id = ?),"
                                     " 'removed')",
                                     user_id),
                          login, sizeof login);
    for (unsigned n = 1; rc == 1; n++) {
        if (n == 1) {
            (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s", login);
        } else {
            (void)snprintf(ret, NAME_MAX_BYTES + 1, "%.*s-%u", NAME_MAX_BYTES - 11, login, n);
        }
        rc = fsm_exists(
            fsm_select(x->db, "SELECT 1 FROM idp_people WHERE user_id = '' AND login = ?", ret));
    }
    return rc;
}

int fsm_accounts_ban(struct fsm_ctx *x, const char *user_id)
{
    char name[NAME_MAX_BYTES + 1];
    const int rc = choose_ban_name(x, user_id, name);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE idp_people SET user_id = '', login = ?2, display_name "
                                    "= NULL, email = NULL WHERE user_id = ?1",
                                    user_id);
    db_bind_text(st, name);
    return db_run(st);
}

struct account_link {
    char idp_id[UUID_TEXT_MAX], user_id[UUID_TEXT_MAX];
    char subject[SUBJECT_MAX];
    char issuer[IDP_URL_MAX + 1];
};

#define LINKS                                                                            \
    "SELECT p.idp_id, p.user_id, p.subject, p.issuer FROM idp_people p WHERE p.joined = 1" \
    " AND p.user_id <> ''"
#define FIRST_LINK " ORDER BY p.idp_id, p.subject LIMIT 1"

/* Returns 1 and the statement's first row, 0, or an error. Takes over the statement. */
static int read_link(struct db_stmt *st, struct account_link *ret)
{
    const int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->idp_id, sizeof ret->idp_id, "%s", db_col_text(st, "idp_id"));
        (void)snprintf(ret->user_id, sizeof ret->user_id, "%s", db_col_text(st, "user_id"));
        (void)snprintf(ret->subject, sizeof ret->subject, "%s", db_col_text(st, "subject"));
        (void)snprintf(ret->issuer, sizeof ret->issuer, "%s", db_col_text(st, "issuer"));
    }
    db_done(st);
    return rc;
}

static int audit_unlink(struct fsm_ctx *x, const struct account_link *link, const char *reason)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "issuer", link->issuer);
    fsm_json_text(&j, "subject", link->subject);
    fsm_json_text(&j, "reason", reason);
    const struct fsm_audit a = {
        .event = "idp_unlinked", .subject_type = "user", .subject_id = link->user_id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* Without a ban, the account of a disabled user would log in as a new user. */
static int remove_link_row(struct fsm_ctx *x, const struct account_link *link)
{
    char name[NAME_MAX_BYTES + 1];
    const bool banned = user_is_disabled(x->db, link->user_id, name);
    const int rc = banned ? choose_ban_name(x, link->user_id, name) : 0;
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        banned ? "UPDATE idp_people SET user_id = '', login = ?3, display_name = NULL, email = NULL"
                 " WHERE idp_id = ?1 AND subject = ?2"
               : "DELETE FROM idp_people WHERE idp_id = ?1 AND subject = ?2",
        link->idp_id);
    db_bind_text(st, link->subject);
    if (banned) {
        db_bind_text(st, name);
    }
    return db_run(st);
}

static int remove_link(struct fsm_ctx *x, const struct account_link *link, const char *reason)
{
    int rc = x->v->level < LEVEL_SCIM_FORMER_LINKS
                 ? 0
                 : fsm_former_link_record(x, link->idp_id, link->subject);
    if (rc != 0 || (rc = remove_link_row(x, link)) != 0 ||
        (rc = fsm_teams_leave_idp(x, link->user_id, link->idp_id)) != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id FROM admin_devices WHERE user_id = ? AND idp_id = ?"
                                    " AND trust_state <> 'revoked' ORDER BY id",
                                    link->user_id);
    db_bind_text(st, link->idp_id);
    rc = fsm_devices_revoke(x, st, reason);
    return rc != 0 ? rc : audit_unlink(x, link, reason);
}

int fsm_accounts_unlink(struct fsm_ctx *x, const char *user_id, const char *idp_id,
                        const char *reason)
{
    for (;;) {
        struct account_link link;
        struct db_stmt *st = fsm_select(
            x->db,
            LINKS " AND p.user_id = ?1 AND (?2 = '' OR p.issuer = " ISSUER_OF("?2") ")" FIRST_LINK,
            user_id);
        db_bind_text(st, idp_id);
        int rc = read_link(st, &link);
        if (rc <= 0) {
            return rc;
        }
        rc = remove_link(x, &link, reason);
        if (rc != 0) {
            return rc;
        }
    }
}

/* The text names no provider, because the caller may administer only an organization. */
void fsm_accounts_warn_of_reset(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level >= LEVEL_SCIM_FORMER_LINKS &&
        fsm_exists(fsm_select(x->db, LINKS " AND p.user_id = ?", user_id)) == 1) {
        fsm_warn(x, "the reset unlinks the user's SSO accounts, but SCIM can still deactivate the "
                    "user; to use SSO again, the user logs in with the code and runs `rap login "
                    "--provider NAME --join`");
    }
}

/* The other devices of a user with a linked account never ask the provider, so they cannot keep its groups current. */
#define LINKS_WITH_STALE_TEAMS                                                                    \
    LINKS " AND EXISTS (SELECT 1 FROM team_members m JOIN teams t ON t.id = m.team_id"            \
          " WHERE m.user_id = p.user_id AND m.by_idp <> 0 AND t.idp_id = p.idp_id)"               \
          " AND NOT EXISTS (SELECT 1 FROM admin_devices d WHERE d.user_id = p.user_id AND"        \
          " d.idp_id = p.idp_id AND d.trust_state <> 'revoked' AND d.expires_at > ?)" FIRST_LINK

static int find_stale_teams(struct db *db, int64_t now_ms, struct account_link *ret)
{
    struct db_stmt *st = db_prepare(db, LINKS_WITH_STALE_TEAMS);
    db_bind_int(st, now_ms);
    return read_link(st, ret);
}

bool accounts_teams_overdue(struct db *db, int64_t now_ms)
{
    struct account_link link;
    return find_stale_teams(db, now_ms, &link) == 1;
}

int fsm_accounts_expire_teams(struct fsm_ctx *x, int64_t before_ms)
{
    for (size_t i = 0; i < FSM_EXPIRE_STEP; i++) {
        struct account_link link;
        int rc = find_stale_teams(x->db, before_ms, &link);
        if (rc <= 0) {
            return rc;
        }
        rc = fsm_teams_leave_idp(x, link.user_id, link.idp_id);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}
