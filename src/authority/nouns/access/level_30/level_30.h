/* The access rules of the released levels, up to 30. Replicas run them to replay a released log, and until an upgrade raises the level.
 * They must compute exactly what the releases computed, so do not change them. */
#ifndef RAP_AUTHORITY_NOUN_LEVEL_30_H
#define RAP_AUTHORITY_NOUN_LEVEL_30_H

#include "authority/nouns/access/rule_set.h"

/* Members of struct access_rule_set. */
int level_30_offer(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret);
int level_30_offer_approved(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                            struct lease_offer *ret);
int level_30_keep_lease(struct fsm_ctx *x, const struct lease_row *lease);
int level_30_cut_lease(const struct lease_cut *c, struct config_lease *ret);
int level_30_revoke(struct fsm_ctx *x, const struct revocation *r);

/* Members of struct told_way. They do nothing at later levels. */
int level_30_tell_ssh_nodes_of_grant(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_ssh_nodes_of_member(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_grant(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_user(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_node(struct fsm_ctx *x, const struct told_row *row);

#endif
