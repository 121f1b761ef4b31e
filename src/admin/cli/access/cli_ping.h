/* `rap ping`: the round-trip time to the serving node of a resource or, for an administrator, to a node. */
#ifndef RAP_ADMIN_CLI_PING_H
#define RAP_ADMIN_CLI_PING_H

#include "admin/cli/cli_priv.h"

int cli_run_ping(struct cli *c);

#endif
