/* A copied machine is told from one that restarts, moves or is slow. */
#include "authority/node_api/twins.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define QUIET_MS 60000

static const struct twin *hear(struct twins *t, uint8_t process, uint64_t now_ms)
{
    struct twin now = {.process = {.b = {process}}, .heard_ms = now_ms};
    (void)snprintf(now.source, sizeof now.source, "10.0.0.%u:7400", process);
    return twins_heard(t, &now, QUIET_MS);
}

static void test_two_that_take_turns_are_named_to_each_other(void **state)
{
    (void)state;
    struct twins t = {.returns = 0};
    assert_null(hear(&t, 1, 1000));
    assert_null(hear(&t, 2, 2000));
    assert_null(hear(&t, 1, 3000));
    const struct twin *other = hear(&t, 2, 4000);
    assert_non_null(other);
    assert_string_equal(other->source, "10.0.0.1:7400");
    assert_string_equal(hear(&t, 1, 5000)->source, "10.0.0.2:7400");
}

static void test_three_copies_are_found_too(void **state)
{
    (void)state;
    struct twins t = {.returns = 0};
    const struct twin *other = NULL;
    for (unsigned i = 0; i < 5; i++) {
        other = hear(&t, (uint8_t)(1 + i % 3), 1000 * (i + 1));
    }
    assert_non_null(other);
}

static void test_restarts_are_no_copies_even_with_a_late_heartbeat(void **state)
{
    (void)state;
    struct twins t = {.returns = 0};
    for (uint8_t i = 1; i < 100; i++) {
        assert_null(hear(&t, i, i * 1000u));
        assert_null(hear(&t, i, i * 1000u + 500));
    }
    assert_null(hear(&t, 98, 101000)); /* was on its way when the process ended */
    assert_null(hear(&t, 99, 101000 + QUIET_MS + 1));
}

static void test_a_copy_that_was_stopped_is_forgotten(void **state)
{
    (void)state;
    struct twins t = {.returns = 0};
    for (unsigned i = 0; i < 6; i++) {
        (void)hear(&t, (uint8_t)(1 + i % 2), 1000 * (i + 1));
    }
    assert_non_null(hear(&t, 2, 7000));
    assert_null(hear(&t, 2, 7000 + QUIET_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_that_take_turns_are_named_to_each_other),
        cmocka_unit_test(test_three_copies_are_found_too),
        cmocka_unit_test(test_restarts_are_no_copies_even_with_a_late_heartbeat),
        cmocka_unit_test(test_a_copy_that_was_stopped_is_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
