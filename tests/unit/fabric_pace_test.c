/* When a far data connection sends. */
#include "fabric/pace.h"

#include <setjmp.h>
#include <cmocka.h>

#define MS 1000000ULL
#define START_NS (5000 * MS)

/* 10 MB/s and 20 ms. */
static const struct pace_way fast = {.quantum_bytes = 10000,
                                     .window_bytes = 400000,
                                     .smoothed_rtt_ns = 21 * MS,
                                     .min_rtt_ns = 20 * MS};

/* The kilobytes of a second of a sender that always has data, and whose timer comes late_ns late. */
static uint64_t kb_in_a_second(struct pace p, struct pace_way way, uint64_t late_ns)
{
    uint64_t bytes = 0;
    p.next_ns = START_NS;
    for (uint64_t now = START_NS; now < START_NS + 1000 * MS;) {
        pace_sent(&p, &way, way.quantum_bytes, now);
        assert_true(p.own);
        bytes += way.quantum_bytes;
        now = p.next_ns > now ? p.next_ns + late_ns : now;
    }
    return bytes / 1000;
}

static void test_way_without_a_queue_gets_half_as_much_again(void **state)
{
    (void)state;
    assert_in_range(kb_in_a_second((struct pace){0}, fast, 0), 14900, 15100);
    assert_in_range(kb_in_a_second((struct pace){0}, fast, 7 * MS), 14800, 15100);
}

static void test_way_with_a_queue_gets_what_it_carries(void **state)
{
    (void)state;
    struct pace_way way = fast;
    way.smoothed_rtt_ns = 26 * MS;
    assert_in_range(kb_in_a_second((struct pace){0}, way, 0), 9900, 10100);
}

static void test_rate_that_the_quantum_does_not_tell_follows_from_the_window(void **state)
{
    (void)state;
    const struct pace_way very_fast = {65536, 8000000, 20 * MS, 20 * MS, false};
    const struct pace_way slow = {2400, 8000, 20 * MS, 20 * MS, false};
    assert_in_range(kb_in_a_second((struct pace){0}, very_fast, 0), 495000, 505000);
    assert_in_range(kb_in_a_second((struct pace){.own = true}, slow, 0), 495, 505);
}

static void test_round_trip_of_a_peer_that_was_frozen_holds_back_no_acknowledgement(void **state)
{
    (void)state;
    struct pace p = {.next_ns = START_NS};
    struct pace_way way = fast;
    way.smoothed_rtt_ns = 5000 * MS;
    pace_sent(&p, &way, way.quantum_bytes, START_NS);
    assert_in_range(p.next_ns, START_NS, START_NS + 25 * MS);
}

static void test_pause_is_made_up_for_by_one_burst_at_most(void **state)
{
    (void)state;
    struct pace p = {0};
    uint64_t bytes = 0;
    for (; p.next_ns <= START_NS; bytes += fast.quantum_bytes) {
        pace_sent(&p, &fast, fast.quantum_bytes, START_NS);
    }
    assert_in_range(bytes, 130000, 150000);
}

static void test_new_and_slow_connections_are_left_to_the_library(void **state)
{
    (void)state;
    const struct pace_way ways[] = {{33333, 14000, 50 * MS, UINT64_MAX, false},
                                    {33333, 14000, 20 * MS, 20 * MS, false},
                                    {2400, 400000, 20 * MS, 20 * MS, false}};
    for (size_t i = 0; i < ARRAY_SIZE(ways); i++) {
        struct pace p = {0};
        pace_sent(&p, &ways[i], 1200, START_NS);
        assert_false(p.own);
        assert_int_equal(p.next_ns, 0);
    }
}

/* Sends a megabyte, of which so many packets are lost. */
static void lose(struct pace *p, const struct pace_way *way, uint64_t packets, uint64_t now_ns)
{
    pace_sent(p, way, 1000000, now_ns);
    assert_true(pace_wants_losses(p, way, now_ns));
    pace_note_losses(p, p->lost + packets, now_ns);
}

static void test_sender_that_waits_for_its_source_is_hardly_paced_until_it_loses(void **state)
{
    (void)state;
    struct pace p = {0};
    struct pace_way way = fast;
    way.drained = true;
    assert_true(kb_in_a_second(p, way, 0) > 100000);
    lose(&p, &way, 10, START_NS);
    assert_in_range(kb_in_a_second(p, way, 0), 14900, 15100);
}

static void test_bursts_shrink_only_under_heavy_loss_at_a_short_queue(void **state)
{
    (void)state;
    struct pace p = {0};
    const struct pace_way long_queue = {65536, 8000000, 30 * MS, 20 * MS, false};
    lose(&p, &fast, 10, 1000 * MS);
    lose(&p, &long_queue, 100, 1100 * MS);
    assert_int_equal(pace_burst_bytes(&p, 65536), 65536);
    for (uint64_t ms = 2000; ms < 3000; ms += 100) {
        lose(&p, &fast, 100, ms * MS);
    }
    assert_int_equal(pace_burst_bytes(&p, 65536), 2048);
    for (uint64_t ms = 3000; ms < 8000; ms += 100) {
        lose(&p, &fast, 0, ms * MS);
    }
    assert_int_equal(pace_burst_bytes(&p, 65536), 65536);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_way_without_a_queue_gets_half_as_much_again),
        cmocka_unit_test(test_way_with_a_queue_gets_what_it_carries),
        cmocka_unit_test(test_rate_that_the_quantum_does_not_tell_follows_from_the_window),
        cmocka_unit_test(test_round_trip_of_a_peer_that_was_frozen_holds_back_no_acknowledgement),
        cmocka_unit_test(test_pause_is_made_up_for_by_one_burst_at_most),
        cmocka_unit_test(test_new_and_slow_connections_are_left_to_the_library),
        cmocka_unit_test(test_sender_that_waits_for_its_source_is_hardly_paced_until_it_loses),
        cmocka_unit_test(test_bursts_shrink_only_under_heavy_loss_at_a_short_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
