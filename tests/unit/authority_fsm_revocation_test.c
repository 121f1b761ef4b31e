/* What a revocation does about related credentials, the handover to a new login, and the alert for a copied device key. */
#include "lib/fsm_company.h"
#include "lib/fsm_request.h"
#include "lib/fsm_warnings.h"
#include "lib/gateway_fixture.h"

#include "authority/maintenance/alerts.h"

#define REASON "{\"reason\":\"test\"}"
#define FACTS(host, name, directory) "{\"host\":\"" host "\",\"hostname\":\"" name "\",\"directory\":\"" directory "\"}"
#define LAPTOP FACTS("1", "laptop", "1")
#define DESKTOP FACTS("2", "desktop", "1")
#define DAY (24 * FSM_HOUR)

/* Sends a request whose member `key` is the hash of secret n. `more` has further members. */
static void send_secret(struct fsm_world *w, const struct admin *who, const char *method,
                        const char *id, const char *key, uint32_t n, const char *more)
{
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1], json[256];
    fsm_fake_token(n, hash);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(json, sizeof json, "{\"%s\":\"%s\"%s}", key, hex, more);
    fsm_must(w, fsm_request(w, who, method, id, json));
}

/* Logs in with code n. The caller frees ret->key. */
static int use_code(struct fsm_world *w, uint32_t n, uint64_t life_ms, struct admin *ret)
{
    uint8_t hash[PKI_HASH_BYTES];
    fsm_fake_token(n, hash);
    ret->device = fsm_fake_id(29, n);
    return admin_bind(w, ret, hash, life_ms);
}

static bool code_works(struct fsm_world *w, uint32_t n)
{
    struct admin user = {.login = ""};
    const int rc = use_code(w, n, 0, &user);
    pki_key_free(user.key);
    return rc == 0;
}

static void log_out(struct fsm_world *w, const struct admin *who)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&who->device, id);
    fsm_must(w, fsm_request(w, who, "device.revoke", id, "{}"));
}

/* Enrols the node nN with token N. Its certificate lasts a day. */
static void enrol(struct fsm_world *w, uint32_t n, const char *facts)
{
    char name[16];
    struct fsm_fake node;
    fsm_fake(n, &node);
    (void)snprintf(name, sizeof name, "n%u", n);
    struct join_submit b = fsm_submit(w, n, name, n);
    b.facts = blob_str(facts);
    fsm_must(w, fsm_do(w, CMD_JOIN_SUBMIT, &b));
    const struct fsm_fake_cert cert = {
        .key = n, .issuer = 1, .serial = n, .not_after_ms = w->now_ms + DAY};
    fsm_must(w,
             fsm_do(w, CMD_JOIN_APPROVE,
                    &(struct join_approve){
                        .join_id = b.join_id, .node_id = node.id, .cert = fsm_fake_cert(&cert)}));
}

static void enrol_client(struct fsm_world *w, const struct admin *who, uint32_t n,
                         const char *facts)
{
    send_secret(w, who, "computer.admit", "", "secret_hash", n, "");
    enrol(w, n, facts);
}

static size_t alerts(struct fsm_world *w)
{
    static struct findings f;
    f.count = 0;
    alert_find_devices(w->fsm, w->now_ms, &f);
    return f.count;
}

static void test_revoking_a_host_names_its_token_only_while_that_is_usable(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid token = fsm_make_token(w, 2, 5);
    enrol(w, 2, "{}");
    fsm_request_must(w, "node.disable", "n2", REASON);
    assert_true(fsm_advised(w, "rap token revoke", token));
    fsm_must(w, fsm_do(w, CMD_TOKEN_REVOKE, &(struct token_revoke){.token_id = token}));
    fsm_request_must(w, "node.revoke", "n2", REASON);
    assert_false(fsm_warned(w, "rap"));
    (void)fsm_make_token(w, 3, 1);
    enrol(w, 3, "{}");
    fsm_request_must(w, "node.revoke", "n3", REASON);
    assert_false(fsm_warned(w, "rap"));
}

static void test_revoking_a_client_node_names_its_device(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    admin_make(w, 1, "ana", "", "", &ana);
    enrol_client(w, &ana, 2, LAPTOP);
    fsm_request_must(w, "node.revoke", "n2", REASON);
    assert_true(fsm_advised(w, "rap device revoke", ana.device));
    fsm_request_must(w, "device.revoke", "ana%2Flaptop", REASON);
    assert_false(fsm_warned(w, "rap"));
    pki_key_free(ana.key);
}

