/* DNS on a client while a tunnel is open. It lasts as long as the program, like the tunnel.
 *
 *   a subnet   The lease's domains are resolved by the subnet's servers (split DNS). A DNS server of this host whose
 *              address lies in the subnet stays outside the tunnel, unless it answers through the tunnel.
 *   an exit    Queries for IPv6 servers go to the exit node. rap-net sends those for IPv4 servers there by itself. */
#ifndef RAP_CLIENT_VPN_NETWORK_DNS_H
#define RAP_CLIENT_VPN_NETWORK_DNS_H

#include "wire/messages/vpn_msg.h"
#include "wire/split_dns.h"

#include <uv.h>

enum gateway_state { GATEWAY_NONE, GATEWAY_REMOTE, GATEWAY_THIS_HOST };

struct network_dns_config {
    uv_loop_t *loop;
    int helper; /* the connection to rap-net that made the tunnel */
    const char *device;
    struct vpn_network network; /* mask 0: the internet */
    struct uuid cluster_id;
    void *data;
    enum gateway_state (*gateway)(void *data);
    /* Receives a message for the user. It may run inside the functions below. */
    void (*note)(void *note_data, const char *text);
    void *note_data;
};

struct network_dns;

struct network_dns *network_dns_open(const struct network_dns_config *cfg);
/* Applies the lease's settings (wire/split_dns.h), if they have changed. */
void network_dns_update(struct network_dns *d, const struct split_dns_parts *leased);

#endif
