#include "wire/nat64_prefix.h"

#include "base/cursor.h"

#define RESERVED_OCTET 8            /* the IPv4 address skips bits 64 to 71 */
#define WELL_KNOWN_IPV4 0xc00000aau /* 192.0.0.170; the name also has the next address */
#define TYPE_AAAA 28
#define RESPONSE_FLAG 0x8000u
#define RCODE_BITS 0x000fu
#define NAME_POINTER 0xc0

bool nat64_is_translatable(uint32_t ipv4)
{
    const uint32_t first = ipv4 >> 24;
    return first != 0 && first != 127 && first < 224 && ipv4 >> 16 != 0xa9fe;
}

static size_t position_of_octet(const struct ip6_prefix *prefix, size_t octet)
{
    const size_t start = prefix->length / 8u, at = start + octet;
    return start <= RESERVED_OCTET && at >= RESERVED_OCTET ? at + 1 : at;
}

void nat64_embed(const struct ip6_prefix *prefix, uint32_t ipv4, uint8_t out[16])
{
    memcpy(out, prefix->address, sizeof prefix->address);
    for (size_t i = 0; i < sizeof ipv4; i++) {
        out[position_of_octet(prefix, i)] = (uint8_t)(ipv4 >> (24 - 8 * i));
    }
}

bool nat64_extract(const struct ip6_prefix *prefix, const uint8_t ipv6[16], uint32_t *ret_ipv4)
{
    uint32_t ipv4 = 0;
    uint8_t embedded[16];
    for (size_t i = 0; i < sizeof ipv4; i++) {
        ipv4 = ipv4 << 8 | ipv6[position_of_octet(prefix, i)];
    }
    nat64_embed(prefix, ipv4, embedded);
    if (memcmp(embedded, ipv6, sizeof embedded) != 0) {
        return false;
    }
    *ret_ipv4 = ipv4;
    return true;
}

/* Only zeros follow the IPv4 address, so one length fits even if the prefix contains the same bytes. */
bool nat64_prefix_of_address(const uint8_t ipv6[16], struct ip6_prefix *ret)
{
    static const uint8_t lengths[] = {96, 64, 56, 48, 40, 32};
    for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
        struct ip6_prefix prefix = {.length = lengths[i]};
        uint32_t ipv4 = 0;
        memcpy(prefix.address, ipv6, prefix.length / 8u);
        if (nat64_extract(&prefix, ipv6, &ipv4) && (ipv4 & ~1u) == WELL_KNOWN_IPV4 &&
            !ip6_prefix_is_reserved(&prefix)) {
            *ret = prefix;
            return true;
        }
    }
    return false;
}

size_t nat64_build_query(uint16_t id, uint8_t out[DNS_MESSAGE_MAX])
{
    const size_t size = dns_build_query(id, NAT64_DISCOVERY_NAME, out);
    out[size - 3] = TYPE_AAAA; /* the query ends with a 16-bit type and a 16-bit class */
    return size;
}

static void skip_owner_name(struct cursor *c)
{
    uint64_t len;
    while ((len = cursor_take_be(c, 1)) != 0 && len < NAME_POINTER) {
        (void)cursor_take(c, len);
    }
    if (len != 0) {
        (void)cursor_take(c, 1);
    }
}

bool nat64_prefix_of_response(uint16_t id, struct blob response, struct ip6_prefix *ret)
{
    struct cursor c = {.rest = response};
    if (cursor_take_be(&c, 2) != id ||
        (cursor_take_be(&c, 2) & (RESPONSE_FLAG | RCODE_BITS)) != RESPONSE_FLAG) {
        return false;
    }
    const uint64_t questions = cursor_take_be(&c, 2);
    const uint64_t answers = cursor_take_be(&c, 2);
    (void)cursor_take(&c, 4); /* the counts of the other sections */
    skip_owner_name(&c);
    (void)cursor_take(&c, 4); /* type and class */
    for (uint64_t i = 0; questions == 1 && i < answers && !c.failed; i++) {
        skip_owner_name(&c);
        const uint64_t type = cursor_take_be(&c, 2);
        (void)cursor_take(&c, 6); /* class and TTL */
        const struct blob data = cursor_take(&c, cursor_take_be(&c, 2));
        if (type == TYPE_AAAA && data.len == 16 && nat64_prefix_of_address(data.data, ret)) {
            return true;
        }
    }
    return false;
}
