/* Networks behind nodes, as messages: in a node's configuration, in what nodes and authorities tell each other about
 * who leads there (vpn/tenure.h), and at the head of a stream of packets (vpn/packets.h).
 *
 *   service "vpn"       rpc, node -> authority, and on to the leader: vpn_ask -> vpn_word
 *   service "vpn.word"  rpc, node -> node: vpn_ask -> vpn_word */
#ifndef RAP_WIRE_VPN_MSG_H
#define RAP_WIRE_VPN_MSG_H

#include "wire/ip6_prefix.h"
#include "wire/limits.h"
#include "wire/msg.h"

#define VPN_NETWORK6_MAX_BYTES (IP6_PREFIX_TEXT_MAX - 1)
/* Stands in the place of the IPv4 prefix of a subnet that has none. Versions without IPv6 reject it. */
#define VPN_IPV6_ONLY "ipv6-only"

/* A route policy (wire/vpn_routes.h). Decoded strictly: a field that is skipped may be one that forbids. */
#define VPN_POLICY_FIELDS(X, T)                                       \
    X(T, 1, U64, base, 0, 0)                                          \
    X(T, 2, U64, length, 0, 0)                                        \
    X(T, 3, U64, action, 0, MSG_REQUIRED) /* enum vpn_action */       \
    X(T, 4, U64, priority, 0, 0)                                      \
    X(T, 5, U64, qos_class, 0, 0)         /* place in qos_class_names */
MSG_DECLARE(vpn_policy, VPN_POLICY_FIELDS)

/* A network that this node may lead to. */
#define CONFIG_VPN_FIELDS(X, T)                                \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED) /* also of its resource */ \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)           \
    X(T, 3, STR, network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED) \
    X(T, 4, STR, address, VPN_NETWORK_MAX_BYTES, 0)            \
    X(T, 5, LIST, nodes, VPN_NODES_MAX, MSG_REQUIRED) /* of id: all that may */ \
    X(T, 6, ID, owner_node_id, 0, 0)                           \
    X(T, 7, U64, token, 0, MSG_REQUIRED)                       \
    X(T, 8, LIST, joined, VPNS_MAX, 0) /* of str: networks that its hosts reach by this node */ \
    X(T, 9, STR, peer, VPN_PEER_MAX, 0) /* it is behind this peer of WireGuard: a configuration without its keys, which */ \
    X(T, 10, STR, credential_ref, RESOURCE_REF_MAX_BYTES, 0) /* names */ \
    X(T, 11, LIST, routes, VPN_ROUTES_MAX, 0) /* of bin: vpn_policy */ \
    X(T, 12, STR, veiled_network, VPN_NETWORK_MAX_BYTES, 0) /* these two: config_vpn_veil (wire/vpn_routes.h) */ \
    X(T, 13, LIST, veiled_joined, VPNS_MAX, 0)                 \
    X(T, 14, STR, real_network, VPN_NETWORK_MAX_BYTES, 0) /* what its hosts have; none: the same */ \
    X(T, 15, LIST, disabled, 2 * VPNS_MAX, 0) /* of str, with the internet: networks of this node that nobody leads to, and no part of it */ \
    X(T, 16, STR, bare_network, VPN_NETWORK_MAX_BYTES, 0) /* it has no NAT: config_vpn_bare (wire/vpn_routes.h) */ \
    X(T, 17, STR, network6, VPN_NETWORK6_MAX_BYTES, 0) /* a subnet's IPv6 prefix; absent for an exit node */ \
    X(T, 18, LIST, disabled6, VPNS_MAX, 0) /* of str: like `disabled`, the IPv6 prefixes */
MSG_DECLARE(config_vpn, CONFIG_VPN_FIELDS)

