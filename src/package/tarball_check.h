/* Checks an archive without unpacking it, so that a signer learns of every entry that a node would refuse. Pure. */
#ifndef RAP_PACKAGE_TARBALL_CHECK_H
#define RAP_PACKAGE_TARBALL_CHECK_H

#include "base/buf.h"
#include "base/err.h"

/* Reads the archive as tarball_read does, and also refuses entries that conflict with earlier ones. Directories that the
 * archive only implies count against max_entries. -ERR_MALFORMED. */
int tarball_check(struct blob in, uint64_t max_bytes, uint32_t max_entries, uint64_t *ret_bytes,
                  struct errmsg *em);

#endif
