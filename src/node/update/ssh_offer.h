/* Has the updater record the packaged service's SSH trust anchor, and keep it current. */
#ifndef RAP_NODE_UPDATE_SSH_OFFER_H
#define RAP_NODE_UPDATE_SSH_OFFER_H

#include "agent/config.h"
#include "agent/member.h"

struct ssh_offer {
    uint64_t wait_ms, due_ms;
    size_t log_len; /* of the trust log at the last check */
};

/* Call it every few seconds. `c` is the configuration in force, or NULL. */
void ssh_offer_if_due(struct ssh_offer *offer, struct member *m, const struct config *c);

#endif
