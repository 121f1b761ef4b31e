#include "agent/vpn/refusal.h"

#include <linux/icmp.h>
#include <netinet/in.h>

#define IP_BYTES 20
#define TCP_BYTES 20
#define ICMP_BYTES 8
#define QUOTED_BYTES 8 /* of what follows the header of IP: the ports are in them */
#define FIN 0x01
#define SYN 0x02
#define RST 0x04
#define ACK 0x10

struct seen {
    uint32_t from, to;
    const uint8_t *ip, *rest; /* rest: behind the header of IP */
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

/* False for later fragments, too: they have no ports. */
static bool look(struct blob packet, struct seen *ret)
{
    if (!ipv4_ends(packet, &ret->from, &ret->to)) {
        return false;
    }
    ret->ip = packet.data + PACKETS_VNET;
    ret->rest = ret->ip + (size_t)(ret->ip[0] & 15) * 4;
    ret->rest_len = packet.len - (size_t)(ret->rest - packet.data);
    return (get(ret->ip + 6, 2) & 0x1fff) == 0 && ret->rest_len >= QUOTED_BYTES;
}

/* Returns where the `len` bytes behind the header begin; they are zero. */
static uint8_t *begin(uint8_t *out, uint8_t protocol, uint32_t from, uint32_t to, size_t len)
{
    uint8_t *ip = out + PACKETS_VNET;
    memset(out, 0, PACKETS_VNET + IP_BYTES + len);
    ip[0] = 0x45;
    put(ip + 2, 2, (uint32_t)(IP_BYTES + len));
    ip[8] = 64;
    ip[9] = protocol;
    put(ip + 12, 4, from);
    put(ip + 16, 4, to);
    put(ip + 10, 2, checksum(ip, IP_BYTES, 0));
    return ip + IP_BYTES;
}

static size_t end_reset(uint8_t *tcp)
{
    const uint8_t *addresses = tcp - 8;
    const uint32_t pseudo = ~checksum(addresses, 8, IPPROTO_TCP + TCP_BYTES) & 0xffff;
    tcp[12] = TCP_BYTES / 4 << 4;
    tcp[13] |= RST;
    put(tcp + 16, 2, checksum(tcp, TCP_BYTES, pseudo));
    return PACKETS_VNET + IP_BYTES + TCP_BYTES;
}

static bool may_be_reset(const struct seen *s)
{
    return s->ip[9] == IPPROTO_TCP && s->rest_len >= TCP_BYTES &&
           (size_t)(s->rest[12] >> 4) * 4 <= s->rest_len && (s->rest[13] & RST) == 0;
}

/* RFC 9293 section 3.10.7.1 */
static size_t reset_sender(const struct seen *s, uint8_t *out)
{
    const uint8_t *in = s->rest;
    uint8_t *tcp = begin(out, IPPROTO_TCP, s->to, s->from, TCP_BYTES);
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
    return end_reset(tcp);
}

size_t refusal_for_sender(struct blob packet, uint8_t ret[REFUSAL_MAX])
{
    struct seen s;
    if (!look(packet, &s)) {
        return 0;
    }
    if (s.ip[9] == IPPROTO_TCP) {
        return may_be_reset(&s) ? reset_sender(&s, ret) : 0;
    }
    if (s.ip[9] == IPPROTO_ICMP && s.rest[0] != ICMP_ECHO) { /* no error answers an error */
        return 0;
    }
    const size_t quoted = (size_t)(s.rest - s.ip) + QUOTED_BYTES;
    uint8_t *icmp = begin(ret, IPPROTO_ICMP, s.to, s.from, ICMP_BYTES + quoted);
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
    uint8_t *tcp = begin(ret, IPPROTO_TCP, s.from, s.to, TCP_BYTES);
    memcpy(tcp, s.rest, 12); /* ports and numbers */
    tcp[13] = s.rest[13] & ACK;
    return end_reset(tcp);
}
