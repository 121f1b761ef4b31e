/* The window on a simulated path, and the division of memory. */
#include "stream/duct_budget.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HISTORY_MS 1024
#define FRAME_BYTES 60000

struct path {
    uint64_t round_trip_ms, link_bytes_per_ms;
    uint64_t reader_bytes_per_ms; /* 0: unlimited */
    struct duct_window window;
    uint64_t now_ms, longest_ms, arrived, written, granted;
    uint64_t granted_at[HISTORY_MS];
};

static void receive_frame(struct path *p, uint64_t bytes)
{
    p->arrived += bytes;
    p->written = p->reader_bytes_per_ms == 0
                     ? p->arrived
                     : duct_min(p->arrived, p->now_ms * p->reader_bytes_per_ms);
    duct_window_advance(&p->window, p->arrived, p->written, p->now_ms);
    const uint64_t granted = p->written + duct_window_size(&p->window);
    if (granted > p->granted) {
        duct_window_begin_round(&p->window, p->written, p->granted, p->now_ms);
        p->granted = granted;
    }
}

/* The sender always has data. Returns the bytes that arrived. */
static uint64_t transfer(struct path *p, uint64_t duration_ms)
{
    const uint64_t before = p->written;
    for (const uint64_t end_ms = p->now_ms + duration_ms; p->now_ms < end_ms; p->now_ms++) {
        const uint64_t allowed = p->granted_at[(p->now_ms - p->round_trip_ms) % HISTORY_MS];
        const uint64_t end = duct_min(duct_max(allowed, p->arrived),
                                      p->arrived + p->link_bytes_per_ms);
        do {
            receive_frame(p, duct_min(end - p->arrived, FRAME_BYTES));
        } while (p->arrived < end);
        p->granted_at[p->now_ms % HISTORY_MS] = p->granted;
    }
    return p->written - before;
}

static void expect_a_fitting_window(struct path *p)
{
    const uint64_t rate = p->link_bytes_per_ms;
    (void)transfer(p, 40 * p->round_trip_ms + (uint64_t)4 * DUCT_WINDOW / rate);
    assert_in_range(transfer(p, 2000), 1960 * rate, 2000 * rate);
    p->longest_ms = duct_max(p->longest_ms,
                             p->round_trip_ms); /* a full link hides a shorter path */
    assert_in_range(duct_window_size(&p->window), DUCT_FIRST,
                    duct_max(8 * rate * p->longest_ms, 5 << 20));
}

static void test_window_follows_each_change_of_the_path(void **state)
{
    static const uint64_t paths[][2] = {{1, 100000}, {1, 1000000}, {20, 400000},  {20, 12000},
                                        {40, 100},   {100, 1000},  {100, 125000}, {600, 12000}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        for (size_t j = 0; j < ARRAY_SIZE(paths); j++) {
            struct path p = {.round_trip_ms = paths[i][0], .link_bytes_per_ms = paths[i][1]};
            expect_a_fitting_window(&p);
            p.round_trip_ms = paths[j][0];
            p.link_bytes_per_ms = paths[j][1];
            expect_a_fitting_window(&p);
        }
    }
}

static void test_new_stream_stays_ahead_of_tcp_slow_start(void **state)
{
    struct path p = {.round_trip_ms = 100, .link_bytes_per_ms = 1000000};
    (void)state;
    (void)transfer(&p, 100);
    for (uint64_t tcp_window = 14600; 4 * tcp_window <= DUCT_WINDOW; tcp_window *= 2) {
        assert_in_range(transfer(&p, 100), 4 * tcp_window, DUCT_WINDOW);
    }
}

static void test_slow_reader_or_slow_link_gets_a_small_window(void **state)
{
    struct path paths[] = {
        {.round_trip_ms = 100, .link_bytes_per_ms = 125000, .reader_bytes_per_ms = 1000},
        {.round_trip_ms = 1, .link_bytes_per_ms = 1000000, .reader_bytes_per_ms = 50000},
        {.round_trip_ms = 40, .link_bytes_per_ms = 1000}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        (void)transfer(&paths[i], 20000);
        assert_in_range(paths[i].granted - paths[i].written, DUCT_FIRST, 2 << 20);
    }
}

/* Each stream takes all it may, and keeps it. */
static void stall_streams(struct duct_account *account, int count)
{
    for (int i = 0; i < count; i++) {
        struct duct_charge c = {.account = account};
        duct_charge_set(&c, duct_charge_limit(&c));
    }
}

static void test_stalled_readers_leave_a_window_for_other_users(void **state)
{
    struct duct_budget budget = {0};
    struct duct_account stalled = {.budget = &budget}, other = {.budget = &budget};
    (void)state;
    stall_streams(&stalled, 1000);
    assert_in_range(budget.bytes, DUCT_WINDOW, DUCT_BUDGET_BYTES / 2);
    assert_true(duct_charge_limit(&(struct duct_charge){.account = &other}) >= DUCT_WINDOW / 2);
    for (int user = 0; user < 100; user++) {
        stall_streams(&(struct duct_account){.budget = &budget}, 40);
    }
    assert_true(budget.bytes <= DUCT_BUDGET_BYTES);
}

static void test_idle_streams_do_not_limit_a_busy_one(void **state)
{
    struct duct_budget budget = {0};
    struct duct_account account = {.budget = &budget};
    (void)state;
    for (int i = 0; i < 1000; i++) {
        struct duct_charge c = {.account = &account};
        duct_charge_set(&c, DUCT_WINDOW);
        duct_charge_set(&c, 4096);
    }
    assert_int_equal(duct_charge_limit(&(struct duct_charge){.account = &account}), DUCT_WINDOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_window_follows_each_change_of_the_path),
        cmocka_unit_test(test_new_stream_stays_ahead_of_tcp_slow_start),
        cmocka_unit_test(test_slow_reader_or_slow_link_gets_a_small_window),
        cmocka_unit_test(test_stalled_readers_leave_a_window_for_other_users),
        cmocka_unit_test(test_idle_streams_do_not_limit_a_busy_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
