/* Aliases of commands, such as `rap nodes ls`. An alias never hides a command of the table. `rap help aliases` describes
 * them for users. */
#ifndef RAP_ADMIN_CLI_ALIAS_H
#define RAP_ADMIN_CLI_ALIAS_H

#include "admin/cli/cli_priv.h"

#define CLI_NAME_WORDS_MAX 3

/* If the text starts with these whole words, returns what follows them and their space. Otherwise returns NULL. */
const char *cli_after_words(const char *words, const char *text);
/* As cli_after_words, for the name of a command. */
const char *cli_after_name(const struct cli_cmd *cmd, const char *text);

/* Returns the singular of a noun of the command table. Any other word is returned unchanged. */
const char *cli_alias_noun(const char *word);
/* As cli_find, but either word may be an alias. A plural noun without a verb selects the noun's `list`. */
const struct cli_cmd *cli_alias_find(const char *noun, const char *verb);
/* As cli_alias_find, for the first words of a command line, which end early with NULL. Reports how many name the command. */
const struct cli_cmd *cli_alias_parse(const char *const words[CLI_NAME_WORDS_MAX],
                                      size_t *ret_used);
/* Returns the name of the group of commands that the words start with, such as "node role", or NULL. The caller frees
 * it. `verb` may be NULL. */
char *cli_alias_group(const char *noun, const char *verb, size_t *ret_used);
/* If the command is in the group, returns the rest of its name. Otherwise returns NULL. */
const char *cli_name_in_group(const struct cli_cmd *cmd, const char *group);

#endif
