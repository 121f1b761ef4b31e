/* What others ask of intents. */
#ifndef RAP_AUTHORITY_NOUN_INTENT_H
#define RAP_AUTHORITY_NOUN_INTENT_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define INTENT_COLUMNS                                                                        \
    "SELECT i.id, i.name, i.policy, i.source_kind, coalesce(i.source_ref, '') AS source_ref,"  \
    " i.destination_kind, coalesce(i.destination_ref, '') AS destination_ref, i.via_kind,"     \
    " coalesce(i.via_ref, '') AS via_ref, coalesce(i.qos_class, '') AS qos_class,"              \
    " coalesce(i.organization_id, '') AS organization_id,"                                     \
    " coalesce(i.service_class, '') AS service_class"

/* SQL: those intents i whose source is the node ?1, and whose organization, if they have one, the node serves. Intents
 * whose source is "any" are left out, because all nodes are told of them at once. */
#define INTENT_CONCERNS                                                                       \
    "((i.organization_id IS NULL OR i.organization_id IN (SELECT organization_id FROM"          \
    " node_role_assignments WHERE node_id = ?1 AND status = 'active')) AND ("                   \
    "(i.source_kind = 'node' AND i.source_ref = ?1) OR (i.source_kind = 'role' AND"          \
    " i.source_ref IN (SELECT role FROM node_role_assignments WHERE node_id = ?1"             \
    "  AND status = 'active')) OR (i.source_kind = 'organization' AND i.source_ref IN"        \
    " (SELECT organization_id FROM node_role_assignments WHERE node_id = ?1"                  \
    "  AND status = 'active')) OR (i.source_kind = 'region' AND i.source_ref ="               \
    " (SELECT region FROM node_mesh_settings WHERE node_id = ?1))))"

/* Refuses when an intent is about this pool or resource. */
int fsm_intents_none_about(struct fsm_ctx *x, const char *kind, const char *id, const char *name);
/* Every node that obeys an intent on the way to this pool, or may use the pool, gets a new configuration. */
int fsm_intents_pool(struct fsm_ctx *x, const char *pool_id);
/* Every node that obeys an intent on the way to this resource, or may use the resource, gets a new configuration. */
int fsm_intents_resource(struct fsm_ctx *x, const char *resource_id);
/* Every node that obeys an intent on the way to this node gets a new configuration. */
int fsm_intents_node(struct fsm_ctx *x, const char *node_id);
/* Call when a node takes the name of a revoked node: intents that named the revoked node name the new one from now on.
 * Intents that let a node reach or be reached do not move, because access ends with the revocation. Nothing below
 * LEVEL_29. */
int fsm_intents_follow(struct fsm_ctx *x, const char *node_id);
/* Whether fsm_intents_follow could move an intent to a node that takes this name. */
int intents_follow_name(struct db *db, struct blob name, bool *ret);
/* Whether an active intent restricts the paths to the members of this pool. */
int intents_restrict_pool(struct db *db, const char *pool_id, bool *ret);
/* The active intents with the policy deny or require that a node obeys on the way to another node, the most restrictive first. The
 * columns are name, service_class and forbids_all. An id "" stands for a node that only `any` selects. */
struct db_stmt *intents_restricting(struct db *db, const char *from_node_id,
                                    const char *to_node_id);
/* Returns 1 if the node is an authority or relays for the whole cluster, so that no intent blocks connections to it. */
int intents_spare_node(struct db *db, const char *node_id);
/* Call at LEVEL_INTENT_OWNERS: every node that obeys an intent gets a new configuration. */
int fsm_intents_send_owners(struct fsm_ctx *x);
/* Every node that an intent tells this node's address gets a new configuration. */
int fsm_intents_grant(struct fsm_ctx *x, const char *node_id);
/* The nodes that a selector of sources means get a new configuration; "any": all of them. */
int fsm_selector_config(struct fsm_ctx *x, const char *kind, const char *ref);

#endif
