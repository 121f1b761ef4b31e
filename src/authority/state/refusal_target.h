/* Names the objects of a refused command for its audit event (decision 0100). */
#ifndef RAP_AUTHORITY_REFUSAL_TARGET_H
#define RAP_AUTHORITY_REFUSAL_TARGET_H

#include "authority/state/fsm_impl.h"

/* Adds the key `target` to j. For a signed request it is the path, and is absent if the signature is invalid. Otherwise
 * it lists the command's objects, such as "node:web1 role:relay-node". An object appears with its id if it has no name
 * or does not exist. Fails only if the database does. */
int refusal_target_add(struct fsm_ctx *x, const void *body, struct fsm_json *j);

#endif
