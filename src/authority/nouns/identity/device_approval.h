/* Approved devices (decision 0357). An approval is nodes.approved_at, so it belongs to the key of one node and ends with that node.
 * The evaluator decides which connections that enter at the node qualify. From LEVEL_PRESENCE on. */
#ifndef RAP_AUTHORITY_NOUN_DEVICE_APPROVAL_H
#define RAP_AUTHORITY_NOUN_DEVICE_APPROVAL_H

#include "authority/nouns/membership/membership.h"

/* Returns 1 if the node is approved, 0 or an error. */
int device_is_approved(struct db *db, unsigned level, const char *node_id);
/* Ends and audits the node's approval, if it has one. */
int fsm_device_approval_end(struct fsm_ctx *x, const struct fsm_node *n, struct blob reason);

#endif
