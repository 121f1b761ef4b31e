/* Factors, as the authority that is asked looks at them before anything is proposed: whether a person has to confirm what they
 * ask for, and who signs in on a new device. Guesses end here. Apply decides it again (nouns/identity/factor.c, nouns/identity/sign_in.c). */
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/user.h"
#include "authority/api/call_impl.h"
#include "authority/api/guesses.h"
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/state/provider.h"
#include "authority/state/step_up.h"
#include "authority/state/touch.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"
#include "base/text.h"
#include "wire/right.h"

#include <string.h>

static int request_needs_step_up(struct authority *a, const struct person_call *c,
                                 const struct person_wants *wants, const struct person_who *who,
                                 bool *ret)
{
    const struct method *m = method_find(wants->method);
    const uint64_t kind = op_kind(wants->method);
    if (kind == 0) {
        *ret = m != NULL && method_action_needs_step_up(m);
        return 0;
    }
    *ret = step_up_applies_to_kind(fsm_level(a->fsm), kind);
    /* A proof is always verified here, where guesses are counted: the leader's state may differ from this one. */
    if (!*ret || c->touch.len > 0 || command_asked(kind, m) == NULL ||
        cmd_kind_level(kind) > fsm_level(a->fsm)) {
        return 0;
    }
    struct new_ids ids = {.left = 0};
    struct errmsg ignored = ERRMSG_INIT;
    struct prepare p = {.fsm = a->fsm,
                        .ids = &ids,
                        .args = wants->args,
                        .now_ms = authority_now_ms(a),
                        .tenant = person_tenant(who, m),
                        .em = &ignored};
    return prepare_step_up_applies(&p, m, kind, ret);
}

/* -ERR_FACTOR_NEEDED: the user has to present a factor for this request, and has none. */
static int find_rule(struct authority *a, const struct person_call *c,
                     const struct person_wants *wants, const struct person_who *who,
                     enum step_up_rule *ret, struct errmsg *em)
{
    const uint64_t kind = op_kind(wants->method);
    const struct command *command = kind == 0 ? &(struct command){.self = false} : command_of(kind);
    const struct step_up_request request = {who->user,
                                            {c->device_key, c->address, authority_now_ms(a)},
                                            command->enrolls_factor,
                                            command->needs_presence};
    struct mfa_status mfa;
    bool applies = false;
    int rc;
    *ret = STEP_UP_WAIVED;
    if ((rc = request_needs_step_up(a, c, wants, who, &applies)) != 0 || !applies ||
        (rc = step_up_rule_get(state_db(a), fsm_level(a->fsm), &request, &mfa, ret)) != 0) {
        return rc;
    }
    /* The state machine decides whose object a command names. A proof is verified here in either case, so that guesses count. */
    if (*ret == STEP_UP_WAIVED && mfa.confirms && command->presence_if_own != NULL &&
        c->touch.len > 0) {
        *ret = STEP_UP_FACTOR;
    }
    if (mfa.missing && *ret >= STEP_UP_FACTOR) {
        rc = errmsg_set(em, -ERR_FACTOR_NEEDED, MFA_MISSING_TEXT, mfa_required_by(&mfa), who->login,
                        who->login);
        errmsg_set_reason(em, "mfa_factor_required");
    }
    return rc;
}

static int wait(struct authority *a, struct blob who, struct blob from, struct errmsg *em)
{
    uint32_t ms = guesses_wait_ms(person_guesses(a), who, from, authority_mono_ms());
    return ms == 0 ? 0
                   : errmsg_set(em, -ERR_RATE_LIMITED,
                                "too many failed attempts from this address; try again in %u s",
                                ms / 1000 + 1);
}

