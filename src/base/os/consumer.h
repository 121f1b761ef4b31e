/* The program that reads this process's standard output through a pipe or a socket. A process that only waits does not write, so
 * neither SIGPIPE nor EPIPE tells it that this program has exited.
 *
 * The end of standard input says nothing about the consumer, which may still wait for an answer. Nor does the exit of the parent:
 * `ssh -f` and ControlPersist continue in a child. */
#ifndef RAP_BASE_OS_CONSUMER_H
#define RAP_BASE_OS_CONSUMER_H

#include "base/base.h"

/* Starts a thread that ends the process once the consumer has closed its end, whatever the other threads wait for. The process
 * has a second to finish by itself. It then gets SIGTERM, except on Windows, and exits with status 1 if that does not end it.
 * Does nothing if the output is a file or a terminal. Call it at most once. */
void consumer_watch(void);
/* Stops watching, because the output is closed or another program writes it from now on. */
void consumer_unwatch(void);
/* Whether the thread has found the consumer gone. */
bool consumer_is_gone(void);

#define CONSUMER_CHECK_MS 500
#define CONSUMER_GRACE_MS 1000

#endif
