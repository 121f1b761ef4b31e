/* The IPv6 part of vpn/around.h. Both functions are pure, and read the text of /proc/net/ipv6_route, which lists every table. */
#ifndef RAP_VPN_AROUND6_H
#define RAP_VPN_AROUND6_H

#include "vpn/around.h"

/* Whether a client's tunnel has an IPv6 route. */
bool around6_covers(const char *routes);
/* Finds the device that packets to `to` would take if there were no tunnel. Returns false if no tunnel has a route to it.
 * If only a tunnel has one, the device is "lo", so that sending fails as it would without the tunnel. */
bool around6_find(const char *routes, const uint8_t to[16], char ret[AROUND_DEVICE_MAX]);

#endif
