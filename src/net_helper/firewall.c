#include "net_helper/firewall.h"

#include "net_helper/cidr.h"
#include "net_helper/nftables/inspect.h"
#include "net_helper/nftables/rule.h"
#include "net_helper/request.h"

#include <arpa/inet.h>
#include <linux/netfilter_arp.h>
#include <linux/rtnetlink.h>
#include <netinet/ip_icmp.h>
#include <stdio.h>
#include <sys/random.h>

#define TABLE "rap"
#define INET(name) ((struct nft_name){NFPROTO_INET, TABLE, name})
#define ARP(name) ((struct nft_name){NFPROTO_ARP, TABLE, name})
#define HOOK(type, number, priority) (&(struct nft_hook){type, number, priority})

#define ANY_TUNNEL "rap*"
#define DNS_PORT 53
#define SEEN_MS (5 * 60 * 1000)
#define FIELD_ICMP_QUOTED_DADDR FIELD_TRANSPORT(24, 4)

static bool node_resolves;
static uint16_t node_dns_port;

static struct nft_step from(const char *device)
{
    return nft_device(FIELD_IIFNAME, device);
}

static struct nft_step out_of(const char *device)
{
    return nft_device(FIELD_OIFNAME, device);
}

static struct nft_step to(struct cidr network)
{
    return nft_prefix(FIELD_IP_DADDR, network);
}

static struct nft_step to_host(uint32_t address)
{
    return nft_equals(FIELD_IP_DADDR, address);
}

static struct nft_step unsolicited(void)
{
    return nft_not(nft_any_bit(FIELD_CT_STATE, CT_KNOWN));
}

static struct nft_step in_zone(const struct led *l)
{
    return nft_assign(FIELD_CT_ZONE, l->zone);
}

unsigned firewall_new_zone(void)
{
    uint16_t zone = 0;
    (void)!getrandom(&zone, sizeof zone, 0);
    return zone == 0 ? 1 : zone;
}

static uint32_t mask_of(struct cidr network)
{
    return network.len == 32 ? UINT32_MAX : ~(UINT32_MAX >> network.len);
}

/* The network by the addresses that clients use for it. */
static struct cidr as_seen(const struct led *l)
{
    return (struct cidr){l->as != 0 ? l->as : l->network.base, l->network.len};
}

#define DROP(chain, ...) NFT_APPEND(chain, __VA_ARGS__, nft_counter(), nft_drop())

/* People reach the network, and are not reached from there: only answers go to them. The chain nat comes before those of the host,
 * for answers to an address that those chose would not be found in the network's zone.
 *
 * The chain output applies the same rule to programs of this host. The chain ingress drops every packet from the tunnel that
 * the chain allowed does not accept. It runs before NAT, so that ports that a container publishes stay reachable. */
