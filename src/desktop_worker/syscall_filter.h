/* The seccomp layer of a worker's sandbox (desktop_worker/confine.h). */
#ifndef RAP_WORKER_SYSCALL_FILTER_H
#define RAP_WORKER_SYSCALL_FILTER_H

#include <stdbool.h>

/* Restricts the calling thread, and the threads that it starts, to memory, time, threads and the descriptors that are
 * already open. The caller must have set no_new_privs. Returns false if the restriction is not fully in force. */
bool syscall_filter_load(void);

#endif
