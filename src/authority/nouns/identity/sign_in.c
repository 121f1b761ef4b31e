/* Somebody signs in on a new device with a factor of theirs: the device signs the request, the factor confirms it, and
 * every authority sees both. No authority can sign anybody in. */
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/state/touch.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/user.h"
#include "base/clock.h"
#include "pki/factor.h"

struct signing {
    char id[UUID_TEXT_MAX];
    char login[NAME_MAX_BYTES + 1];
    bool disabled;
};

/* What the new device asks for, as it signed it. */
struct sign_in {
    struct person_proof p;
    struct blob login, name;
    int64_t until_ms;
};

/* How long the device is theirs. */
static bool read_life(struct blob body, int64_t *ret_ms)
{
    char text[32];
    struct blob said;
    if (!said_plain_or_none(body, "for", &said) || said.len >= sizeof text) {
        return false;
    }
    if (said.len == 0) {
        *ret_ms = SIGN_IN_LIFE_MS;
        return true;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)said.len, (const char *)said.data);
    return clock_parse_duration(text, ret_ms) == 0 && *ret_ms > 0 && *ret_ms <= SIGN_IN_LIFE_MAX_MS;
}

static int read_sign_in(struct fsm_ctx *x, const struct device_sign_in *b, struct sign_in *ret)
{
    struct blob at;
    int64_t life_ms;
    if (!person_proof_decode(b->said, x->v->level, &ret->p) || ret->p.body_hash.len > 0 ||
        !blob_equal(ret->p.http, blob_str("POST")) ||
        !said_path(ret->p.target, "/v1/login/", &at, "", x->dry) ||
        !blob_equal(at, blob_str("factor"))) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_VARIANT(signed_request_mismatch, 3),
                          "the device's signature is for a different request");
    }
    if (!said_plain_or_none(ret->p.body, "login", &ret->login) ||
        !said_plain_or_none(ret->p.body, "name", &ret->name) || ret->name.len > NAME_MAX_BYTES ||
        !text_is_clean((const char *)ret->name.data, ret->name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(login_fields_invalid, NAME_MAX_BYTES),
                          "login and name must be at most %d bytes long, without escape sequences",
                          NAME_MAX_BYTES);
    }
    if (!read_life(ret->p.body, &life_ms)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(login_duration_invalid),
                          "the login lifetime (for) must be a positive duration of at most 30 "
                          "days, such as \"8h\"");
    }
    ret->until_ms = x->now_ms + life_ms;
    return 0;
}

/* Of a person who is not there nothing more is said than of a factor that is not theirs. */
static int find_user(struct fsm_ctx *x, const char *sql, struct blob value, struct signing *ret)
{
    struct db_stmt *st = db_prepare(x->db, sql);
    db_bind_textn(st, value.len == 0 ? "" : (const char *)value.data, value.len);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->login, sizeof ret->login, "%s", db_col_text(st, "login"));
        ret->disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
    }
    db_done(st);
    return rc;
}
#define USER_BY "SELECT id, login, status FROM admin_users WHERE "

int fsm_user_refuse_disabled(struct fsm_ctx *x, const char *id, const char *login)
{
    return fsm_refuse(x, -ERR_SUSPENDED, WHY(user_disabled, login), "user %s is disabled%s", login,
                      scim_login_advice(x->f, id));
}

/* Whose factor confirmed it; a passkey alone says who it is. */
static int check_factor(struct fsm_ctx *x, const struct sign_in *in,
                        const uint8_t said[PKI_HASH_BYTES], struct signing *ret,
                        struct touch_by *ret_by)
{
    const char *by_login = x->v->level < LEVEL_29 ? USER_BY "login = ?"
                                                  : USER_BY "login = lower(?)";
    struct factor_touch t;
    int rc = in->login.len == 0 ? 1 : find_user(x, by_login, in->login, ret);
    rc = rc <= 0 ? rc : touch_parse(in->p.touch, x->v->level, &t, NULL) == 0;
    rc = rc <= 0 ? rc : touch_verify(x->db, ret->id, &t, said, ret_by);
    rc = rc <= 0 ? rc : find_user(x, USER_BY "id = ?", blob_str(ret_by->user_id), ret);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_TOUCH_WRONG, WHY(login_factor_invalid),
                                   "login failed: the user name, passkey, password or recovery "
                                   "code is incorrect");
    }
    return ret->disabled ? fsm_user_refuse_disabled(x, ret->id, ret->login) : 0;
}

