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

/* The receiving authority has verified the code and reports its step. It must not use up steps that are yet to come. */
int fsm_totp_step_use(struct fsm_ctx *x, const struct touch_by *by, uint64_t step)
{
    const int64_t latest = (x->now_ms + ASK_AGE_MAX_MS) / TOTP_STEP_MS;
    if (!by->has_totp || step <= (uint64_t)by->last_step || step > (uint64_t)latest) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db, "UPDATE admin_factors SET last_step = ?2 WHERE id = ?1",
                                    by->id);
    db_bind_int(st, (int64_t)step);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return 1;
}

static int check_totp(struct fsm_ctx *x, const struct touch_by *by, uint64_t step)
{
    if (!by->has_totp) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(authenticator_required),
                          AUTHENTICATOR_REQUIRED_TEXT, x->person.login);
    }
    if (step == 0) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(totp_required), TOTP_REQUIRED_TEXT);
    }
    const int rc = fsm_totp_step_use(x, by, step);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_TOUCH_WRONG, WHY_NEW(totp_already_used), TOTP_USED_TEXT);
    }
    return 0;
}

/* A factor that is limited to an organization must not obtain a factor or a device without that limit. */
static int check_factor_reach(struct fsm_ctx *x, const struct touch_by *by, enum step_up_rule rule)
{
    char *reach = x->person.touch_reach;
    if (rule != STEP_UP_PRESENCE) {
        return 0;
    }
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT coalesce(organization_id, '') FROM admin_factors WHERE id = ?",
                   by->id),
        reach, sizeof x->person.touch_reach);
    if (rc < 0) {
        return rc;
    }
    if (!command_of(x->cmd->kind)->about_people || reach[0] == '\0' ||
        strcmp(reach, x->person.reach) == 0) {
        return 0;
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(factor_limited_to_organization),
                      "this factor is limited to organization %s, and this device is not; use "
                      "another factor, or ask an administrator to run `rap user reset %s`",
                      reach, x->person.login);
}

static int require_factor(struct fsm_ctx *x, const struct person_proof *p,
                          const uint8_t said[PKI_HASH_BYTES], const struct mfa_status *mfa,
                          enum step_up_rule rule)
{
    const struct blob touch = p->touch;
    struct factor_touch t;
    struct touch_by by;
    if (mfa->missing) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(mfa_factor_required), MFA_MISSING_TEXT,
                          mfa_required_by(mfa), x->person.login, x->person.login);
    }
    int rc = touch_is_possible(x->db, x->person.id);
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
    const bool needs_totp = rule == STEP_UP_PRESENCE && by.kind == FACTOR_PASSWORD;
    if ((needs_totp && (rc = check_totp(x, &by, p->totp_step)) != 0) ||
        (rc = check_factor_reach(x, &by, rule)) != 0) {
        return rc;
    }
    x->person.touch = factor_kind_name(by.kind);
    return use_up(x, &by);
}

/* A linked account is a factor, so a newly enrolled device may link one although its user's required factor is missing. */
int fsm_touch_take_link(struct fsm_ctx *x, const struct person_proof *p,
                        const uint8_t said[PKI_HASH_BYTES])
{
    const struct step_up_request request = {x->person.id,
                                            {p->device_key, p->address, x->now_ms},
                                            .enrolls_factor = true,
                                            .needs_presence = true};
    struct mfa_status mfa;
    enum step_up_rule rule;
    const int rc = step_up_rule_get(x->db, x->v->level, &request, &mfa, &rule);
    return rc != 0 || rule == STEP_UP_FIRST_FACTOR ? rc : require_factor(x, p, said, &mfa, rule);
}

int fsm_touch_take(struct fsm_ctx *x, const struct person_proof *p,
                   const uint8_t said[PKI_HASH_BYTES], const void *body)
{
    const uint64_t kind = x->cmd->kind;
    const unsigned level = x->v->level;
    struct step_up_request request = {x->person.id,
                                      {p->device_key, p->address, x->now_ms},
                                      .enrolls_factor = command_of(kind)->enrolls_factor};
    struct mfa_status mfa;
    enum step_up_rule rule;
    bool applies = false;
    if (level < LEVEL_FACTORS || x->dry) {
        return 0;
    }
    int rc = step_up_applies(x->db, level, kind, body, &applies);
    if (rc != 0 || !applies) {
        return rc;
    }
    rc = step_up_needs_presence(x->db, kind, body, x->person.id, &request.needs_presence);
    if (rc != 0 || (rc = step_up_rule_get(x->db, level, &request, &mfa, &rule)) != 0 ||
        rule == STEP_UP_FIRST_FACTOR) {
        return rc;
    }
    if (rule != STEP_UP_WAIVED && (rc = require_factor(x, p, said, &mfa, rule)) != 0) {
        return rc;
    }
    return x->person.accredited ? device_trust_note_network(x->db, level, &request.device) : 0;
}
