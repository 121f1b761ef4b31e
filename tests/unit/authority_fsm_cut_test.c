/* What every node is told about relays: the list, and that it moves when it should - a majority signs it,
 * so it may change with the cluster's config_version only. */
#include "lib/fsm_fixture.h"

#include "authority/nouns/membership/node.h"
#include "authority/state/fsm_cut.h"
#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

static uint64_t config_index(struct fsm_world *w)
{
    struct fsm_position pos;
    fsm_position(w->fsm, &pos);
    return pos.config_index;
}

/* The relays that a configuration lists now, besides the authority; ret: the last of them. */
static uint32_t relays(struct fsm_world *w, struct config_relay *ret, char address[64])
{
    struct cut c;
    struct mp_reader r;
    struct fsm_fake seed;
    struct config_relay relay;
    uint32_t count = 0;
    fsm_fake(1, &seed);
    cut_init(&c);
    assert_int_equal(cut_cluster(fsm_db(w->fsm), fsm_level(w->fsm), &c), 0);
    mp_reader_init(&r, c.body.relays.raw);
    for (uint32_t i = 0; i < c.body.relays.count; i++) {
        assert_int_equal(msg_decode(&config_relay_desc, MSG_STRICT, mp_get_bin(&r, 4096), &relay),
                         0);
        if (!uuid_equal(&relay.node_id, &seed.id)) {
            *ret = relay;
            (void)snprintf(address, 64, "%.*s", (int)ret->address.len,
                           (const char *)ret->address.data);
            count++;
        }
    }
    cut_fini(&c);
    return count;
}

static bool authority_relays(struct fsm_world *w)
{
    struct cut c;
    struct config_relay relay;
    char address[64];
    cut_init(&c);
    assert_int_equal(cut_cluster(fsm_db(w->fsm), fsm_level(w->fsm), &c), 0);
    uint32_t count = c.body.relays.count;
    cut_fini(&c);
    return count > relays(w, &relay, address);
}

static int assign(struct fsm_world *w, struct uuid node, uint32_t id, const char *role,
                  const char *org)
{
    return fsm_do(w, CMD_ROLE_ASSIGN,
                  &(struct role_assign){.assignment_id = fsm_fake_id(5, id),
                                        .node_id = node,
                                        .role = blob_str(role),
                                        .organization_id = blob_str(org)});
}

static int report(struct fsm_world *w, struct uuid node, const char *address)
{
    return fsm_do(w, CMD_NODE_HEALTH,
                  &(struct node_health){.node_id = node,
                                        .health = blob_str("healthy"),
                                        .address = blob_str(address)});
}

static void test_relays_are_listed_and_move_the_clusters_version(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64] = "";
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    uint64_t before = config_index(w);
    assert_int_equal(relays(w, &relay, address), 0);
    assert_int_equal(assign(w, n, 1, "relay-node", ""), 0);
    assert_true(config_index(w) > before);
    assert_int_equal(relays(w, &relay, address), 1);
    assert_true(uuid_equal(&relay.node_id, &n));
    assert_string_equal(address, "192.0.2.1:7400");
    assert_int_equal(relay.roles, CONFIG_RELAY_NODE);
    before = config_index(w);
    assert_int_equal(report(w, n, "192.0.2.2:7400"), 0);
    assert_true(config_index(w) > before);
    assert_int_equal(relays(w, &relay, address), 1);
    assert_string_equal(address, "192.0.2.2:7400");
    before = config_index(w);
    assert_int_equal(fsm_do(w, CMD_ROLE_UNASSIGN,
                            &(struct role_unassign){.node_id = n, .role = blob_str("relay-node")}),
                     0);
    assert_true(config_index(w) > before);
    assert_int_equal(relays(w, &relay, address), 0);
}

/* The relays in the node's own part of its configuration. Each must be acme's. */
static uint32_t acme_relays(struct fsm_world *w, struct uuid node)
{
    struct cut c;
    struct mp_reader r;
    struct config_relay relay;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &node, &c), 0);
    const uint32_t count = c.body.organization_relays.count;
    mp_reader_init(&r, c.body.organization_relays.raw);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(
            msg_decode(&config_relay_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &relay), 0);
        assert_true(blob_equal(relay.organization_id, blob_str("acme")));
    }
    cut_fini(&c);
    return count;
}

static void test_level_30_moves_an_organizations_relay_to_its_nodes(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64];
    fsm_world_raise_to(w, LEVEL_29);
    struct uuid n = fsm_make_node(w, 21, "alpha");
    struct uuid own = fsm_make_node(w, 22, "own");
    struct uuid foreign = fsm_make_node(w, 23, "foreign");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    assert_int_equal(assign(w, n, 1, "relay-node", "acme"), 0);
    const struct uuid hosts[] = {own, foreign};
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                           &(struct node_health){.node_id = hosts[i],
                                                 .health = blob_str("healthy"),
                                                 .capabilities = fsm_list(capability_names)}));
    }
    assert_int_equal(assign(w, own, 2, "update-cache", "acme"), 0);
    assert_int_equal(assign(w, foreign, 3, "update-cache", "globex"), 0);
    assert_int_equal(relays(w, &relay, address), 1);
    const uint64_t before = config_index(w);
    fsm_world_raise(w);
    assert_int_equal(relays(w, &relay, address), 0);
    assert_int_equal(acme_relays(w, own), 1);
    assert_int_equal(acme_relays(w, foreign), 0);
    assert_true(config_index(w) > before);
    assert_true(node_config_index(w->fsm, &own) == w->index);
}

