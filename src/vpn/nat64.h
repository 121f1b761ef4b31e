/* Reaches IPv4 addresses from an IPv6-only network, through that network's NAT64 (decision 0264).
 *
 * The prefix belongs to the process, and any thread may call these functions. A background thread looks it up, and only while the
 * host has a default route for IPv6 and none for IPv4. An address that has an IPv4 route is never translated. */
#ifndef RAP_VPN_NAT64_H
#define RAP_VPN_NAT64_H

#include "base/net/addr.h"
#include "wire/nat64_prefix.h"

/* Whether a route into one of this host's tunnels counts. */
enum nat64_traffic {
    NAT64_ORDINARY,
    NAT64_OWN, /* RAP's own traffic, which bypasses the tunnels (around.h) */
};

/* Checks the routes, and starts a lookup if one is due. Does not block. Returns whether a lookup is running. */
bool nat64_refresh(void);
/* As nat64_refresh, but waits up to two seconds for the first lookup on a network. Do not call it on an event loop. */
void nat64_await(void);
/* The length is 0 if the host needs no NAT64, or has found none. */
struct ip6_prefix nat64_prefix(void);
/* Whether the network is IPv6-only, and no prefix was found. */
bool nat64_is_missing(void);

/* Whether `to` is an IPv4 address that only a translator could reach. */
bool nat64_is_needed(const struct addr *to, enum nat64_traffic traffic);
/* `to` must be an IPv4 or IPv4-mapped address. */
struct addr nat64_synthesize(const struct ip6_prefix *prefix, const struct addr *to);
/* Returns the address that a socket uses to reach `to`. Never store it or report it to another host. */
struct addr nat64_destination(const struct addr *to, enum nat64_traffic traffic);

#endif
