/* The leader of a large cluster keeps its observations, including the list of single points of failure, for five seconds. */
#include "authority/node_api/observation.h"

#include "authority/node_api/serve.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define LARGE_CLUSTER_NODES 200

/* Stores a list, as the first request for it does. Returns whether an earlier one was there. */
static bool request_list(struct authority *a)
{
    struct observation *o = observation_acquire(a);
    const bool was_cached = o->single_points.len > 0;
    buf_add_str(&o->single_points, "list");
    observation_release(a, o);
    return was_cached;
}

static void test_only_a_large_cluster_keeps_the_list_and_only_for_five_seconds(void **state)
{
    (void)state;
    struct fsm_world w;
    struct serving serve = {.members_known = true};
    struct authority *a = xcalloc(1, sizeof *a);
    struct live_node *nodes = xcalloc(LARGE_CLUSTER_NODES, sizeof *nodes);
    fsm_world_init(&w);
    fsm_world_raise(&w);
    a->fsm = w.fsm;
    a->serve = &serve;
    for (uint32_t i = 0; i < LARGE_CLUSTER_NODES; i++) {
        if (i >= LARGE_CLUSTER_NODES - 2) {
            assert_false(request_list(a));
        }
        nodes[i].node_id = fsm_fake_id(77, i);
        HASH_ADD(hh, serve.live, node_id, sizeof nodes[i].node_id, &nodes[i]);
    }
    assert_false(request_list(a));
    serve.observation->made_ms = authority_mono_ms() - 1000;
    assert_true(request_list(a));
    serve.observation->made_ms = authority_mono_ms() - 5000;
    assert_false(request_list(a));
    observation_forget(a);
    assert_false(request_list(a));
    observation_forget(a);
    HASH_CLEAR(hh, serve.live);
    free(nodes);
    free(a);
    fsm_world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_large_cluster_keeps_the_list_and_only_for_five_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
