/* The gateway's packet filter: ports, fragments, ICMP errors, and the conditions of grants. */
#include "agent/vpn/filter.h"

#include "agent/behind.h"
#include "vpn/packets.h"

#include <linux/virtio_net.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define CLIENT 0xc6120009u
#define OTHER_CLIENT 0xc612000au
#define HOST 0x0a140307u
#define OTHER_HOST 0x0a140407u
#define ROUTER 0x0a140001u
#define CLIENT_PORT 40000
#define MORE_FRAGMENTS 0x2000
#define HOUR_MS 3600000LL
#define MONDAY_MS (20458 * 24 * HOUR_MS) /* 2026-01-05 00:00 UTC */

struct packet {
    uint8_t bytes[PACKETS_VNET + 80];
    size_t len;
};

static void put(uint8_t *at, size_t size, uint64_t value)
{
    for (; size > 0; value >>= 8) {
        at[--size] = (uint8_t)value;
    }
}

static uint8_t *header_of(struct packet *p)
{
    return p->bytes + PACKETS_VNET;
}

static struct packet make_packet(uint8_t protocol, uint32_t from, uint32_t to, size_t payload_len)
{
    struct packet p = {.len = PACKETS_VNET + 20 + payload_len};
    uint8_t *ip = header_of(&p);
    ip[0] = 0x45;
    put(ip + 2, 2, 20 + payload_len);
    ip[9] = protocol;
    put(ip + 12, 4, from);
    put(ip + 16, 4, to);
    return p;
}

static struct packet request(uint8_t protocol, uint32_t host, uint16_t port)
{
    struct packet p = make_packet(protocol, CLIENT, host, 20);
    put(header_of(&p) + 20, 2, CLIENT_PORT);
    put(header_of(&p) + 22, 2, port);
    return p;
}

static struct packet reply(uint8_t protocol, uint32_t host, uint16_t port)
{
    struct packet p = make_packet(protocol, host, CLIENT, 20);
    put(header_of(&p) + 20, 2, port);
    put(header_of(&p) + 22, 2, CLIENT_PORT);
    return p;
}

static struct packet ping(uint32_t host)
{
    struct packet p = make_packet(IPPROTO_ICMP, CLIENT, host, 8);
    header_of(&p)[20] = 8;
    return p;
}

static struct packet fragment(struct packet p, uint16_t flags_and_offset)
{
    put(header_of(&p) + 6, 2, flags_and_offset);
    return p;
}

/* "Fragmentation needed", with the first 28 bytes of the packet. */
static struct packet icmp_error(uint32_t from, uint32_t to, struct packet quoted)
{
    struct packet p = make_packet(IPPROTO_ICMP, from, to, 8 + 28);
    put(header_of(&p) + 20, 2, 0x0304);
    memcpy(header_of(&p) + 28, header_of(&quoted), 28);
    return p;
}

static struct config_lease lease_of(const struct lease_grant *grants, size_t count, struct buf *raw)
{
    struct config_lease lease = {.serves_restricted = true};
    buf_init(raw, LEASE_RULES_MAX_BYTES);
    for (size_t i = 0; i < count; i++) {
        msg_list_add(&lease_grant_desc, &grants[i], raw, &lease.grants.count);
    }
    lease.grants.raw = buf_blob(raw);
    return lease;
}

static struct packet_filter *filter_of(const struct lease_grant *grants, size_t count)
{
    struct buf raw;
    const struct config_lease lease = lease_of(grants, count, &raw);
    struct packet_filter *filter = packet_filter_new(&lease, MONDAY_MS);
    buf_fini(&raw);
    return filter;
}

static bool passes(const char *rules, enum packet_direction direction, struct packet p)
{
    struct packet_filter *f = filter_of(&(struct lease_grant){.access_rules = blob_str(rules)}, 1);
    const bool allowed = packet_filter_allows(f, direction, blob_of(p.bytes, p.len), MONDAY_MS);
    packet_filter_free(f);
    return allowed;
}

