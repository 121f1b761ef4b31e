/* Step-up authentication and the MFA policy, as every authority applies them. */
#include "lib/effective_access.h"
#include "lib/fsm_request.h"
#include "lib/soft_provider.h"

#include "authority/state/fsm_impl.h"
#include "authority/state/provider.h"
#include "authority/state/step_up.h"
#include "pki/step_up_key.h"

#include <setjmp.h>

#include <cmocka.h>

static struct soft_passkey corp; /* signs the tokens of the identity provider */

#define MINUTE 60000LL
#define DAY (24 * FSM_HOUR)
#define REQUIRED "{\"factors\":\"required\"}"

/* A request that widens access and can be repeated. */
static int widen(struct fsm_world *w, const struct admin *who)
{
    char json[128];
    (void)snprintf(json, sizeof json, "{\"name\":\"r%llu\",\"protocol\":\"ssh\",\"node\":\"seed\"}",
                   (unsigned long long)w->index);
    return fsm_request(w, who, "resource.create", "", json);
}

static void check_reason(struct fsm_world *w, int rc, int want, const char *reason)
{
    fsm_check_refused(w, reason, rc, want);
    assert_string_equal(fsm_doc_text(w, "reason"), reason);
}

static struct admin with_password(const struct admin *who, const struct pki_key *password)
{
    struct admin confirming = *who;
    confirming.secret = password;
    confirming.kind = FACTOR_PASSWORD;
    return confirming;
}

/* The user logs in on a new device with a new one-time code. */
static void log_in_again(struct fsm_world *w, struct admin *who, const char *options)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = (uint8_t)w->index};
    fsm_request_must(w, "user.code", who->login, "{\"code_hash\":\"%064x\"%s}",
                     hash[PKI_HASH_BYTES - 1], options);
    pki_key_free(who->key);
    who->device = fsm_fake_id(24, (uint32_t)w->index);
    fsm_must(w, admin_bind(w, who, hash, 0));
}

static void test_taking_access_away_needs_no_factor(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops, ana;
    struct pki_key *password;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "ana", "auditor", "", &ana);
    fsm_must(w, fsm_request_password(w, &ops, &password));
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db\",\"protocol\":\"postgres\",\"node\":\"seed\"}");
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"db\"}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"dba\"}");
    fsm_request_must(w, "team.add", "dba", "{\"user\":\"ana\"}");
    const struct {
        const char *method, *id, *json;
        int want;
    } rows[] = {
        {"team.remove", "dba", "{\"user\":\"ana\"}", 0},
        {"team.add", "dba", "{\"user\":\"ana\"}", -ERR_TOUCH_NEEDED},
        {"grant.delete", "ana%2Fdb", "", 0},
        {"grant.create", "", "{\"user\":\"ana\",\"resource\":\"db\"}", -ERR_TOUCH_NEEDED},
        {"user.role_remove", "ana", "{\"role\":\"auditor\"}", 0},
        {"user.role_add", "ana", "{\"role\":\"auditor\"}", -ERR_TOUCH_NEEDED},
        {"intent.create", "", "{\"name\":\"no\",\"policy\":\"deny\",\"from\":\"region:eu\"}", 0},
        {"intent.disable", "no", "", -ERR_TOUCH_NEEDED},
        {"intent.delete", "no", "", -ERR_TOUCH_NEEDED},
        {"resource.delete", "db", "", 0},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        int rc = fsm_request(w, &ops, rows[i].method, rows[i].id, rows[i].json);
        if (rc != rows[i].want) {
            fail_msg("%s: %s", rows[i].method, err_slug(rc));
        }
    }
    pki_key_free(password);
    pki_key_free(ops.key);
    pki_key_free(ana.key);
}

