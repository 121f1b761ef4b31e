/* Whom a proxy speaks for, and who may say so. */
#include "wire/http/proxied.h"

#include <setjmp.h>

#include <cmocka.h>

static struct addr at(const char *text)
{
    struct addr a;
    assert_int_equal(addr_parse(text, &a, NULL), 0);
    return a;
}

static void test_addresses_and_networks_are_trusted_and_nothing_else(void **state)
{
    (void)state;
    static const char *const wrong[] = {
        "",          "x",       "10.0.0.0/33", "10.0.0.1,",  "10.0.0.1 10.0.0.2",
        "10.0.0.0/", "::1/129", "10.0.0.1:80", "10.0.0.0/1x"};
    struct proxies p;
    struct errmsg em = ERRMSG_INIT;
    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        assert_int_equal(proxies_parse(wrong[i], &p, &em), -ERR_INVALID);
    }
    assert_int_equal(proxies_parse("10.0.0.7, 10.1.2.0/23,2001:db8::/33", &p, &em), 0);
    static const struct {
        const char *who;
        bool trusted;
    } cases[] = {{"10.0.0.7:1", true},           {"10.0.0.8:1", false},
                 {"10.1.3.255:1", true},         {"10.1.4.0:1", false},
                 {"[::ffff:10.0.0.7]:1", true},  {"[2001:db8:7fff::1]:1", true},
                 {"[2001:db8:8000::1]:1", false}};
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct addr a = at(cases[i].who);
        assert_int_equal(proxies_have(&p, &a), cases[i].trusted);
    }
}

#define V2 "\r\n\r\n\0\r\nQUIT\n"
#define LIT(s) {(const uint8_t *)(s), sizeof(s) - 1}

static void test_headers_of_the_proxy_protocol_are_read_at_any_cut(void **state)
{
    (void)state;
    static const struct {
        struct blob header;
        const char *who; /* NULL: as before */
    } cases[] = {
        {LIT("PROXY TCP4 192.0.2.7 192.0.2.1 51000 443\r\n"), "192.0.2.7:51000"},
        {LIT("PROXY TCP6 2001:db8::7 2001:db8::1 51000 443\r\n"), "[2001:db8::7]:51000"},
        {LIT("PROXY UNKNOWN\r\n"), NULL},
        {LIT(V2 "\x21\x11\0\x0c\xc0\0\x02\x07\xc0\0\x02\x01\xc7\x38\x01\xbb"), "192.0.2.7:51000"},
        {LIT(V2 "\x21\x11\0\x10\xc0\0\x02\x07\xc0\0\x02\x01\xc7\x38\x01\xbb\x04\0\x01x"),
         "192.0.2.7:51000"},
        {LIT(V2 "\x20\0\0\0"), NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct blob h = cases[i].header;
        struct addr a = at("10.0.0.7:1");
        size_t len = 0;
        for (size_t cut = 0; cut < h.len; cut++) {
            assert_int_equal(proxied_header(blob_of(h.data, cut), &len, &a), PROXIED_MORE);
        }
        assert_int_equal(proxied_header(h, &len, &a), PROXIED_WHOLE);
        assert_int_equal(len, h.len);
        struct addr wanted = at(cases[i].who == NULL ? "10.0.0.7:1" : cases[i].who);
        assert_true(addr_equal(&a, &wanted));
    }
}

static void test_what_is_no_header_is_told_apart(void **state)
{
    (void)state;
    static const struct {
        struct blob said;
        enum proxied what;
    } cases[] = {
        {LIT("\x16\x03\x01"), PROXIED_NOT},
        {LIT("POST / HTTP/1.1\r\n"), PROXIED_NOT},
        {LIT("PROXY TCP4 2001:db8::7 2001:db8::1 1 2\r\n"), PROXIED_BROKEN},
        {LIT("PROXY TCP4 192.0.2.7\r\n"), PROXIED_BROKEN},
        {LIT("PROXY TCP4 192.0.2.7 192.0.2.1 1 2\n"), PROXIED_BROKEN},
        {LIT(V2 "\x21\x11\0\x04\xc0\0\x02\x07"), PROXIED_BROKEN},
        {LIT(V2 "\x31\x11\0\x0c"), PROXIED_BROKEN},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct addr a = at("10.0.0.7:1");
        size_t len = 0;
        assert_int_equal(proxied_header(cases[i].said, &len, &a), cases[i].what);
    }
}

static void test_nobody_can_write_another_address_before_the_proxy(void **state)
{
    (void)state;
    static const struct {
        const char *from, *list, *who;
    } cases[] = {
        {"10.0.0.7:1", "192.0.2.9", "192.0.2.9:0"},
        {"10.0.0.7:1", "198.51.100.1, 192.0.2.9",
         "192.0.2.9:0"}, /* the first is what who asked wrote */
        {"10.0.0.7:1", "192.0.2.9 , 10.0.0.7", "192.0.2.9:0"},
        {"10.0.0.7:1", "192.0.2.9:5100", "192.0.2.9:0"},
        {"10.0.0.7:1", "[2001:db8::9]:5100,10.0.0.7", "[2001:db8::9]:0"},
        {"10.0.0.7:1", "2001:db8::9", "[2001:db8::9]:0"},
        {"10.0.0.7:1", "", "10.0.0.7:1"},
        {"10.0.0.7:1", "unknown", "10.0.0.7:1"},
        {"10.0.0.7:1", "192.0.2.9,", "10.0.0.7:1"},
        {"192.0.2.8:1", "192.0.2.9", "192.0.2.8:1"}, /* no proxy of ours */
    };
    struct proxies p;
    assert_int_equal(proxies_parse("10.0.0.0/24", &p, NULL), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct addr a = at(cases[i].from);
        struct addr wanted = at(cases[i].who);
        proxied_for(&p, cases[i].list, &a);
        assert_true(addr_equal(&a, &wanted));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_and_networks_are_trusted_and_nothing_else),
        cmocka_unit_test(test_headers_of_the_proxy_protocol_are_read_at_any_cut),
        cmocka_unit_test(test_what_is_no_header_is_told_apart),
        cmocka_unit_test(test_nobody_can_write_another_address_before_the_proxy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
