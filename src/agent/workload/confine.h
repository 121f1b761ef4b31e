/* Keeps a program from writing anywhere but where its manifest says: Landlock, which needs no rights (Linux 5.13). */
#ifndef RAP_AGENT_WORK_CONFINE_H
#define RAP_AGENT_WORK_CONFINE_H

#include "base/base.h"

/* Whether this host's kernel can. */
bool confine_can(void);
/* From here on this process, and whatever it starts, writes only to these paths, to its own directory, and to devices
 * such as /dev/null. Landlock does not cover modes and owners. The process must have no_new_privs.
 * NULL: done; else the directory, or the step, that failed: errno says why. */
const char *confine_writes(char *const *dirs, int own);

/* From now on calls that only loading modules, tracing the kernel and the like need fail with EPERM, in this process and all that it
 * starts. It must have no_new_privs. False: the kernel does not take it. */
bool confine_calls(void);
bool confine_can_calls(void);

#endif
