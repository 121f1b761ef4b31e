/* The UDP socket.
 *
 * In: uv_poll -> receiver.c: a batch (base/os/udp.h) -> endpoint_receive (demux.c) for each datagram.
 *     On Linux, packets of handshakes come by a second socket with the same address, of which a turn reads a little.
 *     A flood of them fills only that socket's queue, and live sessions' packets do not wait behind it.
 * Out: sessions reserve and commit packets; equal-sized ones to one place become one GSO message;
 *     endpoint_flush sends them as a batch. If the socket is full, the batch is kept until UV_WRITABLE. */
#include "fabric/fabric_impl.h"
#include "fabric/around_known.h"

#include "base/os/udp.h"
#include "vpn/around.h"

#include <errno.h>

#define GSO_SEGMENTS_MAX 64
#define GSO_BYTES_MAX 64000
#define GSO_GIVE_UP 3 /* destinations */
#define GSO_AGAIN_NS (60000 * NS_PER_MS)
#define ETHERNET_PAYLOAD_MAX 1452 /* of UDP over IPv6 */

/* A fragmented probe arrives whatever its size is, and then all large packets would be fragmented. */
static void limit_probes(struct fabric *f)
{
    uint16_t *max = &f->cfg.limits.udp_payload_max;
    if (*max > ETHERNET_PAYLOAD_MAX && os_udp_may_fragment(f->ep.fd, f->cfg.listen.ss.ss_family)) {
        *max = ETHERNET_PAYLOAD_MAX;
    }
}

/* The two errors that people meet most are explained in plain words. */
static int bind_refused(const struct addr *want, int os_error, struct errmsg *em)
{
    char text[ADDR_TEXT_MAX];
    addr_format(want, text);
    if (os_error == EADDRINUSE) {
        return errmsg_set(em, -ERR_ADDRESS_TAKEN,
                          "UDP address %s is in use by another process on this host", text);
    }
    if (os_error == EADDRNOTAVAIL) {
        return errmsg_set(
            em, -ERR_INVALID,
            "%s is not an address of this host: run `ip address` to list the addresses", text);
    }
    return errmsg_set(em, -ERR_IO, "bind %s: %s", text, strerror(os_error));
}

static bool is_wildcard(const struct addr *a)
{
    return a->ss.ss_family == AF_INET6
               ? memcmp(&((const struct sockaddr_in6 *)&a->ss)->sin6_addr, &in6addr_any, 16) == 0
               : ((const struct sockaddr_in *)&a->ss)->sin_addr.s_addr == htonl(INADDR_ANY);
}

static int marked_as_own(int fd)
{
    if (OS_HAS_TUN && fd >= 0) {
        around_refusal(fd);
    }
    return fd;
}

/* Returns -1 with errno set. */
static int new_socket(int family, bool wildcard)
{
    return marked_as_own(os_udp_open(family, wildcard));
}

/* The second socket receives all packets with a long header (RFC 9000 section 17.2). Without it, all packets come by the
 * first. */
static int new_handshake_socket(const struct endpoint *ep)
{
    return marked_as_own(os_udp_open_twin(ep->fd, ep->wildcard));
}

/* Binds to the loopback address where there is no network yet, or another than last time. follow.c moves the socket
 * to the address that the host gets. */
static bool bind_at_home(int fd, const struct addr *want)
{
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    struct addr to = {.len = want->len};
    if (want->ss.ss_family == AF_INET) {
        in.sin_port = ((const struct sockaddr_in *)&want->ss)->sin_port;
        memcpy(&to.ss, &in, sizeof in);
    } else {
        in6.sin6_port = ((const struct sockaddr_in6 *)&want->ss)->sin6_port;
        memcpy(&to.ss, &in6, sizeof in6);
    }
    return os_bind(fd, &to.ss, to.len) == 0;
}

