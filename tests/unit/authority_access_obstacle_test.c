/* The layers other than grants that can refuse a connection, as `rap access explain` reports them. */
#include "lib/explain_scene.h"

static void expect_obstacles(struct scene *s, const char *resource, const char *reasons)
{
    EXPECT("allow", "granted", .user = "ana", .resource = resource);
    EXPECT_COLUMN("obstacles", "reason", reasons);
}

/* Every user connects from the node desk. */
static struct scene *prepare(void **state)
{
    struct scene *s = *state;
    (void)fsm_make_node(&s->w, 3, "desk");
    (void)fsm_make_node(&s->w, 4, "gate8");
    run_sql(s, "UPDATE admin_devices SET node_id = (SELECT id FROM nodes WHERE name = 'desk')");
    fsm_must(&s->w,
             fsm_do(&s->w, CMD_NODE_HEALTH,
                    &(struct node_health){.node_id = s->host,
                                          .health = blob_str("healthy"),
                                          .capabilities = FSM_LIST("can_run_vpn_connector")}));
    MUST("role.assign", "", "{\"node\":\"gate7\",\"role\":\"vpn-connector\"}");
    MUST("vpn.create", "", "{\"name\":\"lab\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gate7\"]}");
    MUST("pool.create", "", "{\"name\":\"gates\"}");
    MUST("pool.add", "gates", "{\"node\":\"gate7\"}");
    MUST("pool.add", "gates", "{\"node\":\"gate8\"}");
    MUST("resource.create", "", "{\"name\":\"pooled\",\"protocol\":\"ssh\",\"pool\":\"gates\"}");
    grant(s, "user", "ana", "*", "");
    grant(s, "user", "ana", "lab", "");
    return s;
}

static void create_intent(struct scene *s, const char *policy, const char *from, const char *to,
                          const char *more)
{
    MUST("intent.create", "",
         "{\"name\":\"fence\",\"policy\":\"%s\",\"from\":\"%s\",\"to\":\"%s\"%s}", policy, from, to,
         more);
}

#define VIA_DIRECT ",\"via\":\"direct\""
#define SERVICE(name) ",\"service_class\":\"" name "\""

static void test_an_intent_is_an_obstacle_only_where_a_node_enforces_it(void **state)
{
    static const struct {
        const char *policy, *from, *to, *more, *resource, *reason;
    } rows[] = {
        {"deny", "any", "any", "", "web1", "intent_blocks"},
        {"deny", "any", "resource:web1", "", "web1", "intent_blocks"},
        {"deny", "any", "resource:pooled", "", "web1", "intent_blocks"},
        {"deny", "node:desk", "node:gate7", "", "web1", "intent_blocks"},
        {"deny", "node:gate8", "node:gate7", "", "web1", ""},
        {"deny", "org:acme", "any", "", "web1", ""},
        {"deny", "any", "node:gate7", "", "pooled", ""},
        {"deny", "any", "pool:gates", "", "pooled", "intent_blocks"},
        {"deny", "role:vpn-connector", "node:desk", "", "web1", "intent_blocks"},
        {"deny", "node:gate7", "any", VIA_DIRECT, "web1", ""},
        {"deny", "node:gate7", "any", SERVICE("remote_workspace"), "web1", ""},
        {"deny", "any", "any", SERVICE("remote_workspace"), "web1", "intent_blocks"},
        {"deny", "any", "any", SERVICE("remote_workspace"), "lab", ""},
        {"deny", "any", "any", SERVICE("vpn_packet"), "lab", "intent_blocks"},
        {"deny", "any", "any", SERVICE("synthetic"), "web1", ""},
        {"deny", "any", "any", VIA_DIRECT, "web1", "intent_limits_paths"},
        {"require", "any", "any", VIA_DIRECT, "web1", "intent_limits_paths"},
        {"avoid", "any", "any", VIA_DIRECT, "web1", ""},
    };
    struct scene *s = prepare(state);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        create_intent(s, rows[i].policy, rows[i].from, rows[i].to, rows[i].more);
        expect_obstacles(s, rows[i].resource, rows[i].reason);
        MUST("intent.delete", "fence", "{}");
    }
    create_intent(s, "deny", "node:desk", "node:gate7", "");
    MUST("node.disable", "gate8", "{\"reason\":\"repair\"}");
    expect_obstacles(s, "pooled", "intent_blocks");
    EXPECT_COLUMN("obstacles", "command", "rap intent disable fence");
    run_sql(s,
            "UPDATE admin_devices SET node_id = NULL, user_id = (SELECT id FROM admin_users WHERE "
            "login = 'ana') WHERE user_id = (SELECT id FROM admin_users WHERE login = 'aud')");
    expect_obstacles(s, "web1", "intent_blocks_device");
    MUST("intent.disable", "fence", "{}");
    expect_obstacles(s, "web1", "");
}

