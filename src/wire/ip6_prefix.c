#include "wire/ip6_prefix.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IP6_GROUPS 8
#define IP6_BITS 128

const struct ip6_prefix ip6_internet = {{0x20}, 3};
const struct ip6_prefix ip6_tunnel_range = {{0xfd, 0x72, 0x61, 0x70, 0x76, 0x70, 0x6e, 0x00}, 64};

static uint8_t ip6_mask_byte(unsigned length, unsigned index)
{
    const unsigned bits = length > 8 * index ? length - 8 * index : 0;
    return (uint8_t)(bits >= 8 ? 0xff : 0xff00 >> bits);
}

/* Reads up to eight groups that single colons separate, and advances the text. Returns the number of bytes. */
static size_t ip6_read_groups(const char **text, uint8_t out[16])
{
    size_t len = 0;
    for (const char *at = *text; len < 16; at = *text + 1) {
        char group[5] = "";
        const size_t digits = strspn(at, "0123456789abcdefABCDEF");
        if (digits == 0 || digits >= sizeof group) {
            break;
        }
        memcpy(group, at, digits);
        const unsigned long value = strtoul(group, NULL, 16);
        out[len++] = (uint8_t)(value >> 8);
        out[len++] = (uint8_t)value;
        *text = at + digits;
        if (**text != ':') {
            break;
        }
    }
    return len;
}

static bool ip6_read_address(const char **text, uint8_t out[16])
{
    uint8_t tail[16];
    memset(out, 0, 16);
    const size_t head_len = ip6_read_groups(text, out);
    if (strncmp(*text, "::", 2) != 0) {
        return head_len == 16;
    }
    *text += 2;
    const size_t tail_len = ip6_read_groups(text, tail);
    memcpy(out + 16 - tail_len, tail, tail_len);
    return head_len + tail_len < 16;
}

bool ip6_prefix_parse_masked(const char *text, struct ip6_prefix *ret, bool *ret_had_host_bits)
{
    uint8_t address[16];
    unsigned long length = IP6_BITS;
    if (!ip6_read_address(&text, address)) {
        return false;
    }
    if (*text == '/') {
        const size_t digits = strspn(++text, "0123456789");
        if (digits == 0 || digits > 3) {
            return false;
        }
        length = strtoul(text, NULL, 10);
        text += digits;
    }
    if (*text != '\0' || length > IP6_BITS) {
        return false;
    }
    ret->length = (uint8_t)length;
    for (unsigned i = 0; i < sizeof address; i++) {
        ret->address[i] = address[i] & ip6_mask_byte(ret->length, i);
    }
    *ret_had_host_bits = memcmp(ret->address, address, sizeof address) != 0;
    return true;
}

bool ip6_prefix_parse(const char *text, struct ip6_prefix *ret)
{
    struct ip6_prefix prefix;
    bool had_host_bits;
    if (!ip6_prefix_parse_masked(text, &prefix, &had_host_bits) || had_host_bits) {
        return false;
    }
    *ret = prefix;
    return true;
}

static unsigned ip6_group(const struct ip6_prefix *prefix, size_t index)
{
    return (unsigned)prefix->address[2 * index] << 8 | prefix->address[2 * index + 1];
}

void ip6_prefix_format(const struct ip6_prefix *prefix, char out[IP6_PREFIX_TEXT_MAX])
{
    /* "::" replaces the first of the longest runs of two or more zero groups. */
    size_t gap_begin = 0;
    size_t gap_end = 0;
    for (size_t i = 0, run = 0; i < IP6_GROUPS; i++) {
        run = ip6_group(prefix, i) == 0 ? run + 1 : 0;
        if (run >= 2 && run > gap_end - gap_begin) {
            gap_begin = i + 1 - run;
            gap_end = i + 1;
        }
    }
    size_t len = 0;
    for (size_t i = 0; i < IP6_GROUPS; i++) {
        if (i < gap_begin || i >= gap_end) {
            len += (size_t)snprintf(out + len, IP6_PREFIX_TEXT_MAX - len, "%s%x",
                                    i == 0 || i == gap_end ? "" : ":", ip6_group(prefix, i));
        } else if (i == gap_begin) {
            len += (size_t)snprintf(out + len, IP6_PREFIX_TEXT_MAX - len, "::");
        }
    }
    (void)snprintf(out + len, IP6_PREFIX_TEXT_MAX - len, "/%u", (unsigned)prefix->length);
}

bool ip6_prefix_has(const struct ip6_prefix *prefix, const uint8_t address[16])
{
    for (unsigned i = 0; i < sizeof prefix->address && 8 * i < prefix->length; i++) {
        if (((prefix->address[i] ^ address[i]) & ip6_mask_byte(prefix->length, i)) != 0) {
            return false;
        }
    }
    return true;
}

bool ip6_prefix_is_within(const struct ip6_prefix *inner, const struct ip6_prefix *outer)
{
    return inner->length >= outer->length && ip6_prefix_has(outer, inner->address);
}

bool ip6_prefix_overlaps(const struct ip6_prefix *a, const struct ip6_prefix *b)
{
    return ip6_prefix_is_within(a, b) || ip6_prefix_is_within(b, a);
}

bool ip6_prefix_is_reserved(const struct ip6_prefix *prefix)
{
    static const struct ip6_prefix reserved[] = {
        {{0}, 96}, {{[10] = 0xff, 0xff}, 96}, {{0xfe, 0x80}, 10}, {{0xff}, 8}};
    bool overlaps = ip6_prefix_overlaps(prefix, &ip6_tunnel_range);
    for (size_t i = 0; !overlaps && i < sizeof reserved / sizeof reserved[0]; i++) {
        overlaps = ip6_prefix_overlaps(prefix, &reserved[i]);
    }
    return overlaps;
}

bool ip6_is_public(const uint8_t address[16])
{
    static const struct ip6_prefix six_to_four = {{0x20, 0x02}, 16};
    static const struct ip6_prefix teredo = {{0x20, 0x01}, 32};
    return ip6_prefix_has(&ip6_internet, address) && !ip6_prefix_has(&six_to_four, address) &&
           !ip6_prefix_has(&teredo, address);
}

void ip6_tunnel_address(uint32_t inner_ipv4, uint8_t out[16])
{
    memcpy(out, ip6_tunnel_range.address, 16);
    for (unsigned i = 0; i < 4; i++) {
        out[15 - i] = (uint8_t)(inner_ipv4 >> 8 * i);
    }
}
