/* The routes of a person's tunnel: its network, or the public addresses, without the parts that are to go the usual way.
 *
 * No route says "as if this tunnel were not there", and one that copied the usual way would outlive the device. So the network is cut
 * into pieces around those parts, each a route by the device. Functions return 0, or a negative errno. */
#ifndef RAP_NET_PARTS_H
#define RAP_NET_PARTS_H

#include "net_helper/links.h"

#include <stddef.h>

#define PARTS_MAX 64

struct part {
    struct cidr is;
    bool by_tunnel;
};

/* All of the network, until parts_set. -EEXIST: another tunnel leads there. */
int parts_begin(const char *device, struct cidr network);
/* "-10.20.7.0/24 +10.20.0.0/17": goes the usual way, goes by the tunnel; the first that has an address decides. The text is changed.
 * -EINVAL: nothing has changed. */
int parts_set(char *text);
/* Returns the number of parts from the last parts_set. */
size_t parts_policies(const struct part **ret);
/* Keeps these hosts out of a subnet's tunnel, whatever parts_set says. Replaces the previous list. */
#define PARTS_BYPASS_MAX 8
int parts_bypass(const struct cidr *hosts, size_t host_count);
/* Follows the host's own routes. True: another program had taken the pieces away, and they are there again. */
bool parts_mend(void);

#endif
