/* The members of a pool that a lease lists for its entry node (decision 0341). */
#ifndef RAP_AUTHORITY_NOUN_POOL_SAMPLE_H
#define RAP_AUTHORITY_NOUN_POOL_SAMPLE_H

#include "authority/nouns/node_config/told.h"
#include "wire/limits.h"

struct pool_sample {
    struct uuid id[LEASE_EGRESS_MAX]; /* in ascending order */
    size_t count;
};

/* Selects the serving nodes of a lease. Of a larger pool, it takes online members first, and among those by a hash of the lease. */
int pool_sample_of_lease(struct db *state, unsigned level, const char *lease_id,
                         struct pool_sample *ret);
/* For a row of `nodes` whose health has changed: marks the entry nodes whose sample may depend on it. */
int pool_sample_tell_health(struct fsm_ctx *x, const struct told_row *node);
/* Marks the entry nodes whose sample changes with LEVEL_POOL_SAMPLES. */
int pool_sample_upgrade(struct fsm_ctx *x);

#endif
