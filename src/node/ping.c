/* node.ping: the client of the synthetic services.
 *
 *     here_node_ping -> resolve the node and the relay -> begin
 *     begin -> next_echo -> on_echo -> ... `count` times -> start_bulk, when bytes are wanted -> finish
 *     no way at first -> wait_for_way, while the overlay looks for one -> next_echo
 *     ending early: no such node, no way, a refusal, the deadline, the node stops -> finish with that
 *
 * The answer says which way the session went at the end: directly, or relayed, and over which neighbour. */
#include "node/synthetic.h"

#include "node/overlay/route_id.h"

#include "base/clock.h"
#include "base/log.h"

#define COUNT_MAX 1000
#define BYTES_MAX (1LL << 30)
#define PINGS_MAX 16
#define PAUSE_NS 100000000ULL /* a longer pause is worth a line of the log */
#define ECHO_TIMEOUT_MS 5000
#define BULK_BODY 60000
#define PACE_MS_MAX 10000
/* A node asks relays for a way only when it first needs it. */
#define WAY_WAIT_MS 5000
#define WAY_TRY_MS 100

struct ping {
    struct node *n;
    struct admin_call *c;
    struct uuid to, via;
    bool pinned;
    bool opaque; /* the caller named a route or a selector, and is not told where that leads */
    int64_t count, size, bytes;
    uint64_t began_ns, deadline_ns;
    /* echo */
    struct fabric_call call;
    struct buf body;
    int64_t sent, received;
    uint64_t started_ns;
    uint64_t rtt_us[COUNT_MAX];
    /* bulk */
    struct fabric_stream *stream;
    int64_t queued, acked;
    int64_t pace_ms; /* bodies are sent one at a time at this interval; 0: as fast as possible */
    uint64_t bulk_started_ns, last_ack_ns, gap_ns, bulk_ns;
    uv_timer_t timer;
};

static uint8_t zeros[SYNTHETIC_BODY_MAX];

/* --- the answer --- */

struct seen_way {
    const struct uuid *id;
    bool found, relayed;
    struct uuid via;
};

static void look_at(void *data, const struct fabric_session_info *info)
{
    struct seen_way *w = data;
    if (uuid_equal(&info->peer.identity.node_id, w->id)) {
        w->found = true;
        w->relayed = info->relayed;
        w->via = info->via;
    }
}

static int compare_rtt(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

uint64_t synthetic_quantile(const uint64_t *sorted, int64_t n, unsigned percent)
{
    return sorted[(n * percent + 99) / 100 - 1];
}

static void put_result(struct ping *p, struct mp_writer *w, struct mp_doc *d)
{
    struct seen_way way = {.id = &p->to};
    if (!p->n->stopping) {
        fabric_sessions(p->n->fabric, look_at, &way);
    }
    mp_doc_uuid(w, d, "node_id", p->opaque ? &UUID_NIL : &p->to);
    mp_doc_str(w, d, "path", !way.found ? NULL : way.relayed ? "relayed" : "direct");
    mp_doc_uuid(w, d, "via", way.relayed && !p->opaque ? &way.via : &UUID_NIL);
    mp_doc_int(w, d, "sent", p->sent);
    mp_doc_int(w, d, "received", p->received);
    if (p->received > 0) {
        qsort(p->rtt_us, (size_t)p->received, sizeof p->rtt_us[0], compare_rtt);
        mp_doc_int(w, d, "rtt_min_us", (int64_t)p->rtt_us[0]);
        mp_doc_int(w, d, "rtt_median_us", (int64_t)p->rtt_us[p->received / 2]);
        mp_doc_int(w, d, "rtt_p99_us", (int64_t)synthetic_quantile(p->rtt_us, p->received, 99));
        mp_doc_int(w, d, "rtt_max_us", (int64_t)p->rtt_us[p->received - 1]);
    }
    if (p->bytes > 0) {
        mp_doc_int(w, d, "bytes", p->acked);
        mp_doc_int(w, d, "bytes_per_second",
                   p->bulk_ns > 0 ? (int64_t)((double)p->acked * 1e9 / (double)p->bulk_ns) : 0);
        mp_doc_int(w, d, "longest_gap_ms", (int64_t)(p->gap_ns / 1000000));
    }
}

static void on_timer_closed(uv_handle_t *h)
{
    struct ping *p = h->data;
    buf_fini(&p->body);
    free(p);
}

/* detail: what to tell besides the error, or NULL. */
static void finish(struct ping *p, int rc, const char *detail)
{
    struct node *n = p->n;
    struct buf out;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&out, 4096);
    mp_writer_init(&w, &out);
    mp_doc_begin(&w, &d);
    if (rc != 0) {
        mp_doc_str(&w, &d, "detail", detail != NULL ? detail : err_text(rc));
    }
    put_result(p, &w, &d);
    mp_doc_end(&w, &d);
    n->kind->answer(p->c, rc, buf_blob(&out));
    buf_fini(&out);
    if (p->pinned && !n->stopping) {
        (void)fabric_peer_pin(n->fabric, &p->to, &UUID_NIL);
    }
    n->pings--;
    uv_close((uv_handle_t *)&p->timer, on_timer_closed);
}

