/* WireGuard devices in the state: what a gateway's delegated key can do, and what ends its leases. */
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/gateway_fixture.h"
#include "lib/soft_provider.h"
#include "lib/fsm_time.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/peering/peer.h"
#include "authority/state/fsm_cut.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define GATEWAY 1
#define OTHER 2
#define HOUR_MS (3600LL * 1000)
#define ROLE "{\"node\":\"gw\",\"role\":\"wireguard-gateway\"}"

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct uuid gateway, other;
    struct admin ana, phone; /* phone has the gateway's key for Ana's device */
    struct pki_key *password;
};

/* node: an fsm_fake number. With `key`, the report delegates that key for the phone. */
static int report(struct scene *s, uint32_t node, const char *endpoint, const struct admin *key)
{
    return gateway_report(s->w, &(struct gateway_report){.node = node,
                                                         .endpoint = endpoint,
                                                         .device = s->phone.device,
                                                         .key = key == NULL ? NULL : key->key});
}

static int add_with(struct scene *s, const struct admin *who, const char *name, uint8_t n,
                    const char *more)
{
    char key[WIREGUARD_KEY_TEXT_BYTES + 1], json[200];
    wireguard_key_format((const uint8_t[WIREGUARD_KEY_BYTES]){0xfb, 0xff, n}, key);
    (void)snprintf(json, sizeof json, "{\"name\":\"%s\",\"public_key\":\"%s\"%s}", name, key, more);
    return fsm_request(s->w, who, "device.add", "", json);
}
#define add(s, who, name, n) add_with(s, who, name, n, "")
#define EXIT(name) ",\"exit\":\"" name "\""

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    s->gateway = fsm_make_node(s->w, 1, "gw"); /* the entry node of fsm_request_lease */
    s->other = fsm_make_node(s->w, 2, "web1");
    fsm_request_must(s->w, "role.assign", "", ROLE);
    fsm_must(s->w, report(s, GATEWAY, "gw.example:51820", NULL));
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"box\",\"protocol\":\"ssh\",\"node\":\"web1\"}");
    admin_make(s->w, 1, "ana", "cluster_admin", "", &s->ana);
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"box\",\"name\":\"g\",\"login\":\"root\"}");
    assert_int_equal(add(s, &s->ana, "phone", 1), -ERR_FACTOR_NEEDED);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "wireguard_requires_mfa");
    fsm_must(s->w, fsm_request_password(s->w, &s->ana, &s->password));
    assert_int_equal(add(s, &s->ana, "phone", 1), -ERR_TOUCH_NEEDED);
    s->ana.secret = s->password;
    s->ana.kind = FACTOR_PASSWORD;
    fsm_must(s->w, add(s, &s->ana, "phone", 1));
    assert_string_equal(fsm_doc_text(s->w, "address"), "100.96.0.2/32");
    s->phone = s->ana; /* with the password, too */
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &s->phone.device), 0);
    s->phone.key = pki_key_generate();
    pki_key_public(s->phone.key, s->phone.public_key);
    fsm_must(s->w, report(s, GATEWAY, "gw.example:51820", &s->phone));
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "box"));
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    pki_key_free(s->phone.key);
    pki_key_free(s->password);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

static int64_t leases(struct scene *s)
{
    return fsm_count(s->w, "SELECT count(*) FROM service_channel_leases");
}

/* The number of pairs of a device and a service in the gateway's configuration. */
static unsigned listed(struct scene *s)
{
    struct cut c;
    struct config_wireguard config;
    struct config_wireguard_device device;
    struct mp_reader r;
    unsigned count = 0;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_levels(), &s->gateway, &c), 0);
    if (c.body.wireguard.len > 0) {
        assert_int_equal(msg_decode(&config_wireguard_desc, MSG_STRICT, c.body.wireguard, &config),
                         0);
        mp_reader_init(&r, config.devices.raw);
        for (uint32_t i = 0; i < config.devices.count; i++) {
            assert_int_equal(msg_decode(&config_wireguard_device_desc, MSG_STRICT,
                                        mp_get_bin(&r, SIZE_MAX), &device),
                             0);
            for (size_t k = 0; k < config.services.count; k++) {
                count += wireguard_device_may_use(&device, k);
            }
        }
    }
    cut_fini(&c);
    return count;
}

