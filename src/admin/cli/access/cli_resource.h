/* The plain list of resources that `rap apply` accepts besides a policy. */
#ifndef RAP_ADMIN_CLI_RESOURCE_H
#define RAP_ADMIN_CLI_RESOURCE_H

#include "admin/cli/cli_priv.h"

/* Returns false for a policy, for a part of one, and for a text that is not YAML. */
bool cli_is_resource_list(struct blob text);
/* Returns an exit code. */
int cli_apply_resource_list(struct cli *c, const char *file, struct blob text);

#endif
