/* Makes the IPv6 part of a client's tunnel follow the active router. The client routes a prefix only if the signed lease names it
 * and the router forwards it. */
#ifndef RAP_CLIENT_VPN_NETWORK_IPV6_H
#define RAP_CLIENT_VPN_NETWORK_IPV6_H

#include "base/err.h"
#include "wire/ip6_prefix.h"

struct network_ipv6 {
    bool started;
    bool refused; /* by this host, so that another router would not help */
    char leased[IP6_PREFIX_TEXT_MAX], offered[IP6_PREFIX_TEXT_MAX]; /* at the latest update */
};

/* `leased` and `offered` are prefixes, or "" for none. Asks rap-net for any change, and updates `routed`. Returns false if both
 * are unchanged. Otherwise em has the reason why a prefix is not routed, or stays empty. */
bool network_ipv6_update(struct network_ipv6 *v, int helper, const char *leased,
                         const char *offered, struct ip6_prefix *routed, struct errmsg *em);

#endif
