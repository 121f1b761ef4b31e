#include "agent/vpn/refusal.h"
#include "client/vpn/acks.h"
#include "fuzz/fuzz.h"
#include "fuzz/gateway/steps.h"
#include "net_helper/gateway/parse.h"
#include "net_helper/request.h"
#include "node/gateway/packet.h"
#include "pki/derived/wireguard_initiator.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/dns.h"

/* Everything that reads a device's packet. */
static void read_packet(uint8_t *packet, size_t size)
{
    static struct acks acks;
    uint8_t refusal[REFUSAL_MAX];
    struct dns_query query;
    struct flow flow, again;
    if (!flow_read(blob_of(packet, size), &flow)) {
        return;
    }
    const struct blob payload = flow_udp_payload(blob_of(packet, size));
    if (payload.len > 0) {
        CHECK(payload.data + payload.len == packet + size);
        (void)dns_parse_query(payload.data, payload.len, &query);
    }
    if (flow.protocol == IPPROTO_TCP && !flow.later_fragment) {
        (void)flow_read_tcp(blob_of(packet, size));
    }
    (void)ipv4_opens_connection(blob_of(packet, size));
    acks_note(&acks, blob_of(packet, size));
    const size_t refusal_size = refusal_for_sender(blob_of(packet, size), refusal);
    CHECK(refusal_size == 0 ||
          (flow_read(blob_of(refusal, refusal_size), &again) && again.to == flow.from));
    flow.from = ~flow.from;
    flow_write(packet, size, &flow, &(uint16_t){1});
    CHECK(flow_read(blob_of(packet, size), &again) && again.from == flow.from &&
          again.to == flow.to && again.to_port == flow.to_port);
}

/* The input is used as the steps of gateway/steps.h, as a packet, as each of the gateway's requests to rap-net,
 * and as a list of resolvers. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gateway_settings settings = {.devices = {0x64600000, 16}, .port = 51820};
    struct dns_servers servers;
    char conf[512];
    if (size == 0) {
        return 0;
    }
    gateway_run_script(blob_of(data, size));
    uint8_t *packet = xmalloc(size);
    memcpy(packet, data, size);
    read_packet(packet, size);
    struct wireguard_initiator initiator = {.sent = 0};
    CHECK(wireguard_decrypt(&initiator, blob_of(data, size), packet) <= size);
    (void)wireguard_take_response(&initiator, blob_of(data, size));
    free(packet);

    char *text = xcalloc(1, size + 1);
    memcpy(text, data, size);
    CHECK(!gateway_parse_peers(text, &settings, conf, sizeof conf) ||
          request_wireguard_is_allowed(conf));
    memcpy(text, data, size);
    (void)gateway_parse_settings(text, &settings);
    free(text);
    (void)dns_servers_parse(blob_of(data, size), &servers);
    return 0;
}