/* A password is half of it: the other half is a code of the app, each good once. */
static int use_up(struct fsm_ctx *x, const struct touch_by *by, uint64_t totp_step)
{
    struct db_stmt *st;
    switch (by->kind) {
        case FACTOR_PASSKEY:
            return 0;
        case FACTOR_RECOVERY:
            st = db_prepare(x->db, "DELETE FROM admin_factors WHERE id = ?");
            db_bind_text(st, by->id);
            return db_run(st);
        case FACTOR_PASSWORD:
            break;
    }
    const int rc = fsm_totp_step_use(x, by, totp_step);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_TOUCH_WRONG, WHY(totp_code_invalid),
            "a password login requires an unused TOTP code from your authenticator app");
    }
    return 0;
}

/* Whom a provider vouches for is theirs to let go: what they made here themself must not bring them in again. */
static int check_vouched(struct fsm_ctx *x, const struct signing *u)
{
    char idp[NAME_MAX_BYTES + 1] = "";
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT coalesce(i.name, '') AS name FROM idp_people p LEFT JOIN idps i ON i.id = "
               "p.idp_id WHERE p.user_id = ? AND p.joined = 0");
    db_bind_text(st, u->id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(idp, sizeof idp, "%s", db_col_text(st, "name"));
    }
    db_done(st);
    return rc <= 0 ? rc
           : idp[0] != '\0'
               ? fsm_refuse(
                     x, -ERR_DENIED, WHY(sso_login_required, u->login, idp, idp),
                     "user %s must log in through identity provider %s, and can use a passkey or "
                     "password only for step-up authentication; run `rap login --provider %s`",
                     u->login, idp, idp)
               : fsm_refuse(x, -ERR_DENIED, WHY(user_idp_deleted, u->login, u->login),
                            "the identity provider of user %s was deleted; ask an administrator to "
                            "create an invite code with `rap user code %s`",
                            u->login, u->login);
}

/* The organization that the factor is good for; "": all. */
static int find_reach(struct fsm_ctx *x, const struct touch_by *by,
                      char ret[ORGANIZATION_MAX_BYTES + 1])
{
    ret[0] = '\0';
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT coalesce(organization_id, '') AS reach FROM admin_factors WHERE id = ?");
    db_bind_text(st, by->id);
    int rc = db_step(st);
    (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%s", rc == 1 ? db_col_text(st, "reach") : "");
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int reach_as_far(struct fsm_ctx *x, const char *reach, const char *device)
{
    return reach[0] == '\0' ? 0 : fsm_device_reaches(x, device, reach);
}

COMMAND_OF_NOBODY(device_sign_in, .about_people = true, .way_out = true);

int fsm_device_sign_in(struct fsm_ctx *x, const struct device_sign_in *b)
{
    struct sign_in in = {.until_ms = 0};
    struct signing u = {.id = ""};
    struct touch_by by;
    uint8_t said[PKI_HASH_BYTES];
    char key[HEX32], id[UUID_TEXT_MAX], reach[ORGANIZATION_MAX_BYTES + 1];
    int rc = read_sign_in(x, b, &in);
    rc = rc != 0 ? rc : fsm_proof_check(x, &in.p, said);
    rc = rc != 0 ? rc : check_factor(x, &in, said, &u, &by);
    rc = rc != 0 ? rc : check_vouched(x, &u);
    rc = rc != 0 ? rc : find_reach(x, &by, reach);
    rc = rc != 0 ? rc : use_up(x, &by, b->totp_step);
    rc = rc != 0 ? rc : fsm_device_new(x, u.id, u.login, fsm_hex(in.p.device_key, key));
    rc = rc != 0 ? rc : fsm_device_signed_in(x, u.id, &in.p, in.name, in.until_ms, id);
    rc = rc != 0 ? rc : reach_as_far(x, reach, id);
    if (rc != 0) {
        return rc;
    }
    /* The audit names them, from where, and with which kind of factor. */
    x->person.touch = factor_kind_name(by.kind);
    (void)snprintf(x->person.id, sizeof x->person.id, "%s", u.id);
    (void)snprintf(x->person.login, sizeof x->person.login, "%s", u.login);
    (void)snprintf(x->person.device, sizeof x->person.device, "%.*s", (int)in.name.len,
                   (const char *)in.name.data);
    (void)snprintf(x->person.address, sizeof x->person.address, "%.*s", (int)in.p.address.len,
                   (const char *)in.p.address.data);
    rc = fsm_device_audit(x, "device_signed_in", id, blob_of(NULL, 0));
    return rc != 0 ? rc : fsm_device_put(x, id);
}