/* Header Rap-Totp: six digits, a dot, the key that opens the secret. The step that the code is of; 0: it is wrong. */
static uint64_t totp_step(const struct touch_by *by, const char *totp, int64_t now_ms,
                          uint64_t last_step)
{
    uint8_t secret[TOTP_SECRET_BYTES];
    struct buf wrap;
    uint64_t step = 0;
    buf_init(&wrap, FACTOR_WRAP_BYTES);
    if (by->has_totp && strspn(totp, "0123456789") == 6 && totp[6] == '.' &&
        b64url_decode(totp + 7, strlen(totp + 7), &wrap) == 0 && wrap.len == FACTOR_WRAP_BYTES &&
        totp_open(blob_of(by->sealed, sizeof by->sealed), wrap.data, secret) == 0) {
        step = totp_match(secret, (uint32_t)strtoul(totp, NULL, 10), now_ms, last_step);
        explicit_bzero(secret, sizeof secret);
    }
    buf_wipe(&wrap);
    return step;
}

static int refuse_totp(const char *reason, const char *text, struct errmsg *em)
{
    const int rc = errmsg_set(em, -ERR_TOUCH_WRONG, "%s", text);
    errmsg_set_reason(em, reason);
    return rc;
}

/* The state machine refuses a used step, so a request can be repeated after a lost answer. Wrong codes count for the user, from any
 * address and apart from passwords: neither a correct password nor a used code resets their count. */
static int verify_totp(struct authority *a, const struct touch_by *by,
                       const struct person_wants *wants, struct errmsg *em)
{
    struct guesses *guesses = person_totp_guesses(a);
    const struct blob user = blob_str(by->user_id), source = blob_str("");
    const uint32_t ms = guesses_wait_ms(guesses, user, source, authority_mono_ms());
    if (ms > 0) {
        return errmsg_set(em, -ERR_RATE_LIMITED, "too many incorrect TOTP codes; try again in %u s",
                          ms / 1000 + 1);
    }
    const uint64_t step = totp_step(by, wants->totp, authority_now_ms(a), 0);
    const bool is_used = step != 0 && step <= (uint64_t)by->last_step;
    /* An SSO link cannot be repeated once it has reached the provider, and a repeated login does not get here. */
    if (is_used && wants->method == NULL) {
        return refuse_totp("totp_already_used", TOTP_USED_TEXT, em);
    }
    if (!is_used) {
        guesses_note(guesses, user, source, step != 0, authority_mono_ms());
    }
    *wants->ret_totp_step = step;
    return step != 0 ? 0
                     : refuse_totp("totp_wrong",
                                   "step-up authentication failed: the TOTP code is incorrect", em);
}

static int verify_factor(struct authority *a, const struct person_call *c,
                         const struct person_wants *wants, const struct person_who *who,
                         const uint8_t touch[PKI_HASH_BYTES], enum step_up_rule rule,
                         struct errmsg *em)
{
    const struct blob login = blob_str(who->login);
    struct factor_touch t;
    struct touch_by by;
    int rc;
    if (c->touch.len == 0) {
        rc = errmsg_set(em, -ERR_TOUCH_NEEDED,
                        "step-up authentication is required; confirm the request with your "
                        "passkey or password");
        if (rule == STEP_UP_PRESENCE) {
            errmsg_set_reason(em, "totp_required");
        }
        return rc;
    }
    if ((wants->arrived && (rc = wait(a, login, c->address, em)) != 0) ||
        (rc = touch_parse(c->touch, fsm_level(a->fsm), &t, em)) != 0) {
        return rc;
    }
    const bool right = touch_verify(state_db(a), who->user, &t, touch, &by) == 1;
    if (wants->arrived) {
        guesses_note(person_guesses(a), login, c->address, right, authority_mono_ms());
    }
    if (!right) {
        return errmsg_set(em, -ERR_TOUCH_WRONG,
                          "step-up authentication failed: the passkey, password or recovery "
                          "code is incorrect");
    }
    return by.has_totp && wants->totp != NULL && wants->totp[0] != '\0'
               ? verify_totp(a, &by, wants, em)
               : 0;
}

