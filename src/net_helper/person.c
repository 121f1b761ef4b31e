#include "net_helper/person.h"

#include "net_helper/cidr.h"
#include "net_helper/dns/client.h"
#include "net_helper/exit/guard.h"
#include "net_helper/exit/kill_switch.h"
#include "net_helper/exit/routing.h"
#include "net_helper/needs.h"
#include "net_helper/nftables/rule.h"
#include "net_helper/parts.h"
#include "net_helper/person6.h"
#include "net_helper/reverse_path.h"
#include "wire/own_traffic.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MEND_MS 1000
#define DNS_PORT 53
#define DNS_OVER_TLS_PORT 853
#define CHAIN(name) ((struct nft_name){NFPROTO_INET, table, name})

static struct person me;
static char table[IF_NAMESIZE + 8], tun[IF_NAMESIZE];
static long long until_ms; /* 0: the usual way */
static unsigned number;    /* of its device; 0: there is none */

/* The hosts of that network reach the other one by this host, and are not reached from there: only answers go to them. */
static int make_table(void)
{
    const struct nft_step into_tunnel = nft_device(FIELD_OIFNAME, tun);
    (void)snprintf(table, sizeof table, "rap_%s", tun);
    nft_add_owned_table(NFPROTO_INET, table);
    nft_add_chain(CHAIN("forward"), &(struct nft_hook){"filter", NF_INET_FORWARD, -10});
    nft_add_chain(CHAIN("names"), &(struct nft_hook){"nat", NF_INET_LOCAL_OUT, -100});
    nft_add_chain(CHAIN("six"), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, 0});
    nft_add_chain(CHAIN("nat"), &(struct nft_hook){"nat", NF_INET_POST_ROUTING, 100});
    NFT_APPEND(CHAIN("forward"), nft_device(FIELD_IIFNAME, tun),
               nft_not(nft_any_bit(FIELD_CT_STATE, CT_KNOWN)), nft_counter(), nft_drop());
    NFT_APPEND(CHAIN("forward"), into_tunnel,
               nft_not(nft_prefix(FIELD_IP_SADDR, me.from.len == 0 ? INNER : me.from)),
               nft_counter(), nft_drop());
    NFT_APPEND(CHAIN("forward"), into_tunnel, nft_equals(FIELD_NFPROTO, NFPROTO_IPV6),
               nft_counter(), nft_drop());
    NFT_APPEND(CHAIN("forward"), into_tunnel, NFT_CLAMP_MSS);
    NFT_APPEND(CHAIN("forward"), nft_device(FIELD_IIFNAME, tun), NFT_CLAMP_MSS);
    NFT_APPEND(CHAIN("nat"), into_tunnel, nft_masquerade());
    return nft_commit();
}

bool person_parse(char **words, int count, struct person *ret)
{
    struct person p = {.ipv6_only = count == 2 && strcmp(words[1], "ipv6-only") == 0};
    if (count < 2 || count > 3 || !needs_address(words[0], &p.address) ||
        !cidr_is_within((struct cidr){p.address, 32}, INNER) || p.address == TUNNEL_DNS) {
        return false;
    }
    p.to = (struct cidr){p.address, 32};
    if ((!p.ipv6_only && !cidr_read(words[1], &p.to)) ||
        (count == 3 && !cidr_read(words[2], &p.from))) {
        return false;
    }
    *ret = p;
    return true;
}

int person_begin(const struct person *p, char ret_name[IF_NAMESIZE])
{
    int fd = links_tun(ret_name);
    me = *p;
    (void)snprintf(tun, sizeof tun, "%s", ret_name);
    int rc = fd < 0 ? fd : me.ipv6_only ? 0 : links_address(tun, me.address, 32, 0);
    rc = rc != 0 ? rc : links_up(tun);
    rc = rc != 0 || me.ipv6_only ? rc : parts_begin(tun, me.to);
    rc = rc != 0 || me.to.len != 0 ? rc : links_internet(tun);
    if (rc == 0 && (me.to.len == 0 || me.from.len != 0) && make_table() != 0) {
        rc = PERSON_FIREWALL;
    }
    if (rc != 0 && fd >= 0) {
        (void)close(fd);
    }
    number = rc == 0 ? links_index(tun) : 0;
    if (number != 0 && me.to.len != 0 && !me.ipv6_only) {
        reverse_path_update(number, me.to);
    }
    if (number != 0 && me.from.len == 0) {
        person6_begin(tun, me.address, me.to.len == 0);
    }
    dns_client_begin(rc == 0 && !me.ipv6_only ? tun : "", me.to);
    return rc != 0 ? rc : fd;
}

/* Names are looked up there, whichever server this host asks: what is looked up at home shows where one goes, and routers at home
 * often are such a server by an address of the link. An IPv6 query that would leave outside a tunnel is refused at once, so that the
 * program tries IPv4. A server that is reached by another tunnel is asked itself: it knows the names of that network. */
