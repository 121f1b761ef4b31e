/* The address at which peers reach this host. The lookup ignores the routes of VPN tunnels (around.h). */
#ifndef RAP_ADDR_OWN_H
#define RAP_ADDR_OWN_H

#include "base/net/addr.h"

/* Finds this host's own address as `to` sees it, from the routes and without sending anything; if `to` is NULL, as
 * most others see it. The result has the given port. -ERR_UNREACHABLE: no route, or only loopback addresses. */
int addr_own(const struct addr *to, uint16_t port, struct addr *ret);
/* Finds the source address of an ordinary socket instead, which may be that of a tunnel. */
int addr_source(const struct addr *to, struct addr *ret);

#endif