static int open_socket(struct fabric *f, struct errmsg *em)
{
    struct endpoint *ep = &f->ep;
    const struct addr *want = &f->cfg.listen;
    int family = want->ss.ss_family;
    if (family != AF_INET && family != AF_INET6) {
        return errmsg_set(em, -ERR_INVALID, "listen address is neither IPv4 nor IPv6");
    }
    ep->wildcard = is_wildcard(want);
    ep->fd = new_socket(family, ep->wildcard);
    if (ep->fd < 0 && family == AF_INET6 && ep->wildcard) { /* the host has no IPv6 */
        const uint16_t port = addr_port(want);
        f->cfg.listen = (struct addr){.ss.ss_family = AF_INET, .len = sizeof(struct sockaddr_in)};
        addr_set_port(&f->cfg.listen, port);
        ep->fd = new_socket(AF_INET, true);
    }
    if (ep->fd < 0) {
        return errmsg_set(em, -ERR_IO, "socket: %s", strerror(errno));
    }
    limit_probes(f);
    ep->gso = os_udp_can_segment(ep->fd);
    if (os_bind(ep->fd, &want->ss, want->len) != 0 &&
        !(errno == EADDRNOTAVAIL && f->cfg.roams && bind_at_home(ep->fd, want))) {
        return bind_refused(want, errno, em);
    }
    ep->bound.len = sizeof ep->bound.ss;
    if (os_getsockname(ep->fd, &ep->bound.ss, &ep->bound.len) != 0) {
        return errmsg_set(em, -ERR_IO, "getsockname: %s", strerror(errno));
    }
    ep->local = ep->bound;
    ep->handshake_fd = new_handshake_socket(ep);
    return 0;
}

/* Opens a socket at the address of the first one, with a port that the kernel chooses. -1: it failed. */
static int new_spare(const struct endpoint *ep)
{
    struct addr any = ep->bound;
    addr_set_port(&any, 0);
    int fd = new_socket(any.ss.ss_family, ep->wildcard);
    if (fd >= 0 && os_bind(fd, &any.ss, any.len) != 0) {
        os_socket_close(fd);
        fd = -1;
    }
    return fd;
}

/* The caller then calls fabric_watch_sockets. */
static void replace_socket(int *fd, uv_poll_t **poll, int new_fd)
{
    fabric_unwatch_socket(poll);
    if (*fd >= 0) {
        os_socket_close(*fd);
    }
    *fd = new_fd;
}

static void renew_spare(struct fabric *f)
{
    int fd = f->ep.spare_fd >= 0 ? new_spare(&f->ep) : -1;
    if (fd >= 0) {
        receiver_end_group(&f->ep.receivers[true]);
        replace_socket(&f->ep.spare_fd, &f->ep.spare_poll, fd);
    }
    peer_exit_watch_sockets(f);
}

int endpoint_rebind(struct fabric *f, const struct addr *to, struct errmsg *em)
{
    struct endpoint *ep = &f->ep;
    int fd = new_socket(to->ss.ss_family, false);
    if (fd < 0) {
        return errmsg_set(em, -ERR_IO, "socket: %s", strerror(errno));
    }
    if (os_bind(fd, &to->ss, to->len) != 0) {
        int rc = bind_refused(to, errno, em);
        os_socket_close(fd);
        return rc;
    }
    receiver_end_group(&ep->receivers[false]);
    replace_socket(&ep->fd, &ep->poll, fd);
    ep->bound = *to;
    ep->blocked = false;
    replace_socket(&ep->handshake_fd, &ep->handshake_poll, new_handshake_socket(ep));
    renew_spare(f);
    fabric_watch_sockets(f);
    return 0;
}

/* A router keeps its mapping of a pair of addresses and ports for as long as packets come, even if the outside
 * address in it was lost meanwhile. Our own tries would keep such a mapping alive, so they go on from another port. */
void endpoint_other_port(struct session *ss)
{
    struct fabric *f = ss->f;
    if (f->ep.spare_fd < 0 || ss->src.spare) {
        return;
    }
    if (f->ep.spare_users++ == 0) {
        renew_spare(f);
        fabric_watch_sockets(f);
    }
    ss->src.spare = true;
}

int endpoint_open(struct fabric *f, struct errmsg *em)
{
    struct endpoint *ep = &f->ep;
    ep->fd = ep->handshake_fd = ep->spare_fd = -1;
    rng_bytes(&ep->hash_key, sizeof ep->hash_key);
    int rc = open_socket(f, em);
    if (rc != 0) {
        replace_socket(&ep->fd, &ep->poll, -1);
        return rc;
    }
    ep->spare_fd = new_spare(ep);
    ep->rx = xmalloc((size_t)RX_SLOTS * RX_SLOT_BYTES);
    ep->tx = xmalloc(TX_BYTES);
    return 0;
}

void endpoint_fini(struct fabric *f)
{
    struct endpoint *ep = &f->ep;
    faults_fini(f);
    replace_socket(&ep->fd, &ep->poll, -1);
    replace_socket(&ep->handshake_fd, &ep->handshake_poll, -1);
    replace_socket(&ep->spare_fd, &ep->spare_poll, -1);
    free(ep->rx);
    free(ep->tx);
    free(ep->around);
    ep->around = NULL;
    free(ep->clat);
    ep->clat = NULL;
    ep->rx = ep->tx = NULL;
}

