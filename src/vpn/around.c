#include "vpn/around.h"

#include "base/net/interface.h"
#include "base/file.h"
#include "base/net/routes.h"
#include "vpn/around6.h"
#include "wire/own_traffic.h"

#include <netinet/in.h>

#define TUNNELS 8 /* of each kind */
#define INNER 0xc6120000u /* 198.18.0.0/15, within tunnels: what a node that leads to a network has a route to */
#define INNER_MASK 0xfffe0000u
#define ROUTES_MAX (1u << 20)

/* Of a person, and to a peer of WireGuard. */
static const char *const kinds[] = {"rap", "rapwg"};

bool around_is_tunnel(const char *device)
{
    bool is = false;
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        const size_t n = strlen(kinds[i]);
        is = is || (strncmp(device, kinds[i], n) == 0 && device[n] >= '0' && device[n] <= '9');
    }
    return is;
}

bool around_is_inner(uint32_t ipv4)
{
    return (ipv4 & INNER_MASK) == INNER;
}

/* This runs for each connection. Unlike interface_index, it does not wait for the kernel's RTNL lock. */
static bool has_tunnel(void)
{
    char path[64];
    for (int i = 0; i < 2 * TUNNELS; i++) { /* the lowest number that is free is taken */
        (void)snprintf(path, sizeof path, "/proc/sys/net/ipv4/conf/%s%d", kinds[i % 2], i / 2);
        if (file_exists(path)) {
            return true;
        }
    }
    return false;
}

bool around_covers(const char *routes)
{
    struct route_line r;
    while (routes_next(&routes, &r)) {
        if (around_is_tunnel(r.device) && !around_is_inner(r.base)) {
            return true;
        }
    }
    return false;
}

/* False: there is nothing to go around. */
static bool read_routes(struct buf *routes)
{
    return file_read("/proc/net/route", routes, NULL) == 0 && around_covers(buf_cstr(routes));
}

static bool read_routes6(struct buf *routes)
{
    buf_clear(routes);
    return file_read("/proc/net/ipv6_route", routes, NULL) == 0 && around6_covers(buf_cstr(routes));
}

bool around_is_needed(void)
{
    struct buf routes;
    buf_init(&routes, ROUTES_MAX);
    bool is = has_tunnel() && (read_routes(&routes) || read_routes6(&routes));
    buf_fini(&routes);
    return is;
}

/* Of routes with equal masks the first counts: the kernel lists the lowest metric first. */
bool around_find(const char *routes, uint32_t to, char ret[AROUND_DEVICE_MAX])
{
    struct route_line r, tunnel = {.mask = 0}, other = {.mask = 0};
    bool has_exit = false; /* its routes are in another table, which precedes all of these */
    if (to >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET) {
        return false; /* the local table has this route, and `routes` does not list it */
    }
    while (routes_next(&routes, &r)) {
        has_exit = has_exit || (around_is_tunnel(r.device) && r.mask == 0);
        struct route_line *best = around_is_tunnel(r.device) ? &tunnel : &other;
        if ((to & r.mask) == r.base && (best->device[0] == '\0' || r.mask > best->mask)) {
            *best = r;
        }
    }
    if (tunnel.device[0] == '\0' || other.device[0] == '\0' ||
        (other.mask > tunnel.mask && !has_exit)) {
        return false;
    }
    (void)snprintf(ret, AROUND_DEVICE_MAX, "%s", other.device);
    return true;
}

static bool read_ipv4(const struct addr *a, uint32_t *ret)
{
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    if (a->ss.ss_family == AF_INET) {
        memcpy(&in, &a->ss, sizeof in);
        *ret = ntohl(in.sin_addr.s_addr);
        return true;
    }
    memcpy(&in6, &a->ss, sizeof in6);
    memcpy(ret, in6.sin6_addr.s6_addr + 12, 4);
    *ret = ntohl(*ret);
    return a->ss.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr);
}

unsigned around_device(const struct addr *to, char ret[AROUND_DEVICE_MAX])
{
    struct buf routes;
    uint32_t ip;
    bool found = false;
    if (!has_tunnel()) {
        return 0;
    }
    buf_init(&routes, ROUTES_MAX);
    if (read_ipv4(to, &ip)) {
        found = read_routes(&routes) && around_find(buf_cstr(&routes), ip, ret);
    } else if (to->ss.ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&to->ss;
        found = read_routes6(&routes) &&
                around6_find(buf_cstr(&routes), in6->sin6_addr.s6_addr, ret);
    }
    buf_fini(&routes);
    return found ? interface_index(ret) : 0;
}

void around_refusal(int fd)
{
    /* These options are exemptions. After a failure, the firewall blocks the socket like any other. */
    const int mark = AROUND_MARK, hops = OWN_TRAFFIC_HOP_LIMIT;
    (void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &mark, sizeof mark);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof hops); /* fails for IPv4 */
}

void around_tunnels(int fd, const struct addr *to)
{
    char device[AROUND_DEVICE_MAX];
    around_refusal(fd);
    if (around_device(to, device) != 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, (socklen_t)strlen(device));
    }
}
