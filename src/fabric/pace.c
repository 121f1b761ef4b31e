#include "fabric/pace.h"

#define NS_PER_MS 1000000ULL
#define FAST_BYTES 3000ULL        /* a larger quantum is more than two packets, so it tells the rate */
#define QUANTUM_MAX (64u << 10)   /* and one of this size does not */
#define CREDIT_BYTES (128u << 10) /* are made up for at once, after a timer that came late */
#define PAUSE_MAX_NS (20 * NS_PER_MS) /* acknowledgements wait, too, and the peer allows them 25 ms */

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* The quantum of a new connection is a guess, so its window must agree: BBR's is twice what the way holds. */
static bool is_fast(const struct pace_way *w)
{
    return w->quantum_bytes > FAST_BYTES &&
           w->window_bytes * NS_PER_MS / larger(w->min_rtt_ns, 1) > 2 * FAST_BYTES;
}

/* Never faster than five quarters of the window in a round trip (RFC 9002 section 7.7). */
static uint64_t interval_ns(const struct pace_way *w, uint64_t bytes)
{
    const uint64_t by_window = bytes * w->smoothed_rtt_ns / w->window_bytes * 4 / 5;
    const uint64_t by_rate = w->quantum_bytes >= QUANTUM_MAX ? 0
                                                             : bytes * NS_PER_MS / w->quantum_bytes;
    const bool queue = w->smoothed_rtt_ns > w->min_rtt_ns + w->min_rtt_ns / 4;
    return larger(by_window, queue ? by_rate : by_rate * 2 / 3);
}

void pace_sent(struct pace *p, const struct pace_way *way, uint64_t bytes, uint64_t now_ns)
{
    p->own = p->own || is_fast(way);
    if (p->own && bytes > 0) {
        const uint64_t credit_ns = interval_ns(way, CREDIT_BYTES);
        const uint64_t from_ns = larger(p->next_ns + credit_ns, now_ns) - credit_ns;
        const uint64_t pause_ns = interval_ns(way, bytes);
        p->next_ns = from_ns + (pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
    }
}
