/* Delegated pools and self-service resources, and what the roles of one organization give to its subnets and client devices. */
#include "lib/fsm_request.h"

#include "authority/nouns/access/resource.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_impl.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

struct scene {
    struct fsm_world *w;
    struct admin boss, ana;
    struct uuid host;
};

static void run_sql(struct fsm_world *w, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(w->fsm), sql)), 0);
}

static void scene_init(struct scene *s, struct fsm_world *w)
{
    *s = (struct scene){.w = w, .host = fsm_make_node(w, 2, "gw")};
    admin_make(w, 1, "boss", "organization_admin", "acme", &s->boss);
    admin_make(w, 2, "ana", "organization_user", "acme", &s->ana);
    fsm_request_must(w, "pool.create", "", "{\"name\":\"office\"}");
    fsm_request_must(w, "pool.add", "office", "{\"node\":\"gw\"}");
    if (fsm_level(w->fsm) >= LEVEL_30) {
        fsm_request_must(
            w, "pool.set", "office",
            "{\"organization_id\":\"acme\",\"targets\":[\"10.1.0.0/16,FD00:1::/48\"]}");
    }
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->boss.key);
    pki_key_free(s->ana.key);
}

static void expect_refusal(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

static int boss_creates(struct scene *s, const char *name, const char *target, const char *more)
{
    char json[256];
    (void)snprintf(json, sizeof json,
                   "{\"name\":\"%s\",\"pool\":\"office\",\"protocol\":\"http\",\"target_ref\":"
                   "\"%s\"%s}",
                   name, target, more);
    return fsm_request(s->w, &s->boss, "resource.create", "", json);
}

static void open_lease(struct scene *s, const char *resource)
{
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"%s\"}", resource);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, resource));
}

static void build_config(struct fsm_world *w, const struct uuid *node, struct cut *ret)
{
    cut_init(ret);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), node, ret), 0);
}

static void decode_first(struct mp_list list, const struct msg_desc *desc, void *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    assert_int_equal(msg_decode(desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), ret), 0);
}

/* An older node serves a lease only by the flag `serves`. */
static void expect_restricted_lease(struct scene *s, const char *ranges)
{
    struct cut c;
    struct config_lease lease;
    build_config(s->w, &s->host, &c);
    assert_int_equal(c.body.leases.count, 1);
    decode_first(c.body.leases, &config_lease_desc, &lease);
    assert_true(lease.serves_restricted && !lease.serves);
    assert_true(blob_equal(lease.allowed_targets, blob_str(ranges)));
    assert_int_equal(lease.alias.len, 0);
    cut_fini(&c);
}

/* The organization chooses the target, and the pool's nodes belong to the platform. */
static void test_a_pattern_grant_opens_no_account_on_a_self_service_resource(void **state)
{
    struct scene s;
    struct cut c;
    struct config_lease lease;
    scene_init(&s, *state);
    fsm_request_must(s.w, "grant.create", "",
                     "{\"user\":\"boss\",\"resource\":\"acme/*\",\"login\":\"root\","
                     "\"protocol\":[\"ssh\"]}");
    fsm_must(s.w, fsm_request(s.w, &s.boss, "resource.create", "",
                              "{\"name\":\"shell\",\"pool\":\"office\",\"protocol\":\"ssh\","
                              "\"target_ref\":\"10.1.0.1\"}"));
    fsm_must(s.w, fsm_request_lease(s.w, &s.boss, "acme/shell"));
    build_config(s.w, &s.host, &c);
    decode_first(c.body.leases, &config_lease_desc, &lease);
    assert_true(lease.serves_restricted);
    assert_int_equal(lease.ssh_logins.len, 0);
    cut_fini(&c);
    scene_fini(&s);
}

