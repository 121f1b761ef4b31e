/* How a node learns its own addresses. An observer is a relay or an authority that reports where a node's packets come from. */
#ifndef RAP_FABRIC_NAT_OBSERVER_H
#define RAP_FABRIC_NAT_OBSERVER_H

#include "base/net/addr.h"

#define NAT_OBSERVE_SERVICE "nat.observe"
/* A round needs two answers. It asks more observers, because some may be behind the same NAT. */
#define NAT_OBSERVERS_MAX 4

struct fabric;
struct session;

void nat_observer_init(struct fabric *f);
/* Returns the number of sessions with observers. */
size_t nat_find_observers(struct fabric *f, struct session *ret[NAT_OBSERVERS_MAX]);
/* The address and port from which the main socket sends to the internet in this family. The length is 0 if there is none. */
struct addr nat_source_address(const struct fabric *f, int family);

#endif
