/* Sends the manifests of `rap workload apply`: in one command where the cluster and their size allow it, and otherwise
 * one by one after a dry run of each. */
#ifndef RAP_ADMIN_CLI_WORKLOAD_SEND_H
#define RAP_ADMIN_CLI_WORKLOAD_SEND_H

#include "admin/cli/cli_priv.h"
#include "admin/cli/deployment/cli_manifest.h"

/* Prints the plan of a dry run. Prints the outcome too, unless the caller `waits` for it. Returns an exit code. */
int workload_send_all(struct cli *c, struct manifests *all, bool waits);

#endif
