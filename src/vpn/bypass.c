#include "vpn/bypass.h"

#include "base/err.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ROUTES_MAX 8192 /* further routes are not read */
#define FOREIGN_LOOKUPS_MAX 256
#define REPLY_BYTES 32768
#define INNER 0xc6120000U /* VPN_INNER, VPN_INNER_MASK and VPN_DNS of wire/limits.h */
#define INNER_MASK 0xfffe0000U
#define EXIT_DNS 0xc6120001U

struct kernel_route {
    uint32_t base;
    uint32_t mask;
    uint32_t interface;
    uint8_t table;
    uint8_t type;
};

struct survey {
    int fd;
    uint32_t tunnel;
    size_t count;
    struct kernel_route routes[ROUTES_MAX];
    struct bypass_report report;
    uint8_t reply[REPLY_BYTES];
};

/* --- rtnetlink --- */

/* The message is an RTM_NEWROUTE from the kernel, of at least the size of its two headers. */
static struct kernel_route read_route(const uint8_t *message, size_t len)
{
    struct rtmsg header;
    struct rtattr attr;
    memcpy(&header, message + NLMSG_HDRLEN, sizeof header);
    struct kernel_route route = {
        .mask = header.rtm_dst_len == 0 ? 0 : UINT32_MAX << (32 - header.rtm_dst_len),
        .table = header.rtm_table,
        .type = header.rtm_type};
    for (size_t at = NLMSG_SPACE(sizeof header); at + RTA_LENGTH(sizeof(uint32_t)) <= len;
         at += RTA_ALIGN(attr.rta_len)) {
        uint32_t value;
        memcpy(&attr, message + at, sizeof attr);
        memcpy(&value, message + at + RTA_LENGTH(0), sizeof value);
        if (attr.rta_len < sizeof attr) {
            break;
        }
        if (attr.rta_type == RTA_DST) {
            route.base = ntohl(value);
        } else if (attr.rta_type == RTA_OIF) {
            route.interface = value;
        }
    }
    return route;
}

/* Reads the reply to a request into at most `max` routes. An error reply has no routes. */
static int receive_routes(struct survey *s, int fd, struct kernel_route *routes, size_t max,
                          size_t *ret_count)
{
    size_t count = 0;
    bool done = false;
    while (!done) {
        const ssize_t len = recv(fd, s->reply, sizeof s->reply, 0);
        if (len <= 0) {
            return -ERR_IO;
        }
        struct nlmsghdr h;
        for (size_t at = 0; !done && at + sizeof h <= (size_t)len; at += NLMSG_ALIGN(h.nlmsg_len)) {
            memcpy(&h, s->reply + at, sizeof h);
            if (h.nlmsg_len < sizeof h || h.nlmsg_len > (size_t)len - at) {
                return -ERR_IO;
            }
            if (h.nlmsg_type == RTM_NEWROUTE && h.nlmsg_len >= NLMSG_SPACE(sizeof(struct rtmsg))) {
                routes[count++] = read_route(s->reply + at, h.nlmsg_len);
            }
            done = count == max || h.nlmsg_type == NLMSG_DONE || h.nlmsg_type == NLMSG_ERROR;
        }
    }
    *ret_count = count;
    return 0;
}

/* The dump has its own socket, because its end may remain unread. */
static int list_routes(struct survey *s)
{
    const struct {
        struct nlmsghdr h;
        struct rtmsg route;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = RTM_GETROUTE,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.rtm_family = AF_INET}};
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0) {
        return -ERR_IO;
    }
    const int rc = send(fd, &request, sizeof request, 0) < 0
                       ? -ERR_IO
                       : receive_routes(s, fd, s->routes, ROUTES_MAX, &s->count);
    close(fd);
    return rc;
}

/* ret->interface is 0 if the address is unreachable. */
static int look_up(struct survey *s, uint32_t address, struct kernel_route *ret)
{
    const struct {
        struct nlmsghdr h;
        struct rtmsg route;
        struct rtattr attr;
        uint32_t address;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = RTM_GETROUTE, .nlmsg_flags = NLM_F_REQUEST},
        {.rtm_family = AF_INET, .rtm_dst_len = 32},
        {.rta_len = RTA_LENGTH(sizeof address), .rta_type = RTA_DST},
        htonl(address)};
    size_t count = 0;
    *ret = (struct kernel_route){.type = RTN_UNREACHABLE};
    return send(s->fd, &request, sizeof request, 0) < 0 ? -ERR_IO
                                                        : receive_routes(s, s->fd, ret, 1, &count);
}

