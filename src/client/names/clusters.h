/* The clusters whose service names one process serves. The first has the bare names. Each context is one of them. */
#ifndef RAP_CLIENT_NAMES_CLUSTERS_H
#define RAP_CLIENT_NAMES_CLUSTERS_H

#include "client/login/context_access.h"

struct names;

struct name_cluster {
    struct names *names;
    char context[NAME_MAX_BYTES + 1];
    const struct whoami *who;      /* its device is NULL if the user has no default login */
    struct context_access *access; /* NULL for the first cluster */
    bool looking, known;
    bool lookups_wait; /* for the list that is being fetched */
    int list_rc;       /* the outcome of the last request for the list */
    uint64_t looked_ms, failed_ms;
    struct name_cluster *next;
};

/* Returns the first cluster, which uses `who`. Starts no background node. */
struct name_cluster *name_clusters_new(struct names *names, const struct whoami *who,
                                       const char *context);
void name_clusters_free(struct name_cluster *first);

/* Returns NULL if there is no such context. */
struct name_cluster *name_cluster_of_context(struct name_cluster *first, const char *context);
/* Returns the cluster that a name without ".rap" belongs to, and removes the context from the name. Returns NULL if
 * the name's context is unusable. */
struct name_cluster *name_cluster_of_name(struct name_cluster *first, char *name);
/* Whether `who` can be used now. */
bool name_cluster_prepare(struct name_cluster *cluster);

#endif
