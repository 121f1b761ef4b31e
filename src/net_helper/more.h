/* A network may be behind several devices of its node: 10.20.0.0/16 is a VLAN for each floor, and the rest is behind the router. Answers
 * come by each of them, so each has to forward. */
#ifndef RAP_NET_MORE_H
#define RAP_NET_MORE_H

#include "net_helper/firewall.h"

/* Finds l->more by the routes of this host as they are now, and has those devices forward. */
void more_look(struct led *l);
/* Whether that network is reached by this device, its first or another. */
bool more_has(const struct led *l, const char *device);

#endif
