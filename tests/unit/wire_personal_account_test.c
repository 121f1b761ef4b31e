/* The names and UID ranges of personal accounts. */
#include "wire/personal_account.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_name_needs_the_suffix_and_safe_characters(void **state)
{
    (void)state;
    const char *const good[] = {"a_rap", "ana.lopez2_rap", "abcdefghijklmnopqrstuvwxyz-._rap"};
    const char *const bad[] = {"",
                               "_rap",
                               "root",
                               "Ana_rap",
                               "-x_rap",
                               "1a_rap",
                               "a/b_rap",
                               "a b_rap",
                               "a_rap\n",
                               "a\xc3\xa9_rap",
                               "abcdefghijklmnopqrstuvwxyz-.a_rap"};
    for (size_t i = 0; i < ARRAY_SIZE(good); i++) {
        assert_true(personal_name_is_valid(blob_str(good[i])));
    }
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_false(personal_name_is_valid(blob_str(bad[i])));
    }
    assert_false(personal_name_is_valid(blob_of("root\0_rap", 9)));
    assert_true(personal_group_is_valid(blob_str("_ssh")));
    assert_false(personal_group_is_valid(blob_str("0")));
    assert_false(personal_group_is_valid(blob_str("adm,sudo")));
}

static void test_a_uid_range_avoids_system_accounts_and_nobody(void **state)
{
    (void)state;
    const char *const bad[] = {"",
                               "70000",
                               "70000-",
                               "-70000",
                               "999-2000",
                               "3000-2000",
                               "1000-65534",
                               "65535-70000",
                               "70000-2147483648",
                               "70000-80000x",
                               "70000-99999999999999999999999"};
    struct uid_range range;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_false(uid_range_parse(blob_str(bad[i]), &range));
    }
    assert_true(uid_range_parse(blob_str("1000-65533"), &range));
    assert_int_equal(range.last, 65533);
    assert_true(uid_range_has(blob_str(PERSONAL_UIDS_DEFAULT), 99999));
    assert_false(uid_range_has(blob_str(PERSONAL_UIDS_DEFAULT), 69999));
    assert_false(uid_range_has(blob_str(PERSONAL_UIDS_DEFAULT), (1ULL << 32) + 70000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_needs_the_suffix_and_safe_characters),
        cmocka_unit_test(test_a_uid_range_avoids_system_accounts_and_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
