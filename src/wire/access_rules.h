/* The access rules of a grant: the addresses, protocols and ports of a subnet that the grant allows. The functions are pure.
 *
 *   rule  = [ ("tcp" | "udp" | "icmp") ":" ] (range [ ":" ports { "," ports } ] | IPV6)
 *   range = IPV4 | "[" IPV6 "]"          each an address or a prefix
 *   ports = PORT [ "-" PORT ]
 *
 * The state and the leases hold the rules of a grant as one text, separated by single spaces. A router skips a rule that it
 * cannot read, so a version without IPv6 applies the IPv4 rules of such a text. */
#ifndef RAP_WIRE_ACCESS_RULES_H
#define RAP_WIRE_ACCESS_RULES_H

#include "wire/messages/vpn_msg.h"

/* The rules that stand for a grant without rules: at level 30, and from level 31. */
#define ACCESS_RULE_ALL "0.0.0.0/0"
#define ACCESS_RULES_ALL_FAMILIES ACCESS_RULE_ALL " ::/0"

struct port_range {
    uint16_t first, last;
};

struct access_rule {
    bool ipv6; /* selects range6 instead of range */
    struct vpn_network range;
    struct ip6_prefix range6;
    uint8_t
        protocol; /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_ICMP; 0: any, or TCP and UDP if there are ports */
    uint8_t ports_count; /* 0: all ports */
    struct port_range ports[ACCESS_RULE_PORTS_MAX];
};

/* Returns -ERR_INVALID, with the cause, for a text that is not one rule. */
int access_rule_parse(struct blob text, struct access_rule *ret, struct errmsg *em);
/* The parser of the versions without IPv6 rules. */
int access_rule_parse_ipv4(struct blob text, struct access_rule *ret, struct errmsg *em);
/* Appends the canonical text, which parses to the same rule. */
void access_rule_format(const struct access_rule *rule, struct buf *out);
/* Removes the first rule from a text of several. Returns false when the text is empty. */
bool access_rules_next(struct blob *text, struct blob *ret_rule);
/* Whether each rule of the text `wanted` lies within one rule of `allowed`. An empty text stands for the whole subnet. */
bool access_rules_include(struct blob allowed, struct blob wanted);

/* The subnet's end of a packet: the destination of a client's packet, or the source of a reply. */
struct access_endpoint {
    bool ipv6; /* selects address6 instead of address */
    uint32_t address;
    uint8_t address6[16];
    uint16_t port;
    uint8_t protocol; /* IPPROTO_ICMP also for ICMPv6 */
    bool any_port;    /* the packet is a later fragment, which has no port */
};
bool access_rule_matches(const struct access_rule *rule, const struct access_endpoint *endpoint);

#endif
