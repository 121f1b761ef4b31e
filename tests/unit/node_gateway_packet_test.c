/* The IP ids and fragment flags of the packets that a WireGuard gateway translates or creates. */
#include "agent/vpn/refusal.h"
#include "node/gateway/packet.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DF 0x4000
#define MF 0x2000
#define SIZE (FLOW_UDP_HEAD_BYTES + 12)

static unsigned word(const uint8_t *packet, size_t offset)
{
    return (unsigned)(packet[PACKETS_VNET + offset] << 8 | packet[PACKETS_VNET + offset + 1]);
}

static void set_word(uint8_t *packet, size_t offset, unsigned value)
{
    packet[PACKETS_VNET + offset] = (uint8_t)(value >> 8);
    packet[PACKETS_VNET + offset + 1] = (uint8_t)value;
}

static unsigned header_sum(const uint8_t *packet)
{
    unsigned sum = 0;
    for (size_t i = 0; i < 20; i += 2) {
        sum += word(packet, i);
    }
    return sum % UINT16_MAX;
}

static void make(uint8_t packet[SIZE], uint8_t protocol, unsigned fragment)
{
    memset(packet, 0, SIZE);
    flow_put_udp_head(&(struct flow){.from = 0x0a140009, .to = 0x64600002, .to_port = 9, .id = 77},
                      SIZE - FLOW_UDP_HEAD_BYTES, packet);
    assert_int_equal(word(packet, 4), 77);
    packet[PACKETS_VNET + 9] = protocol;
    set_word(packet, 6, fragment);
    set_word(packet, 10, 0);
    set_word(packet, 10, UINT16_MAX - header_sum(packet));
}

static void only_an_atomic_datagram_that_loses_df_gets_a_fresh_id(void **state)
{
    static const struct {
        uint8_t protocol;
        unsigned fragment, want_fragment, want_id;
    } cases[] = {
        {IPPROTO_UDP, DF, 0, 65535},    {IPPROTO_ICMP, DF, 0, 0},     {IPPROTO_GRE, DF, 0, 1},
        {IPPROTO_UDP, 0, 0, 77},        {IPPROTO_UDP, MF, MF, 77},    {IPPROTO_UDP, 160, 160, 77},
        {IPPROTO_UDP, DF | MF, MF, 77}, {IPPROTO_UDP, DF | 9, 9, 77}, {IPPROTO_TCP, DF, DF, 77},
    };
    uint16_t next_id = 65535;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        uint8_t packet[SIZE];
        struct flow flow;
        make(packet, cases[i].protocol, cases[i].fragment);
        assert_true(flow_read(blob_of(packet, SIZE), &flow));
        flow.to++;
        flow_write(packet, SIZE, &flow, &next_id);
        assert_int_equal(word(packet, 4), cases[i].want_id);
        assert_int_equal(word(packet, 6), cases[i].want_fragment);
        assert_int_equal(header_sum(packet), 0);
    }
}

static void a_refusal_has_no_id_and_is_therefore_atomic(void **state)
{
    uint8_t packet[SIZE], refusal[REFUSAL_MAX];
    (void)state;
    make(packet, IPPROTO_UDP, 0);
    assert_true(refusal_for_sender(blob_of(packet, SIZE), refusal) > 0);
    assert_int_equal(word(refusal, 6), DF);
    assert_int_equal(header_sum(refusal), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_atomic_datagram_that_loses_df_gets_a_fresh_id),
        cmocka_unit_test(a_refusal_has_no_id_and_is_therefore_atomic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