static const char *why(int rc)
{
    switch (-rc) {
        case ERR_UNREACHABLE:
            return "no path to the target node, which has no known address and no relay: run `rap "
                   "route explain` for details, or ask an administrator to enable relays with `rap "
                   "mesh set --overlay on`";
        case ERR_DENIED:
            return "a routing intent denies the path or the test traffic, on this node or on the "
                   "target node: run `rap route explain` to identify the intent";
        case ERR_NO_SERVICE:
            return "the target node does not accept test traffic: ask an administrator to run `rap "
                   "mesh set --synthetic on` for all nodes, or `rap node set NODE --synthetic on` "
                   "for one node";
        default:
            return err_text(rc);
    }
}

/* --- bulk --- */

static void fill(struct fabric_stream *s, void *data)
{
    struct ping *p = data;
    struct buf out;
    while (p->queued < p->bytes) {
        int64_t left = p->bytes - p->queued;
        struct synthetic m = {.kind = blob_str(SYNTHETIC_KIND),
                              .sequence = (uint64_t)p->queued,
                              .body = blob_of(zeros, left < BULK_BODY ? (size_t)left : BULK_BODY)};
        buf_init(&out, SYNTHETIC_BODY_MAX + 128);
        msg_encode(&synthetic_desc, &m, &out);
        int rc = out.err != 0 ? out.err : fabric_stream_send(s, buf_blob(&out));
        buf_fini(&out);
        if (rc != 0) {
            return; /* full: drained() goes on; closed: closed() reports it */
        }
        p->queued += (int64_t)m.body.len;
        if (p->pace_ms > 0) {
            return;
        }
    }
}

static void on_bulk_closed(struct fabric_stream *s, void *data, int rc)
{
    struct ping *p = data;
    (void)s;
    p->stream = NULL;
    finish(p, rc == 0 ? -ERR_CLOSED : rc, why(rc == 0 ? -ERR_CLOSED : rc));
}

static void on_ack(struct fabric_stream *s, void *data, struct blob frame)
{
    struct ping *p = data;
    struct synthetic_ack ack;
    uint64_t now = clock_mono_ns();
    int rc = msg_decode(&synthetic_ack_desc, MSG_LENIENT, frame, &ack);
    if (rc != 0 || ack.bytes > (uint64_t)p->queued) {
        fabric_stream_reset(s, -ERR_MALFORMED);
        p->stream = NULL;
        finish(p, -ERR_MALFORMED, NULL);
        return;
    }
    uint64_t gap = now - p->last_ack_ns;
    p->gap_ns = gap > p->gap_ns ? gap : p->gap_ns;
    if (gap >= PAUSE_NS) {
        log_debug(LOG_FABRIC, "replies to test traffic were delayed", "kind=bulk ms=%llu",
                  (unsigned long long)(gap / 1000000));
    }
    p->last_ack_ns = now;
    p->acked = (int64_t)ack.bytes;
    if (p->acked >= p->bytes) {
        p->bulk_ns = now - p->bulk_started_ns;
        fabric_stream_close(s);
        p->stream = NULL;
        finish(p, 0, NULL);
    }
}

static void on_deadline(uv_timer_t *h)
{
    struct ping *p = h->data;
    if (p->stream != NULL) {
        fabric_stream_reset(p->stream, -ERR_TIMEOUT);
        p->stream = NULL;
        finish(p, -ERR_TIMEOUT, NULL);
    }
}

