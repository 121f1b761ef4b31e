/* Which grants of one subject for one target can exist together without a name (decision 0180). */
#ifndef RAP_AUTHORITY_NOUN_GRANT_UNIQUE_H
#define RAP_AUTHORITY_NOUN_GRANT_UNIQUE_H

#include "authority/nouns/access/grants/grant_terms.h"

/* Refuses a grant without a name that duplicates another grant. */
int grant_check_unique(struct fsm_ctx *x, const struct grant_create *b, const struct grant_terms *t,
                       enum grant_change change);
/* Finds the first account that both lists have. */
bool grant_find_shared_account(struct blob accounts, struct blob others, struct blob *ret);

#endif
