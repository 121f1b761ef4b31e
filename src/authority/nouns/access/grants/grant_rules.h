/* The access rules of grants (wire/access_rules.h) in the state and in leases. They exist from level 30. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_RULES_H
#define RAP_AUTHORITY_NOUN_GRANT_RULES_H

#include "authority/nouns/node_config/told.h"
#include "wire/messages/access_msg.h"

/* Checks the command's rules against the subnet, and stores them in the row of the new grant. */
int grant_rules_store(struct fsm_ctx *x, const struct grant_create *b, const char *grant_id);

/* For told.c: the gateways whose leases may depend on a changed grant, team member, or row with a node_id. */
int grant_rules_tell_grant(struct fsm_ctx *x, const struct told_row *row);
int grant_rules_tell_user(struct fsm_ctx *x, const struct told_row *row);
int grant_rules_tell_node(struct fsm_ctx *x, const struct told_row *row);

#endif
