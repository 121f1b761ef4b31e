#include "client/daemon/network_namespace.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/stat.h>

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
