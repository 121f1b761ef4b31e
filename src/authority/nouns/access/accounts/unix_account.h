/* Personal Unix accounts, from LEVEL_PERSONAL_ACCOUNTS. No row of unix_accounts is ever deleted, so no name or UID is used twice.
 *
 * A row of unix_account_uses says that a user has recently had a lease with +me for a resource. Like a lease, it stores the
 * evaluator's decision and is decided again after each relevant change. A node's list of accounts only merges these rows. */
#ifndef RAP_AUTHORITY_NOUN_UNIX_ACCOUNT_H
#define RAP_AUTHORITY_NOUN_UNIX_ACCOUNT_H

#include "authority/state/fsm_impl.h"
#include "wire/personal_account.h"

/* SQL: a column of the user's current account, or NULL. */
#define SQL_UNIX_ACCOUNT(column, user) "(SELECT " column " FROM unix_accounts WHERE user_id = " user " AND replaced_at IS NULL)"
/* SQL for a FROM and its WHERE: the uses u that are valid at node ?1, with their accounts a. */
#define SQL_UNIX_ACCOUNTS_OF_NODE                                                                          \
    "unix_account_uses u CROSS JOIN unix_accounts a ON a.user_id = u.user_id AND a.replaced_at IS NULL"   \
    " WHERE u.server_id IN (SELECT ?1 UNION ALL SELECT pool_id FROM egress_pool_members WHERE node_id = ?1)"

/* Returns 1 with the name of the user's account, 0 with the name that it would get now, or an error. */
int unix_account_name(struct db *db, const char *user_id, char ret[PERSONAL_NAME_MAX_BYTES + 1]);
/* Finds the lowest run of free UIDs in the cluster's range. Returns 1, 0 if the range is exhausted, or an error. */
int unix_uids_find_free(struct db *db, struct uid_range *ret);
/* Does nothing if the user has an account, or if the range is exhausted. */
int fsm_unix_account_assign(struct fsm_ctx *x, const char *user_id);
/* Call when a lease with +me is written. The account then arrives in the same configuration as the lease. */
int fsm_unix_use_record(struct fsm_ctx *x, const char *lease_id);
int fsm_unix_use_review(struct fsm_ctx *x, const char *id);
/* Call when the level reaches LEVEL_ACCOUNT_TARGETS, which adds to the list of each node that has accounts. */
int fsm_unix_uses_upgrade(struct fsm_ctx *x);

/* The functions below accept every level. An empty range changes nothing. */
int fsm_unix_uids_set(struct fsm_ctx *x, struct blob range);
/* Call after a recovery, because the lost log entries may have assigned the next UIDs. */
int fsm_unix_uids_skip(struct fsm_ctx *x);
int fsm_unix_uses_expire(struct fsm_ctx *x, int64_t before_ms);

#endif
