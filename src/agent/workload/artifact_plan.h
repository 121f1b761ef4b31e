/* The rules of an update: which version may use the data, and what the journal says afterwards. Pure. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_PLAN_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_PLAN_H

#include "agent/workload/artifact_store.h"
#include "wire/messages/workload_msg.h"

bool artifact_needs_migration(const struct artifact_state *s, const struct artifact_version *v);
/* Whether the version may run on the data as it is. */
bool artifact_fits_data(const struct artifact_state *s, const struct artifact_version *v);
/* The version that has used the data last. For a restored copy, it has only a name and a number. */
struct artifact_version artifact_data_version(const struct artifact_state *s);
/* Whether both have the same archive, or both have none. */
bool artifact_same_release(const struct artifact_version *a, const struct artifact_version *b);
/* The number of a manifest without a release. The manifest that the first release replaced keeps its place in the order,
 * so returning to it is a rollback. Any other one takes over the data as it is. */
uint64_t artifact_unsigned_number(const struct artifact_state *s, struct blob manifest);
/* Whether the node can change to this version. -ERR_ROLLBACK or -ERR_CONFLICT, with the reason. */
int artifact_check_change(const struct artifact_state *s, const struct artifact_version *v,
                          const struct mp_list *upgrade_from, struct errmsg *em);

/* Whether a change to this version replaces the data with the backup from before the last migration. */
bool artifact_rolls_data_back(const struct artifact_state *s, const struct artifact_version *v);
/* Whether the order permits that. */
bool artifact_has_consent(const struct artifact_state *s, const struct config_workload *w);
/* Whether a change to this version runs its preflight. A return to the previous release must not be held up, and a release
 * that needs the backup cannot check the data in use. */
bool artifact_needs_preflight(const struct artifact_state *s, const struct artifact_version *v);
/* Describes the data in use, as it is when a running update has succeeded. False: no return can replace it. */
bool artifact_describe_data(const struct artifact_state *s, struct workload_data *ret);

/* Each of these changes *s for a transition of the journal. */
void artifact_plan_begin(struct artifact_state *s, const struct artifact_version *v,
                         enum artifact_phase phase);
/* `next` becomes `current`, with the data as `next` has left it. */
void artifact_plan_promote(struct artifact_state *s);
/* `current` stays, with its own data. */
void artifact_plan_abandon(struct artifact_state *s);
/* The backup has become the data, and `next` becomes `current`. */
void artifact_plan_downgraded(struct artifact_state *s);
/* The data that `next` has used in its trial will be set aside, and the backup will replace it. */
void artifact_plan_undo_trial(struct artifact_state *s);
/* The data will be set aside, and this copy will replace it. */
void artifact_plan_restore(struct artifact_state *s, const struct workload_data *copy);

#endif
