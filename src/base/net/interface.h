/* Finds a network interface of Linux by name. It needs only libc, so that rap-net can use it.
 *
 * Do not use if_nametoindex, or an ioctl that takes a name, for an interface that may be absent. If the caller is
 * privileged, the kernel then runs modprobe with that name, and the caller waits. */
#ifndef RAP_BASE_INTERFACE_H
#define RAP_BASE_INTERFACE_H

#include <stdbool.h>

/* Returns 0 if the interface does not exist, or if the kernel cannot be asked. */
unsigned interface_index(const char *name);
/* Whether a host such as "fe80::1%eth9" names an absent interface, which getaddrinfo would pass to if_nametoindex. */
bool interface_zone_is_absent(const char *host);

#endif
