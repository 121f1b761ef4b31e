/* What a client accepts from a router that it does not trust, and which IPv6 prefix it routes. */
#include "client/vpn/network_ipv6.h"
#include "client/vpn/scope.h"
#include "vpn/packets.h"
#include "wire/own_traffic.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define OWN "fd72:6170:7670:6e00::c612:9"
#define OTHER_CLIENT "fd72:6170:7670:6e00::c612:8"
#define INSIDE "fd00:1::9"
#define OUTSIDE "2001:db8::9"
#define PAYLOAD_BYTES 80
#define TCP_FLAGS_AT 13

static uint8_t bytes[PACKETS_VNET + IPV6_HEADER_BYTES + PAYLOAD_BYTES];
static uint8_t *const header = bytes + PACKETS_VNET;
static uint8_t *const payload = bytes + PACKETS_VNET + IPV6_HEADER_BYTES;

static void put_header(uint8_t *at, const char *from, const char *to, uint8_t protocol)
{
    struct ip6_prefix source, destination;
    assert_true(ip6_prefix_parse(from, &source) && ip6_prefix_parse(to, &destination));
    memcpy(at, (uint8_t[]){0x60, 0, 0, 0, 0, PAYLOAD_BYTES, protocol, 64}, 8);
    memcpy(at + 8, source.address, 16);
    memcpy(at + 24, destination.address, 16);
}

/* The packet lasts until the next call. */
static struct blob packet(const char *from, const char *to, uint8_t protocol)
{
    memset(bytes, 0, sizeof bytes);
    put_header(header, from, to, protocol);
    return blob_of(bytes, sizeof bytes);
}

static struct blob too_big(const char *original_to)
{
    const struct blob error = packet(OUTSIDE, OWN, IPPROTO_ICMPV6);
    payload[0] = 2;
    put_header(payload + 8, OWN, original_to, IPPROTO_UDP);
    return error;
}

static struct tunnel_scope subnet(void)
{
    struct tunnel_scope s = {.address = 0xc6120009, .ipv6_only = true};
    assert_true(ip6_prefix_parse("fd00:1::/64", &s.routed6));
    return s;
}

static void test_client_accepts_only_replies_from_its_prefix(void **state)
{
    struct tunnel_scope s = subnet();
    (void)state;
    assert_true(scope_may_receive(&s, packet(INSIDE, OWN, IPPROTO_UDP)));
    assert_false(scope_may_receive(&s, packet(OUTSIDE, OWN, IPPROTO_UDP)));
    assert_false(scope_may_receive(&s, packet(INSIDE, OTHER_CLIENT, IPPROTO_UDP)));
    assert_true(scope_may_receive(&s, too_big(INSIDE)));
    assert_false(scope_may_receive(&s, too_big(OUTSIDE)));

    const struct blob segment = packet(INSIDE, OWN, IPPROTO_DSTOPTS);
    payload[0] = IPPROTO_TCP;
    payload[8 + TCP_FLAGS_AT] = 0x12; /* SYN and ACK */
    assert_true(scope_may_receive(&s, segment));
    payload[8 + TCP_FLAGS_AT] = 0x02;
    assert_false(scope_may_receive(&s, segment));

    const uint8_t ipv4[PACKETS_VNET + 28] = {[PACKETS_VNET] = 0x45,
                                             0,
                                             0,
                                             28,
                                             0,
                                             0,
                                             0,
                                             0,
                                             64,
                                             IPPROTO_UDP,
                                             0,
                                             0,
                                             192,
                                             0,
                                             2,
                                             9,
                                             198,
                                             18,
                                             0,
                                             9};
    assert_false(scope_may_receive(&s, blob_of(ipv4, sizeof ipv4)));
    s = (struct tunnel_scope){.address = s.address}; /* an exit node without IPv6 */
    assert_true(scope_may_receive(&s, blob_of(ipv4, sizeof ipv4)));
    assert_false(scope_may_receive(&s, packet(OUTSIDE, OWN, IPPROTO_UDP)));
}

static void test_client_sends_neither_foreign_nor_its_own_transport_packets(void **state)
{
    const struct tunnel_scope s = subnet();
    (void)state;
    assert_false(scope_may_send(&s, packet(OWN, OUTSIDE, IPPROTO_UDP)));
    assert_false(scope_may_send(&s, packet(OUTSIDE, INSIDE, IPPROTO_UDP)));
    const struct blob datagram = packet(OWN, INSIDE, IPPROTO_UDP);
    assert_true(scope_may_send(&s, datagram));
    header[7] = OWN_TRAFFIC_HOP_LIMIT;
    assert_false(scope_may_send(&s, datagram));
}

static void test_router_cannot_claim_a_prefix_that_the_lease_does_not_name(void **state)
{
    static const char *const leases[] = {"", "fd00:1::/64"};
    struct network_ipv6 v = {.started = false};
    struct ip6_prefix routed = {.length = 0};
    char request[64] = "";
    int helper[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, helper), 0);
    assert_int_equal(write(helper[1], "ok ipv6", 7), 7);
    for (size_t i = 0; i < ARRAY_SIZE(leases); i++) {
        struct errmsg em = ERRMSG_INIT;
        assert_true(network_ipv6_update(&v, helper[0], leases[i], "2000::/3", &routed, &em));
        assert_int_equal(routed.length, 0);
        assert_non_null(strstr(em.text, "lease"));
    }
    assert_true(network_ipv6_update(&v, helper[0], leases[1], leases[1], &routed, &ERRMSG_INIT));
    assert_int_equal(routed.length, 64);
    assert_true(read(helper[1], request, sizeof request - 1) > 0);
    assert_string_equal(request, "ipv6 fd00:1::/64");
    assert_false(network_ipv6_update(&v, helper[0], leases[1], leases[1], &routed, &ERRMSG_INIT));
    close(helper[0]);
    close(helper[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_client_accepts_only_replies_from_its_prefix),
        cmocka_unit_test(test_client_sends_neither_foreign_nor_its_own_transport_packets),
        cmocka_unit_test(test_router_cannot_claim_a_prefix_that_the_lease_does_not_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
