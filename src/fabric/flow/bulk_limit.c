#include "fabric/flow/bulk_limit.h"

#define FLOOR_NS_PER_BYTE 16
#define QUEUE_MAX_NS 1500000
#define GROWTH_DIVISOR 32

void bulk_limit_sample(struct bulk_limit *l, uint64_t rtt_ns, uint64_t min_rtt_ns,
                       uint64_t flight_bytes, uint64_t now_ns)
{
    l->longest_ns = rtt_ns > l->longest_ns ? rtt_ns : l->longest_ns;
    if (now_ns - l->round_ns < min_rtt_ns) {
        return;
    }
    const uint64_t limit = bulk_limit_bytes(l, min_rtt_ns);
    if (l->longest_ns > min_rtt_ns + QUEUE_MAX_NS) {
        l->extra_bytes -= l->extra_bytes / 4;
    } else if (flight_bytes > limit / 2) {
        l->extra_bytes += limit / GROWTH_DIVISOR;
    }
    l->round_ns = now_ns;
    l->longest_ns = 0;
}

uint64_t bulk_limit_bytes(const struct bulk_limit *l, uint64_t min_rtt_ns)
{
    return min_rtt_ns / FLOOR_NS_PER_BYTE + l->extra_bytes;
}
