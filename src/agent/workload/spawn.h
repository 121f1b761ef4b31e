/* Where parents of workloads come from. */
#ifndef RAP_AGENT_WORK_SPAWN_H
#define RAP_AGENT_WORK_SPAWN_H

#include "base/buf.h"
#include "base/err.h"

/* The parent that is there: a connected SOCK_SEQPACKET socket, or -1. dir: the workload's own. */
int spawn_find(const char *dir);
/* A new one, which waits for its first order. spawner: a socket of the service manager's; NULL: a process of ours. */
int spawn_parent(const char *spawner, int *ret_fd, struct errmsg *em);
#define SPAWN_ATTACHED_MAX 2
/* Sends one message, with those of the descriptors that are not -1. Never blocks. */
bool spawn_send(int fd, struct blob message, const int attached[SPAWN_ATTACHED_MAX]);

#endif
