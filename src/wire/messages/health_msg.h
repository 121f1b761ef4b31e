/* What a node observes about its own services and about the targets of its resources. The reports travel in heartbeats and stay in
 * the leader's memory. */
#ifndef RAP_WIRE_HEALTH_MSG_H
#define RAP_WIRE_HEALTH_MSG_H

#include "wire/app_settings.h"
#include "wire/limits.h"
#include "wire/msg.h"

#define HEALTH_DETAIL_MAX 160
#define SERVICE_SAMPLES_MAX 32
#define SERVICE_OVERLAY "overlay" /* the only sample that is not named after a role */

/* The numbers are on the wire. */
enum service_state {
    SERVICE_UNKNOWN = 0,
    SERVICE_STARTING = 1,
    SERVICE_RUNNING = 2,
    SERVICE_DEGRADED = 3,
    SERVICE_STOPPED = 4, /* the service is off or has no work */
};

#define SERVICE_SAMPLE_FIELDS(X, T)                            \
    X(T, 1, STR, name, ROLE_MAX_BYTES, MSG_REQUIRED)           \
    X(T, 2, U64, state, 0, 0) /* enum service_state */         \
    X(T, 3, STR, detail, HEALTH_DETAIL_MAX, 0)                 \
    X(T, 4, U64, config_version, 0, 0) /* config-storage: the copies are complete up to this version */
MSG_DECLARE(service_sample, SERVICE_SAMPLE_FIELDS)

#define CHECK_INTERVAL_MIN_MS 2000
#define CHECK_INTERVAL_MAX_MS (3600LL * 1000)
#define CHECK_INTERVAL_DEFAULT_MS 30000

/* A health check in the configuration of a serving node. */
#define CONFIG_CHECK_FIELDS(X, T)                              \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)           \
    X(T, 3, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED)   \
    X(T, 4, STR, target, RESOURCE_REF_MAX_BYTES, 0)            \
    X(T, 5, FLAG, local_allowed, 0, 0)                         \
    X(T, 6, I64, interval_ms, 0, MSG_REQUIRED)                 \
    X(T, 7, FLAG, restricted, 0, 0) /* a self-service resource: only allowed_targets may be checked */ \
    X(T, 8, STR, allowed_targets, POOL_TARGETS_MAX_BYTES, 0)
MSG_DECLARE(config_check, CONFIG_CHECK_FIELDS)

/* What a serving node needs to probe a resource beyond its port (probe_msg.h). A probe sends a secret only to a target in this list,
 * which a quorum has signed. */
#define CONFIG_PROBES_MAX 1024
#define CONFIG_PROBE_FIELDS(X, T)                              \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)           \
    X(T, 3, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED)   \
    X(T, 4, STR, target, RESOURCE_REF_MAX_BYTES, 0)            \
    X(T, 5, STR, organization, ORGANIZATION_MAX_BYTES, 0)      \
    X(T, 6, STR, credential, RESOURCE_REF_MAX_BYTES, 0)        \
    X(T, 7, STR, tls_verify, TLS_VERIFY_MAX_BYTES, 0)          \
    X(T, 8, STR, accounts, SSH_LOGINS_MAX_BYTES, 0) /* that the health check of an SSH resource looks up */
MSG_DECLARE(config_probe, CONFIG_PROBE_FIELDS)

/* The result of a health check, or a fault that a serving node has found without one. A check without a result has no sample. */
#define RESOURCE_FAULTS_MAX 512 /* in one heartbeat */
#define OBSOLETE_FAULTS_MAX 64  /* in the answer to one */
#define CHECK_SAMPLE_FIELDS(X, T)                              \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                  \
    X(T, 2, FLAG, failing, 0, 0)                               \
    X(T, 3, STR, detail, HEALTH_DETAIL_MAX, 0) /* the failure, or what a passing check leaves open */ \
    X(T, 4, FLAG, probed, 0, 0)                /* an older node only opens a TCP connection */ \
    X(T, 5, U64, code, 0, 0)       /* of a failure: enum probe_code; an older node sends none */ \
    X(T, 6, U64, definition, 0, 0) /* of a fault: resource_definition; 0 if it follows from a config_probe */
MSG_DECLARE(check_sample, CHECK_SAMPLE_FIELDS)

/* A fault that a serving node keeps across a restart. */
#define SAVED_FAULT_FIELDS(X, T)                               \
    X(T, 1, BIN, sample, 512, MSG_REQUIRED) /* check_sample */ \
    X(T, 2, BIN, ask, 4096, MSG_REQUIRED)   /* probe_ask */    \
    X(T, 3, U64, depth, 0, 0)               /* enum probe_depth (agent/access/target_probe.h) */
MSG_DECLARE(saved_fault, SAVED_FAULT_FIELDS)

/* A digest of the settings that decide whether a node can serve a resource. A fault that was found under other settings is obsolete.
 * It is never 0. */
struct probe_ask;
uint64_t resource_definition(const struct probe_ask *ask);

const char *service_state_word(enum service_state state);
/* Copies a report's text, and cuts it before the first character that is incomplete or not printable. */
void health_detail_copy(char ret[HEALTH_DETAIL_MAX + 1], struct blob text);

#endif