static void test_a_rename_that_moves_an_intent_needs_a_factor(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    struct pki_key *password;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    fsm_must(w, fsm_request_password(w, &ops, &password));
    (void)fsm_make_node(w, 2, "kiosk");
    (void)fsm_make_node(w, 3, "old");
    (void)fsm_make_node(w, 4, "spare");
    fsm_request_must(w, "intent.create", "",
                     "{\"name\":\"no\",\"policy\":\"deny\",\"from\":\"node:kiosk\"}");
    fsm_request_must(w, "node.revoke", "kiosk", "{\"reason\":\"new disk\"}");
    fsm_request_must(w, "node.revoke", "old", "{\"reason\":\"retired\"}");
    fsm_must(w, fsm_request(w, &ops, "node.rename", "spare", "{\"name\":\"old\"}"));
    check_reason(w, fsm_request(w, &ops, "node.rename", "old", "{\"name\":\"kiosk\"}"),
                 -ERR_TOUCH_NEEDED, "step_up_required");
    const struct admin confirmed = with_password(&ops, password);
    fsm_must(w, fsm_request(w, &confirmed, "node.rename", "old", "{\"name\":\"kiosk\"}"));
    pki_key_free(password);
    pki_key_free(ops.key);
}

static void test_leaving_a_restricted_pool_needs_a_factor(void **state)
{
    static const char *const destinations[] = {"pool:vaults", "resource:acme/db"};
    static const char node[] = "{\"node\":\"vault1\"}";
    struct fsm_world *w = *state;
    struct admin ops;
    struct pki_key *password;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    fsm_must(w, fsm_request_password(w, &ops, &password));
    (void)fsm_make_node(w, 2, "vault1");
    fsm_request_must(w, "pool.create", "", "{\"name\":\"vaults\"}");
    fsm_request_must(w, "pool.add", "vaults", "%s", node);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db\",\"organization_id\":\"acme\",\"protocol\":\"postgres\","
                     "\"pool\":\"vaults\"}");
    for (size_t i = 0; i < ARRAY_SIZE(destinations); i++) {
        fsm_request_must(w, "intent.create", "",
                         "{\"name\":\"no\",\"policy\":\"deny\",\"to\":\"%s\"}", destinations[i]);
        check_reason(w, fsm_request(w, &ops, "pool.remove", "vaults", node), -ERR_TOUCH_NEEDED,
                     "step_up_required");
        fsm_request_must(w, "intent.delete", "no", "%s", "");
    }
    fsm_must(w, fsm_request(w, &ops, "pool.remove", "vaults", node));
    pki_key_free(password);
    pki_key_free(ops.key);
}

static void make_router(struct fsm_world *w, uint32_t key, const char *name)
{
    const struct node_health health = {
        .node_id = fsm_make_node(w, key, name),
        .health = blob_str("healthy"),
        .capabilities = FSM_LIST("can_run_vpn_connector", "can_run_vpn_exit")};
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH, &health));
    fsm_request_must(w, "role.assign", "", "{\"node\":\"%s\",\"role\":\"vpn-connector\"}", name);
    fsm_request_must(w, "role.assign", "", "{\"node\":\"%s\",\"role\":\"vpn-exit\"}", name);
}

static void test_opening_a_public_subnet_to_an_exit_needs_a_factor(void **state)
{
    static const char subnet[] = "{\"name\":\"%s\",\"network\":\"%s\",\"nodes\":[%s]}";
    static const char edge[] = "\"edge\"", both[] = "\"spare\",\"edge\"";
    struct fsm_world *w = *state;
    struct admin ops;
    struct pki_key *password;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    fsm_must(w, fsm_request_password(w, &ops, &password));
    make_router(w, 2, "edge");
    make_router(w, 3, "spare");
    fsm_request_must(w, "vpn.create", "", subnet, "out", "internet", edge);
    fsm_request_must(w, "vpn.create", "", subnet, "dmz", "203.0.113.0/24", both);
    fsm_request_must(w, "vpn.create", "", subnet, "office", "10.20.0.0/16", edge);

    check_reason(w, fsm_request(w, &ops, "vpn.delete", "dmz", ""), -ERR_TOUCH_NEEDED,
                 "step_up_required");
    check_reason(w, fsm_request(w, &ops, "pool.remove", "dmz", "{\"node\":\"edge\"}"),
                 -ERR_TOUCH_NEEDED, "step_up_required");
    fsm_must(w, fsm_request(w, &ops, "vpn.delete", "office", ""));
    fsm_must(w, fsm_request(w, &ops, "vpn.delete", "out", ""));
    fsm_must(w, fsm_request(w, &ops, "vpn.delete", "dmz", ""));
    pki_key_free(password);
    pki_key_free(ops.key);
}

