/* The Local Network privacy of macOS 15 and later (Apple's technote TN3179). A process needs a permission to send to the subnets of
 * this host. It gets the permission from the application that started it, and can lose it when that application exits. */
#ifndef RAP_BASE_OS_LOCAL_NETWORK_H
#define RAP_BASE_OS_LOCAL_NETWORK_H

#include "base/os/socket.h"

/* The functions below exist only under this condition. */
#define OS_HAS_LOCAL_NETWORK_PRIVACY (!OS_LINUX_ && !OS_IS_WINDOWS)

/* A host that does not answer ARP causes the same error as a missing permission. */
#define LOCAL_NETWORK_ADVICE                                                                   \
    "if that host is up, allow your terminal application under System Settings > Privacy & " \
    "Security > Local Network, and repeat the command"

/* Whether the address is in the subnet of a broadcast interface. An IPv4 address must not be mapped to IPv6. */
bool os_local_network_contains(const struct sockaddr_storage *address);
/* Whether this process gets EHOSTUNREACH for such an address now. The test sends an empty UDP datagram. */
bool os_local_network_is_denied(const struct sockaddr_storage *to, socklen_t len);
/* Whether that datagram can be sent. After any other error, both functions return false. */
bool os_local_network_is_allowed(const struct sockaddr_storage *to, socklen_t len);

#endif