enum vpn_verb {
    VPN_ASK = 1,  /* the owner: may I go on? */
    VPN_WANT = 2, /* another one: may I? */
    VPN_DROP = 3, /* it was the owner, and has stopped */
    VPN_HERE = 4, /* to other nodes only: it has just begun */
};
#define VPN_ASK_FIELDS(X, T)                                     \
    X(T, 1, U64, verb, 0, MSG_REQUIRED)                          \
    X(T, 2, ID, vpn_id, 0, MSG_REQUIRED)                         \
    X(T, 3, U64, token, 0, MSG_REQUIRED)                         \
    X(T, 4, ID, node_id, 0, 0) /* set by the authority that passes it on */ \
    X(T, 5, FLAG, running, 0, 0)                                 \
    X(T, 6, FLAG, asked, 0, 0) /* WANT: the owner has asked this node for its word */ \
    X(T, 7, STR, detail, VPN_DETAIL_MAX, 0) /* why it does not run */ \
    X(T, 8, STR, ipv6_detail, VPN_DETAIL_MAX, 0) /* why the network's IPv6 part is missing */
MSG_DECLARE(vpn_ask, VPN_ASK_FIELDS)

#define VPN_WORD_FIELDS(X, T)                   \
    X(T, 1, U64, token, 0, 0)                   \
    X(T, 2, FLAG, yes, 0, 0)                    \
    X(T, 3, FLAG, owner, 0, 0) /* the node that asked is the owner */
MSG_DECLARE(vpn_word, VPN_WORD_FIELDS)

/* The head of a stream of packets, from the person's side: the address that it has within the tunnel. */
#define VPN_HELLO_FIELDS(X, T)             \
    X(T, 1, U64, address, 0, MSG_REQUIRED) \
    X(T, 2, FLAG, ipv6, 0, 0) /* the client also uses the ip6_tunnel_address of `address` */
MSG_DECLARE(vpn_hello, VPN_HELLO_FIELDS)

/* What the node says to the person's side, first and after each change. */
#define VPN_TOLD_FIELDS(X, T)                                           \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                               \
    X(T, 2, STR, network, VPN_NETWORK_MAX_BYTES, 0)                     \
    X(T, 3, LIST, nodes, VPN_NODES_MAX, 0) /* of id: who else may lead there */ \
    X(T, 4, U64, token, 0, 0)                                           \
    X(T, 5, FLAG, running, 0, 0)                                        \
    X(T, 6, FLAG, taken, 0, 0) /* somebody else has that address */     \
    X(T, 7, ID, begun_node_id, 0, 0) /* one of them has just begun, and knows nobody */ \
    X(T, 8, LIST, routes, VPN_ROUTES_MAX, 0) /* of bin: vpn_policy */ \
    X(T, 9, STR, network6, VPN_NETWORK6_MAX_BYTES, 0) /* the IPv6 prefix that this router forwards now; absent: none */
MSG_DECLARE(vpn_told, VPN_TOLD_FIELDS)
#define VPN_TOLD_MAX 2048

/* "10.20.0.0/16": a network of IPv4. Refused, with the reason: one narrower than /30 or wider than /8, or one that no
 * host may be led to. */
#define VPN_INTERNET "internet" /* is one, too: all public addresses */
#define VPN_INNER_TEXT "198.18.0.0/15"
struct vpn_network {
    uint32_t base, mask;
};
int vpn_network_parse(struct blob text, struct vpn_network *ret, struct errmsg *em);
int vpn_subnet_parse(struct blob text, struct vpn_network *ret,
                     struct errmsg *em); /* without that word */
bool vpn_is_internet(struct blob text);
/* Whether all of it is nobody's on the internet. */
bool vpn_is_private(const struct vpn_network *n);
/* Whether somebody who was let into that network may send there. */
bool vpn_network_has(const struct vpn_network *n, uint32_t address);
/* Whether both are subnets, and all of the first is in the second. */
bool vpn_subnet_is_within(struct blob inner, struct blob outer);
/* "10.20.0.4": an address of the network, but neither its first nor its last. */
int vpn_address_parse(struct blob text, const struct vpn_network *in, uint32_t *ret,
                      struct errmsg *em);

bool vpn_is_ipv6_only(struct blob network);
/* Whether the text is meant as an IPv6 address or prefix, valid or not. */
bool vpn_looks_like_ipv6(struct blob text);
/* Reads any IPv6 prefix, or an address as /128. Returns -ERR_INVALID with the cause. */
int vpn_prefix6_parse(struct blob text, struct ip6_prefix *ret, struct errmsg *em);
/* The same for a subnet: from /16 to /126, and outside the reserved ranges. */
int vpn_subnet6_parse(struct blob text, struct ip6_prefix *ret, struct errmsg *em);

#endif
