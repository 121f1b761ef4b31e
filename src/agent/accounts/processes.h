/* Runs the host's programs, such as usermod, and ends the processes of personal accounts. */
#ifndef RAP_AGENT_ACCOUNTS_PROCESSES_H
#define RAP_AGENT_ACCOUNTS_PROCESSES_H

#include "base/buf.h"
#include "base/err.h"

/* Appends to `output`, which may be NULL. -ERR_IO: the program has failed, and `em` has its output. */
int tool_run(const char *const *argv, uint64_t timeout_ms, struct buf *output, struct errmsg *em);
#define TOOL_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

enum process_scope {
    PROCESSES_ALL,    /* with the account's real UID or login UID */
    PROCESSES_OF_SUDO /* with its login UID and another real UID */
};
/* Sends SIGTERM, and SIGKILL half a second later. -ERR_TIMEOUT: a process remains after a second. */
int processes_end(const uint32_t *uids, size_t count, enum process_scope scope, struct errmsg *em);

#endif
