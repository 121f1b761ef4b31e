/* The rules name no device and no service. They send a device's packets to the TUN device, where the gateway process
 * decides. That process admits a TCP connection by writing its SYN back, which is the only way to get a conntrack entry
 * that leads to its listener. */
#include "net_helper/gateway/rules.h"

#include "net_helper/nftables/inspect.h"
#include "net_helper/nftables/rule.h"
#include "wire/messages/gateway_host.h"

#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>

#define TABLE "rap_gateway"
#define CHAIN(name) ((struct nft_name){NFPROTO_INET, TABLE, name})
#define GUARD(name) ((struct nft_name){NFPROTO_INET, GATEWAY_GUARD_TABLE, name})
#define PRIORITY_RAW (-300)
#define PRIORITY_BEFORE_DNAT (-110)
#define PRIORITY_FILTER (-10)
#define PRIORITY_FIRST (-100000)
#define PRIORITY_LAST 100000
#define OWN_ADDRESS_MS 60000

#define FROM_DEVICE nft_device(FIELD_IIFNAME, GATEWAY_WIREGUARD)
#define TO_DEVICE nft_device(FIELD_OIFNAME, GATEWAY_WIREGUARD)
#define FROM_TUN nft_device(FIELD_IIFNAME, GATEWAY_TUN)
#define TO_TUN nft_device(FIELD_OIFNAME, GATEWAY_TUN)
#define FROM_EITHER nft_device(FIELD_IIFNAME, GATEWAY_WIREGUARD "*")
#define TO_EITHER nft_device(FIELD_OIFNAME, GATEWAY_WIREGUARD "*")
#define IS_TCP nft_equals(FIELD_L4PROTO, IPPROTO_TCP)
#define IS_TRANSLATED nft_any_bit(FIELD_CT_STATUS, IPS_DST_NAT)
#define IS_UNTRACKED nft_any_bit(FIELD_CT_STATE, NF_CT_STATE_UNTRACKED_BIT)
#define REFUSE nft_jump(CHAIN("refuse"))

static void add_filter(struct nft_name chain, uint32_t hook)
{
    nft_add_chain(chain, &(struct nft_hook){"filter", hook, PRIORITY_FILTER});
}

/* The kernel's WireGuard interface survives a killed rap-net, and the owned table does not. */
static void add_guard(struct nft_step to_listener)
{
    nft_add_table(NFPROTO_INET, GATEWAY_GUARD_TABLE);
    nft_delete_table(NFPROTO_INET, GATEWAY_GUARD_TABLE);
    nft_add_table(NFPROTO_INET, GATEWAY_GUARD_TABLE);
    nft_add_chain(GUARD("input"), &(struct nft_hook){"filter", NF_INET_LOCAL_IN, 0});
    nft_add_chain(GUARD("forward"), &(struct nft_hook){"filter", NF_INET_FORWARD, 0});
    NFT_APPEND(GUARD("input"), FROM_DEVICE, to_listener, IS_TRANSLATED, nft_accept());
    NFT_APPEND(GUARD("input"), FROM_DEVICE, nft_drop());
    NFT_APPEND(GUARD("forward"), FROM_DEVICE, nft_not(TO_TUN), nft_drop());
}

/* WireGuard falls back to the host's primary address when the floating address has moved away, and when it repeats a handshake. A
 * device would roam to that address, and never return to the endpoint in its file. The gateway may therefore only answer. The
 * interface outlives a killed node, so the rule belongs to the guard. */
static void add_roaming_guard(uint16_t port)
{
    nft_add_chain(GUARD("output"), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, 0});
    NFT_APPEND(GUARD("output"), nft_equals(FIELD_L4PROTO, IPPROTO_UDP),
               nft_equals(FIELD_SPORT, port), nft_any_bit(FIELD_CT_STATE, CT_NEW), nft_drop());
}

