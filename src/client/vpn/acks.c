#include "client/vpn/acks.h"

#include <string.h>

#define FIN 0x01
#define SYN 0x02
#define RST 0x04
#define ACK 0x10
#define MIX 0x9e3779b1u
#define NEAR 32 /* places that a connection may have */

static uint32_t get32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static void put16(uint8_t *p, uint32_t v)
{
    p[0] = (uint8_t)(v >> 8);
    p[1] = (uint8_t)v;
}

static uint32_t sum_of(const uint8_t *p, size_t n, uint32_t sum)
{
    for (size_t i = 0; i + 1 < n; i += 2) {
        sum += (uint32_t)p[i] << 8 | p[i + 1];
    }
    return sum;
}

static uint16_t checksum(uint32_t sum)
{
    sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~((sum & 0xffff) + (sum >> 16));
}

/* A TCP segment of either IP version. All pointers are views into the packet. */
struct segment {
    const uint8_t *ip, *to;
    size_t address_len, header_len; /* of the IP version, without options */
    struct blob tcp;
};

static bool read_segment(struct blob v, struct segment *ret)
{
    const uint8_t *ip = v.data + PACKETS_VNET;
    struct ipv6_packet p;
    if (ipv6_parse(v, &p)) {
        *ret = (struct segment){ip, p.destination, 16, IPV6_HEADER_BYTES, p.payload};
        return p.protocol == 6 && !p.later_fragment && p.payload.len >= 20;
    }
    const size_t head = v.len < PACKETS_VNET + 20 ? 0 : (size_t)(ip[0] & 15) * 4;
    if (head < 20 || ip[0] >> 4 != 4 || ip[9] != 6 || ((ip[6] & 0x1f) | ip[7]) != 0 ||
        v.len < PACKETS_VNET + head + 20) {
        return false;
    }
    *ret = (struct segment){ip, ip + 16, 4, 20, blob_of(ip + head, v.len - PACKETS_VNET - head)};
    return true;
}

/* In both versions, the header ends with the destination. */
static bool is_of(const struct ack *k, const struct segment *s)
{
    const uint8_t *tcp = k->packet + PACKETS_VNET + s->header_len;
    return k->noted != 0 && k->len == PACKETS_VNET + s->header_len + 20 &&
           get32(tcp) == get32(s->tcp.data) &&
           memcmp(tcp - s->address_len, s->to, s->address_len) == 0;
}

/* That of this connection; else a free one, or that of the one which has been silent for longest, and first of those that ended. */
static struct ack *place_of(struct acks *a, const struct segment *s)
{
    /* Where to, and both ports. */
    const uint32_t first = (get32(s->to + s->address_len - 4) * MIX + get32(s->tcp.data)) * MIX >>
                           20;
    struct ack *best = &a->of[first];
    for (uint32_t i = 0; i < NEAR; i++) {
        struct ack *k = &a->of[(first + i) % ACKS_MAX];
        if (is_of(k, s)) {
            return k;
        }
        best = (k->open == best->open ? k->noted < best->noted : best->open) ? k : best;
    }
    return best;
}
_Static_assert(ACKS_MAX == 1u << 12, "the highest twelve bits choose");

static void put_ip_header(uint8_t *p, const struct segment *s)
{
    memcpy(p, s->ip, s->header_len);
    if (s->header_len == IPV6_HEADER_BYTES) {
        put16(p + 4, 20);
        p[6] = 6;
        return;
    }
    p[0] = 0x45;
    put16(p + 2, 40);
    put16(p + 10, 0);
    put16(p + 10, checksum(sum_of(p, 20, 0)));
}

void acks_note(struct acks *a, struct blob v)
{
    struct segment s;
    if (!read_segment(v, &s)) {
        return;
    }
    const uint8_t *tcp = s.tcp.data;
    const size_t data = (size_t)(tcp[12] >> 4) * 4, len = s.tcp.len;
    struct ack *k = place_of(a, &s);
    const bool known = is_of(k, &s);
    if (known && (tcp[13] & (FIN | SYN | RST)) != 0) {
        k->used = k->open = false;
        k->noted = (tcp[13] & SYN) != 0 ? 0 : ++a->notes;
    }
    if ((tcp[13] & (FIN | SYN | RST)) != 0 || (tcp[13] & ACK) == 0 || data > len) {
        return;
    }
    uint8_t *p = k->packet + PACKETS_VNET, *t = p + s.header_len;
    uint32_t seq = get32(tcp + 4) + (uint32_t)(len - data);
    *k = (struct ack){.noted = ++a->notes,
                      .used = true,
                      .open = !known || k->open,
                      .len = (uint8_t)(PACKETS_VNET + s.header_len + 20)};
    put_ip_header(p, &s);
    memcpy(t, tcp, 20);
    put16(t + 4, seq >> 16);
    put16(t + 6, seq);
    t[12] = 0x50;
    t[13] = ACK;
    put16(t + 16, 0);
    put16(t + 16,
          checksum(sum_of(t, 20, sum_of(t - 2 * s.address_len, 2 * s.address_len, 6 + 20))));
}
