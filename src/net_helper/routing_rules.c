#include "net_helper/routing_rules.h"

#include "net_helper/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/fib_rules.h>

#define OWN_PROTOCOL 74 /* not assigned in linux/rtnetlink.h */
#define DEFAULT_PRIORITY 7400

struct placement {
    uint32_t local; /* of the rule for the host's own addresses, which must stay first */
    uint32_t priority, count;
};

struct listing {
    uint8_t family;
    void (*found)(const struct routing_rule *rule, bool own, void *data);
    void *data;
};

static int change(uint16_t type, uint16_t flags, const struct routing_rule *rule)
{
    union netlink_request q;
    struct fib_rule_hdr *h = netlink_begin(&q, type, flags, sizeof *h);
    *h = (struct fib_rule_hdr){.family = rule->ipv6 ? AF_INET6 : AF_INET,
                               .src_len = rule->ipv6 ? rule->from6.length : (uint8_t)rule->from.len,
                               .dst_len = rule->ipv6 ? rule->to6.length : (uint8_t)rule->to.len,
                               .action = FR_ACT_TO_TBL};
    if (type == RTM_NEWRULE) {
        mnl_attr_put_u8(&q.header, FRA_PROTOCOL, OWN_PROTOCOL);
    }
    if (rule->priority != 0) {
        mnl_attr_put_u32(&q.header, FRA_PRIORITY, rule->priority);
    }
    if (rule->table != 0) {
        mnl_attr_put_u32(&q.header, FRA_TABLE, rule->table);
    }
    if (rule->from.len != 0) {
        mnl_attr_put_u32(&q.header, FRA_SRC, htonl(rule->from.base));
    }
    if (rule->to.len != 0) {
        mnl_attr_put_u32(&q.header, FRA_DST, htonl(rule->to.base));
    }
    if (rule->from6.length != 0) {
        h->flags = FIB_RULE_FIND_SADDR;
        mnl_attr_put(&q.header, FRA_SRC, sizeof rule->from6.address, rule->from6.address);
    }
    if (rule->to6.length != 0) {
        mnl_attr_put(&q.header, FRA_DST, sizeof rule->to6.address, rule->to6.address);
    }
    if (rule->min_length != 0) {
        mnl_attr_put_u32(&q.header, FRA_SUPPRESS_PREFIXLEN, rule->min_length - 1);
    }
    if (rule->local_only) {
        mnl_attr_put_strz(&q.header, FRA_IIFNAME, "lo");
    } else if (rule->input != NULL) {
        mnl_attr_put_strz(&q.header, FRA_IIFNAME, rule->input);
    }
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

int routing_rule_add(const struct routing_rule *rule)
{
    const int rc = change(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, rule);
    return rc == -EEXIST ? 0 : rc;
}

void routing_rule_delete(const struct routing_rule *pattern)
{
    while (change(RTM_DELRULE, 0, pattern) == 0) {
    }
}

static uint32_t number_of(const struct nlmsghdr *message, uint16_t type)
{
    return netlink_number(netlink_attribute(message, sizeof(struct fib_rule_hdr), type));
}

static int on_rule(const struct nlmsghdr *message, void *data)
{
    const struct listing *listing = data;
    const struct fib_rule_hdr *h = mnl_nlmsg_get_payload(message);
    struct routing_rule rule = {.priority = number_of(message, FRA_PRIORITY),
                                .table = number_of(message, FRA_TABLE),
                                .ipv6 = h->family == AF_INET6};
    if (h->family != listing->family) { /* a kernel without IPv6 dumps the other families */
        return MNL_CB_OK;
    }
    if (rule.ipv6) {
        rule.from6.length = h->src_len;
        rule.to6.length = h->dst_len;
        netlink_address6(netlink_attribute(message, sizeof *h, FRA_SRC), rule.from6.address);
        netlink_address6(netlink_attribute(message, sizeof *h, FRA_DST), rule.to6.address);
    } else {
        rule.to = (struct cidr){ntohl(number_of(message, FRA_DST)), h->dst_len};
    }
    listing->found(&rule, number_of(message, FRA_PROTOCOL) == OWN_PROTOCOL, listing->data);
    return MNL_CB_OK;
}

int routing_rule_list(bool ipv6,
                      void (*found)(const struct routing_rule *rule, bool own, void *data),
                      void *data)
{
    union netlink_request q;
    struct fib_rule_hdr *h = netlink_begin(&q, RTM_GETRULE, NLM_F_DUMP, sizeof *h);
    h->family = ipv6 ? AF_INET6 : AF_INET;
    return netlink_send(NETLINK_ROUTE, &q, on_rule, &(struct listing){h->family, found, data});
}

static void place_ahead(const struct routing_rule *rule, bool own, void *data)
{
    struct placement *p = data;
    if (rule->table == RT_TABLE_LOCAL && rule->priority < DEFAULT_PRIORITY) {
        p->local = rule->priority;
        p->priority = DEFAULT_PRIORITY;
    } else if (!own && rule->priority > p->local + p->count &&
               rule->priority < p->priority + p->count) {
        p->priority = rule->priority - p->count;
    }
}

int routing_rule_place(bool ipv6, uint32_t count, uint32_t *ret_first)
{
    struct placement place = {.priority = DEFAULT_PRIORITY, .count = count};
    const int rc = routing_rule_list(ipv6, place_ahead, &place);
    if (rc == 0) {
        *ret_first = place.priority;
    }
    return rc;
}
