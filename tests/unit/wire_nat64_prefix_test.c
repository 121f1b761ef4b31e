/* NAT64 prefixes, against the examples of RFC 6052 section 2.4. */
#include "wire/nat64_prefix.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EXAMPLE_IPV4 0xc0000221u

static void test_every_prefix_length_is_embedded_extracted_and_discovered(void **state)
{
    static const char *const examples[][2] = {
        {"2001:db8::/32", "2001:db8:c000:221::"},
        {"2001:db8:100::/40", "2001:db8:1c0:2:21::"},
        {"2001:db8:122::/48", "2001:db8:122:c000:2:2100::"},
        {"2001:db8:122:300::/56", "2001:db8:122:3c0:0:221::"},
        {"2001:db8:122:344::/64", "2001:db8:122:344:c0:2:2100::"},
        {"2001:db8:122:344::/96", "2001:db8:122:344::192.0.2.33"},
        {"64:ff9b::/96", "64:ff9b::192.0.2.33"},
        {"fd00:64:c000:aa::/96", "fd00:64:c000:aa::192.0.2.33"}, /* contains 192.0.0.170 */
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
        struct ip6_prefix prefix, found;
        uint8_t expected[16], address[16];
        uint32_t ipv4 = 0;
        assert_true(ip6_prefix_parse(examples[i][0], &prefix));
        assert_int_equal(inet_pton(AF_INET6, examples[i][1], expected), 1);
        nat64_embed(&prefix, EXAMPLE_IPV4, address);
        assert_memory_equal(address, expected, sizeof address);
        assert_true(nat64_extract(&prefix, address, &ipv4));
        assert_int_equal(ipv4, EXAMPLE_IPV4);
        assert_false(nat64_prefix_of_address(address, &found));
        address[8] = 1;
        assert_false(nat64_extract(&prefix, address, &ipv4));
        for (ipv4 = 0xc00000aa; ipv4 <= 0xc00000ab; ipv4++) {
            nat64_embed(&prefix, ipv4, address);
            assert_true(nat64_prefix_of_address(address, &found));
            assert_memory_equal(&found, &prefix, sizeof prefix);
        }
    }
}

static void test_local_prefixes_and_addresses_are_refused(void **state)
{
    static const char *const answers[] = {"::ffff:192.0.0.170", "::192.0.0.170",
                                          "fe80::192.0.0.170", "ff02::192.0.0.170"};
    static const uint32_t local[] = {0x00000001, 0x7f000001, 0xa9fe0001, 0xe0000001, 0xffffffff};
    struct ip6_prefix prefix;
    uint8_t address[16];
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        assert_int_equal(inet_pton(AF_INET6, answers[i], address), 1);
        assert_false(nat64_prefix_of_address(address, &prefix));
    }
    for (size_t i = 0; i < ARRAY_SIZE(local); i++) {
        assert_false(nat64_is_translatable(local[i]));
    }
    assert_true(nat64_is_translatable(0x0a000001));
}

static void test_only_a_complete_response_to_the_query_yields_a_prefix(void **state)
{
    static const uint8_t record[] = {0xc0, 12, 0, 28, 0, 1, 0, 0, 0, 0, 0, 16};
    uint8_t message[DNS_MESSAGE_MAX];
    struct ip6_prefix prefix;
    (void)state;
    size_t size = nat64_build_query(7, message);
    memcpy(message + size, record, sizeof record);
    assert_int_equal(inet_pton(AF_INET6, "64:ff9b::192.0.0.171", message + size + sizeof record),
                     1);
    size += sizeof record + 16;
    message[7] = 1; /* one answer */
    assert_false(nat64_prefix_of_response(7, blob_of(message, size), &prefix));
    message[2] |= 0x80; /* a response */
    assert_false(nat64_prefix_of_response(8, blob_of(message, size), &prefix));
    for (size_t len = 0; len <= size; len++) {
        assert_int_equal(nat64_prefix_of_response(7, blob_of(message, len), &prefix), len == size);
    }
    assert_int_equal(prefix.length, 96);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_prefix_length_is_embedded_extracted_and_discovered),
        cmocka_unit_test(test_local_prefixes_and_addresses_are_refused),
        cmocka_unit_test(test_only_a_complete_response_to_the_query_yields_a_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
