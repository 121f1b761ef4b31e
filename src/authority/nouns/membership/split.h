/* What others ask of splits. */
#ifndef RAP_AUTHORITY_NOUN_SPLIT_H
#define RAP_AUTHORITY_NOUN_SPLIT_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/membership.h"

/* Refused with -ERR_SPLIT_NOT_READY when the node is the seed of an open split. */
int fsm_split_holds(struct fsm_ctx *x, const struct fsm_node *n, bool force);
/* The active members by name: id, name, health_status, config_index, and authority (the member's status as an
 * authority, or ""). */
struct db_stmt *split_members(struct db *db);

#endif
