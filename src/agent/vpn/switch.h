/* Between the tunnel of this host and the people who are connected: each has a stream of packets and an address within the tunnel. */
#ifndef RAP_AGENT_VPN_SWITCH_H
#define RAP_AGENT_VPN_SWITCH_H

#include "vpn/packets.h"
#include "wire/messages/access_msg.h"
#include "wire/vpn_routes.h"

#include <uv.h>

/* The IPv4 part of a subnet that has only an IPv6 prefix. It contains no address. */
#define VSWITCH_NO_IPV4 ((struct vpn_network){.base = 1, .mask = UINT32_MAX - 1})

struct vswitch;

struct vswitch_config {
    uv_loop_t *loop;
    void *data;
    /* Whether packets of this network may pass now: asked after each read, for this process may have been frozen. */
    bool (*runs)(void *data, const struct uuid *vpn_id);
    /* The IPv6 prefix whose packets may pass now, or NULL. */
    const struct ip6_prefix *(*prefix6)(void *data, const struct uuid *vpn_id);
    /* What somebody at this network is to know of it; taken: their address is somebody else's. */
    void (*put_told)(void *data, const struct uuid *vpn_id, bool taken, struct buf *out);
};
struct vswitch *vswitch_new(const struct vswitch_config *cfg);
/* cb on a later turn. */
void vswitch_close(struct vswitch *s, void (*cb)(void *data), void *data);
/* The descriptor of the tunnel, which is taken; -1: there is none. */
void vswitch_tun(struct vswitch *s, int fd);
/* False, too, once somebody has deleted its device. */
bool vswitch_has_tun(const struct vswitch *s);
/* Somebody is let into this network, by that lease: what their stream is to be plugged into, at once. NULL: it closes.
 * seen: hosts see their address within the tunnel, so the log says whose it is. */
struct duct_plug *vswitch_join(struct vswitch *s, const struct uuid *vpn_id,
                               const struct vpn_network *network, const struct vpn_routes *routes,
                               const struct config_lease *lease, bool seen);
/* The network has these policies from the next packet on, and all who are connected hear of it. */
void vswitch_routes(struct vswitch *s, const struct uuid *vpn_id, const struct vpn_routes *routes);
/* The tunnels of this lease follow its access rules from the next packet on. */
void vswitch_update_lease(struct vswitch *s, const struct config_lease *lease);
/* All networks of this node but the internet, as people and as this host know them. Who goes to the internet is refused their addresses. */
void vswitch_networks(struct vswitch *s, const struct vpn_network *all, size_t count);
/* The same for their IPv6 prefixes. */
void vswitch_prefixes6(struct vswitch *s, const struct ip6_prefix *all, size_t count);
/* The least urgent class of what went to people at that node within the last second, as a place in qos_class_names; 0: nothing
 * did. Relays know one class for all that a node sends to another, so a download takes nothing from the class of a call. */
unsigned vswitch_class(const struct vswitch *s, const struct uuid *entry_node_id);
/* Starts to resolve the queries of an exit node's clients. Returns the result of exit_dns_port. */
uint16_t vswitch_open_exit_dns(struct vswitch *s);
/* Something has changed at this network: all who are connected to it hear of it. */
void vswitch_tell(struct vswitch *s, const struct uuid *vpn_id);

#endif