static void test_only_an_owner_with_a_factor_requires_mfa(void **state)
{
    struct fsm_world *w = *state;
    struct admin olga, ben;
    struct pki_key *password;
    struct mp_reader warnings;
    char warning[512];
    admin_make(w, 1, "olga", "owner", "", &olga);
    admin_make(w, 2, "ben", "platform_admin", "", &ben);
    check_reason(w, fsm_request(w, &ben, "cluster.update", "", REQUIRED), -ERR_DENIED,
                 "role_required");
    check_reason(w, fsm_request(w, &olga, "cluster.update", "", REQUIRED), -ERR_FACTOR_NEEDED,
                 "mfa_policy_requires_own_factor");
    fsm_must(w, fsm_request_password(w, &olga, &password));
    const struct admin confirmed = with_password(&olga, password);
    check_reason(w, fsm_request(w, &confirmed, "cluster.update", "", "{\"factors\":\"always\"}"),
                 -ERR_INVALID, "mfa_policy_invalid");
    fsm_must(w, fsm_request(w, &confirmed, "cluster.update", "", REQUIRED));
    mp_reader_init(&warnings, mp_find(buf_blob(&w->doc), "warnings"));
    assert_int_equal(mp_get_array(&warnings, 8), 1);
    text_copy(warning, sizeof warning, mp_get_str(&warnings, sizeof warning));
    assert_non_null(strstr(warning, ": ben."));
    check_reason(w, fsm_request(w, &olga, "cluster.update", "", "{\"factors\":\"optional\"}"),
                 -ERR_TOUCH_NEEDED, "step_up_required");
    fsm_must(w, fsm_request(w, &olga, "cluster.update", "", "{\"region\":\"eu\"}"));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'mfa_policy_changed'"),
                     1);
    pki_key_free(password);
    pki_key_free(olga.key);
    pki_key_free(ben.key);
}

static void test_a_first_factor_needs_a_fresh_code_and_the_last_one_stays(void **state)
{
    struct fsm_world *w = *state;
    struct admin ben;
    struct pki_key *password;
    char factor[UUID_TEXT_MAX];
    admin_make(w, 1, "ben", "cluster_admin", "", &ben);
    w->now_ms += ENROLLMENT_WINDOW_MS + MINUTE;
    fsm_request_must(w, "cluster.update", "", "{\"factors\":\"privileged\"}");
    fsm_must(w, widen(w, &ben));
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    check_reason(w, widen(w, &ben), -ERR_FACTOR_NEEDED, "mfa_factor_required");
    check_reason(w, fsm_request_password(w, &ben, &password), -ERR_FACTOR_NEEDED,
                 "mfa_factor_required");
    pki_key_free(password);
    fsm_must(w, widen(w, NULL));

    log_in_again(w, &ben, "");
    check_reason(w, widen(w, &ben), -ERR_FACTOR_NEEDED, "mfa_factor_required");
    fsm_must(w, fsm_request_password(w, &ben, &password));
    (void)snprintf(factor, sizeof factor, "%s", fsm_doc_text(w, "id"));
    check_reason(w, widen(w, &ben), -ERR_TOUCH_NEEDED, "step_up_required");
    const struct admin confirmed = with_password(&ben, password);
    fsm_must(w, widen(w, &confirmed));
    check_reason(w, fsm_request(w, &confirmed, "factor.remove", factor, ""), -ERR_CONFLICT,
                 "last_factor_required");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_factors"), 1);
    pki_key_free(password);
    pki_key_free(ben.key);
}

static void test_a_fresh_code_lets_a_linked_account_be_the_first_factor(void **state)
{
    struct fsm_world *w = *state;
    struct admin ben;
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ben", "cluster_admin", "", &ben);
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    w->now_ms += ENROLLMENT_WINDOW_MS + MINUTE;
    check_reason(w, soft_provider_link(w, &corp, &ben, "ben-at-corp"), -ERR_FACTOR_NEEDED,
                 "mfa_factor_required");
    log_in_again(w, &ben, "");
    fsm_must(w, soft_provider_link(w, &corp, &ben, "ben-at-corp"));
    /* The first account is a factor, so it confirms a second one. */
    assert_int_equal(soft_provider_link(w, &corp, &ben, "another"), -ERR_TOUCH_NEEDED);
    pki_key_free(ben.key);
}

