#include "base/net/frame_pipe.h"

#include "base/os/local.h"

#define HEADER 4
#define READ_MIN (16u << 10)
#define READ_MAX (256u << 10)
#define BULK_READ_BYTES (512u << 10)
#define BULK_SEND_BYTES (1 << 20)
#define BULK_FRAME_BYTES (60u << 10)
#define QUEUE_MAX (4u << 20)

static void on_closed(uv_handle_t *h)
{
    struct frame_pipe *p = h->data;
    free(p->in);
    p->in = NULL;
    p->vtab->closed(p->data, p->rc);
}

static void shut(struct frame_pipe *p, int rc)
{
    if (!uv_is_closing((uv_handle_t *)&p->pipe)) {
        p->rc = rc;
        p->closing = true;
        uv_close((uv_handle_t *)&p->pipe, on_closed);
    }
}

/* Without loans, all bulk traffic of a forwarded port passes through the pipe, and a UNIX socket of macOS holds only 8 KiB. */
static void note_frame(struct frame_pipe *p, size_t len)
{
    if (!OS_HAS_LOANS && !p->bulk && len >= BULK_FRAME_BYTES) {
        frame_pipe_set_bulk(p);
    }
}

/* --- in --- */

static size_t frame_at(const struct frame_pipe *p, size_t at, uint32_t *ret_len)
{
    if (p->in_len - at < HEADER) {
        return 0;
    }
    memcpy(ret_len, p->in + at, HEADER);
    *ret_len = be32toh(*ret_len);
    return *ret_len > p->frame_max || p->in_len - at - HEADER >= *ret_len ? HEADER + *ret_len : 0;
}

static void take_frames(struct frame_pipe *p)
{
    size_t at = 0;
    size_t n;
    uint32_t len;
    while (!p->paused && !p->closing && (n = frame_at(p, at, &len)) > 0) {
        if (len > p->frame_max) {
            shut(p, -ERR_MALFORMED);
            return;
        }
        at += n;
        note_frame(p, len);
        p->vtab->frame(p->data, blob_of(p->in + at - len, len));
    }
    memmove(p->in, p->in + at, p->in_len - at);
    p->in_len -= at;
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct frame_pipe *p = h->data;
    (void)suggested;
    if (p->bulk && p->in_cap < BULK_READ_BYTES) {
        p->in_cap = BULK_READ_BYTES;
        p->in = xrealloc(p->in, p->in_cap);
    }
    if (p->in_cap - p->in_len < READ_MIN && p->in_cap < READ_MAX + HEADER + p->frame_max) {
        p->in_cap = p->in_cap == 0 ? READ_MIN : p->in_cap * 2;
        p->in = xrealloc(p->in, p->in_cap);
    }
    *buf = uv_buf_init((char *)p->in + p->in_len, (unsigned)(p->in_cap - p->in_len));
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct frame_pipe *p = s->data;
    (void)buf;
    if (n < 0) {
        shut(p, n == UV_EOF ? 0 : -ERR_CLOSED);
    } else if (uv_pipe_pending_count(&p->pipe) > FRAME_PIPE_DESCRIPTORS) {
        shut(p, -ERR_MALFORMED);
    } else if (n > 0) {
        p->in_len += (size_t)n;
        take_frames(p);
    }
}

static void read_on(struct frame_pipe *p)
{
    if (!p->reading && !p->closing && !p->paused) {
        p->reading = uv_read_start((uv_stream_t *)&p->pipe, on_alloc, on_read) == 0;
    }
}

void frame_pipe_pause(struct frame_pipe *p, bool paused)
{
    p->paused = paused;
    if (paused && p->reading) {
        (void)uv_read_stop((uv_stream_t *)&p->pipe);
        p->reading = false;
    } else if (!paused) {
        take_frames(p);
        read_on(p);
    }
}

void frame_pipe_start(struct frame_pipe *p, const struct frame_pipe_vtab *vtab, void *data,
                      size_t frame_max)
{
    p->vtab = vtab;
    p->data = data;
    p->frame_max = frame_max;
    p->pipe.data = p;
    read_on(p);
}

