/* The rules of an update: which version may use the data, and what the journal says afterwards. Pure. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_PLAN_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_PLAN_H

#include "agent/workload/artifact_store.h"

bool artifact_needs_migration(const struct artifact_state *s, const struct artifact_version *v);
/* Whether the version may run on the data as it is. */
bool artifact_fits_data(const struct artifact_state *s, const struct artifact_version *v);
/* Whether both have the same archive, or both have none. */
bool artifact_same_release(const struct artifact_version *a, const struct artifact_version *b);
/* The number of a manifest without a release. The manifest that the first release replaced keeps its place in the order,
 * so returning to it is a rollback. Any other one takes over the data as it is. */
uint64_t artifact_unsigned_number(const struct artifact_state *s, struct blob manifest);
/* Whether the node can change to this version. -ERR_ROLLBACK or -ERR_CONFLICT, with the reason. */
int artifact_check_change(const struct artifact_state *s, const struct artifact_version *v,
                          const struct mp_list *upgrade_from, struct errmsg *em);

/* Each of these changes *s for a transition of the journal. */
void artifact_plan_begin(struct artifact_state *s, const struct artifact_version *v,
                         enum artifact_phase phase);
/* `next` becomes `current`, with the data as `next` has left it. */
void artifact_plan_promote(struct artifact_state *s);
/* `current` stays, with its own data. */
void artifact_plan_abandon(struct artifact_state *s);
/* The backup has become the data, and `next` becomes `current`. */
void artifact_plan_downgraded(struct artifact_state *s);

#endif