static void test_a_tenant_learns_the_names_of_its_own_intents_only(void **state)
{
    struct scene *s = prepare(state);
    grant(s, "user", "max", "acme/shop", "");
    create_intent(s, "deny", "any", "node:gate7", "");
    EXPECT("allow", "granted", .caller = &s->olga, .user = "max", .resource = "shop");
    EXPECT_COLUMN("obstacles", "reason", "intent_blocks");
    assert_false(mentions(s, "fence") || mentions(s, "gate7"));
    MUST("intent.delete", "fence", "{}");

    MUST("role.assign", "",
         "{\"node\":\"gate7\",\"role\":\"vpn-connector\",\"organization_id\":\"acme\"}");
    create_intent(s, "deny", "any", "node:desk", ",\"organization_id\":\"acme\"");
    EXPECT("allow", "granted", .caller = &s->olga, .user = "max", .resource = "shop");
    assert_true(mentions(s, "fence"));
    expect_unchanged_by_the_tenant_filter(s);
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1");
    EXPECT_COLUMN("obstacles", "detail",
                  "A routing intent blocks connections to the serving node.");
}

static void test_roles_routes_targets_and_entry_nodes_are_obstacles(void **state)
{
    struct scene *s = prepare(state);
    MUST("vpn.route", "lab", "{\"cidr\":\"10.20.7.0/24\",\"action\":\"refuse\"}");
    expect_obstacles(s, "lab", "ranges_refused");
    run_sql(s, "UPDATE node_role_assignments SET status = 'disabled' WHERE role = 'vpn-connector'");
    expect_obstacles(s, "lab", "router_role_missing|ranges_refused");
    make_resource(s, "screen", "vnc", "");
    expect_obstacles(s, "screen", "desktops_closed");
    make_resource(s, "raw", "tcp", ",\"target_ref\":\"10.0.0.5\"");
    expect_obstacles(s, "raw", "target_without_port");

    grant(s, "user", "ana", "acme/shop", "");
    run_sql(s, "UPDATE egress_pools SET organization_id = 'acme', targets = '10.1.0.0/16' WHERE "
               "name = 'gates';"
               "UPDATE organization_resources SET self_service = 1, target_ref = '10.1.0.5', "
               "node_id = NULL, egress_pool_id = (SELECT id FROM egress_pools WHERE name = "
               "'gates') WHERE name = 'shop'");
    expect_obstacles(s, "shop", "");
    run_sql(s, "UPDATE egress_pools SET targets = '10.2.0.0/16' WHERE name = 'gates'");
    expect_obstacles(s, "shop", "target_outside_pool");

    MUST("node.disable", "desk", "{\"reason\":\"lost\"}");
    expect_obstacles(s, "web1", "entry_node_disabled");
    EXPECT_COLUMN("obstacles", "command", "rap node enable desk");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_intent_is_an_obstacle_only_where_a_node_enforces_it),
        TEST(test_a_tenant_learns_the_names_of_its_own_intents_only),
        TEST(test_roles_routes_targets_and_entry_nodes_are_obstacles),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
