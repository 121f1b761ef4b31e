/* Changes of the cluster's MFA policy, and its lock-out guard. state/step_up.h says what the policy means for a user. */
#ifndef RAP_AUTHORITY_NOUN_MFA_H
#define RAP_AUTHORITY_NOUN_MFA_H

#include "authority/nouns/references.h"
#include "authority/state/fsm_impl.h"

/* Sets the policy, and warns the caller of the privileged users who have no factor. Refused unless the caller is the local
 * administrator, or an owner who has a factor. */
int fsm_mfa_policy_set(struct fsm_ctx *x, struct blob name);

#define MFA_UNENROLLED_TEXT_MAX 512
/* Describes the active users who hold a grant with --confirm, and have no factor that can confirm it. `id` selects a grant or a user,
 * and "" all of them. Returns 1, 0 if there are no such users, or an error. Needs LEVEL_PRESENCE. */
int mfa_describe_unenrolled(struct db *db, const char *id, char ret[MFA_UNENROLLED_TEXT_MAX]);
/* Warns the caller of these users. */
int fsm_mfa_warn_of_unenrolled(struct fsm_ctx *x, const char *id);

/* The lock-out guard, for a command that can remove the factors of other users. The handler reads the holders before its change, and
 * checks them afterwards. A refusal undoes the change. `rap user reset` needs no guard, because its new code enrols a factor. */

/* Lists the active privileged users who have a factor. The caller frees `ret` in either case. */
int fsm_mfa_holders_read(struct fsm_ctx *x, struct node_ids *ret);
/* Refused if the policy requires a factor of one of these users, and that user has none left. */
int fsm_mfa_holders_check(struct fsm_ctx *x, const struct node_ids *holders);
/* As fsm_object_delete, under the guard. */
int fsm_mfa_guarded_delete(struct fsm_ctx *x, enum object_kind kind, const char *id,
                           const char *reason);

#endif
