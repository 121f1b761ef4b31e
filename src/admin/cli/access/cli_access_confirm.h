/* Confirmations of grants with --confirm: `rap access confirm`, and the prompt of the commands that connect (decision 0355). */
#ifndef RAP_ADMIN_CLI_ACCESS_CONFIRM_H
#define RAP_ADMIN_CLI_ACCESS_CONFIRM_H

#include "admin/cli/access/cli_access_request.h"

int cli_run_access_confirm(struct cli *c);

/* Whether the answer refuses a connection because the confirmation window is closed. */
bool access_is_unconfirmed(const struct access_answer *answer);
/* Prints such a refusal. Returns the exit code. */
int access_fail_unconfirmed(struct cli *c, const char *detail);
/* After such a refusal, prompts if the user is at a terminal, and otherwise prints the refusal. Writes nothing to standard output.
 * Returns CLI_OK if the caller should connect. */
int access_confirm_or_fail(struct cli *c, struct use *u, const struct access_need *need);

#endif
