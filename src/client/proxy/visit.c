/* Bytes go through two buffers each way, so that each end is read as fast as the other one takes it:
 *
 *   client ──> in ── request ──> up ──> site          client <── down <── answer ── heard <── site */
#include "client/proxy/visit.h"

#include "base/os/socket.h"
#include "base/text.h"
#include "wire/http/http1.h"

#define READ_ON_BELOW ((size_t)64 << 10)
#define BUFFER_MAX (HTTP1_HEAD_MAX + 2 * READ_ON_BELOW)
#define SAID_MAX (HTTP1_HEAD_MAX + ((size_t)1 << 20)) /* the API takes no longer body */

struct flow { /* what is written to one end: one write at a time */
    uv_write_t write;
    struct buf b;
    bool busy;
};

union pair_end { /* of os_socket_pair */
    uv_pipe_t unix_socket;
    uv_tcp_t tcp;
};

/* A stream to a site. It outlives its visit until the tunnel has told that it ended. */
struct way {
    struct visit *v; /* NULL: left */
    uv_loop_t *loop;
    char site[UUID_TEXT_MAX];
    union pair_end pipe; /* our end of a pair; the other one is the tunnel's */
    bool open, reading;
    bool shut;  /* the site has all that we say */
    bool ended; /* nothing more comes from it */
    bool used;  /* for an answer before this one */
    bool told;  /* the tunnel is done with it: rc */
    int rc;
    struct buf heard;
    struct flow up;
    uv_shutdown_t shutdown;
};

enum visit_state {
    VISIT_READS,  /* a head */
    VISIT_ASKED,  /* request() was told, or the tunnel opens a stream */
    VISIT_PASSES, /* a request and its answer */
    VISIT_RAW,    /* what both ends have agreed on */
    VISIT_ENDS,   /* the last bytes are on their way to the client */
    VISIT_LENT
};

struct visit {
    struct visit_config cfg;
    uv_stream_t *client;
    enum visit_state state;
    bool reading, client_ended;
    struct buf in;
    struct buf said; /* of the request, for another site; .err: it cannot be asked twice */
    struct flow down;
    struct web_request rq; /* views into `in`, until the head is taken out of it */
    char method[16];
    bool keeps, old, asked_upgrade; /* of the request: the client is one of HTTP/1.0 */
    struct http1_body asks, answers;
    bool head_said; /* the request is not in `in` any more */
    bool answering; /* the head of the last answer is on its way to the client */
    bool chunked, site_keeps;
    bool
        wraps; /* an answer that ends with the site's connection goes on in chunks: nobody takes a part for the whole */
    struct way *way;
    uv_shutdown_t shutdown;
    bool shut, closing;
    uint64_t reads_ms; /* by the loop's clock: since then it reads a head */
};

static void go_on(struct visit *v);
static void read_on(struct visit *v);

static void drop(struct buf *b, size_t len)
{
    b->len -= len;
    if (b->len > 0) {
        memmove(b->data, b->data + len, b->len);
    }
}

/* --- the end --- */

static void way_free(struct way *w)
{
    if (w->told && !w->open) {
        buf_wipe(&w->heard);
        buf_wipe(&w->up.b);
        free(w);
    }
}

static void on_way_closed(uv_handle_t *h)
{
    struct way *w = container_of((union pair_end *)h, struct way, pipe);
    w->open = false;
    way_free(w);
}

static void leave_way(struct visit *v)
{
    struct way *w = v->way;
    v->way = NULL;
    if (w != NULL) {
        w->v = NULL;
        if (w->open) {
            uv_close((uv_handle_t *)&w->pipe, on_way_closed);
        }
    }
}

static void visit_free(struct visit *v)
{
    leave_way(v);
    buf_wipe(&v->in);
    buf_wipe(&v->said);
    buf_wipe(&v->down.b);
    v->cfg.ended(v->cfg.data);
    free(v);
}

static void on_client_closed(uv_handle_t *h)
{
    struct visit *v = h->data;
    free(h);
    visit_free(v);
}

void visit_close(struct visit *v)
{
    if (!v->closing && v->state != VISIT_LENT) {
        v->closing = true;
        leave_way(v);
        uv_close((uv_handle_t *)v->client, on_client_closed);
    }
}

/* What came is a part: the client must not take it for the whole. */
static void break_off(struct visit *v)
{
    if (!v->closing) {
        v->closing = true;
        leave_way(v);
        if (uv_tcp_close_reset((uv_tcp_t *)v->client, on_client_closed) != 0) {
            uv_close((uv_handle_t *)v->client, on_client_closed);
        }
    }
}

