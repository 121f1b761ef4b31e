#include "net_helper/names/sockets.h"

#include "wire/dns.h"

#include <errno.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PORT_TRIES 16

static void close_socket(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
        *fd = -1;
    }
}

/* Returns the socket, or a negative errno. */
static int bound_socket(int family, int type, uint16_t port)
{
    const int on = 1;
    const struct sockaddr_in four = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const int fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    const bool bound = family == AF_INET
                           ? bind(fd, (const struct sockaddr *)&four, sizeof four) == 0
                           : setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) == 0 &&
                                 bind(fd, (const struct sockaddr *)&six, sizeof six) == 0;
    if (!bound) {
        const int rc = -errno;
        (void)close(fd);
        return rc;
    }
    return fd;
}

/* A socket that was bound to port 0 releases its port when its holder disconnects it. The port is therefore found with
 * one socket and then bound by number with another. */
static int socket_on_free_port(int type, uint16_t *ret_port)
{
    struct sockaddr_in at = {.sin_port = 0};
    socklen_t len = sizeof at;
    int probe = bound_socket(AF_INET, type, 0);
    const bool found = probe >= 0 && getsockname(probe, (struct sockaddr *)&at, &len) == 0;
    close_socket(&probe);
    *ret_port = ntohs(at.sin_port);
    return found ? bound_socket(AF_INET, type, *ret_port) : -1;
}

static bool try_open(bool with_tcp, struct names_sockets *s)
{
    *s = (struct names_sockets){.fds = {-1, -1, -1}};
    s->fds[NAMES_UDP4] = socket_on_free_port(SOCK_DGRAM, &s->dns_port);
    if (s->fds[NAMES_UDP4] < 0) {
        return false;
    }
    const int six = bound_socket(AF_INET6, SOCK_DGRAM, s->dns_port);
    if (six < 0 && six != -EAFNOSUPPORT) {
        return false;
    }
    s->fds[NAMES_UDP6] = six < 0 ? -1 : six;
    if (!with_tcp) {
        return true;
    }
    s->fds[NAMES_TCP] = socket_on_free_port(SOCK_STREAM, &s->tcp_port);
    return s->fds[NAMES_TCP] >= 0 && listen(s->fds[NAMES_TCP], SOMAXCONN) == 0;
}

bool names_sockets_open(bool with_tcp, struct names_sockets *ret)
{
    for (int i = 0; i < PORT_TRIES; i++) {
        struct names_sockets s;
        if (try_open(with_tcp, &s)) {
            *ret = s;
            return true;
        }
        names_sockets_close(&s);
    }
    return false;
}

void names_sockets_close(struct names_sockets *s)
{
    for (size_t i = 0; i < NAMES_SOCKETS; i++) {
        close_socket(&s->fds[i]);
    }
}

bool names_sockets_send(const struct names_sockets *s, int client)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof s->fds)];
    } control = {.bytes = {0}};
    char ok = NAMES_OK;
    const size_t size = sizeof(int) * (s->fds[NAMES_UDP6] < 0 ? NAMES_UDP6 : NAMES_SOCKETS);
    const struct msghdr message = {.msg_iov = &(struct iovec){&ok, 1},
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = CMSG_SPACE(size)};
    control.header = (struct cmsghdr){CMSG_LEN(size), SOL_SOCKET, SCM_RIGHTS};
    memcpy(control.bytes + CMSG_LEN(0), s->fds, size);
    return sendmsg(client, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == 1;
}

/* --- the NXDOMAIN responder --- */

static void answer_nxdomain(int fd)
{
    uint8_t message[DNS_MESSAGE_MAX], response[DNS_MESSAGE_MAX];
    struct sockaddr_storage from;
    socklen_t len = sizeof from;
    struct dns_query query;
    const ssize_t n = recvfrom(fd, message, sizeof message, 0, (struct sockaddr *)&from, &len);
    if (n > 0 && dns_parse_query(message, (size_t)n, &query)) {
        /* The client repeats a query whose response is lost. */
        (void)sendto(fd, response, dns_build_response(message, &query, DNS_NXDOMAIN, 0, response),
                     0, (struct sockaddr *)&from, len);
    }
}

static bool drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0}};
    return syscall(SYS_capset, &header, none) == 0;
}

/* Keeps only three descriptors, so that the child holds neither the netlink socket nor the table. */
static _Noreturn void respond_until_parent_exits(const struct names_sockets *s, int parent)
{
    const int six = s->fds[NAMES_UDP6];
    struct pollfd p[] = {{0, POLLIN, 0}, {1, POLLIN, 0}, {six < 0 ? -1 : 2, POLLIN, 0}};
    if (dup2(parent, 0) < 0 || dup2(s->fds[NAMES_UDP4], 1) < 0 || (six >= 0 && dup2(six, 2) < 0) ||
        !drop_capabilities()) {
        _exit(1);
    }
    closefrom(3);
    while ((poll(p, 3, -1) >= 0 || errno == EINTR) && p[0].revents == 0) {
        for (size_t i = 1; i < 3; i++) {
            if (p[i].revents != 0) {
                answer_nxdomain(p[i].fd);
            }
        }
    }
    _exit(0);
}

int names_start_nxdomain_responder(const struct names_sockets *s)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return -1;
    }
    const pid_t child = fork();
    if (child == 0) {
        respond_until_parent_exits(s, pair[1]);
    }
    close_socket(&pair[1]);
    if (child < 0) {
        close_socket(&pair[0]);
    }
    return pair[0];
}
