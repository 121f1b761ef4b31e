/* The TCP servers of this host that listen on all addresses. In the listeners mode they also answer on the address of each
 * service name, which only a firewall could prevent. */
#ifndef RAP_CLIENT_NAMES_LOCAL_SERVERS_H
#define RAP_CLIENT_NAMES_LOCAL_SERVERS_H

#include "base/base.h"

#define LOCAL_SERVERS_TEXT_MAX 96

struct local_servers {
    uint16_t lowest_port;
    char ports[LOCAL_SERVERS_TEXT_MAX]; /* "22, 631", which may end in ", ..." */
};

/* Returns false if there is none. A server on all IPv6 addresses counts, because most of them also accept IPv4. It cannot
 * accept IPv4 if an IPv4 listener has the same port. */
bool local_servers_find(struct local_servers *ret);

#endif
