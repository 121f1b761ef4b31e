/* Builds nftables rules. A rule is a list of steps, in the order in which nft(8) prints them:
 *
 *     NFT_APPEND(chain, nft_device(FIELD_IIFNAME, "rap0"), nft_not(nft_prefix(FIELD_IP_DADDR, net)), nft_drop());
 *
 * A match that fails ends the rule. Numbers and IPv4 addresses are in host byte order. A field of IPv4 or IPv6 implies
 * a match on that protocol. A field of the transport header does not: match FIELD_L4PROTO first. */
#ifndef RAP_NET_NFTABLES_RULE_H
#define RAP_NET_NFTABLES_RULE_H

#include "net_helper/links.h"
#include "net_helper/nftables/ruleset.h"
#include "wire/ip6_prefix.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>

enum nft_source {
    FROM_META,
    FROM_PAYLOAD,
    FROM_CONNTRACK,
    FROM_ORIGINAL_TUPLE,
    FROM_FIB,
    FROM_SOCKET
};

struct nft_field {
    enum nft_source source;
    uint32_t key; /* the meta key, conntrack key, payload header or FIB flags */
    uint32_t offset, size;
    uint8_t protocol; /* the NFPROTO_* that has this field; 0: all */
};

#define NFT_FIELD(...) ((struct nft_field){__VA_ARGS__})
#define FIELD_META(key, size) NFT_FIELD(FROM_META, key, 0, size, 0)
#define FIELD_NETWORK(protocol, offset, size) \
    NFT_FIELD(FROM_PAYLOAD, NFT_PAYLOAD_NETWORK_HEADER, offset, size, protocol)
#define FIELD_TRANSPORT(offset, size) \
    NFT_FIELD(FROM_PAYLOAD, NFT_PAYLOAD_TRANSPORT_HEADER, offset, size, 0)

#define FIELD_IIFNAME FIELD_META(NFT_META_IIFNAME, IF_NAMESIZE)
#define FIELD_OIFNAME FIELD_META(NFT_META_OIFNAME, IF_NAMESIZE)
#define FIELD_NFPROTO FIELD_META(NFT_META_NFPROTO, 1)
#define FIELD_L4PROTO FIELD_META(NFT_META_L4PROTO, 1)
#define FIELD_PRIORITY FIELD_META(NFT_META_PRIORITY, 4)
#define FIELD_MARK FIELD_META(NFT_META_MARK, 4)
#define FIELD_SKUID FIELD_META(NFT_META_SKUID, 4)
#define FIELD_IP_SADDR FIELD_NETWORK(NFPROTO_IPV4, 12, 4)
#define FIELD_IP_DADDR FIELD_NETWORK(NFPROTO_IPV4, 16, 4)
#define FIELD_IP6_SADDR FIELD_NETWORK(NFPROTO_IPV6, 8, 16)
#define FIELD_IP6_DADDR FIELD_NETWORK(NFPROTO_IPV6, 24, 16)
#define FIELD_IP6_HOP_LIMIT FIELD_NETWORK(NFPROTO_IPV6, 7, 1)
#define FIELD_ARP_SADDR FIELD_NETWORK(0, 14, 4)
#define FIELD_ARP_DADDR FIELD_NETWORK(0, 24, 4)
#define FIELD_SPORT FIELD_TRANSPORT(0, 2)
#define FIELD_ICMP_TYPE FIELD_TRANSPORT(0, 1)
#define FIELD_DPORT FIELD_TRANSPORT(2, 2)
#define FIELD_TCP_FLAGS FIELD_TRANSPORT(13, 1)
#define FIELD_CT_STATE NFT_FIELD(FROM_CONNTRACK, NFT_CT_STATE, 0, 4, 0)
#define FIELD_CT_ZONE NFT_FIELD(FROM_CONNTRACK, NFT_CT_ZONE, 0, 2, 0)
#define FIELD_CT_STATUS NFT_FIELD(FROM_CONNTRACK, NFT_CT_STATUS, 0, 4, 0) /* IPS_* */
#define FIELD_CT_ORIGINAL_ZONE NFT_FIELD(FROM_ORIGINAL_TUPLE, NFT_CT_ZONE, 0, 2, 0)
#define FIELD_CT_ORIGINAL_IP_DADDR NFT_FIELD(FROM_ORIGINAL_TUPLE, NFT_CT_DST_IP, 0, 4, 0)
#define FIELD_CT_ORIGINAL_IP6_DADDR NFT_FIELD(FROM_ORIGINAL_TUPLE, NFT_CT_DST_IP6, 0, 16, NFPROTO_IPV6)
#define FIELD_FIB_DADDR_TYPE NFT_FIELD(FROM_FIB, NFTA_FIB_F_DADDR, 0, 4, 0) /* RTN_* */
#define FIELD_FIB_SADDR_TYPE NFT_FIELD(FROM_FIB, NFTA_FIB_F_SADDR, 0, 4, 0)
#define FIELD_CT_DIRECTION NFT_FIELD(FROM_CONNTRACK, NFT_CT_DIRECTION, 0, 1, 0)
/* 1 if the receiving socket is bound to all addresses. No match succeeds without a socket. */
#define FIELD_SOCKET_WILDCARD NFT_FIELD(FROM_SOCKET, NFT_SOCKET_WILDCARD, 0, 1, 0)

