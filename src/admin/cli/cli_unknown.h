/* The messages for words that are no command, or not the command that the user meant. Each int is an exit code. */
#ifndef RAP_ADMIN_CLI_UNKNOWN_H
#define RAP_ADMIN_CLI_UNKNOWN_H

#include "admin/cli/cli_priv.h"

/* `verb` may be NULL. `rest` is the rest of the command line, and ends with NULL. */
int cli_unknown_noun(struct cli *c, const char *noun, const char *verb, char **rest);
/* `verb` follows the name of the group, and may be NULL. */
int cli_unknown_subcommand(struct cli *c, const char *group, const char *verb);
/* Fails if the word after a one-word command belongs to a command of another tool, as in `proxy db` or `join SESSION-ID`. */
int cli_check_foreign_operand(struct cli *c, const char *operand);

#endif
