#include "vpn/dns/socket.h"

#include "base/err.h"

#include <errno.h>
#include <unistd.h>

struct dns_socket *dns_socket_new(uv_loop_t *loop, int fd, void *data, void (*ready)(void *data))
{
    struct dns_socket *s = xcalloc(1, sizeof *s);
    *s = (struct dns_socket){.fd = fd, .data = data, .ready = ready};
    buf_init(&s->frame, DNS_FRAME_MAX_BYTES + 1);
    CHECK(uv_poll_init(loop, &s->poll, fd) == 0);
    s->poll.data = s;
    return s;
}

/* The next call on the socket returns its error. */
static void on_poll(uv_poll_t *poll, int status, int events)
{
    const struct dns_socket *s = poll->data;
    (void)status;
    (void)events;
    s->ready(s->data);
}

void dns_socket_wait(struct dns_socket *s, int events)
{
    CHECK((events == 0 ? uv_poll_stop(&s->poll) : uv_poll_start(&s->poll, events, on_poll)) == 0);
}

static void on_closed(uv_handle_t *handle)
{
    struct dns_socket *s = handle->data;
    buf_fini(&s->frame);
    free(s);
}

void dns_socket_close(struct dns_socket *s)
{
    if (s != NULL) {
        uv_close((uv_handle_t *)&s->poll, on_closed);
        (void)close(s->fd);
    }
}

static size_t missing_bytes(const struct buf *frame)
{
    if (frame->len < DNS_LENGTH_BYTES) {
        return DNS_LENGTH_BYTES - frame->len;
    }
    return DNS_LENGTH_BYTES + (size_t)(frame->data[0] << 8 | frame->data[1]) - frame->len;
}

int dns_socket_read_message(struct dns_socket *s, struct blob *ret)
{
    if (missing_bytes(&s->frame) == 0) {
        buf_clear(&s->frame);
    }
    for (size_t missing; (missing = missing_bytes(&s->frame)) > 0;) {
        uint8_t part[4096];
        const ssize_t n = recv(s->fd, part, missing < sizeof part ? missing : sizeof part, 0);
        if (n <= 0) {
            return n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -ERR_CLOSED;
        }
        buf_add(&s->frame, part, (size_t)n);
    }
    if (s->frame.len == DNS_LENGTH_BYTES) {
        return -ERR_CLOSED;
    }
    *ret = blob_of(s->frame.data + DNS_LENGTH_BYTES, s->frame.len - DNS_LENGTH_BYTES);
    return 1;
}

void dns_frame_add(struct buf *out, struct blob message)
{
    const uint8_t length[DNS_LENGTH_BYTES] = {(uint8_t)(message.len >> 8), (uint8_t)message.len};
    buf_add(out, length, sizeof length);
    buf_add(out, message.data, message.len);
}
