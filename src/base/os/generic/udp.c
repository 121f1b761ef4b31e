#define __APPLE_USE_RFC_3542 /* for IPV6_DONTFRAG */
#include "base/os/udp.h"

#include <errno.h>

#define BUFFER_MAX_BYTES (8 << 20)
#define BUFFER_MIN_BYTES (64 << 10)

static int set_int_option(int fd, int level, int name, int value)
{
    return os_setsockopt(fd, level, name, &value, sizeof value);
}

/* Returns 0 for an option that the socket lacks. */
static int get_int_option(int fd, int level, int name)
{
    int value = 0;
    socklen_t len = sizeof value;
    return os_getsockopt(fd, level, name, &value, &len) == 0 ? value : 0;
}

#ifdef _WIN32
#include <mswsock.h>

#ifndef SIO_UDP_NETRESET
#define SIO_UDP_NETRESET _WSAIOW(IOC_VENDOR, 15)
#endif
#define DONT_FRAGMENT_V4 IP_DONTFRAGMENT
#define DONT_FRAGMENT_V4_ON 1

static void adapt_to_system(int fd)
{
    /* By default, an ICMP error for one peer makes the next receive call fail. */
    static const DWORD resets[] = {SIO_UDP_CONNRESET, SIO_UDP_NETRESET};
    for (size_t i = 0; i < ARRAY_SIZE(resets); i++) {
        BOOL off = FALSE;
        DWORD returned;
        (void)WSAIoctl((SOCKET)fd, resets[i], &off, sizeof off, NULL, 0, &returned, NULL, NULL);
    }
    /* By default, another process can bind the same port at a more specific address. */
    (void)set_int_option(fd, SOL_SOCKET, SO_EXCLUSIVEADDRUSE, 1);
}

/* Any other error, such as WSAEMSGSIZE for a probe, concerns one datagram. */
static ssize_t transferred(int result)
{
    if (result == SOCKET_ERROR) {
        errno = WSAGetLastError() == WSAEWOULDBLOCK ? EAGAIN : EIO;
    }
    return result;
}

static ssize_t send_to(int fd, const struct udp_outgoing *m)
{
    return transferred(sendto((SOCKET)fd, (const char *)m->data, (int)m->len, 0,
                              (const struct sockaddr *)m->to, m->to_len));
}

static ssize_t receive_from(int fd, uint8_t *data, size_t len, struct udp_incoming *m)
{
    return transferred(
        recvfrom((SOCKET)fd, (char *)data, (int)len, 0, (struct sockaddr *)&m->from, &m->from_len));
}
#else
#ifdef __APPLE__
#define DONT_FRAGMENT_V4 IP_DONTFRAG
#define DONT_FRAGMENT_V4_ON 1
#else
#define DONT_FRAGMENT_V4 IP_MTU_DISCOVER
#define DONT_FRAGMENT_V4_ON IP_PMTUDISC_PROBE
#endif

static void adapt_to_system(int fd)
{
    (void)fd;
}

/* macOS reports a full interface queue as ENOBUFS while the socket stays writable, so that error must count as a lost datagram. */
static ssize_t send_to(int fd, const struct udp_outgoing *m)
{
    return sendto(fd, m->data, m->len, 0, (const struct sockaddr *)m->to, m->to_len);
}

static ssize_t receive_from(int fd, uint8_t *data, size_t len, struct udp_incoming *m)
{
    return recvfrom(fd, data, len, 0, (struct sockaddr *)&m->from, &m->from_len);
}
#endif

/* macOS refuses a size above kern.ipc.maxsockbuf instead of reducing it. */
static void grow_buffer(int fd, int name)
{
    int bytes = BUFFER_MAX_BYTES;
    while (bytes >= BUFFER_MIN_BYTES && set_int_option(fd, SOL_SOCKET, name, bytes) != 0) {
        bytes /= 2;
    }
}

int os_udp_open(int family, bool wildcard)
{
    const int fd = os_socket(family, SOCK_DGRAM, 0);
    if (fd < 0) {
        return -1;
    }
    if (os_socket_set_nonblocking(fd) != 0) {
        os_socket_close(fd);
        return -1;
    }
    adapt_to_system(fd);
    if (family == AF_INET6) {
        (void)set_int_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
        (void)set_int_option(fd, IPPROTO_IPV6, IPV6_DONTFRAG, 1);
    }
    if (family == AF_INET || wildcard) {
        (void)set_int_option(fd, IPPROTO_IP, DONT_FRAGMENT_V4, DONT_FRAGMENT_V4_ON);
    }
    grow_buffer(fd, SO_RCVBUF);
    grow_buffer(fd, SO_SNDBUF);
    return fd;
}

int os_udp_open_twin(int fd, bool wildcard)
{
    (void)fd, (void)wildcard;
    errno = EOPNOTSUPP;
    return -1;
}

bool os_udp_can_segment(int fd)
{
    (void)fd;
    return false;
}

/* macOS has no IPv4 options on an IPv6 socket, so it may fragment the IPv4 datagrams of a dual-stack socket. */
bool os_udp_may_fragment(int fd, int family)
{
    return get_int_option(fd, IPPROTO_IP, DONT_FRAGMENT_V4) != DONT_FRAGMENT_V4_ON ||
           (family == AF_INET6 && get_int_option(fd, IPPROTO_IPV6, IPV6_DONTFRAG) == 0);
}

size_t os_udp_receive_capacity(int fd)
{
    /* Some systems count their own bookkeeping. */
    return (size_t)get_int_option(fd, SOL_SOCKET, SO_RCVBUF) / 2;
}

/* Sets both options, because the systems differ in which one applies to IPv4 on a dual-stack socket. */
static ssize_t send_with_ttl(int fd, const struct udp_outgoing *m)
{
    static const int options[][2] = {{IPPROTO_IP, IP_TTL}, {IPPROTO_IPV6, IPV6_UNICAST_HOPS}};
    int before[ARRAY_SIZE(options)] = {0};
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        before[i] = get_int_option(fd, options[i][0], options[i][1]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (before[i] != 0) {
            (void)set_int_option(fd, options[i][0], options[i][1], m->ttl);
        }
    }
    const ssize_t sent = send_to(fd, m);
    const int send_errno = errno;
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (before[i] != 0) {
            (void)set_int_option(fd, options[i][0], options[i][1], before[i]);
        }
    }
    errno = send_errno;
    return sent;
}

int os_udp_send(int fd, const struct udp_outgoing *messages, size_t count)
{
    size_t sent = 0;
    for (; sent < count; sent++) {
        const struct udp_outgoing *m = &messages[sent];
        CHECK(m->len <= m->segment);
        if ((m->ttl != 0 ? send_with_ttl(fd, m) : send_to(fd, m)) < 0) {
            break;
        }
    }
    return sent > 0 ? (int)sent : -1;
}

int os_udp_receive(int fd, uint8_t *slots, size_t slot_bytes, struct udp_incoming *ret,
                   size_t count)
{
    size_t received = 0;
    for (; received < count; received++) {
        struct udp_incoming *m = &ret[received];
        *m = (struct udp_incoming){.from_len = sizeof m->from};
        const ssize_t len = receive_from(fd, slots + received * slot_bytes, slot_bytes, m);
        if (len < 0) {
            break;
        }
        m->len = m->segment = (size_t)len;
    }
    return received > 0 ? (int)received : -1;
}

void os_udp_queue_errors(int fd)
{
    (void)fd;
}

bool os_udp_next_error(int fd, struct udp_error *ret)
{
    (void)fd, (void)ret;
    return false;
}
