/* What others ask of what people may do. */
#ifndef RAP_AUTHORITY_NOUN_USER_ROLE_H
#define RAP_AUTHORITY_NOUN_USER_ROLE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Gives a user the role of `b`. An empty role is for a new user who gets none. */
int fsm_role_bind(struct fsm_ctx *x, const char *user_id, const struct user_role *b);
int fsm_role_unbind_all(struct fsm_ctx *x, const char *user_id);
/* The user's roles that count on a device which is good for the organization `reach` ("": for all), in order: role,
 * organization_id. */
struct db_stmt *user_roles(struct db *db, const char *user_id, const char *reach);
/* Deletes and audits the role bindings in the statement's column id. Takes over the statement. */
int fsm_roles_unbind(struct fsm_ctx *x, struct db_stmt *ids);

#endif
