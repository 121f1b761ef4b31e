/* Points a client program, such as psql, mysql or kubectl, at the port of `rap connect`. */
#ifndef RAP_ADMIN_CLI_CLIENT_PROGRAM_H
#define RAP_ADMIN_CLI_CLIENT_PROGRAM_H

#include "admin/cli/cli_priv.h"
#include "client/tunnel/tunnel.h"

struct client_program {
    char **argv;
    char *temp_dir; /* NULL: none */
};

/* Builds the arguments, and changes the environment of this process for the program to inherit. The tunnel is open. The caller calls
 * client_program_fini after the program has exited, and after a failure. */
int client_program_prepare(struct cli *c, char *const *argv, const struct tunnel *tunnel,
                           const char *port, struct client_program *ret, struct errmsg *em);
void client_program_fini(struct client_program *p);

/* Prints an example command for a port without a program, if the protocol has one. */
void client_program_suggest(struct cli *c, const struct tunnel *tunnel, const char *port);

#endif
