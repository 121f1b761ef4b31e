/* Computes a node's load from the kernel's counters and the node's own. Pure: the caller reads the counters. */
#ifndef RAP_AGENT_LOAD_METER_H
#define RAP_AGENT_LOAD_METER_H

#include "wire/messages/load_msg.h"

/* A shorter interval has too few clock ticks, so the previous rates stay. */
#define LOAD_INTERVAL_MIN_MS 500

struct load_counters {
    uint64_t at_ms;                       /* monotonic */
    const char *proc_stat, *proc_meminfo; /* the beginning of each file; "" if it is unreadable */
    uint64_t cpus, connections, received_bytes, sent_bytes;
};

struct load_meter {
    struct load_report report;
    bool started;
    uint64_t at_ms, busy_ticks, total_ticks, received_bytes,
        sent_bytes; /* at the interval's start */
};

/* Updates meter->report. The first call yields memory and connections, but no rates. */
void load_meter_update(struct load_meter *meter, const struct load_counters *now);

#endif
