/* The factors of a user who holds a grant with --confirm, as every authority protects them (decision 0353). */
#include "lib/fsm_request.h"
#include "lib/soft_provider.h"

#include "authority/nouns/operations/batch.h"
#include "authority/state/command.h"
#include "authority/state/step_up.h"
#include "pki/totp.h"

#include <setjmp.h>

#include <cmocka.h>

#define HOUR_AND_MORE (FSM_HOUR + 1000)

static struct soft_passkey corp; /* signs the tokens of the identity provider */

static void check_reason(struct fsm_world *w, int rc, int want, const char *reason)
{
    fsm_check_refused(w, reason, rc, want);
    assert_string_equal(fsm_doc_text(w, "reason"), reason);
}

/* `subject` holds the members of the request that select the grant's subject. */
static void grant_with_confirm(struct fsm_world *w, const char *subject)
{
    fsm_request_must(w, "grant.create", "", "{%s,\"resource\":\"web*\",\"confirm\":\"15m\"}",
                     subject);
}

/* A replica never opens the TOTP secret, so any bytes will do. */
static int add_password_with_app(struct fsm_world *w, const struct admin *who,
                                 const struct pki_key *password)
{
    uint8_t public_key[PKI_KEY_BYTES];
    char hex[HEX32], json[256];
    pki_key_public(password, public_key);
    (void)snprintf(json, sizeof json,
                   "{\"kind\":\"password\",\"public_key\":\"%s\",\"sealed\":\"%0*d\"}",
                   fsm_hex(blob_of(public_key, sizeof public_key), hex), 2 * TOTP_SEALED_BYTES, 0);
    return fsm_request(w, who, "factor.add", "", json);
}

static struct admin with_password(const struct admin *who, const struct pki_key *password,
                                  uint64_t totp_step)
{
    struct admin confirming = *who;
    confirming.secret = password;
    confirming.kind = FACTOR_PASSWORD;
    confirming.totp_step = totp_step;
    return confirming;
}

static uint64_t step_now(const struct fsm_world *w)
{
    return (uint64_t)w->now_ms / TOTP_STEP_MS;
}

static void trust_device(struct fsm_world *w, const struct admin *who)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&who->device, id);
    fsm_request_must(w, "device.accredit", id, "{}");
}

static int create_code(struct fsm_world *w, const struct admin *who, const char *method,
                       const char *login)
{
    char json[128];
    (void)snprintf(json, sizeof json, "{\"code_hash\":\"%064x\"}", (unsigned)(uint8_t)w->index);
    return fsm_request(w, who, method, login, json);
}

/* The user logs in on a new device, with an invite code of `creator`. */
static void log_in_with_code(struct fsm_world *w, const struct admin *creator, struct admin *who)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = (uint8_t)w->index};
    fsm_must(w, create_code(w, creator, "user.code", who->login));
    pki_key_free(who->key);
    who->device = fsm_fake_id(24, (uint32_t)w->index);
    fsm_must(w, admin_bind(w, who, hash, 0));
}

static int add_passkey(struct fsm_world *w, const struct admin *who)
{
    struct soft_passkey passkey;
    soft_passkey_init(&passkey, SOFT_ED25519);
    const int rc = fsm_request_passkey(w, who, &passkey);
    soft_passkey_fini(&passkey);
    return rc;
}

static int replace_password(struct fsm_world *w, const struct admin *who)
{
    struct pki_key *password;
    const int rc = fsm_request_password(w, who, &password);
    pki_key_free(password);
    return rc;
}

static int create_recovery_codes(struct fsm_world *w, const struct admin *who)
{
    AUTO_BUF(json, 1024);
    for (size_t i = 0; i < RECOVERY_CODES; i++) {
        uint8_t public_key[PKI_KEY_BYTES];
        char hex[HEX32];
        struct pki_key *code = pki_key_generate();
        pki_key_public(code, public_key);
        pki_key_free(code);
        hex_encode(public_key, sizeof public_key, hex);
        buf_addf(&json, "%s\"%s\"", i == 0 ? "{\"public_keys\":[" : ",", hex);
    }
    buf_add_str(&json, "]}");
    return fsm_request(w, who, "factor.codes", "", buf_cstr(&json));
}

