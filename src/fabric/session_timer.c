/* When a session writes, and when its timer runs.
 *
 * The library would acknowledge a packet after an eighth of the round trip, which rarely coincides with the answer. A
 * request would then cost two packets in each direction, and each packet wakes a process. So a session that has received
 * data, and has nothing to send but the acknowledgement, waits for an answer to carry it. That ends with two full
 * packets, because the sender's window may then depend on the acknowledgement. */
#include "fabric/fabric_impl.h"

#define ACK_AFTER_BYTES (2 * NGTCP2_MAX_UDP_PAYLOAD_SIZE) /* RFC 9000 section 13.2.2 */
#define ACK_DELAY_NS (5 * NS_PER_MS) /* the peer allows 25 ms (max_ack_delay) */
/* A peer that keeps sending packets can prolong a dial by at most this time. */
#define DIAL_EXTENSION_NS (20000 * NS_PER_MS)

void session_dirty_lazily(struct session *ss)
{
    if (list_empty(&ss->dirty_link) &&
        (ss->state == SESSION_HANDSHAKE || ss->state == SESSION_UP)) {
        list_add(&ss->f->dirty, &ss->dirty_link);
    }
}

void session_dirty(struct session *ss)
{
    ss->timing.urgent = true;
    session_dirty_lazily(ss);
}

void session_note_packet(struct session *ss, size_t len)
{
    struct write_timing *t = &ss->timing;
    t->ack_due_ns = t->received_bytes == 0 ? ss->f->now_ns + ACK_DELAY_NS : t->ack_due_ns;
    t->received_bytes += len;
    t->urgent = t->urgent || !t->expects_answer || t->received_bytes >= ACK_AFTER_BYTES ||
                ss->state != SESSION_UP;
    t->expects_answer = false;
    t->idle_until_ns = 0;
    session_dirty_lazily(ss);
}

bool session_has_datagrams(struct session *ss)
{
    return !list_empty(&ss->datagrams) || !fair_queue_is_empty(&ss->channels.queue) ||
           relay_pending(ss);
}

bool session_has_queue(struct session *ss)
{
    return !list_empty(&ss->sendq) || session_has_datagrams(ss);
}

static bool ack_waits(const struct session *ss)
{
    return !ss->timing.urgent && ss->timing.received_bytes > 0 &&
           ss->f->now_ns < ss->timing.ack_due_ns;
}

/* Small messages flow in both directions at once, as with many database clients. Those that were just delivered may
 * already have answers, which one more poll adds to the same packet. */
static bool may_gather_answers(const struct session *ss)
{
    const struct write_timing *t = &ss->timing;
    return ss->kind == KIND_BULK && !t->postponed && t->received_bytes > 0 &&
           t->received_bytes < NGTCP2_MAX_UDP_PAYLOAD_SIZE;
}

bool session_delays_write(struct session *ss)
{
    const bool has_queue = session_has_queue(ss);
    if (has_queue && may_gather_answers(ss)) {
        ss->timing.postponed = true;
        session_dirty(ss);
        return true;
    }
    if (!has_queue && ack_waits(ss)) {
        return true;
    }
    ss->timing = (struct write_timing){.received_bytes = 0};
    return false;
}

/* When this session is given up. A peer that has answered a dialler is there and may have many to serve, so a
 * handshake that has begun is worth waiting for. The library looks no further than its own end of the handshake; the
 * other end may have given it up since. */
static uint64_t own_deadline(const struct session *ss)
{
    uint64_t dead_ns = ss->f->cfg.dead_ms * NS_PER_MS;
    if (ss->state == SESSION_HANDSHAKE && ss->dialled) {
        bool answered = ss->bytes_in > 0 && dead_ns > ss->patience_ns;
        const uint64_t silent_ns = ss->last_rx_ns + (answered ? dead_ns : ss->patience_ns);
        const uint64_t latest_ns = ss->begun_ns + ss->patience_ns + DIAL_EXTENSION_NS;
        return silent_ns < latest_ns ? silent_ns : latest_ns;
    }
    dead_ns = ss->dormancy.on ? DORMANT_DEAD_MS * NS_PER_MS : dead_ns;
    return ss->state == SESSION_UP ? dormancy_silent_since(ss) + dead_ns : UINT64_MAX;
}

void session_arm(struct session *ss)
{
    uint64_t at = ack_waits(ss) ? ss->timing.ack_due_ns : ngtcp2_conn_get_expiry(ss->conn);
    uint64_t own = own_deadline(ss);
    at = own < at ? own : at;
    own = path_deadline(ss);
    at = own < at ? own : at;
    at = ss->pace_waits && ss->pace.next_ns < at ? ss->pace.next_ns : at;
    /* Data that waits for its pacing interval should not wait for a millisecond. */
    ss->timer.precise = session_has_queue(ss);
    if (at != UINT64_MAX) {
        timer_set(ss->f, &ss->timer, at);
    } else {
        timer_stop(ss->f, &ss->timer);
    }
}

void session_timer(struct timer *t)
{
    struct session *ss = container_of(t, struct session, timer);
    struct fabric *f = ss->f;
    if (ss->state == SESSION_CLOSING || ss->state == SESSION_DRAINING) {
        ss->state = SESSION_DEAD;
        endpoint_forget(ss);
        list_del(&ss->link);
        list_add(&f->dead, &ss->link);
        return;
    }
    if (own_deadline(ss) <= f->now_ns) {
        if (f->now_ns < f->grace_until_ns) {
            /* We did not run ourselves, and the peer's answers may lie in the socket. */
            timer_set(f, t, f->grace_until_ns);
            return;
        }
        if (ss->dormancy.allowed) {
            /* A dormant peer that was only slow would not notice the end before its next heartbeat. */
            session_close(ss, FABRIC_CLOSE_AGAIN, -ERR_TIMEOUT);
            return;
        }
        ss->mute_close = true;
        session_drop(ss, ss->state == SESSION_UP ? -ERR_TIMEOUT : -ERR_UNREACHABLE);
        return;
    }
    path_tick(ss);
    if (ack_waits(ss) && !ss->pace_waits) { /* only a write ends a pacing pause */
        session_arm(ss);
        return;
    }
    const bool expired = ngtcp2_conn_get_expiry(ss->conn) <= f->now_ns;
    if (expired) {
        packet_size_tick(ss);
        int rv = ngtcp2_conn_handle_expiry(ss->conn, f->now_ns);
        if (rv != 0) {
            session_failed(ss, rv);
            return;
        }
    }
    if ((expired && f->now_ns >= ss->timing.idle_until_ns) || ss->pace_waits ||
        ss->timing.received_bytes > 0) {
        session_dirty(ss);
    } else {
        session_arm(ss);
    }
}
