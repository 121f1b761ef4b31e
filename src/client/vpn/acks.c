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

static bool is_of(const struct ack *k, const uint8_t *ip, const uint8_t *tcp)
{
    const uint8_t *p = k->packet + PACKETS_VNET;
    return k->noted != 0 && get32(p + 16) == get32(ip + 16) && get32(p + 20) == get32(tcp);
}

/* That of this connection; else a free one, or that of the one which has been silent for longest, and first of those that ended. */
static struct ack *place_of(struct acks *a, const uint8_t *ip, const uint8_t *tcp)
{
    /* Where to, and both ports. */
    const uint32_t first = (get32(ip + 16) * MIX + get32(tcp)) * MIX >> 20;
    struct ack *best = &a->of[first];
    for (uint32_t i = 0; i < NEAR; i++) {
        struct ack *k = &a->of[(first + i) % ACKS_MAX];
        if (is_of(k, ip, tcp)) {
            return k;
        }
        best = (k->open == best->open ? k->noted < best->noted : best->open) ? k : best;
    }
    return best;
}
_Static_assert(ACKS_MAX == 1u << 12, "the highest twelve bits choose");

void acks_note(struct acks *a, struct blob v)
{
    const uint8_t *ip = v.data + PACKETS_VNET;
    size_t head = v.len < PACKETS_VNET + 20 ? 0 : (size_t)(ip[0] & 15) * 4,
           len = v.len - PACKETS_VNET;
    if (head < 20 || ip[0] >> 4 != 4 || ip[9] != 6 || ((ip[6] & 0x1f) | ip[7]) != 0 ||
        len < head + 20) {
        return;
    }
    const uint8_t *tcp = ip + head;
    size_t data = head + (size_t)(tcp[12] >> 4) * 4;
    struct ack *k = place_of(a, ip, tcp);
    const bool known = is_of(k, ip, tcp);
    if (known && (tcp[13] & (FIN | SYN | RST)) != 0) {
        k->used = k->open = false;
        k->noted = (tcp[13] & SYN) != 0 ? 0 : ++a->notes;
    }
    if ((tcp[13] & (FIN | SYN | RST)) != 0 || (tcp[13] & ACK) == 0 || data > len) {
        return;
    }
    uint8_t *p = k->packet + PACKETS_VNET, *t = p + 20;
    uint32_t seq = get32(tcp + 4) + (uint32_t)(len - data);
    *k = (struct ack){.noted = ++a->notes, .used = true, .open = !known || k->open};
    memcpy(p, ip, 20);
    memcpy(t, tcp, 20);
    p[0] = 0x45;
    put16(p + 2, 40);
    put16(p + 10, 0);
    put16(t + 4, seq >> 16);
    put16(t + 6, seq);
    t[12] = 0x50;
    t[13] = ACK;
    put16(t + 16, 0);
    put16(p + 10, checksum(sum_of(p, 20, 0)));
    put16(t + 16, checksum(sum_of(t, 20, sum_of(p + 12, 8, 6 + 20))));
}