#define SENDS(rules, packet) passes(rules, PACKET_FROM_CLIENT, packet)
#define RECEIVES(rules, packet) passes(rules, PACKET_TO_CLIENT, packet)
#define SSH "10.20.3.0/24:22"

static void test_rules_apply_to_the_subnets_end_in_both_directions(void **state)
{
    (void)state;
    assert_true(SENDS(SSH, request(IPPROTO_TCP, HOST, 22)));
    assert_true(SENDS(SSH, request(IPPROTO_UDP, HOST, 22)));
    assert_true(RECEIVES(SSH, reply(IPPROTO_TCP, HOST, 22)));
    assert_false(SENDS(SSH, request(IPPROTO_TCP, HOST, 23)));
    assert_false(SENDS(SSH, request(IPPROTO_TCP, OTHER_HOST, 22)));
    assert_false(SENDS(SSH, request(IPPROTO_SCTP, HOST, 22)));
    assert_false(RECEIVES(SSH, reply(IPPROTO_TCP, HOST, 23)));
    assert_false(SENDS("10.20.3.7:40000", request(IPPROTO_TCP, HOST, 22)));
    assert_false(RECEIVES("10.20.3.7:40000", reply(IPPROTO_TCP, HOST, 22)));
    assert_false(SENDS(SSH, ping(HOST)));
    assert_true(SENDS(SSH " icmp:10.20.3.7", ping(HOST)));
    assert_true(SENDS("10.20.3.7", request(IPPROTO_SCTP, HOST, 22)));
}

static void test_fragments_pass_only_behind_an_allowed_first_one(void **state)
{
    (void)state;
    assert_true(SENDS(SSH, fragment(request(IPPROTO_UDP, HOST, 22), MORE_FRAGMENTS)));
    assert_false(SENDS(SSH, fragment(request(IPPROTO_UDP, HOST, 23), MORE_FRAGMENTS)));
    assert_true(SENDS(SSH, fragment(request(IPPROTO_UDP, HOST, 23), 185)));
    assert_true(RECEIVES(SSH, fragment(reply(IPPROTO_UDP, HOST, 23), 185)));
    assert_false(SENDS(SSH, fragment(request(IPPROTO_UDP, OTHER_HOST, 22), 185)));
    assert_false(SENDS("tcp:" SSH, fragment(request(IPPROTO_UDP, HOST, 22), 185)));
    /* The allowed port is behind the length that the header states. */
    struct packet tiny = fragment(request(IPPROTO_TCP, HOST, 22), MORE_FRAGMENTS);
    put(header_of(&tiny) + 2, 2, 22);
    assert_false(SENDS(SSH, tiny));
}

static void test_an_icmp_error_is_judged_by_the_packet_that_it_quotes(void **state)
{
    (void)state;
    assert_true(RECEIVES(SSH, icmp_error(ROUTER, CLIENT, request(IPPROTO_TCP, HOST, 22))));
    assert_false(RECEIVES(SSH, icmp_error(HOST, CLIENT, request(IPPROTO_TCP, HOST, 23))));
    assert_true(SENDS(SSH, icmp_error(CLIENT, HOST, reply(IPPROTO_UDP, HOST, 22))));
    assert_false(SENDS(SSH, icmp_error(CLIENT, HOST, reply(IPPROTO_UDP, HOST, 23))));
    assert_false(SENDS(SSH, icmp_error(CLIENT, OTHER_HOST, reply(IPPROTO_UDP, HOST, 22))));
    assert_false(SENDS(SSH, icmp_error(OTHER_CLIENT, HOST, reply(IPPROTO_UDP, HOST, 22))));
    assert_false(SENDS("icmp:10.20.3.7", icmp_error(CLIENT, HOST, reply(IPPROTO_TCP, HOST, 22))));
    struct packet truncated = icmp_error(CLIENT, HOST, reply(IPPROTO_UDP, HOST, 22));
    truncated.len -= 8;
    assert_false(SENDS(SSH, truncated));
}

