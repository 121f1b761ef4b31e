/* Decides whether a connection may send jumbo packets. They save CPU time only on a fast path, and they multiply
 * every loss, because one lost segment loses its whole packet. Pure. */
#ifndef RAP_FABRIC_JUMBO_GATE_H
#define RAP_FABRIC_JUMBO_GATE_H

#include "base/base.h"

/* The fate of stream data in one interval. */
struct jumbo_interval {
    uint64_t length_ns, acked_bytes, lost_packets;
};

/* Starts zeroed. */
struct jumbo_gate {
    bool open;
    unsigned backoff;  /* the clean time that opens the gate doubles so many times */
    uint64_t clean_ns; /* for how long the connection has been fast since its last lossy interval */
    uint64_t lossy_ns; /* the lossy time, less the time without loss that followed it */
};

void jumbo_gate_judge(struct jumbo_gate *g, const struct jumbo_interval *interval);
/* Whether the loss has continued without jumbo packets. */
bool jumbo_gate_stays_lossy(const struct jumbo_gate *g);

#endif
