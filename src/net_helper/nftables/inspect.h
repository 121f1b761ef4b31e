/* Reads a single chain, which may belong to another program. */
#ifndef RAP_NET_NFTABLES_INSPECT_H
#define RAP_NET_NFTABLES_INSPECT_H

#include "net_helper/nftables/ruleset.h"

/* Returns 1 if the chain exists and its policy is drop, otherwise 0. A negative errno means that this is unknown. */
int nft_chain_drops(struct nft_name chain);

bool nft_chain_exists(struct nft_name chain);

/* Calls `found` for each rule of the form `iifname DEVICE counter accept`, or the same with `oifname`. `found` may queue
 * changes. Returns 0, or a negative errno if rules may have been missed. */
int nft_find_device_rules(struct nft_name chain,
                          void (*found)(const char *device, uint64_t handle, void *data),
                          void *data);

#endif
