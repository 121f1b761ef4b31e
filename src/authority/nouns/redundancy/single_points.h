/* The cluster's single points of failure: the nodes whose loss alone causes an outage (decision 0349). The list is derived from the
 * replicated state and from the leader's observations, and is never stored. */
#ifndef RAP_AUTHORITY_NOUNS_SINGLE_POINTS_H
#define RAP_AUTHORITY_NOUNS_SINGLE_POINTS_H

#include "authority/state/fsm_impl.h"
#include "wire/messages/health_msg.h"

#define SINGLE_POINTS_AUTHORITIES_MIN 3
#define SINGLE_POINTS_PER_KIND_MAX 10
#define SINGLE_POINT_SUBJECTS_MAX 10

/* A node's own report about one of its services. */
struct service_verdict {
    bool failing;
    char cause[HEALTH_DETAIL_MAX + 1];
};

struct node_observation {
    bool unreported;         /* the node has not reported to this leader yet */
    bool votes;              /* by the Raft configuration */
    bool out_of_contact;     /* an authority that does not answer the leader */
    bool api_closed;         /* its `api` listener is down */
    const char *ingress_url; /* while its web ingress is open; otherwise NULL */
};

/* The caller initializes each result to zero, which means that nothing is known to be wrong. */
struct single_point_observer {
    void *data;
    void (*node)(void *data, const struct uuid *node_id, struct node_observation *ret);
    /* role may also be SERVICE_OVERLAY. */
    void (*role)(void *data, const struct uuid *node_id, const char *role,
                 struct service_verdict *ret);
    void (*resource)(void *data, const struct uuid *node_id, const struct uuid *resource_id,
                     struct service_verdict *ret);
    /* Whether the active router of a subnet forwards packets. */
    bool (*subnet_runs)(void *data, const struct uuid *subnet_id);
};

/* Writes the document of GET /v1/cluster/single-points. */
int single_points_put(struct fsm *f, const struct single_point_observer *observer,
                      struct mp_writer *w);

/* The duties that can need files on each authority: duty (a prefix of authority_facts.h), name, ref (the provider's id, the feed's
 * credential or the mirror's connection string) and token (of a feed). Needs LEVEL_AUTHORITY_DUTIES. */
struct db_stmt *duties_with_files(struct db *db);

#endif
