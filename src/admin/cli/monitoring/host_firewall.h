/* Reports listeners that this host's firewall blocks, with the command that opens each port. RAP never runs that command. Only root can
 * read the rules, so other users get no report. */
#ifndef RAP_ADMIN_CLI_HOST_FIREWALL_H
#define RAP_ADMIN_CLI_HOST_FIREWALL_H

#include "admin/cli/cli_priv.h"

/* For `rap doctor`: checks the listeners in a node's status document. */
void host_firewall_check(struct blob status, void (*found)(void *data, const struct cli_check *),
                         void *data);
/* The same for the UDP listener of a WireGuard gateway. False: it is not known to be blocked. */
bool host_firewall_blocks_wireguard(const char *listener, struct cli_check *ret);
/* For `rap init` and `rap join`: prints a note for each blocked address. `api` may be NULL. */
void host_firewall_note(struct cli *c, const char *listen, const char *api);

#endif
