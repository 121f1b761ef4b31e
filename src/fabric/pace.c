#include "fabric/pace.h"

#define NS_PER_MS 1000000ULL
#define FAST_BYTES 3000ULL        /* a larger quantum is more than two packets, so it tells the rate */
#define QUANTUM_MAX (64u << 10)   /* and one of this size does not */
#define CREDIT_BYTES (128u << 10) /* are made up for at once, after a timer that came late */
#define PAUSE_MAX_NS (20 * NS_PER_MS) /* acknowledgements wait, too, and the peer allows them 25 ms */
#define DRAINED_GAIN 8
#define LOSS_MEMORY_NS (10000 * NS_PER_MS)
#define LOSS_INTERVAL_MIN_NS (20 * NS_PER_MS)
#define LOSS_INTERVAL_MIN_BYTES (256u << 10)
#define STRAY_LOSSES 2 /* in an interval; a burst that overflows a queue loses more */
#define HEAVY_BYTES_PER_LOSS 40000 /* about 3.5 % */
#define BURST_SHIFT_MAX 5
#define QUEUE_MEMORY_NS (200 * NS_PER_MS)
#define BURST_REGROWTH_NS (1000 * NS_PER_MS)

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

static bool is_source_limited(const struct pace *p, const struct pace_way *way, uint64_t now_ns)
{
    return p->drained_ns != 0 && now_ns - p->drained_ns < 2 * way->smoothed_rtt_ns &&
           (p->lossy_ns == 0 || now_ns - p->lossy_ns > LOSS_MEMORY_NS);
}

/* Such a queue holds any burst. It may be that of a receiver without CPU time, which smaller bursts would slow further. */
static bool has_long_queue(const struct pace_way *w)
{
    return w->smoothed_rtt_ns > w->min_rtt_ns &&
           w->window_bytes * (w->smoothed_rtt_ns - w->min_rtt_ns) / w->smoothed_rtt_ns >
               4 * CREDIT_BYTES;
}

void pace_sent(struct pace *p, const struct pace_way *way, uint64_t bytes, uint64_t now_ns)
{
    p->own = p->own || is_fast(way);
    p->drained_ns = way->drained ? now_ns : p->drained_ns;
    if (p->own && bytes > 0) {
        const uint64_t gain = is_source_limited(p, way, now_ns) ? DRAINED_GAIN : 1;
        const uint64_t credit_ns = interval_ns(way, CREDIT_BYTES >> p->burst_shift) / gain;
        const uint64_t from_ns = larger(p->next_ns + credit_ns, now_ns) - credit_ns;
        const uint64_t pause_ns = interval_ns(way, bytes) / gain;
        p->next_ns = from_ns + (pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
        p->interval_bytes += bytes;
        p->long_queue_ns = has_long_queue(way) ? now_ns : p->long_queue_ns;
    }
}

bool pace_wants_losses(const struct pace *p, const struct pace_way *way, uint64_t now_ns)
{
    return p->interval_bytes >= LOSS_INTERVAL_MIN_BYTES &&
           now_ns - p->interval_ns >= larger(way->smoothed_rtt_ns, LOSS_INTERVAL_MIN_NS);
}

void pace_note_losses(struct pace *p, uint64_t lost, uint64_t now_ns)
{
    const uint64_t newly_lost = larger(lost, p->lost) - p->lost;
    if (newly_lost * HEAVY_BYTES_PER_LOSS > p->interval_bytes &&
        now_ns - p->long_queue_ns > QUEUE_MEMORY_NS) {
        p->burst_shift += p->burst_shift < BURST_SHIFT_MAX;
        p->shifted_ns = now_ns;
    } else if (p->burst_shift > 0 && now_ns - p->shifted_ns >= BURST_REGROWTH_NS) {
        p->burst_shift--;
        p->shifted_ns = now_ns;
    }
    p->lossy_ns = newly_lost > STRAY_LOSSES ? now_ns : p->lossy_ns;
    p->lost = lost;
    p->interval_ns = now_ns;
    p->interval_bytes = 0;
}

size_t pace_burst_bytes(const struct pace *p, size_t quantum_bytes)
{
    const size_t max = QUANTUM_MAX >> p->burst_shift;
    return quantum_bytes < max ? quantum_bytes : max;
}
