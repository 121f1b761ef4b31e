/* IPv6 prefixes of subnets, exit nodes and tunnels. The functions are pure and use only ISO C, so rap-net links them too. */
#ifndef RAP_WIRE_IP6_PREFIX_H
#define RAP_WIRE_IP6_PREFIX_H

#include <stdbool.h>
#include <stdint.h>

#define IP6_PREFIX_TEXT_MAX 44 /* eight full groups, "/128" and the terminator */

struct ip6_prefix {
    uint8_t address[16]; /* in network byte order, without host bits */
    uint8_t length;
};

extern const struct ip6_prefix ip6_internet;     /* 2000::/3, the IPv6 part of an exit node */
extern const struct ip6_prefix ip6_tunnel_range; /* fd72:6170:7670:6e00::/64 */

/* Reads "fd00:1::/64", or an address alone as /128. Refuses host bits, zones and the dotted notation of IPv4. */
bool ip6_prefix_parse(const char *text, struct ip6_prefix *ret);
/* The same, but clears host bits, and reports whether there were any. */
bool ip6_prefix_parse_masked(const char *text, struct ip6_prefix *ret, bool *ret_had_host_bits);
/* Writes the canonical text of RFC 5952, always with the length. The text is the same on every system. */
void ip6_prefix_format(const struct ip6_prefix *prefix, char out[IP6_PREFIX_TEXT_MAX]);

bool ip6_prefix_has(const struct ip6_prefix *prefix, const uint8_t address[16]);
bool ip6_prefix_is_within(const struct ip6_prefix *inner, const struct ip6_prefix *outer);
bool ip6_prefix_overlaps(const struct ip6_prefix *a, const struct ip6_prefix *b);
/* Whether the prefix overlaps the unspecified, loopback, IPv4-mapped, link-local or multicast addresses, or the tunnel range. */
bool ip6_prefix_is_reserved(const struct ip6_prefix *prefix);
/* Whether an exit node may forward to the address. 6to4 and Teredo addresses are excluded, because they stand for IPv4 addresses,
 * which may be private. */
bool ip6_is_public(const uint8_t address[16]);

/* The IPv6 address of the tunnel with this inner IPv4 address, which is in host byte order. */
void ip6_tunnel_address(uint32_t inner_ipv4, uint8_t out[16]);

#endif
