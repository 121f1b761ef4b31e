/* A UDP query passes these chains for each domain N. A match gives it the tunnel's conntrack zone, and `steer` redirects it.
 *
 *   queriesN ── containsN ── endsN ── exempt    the name is a host of the cluster: no match
 *                                  ── the name ends with the domain
 *                                  ── search    the name ends with a search domain
 *
 * Many real names contain the label of a top-level domain. For such a domain, the search domain must follow it directly.
 *
 * A TCP handshake has no name. All TCP queries therefore go to the forwarder, which passes other names on. */
#include "net_helper/dns/rules.h"

#include "net_helper/dns_suffix.h"
#include "wire/dns.h"

#include <stdio.h>

#define DNS_PORT 53
#define NAME_OFFSET (8 + DNS_HEADER_BYTES)
#define OFFSET_MAX 255
#define WITHOUT_CASE 0xdf
#define STEPS_MAX ((SPLIT_DNS_NAME_MAX_BYTES + 2) / NFT_VALUE_MAX + 3)
/* Between the rules for service names and conntrack. A domain with more labels comes earlier, and its zone then stays. */
#define QUERIES_PRIORITY (-250)
/* Before other destination NAT, including that of an exit node. Tunnels come in the order of their numbers. */
#define STEER_PRIORITY (-199)
#define FIELD_IP_TTL FIELD_NETWORK(NFPROTO_IPV4, 8, 1)
#define CHAIN(name) ((struct nft_name){NFPROTO_INET, table, name})

static const uint8_t protocols[] = {IPPROTO_UDP, IPPROTO_TCP};
static char table[IF_NAMESIZE + 8];
static bool installed;

enum position { WHOLE_NAME, ANYWHERE };

static void add_label_matches(struct nft_name chain, const char *name, enum position position,
                              struct nft_step verdict)
{
    uint8_t labels[DNS_ENCODED_NAME_MAX], mask[DNS_ENCODED_NAME_MAX];
    const uint32_t size = (uint32_t)dns_encode_name(name, labels) - (position == ANYWHERE);
    const uint32_t last = position == WHOLE_NAME
                              ? NAME_OFFSET
                              : OFFSET_MAX - (size - 1) / NFT_VALUE_MAX * NFT_VALUE_MAX;
    for (uint32_t i = 0; i < size; i++) {
        mask[i] = labels[i] >= 'a' && labels[i] <= 'z' ? WITHOUT_CASE : UINT8_MAX;
    }
    for (uint32_t offset = NAME_OFFSET; offset <= last; offset++) {
        struct nft_step steps[STEPS_MAX], *step = steps;
        for (uint32_t i = 0; i < size; i += NFT_VALUE_MAX) {
            const uint32_t part = size - i < NFT_VALUE_MAX ? size - i : NFT_VALUE_MAX;
            *step++ = nft_masked_bytes(FIELD_TRANSPORT(offset + i, part), mask + i, labels + i);
        }
        *step++ = verdict;
        *step = (struct nft_step){.emit = NULL};
        nft_add_rule(chain, true, steps);
    }
}

/* The top-level domains share a budget of search domains, because each pair needs more than 200 rules. */
static void add_top_level_retries(struct nft_name chain, const struct split_dns *dns,
                                  const char *domain)
{
    size_t sharing = 0;
    for (size_t i = 0; i < dns->domain_count; i++) {
        sharing += split_dns_is_top_level(dns->domains[i].text);
    }
    for (size_t i = 0; i < dns->search_count && (i + 1) * sharing <= SPLIT_DNS_SEARCH_MAX; i++) {
        char suffix[2 * sizeof dns->search[i].text];
        (void)snprintf(suffix, sizeof suffix, "%.127s.%.127s", domain, dns->search[i].text);
        dns_suffix_add_jumps_below(chain, suffix, CHAIN("match"));
    }
}

static void add_domain(const struct split_dns *dns, size_t number, uint16_t zone)
{
    const char *domain = dns->domains[number].text;
    char queries[32], contains[32], ends[32];
    int32_t priority = QUERIES_PRIORITY;
    for (const char *c = domain; *c != '\0'; c++) {
        priority -= *c == '.';
    }
    (void)snprintf(queries, sizeof queries, "queries%zu", number);
    (void)snprintf(contains, sizeof contains, "contains%zu", number);
    (void)snprintf(ends, sizeof ends, "ends%zu", number);
    nft_add_chain(CHAIN(queries), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, priority});
    nft_add_chain(CHAIN(contains), NULL);
    nft_add_chain(CHAIN(ends), NULL);
    dns_suffix_add_dispatch(CHAIN(queries), CHAIN(contains));
    NFT_APPEND(CHAIN(contains), nft_equals(FIELD_PRIORITY, SPLIT_DNS_PRIORITY), nft_accept());
    add_label_matches(CHAIN(contains), domain, ANYWHERE, nft_jump(CHAIN(ends)));
    NFT_APPEND(CHAIN(ends), nft_jump(CHAIN("exempt")));
    (void)dns_suffix_add_rules(CHAIN(ends), domain, zone); /* the name was validated */
    if (split_dns_is_top_level(domain)) {
        add_top_level_retries(CHAIN(ends), dns, domain);
    } else {
        NFT_APPEND(CHAIN(ends), nft_jump(CHAIN("search")));
    }
}

