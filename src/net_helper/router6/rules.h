/* The table `ip6 rap`, which exists while a router forwards IPv6. IPv4 packets do not pass its chains. The rules of
 * net_helper/firewall.h apply too: the tunnel forwards only while it is held, and only replies enter it. */
#ifndef RAP_NET_ROUTER6_RULES_H
#define RAP_NET_ROUTER6_RULES_H

#include "net_helper/router6/paths.h"

struct rules6 {
    struct prefix6_set subnets;
    bool exit_node;
    struct prefix6_set local; /* what the exit node's clients may not reach */
    struct forwarding6_guard guard;
};

/* Replaces the rules in one transaction, unless they are unchanged. Returns the result of nft_commit. */
int rules6_apply(const char *tun, const struct rules6 *rules);

#endif
