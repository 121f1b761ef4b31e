/* The tables `inet rap` and `arp rap`: what comes through the tunnel is forwarded while the node says so, several times a second, and gets an
 * address that the network behind knows. This process owns them, so they end with it; nobody else's `flush
 * ruleset` touches it. */
#ifndef RAP_NET_FIREWALL_H
#define RAP_NET_FIREWALL_H

#include "net_helper/links.h"

#include <stddef.h>

#define LED_MORE_MAX 16
/* An IPv6 packet from the tunnel is dropped unless this chain accepts it (net_helper/router6/rules.h). */
#define FIREWALL_ALLOWED6 ((struct nft_name){NFPROTO_INET, "rap", "allowed6"})

/* Another device by which a part of a network is reached, such as a VLAN. */
struct led_device {
    char name[IF_NAMESIZE]; /* "": this and the rest are none */
    bool guarded;
};

struct led {
    long long since_ms, until_ms; /* held */
    struct cidr network;
    uint32_t as;      /* where it begins for people, if that is not network.base; else 0 */
    uint32_t address; /* 0: that of the device */
    uint32_t names;   /* the internet: a server of names that this host asks */
    unsigned zone;    /* of connections, 1 to 65535 */
    bool bare;        /* without NAT: its hosts answer by way of `address` */
    bool held;        /* now */
    bool guarded;     /* the device forwards for people's tunnels alone */
    bool near;        /* it is reached by another route than the one to everywhere */
    bool
        peer; /* the device is that of a peer of WireGuard (net_helper/wireguard.h), and ends when it is held no more */
    char device[IF_NAMESIZE];
    struct led_device more[LED_MORE_MAX];
};

/* A random zone, so that no connection of an earlier tenure is taken for one of this. */
unsigned firewall_new_zone(void);
/* The functions that return int return the result of nft_commit (net_helper/nftables/ruleset.h). */
int firewall_begin(const char *tun);
/* The node resolves the queries of an exit's clients, and accepts those over TCP on this loopback port (0: on none). The next
 * firewall_set applies it. Returns false unless the text is 0 or an unprivileged port. */
bool firewall_set_dns_port(const char *text);
/* Until the node has sent its port, clients can use only an IPv4 server outside this host. */
bool firewall_node_resolves(void);
/* The networks that are led to, or may be soon. */
int firewall_set(const char *tun, const struct led *led, size_t count);
/* The tunnel forwards for tun_ms from now, and the address of a network (0: none) is here for ms. */
int firewall_alive(const char *tun, unsigned tun_ms, uint32_t address, unsigned ms);
/* Tells the hosts of the network that its address is here: a gratuitous ARP request (RFC 5227 section 2.3). Only a raw socket could
 * send one, which needs a second capability. So the kernel asks for a token address, and a rule makes the announcement of that. */
void firewall_announce(const struct led *l);
/* The address is not here any more. */
int firewall_left(uint32_t address);

#endif
