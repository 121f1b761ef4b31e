/* What a stream has to send: a list of chunks, written by frames at its end.
 *
 * The library takes views of the chunks and keeps them until they are acknowledged, so a chunk is freed when its last
 * byte is. tx_cur and tx_cur_off are the place that the library has got to. Above tx_bound the caller gets -ERR_BUSY,
 * and `drained` is called when half of that has gone out. */
#include "fabric/fabric_impl.h"

#define CHUNK_MIN (4096 - sizeof(struct chunk))
#define CHUNK_MAX ((64 << 10) - sizeof(struct chunk))
/* The limits of fabric_stream_offer. The bytes in flight allow 32 Gbit/s at the shortest round trip of the path. */
#define OFFER_UNSENT_BYTES (256u << 10)
#define OFFER_FLIGHT_MIN_BYTES (256u << 10)
#define OFFER_FLIGHT_BYTES_PER_NS 4
/* A stream may have more in flight if no other open stream has sent for this long, because no keystroke waits for it. */
#define ALONE_AFTER_NS (5000 * NS_PER_MS)
#define ALONE_FLIGHT_MIN_BYTES (512u << 10)
#define INTERACTIVE_MAX_BYTES 1024 /* unacknowledged */
#define INTERACTIVE_FOR_NS (2000 * NS_PER_MS)

static void remember_sender(struct sender_pair *p, const struct fabric_stream *s)
{
    p->previous = p->last.id != s->id && p->last.sent_ns != 0 ? p->last : p->previous;
    p->last = (struct recent_sender){.id = s->id, .sent_ns = s->f->now_ns};
}

static void note_sender(const struct fabric_stream *s)
{
    remember_sender(&s->ss->senders.any, s);
    if (s->tx_offset - s->tx_acked <= INTERACTIVE_MAX_BYTES) {
        remember_sender(&s->ss->senders.interactive, s);
    }
}

static void forget_sender(struct sender_pair *p, int64_t id)
{
    p->last.sent_ns = p->last.id == id ? 0 : p->last.sent_ns;
    p->previous.sent_ns = p->previous.id == id ? 0 : p->previous.sent_ns;
}

void stream_forget_sender(struct session *ss, int64_t id)
{
    forget_sender(&ss->senders.any, id);
    forget_sender(&ss->senders.interactive, id);
}

static bool is_other_sender(const struct fabric_stream *s, const struct recent_sender *sender,
                            uint64_t within_ns)
{
    return sender->id != s->id && sender->sent_ns != 0 &&
           s->f->now_ns - sender->sent_ns < within_ns;
}

static bool has_other_sender(const struct fabric_stream *s, const struct sender_pair *p,
                             uint64_t within_ns)
{
    return is_other_sender(s, &p->last, within_ns) || is_other_sender(s, &p->previous, within_ns);
}

bool stream_sends_alone(const struct fabric_stream *s)
{
    return !has_other_sender(s, &s->ss->senders.any, ALONE_AFTER_NS);
}

bool stream_is_beside_interactive(const struct fabric_stream *s)
{
    return has_other_sender(s, &s->ss->senders.interactive, INTERACTIVE_FOR_NS);
}

static bool yields_to_interactive(const struct fabric_stream *s)
{
    const struct session *ss = s->ss;
    if (!ss->is_far || !stream_is_beside_interactive(s)) {
        return false;
    }
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return info.bytes_in_flight + s->tx_unsent >=
           bulk_limit_bytes(&ss->senders.bulk_limit, path_shortest_round_trip_ns(ss));
}

static bool needs_data(const struct fabric_stream *s, size_t unsent_max)
{
    const uint64_t flight = s->tx_offset - s->tx_unsent - s->tx_acked;
    return s->tx_unsent < unsent_max &&
           (s->ss == NULL || flight < OFFER_FLIGHT_MIN_BYTES ||
            (flight < ALONE_FLIGHT_MIN_BYTES && stream_sends_alone(s)) ||
            (flight / OFFER_FLIGHT_BYTES_PER_NS < path_shortest_round_trip_ns(s->ss) &&
             !yields_to_interactive(s)));
}