static void test_the_last_provider_account_of_an_administrator_stays(void **state)
{
    struct fsm_world *w = *state;
    struct admin ben, eva;
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ben", "cluster_admin", "", &ben);
    admin_make(w, 2, "eva", "cluster_admin", "", &eva); /* She has no factor to lose. */
    fsm_must(w, soft_provider_link(w, &corp, &ben, "ben-at-corp"));
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    check_reason(w, fsm_request(w, NULL, "user.unlink", "ben", "{}"), -ERR_CONFLICT,
                 "user_would_lose_last_factor");
    check_reason(w, fsm_request(w, NULL, "idp.delete", "corp", ""), -ERR_CONFLICT,
                 "user_would_lose_last_factor");
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "user ben"));
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM idp_people p JOIN idps i ON i.id = p.idp_id"), 1);

    /* A reset removes the account, because its new code enrols another factor. */
    fsm_request_must(w, "user.reset", "ben", "{\"code_hash\":\"%064x\"}", 0x1000u);
    log_in_again(w, &ben, "");
    fsm_must(w, soft_provider_link(w, &corp, &ben, "ben-at-corp"));
    fsm_request_must(w, "user.disable", "ben", "{}");
    fsm_must(w, fsm_request(w, NULL, "idp.delete", "corp", ""));
    pki_key_free(ben.key);
    pki_key_free(eva.key);
}

/* ana has an unlimited device, and a device from an invite code of acme's administrator. */
static void create_limited_device(struct fsm_world *w, struct admin *ret_unlimited,
                                  struct admin *ret_limited)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = 1};
    char json[128];
    struct admin boss;
    admin_make(w, 1, "boss", "organization_admin", "acme", &boss);
    admin_make(w, 2, "ana", "organization_user", "acme", ret_unlimited);
    (void)snprintf(json, sizeof json, "{\"code_hash\":\"%064x\"}", 1u);
    fsm_must(w, fsm_request(w, &boss, "user.code", "ana", json));
    *ret_limited = (struct admin){.login = "ana", .device = fsm_fake_id(24, 1)};
    fsm_must(w, admin_bind(w, ret_limited, hash, 0));
    pki_key_free(boss.key);
}

static void test_deleting_an_organization_leaves_an_administrator_a_factor(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, limited;
    struct pki_key *password;
    create_limited_device(w, &ana, &limited);
    fsm_must(w, fsm_request_password(w, &limited, &password));
    fsm_request_must(w, "user.role_add", "ana", "{\"role\":\"auditor\"}");
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    check_reason(w, fsm_request(w, NULL, "organization.delete", "acme", ""), -ERR_CONFLICT,
                 "user_would_lose_last_factor");
    /* A role in the organization ends with the organization, and so requires no factor afterwards. */
    fsm_request_must(w, "user.role_remove", "ana", "{\"role\":\"auditor\"}");
    fsm_request_must(w, "user.role_add", "ana",
                     "{\"role\":\"organization_admin\",\"organization_id\":\"acme\"}");
    fsm_must(w, fsm_request(w, NULL, "organization.delete", "acme", ""));
    pki_key_free(password);
    pki_key_free(ana.key);
    pki_key_free(limited.key);
}

static void test_the_raise_to_level_30_audits_the_factors_that_it_deletes(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, limited;
    struct pki_key *password;
    fsm_world_raise_to(w, LEVEL_29);
    create_limited_device(w, &ana, &limited);
    fsm_must(w, fsm_request_password(w, &limited, &password));
    fsm_must(w, fsm_request(w, NULL, "organization.delete", "acme", ""));
    fsm_world_raise(w);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_factors"), 0);
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM cluster_audit_events e JOIN admin_users u ON u.id ="
                     " e.subject_id WHERE event_type = 'factor_removed' AND u.login = 'ana' AND"
                     " json_extract(details, '$.login') = 'ana' AND json_extract(details, '$.kind')"
                     " = 'password' AND json_extract(details, '$.reason') = 'orphaned'"),
        1);
    pki_key_free(password);
    pki_key_free(ana.key);
    pki_key_free(limited.key);
}