static void test_revoking_a_device_names_the_key_and_the_code_of_its_user(void **state)
{
    struct fsm_world *w = *state;
    send_secret(w, NULL, "user.create", "", "code_hash", 2, ",\"name\":\"ci\",\"robot\":true");
    send_secret(w, NULL, "user.code", "ci", "code_hash", 3, "");
    assert_true(code_works(w, 2));
    fsm_request_must(w, "device.revoke", "ci%2Flaptop", REASON);
    assert_true(fsm_warned(w, "with a service account key") &&
                fsm_warned(w, "with an unused invite code") &&
                fsm_warned(w, "`rap user reset ci`"));
    send_secret(w, NULL, "user.reset", "ci", "code_hash", 4, "");
    assert_false(code_works(w, 2) || code_works(w, 3));
}

static void test_revoking_an_sso_device_names_the_account(void **state)
{
    struct company c;
    struct admin user = {.login = "ana", .key = pki_key_generate()};
    pki_key_public(user.key, user.public_key);
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, sign_in(&c, &user, &(struct says){0}));
    assert_int_equal(uuid_parse(fsm_doc_text(c.w, "id"), &user.device), 0);
    fsm_must(c.w,
             fsm_do(c.w, CMD_DEVICE_REVOKE, &(struct device_revoke){.device_id = user.device}));
    assert_true(fsm_warned(c.w, "log in again with SSO"));
    pki_key_free(user.key);
    end(&c);
}

static void test_revoking_a_device_names_the_password_and_the_wireguard_device(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    struct uuid phone;
    struct pki_key *password = NULL;
    (void)fsm_make_node(w, 2, "gw");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"gw\",\"role\":\"wireguard-gateway\"}");
    fsm_must(
        w, gateway_report(w, &(struct gateway_report){.node = 2, .endpoint = "gw.example:51820"}));
    admin_make(w, 1, "ana", "", "", &ana);
    fsm_must(w, fsm_request_password(w, &ana, &password));
    ana.secret = password;
    ana.kind = FACTOR_PASSWORD;
    fsm_must(w, fsm_request(w, &ana, "device.add", "",
                            "{\"name\":\"phone\",\"public_key\":"
                            "\"+/8BAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\"}"));
    assert_int_equal(uuid_parse(fsm_doc_text(w, "id"), &phone), 0);
    fsm_request_must(w, "device.revoke", "ana%2Flaptop", REASON);
    assert_true(fsm_advised(w, "rap device revoke", phone));
    assert_true(fsm_warned(w, "log in again with a password"));
    fsm_request_must(w, "device.revoke", "ana%2Fphone", REASON);
    assert_true(fsm_warned(w, "can add another WireGuard device"));
    pki_key_free(password);
    pki_key_free(ana.key);
}

