/* What others ask of how the cluster is. */
#ifndef RAP_AUTHORITY_NOUN_CLUSTER_HEALTH_H
#define RAP_AUTHORITY_NOUN_CLUSTER_HEALTH_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* More keys for the document of a node, and of the cluster, which the caller has begun. */
void query_node_more(struct fsm *f, const char *node_id, struct mp_writer *w, struct mp_doc *d);
struct query_clock {
    struct uuid node_id;
    int64_t ahead_ms; /* of a majority's clocks */
};
struct query_live {
    bool quorum;
    int64_t log_ahead_ms;             /* the log's time, of a majority's clocks */
    const struct query_clock *clocks; /* that are wrong */
    size_t clocks_count;
};
void query_cluster_more(struct fsm *f, const struct query_live *live, struct mp_writer *w,
                        struct mp_doc *d);
/* Counts the nodes that have the role, and those among them that are well and can do it now. */
void query_role_holders(struct db *db, const char *role, int64_t *ret_assigned,
                        int64_t *ret_effective);
/* "effective"; "unverified": the capability it needs is only reported; "capability_gone": not even that
 * any more; "ineffective": the membership is not active. */
const char *query_role_state(struct db *db, const char *node_id, const char *role);

#endif
