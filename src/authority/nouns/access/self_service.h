/* Self-service resources: the resources that an organization administrator creates behind a delegated pool (decision 0132).
 *
 * Such a resource never has a serving node, a credential or a local target, and no administrator can add one.
 * It connects only to the address ranges of its pool. An organization administrator changes no other resource. */
#ifndef RAP_AUTHORITY_NOUN_SELF_SERVICE_H
#define RAP_AUTHORITY_NOUN_SELF_SERVICE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"

/* SQL from level 30, for a resource r: the ranges that its serving nodes may connect to, or NULL if no restriction applies. The text
 * is empty after the delegation has ended. */
#define SELF_SERVICE_TARGETS                                                                  \
    "CASE WHEN r.self_service THEN coalesce((SELECT targets FROM egress_pools WHERE id ="     \
    " r.egress_pool_id), '') END"

/* The settings that a resource is about to get. */
struct resource_settings {
    struct blob protocol, target, credential;
    struct uuid node_id, pool_id;
    bool local_allowed, legacy_rdp_allowed;
};

/* Whether the command's user may manage only self-service resources. */
int self_service_applies(struct fsm_ctx *x, bool *ret);
/* On the leader: explains a tenant's request without a pool, which the check of the right would refuse less clearly. */
int self_service_judge_pool(struct prepare *p, const struct uuid *pool_id);

/* Checks a new self-service resource. An empty `organization` becomes that of the pool. */
int self_service_check_new(struct fsm_ctx *x, struct blob name, const struct resource_settings *s,
                           char organization[ORGANIZATION_MAX_BYTES + 1]);
int self_service_mark(struct fsm_ctx *x, const char *resource_id);
/* Checks that the command's user may change the resource, and that a self-service resource stays within its bounds. `s` is NULL if
 * the settings do not change. */
int self_service_check_change(struct fsm_ctx *x, const char *resource_id,
                              const struct resource_settings *s);
int self_service_check_delete(struct fsm_ctx *x, const char *resource_id);

/* Ends the leases of the pool's self-service resources whose sessions may be connected to an address outside `targets`. */
int self_service_end_leases_outside(struct fsm_ctx *x, const char *pool_id, struct blob targets);
/* Ends the leases of a self-service resource that is about to get another pool. A node in both pools would otherwise keep a session
 * that only the ranges of the former pool allow. */
int self_service_end_leases_if_moved(struct fsm_ctx *x, const char *resource_id,
                                     const struct uuid *pool_id);

#endif