#define CT_REPLY 1 /* IP_CT_DIR_REPLY */
#define CT_NEW NF_CT_STATE_BIT(IP_CT_NEW)
#define CT_KNOWN (NF_CT_STATE_BIT(IP_CT_ESTABLISHED) | NF_CT_STATE_BIT(IP_CT_RELATED))
#define CT_UNTRACKABLE (NF_CT_STATE_INVALID_BIT | NF_CT_STATE_UNTRACKED_BIT)

#define NFT_VALUE_MAX 16

struct nft_builder;

/* Create steps only with the functions below. */
struct nft_step {
    void (*emit)(struct nft_builder *, const struct nft_step *); /* NULL ends a list */
    struct nft_field field;
    uint8_t value[NFT_VALUE_MAX], mask[NFT_VALUE_MAX];
    bool masked, negated;
    const char *text;
    int32_t code;
};

/* --- matches --- */

struct nft_step nft_not(struct nft_step step);
struct nft_step nft_equals(struct nft_field field, uint32_t value);
struct nft_step nft_masked_equals(struct nft_field field, uint32_t mask, uint32_t value);
/* The mask and the value have the size of the field, which is at most NFT_VALUE_MAX. */
struct nft_step nft_masked_bytes(struct nft_field field, const uint8_t *mask, const uint8_t *value);
struct nft_step nft_any_bit(struct nft_field field, uint32_t bits);
struct nft_step nft_prefix(struct nft_field field, struct cidr prefix);
struct nft_step nft_prefix6(struct nft_field field, struct in6_addr address, unsigned bits);
struct nft_step nft_ip6_prefix(struct nft_field field, const struct ip6_prefix *prefix);
/* A final "*" matches any rest of the name. */
struct nft_step nft_device(struct nft_field field, const char *name);
struct nft_step nft_member(struct nft_field field, struct nft_name set);

/* --- operands: each of these supplies the value for the statement after it --- */

struct nft_step nft_address(uint32_t address);
struct nft_step nft_load(struct nft_field field);
/* (field & mask) ^ flip */
struct nft_step nft_load_masked(struct nft_field field, uint32_t mask, uint32_t flip);
struct nft_step nft_load_prefix6(struct nft_field field, unsigned bits);
/* Loads a field into a concatenation of 32-bit words, of which an IPv6 address takes four. The field of word 0 must imply
 * the protocol of the others. */
struct nft_step nft_load_word(struct nft_field field, unsigned word);
#define NFT_MAP_VALUE_WORD 8
/* Replaces the operand by its value in the map, or ends the rule. */
struct nft_step nft_map(struct nft_name map);

/* Matches if the set contains the operand. */
struct nft_step nft_lookup(struct nft_name set);
/* As nft_update, with the value from NFT_MAP_VALUE_WORD. An existing element keeps its value. */
struct nft_step nft_update_map(struct nft_name map);
/* The kernel ignores the value, but requires one in NFT_MAP_VALUE_WORD. */
struct nft_step nft_delete_from_map(struct nft_name map);
/* Both set the source address without NAT, and correct the checksums. */
struct nft_step nft_rewrite_source(void);
struct nft_step nft_rewrite_source6(void);
struct nft_step nft_snat(void);
struct nft_step nft_dnat(void);
struct nft_step nft_dnat_with_port(uint16_t port);
/* Adds the operand to a dynamic set, or renews its timeout. */
struct nft_step nft_update(struct nft_name set);

/* --- other statements --- */

/* Does not correct any checksum. */
struct nft_step nft_assign(struct nft_field field, uint32_t value);
/* The same, with the operand as the value. */
struct nft_step nft_store(struct nft_field field);
/* For both IP versions in an inet table. */
struct nft_step nft_masquerade(void);
/* Both send a TCP or UDP packet of this host to a local port: on the loopback address, or on the source address. */
struct nft_step nft_redirect(uint16_t port);
struct nft_step nft_dnat_to_ipv6_source(uint16_t port);
/* Lowers the MSS option of a SYN packet to fit the routes in both directions. */
struct nft_step nft_clamp_mss(void);
#define NFT_CLAMP_MSS \
    nft_equals(FIELD_L4PROTO, IPPROTO_TCP), nft_any_bit(FIELD_TCP_FLAGS, 0x02 /* SYN */), nft_clamp_mss()
struct nft_step nft_notrack(void);
struct nft_step nft_counter(void);
struct nft_step nft_accept(void);
struct nft_step nft_drop(void);
struct nft_step nft_return(void);
struct nft_step nft_jump(struct nft_name chain);
/* Answers with ICMP or ICMPv6 "port unreachable". */
struct nft_step nft_reject(void);
struct nft_step nft_reject_with_reset(void);
/* Answers with ICMPv6 "administratively prohibited". Only for a table of the family ip6. */
struct nft_step nft_reject_ipv6_prohibited(void);
struct nft_step nft_comment(const char *text);

/* Queues a rule at the end of the chain, or at its start. */
void nft_add_rule(struct nft_name chain, bool append, const struct nft_step *steps);
#define NFT_STEPS(...) ((const struct nft_step[]){__VA_ARGS__, {.emit = NULL}})
#define NFT_APPEND(chain, ...) nft_add_rule(chain, true, NFT_STEPS(__VA_ARGS__))
#define NFT_PREPEND(chain, ...) nft_add_rule(chain, false, NFT_STEPS(__VA_ARGS__))

#endif
