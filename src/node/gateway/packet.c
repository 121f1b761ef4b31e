#include "node/gateway/packet.h"

#include <netinet/in.h>

#define IP_BYTES 20
#define TCP_BYTES 20
#define UDP_BYTES 8
#define ICMP_BYTES 8
#define IP_LENGTH_AT 2
#define IP_ID_AT 4
#define IP_FRAGMENT_AT 6
#define IP_TTL_AT 8
#define IP_PROTOCOL_AT 9
#define IP_CHECKSUM_AT 10
#define IP_SOURCE_AT 12
#define IP_DESTINATION_AT 16
#define TCP_SEQUENCE_AT 4
#define TCP_ACKNOWLEDGEMENT_AT 8
#define TCP_OFFSET_AT 12
#define TCP_FLAGS_AT 13
#define TCP_WINDOW_AT 14
#define TCP_CHECKSUM_AT 16
#define UDP_LENGTH_AT 4
#define UDP_CHECKSUM_AT 6
#define OFFSET_MASK 0x1fff
#define MORE_FRAGMENTS 0x2000
#define DONT_FRAGMENT 0x4000
#define VNET_NEEDS_CHECKSUM 1
#define HOP_LIMIT 64

static uint16_t get16(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static void put16(uint8_t *p, uint32_t value)
{
    p[0] = (uint8_t)(value >> 8);
    p[1] = (uint8_t)value;
}

static uint16_t fold(uint32_t sum)
{
    sum = (sum & UINT16_MAX) + (sum >> 16);
    return (uint16_t)(sum + (sum >> 16));
}

/* These two return the change of the one's complement sum (RFC 1624). */
static uint32_t replace16(uint8_t *p, uint16_t value)
{
    const uint32_t change = (uint32_t)(uint16_t)~get16(p) + value;
    put16(p, value);
    return change;
}

static uint32_t replace32(uint8_t *p, uint32_t value)
{
    return replace16(p, (uint16_t)(value >> 16)) + replace16(p + 2, (uint16_t)value);
}

static void correct_checksum(uint8_t *p, uint32_t change)
{
    put16(p, (uint16_t)~fold((uint16_t)~get16(p) + change));
}

static size_t transport_offset(const uint8_t *packet)
{
    return PACKETS_VNET + (size_t)(packet[PACKETS_VNET] & 15) * 4;
}

static bool has_ports(const uint8_t *ip)
{
    return (ip[IP_PROTOCOL_AT] == IPPROTO_TCP || ip[IP_PROTOCOL_AT] == IPPROTO_UDP) &&
           (get16(ip + IP_FRAGMENT_AT) & OFFSET_MASK) == 0;
}

bool flow_read(struct blob packet, struct flow *ret)
{
    struct flow flow = {.protocol = 0};
    if (!ipv4_ends(packet, &flow.from, &flow.to)) {
        return false;
    }
    const uint8_t *ip = packet.data + PACKETS_VNET;
    const size_t at = transport_offset(packet.data);
    flow.protocol = ip[IP_PROTOCOL_AT];
    flow.id = get16(ip + IP_ID_AT);
    flow.later_fragment = (get16(ip + IP_FRAGMENT_AT) & OFFSET_MASK) != 0;
    flow.first_fragment = !flow.later_fragment &&
                          (get16(ip + IP_FRAGMENT_AT) & MORE_FRAGMENTS) != 0;
    if (has_ports(ip)) {
        if (packet.len < at + (flow.protocol == IPPROTO_TCP ? TCP_BYTES : UDP_BYTES)) {
            return false;
        }
        flow.from_port = get16(packet.data + at);
        flow.to_port = get16(packet.data + at + 2);
    }
    *ret = flow;
    return true;
}

/* The quoted header keeps its sum, so the ICMP checksum stays valid. */
static void translate_quoted(uint8_t *quoted, const uint8_t *ip, const struct flow *flow)
{
    uint32_t change = 0;
    if (memcmp(quoted + IP_SOURCE_AT, ip + IP_DESTINATION_AT, 4) == 0) {
        change += replace32(quoted + IP_SOURCE_AT, flow->to);
    }
    if (memcmp(quoted + IP_DESTINATION_AT, ip + IP_SOURCE_AT, 4) == 0) {
        change += replace32(quoted + IP_DESTINATION_AT, flow->from);
    }
    correct_checksum(quoted + IP_CHECKSUM_AT, change);
}

/* The fragments of a datagram must keep their common id, even if they have the flag DF. */
static void allow_fragmentation(uint8_t *ip, uint16_t *next_id)
{
    const uint16_t fragment = get16(ip + IP_FRAGMENT_AT);
    if ((fragment & (DONT_FRAGMENT | MORE_FRAGMENTS | OFFSET_MASK)) == DONT_FRAGMENT) {
        correct_checksum(ip + IP_CHECKSUM_AT, replace16(ip + IP_ID_AT, (*next_id)++));
    }
    correct_checksum(ip + IP_CHECKSUM_AT,
                     replace16(ip + IP_FRAGMENT_AT, (uint16_t)(fragment & ~DONT_FRAGMENT)));
}

void flow_write(uint8_t *packet, size_t size, const struct flow *flow, uint16_t *next_id)
{
    uint8_t *ip = packet + PACKETS_VNET, *transport = packet + transport_offset(packet);
    const bool tcp = ip[IP_PROTOCOL_AT] == IPPROTO_TCP;
    uint32_t quoted_to = 0;
    if (ipv4_returned(blob_of(packet, size), &quoted_to)) {
        translate_quoted(transport + ICMP_BYTES, ip, flow);
    }
    const uint32_t change = replace32(ip + IP_SOURCE_AT, flow->from) +
                            replace32(ip + IP_DESTINATION_AT, flow->to);
    correct_checksum(ip + IP_CHECKSUM_AT, change);
    /* This host cannot report WireGuard's MTU to a subnet, so it must be allowed to fragment. TCP has its MSS. */
    if (!tcp) {
        allow_fragmentation(ip, next_id);
    }
    if (!has_ports(ip)) {
        return;
    }
    const uint32_t ports = replace16(transport, flow->from_port) +
                           replace16(transport + 2, flow->to_port);
    uint8_t *checksum = transport + (tcp ? TCP_CHECKSUM_AT : UDP_CHECKSUM_AT);
    if ((packet[0] & VNET_NEEDS_CHECKSUM) != 0) { /* the field has the sum of the pseudo header */
        put16(checksum, fold(get16(checksum) + change));
    } else if (tcp || get16(checksum) != 0) {
        correct_checksum(checksum, change + ports);
        if (!tcp && get16(checksum) == 0) {
            put16(checksum, UINT16_MAX);
        }
    }
}

struct blob flow_udp_payload(struct blob packet)
{
    const uint8_t *ip = packet.data + PACKETS_VNET;
    const size_t at = transport_offset(packet.data);
    if (ip[IP_PROTOCOL_AT] != IPPROTO_UDP ||
        (get16(ip + IP_FRAGMENT_AT) & (OFFSET_MASK | MORE_FRAGMENTS)) != 0 ||
        get16(packet.data + at + UDP_LENGTH_AT) != packet.len - at) {
        return blob_of(NULL, 0);
    }
    return blob_of(packet.data + at + UDP_BYTES, packet.len - at - UDP_BYTES);
}

static uint32_t sum_words(const uint8_t *p, size_t size)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < size; i += 2) {
        sum += get16(p + i);
    }
    return sum;
}

