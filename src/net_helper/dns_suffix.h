/* nftables rules that divert this host's UDP queries for a domain to a local socket, whichever server they are sent to.
 * All chains are in one table of the inet family. The functions only queue rules (nftables/ruleset.h).
 *
 *   output, priority raw   dns_suffix_add_dispatch   queries jump to the suffix chain
 *   the suffix chain       dns_suffix_add_rules      a query for a matching name gets a conntrack zone
 *   output, type nat       dns_suffix_add_redirect   packets of that zone go to the local port
 *   input                  dns_suffix_add_guard      nothing else reaches that port
 *
 * The zone separates a matching query from other queries of the same socket, which conntrack would treat as one flow. */
#ifndef RAP_NET_DNS_SUFFIX_H
#define RAP_NET_DNS_SUFFIX_H

#include "net_helper/nftables/rule.h"

#define DNS_ZONE_SERVICE_NAMES 7401
#define DNS_ZONE_SPLIT_DNS 7402

void dns_suffix_add_dispatch(struct nft_name output_chain, struct nft_name suffix_chain);

/* Matches `suffix` and the names below it, ignoring case. Older kernels limit payload offsets to 255, so a name of more
 * than about 235 characters may not match. Returns false, and queues nothing, if the suffix is not a valid name. */
bool dns_suffix_add_rules(struct nft_name suffix_chain, const char *suffix, uint16_t zone);

/* Matches only the names below `suffix`, and jumps to a chain that chooses the zone and accepts. Skips an invalid
 * suffix. */
void dns_suffix_add_jumps_below(struct nft_name suffix_chain, const char *suffix,
                                struct nft_name target);

/* The responder must listen on 127.0.0.1 and on [::] at `port`. It must send each IPv6 response from the address that
 * the query arrived at, which is also the client's address and therefore the kernel's default. */
void dns_suffix_add_redirect(struct nft_name nat_chain, uint16_t zone, uint16_t port);
void dns_suffix_add_guard(struct nft_name input_chain, uint16_t zone, uint16_t port);

#endif
