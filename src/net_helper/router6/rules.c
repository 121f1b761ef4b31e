#include "net_helper/router6/rules.h"

#include "net_helper/firewall.h"
#include "net_helper/nftables/rule.h"

#include <linux/rtnetlink.h>
#include <string.h>

#define TABLE6 "rap"
#define CHAIN6(name) ((struct nft_name){NFPROTO_IPV6, TABLE6, name})
#define BEFORE_DNAT (-150)

static struct rules6 applied;
static bool has_table6;

static struct nft_step to_prefix6(const struct ip6_prefix *prefix)
{
    return nft_ip6_prefix(FIELD_IP6_DADDR, prefix);
}

static void add_chains6(const char *tun)
{
    const struct nft_step from_tun = nft_device(FIELD_IIFNAME, tun);
    nft_add_owned_table(NFPROTO_IPV6, TABLE6);
    nft_add_chain(CHAIN6("refuse"), NULL);
    nft_add_chain(CHAIN6("local"), &(struct nft_hook){"filter", NF_INET_PRE_ROUTING, BEFORE_DNAT});
    nft_add_chain(CHAIN6("between"), &(struct nft_hook){"filter", NF_INET_FORWARD, -10});
    nft_add_chain(CHAIN6("nat"), &(struct nft_hook){"nat", NF_INET_POST_ROUTING, 99});
    NFT_APPEND(CHAIN6("refuse"), nft_equals(FIELD_L4PROTO, IPPROTO_TCP), nft_counter(),
               nft_reject_with_reset());
    NFT_APPEND(CHAIN6("refuse"), nft_counter(), nft_reject_ipv6_prohibited());
    NFT_APPEND(CHAIN6("nat"), from_tun, nft_masquerade());
}

/* Private IPv4 addresses keep an exit node's clients out of its LAN. The IPv6 addresses of the same hosts are public. */
static void refuse_local_networks(const char *tun, const struct rules6 *rules)
{
    const struct nft_name chain = CHAIN6("local");
    NFT_APPEND(chain, nft_not(nft_device(FIELD_IIFNAME, tun)), nft_accept());
    for (size_t i = 0; i < rules->subnets.count; i++) {
        NFT_APPEND(chain, to_prefix6(&rules->subnets.prefix[i]), nft_accept());
    }
    NFT_APPEND(chain, nft_equals(FIELD_FIB_DADDR_TYPE, RTN_LOCAL), nft_jump(CHAIN6("refuse")));
    for (size_t i = 0; i < rules->local.count; i++) {
        NFT_APPEND(chain, to_prefix6(&rules->local.prefix[i]), nft_jump(CHAIN6("refuse")));
    }
}

static void confine_forwarding(const char *tun, const struct forwarding6_guard *guard)
{
    const struct nft_name chain = CHAIN6("between");
    /* NAT skips a packet that belongs to no connection, which would then leave with its tunnel address. */
    NFT_APPEND(chain, nft_device(FIELD_IIFNAME, tun), nft_any_bit(FIELD_CT_STATE, CT_UNTRACKABLE),
               nft_counter(), nft_drop());
    NFT_APPEND(chain, nft_device(FIELD_IIFNAME, tun), nft_accept());
    NFT_APPEND(chain, nft_device(FIELD_OIFNAME, tun), nft_accept());
    for (size_t i = 0; i < guard->bridges.count; i++) {
        NFT_APPEND(chain, nft_device(FIELD_IIFNAME, guard->bridges.name[i]),
                   nft_device(FIELD_OIFNAME, guard->bridges.name[i]), nft_accept());
    }
    for (size_t i = 0; i < guard->devices.count; i++) {
        NFT_APPEND(chain, nft_device(FIELD_IIFNAME, guard->devices.name[i]), nft_counter(),
                   nft_drop());
    }
    if (guard->all_devices) {
        NFT_APPEND(chain, nft_counter(), nft_drop());
    }
}

static bool same_prefixes(const struct prefix6_set *a, const struct prefix6_set *b)
{
    return a->count == b->count &&
           memcmp(a->prefix, b->prefix, a->count * sizeof a->prefix[0]) == 0;
}

static bool same_devices(const struct device_set *a, const struct device_set *b)
{
    bool same = a->count == b->count;
    for (size_t i = 0; same && i < a->count; i++) {
        same = strcmp(a->name[i], b->name[i]) == 0;
    }
    return same;
}

static bool same_rules(const struct rules6 *a, const struct rules6 *b)
{
    return a->exit_node == b->exit_node && a->guard.all_devices == b->guard.all_devices &&
           same_prefixes(&a->subnets, &b->subnets) && same_prefixes(&a->local, &b->local) &&
           same_devices(&a->guard.devices, &b->guard.devices) &&
           same_devices(&a->guard.bridges, &b->guard.bridges);
}

int rules6_apply(const char *tun, const struct rules6 *rules)
{
    const bool wanted = rules->exit_node || rules->subnets.count > 0;
    if (wanted ? has_table6 && same_rules(rules, &applied) : !has_table6) {
        return 0;
    }
    nft_flush_chain(FIREWALL_ALLOWED6);
    if (!wanted) {
        nft_delete_table(NFPROTO_IPV6, TABLE6);
    } else {
        if (!has_table6) {
            add_chains6(tun);
        }
        nft_flush_chain(CHAIN6("local"));
        nft_flush_chain(CHAIN6("between"));
        confine_forwarding(tun, &rules->guard);
    }
    for (size_t i = 0; i < rules->subnets.count; i++) {
        NFT_APPEND(FIREWALL_ALLOWED6, to_prefix6(&rules->subnets.prefix[i]), nft_accept());
    }
    if (rules->exit_node) {
        NFT_APPEND(FIREWALL_ALLOWED6, to_prefix6(&ip6_internet), nft_accept());
        refuse_local_networks(tun, rules);
    }
    const int rc = nft_commit();
    if (rc == 0) {
        applied = *rules;
        has_table6 = wanted;
    }
    return rc;
}
