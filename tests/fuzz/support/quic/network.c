/* A socket is an eventfd, which is readable while packets wait. The last four bytes of an IPv6 address count as an IPv4
 * address, and the last byte identifies the host. */
#include "fuzz/support/quic/network.h"

#include "base/clock.h"
#include "base/list.h"
#include "base/net/place.h"
#include "base/os/udp.h"
#include "fuzz/support/wrap.h"
#include "vpn/addr_own.h"
#include "vpn/around.h"
#include "vpn/nat64.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define HOME_NETWORK 0xc0000200U  /* 192.0.2.0/24 */
#define OTHER_NETWORK 0xc6336400U /* 198.51.100.0/24 */
#define LISTEN_PORT 7440
#define FIRST_FREE_PORT 30000
#define LATENCY_NS 1000000
#define DATAGRAM_BYTES 1452
#define NARROW_DATAGRAM_BYTES 1232
#define ROUTER_HOPS 8

WRAPPED(os_socket);
WRAPPED(os_bind);
WRAPPED(os_getsockname);
WRAPPED(os_socket_close);
WRAPPED(os_udp_open);
WRAPPED(os_udp_open_twin);
WRAPPED(os_udp_can_segment);
WRAPPED(os_udp_next_error);
WRAPPED(os_udp_send);
WRAPPED(os_udp_receive);
WRAPPED(addr_own);
WRAPPED(place_own_addresses);
WRAPPED(around_is_needed);
WRAPPED(nat64_refresh);
WRAPPED(nat64_prefix);
WRAPPED(nat64_is_needed);

struct packet {
    struct link link;
    struct addr from, to;
    uint64_t arrival_ns;
    size_t len;
    uint8_t data[];
};

struct bound_socket {
    struct link link, packets;
    struct addr address;
    int fd;
};

struct direction {
    enum link_condition condition;
    unsigned sent;
};

static const struct ip6_prefix NAT64_PREFIX = {{0x20, 0x01, 0x0d, 0xb8, 0x00, 0x64}, 96};

static struct {
    struct link sockets, in_flight;
    struct direction directions[HOST_COUNT + 1][HOST_COUNT + 1]; /* by host_at */
    struct udp_error errors[HOST_COUNT + 1];
    unsigned moved_host;
    uint16_t next_port;
} net;

/* --- addresses --- */

static struct addr ipv4_address(uint32_t ip, uint16_t port)
{
    struct addr a = {.len = sizeof(struct sockaddr_in)};
    *(struct sockaddr_in *)&a.ss = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(ip)};
    return a;
}

static uint32_t ip_of(const struct addr *a)
{
    uint32_t ip = 0;
    if (addr_ipv4(a, &ip)) {
        return ip;
    }
    return ntohl(((const struct sockaddr_in6 *)&a->ss)->sin6_addr.s6_addr32[3]);
}

static struct addr as_ipv4(const struct addr *a)
{
    return ipv4_address(ip_of(a), addr_port(a));
}

static uint32_t current_ip(unsigned host)
{
    return (host == net.moved_host ? OTHER_NETWORK : HOME_NETWORK) + host + 1;
}

/* Returns HOST_COUNT if no host has the address. */
static unsigned host_at(const struct addr *a)
{
    unsigned host = 0;
    while (host < HOST_COUNT && current_ip(host) != ip_of(a)) {
        host++;
    }
    return host;
}

struct addr network_address(unsigned host)
{
    return ipv4_address(HOME_NETWORK + host + 1, LISTEN_PORT);
}

struct addr network_ipv6_address(unsigned host)
{
    static const struct ip6_prefix site = {{0x20, 0x01, 0x0d, 0xb8}, 96};
    const struct addr ipv4 = network_address(host);
    return nat64_synthesize(&site, &ipv4);
}

void network_move(unsigned host)
{
    net.moved_host = host;
}

/* --- packets --- */

static void free_packets(struct link *packets)
{
    for (struct link *l = packets->next, *next; l != packets; l = next) {
        next = l->next;
        free(container_of(l, struct packet, link));
    }
}

void network_init(void)
{
    memset(&net, 0, sizeof net);
    list_init(&net.sockets);
    list_init(&net.in_flight);
    net.moved_host = HOST_COUNT;
    net.next_port = FIRST_FREE_PORT;
}

