/* Reads the output of `nft list ruleset`, which includes the rules of firewalld, ufw and iptables-nft, and finds out whether they block
 * a port. */
#ifndef RAP_BASE_NET_NFT_RULESET_H
#define RAP_BASE_NET_NFT_RULESET_H

#include "base/base.h"

/* The first packet of a connection from another host. */
struct nft_packet {
    const char *protocol;  /* "udp" or "tcp" */
    const char *interface; /* on which it arrives */
    uint16_t port;
    bool ipv6;
    /* NULL: the packet is for this host. Otherwise it is forwarded, and this is its source prefix as nft prints it. Its destination
     * and port are then arbitrary, so a rule for some of them counts only if it names that prefix or the interface. */
    const char *forwarded_from;
};

#define NFT_NAME_BYTES 64
struct nft_blocker {
    char family[8], table[NFT_NAME_BYTES], chain[NFT_NAME_BYTES];
    char zone[NFT_NAME_BYTES]; /* the firewalld zone of the interface; "": none */
};

/* Returns true only if a chain drops the packet whatever its source address is. A rule that this reader does not understand may
 * accept the packet, but never drops it. */
bool nft_ruleset_blocks(const char *ruleset, const struct nft_packet *packet,
                        struct nft_blocker *ret);

#endif
