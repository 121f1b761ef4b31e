/* Detects a congestion window that limits a sender although the path shows no congestion. Pure.
 *
 * After heavy loss, the library's BBR widens its window by at most one packet per round trip. On a distant path, it
 * would need many minutes to regain its rate. */
#ifndef RAP_FABRIC_FLOW_STUCK_WINDOW_H
#define RAP_FABRIC_FLOW_STUCK_WINDOW_H

#include "base/base.h"

/* The current period of observation. Starts zeroed. */
struct stuck_window {
    uint64_t since_ns, sent_bytes, lost; /* at its start */
    uint64_t window_bytes, rtt_ns;       /* the largest samples */
};

void stuck_window_sample(struct stuck_window *w, uint64_t window_bytes, uint64_t smoothed_rtt_ns);
bool stuck_window_period_is_over(const struct stuck_window *w, uint64_t min_rtt_ns,
                                 uint64_t now_ns);
/* Returns true if the window was stuck throughout the period, and starts the next one. The counts are the session's totals.
 * min_rtt_ns must not be 0. */
bool stuck_window_end_period(struct stuck_window *w, uint64_t sent_bytes, uint64_t lost,
                             uint64_t min_rtt_ns, uint64_t now_ns);

#endif