static void test_a_relay_for_everybody_is_not_narrowed_by_one_for_an_organization(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64];
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    assert_int_equal(assign(w, n, 1, "relay-node", "acme"), 0);
    assert_int_equal(relays(w, &relay, address), 0);
    assert_int_equal(acme_relays(w, n), 1);
    assert_int_equal(assign(w, n, 2, "core-mesh", ""), 0);
    assert_int_equal(acme_relays(w, n), 0);
    assert_int_equal(relays(w, &relay, address), 1);
    assert_int_equal(relay.organization_id.len, 0);
    assert_int_equal(relay.roles, CONFIG_RELAY_NODE | CONFIG_CORE_MESH);
}

static void test_authorities_relay_until_others_do(void **state)
{
    struct fsm_world *w = *state;
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    assert_true(authority_relays(w));
    assert_int_equal(assign(w, n, 1, "relay-node", "acme"), 0);
    assert_true(authority_relays(w)); /* who belongs to nobody has no other */
    assert_int_equal(assign(w, n, 2, "relay-node", ""), 0);
    assert_false(authority_relays(w));
    assert_int_equal(fsm_do(w, CMD_NODE_REVOKE,
                            &(struct node_revoke){.node_id = n, .reason = blob_str("stolen")}),
                     0);
    assert_true(authority_relays(w));
}

static void test_authorities_relay_for_hosts_beside_nodes_that_take_in_computers(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64];
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    uint64_t before = config_index(w);
    assert_int_equal(assign(w, n, 1, "entry-node", ""), 0);
    assert_true(config_index(w) > before); /* everybody is told */
    assert_true(authority_relays(w));
    assert_int_equal(relays(w, &relay, address), 1);
    assert_int_equal(relay.roles, CONFIG_ENTRY_NODE);
}

static void test_a_revoked_relay_is_not_listed(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64];
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    assert_int_equal(assign(w, n, 1, "relay-node", ""), 0);
    assert_int_equal(relays(w, &relay, address), 1);
    assert_int_equal(fsm_do(w, CMD_NODE_REVOKE,
                            &(struct node_revoke){.node_id = n, .reason = blob_str("stolen")}),
                     0);
    assert_int_equal(relays(w, &relay, address), 0);
}

static void test_an_older_state_says_nothing_of_relays(void **state)
{
    struct fsm_world *w = *state;
    struct config_relay relay;
    char address[64];
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(report(w, n, "192.0.2.1:7400"), 0);
    uint64_t before = config_index(w);
    assert_int_equal(assign(w, n, 1, "relay-node", ""), 0);
    assert_int_equal(config_index(w), before);
    assert_int_equal(relays(w, &relay, address), 0);
    fsm_world_raise(w); /* and then it does, for everybody at once */
    assert_true(config_index(w) > before);
    assert_int_equal(relays(w, &relay, address), 1);
}

/* --- what it costs --- */

static int count_step(void *steps)
{
    (*(uint64_t *)steps)++;
    return 0;
}

/* SQLite's own steps: the same for the same rows. */
static uint64_t steps_of_the_clusters_part(struct fsm_world *w)
{
    struct cut c;
    uint64_t steps = 0;
    cut_init(&c);
    sqlite3_progress_handler(db_handle(fsm_db(w->fsm)), 1, count_step, &steps);
    assert_int_equal(cut_cluster(fsm_db(w->fsm), fsm_level(w->fsm), &c), 0);
    sqlite3_progress_handler(db_handle(fsm_db(w->fsm)), 0, NULL, NULL);
    cut_fini(&c);
    return steps;
}

/* It is cut on every authority for each revocation, so no member may cost anything by being there. */
static void test_the_clusters_part_costs_the_same_with_many_members(void **state)
{
    struct fsm_world *w = *state;
    struct errmsg em;
    struct uuid n = fsm_make_node(w, 21, "alpha");
    assert_int_equal(fsm_do(w, CMD_MEMBERSHIP_SET,
                            &(struct membership_set){
                                .node_id = n, .disabled = true, .reason = blob_str("on leave")}),
                     0);
    (void)steps_of_the_clusters_part(w); /* A newer SQLite also counts the preparation. */
    uint64_t before = steps_of_the_clusters_part(w);
    assert_int_equal(
        db_exec(fsm_db(w->fsm),
                "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)"
                " INSERT INTO nodes (id, name, fingerprint, enrollment_status, health_status,"
                " identity_state) SELECT 'n' || i, 'n' || i, 'f' || i, 'enrolled', 'healthy',"
                " 'active' FROM n;"
                "INSERT INTO cluster_memberships (cluster_id, node_id, membership_status,"
                " joined_at) SELECT 'c', id, 'active', 0 FROM nodes WHERE id LIKE 'n%'",
                &em),
        0);
    assert_int_equal(steps_of_the_clusters_part(w), before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_relays_are_listed_and_move_the_clusters_version),
        FSM_TEST(test_level_30_moves_an_organizations_relay_to_its_nodes),
        FSM_TEST_RAISED(test_a_relay_for_everybody_is_not_narrowed_by_one_for_an_organization),
        FSM_TEST_RAISED(test_authorities_relay_until_others_do),
        FSM_TEST_RAISED(test_authorities_relay_for_hosts_beside_nodes_that_take_in_computers),
        FSM_TEST_RAISED(test_a_revoked_relay_is_not_listed),
        FSM_TEST_RAISED(test_the_clusters_part_costs_the_same_with_many_members),
        FSM_TEST(test_an_older_state_says_nothing_of_relays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
