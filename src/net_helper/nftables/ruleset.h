/* Changes the kernel's nftables ruleset over netlink.
 *
 * The functions that add, flush or delete only queue a change. nft_commit applies all queued changes as one transaction.
 * No function reads other tables, so the cost of a change does not depend on them. */
#ifndef RAP_NET_NFTABLES_RULESET_H
#define RAP_NET_NFTABLES_RULESET_H

#include <netinet/in.h> /* conflicts with the kernel's headers unless it comes first */

#include <linux/netfilter.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct nftnl_rule;
struct nlmsghdr;

/* A chain or a set. */
struct nft_name {
    uint8_t family; /* NFPROTO_* */
    const char *table;
    const char *name;
};

struct nft_hook {
    const char *type; /* "filter", "nat" or "route" */
    uint32_t number;  /* NF_INET_* or NF_ARP_* */
    int32_t priority;
};

/* The values are the type numbers of nft(8), which needs them to print the elements. */
enum nft_key_type {
    NFT_KEY_IPV4 = 7,
    NFT_KEY_IPV6 = 8,
    NFT_KEY_PORT = 13,
    NFT_KEY_MARK = 19,
    NFT_KEY_DEVICE = 41,
    NFT_KEY_FLOW = 7 << 12 | 13 << 6 | 13,  /* an IPv4 address and two ports, in one word each */
    NFT_KEY_FLOW6 = 8 << 12 | 13 << 6 | 13, /* the same with an IPv6 address */
};

/* Elements of these sets can expire. */
struct nft_set {
    enum nft_key_type key;
    bool dynamic;      /* rules add elements */
    bool maps_to_ipv4; /* each element has an address as its value */
    bool maps_to_ipv6;
    unsigned timeout_ms; /* the default of its elements; 0: none */
};

/* The table remains when this process exits. */
void nft_add_table(uint8_t family, const char *table);
/* The kernel deletes the table when this process exits. Other processes cannot change it, not even by `flush ruleset`. */
void nft_add_owned_table(uint8_t family, const char *table);
/* The transaction fails if the table does not exist. */
void nft_delete_table(uint8_t family, const char *table);
/* A base chain accepts by default. With hook NULL, only jumps reach the chain. */
void nft_add_chain(struct nft_name chain, const struct nft_hook *hook);
void nft_flush_chain(struct nft_name chain);
void nft_add_set(struct nft_name set, const struct nft_set *spec);
/* An element that exists keeps its expiry. With timeout_ms 0, the default of the set applies. */
void nft_add_element(struct nft_name set, const void *key, size_t size, unsigned timeout_ms);
/* The transaction fails if the element does not exist. */
void nft_delete_element(struct nft_name set, const void *key, size_t size);
void nft_delete_rule(struct nft_name chain, uint64_t handle);
/* For rule.c. Takes ownership of the rule. */
void nft_queue_rule(struct nft_name chain, struct nftnl_rule *rule, bool append);

/* Returns 0, or a negative errno if the kernel applied nothing. The queue is empty afterwards in both cases. */
int nft_commit(void);
/* Describes the last failure of nft_commit, such as "chain nat of table rap: Operation not supported". */
const char *nft_error(void);

/* The netlink socket that owns the tables, or -1 before the first commit. A copy of it keeps them alive. */
int nft_socket(void);
/* Continues with such a copy, and with the tables that it owns. Call it before the first commit. */
void nft_adopt_socket(int fd);

/* Deletes the owned tables, and returns when they are gone. */
void nft_close(void);

/* For inspect.c. Sends a request, and calls `reply` for each message of the answer. Returns 0 or a negative errno. */
int nft_query(struct nlmsghdr *request, int (*reply)(const struct nlmsghdr *, void *), void *data);

/* Returns its argument. Exits if that is NULL, which also removes the owned tables. */
void *nft_allocated(void *object);

#endif
