/* What this host needs of the network that it is in, whoever leads where. */
#ifndef RAP_NET_NEEDS_H
#define RAP_NET_NEEDS_H

#include "net_helper/links.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* "10.20.0.9", in host order. */
bool needs_address(const char *text, uint32_t *ret);
/* A server of names that others may ask by this host, by this device if one is given. 0: there is none but the host itself. */
uint32_t needs_names(const char *device);
/* Whether one of them is reached by this device, which leads to a peer of WireGuard with this configuration; and which. */
bool needs_lost(const char *device, const char *conf, char *ret_why, size_t size);
/* The device by which this host reaches a network: the part of it that `address` is in, if there is one. That address may be here, so
 * its neighbours are looked up. ret_near: by another route than the one to everywhere. */
int way_into(struct cidr n, uint32_t address, char ret[IF_NAMESIZE], bool *ret_near);

#endif