int firewall_begin(const char *tun)
{
    const struct nft_set addresses = {.key = NFT_KEY_IPV4};
    const struct nft_set seen = {.key = NFT_KEY_IPV4, .dynamic = true, .timeout_ms = SEEN_MS};

    nft_add_owned_table(NFPROTO_INET, TABLE);
    nft_add_set(INET("alive"), &(struct nft_set){.key = NFT_KEY_DEVICE});
    nft_add_set(INET("here"), &addresses);
    nft_add_set(INET("asked"), &seen);
    nft_add_set(INET("answered"), &seen);
    nft_add_chain(INET("forward"), HOOK("filter", NF_INET_FORWARD, -10));
    nft_add_chain(INET("output"), HOOK("filter", NF_INET_LOCAL_OUT, -10));
    nft_add_chain(INET("allowed"), NULL);
    nft_add_chain(FIREWALL_ALLOWED6, NULL);
    nft_add_chain(INET("ingress"), HOOK("filter", NF_INET_PRE_ROUTING, -310));
    nft_add_chain(INET("input"), HOOK("filter", NF_INET_LOCAL_IN, -10));
    nft_add_chain(INET("nat"), HOOK("nat", NF_INET_POST_ROUTING, 99));
    nft_add_chain(INET("zones"), HOOK("filter", NF_INET_PRE_ROUTING, -300));
    nft_add_chain(INET("own"), HOOK("filter", NF_INET_LOCAL_OUT, -300));
    nft_add_chain(INET("between"), HOOK("filter", NF_INET_FORWARD, -10));
    nft_add_chain(INET("names"), HOOK("nat", NF_INET_PRE_ROUTING, -100));

    DROP(INET("forward"), from(tun), nft_not(nft_member(FIELD_IIFNAME, INET("alive"))));
    DROP(INET("forward"), out_of(tun), nft_not(nft_member(FIELD_OIFNAME, INET("alive"))));
    DROP(INET("forward"), out_of(tun), unsolicited());
    NFT_APPEND(INET("forward"), from(tun), NFT_CLAMP_MSS);
    NFT_APPEND(INET("forward"), out_of(tun), NFT_CLAMP_MSS);
    DROP(INET("output"), out_of(tun), unsolicited());
    NFT_APPEND(INET("ingress"), from(tun), nft_prefix(FIELD_IP_SADDR, INNER),
               nft_jump(INET("allowed")));
    NFT_APPEND(INET("ingress"), from(tun), nft_ip6_prefix(FIELD_IP6_SADDR, &ip6_tunnel_range),
               nft_jump(FIREWALL_ALLOWED6));
    DROP(INET("ingress"), from(tun));

    nft_add_owned_table(NFPROTO_ARP, TABLE);
    nft_add_set(ARP("alive"), &addresses);
    nft_add_chain(ARP("input"), HOOK("filter", NF_ARP_IN, 0));
    nft_add_chain(ARP("output"), HOOK("filter", NF_ARP_OUT, 0));
    return nft_commit();
}

/* Within 198.18.0.0/15, which no network may have. */
static uint32_t token_of(const struct led *l)
{
    return 0xc6130000u | l->zone;
}

void firewall_announce(const struct led *l)
{
    (void)links_ask_who(l->device, token_of(l));
}

/* Its hosts would reach all that this host does, and a partner's this host itself: only tunnels lead on, and what they may is
 * checked there. That to a partner is none of them. Bridges pass packets of one device on to the same. */
static void guard_device(const char *device)
{
    const struct nft_step ipv4 = nft_equals(FIELD_NFPROTO, NFPROTO_IPV4);
    DROP(INET("between"), ipv4, from(device), nft_not(out_of(device)), nft_not(out_of(ANY_TUNNEL)));
    DROP(INET("between"), ipv4, from(device), out_of(LINKS_PEER "*"));
}

static void guard(const struct led *l)
{
    if (l->guarded) {
        guard_device(l->device);
    }
    for (size_t i = 0; i < LED_MORE_MAX; i++) {
        if (l->more[i].guarded) {
            guard_device(l->more[i].name);
        }
    }
    if (l->peer) {
        DROP(INET("input"), from(l->device), unsolicited());
    }
}

/* Lets packets from the tunnel reach this network. */
static void allow_destination(const char *tun, const struct led *l)
{
    if (l->network.len == 0) {
        struct nft_step public_address[CIDR_PRIVATE_COUNT + 2] = {{.emit = NULL}};
        for (size_t i = 0; i < CIDR_PRIVATE_COUNT; i++) {
            public_address[i] = nft_not(to(cidr_private[i]));
        }
        public_address[CIDR_PRIVATE_COUNT] = nft_accept();
        NFT_APPEND(INET("allowed"), to_host(TUNNEL_DNS), nft_accept());
        nft_add_rule(INET("allowed"), true, public_address);
        return;
    }
    NFT_APPEND(INET("allowed"), to(as_seen(l)), nft_accept());
    if (l->as != 0) {
        /* NAT skips a packet that belongs to no connection, which would then go to the unmapped address. */
        DROP(INET("between"), from(tun), to(as_seen(l)),
             nft_any_bit(FIELD_CT_STATE, CT_UNTRACKABLE));
    }
}

/* What people send to this host itself stays out of the network's zone, for answers of a container that has the port come by another
 * device, and would not be found there. Of a mapped network that is not known yet, so this host's answers go into the zone. */
