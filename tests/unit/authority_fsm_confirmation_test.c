/* access_confirm on a replica, which relies on no check of the leader: who can confirm what, and what ends a confirmation. */
#include "lib/fsm_request.h"

#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/lease.h"
#include "base/text.h"
#include "pki/totp.h"
#include "json/json.h"

#include <setjmp.h>

#include <cmocka.h>

#define MINUTE_MS 60000LL
#define WINDOW_MS (15 * MINUTE_MS)
#define CONFIRMATIONS "/v1/access-confirmations"
#define HASH "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define HOST 5
#define LAPTOP 6

struct scene {
    struct fsm_world *w;
    /* ana has a passkey and a client node. browser is her second device. ben has a passkey and no grant. */
    struct admin ana, browser, ben, extra;
    struct soft_passkey passkey, bens_passkey;
    char grant[UUID_TEXT_MAX]; /* of ana's team, for db* */
    char cluster[UUID_TEXT_MAX], device[UUID_TEXT_MAX];
    struct fsm_fake host, laptop;
};

static const char *code_request(const char *key, uint32_t n, const char *more)
{
    static char json[256];
    uint8_t hash[PKI_HASH_BYTES];
    char hex[HEX32];
    fsm_fake_token(n, hash);
    hex_encode(hash, sizeof hash, hex);
    (void)snprintf(json, sizeof json, "{\"%s\":\"%s\"%s}", key, hex, more);
    return json;
}

static void bind_device(struct scene *s, uint32_t code, const char *login, struct admin *ret)
{
    uint8_t hash[PKI_HASH_BYTES];
    fsm_fake_token(code, hash);
    *ret = (struct admin){.login = login, .device = fsm_fake_id(29, code)};
    fsm_must(s->w, admin_bind(s->w, ret, hash, 0));
}

static void add_device_of_ana(struct scene *s, uint32_t code, struct admin *ret)
{
    fsm_must(s->w,
             fsm_request(s->w, NULL, "user.code", "ana", code_request("code_hash", code, "")));
    bind_device(s, code, "ana", ret);
    ret->passkey = &s->passkey;
}

static void join_client(struct scene *s, const struct admin *who, uint32_t n, const char *name)
{
    struct fsm_fake node;
    fsm_fake(n, &node);
    fsm_must(s->w,
             fsm_request(s->w, who, "computer.admit", "", code_request("secret_hash", n, "")));
    const struct join_submit b = fsm_submit(s->w, n, name, n);
    fsm_must(s->w, fsm_do(s->w, CMD_JOIN_SUBMIT, &b));
    const struct fsm_fake_cert cert = {.key = n, .issuer = 1, .serial = n};
    fsm_must(s->w,
             fsm_do(s->w, CMD_JOIN_APPROVE,
                    &(struct join_approve){
                        .join_id = b.join_id, .node_id = node.id, .cert = fsm_fake_cert(&cert)}));
}

static void create_grant(struct scene *s, const char *json, char ret[UUID_TEXT_MAX])
{
    fsm_must(s->w, fsm_request(s->w, NULL, "grant.create", "", json));
    text_copy(ret, UUID_TEXT_MAX, blob_str(fsm_doc_text(s->w, "id")));
}

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    void *world;
    assert_int_equal(fsm_setup_raised(&world), 0);
    struct fsm_world *w = s->w = world;
    const struct uuid cluster = cluster_of(w), host = fsm_make_node(w, HOST, "host");
    uuid_format(&cluster, s->cluster);
    fsm_fake(HOST, &s->host);
    fsm_fake(LAPTOP, &s->laptop);
    fsm_make_resource(w, 1, "db1", host);
    fsm_make_resource(w, 2, "other", host);
    admin_make(w, 1, "ana", "", "", &s->ana);
    admin_make(w, 2, "ben", "", "", &s->ben);
    uuid_format(&s->ana.device, s->device);
    soft_passkey_init(&s->passkey, SOFT_ED25519);
    soft_passkey_init(&s->bens_passkey, SOFT_ED25519);
    fsm_must(w, fsm_request_passkey(w, &s->ana, &s->passkey));
    fsm_must(w, fsm_request_passkey(w, &s->ben, &s->bens_passkey));
    s->ana.passkey = &s->passkey;
    s->ben.passkey = &s->bens_passkey;
    add_device_of_ana(s, 40, &s->browser);
    join_client(s, &s->ana, LAPTOP, "ana-laptop");
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"ana\"}");
    create_grant(s, "{\"team\":\"sre\",\"resource\":\"db*\",\"confirm\":\"15m\"}", s->grant);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    pki_key_free(s->browser.key);
    pki_key_free(s->ben.key);
    pki_key_free(s->extra.key);
    soft_passkey_fini(&s->passkey);
    soft_passkey_fini(&s->bens_passkey);
    const int rc = fsm_teardown(&(void *){s->w});
    free(s);
    return rc;
}

