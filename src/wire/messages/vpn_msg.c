#include "base/os/socket.h"
#include "wire/messages/vpn_msg.h"
#include "wire/refusals_29.h"

#include <ctype.h>

MSG_DEFINE(vpn_policy, VPN_POLICY_FIELDS)
MSG_DEFINE(config_vpn, CONFIG_VPN_FIELDS)
MSG_DEFINE(vpn_ask, VPN_ASK_FIELDS)
MSG_DEFINE(vpn_word, VPN_WORD_FIELDS)
MSG_DEFINE(vpn_hello, VPN_HELLO_FIELDS)
MSG_DEFINE(vpn_told, VPN_TOLD_FIELDS)

static bool read_ipv4(const char *text, uint32_t *ret)
{
    struct in_addr a;
    if (inet_pton(AF_INET, text, &a) != 1) {
        return false;
    }
    *ret = ntohl(a.s_addr);
    return true;
}

static bool overlaps(uint32_t base, uint32_t mask, uint32_t other, uint32_t other_mask)
{
    uint32_t both = mask & other_mask;
    return (base & both) == (other & both);
}

bool vpn_is_internet(struct blob text)
{
    return blob_equal(text, blob_str(VPN_INTERNET));
}

bool vpn_is_private(const struct vpn_network *n)
{
    /* Behind a node that leads to the internet are neighbours, and what a cloud tells its hosts. */
    static const struct vpn_network private[] = {
        {0x00000000, 0xff000000}, {0x0a000000, 0xff000000},    {0x64400000, 0xffc00000},
        {0x7f000000, 0xff000000}, {0xa9fe0000, 0xffff0000},    {0xac100000, 0xfff00000},
        {0xc0a80000, 0xffff0000}, {VPN_INNER, VPN_INNER_MASK}, {0xe0000000, 0xe0000000}};
    bool is = false;
    for (size_t i = 0; !is && i < ARRAY_SIZE(private); i++) {
        is = n->mask >= private[i].mask && (n->base & private[i].mask) == private[i].base;
    }
    return is;
}

bool vpn_network_has(const struct vpn_network *n, uint32_t address)
{
    return n->mask != 0
               ? (address & n->mask) == n->base
               : address == VPN_DNS || !vpn_is_private(&(struct vpn_network){address, UINT32_MAX});
}

int vpn_subnet_parse(struct blob text, struct vpn_network *ret, struct errmsg *em)
{
    /* This host itself, link-local, what tunnels use within, and everything from multicast on. */
    static const struct vpn_network never[] = {{0x00000000, 0xff000000},
                                               {0x7f000000, 0xff000000},
                                               {0xa9fe0000, 0xffff0000},
                                               {VPN_INNER, VPN_INNER_MASK},
                                               {0xe0000000, 0xe0000000}};
    char copy[VPN_NETWORK_MAX_BYTES + 1], *end;
    uint32_t base;
    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.len, (const char *)text.data);
    char *slash = strchr(copy, '/');
    unsigned long len = slash == NULL ? 99 : strtoul(slash + 1, &end, 10);
    if (slash != NULL) {
        *slash = '\0';
    }
    if (slash == NULL || slash[1] < '0' || slash[1] > '9' || *end != '\0' || len < 8 || len > 30 ||
        !read_ipv4(copy, &base)) {
        return errmsg_set_old(
            em, -ERR_INVALID, OLD_TEXT(vpn_subnet_parse_1),
            "the subnet must be an IPv4 CIDR from /8 to /30, such as 10.20.0.0/16");
    }
    uint32_t mask = 0xffffffffu << (32 - len);
    if ((base & ~mask) != 0) {
        uint32_t fixed = htonl(base & mask);
        char begins[INET_ADDRSTRLEN];
        (void)inet_ntop(AF_INET, &fixed, begins, sizeof begins);
        return errmsg_set_old(em, -ERR_INVALID,
                              OLD_TEXT(vpn_subnet_parse_2, copy, len, begins, len),
                              "%s/%lu has host bits set: use %s/%lu", copy, len, begins, len);
    }
    for (size_t i = 0; i < ARRAY_SIZE(never); i++) {
        if (overlaps(base, mask, never[i].base, never[i].mask)) {
            return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_subnet_parse_3, copy, len),
                                  "%s/%lu overlaps a reserved address range", copy, len);
        }
    }
    *ret = (struct vpn_network){base, mask};
    return 0;
}

