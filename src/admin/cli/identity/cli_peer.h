/* The commands of `rap peer` that do more than call their method. */
#ifndef RAP_ADMIN_CLI_PEER_H
#define RAP_ADMIN_CLI_PEER_H

#include "admin/cli/cli_priv.h"

int cli_run_peer_offer(struct cli *c);
int cli_run_peer_accept(struct cli *c);
int cli_run_peer_poll(struct cli *c);

#endif
