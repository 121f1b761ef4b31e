/* Workloads on their way: in a node's configuration, in its heartbeats, and what they have written, when somebody reads it.
 *
 *   service "workload.log"  rpc, authority -> node: workload_log_ask -> workload_log */
#ifndef RAP_WIRE_WORKLOAD_MSG_H
#define RAP_WIRE_WORKLOAD_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"

/* A workload that the node has to run. */
#define CONFIG_WORKLOAD_FIELDS(X, T)                                \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED)                       \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                \
    X(T, 3, STR, manifest, WORKLOAD_MANIFEST_MAX, MSG_REQUIRED)     \
    X(T, 4, FLAG, stopped, 0, 0)                                    \
    X(T, 5, U64, starts, 0, 0) /* rises when people want it to begin anew */ \
    X(T, 6, FLAG, root_denied, 0, 0) /* it has no approval, so its `user` must not be another name for uid 0 */ \
    X(T, 7, BIN, release, RELEASE_SIGNED_BYTES, 0) /* the signed_release that the manifest names */ \
    X(T, 8, FLAG, release_blocked, 0, 0) /* a node that does not run the release yet must not install it */ \
    X(T, 9, FLAG, needs_consent, 0, 0)   /* from level 31: an earlier release alone does not replace the data */ \
    X(T, 10, U64, consent, 0, 0)         /* the node may set its data aside if the data has this number */ \
    X(T, 11, STR, restore_copy, WORKLOAD_COPY_NAME_MAX, 0) /* this copy replaces the data, if the node still has it */
MSG_DECLARE(config_workload, CONFIG_WORKLOAD_FIELDS)

/* A directory with a workload's data on one node: the data in use, or a copy that was set aside. A node reports the data
 * in use only if a return to an earlier release can replace it. */
#define WORKLOAD_DATA_FIELDS(X, T)                                                             \
    X(T, 1, STR, copy, WORKLOAD_COPY_NAME_MAX, 0) /* empty: the data in use */                 \
    X(T, 2, STR, release, NAME_MAX_BYTES, 0)      /* that ran last; empty: none, or unknown */ \
    X(T, 3, U64, number, 0, 0)        /* of the last release that migrated the data */         \
    X(T, 4, U64, oldest_number, 0, 0) /* of the earliest release to which the node can return */ \
    X(T, 5, I64, created_ms, 0, 0)    /* of a copy */                                          \
    X(T, 6, FLAG, unlabelled, 0, 0)   /* the version of the copy is unknown */                 \
    X(T, 7, FLAG, held, 0, 0)         /* the node keeps the data, because it lacks consent */
MSG_DECLARE(workload_data, WORKLOAD_DATA_FIELDS)
#define WORKLOAD_DATA_MAX 256 /* encoded */
/* Whether every field has a valid value. */
bool workload_data_is_valid(const struct workload_data *d);

/* How a workload is on the node that reports. */
#define WORKLOAD_SAMPLE_FIELDS(X, T)                                \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED)                       \
    X(T, 2, U64, state, 0, MSG_REQUIRED) /* enum workload_state */  \
    X(T, 3, I64, since_ms, 0, 0)                                    \
    X(T, 4, U64, restarts, 0, 0)   /* restarts by itself, since people started it */ \
    X(T, 5, I64, next_ms, 0, 0)    /* the next try */               \
    X(T, 6, I64, exited_ms, 0, 0)  /* its last end; 0: there was none */ \
    X(T, 7, U64, exit_reason, 0, 0) /* enum workload_exit */        \
    X(T, 8, U64, exit_code, 0, 0)  /* or the signal */              \
    X(T, 9, STR, detail, WORKLOAD_DETAIL_MAX, 0) /* why it is not as it should be */ \
    X(T, 10, U64, pid, 0, 0)                                        \
    X(T, 11, STR, layers, WORKLOAD_DETAIL_MAX, 0) /* what separates it from its host */  \
    X(T, 12, U64, log_lost_bytes, 0, 0) /* that the disk did not take */ \
    X(T, 13, STR, release, NAME_MAX_BYTES, 0) /* that is installed, such as shop@2.1 */ \
    X(T, 14, U64, update_state, 0, 0) /* enum workload_update */ \
    X(T, 15, FLAG, reports_data, 0, 0) \
    X(T, 16, LIST, data, WORKLOAD_COPIES_REPORTED + 1, 0) /* of bin: workload_data */ \
    X(T, 17, FLAG, just_started, 0, 0) /* the supervisor has not yet seen the program survive its first second */
MSG_DECLARE(workload_sample, WORKLOAD_SAMPLE_FIELDS)

/* The detail of a workload that is starting, while the instance that it replaces has not exited. */
#define WORKLOAD_PREVIOUS_STOPPING "the previous instance is still stopping"
/* The detail of a workload whose supervisor has received SIGTERM, as at a reboot. Authorities compare it. */
#define WORKLOAD_HOST_STOPPED "the workload was stopped by its host"

