/* The state of one service, workload instance or health check on one node, according to the node's last heartbeat. Only the leader has
 * these reports. */
#ifndef RAP_AUTHORITY_SERVICE_LIVE_H
#define RAP_AUTHORITY_SERVICE_LIVE_H

#include "wire/node_msg.h"

struct authority;
struct live_node;
struct role_kind;

struct check_outcome {
    struct uuid resource_id;
    bool failing;
    bool is_obsolete;          /* of a fault: see resource_faults_review */
    uint64_t code, definition; /* as in check_sample */
    char *detail;              /* the failure, or a note on a passing check; may be NULL */
};
struct check_outcomes {
    struct check_outcome *all; /* sorted by id */
    uint32_t count;
};
/* May return NULL. */
const struct check_outcome *check_outcomes_find(const struct check_outcomes *list,
                                                const struct uuid *resource_id);

struct service_report {
    struct buf services; /* encoded service_samples */
    uint32_t services_count;
    struct check_outcomes checks, faults;
    char *delivery_error;        /* NULL: none is reported */
    char *recording_top_login;   /* NULL: none is reported */
    struct buf recording_shares; /* of bin: recording_share */
    uint64_t recording_storage_percent, recordings_held;
    struct share_status *shares; /* by enum shared_limit; NULL: no party is near its share */
    char failing_channels[33];
};

void service_report_store(struct service_report *r, const struct heartbeat *hb);
void service_report_fini(struct service_report *r);

/* The digest changes when the node reports another state for a service or workload, but not when only a detail changes. */
uint64_t service_report_digest(const struct live_node *n);

struct service_status {
    enum service_state state;
    /* Both imply SERVICE_UNKNOWN. awaited: the node has not reported to this leader yet. */
    bool awaited, offline;
    uint64_t config_version; /* see service_sample */
    uint64_t code;           /* see check_sample */
    char detail[HEALTH_DETAIL_MAX + 1];
};

/* name is a built-in role or SERVICE_OVERLAY. */
void service_live_builtin(const struct authority *a, const struct uuid *node_id, const char *name,
                          struct service_status *ret);
/* A role without a built-in function runs if one of the workloads that select it runs. */
void service_live_role(struct authority *a, const struct uuid *node_id,
                       const struct role_kind *role, struct service_status *ret);
/* For an instance that should run. An instance that has finished counts as running, and one that crashes repeatedly as degraded. */
void service_live_workload(const struct authority *a, const struct uuid *node_id,
                           const struct uuid *workload_id, struct service_status *ret);
/* The result of the resource's health check, unless that passes and the node reports a fault. Without a check, a node without a
 * fault counts as running. A fault counts only if it was found under `definition` (resource_definition). */
struct served_resource {
    struct uuid id;
    bool is_checked;
    uint64_t definition;
};
void service_live_resource(const struct authority *a, const struct uuid *node_id,
                           const struct served_resource *resource, struct service_status *ret);

#endif
