#include "net_helper/exit/leak_filter.h"

#include "net_helper/cidr.h"
#include "net_helper/exit/sockets.h"
#include "net_helper/links6.h"
#include "net_helper/nftables/rule.h"
#include "wire/own_traffic.h"

#include <ctype.h>
#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <netinet/tcp.h>
#include <string.h>

#define IN(filter, name) ((struct nft_name){NFPROTO_INET, (filter)->table, name})
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

#define DNS_PORT 53
#define DNS_OVER_TLS_PORT 853
#define DHCP_SERVER_PORT 67
#define DHCP_CLIENT_PORT 68
#define QUESTION_OFFSET 20 /* after the UDP and DNS headers */
#define ASCII_CASE_BIT 0x20
#define LINK_PREFIX_BITS 64
#define OWN_PREFIX_TIMEOUT_MS 60000
#define FIELD_IP_TOS FIELD_NETWORK(NFPROTO_IPV4, 1, 1)
#define IP_DSCP_MASK 0xfc

/* A base chain, and the chain that disposes of what it blocks. */
struct hook {
    const char *chain, *block;
    bool own_packets;
};

/* Only the output hook can reject, and it does not see the new interface of a packet that NAT or a mark has rerouted.
 * The postrouting hook therefore repeats the checks. */
static const struct hook output = {"output", "refuse", true};
static const struct hook postrouting = {"postrouting", "discard", true};
static const struct hook forward = {"forward", "refuse", false};

static struct nft_step protocol(uint8_t number)
{
    return nft_equals(FIELD_L4PROTO, number);
}

static struct nft_step to_ipv6(uint8_t first, uint8_t second, unsigned bits)
{
    return nft_prefix6(FIELD_IP6_DADDR, (struct in6_addr){.s6_addr = {first, second}}, bits);
}

static void allow_query(struct nft_name chain, const char *name, size_t len)
{
    uint8_t wire[LEAK_FILTER_NAME_MAX + 2] = {0}, mask[sizeof wire];
    struct nft_step steps[sizeof wire / NFT_VALUE_MAX + 5] = {protocol(IPPROTO_UDP),
                                                              nft_equals(FIELD_DPORT, DNS_PORT)};
    size_t count = 2, label = 0;
    memset(mask, UINT8_MAX, sizeof mask);
    for (size_t i = 0; i < len; i++) {
        if (name[i] == '.') {
            label = i + 1;
        } else {
            wire[label]++;
            wire[i + 1] = (uint8_t)name[i];
            mask[i + 1] = isalpha((unsigned char)name[i]) ? (uint8_t)~ASCII_CASE_BIT : UINT8_MAX;
        }
    }
    for (uint32_t at = 0, size = (uint32_t)len + 2; at < size; at += NFT_VALUE_MAX) {
        const uint32_t part = size - at < NFT_VALUE_MAX ? size - at : NFT_VALUE_MAX;
        steps[count++] = nft_masked_bytes(FIELD_TRANSPORT(QUESTION_OFFSET + at, part), mask + at,
                                          wire + at);
    }
    steps[count] = nft_accept();
    nft_add_rule(chain, true, steps);
}

/* IP_TOS sets the priority too, but an IPv4 packet then has a DSCP value. */
static void allow_own_traffic(const struct leak_filter *f, struct nft_name chain)
{
    const struct nft_step priority = nft_equals(FIELD_PRIORITY, f->own_priority);
    NFT_APPEND(chain, priority, nft_masked_equals(FIELD_IP_TOS, IP_DSCP_MASK, 0), nft_accept());
    NFT_APPEND(chain, priority, nft_equals(FIELD_IP6_HOP_LIMIT, OWN_TRAFFIC_HOP_LIMIT),
               nft_accept());
    for (const char *name = f->resolvable_names; name != NULL && *name != '\0';) {
        const size_t len = strcspn(name, " ");
        if (len > 0 && len <= LEAK_FILTER_NAME_MAX) {
            allow_query(chain, name, len);
        }
        name += len + (name[len] == ' ');
    }
}

/* A unique local address in another /64 can belong to a NAT64 prefix. A rule cannot compare two fields, so the prefix of
 * the source passes through a set. */