static unsigned leases_with_ssh_logins(struct scene *s)
{
    struct cut c;
    struct config_lease lease;
    struct mp_reader r;
    unsigned count = 0;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_levels(), &s->other, &c), 0);
    mp_reader_init(&r, c.body.leases.raw);
    for (uint32_t i = 0; i < c.body.leases.count; i++) {
        assert_int_equal(
            msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease), 0);
        count += lease.ssh_logins.len + lease.ssh_logins_after.len > 0;
    }
    cut_fini(&c);
    return count;
}

static void the_delegated_key_has_no_api_rights_and_no_ssh_logins(void **state)
{
    struct scene *s = *state;
    struct device_owner owner;
    /* Every API method starts with this lookup, and every command repeats it. */
    assert_false(device_owner(s->w->fsm, blob_of(s->phone.public_key, PKI_KEY_BYTES), &owner));
    assert_int_equal(fsm_request(s->w, &s->phone, "team.create", "", "{\"name\":\"t\"}"),
                     -ERR_DENIED);
    assert_int_equal(fsm_request(s->w, &s->phone, "device.renew", "phone", "{}"), -ERR_DENIED);
    assert_int_equal(add(s, &s->phone, "second", 2), -ERR_DENIED);
    assert_int_equal(leases_with_ssh_logins(s), 0);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "box"));
    assert_int_equal(leases_with_ssh_logins(s), 1);
    assert_int_equal(fsm_count(s->w,
                               "SELECT count(*) FROM cluster_audit_events WHERE event_type = "
                               "'lease_issued' AND details ->> 'login' = 'ana' AND details ->> "
                               "'device_name' = 'phone' AND details ->> 'entry_node_name' = 'gw'"),
                     1);
}

static void the_delegated_key_works_from_its_own_gateway_only(void **state)
{
    struct scene *s = *state;
    assert_int_equal(report(s, OTHER, "web1:51820", NULL), -ERR_DENIED);
    assert_int_equal(report(s, GATEWAY, "gw PostUp=id:1", NULL), -ERR_INVALID);
    assert_int_equal(report(s, GATEWAY, "gw:1", &s->ana), -ERR_INVALID);
    fsm_request_must(s->w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"wireguard-gateway\"}");
    fsm_must(s->w, report(s, OTHER, "web1:51820", NULL));
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.remove", "phone", ""));
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.add", "",
                               "{\"name\":\"phone\",\"gateway\":\"web1\",\"public_key\":"
                               "\"AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\"}"));
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &s->phone.device), 0);
    pki_key_free(s->phone.key);
    s->phone.key = pki_key_generate();
    pki_key_public(s->phone.key, s->phone.public_key);
    fsm_must(s->w, report(s, GATEWAY, "gw:1", &s->phone)); /* skipped */
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NOT_LOGGED_IN);
    fsm_must(s->w, report(s, OTHER, "web1:51820", &s->phone));
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NOT_LOGGED_IN);
}

static void each_withdrawal_ends_the_lease_and_the_listing(void **state)
{
    static const char *const steps[][6] = {
        {"grant.set", "g", "{\"wireguard\":\"deny\"}", "grant.set", "g",
         "{\"wireguard\":\"allow\"}"},
        {"user.disable", "ana", "{}", "user.enable", "ana", "{}"},
        {"role.disable", "", ROLE, "role.enable", "", ROLE},
        {"role.unassign", "", ROLE, "role.assign", "", ROLE},
        {"node.disable", "gw", "{\"reason\":\"split\"}", "node.enable", "gw", "{}"},
        {"device.revoke", "ana%2Fphone", "{}", NULL}};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "box"));
        assert_int_equal(leases(s), 1);
        assert_int_equal(listed(s), 1);
        fsm_request_must(s->w, steps[i][0], steps[i][1], "%s", steps[i][2]);
        assert_int_equal(leases(s), 0);
        assert_int_equal(listed(s), 0);
        assert_int_not_equal(fsm_request_lease(s->w, &s->phone, "box"), 0);
        if (steps[i][3] != NULL) {
            fsm_request_must(s->w, steps[i][3], steps[i][4], "%s", steps[i][5]);
            fsm_must(s->w, report(s, GATEWAY, NULL, &s->phone));
        }
    }
}

