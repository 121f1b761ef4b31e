/* The secrets of one workload, on their way from the node to the supervisor.
 *
 * The node reads them from SECRETS_DIR/workloads/WORKLOAD/ into a memory file and passes its descriptor along with an
 * order. A manifest cannot name a file outside that directory, so the host's owner decides which workload gets which
 * secret. A supervisor outlives its node, so the format must not change: a sequence of headers, each followed by a value. */
#ifndef RAP_AGENT_WORKLOAD_SECRET_BUNDLE_H
#define RAP_AGENT_WORKLOAD_SECRET_BUNDLE_H

#include "wire/workload_spec.h"

#define WORKLOAD_SECRET_MAX_BYTES (64u << 10)

/* Reads the secrets that the manifest names. *ret_fd is -1 if it names none. secrets_dir may be NULL. */
int secret_bundle_create(const char *secrets_dir, const char *workload,
                         const struct workload_spec *spec, int *ret_fd, struct errmsg *em);
/* Adds the secrets of another manifest to the bundle *fd, which may be -1. A secret that cannot be read is left out. */
void secret_bundle_extend(const char *secrets_dir, const char *workload,
                          const struct workload_spec *spec, int *fd);

/* Replaces the content of an initialised or zeroed buffer with a copy of the bundle, and wipes the previous content. */
void secret_bundle_load(int fd, struct buf *bundle);
/* *ret is a view into the bundle. -ERR_NOT_FOUND. */
int secret_bundle_find(struct blob bundle, const char *name, struct blob *ret, struct errmsg *em);
/* As secret_bundle_find, for an environment variable: the value has no final line break. */
int secret_bundle_find_text(struct blob bundle, const char *name, struct blob *ret,
                            struct errmsg *em);

#endif
