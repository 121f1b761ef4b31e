/* What others ask of organizations. */
#ifndef RAP_AUTHORITY_NOUN_ORGANIZATION_H
#define RAP_AUTHORITY_NOUN_ORGANIZATION_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Call when something is given to an organization: creates the organization unless it exists. An empty id names
 * none. */
int fsm_organization_named(struct fsm_ctx *x, struct blob id);
/* Creates the organization that a new row refers to, if it does not exist, so that the row cannot wait for a later
 * tenant of that name unseen. Refuses an invalid name. "" is the platform. */
int fsm_organization_require(struct fsm_ctx *x, const char *id);

#endif
