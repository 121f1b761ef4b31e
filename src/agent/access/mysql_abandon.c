#include "agent/access/mysql_abandon.h"

#include "agent/observer/mysql_protocol.h"

#include <fcntl.h>

#define ANSWER_MS 2000

/* The login of an unknown account without a password, and the empty answer to a switch of the plugin. */
static const char packets[] = "\x45\0\0\1"
                              "\1\x82\x08\0\0\0\0\1\x2d"
                              "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                              "rap-abandoned\0\0mysql_native_password\0"
                              "\0\0\0\3";

/* The socket stays open for the answers, because the server also counts a failed write. */
struct abandoned {
    uv_tcp_t tcp;
    uv_timer_t timer;
    char discarded[256];
};

static void on_timer_closed(uv_handle_t *h)
{
    free(h->data);
}

static void on_socket_closed(uv_handle_t *h)
{
    struct abandoned *a = h->data;
    uv_close((uv_handle_t *)&a->timer, on_timer_closed);
}

static void finish(uv_timer_t *timer)
{
    struct abandoned *a = timer->data;
    (void)uv_timer_stop(timer);
    uv_close((uv_handle_t *)&a->tcp, on_socket_closed);
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct abandoned *a = h->data;
    (void)suggested;
    *buf = uv_buf_init(a->discarded, sizeof a->discarded);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct abandoned *a = s->data;
    (void)buf;
    if (n < 0) {
        finish(&a->timer);
    }
}

/* After a failure the server counts the connection, which is the only consequence. */
static void send_failing_login(const uv_tcp_t *tcp, const char bytes[sizeof packets])
{
    const uv_buf_t all = uv_buf_init((char *)bytes, sizeof packets - 1);
    uv_os_fd_t fd;
    if (uv_fileno((const uv_handle_t *)tcp, &fd) != 0 || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0) {
        return;
    }
    struct abandoned *a = xcalloc(1, sizeof *a);
    CHECK(uv_tcp_init(tcp->loop, &a->tcp) == 0 && uv_tcp_open(&a->tcp, fd) == 0);
    CHECK(uv_timer_init(tcp->loop, &a->timer) == 0);
    a->tcp.data = a->timer.data = a;
    const bool waits = uv_try_write((uv_stream_t *)&a->tcp, &all, 1) > 0 &&
                       uv_read_start((uv_stream_t *)&a->tcp, on_alloc, on_read) == 0;
    CHECK(uv_timer_start(&a->timer, finish, waits ? ANSWER_MS : 0, 0) == 0);
}

void mysql_abandon(const uv_tcp_t *tcp)
{
    send_failing_login(tcp, packets);
}

/* The request for TLS has used one sequence number. */
void mysql_abandon_in_tls(const uv_tcp_t *tcp)
{
    char bytes[sizeof packets];
    memcpy(bytes, packets, sizeof bytes);
    bytes[MYSQL_HEADER_BYTES - 1]++;
    bytes[sizeof bytes - 2]++;
    bytes[MYSQL_HEADER_BYTES + 1] = (char)(bytes[MYSQL_HEADER_BYTES + 1] | (int)(CLIENT_SSL >> 8));
    send_failing_login(tcp, bytes);
}