bool stream_is_drained(const struct fabric_stream *s)
{
    return s->tx_unsent < s->tx_bound / 2 &&
           (!s->offer_refused || needs_data(s, OFFER_UNSENT_BYTES / 2));
}

static void wake_sender(struct fabric_stream *s)
{
    if (s->want_drained && stream_is_drained(s)) {
        event_post(s->f, &s->event);
    }
}

void stream_free_chunks(struct fabric_stream *s)
{
    while (s->tx_first != NULL) {
        struct chunk *c = s->tx_first;
        s->tx_first = c->next;
        free(c);
    }
    s->tx_cur = s->tx_last = NULL;
}

void stream_on_acked(struct fabric_stream *s, uint64_t end)
{
    s->ss->jumbo.acked_bytes += end - s->tx_acked;
    s->tx_acked = end;
    s->tx_waits_ns = s->f->now_ns;
    while (s->tx_first != NULL && s->tx_first->end <= end) {
        struct chunk *c = s->tx_first;
        s->tx_first = c->next;
        if (c == s->tx_cur) {
            s->tx_cur = c->next;
            s->tx_cur_off = 0;
        }
        if (c == s->tx_last) {
            s->tx_last = NULL;
        }
        free(c);
    }
    wake_sender(s);
}

void stream_drop_unsent(struct fabric_stream *s)
{
    struct chunk *c = s->tx_cur != NULL ? s->tx_cur->next : NULL;
    if (c != NULL) {
        s->tx_cur->next = NULL;
        s->tx_last = s->tx_cur;
    }
    while (c != NULL) {
        struct chunk *next = c->next;
        free(c);
        c = next;
    }
}

bool stream_has_data(const struct fabric_stream *s)
{
    return s->id >= 0 && s->ss != NULL && !s->tx_shut && !s->qs_gone &&
           (s->tx_unsent > 0 || (s->tx_fin && !s->tx_fin_sent));
}

void stream_wake(struct fabric_stream *s)
{
    if (stream_has_data(s)) {
        list_del(&s->send_link);
        list_add(&s->ss->sendq, &s->send_link);
        session_dirty(s->ss);
    }
}

static void put_bytes(struct fabric_stream *s, const uint8_t *p, size_t len, size_t total)
{
    while (len > 0) {
        struct chunk *c = s->tx_last;
        if (c == NULL || c->len == c->cap) {
            size_t cap = total < CHUNK_MIN ? CHUNK_MIN : total > CHUNK_MAX ? CHUNK_MAX : total;
            c = xmalloc(sizeof *c + cap);
            c->next = NULL;
            c->len = 0;
            c->cap = cap;
            if (s->tx_last != NULL) {
                s->tx_last->next = c;
            } else {
                s->tx_first = c;
            }
            s->tx_last = c;
            if (s->tx_cur == NULL) {
                s->tx_cur = c;
                s->tx_cur_off = 0;
            }
        }
        size_t n = c->cap - c->len < len ? c->cap - c->len : len;
        memcpy(c->data + c->len, p, n);
        c->len += n;
        p += n;
        len -= n;
        total -= n;
        s->tx_offset += n;
        s->tx_unsent += n;
        c->end = s->tx_offset;
    }
}

void stream_put_frame(struct fabric_stream *s, struct blob prefix, struct blob frame)
{
    size_t len = prefix.len + frame.len;
    uint8_t head[4] = {(uint8_t)(len >> 24), (uint8_t)(len >> 16), (uint8_t)(len >> 8),
                       (uint8_t)len};
    size_t total = 4 + len;
    if (s->tx_unsent == 0 && !stream_waits(s)) {
        s->tx_waits_ns = s->f->now_ns;
    }
    put_bytes(s, head, 4, total);
    put_bytes(s, prefix.data, prefix.len, total - 4);
    put_bytes(s, frame.data, frame.len, frame.len);
    stream_wake(s);
}

