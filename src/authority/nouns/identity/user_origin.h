/* The origin of a user whose name no cluster administrator has chosen. An SSO account chooses its own name, and an
 * organization's administrators name the users that they create. Such a user may not be the one whom a name suggests. */
#ifndef RAP_AUTHORITY_NOUN_USER_ORIGIN_H
#define RAP_AUTHORITY_NOUN_USER_ORIGIN_H

#include "authority/state/fsm_impl.h"

#define USER_ORIGIN_MAX 320

/* Needs LEVEL_30. A row for each such user: id, login, origin (a phrase that follows "user NAME is"), and accounts (the SSO
 * accounts that created the user, as lines of PROVIDER:SUBJECT; NULL: none). */
struct db_stmt *user_origins(struct db *db);

/* The origin of the user with this name; "" if there is none, or if the caller may not see it. */
int fsm_user_origin(struct fsm_ctx *x, const char *login, char ret[USER_ORIGIN_MAX]);
/* For a command that gives rights or credentials to the user: warns the caller of the user's origin. */
int fsm_user_warn_of_origin(struct fsm_ctx *x, const char *user_id);

#endif
