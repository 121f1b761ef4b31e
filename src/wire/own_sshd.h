/* Decides whether a resource leads to the host's own sshd, and not to another SSH server such as a container's. sshd's key command,
 * rap-accounts and the explanations of both use this one rule. */
#ifndef RAP_WIRE_OWN_SSHD_H
#define RAP_WIRE_OWN_SSHD_H

#include "wire/messages/access_msg.h"

/* `listeners` lists the IPv4 addresses at which that sshd accepts connections, as in "0.0.0.0:22,127.0.0.1:2222". Keyless SSH works
 * only over IPv4 loopback, so no other target counts. No name but localhost counts either, because the daemon could forge a DNS
 * answer. */
bool own_sshd_is_target(struct blob listeners, struct blob target);
/* Whether this node serves the lease, by SSH, and may connect to that sshd for it. */
bool own_sshd_serves_lease(struct blob listeners, const struct config_lease *lease);

#endif
