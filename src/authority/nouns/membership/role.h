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

struct fsm_node;

int fsm_role_audit(struct fsm_ctx *x, const char *event, const char *node_id, struct blob role,
                   struct blob organization);
int fsm_role_insert(struct fsm_ctx *x, const char *id, const char *node_id, struct blob role,
                    struct blob organization, struct blob policy);
/* Checks and makes an assignment, but writes no result. */
int fsm_role_give(struct fsm_ctx *x, const struct role_assign *b, const struct fsm_node *n);
bool node_has_role(struct db *db, const char *node_id, const char *role);
/* As node_has_role, but the node's membership must be active, too. */
bool member_has_role(struct db *db, const char *node_id, const char *role);
bool node_has_disabled_role(struct db *db, const char *node_id, const char *role);
/* The nodes that the role is assigned to: node_id, name, and eligible (the replicated state shows no reason that the node cannot
 * perform the role). */
struct db_stmt *role_holders(struct db *db, const char *role);

/* Refuses unless the node may have this many more assignments. */
int fsm_role_check_room(struct fsm_ctx *x, const struct fsm_node *n, int64_t more);

/* --- role_desktop.c --- */
/* Creates, changes or removes the node's desktop role after a change to the role of an adapter. Does nothing below level 31. */
int fsm_desktop_role_sync(struct fsm_ctx *x, const char *node_id);
/* Assigns the roles of the adapters that the node can run, and writes the command's result. */
int fsm_desktop_role_assign(struct fsm_ctx *x, const char *assignment_id, const struct fsm_node *n);
/* The new assignment is disabled if an administrator has disabled the node's desktop role. */
int fsm_desktop_adapter_insert(struct fsm_ctx *x, const char *id, const char *node_id,
                               const char *role);
/* A script that removes each listed role also asks for a role that went with an earlier one. That request succeeds once:
 * the first function marks the removed assignment, and the second returns 1 and clears the mark. */
int fsm_desktop_removal_imply(struct fsm_ctx *x, const char *id);
int fsm_desktop_removal_confirm(struct fsm_ctx *x, const char *node_id, struct blob role,
                                char ret_id[UUID_TEXT_MAX]);
/* Finds the cluster-wide assignment of a role. Returns 1 if there is one. */
int desktop_adapter_find(struct db *db, const char *node_id, const char *role,
                         char ret_id[UUID_TEXT_MAX]);
/* Whether the role is that of an adapter, and the node's desktop role has the same status. */
bool role_is_part_of_desktop(struct db *db, const char *node_id, const char *role);
/* SQL: the assignment `a` is not that of an adapter which the node's desktop role stands for. */
#define ROLE_STANDS_ALONE \
    "NOT (a.role IN (" DESKTOP_ADAPTERS_SQL ") AND a.organization_id IS NULL AND EXISTS (SELECT 1 FROM" \
    " node_role_assignments d WHERE d.node_id = a.node_id AND d.role = '" DESKTOP_ROLE "' AND d.status = a.status))"

/* --- role_status.c. These functions do nothing below level 30. --- */
/* reason NULL: the assignment becomes active. */
int fsm_role_set_status(struct fsm_ctx *x, const char *id, const char *reason);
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