/* --- the check --- */

static bool is_tunnel_route(const struct survey *s, const struct kernel_route *r)
{
    return r->interface == s->tunnel && r->type == RTN_UNICAST && r->mask != 0 &&
           (r->base & INNER_MASK) != INNER;
}

static bool belongs_in_tunnel(const struct survey *s, uint32_t address)
{
    const struct kernel_route *own = NULL;
    const struct kernel_route *local = NULL;
    for (size_t i = 0; i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        if ((address & r->mask) != r->base) {
            continue;
        }
        if (is_tunnel_route(s, r)) {
            own = r;
        } else if (r->table == RT_TABLE_MAIN && (local == NULL || r->mask > local->mask)) {
            local = r;
        }
    }
    return own != NULL && (s->report.exit_node || local == NULL || local->mask < own->mask);
}

static int check_address(struct survey *s, uint32_t address)
{
    struct kernel_route route;
    char device[IF_NAMESIZE] = "";
    if (!belongs_in_tunnel(s, address)) {
        return 0;
    }
    const int rc = look_up(s, address, &route);
    if (rc != 0 || route.type == RTN_LOCAL || route.type == RTN_BROADCAST) {
        return rc;
    }
    if (route.interface != s->tunnel) {
        if (if_indextoname(route.interface, device) != NULL && strncmp(device, "rap", 3) == 0) {
            return 0;
        }
        if (s->report.bypassed++ == 0) {
            s->report.address = address;
            memcpy(s->report.device, device, sizeof device);
        }
    }
    s->report.checked++;
    return 0;
}

static int check_routes(struct survey *s)
{
    unsigned foreign = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        s->report.exit_node = s->report.exit_node || (r->interface == s->tunnel && r->mask == 0);
    }
    for (size_t i = 0; i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        if (is_tunnel_route(s, r) ||
            (r->mask != 0 && r->table != RT_TABLE_LOCAL && foreign++ < FOREIGN_LOOKUPS_MAX)) {
            const int rc = check_address(s, r->base | (~r->mask & 1));
            if (rc != 0) {
                return rc;
            }
        }
    }
    if (!s->report.exit_node) {
        return 0;
    }
    /* rap-net redirects the host's DNS queries to this address. */
    struct kernel_route dns;
    const int rc = look_up(s, EXIT_DNS, &dns);
    s->report.dns_bypassed = dns.interface != s->tunnel;
    return rc;
}

bool bypass_is_tunnel(const char *device)
{
    return strncmp(device, "rap", 3) == 0 && device[3] >= '0' && device[3] <= '9';
}

int bypass_check(const char *tunnel, struct bypass_report *ret)
{
    struct survey *s = xcalloc(1, sizeof *s);
    s->tunnel = if_nametoindex(tunnel);
    s->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int rc = s->tunnel == 0 || s->fd < 0 ? -ERR_IO : list_routes(s);
    if (rc == 0) {
        rc = check_routes(s);
    }
    if (rc == 0) {
        *ret = s->report;
    }
    if (s->fd >= 0) {
        close(s->fd);
    }
    free(s);
    return rc;
}

void bypass_describe(const struct bypass_report *r, const char *tunnel, char text[BYPASS_TEXT_MAX],
                     char next[BYPASS_TEXT_MAX])
{
    char address[INET_ADDRSTRLEN];
    const struct in_addr example = {htonl(r->bypassed > 0 ? r->address : EXIT_DNS)};
    CHECK(inet_ntop(AF_INET, &example, address, sizeof address) != NULL);
    if (r->bypassed == 0) {
        (void)snprintf(text, BYPASS_TEXT_MAX,
                       "DNS queries bypass the tunnel %s: this host does not route the exit node's "
                       "DNS address %s into it",
                       tunnel, address);
    } else {
        (void)snprintf(text, BYPASS_TEXT_MAX, "%s traffic bypasses the tunnel %s: %s %s%s",
                       r->exit_node ? "internet" : "subnet", tunnel, address,
                       r->device[0] == '\0' ? "has no usable route" : "is routed through ",
                       r->device);
    }
    (void)snprintf(next, BYPASS_TEXT_MAX,
                   "%srun `ip route get %s` and `ip rule` to find the route or the other VPN that "
                   "takes precedence",
                   r->exit_node ? "check that the exit node is active, then " : "", address);
}
