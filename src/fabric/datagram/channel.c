#include "fabric/datagram/codec.h"
#include "fabric/datagram/datagram.h"
#include "fabric/fabric_impl.h"

#include "base/clock.h"
#include "base/os/timer.h"

#define QUEUE_BACKLOG_MS 100 /* plus one round trip: the longest wait in a long queue */
#define RECEIVED_BATCHES_MAX 64
#define PIECE_MIN_BYTES 64
#define CLOCK_REPORT_MS 10000

struct datagram_channel {
    UT_hash_handle hh;
    int64_t stream_id;
    struct session *indexed_in; /* NULL: the stream has no session */
    struct fabric_stream *stream;
    fabric_datagrams_cb cb;
    char *user;
    struct fair_flow flow; /* in the queue of indexed_in */
    struct link received;  /* batches for the user */
    size_t received_count;
    uint64_t sent_ms;
    struct datagram_age age;
    struct datagram_reassembly reassembly;
    uint16_t next_sequence;
    bool clock_report_due;
};

/* --- the session's queue --- */

static size_t max_size(const struct session *ss)
{
    size_t max;
    session_max_datagram(ss, &max);
    return max;
}

void channel_queue_expire(struct session *ss)
{
    ngtcp2_conn_info info;
    if (fair_queue_is_empty(&ss->channels.queue)) {
        return;
    }
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    const struct fair_limits limits = {.now_ms = os_boot_ms(),
                                       .backlog_ms = QUEUE_BACKLOG_MS +
                                                     info.smoothed_rtt / NS_PER_MS,
                                       .max_len = max_size(ss)};
    ss->f->counters.dropped_limit += fair_queue_expire(&ss->channels.queue, &limits);
}

/* --- sending --- */

static bool can_send(const struct fabric_stream *s)
{
    return s->channel != NULL && s->channel->indexed_in != NULL && s->ss->state == SESSION_UP &&
           s->state == STREAM_OPEN && !s->silent && !s->qs_gone;
}

static struct queued_datagram *enqueue(struct datagram_channel *c, size_t capacity, uint16_t flags,
                                       uint64_t now_ms)
{
    struct queued_datagram *d = fair_queue_add(&c->indexed_in->channels.queue, &c->flow, capacity,
                                               now_ms);
    d->len = DATAGRAM_HEADER_BYTES;
    datagram_header_put(d->data, &(struct datagram_header){.stream_id = (uint64_t)c->stream_id,
                                                           .clock_ms = (uint32_t)now_ms,
                                                           .sequence = c->next_sequence++,
                                                           .flags = flags});
    c->sent_ms = now_ms;
    return d;
}

/* Appends a user's datagram to `last`, which may be NULL, or to new QUIC datagrams, and returns the last one. Only a
 * datagram that fits into no packet is split, because the loss of either packet loses it. */
static struct queued_datagram *append(struct datagram_channel *c, struct queued_datagram *last,
                                      struct blob datagram, size_t capacity, uint64_t now_ms)
{
    const bool splits = DATAGRAM_HEADER_BYTES + DATAGRAM_RECORD_HEADER + datagram.len > capacity;
    const size_t needed = DATAGRAM_RECORD_HEADER + (splits ? PIECE_MIN_BYTES : datagram.len);
    if (last == NULL || last->len + needed > capacity) {
        last = enqueue(c, capacity, 0, now_ms);
    }
    for (;;) {
        const size_t room = capacity - last->len - DATAGRAM_RECORD_HEADER;
        const size_t len = datagram.len < room ? datagram.len : room;
        last->len += datagram_record_put(last->data + last->len, blob_of(datagram.data, len));
        if (len == datagram.len) {
            return last;
        }
        datagram = blob_of(datagram.data + len, datagram.len - len);
        last->data[DATAGRAM_FLAGS_AT] |= DATAGRAM_UNFINISHED;
        last = enqueue(c, capacity, DATAGRAM_CONTINUES, now_ms);
    }
}

void fabric_stream_send_datagrams(struct fabric_stream *s, struct blob batch)
{
    struct blob records, datagram;
    struct queued_datagram *last = NULL;
    if (!can_send(s) || !datagram_is_batch(batch) ||
        datagram_batch_open(blob_of(batch.data + 1, batch.len - 1), clock_host_ms(), &records) !=
            0) {
        return;
    }
    struct session *ss = s->ss;
    const size_t capacity = max_size(ss);
    const uint64_t now_ms = os_boot_ms();
    while (datagram_record_next(&records, &datagram)) {
        last = append(s->channel, last, datagram, capacity, now_ms);
    }
    s->f->counters.dropped_limit += fair_queue_trim(&ss->channels.queue);
    path_note_use(ss, s);
    session_dirty(ss);
}