/* X(NAME, number, word): numbers are on the wire and on disk. */
#define WORKLOAD_STATES(X)                                                        \
    X(STARTING, 1, "starting") /* it runs, and is not ready yet */                \
    X(RUNNING, 2, "running")                                                      \
    X(WAITING, 3, "waiting")   /* it ended, and is tried again */                 \
    X(STOPPING, 4, "stopping")                                                    \
    X(STOPPED, 5, "stopped")   /* as people want it */                            \
    X(FINISHED, 6, "finished") /* as its manifest wants it */                     \
    X(FAILED, 7, "failed")     /* it ended badly, and is not to be tried again */ \
    X(DEGRADED, 8, "degraded") /* this node cannot run it */
enum workload_state {
#define WORKLOAD_STATE_(NAME, number, word) WORKLOAD_##NAME = number,
    WORKLOAD_STATES(WORKLOAD_STATE_)
#undef WORKLOAD_STATE_
};
/* NULL: none that this program knows. */
const char *workload_state_word(uint64_t state);

/* How far a node is with the release that the manifest names. 0: the manifest names none. */
#define WORKLOAD_UPDATES(X)                                                                    \
    X(DOWNLOADING, 1, "downloading")                                                           \
    X(STAGING, 2, "staging")           /* the archive is verified and unpacked */              \
    X(MIGRATING, 3, "migrating")       /* the data is copied, and then migrated */             \
    X(HEALTH_CHECKING, 4, "health_checking")                                                   \
    X(RUNNING, 5, "running")                                                                   \
    X(ROLLING_BACK, 6, "rolling_back")                                                         \
    X(ROLLED_BACK, 7, "rolled_back")   /* the previous version runs with its data */           \
    X(FAILED, 8, "failed")             /* the release was not installed, and nothing changed */ \
    X(FENCED, 9, "fenced")             /* it failed and forbids a downgrade, so nothing runs */ \
    X(HELD, 10, "held")                /* it would replace the data, and the node has no consent */ \
    X(PREFLIGHT, 11, "preflight")      /* the release's check runs beside the previous version */
enum workload_update {
#define WORKLOAD_UPDATE_(NAME, number, word) WORKLOAD_UPDATE_##NAME = number,
    WORKLOAD_UPDATES(WORKLOAD_UPDATE_)
#undef WORKLOAD_UPDATE_
};
/* NULL: none that this program knows. */
const char *workload_update_word(uint64_t state);

#define WORKLOAD_EXITS(X)                                                       \
    X(EXITED, 1, "exited")                                                      \
    X(SIGNAL, 2, "signal")                                                      \
    X(MEMORY, 3, "out of memory")                                               \
    X(PROBE, 4, "did not answer") /* we ended it: `alive` failed */             \
    X(STOPPED, 5, "stopped")      /* we ended it, as people or its place want */ \
    X(NOT_STARTED, 6, "could not start")                                        \
    X(LOST, 7, "lost")            /* with its parent: nobody knows how */
enum workload_exit {
#define WORKLOAD_EXIT_(NAME, number, word) WORKLOAD_EXIT_##NAME = number,
    WORKLOAD_EXITS(WORKLOAD_EXIT_)
#undef WORKLOAD_EXIT_
};
const char *workload_exit_word(uint64_t reason);

/* --- what it has written: files with numbers that rise, so a place in them stays one --- */
#define WORKLOAD_LOG_ASK_FIELDS(X, T)                                     \
    X(T, 1, ID, workload_id, 0, MSG_REQUIRED)                             \
    X(T, 2, U64, file, 0, 0)    /* 0: the last `lines` lines */            \
    X(T, 3, U64, offset, 0, 0)                                            \
    X(T, 4, U64, lines, 0, 0)                                             \
    X(T, 5, U64, wait_ms, 0, 0) /* for something new */                   \
    X(T, 6, U64, max_bytes, 0, 0) \
    X(T, 7, I64, since_ms, 0, 0) /* with file 0: no earlier lines; `lines` may then be 0 for all */ \
    X(T, 8, FLAG, timestamps, 0, 0) /* each line starts with its time */
MSG_DECLARE(workload_log_ask, WORKLOAD_LOG_ASK_FIELDS)

#define WORKLOAD_LOG_FIELDS(X, T)                         \
    X(T, 1, U64, file, 0, 0) /* the next question goes on from there */ \
    X(T, 2, U64, offset, 0, 0)                            \
    X(T, 3, BIN, bytes, WORKLOAD_LOG_BYTES_MAX, 0)        \
    X(T, 4, U64, skipped_bytes, 0, 0) /* before them: rotated away */ \
    X(T, 5, FLAG, more, 0, 0)         /* there is more already */ \
    X(T, 6, FLAG, timed, 0, 0) /* the node supports since_ms and timestamps */
MSG_DECLARE(workload_log, WORKLOAD_LOG_FIELDS)

#endif
