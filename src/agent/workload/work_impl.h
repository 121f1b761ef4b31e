/* Shared by work.c and the files work_*.c. */
#ifndef RAP_AGENT_WORKLOAD_WORK_IMPL_H
#define RAP_AGENT_WORKLOAD_WORK_IMPL_H

#include "agent/workload/parent_msg.h"
#include "agent/workload/work.h"

#include <sys/queue.h>

struct data_report {
    struct buf raw; /* a list of workload_data */
    uint32_t count;
    bool known;
    uint64_t expires_ms; /* monotonic */
};

struct item {
    struct work *work;
    struct uuid id;
    char *path;       /* its directory */
    struct buf order; /* config_workload; empty: it is to go */
    bool paused;
    int fd;                                     /* to its parent; -1: there is none */
    uv_poll_t poll;                             /* while there is */
    char why[WORKLOAD_DETAIL_MAX + 1];          /* there is no parent */
    char secret_error[WORKLOAD_DETAIL_MAX + 1]; /* the order is held back; "": it is not */
    struct buf told;                            /* parent_told, the last; empty: not known */
    bool old; /* it was told to a process before this one, which may have known less */
    uint64_t again_ms, pause_ms; /* monotonic: the next try for a parent */
    bool seen;                   /* in the configuration that is being read */
    bool closing;                /* the poll is; then it is looked at again */
    bool adopted;                /* another process has started the supervisor */
    struct data_report data;
    LIST_ENTRY(item) link;
};

struct work {
    struct work_config cfg;
    char *dir, *spawner, *node_name;
    LIST_HEAD(, item) items;
    LIST_HEAD(, log_ask) asks;
    unsigned asks_count;
    uint64_t epoch; /* of the configuration */
    uv_timer_t timer;
    unsigned handles; /* open */
    bool closing;
};

/* The supervisor's last report, from its file if this process has received none. False: there is none. */
bool work_last_told(struct item *it, struct parent_told *ret);
/* Appends the artifact_offer of the item's order, and extends the secret bundle *secrets, which may be -1. Returns the
 * archive of the release, or -1. */
int work_offer_release(struct item *it, struct buf *offer, int *secrets);

/* A supervisor may outlive the upgrade of its node. One that does not report checks_consent skips or refuses newer fields, and replaces
 * or deletes data without consent. It is stopped before the workload changes, and its successor receives the change. The supervisors of
 * 0.3.0 and 0.4.0 take the same orders, and their reports cannot be told apart. */
bool work_must_replace_supervisor(struct item *it);
/* Adds the workload's data and its copies to the sample, as views that are valid until the next call. */
void work_report_data(struct item *it, struct workload_sample *sample);

/* Reads the secrets of a workload that is to run; *ret_fd is -1 if it needs none. False: the order must be held back, so a
 * program that runs already is not stopped for one that cannot start. */
bool work_read_secrets(struct item *it, int *ret_fd);

#endif