static const char *request_for(const char *device, const char *entry, const char *grant)
{
    static char json[256];
    (void)snprintf(json, sizeof json,
                   "{\"device_id\":\"%s\",\"entry_node_id\":\"%s\",\"grants\":[\"%s\"]}", device,
                   entry, grant);
    return json;
}

static int confirm_for(struct scene *s, const struct admin *signer, const char *device,
                       const char *entry, const char *grant)
{
    return fsm_request(s->w, signer, "access.confirm", "", request_for(device, entry, grant));
}

/* For ana's laptop and her team's grant. */
static int confirm(struct scene *s, const struct admin *signer)
{
    return confirm_for(s, signer, s->device, s->laptop.id_text, s->grant);
}

static int64_t rows(struct scene *s)
{
    return fsm_count(s->w, "SELECT count(*) FROM access_confirmations");
}

/* The time that remains of the latest window. 0: none is open. */
static int64_t open_ms(struct scene *s)
{
    const int64_t end_ms = fsm_count(
        s->w, "SELECT coalesce(max(" SQL_WINDOW_END
              "), 0) FROM access_confirmations c JOIN access_grants g ON g.id = c.grant_id");
    const int64_t now_ms = s->w->now_ms;
    return end_ms > now_ms ? end_ms - now_ms : 0;
}

static void assert_refused(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

/* The window admits nothing new, and the row remains for open connections. */
static void assert_closed(struct scene *s)
{
    assert_int_equal(open_ms(s), 0);
    assert_int_equal(rows(s), 1);
}

static void run_sql(struct scene *s, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), sql)), 0);
}

static void a_confirmation_opens_one_window_and_is_audited(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, confirm(s, &s->ana));
    assert_in_range(open_ms(s), WINDOW_MS - 100, WINDOW_MS);
    s->w->now_ms += 5 * MINUTE_MS;
    fsm_must(s->w, confirm(s, &s->browser));
    assert_string_equal(fsm_doc_text(s->w, "device_id"), s->device);
    assert_in_range(open_ms(s), WINDOW_MS - 100, WINDOW_MS);
    assert_int_equal(rows(s), 1);
    assert_int_equal(
        fsm_count(
            s->w,
            "SELECT count(*) FROM cluster_audit_events e JOIN access_confirmations c ON "
            "c.device_id = e.subject_id"
            " WHERE event_type = 'access_confirmed' AND actor_id = 'user:ana' AND details ->> "
            "'factor' = 'passkey' AND"
            " details ->> 'entry_node_name' = 'ana-laptop' AND details ->> 'grants' = c.grant_id"),
        2);
}

static void only_a_factor_of_the_user_confirms(void **state)
{
    struct scene *s = *state;
    struct admin ana = s->ana;
    ana.passkey = NULL;
    assert_int_equal(confirm(s, &ana), -ERR_TOUCH_NEEDED);
    ana.passkey = &s->bens_passkey;
    assert_int_equal(confirm(s, &ana), -ERR_TOUCH_WRONG);
    assert_refused(s, confirm(s, &s->ben), "confirmation_device_not_found");
    assert_refused(s, confirm(s, NULL), "login_cannot_confirm");
    /* A confirmed request makes the network known, so that the device is fully trusted. */
    run_sql(s, "UPDATE admin_devices SET accredited_at = created_at");
    fsm_must(s->w, confirm(s, &s->ana));
    run_sql(s, "DELETE FROM access_confirmations");
    ana.passkey = NULL;
    assert_int_equal(confirm(s, &ana), -ERR_TOUCH_NEEDED);
    run_sql(s, "DELETE FROM admin_factors");
    assert_int_equal(confirm(s, &ana), -ERR_FACTOR_NEEDED);
    assert_int_equal(rows(s), 0);
}

