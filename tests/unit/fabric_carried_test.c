/* Where UDP is not answered, packets go by a record pipe (fabric/carried.h). */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "base/net/record_pipe.h"
#include "fabric/fabric_impl.h"
#include "wire/http/carrier.h"

#include <setjmp.h>
#include <cmocka.h>

struct way { /* the other end of the last pipe */
    struct record_pipe *pipe;
    unsigned asked;
};

static struct record_pipe *carry(void *data)
{
    struct way *w = data;
    if (w->asked++ > 0) {
        record_pipe_close(w->pipe, RECORD_END_THREAD);
    }
    w->pipe = record_pipe_new();
    assert_non_null(w->pipe);
    return w->pipe;
}

static bool is_asked(void *way)
{
    return ((struct way *)way)->asked > 0;
}

/* A node whose authority hears nothing over UDP, and which has asked for another way. */
static struct fabric_node *in_the_dark(struct echo_world *w, struct way *way)
{
    struct fabric_node *n = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_node_net(w->a)->drop_permille = 1000;
    fabric_set_carry(n->f, carry, way);
    fabric_world_introduce(n, w->a);
    fabric_peer_keep(n->f, &w->a->id, true);
    fabric_world_run(&w->w, is_asked, way);
    return n;
}

static uint64_t seconds_until_asked_again(struct echo_world *w, const struct fabric_node *n,
                                          const struct way *way)
{
    const uint64_t start_ns = n->f->now_ns;
    const unsigned before = way->asked;
    while (way->asked == before && n->f->now_ns - start_ns < 600 * 1000 * NS_PER_MS) {
        assert_true(fabric_world_turn(&w->w));
    }
    return (n->f->now_ns - start_ns) / (1000 * NS_PER_MS);
}

/* As when the network changed right then: TCP would take a quarter of an hour to notice. */
static void test_a_way_that_never_says_where_it_leads_is_given_up(void **state)
{
    struct echo_world *w = *state;
    struct way way = {0};
    struct fabric_node *n = in_the_dark(w, &way);
    assert_in_range(seconds_until_asked_again(w, n, &way), 30, 70);
    record_pipe_close(way.pipe, RECORD_END_THREAD);
}

static void test_a_way_that_falls_silent_is_given_up(void **state)
{
    struct echo_world *w = *state;
    struct way way = {0};
    struct uuid to;
    const uint8_t head[CARRIER_HEAD] = {0};
    struct fabric_node *n = in_the_dark(w, &way);
    record_pipe_send(way.pipe, RECORD_END_THREAD, blob_of(head, sizeof head),
                     blob_of(w->a->id.b, sizeof to.b));
    while (!fabric_carried_to(n->f, &to)) {
        assert_true(fabric_world_turn(&w->w));
    }
    assert_memory_equal(to.b, w->a->id.b, sizeof to.b);
    assert_in_range(seconds_until_asked_again(w, n, &way), 4, 10);
    record_pipe_close(way.pipe, RECORD_END_THREAD);
}

static void run_for_ms(struct echo_world *w, const struct fabric_node *n, uint64_t ms)
{
    for (const uint64_t start_ns = n->f->now_ns; n->f->now_ns - start_ns < ms * NS_PER_MS;) {
        assert_true(fabric_world_turn(&w->w));
    }
}

static void test_udp_counts_again_only_when_large_packets_also_come_back(void **state)
{
    struct echo_world *w = *state;
    struct way way = {0};
    struct uuid to;
    const uint8_t head[CARRIER_HEAD] = {0};
    struct fabric_node *n = in_the_dark(w, &way);
    fabric_node_net(w->a)->drop_permille = 0;
    fabric_node_net(n)->drop_above = CARRIED_PROBE_BYTES - 1;
    record_pipe_send(way.pipe, RECORD_END_THREAD, blob_of(head, sizeof head),
                     blob_of(w->a->id.b, sizeof to.b));
    run_for_ms(w, n, 1000);
    assert_true(fabric_carried_to(n->f, &to));
    fabric_node_net(n)->drop_above = 0;
    run_for_ms(w, n, 2500);
    assert_false(fabric_carried_to(n->f, &to));
    record_pipe_close(way.pipe, RECORD_END_THREAD);
}

static void test_a_handshake_with_only_small_replies_is_silent(void **state)
{
    struct echo_world *w = *state;
    struct way way = {0};
    struct fabric_node *n = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    w->a->f->cfg.limits.retry_above = 0; /* Each dial gets a Retry, which is small. */
    fabric_node_net(n)->drop_above = CARRIED_PROBE_BYTES - 1;
    fabric_world_introduce(n, w->a);
    fabric_peer_keep(n->f, &w->a->id, true);
    while (n->f->counters.packets_in == 0) {
        assert_true(fabric_world_turn(&w->w));
    }
    fabric_set_carry(n->f, carry, &way);
    run_for_ms(w, n, 700);
    assert_int_equal(way.asked, 1);
    record_pipe_close(way.pipe, RECORD_END_THREAD);
}

static void test_a_session_that_only_looks_up_does_not_prevent_the_fallback(void **state)
{
    struct echo_world *w = *state;
    struct way way = {0};
    struct fabric_node *n = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_set_carry(n->f, carry, &way);
    fabric_world_introduce(n, w->a);
    fabric_world_introduce(n, w->b);
    fabric_node_net(w->b)->drop_permille = 1000;
    fabric_peer_keep(n->f, &w->a->id, true);
    fabric_peer_keep(n->f, &w->b->id, true);
    run_for_ms(w, n, 25000);
    assert_int_equal(way.asked, 0);
    fabric_node_net(n)->drop_above = CARRIED_PROBE_BYTES - 1;
    assert_in_range(seconds_until_asked_again(w, n, &way), 0, 20);
    record_pipe_close(way.pipe, RECORD_END_THREAD);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, echo_setup, echo_teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_way_that_never_says_where_it_leads_is_given_up),
        T(test_a_way_that_falls_silent_is_given_up),
        T(test_udp_counts_again_only_when_large_packets_also_come_back),
        T(test_a_handshake_with_only_small_replies_is_silent),
        T(test_a_session_that_only_looks_up_does_not_prevent_the_fallback),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
