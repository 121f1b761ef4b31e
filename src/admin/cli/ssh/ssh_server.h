/* This host's sshd, and whether it asks the node whom it may let in (agent/access/ssh.c). */
#ifndef RAP_ADMIN_CLI_SSH_SERVER_H
#define RAP_ADMIN_CLI_SSH_SERVER_H

#include "admin/cli/cli_priv.h"

#define SSHD_CONFIG "/etc/ssh/sshd_config"
/* Every connection that nodes make to an sshd of their own host comes from there (agent/access/dial.c). */
#define SSHD_NET "127.64.0.0/10"

/* What sshd does for a connection from this address, by its configuration. */
struct sshd_says {
    char command[4096]; /* AuthorizedKeysCommand; "": none */
    char user[64];      /* AuthorizedKeysCommandUser */
    char pid_file[256];
    bool keys; /* it takes keys at all */
};
/* Asks what sshd's configuration says for a client that comes as this user. -ERR_IO: em has sshd's objection. Only root
 * may ask. */
int sshd_ask(const char *config, const char *address, const char *user, struct sshd_says *ret,
             struct errmsg *em);
/* A check of `rap doctor`: 1 there is something to say, 0 nothing. */
int sshd_check(const struct cli *c, struct cli_check *ret);

#endif
