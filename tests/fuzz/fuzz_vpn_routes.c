/* Route policies as people type them and as nodes are told them, and packets that a policy refuses. What is read must be written again
 * to the same, and a refusal gets no refusal. */
#include "fuzz/fuzz.h"

#include "agent/vpn/refusal.h"
#include "wire/vpn_routes.h"

static void try_part(struct blob in)
{
    static const struct vpn_network networks[] = {{0x0a140000, 0xffff0000}, {0, 0}};
    for (size_t i = 0; i < ARRAY_SIZE(networks); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct vpn_network part, again;
        char text[VPN_NETWORK_MAX_BYTES + 1];
        if (vpn_part_parse(in, &networks[i], &part, &em) == 0) {
            vpn_part_format(&part, text);
            CHECK(vpn_part_read(blob_str(text), &again));
            CHECK(again.base == part.base && again.mask == part.mask);
        }
    }
}

static void try_list(struct mp_list list)
{
    struct vpn_routes routes, again;
    struct buf raw;
    if (vpn_routes_read(list, &routes) != 0) {
        return;
    }
    buf_init(&raw, VPN_TOLD_MAX);
    CHECK(vpn_routes_read(vpn_routes_write(&routes, &raw), &again) == 0);
    CHECK(vpn_routes_equal(&routes, &again));
    buf_fini(&raw);
    for (uint32_t i = 0; i < routes.count; i++) {
        const uint32_t first = routes.rule[i].part.base;
        CHECK(vpn_routes_decide(&routes, first)->priority <= routes.rule[i].priority);
    }
}

static void try_packet(struct blob in, size_t (*make)(struct blob packet, uint8_t *ret))
{
    uint8_t answer[REFUSAL_MAX], next[REFUSAL_MAX];
    const size_t len = make(in, answer);
    CHECK(len <= sizeof answer);
    CHECK(refusal_for_sender(blob_of(answer, len), next) == 0);
    CHECK(refusal_for_receiver(blob_of(answer, len), next) == 0);
}

static void try_ipv6(struct blob in)
{
    struct ipv6_packet packet, quoted;
    if (!ipv6_parse(in, &packet)) {
        CHECK(!ipv6_is_datagram(in) && !ipv6_opens_connection(in));
        return;
    }
    CHECK(packet.payload.data + packet.payload.len <= in.data + in.len);
    CHECK(!ipv6_is_datagram(in) || !ipv6_opens_connection(in));
    if (ipv6_parse_quoted(&packet, &quoted)) {
        CHECK(quoted.payload.data + quoted.payload.len <= packet.payload.data + packet.payload.len);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct blob in = blob_of(data, size);
    try_part(in);
    try_ipv6(in);
    try_packet(in, refusal_for_sender);
    try_packet(in, refusal_for_receiver);
    if (size > 0) {
        try_list((struct mp_list){.raw = blob_of(data + 1, size - 1), .count = data[0]});
    }
    return 0;
}