static void on_shut_down(uv_shutdown_t *rq, int status)
{
    struct visit *v = rq->data;
    v->shut = true;
    if (status != 0 || v->client_ended) {
        visit_close(v);
    }
}

/* Closed with something unread, a socket takes back what it was sent: what still comes is read until the client closes. */
static void finish(struct visit *v)
{
    v->state = VISIT_ENDS;
    leave_way(v);
    buf_clear(&v->in);
    v->shutdown.data = v;
    if (uv_shutdown(&v->shutdown, v->client, on_shut_down) != 0) {
        visit_close(v);
        return;
    }
    read_on(v); /* Reading has stopped if the answer came in a later turn than the request. */
}

/* --- writing --- */

static void on_down(uv_write_t *rq, int status)
{
    struct visit *v = rq->data;
    v->down.busy = false;
    buf_clear(&v->down.b);
    if (status != 0) {
        visit_close(v);
    } else if (v->state == VISIT_ENDS) {
        finish(v);
    } else if (!v->closing) {
        go_on(v);
    }
}

static void on_up(uv_write_t *rq, int status)
{
    struct way *w = rq->data;
    w->up.busy = false;
    buf_clear(&w->up.b);
    if (status == 0 && w->v != NULL) { /* else what reads there notices */
        go_on(w->v);
    }
}

static void flow_send(struct flow *f, uv_stream_t *to, uv_write_cb cb, void *data)
{
    uv_buf_t b = uv_buf_init((char *)f->b.data, (unsigned)f->b.len);
    if (b.len > 0 && !f->busy) {
        f->write.data = data;
        f->busy = uv_write(&f->write, to, &b, 1, cb) == 0;
        if (!f->busy) {
            buf_clear(&f->b);
        }
    }
}

struct buf *visit_out(struct visit *v)
{
    return &v->down.b;
}

void visit_say(struct visit *v)
{
    CHECK(!v->down.busy);
    v->state = VISIT_ENDS;
    flow_send(&v->down, v->client, on_down, v);
    if (!v->down.busy) {
        visit_close(v);
    }
}

/* --- from the client --- */

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    static char room[65536];
    (void)h;
    (void)suggested;
    *buf = uv_buf_init(room, sizeof room);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct visit *v = s->data;
    if (v->closing) {
        return;
    }
    if (n < 0) {
        (void)uv_read_stop(s);
        v->reading = false;
        v->client_ended = true;
        if (n != UV_EOF || v->shut) {
            visit_close(v);
            return;
        }
    } else if (v->state != VISIT_ENDS) {
        buf_add(&v->in, buf->base, (size_t)n);
    }
    go_on(v);
}

/* The next request: its head is whole, or the client has no more. */
static void read_request(struct visit *v)
{
    v->head_said = false;
    int rc = web_read_head(buf_blob(&v->in), &v->rq);
    if (rc == 0 && v->client_ended) {
        finish(v);
    } else if (rc < 0) {
        web_put_invalid_request(buf_blob(&v->in), &v->down.b);
        visit_say(v);
    } else if (rc > 0) {
        v->state = VISIT_ASKED;
        v->cfg.request(v->cfg.data, v);
    }
}

static void shut_way(struct way *w)
{
    if (!w->shut) {
        w->shut = true;
        (void)uv_shutdown(&w->shutdown, (uv_stream_t *)&w->pipe, NULL);
    }
}

/* As long as no answer has begun. */
static void keep_said(struct visit *v, struct blob piece)
{
    if (v->cfg.lost != NULL && !v->answering) {
        buf_add(&v->said, piece.data, piece.len);
    }
}

static void pass_up(struct visit *v)
{
    struct way *w = v->way;
    struct blob piece;
    size_t taken = 0;
    while (!w->up.busy && v->in.len > 0 && w->up.b.len < READ_ON_BELOW) {
        if (v->state == VISIT_RAW) {
            taken = v->in.len;
        } else if (http1_body_take(&v->asks, buf_blob(&v->in), &piece, &taken) != 0) {
            break_off(v);
            return;
        }
        if (taken == 0) {
            break;
        }
        buf_add(&w->up.b, v->in.data, taken);
        keep_said(v, blob_of(v->in.data, taken));
        drop(&v->in, taken);
    }
    flow_send(&w->up, (uv_stream_t *)&w->pipe, on_up, w);
    if (v->client_ended && v->in.len == 0 && !w->up.busy) {
        shut_way(w); /* as the site would see it without us */
    }
}

