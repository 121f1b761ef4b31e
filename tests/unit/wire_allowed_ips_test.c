#include "wire/messages/allowed_ips.h"

#include <setjmp.h>

#include <cmocka.h>

static size_t count_containing(const struct allowed_ips *list, uint32_t address)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        count += vpn_network_has(&list->networks[i], address);
    }
    return count;
}

static void excluding_an_address_keeps_all_others(void **state)
{
    (void)state;
    for (uint32_t endpoint = 0x0a1400ff; endpoint <= 0x0a140200; endpoint++) {
        struct allowed_ips list = {.count = 0};
        assert_true(allowed_ips_add(&list, blob_str("10.20.1.0/24")));
        allowed_ips_exclude(&list, endpoint);
        for (uint32_t address = 0x0a1400f0; address <= 0x0a140210; address++) {
            assert_int_equal(count_containing(&list, address),
                             address >> 8 == 0x0a1401 && address != endpoint);
        }
    }
}

static void nested_subnets_give_no_network_twice(void **state)
{
    static const char *const networks[] = {"100.96.0.0/16", "10.20.0.0/29", "10.20.0.0/30",
                                           "10.20.0.1"};
    struct allowed_ips list = {.count = 0};
    struct buf text;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(networks); i++) {
        assert_true(allowed_ips_add(&list, blob_str(networks[i])));
    }
    assert_false(allowed_ips_add(&list, blob_str("0.0.0.0/0")));
    assert_false(allowed_ips_add(&list, blob_str("fd00:1::/64")));
    allowed_ips_exclude(&list, 0x0a140001);
    buf_init(&text, 256);
    allowed_ips_format(&list, ", ", &text);
    assert_string_equal(buf_cstr(&text), "100.96.0.0/16, 10.20.0.4/30, 10.20.0.2/31, 10.20.0.0/32");
    buf_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(excluding_an_address_keeps_all_others),
        cmocka_unit_test(nested_subnets_give_no_network_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