int vpn_network_parse(struct blob text, struct vpn_network *ret, struct errmsg *em)
{
    if (!vpn_is_internet(text)) {
        return vpn_subnet_parse(text, ret, em);
    }
    *ret = (struct vpn_network){0, 0};
    return 0;
}

bool vpn_subnet_is_within(struct blob inner, struct blob outer)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network in, out;
    return vpn_subnet_parse(inner, &in, &em) == 0 && vpn_subnet_parse(outer, &out, &em) == 0 &&
           in.mask >= out.mask && (in.base & out.mask) == out.base;
}

int vpn_address_parse(struct blob text, const struct vpn_network *in, uint32_t *ret,
                      struct errmsg *em)
{
    char copy[VPN_NETWORK_MAX_BYTES + 1];
    uint32_t a = 0;
    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.len, (const char *)text.data);
    if (in->mask == 0 || !read_ipv4(copy, &a) || (a & in->mask) != in->base || a == in->base ||
        a == (in->base | ~in->mask)) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(vpn_address_parse_1, copy),
                              "address \"%s\" is not a host address in the subnet", copy);
    }
    *ret = a;
    return 0;
}

bool vpn_is_ipv6_only(struct blob network)
{
    return blob_equal(network, blob_str(VPN_IPV6_ONLY));
}

bool vpn_looks_like_ipv6(struct blob text)
{
    size_t digits = 0;
    while (digits < text.len && isxdigit(text.data[digits])) {
        digits++;
    }
    return digits < text.len && (text.data[digits] == ':' || text.data[0] == '[');
}

int vpn_prefix6_parse(struct blob text, struct ip6_prefix *ret, struct errmsg *em)
{
    char given[IP6_PREFIX_TEXT_MAX] = "";
    char corrected[IP6_PREFIX_TEXT_MAX];
    struct ip6_prefix prefix;
    bool had_host_bits;
    if (text.len > 0 && text.len < sizeof given) {
        memcpy(given, text.data, text.len);
    }
    if (strlen(given) != text.len || !ip6_prefix_parse_masked(given, &prefix, &had_host_bits)) {
        return errmsg_set(em, -ERR_INVALID,
                          "expected an IPv6 address or prefix, such as fd00:1::/64");
    }
    if (had_host_bits) {
        ip6_prefix_format(&prefix, corrected);
        return errmsg_set(em, -ERR_INVALID, "%s has host bits set: use %s", given, corrected);
    }
    *ret = prefix;
    return 0;
}

int vpn_subnet6_parse(struct blob text, struct ip6_prefix *ret, struct errmsg *em)
{
    enum { LENGTH_MIN = 16, LENGTH_MAX = 126 };
    char canonical[IP6_PREFIX_TEXT_MAX];
    struct ip6_prefix prefix = {.length = 0};
    const int rc = vpn_prefix6_parse(text, &prefix, em);
    if (rc != 0) {
        return rc;
    }
    if (prefix.length < LENGTH_MIN || prefix.length > LENGTH_MAX) {
        return errmsg_set(em, -ERR_INVALID,
                          "an IPv6 subnet must be a prefix from /%d to /%d, such as fd00:1::/64",
                          LENGTH_MIN, LENGTH_MAX);
    }
    if (ip6_prefix_is_reserved(&prefix)) {
        ip6_prefix_format(&prefix, canonical);
        return errmsg_set(em, -ERR_INVALID, "%s overlaps a reserved address range", canonical);
    }
    *ret = prefix;
    return 0;
}