/* --- from the site --- */

static void no_answer(struct visit *v)
{
    if (v->cfg.lost != NULL && v->way->heard.len == 0 && v->said.len > 0 && v->said.err == 0) {
        leave_way(v);
        v->state = VISIT_ASKED;
        v->cfg.lost(v->cfg.data, v);
        return;
    }
    if (v->way->used && v->way->heard.len == 0) { /* it closed as we asked: clients ask anew */
        visit_close(v);
        return;
    }
    web_put_invalid_response(v->rq.host, buf_blob(&v->way->heard), &v->down.b);
    leave_way(v);
    visit_say(v);
}

/* 1: the last head of the answer is there; 0: more of it has to come; -ERR_MALFORMED. */
static int read_answer(struct visit *v)
{
    struct http1_head h;
    struct buf *heard = &v->way->heard;
    int rc;
    while ((rc = http1_read_answer_tolerant(heard, blob_str(v->method), &h)) == 1) {
        bool last = h.status >= 200 || h.status == 101;
        if (h.status == 101 && !v->asked_upgrade) {
            return -ERR_MALFORMED;
        }
        /* A sign-in that holds for a connection has to begin again on the next one. */
        v->keeps = v->keeps && h.framing != HTTP1_TO_END && (h.keeps || h.status != 401);
        v->site_keeps = h.keeps;
        v->chunked = h.framing == HTTP1_CHUNKED;
        if (last || !v->old) {
            http1_put_answer_with(&h, v->old, v->keeps || !last, v->cfg.put_field, v->cfg.data,
                                  &v->down.b);
        }
        v->wraps = h.framing == HTTP1_TO_END && !v->old &&
                   http1_value(&h, "Transfer-Encoding").len == 0;
        if (v->wraps) {
            v->down.b.len -= 2; /* the empty line */
            buf_add_str(&v->down.b, "Transfer-Encoding: chunked\r\n\r\n");
        }
        http1_body_begin(&h, &v->answers);
        drop(heard, h.len);
        if (last) {
            v->state = h.status == 101 ? VISIT_RAW : v->state;
            return 1;
        }
    }
    return rc;
}

static void pass_down(struct visit *v)
{
    struct way *w = v->way;
    struct blob piece;
    size_t taken = 0;
    if (!v->answering && !v->down.busy) {
        int rc = read_answer(v);
        v->answering = rc == 1;
        if (rc < 0 || (rc == 0 && w->ended)) {
            no_answer(v);
            return;
        }
    }
    while (v->answering && !v->down.busy && w->heard.len > 0 && v->down.b.len < READ_ON_BELOW) {
        const bool keeps_chunks = v->chunked && !v->old && v->state != VISIT_RAW;
        if (v->state == VISIT_RAW) {
            piece = buf_blob(&w->heard);
            taken = piece.len;
        } else if (http1_body_copy(&v->answers, buf_blob(&w->heard),
                                   keeps_chunks ? &v->down.b : NULL, &piece, &taken) != 0) {
            break_off(v);
            return;
        }
        if (taken == 0) {
            break;
        }
        if (v->wraps) {
            buf_addf(&v->down.b, "%zx\r\n", piece.len);
        }
        if (!keeps_chunks) {
            buf_add(&v->down.b, piece.data, piece.len);
        }
        buf_add_str(&v->down.b, v->wraps ? "\r\n" : "");
        drop(&w->heard, taken);
    }
    flow_send(&v->down, v->client, on_down, v);
}

/* An answer that ends with its connection is whole when the tunnel says that nothing broke, which it does once we have ended,
 * too. */
static void end_with_way(struct visit *v)
{
    struct way *w = v->way;
    if (!w->ended || w->heard.len > 0 || w->up.busy) {
        return;
    }
    if (!w->told) {
        shut_way(w);
    } else if (w->rc != 0) {
        break_off(v);
    } else if (v->wraps) {
        v->wraps = false;
        buf_add_str(&v->down.b, "0\r\n\r\n");
        flow_send(&v->down, v->client, on_down, v);
    } else {
        finish(v);
    }
}

