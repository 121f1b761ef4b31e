/* IPv4 addresses inside a NAT64 prefix (RFC 6052), and the DNS messages that reveal the prefix (RFC 7050). The functions are
 * pure. IPv4 addresses are in host byte order. */
#ifndef RAP_WIRE_NAT64_PREFIX_H
#define RAP_WIRE_NAT64_PREFIX_H

#include "base/base.h"
#include "wire/dns.h"
#include "wire/ip6_prefix.h"

#define NAT64_DISCOVERY_NAME "ipv4only.arpa"

/* Excludes the addresses that no router forwards, which would refer to the translator itself or to its link. */
bool nat64_is_translatable(uint32_t ipv4);
void nat64_embed(const struct ip6_prefix *prefix, uint32_t ipv4, uint8_t out[16]);
/* Returns false unless nat64_embed yields exactly this address. */
bool nat64_extract(const struct ip6_prefix *prefix, const uint8_t ipv6[16], uint32_t *ret_ipv4);

/* Finds the prefix in an IPv6 address of NAT64_DISCOVERY_NAME. */
bool nat64_prefix_of_address(const uint8_t ipv6[16], struct ip6_prefix *ret);
/* Builds the query for those addresses, and returns its size. */
size_t nat64_build_query(uint16_t id, uint8_t out[DNS_MESSAGE_MAX]);
/* Finds the first prefix in the response to that query. */
bool nat64_prefix_of_response(uint16_t id, struct blob response, struct ip6_prefix *ret);

#endif