static int remove_passkey(struct fsm_world *w, const struct admin *who)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(fsm_db(w->fsm),
                                    "SELECT id FROM admin_factors WHERE kind = 'passkey'");
    assert_int_equal(fsm_one_text(st, id, sizeof id), 1);
    return fsm_request(w, who, "factor.remove", id, "");
}

static int link_account(struct fsm_world *w, const struct admin *who)
{
    char subject[32];
    (void)snprintf(subject, sizeof subject, "account-%llu", (unsigned long long)w->index);
    return soft_provider_link(w, &corp, who, subject);
}

static int unlink_own_account(struct fsm_world *w, const struct admin *who)
{
    return fsm_request(w, who, "user.unlink", who->login, "{}");
}

static int create_own_code(struct fsm_world *w, const struct admin *who)
{
    return create_code(w, who, "user.code", who->login);
}

static int reset_own_user(struct fsm_world *w, const struct admin *who)
{
    return create_code(w, who, "user.reset", who->login);
}

#define SECOND_DEVICE fsm_fake_id(24, 1000)

static int trust_own_device(struct fsm_world *w, const struct admin *who)
{
    char id[UUID_TEXT_MAX];
    const struct uuid second = SECOND_DEVICE;
    uuid_format(&second, id);
    return fsm_request(w, who, "device.accredit", id, "{}");
}

/* Every request that obtains or removes a factor of its own user, in an order in which all succeed. */
static const struct {
    enum cmd_kind kind;
    int (*send)(struct fsm_world *w, const struct admin *who);
} changes[] = {
    {CMD_FACTOR_ADD, add_passkey},
    {CMD_FACTOR_REMOVE, remove_passkey},
    {CMD_FACTOR_CODES, create_recovery_codes},
    {CMD_DEVICE_VOUCH, link_account},
    {CMD_USER_UNLINK, unlink_own_account},
    {CMD_USER_CODE, create_own_code},
    {CMD_DEVICE_ACCREDIT, trust_own_device},
    {CMD_USER_RESET, reset_own_user},
};

/* The owner ana has a password with an app, a second device, and a trusted device in a known network. */
static void create_trusted_owner(struct fsm_world *w, struct admin *ana,
                                 const struct pki_key *password)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = 0xff};
    struct admin second = {.login = "ana", .device = SECOND_DEVICE};
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ana", "owner", "", ana);
    fsm_request_must(w, "user.code", "ana", "{\"code_hash\":\"%064x\"}", 0xffu);
    fsm_must(w, admin_bind(w, &second, hash, 0));
    pki_key_free(second.key);
    fsm_must(w, add_password_with_app(w, ana, password));
    trust_device(w, ana);
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_must(w, fsm_request(w, ana, "team.add", "sre", "{\"user\":\"ana\"}"));
}

static void test_no_change_of_factors_passes_without_presence(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    struct pki_key *password = pki_key_generate(), *guess = pki_key_generate();
    create_trusted_owner(w, &ana, password);
    grant_with_confirm(w, "\"team\":\"sre\"");
    const struct admin used = with_password(&ana, password, step_now(w));
    fsm_must(w, create_recovery_codes(w, &used));
    check_reason(w, replace_password(w, &ana), -ERR_TOUCH_NEEDED, "step_up_required");
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        const uint64_t last_step = step_now(w);
        w->now_ms += TOTP_STEP_MS;
        const struct {
            struct admin who;
            const char *reason; /* "": accepted */
        } proofs[] = {
            {ana, "step_up_required"},
            {with_password(&ana, guess, last_step + 1), "step_up_failed"},
            {with_password(&ana, password, 0), "totp_required"},
            {with_password(&ana, password, last_step), "totp_already_used"},
            {with_password(&ana, password, last_step + 1000), "totp_already_used"},
            {with_password(&ana, password, last_step + 1), ""},
        };
        for (size_t k = 0; k < ARRAY_SIZE(proofs); k++) {
            const char *reason = changes[i].send(w, &proofs[k].who) == 0
                                     ? ""
                                     : fsm_doc_text(w, "reason");
            if (strcmp(reason, proofs[k].reason) != 0) {
                fail_msg("%s with proof %zu: \"%s\"", cmd_kind_name(changes[i].kind), k, reason);
            }
        }
    }
    pki_key_free(password);
    pki_key_free(guess);
    pki_key_free(ana.key);
}

