#include "admin/server/carry.h"

#include "base/clock.h"
#include "base/net/poll_events.h"
#include "base/net/record_queue.h"
#include "wire/http/carrier.h"
#include "wire/http/websocket.h"

#include <errno.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#define AT_ONCE 16 /* messages, before others have their turn */
#define READS_AT_ONCE 4
#define LOOK_MS 5000
#define SILENT_MS 30000 /* a node that has a session there speaks more often */
#define SOCKET_BYTES 65536
#define QUEUED_MAX_BYTES (64U << 20) /* of all connections */

struct carried {
    struct carry *c;
    struct share_hold share;
    int fd, relay;
    uv_poll_t fd_poll, relay_poll;
    int fd_events, relay_events;
    uv_timer_t timer;
    unsigned handles;
    bool closing;
    uint64_t heard_ms, sent_ms; /* of the node; to the other end */
    void *data;
    void (*ended)(void *data);
    LIST_ENTRY(carried) link;
    struct buf first;          /* came with the request */
    struct record_queue queue; /* bursts for the other end */
    struct record_queue
        unsent; /* bursts for the relay, which is full; the WebSocket is not read meanwhile */
    bool was_fast;
    struct websocket_reader in;
    struct websocket_reply reply;
    uint8_t out[WEBSOCKET_HEAD_MAX + CARRIER_BURST_MAX];
    const uint8_t *out_at;
    size_t out_left;
};

struct carry {
    uv_loop_t *loop;
    int (*open_relay)(const struct addr *client);
    char node_id[UUID_TEXT_MAX];
    struct share_table shares;
    size_t queued_bytes;
    uint8_t burst[CARRIER_BURST_MAX], read[SOCKET_BYTES];
    LIST_HEAD(, carried) all;
};

struct carry *carry_new(uv_loop_t *loop, int (*open_relay)(const struct addr *client),
                        const struct uuid *node_id)
{
    struct carry *c = xcalloc(1, sizeof *c);
    c->loop = loop;
    c->open_relay = open_relay;
    c->shares = (struct share_table){
        .what = "HTTPS fallback connections", .limit = CARRY_MAX, .party_max = CARRY_FROM_ONE_MAX};
    uuid_format(node_id, c->node_id);
    LIST_INIT(&c->all);
    return c;
}

void carry_free(struct carry *c)
{
    CHECK(c == NULL || c->shares.used == 0);
    free(c);
}

bool carry_has_room(struct carry *c, const struct addr *from)
{
    const struct share_party source = share_party_of_address(from);
    struct share_hold trial = {.holder = NULL};
    const int rc = share_take(&c->shares, &source, &trial, NULL);
    share_release(&trial);
    return rc == 0;
}

void carry_read_shares(const struct carry *c, struct share_status *ret)
{
    share_table_status(&c->shares, ret);
}

/* --- the end --- */

static void on_handle_closed(uv_handle_t *h)
{
    struct carried *k = h->data;
    if (--k->handles == 0) {
        if (k->relay >= 0) {
            (void)close(k->relay);
        }
        buf_fini(&k->first);
        k->c->queued_bytes -= k->queue.bytes;
        record_queue_fini(&k->queue);
        record_queue_fini(&k->unsent);
        share_release(&k->share);
        free(k);
    }
}

static void end(struct carried *k)
{
    if (k->closing) {
        return;
    }
    k->closing = true;
    LIST_REMOVE(k, link);
    uv_close((uv_handle_t *)&k->fd_poll, on_handle_closed);
    if (k->relay >= 0) {
        uv_close((uv_handle_t *)&k->relay_poll, on_handle_closed);
    }
    uv_close((uv_handle_t *)&k->timer, on_handle_closed);
    k->ended(k->data); /* the file is not polled any more */
}

void carry_close(struct carry *c)
{
    while (!LIST_EMPTY(&c->all)) {
        end(LIST_FIRST(&c->all));
    }
}

/* --- to the other end --- */

static void on_fd(uv_poll_t *p, int status, int events);
static void on_relay(uv_poll_t *p, int status, int events);

