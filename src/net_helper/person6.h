/* The IPv6 part of a client's tunnel: its address, and the route to one prefix.
 *
 * The route is not in the main table, because IPv6 ignores the outgoing interface that a sender requests together with a source
 * address. Rules select it only for unbound sockets and the tunnel's address, so RAP's own packets and the replies of local
 * servers keep their path:
 *
 *   first       to SUBNET lookup main, unless that route is shorter     a local route for the subnet takes precedence
 *   first + 1   from ADDRESS to SUBNET lookup LINKS_SUBNET_TABLE
 *   first + 2   from ADDRESS lookup LINKS_TABLE                         only while an exit node is in use
 *
 * The reason why the host cannot route the prefix is the device's alias, where `rap doctor` finds it. */
#ifndef RAP_NET_PERSON6_H
#define RAP_NET_PERSON6_H

#include <stdbool.h>
#include <stdint.h>

/* The tunnel exists and may get an IPv6 part. `inner` is its IPv4 address. */
void person6_begin(const char *device, uint32_t inner, bool is_exit);
/* Takes a prefix or "none", and returns the answer. After a failure, the tunnel has no IPv6 part. */
const char *person6_request(const char *argument);
/* Whether the host uses the exit node now. */
void person6_use_exit(bool in_use);
/* Restores what other programs have removed. */
void person6_mend(void);
void person6_end(void);
/* Removes the rules of tunnels that no longer exist. */
void person6_tidy(void);

#endif
