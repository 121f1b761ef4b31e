/* IPv6 settings, addresses and routes. Call links_open first. Functions return 0 or a negative errno. */
#ifndef RAP_NET_LINKS6_H
#define RAP_NET_LINKS6_H

#include "net_helper/links.h"
#include "wire/ip6_prefix.h"

#define LINKS6_CONF "/proc/sys/net/ipv6/conf"

/* Returns the first digit of a device's sysctl, or 0 if the setting does not exist. */
char links6_read_setting(const char *device, const char *setting);
int links6_write_setting(const char *device, const char *setting, char value);

/* Adds a /128 address that is usable at once. -EEXIST: the device has it. -EACCES: IPv6 is disabled on the device.
 * -EOPNOTSUPP: the kernel has no IPv6. The kernel removes the address when the device goes down. */
int links6_address(const char *device, const uint8_t address[16]);
int links6_address_end(const char *device, const uint8_t address[16]);
/* Whether any device of this host has the address. */
bool links6_owns(const uint8_t address[16]);
/* Records in the device's alias why it carries no IPv6, after TUNNEL_ALIAS_NO_IPV6. NULL clears the alias. */
int links6_set_problem(const char *device, const char *cause);

/* The route has the metric LINKS_METRIC. -EEXIST: the table has such a route, through any device. */
int links6_route(uint32_t table, const char *device, const struct ip6_prefix *to);
int links6_route_end(uint32_t table, const char *device, const struct ip6_prefix *to);

struct route6 {
    struct ip6_prefix to; /* length 0: a default route */
    uint32_t table;
    uint8_t type; /* RTN_* */
    bool by_router;
    char device[IF_NAMESIZE]; /* of the first next hop; "": none */
};
/* Finds the route that a packet of this host to the address would take. */
int links6_way(const uint8_t to[16], struct route6 *ret);
/* Calls `found` for each route of every table. */
int links6_list_routes(void (*found)(const struct route6 *route, void *data), void *data);

#endif