void frame_pipe_set_bulk(struct frame_pipe *p)
{
    int bytes = BULK_SEND_BYTES;
    p->bulk = true;
    (void)uv_send_buffer_size((uv_handle_t *)&p->pipe, &bytes); /* the default is only slower */
}

uid_t frame_pipe_user(const struct frame_pipe *p)
{
    return os_local_peer_user(&p->pipe);
}

/* --- out --- */

struct writing {
    uv_write_t rq;
    size_t len;
    uint8_t data[];
};

static void on_written(uv_write_t *rq, int status)
{
    struct writing *w = container_of(rq, struct writing, rq);
    struct frame_pipe *p = rq->data;
    p->queued -= sizeof *w + w->len;
    free(w);
    if (status != 0 && status != UV_ECANCELED) {
        shut(p, -ERR_CLOSED);
    } else if (p->busy && p->queued < QUEUE_MAX / 2 && !p->closing) {
        p->busy = false;
        if (p->vtab->drained != NULL) {
            p->vtab->drained(p->data);
        }
    }
}

static int send_frame(struct frame_pipe *p, struct blob head, struct blob body)
{
    const uint32_t len = htobe32((uint32_t)(head.len + body.len));
    const uv_buf_t parts[] = {uv_buf_init((char *)(uintptr_t)&len, HEADER),
                              uv_buf_init((char *)(uintptr_t)head.data, (unsigned)head.len),
                              uv_buf_init((char *)(uintptr_t)body.data, (unsigned)body.len)};
    size_t done = 0;
    if (p->closing) {
        return -ERR_CLOSED;
    }
    note_frame(p, head.len + body.len);
    if (p->queued == 0) {
        int n = uv_try_write((uv_stream_t *)&p->pipe, parts, ARRAY_SIZE(parts));
        if (n < 0 && n != UV_EAGAIN) {
            return -ERR_CLOSED; /* reading says so, too */
        }
        done = n > 0 ? (size_t)n : 0;
    }
    size_t all = HEADER + head.len + body.len;
    if (done == all) {
        return 0;
    }
    struct writing *w = xmalloc(sizeof *w + all - done);
    w->len = 0;
    w->rq.data = p;
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        const size_t written = done < parts[i].len ? done : parts[i].len;
        if (written < parts[i].len) {
            memcpy(w->data + w->len, parts[i].base + written, parts[i].len - written);
        }
        w->len += parts[i].len - written;
        done -= written;
    }
    uv_buf_t buf = uv_buf_init((char *)w->data, (unsigned)w->len);
    p->queued += sizeof *w + w->len;
    if (uv_write(&w->rq, (uv_stream_t *)&p->pipe, &buf, 1, on_written) != 0) {
        p->queued -= sizeof *w + w->len;
        free(w);
        return -ERR_CLOSED;
    }
    return 0;
}

int frame_pipe_send_parts(struct frame_pipe *p, struct blob head, struct blob body)
{
    if (!p->closing && p->queued > QUEUE_MAX) {
        p->busy = true;
        return -ERR_BUSY;
    }
    return send_frame(p, head, body);
}

int frame_pipe_send(struct frame_pipe *p, struct blob frame)
{
    return frame_pipe_send_parts(p, blob_of(NULL, 0), frame);
}

int frame_pipe_send_always(struct frame_pipe *p, struct blob frame)
{
    return send_frame(p, blob_of(NULL, 0), frame);
}

static void on_shut_down(uv_shutdown_t *rq, int status)
{
    struct frame_pipe *p = rq->data;
    (void)status;
    free(rq);
    if (!uv_is_closing((uv_handle_t *)&p->pipe)) {
        uv_close((uv_handle_t *)&p->pipe, on_closed);
    }
}

void frame_pipe_close(struct frame_pipe *p)
{
    if (p->closing) {
        return;
    }
    if (p->queued == 0) {
        shut(p, 0);
        return;
    }
    uv_shutdown_t *rq = xmalloc(sizeof *rq);
    rq->data = p;
    p->closing = true;
    (void)uv_read_stop((uv_stream_t *)&p->pipe);
    if (uv_shutdown(rq, (uv_stream_t *)&p->pipe, on_shut_down) != 0) {
        free(rq);
        uv_close((uv_handle_t *)&p->pipe, on_closed);
    }
}