static void test_a_self_service_resource_stays_within_the_delegation(void **state)
{
    static const char *const outside[] = {"10.2.0.1:80", "[fd00:2::1]:80", "[::ffff:10.2.0.1]:80",
                                          ":80", ""};
    static const char *const names[] = {"db.globex", "x--wiki",
                                        "0190a5a4-7b3c-7def-8123-456789abcdef"};
    struct scene s;
    scene_init(&s, *state);
    for (size_t i = 0; i < ARRAY_SIZE(outside); i++) {
        expect_refusal(&s, boss_creates(&s, "crm", outside[i], ""), "target_outside_pool_ranges");
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        expect_refusal(&s, boss_creates(&s, names[i], "10.1.0.1", ""), "self_service_name_invalid");
    }
    expect_refusal(&s, boss_creates(&s, "crm", "10.1.0.1", ",\"organization_id\":\"globex\""),
                   "pool_not_delegated");
    expect_refusal(&s, boss_creates(&s, "crm", "10.1.0.1", ",\"local_allowed\":true"),
                   "self_service_option_denied");
    fsm_must(s.w, boss_creates(&s, "crm", "[::ffff:10.1.4.7]:80", ""));
    assert_string_equal(fsm_doc_text(s.w, "organization_id"), "acme");
    fsm_must(s.w, fsm_request(s.w, &s.boss, "resource.set", "crm",
                              "{\"target_ref\":\"[fd00:1::7]:80\"}"));
    expect_refusal(
        &s, fsm_request(s.w, &s.boss, "resource.set", "crm", "{\"target_ref\":\"10.9.0.1\"}"),
        "target_outside_pool_ranges");

    /* The organization could redirect a credential, so a cluster administrator cannot add one either. */
    static const char *const options[] = {"{\"credential_ref\":\"file:crm\"}",
                                          "{\"protocol\":\"network\"}", "{\"node\":\"gw\"}"};
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        assert_int_not_equal(fsm_request(s.w, &s.boss, "resource.set", "crm", options[i]), 0);
        expect_refusal(&s, fsm_request(s.w, NULL, "resource.set", "crm", options[i]),
                       "self_service_option_denied");
    }
    assert_int_not_equal(fsm_request(s.w, &s.ana, "resource.delete", "crm", ""), 0);
    fsm_must(s.w, fsm_request(s.w, &s.boss, "resource.delete", "crm", ""));
    scene_fini(&s);
}

static void test_a_resource_of_the_platform_cannot_be_taken_over(void **state)
{
    const char *const reason = "resource_requires_cluster_admin";
    struct scene s;
    scene_init(&s, *state);
    fsm_request_must(
        s.w, "resource.create", "",
        "{\"name\":\"db\",\"organization_id\":\"acme\",\"pool\":\"office\",\"protocol\""
        ":\"postgres\",\"target_ref\":\"10.1.0.5\",\"credential_ref\":\"file:db\"}");
    expect_refusal(&s,
                   fsm_request(s.w, &s.boss, "resource.set", "db",
                               "{\"target_ref\":\"10.1.0.6\",\"credential_ref\":\"file:db\"}"),
                   reason);
    expect_refusal(&s, fsm_request(s.w, &s.boss, "resource.describe", "db", "{\"purpose\":\"x\"}"),
                   reason);
    expect_refusal(&s, fsm_request(s.w, &s.boss, "resource.delete", "db", ""), reason);
    expect_refusal(&s, boss_creates(&s, "db", "10.1.0.6", ""), "resource_name_taken");
    scene_fini(&s);
}

