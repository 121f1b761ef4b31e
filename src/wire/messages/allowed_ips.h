/* The AllowedIPs of a WireGuard device. wg-quick routes them into the tunnel, so they must not contain the gateway's endpoint. The
 * functions are pure. Replicas run them, so a change of their results needs a new schema level. */
#ifndef RAP_WIRE_ALLOWED_IPS_H
#define RAP_WIRE_ALLOWED_IPS_H

#include "wire/messages/vpn_msg.h"

/* Leaving out one address adds at most 31 networks. */
#define ALLOWED_IPS_MAX 512

struct allowed_ips {
    struct vpn_network networks[ALLOWED_IPS_MAX];
    size_t count;
};

/* Appends an IPv4 network from /8 to /32, unless the list has it. Returns false for other text, and if the list is full. */
bool allowed_ips_add(struct allowed_ips *list, struct blob network);
/* Replaces each network that contains the address with networks that cover the rest of it, as far as they fit. */
void allowed_ips_exclude(struct allowed_ips *list, uint32_t address);
/* Appends the networks, with the separator between them. */
void allowed_ips_format(const struct allowed_ips *list, const char *separator, struct buf *out);

#endif
