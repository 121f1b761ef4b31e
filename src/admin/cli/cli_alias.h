/* Aliases of commands, such as `rap nodes ls`. An alias never hides a command of the table. `rap help aliases` describes
 * them for users. */
#ifndef RAP_ADMIN_CLI_ALIAS_H
#define RAP_ADMIN_CLI_ALIAS_H

#include "admin/cli/cli_priv.h"

/* Returns the noun of the command table that the word stands for, or the word itself if it is not an alias. */
const char *cli_alias_noun(const char *word);
/* As cli_find, but either word may be an alias. A plural noun without a verb selects the noun's `list`. */
const struct cli_cmd *cli_alias_find(const char *noun, const char *verb);

#endif
