#include "fuzz/support/mock_socket.h"

#include <sys/socket.h>
#include <unistd.h>

int mock_socket_pair(struct mock_socket *s, int type)
{
    /* The component's writes block early, and at a size that does not depend on the host's settings. */
    const int buffer_bytes = 16 << 10;
    int pair[2];
    mock_socket_close(s);
    CHECK(socketpair(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) == 0);
    CHECK(setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes) == 0);
    *s = (struct mock_socket){.fd = pair[0], .is_open = true};
    return pair[1];
}

void mock_socket_send(const struct mock_socket *s, struct blob bytes)
{
    if (s->is_open) {
        (void)send(s->fd, bytes.data, bytes.len,
                   MSG_NOSIGNAL); /* The component may have stopped reading. */
    }
}

bool mock_socket_receive(const struct mock_socket *s, struct blob *ret)
{
    static uint8_t bytes[128 << 10];
    const ssize_t n = s->is_open && !s->is_stalled ? recv(s->fd, bytes, sizeof bytes, 0) : 0;
    *ret = blob_of(bytes, n > 0 ? (size_t)n : 0);
    return n > 0;
}

void mock_socket_close(struct mock_socket *s)
{
    if (s->is_open) {
        CHECK(close(s->fd) == 0);
    }
    *s = (struct mock_socket){.is_open = false};
}
