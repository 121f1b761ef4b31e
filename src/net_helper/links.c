#include "net_helper/links.h"

#include "base/net/interface.h"
#include "net_helper/cidr.h"
#include "net_helper/links6.h"
#include "net_helper/lro.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/ip.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

struct request {
    struct nlmsghdr h;
    char body[256];
};

static int netlink = -1;

int links_open(void)
{
    netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    return netlink < 0 ? -errno : 0;
}

long long links_now_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_BOOTTIME, &t);
    return t.tv_sec * 1000ll + t.tv_nsec / 1000000;
}

/* The device that links_tun created last. The kernel reuses the name of a deleted device, but not its index. */
static char own_tun[IF_NAMESIZE];
static unsigned own_tun_index;

unsigned links_index(const char *device)
{
    const unsigned index = interface_index(device);
    return strcmp(device, own_tun) == 0 && index != own_tun_index ? 0 : index;
}

/* if_indextoname may need an IPv4 socket, which the service cannot create. */
int links_name(unsigned index, char ret[IF_NAMESIZE])
{
    struct ifreq r = {.ifr_ifindex = (int)index};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int rc = fd < 0 || ioctl(fd, SIOCGIFNAME, &r) != 0 ? -errno : 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    (void)snprintf(ret, IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1, r.ifr_name);
    return rc;
}

static void begin(struct request *q, int type, int flags, const void *body, size_t n)
{
    *q = (struct request){.h = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(n),
                                .nlmsg_type = (uint16_t)type,
                                .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags)}};
    memcpy(NLMSG_DATA(&q->h), body, n);
}

static struct rtattr *add(struct request *q, unsigned type, const void *data, size_t n)
{
    struct rtattr *a = (struct rtattr *)(void *)((char *)q + NLMSG_ALIGN(q->h.nlmsg_len));
    a->rta_type = (uint16_t)type;
    a->rta_len = (uint16_t)RTA_LENGTH(n);
    if (n > 0) {
        memcpy(RTA_DATA(a), data, n);
    }
    q->h.nlmsg_len = (uint32_t)(NLMSG_ALIGN(q->h.nlmsg_len) + RTA_ALIGN(a->rta_len));
    return a;
}

static void end(const struct request *q, struct rtattr *a)
{
    a->rta_len = (uint16_t)((const char *)q + q->h.nlmsg_len - (char *)a);
}

struct answer {
    struct nlmsghdr h;
    char more[4096];
};

static int ask(const struct request *q, struct answer *ret)
{
    if (send(netlink, q, q->h.nlmsg_len, 0) < 0 || recv(netlink, ret, sizeof *ret, 0) < 0) {
        return -errno;
    }
    struct nlmsgerr e = {0};
    if (ret->h.nlmsg_type == NLMSG_ERROR) {
        memcpy(&e, NLMSG_DATA(&ret->h), sizeof e);
    }
    return e.error;
}

static int tell(struct request *q)
{
    struct answer a;
    q->h.nlmsg_flags |= NLM_F_ACK;
    return ask(q, &a);
}

int links_tun(char ret_name[IF_NAMESIZE])
{
    own_tun[0] = '\0';
    const int fd = links_named_tun("rap%d", ret_name);
    if (fd >= 0) {
        own_tun_index = links_index(ret_name);
        memcpy(own_tun, ret_name, IF_NAMESIZE);
    }
    return fd;
}

/* The unprivileged holder of the descriptor could otherwise advertise routes that /etc/rap/networks does not allow. A
 * firewall rule would end with this process, but the device lasts as long as the descriptor. */
static void ignore_router_advertisements(const char *device)
{
    const int rc = links6_read_setting(device, "accept_ra") > '0'
                       ? links6_write_setting(device, "accept_ra", '0')
                       : 0;
    if (rc != 0) {
        (void)fprintf(stderr, "%s: cannot turn off IPv6 router advertisements: %s\n", device,
                      strerror(-rc));
    }
}

int links_named_tun(const char *name, char ret_name[IF_NAMESIZE])
{
    struct ifreq r = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
    (void)snprintf(r.ifr_name, sizeof r.ifr_name, "%s", name);
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &r) != 0) {
        int error = errno;
        if (fd >= 0) {
            (void)close(fd);
        }
        return -error;
    }
    (void)snprintf(ret_name, IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1, r.ifr_name);
    ignore_router_advertisements(ret_name);
    return fd;
}