/* Once all that was heard of the answer is with the client. */
static void look_for_end(struct visit *v)
{
    struct way *w = v->way;
    if (!v->answering || v->down.busy) {
        return;
    }
    if (v->state == VISIT_RAW || v->answers.framing == HTTP1_TO_END) {
        end_with_way(v);
    } else if (!v->answers.over && w->ended && w->heard.len == 0) {
        break_off(v);
    } else if (v->answers.over && (!v->keeps || !v->asks.over)) {
        finish(v);
    } else if (v->answers.over && !w->up.busy) {
        w->used = true;
        if (!v->site_keeps) {
            leave_way(v);
        }
        v->state = VISIT_READS;
        v->reads_ms = uv_now(v->cfg.loop);
        read_request(v);
    }
}

static void on_heard(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct way *w = container_of((union pair_end *)s, struct way, pipe);
    if (w->v == NULL) {
        return;
    }
    if (n < 0) {
        (void)uv_read_stop(s);
        w->reading = false;
        w->ended = true;
    } else {
        buf_add(&w->heard, buf->base, (size_t)n);
    }
    go_on(w->v);
}

/* --- both --- */

static void read_on(struct visit *v)
{
    size_t head = v->state == VISIT_READS ? HTTP1_HEAD_MAX : 0;
    /* What is asked for is a view into what was read. */
    bool want = !v->client_ended && v->state != VISIT_ASKED && v->in.len < READ_ON_BELOW + head;
    if (want != v->reading) {
        v->reading = want;
        (void)(want ? uv_read_start(v->client, on_alloc, on_read) : uv_read_stop(v->client));
    }
    struct way *w = v->way;
    head = v->answering ? 0 : HTTP1_HEAD_MAX;
    want = w != NULL && w->open && !w->ended && w->heard.len < READ_ON_BELOW + head;
    if (w != NULL && want != w->reading) {
        w->reading = want;
        uv_stream_t *s = (uv_stream_t *)&w->pipe;
        (void)(want ? uv_read_start(s, on_alloc, on_heard) : uv_read_stop(s));
    }
}

static bool passes(const struct visit *v)
{
    return !v->closing && (v->state == VISIT_PASSES || v->state == VISIT_RAW);
}

static void go_on(struct visit *v)
{
    if (v->state == VISIT_READS && !v->closing) {
        read_request(v);
    }
    if (passes(v)) {
        pass_up(v);
    }
    if (passes(v)) {
        pass_down(v);
    }
    if (passes(v)) {
        look_for_end(v);
    }
    if (!v->closing && v->state != VISIT_LENT) {
        read_on(v);
    }
}

/* --- to a site --- */

/* What was said to a site that is gone. */
static void say_again(struct visit *v)
{
    buf_add(&v->way->up.b, v->said.data, v->said.len);
    v->state = VISIT_PASSES;
    go_on(v);
}

static void begin_request(struct visit *v)
{
    if (v->head_said) {
        say_again(v);
        return;
    }
    const struct http1_head *h = &v->rq.head;
    text_copy(v->method, sizeof v->method, h->method);
    v->old = h->minor == 0;
    v->keeps = h->keeps && !v->old;
    v->asked_upgrade = h->websocket;
    v->answering = false;
    http1_body_begin(h, &v->asks);
    const size_t before = v->way->up.b.len;
    if (v->cfg.put_head != NULL) {
        v->cfg.put_head(v->cfg.data, &v->rq, &v->way->up.b);
    } else {
        web_put_head(&v->rq, &v->way->up.b);
    }
    buf_clear(&v->said);
    if (web_may_repeat(&v->rq) || (v->cfg.may_repeat != NULL && v->cfg.may_repeat(v->cfg.data))) {
        keep_said(v, blob_of(v->way->up.b.data + before, v->way->up.b.len - before));
    } else {
        v->said.err = -ERR_UNSUPPORTED;
    }
    drop(&v->in, h->len);
    v->head_said = true;
    v->state = VISIT_PASSES;
    go_on(v);
}

static void lend(struct visit *v, struct tunnel_stream *s, struct blob *ret_first)
{
    static char yes[] = "HTTP/1.1 200 Connection established\r\n\r\n";
    uv_buf_t b = uv_buf_init(yes, sizeof yes - 1);
    (void)uv_try_write(v->client, &b, 1); /* the first that is sent there: it has room */
    drop(&v->in, v->rq.head.len);
    *ret_first = buf_blob(&v->in);
    s->in = s->out = s->handles = v->client;
    s->free_handles = free;
    v->state = VISIT_LENT;
}

