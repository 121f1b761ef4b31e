/* What rollouts of releases (rollouts.c) and of workloads' manifests (rollouts_work.c) share: the nodes, in the rings that people
 * named, and a command of the leader's for each step. */
#ifndef RAP_AUTHORITY_UPKEEP_ROLLOUTS_H
#define RAP_AUTHORITY_UPKEEP_ROLLOUTS_H

#include "authority/maintenance/rollout_next.h"
#include "authority/maintenance/upkeep.h"

struct rollout {
    struct uuid id;
    char text[UUID_TEXT_MAX];
    struct rollout_rule rule;
    int64_t window_ms, watch_ms;
    bool running;
    /* These two are set only for releases. */
    bool scoped;
    int64_t running_since_ms; /* 0: not known */
};

struct rolling {
    struct rollout_node *nodes;
    struct uuid *ids;
    size_t count, size;
    int64_t last_step_ms; /* set only for releases */
};
/* Adds a node, all zeros. The pointer is valid until another node is added. */
struct rollout_node *rolling_add(struct rolling *all, const struct uuid *id);
void rolling_fini(struct rolling *all);
/* Authorities and relays keep their own order, unless they are canaries. */
void rolling_set_rings(struct authority *a, const struct rollout *o, struct rolling *all);

/* Whether this authority has led so briefly that not all nodes can have reported to it. */
bool rollouts_new_leader(const struct authority *a);

/* Whether a node that has been well since since_ms has not reported since its time of watching ended. */
bool rollout_is_unheard(const struct authority *a, const struct rollout *o, const struct uuid *id,
                        int64_t since_ms);
/* Whether the node may still turn out unwell: until it reports after its time of watching, or until it counts as
 * silent. */
bool rollout_is_watched(const struct authority *a, const struct rollout *o, const struct uuid *id,
                        int64_t since_ms);

/* Proposes a step. node NULL: a step of the rollout itself. go may be NULL. a->upkeep->rollout_busy is set until the
 * step is committed. */
void rollout_step_ask(struct authority *a, const struct rollout *o, const struct uuid *node,
                      const struct uuid *go, const char *status, const char *detail);

/* Takes at most one step of one rollout of a manifest. */
void rollouts_work_look(struct authority *a);

#endif
