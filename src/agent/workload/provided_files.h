/* The configuration files and secrets that a program finds when it starts. They exist only while it runs.
 *
 *   ID/files/config/NAME, ID/files/secrets/NAME    entries with a file name
 *   ID/files/config.N, ID/files/secrets.N          entry N, if its target is a path inside a container
 *   ID/files/env                                   a container's secret variables, for its engine
 *
 * The files of a native program are readable by its user only. Those of a container are readable by every user inside
 * the container, because images switch users by themselves, and only root can reach them on the host. */
#ifndef RAP_AGENT_WORKLOAD_PROVIDED_FILES_H
#define RAP_AGENT_WORKLOAD_PROVIDED_FILES_H

#include "agent/workload/child.h"

#define PROVIDED_FILES "files"
#define CONTAINER_CONFIG_DIR "/run/config"
#define CONTAINER_SECRETS_DIR "/run/secrets"

/* Replaces the files. uid and gid are those of a native program. */
int provided_files_create(const struct child_start *c, uid_t uid, gid_t gid, struct errmsg *em);
void provided_files_remove(int dir);

/* The variables that tell a program its directories; the list ends with NULL. */
extern const char *const provided_dir_variables[];
/* The value of provided_dir_variables[index], as the program sees the path. The caller frees it. */
char *provided_dir(const struct child_start *c, size_t index);
/* A copy of the text with each ${VARIABLE} of that list replaced. The caller frees it. */
char *provided_dirs_expand(const struct child_start *c, const char *text);

#endif