static struct packet offloaded(struct packet p, uint16_t start, uint16_t offset)
{
    const struct virtio_net_hdr header = {
        .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .csum_start = start, .csum_offset = offset};
    memcpy(p.bytes, &header, sizeof header);
    return p;
}

static void test_a_packet_whose_destination_could_still_change_is_rejected(void **state)
{
    (void)state;
    assert_true(SENDS(SSH, offloaded(request(IPPROTO_TCP, HOST, 22), 20, 16)));
    assert_true(SENDS(SSH, offloaded(request(IPPROTO_UDP, HOST, 22), 20, 6)));
    assert_false(SENDS(SSH, offloaded(request(IPPROTO_TCP, HOST, 22), 20, 2)));
    struct packet with_options = request(IPPROTO_TCP, HOST, 22);
    header_of(&with_options)[0] = 0x47;
    assert_false(SENDS("10.20.3.7", with_options));
}

static bool is_final(struct packet p)
{
    return packet_destination_is_final(blob_of(p.bytes, p.len));
}

static void test_a_query_for_the_exits_resolver_must_keep_its_destination(void **state)
{
    const struct packet query = request(IPPROTO_TCP, VPN_DNS, 53);
    struct packet with_options = query;
    struct packet truncated = query;
    (void)state;
    header_of(&with_options)[0] = 0x47;
    truncated.len = PACKETS_VNET - 1;
    assert_true(is_final(query));
    assert_true(is_final(offloaded(query, 20, 16)));
    assert_false(is_final(offloaded(query, 20, 2)));
    assert_false(is_final(with_options));
    assert_false(is_final(truncated));
}

static bool reaches_port(struct packet_filter *filter, uint16_t port, int64_t after_ms)
{
    const struct packet p = request(IPPROTO_TCP, HOST, port);
    return packet_filter_allows(filter, PACKET_FROM_CLIENT, blob_of(p.bytes, p.len),
                                MONDAY_MS + after_ms);
}

static void test_a_grant_adds_its_rules_only_while_its_conditions_hold(void **state)
{
    const struct lease_grant grants[] = {
        {.access_rules = blob_str("10.20.3.7:1")},
        {.access_rules = blob_str("10.20.3.7:2"), .expires_at_ms = MONDAY_MS + 9 * HOUR_MS},
        {.access_rules = blob_str("10.20.3.7:3"), .max_session_ms = HOUR_MS},
        {.access_rules = blob_str("10.20.3.7:4"), .hours = blob_str("mon 08:00-18:00")},
        {.access_rules = blob_str("10.20.3.7:5"), .hours = blob_str("at full moon")},
        {.access_rules = blob_str("sctp:10.20.3.7:6")},
        {.access_rules = blob_str("10.20.3.7:7"),
         .hours = blob_str("mon 09:00-17:00 Asia/Tokyo"),
         .zone_rule = blob_str("Asia/Tokyo JST-9")},
        {.access_rules = blob_str("10.20.3.7:8"), .hours = blob_str("00:00-24:00 Asia/Tokyo")},
    };
    static const struct {
        int hour;
        const char *ports;
    } cases[] = {{0, "1237"}, {1, "127"}, {8, "124"}, {9, "14"}, {18, "1"}, {8, "124"}};
    struct packet_filter *filter = filter_of(grants, ARRAY_SIZE(grants));
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        for (uint16_t port = 1; port <= 8; port++) {
            assert_int_equal(reaches_port(filter, port, cases[i].hour * HOUR_MS),
                             strchr(cases[i].ports, '0' + port) != NULL);
        }
    }
    packet_filter_free(filter);
}