static void allow_local_network(const struct leak_filter *f, struct nft_name chain)
{
    for (size_t i = 0; i < CIDR_PRIVATE_COUNT; i++) {
        NFT_APPEND(chain, nft_prefix(FIELD_IP_DADDR, cidr_private[i]), nft_accept());
    }
    NFT_APPEND(chain, to_ipv6(0xfe, 0x80, 10), nft_accept());
    NFT_APPEND(chain, to_ipv6(0xff, 0, 8), nft_accept());
    NFT_APPEND(chain, to_ipv6(0xfc, 0, 7), nft_load_prefix6(FIELD_IP6_SADDR, LINK_PREFIX_BITS),
               nft_update(IN(f, "own_prefixes")),
               nft_load_prefix6(FIELD_IP6_DADDR, LINK_PREFIX_BITS),
               nft_lookup(IN(f, "own_prefixes")), nft_accept());
    for (uint32_t type = ND_NEIGHBOR_SOLICIT; type <= ND_NEIGHBOR_ADVERT; type++) {
        NFT_APPEND(chain, protocol(IPPROTO_ICMPV6), nft_equals(FIELD_ICMP_TYPE, type),
                   nft_accept());
    }
    NFT_APPEND(chain, protocol(IPPROTO_UDP), nft_equals(FIELD_SPORT, DHCP_CLIENT_PORT),
               nft_equals(FIELD_DPORT, DHCP_SERVER_PORT), nft_accept());
}

static void add_rules(const struct leak_filter *f, const struct hook *hook)
{
    static const uint16_t dns_ports[] = {DNS_PORT, DNS_OVER_TLS_PORT};
    const struct nft_name chain = IN(f, hook->chain);
    const struct nft_step block = nft_jump(IN(f, hook->block));
    NFT_APPEND(chain, nft_device(FIELD_OIFNAME, "lo"), nft_accept());
    NFT_APPEND(chain, nft_device(FIELD_OIFNAME, "rap*"), nft_accept());
    /* The refusal of a packet from a tunnel's former address has no local destination, and its source reveals the server. */
    NFT_APPEND(chain, nft_ip6_prefix(FIELD_IP6_DADDR, &ip6_tunnel_range),
               nft_jump(IN(f, "discard")));
    if (hook->own_packets) {
        allow_own_traffic(f, chain);
    }
    if (hook == &output) {
        NFT_APPEND(chain, nft_any_bit(FIELD_CT_STATUS, IPS_DST_NAT), nft_accept());
    } else if (hook == &postrouting) {
        NFT_APPEND(chain, nft_not(nft_equals(FIELD_FIB_SADDR_TYPE, RTN_LOCAL)), nft_accept());
    } else { /* this host is also a gateway */
        NFT_APPEND(chain, nft_device(FIELD_IIFNAME, "rap*"), nft_accept());
    }
    for (size_t i = 0; i < COUNT(dns_ports); i++) {
        NFT_APPEND(chain, protocol(IPPROTO_TCP), nft_equals(FIELD_DPORT, dns_ports[i]), block);
        NFT_APPEND(chain, protocol(IPPROTO_UDP), nft_equals(FIELD_DPORT, dns_ports[i]), block);
    }
    allow_local_network(f, chain);

    /* A forged packet can make conntrack take a new connection for a reply. */
    const struct nft_step not_opening = nft_not(
        nft_masked_equals(FIELD_TCP_FLAGS, TH_SYN | TH_ACK, TH_SYN));
    const struct nft_step reply = nft_equals(FIELD_CT_DIRECTION, CT_REPLY);
    NFT_APPEND(chain, nft_not(protocol(IPPROTO_TCP)), reply, nft_accept());
    NFT_APPEND(chain, protocol(IPPROTO_TCP), not_opening, reply, nft_accept());
    if (hook->own_packets) {
        NFT_APPEND(chain, protocol(IPPROTO_TCP), not_opening,
                   nft_member(FIELD_SPORT, IN(f, "server_ports")), nft_accept());
    }
    for (size_t i = 0; i < f->policy_count; i++) {
        const struct part *p = &f->policies[i];
        NFT_APPEND(chain, nft_prefix(FIELD_IP_DADDR, p->is), p->by_tunnel ? block : nft_accept());
    }
    NFT_APPEND(chain, block);
}