static int create_recovery_codes(struct fsm_world *w, const struct admin *who)
{
    struct buf json;
    buf_init(&json, 1024);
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
    const int rc = fsm_request(w, who, "factor.codes", "", buf_cstr(&json));
    buf_fini(&json);
    return rc;
}

static void test_a_limited_device_removes_only_the_factors_of_its_organization(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, limited;
    struct soft_passkey passkey;
    struct pki_key *password, *replacement;
    char passkey_id[UUID_TEXT_MAX], password_id[UUID_TEXT_MAX];
    create_limited_device(w, &ana, &limited);
    soft_passkey_init(&passkey, SOFT_ED25519);
    fsm_must(w, fsm_request_passkey(w, &limited, &passkey));
    (void)snprintf(passkey_id, sizeof passkey_id, "%s", fsm_doc_text(w, "id"));
    ana.passkey = limited.passkey = &passkey;
    fsm_must(w, create_recovery_codes(w, &limited));
    fsm_must(w, create_recovery_codes(w, &limited));
    fsm_must(w, create_recovery_codes(w, &ana));
    fsm_must(w, fsm_request_password(w, &ana, &password));
    (void)snprintf(password_id, sizeof password_id, "%s", fsm_doc_text(w, "id"));

    check_reason(w, fsm_request(w, &limited, "factor.remove", password_id, ""), -ERR_DENIED,
                 "factor_outside_organization");
    check_reason(w, fsm_request_password(w, &limited, &replacement), -ERR_DENIED,
                 "factor_outside_organization");
    check_reason(w, create_recovery_codes(w, &limited), -ERR_DENIED, "factor_outside_organization");
    fsm_must(w, fsm_request(w, &limited, "factor.remove", passkey_id, ""));
    soft_passkey_fini(&passkey);
    pki_key_free(password);
    pki_key_free(replacement);
    pki_key_free(ana.key);
    pki_key_free(limited.key);
}

static int revoke_device(struct fsm_world *w, const struct admin *who, const struct admin *device)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&device->device, id);
    return fsm_request(w, who, "device.revoke", id, "{}");
}

static void test_a_device_that_is_no_longer_accepted_can_only_revoke_itself(void **state)
{
    struct fsm_world *w = *state;
    struct admin ben, expired;
    struct soft_passkey passkey;
    soft_passkey_init(&passkey, SOFT_ED25519);
    admin_make(w, 1, "ben", "owner", "", &ben);
    fsm_must(w, fsm_request_passkey(w, &ben, &passkey));
    ben.passkey = &passkey;
    fsm_must(w, fsm_request_sign_in(w, &ben, &expired));
    ben.passkey = expired.passkey = NULL;
    w->now_ms += DAY;
    check_reason(w, revoke_device(w, &expired, &ben), -ERR_DENIED, "signing_device_not_active");
    fsm_must(w, revoke_device(w, &expired, &expired));
    check_reason(w, revoke_device(w, &expired, &expired), -ERR_DENIED, "signing_device_not_active");
    fsm_request_must(w, "user.disable", "ben", "{}");
    check_reason(w, revoke_device(w, &ben, &expired), -ERR_DENIED, "signing_device_not_active");
    fsm_must(w, revoke_device(w, &ben, &ben));
    soft_passkey_fini(&passkey);
    pki_key_free(ben.key);
    pki_key_free(expired.key);
}

static void test_a_service_account_is_exempt_until_it_is_reset(void **state)
{
    struct fsm_world *w = *state;
    struct admin ci;
    admin_make(w, 1, "ci", "platform_admin", "", &ci);
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    log_in_again(w, &ci, ",\"robot\":true");
    fsm_must(w, widen(w, &ci));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                  " 'service_account_key_created'"),
                     1);
    fsm_request_must(w, "user.reset", "ci", "{\"code_hash\":\"%064x\"}", 0x1000u);
    log_in_again(w, &ci, "");
    check_reason(w, widen(w, &ci), -ERR_FACTOR_NEEDED, "mfa_factor_required");
    pki_key_free(ci.key);
}

