/* `rap scp` runs OpenSSH's scp with this program in place of ssh (scp -S). scp starts the program once for each remote
 * host, and the program then acts as `rap ssh`. Each host thus gets its own path, host key and keyless login. */
#ifndef RAP_ADMIN_CLI_SCP_H
#define RAP_ADMIN_CLI_SCP_H

#include "admin/cli/cli_priv.h"

/* c->rest holds scp's options and operands, in the order in which the user typed them. */
int cli_run_scp(struct cli *c);

/* The number of words that the scp option at words[0] occupies: 2 if its value follows, otherwise 1. `words` ends with
 * NULL. */
int scp_option_words(char *const *words);

/* If `rap scp` started this process through scp, returns the arguments of the equivalent `rap ssh`, which has argc + 1
 * words. The caller frees the array. Otherwise returns NULL. */
char **scp_transport_argv(int argc, char **argv);

#endif
