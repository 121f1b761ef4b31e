/* IPv6 prefixes, by examples and against the C library. */
#include "wire/ip6_prefix.h"

#include "wire/messages/vpn_msg.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct ip6_prefix prefix_of(const char *text)
{
    struct ip6_prefix prefix;
    assert_true(ip6_prefix_parse(text, &prefix));
    return prefix;
}

static void test_every_pattern_of_zero_groups_has_the_text_of_the_c_library(void **state)
{
    (void)state;
    for (unsigned zeros = 0; zeros < 256; zeros++) {
        struct ip6_prefix prefix = {.length = 128};
        char expected[INET6_ADDRSTRLEN];
        char text[IP6_PREFIX_TEXT_MAX];
        for (unsigned i = 0; i < 16; i++) {
            prefix.address[i] = (zeros >> i / 2 & 1) != 0 ? 0 : (uint8_t)(0xa0 + i);
        }
        ip6_prefix_format(&prefix, text);
        const struct ip6_prefix again = prefix_of(text);
        assert_memory_equal(&again, &prefix, sizeof prefix);
        assert_non_null(inet_ntop(AF_INET6, prefix.address, expected, sizeof expected));
        text[strcspn(text, "/")] = '\0';
        if (strchr(expected, '.') == NULL) {
            assert_string_equal(text, expected);
        }
    }
}

static void test_malformed_text_is_refused(void **state)
{
    static const char *const texts[] = {"",
                                        ":",
                                        ":::",
                                        "1",
                                        "1:",
                                        ":1",
                                        ":1::",
                                        "1::2:",
                                        "1:::2",
                                        "1::2::3",
                                        "12345::",
                                        "g::",
                                        " ::",
                                        ":: ",
                                        "1:2:3:4:5:6:7",
                                        "1:2:3:4:5:6:7:8:9",
                                        "1:2:3:4:5:6:7:8::",
                                        "1:2:3:4::5:6:7:8",
                                        "::/",
                                        "::/129",
                                        "::/-1",
                                        "::/+1",
                                        "::/0064",
                                        "::/64/64",
                                        "fe80::1%eth0",
                                        "::1.2.3.4",
                                        "10.0.0.0/8",
                                        "fd00::1/127"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (ip6_prefix_parse(texts[i], &(struct ip6_prefix){.length = 0})) {
            fail_msg("\"%s\"", texts[i]);
        }
    }
}

static void test_a_prefix_has_exactly_the_addresses_that_share_its_bits(void **state)
{
    (void)state;
    for (uint8_t length = 0; length <= 128; length++) {
        for (unsigned bit = 0; bit < 128; bit++) {
            uint8_t address[16] = {0};
            address[bit / 8] = (uint8_t)(0x80 >> bit % 8);
            assert_int_equal(ip6_prefix_has(&(struct ip6_prefix){.length = length}, address),
                             bit >= length);
        }
    }
}

static void test_a_subnet_has_a_usable_length_and_no_reserved_address(void **state)
{
    static const struct {
        const char *text, *error;
    } cases[] = {{"fd00:1::/64", ""},
                 {"2001:db8::/32", ""},
                 {"fd00::/16", ""},
                 {"fd00::/126", ""},
                 {"64:ff9b::/96", ""},
                 {"fd00::/15", "from /16 to /126"},
                 {"fd00::/127", "from /16 to /126"},
                 {"fd00::5", "from /16 to /126"},
                 {"::/120", "reserved"},
                 {"::ffff:a00:0/104", "reserved"},
                 {"febf::/64", "reserved"},
                 {"ff02::/16", "reserved"},
                 {"fd72::/16", "reserved"},
                 {"fd72:6170:7670:6e00:1::/80", "reserved"},
                 {"FD00:1::1/64", "use fd00:1::/64"},
                 {"fd00:1:/64", "expected an IPv6"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct ip6_prefix prefix;
        const int rc = vpn_subnet6_parse(blob_str(cases[i].text), &prefix, &em);
        if ((rc == 0) != (cases[i].error[0] == '\0') || strstr(em.text, cases[i].error) == NULL) {
            fail_msg("%s: %s", cases[i].text, em.text);
        }
    }
}

static void test_only_global_unicast_without_embedded_ipv4_is_public(void **state)
{
    static const struct {
        const char *address;
        bool is_public;
    } cases[] = {{"2001:db8::1", true},    {"3fff::1", true},     {"4000::1", false},
                 {"fd00::1", false},       {"::1", false},        {"64:ff9b::a00:1", false},
                 {"2002:a00:1::1", false}, {"2001:0:1::1", false}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct ip6_prefix host = prefix_of(cases[i].address);
        assert_int_equal(ip6_is_public(host.address), cases[i].is_public);
    }
}

static void test_a_tunnel_address_ends_in_the_inner_ipv4_address(void **state)
{
    const struct ip6_prefix expected = prefix_of("fd72:6170:7670:6e00::c612:304");
    uint8_t address[16];
    (void)state;
    ip6_tunnel_address(0xc6120304, address);
    assert_memory_equal(address, expected.address, sizeof address);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_pattern_of_zero_groups_has_the_text_of_the_c_library),
        cmocka_unit_test(test_malformed_text_is_refused),
        cmocka_unit_test(test_a_prefix_has_exactly_the_addresses_that_share_its_bits),
        cmocka_unit_test(test_a_subnet_has_a_usable_length_and_no_reserved_address),
        cmocka_unit_test(test_only_global_unicast_without_embedded_ipv4_is_public),
        cmocka_unit_test(test_a_tunnel_address_ends_in_the_inner_ipv4_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