static void test_a_self_service_resource_displaces_no_name(void **state)
{
    struct errmsg em = ERRMSG_INIT;
    struct uuid found, expected;
    struct scene s;
    scene_init(&s, *state);
    struct prepare p = {.fsm = s.w->fsm, .em = &em};
    const struct blob key = blob_of(s.ana.public_key, PKI_KEY_BYTES);
    fsm_must(s.w, boss_creates(&s, "wiki", "wiki.corp.example", ""));
    open_lease(&s, "acme/wiki");
    assert_int_equal(resource_by_name(&p, "wiki", &s.host, key, &found), 1);
    assert_false(resource_by_alias(&p, "wiki.corp.example", &UUID_NIL, key, &found));

    fsm_request_must(s.w, "resource.create", "",
                     "{\"name\":\"wiki\",\"node\":\"gw\",\"protocol\":\"http\"}");
    assert_int_equal(uuid_parse(fsm_doc_text(s.w, "id"), &expected), 0);
    open_lease(&s, "/wiki");
    assert_int_equal(resource_by_name(&p, "wiki", &s.host, key, &found), 1);
    assert_true(uuid_equal(&found, &expected));
    scene_fini(&s);
}

static void test_narrowing_the_targets_ends_the_leases_that_may_be_outside(void **state)
{
    static const char leases[] = "SELECT count(*) FROM service_channel_leases";
    struct scene s;
    scene_init(&s, *state);
    fsm_must(s.w, boss_creates(&s, "inside", "10.1.4.7", ""));
    fsm_must(s.w, boss_creates(&s, "outside", "10.1.9.7", ""));
    fsm_must(s.w, boss_creates(&s, "named", "crm.acme.example", ""));
    open_lease(&s, "named");
    expect_restricted_lease(&s, "10.1.0.0/16 fd00:1::/48");
    open_lease(&s, "inside");
    open_lease(&s, "outside");

    fsm_request_must(s.w, "pool.set", "office", "{\"targets\":[\"10.0.0.0/8\",\"fd00::/8\"]}");
    fsm_request_must(s.w, "pool.set", "office", "{\"title\":\"Main office\"}");
    assert_int_equal(fsm_count(s.w, leases), 3);
    fsm_request_must(s.w, "pool.set", "office", "{\"targets\":[\"10.1.4.0/24\"]}");
    expect_restricted_lease(&s, "10.1.4.0/24");

    fsm_request_must(s.w, "pool.set", "office", "{\"targets\":[\"none\"]}");
    assert_int_equal(fsm_count(s.w, leases), 0);
    fsm_must(s.w, fsm_request_lease(s.w, &s.ana, "inside"));
    expect_restricted_lease(&s, "");
    expect_refusal(&s, boss_creates(&s, "new", "10.1.4.8", ""), "pool_not_delegated");
    fsm_must(s.w, fsm_request(s.w, &s.boss, "resource.delete", "inside", ""));
    scene_fini(&s);
}

static void test_moving_to_another_pool_ends_the_leases(void **state)
{
    struct scene s;
    scene_init(&s, *state);
    fsm_request_must(s.w, "pool.create", "", "{\"name\":\"lab\",\"organization_id\":\"acme\"}");
    fsm_request_must(s.w, "pool.add", "lab", "{\"node\":\"gw\"}");
    fsm_must(s.w, boss_creates(&s, "crm", "crm.acme.example", ""));
    open_lease(&s, "crm");
    expect_refusal(&s, fsm_request(s.w, &s.boss, "resource.set", "crm", "{\"pool\":\"lab\"}"),
                   "pool_not_delegated");
    fsm_request_must(s.w, "pool.set", "lab", "{\"targets\":[\"10.7.0.0/16\"]}");
    fsm_must(s.w, fsm_request(s.w, &s.boss, "resource.set", "crm", "{\"pool\":\"lab\"}"));
    assert_int_equal(fsm_count(s.w, "SELECT count(*) FROM service_channel_leases"), 0);
    scene_fini(&s);
}

static int set_pool(struct scene *s, const char *pool, const char *json)
{
    return fsm_request(s->w, NULL, "pool.set", pool, json);
}