static void add_udp_rules(const struct split_dns *dns, uint16_t zone, uint16_t port)
{
    nft_add_chain(CHAIN("exempt"), NULL);
    nft_add_chain(CHAIN("search"), NULL);
    nft_add_chain(CHAIN("match"), NULL);
    NFT_APPEND(CHAIN("match"), nft_assign(FIELD_CT_ORIGINAL_ZONE, zone), nft_accept());
    /* systemd-resolved sends an exempt name to the subnet's server too. The forwarder then asks the host's servers. */
    for (size_t i = 0; i < dns->server_count; i++) {
        NFT_APPEND(CHAIN("exempt"), nft_device(FIELD_OIFNAME, "rap*"),
                   nft_equals(FIELD_IP_DADDR, dns->servers[i]), nft_return());
    }
    for (size_t i = 0; i < dns->exempt_count; i++) {
        add_label_matches(CHAIN("exempt"), dns->exempt[i].text, WHOLE_NAME, nft_accept());
    }
    for (size_t i = 0; i < dns->search_count; i++) {
        (void)dns_suffix_add_rules(CHAIN("search"), dns->search[i].text, zone); /* as above */
    }
    for (size_t i = 0; i < dns->domain_count; i++) {
        add_domain(dns, i, zone);
    }
    dns_suffix_add_redirect(CHAIN("steer"), zone, port);
}

static void add_tcp_rules(unsigned tunnel_number, uint16_t port)
{
    const struct nft_step tcp = nft_equals(FIELD_L4PROTO, IPPROTO_TCP);
    const struct nft_step to_dns = nft_equals(FIELD_DPORT, DNS_PORT);
    const struct nft_step forwarded = nft_equals(FIELD_PRIORITY, SPLIT_DNS_PRIORITY);
    const struct nft_step divert = nft_jump(CHAIN("divert"));
    nft_add_chain(CHAIN("divert"), NULL);
    NFT_APPEND(CHAIN("divert"), tcp, nft_dnat_to_ipv6_source(port));
    NFT_APPEND(CHAIN("divert"), tcp, nft_redirect(port));
    NFT_APPEND(CHAIN("steer"), tcp, to_dns, nft_not(forwarded), divert);
    for (unsigned earlier = 0; earlier < tunnel_number; earlier++) {
        const uint32_t hops = SPLIT_DNS_FIRST_HOP_LIMIT + earlier;
        NFT_APPEND(CHAIN("steer"), tcp, to_dns, nft_equals(FIELD_IP_TTL, hops), divert);
        NFT_APPEND(CHAIN("steer"), tcp, to_dns, nft_equals(FIELD_IP6_HOP_LIMIT, hops), divert);
    }
}

/* The forwarder listens on every IPv6 address. Only diverted queries may reach it. */
static void add_guard(uint16_t port)
{
    nft_add_chain(CHAIN("input"), &(struct nft_hook){"filter", NF_INET_LOCAL_IN, 0});
    for (size_t i = 0; i < sizeof protocols; i++) {
        NFT_APPEND(CHAIN("input"), nft_equals(FIELD_NFPROTO, NFPROTO_IPV6),
                   nft_equals(FIELD_L4PROTO, protocols[i]), nft_equals(FIELD_DPORT, port),
                   nft_not(nft_any_bit(FIELD_CT_STATUS, IPS_DST_NAT)), nft_drop());
    }
}

int dns_rules_replace(const char *tunnel, uint16_t port, const struct split_dns *dns)
{
    const unsigned number = split_dns_tunnel_number(tunnel);
    (void)snprintf(table, sizeof table, "rap_dns_%s", tunnel);
    if (installed) {
        nft_delete_table(NFPROTO_INET, table);
    }
    if (port != 0) {
        nft_add_owned_table(NFPROTO_INET, table);
        add_guard(port);
    }
    if (port != 0 && dns->domain_count > 0) {
        nft_add_chain(CHAIN("steer"), &(struct nft_hook){"nat", NF_INET_LOCAL_OUT,
                                                         STEER_PRIORITY + (int32_t)number});
        add_udp_rules(dns, (uint16_t)(DNS_ZONE_SPLIT_DNS + number), port);
        add_tcp_rules(number, port);
    }
    const int rc = nft_commit();
    if (rc == 0) {
        installed = port != 0;
    }
    return rc;
}

void dns_rules_add_ipv6_redirect(struct nft_name nat_chain, uint16_t port)
{
    for (size_t i = 0; i < sizeof protocols; i++) {
        NFT_APPEND(nat_chain, nft_not(nft_device(FIELD_OIFNAME, "lo")),
                   nft_equals(FIELD_L4PROTO, protocols[i]), nft_equals(FIELD_DPORT, DNS_PORT),
                   nft_dnat_to_ipv6_source(port));
    }
}
