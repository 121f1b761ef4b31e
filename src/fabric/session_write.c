/* Turning queued streams and datagrams into packets. */
#include "fabric/fabric_impl.h"

#define BURST_BYTES 125000 /* with the packet that exceeds it, two GSO messages */
#define DOWNLOAD_MIN_BYTES (1u << 20)
#define VEC_MAX 16
#define LATE_HANDSHAKE_NS (100 * NS_PER_MS)
#define CHANNEL_LEAD_BYTES 1200 /* so that a flood of datagrams does not starve the streams */

int session_datagram(struct session *ss, struct blob payload)
{
    size_t max;
    session_max_datagram(ss, &max);
    const ngtcp2_transport_params *tp = ngtcp2_conn_get_remote_transport_params(ss->conn);
    if (payload.len == 0) {
        return -ERR_INVALID;
    }
    if (tp == NULL || tp->max_datagram_frame_size < payload.len + 9 || payload.len > max) {
        return -ERR_TOO_LARGE;
    }
    if (ss->datagram_count >= DATAGRAMS_QUEUED_MAX) {
        ss->f->counters.dropped_limit++;
        return -ERR_BUSY;
    }
    struct datagram *d = xmalloc(sizeof *d + payload.len);
    d->len = payload.len;
    memcpy(d->data, payload.data, payload.len);
    list_add(&ss->datagrams, &d->link);
    ss->datagram_count++;
    session_dirty(ss);
    return 0;
}

/* State of the write loop. Each round adds a datagram or a piece of a stream to the packet under construction, or
 * finishes the packet. Until the packet is finished no other call into the library is allowed. */
struct writer {
    struct session *ss;
    ngtcp2_path_storage ps;
    uint8_t *out;
    size_t cap; /* of this packet; 0: the packet is empty so far */
    unsigned
        probe_tries; /* the first try may find the room taken by an acknowledgement that is due */
    bool wrote;
    bool no_streams;         /* only what the connection itself must say */
    bool only_channels;      /* streams and relayed packets have nothing that may be sent */
    struct fabric_stream *s; /* what this round offered */
    bool fin;
    size_t offered;
    ngtcp2_ssize taken;
    /* Here and not in the functions that need them, where they would be cleared for each packet. */
    ngtcp2_vec vec[VEC_MAX];
    struct addr to;
    uint8_t *fragment; /* FRAGMENT_MAX bytes */
};

/* All writes into one packet must offer the library the same size. */
static size_t packet_cap(struct writer *w)
{
    w->cap = w->cap != 0 ? w->cap : packet_size_for(w->ss, !w->wrote);
    return w->cap;
}

static ngtcp2_ssize put_datagram(struct writer *w, uint8_t *data, size_t len, int *accepted)
{
    ngtcp2_vec vec = {.base = data, .len = len};
    return ngtcp2_conn_writev_datagram(w->ss->conn, &w->ps.path, NULL, w->out, packet_cap(w),
                                       accepted, NGTCP2_WRITE_DATAGRAM_FLAG_MORE,
                                       packet_size_datagram_id(len), &vec, 1, w->ss->f->now_ns);
}

static ngtcp2_ssize write_datagram(struct writer *w)
{
    struct session *ss = w->ss;
    struct datagram *d = container_of(ss->datagrams.next, struct datagram, link);
    int accepted = 0;
    ngtcp2_ssize n = put_datagram(w, d->data, d->len, &accepted);
    if (accepted != 0 || n == NGTCP2_ERR_INVALID_ARGUMENT || n == NGTCP2_ERR_INVALID_STATE) {
        list_del(&d->link);
        free(d);
        ss->datagram_count--;
        ss->f->counters.datagrams_out += accepted != 0;
        if (n == NGTCP2_ERR_INVALID_ARGUMENT || n == NGTCP2_ERR_INVALID_STATE) {
            n = NGTCP2_ERR_WRITE_MORE;
        }
    }
    return n;
}

/* Drops a datagram that no longer fits the path: the library would refuse it for ever, by returning 0. */
static bool drop_misfit(struct session *ss)
{
    struct datagram *d = container_of(ss->datagrams.next, struct datagram, link);
    size_t max;
    session_max_datagram(ss, &max);
    if (list_empty(&ss->datagrams) || d->len <= max) {
        return false;
    }
    list_del(&d->link);
    free(d);
    ss->datagram_count--;
    ss->f->counters.dropped_limit++;
    return true;
}

