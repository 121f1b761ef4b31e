#include "base/os/udp.h"

#include <errno.h>
#include <linux/errqueue.h>
#include <netinet/udp.h>
#include <time.h>

#define SOCKET_BUFFER_BYTES (8 << 20)
#define CONTROL_BYTES 128

static int set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value);
}

static void set_buffers(int fd)
{
    if (set_option(fd, SOL_SOCKET, SO_RCVBUFFORCE, SOCKET_BUFFER_BYTES) != 0) {
        (void)set_option(fd, SOL_SOCKET, SO_RCVBUF, SOCKET_BUFFER_BYTES);
    }
    if (set_option(fd, SOL_SOCKET, SO_SNDBUFFORCE, SOCKET_BUFFER_BYTES) != 0) {
        (void)set_option(fd, SOL_SOCKET, SO_SNDBUF, SOCKET_BUFFER_BYTES);
    }
}

/* Packets are never fragmented (RFC 9000 section 14). Only our own probes determine their size, because the kernel's estimate
 * comes from ICMP messages, which can be forged (section 14.2.1). */
int os_udp_open(int family, bool wildcard)
{
    int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    if (family == AF_INET6) {
        (void)set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
        (void)set_option(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE);
        (void)set_option(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
    }
    if (family == AF_INET || wildcard) {
        (void)set_option(fd, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE);
    }
    if (family == AF_INET) {
        (void)set_option(fd, IPPROTO_IP, IP_PKTINFO, 1);
    }
    set_buffers(fd);
    (void)set_option(fd, SOL_UDP, UDP_GRO, 1);
    return fd;
}

bool os_udp_can_segment(int fd)
{
    return set_option(fd, SOL_UDP, UDP_SEGMENT, 0) == 0;
}

bool os_udp_may_fragment(int fd, int family)
{
    (void)fd, (void)family;
    return false;
}

size_t os_udp_receive_capacity(int fd)
{
    int bytes = 0;
    socklen_t len = sizeof bytes;
    /* The kernel reserves half of the buffer for its own bookkeeping. */
    return getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, &len) == 0 ? (size_t)bytes / 2 : 0;
}

/* --- sending --- */

struct message_parts {
    struct iovec iov;
    _Alignas(struct cmsghdr) uint8_t control[CONTROL_BYTES];
};

static void put_control(struct msghdr *h, int level, int type, const void *data, size_t len)
{
    struct cmsghdr *c = (struct cmsghdr *)(void *)((uint8_t *)h->msg_control + h->msg_controllen);
    c->cmsg_level = level;
    c->cmsg_type = type;
    c->cmsg_len = CMSG_LEN(len);
    memcpy(CMSG_DATA(c), data, len);
    h->msg_controllen += CMSG_SPACE(len);
}

static void put_local(struct msghdr *h, const struct udp_outgoing *m)
{
    static const uint8_t v4_mapped_any[16] = {[10] = 0xff, [11] = 0xff};
    const struct udp_local *local = &m->local;
    if (m->to->ss_family == AF_INET && (local->family == AF_INET || local->ifindex != 0)) {
        struct in_pktinfo info = {.ipi_ifindex = (int)local->ifindex};
        memcpy(&info.ipi_spec_dst, local->ip, 4);
        put_control(h, IPPROTO_IP, IP_PKTINFO, &info, sizeof info);
    } else if (local->family == AF_INET6 || local->ifindex != 0) {
        struct in6_pktinfo info = {.ipi6_ifindex = local->ifindex};
        if (local->family == AF_INET6) {
            memcpy(&info.ipi6_addr, local->ip, 16);
        } else if (IN6_IS_ADDR_V4MAPPED(&((const struct sockaddr_in6 *)m->to)->sin6_addr)) {
            memcpy(&info.ipi6_addr, v4_mapped_any, 16);
        }
        put_control(h, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof info);
    }
}

static void prepare_message(const struct udp_outgoing *m, struct message_parts *parts,
                            struct msghdr *h)
{
    *parts = (struct message_parts){.iov = {.iov_base = m->data, .iov_len = m->len}};
    *h = (struct msghdr){.msg_name = (void *)(uintptr_t)m->to,
                         .msg_namelen = m->to_len,
                         .msg_iov = &parts->iov,
                         .msg_iovlen = 1,
                         .msg_control = parts->control};
    if (m->len > m->segment) {
        uint16_t segment = (uint16_t)m->segment;
        put_control(h, SOL_UDP, UDP_SEGMENT, &segment, sizeof segment);
    }
    if (m->ttl != 0) {
        const int ttl = m->ttl;
        const bool ipv4 = m->to->ss_family == AF_INET ||
                          IN6_IS_ADDR_V4MAPPED(&((const struct sockaddr_in6 *)m->to)->sin6_addr);
        put_control(h, ipv4 ? IPPROTO_IP : IPPROTO_IPV6, ipv4 ? IP_TTL : IPV6_HOPLIMIT, &ttl,
                    sizeof ttl);
    }
    put_local(h, m);
    if (h->msg_controllen == 0) {
        h->msg_control = NULL;
    }
}