/* An address of this host may be in a granted subnet, so its packets must reach the TUN device too. The kernel consults
 * the local routing table before any routing rule. The destination therefore waits in the packet's mark during the route
 * lookup. No other chain sees the substitute, and the checksums are valid again afterwards.
 *
 * nft(8) must be able to load what it prints, or a ruleset that an administrator saves would fail at boot. It cannot
 * convert between marks and addresses. So the mark is set from untyped bytes in a chain of its own, and a map converts
 * it back. */
static void add_detour(uint32_t substitute)
{
    const struct nft_name addresses = CHAIN("own_addresses");
    const struct cidr loopback = {0x7f000000, 8}; /* would fill the map */
    nft_add_set(addresses, &(struct nft_set){.key = NFT_KEY_MARK,
                                             .dynamic = true,
                                             .maps_to_ipv4 = true,
                                             .timeout_ms = OWN_ADDRESS_MS});
    nft_add_chain(CHAIN("before_routing"),
                  &(struct nft_hook){"filter", NF_INET_PRE_ROUTING, PRIORITY_LAST});
    nft_add_chain(CHAIN("after_routing"),
                  &(struct nft_hook){"filter", NF_INET_FORWARD, PRIORITY_FIRST});
    nft_add_chain(CHAIN("detour"), NULL);
    NFT_APPEND(CHAIN("before_routing"), FROM_DEVICE, IS_UNTRACKED,
               nft_not(nft_prefix(FIELD_IP_DADDR, loopback)),
               nft_equals(FIELD_FIB_DADDR_TYPE, RTN_LOCAL), nft_jump(CHAIN("detour")));
    NFT_APPEND(CHAIN("detour"), nft_load(FIELD_NETWORK(0, 16, 4)), nft_store(FIELD_MARK));
    NFT_APPEND(CHAIN("detour"), nft_load_word(FIELD_IP_DADDR, NFT_MAP_VALUE_WORD),
               nft_load(FIELD_MARK), nft_update_map(addresses),
               nft_assign(FIELD_IP_DADDR, substitute));
    NFT_APPEND(CHAIN("after_routing"), FROM_DEVICE, nft_equals(FIELD_IP_DADDR, substitute),
               nft_load(FIELD_MARK), nft_map(addresses), nft_store(FIELD_IP_DADDR),
               nft_assign(FIELD_MARK, 0));
}