static void a_password_confirms_only_with_a_new_totp_step(void **state)
{
    struct scene *s = *state;
    struct admin ana = s->ana;
    fsm_must(s->w, fsm_request_password(s->w, &s->ana, &s->extra.key));
    ana.passkey = NULL;
    ana.secret = s->extra.key;
    ana.kind = FACTOR_PASSWORD;
    assert_refused(s, confirm(s, &ana), "authenticator_required");
    struct db_stmt *st = db_prepare(
        fsm_db(s->w->fsm),
        "UPDATE admin_factors SET sealed = hex(zeroblob(?)) WHERE kind = 'password'");
    db_bind_int(st, TOTP_SEALED_BYTES);
    assert_int_equal(db_run(st), 0);
    assert_refused(s, confirm(s, &ana), "totp_required");
    assert_int_equal(rows(s), 0);
    ana.totp_step = (uint64_t)(s->w->now_ms / TOTP_STEP_MS);
    fsm_must(s->w, confirm(s, &ana));
    assert_true(open_ms(s) > 0);
    assert_refused(s, confirm(s, &ana), "totp_already_used");
}

static void service_accounts_and_wireguard_devices_cannot_confirm(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, fsm_request(s->w, NULL, "user.create", "",
                               code_request("code_hash", 41, ",\"name\":\"ci\"")));
    run_sql(s, "UPDATE admin_login_codes SET robot = 1");
    fsm_request_must(s->w, "team.add", "sre", "{\"user\":\"ci\"}");
    bind_device(s, 41, "ci", &s->extra);
    assert_refused(s, confirm_for(s, &s->extra, "", s->cluster, s->grant), "login_cannot_confirm");
    run_sql(s, "UPDATE admin_devices SET gateway_node_id = node_id WHERE id IN (SELECT device_id "
               "FROM nodes)");
    assert_refused(s, confirm(s, &s->browser), "wireguard_device_cannot_confirm");
    run_sql(s, "UPDATE admin_users SET peer_id = id WHERE login = 'ana'");
    assert_refused(s, confirm_for(s, &s->browser, "", s->cluster, s->grant),
                   "login_cannot_confirm");
    assert_int_equal(rows(s), 0);
}

static void the_device_and_the_node_must_belong_together(void **state)
{
    struct scene *s = *state;
    struct fsm_fake bens_node, unknown;
    char bens_device[UUID_TEXT_MAX];
    fsm_fake(7, &bens_node);
    fsm_fake(8, &unknown);
    join_client(s, &s->ben, 7, "ben-laptop");
    uuid_format(&s->ben.device, bens_device);
    const char *const wrong[] = {bens_node.id_text, unknown.id_text, s->cluster, s->host.id_text,
                                 "x"};
    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        assert_refused(s, confirm_for(s, &s->ana, "", wrong[i], s->grant),
                       "confirmation_entry_mismatch");
    }
    assert_refused(s, confirm_for(s, &s->browser, "", s->laptop.id_text, s->grant),
                   "confirmation_entry_mismatch");
    assert_refused(s, confirm_for(s, &s->browser, "", unknown.id_text, s->grant),
                   "confirmation_entry_mismatch");
    assert_refused(s, confirm_for(s, &s->ana, bens_device, bens_node.id_text, s->grant),
                   "confirmation_device_not_found");
    assert_int_equal(rows(s), 0);
    fsm_must(s->w, confirm_for(s, &s->browser, "", s->cluster, s->grant));
    fsm_must(s->w, confirm_for(s, &s->browser, "", s->host.id_text, s->grant));
    assert_int_equal(rows(s), 2);
}