static void on_pace(uv_timer_t *h)
{
    struct ping *p = h->data;
    if (clock_mono_ns() >= p->deadline_ns) {
        on_deadline(h);
    } else if (p->stream != NULL && p->acked == p->queued) {
        fill(p->stream, p);
    }
}

static void start_bulk(struct ping *p)
{
    static const struct fabric_stream_vtab vtab = {
        .frame = on_ack, .closed = on_bulk_closed, .drained = fill};
    uint64_t pace_ms = (uint64_t)p->pace_ms;
    struct fabric_stream_to to = {.node_id = p->to,
                                  .service = SYNTHETIC_BULK,
                                  .bulk = true,
                                  .frame_max_bytes = SYNTHETIC_BODY_MAX + 128};
    uint64_t now = clock_mono_ns();
    p->bulk_started_ns = p->last_ack_ns = now;
    int rc = fabric_stream_open(p->n->fabric, &to, &vtab, p, &p->stream);
    if (rc != 0) {
        p->stream = NULL;
        finish(p, rc, why(rc));
        return;
    }
    uint64_t left_ms = p->deadline_ns > now ? (p->deadline_ns - now) / 1000000 : 1;
    (void)uv_timer_start(&p->timer, pace_ms > 0 ? on_pace : on_deadline,
                         pace_ms > 0 ? pace_ms : left_ms, pace_ms);
    fill(p->stream, p);
}

/* --- echo --- */

static void next_echo(struct ping *p);

static void on_way_timer(uv_timer_t *h)
{
    struct ping *p = h->data;
    if (p->n->stopping) {
        finish(p, -ERR_CANCELED, NULL);
    } else {
        next_echo(p);
    }
}

/* Whether the first echo is tried again, because there is no way yet and one may be found. */
static bool wait_for_way(struct ping *p, int rc)
{
    uint64_t now = clock_mono_ns();
    if (rc != -ERR_UNREACHABLE || p->received > 0 || p->n->mesh == NULL || p->n->stopping ||
        now - p->began_ns > WAY_WAIT_MS * 1000000ULL ||
        now + WAY_TRY_MS * 1000000ULL >= p->deadline_ns) {
        return false;
    }
    p->sent--;
    (void)uv_timer_start(&p->timer, on_way_timer, WAY_TRY_MS, 0);
    return true;
}

static void on_echo(struct fabric_call *call, int rc, struct blob body)
{
    struct ping *p = container_of(call, struct ping, call);
    if (rc == 0 && !blob_equal(body, buf_blob(&p->body))) {
        rc = -ERR_CORRUPT;
    }
    if (wait_for_way(p, rc)) {
        return;
    }
    const bool target_stops = rc == -ERR_CANCELED && !p->n->stopping;
    if (rc != 0 && rc != -ERR_TIMEOUT && rc != -ERR_CLOSED && !target_stops) {
        finish(p, rc, why(rc));
        return;
    }
    if (rc == 0) {
        uint64_t us = (clock_mono_ns() - p->started_ns) / 1000;
        p->rtt_us[p->received++] = us;
        if (us >= PAUSE_NS / 1000) {
            log_debug(LOG_FABRIC, "replies to test traffic were delayed", "kind=echo ms=%llu",
                      (unsigned long long)(us / 1000));
        }
    }
    next_echo(p);
}

static void next_echo(struct ping *p)
{
    uint64_t now = clock_mono_ns();
    if (p->sent == p->count || now >= p->deadline_ns) {
        if (p->received == 0) {
            finish(p, -ERR_TIMEOUT, "no response from the target node");
        } else if (p->bytes > 0) {
            start_bulk(p);
        } else {
            finish(p, 0, NULL);
        }
        return;
    }
    struct synthetic m = {.kind = blob_str(SYNTHETIC_KIND),
                          .sequence = (uint64_t)p->sent,
                          .body = blob_of(zeros, (size_t)p->size)};
    uint64_t left_ms = (p->deadline_ns - now) / 1000000 + 1;
    buf_clear(&p->body);
    msg_encode(&synthetic_desc, &m, &p->body);
    p->started_ns = now;
    p->sent++;
    int rc = fabric_call_start(p->n->fabric, &p->call, &p->to, SYNTHETIC_ECHO, buf_blob(&p->body),
                               left_ms < ECHO_TIMEOUT_MS ? (uint32_t)left_ms : ECHO_TIMEOUT_MS,
                               on_echo);
    if (rc != 0 && !wait_for_way(p, rc)) {
        finish(p, rc, why(rc));
    }
}

