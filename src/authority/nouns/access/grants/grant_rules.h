/* The access rules of grants (wire/access_rules.h) in the state and in leases. They exist from level 30. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_RULES_H
#define RAP_AUTHORITY_NOUN_GRANT_RULES_H

#include "authority/nouns/node_config/told.h"
#include "wire/messages/access_msg.h"

/* Checks the command's rules against the subnet, and stores them in the row of the new grant. */
int grant_rules_store(struct fsm_ctx *x, const struct grant_create *b, const char *grant_id);

/* The grants whose rules a gateway's configuration has room for. */
enum lease_rules_scope {
    LEASE_RULES_ALL,
    LEASE_RULES_OWN_GRANT, /* only the grant under which each lease was issued */
    LEASE_RULES_NONE,
};
/* If access rules restrict the lease, turns the gateway's copy of it into a restricted one. raw holds the bytes of lease->grants. */
int grant_rules_restrict_lease(struct db *state, const char *lease_id, enum lease_rules_scope scope,
                               struct buf *raw, struct config_lease *lease);

/* For told.c: the gateways whose leases may depend on a changed grant, team member, or row with a node_id. */
int grant_rules_tell_grant(struct fsm_ctx *x, const struct told_row *row);
int grant_rules_tell_user(struct fsm_ctx *x, const struct told_row *row);
int grant_rules_tell_node(struct fsm_ctx *x, const struct told_row *row);

#endif