static void a_foreign_grant_is_refused_like_a_missing_one(void **state)
{
    struct scene *s = *state;
    char bens[UUID_TEXT_MAX], standing[UUID_TEXT_MAX], json[256];
    AUTO_BUF(missing, 1024);
    create_grant(s, "{\"user\":\"ben\",\"resource\":\"other\"}", bens);
    create_grant(s, "{\"user\":\"ana\",\"resource\":\"other\"}", standing);
    assert_refused(s, confirm_for(s, &s->ana, "", s->laptop.id_text, s->cluster),
                   "confirmation_grant_not_found");
    buf_add(&missing, s->w->doc.data, s->w->doc.len);
    assert_int_equal(confirm_for(s, &s->ana, "", s->laptop.id_text, bens), -ERR_NOT_FOUND);
    assert_true(blob_equal(buf_blob(&missing), buf_blob(&s->w->doc)));
    (void)snprintf(json, sizeof json, "{\"entry_node_id\":\"%s\",\"grants\":[\"%s\",\"%s\"]}",
                   s->laptop.id_text, s->grant, standing);
    assert_refused(s, fsm_request(s->w, &s->ana, "access.confirm", "", json),
                   "grant_needs_no_confirmation");
    assert_refused(s, confirm_for(s, &s->ana, "", s->laptop.id_text, HASH),
                   "confirmation_grant_not_found");
    (void)snprintf(json, sizeof json, "{\"entry_node_id\":\"%s\",\"grants\":[]}",
                   s->laptop.id_text);
    assert_refused(s, fsm_request(s->w, &s->ana, "access.confirm", "", json),
                   "confirmation_grant_count");
    assert_int_equal(rows(s), 0);
}

static void limits_to_an_organization_apply(void **state)
{
    struct scene *s = *state;
    run_sql(s, "UPDATE admin_devices SET organization_id = 'acme' WHERE id IN (SELECT device_id "
               "FROM nodes)");
    assert_refused(s, confirm(s, &s->ana), "confirmation_grant_not_found");
    assert_refused(s, confirm(s, &s->browser), "confirmation_other_organization");
    run_sql(s, "UPDATE access_grants SET organization_id = 'acme'");
    fsm_must(s->w, confirm(s, &s->ana));
    run_sql(s, "UPDATE admin_factors SET organization_id = 'acme'");
    fsm_must(s->w, confirm(s, &s->browser));
    run_sql(s, "UPDATE admin_factors SET organization_id = 'globex'");
    assert_refused(s, confirm(s, &s->browser), "confirmation_other_organization");
}

static void a_leader_can_neither_alter_nor_delay_nor_replay(void **state)
{
    struct scene *s = *state;
    struct signed_command c;
    char second[UUID_TEXT_MAX];
    create_grant(s, "{\"user\":\"ana\",\"resource\":\"other\",\"confirm\":\"1m\"}", second);
    const char *json = request_for(s->device, s->laptop.id_text, s->grant);
    struct access_confirm b = {blob_str(s->device), blob_str(s->laptop.id_text),
                               FSM_LIST(s->grant, second)};
    assert_int_equal(as_admin(s->w, &s->ana, CONFIRMATIONS, json, CMD_ACCESS_CONFIRM, &b),
                     -ERR_BAD_SIGNATURE);
    b.grants = FSM_LIST(s->grant);
    b.entry_node_id = blob_str(s->host.id_text);
    assert_int_equal(as_admin(s->w, &s->ana, CONFIRMATIONS, json, CMD_ACCESS_CONFIRM, &b),
                     -ERR_BAD_SIGNATURE);
    b.entry_node_id = blob_str(s->laptop.id_text);

    sign_command(s->w, &s->ana, CONFIRMATIONS, json, CMD_ACCESS_CONFIRM, &c);
    c.cmd.time_ms = s->w->now_ms += 9 * MINUTE_MS;
    fsm_must(s->w, fsm_do_cmd(s->w, c.cmd, &b));
    assert_in_range(open_ms(s), 6 * MINUTE_MS - 100, 6 * MINUTE_MS);

    fsm_request_must(s->w, "grant.set", s->grant, "{\"login\":\"root\"}");
    (void)fsm_do_cmd(s->w, c.cmd, &b);
    assert_true(s->w->replayed);
    c.cmd.request_id = uuid_new();
    assert_int_equal(fsm_do_cmd(s->w, c.cmd, &b), -ERR_BAD_SIGNATURE);
    assert_closed(s);
    buf_fini(&c.proof);

    b.grants = FSM_LIST(second);
    sign_command(s->w, &s->ana, CONFIRMATIONS, request_for(s->device, s->laptop.id_text, second),
                 CMD_ACCESS_CONFIRM, &c);
    c.cmd.time_ms = s->w->now_ms += 2 * MINUTE_MS;
    assert_refused(s, fsm_do_cmd(s->w, c.cmd, &b), "confirmation_expired");
    buf_fini(&c.proof);
}

