/* Brings a workload to the release that its manifest names (decision 0137). It runs in the supervisor, and decides which
 * manifest is active: the wanted one, the previous one, or none. A workload that never had a release is not managed. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_H

#include "agent/workload/parent_msg.h"
#include "agent/workload/run.h"

struct artifact;

/* run->start must have its directories. Fails if the journal cannot be read. */
int artifact_open(struct run *run, struct artifact **ret, struct errmsg *em);
/* gone: the workload leaves the node. */
void artifact_close(struct artifact *a, bool gone);

/* Call with every order, whose bytes must stay valid until the next call. Takes over `archive`, which may be -1.
 * True: the workload is managed, so artifact_step and not the caller restarts the program for a new manifest. */
bool artifact_order(struct artifact *a, const struct parent_order *order,
                    const struct config_workload *workload, int archive);
/* Whether the process that has exited belonged to an update. */
bool artifact_reaped(struct artifact *a, pid_t pid);

struct artifact_decision {
    bool hold;        /* the supervisor must neither start a program nor exit */
    bool replaced;    /* another manifest has become active */
    uint64_t next_ms; /* monotonic: when to call again; 0: after the next event */
};
/* Takes all steps that are possible now. It may stop the program. */
struct artifact_decision artifact_step(struct artifact *a, uint64_t now_ms);
/* Whether the wanted manifest is not installed, so that the end of the program does not end the supervisor. */
bool artifact_is_pending(const struct artifact *a);

/* Parses the active manifest, adds the directory and the variables of its release, and sets run->start.root_denied. */
int artifact_active_spec(const struct artifact *a, struct workload_spec *ret, struct errmsg *em);
/* Adds the release and the progress of an update to a copy of run->now. The texts are valid until the next step. */
void artifact_report(const struct artifact *a, struct workload_sample *sample);
/* The manifest to which a rollback would return, while another one is wanted; otherwise empty. */
struct blob artifact_fallback(const struct artifact *a);

#endif