/* The other end needs a recent reading of this clock to recognize even the first datagram as stale. */
static void report_clock(struct fabric_stream *s)
{
    if (can_send(s)) {
        (void)enqueue(s->channel, DATAGRAM_HEADER_BYTES, 0, os_boot_ms());
        s->f->counters.dropped_limit += fair_queue_trim(&s->ss->channels.queue);
        session_dirty(s->ss);
    }
}

void channel_sweep(struct fabric_stream *s)
{
    const struct datagram_channel *c = s->channel;
    if (c != NULL && (!c->age.has_baseline || os_boot_ms() - c->sent_ms >= CLOCK_REPORT_MS)) {
        report_clock(s);
    }
}

/* --- receiving --- */

static void on_datagram(void *data, struct blob datagram)
{
    struct datagram_channel *c = data;
    if (c->received_count > 0 &&
        datagram_batch_add(container_of(c->received.prev, struct datagram_batch, link), datagram)) {
        return;
    }
    if (c->received_count == RECEIVED_BATCHES_MAX) {
        c->stream->f->counters.dropped_limit++;
        return;
    }
    struct datagram_batch *batch = datagram_batch_new(clock_host_ms());
    CHECK(datagram_batch_add(batch, datagram));
    list_add(&c->received, &batch->link);
    c->received_count++;
}

void channel_receive(struct session *ss, struct blob in)
{
    struct datagram_header header;
    struct blob records;
    struct datagram_channel *c = NULL;
    if (datagram_parse(in, &header, &records)) {
        HASH_FIND(hh, ss->channels.by_stream_id, &header.stream_id, sizeof header.stream_id, c);
    }
    if (c == NULL) {
        return;
    }
    c->clock_report_due = c->clock_report_due || !c->age.has_baseline;
    if (datagram_is_stale(&c->age, header.clock_ms, os_boot_ms())) {
        c->reassembly.len = 0;
        ss->f->counters.dropped_limit++;
        return;
    }
    datagram_reassemble(&c->reassembly, &header, records, on_datagram, c);
    if (records.len > 0) {
        path_note_use(ss, c->stream);
    }
    event_post(ss->f, &c->stream->event);
}

void channel_deliver(struct fabric_stream *s)
{
    struct datagram_channel *c = s->channel;
    if (c != NULL && c->clock_report_due) {
        c->clock_report_due = false;
        report_clock(s);
    }
    while (c != NULL && c->received_count > 0) {
        struct datagram_batch *batch = container_of(c->received.next, struct datagram_batch, link);
        list_del(&batch->link);
        c->received_count--;
        if (!s->silent && s->state == STREAM_OPEN) {
            c->cb(s, s->data, blob_of(batch->frame, batch->len));
        }
        free(batch);
    }
}

/* --- the stream's life --- */

void channel_attach(struct fabric_stream *s)
{
    struct datagram_channel *c = s->channel;
    if (c != NULL && s->ss != NULL && s->id >= 0) {
        c->stream_id = s->id;
        c->indexed_in = s->ss;
        c->reassembly.len = 0;
        HASH_ADD(hh, s->ss->channels.by_stream_id, stream_id, sizeof c->stream_id, c);
        fair_queue_join(&s->ss->channels.queue, &c->flow, c->user);
    }
}

void channel_detach(struct fabric_stream *s)
{
    struct datagram_channel *c = s->channel;
    if (c != NULL && c->indexed_in != NULL) {
        HASH_DEL(c->indexed_in->channels.by_stream_id, c);
        fair_queue_leave(&c->indexed_in->channels.queue, &c->flow);
        c->indexed_in = NULL;
    }
}

void channel_free(struct fabric_stream *s)
{
    if (s->channel != NULL) {
        channel_detach(s);
        channel_deliver(s); /* the stream is silent, so this only frees the batches */
        free(s->channel->reassembly.pieces);
        free(s->channel->user);
        free(s->channel);
        s->channel = NULL;
    }
}

bool fabric_stream_enable_datagrams(struct fabric_stream *s, struct blob user,
                                    fabric_datagrams_cb cb)
{
    if (!s->bulk || !(s->local || s->opener_has_datagrams)) {
        return false;
    }
    if (s->channel == NULL) {
        s->channel = xcalloc(1, sizeof *s->channel);
        s->channel->stream = s;
        s->channel->user = xasprintf("%.*s", (int)user.len, (const char *)user.data);
        list_init(&s->channel->received);
        channel_attach(s);
        report_clock(s);
    }
    s->channel->cb = cb;
    return true;
}
