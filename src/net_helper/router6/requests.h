/* The IPv6 part of a router's connection to rap-net. An IPv6 failure leaves the IPv4 part running. The requests follow `lead`:
 *
 *   ipv6 probe            answered with "ok ipv6"; a node of 0.4.0 sends it first
 *   ipv6 add PREFIX       prepares forwarding to a subnet, or to the internet (2000::/3); answered with a report
 *   ipv6 hold MS PREFIX   the tunnel forwards for MS from when this was sent, as after `hold`; 0 ends that
 *   ipv6 forget PREFIX    undoes `add`
 *   ipv6 links local      an exit node refuses the IPv6 networks of all its links
 *   ipv6 links by-ipv4    the default: a link with only public IPv4 networks counts as the internet
 *
 * rap-net follows the host's routes and settings, and sends a report after each change:
 *
 *   ipv6 PREFIX on [WARNING]
 *   ipv6 PREFIX unavailable WHY     the host has no path, or /etc/rap/networks does not list the prefix
 *   ipv6 PREFIX failed WHY          the host has a path, but forwarding could not be set up
 *
 * Functions that return int return the result of an nft_commit that has left outdated rules in place, or 0. */
#ifndef RAP_NET_ROUTER6_REQUESTS_H
#define RAP_NET_ROUTER6_REQUESTS_H

#include <stdbool.h>

/* fd: the connection to the node. */
void router6_begin(int fd, const char *tun);
/* The words follow "ipv6". Returns false for an invalid request. Call router6_update afterwards. */
bool router6_request(char *const *words, int count);
/* Applies the requests, and restores what other programs have changed. Call it at least once per second. */
int router6_update(void);
/* How long the longest `ipv6 hold` lasts from now. */
unsigned router6_held_ms(void);

#endif
