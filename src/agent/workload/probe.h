/* Asks a workload whether it is ready, or alive. Each question is a short process of its own: it can hang without holding up its
 * parent, and is killed when its time is over. One at a time. */
#ifndef RAP_AGENT_WORK_PROBE_H
#define RAP_AGENT_WORK_PROBE_H

#include "agent/workload/child.h"

struct probe {
    pid_t pid;                     /* 0: none is under way */
    uint64_t deadline_ms, next_ms; /* monotonic */
    uint64_t failed;               /* in a row */
    bool passed;                   /* once, since the workload began */
};

void probe_begin(struct probe *p, const struct workload_probe *what, const struct child_start *c,
                 uint64_t now_ms);
/* Call when the probe's process has ended. True: the probe passed; false: it failed. The result counts. */
bool probe_ended(struct probe *p, int status);
void probe_cancel(struct probe *p);

#endif
