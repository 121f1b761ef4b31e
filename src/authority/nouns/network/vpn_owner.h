/* What others ask of who leads to a network now. */
#ifndef RAP_AUTHORITY_NOUN_VPN_OWNER_H
#define RAP_AUTHORITY_NOUN_VPN_OWNER_H

#include "authority/state/fsm_impl.h"
#include "wire/messages/vpn_msg.h"

struct vpn_row {
    uint64_t token;
    bool owner, member; /* who asks is its owner; is one of its nodes */
    bool disabled;      /* then nobody is its owner */
};
/* -ERR_NOT_FOUND: there is no such network. -ERR_UNSUPPORTED below LEVEL_29. */
int vpn_owner_find(struct fsm *f, const struct vpn_ask *ask, struct vpn_row *ret);

#endif
