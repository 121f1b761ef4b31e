/* The check of `rap doctor` for relayed sessions. */
#ifndef RAP_ADMIN_CLI_DOCTOR_RELAY_H
#define RAP_ADMIN_CLI_DOCTOR_RELAY_H

#include "admin/cli/cli_priv.h"

/* Returns the obstacle to relayed sessions on the node with this status, or NULL. May wait for the node to reach a relay. */
const struct cli_check *doctor_relay_obstacle(struct cli *c, struct blob status);

#endif
