/* What others ask of roles. */
#ifndef RAP_AUTHORITY_NOUN_ROLE_H
#define RAP_AUTHORITY_NOUN_ROLE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

int fsm_role_insert(struct fsm_ctx *x, const char *id, const char *node_id, struct blob role,
                    struct blob organization, struct blob policy);
bool node_has_role(struct db *db, const char *node_id, const char *role);
/* As node_has_role, but the node's membership must be active, too. */
bool member_has_role(struct db *db, const char *node_id, const char *role);

#endif