/* Frames the reply to a Ping or Close, or the next burst, once no other frame is being sent. Returns whether a frame waits. */
static bool has_output(struct carried *k)
{
    uint8_t *payload = k->out + WEBSOCKET_HEAD_MAX;
    if (k->out_left == 0 && k->reply.due) {
        k->reply.due = false;
        memcpy(payload, k->reply.payload, k->reply.len);
        k->out_at = websocket_frame(k->reply.kind, NULL, payload, k->reply.len);
        k->out_left = (size_t)(payload + k->reply.len - k->out_at);
    } else if (k->out_left == 0 && k->queue.bytes > 0 && k->reply.kind != WEBSOCKET_CLOSE) {
        k->sent_ms = clock_mono_ms();
        const size_t len = record_queue_take(&k->queue, k->sent_ms, payload, CARRIER_BURST_MAX);
        k->c->queued_bytes -= RECORD_OVERHEAD_BYTES + len;
        k->out_at = websocket_frame(WEBSOCKET_BINARY, NULL, payload, len);
        k->out_left = (size_t)(payload + len - k->out_at);
    }
    return k->out_left > 0;
}

/* Whether the connection is so fast that the UDP socket and the queue together hold too little for its bursts. */
static bool needs_longer_queue(const struct carried *k)
{
    return CARRY_UDP_BYTES + k->queue.bytes < record_queue_allowance(&k->queue, clock_mono_ms());
}

static bool takes_bursts(const struct carried *k)
{
    return k->out_left == 0 || (k->c->queued_bytes < QUEUED_MAX_BYTES && needs_longer_queue(k));
}

static void watch_both(struct carried *k)
{
    const bool has_unsent = k->unsent.bytes > 0;
    poll_for(&k->fd_poll, &k->fd_events,
             (has_unsent ? 0 : UV_READABLE) | (k->out_left > 0 ? UV_WRITABLE : 0), on_fd);
    poll_for(&k->relay_poll, &k->relay_events,
             (takes_bursts(k) ? UV_READABLE : 0) | (has_unsent ? UV_WRITABLE : 0), on_relay);
}

/* While the queue is full, packets wait in their socket, which loses what is too much. */
static void flush(struct carried *k)
{
    while (has_output(k)) {
        ssize_t n = send(k->fd, k->out_at, k->out_left, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN && errno != EINTR) {
            end(k);
            return;
        }
        if (n <= 0) {
            break;
        }
        k->out_at += n;
        k->out_left -= (size_t)n;
    }
    if (k->out_left == 0 && k->reply.kind == WEBSOCKET_CLOSE) {
        end(k);
    } else {
        watch_both(k);
    }
}

/* The payload stands behind WEBSOCKET_HEAD_MAX. */
static void say(struct carried *k, enum websocket_kind kind, size_t len)
{
    uint8_t *payload = k->out + WEBSOCKET_HEAD_MAX;
    k->out_at = websocket_frame(kind, NULL, payload, len);
    k->out_left = (size_t)(payload + len - k->out_at);
    k->sent_ms = clock_mono_ms();
    flush(k);
}

