#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/state/provider.h"
#include "authority/state/step_up.h"
#include "authority/state/touch.h"

#include "base/text.h"
#include "wire/cmd.h"

#define COLUMNS                                                      \
    "SELECT id, user_id, public_key, coalesce(site, '') AS site,"     \
    " coalesce(sealed, '') AS sealed, last_step FROM admin_factors WHERE "

static void read_row(struct db_stmt *st, struct touch_by *ret)
{
    const char *sealed = db_col_text(st, "sealed");
    (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
    (void)snprintf(ret->user_id, sizeof ret->user_id, "%s", db_col_text(st, "user_id"));
    ret->last_step = db_col_int(st, "last_step");
    ret->has_totp = hex_decode(sealed, ret->sealed, sizeof ret->sealed) == 0;
}

static bool is_good(struct db_stmt *st, const struct factor_touch *t,
                    const uint8_t said[PKI_HASH_BYTES])
{
    uint8_t key[FACTOR_KEY_MAX];
    const char *hex = db_col_text(st, "public_key");
    size_t len = strlen(hex) / 2;
    if (len > sizeof key || hex_decode(hex, key, len) != 0) {
        return false;
    }
    const struct factor_key k = {.kind = t->kind,
                                 .public_key = blob_of(key, len),
                                 .site = blob_str(db_col_text(st, "site"))};
    return factor_touch_verify(t, &k, said, NULL) == 0;
}

/* A key that nobody has is tried where there is none: how long it takes tells no stranger who has what. */
static void try_nobodys(const struct factor_touch *t, const uint8_t said[PKI_HASH_BYTES])
{
    uint8_t key[PKI_KEY_BYTES]; /* the base point (RFC 8032 section 5.1) */
    memset(key, 0x66, sizeof key);
    key[0] = 0x58;
    const struct factor_key k = {.kind = t->kind, .public_key = blob_of(key, sizeof key)};
    (void)factor_touch_verify(t, &k, said, NULL);
}

int touch_parse(struct blob text, unsigned level, struct factor_touch *ret, struct errmsg *em)
{
    int rc = factor_touch_parse(text, ret, em);
    ret->escapes = level >= LEVEL_29;
    return rc;
}

int touch_verify(struct db *db, const char *user_id, const struct factor_touch *t,
                 const uint8_t said[PKI_HASH_BYTES], struct touch_by *ret)
{
    /* A passkey says its name, a code its key; a password is the one that the person has. */
    static const char *const by[] = {
        [FACTOR_PASSKEY] = COLUMNS "credential_id = ?1 AND (?2 = '' OR user_id = ?2)",
        [FACTOR_PASSWORD] = COLUMNS "?1 = '' AND user_id = ?2 AND kind = 'password'",
        [FACTOR_RECOVERY] = COLUMNS "user_id = ?2 AND kind = 'recovery' AND public_key = ?1"};
    char names[2 * FACTOR_NAMES_MAX + 1];
    struct touch_by found = {.kind = t->kind};
    if (t->names.len > FACTOR_NAMES_MAX) {
        return 0;
    }
    hex_encode(t->names.data, t->names.len, names);
    struct db_stmt *st = db_prepare(db, by[t->kind]);
    db_bind_text(st, names);
    db_bind_text(st, user_id);
    int rc = db_step(st);
    if (rc == 1) {
        read_row(st, &found);
        rc = is_good(st, t, said);
    }
    db_done(st);
    if (rc == 1) {
        *ret = found;
    } else if (rc == 0 && found.id[0] == '\0' && t->kind != FACTOR_PASSKEY) {
        try_nobodys(t, said);
    }
    return rc;
}

int touch_is_possible(struct db *db, const char *user_id)
{
    struct db_stmt *st = db_prepare(db, "SELECT 1 FROM admin_factors WHERE user_id = ? AND"
                                        " kind IN ('passkey', 'password')");
    db_bind_text(st, user_id);
    int rc = db_step(st);
    db_done(st);
    return rc;
}

static int use_up(struct fsm_ctx *x, const struct touch_by *by)
{
    if (by->kind != FACTOR_RECOVERY) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM admin_factors WHERE id = ?");
    db_bind_text(st, by->id);
    return db_run(st);
}

/* Who has no passkey or password signs in at their company once more: what it asks for then, a second factor too, is its own matter. */
static int by_provider(struct fsm_ctx *x, struct blob touch, const uint8_t said[PKI_HASH_BYTES])
{
    char name[NAME_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    int rc = x->v->level < LEVEL_29 ? 0 : provider_of(x->db, x->person.id, name);
    if (rc <= 0) {
        return rc;
    }
    rc = provider_step_up(x->db, x->v->level, x->now_ms, x->person.id, touch, said, &em);
    x->person.touch = rc == 0 ? "provider" : NULL;
    return rc == 0 ? 0 : fsm_refuse(x, rc, WHY(sso_step_up_failed, em.old), "%s", em.text);
}

int fsm_touch_needed(struct fsm_ctx *x, struct blob touch, const uint8_t said[PKI_HASH_BYTES])
{
    struct factor_touch t;
    struct touch_by by;
    struct mfa_status mfa;
    int rc = mfa_status_get(x->db, x->v->level, x->person.id, &mfa);
    if (rc != 0) {
        return rc;
    }
    if (mfa.missing) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(mfa_factor_required), MFA_MISSING_TEXT,
                          x->person.login, x->person.login);
    }
    rc = touch_is_possible(x->db, x->person.id);
    if (rc <= 0) {
        return rc < 0 ? rc : by_provider(x, touch, said);
    }
    if (touch.len == 0) {
        return fsm_refuse(x, -ERR_TOUCH_NEEDED, WHY(step_up_required),
                          "step-up authentication is required; confirm the request with your "
                          "passkey or password");
    }
    rc = touch_parse(touch, x->v->level, &t, NULL) != 0
             ? 0
             : touch_verify(x->db, x->person.id, &t, said, &by);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_TOUCH_WRONG, WHY(step_up_failed, x->person.login),
                                   "step-up authentication failed: the passkey, password or code "
                                   "of user %s is incorrect",
                                   x->person.login);
    }
    x->person.touch = factor_kind_name(by.kind);
    return use_up(x, &by);
}

int fsm_touch_take(struct fsm_ctx *x, const struct person_proof *p,
                   const uint8_t said[PKI_HASH_BYTES], const void *body)
{
    const struct step_up_device device = {p->device_key, p->address, x->now_ms};
    const unsigned level = x->v->level;
    struct mfa_status mfa;
    struct device_trust trust;
    bool applies = false;
    if (level < LEVEL_FACTORS || x->dry) {
        return 0;
    }
    int rc = step_up_applies(x->db, level, x->cmd->kind, body, &applies);
    if (rc != 0 || !applies) {
        return rc;
    }
    rc = mfa_status_get(x->db, level, x->person.id, &mfa);
    if (rc != 0) {
        return rc;
    }
    rc = device_trust_get(x->db, level, &device, mfa.required, &trust);
    if (rc != 0) {
        return rc;
    }
    if (mfa.missing && trust.may_enroll && command_of(x->cmd->kind)->enrolls_factor) {
        return 0;
    }
    rc = trust.waives_step_up ? 0 : fsm_touch_needed(x, p->touch, said);
    return rc != 0 || !x->person.accredited ? rc : device_trust_note_network(x->db, level, &device);
}
