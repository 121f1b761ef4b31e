/* Which networks a node may be led to, and what people are told of the others. */
#include "wire/messages/vpn_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_networks_that_no_host_gives_away_are_refused(void **state)
{
    static const struct {
        const char *text;
        const char *says; /* NULL: it is one */
    } cases[] = {
        {"10.20.0.0/16", NULL},
        {"192.168.7.0/24", NULL},
        {"203.0.113.4/30", NULL},
        {"10.0.0.0/8", NULL},
        {"10.20.1.0/16", "10.20.0.0/16"},
        {"10.20.0.0", "such as"},
        {"0.0.0.0/0", "such as"},
        {"127.0.0.0/8", "reserved address range"},
        {"169.254.0.0/16", "reserved address range"},
        {"169.254.169.0/24", "reserved address range"},
        {"224.0.0.0/8", "reserved address range"},
        {"198.18.0.0/16", "reserved address range"},
        {"10.20.0.0/16x", "such as"},
        {"10.20.0.0/-1", "such as"},
        {"", "such as"},
        {"fd00::/64", "such as"},
        {"10.20.0.0/31", "such as"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct vpn_network n;
        struct errmsg em = ERRMSG_INIT;
        int rc = vpn_network_parse(blob_str(cases[i].text), &n, &em);
        if ((rc == 0) != (cases[i].says == NULL) ||
            (rc != 0 && strstr(em.text, cases[i].says) == NULL)) {
            fail_msg("%s: %d, \"%s\"", cases[i].text, rc, em.text);
        }
    }
}

static void test_address_is_one_of_a_host_in_that_network(void **state)
{
    const struct vpn_network n = {0x0a140000, 0xffff0000};
    struct errmsg em = ERRMSG_INIT;
    uint32_t a = 0;
    (void)state;
    assert_int_equal(vpn_address_parse(blob_str("10.20.0.4"), &n, &a, &em), 0);
    assert_int_equal(a, 0x0a140004);
    assert_int_equal(vpn_address_parse(blob_str("10.20.0.0"), &n, &a, &em), -ERR_INVALID);
    assert_int_equal(vpn_address_parse(blob_str("10.20.255.255"), &n, &a, &em), -ERR_INVALID);
    assert_int_equal(vpn_address_parse(blob_str("10.21.0.4"), &n, &a, &em), -ERR_INVALID);
    assert_int_equal(vpn_address_parse(blob_str("office"), &n, &a, &em), -ERR_INVALID);
}

static void test_internet_is_what_is_public(void **state)
{
    static const struct {
        uint32_t address;
        bool has;
    } cases[] = {
        {0xcb007109, true},                       /* 203.0.113.9 */
        {0x08080808, true},  {0x0a000001, false}, /* 10.0.0.1 */
        {0xac1f0001, false},                      /* 172.31.0.1 */
        {0xac200001, true},                       /* 172.32.0.1 */
        {0xc0a80101, false},                      /* 192.168.1.1 */
        {0x7f000001, false}, {0xa9fe0001, false}, /* 169.254.0.1 */
        {0x64400001, false},                      /* 100.64.0.1 */
        {0xc6120005, false},                      /* within tunnels */
        {VPN_DNS, true},     {0xe0000001, false}, /* 224.0.0.1 */
        {0xffffffff, false},
    };
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network n;
    uint32_t a;
    (void)state;
    assert_int_equal(vpn_network_parse(blob_str("internet"), &n, &em), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(vpn_network_has(&n, cases[i].address), cases[i].has);
    }
    assert_int_equal(vpn_address_parse(blob_str("203.0.113.9"), &n, &a, &em), -ERR_INVALID);
    assert_int_equal(vpn_network_parse(blob_str("10.20.0.0/16"), &n, &em), 0);
    assert_true(vpn_network_has(&n, 0x0a140009));
    assert_false(vpn_network_has(&n, VPN_DNS));
    assert_false(vpn_network_has(&n, 0x08080808));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_networks_that_no_host_gives_away_are_refused),
        cmocka_unit_test(test_internet_is_what_is_public),
        cmocka_unit_test(test_address_is_one_of_a_host_in_that_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
