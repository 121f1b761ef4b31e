/* The leader's summary of what all nodes report (service_live.h). Cluster health, alerts and metrics all read this summary, so they
 * agree. */
#ifndef RAP_AUTHORITY_OBSERVATION_H
#define RAP_AUTHORITY_OBSERVATION_H

#include "authority/node_api/resource_health.h"
#include "authority/node_api/service_live.h"
#include "wire/cmd.h"

/* The reports of all nodes about one role or workload. */
struct tally {
    char id[UUID_TEXT_MAX];
    char name[ORGANIZATION_MAX_BYTES + NAME_MAX_BYTES + 2];
    uint32_t nodes;
    uint32_t running, degraded, idle;
    uint32_t awaited;                   /* nodes that have not reported to this leader yet */
    bool unapproved;                    /* a workload waits for a second administrator */
    bool rollout_unapproved;            /* its next manifest does */
    char node_name[NAME_MAX_BYTES + 1]; /* of one node that is not running */
    char detail[NAME_MAX_BYTES + HEALTH_DETAIL_MAX + 16]; /* "node N: why" */
};

struct tallies {
    struct tally *all;
    size_t count;
};

/* The copies of one node's configuration. A copy counts unless its storage node is offline or reports a failure. */
struct copy_status {
    uint32_t requested, available;
    uint32_t unknown, awaited; /* of the available ones */
    size_t keepers_count;
    struct {
        char name[NAME_MAX_BYTES + 1];
        const char *state; /* current, outdated, unknown, offline or failing */
    } keepers[KEEPERS_MAX];
};

struct observation {
    uint64_t made_ms;
    struct tally
        roles[ROLE_KINDS_COUNT]; /* in the order of role_kinds; only eligible nodes count */
    struct tallies workloads;    /* that should run; an offline node counts as degraded */
    struct resource_healths resources;
    struct {
        uint32_t requested, lowest; /* both 0 if no node has a storage node */
        bool awaited;
        char node_name[NAME_MAX_BYTES + 1]; /* of a node with the lowest number */
    } copies;
    struct buf single_points; /* the document of api/single_points.c; empty until it is requested */
};

/* In a large cluster, the result is up to five seconds old. Release it before the next turn of the loop. */
struct observation *observation_acquire(struct authority *a);
void observation_release(struct authority *a, struct observation *o);
/* Drops the cached result. */
void observation_forget(struct authority *a);

/* Writes the document for query_live.observed. */
void observation_put_cluster(const struct observation *o, struct mp_writer *w);

/* config_index is that of the node's row. */
void copy_status_read(struct authority *a, const char *node_id, uint64_t config_index,
                      struct copy_status *ret);

#endif
