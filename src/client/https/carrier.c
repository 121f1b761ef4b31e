/* The thread connects (carrier_dial.c), and carries packets until the WebSocket or the record pipe
 * ends. If no address works, it closes the record pipe, and the fabric retries later.
 *
 * What TCP does not take soon is not queued here but lost, as on any link, so that QUIC's congestion control sees it. */
#include "client/https/carrier.h"

#include "client/https/carrier_dial.h"
#include "client/login/api_addresses.h"
#include "base/clock.h"
#include "base/os/network.h"
#include "base/os/socket.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/thread.h"
#include "wire/http/carrier.h"
#include "wire/http/websocket.h"

#include <curl/curl.h>
#include <errno.h>

#define STALLED_MS 3000
#define COUNT_REPAIRS_MS 100
#define READS_AT_ONCE 32

struct way {
    struct carrier *c;
    CURL *curl;
    struct websocket_reader in;
    struct websocket_reply reply;
    uint8_t raw[16384];
    uint8_t out[WEBSOCKET_HEAD_MAX + CARRIER_BURST_MAX];
    const uint8_t *out_at;
    size_t out_left;
    uint64_t sent_ms, received_ms, counted_ms;
};

/* The fabric has closed its end. */
static bool is_unwanted(const struct carrier *c)
{
    return record_pipe_peer_closed(c->pipe, RECORD_END_THREAD);
}

/* --- packets --- */

/* The payload stands behind WEBSOCKET_HEAD_MAX. */
static void frame(struct way *w, enum websocket_kind kind, size_t len)
{
    uint8_t mask[4];
    uint8_t *payload = w->out + WEBSOCKET_HEAD_MAX;
    rng_bytes(mask, sizeof mask);
    w->out_at = websocket_frame(kind, mask, payload, len);
    w->out_left = (size_t)(payload + len - w->out_at);
    w->sent_ms = clock_mono_ms();
}

static bool flush(struct way *w)
{
    while (w->out_left > 0 || w->reply.due) {
        size_t n = 0;
        if (w->out_left == 0) {
            w->reply.due = false;
            memcpy(w->out + WEBSOCKET_HEAD_MAX, w->reply.payload, w->reply.len);
            frame(w, w->reply.kind, w->reply.len);
        }
        CURLcode code = curl_easy_send(w->curl, w->out_at, w->out_left, &n);
        if (code != CURLE_OK) {
            return code == CURLE_AGAIN;
        }
        w->out_at += n;
        w->out_left -= n;
    }
    return true;
}

static void on_hello(struct way *w, struct blob text)
{
    char id[UUID_TEXT_MAX] = "";
    struct uuid node;
    static const uint8_t head[CARRIER_HEAD] = {0};
    if (text.len < sizeof id) {
        memcpy(id, text.data, text.len);
    }
    if (uuid_parse(id, &node) == 0) {
        record_pipe_send(w->c->pipe, RECORD_END_THREAD, blob_of(head, sizeof head),
                         blob_of(node.b, sizeof node.b));
    }
}

static bool on_message(struct way *w, enum websocket_kind kind, struct blob m)
{
    switch (kind) {
        case WEBSOCKET_BINARY:
            if (carrier_size(m) > 0) {
                record_pipe_send(w->c->pipe, RECORD_END_THREAD, blob_str(""), m);
            }
            return true;
        case WEBSOCKET_TEXT:
            on_hello(w, m);
            return true;
        case WEBSOCKET_PING:
            websocket_reply_to(&w->reply, kind, m);
            return flush(w);
        case WEBSOCKET_MORE:
        case WEBSOCKET_PONG:
            return true;
        case WEBSOCKET_CLOSE:
            websocket_reply_to(&w->reply, kind, m);
            (void)flush(w); /* The connection ends whether or not the reply is sent. */
            return false;
    }
    return false;
}

static bool take(struct way *w, struct blob in)
{
    enum websocket_kind kind;
    struct blob m;
    size_t used = 0;
    int rc = 1;
    for (; rc == 1; in = blob_of(in.data + used, in.len - used)) {
        rc = websocket_read(&w->in, in, &used, &kind, &m);
        if (rc < 0 || (rc == 1 && !on_message(w, kind, m))) {
            return false;
        }
    }
    return true;
}

/* *ret_more: there may be more that poll(2) does not see, for TLS has it. */
static bool read_tcp(struct way *w, bool *ret_more)
{
    for (int i = 0; i < READS_AT_ONCE; i++) {
        size_t n = 0;
        CURLcode code = curl_easy_recv(w->curl, w->raw, sizeof w->raw, &n);
        if (code == CURLE_AGAIN) {
            *ret_more = false;
            return true;
        }
        if (code != CURLE_OK || n == 0 || !take(w, blob_of(w->raw, n))) {
            return false;
        }
        w->received_ms = clock_mono_ms();
    }
    *ret_more = true;
    return true;
}

