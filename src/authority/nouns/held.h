/* Keeps a row from being removed while other rows name it. */
#ifndef RAP_AUTHORITY_NOUN_HELD_H
#define RAP_AUTHORITY_NOUN_HELD_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Refuses to remove a node, pool, resource or organization that another row names. The refusal says which row that is,
 * and how to remove it. name: for the message. Returns 0 below LEVEL_29. */
int fsm_held(struct fsm_ctx *x, const char *noun, const char *id, const char *name);

#endif
