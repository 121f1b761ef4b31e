#include "fabric/mtu/jumbo_gate.h"

#include "fabric/mtu/segment.h"

#define NS_PER_MS 1000000ULL
#define FAST_NS_PER_BYTE 40 /* 200 Mbit/s */
/* One jumbo packet in a hundred. An ordinary packet counts the same, because it would have been a segment. */
#define BYTES_PER_LOSS_MIN (100ULL * SEGMENTED_PACKET_MAX)
#define CLEAN_FIRST_NS (80 * NS_PER_MS)
#define BACKOFF_MAX 7
#define FORGET_BACKOFF_NS (3000 * NS_PER_MS)
#define STAYS_LOSSY_NS (500 * NS_PER_MS)

void jumbo_gate_judge(struct jumbo_gate *g, const struct jumbo_interval *interval)
{
    /* A long interval was mostly idle. */
    const uint64_t weight_ns = interval->length_ns < STAYS_LOSSY_NS / 4 ? interval->length_ns
                                                                        : STAYS_LOSSY_NS / 4;
    if (interval->lost_packets * BYTES_PER_LOSS_MIN > interval->acked_bytes) {
        g->backoff += g->open && g->backoff < BACKOFF_MAX;
        g->lossy_ns += jumbo_gate_stays_lossy(g) ? 0 : weight_ns;
        g->clean_ns = 0;
        g->open = false;
        return;
    }
    const bool fast = interval->acked_bytes * FAST_NS_PER_BYTE >= interval->length_ns;
    const uint64_t needed_ns = CLEAN_FIRST_NS << g->backoff;
    g->lossy_ns -= g->lossy_ns < weight_ns ? g->lossy_ns : weight_ns;
    g->clean_ns += fast ? interval->length_ns : 0;
    g->open = fast && g->clean_ns >= needed_ns;
    if (g->clean_ns >= needed_ns + FORGET_BACKOFF_NS) {
        g->backoff = 0;
    }
}

bool jumbo_gate_stays_lossy(const struct jumbo_gate *g)
{
    return g->lossy_ns >= STAYS_LOSSY_NS;
}