static void test_an_administrators_credentials_end_or_are_named(void **state)
{
    static const struct {
        const char *method, *id, *json;
        bool ends_codes;
    } ways[] = {
        {"device.revoke", "ana%2Flaptop", REASON, true},
        {"user.reset", "ana",
         "{\"code_hash\":\"00000000000000000000000000000000000000000000000000000000000000aa\"}",
         true},
        {"user.disable", "ana", REASON, false},
        {"user.remove", "ana", REASON, false},
        {"user.role_remove", "ana", "{\"role\":\"owner\"}", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(ways); i++) {
        struct fsm_world w;
        struct admin ana;
        struct uuid token;
        fsm_world_init(&w);
        fsm_world_raise(&w);
        admin_make(&w, 1, "ana", "owner", "", &ana);
        fsm_request_must(&w, "team.create", "", "{\"name\":\"ops\"}");
        send_secret(&w, &ana, "user.create", "", "code_hash", 2, ",\"name\":\"ben\"");
        send_secret(&w, &ana, "user.create", "", "code_hash", 3, ",\"name\":\"ci\",\"robot\":true");
        send_secret(&w, NULL, "user.create", "", "code_hash", 4, ",\"name\":\"cy\"");
        send_secret(&w, NULL, "peer.offer", "", "offer_key", 5,
                    ",\"name\":\"b\",\"teams\":[\"ops\"]");
        send_secret(&w, &ana, "peer.offer", "", "offer_key", 6,
                    ",\"name\":\"b\",\"teams\":[\"ops\"]");
        send_secret(&w, &ana, "token.create", "", "secret_hash", 7, "");
        assert_int_equal(uuid_parse(fsm_doc_text(&w, "id"), &token), 0);

        fsm_must(&w, fsm_request(&w, NULL, ways[i].method, ways[i].id, ways[i].json));
        assert_true(fsm_advised(&w, "rap token revoke", token));
        assert_true(fsm_warned(&w, "`rap user reset ci`") && fsm_warned(&w, "`rap peer remove b`"));
        assert_true(
            fsm_warned(&w, ways[i].ends_codes ? "`rap user code ben`" : "`rap user reset ben`"));
        assert_false(fsm_warned(&w, " cy`"));
        assert_int_equal(code_works(&w, 2), !ways[i].ends_codes);
        assert_true(code_works(&w, 3) && code_works(&w, 4));
        pki_key_free(ana.key);
        fsm_world_fini(&w);
    }
}

static void test_an_organization_administrator_learns_of_no_other_credentials(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana, boss;
    fsm_request_must(w, "organization.set", "acme", "{}");
    admin_make(w, 1, "ana", "organization_user", "acme", &ana);
    admin_make(w, 2, "boss", "organization_admin", "acme", &boss);
    fsm_request_must(w, "user.role_add", "ana", "{\"role\":\"cluster_admin\"}");
    send_secret(w, &ana, "user.create", "", "code_hash", 2, ",\"name\":\"outsider\"");
    send_secret(w, &ana, "token.create", "", "secret_hash", 3, "");
    fsm_request_must(w, "user.role_remove", "ana", "{\"role\":\"cluster_admin\"}");
    fsm_must(w, fsm_request(w, &boss, "device.revoke", "ana%2Flaptop", REASON));
    assert_true(fsm_warned(w, "invite codes"));
    assert_false(fsm_warned(w, "outsider") || fsm_warned(w, "token"));
    pki_key_free(ana.key);
    pki_key_free(boss.key);
}

static void test_a_logout_ends_invite_codes_only_if_the_key_was_copied(void **state)
{
    struct fsm_world *w = *state;
    for (uint32_t copied = 0; copied < 2; copied++) {
        struct admin user;
        admin_make(w, 1 + copied, copied ? "ben" : "ana", "cluster_admin", "", &user);
        send_secret(w, &user, "user.code", user.login, "code_hash", 10 + copied, "");
        enrol_client(w, &user, 20 + copied, LAPTOP);
        enrol_client(w, &user, 30 + copied, copied ? DESKTOP : LAPTOP);
        log_out(w, &user);
        assert_int_equal(code_works(w, 10 + copied), !copied);
        pki_key_free(user.key);
    }
}

static void test_revoking_a_device_names_what_an_earlier_login_created(void **state)
{
    struct fsm_world *w = *state;
    struct admin old;
    struct uuid token;
    char current[UUID_TEXT_MAX];
    admin_make(w, 1, "ana", "owner", "", &old);
    send_secret(w, &old, "user.create", "", "code_hash", 2, ",\"name\":\"ben\"");
    send_secret(w, &old, "token.create", "", "secret_hash", 3, "");
    assert_int_equal(uuid_parse(fsm_doc_text(w, "id"), &token), 0);
    w->now_ms += 1000;
    send_secret(w, NULL, "user.code", "ana", "code_hash", 4, "");
    assert_true(code_works(w, 4));
    (void)snprintf(current, sizeof current, "%s", fsm_doc_text(w, "id"));
    log_out(w, &old);
    fsm_request_must(w, "device.revoke", current, REASON);
    assert_true(fsm_warned(w, "`rap user reset ben`"));
    assert_true(fsm_advised(w, "rap token revoke", token));
    pki_key_free(old.key);
}

static void test_a_new_login_takes_over_only_the_leases_of_its_own_node(void **state)
{
    struct fsm_world *w = *state;
    struct admin old, current = {.login = "ana"};
    struct fsm_fake node;
    char member[64];
    admin_make(w, 1, "ana", "", "", &old);
    fsm_make_resource(w, 1, "db", fsm_make_node(w, 5, "host"));
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"db\"}");
    enrol_client(w, &old, 2, LAPTOP);
    fsm_must(w, fsm_request_lease_at(w, 2, &old, "db"));
    fsm_must(w, fsm_request_lease_at(w, 5, &old, "db"));
    send_secret(w, NULL, "user.code", "ana", "code_hash", 3, "");
    fsm_must(w, use_code(w, 3, FSM_HOUR, &current));
    fsm_fake(2, &node);
    (void)snprintf(member, sizeof member, ",\"node_id\":\"%s\"", node.id_text);
    send_secret(w, &current, "computer.admit", "", "secret_hash", 4, member);
    log_out(w, &old);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM service_channel_leases l JOIN admin_devices d ON "
                     "d.public_key = l.device_key AND d.expires_at = l.expires_at"),
        1);
    log_out(w, &current);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 0);
    pki_key_free(old.key);
    pki_key_free(current.key);
}

