/* What others ask of capabilities. */
#ifndef RAP_AUTHORITY_NOUN_CAPABILITY_H
#define RAP_AUTHORITY_NOUN_CAPABILITY_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

int fsm_capabilities_set(struct fsm_ctx *x, const char *node_id, const struct mp_list *list,
                         bool *ret_changed);
/* Marks those capabilities of the node as verified that a policy verifies without a person. */
int fsm_capabilities_by_policy(struct fsm_ctx *x, const char *node_id);
/* Whether the node has the listed capabilities, and no others. */
bool capabilities_are(struct db *db, const char *node_id, const struct mp_list *list);
bool role_is_required(struct db *db, const char *role);

#endif
