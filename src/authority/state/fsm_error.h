/* An error for which a command's handler gave no reason either stops this replica or refuses the command (decision 0045). */
#ifndef RAP_AUTHORITY_FSM_ERROR_H
#define RAP_AUTHORITY_FSM_ERROR_H

#include "authority/state/fsm_impl.h"

/* The error of a full buffer of results or row changes, or 0. */
int fsm_overflow(const struct fsm_ctx *x);
/* Whether other replicas may apply the command that returned rc here. `before` was read when the command began. */
bool fsm_error_is_local(const struct fsm_ctx *x, struct db_faults before, int rc);
/* Refuses the command for any other error. Returns the command's result. */
int fsm_refuse_error(struct fsm_ctx *x, int rc);

#endif
