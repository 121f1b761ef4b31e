/* The firewall of a WireGuard gateway. Functions return 0, or a negative errno that nft_error describes. */
#ifndef RAP_NET_GATEWAY_RULES_H
#define RAP_NET_GATEWAY_RULES_H

#include "net_helper/gateway/parse.h"

#include <sys/types.h>

/* While the kernel routes a device's packet for an address of this host, the packet has this destination. */
static inline uint32_t gateway_detour_address(const struct gateway_settings *settings)
{
    return settings->devices.base;
}

/* Replaces all rules. `node_uid` may send DNS queries into the TUN device. */
int gateway_rules_set(const struct gateway_settings *settings, uid_t node_uid);
/* Adds the table that outlives this process again if it is missing. A reload of the host's firewall deletes it. */
int gateway_rules_restore_guard(const struct gateway_settings *settings);
/* Deletes the table that outlives this process. Call it once the WireGuard interface is gone. */
void gateway_rules_delete_guard(void);

#endif
