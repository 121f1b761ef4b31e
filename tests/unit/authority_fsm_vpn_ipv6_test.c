/* IPv6 prefixes of subnets in the state: which ones are accepted, and what routers, clients and grants make of them. */
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"

#include "authority/nouns/network/vpn.h"
#include "authority/state/fsm_cut.h"
#include "wire/access_rules.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define JSON_MAX 512

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct uuid laptop, router;
    struct admin ana;
    struct cut config; /* holds the texts of the last lease or subnet that was read */
};

/* The JSON has apostrophes for quotes. Returns the reason of a refusal, the name of another error, or "". */
static const char *ask(struct fsm_world *w, const char *method, const char *id, const char *fmt,
                       ...) PRINTF_LIKE(4, 5);
static const char *ask(struct fsm_world *w, const char *method, const char *id, const char *fmt,
                       ...)
{
    char json[JSON_MAX];
    va_list args;
    va_start(args, fmt);
    assert_in_range(vsnprintf(json, sizeof json, fmt, args), 0, sizeof json - 1);
    va_end(args);
    for (char *c = strchr(json, '\''); c != NULL; c = strchr(c, '\'')) {
        *c = '"';
    }
    buf_clear(&w->doc);
    const int rc = fsm_request(w, NULL, method, id, json);
    return rc == 0 ? "" : w->doc.len > 0 ? fsm_doc_text(w, "reason") : err_slug(rc);
}

static const char *create(struct fsm_world *w, const char *name, const char *settings)
{
    return ask(w, "vpn.create", "", "{'name':'%s','nodes':['router'],%s}", name, settings);
}

static const char *set_prefix(struct fsm_world *w, const char *name, const char *prefix)
{
    return ask(w, "vpn.set", name, "{'network6':'%s'}", prefix);
}

static const char *grant(struct fsm_world *w, const char *resource, const char *rules)
{
    return ask(w, "grant.create", "", "{'user':'ana','resource':'%s','to':[%s]}", resource, rules);
}

static struct uuid make_router(struct fsm_world *w)
{
    const struct uuid node = fsm_make_node(w, 2, "router");
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){
                           .node_id = node,
                           .health = blob_str("healthy"),
                           .capabilities = FSM_LIST("can_run_vpn_connector", "can_run_vpn_exit")}));
    assert_string_equal(ask(w, "role.assign", "", "{'node':'router','role':'vpn-exit'}"), "");
    return node;
}

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    s->laptop = fsm_make_node(s->w, 1, "laptop");
    s->router = make_router(s->w);
    admin_make(s->w, 1, "ana", "organization_user", "acme", &s->ana);
    cut_init(&s->config);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    cut_fini(&s->config);
    pki_key_free(s->ana.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

/* Also checks that every node has been sent every change so far. */
static const struct config_body *config_of(struct scene *s, const struct uuid *node)
{
    uint8_t kept[PKI_HASH_BYTES];
    uint8_t rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(s->w->fsm), kept);
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(kept, rebuilt, sizeof kept);
    cut_fini(&s->config);
    cut_init(&s->config);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), node, &s->config), 0);
    return &s->config.body;
}

static void read_first(struct mp_list list, const struct msg_desc *desc, void *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    assert_int_equal(msg_decode(desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), ret), 0);
}

static struct config_lease lease_at(struct scene *s, const struct uuid *node)
{
    struct config_lease lease;
    read_first(config_of(s, node)->leases, &config_lease_desc, &lease);
    return lease;
}

static struct config_vpn subnet_at_router(struct scene *s, const char *name)
{
    struct config_vpn v;
    struct mp_reader r;
    mp_reader_init(&r, config_of(s, &s->router)->vpns.raw);
    do {
        assert_int_equal(msg_decode(&config_vpn_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &v), 0);
    } while (!blob_equal(v.name, blob_str(name)));
    return v;
}

#define assert_text(blob, text) assert_true(blob_equal(blob, blob_str(text)))

