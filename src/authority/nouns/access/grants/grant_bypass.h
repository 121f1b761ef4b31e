/* Warnings about a grant with --confirm or --devices that another grant defeats, or that a serving node cannot enforce. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_BYPASS_H
#define RAP_AUTHORITY_NOUN_GRANT_BYPASS_H

#include "authority/state/fsm_impl.h"

/* For a grant that a command has created or edited. It can be either of the two grants. */
int grant_warn_of_bypass(struct fsm_ctx *x, const char *id);
/* For the state after a plan. Checks the newest grants that have a term. */
int grants_warn_of_bypass(struct fsm_ctx *x);

#endif