int person_confirmed(struct authority *a, const struct person_call *c,
                     const struct person_wants *wants, const struct person_who *who,
                     const uint8_t touch[PKI_HASH_BYTES], struct errmsg *em)
{
    enum step_up_rule rule;
    const int rc = find_rule(a, c, wants, who, &rule, em);
    if (rc != 0 || rule < STEP_UP_FACTOR || wants->dry_run) {
        return rc;
    }
    if (touch_is_possible(state_db(a), who->user) != 1) {
        char name[NAME_MAX_BYTES + 1];
        return provider_of(state_db(a), who->user, name) != 1
                   ? 0
                   : provider_step_up(state_db(a), fsm_level(a->fsm), authority_now_ms(a),
                                      who->user, c->touch, touch, em);
    }
    return verify_factor(a, c, wants, who, touch, rule, em);
}

int person_link_confirmed(struct authority *a, struct authority_call *call,
                          const struct person_call *c, const uint8_t touch[PKI_HASH_BYTES],
                          struct errmsg *em)
{
    const struct person_wants wants = {
        .arrived = true, .totp = call->totp, .ret_totp_step = &call->totp_step};
    struct person_who who;
    struct mfa_status mfa;
    enum step_up_rule rule;
    person_find(a, call->person, &who);
    if (touch_is_possible(state_db(a), who.user) != 1) {
        return 0;
    }
    const struct step_up_request request = {who.user,
                                            {c->device_key, c->address, authority_now_ms(a)},
                                            .enrolls_factor = true,
                                            .needs_presence = true};
    const int rc = step_up_rule_get(state_db(a), fsm_level(a->fsm), &request, &mfa, &rule);
    if (rc != 0) {
        return rc;
    }
    return verify_factor(a, c, &wants, &who, touch, rule, em);
}

/* --- signing in --- */

#define WRONG_TEXT                                                                                \
    "login failed: a valid passkey, recovery code, or password with a TOTP code is required"

/* What somebody shows to sign in. */
struct showing {
    const struct person_call *c;
    const char *login, *totp;
    struct factor_touch touch;
    uint8_t said[PKI_HASH_BYTES];
};

/* A login also reveals whether a code is correct. For a user who holds a grant with --confirm, it therefore shares the count of
 * step-up authentication. A delay looks like any failed login, or it would reveal that the password is correct. */
static uint64_t login_totp_step(struct authority *a, const struct touch_by *by, const char *totp)
{
    struct mfa_status mfa;
    struct errmsg ignored = ERRMSG_INIT;
    uint64_t step = 0;
    if (totp[0] == '\0' || mfa_status_get(state_db(a), fsm_level(a->fsm), by->user_id, &mfa) != 0) {
        return 0;
    }
    if (!mfa.confirms) {
        return totp_step(by, totp, authority_now_ms(a), (uint64_t)by->last_step);
    }
    const struct person_wants wants = {.totp = totp, .ret_totp_step = &step};
    return verify_totp(a, by, &wants, &ignored) == 0 ? step : 0;
}

/* Whose it is, if it is right; of a code of the app, which step. */
static bool is_good(struct authority *a, const struct showing *s, char ret_user[UUID_TEXT_MAX],
                    uint64_t *ret_step)
{
    struct touch_by by;
    char user[UUID_TEXT_MAX] = "";
    if (s->login[0] != '\0') {
        user_by_login(a->fsm, s->login, user);
    }
    bool again = device_sign_in_is_decided(state_db(a), s->c, user);
    if (s->touch.kind == FACTOR_RECOVERY && again) {
        (void)snprintf(ret_user, UUID_TEXT_MAX, "%s", user);
        return true;
    }
    if (touch_verify(state_db(a), user, &s->touch, s->said, &by) != 1) {
        return false;
    }
    (void)snprintf(ret_user, UUID_TEXT_MAX, "%s", by.user_id);
    if (s->touch.kind == FACTOR_PASSWORD) {
        *ret_step = again ? (uint64_t)by.last_step : login_totp_step(a, &by, s->totp);
    }
    return s->touch.kind != FACTOR_PASSWORD || *ret_step != 0;
}

