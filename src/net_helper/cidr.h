/* Which networks rap-net is asked for, and which of them it may touch. */
#ifndef RAP_NET_CIDR_H
#define RAP_NET_CIDR_H

#include "net_helper/links.h"
#include "wire/ip6_prefix.h"

#include <stddef.h>

#define ALLOWED "/etc/rap/networks"
#define INNER ((struct cidr){0xc6120000u, 15}) /* 198.18.0.0/15 */
#define TUNNEL_DNS 0xc6120001u /* 198.18.0.1 */

/* The ranges that are not part of the internet. */
#define CIDR_PRIVATE_COUNT 9
extern const struct cidr cidr_private[CIDR_PRIVATE_COUNT];

/* "10.20.0.0/16"; the text is changed. False: it is no network. */
bool cidr_read(char *text, struct cidr *ret);
bool cidr_is_within(struct cidr a, struct cidr b);
/* Whether the network is inside one of cidr_private. */
bool cidr_is_private(struct cidr n);
struct cidr_route {
    struct cidr to;
    unsigned metric;
    char device[IF_NAMESIZE];
};
/* The routes of table main to that network or a part of it; how many, at most `max`. */
size_t cidr_routes(struct cidr within, struct cidr_route *ret, size_t max);
/* Whether it overlaps this host's own, link-local, tunnel or multicast addresses. The internet (len 0) does not. */
bool cidr_is_reserved(struct cidr n);
/* False for a reserved network, and for one that ALLOWED, if it exists, does not list. A line 0.0.0.0/0 lists the internet
 * and its public subnets, but no private range. */
bool cidr_may_touch(struct cidr n);
/* The same for IPv6. No IPv4 line allows any IPv6 prefix. A line ::/0 lists ip6_internet and its subnets, but no unique local
 * range. */
bool cidr_may_touch6(const struct ip6_prefix *prefix);
/* False if ALLOWED exists and lists neither this domain, one above it, nor the internet, which gets all queries anyway. */
bool cidr_may_divert_domain(const char *domain);

#endif
