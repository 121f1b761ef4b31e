/* The addresses of a client's tunnel, and which packets it carries. The router filters too, but the client does not trust it to. */
#ifndef RAP_CLIENT_VPN_SCOPE_H
#define RAP_CLIENT_VPN_SCOPE_H

#include "wire/messages/vpn_msg.h"

#define SCOPE_DEVICE_MAX 64

struct tunnel_scope {
    uint32_t address; /* the inner IPv4 address, from which the IPv6 address derives */
    bool ipv6_only;
    struct vpn_network routed; /* unless ipv6_only */
    struct ip6_prefix routed6; /* length 0: none */
};

/* Picks a random inner address. */
void scope_choose_address(struct tunnel_scope *s);
/* Has rap-net create the TUN device for `network`, which is an IPv4 prefix, 0.0.0.0/0 or VPN_IPV6_ONLY. `share` is as in
 * network_config. After a failure, the outputs may hold descriptors, which last until the process exits. */
int scope_open_device(struct tunnel_scope *s, const char *network, const char *share,
                      int *ret_helper, int *ret_tun, char ret_device[SCOPE_DEVICE_MAX],
                      struct errmsg *em);
/* Both take a packet with its virtio header. The first is for packets from the TUN device, the second for those from a router. */
bool scope_may_send(const struct tunnel_scope *s, struct blob packet);
bool scope_may_receive(const struct tunnel_scope *s, struct blob packet);

#endif
