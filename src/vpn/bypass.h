/* Checks whether the kernel really sends a client tunnel's destinations into that tunnel.
 *
 * The tunnel's own routes, in any table, say which addresses belong in it. A sample of those addresses, and the start of
 * every other route among them, is looked up as `ip route get` does. This needs no privilege and sends no packet. */
#ifndef RAP_VPN_BYPASS_H
#define RAP_VPN_BYPASS_H

#include "base/base.h"

#include <net/if.h>

struct bypass_report {
    bool exit_node;
    unsigned checked;
    unsigned bypassed;        /* of those checked */
    uint32_t address;         /* the first that bypasses the tunnel, in host byte order */
    char device[IF_NAMESIZE]; /* the interface that it uses; "": it has no usable route */
    bool dns_bypassed;        /* an exit node's DNS address is not routed into the tunnel */
};

/* Whether rap-net gives its TUN devices such a name. */
bool bypass_is_tunnel(const char *device);

/* An address that another RAP tunnel takes is not counted. Neither is one that a more specific route of the main table
 * takes from a subnet, which routes_nearer reports. Returns -ERR_IO if the kernel cannot be asked. */
int bypass_check(const char *tunnel, struct bypass_report *ret);

static inline bool bypass_found(const struct bypass_report *r)
{
    return r->bypassed > 0 || r->dns_bypassed;
}

#define BYPASS_TEXT_MAX 256
/* For a report in which bypass_found: the finding, and a next step that changes nothing on the host. */
void bypass_describe(const struct bypass_report *r, const char *tunnel, char text[BYPASS_TEXT_MAX],
                     char next[BYPASS_TEXT_MAX]);

#endif