void stream_put_header(struct fabric_stream *s, const char *service, uint64_t flags,
                       uint32_t deadline_ms)
{
    struct stream_header h = {
        .service = blob_str(service),
        .flags = flags,
        .deadline_ms = deadline_ms,
        .token = s->lasting != NULL ? s->lasting->token : UUID_NIL,
    };
    struct buf b;
    buf_init(&b, HEADER_FRAME_MAX);
    msg_encode(&stream_header_desc, &h, &b);
    CHECK(b.err == 0);
    stream_put_frame(s, blob_of(NULL, 0), buf_blob(&b));
    buf_fini(&b);
}

void stream_finish(struct fabric_stream *s)
{
    s->tx_fin = true;
    stream_wake(s);
}

size_t stream_vec(struct fabric_stream *s, ngtcp2_vec *vec, size_t max, bool *ret_fin)
{
    while (s->tx_cur != NULL && s->tx_cur_off == s->tx_cur->len && s->tx_cur->next != NULL) {
        s->tx_cur = s->tx_cur->next;
        s->tx_cur_off = 0;
    }
    size_t n = 0;
    size_t bytes = 0;
    size_t off = s->tx_cur_off;
    /* No more than one packet takes, because the vectors are asked for at each packet. */
    for (struct chunk *c = s->tx_cur; c != NULL && n < max && bytes < TX_PACKET_MAX; c = c->next) {
        if (c->len > off) {
            vec[n++] = (ngtcp2_vec){.base = c->data + off, .len = c->len - off};
            bytes += c->len - off;
        }
        off = 0;
    }
    *ret_fin = s->tx_fin && bytes == s->tx_unsent;
    return n;
}

void stream_sent(struct fabric_stream *s, size_t len, bool fin)
{
    note_sender(s);
    s->tx_waits_ns = stream_waits(s) ? s->tx_waits_ns : s->f->now_ns;
    s->tx_fin_sent = s->tx_fin_sent || fin;
    s->tx_unsent -= len;
    while (len > 0) {
        size_t left = s->tx_cur->len - s->tx_cur_off;
        size_t n = left < len ? left : len;
        s->tx_cur_off += n;
        len -= n;
        if (s->tx_cur_off == s->tx_cur->len && s->tx_cur->next != NULL) {
            s->tx_cur = s->tx_cur->next;
            s->tx_cur_off = 0;
        }
    }
    wake_sender(s);
}

static int send_frame(struct fabric_stream *s, struct blob head, struct blob body, bool offered)
{
    const size_t len = head.len + body.len;
    if (s->silent || s->state == STREAM_ENDED || s->tx_shut || s->tx_fin) {
        return -ERR_CLOSED;
    }
    if (len > s->frame_max) {
        return -ERR_TOO_LARGE;
    }
    const bool refused = offered && !needs_data(s, OFFER_UNSENT_BYTES);
    if (refused || (s->tx_unsent > 0 && s->tx_unsent + 4 + len > s->tx_bound) ||
        !resume_takes(s, 4 + len)) {
        s->offer_refused = s->offer_refused || refused;
        s->want_drained = true;
        return -ERR_BUSY;
    }
    stream_put_frame(s, head, body);
    return 0;
}

int fabric_stream_send(struct fabric_stream *s, struct blob frame)
{
    return send_frame(s, blob_of(NULL, 0), frame, false);
}

int fabric_stream_send_parts(struct fabric_stream *s, struct blob head, struct blob body)
{
    return send_frame(s, head, body, false);
}

int fabric_stream_offer(struct fabric_stream *s, struct blob head, struct blob body)
{
    return send_frame(s, head, body, true);
}

void fabric_stream_flush(struct fabric_stream *s)
{
    struct fabric *f = s->f;
    struct session *ss = s->ss;
    if (f->closing || ss == NULL || list_empty(&ss->dirty_link)) {
        return;
    }
    fabric_tick(f);
    list_del(&ss->dirty_link);
    if (!session_write(ss)) {
        session_dirty(ss);
    }
    endpoint_flush(f);
}
