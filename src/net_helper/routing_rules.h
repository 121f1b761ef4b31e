/* Policy routing rules, as in ip-rule(8). Functions return 0 or a negative errno. */
#ifndef RAP_NET_ROUTING_RULES_H
#define RAP_NET_ROUTING_RULES_H

#include "net_helper/links.h"
#include "wire/ip6_prefix.h"

/* The source address of a route lookup for a socket that is not bound to an address. */
#define UNBOUND_SOURCE ((struct cidr){0, 32})

struct routing_rule {
    const char *input; /* only packets from this device match; NULL: any */
    uint32_t priority, table;
    unsigned min_length;  /* the rule ignores a route with a shorter prefix */
    struct cidr from, to; /* len 0: any */
    bool local_only;      /* forwarded packets do not match */
    bool ipv6;            /* the rule uses from6 and to6 */
    /* from6 also matches an unbound socket if the route that the table finds would give it such a source address. */
    struct ip6_prefix from6, to6;
};

/* Succeeds if the rule exists already. */
int routing_rule_add(const struct routing_rule *rule);
/* Deletes all rules that match the non-zero members. */
void routing_rule_delete(const struct routing_rule *pattern);
/* Calls `found` in order of priority, with the priority, table and destination of each rule of one IP version, and the
 * source of an IPv6 rule. `own` is true for a rule that any rap-net has added. */
int routing_rule_list(bool ipv6,
                      void (*found)(const struct routing_rule *rule, bool own, void *data),
                      void *data);
/* Finds the first of `count` consecutive priorities that precede the rules of other programs. */
int routing_rule_place(bool ipv6, uint32_t count, uint32_t *ret_first);

#endif
