/* What a supervisor knows about releases: the offer of its node, and its own journal. A supervisor outlives its node and
 * the journal outlives both, so fields are added and never changed. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_MSG_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_MSG_H

#include "wire/limits.h"
#include "wire/messages/release_msg.h"

/* The release that the manifest names, as the node has verified it. Without `sha256`, it has only a refusal. */
#define ARTIFACT_OFFER_FIELDS(X, T)                                                           \
    X(T, 1, FIX, sha256, 32, 0)                                                               \
    X(T, 2, U64, number, 0, 0)                                                                \
    X(T, 3, U64, unpacked_bytes, 0, 0)                                                        \
    X(T, 4, FLAG, forbids_downgrade, 0, 0)                                                    \
    X(T, 5, LIST, upgrade_from, COMPONENT_UPGRADE_FROM_MAX, 0) /* of str */                   \
    X(T, 6, STR, refusal, WORKLOAD_DETAIL_MAX, 0) /* why the release must not be installed */ \
    X(T, 7, STR, delay, WORKLOAD_DETAIL_MAX, 0)   /* why the archive has not arrived */       \
    X(T, 8, FLAG, no_space, 0, 0)                 /* the delay is a full disk */             \
    X(T, 9, BIN, preflight, RELEASE_COMMAND_MAX, 0) /* the words of a release_command */      \
    X(T, 10, BIN, migrate, RELEASE_COMMAND_MAX, 0)                                            \
    X(T, 11, FLAG, refusal_is_for_old, 0, 0) /* it stops only a supervisor that would skip the commands */
MSG_DECLARE(artifact_offer, ARTIFACT_OFFER_FIELDS)
#define ARTIFACT_OFFER_MAX 2048

/* A manifest with its release. A manifest without a release has no name and no sha256. */
#define ARTIFACT_VERSION_FIELDS(X, T)                \
    X(T, 1, STR, manifest, WORKLOAD_MANIFEST_MAX, 0) \
    X(T, 2, FLAG, root_denied, 0, 0)                 \
    X(T, 3, STR, name, NAME_MAX_BYTES, 0)            \
    X(T, 4, U64, number, 0, 0)                       \
    X(T, 5, FIX, sha256, 32, 0)                      \
    X(T, 6, FLAG, forbids_downgrade, 0, 0)           \
    X(T, 7, FLAG, migrates, 0, 0)                    \
    X(T, 8, FLAG, runs_once, 0, 0)                   \
    X(T, 9, BIN, migrate, RELEASE_COMMAND_MAX, 0) /* as in the offer */
MSG_DECLARE(artifact_version, ARTIFACT_VERSION_FIELDS)
#define ARTIFACT_VERSION_MAX (WORKLOAD_MANIFEST_MAX + RELEASE_COMMAND_MAX + 256)

/* The numbers are on disk. artifact_update.c has the transitions. */
enum artifact_phase {
    ARTIFACT_SETTLED = 0, /* the data belongs to `current` */
    ARTIFACT_UNDECIDED =
        1, /* the data belongs to no version, unless a migration is running and succeeds */
    ARTIFACT_TRIAL = 2,     /* the data belongs to `next`, which has not been healthy yet */
    ARTIFACT_DOWNGRADE = 3, /* the backup is replacing the data, for `next` */
    ARTIFACT_RESTORING = 4, /* a copy that was set aside is replacing the data */
};

#define ARTIFACT_JOURNAL_FIELDS(X, T)                                                                   \
    X(T, 1, U64, phase, 0, 0)                                                                           \
    X(T, 2, BIN, current, ARTIFACT_VERSION_MAX, 0)                                                      \
    X(T, 3, BIN, next, ARTIFACT_VERSION_MAX, 0)                                                         \
    X(T, 4, BIN, previous, ARTIFACT_VERSION_MAX, 0) /* its directory is kept */                         \
    X(T, 5, BIN, unsigned_version, ARTIFACT_VERSION_MAX, 0) /* the last manifest without a release */   \
    X(T, 6, STR, component, NAME_MAX_BYTES, 0) /* to which the next two numbers belong */               \
    X(T, 7, U64, data_number, 0, 0)  /* of the last release that migrated the data */                   \
    X(T, 8, U64, floor, 0, 0)        /* of the last release that forbade a downgrade */                 \
    X(T, 9, FLAG, has_backup, 0, 0)  /* from before the migration to data_number */                     \
    X(T, 10, U64, backup_number, 0, 0) /* the data_number of that backup */                             \
    X(T, 11, STR, failed_manifest, WORKLOAD_MANIFEST_MAX, 0) /* is not tried again with these starts */ \
    X(T, 12, U64, failed_starts, 0, 0)                                                                  \
    X(T, 13, STR, failure, WORKLOAD_DETAIL_MAX, 0)                                                      \
    X(T, 14, FLAG, fenced, 0, 0)                                                                        \
    X(T, 15, U64, attempts, 0, 0) /* migrations that began and were neither finished nor cancelled */ \
    X(T, 16, FLAG, replaces, 0, 0) /* the data goes to STORE_REPLACED, and the next two fields describe it */ \
    X(T, 17, STR, replaced_release, NAME_MAX_BYTES, 0)                                                  \
    X(T, 18, U64, replaced_number, 0, 0)                                                                \
    X(T, 19, STR, restored_copy, WORKLOAD_COPY_NAME_MAX, 0) /* in ARTIFACT_RESTORING */                 \
    X(T, 20, U64, epoch, 0, 0) /* only supervisors up to 0.4.0 use it */ \
    X(T, 21, FLAG, restored, 0, 0) /* the data is a copy of restored_release, and `current` is from before */ \
    X(T, 22, FLAG, failed_preflight, 0, 0) /* `failure` has left the previous version undisturbed */ \
    X(T, 23, STR, restored_release, NAME_MAX_BYTES, 0)
MSG_DECLARE(artifact_journal, ARTIFACT_JOURNAL_FIELDS)
#define ARTIFACT_JOURNAL_MAX (6 * ARTIFACT_VERSION_MAX)

#endif
