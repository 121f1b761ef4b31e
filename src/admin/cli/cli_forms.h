/* Applies the tables of commands/forms.h to the command table and to a parsed command line. */
#ifndef RAP_ADMIN_CLI_FORMS_H
#define RAP_ADMIN_CLI_FORMS_H

#include "admin/cli/cli_priv.h"
#include "admin/cli/commands/forms.h"

/* Takes the targets of the forms out of the table, adds the operands and options of the forms, and marks the internal commands. */
void cli_forms_complete_table(struct cli_cmd *table);
/* If the command line is a form, selects the command that runs it. Returns an exit code. */
int cli_forms_select(struct cli *c);
/* Runs the command. Settings that need several requests are sent as one batch. Returns an exit code. */
int cli_forms_run(struct cli *c);

/* These are in cli_method.c. Each part is a command line whose command sends one change. */
int cli_run_methods_as_batch(struct cli *c, struct cli *parts, size_t count);
/* Writes one item of a batch's list `requests`. An empty body is left out. */
struct mp_writer;
void cli_put_batch_request(struct mp_writer *w, const char *http, const char *path,
                           struct blob body);
bool cli_method_has_option(const struct method *m, const char *name);

/* Returns the command that a line of those tables starts with. */
const struct cli_cmd *cli_command_of_line(const char *line);
/* For the target of a form, returns the command that the user has typed. Any other command is returned unchanged. */
const struct cli_cmd *cli_typed_command(const struct cli_cmd *cmd);

/* Takes ownership of allocated memory for the life of the program, even if the command table later replaces it. */
void *cli_keep(void *memory);

#endif