static void expect_phone_revoked(struct scene *s)
{
    assert_int_equal(leases(s), 0);
    assert_int_equal(
        fsm_count(
            s->w,
            "SELECT count(*) FROM admin_devices WHERE name = 'phone' AND trust_state = 'revoked'"),
        1);
}

static void revoking_the_gateway_revokes_its_devices(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "node.revoke", "gw", "{\"reason\":\"stolen\"}");
    expect_phone_revoked(s);
}

static void resetting_or_deleting_the_user_ends_the_device(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "user.reset", "ana", "{\"code_hash\":\"%064x\"}", 1u);
    expect_phone_revoked(s);
    assert_int_equal(listed(s), 0);
    fsm_request_must(s->w, "user.remove", "ana", "{}");
    assert_int_equal(fsm_count(s->w, "SELECT count(gateway_node_id) FROM admin_devices"), 0);
}

static void an_expired_device_can_be_renewed_for_90_days(void **state)
{
    struct scene *s = *state;
    assert_int_equal(fsm_request(s->w, &s->ana, "device.renew", "phone", "{\"for\":\"31d\"}"),
                     -ERR_INVALID);
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.renew", "phone", "{\"for\":\"1h\"}"));
    assert_true(fsm_count(s->w, "SELECT expires_at FROM service_channel_leases") <=
                s->w->now_ms + HOUR_MS);
    fsm_world_run(s->w, HOUR_MS * 24 * 89);
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NOT_LOGGED_IN);
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.renew", "phone", "{}"));
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "box"));
    s->w->now_ms += HOUR_MS * 24 * 91; /* the clock may be wrong */
    fsm_world_run(s->w, HOUR_MS);
    assert_int_equal(fsm_count(s->w, "SELECT count(gateway_node_id) FROM admin_devices"), 1);
    fsm_world_settle(s->w);
    assert_int_equal(fsm_request(s->w, &s->ana, "device.renew", "phone", "{}"), -ERR_NOT_FOUND);
}

static void a_gateway_holds_100_devices_with_200_services_each(void **state)
{
    struct scene *s = *state;
    char name[16];
    for (int i = 1; i < 200; i++) {
        fsm_request_must(
            s->w, "resource.create", "",
            "{\"name\":\"orders-production-%d\",\"protocol\":\"ssh\",\"node\":\"web1\"}", i);
    }
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"all\"}");
    fsm_request_must(s->w, "grant.create", "", "{\"team\":\"all\",\"resource\":\"*\"}");
    for (uint32_t u = 0; u < 10; u++) {
        struct admin user;
        struct pki_key *password;
        char login[16];
        (void)snprintf(login, sizeof login, "user%u", u);
        admin_make(s->w, 2 + u, login, "auditor", "", &user);
        fsm_request_must(s->w, "team.add", "all", "{\"user\":\"%s\"}", login);
        fsm_must(s->w, fsm_request_password(s->w, &user, &password));
        user.secret = password;
        user.kind = FACTOR_PASSWORD;
        for (uint32_t d = 0; d <= WIREGUARD_USER_DEVICES_MAX; d++) {
            (void)snprintf(name, sizeof name, "phone%u", d);
            assert_int_equal(add(s, &user, name, (uint8_t)(2 + 11 * u + d)),
                             d < WIREGUARD_USER_DEVICES_MAX ? 0 : -ERR_TOO_LARGE);
        }
        pki_key_free(password);
        pki_key_free(user.key);
    }
    assert_int_equal(listed(s), 100 * 200 + 1);
}