/* Returns false if the relay is full. A burst that fails otherwise is lost, as on any link. */
static bool send_burst(const struct carried *k, struct blob burst)
{
    return send(k->relay, burst.data, burst.len, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0 ||
           errno != EAGAIN;
}

static void on_relay(uv_poll_t *p, int status, int events)
{
    struct carried *k = p->data;
    (void)events;
    while (k->unsent.bytes > 0 && send_burst(k, record_queue_peek(&k->unsent))) {
        (void)record_queue_take(&k->unsent, 0, k->c->burst, 0);
    }
    for (int i = 0; i < AT_ONCE && !k->closing && takes_bursts(k); i++) {
        const ssize_t n = recv(k->relay, k->c->burst, sizeof k->c->burst, MSG_DONTWAIT);
        if (n <= 0) {
            status = n == 0 ? UV_EOF : status;
            break;
        }
        k->heard_ms = clock_mono_ms();
        record_queue_put(&k->queue, blob_str(""), blob_of(k->c->burst, (size_t)n));
        k->c->queued_bytes += RECORD_OVERHEAD_BYTES + (size_t)n;
        flush(k);
    }
    if (status < 0 || k->closing) {
        end(k);
        return;
    }
    if (!k->was_fast && needs_longer_queue(k)) {
        k->was_fast = send_burst(k, blob_str(CARRY_FAST));
    }
    watch_both(k); /* The room may have gone since the last flush. */
}

/* --- to the node --- */

static void deliver(struct carried *k, struct blob burst)
{
    if (carrier_size(burst) > 0 && (k->unsent.bytes > 0 || !send_burst(k, burst))) {
        record_queue_put(&k->unsent, blob_str(""), burst);
        watch_both(k);
    }
}

static void on_message(struct carried *k, enum websocket_kind kind, struct blob m)
{
    switch (kind) {
        case WEBSOCKET_BINARY:
            deliver(k, m);
            break;
        case WEBSOCKET_PING:
        case WEBSOCKET_CLOSE:
            websocket_reply_to(&k->reply, kind, m);
            flush(k);
            break;
        case WEBSOCKET_MORE:
        case WEBSOCKET_TEXT:
        case WEBSOCKET_PONG:
            break;
    }
}

static void take(struct carried *k, struct blob in)
{
    enum websocket_kind kind;
    struct blob m;
    size_t used = 0;
    int rc = 1;
    for (; rc == 1 && !k->closing; in = blob_of(in.data + used, in.len - used)) {
        rc = websocket_read(&k->in, in, &used, &kind, &m);
        if (rc < 0) {
            end(k);
        } else if (rc == 1) {
            on_message(k, kind, m);
        }
    }
}

static void on_fd(uv_poll_t *p, int status, int events)
{
    struct carried *k = p->data;
    uint8_t *bytes = k->c->read;
    (void)status;
    if ((events & UV_WRITABLE) != 0) {
        flush(k);
    }
    for (int i = 0; i < READS_AT_ONCE && !k->closing && k->unsent.bytes == 0; i++) {
        ssize_t n = recv(k->fd, bytes, sizeof k->c->read, MSG_DONTWAIT);
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            break;
        }
        if (n <= 0) {
            end(k);
        } else {
            take(k, blob_of(bytes, (size_t)n));
        }
    }
}

static void on_look(uv_timer_t *t)
{
    struct carried *k = t->data;
    uint64_t now_ms = clock_mono_ms();
    if (now_ms - k->heard_ms > SILENT_MS) {
        end(k);
    } else if (now_ms - k->sent_ms > CARRIER_PING_MS && k->out_left == 0) {
        say(k, WEBSOCKET_PING, 0);
    }
}

/* --- the beginning --- */

/* Not inside carry_begin: whoever called it could not hear of an end yet. */
static void on_begin(uv_timer_t *t)
{
    struct carried *k = t->data;
    size_t len = strlen(k->c->node_id);
    if (k->relay < 0) {
        end(k);
        return;
    }
    CHECK(uv_timer_start(&k->timer, on_look, LOOK_MS, LOOK_MS) == 0);
    memcpy(k->out + WEBSOCKET_HEAD_MAX, k->c->node_id, len);
    say(k, WEBSOCKET_TEXT, len);
    take(k, buf_blob(&k->first));
}

void carry_begin(struct carry *c, int fd, struct blob first, const struct addr *from, void *data,
                 void (*ended)(void *data))
{
    const int bytes = SOCKET_BYTES;
    struct carried *k = xcalloc(1, sizeof *k);
    k->c = c;
    const struct share_party source = share_party_of_address(from);
    share_count(&c->shares, &source, &k->share);
    k->fd = fd;
    k->data = data;
    k->ended = ended;
    k->heard_ms = clock_mono_ms();
    buf_init(&k->first, first.len);
    buf_add(&k->first, first.data, first.len);
    websocket_reader_init(&k->in, true);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes); /* more would be a queue */
    CHECK(uv_poll_init(c->loop, &k->fd_poll, fd) == 0);
    CHECK(uv_timer_init(c->loop, &k->timer) == 0);
    k->handles = 2;
    k->relay = c->open_relay(from);
    if (k->relay >= 0) {
        CHECK(uv_poll_init(c->loop, &k->relay_poll, k->relay) == 0);
        k->handles++;
    }
    k->fd_poll.data = k->relay_poll.data = k->timer.data = k;
    CHECK(uv_timer_start(&k->timer, on_begin, 0, 0) == 0);
    LIST_INSERT_HEAD(&c->all, k, link);
}
