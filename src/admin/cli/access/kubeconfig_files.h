/* The user's kubeconfig files: those in KUBECONFIG, or ~/.kube/config. */
#ifndef RAP_ADMIN_CLI_KUBECONFIG_FILES_H
#define RAP_ADMIN_CLI_KUBECONFIG_FILES_H

#include "admin/cli/access/kubeconfig.h"

struct kube_merge {
    const struct kube_target *targets;
    size_t count;
    bool overwrite; /* foreign entries are replaced */
    void *data;
    void (*written)(void *data, const char *path);
};

/* Follows kubectl's rules: an entry is updated in the first file that has it, and a new entry goes into the first file that exists.
 * A single target becomes the current context only if the files have no context at all. Nothing is written unless all files can be
 * read and edited. -ERR_NAME_TAKEN: a foreign entry has a target's name. */
int kubeconfig_merge(const struct kube_merge *merge, struct errmsg *em);

#endif
