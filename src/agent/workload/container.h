/* Workloads with an `image`: a container of podman or docker, whichever this host has. Its
 * output and its exit status are the workload's, and it gets the signals. The container has the host's network,
 * its own directory as /data, and no way to more rights. */
#ifndef RAP_AGENT_WORK_CONTAINER_H
#define RAP_AGENT_WORK_CONTAINER_H

#include "agent/workload/child.h"

/* podman leaves the container to conmon, which becomes a child of ours and ends as the container does. An attached podman 4.3 waits
 * for ever for one that ends at once. docker's client stays. */
bool container_is_detached(void);
/* Whether pid is the container's own conmon. Each command inside the container has another conmon, which becomes our
 * child, too. */
bool container_is_watched_by(const struct child_start *c, pid_t pid);
/* What runs instead of c->run: the container itself, or for a probe a command inside it. The caller ends it with container_argv_free.
 * -ERR_UNSUPPORTED with the reason when this host runs none. */
int container_argv(const struct child_start *c, char ***ret, struct errmsg *em);
void container_argv_free(char **argv);
/* Call in the workload's first process before it executes the engine (container_image.h). False: it must not. */
bool container_prepare(const struct child_start *c);
/* Variables that the engine itself looks at, such as DOCKER_HOST: added to env, which has room. */
void container_put_env(char **env);
/* Removes what a client without time has left, which takes a moment: what a service's first process leaves behind is killed with it. */
void container_clean(const struct child_start *c);

#endif
