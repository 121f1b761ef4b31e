/* `rap connect` to a whole network: a tunnel of this host, and a stream to each node that may lead there. Packets go by the one that
 * does; when another takes over, it says so, and they go there. */
#ifndef RAP_ADMIN_USE_NETWORK_H
#define RAP_ADMIN_USE_NETWORK_H

#include "client/login/device.h"
#include "wire/ip6_prefix.h"

#include <uv.h>

struct network_config {
    uv_loop_t *loop;
    const char *data_dir;
    const struct device *device;
    struct uuid node_id;
    const char *resource;
    const char *share; /* the hosts of this network go there by this one, too; NULL: none do */
    void *data;
    /* The TUN device and its routes exist. Packets flow only after `led`. `network` may be VPN_IPV6_ONLY. */
    void (*opened)(void *data, const char *device, const char *network);
    /* The number of known gateways that have not responded, after each message from a gateway. */
    void (*silent)(void *data, unsigned gateways);
    /* led false: no node leads there now, and one is waited for. The first call is with true, and not before `opened`. */
    void (*led)(void *data, bool led);
    /* up false: the way to who leads there is gone, and looked for; after a while. */
    void (*way)(void *data, bool up);
    /* Its route policies have changed (client/vpn/policies.h), and not before `opened`: what they are, "" when all is reached.
     * unheeded: why what is to go around the tunnel does not; "": it does. */
    void (*policies)(void *data, const char *described, const char *unheeded);
    /* The IPv6 part has changed, and not before `opened`. A prefix of length 0 is none: `why` is then the reason, or "" if
     * there is nothing to route. */
    void (*ipv6)(void *data, const struct ip6_prefix *routed, const char *why);
    /* A message for the user about DNS. It may come before `opened`. */
    void (*note)(void *data, const char *text);
    /* Once. */
    void (*ended)(void *data, int rc, const char *detail);
};
/* Lasts as long as the program: all that this makes on the host ends with the program. */
void network_open(const struct network_config *cfg);

#endif