/* Adds the device "tablet" for `who`, and makes it the scene's phone. */
static void replace_phone(struct scene *s, const struct admin *who)
{
    fsm_must(s->w, add(s, who, "tablet", 2));
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &s->phone.device), 0);
    pki_key_free(s->phone.key);
    s->phone.key = pki_key_generate();
    pki_key_public(s->phone.key, s->phone.public_key);
    fsm_must(s->w, report(s, GATEWAY, NULL, &s->phone));
}

static void run_sql(struct scene *s, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), sql)), 0);
}

static void a_device_does_not_outlive_an_sso_login_or_its_provider(void **state)
{
    struct scene *s = *state;
    struct soft_passkey provider;
    soft_passkey_init(&provider, SOFT_RSA);
    soft_provider_register(s->w, &provider);
    soft_passkey_fini(&provider);
    run_sql(s, "UPDATE admin_devices SET idp_id = (SELECT id FROM idps), expires_at = created_at +"
               " 3600000 WHERE name = 'laptop'");
    fsm_must(s->w, fsm_request(s->w, &s->ana, "device.renew", "phone", "{\"for\":\"30d\"}"));
    fsm_must(s->w, add(s, &s->ana, "tablet", 2));
    assert_int_equal(fsm_count(s->w,
                               "SELECT count(DISTINCT expires_at) FROM (SELECT expires_at FROM"
                               " admin_devices UNION ALL SELECT expires_at FROM"
                               " service_channel_leases)"),
                     1);
    fsm_request_must(s->w, "idp.delete", "corp", "{}");
    assert_int_equal(leases(s), 0);
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NOT_LOGGED_IN);
}

static void a_required_recording_is_refused_even_on_an_authority(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"desk\",\"protocol\":\"vnc\",\"node\":\"web1\"}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"desk\",\"record\":\"must\"}");
    run_sql(s, "UPDATE cluster_authorities SET node_id = (SELECT node_id FROM wireguard_gateways)");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "desk"));
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "desk"), -ERR_RECORDED);
}

/* Whether the phone's settings, as the API returns them, contain the text. */
static bool settings_contain(struct scene *s, const char *text)
{
    char id[UUID_TEXT_MAX];
    struct mp_writer w;
    struct buf doc;
    buf_init(&doc, 4096);
    mp_writer_init(&w, &doc);
    uuid_format(&s->phone.device, id);
    assert_int_equal(wireguard_device_put(fsm_db(s->w->fsm), fsm_levels(), id, s->w->now_ms, &w),
                     0);
    const bool found = memmem(doc.data, doc.len, text, strlen(text)) != NULL;
    buf_fini(&doc);
    return found;
}

static bool router_leases_contain(struct scene *s, const char *text)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_levels(), &s->other, &c), 0);
    const struct blob raw = c.body.leases.raw;
    const bool found = memmem(raw.data, raw.len, text, strlen(text)) != NULL;
    cut_fini(&c);
    return found;
}

static const char *const networks[][2] = {{"office", "10.20.0.0/16"},
                                          {"denied", "10.30.0.0/16"},
                                          {"ungranted", "10.40.0.0/16"},
                                          {"exit", "internet"}};

/* The phone has a grant for 10.20.0.0/16. The last report is that of a current gateway. */
static void expect_endpoint_left_out(struct scene *s)
{
    static const uint8_t resolved[] = {10, 20, 1, 5, 100, 97, 0, 9, 1};
    struct gateway_report r = {.node = GATEWAY, .supports_exits = true};
    fsm_must(s->w, report(s, GATEWAY, "10.20.7.7:51820", NULL));
    assert_true(settings_contain(s, "10.20.7.6/32") && !settings_contain(s, "10.20.0.0/16"));
    r.endpoint_addresses = blob_of(resolved, sizeof resolved);
    assert_int_equal(gateway_report(s->w, &r), -ERR_INVALID);
    r.endpoint_addresses.len--;
    fsm_must(s->w, gateway_report(s->w, &r));
    assert_true(settings_contain(s, "10.20.1.4/32") && settings_contain(s, "100.97.0.8/32"));
}

