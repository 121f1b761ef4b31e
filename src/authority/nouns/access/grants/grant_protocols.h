/* The option --protocol of a grant, whose meaning scope.h decides. Its columns exist from LEVEL_GRANT_PROTOCOLS.
 *
 * Earlier grants opened all that they selected. The upgrade gives them a value that keeps this meaning, and marks them as unreviewed
 * until an administrator sets or removes the option (decision 0361). */
#ifndef RAP_AUTHORITY_NOUN_GRANT_PROTOCOLS_H
#define RAP_AUTHORITY_NOUN_GRANT_PROTOCOLS_H

#include "authority/state/command.h"

#define GRANT_PROTOCOLS_TEXT_MAX (GRANT_PROTOCOLS_MAX * (PROTOCOL_MAX_BYTES + 1))

/* Converts the list of a command to the stored form, which is sorted and in lower case, or refuses the command. */
int grant_protocols_read(struct fsm_ctx *x, const struct mp_list *list,
                         char ret[GRANT_PROTOCOLS_TEXT_MAX]);

/* Refuses an edit that would open other kinds of resources without naming them. */
int grant_protocols_check_edit(struct fsm_ctx *x, struct db_stmt *stored,
                               const struct grant_create *edited);

/* The functions below accept every level. */

/* Also warns of a name that no resource has, except in a plan, which calls the second function. */
int grant_protocols_store(struct fsm_ctx *x, const char *protocols, const char *id);
int grants_warn_of_unknown_protocols(struct fsm_ctx *x);
int grant_protocols_mark_reviewed(struct fsm_ctx *x, const char *id);
/* For a temporary grant, which opens its resource in the way that its parent does. */
int grant_protocols_inherit(struct fsm_ctx *x, const char *id);

/* The resources that a stored grant selects, and those of them that it does not cover. A plan counts nothing, as it shows its effect. */
struct grant_reach {
    int64_t selected, excluded;
    char example[TEXT_NAME_MAX + 1]; /* an excluded resource */
};

int grant_reach_count(struct fsm_ctx *x, const char *id, struct grant_reach *ret);
/* Warns if the grant opens nothing, or excludes more than before. `before` is NULL for a new grant. */
int grant_reach_warn(struct fsm_ctx *x, const char *id, const struct grant_reach *before);

/* At the raise of the level, before anything decides access. */
int grant_protocols_upgrade(struct fsm_ctx *x);

#endif
