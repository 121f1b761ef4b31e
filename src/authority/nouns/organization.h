/* What others ask of organizations. */
#ifndef RAP_AUTHORITY_NOUN_ORGANIZATION_H
#define RAP_AUTHORITY_NOUN_ORGANIZATION_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Something is given to this organization (empty: to none): it is one from now on. */
int fsm_organization_named(struct fsm_ctx *x, struct blob id);
/* --- organization_scope.c --- */
/* Somebody who has roles in organizations only. */
struct viewer {
    const char *user_id;
    const char *reach; /* their device is good for this organization alone; "": for all */
};
struct scope;
/* Of the rows that a list is called by. NULL: they belong to no organization. */
const struct scope *scope_find(const char *kind);
bool scope_has(struct db *db, const struct scope *s, const struct viewer *who, const char *id);
/* The first id of theirs behind `after`, "" when there is none. False: such rows come on one page. */
bool scope_next(struct db *db, const struct scope *s, const struct viewer *who, const char *after,
                char *out, size_t size);
/* What they may see of a list in the document of a user, in the column name. NULL: all that this key has. */
struct db_stmt *scope_of_user(struct db *db, struct blob key, const struct viewer *who,
                              const char *user_id);

#endif
