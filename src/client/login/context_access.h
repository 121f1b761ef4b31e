/* Lets a long-running program use the resources of any context. Nothing here waits for the network, so an offline
 * cluster does not delay the others. */
#ifndef RAP_CLIENT_LOGIN_CONTEXT_ACCESS_H
#define RAP_CLIENT_LOGIN_CONTEXT_ACCESS_H

#include "client/login/whoami.h"

/* `rap __names OPTIONCONTEXT` enrolls the context's background node if necessary, and starts it. */
#define CONTEXT_PREPARE_OPTION "--context="

/* `who` points into the struct, which must therefore not move. */
struct context_access {
    char name[NAME_MAX_BYTES + 1];
    char data_dir[DEVICE_PATH_MAX];
    struct device device;
    struct whoami who;
    uint64_t prepared_ms;
};

/* Loads the context's key, and starts nothing. The caller calls context_access_fini only after a success. */
bool context_access_init(struct context_access *a, const char *name);
void context_access_fini(struct context_access *a);
/* Returns true if `who` is usable. Otherwise another process enrolls the node, and the caller tries again later. */
bool context_access_prepare(struct context_access *a);

#endif