static void test_traffic_stops_with_the_confirmation_window(void **state)
{
    const struct lease_grant grants[] = {
        {.access_rules = blob_str("10.20.3.7:1"), .expires_at_ms = MONDAY_MS + 2 * HOUR_MS},
        {.access_rules = blob_str("10.20.3.7:2"), .connect_until_ms = MONDAY_MS + HOUR_MS}};
    struct packet_filter *filter = filter_of(grants, ARRAY_SIZE(grants));
    (void)state;
    assert_true(reaches_port(filter, 2, 0));
    assert_false(reaches_port(filter, 2, HOUR_MS));
    assert_true(reaches_port(filter, 1, HOUR_MS));
    assert_true(packet_filter_has_grant(filter, MONDAY_MS + HOUR_MS));
    assert_false(packet_filter_has_grant(filter, MONDAY_MS + 2 * HOUR_MS));
    packet_filter_free(filter);
    filter = packet_filter_new(&(struct config_lease){.serves_if = LEASE_FEATURE_CONFIRM},
                               MONDAY_MS);
    assert_non_null(filter);
    assert_false(reaches_port(filter, 2, 0));
    packet_filter_free(filter);
}

static void test_a_lease_that_cannot_be_read_allows_nothing(void **state)
{
    /* A grant with a key of a later version. */
    static const char later[] = "\xc4\x0e\x82\x01\xa9"
                                "10.20.3.7\x09\x01";
    const struct config_lease lease = {
        .serves_restricted = true,
        .grants = {.raw = blob_of((const uint8_t *)later, sizeof later - 1), .count = 1}};
    struct packet_filter *filter = packet_filter_new(&lease, MONDAY_MS);
    (void)state;
    assert_false(reaches_port(filter, 22, 0));
    packet_filter_free(filter);
    assert_null(packet_filter_new(&(struct config_lease){.serves = true}, MONDAY_MS));
}

/* rules NULL: the lease allows the whole subnet. */
static struct config config_of(const char *rules, struct buf *leases)
{
    static const uint8_t key[32] = {1};
    struct config config = {.body.leases.count = 0};
    struct buf raw;
    struct config_lease lease = lease_of(
        &(struct lease_grant){.access_rules = blob_str(rules == NULL ? "" : rules)},
        rules == NULL ? 0 : 1, &raw);
    lease.serves = rules == NULL;
    lease.serves_restricted = !lease.serves;
    lease.lease_id = lease.entry_node_id = lease.resource_id = (struct uuid){{1}};
    lease.device_key = blob_of(key, sizeof key);
    lease.resource_name = lease.protocol = lease.login = blob_str("network");
    lease.expires_at_ms = MONDAY_MS + HOUR_MS;
    buf_init(leases, LEASE_RULES_MAX_BYTES);
    msg_list_add(&config_lease_desc, &lease, leases, &config.body.leases.count);
    config.body.leases.raw = buf_blob(leases);
    buf_fini(&raw);
    return config;
}

static void test_a_stored_configuration_with_wider_rules_counts_as_stale(void **state)
{
    struct buf raw[3];
    const struct config whole = config_of(NULL, &raw[0]);
    const struct config wide = config_of("10.20.3.0/24", &raw[1]);
    const struct config narrow = config_of(SSH, &raw[2]);
    (void)state;
    assert_true(behind_takes_away(&whole, &wide, MONDAY_MS));
    assert_true(behind_takes_away(&wide, &narrow, MONDAY_MS));
    assert_false(behind_takes_away(&narrow, &narrow, MONDAY_MS));
    assert_false(behind_takes_away(&narrow, &whole, MONDAY_MS));
    for (size_t i = 0; i < ARRAY_SIZE(raw); i++) {
        buf_fini(&raw[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules_apply_to_the_subnets_end_in_both_directions),
        cmocka_unit_test(test_fragments_pass_only_behind_an_allowed_first_one),
        cmocka_unit_test(test_an_icmp_error_is_judged_by_the_packet_that_it_quotes),
        cmocka_unit_test(test_a_packet_whose_destination_could_still_change_is_rejected),
        cmocka_unit_test(test_a_query_for_the_exits_resolver_must_keep_its_destination),
        cmocka_unit_test(test_a_grant_adds_its_rules_only_while_its_conditions_hold),
        cmocka_unit_test(test_traffic_stops_with_the_confirmation_window),
        cmocka_unit_test(test_a_lease_that_cannot_be_read_allows_nothing),
        cmocka_unit_test(test_a_stored_configuration_with_wider_rules_counts_as_stale),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
