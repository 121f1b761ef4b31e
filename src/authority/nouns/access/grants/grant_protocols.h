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

/* The functions below accept every level. */

/* Also warns if the stored grant opens less than its author will expect, so call it after the other terms are stored. */
int grant_protocols_store(struct fsm_ctx *x, const char *protocols, const char *id);
int grant_protocols_mark_reviewed(struct fsm_ctx *x, const char *id);
/* For a temporary grant, which opens its resource in the way that its parent does. */
int grant_protocols_inherit(struct fsm_ctx *x, const char *id);

/* At the raise of the level, before anything decides access. */
int grant_protocols_upgrade(struct fsm_ctx *x);

#endif
