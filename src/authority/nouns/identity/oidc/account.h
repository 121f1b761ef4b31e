/* Accounts at identity providers (the table idp_people). From LEVEL_30 on, an account is identified by issuer and
 * subject, so it keeps its user or its ban when a provider is deleted and created again.
 *
 * An account is the primary account of the user that its first login created, or it is linked to an existing user with
 * `rap login --join`, or it is banned because its user was removed. */
#ifndef RAP_AUTHORITY_NOUN_ACCOUNT_H
#define RAP_AUTHORITY_NOUN_ACCOUNT_H

#include "authority/state/fsm_impl.h"

/* SQL: the linked accounts of a user as a JSON array of "PROVIDER:SUBJECT". `user` is an expression for the id. */
#define LINKED_ACCOUNTS(user)                                                                   \
    "(SELECT json_group_array(account) FROM (SELECT coalesce(i.name, p.issuer, 'deleted') || ':'" \
    " || p.subject AS account FROM idp_people p LEFT JOIN idps i ON i.id = p.idp_id"            \
    " WHERE p.user_id = " user " AND p.joined = 1 ORDER BY 1))"

/* SQL: the label `column` (display_name or email) of a user's primary account, or else of a linked one. */
#define ACCOUNT_LABEL(column, user) \
    "(SELECT p." column " FROM idp_people p WHERE p.user_id = " user " AND p." column " IS NOT NULL" \
    " ORDER BY p.joined, p.idp_id DESC LIMIT 1) AS " column

/* The row that decides about a subject of this provider's issuer, if there is one: user_id ("" for a ban), login. */
struct db_stmt *account_find(struct db *db, const char *idp_id, const char *subject);

/* The functions below need LEVEL_30. */

/* Records the account under this provider, unless it is recorded there. An account that another provider of the issuer
 * knows stays primary or linked as it is there. */
int fsm_account_record(struct fsm_ctx *x, const char *idp_id, const char *subject,
                       const char *user_id, bool linked);
/* Stores the labels of a recorded account. An empty label keeps its value, because tokens of renewals often omit them. */
int fsm_account_label(struct fsm_ctx *x, const char *idp_id, const char *subject,
                      const char *display_name, const char *email);
/* Stores the Entra object id of a recorded account, unless it is empty, as it is below LEVEL_31. */
int fsm_account_identify(struct fsm_ctx *x, const char *idp_id, const char *subject,
                         const char *object_id);
/* Moves the accounts and bans of deleted providers with the same issuer to this new provider. */
int fsm_accounts_adopt(struct fsm_ctx *x, const char *idp_id);
/* Bans all accounts of a user who is being removed. */
int fsm_accounts_ban(struct fsm_ctx *x, const char *user_id);
/* Removes the user's linked accounts at the issuer of this provider ("": at all issuers), with the logins and team
 * memberships that came from there. The accounts of a disabled user are banned instead. See also former_link.h. */
int fsm_accounts_unlink(struct fsm_ctx *x, const char *user_id, const char *idp_id,
                        const char *reason);
/* Warns the caller of a reset if the user has linked accounts. */
void fsm_accounts_warn_of_reset(struct fsm_ctx *x, const char *user_id);
/* Whether a user with a linked account is in a team of its provider although no login by that provider is valid. */
bool accounts_teams_overdue(struct db *db, int64_t now_ms);
/* Ends such memberships. The next login by the provider restores them. */
int fsm_accounts_expire_teams(struct fsm_ctx *x, int64_t before_ms);

#endif