static void test_an_accredited_device_confirms_when_its_session_is_risky(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    struct pki_key *password;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    fsm_must(w, fsm_request_password(w, &ops, &password));
    fsm_request_must(w, "device.accredit", "ops%2Flaptop", "{}");
    ops.address = "192.0.2.9";
    fsm_must(w, widen(w, &ops));
    fsm_request_must(w, "cluster.update", "", REQUIRED);
    const struct {
        int days_later;
        const char *address;
        bool confirms;
        int want;
    } rows[] = {
        {0, "192.0.2.200", false, 0},
        {0, "[::ffff:192.0.2.7]", false, 0},
        {0, "198.51.100.9", false, -ERR_TOUCH_NEEDED},
        {0, "198.51.100.9", false, -ERR_TOUCH_NEEDED},
        {0, "[2001:db8:1:2::9]", true, 0},
        {0, "[2001:db8:1:ffff::1]", false, 0},
        {0, "[2001:db8:2::1]", false, -ERR_TOUCH_NEEDED},
        {0, "unknown", true, 0},
        {0, "unknown", false, -ERR_TOUCH_NEEDED},
        {29, "192.0.2.9", false, 0},
        {29, "[2001:db8:1:2::9]", false, -ERR_TOUCH_NEEDED},
        {0, "192.0.2.9", false, 0},
        {29, "192.0.2.9", false, 0},
        {4, "192.0.2.9", false, -ERR_TOUCH_NEEDED}, /* accredited 91 days ago */
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct admin device = rows[i].confirms ? with_password(&ops, password) : ops;
        device.address = rows[i].address;
        w->now_ms += rows[i].days_later * DAY;
        int rc = widen(w, &device);
        if (rc != rows[i].want) {
            fail_msg("row %zu: %s", i, err_slug(rc));
        }
    }
    fsm_request_must(w, "device.accredit", "ops%2Flaptop", "{}");
    fsm_must(w, widen(w, &ops));
    pki_key_free(password);
    pki_key_free(ops.key);
}

static int step_up_with_key(struct fsm_world *w, unsigned level, const char *user_id,
                            const struct pki_key *key, const char *token, uint8_t signed_request)
{
    const uint8_t request[PKI_HASH_BYTES] = {1};
    const uint8_t signed_hash[PKI_HASH_BYTES] = {signed_request};
    struct errmsg em = ERRMSG_INIT;
    struct buf header;
    buf_init(&header, FACTOR_TOUCH_MAX);
    step_up_key_sign(key, signed_hash, token, &header);
    int rc = provider_step_up(fsm_db(w->fsm), level, w->now_ms, user_id, buf_blob(&header), request,
                              &em);
    buf_fini(&header);
    return rc;
}

static void test_a_provider_token_confirms_only_what_its_key_signed(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    struct buf nonce, token;
    uint8_t hash[PKI_HASH_BYTES];
    char user[UUID_TEXT_MAX];
    struct pki_key *key = pki_key_generate();
    struct pki_key *thief = pki_key_generate();
    soft_provider_register(w, &corp);
    admin_make(w, 1, "ana", "cluster_admin", "", &ana);
    fsm_must(w, soft_provider_link(w, &corp, &ana, "ana-at-corp"));
    uuid_format(&ana.user, user);
    buf_init(&nonce, 64);
    buf_init(&token, FACTOR_TOUCH_MAX);
    step_up_key_nonce(key, hash);
    b64url_encode(blob_of(hash, sizeof hash), &nonce);
    soft_provider_token(w, &corp, "ana-at-corp", buf_cstr(&nonce), &token);
    const char *text = buf_cstr(&token);
    assert_int_equal(step_up_with_key(w, LEVEL_30, user, key, text, 1), 0);
    assert_int_equal(step_up_with_key(w, LEVEL_30, user, key, text, 2), -ERR_TOUCH_WRONG);
    assert_int_equal(step_up_with_key(w, LEVEL_30, user, thief, text, 1), -ERR_TOUCH_WRONG);
    assert_int_equal(step_up_with_key(w, LEVEL_29, user, key, text, 1), -ERR_TOUCH_WRONG);
    w->now_ms += 20 * MINUTE;
    assert_int_equal(step_up_with_key(w, LEVEL_30, user, key, text, 1), -ERR_TOUCH_WRONG);
    buf_fini(&nonce);
    buf_fini(&token);
    pki_key_free(key);
    pki_key_free(thief);
    pki_key_free(ana.key);
}

