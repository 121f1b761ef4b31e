/* The DNS requests of a client's tunnel. PORT belongs to the client's forwarder (client/vpn/network_dns.h).
 *
 *   dns PORT SETTINGS     on a subnet's tunnel, diverts its domains (wire/split_dns.h)    ok dns, or ok WARNING
 *   dns 0                 ends that                                                        ok dns
 *   dns PORT              on an exit's tunnel, diverts queries for IPv6 servers            ok dns
 *   resolvers ADDRESS...  keeps these DNS servers of the host out of a subnet's tunnel     ok resolvers */
#ifndef RAP_NET_DNS_CLIENT_H
#define RAP_NET_DNS_CLIENT_H

#include "net_helper/nftables/ruleset.h"
#include "net_helper/links.h"

/* Call it when the tunnel exists. */
void dns_client_begin(const char *device, struct cidr network);
/* Returns the answer, or NULL for any other request, which stays unchanged. */
const char *dns_client_request(char *request);
/* Queues rules in an exit's output NAT chain that send queries for IPv6 servers to the forwarder, if there is one. */
void dns_client_add_exit_rules(struct nft_name nat_chain);

#endif
