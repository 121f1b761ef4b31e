#include "fabric/fabric_impl.h"

#define DISTANT_RTT_NS (10 * NS_PER_MS)
#define ADAPTED_WINDOW_BYTES (512u << 10)
#define TRANSFER_MIN_BYTES (64u << 10)
#define BBR_MEMORY_NS (10000 * NS_PER_MS)
#define REFIT_INTERVAL_NS (2000 * NS_PER_MS) /* doubles while replacements follow each other */
#define REFIT_BACKOFF_MAX 8
#define REFIT_FORGET_NS (60000 * NS_PER_MS)

void refit_note_sample(struct session *ss)
{
    if (ss->kind != KIND_BULK || ss->state != SESSION_UP || ss->peer == NULL) {
        return;
    }
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    if (ss->refit.jump.state == RTT_STEADY) {
        ss->refit.bytes_in = ss->bytes_in;
        ss->refit.bytes_out = ss->bytes_out;
    }
    rtt_jump_sample(&ss->refit.jump, info.latest_rtt, ss->is_far ? info.min_rtt : NEAR_RTT_NS,
                    ss->f->now_ns);
    stuck_window_sample(&ss->refit.window, info.cwnd, info.smoothed_rtt);
    ss->peer->refit.is_distant = info.latest_rtt > DISTANT_RTT_NS;
}

static bool has_adapted(const struct session *ss)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return info.cwnd >= ADAPTED_WINDOW_BYTES ||
           (ss->is_far && ss->f->now_ns - ss->refit.jump.since_ns > BBR_MEMORY_NS);
}

/* A pause would not empty a queue that the peer has built. */
static bool is_main_sender(const struct session *ss)
{
    return ss->bytes_out - ss->refit.bytes_out >
           4 * (ss->bytes_in - ss->refit.bytes_in) + TRANSFER_MIN_BYTES;
}

static bool has_longer_path(struct session *ss)
{
    const uint64_t now_ns = ss->f->now_ns;
    if (ss->refit.jump.state == RTT_STEADY || !is_main_sender(ss) || has_adapted(ss)) {
        return false;
    }
    const uint64_t pause_ns = rtt_jump_pause_ns(&ss->refit.jump, now_ns);
    if (pause_ns != 0) {
        ss->pace.next_ns = now_ns + pause_ns;
        ss->pace_waits = true;
    }
    return rtt_jump_is_proven(&ss->refit.jump, now_ns);
}

static bool has_stuck_window(struct session *ss)
{
    struct stuck_window *w = &ss->refit.window;
    const uint64_t min_rtt_ns = path_shortest_round_trip_ns(ss);
    return ss->is_far && min_rtt_ns > DISTANT_RTT_NS &&
           stuck_window_period_is_over(w, min_rtt_ns, ss->f->now_ns) &&
           stuck_window_end_period(w, ss->bytes_out, session_lost(ss) + ss->datagrams_lost,
                                   min_rtt_ns, ss->f->now_ns);
}

bool refit_is_due(struct session *ss)
{
    if (ss->kind != KIND_BULK || ss->state != SESSION_UP || ss->peer == NULL) {
        return false;
    }
    struct peer_refit *r = &ss->peer->refit;
    const uint64_t since_ns = r->last_ns == 0 ? UINT64_MAX : ss->f->now_ns - r->last_ns;
    const uint64_t interval_ns = REFIT_INTERVAL_NS << r->backoff;
    const bool is_stuck = has_stuck_window(ss); /* its periods continue during the interval */
    if (since_ns < interval_ns || !(is_stuck || has_longer_path(ss) || jumbo_is_too_coarse(ss))) {
        return false;
    }
    r->last_ns = ss->f->now_ns;
    if (!resume_keeps_all(ss)) {
        return false;
    }
    r->backoff = since_ns > 2 * interval_ns + REFIT_FORGET_NS
                     ? 0
                     : r->backoff + (r->backoff < REFIT_BACKOFF_MAX);
    path_log(ss, "congestion control does not fit the path");
    return true;
}
