/* The rules of macOS's kernel that differ from Linux's. Each section names its source in xnu, or in Apple's documentation. */
#include "addresses.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

#define BACKLOG_MAX 128             /* kern.ipc.somaxconn */
#define UNUSED_LOOPBACK 0x7ffffffeu /* 127.255.255.254 */

static int fail_with(int error)
{
    errno = error;
    return -1;
}

static int socket_option(int fd, int name)
{
    int value = 0;
    (void)getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value});
    return value;
}

static void enable_option(int fd, int name)
{
    (void)setsockopt(fd, SOL_SOCKET, name, &(int){1}, sizeof(int));
}

/* --- in_pcbbind and in6_pcbbind ---
 *
 * With SO_REUSEADDR, a TCP socket conflicts only with one at the same address. A wildcard listener and a specific one can thus
 * share a port, and the specific one gets the connections to its address. Linux does the same if both have SO_REUSEPORT, so the
 * server of a test must set that option. */

static bool has_wildcard_listener(in_port_t port)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = port, .sin_addr.s_addr = htonl(UNUSED_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    enable_option(fd, SO_REUSEADDR);
    const bool found = bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 &&
                       errno == EADDRINUSE;
    (void)close(fd);
    return found;
}

int macos_bind(int fd, const struct sockaddr *address, socklen_t len)
{
    const struct sockaddr *at = LINUX_ADDRESS(address, len);
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)at;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)at;
    if (socket_option(fd, SO_PROTOCOL) == IPPROTO_TCP && socket_option(fd, SO_REUSEADDR) != 0 &&
        v4->sin_port != 0) {
        const bool is_wildcard = at->sa_family == AF_INET ? v4->sin_addr.s_addr == INADDR_ANY
                                                          : IN6_IS_ADDR_UNSPECIFIED(&v6->sin6_addr);
        if (is_wildcard != has_wildcard_listener(v4->sin_port)) {
            enable_option(fd, SO_REUSEPORT);
        }
    }
    return bind(fd, at, len);
}

/* libuv sets SO_REUSEADDR on all systems but Windows. */
int macos_uv_tcp_bind(uv_tcp_t *tcp, const struct sockaddr *address, unsigned flags)
{
    const socklen_t len = address_size(address);
    const int fd = socket(LINUX_ADDRESS(address, len)->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    if (flags != 0 || uv_tcp_open(tcp, fd) != 0) {
        abort();
    }
    enable_option(fd, SO_REUSEADDR);
    return macos_bind(fd, address, len) == 0 ? 0 : -errno;
}

/* --- solisten and unp_connect ---
 *
 * A UNIX socket queues at most 128 connections. It refuses a further one at once, with the error of a socket without a listener. */

int macos_listen(int fd, int backlog)
{
    if (socket_option(fd, SO_DOMAIN) == AF_UNIX) {
        return listen(fd, backlog < BACKLOG_MAX ? backlog : BACKLOG_MAX - 1); /* Linux adds one */
    }
    if (listen(fd, backlog) != 0) {
        return -1;
    }
    enable_option(fd, SO_REUSEPORT); /* for macos_bind */
    return 0;
}

int macos_uv_listen(uv_stream_t *stream, int backlog, uv_connection_cb callback)
{
    int fd, rv;
    if ((rv = uv_fileno((uv_handle_t *)stream, &fd)) != 0) {
        return rv;
    }
    if (macos_listen(fd, backlog) != 0) {
        return -errno;
    }
    return uv_listen(stream, stream->type == UV_TCP ? backlog : BACKLOG_MAX - 1, callback);
}

static int connect_unix(int fd, const struct sockaddr *to, socklen_t len)
{
    const int flags = fcntl(fd, F_GETFL);
    (void)fcntl(fd, F_SETFL, flags | O_NONBLOCK);
    const int error = syscall(SYS_connect, fd, to, len) == 0 ? 0 : errno;
    (void)fcntl(fd, F_SETFL, flags);
    return error == 0 ? 0 : fail_with(error == EAGAIN ? ECONNREFUSED : error);
}

/* --- Local Network privacy (Apple's technote TN3179) ---
 *
 * Without the permission, traffic to another host in the subnet of a broadcast interface fails with EHOSTUNREACH. A process
 * inherits the permission from the application that started it. Here, RAP_TEST_LOCAL_NETWORK names a file that stands for that
 * application, and the process has the permission while the file exists. The model covers IPv4. */

/* Returns 0 for an address of another kind. */
static in_addr_t ipv4_of(const struct sockaddr *address)
{
    if (address != NULL && address->sa_family == AF_INET) {
        return ((const struct sockaddr_in *)address)->sin_addr.s_addr;
    }
    if (address != NULL && address->sa_family == AF_INET6) {
        const struct in6_addr *ip = &((const struct sockaddr_in6 *)address)->sin6_addr;
        return IN6_IS_ADDR_V4MAPPED(ip) ? ip->s6_addr32[3] : 0;
    }
    return 0;
}

static bool lacks_permission(const struct sockaddr *to)
{
    const char *application = getenv("RAP_TEST_LOCAL_NETWORK");
    struct ifaddrs *all;
    bool is_local = false;
    if (application == NULL || access(application, F_OK) == 0 || getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *i = all; i != NULL && !is_local; i = i->ifa_next) {
        const in_addr_t own = ipv4_of(i->ifa_addr), difference = own ^ ipv4_of(to);
        is_local = (i->ifa_flags & IFF_BROADCAST) != 0 && own != 0 && difference != 0 &&
                   (difference & ipv4_of(i->ifa_netmask)) == 0;
    }
    freeifaddrs(all);
    return is_local;
}

ssize_t macos_sendto(int fd, const void *data, size_t size, int flags,
                     const struct sockaddr *address, socklen_t len)
{
    const struct sockaddr *to = LINUX_ADDRESS(address, len);
    return lacks_permission(to) ? fail_with(EHOSTUNREACH) : sendto(fd, data, size, flags, to, len);
}

/* This definition takes the place of the C library's, so it also applies to libcurl and libuv. */
int connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    const struct sockaddr *to = LINUX_ADDRESS(addr.__sockaddr__, len);
    if (to->sa_family == AF_UNIX) {
        return connect_unix(fd, to, len);
    }
    return lacks_permission(to) ? fail_with(EHOSTUNREACH) : (int)syscall(SYS_connect, fd, to, len);
}
