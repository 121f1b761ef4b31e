/* How much a distant session may have in flight while one of its streams is interactive. Pure.
 *
 * A very fast copy saturates the hosts' processors, and keystrokes then wait behind its packets. So the limit rises
 * only while the round trip shows no queue. It never falls below about 500 Mbit/s, because jitter and other users'
 * queues must not starve a copy. */
#ifndef RAP_FABRIC_FLOW_BULK_LIMIT_H
#define RAP_FABRIC_FLOW_BULK_LIMIT_H

#include "base/base.h"

/* Starts zeroed. */
struct bulk_limit {
    uint64_t extra_bytes;          /* above the minimum */
    uint64_t round_ns, longest_ns; /* the start of the current round trip, and its longest sample */
};

void bulk_limit_sample(struct bulk_limit *l, uint64_t rtt_ns, uint64_t min_rtt_ns,
                       uint64_t flight_bytes, uint64_t now_ns);
uint64_t bulk_limit_bytes(const struct bulk_limit *l, uint64_t min_rtt_ns);

#endif