static int divert_dns_and_ipv6(unsigned mark)
{
    static const uint16_t dns_ports[] = {DNS_PORT, DNS_OVER_TLS_PORT};
    const struct nft_step tcp = nft_equals(FIELD_L4PROTO, IPPROTO_TCP);
    const struct nft_step udp = nft_equals(FIELD_L4PROTO, IPPROTO_UDP);
    const struct nft_step ipv4 = nft_equals(FIELD_NFPROTO, NFPROTO_IPV4);
    const struct nft_step ipv6 = nft_equals(FIELD_NFPROTO, NFPROTO_IPV6);
    const struct nft_step leaves = nft_not(nft_device(FIELD_OIFNAME, "lo"));
    const struct nft_step dns = nft_equals(FIELD_DPORT, DNS_PORT);

    NFT_APPEND(CHAIN("names"), nft_device(FIELD_OIFNAME, "rap*"),
               nft_not(nft_device(FIELD_OIFNAME, tun)), nft_accept());
    NFT_APPEND(CHAIN("names"), leaves, ipv4, tcp, dns, nft_address(TUNNEL_DNS), nft_dnat());
    NFT_APPEND(CHAIN("names"), leaves, ipv4, udp, dns, nft_address(TUNNEL_DNS), nft_dnat());
    /* RAP asks the local network for its NAT64 prefix. */
    NFT_APPEND(CHAIN("names"), nft_equals(FIELD_PRIORITY, mark),
               nft_equals(FIELD_IP6_HOP_LIMIT, OWN_TRAFFIC_HOP_LIMIT), nft_accept());
    dns_client_add_exit_rules(CHAIN("names"));

    NFT_APPEND(CHAIN("six"), nft_equals(FIELD_PRIORITY, mark), nft_accept());
    /* A query that was not diverted to the forwarder would reach a server that the local network has chosen. */
    NFT_APPEND(CHAIN("six"), nft_device(FIELD_OIFNAME, tun), nft_not(dns), nft_accept());
    NFT_APPEND(CHAIN("six"), nft_device(FIELD_OIFNAME, "rap*"),
               nft_not(nft_device(FIELD_OIFNAME, tun)), nft_accept());
    for (size_t i = 0; i < sizeof dns_ports / sizeof dns_ports[0]; i++) {
        const struct nft_step port = nft_equals(FIELD_DPORT, dns_ports[i]);
        NFT_APPEND(CHAIN("six"), leaves, ipv6, tcp, port, nft_reject_with_reset());
        NFT_APPEND(CHAIN("six"), leaves, ipv6, udp, port, nft_reject());
    }
    return nft_commit();
}

int person_through(unsigned mark)
{
    if (tun[0] == '\0' || me.to.len != 0) {
        return 0;
    }
    if (until_ms == 0) {
        exit_routing_end();     /* those of a killed one */
        person6_use_exit(true); /* first, because the client waits only for the IPv4 rules */
        int rc = exit_routing_update(&me);
        if (rc == 0 && (divert_dns_and_ipv6(mark) != 0 || exit_guard_begin(tun, mark) != 0)) {
            rc = PERSON_FIREWALL;
        }
        if (rc != 0) {
            person6_use_exit(false);
            exit_routing_end();
            return rc;
        }
    }
    until_ms = links_now_ms() + PERSON_THROUGH_MS;
    return 0;
}

static void usual(void)
{
    if (until_ms != 0) {
        until_ms = 0;
        exit_guard_end();
        person6_use_exit(false);
        exit_routing_end();
        nft_flush_chain(CHAIN("names"));
        nft_flush_chain(CHAIN("six"));
        (void)nft_commit();
    }
}

/* What other programs took away of it. */
static void mend(void)
{
    person6_mend();
    if (me.ipv6_only) {
        return;
    }
    links_address_mend(tun, me.address);
    if (me.from.len != 0 && !links_forwards(tun)) {
        (void)links_forward(tun, true);
    }
    if (parts_mend()) {
        (void)fprintf(stderr, "%s: restored a missing tunnel route\n", tun);
    }
    if (me.to.len == 0) {
        (void)links_internet(tun);
        (void)kill_switch_restore(); /* `rap status` reports a failure */
    } else {
        reverse_path_update(number, me.to);
    }
    if (until_ms != 0) {
        (void)exit_routing_update(&me);
    }
}

int person_parts(char *text)
{
    const int rc = number == 0 || me.ipv6_only || links_index(tun) != number ? -ENODEV
                                                                             : parts_set(text);
    return rc != 0 ? rc : exit_guard_update();
}

int person_look(void)
{
    if (number == 0) {
        return -1;
    }
    long long left = until_ms - links_now_ms();
    if (until_ms != 0 && left <= 0) {
        usual();
    }
    if (links_index(tun) == number) {
        mend();
    }
    return until_ms != 0 && left < MEND_MS ? (int)left : MEND_MS;
}

void person_end(void)
{
    reverse_path_end();
    person6_end();
    if (until_ms != 0) {
        usual();
    }
}
