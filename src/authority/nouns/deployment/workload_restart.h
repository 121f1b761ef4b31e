/* A rolling restart is a rollout (rollout_work.c) that changes no manifest. At a node's turn, the node's own start
 * counter rises. The counter never falls, so a halted or discarded rollout restarts nothing. */
#ifndef RAP_AUTHORITY_NOUN_WORKLOAD_RESTART_H
#define RAP_AUTHORITY_NOUN_WORKLOAD_RESTART_H

#include "authority/state/fsm_impl.h"

/* Returns 1 if the rollout is a rolling restart, and 0 if it is not. */
int workload_restart_is(struct db *db, unsigned level, const char *rollout_id);
/* Call before the node's row is written. Restarts the instance if the step begins its turn in a rolling restart. */
int workload_restart_step(struct fsm_ctx *x, const struct rollout_step *b);

#endif