static void exit_nodes_and_allowed_ips_follow_the_grants_and_the_gateways_report(void **state)
{
    static const char *const refused[] = {EXIT("exit"), EXIT("office"), EXIT("box"), EXIT("none")};
    struct scene *s = *state;
    gateway_create_networks(s->w, &s->other, networks, ARRAY_SIZE(networks));
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"office\"}");
    fsm_request_must(
        s->w, "grant.create", "",
        "{\"user\":\"ana\",\"resource\":\"exit\",\"name\":\"e\",\"wireguard\":\"deny\"}");
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        assert_int_equal(add_with(s, &s->ana, "pad", 2, refused[i]), -ERR_NOT_FOUND);
        assert_string_equal(fsm_doc_text(s->w, "reason"), "wireguard_exit_not_found");
    }
    fsm_request_must(s->w, "grant.set", "e", "{\"wireguard\":\"allow\"}");
    assert_int_equal(add_with(s, &s->ana, "pad", 2, EXIT("exit")), -ERR_UNSUPPORTED);
    expect_endpoint_left_out(s);
    assert_int_equal(listed(s), 2);
    fsm_must(s->w, add_with(s, &s->ana, "pad", 2, EXIT("exit")));
    assert_string_equal(fsm_doc_text(s->w, "address6"), "fd72:6170:7767::6460:3/128");
    assert_int_equal(listed(s), 3); /* an earlier release sees only the phone */
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &s->phone.device), 0);
    fsm_request_must(s->w, "vpn.delete", "exit", "{}");
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"exit\",\"network\":\"internet\",\"nodes\":[\"web1\"]}");
    assert_true(settings_contain(s, "0.0.0.0/0") && settings_contain(s, "(deleted)"));
}

static void subnets_and_their_rules_come_only_from_grants_that_allow_wireguard(void **state)
{
    struct scene *s = *state;
    gateway_create_networks(s->w, &s->other, networks, ARRAY_SIZE(networks));
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"ops\"}");
    fsm_request_must(s->w, "team.add", "ops", "{\"user\":\"ana\"}");
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"exit\"}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"denied\",\"wireguard\":\"deny\"}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"ana\",\"resource\":\"office\",\"to\":[\"10.20.3.7:443\"]}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"team\":\"ops\",\"resource\":\"office\",\"name\":\"admin\",\"to\":"
                     "[\"10.20.9.9:22\"],\"wireguard\":\"deny\"}");
    fsm_request_must(s->w, "vpn.set", "office", "{\"network6\":\"fd00:1::/64\"}");
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"lab\",\"network6\":\"fd00:2::/64\",\"nodes\":[\"web1\"]}");
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"lab\"}");
    assert_false(settings_contain(s, "fd00:") || settings_contain(s, "ipv6-only"));
    assert_true(settings_contain(s, "100.96.0.0/16") && settings_contain(s, "100.97.0.0/16"));
    for (size_t i = 0; i < ARRAY_SIZE(networks); i++) {
        assert_int_equal(settings_contain(s, networks[i][1]), i == 0);
    }
    assert_int_equal(listed(s), 2);
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "denied"), -ERR_NO_GRANT);
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "office"));
    assert_true(router_leases_contain(s, "10.20.3.7"));
    assert_false(router_leases_contain(s, "10.20.9.9"));
    fsm_request_must(s->w, "grant.set", "admin", "{\"wireguard\":\"allow\"}");
    assert_true(router_leases_contain(s, "10.20.9.9"));
}

static void approve_request(struct scene *s)
{
    char id[UUID_TEXT_MAX];
    fsm_must(s->w, fsm_request(s->w, &s->ana, "access.request", "",
                               "{\"resource\":\"box\",\"reason\":\"incident\"}"));
    (void)snprintf(id, sizeof id, "%s", fsm_doc_text(s->w, "id"));
    fsm_request_must(s->w, "access.approve", id, "{}");
}

