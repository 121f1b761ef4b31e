#include "fabric/fabric_impl.h"

#define SCHEDULING_NS NS_PER_MS /* on a LAN, this delay matters more than the round trip */
#define ROUND_MAX_NS (2000 * NS_PER_MS)
#define UNUSED_SWEEPS 3

static size_t at_most(size_t bytes, size_t max)
{
    return bytes < max ? bytes : max;
}

static size_t beyond(size_t bytes, size_t start)
{
    return bytes > start ? bytes - start : 0;
}

/* The smoothed round trip would include the queue that the window itself allows. */
static uint64_t round_length_ns(const struct session *ss)
{
    const uint64_t rtt_ns = path_shortest_round_trip_ns(ss);
    return rtt_ns < ROUND_MAX_NS ? rtt_ns + SCHEDULING_NS : ROUND_MAX_NS;
}

/* The data of paused streams comes on top of the need, so that it does not slow the other streams. */
static size_t needed_growth(const struct session_credit *c)
{
    const size_t needed = beyond(c->window.needed, SESSION_WINDOW_START) + c->unconsumed;
    return at_most(needed, SESSION_WINDOW_MAX - SESSION_WINDOW_START);
}

/* A session gets at most half of what the others leave, so busy sessions converge on equal shares. */
static size_t allowed_growth(const struct session *ss)
{
    const size_t others = ss->f->window_growth - ss->credit.window.growth;
    const bool is_member = ss->kind != KIND_ENROLL && !ss->unproven;
    return is_member ? (ss->f->cfg.limits.window_budget - others) / 2 : 0;
}

static size_t session_credit_for(struct session *ss, size_t consumed, uint64_t rtt_ns)
{
    struct receive_window *w = &ss->credit.window;
    receive_window_measure(w, consumed, rtt_ns, ss->f->now_ns);
    const size_t target = at_most(needed_growth(&ss->credit), allowed_growth(ss));
    const size_t bytes = receive_window_credit(w, consumed, target);
    ss->f->window_growth = ss->f->window_growth + bytes - consumed;
    return bytes;
}

static size_t stream_credit_for(struct fabric_stream *s, size_t consumed, uint64_t rtt_ns)
{
    struct receive_window *w = &s->window;
    receive_window_measure(w, consumed, rtt_ns, s->f->now_ns);
    const size_t target = beyond(at_most(w->needed, STREAM_WINDOW_MAX), STREAM_WINDOW_START);
    return receive_window_credit(w, consumed, at_most(target, allowed_growth(s->ss)));
}

void credit_note_arrival(struct fabric_stream *s, size_t len)
{
    s->rx_uncredited += len;
    s->ss->credit.unconsumed += len;
}

void credit_return(struct fabric_stream *s, size_t consumed)
{
    struct session *ss = s->ss;
    s->rx_uncredited -= consumed;
    if (consumed + s->rx_uncredited == 0 || ss == NULL || ss->state != SESSION_UP) {
        return;
    }
    const uint64_t rtt_ns = round_length_ns(ss);
    ss->credit.unconsumed -= consumed;
    if (!s->qs_gone) {
        (void)ngtcp2_conn_extend_max_stream_offset(ss->conn, s->id,
                                                   stream_credit_for(s, consumed, rtt_ns));
    }
    /* The bytes of a closed stream count too, or the connection would eventually stall. */
    ngtcp2_conn_extend_max_offset(ss->conn, session_credit_for(ss, consumed, rtt_ns));
    session_dirty_lazily(ss);
}

bool credit_sweep(struct session *ss)
{
    const struct fabric *f = ss->f;
    struct session_credit *c = &ss->credit;
    if (f->window_growth < f->cfg.limits.window_budget / 4 * 3 || ss->kind != KIND_BULK) {
        c->unused_sweeps = 0;
        return false;
    }
    receive_window_measure(&c->window, 0, round_length_ns(ss), f->now_ns);
    const bool unused = c->window.growth > 2 * needed_growth(c) + SESSION_WINDOW_START / 2;
    c->unused_sweeps = unused ? c->unused_sweeps + 1 : 0;
    return c->unused_sweeps >= UNUSED_SWEEPS && resume_keeps_all(ss);
}

void credit_session_gone(struct session *ss)
{
    ss->f->window_growth -= ss->credit.window.growth;
    ss->credit.window.growth = 0;
}