/* Creates the user ana and the SSH resource web1. */
static void create_ssh_user(struct fsm_world *w, struct admin *ret)
{
    admin_make(w, 1, "ana", "", "", ret);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"web1\",\"protocol\":\"ssh\",\"node\":\"seed\"}");
}

static void grant_ana(struct fsm_world *w, const char *resource, const char *login,
                      const char *terms)
{
    fsm_request_must(w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"%s\",\"login\":\"%s\"%s}", resource, login,
                     terms);
}

static void test_an_approval_takes_its_terms_from_the_requested_grant(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    char lease[UUID_TEXT_MAX];
    create_ssh_user(w, &ana);
    grant_ana(w, "web1", "root", ",\"approval\":true,\"max_session\":\"5m\"");
    fsm_must(w, fsm_request_lease(w, &ana, "web1"));
    (void)snprintf(lease, sizeof lease, "%s", fsm_doc_text(w, "id"));
    grant_ana(w, "web*", "deploy", "");
    fsm_request_must(w, "lease.approve", lease, "{}");
    const struct lease_accounts accounts = lease_accounts(w, lease);
    assert_string_equal(accounts.now, "root,deploy");
    assert_int_equal(accounts.until_ms, w->now_ms + 5 * MINUTE);
    assert_string_equal(accounts.lasting, "deploy");
    pki_key_free(ana.key);
}

static void test_each_ssh_account_of_a_lease_has_its_own_end(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    char want[64];
    create_ssh_user(w, &ana);
    grant_ana(w, "web1", "dev", "");
    grant_ana(w, "web*", "ops", ",\"for\":\"1h\"");
    grant_ana(w, "w*", "root", ",\"for\":\"1m\"");
    fsm_must(w, fsm_request_lease(w, &ana, "web1"));
    const struct lease_accounts logins = lease_accounts(w, fsm_doc_text(w, "id"));
    (void)snprintf(want, sizeof want, "ops=%lld", (long long)(w->now_ms + FSM_HOUR));
    assert_int_equal(logins.until_ms, w->now_ms + MINUTE);
    assert_string_equal(logins.lasting, "dev");
    assert_string_equal(logins.ends, want);
    pki_key_free(ana.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_taking_access_away_needs_no_factor),
        FSM_TEST_RAISED(test_a_rename_that_moves_an_intent_needs_a_factor),
        FSM_TEST_RAISED(test_leaving_a_restricted_pool_needs_a_factor),
        FSM_TEST_RAISED(test_opening_a_public_subnet_to_an_exit_needs_a_factor),
        FSM_TEST_RAISED(test_only_an_owner_with_a_factor_requires_mfa),
        FSM_TEST_RAISED(test_a_first_factor_needs_a_fresh_code_and_the_last_one_stays),
        FSM_TEST_RAISED(test_a_fresh_code_lets_a_linked_account_be_the_first_factor),
        FSM_TEST_RAISED(test_the_last_provider_account_of_an_administrator_stays),
        FSM_TEST_RAISED(test_deleting_an_organization_leaves_an_administrator_a_factor),
        FSM_TEST(test_the_raise_to_level_30_audits_the_factors_that_it_deletes),
        FSM_TEST_RAISED(test_a_limited_device_removes_only_the_factors_of_its_organization),
        FSM_TEST_RAISED(test_a_device_that_is_no_longer_accepted_can_only_revoke_itself),
        FSM_TEST_RAISED(test_a_service_account_is_exempt_until_it_is_reset),
        FSM_TEST_RAISED(test_an_accredited_device_confirms_when_its_session_is_risky),
        FSM_TEST_RAISED(test_a_provider_token_confirms_only_what_its_key_signed),
        FSM_TEST_RAISED(test_an_approval_takes_its_terms_from_the_requested_grant),
        FSM_TEST_RAISED(test_each_ssh_account_of_a_lease_has_its_own_end),
    };
    soft_passkey_init(&corp, SOFT_RSA);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    soft_passkey_fini(&corp);
    return failed;
}
