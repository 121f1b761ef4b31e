/* What a node answers in the place of a host that a route policy keeps people from, so that their programs need not wait: a reset for
 * TCP, which also ends a connection that is open, and "administratively prohibited" (RFC 1812 section 5.2.7.1, RFC 4443
 * section 3.1) for the rest. Pure.
 *
 * Packets begin with the header of a TUN device (vpn/packets.h). Both functions return the length of what they made; 0: that
 * packet gets no answer. */
#ifndef RAP_AGENT_VPN_REFUSAL_H
#define RAP_AGENT_VPN_REFUSAL_H

#include "vpn/packets.h"

#define REFUSAL_MAX (PACKETS_VNET + 1280) /* the smallest MTU of IPv6 */

/* For who sent the packet. */
size_t refusal_for_sender(struct blob packet, uint8_t ret[REFUSAL_MAX]);
/* For who was to get it, and may only be listening: the reset that stands in its place. */
size_t refusal_for_receiver(struct blob packet, uint8_t ret[REFUSAL_MAX]);

#endif
