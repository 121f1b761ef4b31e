/* What others ask of organizations. */
#ifndef RAP_AUTHORITY_NOUN_ORGANIZATION_H
#define RAP_AUTHORITY_NOUN_ORGANIZATION_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Call when something is given to an organization: creates the organization unless it exists. An empty id names
 * none. */
int fsm_organization_named(struct fsm_ctx *x, struct blob id);
/* --- organization_scope.c --- */
/* Somebody who has roles in organizations only. */
struct viewer {
    const char *user_id;
    const char *reach; /* their device is good for this organization alone; "": for all */
};
struct scope;
/* Finds the scope for the rows of a list, by the list's name. NULL: such rows belong to no organization. */
const struct scope *scope_find(const char *kind);
bool scope_has(struct db *db, const struct scope *s, const struct viewer *who, const char *id);
/* The first id after `after` that the viewer may see, or "". False: rows of this scope always come on one page. */
bool scope_next(struct db *db, const struct scope *s, const struct viewer *who, const char *after,
                char *out, size_t size);
/* The entries that the viewer may see of the list `key` in a user's document, in the column name. NULL: the viewer may
 * see all that this key holds. */
struct db_stmt *scope_of_user(struct db *db, struct blob key, const struct viewer *who,
                              const char *user_id);

#endif
