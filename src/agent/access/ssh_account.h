/* Finds out whether a keyless login to this host can work: whether sshd asks this node, and whether the Unix account is usable.
 *
 * The results explain a failure, and must never refuse a connection. The daemon's view of the accounts can differ from sshd's, and an
 * account without a shell can still forward ports or use internal-sftp. */
#ifndef RAP_AGENT_ACCESS_SSH_ACCOUNT_H
#define RAP_AGENT_ACCESS_SSH_ACCOUNT_H

#include "agent/access/access_impl.h"

enum ssh_keyless {
    SSH_KEYLESS_ON,
    SSH_KEYLESS_OFF, /* `rap ssh-server on` has not been run on this host, or its trust anchor is missing */
    SSH_KEYLESS_OTHER_SERVER, /* the target is another machine, or another SSH server such as a container's */
};
/* `peer` is the address at which the target has accepted a connection. */
enum ssh_keyless ssh_keyless_at(const struct access *a, const struct addr *peer);

enum ssh_account_state {
    SSH_ACCOUNT_UNKNOWN, /* the name service has failed */
    SSH_ACCOUNT_USABLE,
    SSH_ACCOUNT_MISSING,
    SSH_ACCOUNT_SHELL_MISSING,  /* sshd refuses such an account */
    SSH_ACCOUNT_SHELL_DISABLED, /* nologin or false: sshd accepts the login, but runs no command */
};
struct ssh_account_lookup;
typedef void (*ssh_account_cb)(void *data, enum ssh_account_state state);
/* Asks the name service on a thread, which may take long, so the caller needs a deadline. Calls cb once, never inside this call.
 * Returns NULL, without a call, if `user` has their share of the running lookups. The caller checks that a grant lists the account. */
struct ssh_account_lookup *ssh_account_lookup(struct access *a, struct blob account,
                                              struct blob user, ssh_account_cb cb, void *data);
/* Prevents the call of cb. Not after that call. `l` may be NULL. */
void ssh_account_cancel(struct ssh_account_lookup *l);

#endif
