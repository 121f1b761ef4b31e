/* What a session costs that nobody uses. */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "fabric/fabric_impl.h"

#include <setjmp.h>
#include <cmocka.h>

#define IDLE_S 120

static void run_for(struct echo_world *w, const struct fabric_node *n, uint64_t seconds)
{
    for (uint64_t end = n->f->now_ns + seconds * 1000 * NS_PER_MS; n->f->now_ns < end;) {
        assert_true(fabric_world_turn(&w->w));
    }
}

static void test_idle_session_is_asked_by_the_end_that_dialled(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node_opts o = {.issuer = w->a, .keepalive_ms = 1000, .dead_ms = 4000};
    struct fabric_node *to = echo_add(w, o);
    struct fabric_node *from = echo_add(w, o);
    fabric_world_introduce(from, to);
    assert_int_equal(echo_try(from, to), 0);
    struct fabric_counters before;
    struct fabric_counters after;
    fabric_counters(from->f, &before);
    run_for(w, to, IDLE_S);
    fabric_counters(from->f, &after);
    assert_int_equal(from->downs + to->downs, 0);
    assert_true(fabric_peer_connected(to->f, &from->id));
    /* Every two seconds an answer, and no question. */
    assert_in_range(after.packets_in - before.packets_in, IDLE_S / 2 - 10, IDLE_S / 2 + 10);
}

static int no_way(void *data, const struct uuid *to, enum overlay_class class,
                  const struct uuid *avoid, struct uuid *ret)
{
    (void)data;
    (void)to;
    (void)class;
    (void)avoid;
    (void)ret;
    return -ERR_UNREACHABLE;
}

static bool nobody_relays(void *data, const struct uuid *node)
{
    (void)data;
    (void)node;
    return false;
}

static void answer_nothing(void *data, struct fabric_request *rq, struct blob body)
{
    (void)data;
    (void)body;
    fabric_answer(rq, 0, blob_of(NULL, 0));
}

static void expect_answer(struct fabric_call *call, int rc, struct blob body)
{
    (void)call;
    (void)body;
    assert_int_equal(rc, 0);
}

/* How many packets the called end gets in the five seconds from a call on. */
static uint64_t packets_of_a_call(struct echo_world *w, bool routine)
{
    const struct fabric_overlay overlay = {.next_hop = no_way, .may_relay = nobody_relays};
    struct fabric_node_opts o = {.issuer = w->a, .keepalive_ms = 1000, .dead_ms = 4000};
    struct fabric_node *to = echo_add(w, o);
    struct fabric_node *from = echo_add(w, o);
    struct fabric_call call = {.routine = routine};
    fabric_set_overlay(to->f, &overlay);
    fabric_set_overlay(from->f, &overlay);
    fabric_serve(to->f, &(struct fabric_service){.name = "beat",
                                                 .flags = routine ? FABRIC_SVC_ROUTINE : 0,
                                                 .request = answer_nothing});
    fabric_world_introduce(from, to);
    assert_int_equal(echo_try(from, to), 0);
    run_for(w, to, 10);
    const uint64_t before = to->f->counters.packets_in;
    assert_int_equal(
        fabric_call_start(from->f, &call, &to->id, "beat", blob_of(NULL, 0), 1000, expect_answer),
        0);
    run_for(w, to, 5);
    assert_true(call.answered);
    return to->f->counters.packets_in - before;
}

static void test_routine_call_leaves_its_session_idle(void **state)
{
    assert_in_range(packets_of_a_call(*state, true), 5, 10);
    assert_in_range(packets_of_a_call(*state, false), 15, 40);
}

static bool to_has_noticed(void *node)
{
    return ((struct fabric_node *)node)->downs == 1;
}

static void test_end_that_only_listens_notices_a_death_as_soon(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node_opts o = {.issuer = w->a, .keepalive_ms = 1000, .dead_ms = 4000};
    struct fabric_node *to = echo_add(w, o);
    struct fabric_node *from = echo_add(w, o);
    fabric_world_introduce(from, to);
    assert_int_equal(echo_try(from, to), 0);
    uint64_t died_ns = to->f->now_ns;
    fabric_node_close(from, true);
    fabric_world_run(&w->w, to_has_noticed, to);
    assert_in_range(to->f->now_ns - died_ns, 0, 4500 * NS_PER_MS);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, echo_setup, echo_teardown)
    const struct CMUnitTest tests[] = {
        T(test_idle_session_is_asked_by_the_end_that_dialled),
        T(test_routine_call_leaves_its_session_idle),
        T(test_end_that_only_listens_notices_a_death_as_soon),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