void network_fini(void)
{
    CHECK(list_empty(&net.sockets));
    free_packets(&net.in_flight);
}

void network_set_link(unsigned host, unsigned other, enum link_condition condition)
{
    net.directions[host][other].condition = condition;
    net.directions[other][host].condition = condition == LINK_ONE_WAY ? LINK_GOOD : condition;
}

static bool is_lost(struct direction *d, size_t len)
{
    return d->condition == LINK_CUT || d->condition == LINK_ONE_WAY ||
           (d->condition == LINK_LOSSY && ++d->sent % 3 == 0) ||
           len > (d->condition == LINK_NARROW ? NARROW_DATAGRAM_BYTES : DATAGRAM_BYTES);
}

void network_send(const struct addr *from, const struct addr *to, struct blob datagram)
{
    const unsigned sender = host_at(from), receiver = host_at(to);
    if (sender == HOST_COUNT || receiver == HOST_COUNT ||
        is_lost(&net.directions[sender][receiver], datagram.len)) {
        return;
    }
    struct packet *p = xmalloc(sizeof *p + datagram.len);
    /* Whole ticks let the packets of one turn arrive together. */
    *p = (struct packet){.from = as_ipv4(from),
                         .to = as_ipv4(to),
                         .arrival_ns = (clock_mono_ns() / LATENCY_NS + 1) * LATENCY_NS,
                         .len = datagram.len};
    memcpy(p->data, datagram.data, datagram.len);
    list_add(&net.in_flight, &p->link);
}

void network_refuse(unsigned host, const struct addr *to, struct blob datagram)
{
    struct udp_error *e = &net.errors[host];
    *e = (struct udp_error){.icmp_errno = ECONNREFUSED, .to = to->ss, .to_len = to->len};
    e->quoted_len = datagram.len < sizeof e->quoted ? datagram.len : sizeof e->quoted;
    memcpy(e->quoted, datagram.data, e->quoted_len);
}

static struct packet *first_packet(const struct link *packets)
{
    return container_of(packets->next, struct packet, link);
}

uint64_t network_next_arrival_ns(void)
{
    return list_empty(&net.in_flight) ? UINT64_MAX : first_packet(&net.in_flight)->arrival_ns;
}

static void deliver_packet(struct packet *p)
{
    list_del(&p->link);
    for (struct link *l = net.sockets.next; l != &net.sockets; l = l->next) {
        struct bound_socket *s = container_of(l, struct bound_socket, link);
        if (addr_port(&s->address) == addr_port(&p->to) && ip_of(&s->address) == ip_of(&p->to)) {
            CHECK(!list_empty(&s->packets) || eventfd_write(s->fd, 1) == 0);
            list_add(&s->packets, &p->link);
            return;
        }
    }
    free(p);
}

void network_deliver(void)
{
    while (network_next_arrival_ns() <= clock_mono_ns()) {
        deliver_packet(first_packet(&net.in_flight));
    }
}

/* --- sockets --- */

static int fail_with(int error)
{
    errno = error;
    return -1;
}

static struct bound_socket *find_socket(int fd)
{
    for (struct link *l = net.sockets.next; l != &net.sockets; l = l->next) {
        if (container_of(l, struct bound_socket, link)->fd == fd) {
            return container_of(l, struct bound_socket, link);
        }
    }
    return NULL;
}

static struct bound_socket *socket_of(int fd)
{
    struct bound_socket *s = find_socket(fd);
    CHECK(s != NULL);
    return s;
}

int __wrap_os_socket(int family, int type, int protocol)
{
    (void)family, (void)type, (void)protocol;
    return eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
}

int __wrap_os_udp_open(int family, bool wildcard)
{
    CHECK(!wildcard);
    return __wrap_os_socket(family, SOCK_DGRAM, 0);
}

int __wrap_os_bind(int fd, const void *address, socklen_t len)
{
    struct addr a = {.len = len};
    memcpy(&a.ss, address, len);
    if (host_at(&a) == HOST_COUNT && !addr_is_loopback(&a)) {
        return fail_with(EADDRNOTAVAIL);
    }
    if (addr_port(&a) == 0) {
        addr_set_port(&a, net.next_port++);
    }
    struct bound_socket *s = xmalloc(sizeof *s);
    *s = (struct bound_socket){.address = a, .fd = fd};
    list_init(&s->packets);
    list_add(&net.sockets, &s->link);
    return 0;
}

