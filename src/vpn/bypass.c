#include "vpn/bypass.h"

#include "base/net/interface.h"
#include "base/err.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/own_traffic.h"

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
#define EXIT_DNS "198.18.0.1" /* VPN_DNS of wire/limits.h */

static const struct ip6_prefix inner_ipv4 = {{198, 18}, 15}; /* VPN_INNER */

struct kernel_route {
    struct ip6_prefix to; /* an IPv4 prefix uses the first four bytes */
    uint32_t interface;
    uint8_t family;
    uint8_t table;
    uint8_t type;
};

struct survey {
    int fd;
    uint32_t tunnel;
    uint8_t family; /* of the routes */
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
    struct kernel_route route = {.to.length = header.rtm_dst_len,
                                 .family = header.rtm_family,
                                 .table = header.rtm_table,
                                 .type = header.rtm_type};
    for (size_t at = NLMSG_SPACE(sizeof header); at + RTA_LENGTH(sizeof(uint32_t)) <= len;
         at += RTA_ALIGN(attr.rta_len)) {
        memcpy(&attr, message + at, sizeof attr);
        if (attr.rta_len < sizeof attr || attr.rta_len > len - at) {
            break;
        }
        const uint8_t *value = message + at + RTA_LENGTH(0);
        if (attr.rta_type == RTA_DST && attr.rta_len <= RTA_LENGTH(sizeof route.to.address)) {
            memcpy(route.to.address, value, attr.rta_len - RTA_LENGTH(0));
        } else if (attr.rta_type == RTA_OIF) {
            memcpy(&route.interface, value, sizeof route.interface);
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
                routes[count] = read_route(s->reply + at, h.nlmsg_len);
                count += routes[count].family ==
                         s->family; /* a kernel without IPv6 dumps the others */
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
                 {.rtm_family = s->family}};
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
static int look_up(struct survey *s, const uint8_t address[16], struct kernel_route *ret)
{
    const uint8_t size = s->family == AF_INET ? 4 : 16;
    struct {
        struct nlmsghdr h;
        struct rtmsg route;
        struct rtattr attr;
        uint8_t address[16];
    } request = {{.nlmsg_len = (uint32_t)(sizeof request - sizeof request.address + size),
                  .nlmsg_type = RTM_GETROUTE,
                  .nlmsg_flags = NLM_F_REQUEST},
                 {.rtm_family = s->family, .rtm_dst_len = (uint8_t)(8 * size)},
                 {.rta_len = (uint16_t)RTA_LENGTH(size), .rta_type = RTA_DST},
                 {0}};
    size_t count = 0;
    memcpy(request.address, address, size);
    *ret = (struct kernel_route){.type = RTN_UNREACHABLE};
    return send(s->fd, &request, request.h.nlmsg_len, 0) < 0
               ? -ERR_IO
               : receive_routes(s, s->fd, ret, 1, &count);
}

/* --- the check --- */

static struct bypass_count *count_of(struct survey *s)
{
    return s->family == AF_INET ? &s->report.ipv4 : &s->report.ipv6;
}

static bool is_tunnel_route(const struct survey *s, const struct kernel_route *r)
{
    return r->interface == s->tunnel && r->type == RTN_UNICAST && r->to.length != 0 &&
           (s->family == AF_INET ? !ip6_prefix_has(&inner_ipv4, r->to.address)
                                 : !ip6_prefix_is_reserved(&r->to));
}

static void note_overlap(struct survey *s, const struct kernel_route *local)
{
    char device[IF_NAMESIZE];
    if (s->family == AF_INET6 && s->report.overlap6[0] == '\0' &&
        if_indextoname(local->interface, device) != NULL) {
        ip6_prefix_format(&local->to, s->report.overlap6);
        memcpy(s->report.overlap6_device, device, sizeof device);
    }
}

static bool belongs_in_tunnel(struct survey *s, const uint8_t address[16])
{
    const struct kernel_route *own = NULL;
    const struct kernel_route *local = NULL;
    for (size_t i = 0; i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        if (!ip6_prefix_has(&r->to, address)) {
            continue;
        }
        if (is_tunnel_route(s, r)) {
            own = r;
        } else if (r->table == RT_TABLE_MAIN &&
                   (local == NULL || r->to.length > local->to.length)) {
            local = r;
        }
    }
    if (own == NULL || s->report.exit_node || local == NULL || local->to.length < own->to.length) {
        return own != NULL;
    }
    note_overlap(s, local);
    return false;
}

static int check_address(struct survey *s, const uint8_t address[16])
{
    struct kernel_route route;
    struct bypass_count *count = count_of(s);
    char device[IF_NAMESIZE] = "";
    if (!belongs_in_tunnel(s, address)) {
        return 0;
    }
    const int rc = look_up(s, address, &route);
    if (rc != 0 || route.type == RTN_LOCAL || route.type == RTN_BROADCAST ||
        route.type == RTN_ANYCAST) {
        return rc;
    }
    if (route.interface != s->tunnel) {
        if (if_indextoname(route.interface, device) != NULL && strncmp(device, "rap", 3) == 0) {
            return 0;
        }
        if (count->bypassed++ == 0) {
            CHECK(inet_ntop(s->family, address, count->address, sizeof count->address) != NULL);
            memcpy(count->device, device, sizeof device);
        }
    }
    count->checked++;
    return 0;
}

/* IPv4 comes first, because its default route marks the tunnel of an exit node. */
static int check_routes(struct survey *s, uint8_t family)
{
    const unsigned bits = family == AF_INET ? 32 : 128;
    unsigned foreign = 0;
    s->family = family;
    int rc = list_routes(s);
    for (size_t i = 0; rc == 0 && i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        s->report.exit_node = s->report.exit_node ||
                              (r->interface == s->tunnel && r->to.length == 0);
        count_of(s)->has_route = count_of(s)->has_route || is_tunnel_route(s, r);
    }
    for (size_t i = 0; rc == 0 && i < s->count; i++) {
        const struct kernel_route *r = &s->routes[i];
        if (is_tunnel_route(s, r) ||
            (r->to.length != 0 && r->table != RT_TABLE_LOCAL && foreign++ < FOREIGN_LOOKUPS_MAX)) {
            struct ip6_prefix first_host = r->to;
            first_host.address[bits / 8 - 1] |= r->to.length < bits;
            rc = check_address(s, first_host.address);
        }
    }
    return rc;
}

/* rap-net redirects the host's DNS queries to this address. */
static int check_exit_dns(struct survey *s)
{
    uint8_t address[16] = {0};
    struct kernel_route dns;
    CHECK(inet_pton(AF_INET, EXIT_DNS, address) == 1);
    const int rc = look_up(s, address, &dns);
    s->report.dns_bypassed = dns.interface != s->tunnel;
    return rc;
}

static void read_ipv6_problem(const char *tunnel, char out[BYPASS_TEXT_MAX])
{
    const size_t skipped = strlen(TUNNEL_ALIAS_NO_IPV6);
    char path[IF_NAMESIZE + 32];
    AUTO_BUF(alias, 2 * BYPASS_TEXT_MAX);
    (void)snprintf(path, sizeof path, "/sys/class/net/%s/ifalias", tunnel);
    if (file_read(path, &alias, NULL) == 0 &&
        strncmp(buf_cstr(&alias), TUNNEL_ALIAS_NO_IPV6, skipped) == 0) {
        const char *cause = buf_cstr(&alias) + skipped;
        text_copy(out, BYPASS_TEXT_MAX, blob_of(cause, strcspn(cause, "\n")));
    }
}

bool bypass_is_tunnel(const char *device)
{
    return strncmp(device, "rap", 3) == 0 && device[3] >= '0' && device[3] <= '9';
}

int bypass_check(const char *tunnel, struct bypass_report *ret)
{
    struct survey *s = xcalloc(1, sizeof *s);
    s->tunnel = interface_index(tunnel);
    s->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int rc = s->tunnel == 0 || s->fd < 0 ? -ERR_IO : check_routes(s, AF_INET);
    if (rc == 0 && s->report.exit_node) {
        rc = check_exit_dns(s);
    }
    if (rc == 0) {
        rc = check_routes(s, AF_INET6);
    }
    if (rc == 0) {
        read_ipv6_problem(tunnel, s->report.ipv6_problem);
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
    const bool ipv6 = r->ipv4.bypassed == 0 && r->ipv6.bypassed > 0;
    const struct bypass_count *c = ipv6 ? &r->ipv6 : &r->ipv4;
    const char *address = c->bypassed > 0 ? c->address : EXIT_DNS;
    if (c->bypassed == 0) {
        (void)snprintf(text, BYPASS_TEXT_MAX,
                       "DNS queries bypass the tunnel %s: this host does not route the exit node's "
                       "DNS address %s into it",
                       tunnel, address);
    } else {
        (void)snprintf(text, BYPASS_TEXT_MAX, "%s traffic bypasses the tunnel %s: %s %s%s",
                       r->exit_node ? "internet" : "subnet", tunnel, address,
                       c->device[0] == '\0' ? "has no usable route" : "is routed through ",
                       c->device);
    }
    (void)snprintf(
        next, BYPASS_TEXT_MAX,
        "%srun `ip route get %s` and `ip %srule` to find the route or the other VPN that "
        "takes precedence",
        r->exit_node ? "check that the exit node is active, then " : "", address,
        ipv6 ? "-6 " : "");
}