int gateway_rules_set(const struct gateway_settings *settings, uid_t node_uid)
{
    const struct nft_step to_listener = nft_equals(FIELD_IP_DADDR, settings->services.base);
    const struct nft_step to_services = nft_prefix(FIELD_IP_DADDR, settings->services);
    const struct nft_step to_dns = nft_equals(FIELD_IP_DADDR, settings->devices.base + 1);
    const struct nft_step no_syn = nft_masked_equals(FIELD_TCP_FLAGS, TH_SYN, 0);
    const struct nft_step listener = nft_address(settings->services.base);
    const struct nft_step translate = nft_dnat_with_port((uint16_t)settings->listener_port);

    nft_add_owned_table(NFPROTO_INET, TABLE);
    nft_delete_table(NFPROTO_INET, TABLE);
    nft_add_owned_table(NFPROTO_INET, TABLE);
    nft_add_chain(CHAIN("track"), &(struct nft_hook){"filter", NF_INET_PRE_ROUTING, PRIORITY_RAW});
    nft_add_chain(CHAIN("admit"),
                  &(struct nft_hook){"nat", NF_INET_PRE_ROUTING, PRIORITY_BEFORE_DNAT});
    add_filter(CHAIN("input"), NF_INET_LOCAL_IN);
    add_filter(CHAIN("forward"), NF_INET_FORWARD);
    add_filter(CHAIN("output"), NF_INET_LOCAL_OUT);
    nft_add_chain(CHAIN("refuse"), NULL);
    NFT_APPEND(CHAIN("refuse"), IS_TCP, nft_reject_with_reset());
    NFT_APPEND(CHAIN("refuse"), nft_reject());

    /* A device with an exit node sends its IPv6 here. A host that does not forward IPv6 would drop it silently after this hook. */
    NFT_APPEND(CHAIN("track"), FROM_DEVICE, nft_equals(FIELD_NFPROTO, NFPROTO_IPV6), REFUSE);

    /* Only admitted connections are tracked, so a device cannot fill the conntrack table with other packets. */
    NFT_APPEND(CHAIN("track"), FROM_DEVICE, to_services, IS_TCP, no_syn, nft_accept());
    NFT_APPEND(CHAIN("track"), FROM_DEVICE, to_dns, IS_TCP, no_syn, nft_accept());
    NFT_APPEND(CHAIN("track"), FROM_DEVICE, nft_notrack());
    NFT_APPEND(CHAIN("track"), FROM_TUN, nft_prefix(FIELD_IP_DADDR, settings->devices),
               nft_not(to_dns), nft_notrack());
    NFT_APPEND(CHAIN("admit"), FROM_TUN, to_services, IS_TCP, listener, translate);
    NFT_APPEND(CHAIN("admit"), FROM_TUN, to_dns, IS_TCP, listener, translate);

    NFT_APPEND(CHAIN("input"), FROM_EITHER, to_listener, IS_TRANSLATED, nft_accept());
    NFT_APPEND(CHAIN("input"), FROM_TUN, to_listener, nft_equals(FIELD_CT_DIRECTION, CT_REPLY),
               nft_accept());
    NFT_APPEND(CHAIN("input"), FROM_DEVICE, REFUSE);
    NFT_APPEND(CHAIN("input"), FROM_TUN, nft_drop());
    NFT_APPEND(CHAIN("input"), to_listener, nft_drop());

    /* A device may ignore the MTU of its file, and this host cannot report the real one to a subnet. */
    NFT_APPEND(CHAIN("forward"), FROM_EITHER, NFT_CLAMP_MSS);
    NFT_APPEND(CHAIN("forward"), FROM_DEVICE, TO_TUN, IS_UNTRACKED, nft_accept());
    NFT_APPEND(CHAIN("forward"), FROM_TUN, TO_DEVICE, nft_accept());
    NFT_APPEND(CHAIN("forward"), FROM_DEVICE, REFUSE);
    NFT_APPEND(CHAIN("forward"), FROM_TUN, nft_drop());
    NFT_APPEND(CHAIN("forward"), TO_EITHER, nft_drop());

    NFT_APPEND(CHAIN("output"), TO_DEVICE, IS_TRANSLATED, nft_accept());
    NFT_APPEND(CHAIN("output"), TO_DEVICE, IS_TCP, nft_any_bit(FIELD_TCP_FLAGS, TH_RST),
               nft_accept());
    NFT_APPEND(CHAIN("output"), TO_DEVICE, nft_equals(FIELD_L4PROTO, IPPROTO_ICMP),
               nft_equals(FIELD_ICMP_TYPE, ICMP_DEST_UNREACH), nft_accept());
    NFT_APPEND(CHAIN("output"), TO_DEVICE, nft_equals(FIELD_L4PROTO, IPPROTO_ICMPV6),
               nft_equals(FIELD_ICMP_TYPE, ICMP6_DST_UNREACH), nft_accept());
    NFT_APPEND(CHAIN("output"), TO_TUN, nft_equals(FIELD_SKUID, node_uid), nft_accept());
    NFT_APPEND(CHAIN("output"), TO_TUN, nft_any_bit(FIELD_CT_STATE, CT_KNOWN), nft_accept());
    NFT_APPEND(CHAIN("output"), TO_EITHER, nft_drop());
    add_detour(gateway_detour_address(settings));
    add_guard(to_listener);
    add_roaming_guard((uint16_t)settings->port);
    return nft_commit();
}

int gateway_rules_restore_guard(const struct gateway_settings *settings)
{
    if (nft_chain_exists(GUARD("output"))) {
        return 0;
    }
    add_guard(nft_equals(FIELD_IP_DADDR, settings->services.base));
    add_roaming_guard((uint16_t)settings->port);
    return nft_commit();
}

void gateway_rules_delete_guard(void)
{
    nft_delete_table(NFPROTO_INET, GATEWAY_GUARD_TABLE);
    (void)nft_commit(); /* fails if there is no such table */
}
