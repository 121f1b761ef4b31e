/* An SSO account chooses its own user name, so the name in a file may mean another user. A plan gives rights to such a user
 * only if the files identify the account, if a policy has accepted the user before, or with --adopt. */
#ifndef RAP_ADMIN_CLI_POLICY_ACCOUNTS_H
#define RAP_ADMIN_CLI_POLICY_ACCOUNTS_H

#include "admin/cli/policy/policy_diff.h"

/* Adds to diff->conflicts and diff->accounts. `matches` has the cluster's object, or NULL, for each object of the source. */
void policy_accounts_check(const struct policy_source *source, const struct policy_objects *current,
                           const struct policy_object *const *matches,
                           const struct policy_options *options, struct policy_diff *diff);

#endif