/* Writes the IP header and the ports into zeroed memory. Returns the transport header. */
static uint8_t *put_head(const struct flow *flow, uint8_t protocol, size_t transport_bytes,
                         uint8_t *packet)
{
    uint8_t *ip = packet + PACKETS_VNET;
    ip[0] = 0x45;
    put16(ip + IP_LENGTH_AT, (uint32_t)(IP_BYTES + transport_bytes));
    put16(ip + IP_ID_AT, flow->id);
    ip[IP_TTL_AT] = HOP_LIMIT;
    ip[IP_PROTOCOL_AT] = protocol;
    (void)replace32(ip + IP_SOURCE_AT, flow->from);
    (void)replace32(ip + IP_DESTINATION_AT, flow->to);
    put16(ip + IP_CHECKSUM_AT, (uint16_t)~fold(sum_words(ip, IP_BYTES)));
    put16(ip + IP_BYTES, flow->from_port);
    put16(ip + IP_BYTES + 2, flow->to_port);
    return ip + IP_BYTES;
}

/* IPv4 allows UDP without a checksum, and WireGuard authenticates the packet. */
void flow_put_udp_head(const struct flow *flow, size_t payload_bytes,
                       uint8_t ret[FLOW_UDP_HEAD_BYTES])
{
    memset(ret, 0, FLOW_UDP_HEAD_BYTES);
    uint8_t *udp = put_head(flow, IPPROTO_UDP, UDP_BYTES + payload_bytes, ret);
    put16(udp + UDP_LENGTH_AT, (uint32_t)(UDP_BYTES + payload_bytes));
}

void flow_put_tcp(const struct flow *flow, const struct flow_tcp *tcp, uint8_t ret[FLOW_TCP_BYTES])
{
    memset(ret, 0, FLOW_TCP_BYTES);
    uint8_t *head = put_head(flow, IPPROTO_TCP, TCP_BYTES, ret);
    (void)replace32(head + TCP_SEQUENCE_AT, tcp->sequence);
    (void)replace32(head + TCP_ACKNOWLEDGEMENT_AT, tcp->acknowledgement);
    head[TCP_OFFSET_AT] = TCP_BYTES / 4 << 4;
    head[TCP_FLAGS_AT] = tcp->flags;
    put16(head + TCP_WINDOW_AT, UINT16_MAX);
    const uint32_t sum = sum_words(ret + PACKETS_VNET + IP_SOURCE_AT, 8 + TCP_BYTES);
    put16(head + TCP_CHECKSUM_AT, (uint16_t)~fold(sum + IPPROTO_TCP + TCP_BYTES));
}

static uint32_t get32(const uint8_t *p)
{
    return (uint32_t)get16(p) << 16 | get16(p + 2);
}

struct flow_tcp flow_read_tcp(struct blob packet)
{
    const uint8_t *head = packet.data + transport_offset(packet.data);
    return (struct flow_tcp){.sequence = get32(head + TCP_SEQUENCE_AT),
                             .acknowledgement = get32(head + TCP_ACKNOWLEDGEMENT_AT),
                             .flags = head[TCP_FLAGS_AT]};
}