static void test_a_trusted_device_changes_factors_without_such_a_grant(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    struct pki_key *password = pki_key_generate();
    create_trusted_owner(w, &ana, password);
    fsm_request_must(w, "team.create", "", "{\"name\":\"others\"}");
    grant_with_confirm(w, "\"team\":\"others\"");
    fsm_request_must(w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"db*\",\"devices\":\"approved\"}");
    const struct admin confirming = with_password(&ana, password, 0);
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        fsm_must(w, changes[i].send(w, changes[i].kind == CMD_DEVICE_VOUCH ? &confirming : &ana));
    }
    pki_key_free(password);
    pki_key_free(ana.key);
}

static void test_a_trusted_device_still_waives_other_requests(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, ben;
    struct pki_key *password = pki_key_generate();
    create_trusted_owner(w, &ana, password);
    admin_make(w, 2, "ben", "", "", &ben);
    grant_with_confirm(w, "\"user\":\"ana\"");
    fsm_must(w, fsm_request(w, &ana, "device.accredit", "ben%2Flaptop", "{}"));
    fsm_must(w, create_code(w, &ana, "user.code", "ben"));
    fsm_must(w, create_code(w, &ana, "user.reset", "ben"));
    pki_key_free(password);
    pki_key_free(ana.key);
    pki_key_free(ben.key);
}

/* A new command about users fails this test until it is in `changes`, or is listed here. */
static void test_every_command_about_users_is_classified(void **state)
{
    static const enum cmd_kind leave_factors_alone[] = {
        /* A device that these create can neither confirm nor enrol. */
        CMD_LOGIN_APPROVE,
        CMD_JOB_LOGIN,
        CMD_DEVICE_SIGN_IN,
        CMD_WIREGUARD_ADD,
        CMD_WIREGUARD_RENEW,
        CMD_WIREGUARD_REMOVE,
        CMD_DEVICE_BIND, /* needs an invite code */
        /* Administration, which docs/security.md lists as a limit of --confirm. */
        CMD_USER_CREATE,
        CMD_USER_SET,
        CMD_USER_REMOVE,
        CMD_USER_ROLE,
        CMD_USER_READMIT,
        CMD_USER_RENUMBER,
        CMD_DEVICE_REVOKE,
        CMD_DEVICE_APPROVE,
        CMD_IDP_CREATE,
        CMD_IDP_SET,
        CMD_IDP_DELETE,
        CMD_SCIM_SET,
        CMD_SCIM_UNBLOCK,
        CMD_ROBOT_RULE_ADD,
        CMD_ROBOT_RULE_DELETE,
        CMD_POLICY_APPLY,
        CMD_REQUEST_BATCH,
        CMD_PEER_REMOVE,
        CMD_SCIM_APPLY,
    };
    bool is_classified[CMD_KIND_MAX + 1] = {false};
    size_t unclassified = 0;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(leave_factors_alone); i++) {
        is_classified[leave_factors_alone[i]] = true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        is_classified[changes[i].kind] = true;
        assert_false(batch_accepts(changes[i].kind)); /* one password covers a whole batch */
    }
    for (uint64_t kind = 0; kind <= CMD_KIND_MAX; kind++) {
        if (cmd_kind_name(kind) != NULL && command_of(kind)->about_people && !is_classified[kind]) {
            print_error("%s is not classified\n", cmd_kind_name(kind));
            unclassified++;
        }
    }
    assert_int_equal(unclassified, 0);
}

