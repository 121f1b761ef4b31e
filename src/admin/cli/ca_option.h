/* Options whose typed value is not the one that the API gets. The functions return an exit code. */
#ifndef RAP_ADMIN_CLI_CA_OPTION_H
#define RAP_ADMIN_CLI_CA_OPTION_H

#include "admin/cli/cli_util.h"

/* Replaces or adds an option. The value must stay valid until the command ends. */
int cli_override_option(struct cli *c, const char *name, const char *value);
/* If the option is given, replaces its file name by the file's certificates, which `out` then holds. */
int cli_read_ca_option(struct cli *c, const char *name, struct buf *out);

#endif
