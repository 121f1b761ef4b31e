/* The access rules of a grant: the addresses, protocols and ports of a subnet that the grant allows. The functions are pure.
 *
 *   rule  = [ ("tcp" | "udp" | "icmp") ":" ] (ADDRESS | CIDR) [ ":" ports { "," ports } ]
 *   ports = PORT [ "-" PORT ]
 *
 * The state and the leases hold the rules of a grant as one text, separated by single spaces. */
#ifndef RAP_WIRE_ACCESS_RULES_H
#define RAP_WIRE_ACCESS_RULES_H

#include "wire/messages/vpn_msg.h"

/* The rule that stands for a grant without rules. */
#define ACCESS_RULE_ALL "0.0.0.0/0"

struct port_range {
    uint16_t first, last;
};

struct access_rule {
    struct vpn_network range;
    uint8_t
        protocol; /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_ICMP; 0: any, or TCP and UDP if there are ports */
    uint8_t ports_count; /* 0: all ports */
    struct port_range ports[ACCESS_RULE_PORTS_MAX];
};

/* Returns -ERR_INVALID, with the cause, for a text that is not one rule. */
int access_rule_parse(struct blob text, struct access_rule *ret, struct errmsg *em);
/* Appends the canonical text, which parses to the same rule. */
void access_rule_format(const struct access_rule *rule, struct buf *out);
/* Removes the first rule from a text of several. Returns false when the text is empty. */
bool access_rules_next(struct blob *text, struct blob *ret_rule);
/* Whether each rule of the text `wanted` lies within one rule of `allowed`. An empty text stands for the whole subnet. */
bool access_rules_include(struct blob allowed, struct blob wanted);

/* The subnet's end of a packet: the destination of a client's packet, or the source of a reply. */
struct access_endpoint {
    uint32_t address;
    uint16_t port;
    uint8_t protocol;
    bool any_port; /* the packet is a later fragment, which has no port */
};
bool access_rule_matches(const struct access_rule *rule, const struct access_endpoint *endpoint);

#endif
