#include "fabric/flow/stuck_window.h"

#define PERIOD_BASE_NS 3000000000ULL /* BBR probes for more bandwidth at least this often */
#define PERIOD_ROUND_TRIPS 6
#define STUCK_WINDOW_MAX_BYTES (2u << 20)
/* BBR's window is normally twice what it sends in a round trip. */
#define FULL_WINDOW_PERCENT 65

void stuck_window_sample(struct stuck_window *w, uint64_t window_bytes, uint64_t smoothed_rtt_ns)
{
    w->window_bytes = window_bytes > w->window_bytes ? window_bytes : w->window_bytes;
    w->rtt_ns = smoothed_rtt_ns > w->rtt_ns ? smoothed_rtt_ns : w->rtt_ns;
}

bool stuck_window_period_is_over(const struct stuck_window *w, uint64_t min_rtt_ns, uint64_t now_ns)
{
    const uint64_t elapsed_ns = now_ns - w->since_ns;
    return elapsed_ns >= PERIOD_BASE_NS &&
           (elapsed_ns - PERIOD_BASE_NS) / PERIOD_ROUND_TRIPS >= min_rtt_ns;
}

bool stuck_window_end_period(struct stuck_window *w, uint64_t sent_bytes, uint64_t lost,
                             uint64_t min_rtt_ns, uint64_t now_ns)
{
    const uint64_t round_trips = (now_ns - w->since_ns) / min_rtt_ns;
    const bool is_full = (sent_bytes - w->sent_bytes) * 100 >
                         w->window_bytes * round_trips * FULL_WINDOW_PERCENT;
    const bool is_congested = lost != w->lost || w->rtt_ns > min_rtt_ns + min_rtt_ns / 8;
    const bool is_small = w->window_bytes != 0 && w->window_bytes < STUCK_WINDOW_MAX_BYTES;
    *w = (struct stuck_window){.since_ns = now_ns, .sent_bytes = sent_bytes, .lost = lost};
    return is_small && is_full && !is_congested;
}
