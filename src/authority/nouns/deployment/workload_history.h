/* The revisions of a workload: each manifest and placement that all its nodes were given. The newest revision is the
 * current one. These functions do nothing below level 30. */
#ifndef RAP_AUTHORITY_NOUN_WORKLOAD_HISTORY_H
#define RAP_AUTHORITY_NOUN_WORKLOAD_HISTORY_H

#include "authority/state/fsm_impl.h"

/* Call before a workload changes. A workload from below level 30 gets its first revision. */
int workload_history_begin(struct fsm_ctx *x, const char *id);
/* Call after the change. Adds a revision if the workload is new, or if its manifest or placement has changed. */
int workload_history_add(struct fsm_ctx *x, const char *id, const char *cause, bool moved);

#endif
