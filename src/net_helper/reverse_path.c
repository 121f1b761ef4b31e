#include "net_helper/reverse_path.h"

#include "net_helper/cidr.h"
#include "net_helper/netlink.h"
#include "net_helper/routing_rules.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

/* Directly before the rule for the main table. */
#define TUNNEL_PRIORITY 32764
#define BYPASS_PRIORITY 32765
#define FIRST_TABLE 740000000u /* plus the tunnel's interface index */
#define STRICT '1'
#define LOOSE '2'

struct copy {
    uint32_t table;
    struct cidr subnet;
};

struct scan {
    struct copy copy;
    bool write;
    bool strict; /* a route uses a strict interface */
    uint32_t hash;
};

static struct copy installed; /* table 0: none */
static uint32_t installed_hash;

static const struct nlattr *attribute(const struct nlmsghdr *route, uint16_t type)
{
    return netlink_attribute(route, sizeof(struct rtmsg), type);
}

static int dump_routes(mnl_cb_t found, void *data)
{
    union netlink_request q;
    struct rtmsg *r = netlink_begin(&q, RTM_GETROUTE, NLM_F_DUMP, sizeof *r);
    r->rtm_family = AF_INET;
    return netlink_send(NETLINK_ROUTE, &q, found, data);
}

static int change_route(uint16_t type, uint16_t flags, const struct nlmsghdr *route, uint32_t table)
{
    static const uint16_t copied[] = {RTA_DST, RTA_GATEWAY, RTA_VIA, RTA_OIF, RTA_PRIORITY};
    union netlink_request q;
    struct rtmsg *r = netlink_begin(&q, type, flags, sizeof *r);
    memcpy(r, mnl_nlmsg_get_payload(route), sizeof *r);
    r->rtm_table = RT_TABLE_UNSPEC;
    r->rtm_protocol = RTPROT_STATIC;
    r->rtm_flags &= RTNH_F_ONLINK;
    mnl_attr_put_u32(&q.header, RTA_TABLE, table);
    for (size_t i = 0; i < MNL_ARRAY_SIZE(copied); i++) {
        const struct nlattr *a = attribute(route, copied[i]);
        if (a != NULL) {
            mnl_attr_put(&q.header, copied[i], mnl_attr_get_payload_len(a),
                         mnl_attr_get_payload(a));
        }
    }
    return netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

static int rp_filter_of(const char *device)
{
    char path[96];
    (void)snprintf(path, sizeof path, "/proc/sys/net/ipv4/conf/%s/rp_filter", device);
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return EOF;
    }
    const int value = fgetc(f);
    (void)fclose(f);
    return value;
}

/* The kernel uses the larger of the two settings. */
static bool is_strict(const char *device)
{
    const int all = rp_filter_of("all"), own = rp_filter_of(device);
    return (all > own ? all : own) == STRICT;
}

static int on_main_route(const struct nlmsghdr *route, void *data)
{
    struct scan *scan = data;
    const struct rtmsg *r = mnl_nlmsg_get_payload(route);
    const struct cidr to = {ntohl(netlink_number(attribute(route, RTA_DST))), r->rtm_dst_len};
    char device[IF_NAMESIZE];
    if (r->rtm_table != RT_TABLE_MAIN ||
        !(cidr_is_within(to, scan->copy.subnet) || cidr_is_within(scan->copy.subnet, to)) ||
        links_name(netlink_number(attribute(route, RTA_OIF)), device) != 0 ||
        strncmp(device, "rap", 3) == 0) {
        return MNL_CB_OK;
    }
    if (scan->write) { /* fails for a route that is there already */
        (void)change_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, route, scan->copy.table);
        return MNL_CB_OK;
    }
    scan->strict = scan->strict || is_strict(device);
    const uint8_t *bytes = mnl_nlmsg_get_payload(route);
    for (size_t i = 0; i < mnl_nlmsg_get_payload_len(route); i++) {
        scan->hash = (scan->hash ^ bytes[i]) * 16777619u; /* FNV-1a */
    }
    return MNL_CB_OK;
}

static int on_copied_route(const struct nlmsghdr *route, void *data)
{
    const struct copy *copy = data;
    if (netlink_number(attribute(route, RTA_TABLE)) == copy->table) {
        (void)change_route(RTM_DELROUTE, 0, route, copy->table); /* fails if it is gone */
    }
    return MNL_CB_OK;
}

static void remove_copy(struct copy copy)
{
    routing_rule_delete(&(struct routing_rule){.table = copy.table});
    routing_rule_delete(&(struct routing_rule){
        .priority = TUNNEL_PRIORITY, .table = LINKS_MAIN, .to = copy.subnet});
    (void)dump_routes(on_copied_route, &copy); /* no rule refers to the table any more */
}

void reverse_path_end(void)
{
    if (installed.table != 0) {
        remove_copy(installed);
        installed.table = 0;
    }
}

void reverse_path_update(unsigned tunnel_index, struct cidr subnet)
{
    struct scan scan = {.copy = {FIRST_TABLE + tunnel_index, subnet}};
    if (rp_filter_of("all") != LOOSE && dump_routes(on_main_route, &scan) != 0) {
        return;
    }
    if (!scan.strict || scan.hash != installed_hash) {
        reverse_path_end();
    }
    if (!scan.strict) {
        return;
    }
    installed = scan.copy;
    installed_hash = scan.hash;
    scan.write = true;
    struct routing_rule rule = {
        .priority = TUNNEL_PRIORITY, .table = LINKS_MAIN, .from = UNBOUND_SOURCE, .to = subnet};
    if (dump_routes(on_main_route, &scan) != 0 || routing_rule_add(&rule) != 0) {
        return; /* the next update tries again */
    }
    rule.from = INNER;
    if (routing_rule_add(&rule) == 0) {
        (void)routing_rule_add(&(struct routing_rule){.priority = BYPASS_PRIORITY,
                                                      .table = installed.table,
                                                      .to = subnet,
                                                      .local_only = true});
    }
}

static void find_orphan(const struct routing_rule *rule, bool own, void *data)
{
    char device[IF_NAMESIZE];
    if (own && rule->table > FIRST_TABLE && links_name(rule->table - FIRST_TABLE, device) != 0) {
        *(struct copy *)data = (struct copy){rule->table, rule->to};
    }
}

void reverse_path_tidy(void)
{
    for (uint32_t removed = 0;;) {
        struct copy orphan = {.table = 0};
        if (routing_rule_list(false, find_orphan, &orphan) != 0 || orphan.table == 0 ||
            orphan.table == removed) {
            return;
        }
        remove_copy(orphan);
        removed = orphan.table;
    }
}