static void a_temporary_grant_follows_the_setting_of_its_parent(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "grant.set", "g", "{\"approval\":true}");
    approve_request(s);
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "box"));
    assert_string_equal(fsm_doc_text(s->w, "status"), "active");
    fsm_request_must(s->w, "grant.set", "g", "{\"wireguard\":\"deny\"}");
    assert_int_equal(leases(s), 0);
    approve_request(s);
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NO_GRANT);
    assert_int_equal(listed(s), 0);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "box"));
    assert_string_equal(fsm_doc_text(s->w, "status"), "active");
}

static void a_pending_request_names_no_ssh_account(void **state)
{
    static const char without_account[] =
        "SELECT count(*) FROM access_requests WHERE status = 'pending' AND account IS NULL";
    struct scene *s = *state;
    fsm_request_must(s->w, "grant.set", "g", "{\"approval\":true}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "box"));
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "box"));
    assert_int_equal(leases(s), 2);
    assert_int_equal(fsm_count(s->w, without_account), 1);
    fsm_request_must(s->w, "grant.set", "g", "{\"login\":\"deploy\"}");
    assert_int_equal(fsm_count(s->w, without_account), 1);
}

static void a_handshake_is_stored_only_from_the_gateway_of_the_device(void **state)
{
    struct scene *s = *state;
    struct gateway_report r = {.node = GATEWAY,
                               .device = s->phone.device,
                               .handshake_from = "198.51.100.7:4500",
                               .handshake_at_ms = s->w->now_ms + 24 * HOUR_MS};
    fsm_must(s->w, gateway_report(s->w, &r));
    assert_true(settings_contain(s, "198.51.100.7:4500"));
    assert_in_range(fsm_count(s->w, "SELECT max(last_handshake_at) FROM admin_devices"), FSM_T0,
                    s->w->now_ms);
    r.handshake_from = "\x1b[2J:1";
    assert_int_equal(gateway_report(s->w, &r), -ERR_INVALID);
    fsm_request_must(s->w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"wireguard-gateway\"}");
    r.node = OTHER;
    r.handshake_from = "203.0.113.1:1";
    fsm_must(s->w, gateway_report(s->w, &r));
    assert_true(settings_contain(s, "198.51.100.7:4500"));
}

static void open_session_from(struct scene *s, uint32_t n, const struct admin *who,
                              const char *claimed)
{
    char egress[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(s->w, CMD_SESSION_REPORT);
    uuid_format(&s->other, egress);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(egress);
    const struct session_report r = {.session_id = fsm_fake_id(25, n),
                                     .event = SESSION_OPENED,
                                     .egress_node_id = s->other,
                                     .entry_node_id = s->gateway,
                                     .lease_id = fsm_fake_id(26, n),
                                     .resource_id = fsm_fake_id(23, 1),
                                     .login = blob_str("ana"),
                                     .device_key = blob_of(who->public_key, PKI_KEY_BYTES),
                                     .opened_at_ms = s->w->now_ms,
                                     .peer_address = blob_str("192.0.2.26"),
                                     .browser_address = blob_str(claimed)};
    fsm_must(s->w, fsm_do_cmd(s->w, c, &r));
}

/* The fields are those of the latest event of that type. */
static void expect_audited(struct scene *s, const char *event, const char *address, const char *via)
{
    char *sql = xasprintf(
        "SELECT coalesce(details ->> 'source_address', '') = '%s' AND coalesce(details ->> 'via', "
        "'') = '%s'"
        " FROM cluster_audit_events WHERE event_type = '%s' ORDER BY rowid DESC LIMIT 1",
        address, via, event);
    assert_int_equal(fsm_count(s->w, sql), 1);
    free(sql);
}

static void the_address_of_a_gateway_is_never_audited_as_that_of_its_device(void **state)
{
    struct scene *s = *state;
    struct gateway_report r = {.node = GATEWAY,
                               .device = s->phone.device,
                               .handshake_from = "[2001:db8::7]:4500",
                               .handshake_at_ms = s->w->now_ms};
    expect_audited(s, "lease_issued", "", "wireguard");
    open_session_from(s, 1, &s->phone, ""); /* as a gateway of release 0.2.0 does */
    expect_audited(s, "access_opened", "", "wireguard");
    fsm_must(s->w, gateway_report(s->w, &r));
    open_session_from(s, 2, &s->phone, "");
    expect_audited(s, "access_opened", "2001:db8::7", "wireguard");
    open_session_from(s, 3, &s->phone, "198.51.100.7");
    expect_audited(s, "access_opened", "198.51.100.7", "wireguard");

    const char *const endpoints[] = {"[2001:db8::7]:9", "198.51.100.7:4500", "198.51.100.7:9"};
    for (size_t i = 0; i < ARRAY_SIZE(endpoints); i++) {
        r.handshake_from = endpoints[i];
        fsm_must(s->w, gateway_report(s->w, &r));
    }
    expect_audited(s, "device_address_changed", "198.51.100.7", "");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                     " 'device_address_changed'"),
                     1);
}