int endpoint_map(struct fabric *f, const struct addr *to, struct addr *ret)
{
    int family = f->ep.local.ss.ss_family;
    if (to->ss.ss_family == family || path_is_virtual(&to->ss)) {
        *ret = *to;
        clat_incoming(f->ep.clat, ret); /* DNS64 may have synthesized it */
        return 0;
    }
    if (family != AF_INET6 || to->ss.ss_family != AF_INET) {
        return -ERR_UNREACHABLE;
    }
    const struct sockaddr_in *in = (const struct sockaddr_in *)&to->ss;
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = in->sin_port};
    in6.sin6_addr.s6_addr[10] = in6.sin6_addr.s6_addr[11] = 0xff;
    memcpy(in6.sin6_addr.s6_addr + 12, &in->sin_addr, 4);
    *ret = (struct addr){.len = sizeof in6};
    memcpy(&ret->ss, &in6, sizeof in6);
    return 0;
}

void endpoint_unmap(struct addr *a)
{
    if (a->ss.ss_family != AF_INET6) {
        return;
    }
    struct sockaddr_in6 in6;
    memcpy(&in6, &a->ss, sizeof in6);
    if (!IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr)) {
        return;
    }
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = in6.sin6_port};
    memcpy(&in.sin_addr, in6.sin6_addr.s6_addr + 12, 4);
    *a = (struct addr){.len = sizeof in};
    memcpy(&a->ss, &in, sizeof in);
}

/* --- sending --- */

static bool same_source(const struct source *a, const struct source *b)
{
    return a->spare == b->spare && a->ttl == b->ttl && a->family == b->family &&
           a->ifindex == b->ifindex && memcmp(a->ip, b->ip, 16) == 0;
}

static bool is_singly(struct fabric *f, const struct addr *to)
{
    for (size_t i = 0; i < GSO_REFUSED; i++) {
        const struct gso_refused *r = &f->ep.gso_refused[i];
        if (r->until_ns > f->now_ns && addr_equal(&r->to, to)) {
            return true;
        }
    }
    return false;
}

uint8_t *endpoint_reserve(struct fabric *f, size_t len)
{
    struct endpoint *ep = &f->ep;
    if (ep->blocked) {
        return NULL;
    }
    if (TX_BYTES - ep->tx_used < len || ep->group_count >= TX_GROUPS) {
        endpoint_flush(f);
        if (ep->blocked) {
            return NULL;
        }
    }
    return ep->tx + ep->tx_used;
}

void endpoint_commit(struct fabric *f, const struct addr *to, const struct source *src, size_t len,
                     bool alone)
{
    struct endpoint *ep = &f->ep;
    if (path_is_virtual(&to->ss)) {
        relay_send(f, NULL, to, blob_of(ep->tx + ep->tx_used, len));
        return;
    }
    if (f->seam != NULL && !f->seam->sends(f->seam->data, to, blob_of(ep->tx + ep->tx_used, len))) {
        return;
    }
    f->counters.packets_out++;
    f->counters.bytes_out += len;
    struct tx_group *g = ep->group_count > 0 ? &ep->group[ep->group_count - 1] : NULL;
    if (!alone && g != NULL && !g->full && len <= g->segment && g->count < GSO_SEGMENTS_MAX &&
        g->len + len <= GSO_BYTES_MAX && addr_equal(&g->to, to) && same_source(&g->src, src)) {
        g->len += len;
        g->count++;
        g->full = len < g->segment;
    } else {
        CHECK(ep->group_count < TX_GROUPS);
        ep->group[ep->group_count++] = (struct tx_group){.to = *to,
                                                         .src = *src,
                                                         .off = ep->tx_used,
                                                         .len = len,
                                                         .segment = len,
                                                         .count = 1,
                                                         .full = alone,
                                                         .singly = is_singly(f, to)};
    }
    ep->tx_used += len;
}

/* How many of a group's `left` bytes go into one message: all of them, or one packet without segmentation offload. */
static size_t message_len(const struct endpoint *ep, const struct tx_group *g, size_t left)
{
    return (ep->gso && !g->singly) || left < g->segment ? left : g->segment;
}

