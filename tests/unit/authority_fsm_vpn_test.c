/* Networks in the state: who may own one, and the token that rises with each other owner. */
#include "lib/fsm_fixture.h"

#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

static struct uuid connector(struct fsm_world *w, uint32_t n)
{
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", n);
    const struct uuid node = fsm_make_node(w, 20 + n, name);
    static const char *const can[] = {"can_run_vpn_connector", NULL};
    assert_int_equal(fsm_do(w, CMD_NODE_HEALTH,
                            &(struct node_health){.node_id = node,
                                                  .health = blob_str("healthy"),
                                                  .capabilities = fsm_list(can)}),
                     0);
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN,
                            &(struct role_assign){.assignment_id = fsm_fake_id(5, n),
                                                  .node_id = node,
                                                  .role = blob_str("vpn-connector")}),
                     0);
    return node;
}

static void create(struct fsm_world *w, const char *const *nodes)
{
    assert_int_equal(fsm_do(w, CMD_VPN_CREATE,
                            &(struct vpn_create){.vpn_id = fsm_fake_id(70, 1),
                                                 .pool_id = fsm_fake_id(71, 1),
                                                 .name = blob_str("office"),
                                                 .network = blob_str("10.20.0.0/16"),
                                                 .nodes = fsm_list(nodes)}),
                     0);
}

static int add(struct fsm_world *w, struct uuid node)
{
    return fsm_do(w, CMD_POOL_MEMBER,
                  &(struct pool_member){.pool_id = fsm_fake_id(71, 1), .node_id = node});
}

static int take(struct fsm_world *w, struct uuid node, uint64_t token, bool asked)
{
    const char *kind = w->actor_kind;
    w->actor_kind = "system";
    int rc = fsm_do(
        w, CMD_VPN_TAKE,
        &(struct vpn_take){
            .vpn_id = fsm_fake_id(70, 1), .node_id = node, .token = token, .asked = asked});
    w->actor_kind = kind;
    return rc;
}

static void test_of_two_that_take_over_one_wins_and_only_who_may(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    const struct uuid n2 = connector(w, 2), n3 = connector(w, 3), late = connector(w, 4);
    const struct uuid plain = fsm_make_node(w, 40, "plain");
    create(w, (const char *const[]){"n1", "n2", "n3", NULL});
    assert_int_equal(take(w, late, 1, true), -ERR_NOT_FOUND);
    assert_int_equal(take(w, n2, 1, false), 0);
    assert_int_equal(take(w, n3, 1, true), -ERR_CONFLICT);
    w->now_ms += 1000;
    assert_int_equal(add(w, plain), 0);
    assert_int_equal(take(w, plain, 2, true), -ERR_CONFLICT);
    assert_int_equal(add(w, late), 0);
    assert_int_equal(take(w, late, 2, false), -ERR_CONFLICT);
    assert_int_equal(take(w, late, 2, true), 0);
    assert_int_equal(fsm_count(w, "SELECT token FROM vpn_connections"), 3);
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'vpn_taken_over'"),
        2);
}

static void test_no_more_nodes_lead_to_a_network_than_are_told_of(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    for (uint32_t n = 2; n <= VPN_NODES_MAX; n++) {
        assert_int_equal(add(w, connector(w, n)), 0);
    }
    assert_int_equal(add(w, connector(w, VPN_NODES_MAX + 1)), -ERR_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_of_two_that_take_over_one_wins_and_only_who_may),
        FSM_TEST_RAISED(test_no_more_nodes_lead_to_a_network_than_are_told_of),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
