/* The part of a cluster's summary that comes from the replicated state, and the audit of views. */
#ifndef RAP_AUTHORITY_NOUN_CLUSTER_SUMMARY_H
#define RAP_AUTHORITY_NOUN_CLUSTER_SUMMARY_H

#include "authority/state/fsm_impl.h"

#define CLUSTER_VIEW_INTERVAL_MS (3600LL * 1000)

/* Adds the fields to the open document; none below level 29. `instances` maps the id of a workload to its counts, and
 * is empty if they are unknown. */
int cluster_summary_put(struct fsm *f, struct blob instances, int64_t now_ms, struct mp_writer *w,
                        struct mp_doc *d, struct errmsg *em);

/* Calls `visit` for each limit of the cluster. Needs level 29. */
typedef void (*capacity_visit)(void *data, const char *name, int64_t used, int64_t limit);
void cluster_capacity(struct fsm *f, capacity_visit visit, void *data);

/* Whether the audit log has a view by this actor and device from the last hour. */
bool cluster_view_is_audited(struct db *db, const struct cluster_viewed *view, int64_t now_ms);

#endif