static void sort_people(const char *tun, const struct led *l)
{
    if (l->as != 0) {
        NFT_APPEND(INET("names"), from(tun), to(as_seen(l)),
                   nft_load_masked(FIELD_IP_DADDR, ~mask_of(l->network), l->network.base),
                   nft_dnat());
    }
    if (l->address != 0 && l->as != 0) {
        NFT_APPEND(INET("zones"), from(tun), to(as_seen(l)), in_zone(l));
        NFT_APPEND(INET("own"), out_of(tun), nft_prefix(FIELD_IP_SADDR, l->network), in_zone(l));
    } else if (l->address != 0) {
        NFT_APPEND(INET("zones"), from(tun), to(l->network),
                   nft_not(nft_equals(FIELD_FIB_DADDR_TYPE, RTN_LOCAL)), in_zone(l));
        /* Packets to the shared address are in the zone. Its replies must be too, or the chain output drops them. */
        NFT_APPEND(INET("own"), out_of(tun), nft_equals(FIELD_IP_SADDR, l->address), in_zone(l));
    }
}

/* Answers come to people's own addresses, and belong into the zone of their questions. So does what a router on the way says of a
 * question, whose destination is 24 bytes into that message. The snat changes nothing, and keeps later chains from doing so.
 * `rap doctor` reads the two sets and the comment. */
static void leave_bare(const char *tun, const struct led *l)
{
    static const uint8_t icmp_errors[] = {ICMP_DEST_UNREACH, ICMP_TIME_EXCEEDED};
    const uint32_t mask = mask_of(l->network);
    char address[INET_ADDRSTRLEN], comment[INET_ADDRSTRLEN + 8];
    (void)inet_ntop(AF_INET, &(struct in_addr){htonl(l->address)}, address, sizeof address);
    (void)snprintf(comment, sizeof comment, "back by %s", address);
    NFT_APPEND(INET("nat"), from(tun), to(l->network), nft_load_masked(FIELD_IP_DADDR, mask, 0),
               nft_update(INET("asked")), nft_load(FIELD_IP_SADDR), nft_snat(),
               nft_comment(comment));
    NFT_APPEND(INET("zones"), nft_not(from(ANY_TUNNEL)), nft_prefix(FIELD_IP_SADDR, l->network),
               to(INNER), in_zone(l), nft_load_masked(FIELD_IP_SADDR, mask, 0),
               nft_update(INET("answered")));
    for (size_t i = 0; i < sizeof icmp_errors; i++) {
        NFT_APPEND(INET("zones"), nft_not(from(ANY_TUNNEL)), to(INNER),
                   nft_equals(FIELD_L4PROTO, IPPROTO_ICMP),
                   nft_equals(FIELD_ICMP_TYPE, icmp_errors[i]),
                   nft_prefix(FIELD_ICMP_QUOTED_DADDR, l->network), in_zone(l));
    }
}

/* The rules for the address that moves between the gateways of a network. */
static void share_address(const struct led *l)
{
    const struct nft_step is_here = nft_member(FIELD_IP_DADDR, INET("here"));
    DROP(INET("input"), to_host(l->address), nft_equals(FIELD_L4PROTO, IPPROTO_TCP), unsolicited());
    NFT_APPEND(INET("zones"), to_host(l->address), is_here, in_zone(l));
    NFT_APPEND(INET("zones"), to_host(l->address), nft_not(is_here), nft_notrack());
    DROP(ARP("input"), nft_equals(FIELD_ARP_DADDR, l->address),
         nft_not(nft_member(FIELD_ARP_DADDR, ARP("alive"))));
    NFT_APPEND(ARP("output"), nft_equals(FIELD_ARP_DADDR, token_of(l)),
               nft_assign(FIELD_ARP_SADDR, l->address), nft_assign(FIELD_ARP_DADDR, l->address));
}

static void translate_subnet(const char *tun, const struct led *l)
{
    sort_people(tun, l);
    if (l->address == 0) {
        NFT_APPEND(INET("nat"), from(tun), to(l->network), nft_masquerade());
        return;
    }
    if (l->bare) {
        leave_bare(tun, l);
    } else {
        NFT_APPEND(INET("nat"), from(tun), to(l->network), nft_address(l->address), nft_snat());
    }
    share_address(l);
}

