/* A background process that was started from a sandbox shares its network namespace, and is useless outside it. These
 * functions let a better connected caller recognize such a process and replace it. */
#ifndef RAP_CLIENT_DAEMON_NETWORK_NAMESPACE_H
#define RAP_CLIENT_DAEMON_NETWORK_NAMESPACE_H

#include <stdbool.h>
#include <sys/types.h>

enum connectivity { CONNECTIVITY_NONE, CONNECTIVITY_LOOPBACK, CONNECTIVITY_NETWORK };

/* Which interfaces are up in this process's namespace. */
enum connectivity network_namespace_connectivity(void);
/* Identifies the namespace of a process. Returns 0 if it is unknown. */
unsigned long network_namespace_of(pid_t pid);

/* Whether the client of an accepted UNIX socket is known to be in another namespace than this process. */
bool network_namespace_differs(int client);

#endif
