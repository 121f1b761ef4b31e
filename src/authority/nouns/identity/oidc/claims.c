/* Verifies the ID token of a login or renewal, and reads its claims. Nothing here changes the state. */
#include "authority/nouns/identity/oidc/idp.h"

#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/oidc/former_link.h"
#include "authority/nouns/identity/oidc/settings.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/team.h"
#include "authority/replay/replay.h"
#include "pki/id_token.h"
#include "wire/said.h"

struct idp_row {
    char issuer[IDP_URL_MAX + 1], client_id[IDP_CLIENT_MAX + 1];
};

#define IDP_ROW "i.id AS idp_id, i.name, i.issuer, i.client_id"

static int read_idp(struct db_stmt *st, struct idp_row *ret, struct vouched *v)
{
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(v->idp_id, sizeof v->idp_id, "%s", db_col_text(st, "idp_id"));
        (void)snprintf(v->idp, sizeof v->idp, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->issuer, sizeof ret->issuer, "%s", db_col_text(st, "issuer"));
        (void)snprintf(ret->client_id, sizeof ret->client_id, "%s", db_col_text(st, "client_id"));
    }
    return rc;
}

static int find_idp(struct db *db, const struct person_proof *p, struct idp_row *ret,
                    struct vouched *v, struct errmsg *em)
{
    struct blob name;
    if (!said_plain(p->body, "idp", &name) || name.len > NAME_MAX_BYTES) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(idp_find_idp_1), "no provider specified");
    }
    struct db_stmt *st = db_prepare(db, "SELECT " IDP_ROW
                                        " FROM idps i WHERE i.name = ? AND NOT " IDP_IS_PLATFORM);
    db_bind_textn(st, name.len == 0 ? "" : (const char *)name.data, name.len);
    int rc = read_idp(st, ret, v);
    db_done(st);
    return rc == 1  ? 0
           : rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_idp_2, old_err_text(rc)), "%s",
                                     err_text(rc))
                    : errmsg_set_old(em, -ERR_NOT_FOUND,
                                     OLD_TEXT(idp_find_idp_3, (int)name.len,
                                              name.len == 0 ? "" : (const char *)name.data),
                                     "identity provider %.*s does not exist", (int)name.len,
                                     name.len == 0 ? "" : (const char *)name.data);
}

/* Finds the provider through which this device logged in. */
static int find_device(struct db *db, const struct person_proof *p, struct idp_row *ret,
                       struct vouched *v, struct errmsg *em)
{
    char key[HEX32];
    struct db_stmt *st = db_prepare(
        db, "SELECT " IDP_ROW ", d.id, d.user_id, coalesce(d.vouched_at, 0) AS vouched_at FROM"
            " admin_devices d JOIN idps i ON i.id = d.idp_id WHERE d.public_key = ? AND"
            " d.trust_state <> 'revoked'");
    db_bind_text(st, fsm_hex(p->device_key, key));
    int rc = read_idp(st, ret, v);
    if (rc == 1) {
        (void)snprintf(v->device, sizeof v->device, "%s", db_col_text(st, "id"));
        (void)snprintf(v->user, sizeof v->user, "%s", db_col_text(st, "user_id"));
        v->last_ms = db_col_int(st, "vouched_at");
    }
    db_done(st);
    return rc == 1  ? 0
           : rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_device_1, old_err_text(rc)), "%s",
                                     err_text(rc))
                    : errmsg_set_old(em, -ERR_NOT_LOGGED_IN, OLD_TEXT(idp_find_device_2),
                                     "this device has no recent SSO login; log in again");
}

/* Finds the user of the account. A removed user is refused. */
static int find_person(struct db *db, unsigned level, struct vouched *v, struct errmsg *em)
{
    char removed[NAME_MAX_BYTES + 1] = "";
    struct db_stmt *st;
    if (level >= LEVEL_ACCOUNT_ISSUERS) {
        st = account_find(db, v->idp_id, v->subject);
    } else {
        st = db_prepare(db, "SELECT user_id, coalesce(login, '') AS login FROM"
                            " idp_people WHERE idp_id = ? AND subject = ?");
        db_bind_text(st, v->idp_id);
        db_bind_text(st, v->subject);
    }
    const int rc = db_step(st);
    (void)snprintf(v->user, sizeof v->user, "%s", rc == 1 ? db_col_text(st, "user_id") : "");
    (void)snprintf(removed, sizeof removed, "%s",
                   rc == 1 && v->user[0] == '\0' ? db_col_text(st, "login") : "");
    db_done(st);
    if (removed[0] != '\0' && level >= LEVEL_SCIM_FORMER_LINKS) {
        const int may_link = former_link_check_ban(db, v, em);
        if (may_link != 0) {
            return may_link < 0 ? may_link : 0;
        }
    }
    return rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_person_1, old_err_text(rc)), "%s",
                                   err_text(rc))
           : removed[0] != '\0'
               ? errmsg_set_old(em, -ERR_DENIED,
                                OLD_TEXT(idp_find_person_2, removed, v->idp, removed),
                                "user %s was removed from this cluster and cannot log in through "
                                "%s; ask an administrator to run `rap user readmit %s`",
                                removed, v->idp, removed)
               : 0;
}

