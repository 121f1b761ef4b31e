#include "wire/http/fallback_addresses.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_the_setting_accepts_urls_addresses_and_two_words(void **state)
{
    char list[FALLBACK_LIST_BYTES];
    enum fallback_mode mode;
    (void)state;
    assert_int_equal(fallback_parse("https://a.example/, https://[2001:db8::1],b.example:8443,"
                                    "https://a.example:443",
                                    &mode, list, NULL),
                     0);
    assert_int_equal(mode, FALLBACK_LISTED);
    assert_string_equal(list, "a.example:443,[2001:db8::1]:443,b.example:8443");
    assert_int_equal(fallback_parse("off", &mode, list, NULL), 0);
    assert_int_equal(mode, FALLBACK_OFF);
    assert_int_equal(fallback_parse("auto", &mode, list, NULL), 0);
    assert_int_equal(mode, FALLBACK_AUTO);
    assert_int_equal(fallback_parse("always", &mode, list, NULL), 0);
    assert_int_equal(mode, FALLBACK_ALWAYS);
    assert_string_equal(list, "");
    assert_int_equal(fallback_parse("always,https://a.example", &mode, list, NULL), 0);
    assert_int_equal(mode, FALLBACK_ALWAYS);
    assert_string_equal(list, "a.example:443");
    assert_false(fallback_is_forced("always.example:443"));
}

static void test_a_bad_setting_is_refused_without_repeating_it(void **state)
{
    static const char *const bad[] = {"",
                                      ",",
                                      "on",
                                      "always,off",
                                      "http://a.example",
                                      "https:///",
                                      "https://a.example/rap",
                                      "0.0.0.0:443",
                                      "a.example:0",
                                      "off,a.example:443",
                                      "https://ana:s3cret@a.example"};
    char list[FALLBACK_LIST_BYTES];
    enum fallback_mode mode;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        struct errmsg em = ERRMSG_INIT;
        assert_int_equal(fallback_parse(bad[i], &mode, list, &em), -ERR_INVALID);
        assert_null(strstr(em.text, "s3cret"));
    }
}

static void test_defaults_follow_the_known_addresses_and_leave_out_loopback(void **state)
{
    static const char authorities[] = "192.0.2.1:7400,[2001:db8::1]:7400,127.0.0.1:7400";
    char list[FALLBACK_LIST_BYTES] = "";
    (void)state;
    fallback_add_defaults(list, authorities);
    assert_string_equal(list, "192.0.2.1:443,[2001:db8::1]:443,192.0.2.1:7443,[2001:db8::1]:7443");
    list[0] = '\0';
    fallback_add(list, blob_str("192.0.2.1:8443"));
    fallback_add(list, blob_str("a.example:1,b.example:2"));
    fallback_add_defaults(list, authorities);
    assert_string_equal(list, "192.0.2.1:8443,192.0.2.1:443,[2001:db8::1]:443");
    assert_true(fallback_is_default("192.0.2.1:7443", authorities));
    assert_false(fallback_is_default(list, authorities));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_setting_accepts_urls_addresses_and_two_words),
        cmocka_unit_test(test_a_bad_setting_is_refused_without_repeating_it),
        cmocka_unit_test(test_defaults_follow_the_known_addresses_and_leave_out_loopback),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
