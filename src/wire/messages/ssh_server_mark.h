/* How root finds sshd's configuration from the mark in a data directory (SSH_SERVER_MARK). */
#ifndef RAP_WIRE_SSH_SERVER_MARK_H
#define RAP_WIRE_SSH_SERVER_MARK_H

#include "base/err.h"

#include <limits.h>

#define SSHD_DROP_IN ".d/rap.conf" /* after the path of sshd_config */

/* -ERR_NOT_FOUND: there is no link. -ERR_DENIED: root has not made it. `ret` is then empty. */
int read_roots_link(const char *path, char *ret, size_t size);
/* Finds the sshd_config that the mark belongs to. That file chooses programs that root runs, and the daemon owns the mark's directory,
 * so only a link that root has made counts. -ERR_NOT_FOUND: keyless SSH was not enabled. -ERR_DENIED: it is another user's link. */
int sshd_marked_config(const char *data_dir, char ret[PATH_MAX], struct errmsg *em);

#endif
