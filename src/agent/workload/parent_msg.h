/* Between the agent and the parent of a workload, on a SOCK_SEQPACKET socket: parent_order ->, parent_told <- (each change). A
 * parent outlives the program that started it, so the next releases speak this, too: fields are added, none changes. */
#ifndef RAP_AGENT_WORK_PARENT_MSG_H
#define RAP_AGENT_WORK_PARENT_MSG_H

#include "agent/workload/artifact_msg.h"
#include "wire/messages/workload_msg.h"

#define PARENT_COMMAND "__workload" /* argv[1] of one */
#define PARENT_MESSAGE_MAX 16384
#define PARENT_DIR_MAX 4000

/* What is wanted. The same again changes nothing. The descriptor of a secret bundle may come with it (secret_bundle.h). */
#define PARENT_ORDER_FIELDS(X, T)                                               \
    X(T, 1, BIN, workload, PARENT_MESSAGE_MAX, MSG_REQUIRED) /* config_workload */ \
    X(T, 2, STR, dir, PARENT_DIR_MAX, MSG_REQUIRED) /* all directories of workloads are in it */ \
    X(T, 3, FLAG, gone, 0, 0)  /* it ends, and its directory with it */          \
    X(T, 4, STR, node_name, NAME_MAX_BYTES, 0)                                  \
    X(T, 5, FLAG, paused, 0, 0) /* it ends, until the node may serve again */ \
    X(T, 6, BIN, artifact, ARTIFACT_OFFER_MAX, 0) /* artifact_offer, if the manifest names a release */ \
    X(T, 7, FLAG, has_archive, 0, 0) /* the first descriptor is that release's verified archive */ \
    X(T, 8, U64, epoch, 0, 0) /* of the configuration; only supervisors up to 0.4.0 read it */
MSG_DECLARE(parent_order, PARENT_ORDER_FIELDS)

/* How it is; also the file "state" beside the logs. */
#define PARENT_TOLD_FIELDS(X, T)                                                \
    X(T, 1, BIN, sample, 4096, MSG_REQUIRED) /* workload_sample */              \
    X(T, 2, STR, manifest, WORKLOAD_MANIFEST_MAX, 0) /* that it is of */        \
    X(T, 3, U64, starts, 0, 0)                                                  \
    X(T, 4, STR, fallback, WORKLOAD_MANIFEST_MAX, 0) /* may run instead, and needs its secrets */ \
    X(T, 5, FLAG, checks_consent, 0, 0) /* a supervisor of release 0.2.0 replaces and deletes data without it */
MSG_DECLARE(parent_told, PARENT_TOLD_FIELDS)

#endif