static bool channel_is_next(const struct writer *w)
{
    struct session *ss = w->ss;
    return !w->no_streams && !fair_queue_is_empty(&ss->channels.queue) &&
           (ss->channels.lead_bytes < CHANNEL_LEAD_BYTES || w->only_channels ||
            (list_empty(&ss->sendq) && !relay_pending(ss)));
}

/* Writes a datagram that belongs to a stream. */
static ngtcp2_ssize write_channel(struct writer *w)
{
    struct session *ss = w->ss;
    struct queued_datagram *d = fair_queue_first(&ss->channels.queue);
    size_t max;
    int accepted = 0;
    session_max_datagram(ss, &max);
    const ngtcp2_ssize n = d->len > max ? NGTCP2_ERR_INVALID_ARGUMENT
                                        : put_datagram(w, d->data, d->len, &accepted);
    const bool refused = n == NGTCP2_ERR_INVALID_ARGUMENT || n == NGTCP2_ERR_INVALID_STATE;
    if (accepted != 0 || refused) {
        size_t *lead = &ss->channels.lead_bytes;
        *lead = (*lead < CHANNEL_LEAD_BYTES ? *lead : CHANNEL_LEAD_BYTES) + d->len;
        ss->f->counters.datagrams_out += accepted != 0;
        fair_queue_remove_first(&ss->channels.queue);
    }
    return refused ? NGTCP2_ERR_WRITE_MORE : n;
}

/* Bytes count, not turns, because a stream's turn often gets only the rest of a packet that holds a datagram. */
static void reduce_channel_lead(struct session *ss, size_t bytes)
{
    size_t *lead = &ss->channels.lead_bytes;
    *lead -= bytes < *lead ? bytes : *lead;
}

/* Streams or relayed packets had their turn, with the result n. Flow control may stop them, but not the datagrams. */
static ngtcp2_ssize end_other_turn(struct writer *w, ngtcp2_ssize n)
{
    if (n != 0) {
        return n;
    }
    w->only_channels = true;
    return channel_is_next(w) ? NGTCP2_ERR_WRITE_MORE : 0;
}

/* Writes one packet of a relayed session, for the neighbour that this connection leads to. */
static ngtcp2_ssize write_relayed(struct writer *w)
{
    struct session *ss = w->ss;
    const struct blob datagram = hop_next(ss, w->fragment);
    if (datagram.len == 0) {
        return NGTCP2_ERR_WRITE_MORE;
    }
    int accepted = 0;
    ngtcp2_ssize n = put_datagram(w, (uint8_t *)(uintptr_t)datagram.data, datagram.len, &accepted);
    bool refused = n == NGTCP2_ERR_INVALID_ARGUMENT || n == NGTCP2_ERR_INVALID_STATE;
    if (accepted != 0 || refused) {
        reduce_channel_lead(ss, datagram.len);
        hop_advance(ss, datagram);
        ss->f->counters.datagrams_out += accepted != 0;
    }
    return refused ? NGTCP2_ERR_WRITE_MORE : n;
}

static ngtcp2_ssize write_stream(struct writer *w)
{
    struct session *ss = w->ss;
    size_t count = 0;
    int64_t id = -1;
    uint32_t flags = 0;
    w->s = NULL;
    while (!w->no_streams && !list_empty(&ss->sendq)) {
        struct fabric_stream *s = container_of(ss->sendq.next, struct fabric_stream, send_link);
        if (stream_has_data(s)) {
            w->s = s;
            count = stream_vec(s, w->vec, VEC_MAX, &w->fin);
            id = s->id;
            flags = NGTCP2_WRITE_STREAM_FLAG_MORE | (w->fin ? NGTCP2_WRITE_STREAM_FLAG_FIN : 0);
            break;
        }
        list_del(&s->send_link);
    }
    w->offered = 0;
    for (size_t i = 0; i < count; i++) {
        w->offered += w->vec[i].len;
    }
    w->taken = -1;
    return ngtcp2_conn_writev_stream(ss->conn, &w->ps.path, NULL, w->out, packet_cap(w), &w->taken,
                                     flags, id, w->vec, count, ss->f->now_ns);
}

/* Notes what the round took; false on an error that ends the connection. */
static bool settle_stream(struct writer *w, ngtcp2_ssize n)
{
    struct session *ss = w->ss;
    struct fabric_stream *s = w->s;
    if (s == NULL) {
        return n >= 0;
    }
    if (w->taken >= 0) {
        reduce_channel_lead(ss, (size_t)w->taken);
        stream_sent(s, (size_t)w->taken, w->fin && (size_t)w->taken == w->offered);
        list_del(&s->send_link);
        if (stream_has_data(s)) {
            list_add(&ss->sendq, &s->send_link);
        }
    }
    if (n >= 0 || n == NGTCP2_ERR_WRITE_MORE) {
        return true;
    }
    if (n == NGTCP2_ERR_STREAM_DATA_BLOCKED) {
        list_del(&s->send_link);
        list_add(&ss->blocked, &s->send_link);
        return true;
    }
    if (n == NGTCP2_ERR_STREAM_SHUT_WR || n == NGTCP2_ERR_STREAM_NOT_FOUND) {
        s->tx_shut = true;
        list_del(&s->send_link);
        return true;
    }
    return false;
}

