/* What a configuration gives to the personal accounts of this host. The configuration covers every resource that the node serves,
 * but only those that lead to the host's own sshd count. */
#ifndef RAP_AGENT_ACCOUNTS_RIGHTS_H
#define RAP_AGENT_ACCOUNTS_RIGHTS_H

#include "agent/config.h"
#include "package/sshd_listeners.h"

/* Losing a right kills processes. Where the origin of a right is uncertain, an account therefore keeps it but does not gain it. */
struct account_rights {
    bool may_open;      /* It may be created or unlocked. */
    bool may_stay_open; /* true with may_open */
    char groups[SSH_LOGINS_MAX_BYTES + 1];
    char groups_to_keep[SSH_LOGINS_MAX_BYTES + 1]; /* only if the account is in them already */
};

/* ret[i] belongs to body->accounts[i]. Returns the next time at which a right ends, or INT64_MAX. Pure. */
int64_t account_rights_decide(const struct config_body *body, const struct sshd_listeners *sshd,
                              int64_t now_ms, struct account_rights *ret);
/* Lists the targets that accounts and their leases have, and that are not among `listeners`, as in "localhost,127.0.0.2:22". Pure. */
void account_rights_other_targets(const struct config_body *body, struct blob listeners,
                                  struct buf *out);

#endif