void leak_filter_replace(const struct leak_filter *f)
{
    const struct hook *const hooks[] = {&output, &postrouting, &forward};
    for (size_t i = 0; i < COUNT(hooks) - !f->blocks_forwarded; i++) {
        nft_flush_chain(IN(f, hooks[i]->chain));
        add_rules(f, hooks[i]);
    }
}

static void add_server_port(uint16_t port, void *data)
{
    const uint16_t key = htons(port);
    nft_add_element(*(const struct nft_name *)data, &key, sizeof key, 0);
}

void leak_filter_add(const struct leak_filter *f)
{
    /* Conntrack may not know the direction of a connection that is older than these rules, such as an SSH session. */
    struct nft_name server_ports = IN(f, "server_ports");
    nft_add_set(server_ports, &(struct nft_set){.key = NFT_KEY_PORT});
    sockets_list_tcp_listeners(add_server_port, &server_ports);
    nft_add_set(IN(f, "own_prefixes"), &(struct nft_set){.key = NFT_KEY_IPV6,
                                                         .dynamic = true,
                                                         .timeout_ms = OWN_PREFIX_TIMEOUT_MS});

    nft_add_chain(IN(f, "discard"), NULL);
    NFT_APPEND(IN(f, "discard"), nft_counter(), nft_drop());
    nft_add_chain(IN(f, "refuse"), NULL);
    /* A connection that began in the tunnel survives an outage. */
    NFT_APPEND(IN(f, "refuse"), nft_prefix(FIELD_IP_SADDR, INNER), nft_counter(), nft_drop());
    /* A host without a global address gives new connections the tunnel's address too. */
    NFT_APPEND(IN(f, "refuse"), nft_ip6_prefix(FIELD_IP6_SADDR, &ip6_tunnel_range),
               nft_any_bit(FIELD_CT_STATE, CT_KNOWN), nft_counter(), nft_drop());
    NFT_APPEND(IN(f, "refuse"), protocol(IPPROTO_TCP), nft_counter(), nft_reject_with_reset());
    NFT_APPEND(IN(f, "refuse"), nft_counter(), nft_reject());

    nft_add_chain(IN(f, output.chain), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, 0});
    nft_add_chain(IN(f, postrouting.chain), &(struct nft_hook){"filter", NF_INET_POST_ROUTING, 90});
    if (f->blocks_forwarded) {
        nft_add_chain(IN(f, forward.chain), &(struct nft_hook){"filter", NF_INET_FORWARD, 0});
    }
    leak_filter_replace(f);
}

static bool blocks_ipv4(const struct leak_filter *f, uint32_t source, uint32_t destination)
{
    const struct cidr to = {destination, 32};
    if (cidr_is_private(to)) {
        return false;
    }
    if (cidr_is_within((struct cidr){source, 32}, INNER)) {
        return !links_owns(source); /* the address of a tunnel that has closed */
    }
    for (size_t i = 0; i < f->policy_count; i++) {
        if (cidr_is_within(to, f->policies[i].is)) {
            if (!f->policies[i].by_tunnel) {
                return false;
            }
            break;
        }
    }
    return !links_owns(destination);
}

static bool blocks(const struct connection *c, const void *data)
{
    const struct leak_filter *f = data;
    const struct in6_addr *to = &c->destination;
    if ((c->priority == f->own_priority && (c->tos & IP_DSCP_MASK) == 0) ||
        IN6_ARE_ADDR_EQUAL(&c->source, to)) {
        return false;
    }
    if (IN6_IS_ADDR_V4MAPPED(to)) {
        return blocks_ipv4(f, ntohl(c->source.s6_addr32[3]), ntohl(to->s6_addr32[3]));
    }
    if (ip6_prefix_has(&ip6_tunnel_range, c->source.s6_addr)) {
        return !links6_owns(c->source.s6_addr); /* the address of a tunnel that has closed */
    }
    const bool own_unique_local = (to->s6_addr[0] & 0xfe) == 0xfc &&
                                  memcmp(to, &c->source, LINK_PREFIX_BITS / 8) == 0;
    return !own_unique_local && !IN6_IS_ADDR_LOOPBACK(to) && !IN6_IS_ADDR_LINKLOCAL(to) &&
           !IN6_IS_ADDR_MULTICAST(to);
}

void leak_filter_reset_connections(const struct leak_filter *f)
{
    sockets_abort_outgoing(blocks, f);
}
