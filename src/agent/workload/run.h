/* One program that is kept running: started, asked how it is, ended, started again. Its parent drives it with signals and time.
 *
 *   IDLE ──start──> UP ──run_end─────────> ENDING ──time is over──> KILLING ──nobody is left──> IDLE
 *     ^              └──it ended by itself, or `alive` failed─────────^                          │
 *     └───────────────────── again, when its manifest says so, after a pause ────────────────────┘ */
#ifndef RAP_AGENT_WORK_RUN_H
#define RAP_AGENT_WORK_RUN_H

#include "agent/workload/probe.h"
#include "agent/workload/stop_signals.h"
#include "agent/workload/work_log.h"
#include "wire/messages/workload_msg.h"

enum run_phase { RUN_IDLE, RUN_UP, RUN_ENDING, RUN_KILLING };
enum run_why {
    RUN_BY_ITSELF,
    RUN_PEOPLE, /* want it to end */
    RUN_ANEW,   /* another manifest, or people want it to begin anew */
    RUN_PROBE,  /* it does not answer */
    RUN_HOST,   /* this host stops */
};

struct run {
    const struct workload_spec *spec; /* not owned; changes in phase IDLE only */
    struct child_start start;
    struct work_group group;
    enum run_phase phase;
    enum run_why why;
    pid_t pid;        /* its first process; 0: that ended, and what it started goes on */
    int status;       /* of that */
    bool told_others; /* a detached container has received its stop signal */
    bool forced;      /* the stop timeout expired */
    struct stop_signals stop;
    uint64_t signal_all_ms; /* monotonic: all processes get the stop signal then; 0: done */
    bool detached;      /* a container that is left to a process which watches it (container.h) */
    bool in_background; /* its first process ended well, and others went on */
    int left_status; /* of the last of those; of what watches a container, which ends as that did */
    uint64_t kill_ms;             /* when it was first killed */
    uint64_t up_ms;               /* monotonic; since then it runs */
    uint64_t next_ms;             /* the next try, or the end of patience; 0: none */
    uint64_t pause_ms;            /* before the next try */
    uint64_t first_second_end_ms; /* monotonic; 0: the second has not begun */
    struct probe ready, alive;
    struct work_log *log; /* not owned */
    /* Stores the state on disk before a run-once program starts. False: the program must not start. */
    bool (*record_start)(struct run *r);
    struct workload_sample now; /* as it is told */
    char detail[WORKLOAD_DETAIL_MAX + 1];
    char shortfall[WORKLOAD_DETAIL_MAX + 1]; /* a restriction that this host does not enforce */
    struct buf layers;
    bool changed; /* since somebody was told */
    bool ended;   /* no next try */
};

#define RUN_PAUSE_MIN_MS 1000
#define RUN_PAUSE_MAX_MS 60000
#define RUN_HEALTHY_MS 600000 /* then what was before is forgotten */

/* Pure: how a program that ended by itself goes on. good: with 0. pause_ms is moved on. */
enum workload_state run_next(enum workload_restart restart, bool good, uint64_t up_ms,
                             uint64_t *pause_ms);

void run_start(struct run *r, uint64_t now_ms);
void run_end(struct run *r, enum run_why why, uint64_t now_ms);
/* A process of ours ended. */
void run_reaped(struct run *r, pid_t pid, int status, uint64_t now_ms);
/* Call with what the program said, as to systemd: lines, of which READY=1 counts. */
void run_notified(struct run *r, struct blob said);
/* After all that ended were reaped. left: there are others. */
void run_counted(struct run *r, bool left, uint64_t now_ms);
/* Does what is due. When to come back: monotonic, 0: only for a signal. */
uint64_t run_tick(struct run *r, uint64_t now_ms);
/* Notes the present state, and why it is so. */
void run_is(struct run *r, enum workload_state state, const char *fmt, ...) PRINTF_LIKE(3, 4);

#endif
