#include "base/share.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

static void test_a_single_party_gets_seven_eighths(void **state)
{
    (void)state;
    assert_int_equal(share_size(16, 0), 14);
    assert_int_equal(share_size(20000, 0), 17500);
    assert_int_equal(share_size(4096ULL << 20, 0), 3584ULL << 20);
    assert_int_equal(share_size(UINT64_MAX, 0), UINT64_MAX - (1ULL << 61));
}

static void test_a_party_with_its_whole_share_leaves_room_for_another(void **state)
{
    (void)state;
    for (uint64_t limit = 2; limit <= 300; limit++) {
        for (uint64_t others = 0; others + 2 <= limit; others++) {
            const uint64_t share = share_size(limit, others);
            assert_true(share >= 1);
            assert_true(share_size(limit, others + share) >= 1);
        }
    }
}

static void test_many_small_parties_reach_the_limit_and_do_not_exceed_it(void **state)
{
    (void)state;
    assert_int_equal(share_size(16, 15), 1);
    assert_int_equal(share_size(16, 16), 0);
    assert_int_equal(share_size(16, 17), 0);
}

static void test_only_a_large_party_gets_an_alert_and_before_its_share_is_reached(void **state)
{
    (void)state;
    assert_false(share_is_nearly_used(16, 14, 10));
    assert_true(share_is_nearly_used(16, 14, 11));
    assert_true(share_is_nearly_used(16, 7, 14));
    assert_false(share_is_nearly_used(16, 1, 1));
    assert_false(share_is_nearly_used(4, 0, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_single_party_gets_seven_eighths),
        cmocka_unit_test(test_a_party_with_its_whole_share_leaves_room_for_another),
        cmocka_unit_test(test_many_small_parties_reach_the_limit_and_do_not_exceed_it),
        cmocka_unit_test(test_only_a_large_party_gets_an_alert_and_before_its_share_is_reached),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
