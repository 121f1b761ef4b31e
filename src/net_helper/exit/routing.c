#include "net_helper/exit/routing.h"

#include "net_helper/cidr.h"
#include "net_helper/routing_rules.h"

#define PRIORITIES 2 /* subnets, then the internet */

static uint32_t current_priority; /* 0: no rules */

static int add_rules(const struct person *tunnel, uint32_t first)
{
    const struct cidr address = {tunnel->address, 32};
    const struct routing_rule rules[] = {
        {.priority = first, .table = LINKS_SUBNET_TABLE, .to = {TUNNEL_DNS, 32}},
        {.priority = first, .table = LINKS_SUBNET_TABLE, .from = UNBOUND_SOURCE},
        {.priority = first + 1, .table = LINKS_TABLE, .from = UNBOUND_SOURCE},
        {.priority = first + 1, .table = LINKS_TABLE, .from = address},
        {.priority = first, .table = LINKS_SUBNET_TABLE, .from = tunnel->from},
        {.priority = first + 1, .table = LINKS_TABLE, .from = tunnel->from},
    };
    const size_t count = sizeof rules / sizeof rules[0] - (tunnel->from.len == 0 ? PRIORITIES : 0);
    int rc = 0;
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = routing_rule_add(&rules[i]);
    }
    return rc;
}

/* Priority 0 removes the rules of every priority. */
static void remove_rules(uint32_t first)
{
    routing_rule_delete(&(struct routing_rule){.priority = first, .table = LINKS_SUBNET_TABLE});
    routing_rule_delete(
        &(struct routing_rule){.priority = first == 0 ? 0 : first + 1, .table = LINKS_TABLE});
}

int exit_routing_update(const struct person *tunnel)
{
    uint32_t first = 0;
    int rc = routing_rule_place(false, PRIORITIES, &first);
    if (rc == 0) {
        rc = add_rules(tunnel, first);
    }
    if (rc != 0) {
        return rc;
    }
    if (current_priority != 0 && current_priority != first) {
        remove_rules(current_priority);
    }
    current_priority = first;
    return 0;
}

void exit_routing_end(void)
{
    remove_rules(0);
    routing_rule_delete(&(struct routing_rule){.ipv6 = true, .table = LINKS_TABLE});
    current_priority = 0;
}
