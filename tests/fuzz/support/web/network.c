#include "fuzz/support/web/network.h"

#include "fuzz/support/web/host.h"

#include <errno.h>
#include <unistd.h>

#define SOCKETS_MAX 16
#define BUFFER_BYTES 32768

static struct ip_socket {
    int inner, outer; /* the component owns the inner end */
    uint16_t port;
    bool is_udp;
} sockets[SOCKETS_MAX];
static size_t socket_count;

/* The one connection that waits for accept4. A byte on the listener's socket announces it. */
static struct {
    int fd;
    struct addr from;
} backlog = {.fd = -1};

static struct ip_socket *find_socket(int fd)
{
    for (size_t i = 0; i < socket_count; i++) {
        if (sockets[i].inner == fd) {
            return &sockets[i];
        }
    }
    return NULL;
}

static void forget_reused_number(int fd)
{
    struct ip_socket *closed = find_socket(fd);
    if (closed != NULL) {
        CHECK(close(closed->outer) == 0);
        *closed = sockets[--socket_count];
    }
}

WRAPPED(socket);
int __wrap_socket(int domain, int type, int protocol)
{
    int pair[2];
    if (domain == AF_UNIX) {
        const int fd = __real_socket(domain, type | SOCK_NONBLOCK,
                                     protocol); /* There is only one thread. */
        forget_reused_number(fd);
        return fd;
    }
    if (socket_count == SOCKETS_MAX) {
        errno = EMFILE;
        return -1;
    }
    CHECK(socketpair(AF_UNIX, type | SOCK_NONBLOCK, 0, pair) == 0);
    forget_reused_number(pair[0]);
    sockets[socket_count++] = (struct ip_socket){
        .inner = pair[0], .outer = pair[1], .is_udp = (type & SOCK_DGRAM) != 0};
    return pair[0];
}

int __real_bind(int fd, const struct sockaddr *address, socklen_t len);
__typeof__(__real_bind) __wrap_bind, __wrap_connect, __real_connect;

int __wrap_bind(int fd, const struct sockaddr *address, socklen_t len)
{
    struct ip_socket *s = find_socket(fd);
    struct addr at = {.len = len};
    if (s == NULL) {
        return __real_bind(fd, address, len);
    }
    memcpy(&at.ss, address, len);
    s->port = addr_port(&at);
    return 0;
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    return address->sa_family == AF_UNIX ? __real_connect(fd, address, len) : 0;
}

WRAPPED(listen);
int __wrap_listen(int fd, int queue_len)
{
    return find_socket(fd) == NULL ? __real_listen(fd, queue_len) : 0;
}

int __real_accept4(int fd, struct sockaddr *ret_from, socklen_t *len, int flags);
__typeof__(__real_accept4) __wrap_accept4;

int __wrap_accept4(int fd, struct sockaddr *ret_from, socklen_t *len, int flags)
{
    const int accepted = backlog.fd;
    char announcement;
    if (find_socket(fd) == NULL) {
        return __real_accept4(fd, ret_from, len, flags);
    }
    if (recv(fd, &announcement, 1, 0) != 1) {
        return -1;
    }
    *len = backlog.from.len;
    memcpy(ret_from, &backlog.from.ss, *len);
    backlog.fd = -1;
    return accepted;
}

void network_pair(int ret[2])
{
    const int bytes = BUFFER_BYTES;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ret) == 0);
    for (size_t i = 0; i < 2; i++) {
        CHECK(setsockopt(ret[i], SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes) == 0);
    }
}

int network_connect(uint16_t port, const struct addr *from)
{
    for (size_t i = 0; i < socket_count && backlog.fd < 0; i++) {
        if (sockets[i].port == port && send(sockets[i].outer, "", 1, 0) == 1) {
            int pair[2];
            network_pair(pair);
            backlog.fd = pair[0];
            backlog.from = *from;
            return pair[1];
        }
    }
    return -1;
}

bool network_echo_datagrams(void)
{
    static uint8_t datagram[65536];
    bool moved = false;
    for (const struct ip_socket *s = sockets; s < sockets + socket_count; s++) {
        ssize_t len;
        while (s->is_udp && (len = recv(s->outer, datagram, sizeof datagram, 0)) > 0) {
            (void)send(s->outer, datagram, (size_t)len, 0); /* UDP may lose it. */
            moved = true;
        }
    }
    return moved;
}

void network_reset(void)
{
    while (socket_count > 0) {
        CHECK(close(sockets[--socket_count].outer) == 0);
    }
    if (backlog.fd >= 0) {
        CHECK(close(backlog.fd) == 0);
        backlog.fd = -1;
    }
}
