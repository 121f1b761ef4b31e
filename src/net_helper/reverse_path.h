/* Keeps the cluster reachable with strict reverse path filtering (rp_filter=1) when its nodes are inside a connected subnet.
 *
 * RAP's own packets bypass the tunnel, so their replies arrive on the uplink. The kernel drops such a reply unless the
 * route from its destination to its source uses the uplink too. Routing rules therefore send lookups from the host's
 * other addresses to a copy of the main table that has no tunnel routes. No sysctl is changed. */
#ifndef RAP_NET_REVERSE_PATH_H
#define RAP_NET_REVERSE_PATH_H

#include "net_helper/links.h"

/* Follows the host's routes and rp_filter settings. Does nothing while no interface is strict. */
void reverse_path_update(unsigned tunnel_index, struct cidr subnet);
void reverse_path_end(void);
/* Removes the rules and routes of tunnels that no longer exist. */
void reverse_path_tidy(void);

#endif