/* Said to who has shown a factor, without an entry of the log for each time they do. */
static int check_active(struct authority *a, const char *user, struct errmsg *em)
{
    char actor[AUTHORITY_ACTOR_MAX], login[NAME_MAX_BYTES + 1];
    if (!user_is_disabled(state_db(a), user, login)) {
        return 0;
    }
    (void)snprintf(actor, sizeof actor, ACTOR_USER "%s", login);
    int rc = errmsg_set(em, -ERR_SUSPENDED, "user %s is disabled%s", login,
                        scim_login_advice(a->fsm, user));
    refused_call(a,
                 &(struct op_input){
                     .method = "device.sign_in", .actor_kind = ACTOR_ADMIN, .actor_id = actor},
                 CMD_DEVICE_SIGN_IN, rc, em->text);
    return rc;
}

static void propose(struct authority *a, const struct authority_call *call,
                    const struct person_call *c, uint64_t step)
{
    char self[UUID_TEXT_MAX];
    struct buf proof, args;
    buf_init(&proof, PERSON_PROOF_MAX);
    buf_init(&args, CMD_BODY_MAX);
    person_put_proof(c, 0, &proof);
    const struct device_sign_in body = {.said = buf_blob(&proof), .totp_step = step};
    msg_encode(&device_sign_in_desc, &body, &args);
    uuid_format(&a->cfg.node_id, self);
    call_internal(a, "device.sign_in", buf_blob(&args), &c->request_id, ACTOR_NODE, self, call->cb,
                  call->data);
    buf_fini(&args);
    buf_fini(&proof);
}

/* Each is a device in the state, and an event of the audit. */
static const struct budget_rate sign_ins = {.burst = 200, .per_minute = 10};

int authority_sign_in(struct authority *a, const struct authority_call *call, struct errmsg *em)
{
    struct person_call c;
    char login[NAME_MAX_BYTES + 1], user[UUID_TEXT_MAX];
    struct showing s = {.c = &c, .login = login, .totp = call->totp};
    uint64_t step = 0;
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    mp_find_str(call->args, "login", login, sizeof login);
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c);
    rc = rc != 0 ? rc : person_check(&a->cfg.cluster_id, authority_now_ms(a), &c, s.said, em);
    if (rc == 0 && c.touch.len == 0) {
        rc = errmsg_set(em, -ERR_TOUCH_NEEDED,
                        "log in with a passkey, a password or a recovery code");
    } else if (rc == 0 && touch_parse(c.touch, fsm_level(a->fsm), &s.touch, NULL) != 0) {
        rc = errmsg_set(em, -ERR_TOUCH_WRONG, WRONG_TEXT);
    }
    /* A passkey says by itself whose it is: others who sign in with theirs from the same address wait for none. */
    const struct blob who = s.touch.kind == FACTOR_PASSKEY ? s.touch.names : blob_str(login);
    rc = rc != 0 ? rc : wait(a, who, c.address, em);
    if (rc != 0) {
        return rc;
    }
    bool right = is_good(a, &s, user, &step);
    guesses_note(person_guesses(a), who, c.address, right, authority_mono_ms());
    rc = right ? check_active(a, user, em) : errmsg_set(em, -ERR_TOUCH_WRONG, WRONG_TEXT);
    if (rc == 0 && !authority_has_budget(a, CMD_DEVICE_SIGN_IN, blob_str(user), &sign_ins)) {
        rc = errmsg_set(em, -ERR_RATE_LIMITED, "too many logins; try again in a minute");
    }
    if (rc == 0) {
        propose(a, call, &c, step);
    }
    return rc;
}