/* Sets *more if records may be left that the connection could take now. */
static bool read_packets(struct way *w, bool *more)
{
    for (int i = 0; i < READS_AT_ONCE && w->out_left == 0; i++) {
        ssize_t n = record_pipe_receive(w->c->pipe, RECORD_END_THREAD, w->out + WEBSOCKET_HEAD_MAX,
                                        CARRIER_BURST_MAX);
        if (n <= 0) {
            return n == 0;
        }
        frame(w, WEBSOCKET_BINARY, (size_t)n);
        if (!flush(w)) {
            return false;
        }
    }
    *more = *more || w->out_left == 0;
    return true;
}

static void count_repairs(struct way *w, int tcp)
{
    if (w->received_ms - w->counted_ms >= COUNT_REPAIRS_MS) {
        w->counted_ms = w->received_ms;
        atomic_store(&w->c->tcp_repairs, os_tcp_repairs(tcp));
    }
}

static void carry(void *data, const struct carrier_link *link)
{
    struct way *w = data;
    const int on = 1;
    bool more = true;
    w->curl = link->curl;
    bool goes_on = take(w, carrier_link_rest(link));
    (void)os_setsockopt(link->tcp, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    os_tcp_limit_unsent(link->tcp, CARRIER_UNSENT_MAX);
    w->sent_ms = w->received_ms = clock_mono_ms();
    while (goes_on) {
        short out = w->out_left > 0 ? POLLOUT : 0;
        int n = carrier_link_poll(link, (short)(POLLIN | out), more ? 0 : CARRIER_PING_MS);
        goes_on = (n >= 0 || errno == EINTR) && !is_unwanted(w->c) && flush(w) &&
                  read_tcp(w, &more) && read_packets(w, &more);
        count_repairs(w, link->tcp);
        if (w->out_left == 0 && clock_mono_ms() - w->sent_ms >= CARRIER_PING_MS) {
            frame(w, WEBSOCKET_PING, 0);
        }
    }
    w->c->stalled = clock_mono_ms() - w->received_ms >= STALLED_MS;
}

/* --- the thread --- */

static void connect_and_use(struct carrier *c,
                            void (*use)(void *data, const struct carrier_link *link))
{
    struct way *w = xcalloc(1, sizeof *w);
    w->c = c;
    websocket_reader_init(&w->in, false);
    carrier_dial(c, &(struct carrier_user){.target = CARRIER_TARGET, .data = w, .carry = use});
    free(w);
}

static void *run(void *arg)
{
    struct carrier *c = arg;
    connect_and_use(c, carry);
    atomic_store(&c->ended, true);
    record_pipe_close(c->pipe, RECORD_END_THREAD);
    return NULL;
}

void carrier_check(const struct carrier_plan *plan, struct carrier_report *ret)
{
    struct carrier *c = xcalloc(1, sizeof *c);
    c->plan = *plan;
    c->pipe = record_pipe_new();
    if (c->pipe == NULL) {
        c->report.failure = CARRIER_UNREACHABLE;
        (void)errmsg_set(&c->report.why, 0, "this process cannot open another socket");
    } else {
        connect_and_use(c, NULL);
        record_pipe_close(c->pipe, RECORD_END_THREAD);
        record_pipe_close(c->pipe, RECORD_END_LOOP);
    }
    *ret = c->report;
    free(c);
}

void carrier_plan_of_context(const struct context *at, struct carrier_plan *ret)
{
    struct api_addresses learned;
    *ret = (struct carrier_plan){.root_len = at->root_len};
    memcpy(ret->root, at->root, at->root_len);
    text_copy(ret->addresses, sizeof ret->addresses, blob_str(at->address));
    api_addresses_read(at, &learned);
    for (size_t i = 0; i < learned.count; i++) {
        const size_t len = strlen(ret->addresses);
        fallback_add(ret->addresses, blob_str(learned.of[i]));
        ret->root_only_count += strlen(ret->addresses) > len;
    }
}

struct record_pipe *carrier_open(struct carrier *c, const struct carrier_plan *plan)
{
    if (c->started && !atomic_load(&c->ended)) {
        return NULL;
    }
    carrier_close(c);
    c->pipe = record_pipe_new();
    if (c->pipe == NULL) {
        return NULL;
    }
    c->plan = *plan;
    c->started = true;
    atomic_store(&c->ended, false);
    atomic_store(&c->tcp_repairs, 0);
    c->thread = thread_start(run, c);
    return c->pipe;
}

void carrier_close(struct carrier *c)
{
    if (c->started) {
        (void)pthread_join(c->thread, NULL);
        c->started = false;
    }
}
