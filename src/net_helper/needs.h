/* What this host needs of the network that it is in, whoever leads where. */
#ifndef RAP_NET_NEEDS_H
#define RAP_NET_NEEDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* "10.20.0.9", in host order. */
bool needs_address(const char *text, uint32_t *ret);
/* A server of names that others may ask by this host, by this device if one is given. 0: there is none but the host itself. */
uint32_t needs_names(const char *device);
/* Whether one of them is reached by this device, which leads to a peer of WireGuard with this configuration; and which. */
bool needs_lost(const char *device, const char *conf, char *ret_why, size_t size);

#endif
