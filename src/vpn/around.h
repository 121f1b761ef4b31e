/* `rap connect` to a whole network makes a TUN device, rap0 for instance, and a route into that network. If nodes of
 * the cluster are in the network too, this host's own packets to them would enter the tunnel that those packets
 * carry. These functions find the device by which such packets go around the tunnel. */
#ifndef RAP_BASE_AROUND_H
#define RAP_BASE_AROUND_H

#include "base/net/addr.h"

#define AROUND_DEVICE_MAX 16

bool around_is_tunnel(const char *device);
/* Whether an address, in host byte order, is in the range of the tunnels' own addresses. */
bool around_is_inner(uint32_t ipv4);
/* Whether this host has such a tunnel. The device of a node that itself leads to a network does not count. */
bool around_is_needed(void);
/* As around_is_needed, for the text of /proc/net/route. Pure. */
bool around_covers(const char *routes);
/* Finds, in the text of /proc/net/route, the device that packets to `to` would take if there were no tunnel. False:
 * they do not enter a tunnel, or there is no other way. Pure. */
bool around_find(const char *routes, uint32_t to, char ret[AROUND_DEVICE_MAX]);
/* As around_find or around6_find, with the present routes of this host. Returns the device's index; 0: packets go where the routes
 * say. */
unsigned around_device(const struct addr *to, char ret[AROUND_DEVICE_MAX]);
/* What this socket, not connected yet, sends to that address. */
void around_tunnels(int fd, const struct addr *to);
/* Marks a socket as RAP's own, so that the leak filter of an exit node or a kill switch lets its packets leave outside the
 * tunnel. AROUND_MARK is its SO_PRIORITY, which the network treats as any other. */
#define AROUND_MARK 4
void around_refusal(int fd);

#endif
