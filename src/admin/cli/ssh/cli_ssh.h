/* What `rap ssh` and `rap ssh-config` tell OpenSSH. */
#ifndef RAP_ADMIN_CLI_SSH_H
#define RAP_ADMIN_CLI_SSH_H

#include "admin/cli/access/cli_use.h"
#include "client/ssh/host_key.h"

#include <limits.h>

#define OWN_KEYS_MAX 5

/* Host keys are filed under the resource, wherever it is: ~/.config/rap/known_hosts. */
struct ssh_way {
    char program[4096];
    char known_hosts[2 * DEVICE_PATH_MAX]; /* as ssh reads it: % twice */
    char data_dir[PATH_MAX];               /* for whoever stands in another directory */
};
int ssh_find_way(struct cli *c, struct ssh_way *ret);
/* As ssh reads it: % twice. */
void ssh_put_path(struct buf *out, const char *path);
/* node "": any node that serves the resource. `resource` goes to a shell, and so is quoted. Names of users and hosts
 * need no quotes, because ssh accepts none that a shell would read as more than a word. */
void ssh_put_proxy_command(const struct ssh_way *w, const char *resource, const char *node,
                           struct buf *out);
/* What ssh looks for itself as long as nobody names a file: the nth that is there, as an option. False: there are no more. */
bool ssh_next_own_key(size_t *nth, char ret[64]);

/* --- cli_ssh_config.c: names for plain ssh --- */
/* Somebody has just heard what was granted: brings the list up to date, if there is one. */
void ssh_list_keep(struct cli *c, const struct device *device, struct blob doc);
/* Whether there is a list that nobody has compared with the cluster for a while. */
bool ssh_list_is_old(void);

#endif