static void a_lease_has_the_claimed_address_only_for_a_device_of_the_gateway(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w,
             fsm_request_lease_from(s->w, GATEWAY, &s->phone, "box", "192.0.2.26", "198.51.100.7"));
    assert_int_equal(
        fsm_count(s->w, "SELECT source_address IS '198.51.100.7' FROM service_channel_leases"), 1);
    fsm_must(s->w,
             fsm_request_lease_from(s->w, GATEWAY, &s->phone, "box", "192.0.2.26", "no address"));
    assert_int_equal(fsm_count(s->w, "SELECT source_address IS NULL FROM service_channel_leases"),
                     1);
    fsm_must(s->w,
             fsm_request_lease_from(s->w, OTHER, &s->ana, "box", "192.0.2.26", "198.51.100.7"));
    expect_audited(s, "lease_issued", "192.0.2.26", "");
}

static void a_limited_login_adds_only_limited_devices_within_a_quota(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"app\",\"protocol\":\"ssh\",\"node\":\"web1\","
                     "\"organization_id\":\"acme\"}");
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"acme/app\"}");
    run_sql(s, "UPDATE admin_devices SET organization_id = 'acme' WHERE name = 'laptop'");
    assert_int_equal(fsm_request(s->w, &s->ana, "device.renew", "phone", "{}"), -ERR_NOT_FOUND);
    assert_int_equal(fsm_request(s->w, &s->ana, "device.remove", "phone", ""), -ERR_NOT_FOUND);
    replace_phone(s, &s->ana);
    assert_int_equal(listed(s), 2 + 1);
    fsm_must(s->w, fsm_request_lease(s->w, &s->phone, "acme/app"));
    assert_int_equal(fsm_request_lease(s->w, &s->phone, "box"), -ERR_NO_GRANT);

    run_sql(s,
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 98) INSERT"
            " INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
            " created_at, organization_id, gateway_node_id, wireguard_host) SELECT 'd' || i, '',"
            " 'u' || i, 'phone', 'k' || i, 'known', 1, 'acme', node_id, 100 + i FROM n,"
            " wireguard_gateways");
    fsm_must(s->w, add(s, &s->ana, "last", 3));
    assert_int_equal(add(s, &s->ana, "extra", 4), -ERR_TOO_LARGE);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "wireguard_quota_reached");
    run_sql(s, "UPDATE admin_devices SET organization_id = NULL WHERE name = 'laptop'");
    fsm_must(s->w, add(s, &s->ana, "extra", 4));
}

