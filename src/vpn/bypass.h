/* Checks whether the kernel really sends a client tunnel's destinations into that tunnel.
 *
 * The tunnel's own routes, in any table, say which addresses belong in it. A sample of those addresses, and the start of
 * every other route among them, is looked up as `ip route get` does. This needs no privilege and sends no packet. */
#ifndef RAP_VPN_BYPASS_H
#define RAP_VPN_BYPASS_H

#include "base/base.h"
#include "wire/ip6_prefix.h"

#include <net/if.h>

#define BYPASS_TEXT_MAX 256

/* The findings for one IP version. */
struct bypass_count {
    bool has_route; /* the tunnel has one */
    unsigned checked;
    unsigned bypassed;                 /* of those checked */
    char address[IP6_PREFIX_TEXT_MAX]; /* the first that bypasses the tunnel */
    char device[IF_NAMESIZE];          /* the interface that it uses; "": it has no usable route */
};

struct bypass_report {
    bool exit_node;
    struct bypass_count ipv4, ipv6;
    bool dns_bypassed; /* an exit node's DNS address is not routed into the tunnel */
    /* A local route that takes a part of an IPv6 subnet, and its interface; "": none. */
    char overlap6[IP6_PREFIX_TEXT_MAX], overlap6_device[IF_NAMESIZE];
    char ipv6_problem
        [BYPASS_TEXT_MAX]; /* why rap-net cannot route the IPv6 prefix; "": no problem */
};

/* Whether rap-net gives its TUN devices such a name. */
bool bypass_is_tunnel(const char *device);

/* An address that another RAP tunnel takes is not counted. Neither is one that a more specific route of the main table
 * takes from a subnet, which routes_nearer or overlap6 reports. Returns -ERR_IO if the kernel cannot be asked. */
int bypass_check(const char *tunnel, struct bypass_report *ret);

static inline bool bypass_found(const struct bypass_report *r)
{
    return r->ipv4.bypassed > 0 || r->ipv6.bypassed > 0 || r->dns_bypassed;
}

static inline bool bypass_is_total(const struct bypass_count *c)
{
    return c->bypassed > 0 && c->bypassed == c->checked;
}

/* For a report in which bypass_found: the finding, and a next step that changes nothing on the host. */
void bypass_describe(const struct bypass_report *r, const char *tunnel, char text[BYPASS_TEXT_MAX],
                     char next[BYPASS_TEXT_MAX]);

#endif
