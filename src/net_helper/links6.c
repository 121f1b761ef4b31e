#include "net_helper/links6.h"

#include "net_helper/netlink.h"
#include "wire/own_traffic.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ADDRESS_BYTES 16

struct route6_listing {
    void (*found)(const struct route6 *route, void *data);
    void *data;
};

static int open_setting(const char *device, const char *setting, int flags)
{
    char path[96];
    (void)snprintf(path, sizeof path, LINKS6_CONF "/%.*s/%s", IF_NAMESIZE - 1, device, setting);
    return open(path, flags | O_CLOEXEC);
}

char links6_read_setting(const char *device, const char *setting)
{
    char value = 0;
    const int fd = open_setting(device, setting, O_RDONLY);
    if (fd >= 0) {
        (void)!read(fd, &value, 1);
        (void)close(fd);
    }
    return value;
}

int links6_write_setting(const char *device, const char *setting, char value)
{
    const int fd = open_setting(device, setting, O_WRONLY);
    const int rc = fd < 0 || write(fd, &value, 1) != 1 ? -errno : 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

static int change_address6(uint16_t type, uint16_t flags, const char *device,
                           const uint8_t address[ADDRESS_BYTES])
{
    union netlink_request q;
    struct ifaddrmsg *m = netlink_begin(&q, type, flags, sizeof *m);
    *m = (struct ifaddrmsg){.ifa_family = AF_INET6,
                            .ifa_prefixlen = 128,
                            .ifa_flags = IFA_F_NODAD,
                            .ifa_index = links_index(device)};
    mnl_attr_put(&q.header, IFA_LOCAL, ADDRESS_BYTES, address);
    mnl_attr_put_u32(&q.header, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

int links6_address(const char *device, const uint8_t address[ADDRESS_BYTES])
{
    return change_address6(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, device, address);
}

int links6_address_end(const char *device, const uint8_t address[ADDRESS_BYTES])
{
    return change_address6(RTM_DELADDR, 0, device, address);
}

bool links6_owns(const uint8_t address[ADDRESS_BYTES])
{
    union netlink_request q;
    struct ifaddrmsg *m = netlink_begin(&q, RTM_GETADDR, 0, sizeof *m);
    m->ifa_family = AF_INET6;
    mnl_attr_put(&q.header, IFA_ADDRESS, ADDRESS_BYTES, address);
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL) == 0;
}

int links6_set_problem(const char *device, const char *cause)
{
    union netlink_request q;
    char alias[256] = "";
    if (cause != NULL) {
        (void)snprintf(alias, sizeof alias, TUNNEL_ALIAS_NO_IPV6 "%s", cause);
    }
    struct ifinfomsg *i = netlink_begin(&q, RTM_SETLINK, 0, sizeof *i);
    i->ifi_index = (int)links_index(device);
    mnl_attr_put(&q.header, IFLA_IFALIAS, strlen(alias), alias);
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

static int change_route6(uint16_t type, uint16_t flags, uint32_t table, const char *device,
                         const struct ip6_prefix *to)
{
    union netlink_request q;
    const unsigned index = links_index(device);
    if (index == 0) { /* the kernel would take it for any device */
        return -ENODEV;
    }
    struct rtmsg *r = netlink_begin(&q, type, flags, sizeof *r);
    *r = (struct rtmsg){.rtm_family = AF_INET6,
                        .rtm_dst_len = to->length,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_type = RTN_UNICAST};
    mnl_attr_put(&q.header, RTA_DST, ADDRESS_BYTES, to->address);
    mnl_attr_put_u32(&q.header, RTA_OIF, index);
    mnl_attr_put_u32(&q.header, RTA_PRIORITY, LINKS_METRIC);
    mnl_attr_put_u32(&q.header, RTA_TABLE, table);
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

int links6_route(uint32_t table, const char *device, const struct ip6_prefix *to)
{
    return change_route6(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, table, device, to);
}

int links6_route_end(uint32_t table, const char *device, const struct ip6_prefix *to)
{
    return change_route6(RTM_DELROUTE, 0, table, device, to);
}

static const struct nlattr *route6_attribute(const struct nlmsghdr *message, uint16_t type)
{
    return netlink_attribute(message, sizeof(struct rtmsg), type);
}

static int on_route6(const struct nlmsghdr *message, void *data)
{
    const struct route6_listing *listing = data;
    const struct rtmsg *r = mnl_nlmsg_get_payload(message);
    if (r->rtm_family != AF_INET6) { /* a kernel without IPv6 dumps the other families */
        return MNL_CB_OK;
    }
    const struct nlattr *hops = route6_attribute(message, RTA_MULTIPATH);
    uint32_t index = netlink_number(route6_attribute(message, RTA_OIF));
    struct route6 route = {.to.length = r->rtm_dst_len,
                           .table = netlink_number(route6_attribute(message, RTA_TABLE)),
                           .type = r->rtm_type,
                           .by_router = hops != NULL ||
                                        route6_attribute(message, RTA_GATEWAY) != NULL};
    netlink_address6(route6_attribute(message, RTA_DST), route.to.address);
    if (hops != NULL && mnl_attr_get_payload_len(hops) >= sizeof(struct rtnexthop)) {
        const struct rtnexthop *first = mnl_attr_get_payload(hops);
        index = (uint32_t)first->rtnh_ifindex;
    }
    (void)links_name(index, route.device); /* the name stays empty */
    listing->found(&route, listing->data);
    return MNL_CB_OK;
}

static void keep_route6(const struct route6 *route, void *data)
{
    *(struct route6 *)data = *route;
}

int links6_way(const uint8_t to[ADDRESS_BYTES], struct route6 *ret)
{
    union netlink_request q;
    struct rtmsg *r = netlink_begin(&q, RTM_GETROUTE, 0, sizeof *r);
    *r = (struct rtmsg){.rtm_family = AF_INET6, .rtm_dst_len = 128, .rtm_flags = RTM_F_FIB_MATCH};
    mnl_attr_put(&q.header, RTA_DST, ADDRESS_BYTES, to);
    return netlink_send(NETLINK_ROUTE, &q, on_route6, &(struct route6_listing){keep_route6, ret});
}

int links6_list_routes(void (*found)(const struct route6 *route, void *data), void *data)
{
    union netlink_request q;
    struct rtmsg *r = netlink_begin(&q, RTM_GETROUTE, NLM_F_DUMP, sizeof *r);
    r->rtm_family = AF_INET6;
    return netlink_send(NETLINK_ROUTE, &q, on_route6, &(struct route6_listing){found, data});
}
