/* IPv6 through a router's switch, between a client's stream and a socket in place of the TUN device. */
#include "lib/duct_pair.h"

#include "agent/vpn/refusal.h"
#include "agent/vpn/switch.h"
#include "wire/node_msg.h"

#include <linux/virtio_net.h>
#include <netinet/in.h>
#include <sys/socket.h>

#define INNER_ADDRESS 0xc6120009u
#define CLIENT "fd72:6170:7670:6e00::c612:9"
#define OTHER_CLIENT "fd72:6170:7670:6e00::c612:a"
#define SUBNET "fd00:1::/64"
#define HOST "fd00:1::7"
#define OTHER_HOST "fd00:1::8"
#define ROUTER "2001:db8::1"
#define SSH "tcp:[" HOST "]:22"
#define CLIENT_PORT 40000
#define MORE_FRAGMENTS 1

struct packet {
    uint8_t bytes[REFUSAL_MAX];
    size_t len;
};

static void put16(uint8_t *at, size_t value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static struct ip6_prefix prefix_of(const char *text)
{
    struct ip6_prefix prefix;
    assert_true(ip6_prefix_parse(text, &prefix));
    return prefix;
}

#define HEADER(p) ((p).bytes + PACKETS_VNET)
#define PAYLOAD(p) (HEADER(p) + IPV6_HEADER_BYTES)

static struct packet with_length(struct packet p, size_t payload_len)
{
    put16(HEADER(p) + 4, payload_len);
    p.len = PACKETS_VNET + IPV6_HEADER_BYTES + payload_len;
    return p;
}

/* As TCP, it is a SYN. */
static struct packet make(uint8_t protocol, const char *from, uint16_t from_port, const char *to,
                          uint16_t to_port)
{
    struct packet p = {.bytes = {[PACKETS_VNET] = 0x60, [PACKETS_VNET + 6] = protocol}};
    memcpy(HEADER(p) + 8, prefix_of(from).address, 16);
    memcpy(HEADER(p) + 24, prefix_of(to).address, 16);
    put16(PAYLOAD(p), from_port);
    put16(PAYLOAD(p) + 2, to_port);
    put16(PAYLOAD(p) + 12, 0x5002);
    return with_length(p, 20);
}

#define TCP_TO(host, port) make(IPPROTO_TCP, CLIENT, CLIENT_PORT, host, port)
#define UDP_TO(host, port) make(IPPROTO_UDP, CLIENT, CLIENT_PORT, host, port)
#define UDP_FROM(host, port) make(IPPROTO_UDP, host, port, CLIENT, CLIENT_PORT)
#define PING(host) make(IPPROTO_ICMPV6, CLIENT, 128 << 8, host, 0)

/* Inserts an extension header of 8 bytes. Read as a transport header, it has the destination port `second_word`. */
static struct packet behind(uint8_t type, uint16_t second_word, struct packet p)
{
    const size_t len = p.len - PACKETS_VNET - IPV6_HEADER_BYTES;
    memmove(PAYLOAD(p) + 8, PAYLOAD(p), len);
    memset(PAYLOAD(p), 0, 8);
    PAYLOAD(p)[0] = HEADER(p)[6];
    put16(PAYLOAD(p) + 2, second_word);
    HEADER(p)[6] = type;
    return with_length(p, len + 8);
}

#define OPTIONS(p) behind(IPPROTO_DSTOPTS, 22, p)
#define FIRST_FRAGMENT(p) behind(IPPROTO_FRAGMENT, MORE_FRAGMENTS, p)
#define LATER_FRAGMENT(p) behind(IPPROTO_FRAGMENT, 1448, p)

static struct packet too_big(const char *from, const char *to, struct packet quoted)
{
    struct packet p = make(IPPROTO_ICMPV6, from, 2 << 8, to, 0);
    memcpy(PAYLOAD(p) + 8, HEADER(quoted), quoted.len - PACKETS_VNET);
    return with_length(p, 8 + quoted.len - PACKETS_VNET);
}

static struct packet offloaded(struct packet p, uint16_t start, uint16_t offset)
{
    const struct virtio_net_hdr header = {
        .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .csum_start = start, .csum_offset = offset};
    memcpy(p.bytes, &header, sizeof header);
    return p;
}

/* --- a router with one client --- */

struct setup {
    const char *rules; /* NULL: none */
    bool exit_node, old_client, stopped;
};

struct lab {
    struct duct_pair pair;
    struct packets client;
    struct packet received;
    struct ip6_prefix prefix;
    bool stopped;
};

static const struct ip6_prefix *on_prefix6(void *data, const struct uuid *vpn_id)
{
    const struct lab *lab = data;
    (void)vpn_id;
    return lab->stopped ? NULL : &lab->prefix;
}

static void on_put_told(void *data, const struct uuid *vpn_id, bool taken, struct buf *out)
{
    (void)data;
    (void)vpn_id;
    (void)out;
    assert_false(taken);
}

static void on_received(void *data, struct blob packet)
{
    struct lab *lab = data;
    assert_true(lab->received.len == 0 && packet.len <= sizeof lab->received.bytes);
    memcpy(lab->received.bytes, packet.data, packet.len);
    lab->received.len = packet.len;
}

static void on_over(void *data)
{
    (void)data;
}

static void exchange(struct duct_pair *pair)
{
    (void)uv_run(&pair->loop, UV_RUN_NOWAIT);
    deliver(&pair->a, &pair->b, SIZE_MAX);
    deliver(&pair->b, &pair->a, SIZE_MAX);
}

static void connect_client(struct lab *lab, struct vswitch *s, struct setup setup)
{
    struct config_lease lease = {.serves_restricted = setup.rules != NULL};
    struct buf raw;
    buf_init(&raw, LEASE_RULES_MAX_BYTES);
    if (setup.rules != NULL) {
        msg_list_add(&lease_grant_desc,
                     &(struct lease_grant){.access_rules = blob_str(setup.rules)}, &raw,
                     &lease.grants.count);
        lease.grants.raw = buf_blob(&raw);
    }
    const struct vpn_network network = setup.exit_node ? (struct vpn_network){0, 0}
                                                       : VSWITCH_NO_IPV4;
    lab->pair.a.fd = lab->pair.b.fd = -1;
    begin_duct(&lab->pair, &lab->pair.a);
    begin_duct(&lab->pair, &lab->pair.b);
    packets_init(&lab->client, &(struct packets){.data = lab, .ip = on_received, .ended = on_over});
    duct_plug_in(&lab->pair.a.duct, &lab->client.plug);
    duct_plug_in(&lab->pair.b.duct, vswitch_join(s, &UUID_NIL, &network,
                                                 &(struct vpn_routes){.count = 0}, &lease, false));
    link_up(&lab->pair);
    buf_clear(&raw);
    msg_encode(&vpn_hello_desc,
               &(struct vpn_hello){.address = INNER_ADDRESS, .ipv6 = !setup.old_client}, &raw);
    packets_say(&lab->client, buf_blob(&raw));
    exchange(&lab->pair);
    buf_fini(&raw);
}

enum outcome { PASSED, DROPPED, RESET, PROHIBITED };

static enum outcome refusal_in(const struct packet *answer)
{
    struct ipv6_packet p;
    if (answer->len == 0) {
        return DROPPED;
    }
    assert_true(ipv6_parse(blob_of(answer->bytes, answer->len), &p));
    assert_memory_equal(p.destination, prefix_of(CLIENT).address, 16);
    uint32_t sum = p.protocol + (uint32_t)p.payload.len;
    for (const uint8_t *at = p.source; at < answer->bytes + answer->len; at += 2) {
        sum += (uint32_t)(at[0] << 8 | at[1]);
    }
    assert_int_equal(sum % 0xffff, 0);
    if (p.protocol == IPPROTO_TCP) {
        assert_true((p.payload.data[13] & 0x04) != 0);
        return RESET;
    }
    assert_true(ipv6_parse_quoted(&p, &(struct ipv6_packet){.source = NULL}));
    assert_memory_equal(p.payload.data, "\1\1", 2);
    return PROHIBITED;
}

/* The exit node also routes the subnet 2001:db8:5::/48. */
static enum outcome carry(struct setup setup, bool from_client, struct packet p)
{
    struct lab *lab = xcalloc(1, sizeof *lab);
    const struct ip6_prefix own_subnet = prefix_of("2001:db8:5::/48");
    uint8_t frame[PACKETS_HEAD + sizeof p.bytes];
    int tun[2];
    lab->pair = (struct duct_pair){.random = 1, .speaks = DUCT_EXACT};
    lab->prefix = setup.exit_node ? ip6_internet : prefix_of(SUBNET);
    lab->stopped = setup.stopped;
    assert_int_equal(uv_loop_init(&lab->pair.loop), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, tun), 0);
    struct vswitch *s = vswitch_new(&(struct vswitch_config){
        .loop = &lab->pair.loop, .data = lab, .prefix6 = on_prefix6, .put_told = on_put_told});
    vswitch_tun(s, tun[0]);
    vswitch_prefixes6(s, &own_subnet, 1);
    connect_client(lab, s, setup);
    if (from_client) {
        memcpy(frame + PACKETS_HEAD, p.bytes, p.len);
        assert_int_equal(packets_send(&lab->client, frame, PACKETS_HEAD + p.len), 0);
        packets_flush(&lab->client);
    } else {
        assert_int_equal(write(tun[1], p.bytes, p.len), p.len);
    }
    exchange(&lab->pair);
    const bool passed = from_client ? read(tun[1], frame, sizeof frame) == (ssize_t)p.len
                                    : blob_equal(blob_of(p.bytes, p.len),
                                                 blob_of(lab->received.bytes, lab->received.len));
    const enum outcome outcome = passed ? PASSED : refusal_in(&lab->received);
    vswitch_close(s, NULL, NULL);
    packets_fini(&lab->client);
    while (!lab->pair.a.ended || !lab->pair.b.ended) {
        exchange(&lab->pair);
    }
    finish(&lab->pair);
    (void)close(tun[1]);
    free(lab);
    return outcome;
}

