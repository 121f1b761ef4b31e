/* The routing rules that send this host's public traffic to an exit node.
 *
 * They come before the main table, so no route of the local network can override them. They match by source address:
 * unbound sockets, the tunnel's address and a shared network. Replies from the host's other addresses therefore keep their
 * path. If rap-net is killed, the rules remain and refer to empty tables. */
#ifndef RAP_NET_EXIT_ROUTING_H
#define RAP_NET_EXIT_ROUTING_H

#include "net_helper/person.h"

/* Adds missing rules, and moves all of them ahead of the rules of other programs. Returns 0 or a negative errno. */
int exit_routing_update(const struct person *tunnel);
/* Also removes the rules of a killed rap-net. */
void exit_routing_end(void);

#endif