int __wrap_os_getsockname(int fd, void *address, socklen_t *len)
{
    const struct addr *a = &socket_of(fd)->address;
    memcpy(address, &a->ss, a->len);
    *len = a->len;
    return 0;
}

void __wrap_os_socket_close(int fd)
{
    struct bound_socket *s = find_socket(fd);
    if (s != NULL) {
        net.errors[host_at(&s->address)].icmp_errno = 0;
        free_packets(&s->packets);
        list_del(&s->link);
        free(s);
    }
    CHECK(close(fd) == 0);
}

/* Sends only the first message, as the interface allows. */
int __wrap_os_udp_send(int fd, const struct udp_outgoing *messages, size_t count)
{
    const struct udp_outgoing *m = messages;
    const struct addr *from = &socket_of(fd)->address, to = {.ss = *m->to, .len = m->to_len};
    struct direction *d = &net.directions[host_at(from)][host_at(&to)];
    CHECK(count > 0);
    if (net.errors[host_at(from)].icmp_errno != 0) {
        return fail_with(ECONNREFUSED);
    }
    if (d->condition == LINK_NO_ROUTE) {
        return fail_with(ENETUNREACH);
    }
    if (d->condition == LINK_NO_OFFLOAD && m->len > m->segment) {
        return fail_with(EIO);
    }
    if (d->condition == LINK_FULL_SOCKET && ++d->sent % 3 == 0) {
        return fail_with(EAGAIN);
    }
    for (size_t at = 0; at < m->len && (m->ttl == 0 || m->ttl > ROUTER_HOPS); at += m->segment) {
        const size_t left = m->len - at;
        network_send(from, &to, blob_of(m->data + at, left < m->segment ? left : m->segment));
    }
    return 1;
}

int __wrap_os_udp_receive(int fd, uint8_t *slots, size_t slot_bytes, struct udp_incoming *ret,
                          size_t count)
{
    struct bound_socket *s = socket_of(fd);
    size_t n = 0;
    for (; n < count && !list_empty(&s->packets); n++) {
        struct packet *p = first_packet(&s->packets);
        const struct addr from = s->address.ss.ss_family == AF_INET6
                                     ? nat64_synthesize(&NAT64_PREFIX, &p->from)
                                     : p->from;
        ret[n] = (struct udp_incoming){
            .from = from.ss, .from_len = from.len, .len = p->len, .segment = p->len};
        memcpy(slots + n * slot_bytes, p->data, p->len);
        list_del(&p->link);
        free(p);
    }
    if (n == 0) {
        return fail_with(EAGAIN);
    }
    CHECK(!list_empty(&s->packets) || eventfd_read(fd, &(eventfd_t){0}) == 0);
    return (int)n;
}

int __wrap_os_udp_open_twin(int fd, bool wildcard)
{
    (void)fd, (void)wildcard;
    return fail_with(ENOTSUP);
}

bool __wrap_os_udp_can_segment(int fd)
{
    (void)fd;
    return true;
}

bool __wrap_os_udp_next_error(int fd, struct udp_error *ret)
{
    struct udp_error *e = &net.errors[host_at(&socket_of(fd)->address)];
    *ret = *e;
    e->icmp_errno = 0;
    return ret->icmp_errno != 0;
}

/* --- routes and interfaces --- */

/* Only a host that has lost its address asks. */
int __wrap_addr_own(const struct addr *to, uint16_t port, struct addr *ret)
{
    (void)to;
    *ret = ipv4_address(current_ip(net.moved_host), port);
    return 0;
}

size_t __wrap_place_own_addresses(struct addr ret[OWN_ADDRESSES_MAX])
{
    ret[0] = ipv4_address(INADDR_LOOPBACK, 0);
    return 1;
}

bool __wrap_around_is_needed(void)
{
    return false;
}

bool __wrap_nat64_refresh(void)
{
    return false;
}

struct ip6_prefix __wrap_nat64_prefix(void)
{
    return NAT64_PREFIX;
}

bool __wrap_nat64_is_needed(const struct addr *to, enum nat64_traffic traffic)
{
    (void)traffic;
    return !addr_is_loopback(to);
}
