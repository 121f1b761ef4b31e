/* Unpacks the archive of a release. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_UNPACK_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_UNPACK_H

#include "base/buf.h"
#include "base/err.h"

/* Fills the empty directory `dir` with read-only files, and follows no symbolic link. After an error, the directory has
 * a part of the archive. -ERR_MALFORMED: the archive is refused; -ERR_IO. */
int artifact_unpack(struct blob archive, uint64_t max_bytes, int dir, struct errmsg *em);

#endif
