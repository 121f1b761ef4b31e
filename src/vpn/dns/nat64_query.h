/* While an exit node is in use, it answers the system resolver's queries, and it does not know this network's NAT64 prefix. */
#ifndef RAP_VPN_DNS_NAT64_QUERY_H
#define RAP_VPN_DNS_NAT64_QUERY_H

#include "wire/nat64_prefix.h"

/* Asks the host's IPv6 DNS servers directly, as RAP's own traffic. Blocks for up to a second per server. */
bool nat64_query_around_tunnels(struct ip6_prefix *ret);

#endif