static void test_only_a_second_computer_raises_the_alert(void **state)
{
    static const struct {
        const char *first, *second;
        int64_t pause_ms;
        size_t alerts;
    } cases[] = {
        {LAPTOP, LAPTOP, 0, 0},
        {LAPTOP, LAPTOP, 2 * DAY, 0},
        {LAPTOP, FACTS("1", "renamed", "2"), 2 * DAY, 0},
        {"{\"hostname\":\"laptop\"}", LAPTOP, 0, 0},
        {LAPTOP, DESKTOP, 2 * DAY, 1},
        {LAPTOP, FACTS("1", "clone", "1"), 0, 1},
        {LAPTOP, FACTS("1", "laptop", "2"), 0, 1},
        {LAPTOP, "{}", 0, 1},
        {LAPTOP, "{\"host\"}", 0, 1},
    };
    struct fsm_world *w = *state;
    for (uint32_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct admin ana;
        admin_make(w, 1 + i, "ana", "", "", &ana);
        enrol_client(w, &ana, 100 + i, cases[i].first);
        w->now_ms += cases[i].pause_ms;
        enrol_client(w, &ana, 200 + i, cases[i].second);
        assert_int_equal(alerts(w), cases[i].alerts);
        fsm_request_must(w, "user.remove", "ana", REASON);
        pki_key_free(ana.key);
    }
}

static void test_the_alert_lasts_until_the_device_expires_or_is_revoked(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    admin_make(w, 1, "ana", "", "", &ana);
    enrol_client(w, &ana, 2, LAPTOP);
    enrol_client(w, &ana, 3, DESKTOP);
    for (uint32_t i = 0; i <= FINDINGS_NAMED_MAX; i++) {
        struct admin brief = {.login = "ana"};
        send_secret(w, NULL, "user.code", "ana", "code_hash", 100 + i, "");
        fsm_must(w, use_code(w, 100 + i, FSM_HOUR, &brief));
        enrol_client(w, &brief, 200 + i, LAPTOP);
        enrol_client(w, &brief, 300 + i, DESKTOP);
        pki_key_free(brief.key);
    }
    assert_int_equal(alerts(w), FINDINGS_NAMED_MAX + 1);
    fsm_request_must(w, "node.revoke", "n3", REASON);
    fsm_request_must(w, "user.disable", "ana", REASON);
    w->now_ms += 400 * DAY;
    assert_int_equal(alerts(w), 1);
    log_out(w, &ana);
    assert_int_equal(alerts(w), 0);
    pki_key_free(ana.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_revoking_a_host_names_its_token_only_while_that_is_usable),
        FSM_TEST_RAISED(test_revoking_a_client_node_names_its_device),
        FSM_TEST_RAISED(test_revoking_a_device_names_the_key_and_the_code_of_its_user),
        FSM_TEST(test_revoking_an_sso_device_names_the_account),
        FSM_TEST_RAISED(test_revoking_a_device_names_the_password_and_the_wireguard_device),
        cmocka_unit_test(test_an_administrators_credentials_end_or_are_named),
        FSM_TEST_RAISED(test_an_organization_administrator_learns_of_no_other_credentials),
        FSM_TEST_RAISED(test_a_logout_ends_invite_codes_only_if_the_key_was_copied),
        FSM_TEST_RAISED(test_revoking_a_device_names_what_an_earlier_login_created),
        FSM_TEST_RAISED(test_a_new_login_takes_over_only_the_leases_of_its_own_node),
        FSM_TEST_RAISED(test_only_a_second_computer_raises_the_alert),
        FSM_TEST_RAISED(test_the_alert_lasts_until_the_device_expires_or_is_revoked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
