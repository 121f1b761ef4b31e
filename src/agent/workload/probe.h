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
    bool timed_out;                /* the current attempt was killed */
    bool command;                  /* the current attempt is a command, and `output` is its text */
    int pipe;                      /* the attempt's output; 0: closed */
    size_t output_len;
    char output[WORKLOAD_DETAIL_MAX + 1]; /* its beginning */
    /* Why the last attempt failed; "": it passed. Every administrator can read this, so it has no output of a command. */
    char reason[WORKLOAD_DETAIL_MAX + 1];
    bool reason_changed; /* the caller resets this */
};

void probe_begin(struct probe *p, const struct workload_probe *what, const struct child_start *c,
                 uint64_t now_ms);
/* Call when the probe's process has ended. True: the probe passed; false: it failed. The result counts. */
bool probe_ended(struct probe *p, int status);
/* Call when p->pipe is readable. */
void probe_read_output(struct probe *p);
void probe_cancel(struct probe *p);

#endif