static void a_change_of_what_the_grant_opens_closes_the_window(void **state)
{
    struct scene *s = *state;
    static const char *const changes[] = {"{\"login\":\"root\"}", "{\"labels\":[\"env=prod\"]}",
                                          "{\"db_role\":\"admin\"}", "{\"kube_group\":\"admins\"}"};
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        fsm_must(s->w, confirm(s, &s->ana));
        fsm_request_must(s->w, "grant.set", s->grant, "{\"max_session\":\"%zuh\"}", i + 1);
        assert_true(open_ms(s) > 0);
        fsm_must(s->w, fsm_request(s->w, NULL, "grant.set", s->grant, changes[i]));
        assert_closed(s);
    }
    fsm_request_must(s->w, "grant.set", s->grant, "{\"confirm\":\"24h\"}");
    assert_closed(s);
}

static void access_that_returns_needs_a_new_confirmation(void **state)
{
    struct scene *s = *state;
    const struct {
        const char *method, *id, *json;
    } steps[][2] = {
        {{"grant.set", s->grant, "{\"unset\":[\"confirm\"]}"},
         {"grant.set", s->grant, "{\"confirm\":\"15m\"}"}},
        {{"team.remove", "sre", "{\"user\":\"ana\"}"}, {"team.add", "sre", "{\"user\":\"ana\"}"}},
        {{"user.disable", "ana", "{}"}, {"user.enable", "ana", "{}"}},
    };
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        fsm_must(s->w, confirm(s, &s->ana));
        for (size_t k = 0; k < 2; k++) {
            fsm_must(s->w,
                     fsm_request(s->w, NULL, steps[i][k].method, steps[i][k].id, steps[i][k].json));
            assert_int_equal(rows(s), 0);
        }
    }
    fsm_must(s->w, confirm(s, &s->ana));
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(s->w, "team.add", "dev", "{\"user\":\"ana\"}");
    fsm_request_must(s->w, "team.remove", "dev", "{\"user\":\"ana\"}");
    assert_true(open_ms(s) > 0);
}

static void the_end_of_an_object_deletes_its_confirmations(void **state)
{
    (void)state;
    static const struct {
        const char *method, *id, *json; /* "" stands for the grant, and NULL for the device */
    } ends[] = {{"grant.delete", "", "{}"},
                {"team.delete", "sre", "{}"},
                {"device.revoke", NULL, "{}"},
                {"node.revoke", "ana-laptop", "{\"reason\":\"lost\"}"},
                {"user.reset", "ana", "{\"code_hash\":\"" HASH "\"}"},
                {"user.remove", "ana", "{}"}};
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        void *fresh;
        (void)setup(&fresh);
        struct scene *s = fresh;
        const char *id = ends[i].id == NULL      ? s->device
                         : ends[i].id[0] == '\0' ? s->grant
                                                 : ends[i].id;
        fsm_must(s->w, confirm(s, &s->ana));
        fsm_must(s->w, fsm_request(s->w, NULL, ends[i].method, id, ends[i].json));
        if (rows(s) != 0) {
            fail_msg("%s keeps the confirmation", ends[i].method);
        }
        (void)teardown(&fresh);
    }
}

