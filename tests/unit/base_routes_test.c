/* What a host knows a nearer way to. */
#include "vpn/around6.h"
#include "base/net/routes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const char text[] =
    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
    "eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
    "docker0\t0007140A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
    "rap0\t0000140A\t00000000\t0001\t0\t0\t7400\t0000FFFF\t0\t0\t0\n";

static void test_routes_are_read_as_the_kernel_writes_them(void **state)
{
    const char *at = text;
    struct route_line r;
    char out[ROUTE_TEXT_MAX];
    (void)state;
    assert_true(routes_next(&at, &r));
    assert_string_equal(r.device, "eth0");
    assert_int_equal(r.mask, 0);
    assert_true(r.by_router);
    assert_true(routes_next(&at, &r));
    route_format(&r, out);
    assert_string_equal(out, "10.20.7.0/24");
    assert_false(r.by_router);
    assert_true(routes_next(&at, &r));
    assert_false(routes_next(&at, &r));
}

static void test_nearer_way_is_found_and_the_tunnels_own_is_none(void **state)
{
    struct route_line r;
    (void)state;
    assert_true(
        routes_nearer(text, &(struct route_line){"rap0", 0x0a140000, 0xffff0000, false}, &r));
    assert_string_equal(r.device, "docker0");
    assert_false(
        routes_nearer(text, &(struct route_line){"rap1", 0x0a1e0000, 0xffff0000, false}, &r));
}

static void test_way_around_a_tunnel_is_the_one_without_it(void **state)
{
    char device[AROUND_DEVICE_MAX] = "";
    (void)state;
    assert_true(around_find(text, 0x0a140105, device)); /* 10.20.1.5 */
    assert_string_equal(device, "eth0");
    assert_false(around_find(text, 0x0a140705, device)); /* docker0 is nearer anyway */
    assert_false(around_find(text, 0x0a1e0105, device)); /* no tunnel leads there */
}

static void test_node_that_leads_to_a_network_has_nothing_to_go_around(void **state)
{
    (void)state;
    assert_true(around_covers(text));
    assert_false(around_covers("eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
                               "rap0\t000012C6\t00000000\t0001\t0\t0\t7400\t0000FEFF\t0\t0\t0\n"));
}

static void test_loopback_is_not_bound_to_the_uplink_beside_an_exit_node(void **state)
{
    static const char routes[] = "eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
                                 "rap0\t00000000\t00000000\t0001\t0\t0\t7400\t00000000\t0\t0\t0\n";
    char device[AROUND_DEVICE_MAX] = "";
    (void)state;
    assert_true(around_find(routes, 0xc000020a, device)); /* 192.0.2.10 */
    assert_false(around_find(routes, 0x7f000001, device));
}

static void test_way_to_a_partner_does_not_take_the_nodes_own_packets(void **state)
{
    static const char routes[] =
        "eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
        "rapwg0\t0000320A\t00000000\t0001\t0\t0\t7400\t0000FFFF\t0\t0\t0\n";
    char device[AROUND_DEVICE_MAX] = "";
    (void)state;
    assert_true(around_covers(routes));
    assert_true(around_find(routes, 0x0a320007, device)); /* 10.50.0.7 */
    assert_string_equal(device, "eth0");
}

#define ROUTE6(to, length, metric, flags, device) \
    to " " length " 00000000000000000000000000000000 00 00000000000000000000000000000000 " metric \
       " 00000001 00000000 " flags " " device "\n"
#define ANY6 "00000000000000000000000000000000"
#define IDLE_TUNNEL6 \
    ROUTE6("fe800000000000000000000000000000", "40", "00000100", "00000001", "rap0") \
    ROUTE6("fd72617076706e000000000000000000", "40", "00001ce8", "00000001", "rap0") \
    ROUTE6(ANY6, "00", "ffffffff", "00200200", "lo")
#define EXIT6 IDLE_TUNNEL6 ROUTE6("20000000000000000000000000000000", "03", "00001ce8", "00000001", "rap0")

static void test_own_ipv6_packets_never_take_a_tunnel(void **state)
{
    static const char routes[] = EXIT6 ROUTE6(ANY6, "00", "00000258", "00000003", "wlan0")
        ROUTE6(ANY6, "00", "00000064", "00000003", "eth0")
            ROUTE6("20010db8000100000000000000000000", "40", "00000100", "00000001", "wlan0")
                ROUTE6("20010db8000100000000000000000002", "80", "00000000", "80200001", "wlan0");
    const uint8_t far[16] = {0x20, 0x01, 0x0d, 0xb8, 0, 9, [15] = 9},
                  unique_local[16] = {0xfd, [15] = 9};
    const uint8_t near[16] = {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 9},
                  own[16] = {0x20, 0x01, 0x0d, 0xb8, 0, 1, [15] = 2};
    char device[AROUND_DEVICE_MAX] = "";
    (void)state;
    assert_false(around6_covers(IDLE_TUNNEL6));
    assert_true(around6_covers(routes));
    assert_true(around6_find(routes, far, device));
    assert_string_equal(device, "eth0");
    assert_true(around6_find(routes, near, device));
    assert_string_equal(device, "wlan0");
    assert_false(around6_find(routes, own, device));
    assert_false(around6_find(routes, unique_local, device));
    assert_true(around6_find(EXIT6, far, device));
    assert_string_equal(device, "lo");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_routes_are_read_as_the_kernel_writes_them),
        cmocka_unit_test(test_nearer_way_is_found_and_the_tunnels_own_is_none),
        cmocka_unit_test(test_way_around_a_tunnel_is_the_one_without_it),
        cmocka_unit_test(test_node_that_leads_to_a_network_has_nothing_to_go_around),
        cmocka_unit_test(test_loopback_is_not_bound_to_the_uplink_beside_an_exit_node),
        cmocka_unit_test(test_way_to_a_partner_does_not_take_the_nodes_own_packets),
        cmocka_unit_test(test_own_ipv6_packets_never_take_a_tunnel),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
