/* The options --accounts, --sudo, --groups and --uids of `rap ssh-server on`, `rap join` and `rap token create`. */
#ifndef RAP_ADMIN_CLI_ACCOUNT_OPTIONS_H
#define RAP_ADMIN_CLI_ACCOUNT_OPTIONS_H

#include "admin/cli/cli_priv.h"
#include "wire/messages/account_msg.h"

#define ACCOUNT_OPTIONS_MAX 256

/* Applies the options to `limits`, and returns an exit code. Values that pass need no quotes in a shell. */
int account_options_parse(struct cli *c, struct account_limits *limits);
/* Appends the given options, each after a space. Returns whether `out` then has any text. */
bool account_options_format(const struct cli *c, struct buf *out);

#endif