static void removing_a_factor_closes_the_window(void **state)
{
    struct scene *s = *state;
    struct pki_key *password;
    fsm_must(s->w, fsm_request_password(s->w, &s->ana, &password));
    pki_key_free(password);
    char factor[UUID_TEXT_MAX];
    assert_int_equal(
        fsm_one_text(
            db_prepare(fsm_db(s->w->fsm), "SELECT id FROM admin_factors WHERE kind = 'password'"),
            factor, sizeof factor),
        1);
    fsm_must(s->w, confirm(s, &s->ana));
    fsm_must(s->w, fsm_request(s->w, &s->ana, "factor.remove", factor, "{}"));
    assert_closed(s);
}

static void a_recovery_code_confirms_once(void **state)
{
    struct scene *s = *state;
    uint8_t key[PKI_KEY_BYTES];
    char hex[HEX32];
    AUTO_BUF(json, 1024);
    buf_add_str(&json, "{\"public_keys\":[\"");
    for (int i = 0; i < 10; i++) {
        pki_key_free(s->extra.key);
        s->extra.key = pki_key_generate();
        pki_key_public(s->extra.key, key);
        hex_encode(key, sizeof key, hex);
        buf_add_str(&json, hex);
        buf_add_str(&json, i < 9 ? "\",\"" : "\"]}");
    }
    fsm_must(s->w, fsm_request(s->w, &s->ana, "factor.codes", "", buf_cstr(&json)));
    struct admin ana = s->ana;
    ana.passkey = NULL;
    ana.secret = s->extra.key;
    ana.kind = FACTOR_RECOVERY;
    fsm_must(s->w, confirm(s, &ana));
    assert_true(open_ms(s) > 0);
    assert_int_equal(confirm(s, &ana), -ERR_TOUCH_WRONG);
}

static void a_new_login_keeps_the_connections_and_confirms_again(void **state)
{
    struct scene *s = *state;
    char member[64], device[UUID_TEXT_MAX];
    fsm_must(s->w, confirm(s, &s->ana));
    add_device_of_ana(s, 42, &s->extra);
    (void)snprintf(member, sizeof member, ",\"node_id\":\"%s\"", s->laptop.id_text);
    fsm_must(s->w, fsm_request(s->w, &s->extra, "computer.admit", "",
                               code_request("secret_hash", 43, member)));
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.revoke", s->device, "{}"));
    assert_closed(s);
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM access_confirmations c JOIN nodes n ON "
                                     "n.device_id = c.device_id"),
                     1);
    uuid_format(&s->extra.device, device);
    fsm_must(s->w, fsm_request(s->w, &s->extra, "device.revoke", device, "{}"));
    assert_int_equal(rows(s), 0);
}

static void a_correction_of_the_clock_closes_later_windows(void **state)
{
    struct scene *s = *state;
    const int64_t right_ms = s->w->now_ms + MINUTE_MS;
    s->w->now_ms += 24 * FSM_HOUR;
    fsm_must(s->w, confirm(s, &s->ana));
    s->w->actor_kind = ACTOR_SYSTEM;
    fsm_must(s->w, fsm_do(s->w, CMD_CLOCK_SET, &(struct clock_set){.to_ms = right_ms}));
    s->w->now_ms = right_ms;
    assert_closed(s);
}

static void rows_expire_and_are_bounded(void **state)
{
    struct scene *s = *state;
    struct fsm_world *w = s->w;
    fsm_must(w, confirm(s, &s->ana));
    run_sql(s, "WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 1024) "
               "INSERT INTO access_confirmations"
               " SELECT i, cluster_id, device_id, i, grant_id, confirmed_at, NULL, scope FROM n, "
               "access_confirmations");
    fsm_must(w, confirm(s, &s->ana));
    char second[UUID_TEXT_MAX];
    create_grant(s, "{\"user\":\"ana\",\"resource\":\"other\",\"confirm\":\"1m\"}", second);
    assert_refused(s, confirm_for(s, &s->ana, "", s->laptop.id_text, second),
                   "confirmation_limit_reached");
    w->now_ms += ACCESS_CONFIRMATION_KEPT_MS - MINUTE_MS;
    assert_false(confirmations_overdue(w->fsm, w->now_ms));
    w->now_ms += 2 * MINUTE_MS;
    w->actor_kind = ACTOR_SYSTEM;
    for (int step = 0; step < 64 && leases_overdue(w->fsm, w->now_ms); step++) {
        fsm_must(w, fsm_do(w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = w->now_ms}));
    }
    assert_int_equal(rows(s), 0);
}