int os_udp_send(int fd, const struct udp_outgoing *messages, size_t count)
{
    struct message_parts parts[UDP_BATCH_MAX] __attribute__((uninitialized));
    struct mmsghdr mm[UDP_BATCH_MAX] __attribute__((uninitialized));
    CHECK(count > 0 && count <= UDP_BATCH_MAX);
    for (size_t i = 0; i < count; i++) {
        mm[i].msg_len = 0;
        prepare_message(&messages[i], &parts[i], &mm[i].msg_hdr);
    }
    return sendmmsg(fd, mm, (unsigned)count, 0);
}

/* --- receiving --- */

static void read_control(struct msghdr *h, struct udp_incoming *m)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(h); c != NULL; c = CMSG_NXTHDR(h, c)) {
        if (c->cmsg_level == SOL_UDP && c->cmsg_type == UDP_GRO) {
            int size = 0;
            memcpy(&size, CMSG_DATA(c), sizeof size);
            if (size > 0) {
                m->segment = (size_t)size;
            }
        } else if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_TIMESTAMPNS) {
            struct timespec at;
            memcpy(&at, CMSG_DATA(c), sizeof at);
            m->arrived_ns = (uint64_t)at.tv_sec * 1000000000 + (uint64_t)at.tv_nsec;
        } else if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
            struct in_pktinfo info;
            memcpy(&info, CMSG_DATA(c), sizeof info);
            m->local.family = AF_INET;
            memcpy(m->local.ip, &info.ipi_addr, 4);
        } else if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
            struct in6_pktinfo info;
            memcpy(&info, CMSG_DATA(c), sizeof info);
            m->local.family = AF_INET6;
            memcpy(m->local.ip, &info.ipi6_addr, 16);
            if (IN6_IS_ADDR_LINKLOCAL(&info.ipi6_addr)) {
                m->local.ifindex = info.ipi6_ifindex;
            }
        }
    }
}

int os_udp_receive(int fd, uint8_t *slots, size_t slot_bytes, struct udp_incoming *ret,
                   size_t count)
{
    struct message_parts parts[UDP_BATCH_MAX] __attribute__((uninitialized));
    struct mmsghdr mm[UDP_BATCH_MAX] __attribute__((uninitialized));
    CHECK(count > 0 && count <= UDP_BATCH_MAX);
    for (size_t i = 0; i < count; i++) {
        parts[i].iov.iov_base = slots + i * slot_bytes;
        parts[i].iov.iov_len = slot_bytes;
        mm[i] = (struct mmsghdr){.msg_hdr = {.msg_name = &ret[i].from,
                                             .msg_namelen = sizeof(struct sockaddr_storage),
                                             .msg_iov = &parts[i].iov,
                                             .msg_iovlen = 1,
                                             .msg_control = parts[i].control,
                                             .msg_controllen = CONTROL_BYTES}};
    }
    const int n = recvmmsg(fd, mm, (unsigned)count, MSG_DONTWAIT, NULL);
    for (int i = 0; i < n; i++) {
        ret[i].from_len = mm[i].msg_hdr.msg_namelen;
        ret[i].local = (struct udp_local){.family = 0};
        ret[i].len = ret[i].segment = mm[i].msg_len;
        read_control(&mm[i].msg_hdr, &ret[i]);
    }
    return n;
}

/* --- the error queue --- */

void os_udp_queue_errors(int fd)
{
    (void)set_option(fd, IPPROTO_IP, IP_RECVERR, 1);
    (void)set_option(fd, IPPROTO_IPV6, IPV6_RECVERR, 1); /* fails for IPv4 */
}

static int icmp_errno(struct msghdr *h)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(h); c != NULL; c = CMSG_NXTHDR(h, c)) {
        if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_RECVERR) ||
            (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_RECVERR)) {
            struct sock_extended_err e;
            memcpy(&e, CMSG_DATA(c), sizeof e);
            bool icmp = e.ee_origin == SO_EE_ORIGIN_ICMP || e.ee_origin == SO_EE_ORIGIN_ICMP6;
            return icmp ? (int)e.ee_errno : 0;
        }
    }
    return 0;
}

bool os_udp_next_error(int fd, struct udp_error *ret)
{
    _Alignas(struct cmsghdr) uint8_t control[256];
    struct udp_error error = {.icmp_errno = 0};
    struct iovec iov = {.iov_base = error.quoted, .iov_len = sizeof error.quoted};
    struct msghdr h = {.msg_name = &error.to,
                       .msg_namelen = sizeof error.to,
                       .msg_iov = &iov,
                       .msg_iovlen = 1,
                       .msg_control = control,
                       .msg_controllen = sizeof control};
    const ssize_t len = recvmsg(fd, &h, MSG_ERRQUEUE | MSG_DONTWAIT);
    if (len < 0) {
        return false;
    }
    error.icmp_errno = icmp_errno(&h);
    error.to_len = h.msg_namelen;
    error.quoted_len = (size_t)len;
    *ret = error;
    return true;
}
