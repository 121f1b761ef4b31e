/* How the leak filter of rap-net recognizes RAP's own packets, and how rap-net labels a tunnel. This header needs no other part of RAP. */
#ifndef RAP_WIRE_OWN_TRAFFIC_H
#define RAP_WIRE_OWN_TRAFFIC_H

/* IP_TOS gives an IPv6 socket RAP's priority without leaving a DSCP value in its packets. RAP's IPv6 packets therefore
 * also have this hop limit, which is no system's default. */
#define OWN_TRAFFIC_HOP_LIMIT 74

/* Starts the alias of a client's TUN device whose IPv6 prefix rap-net cannot route. The cause follows. */
#define TUNNEL_ALIAS_NO_IPV6 "no IPv6: "

#endif