/* Appends the messages of a group until the batch is full. Returns the new size of the batch. */
static size_t add_messages(struct endpoint *ep, const struct tx_group *g,
                           struct udp_outgoing batch[UDP_BATCH_MAX], size_t count)
{
    const struct addr *to = clat_outgoing(ep->clat, &g->to);
    const unsigned around = OS_HAS_TUN ? around_way(ep, to) : 0;
    struct udp_local local = {.family = g->src.family,
                              .ifindex = around != 0 ? around : g->src.ifindex};
    memcpy(local.ip, g->src.ip, sizeof local.ip);
    for (size_t at = 0; at < g->len && count < UDP_BATCH_MAX; at += batch[count++].len) {
        batch[count] = (struct udp_outgoing){.to = &to->ss,
                                             .to_len = to->len,
                                             .local = local,
                                             .ttl = g->src.ttl,
                                             .data = ep->tx + g->off + at,
                                             .len = message_len(ep, g, g->len - at),
                                             .segment = g->segment};
    }
    return count;
}

/* Notes that the kernel did not cut a message for this destination and took the packets one by one. A route through
 * IPsec causes that, or a path that has become smaller. Only if no destination ever had it otherwise do we conclude
 * that the kernel cannot cut at all. */
static void note_singly(struct fabric *f, const struct addr *to)
{
    struct endpoint *ep = &f->ep;
    if (is_singly(f, to)) {
        return;
    }
    ep->gso_refused[ep->gso_refusals++ % GSO_REFUSED] = (struct gso_refused){
        .to = *to, .until_ns = f->now_ns + GSO_AGAIN_NS};
    if (ep->gso_refusals >= GSO_GIVE_UP && !ep->gso_works) {
        ep->gso = false;
    }
}

static void advance(struct endpoint *ep, size_t len)
{
    struct tx_group *g = &ep->group[ep->group_first];
    g->off += len;
    g->len -= len;
    if (g->len == 0) {
        ep->group_first++;
    }
}

static void settle_sent(struct fabric *f, const struct udp_outgoing *sent, size_t count)
{
    struct endpoint *ep = &f->ep;
    for (size_t i = 0; i < count; i++) {
        const struct tx_group *g = &ep->group[ep->group_first];
        ep->gso_works = ep->gso_works || sent[i].len > g->segment;
        if (g->singly && ep->gso) {
            note_singly(f, &g->to);
        }
        advance(ep, sent[i].len);
    }
}

/* Returns false when the socket is full. */
static bool send_some(struct fabric *f)
{
    struct endpoint *ep = &f->ep;
    struct udp_outgoing batch[UDP_BATCH_MAX] __attribute__((uninitialized));
    size_t n = 0;
    const struct tx_group *first = &ep->group[ep->group_first];
    bool spare = first->src.spare;
    if (carried_has(f, &first->to)) {
        carried_send(f, &first->to, blob_of(ep->tx + first->off, first->len), first->segment);
        advance(ep, first->len);
        return true;
    }
    for (size_t i = ep->group_first;
         i < ep->group_count && n < UDP_BATCH_MAX && ep->group[i].src.spare == spare &&
         !carried_has(f, &ep->group[i].to);
         i++) {
        n = add_messages(ep, &ep->group[i], batch, n);
    }
    int sent = os_udp_send(spare ? ep->spare_fd : ep->fd, batch, n);
    if (sent < 0) {
        if (errno == EINTR) {
            return true;
        }
        if (errno == EAGAIN || errno == EWOULDBLOCK) {
            return false;
        }
        if (peer_exit_send_failed(f, spare ? ep->spare_fd : ep->fd)) {
            return true;
        }
        struct tx_group *g = &ep->group[ep->group_first];
        if ((errno == EIO || errno == EINVAL || errno == EOPNOTSUPP) && ep->gso && !g->singly &&
            g->len > g->segment) {
            g->singly = true; /* the cause may be another: a source address that is gone */
            return true;
        }
        /* The packet is too large for the path (a probe), or there is no route, or it was refused. To QUIC it is a
         * lost packet. */
        obstacles_note_send_error(f, &g->to, errno);
        advance(ep, message_len(ep, g, g->len));
        return true;
    }
    f->peer_exit.resends = 0;
    CHECK((size_t)sent <= n);
    settle_sent(f, batch, (size_t)sent);
    return true;
}

void endpoint_flush(struct fabric *f)
{
    struct endpoint *ep = &f->ep;
    if (f->mute) {
        ep->group_first = ep->group_count;
    }
    ep->blocked = false;
    while (ep->group_first < ep->group_count) {
        if (!send_some(f)) {
            ep->blocked = true;
            return;
        }
    }
    ep->group_first = ep->group_count = 0;
    ep->tx_used = 0;
}

void endpoint_send_copy(struct fabric *f, const struct addr *to, const struct source *src,
                        const uint8_t *data, size_t len)
{
    uint8_t *p = endpoint_reserve(f, len);
    if (p != NULL) {
        memcpy(p, data, len);
        endpoint_commit(f, to, src, len, false);
    }
}
