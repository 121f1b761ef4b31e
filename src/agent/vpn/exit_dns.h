/* Resolves the DNS queries of an exit node's clients with the host's own DNS servers, of any address family.
 *
 * Clients send their queries to VPN_DNS. UDP queries are taken directly from the tunnel, so that the host's input firewall
 * does not apply to them. rap-net redirects TCP connections to a loopback port. */
#ifndef RAP_AGENT_VPN_EXIT_DNS_H
#define RAP_AGENT_VPN_EXIT_DNS_H

#include "base/buf.h"

#include <uv.h>

struct exit_dns;

/* Delivers a packet to the client with this tunnel address. The arguments are those of packets_send (vpn/packets.h). */
typedef void (*exit_dns_send_cb)(void *data, uint32_t client, uint8_t *frame, size_t len);

struct exit_dns *exit_dns_new(uv_loop_t *loop, void *data, exit_dns_send_cb send);
/* Accepts NULL. No callback follows. */
void exit_dns_free(struct exit_dns *d);
/* Returns the TCP port, or 0 if none could be opened. */
uint16_t exit_dns_port(const struct exit_dns *d);
/* Returns true if the packet is a UDP query for VPN_DNS, which then gets its response through the callback. */
bool exit_dns_take(struct exit_dns *d, struct blob packet);

/* Reads an unfragmented UDP packet for port 53 of VPN_DNS. The query is a view into the packet. */
bool exit_dns_parse_packet(struct blob packet, uint32_t *ret_client, uint16_t *ret_port,
                           struct blob *ret_query);

#endif