static void commit_packet(struct writer *w, size_t len)
{
    struct session *ss = w->ss;
    struct addr *to = &w->to;
    to->len = w->ps.path.remote.addrlen;
    memcpy(&to->ss, w->ps.path.remote.addr, (size_t)to->len);
    ss->bytes_out += len;
    w->wrote = true;
    if (path_is_virtual(&to->ss)) {
        relay_send(ss->f, ss, to, blob_of(w->out, len));
        return;
    }
    if (throttle_admits(ss, to, len)) {
        jumbo_commit(ss, to, blob_of(w->out, len));
    }
}

/* Relayed packets and the connection's own streams take turns. */
static bool relayed_next(struct session *ss)
{
    if (!relay_pending(ss)) {
        return false;
    }
    ss->relay_turn = !ss->relay_turn || list_empty(&ss->sendq);
    return ss->relay_turn;
}

/* *ret: the length of a packet that is finished, 0, or the library's error. Returns false when the error ends the
 * connection. */
static bool write_next(struct writer *w, ngtcp2_ssize *ret)
{
    struct session *ss = w->ss;
    bool more = false;
    if (ss->size.probe_due && w->probe_tries > 0 && !w->no_streams) {
        w->probe_tries--;
        *ret = packet_size_probe(ss, &w->ps.path, w->out);
        more = *ret == 0;
    } else if (!list_empty(&ss->datagrams) && !w->no_streams) {
        *ret = write_datagram(w);
        more = *ret == 0 && drop_misfit(ss);
    } else if (channel_is_next(w)) {
        *ret = write_channel(w);
    } else if (relayed_next(ss)) {
        *ret = end_other_turn(w, write_relayed(w));
    } else {
        const ngtcp2_ssize n = write_stream(w);
        const bool usable = settle_stream(w, n);
        *ret = end_other_turn(w, n);
        return usable;
    }
    *ret = more ? NGTCP2_ERR_WRITE_MORE : *ret;
    return *ret >= 0 || *ret == NGTCP2_ERR_WRITE_MORE;
}

/* How much is sent at once. More would overflow a short queue on a far way. On a LAN the window prevents that, and jumbo
 * packets allow twice the burst in the same time. */
static size_t burst_bytes(struct session *ss)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    if (info.min_rtt < NEAR_RTT_NS && packet_size_for(ss, false) > CONTROL_PAYLOAD_MAX &&
        ngtcp2_conn_get_path_max_tx_udp_payload_size(ss->conn) > CONTROL_PAYLOAD_MAX) {
        return 2 * BURST_BYTES;
    }
    return ss->pace.own ? pace_burst_bytes(&ss->pace, ngtcp2_conn_get_send_quantum(ss->conn))
                        : BURST_BYTES;
}

/* A stalled peer answers a handshake late, and the library takes that delay for the round-trip time. Its pacing would
 * then hold back link probes until the overlay gives up the link. Our own pacing never pauses for that long. */
static bool had_late_handshake(const struct session *ss)
{
    ngtcp2_conn_info ci;
    ngtcp2_conn_get_conn_info(ss->conn, &ci);
    const bool is_new = ss->f->now_ns - ss->up_ns < ci.smoothed_rtt;
    return is_new && ci.smoothed_rtt > 2 * ci.latest_rtt + LATE_HANDSHAKE_NS;
}

/* The library would spread the acknowledgements of a tunnelled download at their own low rate, which delays them. */
static bool mostly_receives(const struct session *ss)
{
    return ss->is_far && ss->bytes_in > 4 * ss->bytes_out + DOWNLOAD_MIN_BYTES;
}