int links_up(const char *device)
{
    struct request q;
    const struct ifinfomsg i = {
        .ifi_index = (int)links_index(device), .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    begin(&q, RTM_NEWLINK, 0, &i, sizeof i);
    return tell(&q);
}

int links_mtu(const char *device, uint32_t bytes)
{
    struct request q;
    const struct ifinfomsg i = {.ifi_family = AF_UNSPEC, .ifi_index = (int)links_index(device)};
    begin(&q, RTM_SETLINK, 0, &i, sizeof i);
    (void)add(&q, IFLA_MTU, &bytes, sizeof bytes);
    return tell(&q);
}

bool links_is_down(const char *device)
{
    struct request q;
    struct answer a;
    struct ifinfomsg i = {.ifi_family = AF_UNSPEC, .ifi_index = (int)links_index(device)};
    begin(&q, RTM_GETLINK, 0, &i, sizeof i);
    if (i.ifi_index == 0 || ask(&q, &a) != 0 || a.h.nlmsg_type != RTM_NEWLINK) {
        return i.ifi_index == 0;
    }
    memcpy(&i, NLMSG_DATA(&a.h), sizeof i);
    return (i.ifi_flags & IFF_RUNNING) == 0;
}

int links_ask_who(const char *device, uint32_t address)
{
    struct request q;
    const uint32_t ip = htonl(address);
    const struct ndmsg m = {
        .ndm_family = AF_INET, .ndm_ifindex = (int)links_index(device), .ndm_flags = NTF_USE};
    begin(&q, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, &m, sizeof m);
    (void)add(&q, NDA_DST, &ip, sizeof ip);
    int rc = tell(&q);
    /* Else the kernel would ask again after one and two seconds. */
    begin(&q, RTM_DELNEIGH, 0, &m, sizeof m);
    (void)add(&q, NDA_DST, &ip, sizeof ip);
    (void)tell(&q);
    return rc;
}

int links_add(const char *device, const char *kind)
{
    struct request q;
    const struct ifinfomsg i = {.ifi_family = AF_UNSPEC};
    begin(&q, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &i, sizeof i);
    (void)add(&q, IFLA_IFNAME, device, strlen(device) + 1);
    struct rtattr *info = add(&q, IFLA_LINKINFO, NULL, 0);
    (void)add(&q, IFLA_INFO_KIND, kind, strlen(kind));
    end(&q, info);
    return tell(&q);
}

int links_delete(const char *device)
{
    struct request q;
    const struct ifinfomsg i = {.ifi_family = AF_UNSPEC, .ifi_index = (int)links_index(device)};
    if (i.ifi_index == 0) {
        return -ENODEV;
    }
    begin(&q, RTM_DELLINK, 0, &i, sizeof i);
    return tell(&q);
}

static void address_of(struct request *q, int type, int flags, const char *device, uint32_t address,
                       unsigned len)
{
    const uint32_t ip = htonl(address);
    const struct ifaddrmsg m = {
        .ifa_family = AF_INET, .ifa_prefixlen = (uint8_t)len, .ifa_index = links_index(device)};
    begin(q, type, flags, &m, sizeof m);
    (void)add(q, IFA_LOCAL, &ip, sizeof ip);
    (void)add(q, IFA_ADDRESS, &ip, sizeof ip);
}

int links_address(const char *device, uint32_t address, unsigned len, unsigned seconds)
{
    struct request q;
    const struct ifa_cacheinfo life = {.ifa_prefered = seconds, .ifa_valid = seconds};
    address_of(&q, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, device, address, len);
    if (seconds > 0) {
        (void)add(&q, IFA_CACHEINFO, &life, sizeof life);
    }
    return tell(&q);
}

void links_address_mend(const char *device, uint32_t address)
{
    struct request q;
    /* To replace one that is there would wake every program that watches addresses. */
    address_of(&q, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, device, address, 32);
    (void)tell(&q);
}

int links_address_end(const char *device, uint32_t address, unsigned len)
{
    struct request q;
    address_of(&q, RTM_DELADDR, 0, device, address, len);
    return tell(&q);
}

/* Of a message of RTM_GETADDR. What a killed rap-net left is there for some seconds, and no address of the host. */
static bool is_own(const char *message, size_t len, unsigned device, uint32_t ip)
{
    const char *at = message + NLMSG_SPACE(sizeof(struct ifaddrmsg));
    const char *last = message + len;
    struct ifaddrmsg m;
    struct ifa_cacheinfo life = {.ifa_valid = UINT32_MAX};
    uint32_t local = 0;
    memcpy(&m, message + NLMSG_HDRLEN, sizeof m);
    for (struct rtattr t; at + sizeof t <= last; at += RTA_ALIGN(t.rta_len)) {
        memcpy(&t, at, sizeof t);
        if (t.rta_len < sizeof t) {
            break;
        }
        if (t.rta_type == IFA_LOCAL) {
            memcpy(&local, at + RTA_LENGTH(0), sizeof local);
        } else if (t.rta_type == IFA_CACHEINFO) {
            memcpy(&life, at + RTA_LENGTH(0), sizeof life);
        }
    }
    const bool asked = device == 0 ? local == ip
                                   : m.ifa_index == device && ntohl(local) >> 16 != 0xa9fe;
    return asked && (m.ifa_prefixlen != 32 || life.ifa_valid > LINKS_ADDRESS_MAX_S);
}

/* That address on any device (0), or any address on that device outside 169.254.0.0/16. */
static bool owns(unsigned device, uint32_t address)
{
    static char room[32768];
    struct request q;
    const struct ifaddrmsg all = {.ifa_family = AF_INET};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    begin(&q, RTM_GETADDR, NLM_F_DUMP, &all, sizeof all);
    bool own = false, more = fd >= 0 && send(fd, &q, q.h.nlmsg_len, 0) >= 0;
    while (more) {
        ssize_t n = recv(fd, room, sizeof room, 0);
        struct nlmsghdr h = {.nlmsg_type = NLMSG_DONE};
        for (size_t at = 0; n > 0 && at + sizeof h <= (size_t)n; at += NLMSG_ALIGN(h.nlmsg_len)) {
            memcpy(&h, room + at, sizeof h);
            if (h.nlmsg_type != RTM_NEWADDR ||
                h.nlmsg_len < NLMSG_LENGTH(sizeof(struct ifaddrmsg))) {
                break;
            }
            own = own || is_own(room + at, h.nlmsg_len, device, htonl(address));
        }
        more = h.nlmsg_type == RTM_NEWADDR;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return own;
}

bool links_owns(uint32_t address)
{
    return owns(0, address);
}

bool links_has_address(const char *device)
{
    const unsigned number = links_index(device);
    return number != 0 && owns(number, 0);
}

static uint32_t metric_of(const char *device, struct cidr to)
{
    const bool peer = strncmp(device, LINKS_PEER, strlen(LINKS_PEER)) == 0;
    return to.len == 0 ? UINT32_MAX - 1 : peer ? LINKS_METRIC - 1 : LINKS_METRIC;
}

static int route(int type, int flags, uint32_t table, const char *device, struct cidr to)
{
    struct request q;
    const uint32_t base = htonl(to.base), oif = links_index(device), metric = metric_of(device, to);
    const struct rtmsg r = {.rtm_family = AF_INET,
                            .rtm_dst_len = (uint8_t)to.len,
                            .rtm_table = table > 255 ? RT_TABLE_UNSPEC : (uint8_t)table,
                            .rtm_protocol = RTPROT_STATIC,
                            .rtm_scope = RT_SCOPE_LINK,
                            .rtm_type = RTN_UNICAST};
    begin(&q, type, flags, &r, sizeof r);
    (void)add(&q, RTA_DST, &base, sizeof base);
    (void)add(&q, RTA_OIF, &oif, sizeof oif);
    (void)add(&q, RTA_PRIORITY, &metric, sizeof metric);
    (void)add(&q, RTA_TABLE, &table, sizeof table);
    return tell(&q);
}

static bool precedes_exit(uint32_t table, struct cidr to)
{
    return table == LINKS_MAIN && to.len != 0 && (to.base == TUNNEL_DNS || !cidr_is_private(to));
}

int links_route_in(uint32_t table, const char *device, struct cidr to)
{
    const int rc = route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, table, device, to);
    if (precedes_exit(table, to)) { /* fails if it exists, or for the same cause as the first */
        (void)route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, LINKS_SUBNET_TABLE, device, to);
    }
    return rc;
}

