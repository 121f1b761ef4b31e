/* Finds out from the host's routes whether it can forward to an IPv6 prefix, and through which devices. */
#ifndef RAP_NET_ROUTER6_PATHS_H
#define RAP_NET_ROUTER6_PATHS_H

#include "net_helper/router6/forwarding.h"
#include "wire/ip6_prefix.h"

#define PATH6_WHY_MAX 200
#define PREFIX6_SET_MAX 128

struct prefix6_set {
    size_t count;
    struct ip6_prefix prefix[PREFIX6_SET_MAX];
};

struct path6 {
    struct ip6_prefix prefix; /* ip6_internet: an exit node */
    bool all_links_local;     /* for an exit node, even the links with only public IPv4 networks */
    char direct[IF_NAMESIZE]; /* the last device with a route that was no default route; "": none */
    bool by_default_route;    /* the subnet has no route of its own */
    char why[PATH6_WHY_MAX];  /* "": the path is usable */
};

static inline bool path6_is_exit(const struct path6 *path)
{
    return path->prefix.length == ip6_internet.length;
}

/* Updates the path. If it is usable, adds the devices that receive replies to `devices`. An exit node's path also adds the host's
 * local networks, which are not part of the internet, to `local`. */
void path6_update(struct path6 *path, struct device_set *devices, struct prefix6_set *local);

#endif
