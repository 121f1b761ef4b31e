/* What the files of this folder share. */
#ifndef RAP_BASE_OS_POSIX_SUPPORT_H
#define RAP_BASE_OS_POSIX_SUPPORT_H

#include "base/base.h"

#include <signal.h>

/* --- linux.c and darwin.c --- */

/* Returns the user at the other end of a UNIX socket, or OS_OTHER_USER. */
uid_t posix_peer_user(int fd);
/* Copies the start of a process's arguments, each ended by a NUL. Returns the length, or 0. */
size_t posix_process_arguments(pid_t pid, char *out, size_t size);
/* Closes this descriptor and all higher ones. */
void posix_close_from(int fd);
/* Returns the offset in the program's file of the instruction that a signal interrupted. Returns 0 if the instruction is
 * in a library, or unknown. context is the third argument of the signal handler. */
uintptr_t posix_program_offset(const void *context);

/* --- crash.c --- */

/* From this call on, a crash writes one line to standard error before the signal ends the process. */
void posix_report_crashes(void);
/* Returns the signals that a thread may block. A fault in a thread that blocks its signal bypasses the handler. */
void posix_fill_but_crash_signals(sigset_t *ret);

/* --- consumer.c --- */

/* Standard output has this descriptor from now on. */
void posix_consumer_moved(int fd);

/* --- local.c --- */

/* macOS gives a UNIX socket buffers of 8 KiB. An accepted socket inherits those of its listener. */
void posix_grow_unix_buffers(int fd);
/* Returns 0 if a program holds the UNIX socket, however busy it is. Otherwise returns an errno value, which is ECONNREFUSED if the
 * program has exited. */
int posix_probe_unix_socket(const char *path);

/* --- process.c --- */

struct detached {
    char *const *args;
    int output;       /* for standard output and error; -1: none */
    int listener;     /* -1: none */
    int record;       /* as for os_server_start */
    const char *note; /* NULL: no record */
};
/* Starts this program in a session of its own. Returns 0, or -1 with errno. */
int posix_spawn_detached(const struct detached *d);

#endif