static void test_a_subnet_needs_a_valid_free_prefix_and_ipv4_for_the_ipv4_options(void **state)
{
    static const struct {
        const char *settings, *reason;
    } cases[] = {
        {"'nat':'on'", "invalid"},
        {"'network':'ipv6-only'", "invalid"},
        {"'network':'fd00:2::/64'", "invalid"},
        {"'network6':'10.30.0.0/16'", "network_prefix_invalid"},
        {"'network6':'fd00:2::1/64'", "network_prefix_invalid"},
        {"'network6':'fe80::/64'", "network_prefix_invalid"},
        {"'network6':'none'", "network_prefix_not_applicable"},
        {"'network6':'fd00::/16'", "network_prefix_overlap"},
        {"'network':'10.30.0.0/16','network6':'fd00:1::100/120'", "network_prefix_overlap"},
        {"'network':'10.20.3.0/24','network6':'fd00:2::/64'", "network_overlap"},
        {"'network':'internet','network6':'fd00:2::/64'", "network_prefix_not_applicable"},
        {"'network':'10.30.0.0/16','network6':'fd00:2::/64','peer':'Endpoint = 192.0.2.1:1'",
         "network_prefix_not_applicable"},
        {"'network6':'fd00:2::/64','address':'10.30.0.4'", "network_option_not_applicable"},
        {"'network6':'fd00:2::/64','nat':'off'", "network_option_not_applicable"},
        {"'network6':'fd00:2::/64','real_network':'10.30.0.0/16'", "network_option_not_applicable"},
        {"'network6':'fd00:2::/64','dns_servers':['10.30.0.2'],'dns_domains':['a.example']",
         "network_dns_invalid"},
        {"'network':'10.30.0.0/16','network6':'fd00:2::/64','address':'10.30.0.4','nat':'off'", ""},
    };
    struct scene *s = *state;
    assert_string_equal(
        create(s->w, "office", "'network':'10.20.0.0/16','network6':'FD00:0001:0::/64'"), "");
    assert_string_equal(fsm_doc_text(s->w, "network6"), "fd00:1::/64");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *reason = create(s->w, "lab", cases[i].settings);
        if (strcmp(reason, cases[i].reason) != 0) {
            fail_msg("%s: \"%s\"", cases[i].settings, reason);
        }
    }
}

static void test_older_programs_find_no_prefix_in_a_subnet_without_ipv4(void **state)
{
    struct scene *s = *state;
    struct vpn_network network;
    assert_string_equal(create(s->w, "lab", "'network6':'fd00:1::/64'"), "");
    assert_string_equal(fsm_doc_text(s->w, "network"), "");
    const struct config_vpn v = subnet_at_router(s, "lab");
    assert_text(v.network6, "fd00:1::/64");
    assert_text(v.network, VPN_IPV6_ONLY);
    assert_int_equal(vpn_network_parse(v.network, &network, &ERRMSG_INIT), -ERR_INVALID);
    assert_string_equal(grant(s->w, "lab", "'fd00:1::5'"), "");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "lab"));
    const struct config_lease lease = lease_at(s, &s->laptop);
    assert_text(lease.network, VPN_IPV6_ONLY);
    assert_text(lease.network6, "fd00:1::/64");
    assert_string_equal(set_prefix(s->w, "lab", "none"), "network_prefix_not_applicable");
    assert_string_equal(ask(s->w, "vpn.route", "lab", "{'cidr':'fd00:1::5','action':'refuse'}"),
                        "route_policy_range_invalid");
    assert_non_null(strstr(fsm_doc_text(s->w, "detail"), "only IPv4"));
}

static void test_a_changed_prefix_reaches_routers_and_open_leases(void **state)
{
    static const char *const prefixes[] = {"fd00:1::/64", "fd00:1::/48", ""};
    struct scene *s = *state;
    assert_string_equal(create(s->w, "office", "'network':'10.20.0.0/16'"), "");
    assert_string_equal(grant(s->w, "office", "'10.20.3.7'"), "");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        assert_string_equal(
            set_prefix(s->w, "office", prefixes[i][0] == '\0' ? "none" : prefixes[i]), "");
        assert_text(subnet_at_router(s, "office").network6, prefixes[i]);
        assert_text(lease_at(s, &s->laptop).network6, prefixes[i]);
        assert_text(lease_at(s, &s->laptop).network, "10.20.0.0/16");
    }
    assert_int_equal(
        fsm_count(s->w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'vpn_ipv6_set'"),
        3);
}