static void test_a_first_factor_needs_a_fresh_invite_code(void **state)
{
    static const char *const subjects[] = {"\"user\":\"ana\"", "\"team\":\"sre\"",
                                           "\"user\":\"ana\",\"approval\":true",
                                           "\"team\":\"sre\",\"for\":\"8h\""};
    struct fsm_world *w = *state;
    struct admin ana;
    char grant[UUID_TEXT_MAX];
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ana", "", "", &ana);
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"ana\"}");
    w->now_ms += HOUR_AND_MORE;
    trust_device(w, &ana);
    fsm_must(w, create_recovery_codes(w, &ana)); /* makes its network known */
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        if (i > 0) {
            fsm_request_must(w, "grant.delete", grant, "%s", "");
        }
        grant_with_confirm(w, subjects[i]);
        (void)snprintf(grant, sizeof grant, "%s", fsm_doc_text(w, "id"));
        check_reason(w, add_passkey(w, &ana), -ERR_FACTOR_NEEDED, "mfa_factor_required");
        check_reason(w, create_recovery_codes(w, &ana), -ERR_FACTOR_NEEDED, "mfa_factor_required");
        check_reason(w, link_account(w, &ana), -ERR_FACTOR_NEEDED, "mfa_factor_required");
    }
    struct soft_passkey passkey;
    soft_passkey_init(&passkey, SOFT_ED25519);
    log_in_with_code(w, NULL, &ana);
    fsm_must(w, fsm_request_passkey(w, &ana, &passkey));
    check_reason(w, add_passkey(w, &ana), -ERR_TOUCH_NEEDED, "step_up_required");
    ana.passkey = &passkey;
    check_reason(w, remove_passkey(w, &ana), -ERR_CONFLICT, "last_factor_required");
    fsm_must(w, add_passkey(w, &ana));
    soft_passkey_fini(&passkey);
    pki_key_free(ana.key);
}

static void test_a_password_without_an_app_is_replaced_after_a_fresh_invite_code(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    struct pki_key *password;
    admin_make(w, 1, "ana", "", "", &ana);
    fsm_must(w, fsm_request_password(w, &ana, &password));
    grant_with_confirm(w, "\"user\":\"ana\"");
    w->now_ms += HOUR_AND_MORE;
    struct admin confirming = with_password(&ana, password, step_now(w));
    check_reason(w, add_password_with_app(w, &confirming, password), -ERR_FACTOR_NEEDED,
                 "authenticator_required");

    log_in_with_code(w, NULL, &ana);
    confirming = with_password(&ana, password, 0);
    check_reason(w, add_password_with_app(w, &ana, password), -ERR_TOUCH_NEEDED,
                 "step_up_required");
    check_reason(w, create_recovery_codes(w, &confirming), -ERR_FACTOR_NEEDED,
                 "authenticator_required");
    fsm_must(w, add_password_with_app(w, &confirming, password));
    check_reason(w, add_passkey(w, &confirming), -ERR_FACTOR_NEEDED, "totp_required");
    pki_key_free(password);
    pki_key_free(ana.key);
}

static void test_a_newly_trusted_device_adds_only_the_first_factor_of_an_sso_user(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ana", "", "", &ana);
    fsm_must(w, link_account(w, &ana));
    trust_device(w, &ana);
    grant_with_confirm(w, "\"user\":\"ana\"");
    w->now_ms += HOUR_AND_MORE;
    check_reason(w, add_passkey(w, &ana), -ERR_TOUCH_NEEDED, "sso_step_up_failed");

    trust_device(w, &ana);
    check_reason(w, create_recovery_codes(w, &ana), -ERR_TOUCH_NEEDED, "sso_step_up_failed");
    check_reason(w, link_account(w, &ana), -ERR_TOUCH_NEEDED, "sso_step_up_failed");
    fsm_must(w, add_passkey(w, &ana));
    check_reason(w, add_passkey(w, &ana), -ERR_TOUCH_NEEDED, "step_up_required");
    pki_key_free(ana.key);
}

