#include "net_helper/others.h"

#include "net_helper/links.h"
#include "net_helper/nftables/inspect.h"
#include "net_helper/nftables/rule.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define THEIR_CHAIN(family) ((struct nft_name){family, "filter", "FORWARD"})
#define ATTEMPTS_MAX 5
#define PAUSE_MS 200 /* a program that begins makes many rules */

static char tunnel[IF_NAMESIZE];
static int changes = -1;
static bool changed, includes_ipv6;
static long long looked_ms;

int others_changes(void)
{
    return changes;
}

static void note_own_rule(const char *device, uint64_t handle, void *data)
{
    bool *present = data;
    (void)handle;
    *present = *present || strcmp(device, tunnel) == 0;
}

/* False: the chain could not be read, as happens while another program changes the ruleset. */
static bool let_through(struct nft_name chain)
{
    bool present = false;
    const int drops = nft_chain_drops(chain);
    if (drops <= 0) {
        return drops == 0;
    }
    if (nft_find_device_rules(chain, note_own_rule, &present) != 0) {
        return false;
    }
    if (!present) {
        NFT_APPEND(chain, nft_device(FIELD_IIFNAME, tunnel), nft_counter(), nft_accept());
        NFT_APPEND(chain, nft_device(FIELD_OIFNAME, tunnel), nft_counter(), nft_accept());
    }
    if (nft_commit() != 0) {
        (void)fprintf(stderr, "%s: %s\n", tunnel, nft_error());
    }
    return true;
}

void others_begin(const char *tun)
{
    const struct sockaddr_nl all = {.nl_family = AF_NETLINK,
                                    .nl_groups = 1u << (NFNLGRP_NFTABLES - 1)};
    (void)snprintf(tunnel, sizeof tunnel, "%s", tun);
    changes = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    if (changes >= 0 && bind(changes, (const struct sockaddr *)&all, sizeof all) != 0) {
        (void)close(changes);
        changes = -1;
    }
    changed = true;
}

void others_include_ipv6(void)
{
    changed = changed || !includes_ipv6;
    includes_ipv6 = true;
}

/* Several in one piece. Not what this program renews several times a second: elements, of tables that are not `ip` or `ip6`. */
static bool is_for_us(const char *messages, size_t len)
{
    bool is = false;
    struct nlmsghdr h;
    for (size_t at = 0; at + sizeof h <= len; at += NLMSG_ALIGN(h.nlmsg_len)) {
        struct nfgenmsg g;
        memcpy(&h, messages + at, sizeof h);
        if (h.nlmsg_len < NLMSG_LENGTH(sizeof g) || h.nlmsg_len > len - at) {
            break;
        }
        memcpy(&g, messages + at + NLMSG_HDRLEN, sizeof g);
        is = is || g.nfgen_family == NFPROTO_IPV4 ||
             (includes_ipv6 && g.nfgen_family == NFPROTO_IPV6);
    }
    return is;
}

static void read_changes(void)
{
    static char room[32768];
    ssize_t n;
    while ((n = recv(changes, room, sizeof room, 0)) > 0 || (n < 0 && errno == ENOBUFS)) {
        changed = changed || n < 0 || is_for_us(room, (size_t)n);
    }
}

int others_look(int wait)
{
    if (changes >= 0) {
        read_changes();
    }
    const long long left = looked_ms + PAUSE_MS - links_now_ms();
    if (!changed) {
        return wait;
    }
    if (left > 0) {
        return wait < 0 || wait > left ? (int)left : wait;
    }
    changed = !let_through(THEIR_CHAIN(NFPROTO_IPV4));
    changed = (includes_ipv6 && !let_through(THEIR_CHAIN(NFPROTO_IPV6))) || changed;
    looked_ms = links_now_ms();
    return wait;
}

struct own_rules {
    struct nft_name chain;
    const char *tun; /* NULL: any tunnel */
};

static void delete_own_rule(const char *device, uint64_t handle, void *data)
{
    const struct own_rules *own = data;
    if (own->tun == NULL ? strncmp(device, "rap", 3) == 0 : strcmp(device, own->tun) == 0) {
        nft_delete_rule(own->chain, handle);
    }
}

/* Another program may change the chain between the search and the deletion. */
static void take_back_from(struct own_rules own)
{
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const int searched = nft_find_device_rules(own.chain, delete_own_rule, &own);
        if (nft_commit() == 0 && searched == 0) {
            return;
        }
    }
}

static void take_back(const char *tun)
{
    take_back_from((struct own_rules){THEIR_CHAIN(NFPROTO_IPV4), tun});
    take_back_from((struct own_rules){THEIR_CHAIN(NFPROTO_IPV6), tun});
}

void others_end(void)
{
    if (tunnel[0] != '\0') {
        take_back(tunnel);
    }
}

void others_tidy(void)
{
    take_back(NULL);
}
