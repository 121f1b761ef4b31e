#include "stream/duct_socket.h"

#include "base/os/network.h"

/* The time that a client gets to read, on a system that does not report what a reset would drop. */
#define UNKNOWN_DELIVERY_MS 100

/* Returns -1 for a stream of another type. */
static int tcp_socket_of(const uv_stream_t *s)
{
    uv_os_fd_t fd;
    return s != NULL && s->type == UV_TCP && uv_fileno((const uv_handle_t *)s, &fd) == 0
               ? (int)(intptr_t)fd
               : -1;
}

void duct_reset_on_close(uv_stream_t *s, bool on)
{
    const struct linger l = {.l_onoff = on};
    const int fd = tcp_socket_of(s);
    if (fd >= 0) {
        (void)os_setsockopt(fd, SOL_SOCKET, SO_LINGER, &l, sizeof l);
    }
}

bool duct_was_reset(const uv_stream_t *s)
{
    int err = 0;
    socklen_t len = sizeof err;
    const int fd = tcp_socket_of(s);
    return fd >= 0 && os_getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) == 0 && err != 0;
}

bool duct_is_delivered(const struct duct *d)
{
    const int fd = tcp_socket_of(d->out);
    const int undelivered = fd < 0 ? 0 : os_tcp_undelivered_bytes(fd);
    return d->writes == 0 &&
           (undelivered < 0 ? uv_now(d->cfg.loop) - d->written_ms >= UNKNOWN_DELIVERY_MS
                            : undelivered == 0);
}
