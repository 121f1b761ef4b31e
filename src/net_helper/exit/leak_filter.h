/* Firewall rules that stop internet traffic and DNS queries from leaving outside RAP's tunnels. The connection to an exit
 * node and the kill switch each have a table with these rules. The rules still allow:
 *
 *   - RAP's own sockets, which have a priority and no DSCP value;
 *   - private, link-local and multicast destinations, and the host's own unique local /64;
 *   - DHCP and neighbour discovery;
 *   - replies of local servers. */
#ifndef RAP_NET_EXIT_LEAK_FILTER_H
#define RAP_NET_EXIT_LEAK_FILTER_H

#include "net_helper/parts.h"

#define LEAK_FILTER_NAME_MAX 200

struct leak_filter {
    const char *table;     /* of the inet family */
    unsigned own_priority; /* the SO_PRIORITY of RAP's sockets */
    bool blocks_forwarded; /* also filter the traffic of containers and virtual machines */
    const struct part
        *policies; /* the first that contains an address decides whether it may bypass the tunnel */
    size_t policy_count;
    const char *
        resolvable_names; /* separated by spaces; UDP queries for exactly these names pass. NULL: none */
};

/* Queues the sets, chains and rules for an empty table. */
void leak_filter_add(const struct leak_filter *filter);
/* Queues new rules for a table that has them already. */
void leak_filter_replace(const struct leak_filter *filter);
/* Aborts the connections that the filter blocks, so that idle programs reconnect too. Call it after the commit. */
void leak_filter_reset_connections(const struct leak_filter *filter);

#endif