#define SENT(packet, ...) carry((struct setup){__VA_ARGS__}, true, packet)
#define RECEIVED(packet, ...) carry((struct setup){__VA_ARGS__}, false, packet)

static void test_only_the_clients_address_and_the_subnet_pass(void **state)
{
    (void)state;
    assert_int_equal(SENT(TCP_TO(HOST, 22), .rules = NULL), PASSED);
    assert_int_equal(RECEIVED(UDP_FROM(HOST, 53), .rules = NULL), PASSED);
    assert_int_equal(SENT(TCP_TO("fd00:2::7", 22), .rules = NULL), DROPPED);
    assert_int_equal(RECEIVED(UDP_FROM("fd00:2::7", 53), .rules = NULL), DROPPED);
    assert_int_equal(SENT(make(IPPROTO_TCP, OTHER_CLIENT, 1, HOST, 22), .rules = NULL), DROPPED);
    assert_int_equal(SENT(make(IPPROTO_TCP, "fd00:1::c612:9", 1, HOST, 22), .rules = NULL),
                     DROPPED);
    assert_int_equal(RECEIVED(make(IPPROTO_UDP, HOST, 53, OTHER_CLIENT, 1), .rules = NULL),
                     DROPPED);
    assert_int_equal(SENT(TCP_TO(HOST, 22), .stopped = true), DROPPED);
    assert_int_equal(RECEIVED(UDP_FROM(HOST, 53), .stopped = true), DROPPED);
    assert_int_equal(RECEIVED(UDP_FROM(HOST, 53), .old_client = true), DROPPED);
}

