/* Queries several clusters in parallel, for `rap cluster list` and `rap ui` (decision 0128). */
#ifndef RAP_ADMIN_CLI_CLUSTER_SURVEY_H
#define RAP_ADMIN_CLI_CLUSTER_SURVEY_H

#include "admin/cli/cli_priv.h"
#include "client/login/context.h"

/* The worst state comes first. */
enum cluster_state {
    CLUSTER_NO_QUORUM,
    CLUSTER_OFFLINE,
    CLUSTER_UNKNOWN, /* the request failed for another reason, such as an expired login */
    CLUSTER_PARTITIONED,
    CLUSTER_DEGRADED,
    CLUSTER_HEALTHY,
    CLUSTER_RESTRICTED, /* the user has no role that may read the cluster's state */
};
const char *cluster_state_name(enum cluster_state state);

struct surveyed_cluster {
    char context[NAME_MAX_BYTES + 1], cluster_name[NAME_MAX_BYTES + 1], login[NAME_MAX_BYTES + 1];
    enum cluster_state state;
    char error[512];       /* "": the cluster responded */
    char console_url[512]; /* "": none */
    int64_t last_seen_ms;  /* when this device last reached the cluster; 0: unknown */
    /* These point into `reply`, and are empty if they are unknown. */
    struct blob summary, cluster, nodes;
    struct buf reply;
};

struct survey {
    struct surveyed_cluster clusters[CONTEXTS_MAX];
    size_t count;
};

struct survey_options {
    const char *only; /* a context or CONTEXT_LOCAL; NULL: all contexts */
    bool nodes;       /* also fetch the name, health and host of every node */
};

/* Sorts the clusters worst first. Returns an exit code; a cluster that fails is no error. The caller ends `ret` with
 * survey_fini in either case. */
int survey_run(struct cli *c, const struct survey_options *options, struct survey *ret);
void survey_fini(struct survey *survey);

/* Starts reading the list under a key, and returns its length; 0 if there is no list. */
uint32_t survey_list(struct blob doc, const char *key, struct mp_reader *ret);
/* person: the response of GET /v1/person. */
bool survey_may_call(struct blob person, const char *method);

#endif
