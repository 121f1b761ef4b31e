#include "client/daemon/network_namespace.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum connectivity network_namespace_connectivity(void)
{
    struct ifaddrs *all = NULL;
    enum connectivity best = CONNECTIVITY_NONE;
    if (getifaddrs(&all) != 0) {
        return best;
    }
    for (const struct ifaddrs *i = all; i != NULL && best != CONNECTIVITY_NETWORK;
         i = i->ifa_next) {
        if ((i->ifa_flags & IFF_UP) != 0) {
            best = (i->ifa_flags & IFF_LOOPBACK) != 0 ? CONNECTIVITY_LOOPBACK
                                                      : CONNECTIVITY_NETWORK;
        }
    }
    freeifaddrs(all);
    return best;
}

unsigned long network_namespace_of(pid_t pid)
{
    char path[40];
    struct stat st;
    (void)snprintf(path, sizeof path, "/proc/%ld/ns/net", (long)pid);
    return stat(path, &st) == 0 ? st.st_ino : 0;
}

static uint64_t namespace_cookie(int fd)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof cookie;
    return getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &len) == 0 ? cookie : 0;
}

/* An accepted UNIX socket belongs to its client's namespace. A sandbox often cannot inspect a process outside it, so the
 * process id serves only on kernels before 5.14. */
bool network_namespace_differs(int client)
{
    struct ucred peer = {0};
    socklen_t len = sizeof peer;
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const uint64_t own = namespace_cookie(fd);
    if (fd >= 0) {
        close(fd);
    }
    if (own != 0) {
        return own != namespace_cookie(client);
    }
    const unsigned long theirs = getsockopt(client, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0
                                     ? network_namespace_of(peer.pid)
                                     : 0;
    return theirs != 0 && theirs != network_namespace_of(getpid());
}
