#include "agent/vpn/refusal.h"

#include <linux/icmp.h>
#include <netinet/in.h>

#define IP_BYTES 20
#define TCP_BYTES 20
#define ICMP_BYTES 8
#define QUOTED_BYTES 8 /* of what follows the header of IP: the ports are in them */
#define HOP_LIMIT 64
#define FIN 0x01
#define SYN 0x02
#define RST 0x04
#define ACK 0x10

struct seen {
    bool ipv6;
    uint8_t protocol;
    const uint8_t *from, *to;
    const uint8_t *ip, *rest; /* rest: behind the IP header and its extension headers */
    size_t rest_len;
};

static uint32_t get(const uint8_t *p, size_t bytes)
{
    uint32_t v = 0;
    for (size_t i = 0; i < bytes; i++) {
        v = v << 8 | p[i];
    }
    return v;
}

static void put(uint8_t *p, size_t bytes, uint32_t v)
{
    for (; bytes > 0; v >>= 8) {
        p[--bytes] = (uint8_t)v;
    }
}

/* RFC 1071; len is even. */
static uint32_t checksum(const uint8_t *p, size_t len, uint32_t sum)
{
    for (size_t i = 0; i < len; i += 2) {
        sum += get(p + i, 2);
    }
    while (sum > 0xffff) {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    return ~sum & 0xffff;
}

static bool look_at_ipv6(struct blob packet, struct seen *ret)
{
    struct ipv6_packet p;
    if (!ipv6_parse(packet, &p) || p.later_fragment) {
        return false;
    }
    *ret = (struct seen){.ipv6 = true,
                         .protocol = p.protocol,
                         .from = p.source,
                         .to = p.destination,
                         .ip = packet.data + PACKETS_VNET,
                         .rest = p.payload.data,
                         .rest_len = p.payload.len};
    return true;
}

/* False for later fragments, too: they have no ports. */
static bool look(struct blob packet, struct seen *ret)
{
    uint32_t from, to;
    if (!ipv4_ends(packet, &from, &to)) {
        return look_at_ipv6(packet, ret);
    }
    const uint8_t *ip = packet.data + PACKETS_VNET;
    const size_t header_len = (size_t)(ip[0] & 15) * 4;
    *ret = (struct seen){.protocol = ip[9],
                         .from = ip + 12,
                         .to = ip + 16,
                         .ip = ip,
                         .rest = ip + header_len,
                         .rest_len = packet.len - PACKETS_VNET - header_len};
    return (get(ip + 6, 2) & 0x1fff) == 0 && ret->rest_len >= QUOTED_BYTES;
}

/* Starts a packet of the family of s, for its sender or its receiver. Returns where the `len` bytes behind the header begin; they
 * are zero. */
static uint8_t *begin(uint8_t *out, const struct seen *s, bool for_sender, uint8_t protocol,
                      size_t len)
{
    uint8_t *ip = out + PACKETS_VNET;
    const size_t header_len = s->ipv6 ? IPV6_HEADER_BYTES : IP_BYTES;
    const size_t address_len = s->ipv6 ? 16 : 4;
    memset(out, 0, PACKETS_VNET + header_len + len);
    memcpy(ip + header_len - 2 * address_len, for_sender ? s->to : s->from, address_len);
    memcpy(ip + header_len - address_len, for_sender ? s->from : s->to, address_len);
    if (s->ipv6) {
        ip[0] = 0x60;
        put(ip + 4, 2, (uint32_t)len);
        ip[6] = protocol;
        ip[7] = HOP_LIMIT;
    } else {
        ip[0] = 0x45;
        put(ip + 2, 2, (uint32_t)(IP_BYTES + len));
        ip[6] = 0x40; /* DF, because the id is always 0 (RFC 6864) */
        ip[8] = HOP_LIMIT;
        ip[9] = protocol;
        put(ip + 10, 2, checksum(ip, IP_BYTES, 0));
    }
    return ip + header_len;
}

/* Includes the pseudo-header. In both families, the two addresses directly precede the payload. */
static uint32_t payload_checksum(const struct seen *s, const uint8_t *payload, uint8_t protocol,
                                 size_t len)
{
    const size_t addresses_len = s->ipv6 ? 32 : 8;
    return checksum(payload - addresses_len, addresses_len + len, protocol + (uint32_t)len);
}

static size_t end_reset(const struct seen *s, const uint8_t *out, uint8_t *tcp)
{
    tcp[12] = TCP_BYTES / 4 << 4;
    tcp[13] |= RST;
    put(tcp + 16, 2, payload_checksum(s, tcp, IPPROTO_TCP, TCP_BYTES));
    return (size_t)(tcp - out) + TCP_BYTES;
}

static bool may_be_reset(const struct seen *s)
{
    return s->protocol == IPPROTO_TCP && s->rest_len >= TCP_BYTES &&
           (size_t)(s->rest[12] >> 4) * 4 <= s->rest_len && (s->rest[13] & RST) == 0;
}

/* RFC 9293 section 3.10.7.1 */
static size_t reset_sender(const struct seen *s, uint8_t *out)
{
    const uint8_t *in = s->rest;
    uint8_t *tcp = begin(out, s, true, IPPROTO_TCP, TCP_BYTES);
    memcpy(tcp, in + 2, 2);
    memcpy(tcp + 2, in, 2);
    if ((in[13] & ACK) != 0) {
        memcpy(tcp + 4, in + 8, 4);
    } else {
        const size_t taken = s->rest_len - (size_t)(in[12] >> 4) * 4 + ((in[13] & SYN) != 0) +
                             ((in[13] & FIN) != 0);
        put(tcp + 8, 4, get(in + 4, 4) + (uint32_t)taken);
        tcp[13] = ACK;
    }
    return end_reset(s, out, tcp);
}

static size_t prohibit_ipv6(const struct seen *s, uint8_t *out)
{
    enum { UNREACHABLE = 1, PROHIBITED = 1, ECHO_REQUEST = 128 };
    enum { QUOTED_MAX = REFUSAL_MAX - PACKETS_VNET - IPV6_HEADER_BYTES - ICMP_BYTES };
    if (s->protocol == IPPROTO_ICMPV6 && s->rest[0] != ECHO_REQUEST) {
        return 0;
    }
    const size_t whole = (size_t)(s->rest - s->ip) + s->rest_len;
    const size_t quoted = whole < QUOTED_MAX ? whole & ~(size_t)1 : QUOTED_MAX;
    uint8_t *icmp = begin(out, s, true, IPPROTO_ICMPV6, ICMP_BYTES + quoted);
    icmp[0] = UNREACHABLE;
    icmp[1] = PROHIBITED;
    memcpy(icmp + ICMP_BYTES, s->ip, quoted);
    put(icmp + 2, 2, payload_checksum(s, icmp, IPPROTO_ICMPV6, ICMP_BYTES + quoted));
    return (size_t)(icmp - out) + ICMP_BYTES + quoted;
}

size_t refusal_for_sender(struct blob packet, uint8_t ret[REFUSAL_MAX])
{
    struct seen s;
    if (!look(packet, &s)) {
        return 0;
    }
    if (s.protocol == IPPROTO_TCP) {
        return may_be_reset(&s) ? reset_sender(&s, ret) : 0;
    }
    if (s.ipv6) {
        return prohibit_ipv6(&s, ret);
    }
    if (s.protocol == IPPROTO_ICMP && s.rest[0] != ICMP_ECHO) { /* no error answers an error */
        return 0;
    }
    const size_t quoted = (size_t)(s.rest - s.ip) + QUOTED_BYTES;
    uint8_t *icmp = begin(ret, &s, true, IPPROTO_ICMP, ICMP_BYTES + quoted);
    icmp[0] = ICMP_DEST_UNREACH;
    icmp[1] = ICMP_PKT_FILTERED;
    memcpy(icmp + ICMP_BYTES, s.ip, quoted);
    put(icmp + 2, 2, checksum(icmp, ICMP_BYTES + quoted, 0));
    return PACKETS_VNET + IP_BYTES + ICMP_BYTES + quoted;
}

size_t refusal_for_receiver(struct blob packet, uint8_t ret[REFUSAL_MAX])
{
    struct seen s;
    if (!look(packet, &s) || !may_be_reset(&s)) {
        return 0;
    }
    uint8_t *tcp = begin(ret, &s, false, IPPROTO_TCP, TCP_BYTES);
    memcpy(tcp, s.rest, 12); /* ports and numbers */
    tcp[13] = s.rest[13] & ACK;
    return end_reset(&s, ret, tcp);
}
