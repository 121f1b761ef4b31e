#ifdef __APPLE__
#define __APPLE_USE_RFC_3542 /* for IPV6_DONTFRAG */
#endif
#include "base/os/network.h"

#include "base/os/posix/support.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

int os_tcp_exclusive_socket(void)
{
    return os_socket(AF_INET, SOCK_STREAM, 0);
}

int os_tcp_bind_exclusive(uv_tcp_t *tcp, const struct sockaddr_in *address)
{
    return uv_tcp_bind(tcp, (const struct sockaddr *)address, 0);
}

/* With SO_REUSEADDR, xnu's in_pcbbind looks only for a socket at the same address, which may be a dual-stack one. The probe
 * therefore ignores the loopback listener, its connections, and those in TIME_WAIT. */
bool os_tcp_shadows_server(uint16_t port)
{
    const struct sockaddr_in wildcard = {.sin_family = AF_INET, .sin_port = htons(port)};
    const int fd = OS_LINUX_ ? -1 : os_socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0) {
        return false;
    }
    const bool found = os_setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                       os_bind(fd, &wildcard, sizeof wildcard) != 0 && errno == EADDRINUSE;
    os_socket_close(fd);
    return found;
}

/* A socket whose program has exited refuses connections, and blocks its path permanently. */
static void remove_stale_socket(const char *path)
{
    struct stat st;
    if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
        posix_probe_unix_socket(path) == ECONNREFUSED) {
        (void)unlink(path);
    }
}

int os_unix_bind_private(uv_pipe_t *pipe, const char *path)
{
    remove_stale_socket(path);
    const mode_t before = umask(0177); /* the socket is private from its creation */
    const int rv = uv_pipe_bind(pipe, path);
    (void)umask(before);
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)pipe, &fd) == 0) {
        posix_grow_unix_buffers(fd);
    }
    return rv;
}

void os_tcp_limit_unsent(int fd, int bytes)
{
    (void)os_setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

void os_tcp_limit_segments(int fd, int bytes)
{
    (void)os_setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes);
}

void os_forbid_fragments(int fd, int family)
{
#ifdef __APPLE__
    const int v4_name = IP_DONTFRAG, v4_value = 1, v6_name = IPV6_DONTFRAG, v6_value = 1;
#else
    const int v4_name = IP_MTU_DISCOVER, v4_value = IP_PMTUDISC_PROBE;
    const int v6_name = IPV6_MTU_DISCOVER, v6_value = IPV6_PMTUDISC_PROBE;
#endif
    if (family == AF_INET) {
        (void)os_setsockopt(fd, IPPROTO_IP, v4_name, &v4_value, sizeof v4_value);
    } else {
        (void)os_setsockopt(fd, IPPROTO_IPV6, v6_name, &v6_value, sizeof v6_value);
    }
}
