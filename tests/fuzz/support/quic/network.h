/* A UDP network in memory, which replaces the sockets and routes of the process. No packet reaches the kernel, so an
 * input may name any address. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_QUIC_NETWORK_H
#define RAP_TESTS_FUZZ_SUPPORT_QUIC_NETWORK_H

#include "base/base.h"
#include "base/net/addr.h"

#define HOST_COUNT 4

enum link_condition {
    LINK_GOOD,
    LINK_CUT,
    LINK_ONE_WAY,     /* loses the packets of the first host */
    LINK_LOSSY,       /* loses every third packet */
    LINK_NARROW,      /* carries only QUIC's smallest packet size */
    LINK_NO_OFFLOAD,  /* refuses several datagrams in one message */
    LINK_FULL_SOCKET, /* refuses every third send */
    LINK_NO_ROUTE,
};

void network_init(void);
/* All sockets must be closed. */
void network_fini(void);
/* The address at which other hosts reach a host, unless it has moved. */
struct addr network_address(unsigned host);
/* A socket at this address is behind NAT64. Other hosts still reach it at network_address. */
struct addr network_ipv6_address(unsigned host);
void network_set_link(unsigned host, unsigned other, enum link_condition condition);
/* Gives the host another address. A host that has moved before gets its old address back. */
void network_move(unsigned host);
void network_send(const struct addr *from, const struct addr *to, struct blob datagram);
/* The host's next send fails with an ICMP error, which says that this datagram has reached a closed port. */
void network_refuse(unsigned host, const struct addr *to, struct blob datagram);
/* The monotonic time at which the next packet arrives, or UINT64_MAX. */
uint64_t network_next_arrival_ns(void);
/* Passes the packets that have arrived to their sockets. */
void network_deliver(void);

#endif