static void test_an_exit_node_knows_the_prefix_of_its_disabled_subnet(void **state)
{
    struct scene *s = *state;
    struct mp_reader r;
    char id[UUID_TEXT_MAX];
    bool restricts = false;
    assert_string_equal(create(s->w, "out", "'network':'internet'"), "");
    assert_string_equal(create(s->w, "lab", "'network6':'2001:db8:1::/48'"), "");
    (void)snprintf(id, sizeof id, "%s", fsm_doc_text(s->w, "id"));
    assert_int_equal(vpn_restricts_exit(fsm_db(s->w->fsm), id, &restricts), 0);
    assert_true(restricts);
    assert_string_equal(ask(s->w, "vpn.disable", "lab", "{}"), "");
    assert_string_equal(set_prefix(s->w, "lab", "2001:db8:2::/48"), "");
    const struct config_vpn v = subnet_at_router(s, "out");
    assert_int_equal(v.disabled.count, 0);
    assert_int_equal(v.disabled6.count, 1);
    mp_reader_init(&r, v.disabled6.raw);
    assert_text(mp_get_str(&r, SIZE_MAX), "2001:db8:2::/48");
}

static void test_ipv6_rules_must_lie_in_the_subnet(void **state)
{
    static const struct {
        const char *resource, *rule, *reason;
    } cases[] = {
        {"office", "'fd00:1::5'", "access_rule_outside_network"},
        {"lab", "'10.20.3.7'", "access_rule_outside_network"},
        {"lab", "'fd00:2::5'", "access_rule_outside_network"},
        {"lab", "'::/0'", "access_rule_outside_network"},
        {"lab", "'fd00:1::/64:22'", "access_rule_invalid"},
        {"out", "'fd00:1::5'", "access_rule_outside_network"},
        {"out", "'tcp:[::/0]:443','2001:db8::/32','0.0.0.0/0'", ""},
        {"lab", "'tcp:[FD00:1:0::/64]:22'", ""},
    };
    struct scene *s = *state;
    assert_string_equal(create(s->w, "office", "'network':'10.20.0.0/16'"), "");
    assert_string_equal(create(s->w, "lab", "'network6':'fd00:1::/64'"), "");
    assert_string_equal(create(s->w, "out", "'network':'internet'"), "");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(grant(s->w, cases[i].resource, cases[i].rule), cases[i].reason);
    }
    assert_string_equal(fsm_doc_text(s->w, "access_rules"), "tcp:[fd00:1::/64]:22");
    assert_string_equal(set_prefix(s->w, "lab", "fd00:1::/80"), "network_prefix_in_use");
    assert_string_equal(set_prefix(s->w, "lab", "fd00:1::/48"), "");
}

/* A router skips each rule that its parser refuses. */
static bool lease_allows(const struct config_lease *lease,
                         int (*parse)(struct blob, struct access_rule *, struct errmsg *),
                         const struct access_endpoint *endpoint)
{
    struct mp_reader r;
    bool allows = false;
    assert_true(lease->serves_restricted);
    mp_reader_init(&r, lease->grants.raw);
    for (uint32_t i = 0; i < lease->grants.count; i++) {
        struct lease_grant g;
        struct access_rule rule;
        assert_int_equal(msg_decode(&lease_grant_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &g),
                         0);
        for (struct blob text; access_rules_next(&g.access_rules, &text);) {
            allows = allows || (parse(text, &rule, &ERRMSG_INIT) == 0 &&
                                access_rule_matches(&rule, endpoint));
        }
    }
    return allows;
}

static void test_each_family_has_its_own_rules_and_an_older_router_keeps_those_of_ipv4(void **state)
{
    static const struct {
        const char *terms; /* of a grant beside one for other addresses */
        bool ipv4, ipv6;
    } cases[] = {
        {"'to':['10.20.0.0/16']", true, false},
        {"'to':['fd00:1::/64']", false, true},
        {"'to':['fd00:1::5','10.20.3.7','[fd00:1::6]:22']", true, true},
        {"'max_session':'10m'", true, true},
    };
    const struct access_endpoint four = {.address = 0x0a140307};
    const struct access_endpoint six = {.ipv6 = true, .address6 = {0xfd, 0, 0, 1, [15] = 5}};
    struct scene *s = *state;
    assert_string_equal(create(s->w, "office", "'network':'10.20.0.0/16','network6':'fd00:1::/64'"),
                        "");
    assert_string_equal(grant(s->w, "office", "'10.20.9.9','fd00:1::9'"), "");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(ask(s->w, "team.create", "", "{'name':'dev'}"), "");
        assert_string_equal(ask(s->w, "team.add", "dev", "{'user':'ana'}"), "");
        assert_string_equal(
            ask(s->w, "grant.create", "", "{'team':'dev','resource':'office',%s}", cases[i].terms),
            "");
        const struct config_lease lease = lease_at(s, &s->router);
        assert_int_equal(lease_allows(&lease, access_rule_parse, &four), cases[i].ipv4);
        assert_int_equal(lease_allows(&lease, access_rule_parse, &six), cases[i].ipv6);
        assert_int_equal(lease_allows(&lease, access_rule_parse_ipv4, &four), cases[i].ipv4);
        assert_string_equal(ask(s->w, "team.delete", "dev", "{}"), "");
    }
}

