#ifndef RAP_ADMIN_CLI_DOCTOR_RECORDING_H
#define RAP_ADMIN_CLI_DOCTOR_RECORDING_H

#include "admin/cli/cli.h"

/* Passes a warning to `add` for each nearly used share of a recording limit in the daemon's status. */
void doctor_recording_shares(struct blob status,
                             void (*add)(void *data, const struct cli_check *check), void *data);

#endif
