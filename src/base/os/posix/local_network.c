#include "base/os/local_network.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>

#if OS_HAS_LOCAL_NETWORK_PRIVACY
static bool is_on_link(const struct ifaddrs *i, const struct sockaddr_storage *address)
{
    if ((i->ifa_flags & IFF_BROADCAST) == 0 || i->ifa_addr == NULL || i->ifa_netmask == NULL ||
        i->ifa_addr->sa_family != address->ss_family) {
        return false;
    }
    const bool v4 = address->ss_family == AF_INET;
    const size_t start = v4 ? offsetof(struct sockaddr_in, sin_addr)
                            : offsetof(struct sockaddr_in6, sin6_addr);
    const size_t end = start + (v4 ? sizeof(struct in_addr) : sizeof(struct in6_addr));
    const uint8_t *own = (const uint8_t *)i->ifa_addr, *other = (const uint8_t *)address;
    const uint8_t *mask = (const uint8_t *)i->ifa_netmask; /* It may omit its trailing zeros. */
    for (size_t at = start; at < end && at < i->ifa_netmask->sa_len; at++) {
        if (((own[at] ^ other[at]) & mask[at]) != 0) {
            return false;
        }
    }
    return true;
}

bool os_local_network_contains(const struct sockaddr_storage *address)
{
    struct ifaddrs *all;
    bool found = false;
    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *i = all; i != NULL && !found; i = i->ifa_next) {
        found = is_on_link(i, address);
    }
    freeifaddrs(all);
    return found;
}

/* Returns 0 or an errno value. */
static int send_empty_datagram(const struct sockaddr_storage *to, socklen_t len)
{
    const int fd = os_socket(to->ss_family, SOCK_DGRAM, 0);
    if (fd < 0) {
        return errno;
    }
    const int error = sendto(fd, "", 0, 0, (const struct sockaddr *)to, len) < 0 ? errno : 0;
    os_socket_close(fd);
    return error;
}

/* For a host that is down, only the packet that exhausts the ARP attempts gets EHOSTUNREACH. */
bool os_local_network_is_denied(const struct sockaddr_storage *to, socklen_t len)
{
    bool denied = os_local_network_contains(to);
    for (int attempt = 0; attempt < 2 && denied; attempt++) {
        denied = send_empty_datagram(to, len) == EHOSTUNREACH;
    }
    return denied;
}

bool os_local_network_is_allowed(const struct sockaddr_storage *to, socklen_t len)
{
    return send_empty_datagram(to, len) == 0;
}
#endif