int links_route_end(uint32_t table, const char *device, struct cidr to)
{
    if (links_index(device) == 0) { /* to the kernel the device 0 is any */
        return -ENODEV;
    }
    if (precedes_exit(table, to)) {
        (void)route(RTM_DELROUTE, 0, LINKS_SUBNET_TABLE, device, to); /* fails if it is gone */
    }
    return route(RTM_DELROUTE, 0, table, device, to);
}

int links_route(const char *device, struct cidr to)
{
    return links_route_in(LINKS_MAIN, device, to);
}

bool links_mend(const char *device, unsigned number, struct cidr to)
{
    if (number == 0 || links_index(device) != number) {
        return false;
    }
    int rc = links_route(device, to);
    if (rc == -ENETDOWN) {
        rc = links_up(device);
        rc = rc != 0 ? rc : links_route(device, to);
    }
    return rc == 0;
}

int links_internet(const char *device)
{
    int rc = links_route(device, (struct cidr){0xc6120001, 32});
    /* Never the best way to anywhere: it shows programs that pack into this tunnel what to go around (vpn/around.h). */
    return rc != 0 && rc != -EEXIST ? rc : links_route(device, (struct cidr){0, 0});
}

/* What the route to this address has of that kind: 4 bytes. */
static int ask_way(uint32_t to, unsigned kind, uint32_t *ret)
{
    struct request q;
    struct answer a;
    const uint32_t ip = htonl(to);
    const struct rtmsg r = {.rtm_family = AF_INET, .rtm_dst_len = 32};
    begin(&q, RTM_GETROUTE, 0, &r, sizeof r);
    (void)add(&q, RTA_DST, &ip, sizeof ip);
    int rc = ask(&q, &a);
    if (rc != 0 || a.h.nlmsg_type != RTM_NEWROUTE || a.h.nlmsg_len > sizeof a) {
        return rc != 0 ? rc : -ENETUNREACH;
    }
    const char *at = (const char *)NLMSG_DATA(&a.h) + NLMSG_ALIGN(sizeof(struct rtmsg));
    const char *last = (const char *)&a.h + a.h.nlmsg_len;
    for (struct rtattr t; at + sizeof t <= last; at += RTA_ALIGN(t.rta_len)) {
        memcpy(&t, at, sizeof t);
        if (t.rta_len < sizeof t) {
            break;
        }
        if (t.rta_type == kind) {
            memcpy(ret, at + RTA_LENGTH(0), sizeof *ret);
            return 0;
        }
    }
    return -ENETUNREACH;
}

