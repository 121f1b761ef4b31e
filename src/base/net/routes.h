/* The IPv4 routes of this host, as /proc/net/route has them. Pure. */
#ifndef RAP_BASE_ROUTES_H
#define RAP_BASE_ROUTES_H

#include "base/base.h"

struct route_line {
    char device[16];
    uint32_t base, mask; /* in the host's order; both 0: the way to everywhere */
    bool by_router;      /* else what it leads to is on the device's wire */
};
/* Reads the next route and moves *text behind it. False: there is none. */
bool routes_next(const char **text, struct route_line *ret);
/* "10.20.7.0/24" */
#define ROUTE_TEXT_MAX 20
void route_format(const struct route_line *r, char out[ROUTE_TEXT_MAX]);
/* Finds a route by another device that takes precedence for this network, or for a part of it. False: there is none. */
bool routes_nearer(const char *text, const struct route_line *network, struct route_line *ret);

#endif
