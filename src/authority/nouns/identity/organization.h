/* What others ask of organizations. */
#ifndef RAP_AUTHORITY_NOUN_ORGANIZATION_H
#define RAP_AUTHORITY_NOUN_ORGANIZATION_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Call when something is given to an organization: creates the organization unless it exists. An empty id names
 * none. */
int fsm_organization_named(struct fsm_ctx *x, struct blob id);

#endif
