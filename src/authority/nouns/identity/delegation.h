/* Limits on delegated administrators: users who administer organizations, but not the cluster. Each check passes for all other
 * callers, and below level 30. */
#ifndef RAP_AUTHORITY_NOUN_DELEGATION_H
#define RAP_AUTHORITY_NOUN_DELEGATION_H

#include "authority/state/fsm_impl.h"

/* Refused unless the subject of a new grant is a user of an organization that the caller administers. */
int delegation_check_grant_subject(struct fsm_ctx *x, struct blob kind, const char *id);
/* Refused unless the caller could have created the grant behind this access request. */
int delegation_check_approval(struct fsm_ctx *x, const char *lease_id);
/* Refused if the user was disabled from outside their organization. */
int delegation_check_user(struct fsm_ctx *x, const char *user_id);
/* For a command that gives a user a credential. From LEVEL_31, refused if another user is a reviewer: only a cluster administrator
 * gives that privilege, as with a cluster-wide role. */
int delegation_check_reviewer(struct fsm_ctx *x, const char *user_id);
/* From LEVEL_31, refused unless the device is the caller's own, or is limited to the caller's organization and is no reviewer's. */
int delegation_check_accreditation(struct fsm_ctx *x, const char *device_id);
/* Refused unless the caller could have granted all the access that enabling the user restores. */
int delegation_check_enable(struct fsm_ctx *x, const char *user_id);

/* Records whether the caller who disables or enables this user is a delegated administrator. */
int delegation_record_status(struct fsm_ctx *x, const char *user_id, bool disabled);
/* Whether a cluster administrator disables a user whom a delegated administrator has disabled already. */
int delegation_overrides_disable(struct fsm_ctx *x, const char *user_id, bool *ret);

/* Members of struct access_rule_set. */
int delegation_could_grant_lease(struct fsm_ctx *x, const char *lease_id, bool *ret);
int delegation_could_grant_user(struct fsm_ctx *x, const char *user_id, bool *ret);

#endif
