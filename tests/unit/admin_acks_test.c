/* The last word of each TCP connection, as it is said again to another node. */
#include "client/vpn/acks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define TCP(flags, seq_end)                                                                       \
    {[PACKETS_VNET] = 0x45, 0, 0, 43, 1, 2, 0x40, 0, 64, 6, 0, 0, 198, 18, 0, 7, 10, 20, 0, 9,    \
     0xc0, 0x01, 0x1b, 0x58, 0, 0, 1, seq_end, 0, 0, 2, 0, 0x50, flags, 1, 0, 0, 0, 0, 0, 'a', 'b', 'c'}
#define BYTES (PACKETS_VNET + 43)

static const struct ack *only(const struct acks *a)
{
    const struct ack *found = NULL;
    for (size_t i = 0; i < ACKS_MAX; i++) {
        if (a->of[i].used) {
            assert_null(found);
            found = &a->of[i];
        }
    }
    return found;
}

static uint16_t sum(const uint8_t *p, size_t n, uint32_t s)
{
    for (size_t i = 0; i < n; i += 2) {
        s += (uint32_t)p[i] << 8 | p[i + 1];
    }
    s = (s & 0xffff) + (s >> 16);
    return (uint16_t)((s & 0xffff) + (s >> 16));
}

static void test_acknowledgement_goes_on_behind_what_was_sent(void **state)
{
    static struct acks a;
    const uint8_t packet[BYTES] = TCP(0x18, 250);
    (void)state;
    acks_note(&a, blob_of(packet, sizeof packet));
    const struct ack *k = only(&a);
    assert_non_null(k);
    const uint8_t *ip = k->packet + PACKETS_VNET, *tcp = ip + 20;
    assert_int_equal(tcp[7], 253);
    assert_int_equal(tcp[13], 0x10);
    assert_int_equal(sum(ip, 20, 0), 0xffff);
    assert_int_equal(sum(tcp, 20, sum(ip + 12, 8, 6 + 20)), 0xffff);
}

static void test_ipv6_acknowledgement_has_no_extension_header(void **state)
{
    static struct acks a;
    const uint8_t segment[BYTES] = TCP(0x18, 250);
    uint8_t packet[PACKETS_VNET + 48 + 23] = {
        [PACKETS_VNET] = 0x60,   0, 0, 0, 0, 31, 60, 64, 0xfd, [PACKETS_VNET + 24] = 0xfd, 1,
        [PACKETS_VNET + 40] = 6, 0, 1, 4};
    (void)state;
    memcpy(packet + PACKETS_VNET + 48, segment + PACKETS_VNET + 20, 23);
    acks_note(&a, blob_of(packet, sizeof packet));
    acks_note(&a, blob_of(packet, sizeof packet));
    const struct ack *k = only(&a);
    struct ipv6_packet p;
    assert_non_null(k);
    assert_true(ipv6_parse(blob_of(k->packet, k->len), &p));
    assert_int_equal(p.payload.len, 20);
    assert_int_equal(p.payload.data[7], 253);
    assert_int_equal(sum(p.payload.data, 20, sum(p.source, 32, 6 + 20)), 0xffff);
}

static void test_connection_that_ended_is_forgotten(void **state)
{
    static struct acks a;
    const uint8_t packet[BYTES] = TCP(0x10, 1), last[BYTES] = TCP(0x11, 1);
    (void)state;
    acks_note(&a, blob_of(packet, sizeof packet));
    assert_non_null(only(&a));
    acks_note(&a, blob_of(last, sizeof last));
    assert_null(only(&a));
    for (size_t n = 0; n < sizeof packet; n++) { /* cut off anywhere */
        uint8_t *part = malloc(n + 1);
        memcpy(part, packet, n);
        acks_note(&a, blob_of(part, n));
        free(part);
    }
}

static void note(struct acks *a, uint8_t flags, uint8_t host, unsigned port)
{
    uint8_t packet[BYTES] = TCP(0, 1), *ip = packet + PACKETS_VNET;
    ip[19] = host;
    ip[20] = (uint8_t)(port >> 8);
    ip[21] = (uint8_t)port;
    ip[33] = flags;
    acks_note(a, blob_of(packet, sizeof packet));
}

static unsigned count_to(const struct acks *a, uint8_t host)
{
    unsigned n = 0;
    for (size_t i = 0; i < ACKS_MAX; i++) {
        n += a->of[i].used && a->of[i].packet[PACKETS_VNET + 19] == host;
    }
    return n;
}

static void test_idle_connections_stay_while_others_come_and_go(void **state)
{
    static struct acks a;
    (void)state;
    for (unsigned i = 0; i < 2 * 2000; i++) {
        note(&a, 0x10, 9, 32768 + i % 2000 * 7919 % 28000);
    }
    assert_int_equal(count_to(&a, 9), 2000);
    for (unsigned port = 32768; port < 61000; port++) {
        note(&a, 0x02, 10, port);
        note(&a, 0x10, 10, port);
        note(&a, 0x11, 10, port);
    }
    assert_int_equal(count_to(&a, 9), 2000);
    assert_int_equal(count_to(&a, 10), 0);
}

/* Who closes first acknowledges the other's end after its own. */
static void test_idle_connections_stay_while_this_host_closes_others(void **state)
{
    static struct acks a;
    (void)state;
    for (unsigned i = 0; i < 2000; i++) {
        note(&a, 0x10, 9, 32768 + i * 7919 % 28000);
    }
    for (unsigned port = 32768; port < 61000; port++) {
        note(&a, 0x02, 10, port);
        note(&a, 0x10, 10, port);
        note(&a, 0x11, 10, port);
        note(&a, 0x10, 10, port - 20);
    }
    assert_int_equal(count_to(&a, 9), 2000);
}

static void test_connections_that_never_said_their_end_make_room(void **state)
{
    static struct acks a;
    (void)state;
    for (unsigned port = 32768; port < 61000; port++) {
        note(&a, 0x10, 10, port);
    }
    for (unsigned i = 0; i < 1000; i++) {
        note(&a, 0x10, 9, 32768 + i * 7919 % 28000);
    }
    assert_int_equal(count_to(&a, 9), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_acknowledgement_goes_on_behind_what_was_sent),
        cmocka_unit_test(test_ipv6_acknowledgement_has_no_extension_header),
        cmocka_unit_test(test_connection_that_ended_is_forgotten),
        cmocka_unit_test(test_idle_connections_stay_while_others_come_and_go),
        cmocka_unit_test(test_idle_connections_stay_while_this_host_closes_others),
        cmocka_unit_test(test_connections_that_never_said_their_end_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