static void test_sites_are_joined_only_by_ipv4(void **state)
{
    struct scene *s = *state;
    assert_string_equal(create(s->w, "office", "'network':'10.20.0.0/16'"), "");
    assert_string_equal(create(s->w, "plant", "'network':'10.30.0.0/16','network6':'fd00:3::/64'"),
                        "");
    assert_string_equal(create(s->w, "lab", "'network6':'fd00:1::/64'"), "");
    assert_string_equal(ask(s->w, "grant.create", "", "{'network':'office','resource':'lab'}"),
                        "site_address_family_unsupported");
    assert_string_equal(ask(s->w, "grant.create", "", "{'network':'lab','resource':'office'}"),
                        "site_address_family_unsupported");
    assert_string_equal(
        ask(s->w, "grant.create", "", "{'network':'office','resource':'plant','to':['fd00:3::5']}"),
        "access_rule_outside_network");
    assert_string_equal(ask(s->w, "grant.create", "", "{'network':'office','resource':'*'}"), "");
    assert_string_equal(ask(s->w, "grant.create", "", "{'network':'lab','resource':'*'}"), "");
    assert_int_equal(subnet_at_router(s, "office").joined.count, 1);
    assert_int_equal(subnet_at_router(s, "lab").joined.count, 0);
}

static int apply(struct fsm_world *w, const char *network6, const char *rule)
{
    char file[JSON_MAX];
    (void)snprintf(file, sizeof file,
                   "version: 1\npolicy: main\nnetworks: {lab: {network6: '%s', nodes: [router]}}\n"
                   "grants: {g: {user: ana, resource: lab, to: ['%s']}}\n",
                   network6, rule);
    return fsm_request(w, NULL, "policy.apply", "", file);
}

static void test_a_plan_changes_a_prefix_only_together_with_its_rules(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, apply(s->w, "fd00:1::/64", "fd00:1::5"));
    assert_int_equal(apply(s->w, "fd00:2::/64", "fd00:1::5"), -ERR_CONFLICT);
    fsm_must(s->w, apply(s->w, "fd00:2::/64", "fd00:2::5"));
    assert_text(subnet_at_router(s, "lab").network6, "fd00:2::/64");
}

static void test_level_30_refuses_ipv6_as_its_release_does(void **state)
{
    struct fsm_world *w = *state;
    struct admin ana;
    fsm_world_raise_to(w, LEVEL_30);
    (void)make_router(w);
    admin_make(w, 1, "ana", "organization_user", "acme", &ana);
    assert_string_equal(create(w, "out", "'network':'internet'"), "");
    assert_string_equal(create(w, "lab", "'network6':'fd00:1::/64'"), "unsupported");
    assert_string_equal(set_prefix(w, "out", "fd00:1::/64"), "unsupported");
    assert_string_equal(grant(w, "out", "'2001:db8::/32'"), "access_rule_invalid");
    pki_key_free(ana.key);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(test_a_subnet_needs_a_valid_free_prefix_and_ipv4_for_the_ipv4_options),
        SCENE_TEST(test_older_programs_find_no_prefix_in_a_subnet_without_ipv4),
        SCENE_TEST(test_a_changed_prefix_reaches_routers_and_open_leases),
        SCENE_TEST(test_an_exit_node_knows_the_prefix_of_its_disabled_subnet),
        SCENE_TEST(test_ipv6_rules_must_lie_in_the_subnet),
        SCENE_TEST(test_each_family_has_its_own_rules_and_an_older_router_keeps_those_of_ipv4),
        SCENE_TEST(test_sites_are_joined_only_by_ipv4),
        SCENE_TEST(test_a_plan_changes_a_prefix_only_together_with_its_rules),
        FSM_TEST(test_level_30_refuses_ipv6_as_its_release_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
