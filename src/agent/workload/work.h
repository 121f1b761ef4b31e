/* The workloads of this node. For each there is a parent, a process of its own (parent.h) that outlives this one: here it is
 * found or started, told what the signed configuration wants, and listened to.
 *
 *   wanted ──> is there a parent? ── yes ──> told; what runs as wanted goes on untouched
 *                    │ no
 *                    └─> did it end as its manifest wants? ── no ──> another parent
 *
 * Runs on the node's loop. */
#ifndef RAP_AGENT_WORK_WORK_H
#define RAP_AGENT_WORK_WORK_H

#include "agent/config.h"
#include "wire/messages/workload_msg.h"

#include <uv.h>

struct work;
struct work_config {
    uv_loop_t *loop;
    const char *dir;     /* a directory for each workload is made there */
    const char *spawner; /* a socket on which a service manager starts parents; NULL: we do */
    const char *node_name;
    const char *secrets_dir; /* NULL: none; it must outlive the work */
    bool has_pod_token;      /* a workload could read it, so none starts */
    void *data;
    void (*changed)(void *data); /* something is otherwise than it was reported */
    /* Appends the artifact_offer for a workload that names a release. Returns its verified archive, which the caller
     * closes, or -1. May be NULL. */
    int (*offer_release)(void *data, const struct config_workload *workload, struct buf *offer);
};

struct work *work_open(const struct work_config *config);
/* The configuration in force; NULL: nothing may run. paused: nothing may run for now. */
void work_configure(struct work *w, const struct config *cfg, bool paused);
/* Call when offer_release may have another result. w may be NULL. */
void work_refresh_releases(struct work *w);
/* Workloads go on. */
void work_close(struct work *w);

/* Appends encoded workload_samples, as a list of bin. */
void work_report(const struct work *w, struct buf *raw, uint32_t *count);
/* For `rap status`: how many there are, and how many are as they should be. */
void work_counts(const struct work *w, uint32_t *ret_all, uint32_t *ret_well);
/* For `rap doctor`: how many run without the full protection of their `writes`. */
uint32_t work_count_unconfined(struct work *w);

/* What one has written (workload_log_ask, workload_log): cb exactly once, never inside this call, also when w is closed. */
typedef void (*work_log_cb)(void *data, int rc, struct blob answer);
int work_ask_log(struct work *w, struct blob ask, work_log_cb cb, void *data);

#endif
