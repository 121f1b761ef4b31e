/* What `rap init --instance` and `rap join --instance` do before they create the membership. */
#ifndef RAP_ADMIN_CLI_INSTANCE_H
#define RAP_ADMIN_CLI_INSTANCE_H

#include "admin/cli/cli_priv.h"

#define CLI_LISTEN_MAX 64

/* Sets up the instance of --instance, if that option is given. Returns an exit code. */
int cli_instance_prepare(struct cli *c);
/* Returns the listen address in the instance's configuration file. If the file has none, chooses a free port and adds
 * it, so that a repeated join and other instances find it there. Returns an exit code. */
int cli_instance_listen(struct cli *c, char ret[CLI_LISTEN_MAX]);

#endif
