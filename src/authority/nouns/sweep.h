/* Deletes rows that are over. */
#ifndef RAP_AUTHORITY_NOUN_SWEEP_H
#define RAP_AUTHORITY_NOUN_SWEEP_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Since LEVEL_29. */
int fsm_sweep(struct fsm_ctx *x);

#endif