/* Windows makes a socket pair from a TCP connection. */
static void open_pair_end(uv_loop_t *loop, union pair_end *end, int fd)
{
    if (OS_IS_WINDOWS) {
        CHECK(uv_tcp_init(loop, &end->tcp) == 0 && uv_tcp_open(&end->tcp, (uv_os_sock_t)fd) == 0);
    } else {
        CHECK(uv_pipe_init(loop, &end->unix_socket, 0) == 0 &&
              uv_pipe_open(&end->unix_socket, fd) == 0);
    }
}

/* Gives the stream one end of a new pair, and returns the other end. */
static int pair_stream(uv_loop_t *loop, struct tunnel_stream *s)
{
    int pair[2];
    union pair_end *other = xcalloc(1, sizeof *other);
    CHECK(os_socket_pair(pair) == 0 && os_socket_set_nonblocking(pair[1]) == 0);
    open_pair_end(loop, other, pair[0]);
    s->in = s->out = (uv_stream_t *)other;
    s->handles = other;
    s->free_handles = free;
    return pair[1];
}

static void on_opened(void *data, struct tunnel_stream *s, struct blob *ret_first)
{
    struct way *w = data;
    if (w->v != NULL && w->v->rq.connect) {
        lend(w->v, s, ret_first);
        return;
    }
    int fd = s->socket != NULL ? *s->socket : pair_stream(w->loop, s);
    if (w->v != NULL && w->v->cfg.unseal != NULL) {
        fd = w->v->cfg.unseal(w->v->cfg.data, fd);
    }
    if (w->v == NULL || fd < 0) { /* the program did not wait; or no files are left */
        if (fd >= 0) {
            os_socket_close(fd);
        }
        return;
    }
    open_pair_end(w->loop, &w->pipe, fd);
    w->open = true;
    begin_request(w->v);
}

static void on_stream_ended(void *data, int rc, const char *detail)
{
    struct way *w = data;
    struct visit *v = w->v;
    w->told = true;
    w->rc = rc;
    if (v != NULL && v->state == VISIT_LENT) {
        visit_free(v);
    } else if (v != NULL && w->open) {
        go_on(v);
        return;
    } else if (v != NULL) {
        leave_way(v);
        v->cfg.refused(v->cfg.data, v, rc, detail);
    }
    way_free(w);
}

bool visit_is_at(const struct visit *v, const char *site_id)
{
    const struct way *w = v->way;
    return w != NULL && w->open && !w->ended && !w->told && w->heard.len == 0 && !v->rq.connect &&
           strcmp(w->site, site_id) == 0;
}

void visit_leave_site(struct visit *v)
{
    leave_way(v);
}

static void add_to_tunnel(void *to, const struct tunnel_stream *s)
{
    tunnel_add(to, s);
}

void visit_pass(struct visit *v, struct tunnel *t, const char *site_id)
{
    visit_pass_by(v, add_to_tunnel, t, site_id);
}

void visit_pass_by(struct visit *v, visit_add add, void *to, const char *site_id)
{
    if (visit_is_at(v, site_id)) {
        begin_request(v);
        return;
    }
    leave_way(v);
    struct way *w = xcalloc(1, sizeof *w);
    *w = (struct way){.v = v, .loop = v->cfg.loop};
    (void)snprintf(w->site, sizeof w->site, "%s", site_id);
    buf_init(&w->heard, BUFFER_MAX);
    buf_init(&w->up.b, BUFFER_MAX + (v->cfg.lost == NULL ? 0 : SAID_MAX));
    v->way = w;
    add(to, &(struct tunnel_stream){.data = w, .opened = on_opened, .ended = on_stream_ended});
}

/* --- open --- */

uint64_t visit_idle_ms(const struct visit *v)
{
    return v->state == VISIT_READS || v->state == VISIT_ENDS ? uv_now(v->cfg.loop) - v->reads_ms
                                                             : 0;
}

const struct web_request *visit_request(const struct visit *v)
{
    return &v->rq;
}

struct visit *visit_open(const struct visit_config *cfg, uv_stream_t *client)
{
    struct visit *v = xcalloc(1, sizeof *v);
    *v = (struct visit){.cfg = *cfg, .client = client, .reads_ms = uv_now(cfg->loop)};
    client->data = v;
    buf_init(&v->in, BUFFER_MAX);
    buf_init(&v->said, SAID_MAX);
    buf_init(&v->down.b, 8u << 20); /* of the list for browsers, too */
    read_on(v);
    return v;
}