static void test_rules_apply_behind_extension_headers(void **state)
{
    (void)state;
    assert_int_equal(SENT(TCP_TO(HOST, 22), .rules = SSH), PASSED);
    assert_int_equal(SENT(behind(IPPROTO_HOPOPTS, 0, OPTIONS(TCP_TO(HOST, 22))), .rules = SSH),
                     PASSED);
    assert_int_equal(SENT(TCP_TO(HOST, 23), .rules = SSH), RESET);
    assert_int_equal(SENT(OPTIONS(TCP_TO(HOST, 23)), .rules = SSH), RESET);
    assert_int_equal(SENT(TCP_TO(OTHER_HOST, 22), .rules = SSH), RESET);
    assert_int_equal(SENT(OPTIONS(UDP_TO(HOST, 22)), .rules = SSH), PROHIBITED);
    assert_int_equal(SENT(PING(HOST), .rules = SSH), PROHIBITED);
    assert_int_equal(SENT(OPTIONS(PING(HOST)), .rules = "icmp:" HOST), PASSED);
    assert_int_equal(SENT(make(IPPROTO_ICMP, CLIENT, 0, HOST, 0), .rules = "icmp:" HOST),
                     PROHIBITED);
    assert_int_equal(SENT(TCP_TO(HOST, 22), .rules = "0.0.0.0/0"), RESET);
    assert_int_equal(RECEIVED(OPTIONS(UDP_FROM(HOST, 53)), .rules = "[" HOST "]:53"), PASSED);
    assert_int_equal(RECEIVED(OPTIONS(UDP_FROM(HOST, 54)), .rules = "[" HOST "]:53"), DROPPED);
    assert_int_equal(RECEIVED(make(IPPROTO_TCP, HOST, 23, CLIENT, 1), .rules = SSH), RESET);
}

static void test_rules_apply_to_fragments(void **state)
{
    (void)state;
    assert_int_equal(SENT(FIRST_FRAGMENT(OPTIONS(TCP_TO(HOST, 22))), .rules = SSH), PASSED);
    assert_int_equal(SENT(FIRST_FRAGMENT(OPTIONS(TCP_TO(HOST, 23))), .rules = SSH), RESET);
    assert_int_equal(SENT(LATER_FRAGMENT(TCP_TO(HOST, 23)), .rules = SSH), PASSED);
    assert_int_equal(SENT(LATER_FRAGMENT(OPTIONS(TCP_TO(HOST, 23))), .rules = SSH), PASSED);
    assert_int_equal(SENT(LATER_FRAGMENT(OPTIONS(TCP_TO(OTHER_HOST, 22))), .rules = SSH), DROPPED);
    assert_int_equal(SENT(LATER_FRAGMENT(UDP_TO(HOST, 22)), .rules = SSH), DROPPED);
}

