/* The access rules of the released levels, up to 30. Replicas run them only to replay a released log.
 * They must compute exactly what the releases computed, so do not change them. */
#ifndef RAP_AUTHORITY_REPLAY_LEVEL_30_H
#define RAP_AUTHORITY_REPLAY_LEVEL_30_H

#include "authority/nouns/access/rule_set.h"

/* Members of struct access_rule_set. */
int level_30_offer(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret);
int level_30_offer_approved(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                            struct lease_offer *ret);
int level_30_keep_lease(struct fsm_ctx *x, const struct lease_row *lease);
int level_30_cut_lease(const struct lease_cut *c, struct config_lease *ret);
int level_30_revoke(struct fsm_ctx *x, const struct revocation *r);
int level_30_request_terms(struct fsm_ctx *x, const struct access_request_create *b,
                           struct request_terms *ret);
int level_30_insert_lease_request(struct fsm_ctx *x, const char *lease_id);
int level_30_choose_parent(struct fsm_ctx *x, const struct request_row *r, int64_t *ret_ends_ms);
int level_30_review_requests(struct fsm_ctx *x, struct told_mark since);
int level_30_could_grant_lease(struct fsm_ctx *x, const char *lease_id, bool *ret);
int level_30_could_grant_user(struct fsm_ctx *x, const char *user_id, bool *ret);

/* Members of struct told_way. They do nothing at later levels. */
int level_30_tell_ssh_nodes_of_grant(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_ssh_nodes_of_member(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_grant(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_user(struct fsm_ctx *x, const struct told_row *row);
int level_30_tell_gateways_of_node(struct fsm_ctx *x, const struct told_row *row);
/* At the raise to level 30, the SSH leases that are recorded change in the configurations of both ends. */
int fsm_recordings_upgrade(struct fsm_ctx *x);

#endif
