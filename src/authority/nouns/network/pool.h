/* What others ask of pools. */
#ifndef RAP_AUTHORITY_NOUN_POOL_H
#define RAP_AUTHORITY_NOUN_POOL_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Takes a node out of every egress pool. */
int fsm_pool_forget_node(struct fsm_ctx *x, const char *node_id);
/* Answers the command with the pool and its delegation. From LEVEL_30 on. */
int fsm_pool_put(struct fsm_ctx *x, const char *pool_id);

#endif
