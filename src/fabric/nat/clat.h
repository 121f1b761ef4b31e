/* Translates addresses at the socket of a host behind NAT64, as a CLAT does (RFC 6877). The rest of the fabric sees only the peer's
 * IPv4 address, so it cannot pass a synthesized one on, and a session survives a move into or out of such a network. */
#ifndef RAP_FABRIC_NAT_CLAT_H
#define RAP_FABRIC_NAT_CLAT_H

#include "base/net/addr.h"

struct clat;
struct fabric;

/* Follows the host's network. The endpoint's `clat` is NULL unless the host is behind NAT64. */
void clat_sweep(struct fabric *f);

const struct addr *clat_to_ipv6(struct clat *c, const struct addr *to);
void clat_to_ipv4(struct clat *c, struct addr *from);

/* Returns the address for the socket. The results of the last UDP_BATCH_MAX calls are valid. */
static inline const struct addr *clat_outgoing(struct clat *c, const struct addr *to)
{
    return c == NULL ? to : clat_to_ipv6(c, to);
}

/* Replaces a synthesized address with the IPv4-mapped address that it stands for. */
static inline void clat_incoming(struct clat *c, struct addr *from)
{
    if (c != NULL) {
        clat_to_ipv4(c, from);
    }
}

#endif
