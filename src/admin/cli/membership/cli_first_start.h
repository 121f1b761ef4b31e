/* What `rap agent run` needs in a container: options from the environment, and a join before the node's first start. */
#ifndef RAP_ADMIN_CLI_FIRST_START_H
#define RAP_ADMIN_CLI_FIRST_START_H

#include "admin/cli/cli_priv.h"

struct first_start {
    struct buf token; /* the value of RAP_TOKEN; empty: not set */
    bool is_process_one;
};

/* Moves RAP_TOKEN out of the environment, and adds the options that variables set and the command line does not.
 * Returns an exit code. The caller ends ret with first_start_fini, also after a failure. */
int first_start_read_environment(struct cli *c, struct first_start *ret);
/* Joins if there is a token and the data directory has no membership. Returns an exit code. */
int first_start_join(struct cli *c, const struct first_start *f);
void first_start_fini(struct first_start *f);

/* In cli_join.c: joins like `rap join`, but retries while no authority answers, and starts no service. */
int cli_join_unattended(struct cli *c, const struct join_token *token);
/* Validates the option --https-fallback. Returns an exit code. */
int cli_check_https_fallback(struct cli *c);

#endif
