/* The check of the PostgreSQL mirror in `rap doctor` on an authority. */
#ifndef RAP_ADMIN_CLI_DOCTOR_MIRROR_H
#define RAP_ADMIN_CLI_DOCTOR_MIRROR_H

#include "admin/cli/cli_priv.h"

/* Adds nothing if the daemon does not answer. */
void doctor_check_mirror(struct cli *c, void (*add)(void *data, const struct cli_check *check),
                         void *data);

#endif
