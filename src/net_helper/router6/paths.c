#include "net_helper/router6/paths.h"

#include "net_helper/cidr.h"
#include "net_helper/links6.h"

#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#define LINK_PREFIX_BITS 64
#define LINK_PREFIX_MIN_BITS 16 /* a shorter route without a next hop is the default route of a tunnel */
#define IPV4_ROUTES_MAX 256
#define PROBES 3

struct route_scan {
    const struct path6 *path;
    struct device_set inside,
        covering; /* the devices of routes in the prefix, and of the longest routes around it */
    unsigned covering_length;
    struct prefix6_set *local;
    bool has_address, direct_has_address, full;
};

static bool is_own_or_loopback(const char *device)
{
    return device[0] == '\0' || strcmp(device, "lo") == 0 || strncmp(device, "rap", 3) == 0;
}

/* An exit node's clients reach the neighbours on a link with only public IPv4 networks, so that link counts as the internet. */
static bool is_internet_link(const struct path6 *path, const char *device)
{
    static struct cidr_route routes[IPV4_ROUTES_MAX];
    if (path->all_links_local) {
        return false;
    }
    const size_t count = cidr_routes((struct cidr){0, 0}, routes, IPV4_ROUTES_MAX);
    bool public = false;
    for (size_t i = 0; i < count; i++) {
        if (routes[i].to.len >= 8 && strcmp(routes[i].device, device) == 0) {
            if (cidr_is_private(routes[i].to)) {
                return false;
            }
            public = true;
        }
    }
    return public && count < IPV4_ROUTES_MAX;
}

static void add_local_network(struct route_scan *scan, const struct ip6_prefix *network,
                              const char *device)
{
    struct prefix6_set *local = scan->local;
    for (size_t i = 0; i < local->count; i++) {
        if (ip6_prefix_is_within(network, &local->prefix[i])) {
            return;
        }
    }
    if (local->count == PREFIX6_SET_MAX) {
        scan->full = true;
    } else if (!is_internet_link(scan->path, device)) {
        local->prefix[local->count++] = *network;
    }
}

/* The /64 of an address is local even without a route, because a router need not advertise the prefix as on-link. */
static void note_address(struct route_scan *scan, const struct route6 *route)
{
    struct ip6_prefix network = {.length = LINK_PREFIX_BITS};
    memcpy(network.address, route->to.address, LINK_PREFIX_BITS / 8);
    scan->has_address = true;
    scan->direct_has_address |= strcmp(route->device, scan->path->direct) == 0;
    if (path6_is_exit(scan->path) && ip6_prefix_is_within(&network, &ip6_internet)) {
        add_local_network(scan, &network, route->device);
    }
}

static void note_route(const struct route6 *route, void *data)
{
    struct route_scan *scan = data;
    const struct ip6_prefix *prefix = &scan->path->prefix;
    if (route->type == RTN_LOCAL && !ip6_prefix_is_reserved(&route->to)) {
        note_address(scan, route);
    }
    if (route->type != RTN_UNICAST || is_own_or_loopback(route->device)) {
        return;
    }
    if (ip6_prefix_is_within(prefix, &route->to) && route->to.length >= scan->covering_length) {
        scan->covering.count = route->to.length > scan->covering_length ? 0 : scan->covering.count;
        scan->covering_length = route->to.length;
        scan->full |= !device_set_add(&scan->covering, route->device);
    } else if (ip6_prefix_is_within(&route->to, prefix)) {
        const bool on_link = !route->by_router && route->to.length >= LINK_PREFIX_MIN_BITS;
        const bool exit_link = on_link && path6_is_exit(scan->path);
        if (exit_link) {
            add_local_network(scan, &route->to, route->device);
        }
        if (!exit_link || is_internet_link(scan->path, route->device)) {
            scan->full |= !device_set_add(&scan->inside, route->device);
        }
    }
}

/* Some of the probed addresses may be the host's own. */
static bool find_route(const struct ip6_prefix *prefix, struct route6 *ret)
{
    for (uint8_t i = 1; i <= PROBES; i++) {
        struct ip6_prefix probe = *prefix;
        probe.address[15] ^= i;
        *ret = (struct route6){.type = RTN_UNSPEC};
        if (links6_way(probe.address, ret) == 0 && ret->type == RTN_UNICAST &&
            !is_own_or_loopback(ret->device)) {
            return true;
        }
    }
    return false;
}

static bool add_devices(struct device_set *set, const struct device_set *more)
{
    bool fits = true;
    for (size_t i = 0; fits && i < more->count; i++) {
        fits = device_set_add(set, more->name[i]);
    }
    return fits;
}

/* Returns why the path is not usable, or "". The text lasts until the next call. */
static const char *check_path(struct path6 *path, struct route_scan *scan)
{
    static char why[PATH6_WHY_MAX];
    struct route6 route;
    const bool exit_node = path6_is_exit(path);
    const bool routed = find_route(&path->prefix, &route);
    /* The first addresses of a subnet that consists of several links need not have a route. */
    if ((routed || !exit_node) && links6_list_routes(note_route, scan) != 0) {
        return "this host's IPv6 routes cannot be read";
    }
    if (!routed && scan->inside.count == 0) {
        return ipv6_is_disabled() ? "IPv6 is disabled on this host"
               : exit_node        ? "this host has no IPv6 default route"
                                  : "this host has no route to the IPv6 prefix";
    }
    path->by_default_route = !exit_node && scan->inside.count == 0 && route.to.length == 0;
    const bool specific = routed && (route.to.length > 0 || scan->inside.count == 0);
    const char *device = specific ? route.device : scan->inside.name[0];
    if (!exit_node && !path->by_default_route) {
        memcpy(path->direct, device, IF_NAMESIZE);
    }
    /* If the subnet's device has lost its routes, the lookup finds the default route, which does not reach the subnet. */
    const bool lost = path->by_default_route && path->direct[0] != '\0' &&
                      !scan->direct_has_address;
    device = lost ? path->direct : device;
    if (lost || links_is_down(device)) {
        (void)snprintf(why, sizeof why, "interface %s, which connects this host to the %s, %s",
                       device, exit_node ? "IPv6 internet" : "IPv6 prefix",
                       links_is_down(device) ? "is down" : "has no IPv6 address");
        return why;
    }
    if (!scan->has_address) {
        return "this host has only link-local IPv6 addresses, which NAT cannot use";
    }
    scan->full |= routed && !device_set_add(&scan->inside, route.device);
    return "";
}

void path6_update(struct path6 *path, struct device_set *devices, struct prefix6_set *local)
{
    struct route_scan scan = {.path = path, .local = local};
    const char *why = check_path(path, &scan);
    if (why[0] == '\0' && (scan.full || !add_devices(devices, &scan.inside) ||
                           !add_devices(devices, &scan.covering))) {
        why = "this host has too many IPv6 interfaces or local networks";
    }
    (void)snprintf(path->why, sizeof path->why, "%s", why);
}
