/* SCIM takes access away and never gives any (decision 0189). All of this needs LEVEL_31.
 *
 *   directory.c  the users and groups of a provider, which only the provider reads back
 *   members.c    the members of groups, and the team memberships that end with them
 *   blocks.c     deactivated accounts, and the check of each SSO login
 *   exemptions.c the users whom a block does not disable
 *   refusals.c   the refused requests that raise an alert
 *   settings.c   the token, and what alerts and metrics read
 *
 * An account matches a directory user if the user's externalId is the account's `sub`, or its `oid` at Entra ID. */
#ifndef RAP_AUTHORITY_NOUN_SCIM_H
#define RAP_AUTHORITY_NOUN_SCIM_H

#include "authority/nouns/identity/oidc/idp.h"
#include "pki/id_token.h"

/* A refusal would undo the changes of its command. So two commands that fail for their caller succeed in the log, with
 * one of these keys as their result. */
#define SCIM_RESULT_BLOCKED "scim_blocked"       /* device_vouch: true */
#define SCIM_RESULT_LAST_OWNER "scim_last_owner" /* scim_apply: the owner's name */
#define SCIM_BLOCKED_TEXT \
    "your account was deactivated at the identity provider (SCIM); have it reactivated there, then run `rap login`"
#define SCIM_DENIED_TEXT "the bearer token is wrong, or SCIM is not turned on at this URL"

/* --- requests of the provider --- */

struct scim_directory {
    char idp_id[UUID_TEXT_MAX]; /* "": the provider does not exist, or never had SCIM */
    char name[NAME_MAX_BYTES + 1], issuer[IDP_URL_MAX + 1];
    const char *denial; /* why the token is refused, for administrators; NULL: it is accepted */
    bool has_replaced_token; /* it is refused, but the provider may still have it */
    int64_t request_at_ms, rejected_at_ms;
    char rejected_cause[REASON_MAX_BYTES + 1];
};
/* Fails only if the state cannot be read. */
int scim_directory_open(struct fsm *f, struct blob provider, struct blob token_hash,
                        struct scim_directory *ret);
/* Writes the answer to an encoded scim_query. */
int scim_directory_read(struct db *db, const struct scim_directory *d, struct blob query,
                        struct mp_writer *w, struct errmsg *em);
/* Checks an encoded scim_change as its command does, except for the limits of members and for the last owner. */
int scim_directory_check(struct db *db, const struct scim_directory *d, struct blob change,
                         struct errmsg *em);
/* Whether the note would change what scim_find_refusal finds, or is the first for a token. Needs LEVEL_SCIM_REFUSALS. */
bool scim_note_changes_refusals(struct db *db, const struct scim_note *note);

/* --- logins and administrators --- */

/* Reads the object id into `v`, and drops the groups from which SCIM removed the account after the token was issued.
 * Refuses a blocked account, unless fsm_scim_login still has to disable its user. */
int scim_check_token(struct db *db, const struct id_token *t, int64_t now_ms, struct vouched *v,
                     struct errmsg *em);
/* Call before a login, renewal or link. Lifts the block of a reactivated account, or disables the user of a blocked
 * account. With `ret_blocked`, the command has its result and must do nothing more. */
int fsm_scim_login(struct fsm_ctx *x, const struct vouched *v, bool *ret_blocked);
/* Call when an administrator disables or enables a user. Enabling overrides SCIM's blocks. Sets `ret_changed` if only
 * SCIM had disabled a user whom the administrator now disables. */
int fsm_scim_user_set(struct fsm_ctx *x, const char *user_id, bool disabled, bool *ret_changed);
/* Returns 1 if a block is in force against the user, 0 or an error. */
int scim_is_user_blocked(struct db *db, unsigned level, const char *user_id);

/* What a user whom SCIM disabled needs next. */
enum scim_standing {
    SCIM_NOT_DISABLED,
    SCIM_AWAITS_PROVIDER,
    SCIM_AWAITS_LOGIN,
    SCIM_AWAITS_ADMINISTRATOR, /* who has disabled the user too, or has unlinked the account */
};
/* These two work at any level. The advice continues the text "user NAME is disabled", and may be empty. */
enum scim_standing scim_user_standing(struct fsm *f, const char *user_id);
const char *scim_login_advice(struct fsm *f, const char *user_id);

/* --- maintenance --- */

/* Whether a large removal from a group has team memberships left to end. This is urgent work for fsm_scim_expire. */
bool scim_has_pending_removals(struct db *db);
/* Whether it has any work: also the directory of a deleted provider, or removals that no valid token precedes. */
bool scim_overdue(struct db *db, int64_t now_ms);
int fsm_scim_expire(struct fsm_ctx *x, int64_t before_ms);
/* A deferred deactivation is due when its user is not the last owner who can log in. These two work at any level. */
bool scim_has_due_deactivation(struct fsm *f);
int fsm_scim_apply_due_deactivation(struct fsm_ctx *x);

/* --- alerts and metrics --- */

/* The last owner, if deactivated: login, and the provider's id and name. Needs LEVEL_SCIM_EXEMPTIONS. */
struct db_stmt *scim_spared_owner(struct db *db);

struct scim_open_refusal {
    char cause[REASON_MAX_BYTES + 1];
    char resource[sizeof "group " + SCIM_TEXT_MAX]; /* "user NAME", "group NAME" or "" */
};
/* Finds a refused request that no later one has made up for, while SCIM is on. */
bool scim_find_refusal(struct fsm *f, const char *idp_id, struct scim_open_refusal *ret);

#define SCIM_MASS_WINDOW_MS (3600LL * 1000)
/* Each directory: id, name, is_on, enabled_at, request_seconds, recently_blocked (the users whom SCIM disabled within
 * SCIM_MASS_WINDOW_MS), and for an owner who was spared below LEVEL_SCIM_EXEMPTIONS and is still active, spared_at and
 * spared_login. */
struct db_stmt *scim_directories(struct fsm *f, int64_t now_ms);
int64_t scim_count_accounts(struct db *db, const char *idp_id);
/* The unmatched users who were created before this time, and have a valid login through the provider. */
int64_t scim_count_unmatched_logins(struct db *db, const char *idp_id, int64_t created_before_ms,
                                    int64_t now_ms);

#endif