static void a_peer_cluster_receives_only_client_devices(void **state)
{
    struct scene *s = *state;
    struct buf shard;
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"ops\"}");
    fsm_request_must(s->w, "team.add", "ops", "{\"user\":\"ana\"}");
    fsm_request_must(s->w, "peer.offer", "",
                     "{\"name\":\"site-b\",\"teams\":[\"ops\"],\"offer_key\":\"%064x\"}", 1u);
    buf_init(&shard, PEER_SHARD_MAX);
    assert_int_equal(peering_shard_encode(fsm_db(s->w->fsm), fsm_doc_text(s->w, "id"),
                                          peering_shard_of(blob_str("ana")), &shard),
                     0);
    assert_non_null(memmem(shard.data, shard.len, s->ana.public_key, PKI_KEY_BYTES));
    assert_null(memmem(shard.data, shard.len, "phone", strlen("phone")));
    buf_fini(&shard);
}

static void revoked_devices_do_not_accumulate(void **state)
{
    struct scene *s = *state;
    for (uint8_t i = 2; i < 22; i++) {
        fsm_must(s->w, add(s, &s->ana, "tablet", i));
        fsm_must(s->w, fsm_request(s->w, &s->ana, "device.remove", "tablet", ""));
    }
    fsm_must(s->w, add(s, &s->ana, "tablet", 22));
    assert_int_equal(
        fsm_count(s->w, "SELECT count(*) FROM admin_devices WHERE trust_state = 'revoked'"), 10);
    assert_int_equal(leases(s), 1);
}

static void a_gateway_gets_fewer_leases_when_revoked_keys_fill_its_configuration(void **state)
{
    struct scene *s = *state;
    struct admin ben;
    admin_make(s->w, 2, "ben", "auditor", "", &ben);
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ben\",\"resource\":\"box\"}");
    run_sql(s,
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) INSERT"
            " INTO service_channel_leases (id, cluster_id, organization_id, resource_id,"
            " service_class, entry_node_id, grant_id, user_id, device_id, device_key, status,"
            " issued_at, expires_at) SELECT printf('00000000-0000-7000-8000-%012x', i),"
            " cluster_id, organization_id, resource_id, service_class, entry_node_id, grant_id,"
            " user_id, device_id, printf('%064x', i), status, issued_at, expires_at FROM"
            " service_channel_leases, n");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "box"));
    run_sql(s,
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)"
            " INSERT INTO banned_keys (fingerprint, reason, banned_at) SELECT printf('%064x', i),"
            " 'revoked', i FROM n");
    assert_int_equal(fsm_request_lease(s->w, &ben, "box"), -ERR_BUSY);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "lease_size_limit_reached");
    run_sql(s, "DELETE FROM wireguard_members");
    fsm_must(s->w, fsm_request_lease(s->w, &ben, "box"));
    pki_key_free(ben.key);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_delegated_key_has_no_api_rights_and_no_ssh_logins),
        TEST(the_delegated_key_works_from_its_own_gateway_only),
        TEST(each_withdrawal_ends_the_lease_and_the_listing),
        TEST(revoking_the_gateway_revokes_its_devices),
        TEST(resetting_or_deleting_the_user_ends_the_device),
        TEST(an_expired_device_can_be_renewed_for_90_days),
        TEST(a_gateway_holds_100_devices_with_200_services_each),
        TEST(a_device_does_not_outlive_an_sso_login_or_its_provider),
        TEST(a_required_recording_is_refused_even_on_an_authority),
        TEST(subnets_and_their_rules_come_only_from_grants_that_allow_wireguard),
        TEST(exit_nodes_and_allowed_ips_follow_the_grants_and_the_gateways_report),
        TEST(a_temporary_grant_follows_the_setting_of_its_parent),
        TEST(a_pending_request_names_no_ssh_account),
        TEST(a_handshake_is_stored_only_from_the_gateway_of_the_device),
        TEST(the_address_of_a_gateway_is_never_audited_as_that_of_its_device),
        TEST(a_lease_has_the_claimed_address_only_for_a_device_of_the_gateway),
        TEST(a_limited_login_adds_only_limited_devices_within_a_quota),
        TEST(a_peer_cluster_receives_only_client_devices),
        TEST(revoked_devices_do_not_accumulate),
        TEST(a_gateway_gets_fewer_leases_when_revoked_keys_fill_its_configuration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