static void begin(struct ping *p)
{
    if (!uuid_is_nil(&p->via)) {
        int rc = fabric_peer_pin(p->n->fabric, &p->to, &p->via);
        if (rc != 0) {
            finish(p, rc,
                   rc == -ERR_CONFLICT
                       ? "only the target node can move this session, because it opened the "
                         "session: run the ping on the target node"
                       : "the given node is not a relay to which this node is connected: check "
                         "`rap fabric sessions`, and that the overlay is on");
            return;
        }
        p->pinned = true;
    }
    next_echo(p);
}

/* Finds out which node is meant, and over which relay. */
static int resolve(struct ping *p, struct errmsg *em)
{
    char to[SELECTOR_MAX];
    char via[64];
    struct uuid route;
    size_t prefix = strlen(ROUTE_ID_PREFIX);
    mp_find_str(p->c->args, "id", to, sizeof to);
    mp_find_str(p->c->args, "via", via, sizeof via);
    if (strncmp(to, ROUTE_ID_PREFIX, prefix) == 0) {
        p->opaque = true;
        return uuid_parse(to + prefix, &route) != 0
                   ? errmsg_set(em, -ERR_INVALID, "invalid route ID")
                   : route_id_resolve(p->n, &route, SYNTHETIC_ECHO, &p->to, em);
    }
    p->opaque = route_is_selector(to);
    int rc = route_target(p->n, to, SYNTHETIC_ECHO, &p->to, em);
    return rc == 0 && via[0] != '\0' && !p->opaque ? route_target(p->n, via, "", &p->via, em) : rc;
}

static int64_t number(struct blob args, const char *key, int64_t fallback, int64_t max)
{
    struct mp_reader r;
    struct blob v = mp_find(args, key);
    if (v.len == 0) {
        return fallback;
    }
    mp_reader_init(&r, v);
    uint64_t got = mp_get_u64(&r);
    return r.err != 0 || got > (uint64_t)max ? -1 : (int64_t)got;
}

static void begin_ping(struct node *n, struct admin_call *c)
{
    struct ping *p = xcalloc(1, sizeof *p);
    p->n = n;
    p->c = c;
    buf_init(&p->body, SYNTHETIC_BODY_MAX + 128);
    (void)uv_timer_init(&n->loop, &p->timer);
    p->timer.data = p;
    n->pings++;
    p->count = number(c->args, "count", 1, COUNT_MAX);
    p->size = number(c->args, "size", 64, SYNTHETIC_BODY_MAX);
    p->bytes = number(c->args, "bytes", 0, BYTES_MAX);
    p->pace_ms = number(c->args, "pace_ms", 0, PACE_MS_MAX);
    p->began_ns = clock_mono_ns();
    p->deadline_ns = p->began_ns + (uint64_t)c->timeout_ms * 1000000;
    if (p->count < 1 || p->size < 0 || p->bytes < 0 || p->pace_ms < 0) {
        finish(p, -ERR_INVALID,
               "count must be 1 to 1000, size at most 65536, bytes at most 1 GiB, and pace at most "
               "10s");
    } else if (n->cut_off.is) {
        finish(p, -ERR_DENIED, CUT_OFF_TEXT);
    } else if (n->pings > PINGS_MAX) {
        finish(p, -ERR_BUSY, "too many pings are in progress: wait for them to finish");
    } else {
        struct errmsg em = ERRMSG_INIT;
        int rc = resolve(p, &em);
        if (rc == 0 && uuid_equal(&p->to, &n->member->node_id)) {
            rc = errmsg_set(
                &em, -ERR_INVALID,
                "a node cannot ping itself: choose another node, or run the ping on another node");
        }
        if (rc == 0) {
            begin(p);
        } else {
            finish(p, rc, em.text[0] != '\0' ? em.text : NULL);
        }
    }
}

int here_node_ping(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    (void)w;
    (void)em;
    begin_ping(n, c);
    return HERE_LATER;
}
