/* `rap connect EXIT --kill-switch`, and the kill switch in other commands. Functions that return int return an exit code. */
#ifndef RAP_ADMIN_CLI_KILL_SWITCH_H
#define RAP_ADMIN_CLI_KILL_SWITCH_H

#include "admin/cli/access/cli_use.h"
#include "client/vpn/kill_switch.h"

/* Engages the kill switch before the first connection attempt. When the process exits, it reports that the kill switch
 * remains. The exception is a command that engaged it and was then refused as invalid or unauthorized before it connected:
 * that command releases it again. persistent: this process is the unit of a persistent connection, and does neither. */
int cli_kill_switch_begin(struct cli *c, const struct use *u, const char *resource,
                          bool persistent);
/* From now on, only `rap disconnect` releases the kill switch. */
void cli_kill_switch_connected(void);
int cli_kill_switch_not_an_exit(struct cli *c, const char *resource);

/* Whether `rap disconnect` concerns the kill switch. resource NULL: --all, which covers only the user's own. */
bool cli_kill_switch_find(const char *resource, struct kill_switch *ret);
int cli_kill_switch_release(struct cli *c, const struct kill_switch *engaged);

#define KILL_SWITCH_TEXT_MAX 768
/* Describes the kill switch and how to release it. Returns false if it is not engaged. */
bool cli_kill_switch_describe(char out[KILL_SWITCH_TEXT_MAX]);
/* Adds the member "kill_switch" if it is engaged, and returns whether it did. */
bool cli_kill_switch_put(struct mp_writer *w, struct mp_doc *parent);

#endif
