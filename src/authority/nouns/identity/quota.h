/* Quotas keep one organization from using up a limit that the whole cluster shares. They bind delegated administrators only, so a
 * cluster administrator can exceed them. They apply from level 30.
 *
 * `person.delegated` is also set for a user without any role. Call these functions only for a caller who acts as an administrator. */
#ifndef RAP_AUTHORITY_NOUN_QUOTA_H
#define RAP_AUTHORITY_NOUN_QUOTA_H

#include "authority/state/fsm_impl.h"

/* Counts a user who was just created against the organization. Refused if the organization has no room. */
int quota_charge_user(struct fsm_ctx *x, const char *user_id, struct blob organization);
/* Refused if the organization has no room for another login code. */
int quota_check_login_code(struct fsm_ctx *x, const char *organization);
/* Refused if the organization has no room for another resource. */
int quota_check_resource(struct fsm_ctx *x, const char *organization);
/* Refused if the resource's organization has no room for another grant. */
int quota_check_grant(struct fsm_ctx *x, const char *resource_id);
/* Deletes the oldest revoked devices beyond the quota, among those that are limited to the organization. */
int quota_prune_revoked_devices(struct fsm_ctx *x, const char *organization);

#endif