bool firewall_set_dns_port(const char *text)
{
    unsigned port;
    if (!request_number(text, UINT16_MAX, &port) || (port != 0 && port < IPPORT_RESERVED)) {
        return false;
    }
    node_resolves = true;
    node_dns_port = (uint16_t)port;
    return true;
}

bool firewall_node_resolves(void)
{
    return node_resolves;
}

/* ufw drops input by default, so a server outside this host is the better choice there. The chain ingress keeps clients from
 * sending to loopback addresses themselves. */
static void redirect_tcp_dns_to_node(const char *tun, const struct led *l)
{
    const struct nft_name iptables_input = {NFPROTO_IPV4, "filter", "INPUT"};
    if (node_dns_port != 0 && (l->names == 0 || nft_chain_drops(iptables_input) <= 0) &&
        links_route_localnet(tun) == 0) {
        NFT_APPEND(INET("names"), from(tun), to_host(TUNNEL_DNS),
                   nft_equals(FIELD_L4PROTO, IPPROTO_TCP), nft_equals(FIELD_DPORT, DNS_PORT),
                   nft_address(INADDR_LOOPBACK), nft_dnat_with_port(node_dns_port));
    }
}

static void translate_internet(const char *tun, const struct led *l)
{
    static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP};
    /* The server of names may be in another network, whose zone these questions are not in. */
    NFT_PREPEND(INET("nat"), from(tun), nft_equals(FIELD_CT_ORIGINAL_IP_DADDR, TUNNEL_DNS),
                nft_masquerade());
    NFT_APPEND(INET("nat"), from(tun), nft_masquerade());
    redirect_tcp_dns_to_node(tun, l);
    for (size_t i = 0; l->names != 0 && i < sizeof protocols; i++) {
        NFT_APPEND(INET("names"), from(tun), to_host(TUNNEL_DNS),
                   nft_equals(FIELD_L4PROTO, protocols[i]), nft_equals(FIELD_DPORT, DNS_PORT),
                   nft_address(l->names), nft_dnat());
    }
}

/* In one transaction. A frozen node does not answer for an address that another one has by now. Packets of connections that this host has never seen get no answer of its own: they belong to one that
 * another node led until now, and whose other end is about to speak. What this host remembers of connections from the last time that it
 * led there is old, so each time has a zone of its own; and what it only passes on to the node that has the address by now is not
 * remembered at all, or it would take the port of a connection that comes back. */
int firewall_set(const char *tun, const struct led *led, size_t count)
{
    const struct nft_name rebuilt[] = {INET("nat"),     INET("input"),   INET("zones"),
                                       INET("names"),   INET("between"), INET("own"),
                                       INET("allowed"), ARP("input"),    ARP("output")};
    for (size_t i = 0; i < sizeof rebuilt / sizeof rebuilt[0]; i++) {
        nft_flush_chain(rebuilt[i]);
    }
    for (size_t i = 0; i < count; i++) {
        guard(&led[i]);
        allow_destination(tun, &led[i]);
        if (led[i].network.len != 0) {
            translate_subnet(tun, &led[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (led[i].network.len == 0) { /* the last rules: it is everywhere */
            translate_internet(tun, &led[i]);
        }
    }
    return nft_commit();
}

/* An element that is there keeps its old end: so it is replaced, in one transaction. */
static void renew(struct nft_name set, const void *key, size_t size, unsigned ms)
{
    nft_add_element(set, key, size, 0);
    nft_delete_element(set, key, size);
    if (ms > 0) {
        nft_add_element(set, key, size, ms);
    }
}

static void renew_address(uint32_t address, unsigned ms)
{
    const uint32_t key = htonl(address);
    if (address != 0) {
        renew(ARP("alive"), &key, sizeof key, ms);
        renew(INET("here"), &key, sizeof key, ms);
    }
}

int firewall_alive(const char *tun, unsigned tun_ms, uint32_t address, unsigned ms)
{
    char key[IF_NAMESIZE] = "";
    (void)snprintf(key, sizeof key, "%s", tun);
    renew_address(address, ms);
    renew(INET("alive"), key, sizeof key, tun_ms);
    return nft_commit();
}

int firewall_left(uint32_t address)
{
    renew_address(address, 0);
    return nft_commit();
}
