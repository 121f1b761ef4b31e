/* Where workers of desktops come from (src/desktop_worker): the package rap-workspace, whose sockets start each as a user of its own. A node that
 * runs without the service manager starts the program that lies beside its own. */
#ifndef RAP_AGENT_WORKSPACE_LAUNCH_H
#define RAP_AGENT_WORKSPACE_LAUNCH_H

#include "base/err.h"

/* "vnc", "rdp". A resource's protocol that is none of them has no desktop. */
bool launch_knows(struct blob protocol);
/* Its program on this node. False: there is none. */
bool launch_program(const char *kind, char ret[4096]);
/* Explains why this node has no worker, and what to do. At most 150 characters. */
const char *launch_why_missing(void);
/* target: the connection to the desktop's server, which is the worker's from here on, also on an error. *ret_fd: a non-blocking stream of
 * batches (wire/messages/workspace_batch.h). -ERR_UNSUPPORTED: this node has no such worker; -ERR_BUSY: too many want
 * one now. Never waits. */
int launch_worker(struct blob protocol, int target, int *ret_fd, struct errmsg *em);

#endif
