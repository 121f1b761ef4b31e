/* Reads the headers of IPv6 packets (RFC 8200). */
#include "vpn/packets.h"

#include <netinet/in.h>

#define EXTENSIONS_MAX 8
#define EXTENSION_UNIT_BYTES 8
#define FRAGMENT_OFFSET_MASK 0xfff8
#define SHORT_HEADER_BYTES 8 /* of UDP and ICMPv6 */
#define TCP_HEADER_BYTES 20
#define ICMP6_FIRST_INFORMATIONAL 128

enum header_kind { HEADER_UPPER_LAYER, HEADER_OPTIONS, HEADER_FRAGMENT, HEADER_REJECTED };

/* AH and ESP count as upper-layer protocols, as they do in IPv4. */
static enum header_kind header_kind_of(uint8_t number, bool first)
{
    enum { HIP = 139, SHIM6 = 140, EXPERIMENT_1 = 253, EXPERIMENT_2 = 254 };
    switch (number) {
        case IPPROTO_HOPOPTS:
            return first ? HEADER_OPTIONS : HEADER_REJECTED;
        case IPPROTO_DSTOPTS:
            return HEADER_OPTIONS;
        case IPPROTO_FRAGMENT:
            return HEADER_FRAGMENT;
        case IPPROTO_ROUTING:
        case IPPROTO_MH:
        case HIP:
        case SHIM6:
        case EXPERIMENT_1:
        case EXPERIMENT_2:
            return HEADER_REJECTED;
        default:
            return HEADER_UPPER_LAYER;
    }
}

static bool skip_extensions(struct ipv6_packet *p)
{
    bool fragmented = false;
    for (unsigned count = 0;; count++) {
        const enum header_kind kind = header_kind_of(p->protocol, count == 0);
        if (kind == HEADER_REJECTED || (kind == HEADER_FRAGMENT && fragmented)) {
            return false;
        }
        if (kind == HEADER_UPPER_LAYER || p->later_fragment) {
            return true;
        }
        const uint8_t *header = p->payload.data;
        if (count == EXTENSIONS_MAX || p->payload.len < EXTENSION_UNIT_BYTES) {
            return false;
        }
        const size_t len = (kind == HEADER_FRAGMENT ? 1 : header[1] + (size_t)1) *
                           EXTENSION_UNIT_BYTES;
        if (len > p->payload.len) {
            return false;
        }
        if (kind == HEADER_FRAGMENT) {
            fragmented = true;
            p->later_fragment = ((header[2] << 8 | header[3]) & FRAGMENT_OFFSET_MASK) != 0;
        }
        p->protocol = header[0];
        p->payload = blob_of(header + len, p->payload.len - len);
    }
}

/* The kernel ignores the bytes behind the payload length, so they are not part of the payload. */
static bool parse_headers(struct blob ip, size_t tcp_bytes, struct ipv6_packet *ret)
{
    if (ip.len < IPV6_HEADER_BYTES || ip.data[0] >> 4 != 6) {
        return false;
    }
    const size_t stated = (size_t)ip.data[4] << 8 | ip.data[5];
    const size_t present = ip.len - IPV6_HEADER_BYTES;
    struct ipv6_packet p = {
        .source = ip.data + 8,
        .destination = ip.data + 24,
        .protocol = ip.data[6],
        .payload = blob_of(ip.data + IPV6_HEADER_BYTES, stated < present ? stated : present)};
    if (!skip_extensions(&p)) {
        return false;
    }
    const bool has_short_header = p.protocol == IPPROTO_UDP || p.protocol == IPPROTO_ICMPV6;
    const size_t required = p.protocol == IPPROTO_TCP ? tcp_bytes
                            : has_short_header        ? SHORT_HEADER_BYTES
                                                      : 0;
    if (!p.later_fragment && p.payload.len < required) {
        return false;
    }
    *ret = p;
    return true;
}

bool ipv6_parse(struct blob v, struct ipv6_packet *ret)
{
    return v.len >= PACKETS_VNET &&
           parse_headers(blob_of(v.data + PACKETS_VNET, v.len - PACKETS_VNET), TCP_HEADER_BYTES,
                         ret);
}

bool ipv6_is_icmp_error(const struct ipv6_packet *p)
{
    return p->protocol == IPPROTO_ICMPV6 && !p->later_fragment &&
           p->payload.data[0] < ICMP6_FIRST_INFORMATIONAL;
}

bool ipv6_parse_quoted(const struct ipv6_packet *error, struct ipv6_packet *ret)
{
    struct ipv6_packet quoted;
    if (!ipv6_is_icmp_error(error) ||
        !parse_headers(blob_of(error->payload.data + SHORT_HEADER_BYTES,
                               error->payload.len - SHORT_HEADER_BYTES),
                       SHORT_HEADER_BYTES, &quoted) ||
        memcmp(quoted.source, error->destination, sizeof(struct in6_addr)) != 0) {
        return false;
    }
    *ret = quoted;
    return true;
}

bool ipv6_is_datagram(struct blob v)
{
    struct ipv6_packet p;
    return ipv6_parse(v, &p) && (p.protocol == IPPROTO_UDP || p.protocol == IPPROTO_ICMPV6);
}

bool ipv6_ends(struct blob v, const uint8_t **ret_from, const uint8_t **ret_to)
{
    struct ipv6_packet p;
    if (!ipv6_parse(v, &p)) {
        return false;
    }
    *ret_from = p.source;
    *ret_to = p.destination;
    return true;
}

bool ipv6_returned(struct blob v, const uint8_t **ret_to)
{
    struct ipv6_packet error, quoted;
    if (!ipv6_parse(v, &error) || !ipv6_parse_quoted(&error, &quoted)) {
        return false;
    }
    *ret_to = quoted.destination;
    return true;
}

bool ipv6_opens_connection(struct blob v)
{
    enum { TCP_FLAGS_AT = 13, TCP_FLAG_SYN = 0x02, TCP_FLAG_ACK = 0x10 };
    struct ipv6_packet p;
    return ipv6_parse(v, &p) && p.protocol == IPPROTO_TCP && !p.later_fragment &&
           (p.payload.data[TCP_FLAGS_AT] & (TCP_FLAG_SYN | TCP_FLAG_ACK)) == TCP_FLAG_SYN;
}
