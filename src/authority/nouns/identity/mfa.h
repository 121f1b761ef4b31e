/* Changes of the cluster's MFA policy. state/step_up.h says what the policy means for a user. */
#ifndef RAP_AUTHORITY_NOUN_MFA_H
#define RAP_AUTHORITY_NOUN_MFA_H

#include "authority/state/fsm_impl.h"

/* Sets the policy, and warns the caller of the administrators who have no factor. Refused unless the caller is the local
 * administrator, or an owner who has a factor. */
int fsm_mfa_policy_set(struct fsm_ctx *x, struct blob name);

#endif
