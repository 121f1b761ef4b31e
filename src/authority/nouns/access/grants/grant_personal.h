/* The checks of a grant whose --login has +me, +sudo or +GROUP. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_PERSONAL_H
#define RAP_AUTHORITY_NOUN_GRANT_PERSONAL_H

#include "authority/state/command.h"

/* `name` starts with +. */
int grant_personal_check(struct fsm_ctx *x, const struct grant_create *b, struct blob name);
/* Warns if the grant has such a name and one resource, on which the name opens nothing. */
int grant_personal_warn(struct fsm_ctx *x, const struct grant_create *b, const char *resource_id);

#endif
