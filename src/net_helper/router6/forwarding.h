/* IPv6 forwarding for a router's tunnel, without changing how the host treats router advertisements.
 *
 * Linux 6.17 and later forward per input device (force_forwarding). Earlier kernels have only conf/all/forwarding. That setting
 * also switches every device from host to router behaviour, so this module switches the devices back. A file in /run/rap-net
 * records each change before it is made, so that another process can undo it after a kill. */
#ifndef RAP_NET_ROUTER6_FORWARDING_H
#define RAP_NET_ROUTER6_FORWARDING_H

#include <net/if.h>
#include <stdbool.h>
#include <stddef.h>

#define DEVICE_SET_MAX 128

struct device_set {
    size_t count;
    char name[DEVICE_SET_MAX][IF_NAMESIZE];
};

/* Returns false if the set is full. */
bool device_set_add(struct device_set *set, const char *device);

/* The forwarding that exists only because of rap-net, and that the firewall must therefore confine to the tunnel. */
struct forwarding6_guard {
    bool all_devices;
    struct device_set devices;
    struct device_set
        bridges; /* with br_netfilter, the frames that a bridge switches pass the forward hook too */
};
/* Finds the guard that must be in place before forwarding6_enable is called with these devices. */
void forwarding6_plan(const struct device_set *wanted, struct forwarding6_guard *ret);
/* Also restores a setting that another program has reset. Returns 0 or a negative errno. */
int forwarding6_enable(const struct device_set *wanted);
/* Undoes the changes that the wanted devices do not need, including those of a killed process. */
void forwarding6_reduce(const struct device_set *wanted);

/* Whether the kernel has no IPv6, or conf/all/disable_ipv6 is set. */
bool ipv6_is_disabled(void);
/* A new device inherits conf/default/disable_ipv6. */
void ipv6_enable_on(const char *device);

#endif
