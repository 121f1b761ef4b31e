/* The nftables table that diverts a client's DNS queries to the forwarder of one tunnel. */
#ifndef RAP_NET_DNS_RULES_H
#define RAP_NET_DNS_RULES_H

#include "net_helper/nftables/ruleset.h"
#include "wire/split_dns.h"

/* Replaces the table in one transaction, and returns the result of nft_commit. With port 0, the table is removed. Without
 * domains, it only guards the port. */
int dns_rules_replace(const char *tunnel, uint16_t port, const struct split_dns *dns);
/* Queues rules that send every query for a remote IPv6 server to the port. */
void dns_rules_add_ipv6_redirect(struct nft_name nat_chain, uint16_t port);

#endif
