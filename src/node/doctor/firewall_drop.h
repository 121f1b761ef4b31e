/* Finds the firewall rule that drops a packet, in the output of nft(8) and iptables-legacy-save(8). The functions do no I/O. */
#ifndef RAP_NODE_DOCTOR_FIREWALL_DROP_H
#define RAP_NODE_DOCTOR_FIREWALL_DROP_H

#include "base/base.h"

struct firewall_drop {
    char family[8]; /* "": iptables-legacy */
    char table[64], chain[64];
    char base_chain[64];        /* the chain with the hook, which has jumped to `chain` */
    char rule[200];             /* "": the policy of the chain */
    char input[16], output[16]; /* the packet's interfaces; "": none, or unknown */
    bool has_ufw;               /* ufw is enabled */
};

/* Reads the output of `nft monitor trace`. A drop in another program's table is preferred to one in a table of RAP, which may
 * only be its consequence. */
bool firewall_drop_in_trace(const char *trace, struct firewall_drop *ret);

/* Compares `count` outputs of `iptables-legacy-save -c`. One packet was lost between each two of them. Of the rules and policies
 * that dropped packets each time, it finds the one that dropped the fewest. */
bool firewall_drop_in_counters(const char *const *saves, size_t count, struct firewall_drop *ret);

/* Whether the INPUT chain in that output surely drops a new UDP flow from another host to the port. */
bool firewall_legacy_blocks_udp(const char *save, uint16_t port);

/* Whether the rule has a prefix that contains the address. */
bool firewall_drop_covers(const struct firewall_drop *drop, uint32_t address);

/* Writes the command that accepts the packets of a WireGuard gateway ahead of the rule. Returns whether its effect survives a
 * reboot. */
bool firewall_drop_command(const struct firewall_drop *drop, bool on_loopback, char *ret,
                           size_t size);

#endif
