/* What others ask of roles. */
#ifndef RAP_AUTHORITY_NOUN_ROLE_H
#define RAP_AUTHORITY_NOUN_ROLE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define FSM_SQL_ROLE_(more)                                                                    \
    "SELECT a.id, a.cluster_id, a.node_id, n.name AS node_name, a.role, a.organization_id,"    \
    " a.status, a.assigned_by_user_id, a.assigned_at, a.policy, a.authority_index" more        \
    " FROM node_role_assignments a LEFT JOIN nodes n ON n.id = a.node_id"
#define FSM_SQL_ROLE FSM_SQL_ROLE_("")
#define FSM_SQL_ROLE_30 FSM_SQL_ROLE_(", a.disabled_reason")

int fsm_role_audit(struct fsm_ctx *x, const char *event, const char *node_id, struct blob role,
                   struct blob organization);
int fsm_role_insert(struct fsm_ctx *x, const char *id, const char *node_id, struct blob role,
                    struct blob organization, struct blob policy);
bool node_has_role(struct db *db, const char *node_id, const char *role);
/* As node_has_role, but the node's membership must be active, too. */
bool member_has_role(struct db *db, const char *node_id, const char *role);
bool node_has_disabled_role(struct db *db, const char *node_id, const char *role);
/* The nodes that the role is assigned to: node_id, name, and eligible (the replicated state shows no reason that the node cannot
 * perform the role). */
struct db_stmt *role_holders(struct db *db, const char *role);

/* --- role_status.c. These functions do nothing below level 30. --- */
/* Where verification is enforced, disables an active assignment whose capability is not verified. */
int fsm_role_hold_if_unverified(struct fsm_ctx *x, const char *assignment_id, struct blob role);
/* Disables the roles of a node that need this capability, if verification is enforced. */
int fsm_roles_hold(struct fsm_ctx *x, const char *node_id, struct blob capability);
/* Activates the roles that wait for a capability which is now verified. node_id NULL: on all nodes. */
int fsm_roles_release(struct fsm_ctx *x, const char *node_id);
/* mode is "reported" or "verified". */
int fsm_capability_enforcement_set(struct fsm_ctx *x, struct blob mode);
/* Needs level 30. */
bool capabilities_are_enforced(struct db *db);

#endif