static void test_a_delegation_is_validated_and_passes_to_no_other_organization(void **state)
{
    static const char *const invalid[] = {"10.1.2.3/16",        "10.1.0.0/33",         "10.1/16",
                                          "10.0.0.0/",          "::ffff:10.0.0.0/104", "office",
                                          "none\",\"10.0.0.0/8"};
    struct scene s;
    char json[128];
    scene_init(&s, *state);
    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        (void)snprintf(json, sizeof json, "{\"targets\":[\"%s\"]}", invalid[i]);
        expect_refusal(&s, set_pool(&s, "office", json), "pool_targets_invalid");
    }
    fsm_request_must(s.w, "pool.create", "", "{\"name\":\"shared\"}");
    expect_refusal(&s, set_pool(&s, "shared", "{\"targets\":[\"10.0.0.0/8\"]}"),
                   "pool_organization_required");
    expect_refusal(&s, fsm_request(s.w, &s.boss, "pool.set", "office", "{\"targets\":[\"::/0\"]}"),
                   "role_required");

    fsm_must(s.w, boss_creates(&s, "crm", "10.1.4.7", ""));
    expect_refusal(&s, set_pool(&s, "office", "{\"organization_id\":\"globex\"}"),
                   "pool_used_by_others");
    fsm_request_must(s.w, "resource.delete", "crm", "%s", "");
    fsm_must(s.w, set_pool(&s, "office", "{\"title\":\"Acme headquarters\"}"));
    fsm_must(s.w, set_pool(&s, "office", "{\"organization_id\":\"globex\"}"));
    assert_int_equal(fsm_count(s.w, "SELECT count(targets) + count(title) FROM egress_pools"), 0);
    scene_fini(&s);
}

static void test_an_organization_has_a_quota_of_resources(void **state)
{
    struct scene s;
    char name[16];
    scene_init(&s, *state);
    for (int i = 0; i < ORGANIZATION_RESOURCES_MAX - 1; i++) {
        (void)snprintf(name, sizeof name, "app%d", i);
        fsm_request_must(s.w, "resource.create", "",
                         "{\"name\":\"%s\",\"organization_id\":\"acme\",\"node\":\"gw\","
                         "\"protocol\":\"ssh\"}",
                         name);
    }
    fsm_must(s.w, boss_creates(&s, "last", "10.1.0.1", ""));
    expect_refusal(&s, boss_creates(&s, "extra", "10.1.0.1", ""), "organization_quota_reached");
    scene_fini(&s);
}

static void test_below_level_30_resources_need_a_cluster_administrator(void **state)
{
    struct scene s;
    fsm_world_raise_to(*state, LEVEL_29);
    scene_init(&s, *state);
    fsm_request_must(s.w, "resource.create", "",
                     "{\"name\":\"db\",\"organization_id\":\"acme\",\"node\":\"gw\","
                     "\"protocol\":\"ssh\"}");
    assert_int_equal(fsm_request(s.w, &s.boss, "resource.delete", "db", ""), -ERR_DENIED);
    assert_int_equal(fsm_count(s.w, "SELECT count(*) FROM organization_resources"), 1);
    scene_fini(&s);
}

static uint32_t count_subnets(struct scene *s)
{
    struct cut c;
    build_config(s->w, &s->host, &c);
    const uint32_t count = c.body.vpns.count;
    cut_fini(&c);
    return count;
}

static void test_a_router_role_for_one_organization_routes_only_its_subnets(void **state)
{
    static const char subnet[] = "{\"name\":\"%s\",\"network\":\"10.%d.0.0/"
                                 "16\",\"nodes\":[\"gw\"],\"organization_id\":\"%s\"}";
    struct scene s;
    char json[160];
    scene_init(&s, *state);
    run_sql(s.w, "UPDATE node_capabilities SET capability = 'can_run_vpn_connector'"
                 " WHERE capability = 'can_accept_client_ingress'");
    fsm_request_must(s.w, "role.assign", "",
                     "{\"node\":\"gw\",\"role\":\"vpn-connector\",\"organization_id\":\"acme\"}");
    (void)snprintf(json, sizeof json, subnet, "lab", 20, "globex");
    expect_refusal(&s, fsm_request(s.w, NULL, "vpn.create", "", json), "gateway_role_restricted");
    fsm_request_must(s.w, "vpn.create", "", subnet, "lab", 20, "acme");
    expect_refusal(&s, set_pool(&s, "lab", "{\"targets\":[\"10.0.0.0/8\"]}"),
                   "pool_belongs_to_subnet");

    fsm_request_must(s.w, "role.assign", "", "{\"node\":\"gw\",\"role\":\"vpn-connector\"}");
    fsm_request_must(s.w, "vpn.create", "", subnet, "plant", 30, "globex");
    assert_int_equal(count_subnets(&s), 2);
    fsm_request_must(s.w, "role.unassign", "", "{\"node\":\"gw\",\"role\":\"vpn-connector\"}");
    assert_int_equal(count_subnets(&s), 1);
    scene_fini(&s);
}

