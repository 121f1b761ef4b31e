/* Which commands consent to replacing a workload's data (workload_data.h). Each function names the affected data in a
 * warning and in the audit log. None has an effect below level 31. */
#ifndef RAP_AUTHORITY_NOUN_WORKLOAD_CONSENT_H
#define RAP_AUTHORITY_NOUN_WORKLOAD_CONSENT_H

#include "authority/state/fsm_impl.h"

struct workload_intent {
    bool is_revert;
    bool changes_release; /* as it was before the command ended a rollout */
};

/* Whether the workload or its unfinished rollout has another release than the manifest. */
int workload_changes_release(struct fsm_ctx *x, const char *id, struct blob manifest, bool *ret);
/* Call after the workload has its new placement, and before it or its rollout receives b->manifest. A return to an
 * earlier version implies consent, unless it is a revert. Any other change that would replace data is refused without
 * b->allow_data_rollback. */
int workload_consent_apply(struct fsm_ctx *x, const char *id, const struct workload_apply *b,
                           struct workload_intent intent);
/* A rollout takes nodes from the manifest `from` back to `to`. node_id NULL: all nodes. */
int workload_consent_return(struct fsm_ctx *x, const char *id, const char *node_id,
                            struct blob from, struct blob to);
/* A restored or recovered state may have consents for data that the nodes have written since. */
int workload_consent_new_epoch(struct fsm_ctx *x);

#endif
