/* Keeps a program from writing anywhere but where its manifest says: Landlock, which needs no rights (Linux 5.13). */
#ifndef RAP_AGENT_WORK_CONFINE_H
#define RAP_AGENT_WORK_CONFINE_H

#include "base/err.h"

#include <linux/filter.h>

/* Whether this host's kernel has Landlock. A kernel that refuses the question counts as having it, so that confine_writes fails. */
bool confine_can(void);
/* From here on this process, and whatever it starts, writes only to these paths, to its own directory, and to devices
 * such as /dev/null. Landlock does not cover modes and owners. The process must have no_new_privs.
 * NULL: done; else the directory, or the step, that failed: errno says why. */
const char *confine_writes(char *const *dirs, int own);

/* The seccomp filter for all ABIs of one architecture. tools/workload_filters generates the table. */
struct confine_filter {
    const char *machine; /* as in `uname -m`; NULL ends the table */
    const struct sock_filter *code;
    unsigned short length;
};
extern const struct confine_filter confine_filters[];
/* NULL: the architecture is unknown. */
const struct confine_filter *confine_filter_for(const char *machine);

/* Makes calls that load modules, trace the kernel and the like fail with EPERM, in this process and its descendants. The process must
 * have no_new_privs. An unknown architecture is an error. On a kernel without seccomp, the call does nothing. */
int confine_calls(struct errmsg *em);
/* Whether the kernel has seccomp. As above, a refusal counts as yes. */
bool confine_can_calls(void);

#endif
