/* Route policies: which parts of a network are reached, go around the tunnel, or are refused. Pure. */
#ifndef RAP_WIRE_VPN_ROUTES_H
#define RAP_WIRE_VPN_ROUTES_H

#include "wire/messages/vpn_msg.h"

enum vpn_action { VPN_REACH = 1, VPN_AROUND = 2, VPN_REFUSE = 3 };
extern const char *const vpn_action_names[]; /* for word_number */

/* Places in qos_class_names. */
#define VPN_CLASS_CONTROL 1 /* is the cluster's own */
#define VPN_CLASS_USUAL 4
#define VPN_CLASSES 5

#define VPN_PRIORITY_USUAL 100
#define VPN_PRIORITY_MAX 65535

struct vpn_rule {
    struct vpn_network part;
    uint16_t priority;
    uint8_t action;    /* enum vpn_action */
    uint8_t qos_class; /* place in qos_class_names, from 1; 0: none */
};

/* Those of one network, in the order in which they decide: the lowest priority, then the longest prefix. */
struct vpn_routes {
    uint32_t count;
    struct vpn_rule rule[VPN_ROUTES_MAX];
};

/* "10.20.7.0/24", or an address alone. */
bool vpn_part_read(struct blob text, struct vpn_network *ret);
/* The same, of a part of that network or all of it. -ERR_INVALID, with the reason. */
int vpn_part_parse(struct blob text, const struct vpn_network *in, struct vpn_network *ret,
                   struct errmsg *em);
void vpn_part_format(const struct vpn_network *part, char ret[VPN_NETWORK_MAX_BYTES + 1]);

/* Puts it in its place. -ERR_TOO_LARGE. */
int vpn_routes_add(struct vpn_routes *r, const struct vpn_rule *rule);
/* Of a list of vpn_policy. -ERR_MALFORMED: also for an action of a later version, for nobody may guess what it allows. */
int vpn_routes_read(struct mp_list list, struct vpn_routes *ret);
/* The list's bytes are in raw. */
struct mp_list vpn_routes_write(const struct vpn_routes *r, struct buf *raw);
bool vpn_routes_equal(const struct vpn_routes *a, const struct vpn_routes *b);

/* The rule that decides about an address; where none does, one that reaches it without a class. VPN_DNS is always reached. */
const struct vpn_rule *vpn_routes_decide(const struct vpn_routes *r, uint32_t address);
/* Whether any of them is `around` or `refuse`. */
bool vpn_routes_restrict(const struct vpn_routes *r);

/* A node of a version without policies would skip them and forward everything. So a network whose policies restrict, or that is mapped, is
 * told in fields that only later versions read, and older ones find VPN_VEILED in the place of the network: they cannot lead there, say
 * VPN_NO_SENSE, and still give their word to who does. */
#define VPN_VEILED "has-policies"
#define VPN_NO_SENSE "the network makes no sense here"
void config_vpn_veil(struct config_vpn *c);
/* The same for a network without NAT, in a field that versions which always translate do not read. */
void config_vpn_bare(struct config_vpn *c);
/* Nothing, if it is not veiled. */
void config_vpn_unveil(struct config_vpn *c);

#endif