static void test_the_upgrade_keeps_the_routers_of_existing_subnets(void **state)
{
    static const char assign[] = "{\"node\":\"%s\",\"role\":\"%s\",\"organization_id\":\"%s\"}";
    static const char subnet[] = "{\"name\":\"%s\",\"network\":\"%s\",\"nodes\":[\"gw\"]}";
    static const char unrestricted[] = "SELECT count(*) FROM node_role_assignments WHERE role GLOB"
                                       " 'vpn-*' AND organization_id IS NULL";
    struct scene s;
    fsm_world_raise_to(*state, LEVEL_29);
    scene_init(&s, *state);
    (void)fsm_make_node(s.w, 3, "idle");
    run_sql(s.w, "UPDATE node_capabilities SET capability = 'can_run_vpn_connector'"
                 " WHERE capability = 'can_accept_client_ingress'");
    fsm_request_must(s.w, "role.assign", "", assign, "gw", "vpn-connector", "acme");
    fsm_request_must(s.w, "role.assign", "", assign, "gw", "vpn-connector", "globex");
    fsm_request_must(s.w, "role.assign", "", assign, "idle", "vpn-connector", "acme");
    run_sql(s.w, "UPDATE node_capabilities SET capability = 'can_run_vpn_exit'"
                 " WHERE capability = 'can_run_vpn_connector'");
    fsm_request_must(s.w, "role.assign", "", assign, "gw", "vpn-exit", "acme");
    fsm_request_must(s.w, "vpn.create", "", subnet, "lab", "10.20.0.0/16");
    fsm_request_must(s.w, "vpn.create", "", subnet, "plant", "10.30.0.0/16");
    fsm_request_must(s.w, "vpn.create", "", subnet, "out", "internet");
    assert_int_equal(count_subnets(&s), 3);

    fsm_world_raise_to(s.w, LEVEL_30);
    assert_int_equal(count_subnets(&s), 3);
    assert_int_equal(fsm_count(s.w, unrestricted), 1);
    assert_int_equal(fsm_count(s.w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                    " 'role_assigned' AND details LIKE '%upgrade%'"),
                     1);
    scene_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_self_service_resource_stays_within_the_delegation),
        FSM_TEST_RAISED(test_a_pattern_grant_opens_no_account_on_a_self_service_resource),
        FSM_TEST_RAISED(test_a_resource_of_the_platform_cannot_be_taken_over),
        FSM_TEST_RAISED(test_a_self_service_resource_displaces_no_name),
        FSM_TEST_RAISED(test_narrowing_the_targets_ends_the_leases_that_may_be_outside),
        FSM_TEST_RAISED(test_moving_to_another_pool_ends_the_leases),
        FSM_TEST_RAISED(test_a_delegation_is_validated_and_passes_to_no_other_organization),
        FSM_TEST_RAISED(test_an_organization_has_a_quota_of_resources),
        FSM_TEST(test_below_level_30_resources_need_a_cluster_administrator),
        FSM_TEST(test_the_upgrade_keeps_the_routers_of_existing_subnets),
        FSM_TEST_RAISED(test_a_router_role_for_one_organization_routes_only_its_subnets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
