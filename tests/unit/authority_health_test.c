/* When the leader declares a node offline. */
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "lib/core_cluster.h"
#include "lib/fsm_fixture.h"

#include <limits.h>
#include <setjmp.h>
#include <cmocka.h>

static uint64_t mono_ms = 1000000;
static unsigned offline_proposals;

/* Every reading is later than the one before, as on a busy leader. */
uint64_t __wrap_clock_mono_ms(void);
uint64_t __wrap_clock_mono_ms(void)
{
    return ++mono_ms;
}

/* No node sends a heartbeat, so each change of health declares a node offline. */
static void count_proposal(struct authority *a, const struct authority_call *call)
{
    (void)a;
    offline_proposals += strcmp(call->method, "node.health") == 0;
    call->cb(call->data, 0, blob_str(""));
}

static void tick_after(struct authority *a, uint64_t ms)
{
    mono_ms += ms;
    health_tick(a);
}

static void test_new_member_is_offline_only_after_three_missed_heartbeats(void **state)
{
    struct fsm_world *w = *state;
    struct core_cluster c = {0};
    struct core_status status;
    core_cluster_init(&c, 1, 1);
    /* The leader neither reports itself nor calls silent nodes. */
    struct serving sv = {.self_busy = true, .node_calls = UINT_MAX};
    struct authority a = {.call = count_proposal,
                          .fsm = w->fsm,
                          .serve = &sv,
                          .core = c.nodes[core_cluster_elect(&c)].core,
                          .state_known = true};
    const uint64_t interval_ms = health_interval_ms(&a);
    core_status(a.core, &status);
    w->term = status.term;
    health_became_leader(&a);
    (void)fsm_make_node(w, 7, "n7");

    tick_after(&a, 0);
    assert_true(sv.members_known);
    assert_int_equal(offline_proposals, 0);
    tick_after(&a, 2 * interval_ms);
    assert_int_equal(offline_proposals, 0);
    tick_after(&a, interval_ms);
    assert_int_equal(offline_proposals, HASH_COUNT(sv.live));
    health_fini(&a);
    core_cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_new_member_is_offline_only_after_three_missed_heartbeats),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
