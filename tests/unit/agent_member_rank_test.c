/* The order of a pool's members, and the entry node's memory of their failures. */
#include "agent/access/pool/member_history.h"
#include "agent/access/pool/member_rank.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_the_second_member_of_each_pair_comes_first(void **state)
{
    static const struct member_rank pairs[][2] = {
        {{.rtt_us = 150000, .weight = 9}, {.rtt_us = 1000}},
        {{.rtt_us = 6001, .weight = 9}, {.rtt_us = 1000}},
        {{.rtt_us = 1000}, {.rtt_us = 6000, .weight = 9}},
        {{.rtt_us = MEMBER_RTT_UNKNOWN, .weight = 9}, {.rtt_us = 900000}},
        {{.rtt_us = MEMBER_RTT_UNKNOWN}, {.rtt_us = MEMBER_RTT_UNKNOWN, .weight = 9}},
        {{.rtt_us = 100, .weight = 9}, {.is_local = true}},
        {{.is_local = true}, {.rtt_us = 150000, .has_affinity = true}},
        {{.is_local = true, .failed_ms = 1}, {.rtt_us = MEMBER_RTT_UNKNOWN}},
        {{.silent_ms = 1}, {.rtt_us = 150000}},
        {{.has_affinity = true, .failed_ms = 1}, {.rtt_us = 150000}},
        {{.rtt_us = 100}, {.has_affinity = true, .silent_ms = 1}},
        {{.has_affinity = true, .silent_ms = 1}, {.has_affinity = true, .rtt_us = 150000}},
        {{.failed_ms = 1, .silent_ms = 3, .weight = 9}, {.failed_ms = 2, .rtt_us = 150000}},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        const struct member_rank swapped[] = {pairs[i][1], pairs[i][0]};
        if (member_rank_best(pairs[i], 2) != 1 || member_rank_best(swapped, 2) != 0) {
            fail_msg("pair %zu", i);
        }
    }
}

static void test_ties_spread_evenly_over_devices(void **state)
{
    enum { MEMBERS = 8, DEVICES = 4000, SHARE = DEVICES / MEMBERS };
    unsigned chosen[MEMBERS] = {0};
    (void)state;
    for (uint32_t device = 0; device < DEVICES; device++) {
        struct member_rank ranks[MEMBERS];
        for (unsigned i = 0; i < MEMBERS; i++) {
            const struct uuid node_id = {.b = {[15] = (uint8_t)i}};
            ranks[i] = (struct member_rank){
                .rtt_us = 1000 + 500u * i,
                .weight = member_rank_weight(blob_of(&device, sizeof device), &node_id)};
        }
        chosen[member_rank_best(ranks, MEMBERS)]++;
    }
    for (size_t i = 0; i < MEMBERS; i++) {
        assert_in_range(chosen[i], SHARE * 4 / 5, SHARE * 6 / 5);
    }
}

static void test_a_failure_lasts_30_seconds_for_its_own_lease(void **state)
{
    struct member_history h = {0};
    const struct member_key mine = {.lease_id.b = {1}, .node_id.b = {7}};
    const struct member_key theirs = {.lease_id.b = {2}, .node_id.b = {7}};
    (void)state;
    member_history_note(&h, &mine, MEMBER_FAILED, 1000);
    member_history_note(&h, &mine, MEMBER_SILENT, 2000);
    member_history_forget(&h, &mine, MEMBER_SILENT);
    member_history_prune(&h, 30999);
    assert_int_equal(member_history_time(&h, &mine, MEMBER_FAILED, 30999), 1000);
    assert_int_equal(member_history_time(&h, &mine, MEMBER_SILENT, 30999), 0);
    assert_int_equal(member_history_time(&h, &theirs, MEMBER_FAILED, 30999), 0);
    assert_int_equal(member_history_time(&h, &mine, MEMBER_FAILED, 31000), 0);
    member_history_prune(&h, 32000);
    assert_null(h.records);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_second_member_of_each_pair_comes_first),
        cmocka_unit_test(test_ties_spread_evenly_over_devices),
        cmocka_unit_test(test_a_failure_lasts_30_seconds_for_its_own_lease),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