static void test_a_packet_whose_destination_is_hidden_or_could_change_never_passes(void **state)
{
    const struct packet ssh = TCP_TO(HOST, 22);
    struct packet long_chain = ssh, beyond_length = ssh;
    (void)state;
    for (int i = 0; i < 9; i++) {
        long_chain = OPTIONS(long_chain);
    }
    put16(HEADER(beyond_length) + 4, 2);
    const struct packet rejected[] = {behind(IPPROTO_ROUTING, 0, ssh),
                                      FIRST_FRAGMENT(behind(IPPROTO_ROUTING, 0, ssh)),
                                      OPTIONS(behind(IPPROTO_HOPOPTS, 0, ssh)),
                                      behind(253, 0, ssh),
                                      FIRST_FRAGMENT(FIRST_FRAGMENT(ssh)),
                                      with_length(FIRST_FRAGMENT(OPTIONS(ssh)), 16),
                                      with_length(FIRST_FRAGMENT(ssh), 16),
                                      long_chain,
                                      beyond_length,
                                      offloaded(ssh, 24, 14),
                                      offloaded(OPTIONS(ssh), 40, 10)};
    for (size_t i = 0; i < ARRAY_SIZE(rejected); i++) {
        assert_int_not_equal(SENT(rejected[i], .rules = SSH), PASSED);
        assert_int_not_equal(SENT(rejected[i], .rules = NULL), PASSED);
    }
    assert_int_equal(SENT(offloaded(OPTIONS(ssh), 48, 16), .rules = SSH), PASSED);
}

static void test_an_icmp_error_is_judged_by_the_packet_that_it_quotes(void **state)
{
    const char *const dns = "udp:[" HOST "]:53";
    (void)state;
    assert_int_equal(RECEIVED(too_big(ROUTER, CLIENT, OPTIONS(TCP_TO(HOST, 22))), .rules = SSH),
                     PASSED);
    assert_int_equal(RECEIVED(too_big(HOST, CLIENT, TCP_TO(HOST, 23)), .rules = SSH), DROPPED);
    assert_int_equal(RECEIVED(too_big(ROUTER, CLIENT, TCP_TO("fd00:2::7", 22)), .rules = NULL),
                     DROPPED);
    assert_int_equal(SENT(too_big(CLIENT, HOST, UDP_FROM(HOST, 53)), .rules = dns), PASSED);
    assert_int_equal(SENT(too_big(CLIENT, HOST, UDP_FROM(HOST, 54)), .rules = dns), DROPPED);
    assert_int_equal(SENT(too_big(CLIENT, OTHER_HOST, UDP_FROM(HOST, 53)), .rules = dns), DROPPED);
    assert_int_equal(
        SENT(too_big(CLIENT, HOST, make(IPPROTO_UDP, HOST, 53, OTHER_CLIENT, 1)), .rules = dns),
        DROPPED);
}

static void test_an_exit_reaches_only_public_addresses_outside_its_subnets(void **state)
{
    (void)state;
    assert_int_equal(SENT(TCP_TO("2001:db8:6::1", 443), .exit_node = true), PASSED);
    assert_int_equal(SENT(TCP_TO("2001:db8:5::1", 443), .exit_node = true), RESET);
    assert_int_equal(SENT(UDP_TO("2002:a14:1::1", 443), .exit_node = true), PROHIBITED);
    assert_int_equal(SENT(TCP_TO(HOST, 443), .exit_node = true), DROPPED);
    assert_int_equal(RECEIVED(UDP_FROM("2001:db8:5::1", 53), .exit_node = true), DROPPED);
}

static bool is_datagram(struct packet p)
{
    return packet_is_datagram(blob_of(p.bytes, p.len));
}

static void test_udp_and_icmp_travel_as_datagrams(void **state)
{
    (void)state;
    assert_true(is_datagram(OPTIONS(UDP_TO(HOST, 53))));
    assert_true(is_datagram(LATER_FRAGMENT(UDP_TO(HOST, 53))));
    assert_true(is_datagram(PING(HOST)));
    assert_false(is_datagram(TCP_TO(HOST, 22)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_clients_address_and_the_subnet_pass),
        cmocka_unit_test(test_rules_apply_behind_extension_headers),
        cmocka_unit_test(test_rules_apply_to_fragments),
        cmocka_unit_test(test_a_packet_whose_destination_is_hidden_or_could_change_never_passes),
        cmocka_unit_test(test_an_icmp_error_is_judged_by_the_packet_that_it_quotes),
        cmocka_unit_test(test_an_exit_reaches_only_public_addresses_outside_its_subnets),
        cmocka_unit_test(test_udp_and_icmp_travel_as_datagrams),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
