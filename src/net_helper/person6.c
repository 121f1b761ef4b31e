#include "net_helper/person6.h"

#include "net_helper/cidr.h"
#include "net_helper/exit/sockets.h"
#include "net_helper/links6.h"
#include "net_helper/routing_rules.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PRIORITIES6 3
#define RULES6_MAX 2
#define OK6 "ok ipv6"

static struct {
    char device[IF_NAMESIZE];  /* "": the tunnel may have no IPv6 part */
    unsigned index;            /* another tunnel may get the name of a closed device */
    struct ip6_prefix address; /* a /128 */
    struct ip6_prefix routed;  /* length 0: none */
    bool is_exit, exit_in_use;
    uint32_t first_priority; /* 0: no rules */
} part6;

/* --- rules --- */

static struct routing_rule local_route_rule(uint32_t priority, const struct ip6_prefix *subnet)
{
    return (struct routing_rule){.ipv6 = true,
                                 .priority = priority,
                                 .table = LINKS_MAIN,
                                 .to6 = *subnet,
                                 .min_length = subnet->length};
}

static uint32_t table6(void)
{
    return part6.is_exit ? LINKS_TABLE : LINKS_SUBNET_TABLE;
}

/* The rule with the address comes first, because person6_tidy finds the other one through it. */
static size_t list_rules6(uint32_t first, struct routing_rule out[RULES6_MAX])
{
    out[0] = (struct routing_rule){
        .ipv6 = true, .priority = first + 2, .table = table6(), .from6 = part6.address};
    if (part6.is_exit) {
        return 1;
    }
    out[0].priority = first + 1;
    out[0].to6 = part6.routed;
    out[1] = local_route_rule(first, &part6.routed);
    return 2;
}

static void remove_rules6(void)
{
    struct routing_rule rules[RULES6_MAX];
    size_t count = part6.first_priority == 0 ? 0 : list_rules6(part6.first_priority, rules);
    while (count > 0) {
        routing_rule_delete(&rules[--count]);
    }
    part6.first_priority = 0;
}

static int update_rules6(void)
{
    struct routing_rule rules[RULES6_MAX];
    uint32_t first = 0;
    int rc = routing_rule_place(true, PRIORITIES6, &first);
    if (rc != 0) {
        return rc;
    }
    const size_t count = list_rules6(first, rules);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = routing_rule_add(&rules[i]);
    }
    if (first != part6.first_priority) {
        remove_rules6();
    }
    part6.first_priority = first;
    return rc;
}

/* --- the address and the route --- */

/* When it repairs, the route that exists already is the tunnel's own. */
static int install6(bool repairs)
{
    int rc = links6_address(part6.device, part6.address.address);
    if (rc == 0 || rc == -EEXIST) {
        rc = links6_route(table6(), part6.device, &part6.routed);
    }
    if (rc == -EEXIST && repairs) {
        rc = 0;
    }
    return rc != 0 || (part6.is_exit && !part6.exit_in_use) ? rc : update_rules6();
}

static bool uses_address6(const struct connection *c, const void *address)
{
    return memcmp(&c->source, address, sizeof c->source) == 0;
}

/* Connections would otherwise wait for their timeout, and send from the tunnel's address to the local network. */
static void uninstall6(void)
{
    if (part6.routed.length == 0) {
        return;
    }
    remove_rules6();
    (void)links6_route_end(table6(), part6.device, &part6.routed); /* both may be gone */
    (void)links6_address_end(part6.device, part6.address.address);
    sockets_abort_outgoing(uses_address6, part6.address.address);
    part6.routed.length = 0;
}

static const char *cause6(int rc)
{
    if (rc == -EACCES) {
        return "IPv6 is disabled on this host: root must set the sysctl "
               "net.ipv6.conf.default.disable_ipv6 to 0";
    }
    if (rc == -EOPNOTSUPP || rc == -EAFNOSUPPORT) {
        return "this host's kernel runs without IPv6 or without its policy routing";
    }
    return rc == -EEXIST ? "this host already has a tunnel to the same IPv6 prefix" : strerror(-rc);
}

/* Returns the cause of a failure, or NULL. */
static const char *route_prefix6(const struct ip6_prefix *prefix)
{
    if (!cidr_may_touch6(prefix)) {
        return part6.is_exit
                   ? "IPv6 exit nodes are not allowed on this host: root must add ::/0 to " ALLOWED
                   : "the IPv6 prefix is not allowed on this host: root must add it to " ALLOWED;
    }
    part6.routed = *prefix;
    /* Another program may have turned the device off. install6 reports a failure. */
    (void)links_up(part6.device);
    const int rc = install6(false);
    if (rc != 0) {
        uninstall6();
    }
    return rc == 0 ? NULL : cause6(rc);
}

void person6_begin(const char *device, uint32_t inner, bool is_exit)
{
    (void)snprintf(part6.device, sizeof part6.device, "%s", device);
    part6.index = links_index(device);
    ip6_tunnel_address(inner, part6.address.address);
    part6.address.length = 128;
    part6.is_exit = is_exit;
}

const char *person6_request(const char *argument)
{
    struct ip6_prefix prefix = {.length = 0};
    const bool none = strcmp(argument, "none") == 0;
    const bool valid = none || (ip6_prefix_parse(argument, &prefix) &&
                                ip6_prefix_is_within(&ip6_internet, &prefix) == part6.is_exit);
    if (!valid || part6.index == 0 || links_index(part6.device) != part6.index) {
        return "rap-net received an invalid or unsupported request";
    }
    uninstall6();
    const char *cause = none ? NULL : route_prefix6(&prefix);
    (void)links6_set_problem(part6.device, cause); /* the client reports the cause too */
    return cause == NULL ? OK6 : cause;
}

void person6_use_exit(bool in_use)
{
    part6.exit_in_use = in_use;
    if (in_use) {
        person6_mend();
    } else {
        remove_rules6();
    }
}

void person6_mend(void)
{
    static int last_rc;
    if (part6.routed.length == 0 || links_index(part6.device) != part6.index) {
        return;
    }
    int rc = install6(true);
    if (rc == -ENETDOWN && links_up(part6.device) == 0) {
        rc = install6(true);
    }
    if (rc != last_rc) {
        last_rc = rc;
        (void)links6_set_problem(part6.device, rc == 0 ? NULL : cause6(rc));
    }
}

void person6_end(void)
{
    remove_rules6();
}

static void remove_orphan6(const struct routing_rule *rule, bool own, void *data)
{
    (void)data;
    if (!own || rule->from6.length != 128 ||
        !ip6_prefix_has(&ip6_tunnel_range, rule->from6.address) ||
        links6_owns(rule->from6.address)) {
        return;
    }
    if (rule->to6.length != 0) {
        const struct routing_rule local = local_route_rule(rule->priority - 1, &rule->to6);
        routing_rule_delete(&local);
    }
    routing_rule_delete(rule);
}

void person6_tidy(void)
{
    (void)routing_rule_list(true, remove_orphan6, NULL); /* a rule that remains matches no packet */
}