int links_way(uint32_t to, char ret_device[IF_NAMESIZE])
{
    uint32_t oif;
    int rc = ask_way(to, RTA_OIF, &oif);
    return rc != 0 ? rc : links_name(oif, ret_device);
}

bool links_is_near(uint32_t to)
{
    struct request q;
    struct answer a;
    const uint32_t ip = htonl(to);
    struct rtmsg r = {.rtm_family = AF_INET, .rtm_dst_len = 32, .rtm_flags = RTM_F_FIB_MATCH};
    begin(&q, RTM_GETROUTE, 0, &r, sizeof r);
    (void)add(&q, RTA_DST, &ip, sizeof ip);
    if (ask(&q, &a) != 0 || a.h.nlmsg_type != RTM_NEWROUTE) {
        return false;
    }
    memcpy(&r, NLMSG_DATA(&a.h), sizeof r);
    return r.rtm_dst_len != 0;
}

uint32_t links_router(uint32_t to)
{
    uint32_t ip;
    return ask_way(to, RTA_GATEWAY, &ip) == 0 ? ntohl(ip) : 0;
}

/* As the files in /proc/sys/net/ipv4/conf/DEVICE, which a hardened service cannot write. */
static int set_ipv4_option(const char *device, unsigned option, uint32_t value)
{
    struct request q;
    const struct ifinfomsg i = {.ifi_family = AF_UNSPEC, .ifi_index = (int)links_index(device)};
    begin(&q, RTM_SETLINK, 0, &i, sizeof i);
    struct rtattr *spec = add(&q, IFLA_AF_SPEC | NLA_F_NESTED, NULL, 0);
    struct rtattr *inet = add(&q, AF_INET | NLA_F_NESTED, NULL, 0);
    struct rtattr *conf = add(&q, IFLA_INET_CONF | NLA_F_NESTED, NULL, 0);
    (void)add(&q, option, &value, sizeof value);
    end(&q, conf);
    end(&q, inet);
    end(&q, spec);
    return tell(&q);
}

int links_forward(const char *device, bool on)
{
    if (on) {
        lro_disable(netlink, device);
    }
    return set_ipv4_option(device, IPV4_DEVCONF_FORWARDING, on);
}

int links_route_localnet(const char *device)
{
    return set_ipv4_option(device, IPV4_DEVCONF_ROUTE_LOCALNET, 1);
}

int links_loosen_rp_filter(const char *device)
{
    return set_ipv4_option(device, IPV4_DEVCONF_RP_FILTER, 2);
}

static char read_ipv4_option(const char *device, const char *name)
{
    char path[96], value = '0';
    (void)snprintf(path, sizeof path, "/proc/sys/net/ipv4/conf/%s/%s", device, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!read(fd, &value, 1);
        (void)close(fd);
    }
    return value;
}

bool links_forwards(const char *device)
{
    return read_ipv4_option(device, "forwarding") == '1';
}

int links_accept_any_source(const char *device)
{
    const int rc = read_ipv4_option(device, "rp_filter") == '2' ? 0
                                                                : links_loosen_rp_filter(device);
    return rc != 0 || read_ipv4_option(device, "accept_local") == '1'
               ? rc
               : set_ipv4_option(device, IPV4_DEVCONF_ACCEPT_LOCAL, 1);
}