static uint32_t listed(struct scene *s, const struct admin *who, const char *organization,
                       const char *list)
{
    char user[UUID_TEXT_MAX];
    struct mp_writer w;
    struct mp_reader r;
    AUTO_BUF(doc, 65536);
    uuid_format(&who->user, user);
    mp_writer_init(&w, &doc);
    assert_int_equal(confirmations_query(fsm_db(s->w->fsm), user, organization, s->w->now_ms, &w),
                     0);
    mp_reader_init(&r, mp_find(buf_blob(&doc), list));
    return mp_get_array(&r, UINT32_MAX);
}

static void the_lists_show_only_what_the_caller_may_see(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, confirm(s, &s->ana));
    assert_int_equal(listed(s, &s->ana, "", "grants"), 1);
    assert_int_equal(listed(s, &s->ana, "", "devices"), 2);
    assert_int_equal(listed(s, &s->ana, "", "windows"), 1);
    assert_int_equal(listed(s, &s->ben, "", "grants") + listed(s, &s->ben, "", "windows"), 0);
    assert_int_equal(listed(s, &s->ana, "acme", "grants") + listed(s, &s->ana, "acme", "devices") +
                         listed(s, &s->ana, "acme", "windows"),
                     0);
    s->w->now_ms += WINDOW_MS;
    assert_int_equal(listed(s, &s->ana, "", "windows"), 0);
}

static void the_lists_name_the_organization_and_a_copied_key(void **state)
{
    struct scene *s = *state;
    char user[UUID_TEXT_MAX];
    struct mp_writer w;
    AUTO_BUF(doc, 65536);
    AUTO_BUF(json, 65536);
    run_sql(s, "UPDATE organization_resources SET organization_id = 'acme'");
    run_sql(s, "UPDATE access_grants SET organization_id = 'acme'");
    run_sql(s, "UPDATE admin_devices SET copied_at = 1000");
    uuid_format(&s->ana.user, user);
    mp_writer_init(&w, &doc);
    assert_int_equal(confirmations_query(fsm_db(s->w->fsm), user, "", s->w->now_ms, &w), 0);
    assert_int_equal(json_from_doc(buf_blob(&doc), 0, &json), 0);
    assert_non_null(strstr(buf_cstr(&json), "\"acme/db1\""));
    assert_non_null(strstr(buf_cstr(&json), "\"copied_at\":\"1970"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_confirmation_opens_one_window_and_is_audited),
        TEST(only_a_factor_of_the_user_confirms),
        TEST(a_password_confirms_only_with_a_new_totp_step),
        TEST(service_accounts_and_wireguard_devices_cannot_confirm),
        TEST(the_device_and_the_node_must_belong_together),
        TEST(a_foreign_grant_is_refused_like_a_missing_one),
        TEST(limits_to_an_organization_apply),
        TEST(a_leader_can_neither_alter_nor_delay_nor_replay),
        TEST(a_change_of_what_the_grant_opens_closes_the_window),
        TEST(access_that_returns_needs_a_new_confirmation),
        cmocka_unit_test(the_end_of_an_object_deletes_its_confirmations),
        TEST(removing_a_factor_closes_the_window),
        TEST(a_recovery_code_confirms_once),
        TEST(a_new_login_keeps_the_connections_and_confirms_again),
        TEST(a_correction_of_the_clock_closes_later_windows),
        TEST(rows_expire_and_are_bounded),
        TEST(the_lists_show_only_what_the_caller_may_see),
        TEST(the_lists_name_the_organization_and_a_copied_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
