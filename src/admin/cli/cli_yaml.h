/* A configuration file: YAML, `option: value` for each option of one command. Whatever else stands there is refused with
 * its line. */
#ifndef RAP_ADMIN_CLI_YAML_H
#define RAP_ADMIN_CLI_YAML_H

#include "admin/cli/cli_priv.h"

struct cli_yaml {
    struct cli_given given[CLI_GIVEN_MAX]; /* values are owned */
    size_t count;
    struct errmsg warning; /* about the last value that is probably a mistake; may be empty */
};

/* ret is set on errors too, and ended with cli_yaml_fini. -ERR_NOT_FOUND, -ERR_INVALID and others; em begins with the
 * file's name and the line. */
int cli_yaml_read(const char *path, const struct cli_cmd *cmd, struct cli_yaml *ret,
                  struct errmsg *em);
/* As cli_yaml_read, from a text. name: for messages. */
int cli_yaml_parse(const char *name, struct blob text, const struct cli_cmd *cmd,
                   struct cli_yaml *ret, struct errmsg *em);
/* Whether an option may stand in a file: not what is about the file itself, or about one start. */
bool cli_yaml_takes(const struct cli_opt *o);
/* A value that it takes, for the installed file. */
const char *cli_yaml_example(const struct cli_opt *o);
void cli_yaml_fini(struct cli_yaml *y);

#endif