/* A request from a device that is logged in links the account to the user of that device. */
static int find_joining(struct db *db, const struct person_proof *p, int64_t now_ms,
                        struct vouched *v)
{
    char key[HEX32];
    struct db_stmt *st = db_prepare(
        db, "SELECT user_id FROM admin_devices WHERE public_key = ? AND trust_state <> 'revoked'"
            " AND coalesce(expires_at > ?, 1) AND organization_id IS NULL");
    db_bind_text(st, fsm_hex(p->device_key, key));
    db_bind_int(st, now_ms);
    int rc = db_step(st);
    (void)snprintf(v->joins, sizeof v->joins, "%s", rc == 1 ? db_col_text(st, "user_id") : "");
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* The token must be for the user of the device, and newer than the previous one. */
static int check_renewal(const struct vouched *v, const char *user, struct errmsg *em)
{
    return strcmp(v->user, user) != 0
               ? errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(idp_check_renewal_1),
                                "the ID token is for a different user than the user of this device")
           : v->at_ms <= v->last_ms
               ? errmsg_set_old(em, -ERR_EXPIRED, OLD_TEXT(idp_check_renewal_2),
                                "the ID token was already used")
               : 0;
}

/* Reads the claims that the provider's settings name. */
static int read_configured_claims(struct db *db, const struct id_token *t, struct vouched *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT " IDP_GROUPS_CLAIM
        " AS groups_claim, coalesce(i.username_claim, '') AS username_claim"
        " FROM idps i WHERE i.id = ?",
        ret->idp_id);
    const int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->groups_claim, sizeof ret->groups_claim, "%s",
                       db_col_text(st, "groups_claim"));
        id_token_login(t, db_col_text(st, "username_claim"), ret->login);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* All labels are optional. The provider's user name is a first display name, but never replaces one. */
static void read_labels(const struct id_token *t, struct vouched *v)
{
    if (!id_token_text(t, "name", v->display_name, sizeof v->display_name) && v->user[0] == '\0') {
        (void)id_token_text(t, "preferred_username", v->display_name, sizeof v->display_name);
    }
    (void)id_token_text(t, "email", v->email, sizeof v->email);
}

/* A token that withholds the groups can neither justify a membership nor end it. */
static int check_overage(struct db *db, const struct id_token *t, const struct vouched *v,
                         struct errmsg *em)
{
    if (!id_token_is_overage(t, v->groups_claim)) {
        return 0;
    }
    const int rc = fsm_exists(
        fsm_select(db, "SELECT 1 FROM teams WHERE idp_id = ? AND idp_group <> '*'", v->idp_id));
    return rc != 1
               ? rc
               : errmsg_set(
                     em, -ERR_DENIED,
                     "%s left the groups of %s out of the ID token, because the user has too many "
                     "(group "
                     "overage); ask an administrator to run `rap sso test %s` with this account",
                     v->idp, v->login, v->idp);
}

