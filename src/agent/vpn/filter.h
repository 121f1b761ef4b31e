/* The packet filter that enforces the access rules of one lease on a gateway. The filter keeps no state about connections, and the
 * caller passes in the time. Packets begin with the header of a TUN device (vpn/packets.h). */
#ifndef RAP_AGENT_VPN_FILTER_H
#define RAP_AGENT_VPN_FILTER_H

#include "wire/messages/access_msg.h"

struct packet_filter;

/* Returns NULL for a lease that allows the whole subnet. A grant or a rule that this version cannot read allows nothing.
 * opened_at_ms is the start of the tunnel, from which a grant's maximum session length counts. */
struct packet_filter *packet_filter_new(const struct config_lease *lease, int64_t opened_at_ms);
/* The filter may be NULL. */
void packet_filter_free(struct packet_filter *filter);

/* Whether any grant applies, whatever its rules are. */
bool packet_filter_has_grant(struct packet_filter *filter, int64_t now_ms);

enum packet_direction { PACKET_FROM_CLIENT, PACKET_TO_CLIENT };
bool packet_filter_allows(struct packet_filter *filter, enum packet_direction direction,
                          struct blob packet, int64_t now_ms);
/* False for a client's packet that is malformed, or whose address or port the kernel could still change. packet_filter_allows
 * includes this check. */
bool packet_destination_is_final(struct blob packet);

#endif
