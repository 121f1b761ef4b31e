#include "base/cursor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_integers_are_read_in_both_byte_orders(void **state)
{
    (void)state;
    static const uint8_t message[] = {0xf1, 2, 3, 4, 5, 6, 7, 0xf8, 1, 2, 3};
    struct cursor little = {.rest = blob_of(message, sizeof message)}, big = little;
    assert_int_equal(cursor_take_le(&little, 8), UINT64_C(0xf8070605040302f1));
    assert_int_equal(cursor_take_le(&little, 0), 0);
    assert_int_equal(cursor_take_le(&little, 3), 0x030201);
    assert_int_equal(cursor_take_be(&big, 8), UINT64_C(0xf1020304050607f8));
    assert_int_equal(cursor_take_be(&big, 3), 0x010203);
    assert_false(little.failed || big.failed);
    assert_int_equal(little.rest.len + big.rest.len, 0);
}

static void test_missing_field_empties_all_later_fields(void **state)
{
    (void)state;
    static const uint64_t too_long[] = {4, UINT64_C(1) << 32, UINT64_MAX};
    for (size_t i = 0; i < ARRAY_SIZE(too_long); i++) {
        struct cursor c = {.rest = blob_str("abcd")};
        assert_true(blob_equal(cursor_take(&c, 1), blob_str("a")));
        assert_int_equal(cursor_take(&c, too_long[i]).len, 0);
        assert_true(c.failed);
        assert_int_equal(cursor_take_text(&c).len, 0);
        assert_int_equal(cursor_take_be(&c, 1), 0);
        assert_int_equal(cursor_take(&c, 0).len, 0);
        assert_true(c.failed);
    }
}

static void test_text_ends_at_a_nul_or_with_the_message(void **state)
{
    (void)state;
    struct cursor c = {.rest = blob_of("ab\0\0cdef", 6)};
    assert_true(blob_equal(cursor_take_text(&c), blob_str("ab")));
    assert_int_equal(cursor_take_text(&c).len, 0);
    assert_true(blob_equal(cursor_take_text(&c), blob_str("cd")));
    assert_false(c.failed);
}

static void test_empty_message_has_only_empty_fields(void **state)
{
    (void)state;
    struct cursor c = {.rest = blob_of(NULL, 0)};
    assert_int_equal(cursor_take_text(&c).len, 0);
    assert_false(c.failed);
    assert_int_equal(cursor_take_le(&c, 1), 0);
    assert_true(c.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_integers_are_read_in_both_byte_orders),
        cmocka_unit_test(test_missing_field_empties_all_later_fields),
        cmocka_unit_test(test_text_ends_at_a_nul_or_with_the_message),
        cmocka_unit_test(test_empty_message_has_only_empty_fields),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