static int read_claims(struct db *db, const struct id_token *t, int64_t now_ms, struct vouched *ret,
                       struct errmsg *em)
{
    char user[UUID_TEXT_MAX];
    (void)snprintf(user, sizeof user, "%s", ret->user);
    if (!id_token_text(t, "sub", ret->subject, sizeof ret->subject)) {
        return errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(idp_read_claims_1), "missing sub claim");
    }
    int rc = 0;
    if (t->level >= LEVEL_IDP_SETTINGS) {
        rc = read_configured_claims(db, t, ret);
        rc = rc != 0 ? rc : check_overage(db, t, ret, em);
    } else {
        derive_login_29(t, ret->login);
    }
    id_token_texts(t, ret->groups_claim, &ret->groups);
    ret->has_groups = id_token_has(t, ret->groups_claim);
    ret->at_ms = id_token_time(t, "iat");
    rc = rc != 0 ? rc : find_person(db, t->level, ret, em);
    if (rc == 0 && t->level >= LEVEL_SCIM) {
        rc = scim_check_token(db, t, now_ms, ret, em);
    }
    read_labels(t, ret);
    if (rc == 0 && ret->device[0] != '\0') {
        return check_renewal(ret, user, em);
    }
    if (rc == 0 && ret->joins[0] != '\0') {
        return ret->user[0] == '\0'
                   ? 0
                   : errmsg_set_old(em, -ERR_EXISTS,
                                    OLD_TEXT(idp_read_claims_2, ret->idp, ret->login),
                                    "an account at %s is already linked to user %s, so another "
                                    "account cannot be linked",
                                    ret->idp, ret->login);
    }
    if (rc == 0 && ret->user[0] == '\0' && !teams_take(db, ret->idp_id, buf_blob(&ret->groups))) {
        return errmsg_set_old(
            em, -ERR_DENIED, OLD_TEXT(idp_read_claims_3, ret->idp, ret->login, ret->idp),
            "no team accepts %s from %s, because %s; ask an administrator to compare the claims in "
            "`rap sso test %s` with the groups in `rap team list`",
            ret->login, ret->idp,
            ret->has_groups ? "no team is mapped to any of their groups"
                            : "the ID token has no groups claim",
            ret->idp);
    }
    return rc;
}

int idp_vouches(struct db *db, unsigned level, const char *cluster_id, int64_t now_ms,
                const struct person_proof *p, struct blob token, struct vouched *ret,
                struct errmsg *em)
{
    char nonce[ID_TOKEN_NONCE_MAX];
    const bool renews = said_route(p->target, RENEW_TARGET, NULL);
    struct uuid cluster;
    struct idp_row idp;
    struct id_token t;
    *ret = (struct vouched){.groups_claim = "groups"};
    buf_init(&ret->groups, ID_TOKEN_MAX);
    int rc = renews ? find_device(db, p, &idp, ret, em) : find_idp(db, p, &idp, ret, em);
    if (rc == 0 && !renews && find_joining(db, p, now_ms, ret) != 0) {
        rc = errmsg_set_old(em, -ERR_CORRUPT, OLD_TEXT(idp_vouches_1), "cannot read the state");
    }
    if (rc != 0) {
        return rc;
    }
    CHECK(uuid_parse(cluster_id, &cluster) == 0);
    id_token_nonce(&cluster, p->device_key, nonce);
    AUTO_BUF(key, IDP_KEY_DER_MAX);
    rc = id_token_read(token, level, &t, em);
    rc = rc != 0 ? rc : id_token_refuse_job(&t, em);
    rc = rc != 0 ? rc : provider_key(db, ret->idp_id, &t, &key, em);
    rc = rc != 0 ? rc
                 : id_token_check(&t, buf_blob(&key),
                                  &(struct id_token_wants){.issuer = idp.issuer,
                                                           .client_id = idp.client_id,
                                                           .nonce = nonce,
                                                           .now_ms = now_ms,
                                                           .renews = renews},
                                  em);
    rc = rc != 0 ? rc : read_claims(db, &t, now_ms, ret, em);
    id_token_fini(&t);
    return rc;
}

int idp_teams_without_claim(struct db *db, const struct vouched *v, char ret[IDP_TEAM_NAMES_MAX])
{
    ret[0] = '\0';
    if (v->has_groups) {
        return 0;
    }
    int rc;
    int count = 0;
    size_t len = 0;
    struct db_stmt *st = fsm_select(
        db,
        "SELECT t.name FROM team_members m JOIN teams t ON t.id = m.team_id WHERE m.user_id = ?"
        " AND m.by_idp <> 0 AND t.idp_id = ? AND t.idp_group <> '*' ORDER BY t.name",
        v->user);
    db_bind_text(st, v->idp_id);
    for (; (rc = db_step(st)) == 1; count++) {
        if (count <= IDP_TEAMS_NAMED) {
            len += (size_t)snprintf(ret + len, IDP_TEAM_NAMES_MAX - len, "%s%s",
                                    count == 0 ? "" : ", ",
                                    count < IDP_TEAMS_NAMED ? db_col_text(st, "name") : "...");
        }
    }
    db_done(st);
    return rc < 0 ? rc : count;
}

void vouched_fini(struct vouched *v)
{
    buf_fini(&v->groups);
}