static void note_sent(struct session *ss, uint64_t bytes)
{
    if ((ss->kind == KIND_CONTROL && ss->state == SESSION_UP && had_late_handshake(ss)) ||
        mostly_receives(ss)) {
        ss->pace.own = true;
    }
    if ((ss->is_far || ss->pace.own) && ss->state == SESSION_UP) {
        ngtcp2_conn_info ci;
        ngtcp2_conn_get_conn_info(ss->conn, &ci);
        const struct pace_way way = {.quantum_bytes = ngtcp2_conn_get_send_quantum(ss->conn),
                                     .window_bytes = ci.cwnd,
                                     .smoothed_rtt_ns = ci.smoothed_rtt,
                                     .min_rtt_ns = path_shortest_round_trip_ns(ss),
                                     .drained = !session_has_queue(ss)};
        pace_sent(&ss->pace, &way, bytes, ss->f->now_ns);
        if (pace_wants_losses(&ss->pace, &way, ss->f->now_ns)) {
            pace_note_losses(&ss->pace, session_lost(ss) + ss->datagrams_lost, ss->f->now_ns);
        }
    }
    if (!ss->pace.own) {
        ngtcp2_conn_update_pkt_tx_time(ss->conn, ss->f->now_ns);
    }
}

bool session_write(struct session *ss)
{
    struct fabric *f = ss->f;
    const uint64_t sent_before = ss->bytes_out;
    ss->pace_waits = f->now_ns < ss->pace.next_ns;
    if (handshake_is_busy(ss->handshake) || ss->pace_waits || session_delays_write(ss)) {
        session_arm(ss);
        return true;
    }
    jumbo_update(ss);
    channel_queue_expire(ss);
    uint8_t fragment[FRAGMENT_MAX] __attribute__((uninitialized));
    uint8_t scratch[TX_PACKET_MAX] __attribute__((uninitialized));
    struct writer w = {.ss = ss, .probe_tries = 2, .fragment = fragment};
    ngtcp2_path_storage_zero(&w.ps);
    size_t budget = burst_bytes(ss);
    bool room = true;
    bool more = false;
    w.out = jumbo_reserve(ss, scratch);
    room = w.out != NULL;
    if (ss->path.relayed && ss->state == SESSION_UP && !relay_has_room(ss)) {
        w.no_streams = true;
        budget = 1;
    }
    while (room) {
        ngtcp2_ssize n;
        if (!write_next(&w, &n)) {
            session_failed(ss, (int)n);
            return true;
        }
        if (n < 0) {
            continue;
        }
        if (n == 0) {
            break;
        }
        commit_packet(&w, (size_t)n);
        w.cap = 0;
        if ((size_t)n >= budget) {
            more = !w.no_streams; /* else the session waits for room: relay_has_room */
            break;
        }
        budget -= (size_t)n;
        w.out = jumbo_reserve(ss, scratch);
        room = w.out != NULL;
    }
    ss->timing.idle_until_ns = session_has_queue(ss) ? 0 : ngtcp2_conn_get_expiry(ss->conn);
    note_sent(ss, ss->bytes_out - sent_before);
    if (!room) {
        return false;
    }
    /* Pacing often expires during the write itself, and waiting for a timer would cost a third of the throughput. */
    if (ngtcp2_conn_get_expiry(ss->conn) <= f->now_ns) {
        int rv = ngtcp2_conn_handle_expiry(ss->conn, f->now_ns);
        if (rv != 0) {
            session_failed(ss, rv);
            return true;
        }
        more = more || f->now_ns >= ss->timing.idle_until_ns;
    }
    if (more) {
        session_dirty(ss);
    }
    path_settle(ss);
    if ((!list_empty(&ss->sendq) || relay_is_queued(ss)) && refit_is_due(ss)) {
        session_replace(ss);
        return true;
    }
    session_arm(ss);
    return true;
}

void session_open_streams(struct session *ss)
{
    while (ss->state == SESSION_UP && !list_empty(&ss->unopened)) {
        struct fabric_stream *s = container_of(ss->unopened.next, struct fabric_stream, link);
        int64_t id;
        if (ngtcp2_conn_open_bidi_stream(ss->conn, &id, s) != 0) {
            return;
        }
        list_del(&s->link);
        list_add(&ss->streams, &s->link);
        s->id = id;
        s->state = s->state == STREAM_WAITING ? STREAM_OPEN : s->state;
        s->qs_gone = false;
        stream_wake(s);
        stream_on_open(s);
    }
}

uint64_t session_lost(struct session *ss)
{
    uint64_t n = ss->lost;
    for (struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        n += s->qs_gone ? 0 : ngtcp2_conn_get_stream_loss_count(ss->conn, s->id);
    }
    return n;
}

uint64_t session_oldest_unacked_ns(const struct session *ss)
{
    uint64_t oldest_ns = ss->f->now_ns;
    for (const struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        const struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        if (!s->tx_shut && stream_waits(s) && s->tx_waits_ns < oldest_ns) {
            oldest_ns = s->tx_waits_ns;
        }
    }
    return oldest_ns;
}
