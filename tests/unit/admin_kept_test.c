/* What a kept network may be called, and how long it waits before the next try. */
#include "client/vpn/kept.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void test_name_with_an_organization_is_one_file_and_comes_back(void **state)
{
    char instance[RESOURCE_TEXT_MAX + 1], resource[RESOURCE_TEXT_MAX + 1];
    (void)state;
    kept_instance("prod/office-2.lan", instance);
    assert_string_equal(instance, "prod:office-2.lan");
    assert_true(kept_resource(blob_str(instance), resource));
    assert_string_equal(resource, "prod/office-2.lan");
}

static void test_name_that_a_shell_or_a_path_would_read_is_refused(void **state)
{
    static const char *const bad[] = {"",    "..",  ":a", "-a",  "a b",
                                      "a;b", "a$b", "a*", "a%i", "a\n"};
    char resource[RESOURCE_TEXT_MAX + 1], too_long[RESOURCE_TEXT_MAX + 1];
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_false(kept_resource(blob_str(bad[i]), resource));
    }
    memset(too_long, 'a', sizeof too_long);
    assert_false(kept_resource(blob_of(too_long, sizeof too_long), resource));
}

static unsigned tries_in_an_hour(int rc, uint32_t *ret_last_ms)
{
    unsigned tries = 0;
    uint32_t pause_ms = 0;
    for (uint32_t at_ms = 0; at_ms < 3600000 && tries < 10000; at_ms += pause_ms, tries++) {
        pause_ms = kept_pause_ms(pause_ms, rc);
    }
    *ret_last_ms = pause_ms;
    return tries;
}

static void test_refusal_is_tried_seldom_and_silence_soon(void **state)
{
    uint32_t last_ms;
    (void)state;
    assert_in_range(tries_in_an_hour(-ERR_NO_GRANT, &last_ms), 12, 20);
    assert_int_equal(last_ms, 300000);
    assert_int_equal(kept_pause_ms(last_ms, -ERR_UNREACHABLE), 15000);
    assert_in_range(tries_in_an_hour(-ERR_UNREACHABLE, &last_ms), 240, 250);
    assert_int_equal(kept_pause_ms(0, -ERR_UNREACHABLE), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_name_with_an_organization_is_one_file_and_comes_back),
        cmocka_unit_test(test_name_that_a_shell_or_a_path_would_read_is_refused),
        cmocka_unit_test(test_refusal_is_tried_seldom_and_silence_soon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
