/* The leader's summary of what the serving nodes report about resources: the results of health checks, and the faults that they find
 * without a check (decision 0344). The status, the alert and the metrics all read this summary, so they agree. */
#ifndef RAP_AUTHORITY_RESOURCE_HEALTH_H
#define RAP_AUTHORITY_RESOURCE_HEALTH_H

#include "authority/nouns/identity/user_resources.h"
#include "wire/node_msg.h"

#define RESOURCE_ALERT "resource_check"
#define RESOURCE_NODES_NAMED_MAX 3 /* in a text */
#define RESOURCE_PROBLEM_MAX 511

struct authority;
struct live_node;

struct failing_node {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    const char *reason; /* static; part of the API */
    char detail[HEALTH_DETAIL_MAX + 1];
};

struct resource_health {
    char id[UUID_TEXT_MAX];
    char name[ORGANIZATION_MAX_BYTES + NAME_MAX_BYTES + 2];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    bool is_checked;
    uint32_t nodes; /* the active serving nodes */
    uint32_t working;
    uint32_t awaited; /* those that have not reported to this leader yet */
    uint32_t failing_count;
    struct failing_node *failing; /* by name */
    const char *former_health;    /* by the open alert, while a node is awaited; otherwise NULL */
    /* "node N: why", of one node without a result, and of one whose check passes with a note */
    char unknown[NAME_MAX_BYTES + HEALTH_DETAIL_MAX + 16];
    char note[NAME_MAX_BYTES + HEALTH_DETAIL_MAX + 16];
};

/* The resources that have a check, a fault or an open alert. */
struct resource_healths {
    struct resource_health *all;
    size_t count;
    bool lacks_reports; /* a node that is online has not reported to this leader yet */
};
void resource_healths_observe(struct authority *a, struct resource_healths *ret);
void resource_healths_fini(struct resource_healths *list);
/* Writes a map from the id of each resource to its health, health_detail, health_note, failing_nodes and problem. Beyond a size
 * limit, a resource has only its health. */
void resource_healths_put(const struct resource_healths *list, struct mp_writer *w);

/* Leaves the name and the organization empty. A resource that does not exist has no nodes. */
void resource_health_observe(struct authority *a, const char *resource_id,
                             struct resource_health *ret);
void resource_health_fini(struct resource_health *h);
/* healthy, degraded (some serving nodes fail), unhealthy or unknown. Only a resource with a check can be healthy. */
const char *resource_health_word(const struct resource_health *h);
bool resource_health_is_known(const struct resource_health *h);
/* Both append the first failing nodes: "n1 (secret missing), n2 (...)", and "node n1: DETAIL; node n2: ...". */
void resource_health_name_nodes(const struct resource_health *h, struct buf *out);
void resource_health_describe(const struct resource_health *h, struct buf *out);

/* For the lists of users, which any authority answers. A follower knows only the failures that have raised an alert. */
struct check_source resource_health_source(struct authority *a);

/* Marks the faults of the node's last heartbeat whose resources have changed, or which the node no longer serves. A node without a
 * lease does not learn that from its configuration. */
void resource_faults_review(struct authority *a, struct live_node *n);
/* Returns heartbeat_ack.obsolete_faults, which points into `raw`. n may be NULL. */
struct mp_list resource_faults_obsolete(const struct live_node *n, struct buf *raw);

#endif