static void test_a_limited_factor_obtains_no_factor_without_the_limit(void **state)
{
    struct fsm_world *w = *state;
    struct admin boss, ana, limited = {.login = "ana"};
    struct soft_passkey passkey;
    admin_make(w, 1, "boss", "organization_admin", "acme", &boss);
    admin_make(w, 2, "ana", "organization_user", "acme", &ana);
    grant_with_confirm(w, "\"user\":\"ana\"");
    log_in_with_code(w, &boss, &limited);
    soft_passkey_init(&passkey, SOFT_ED25519);
    fsm_must(w, fsm_request_passkey(w, &limited, &passkey));
    ana.passkey = limited.passkey = &passkey;
    check_reason(w, add_passkey(w, &ana), -ERR_DENIED, "factor_limited_to_organization");
    fsm_must(w, add_passkey(w, &limited));
    soft_passkey_fini(&passkey);
    pki_key_free(boss.key);
    pki_key_free(ana.key);
    pki_key_free(limited.key);
}

static bool warns(const struct fsm_world *w, const char *text)
{
    return memmem(w->doc.data, w->doc.len, text, strlen(text)) != NULL;
}

static void test_a_grant_warns_of_the_users_who_cannot_confirm(void **state)
{
    static const char *const logins[] = {"none", "bare", "app", "passkey", "sso", "disabled"};
    static const char warning[] =
        "2 users need a passkey or an authenticator app to use a grant with --confirm: bare, none.";
    struct fsm_world *w = *state;
    struct admin users[ARRAY_SIZE(logins)];
    char grant[UUID_TEXT_MAX];
    soft_provider_register(w, &corp);
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    for (uint32_t i = 0; i < ARRAY_SIZE(users); i++) {
        admin_make(w, i + 1, logins[i], "", "", &users[i]);
        fsm_request_must(w, "team.add", "sre", "{\"user\":\"%s\"}", logins[i]);
    }
    fsm_must(w, replace_password(w, &users[1]));
    fsm_must(w, add_password_with_app(w, &users[2], users[2].key));
    fsm_must(w, add_passkey(w, &users[3]));
    fsm_must(w, link_account(w, &users[4]));
    fsm_request_must(w, "user.disable", "disabled", "{}");
    fsm_request_must(w, "grant.create", "", "{\"team\":\"sre\",\"resource\":\"db*\"}");
    assert_false(warns(w, "a passkey"));
    (void)snprintf(grant, sizeof grant, "%s", fsm_doc_text(w, "id"));
    fsm_request_must(w, "grant.set", grant, "{\"confirm\":\"1h\"}");
    assert_true(warns(w, warning));
    grant_with_confirm(w, "\"team\":\"sre\"");
    assert_true(warns(w, warning));
    grant_with_confirm(w, "\"user\":\"app\"");
    assert_false(warns(w, "a passkey"));
    fsm_must(w, replace_password(w, &users[0]));
    assert_true(warns(w, "this password cannot confirm"));
    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        pki_key_free(users[i].key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_no_change_of_factors_passes_without_presence),
        FSM_TEST_RAISED(test_a_trusted_device_changes_factors_without_such_a_grant),
        FSM_TEST_RAISED(test_a_trusted_device_still_waives_other_requests),
        cmocka_unit_test(test_every_command_about_users_is_classified),
        FSM_TEST_RAISED(test_a_first_factor_needs_a_fresh_invite_code),
        FSM_TEST_RAISED(test_a_password_without_an_app_is_replaced_after_a_fresh_invite_code),
        FSM_TEST_RAISED(test_a_newly_trusted_device_adds_only_the_first_factor_of_an_sso_user),
        FSM_TEST_RAISED(test_a_limited_factor_obtains_no_factor_without_the_limit),
        FSM_TEST_RAISED(test_a_grant_warns_of_the_users_who_cannot_confirm),
    };
    soft_passkey_init(&corp, SOFT_RSA);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    soft_passkey_fini(&corp);
    return failed;
}
