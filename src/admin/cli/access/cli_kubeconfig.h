/* `rap kubeconfig` */
#ifndef RAP_ADMIN_CLI_CLI_KUBECONFIG_H
#define RAP_ADMIN_CLI_CLI_KUBECONFIG_H

#include "admin/cli/cli_priv.h"

int cli_run_kubeconfig(struct cli *c);

#endif
