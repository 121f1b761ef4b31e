#include "net_helper/exit/guard.h"

#include "net_helper/exit/leak_filter.h"
#include "net_helper/nftables/rule.h"

#include <linux/rtnetlink.h>

#define TABLE "rap_exit"
#define IN_TABLE(name) ((struct nft_name){NFPROTO_INET, TABLE, name})
#define UDP_TIMEOUT_MS 180000
#define BEFORE_CONNTRACK (-310)
#define AFTER_OTHER_FILTERS 200

/* A flow is the remote address, the remote port and the local port. */
#define FLOW(v, address, remote_port, local_port) \
    nft_load_word((v)->address, 0), nft_load_word(remote_port, (v)->address.size / 4), \
        nft_load_word(local_port, (v)->address.size / 4 + 1)
#define INCOMING_FLOW(v) FLOW(v, source, FIELD_SPORT, FIELD_DPORT)
#define OUTGOING_FLOW(v) FLOW(v, destination, FIELD_DPORT, FIELD_SPORT)
#define REQUESTS IN_TABLE("udp_requests")
#define REPLIES IN_TABLE("udp_replies")

struct ip_version {
    bool ipv6;
    const char *clients, *tunnelled; /* the names of its sets */
    struct nft_field source, destination;
};

static struct leak_filter filter; /* table NULL: there is none */

/* A UDP server that is bound to all addresses replies from the address that routing selects, which is the tunnel's. These
 * rules restore the address that the client used, and the kernel then routes the reply again. A forged request cannot pull a
 * flow out of the tunnel once the flow has received a packet through it. */
static void add_udp_reply_rules(const char *tunnel, const struct ip_version *v)
{
    const struct nft_name clients = IN_TABLE(v->clients), tunnelled = IN_TABLE(v->tunnelled);
    const struct nft_step udp = nft_equals(FIELD_L4PROTO, IPPROTO_UDP);
    struct nft_set flows = {.key = v->ipv6 ? NFT_KEY_FLOW6 : NFT_KEY_FLOW,
                            .dynamic = true,
                            .timeout_ms = UDP_TIMEOUT_MS};
    nft_add_set(tunnelled, &flows);
    flows.maps_to_ipv4 = !v->ipv6;
    flows.maps_to_ipv6 = v->ipv6;
    nft_add_set(clients, &flows);

    NFT_APPEND(REQUESTS, nft_device(FIELD_IIFNAME, tunnel), udp, INCOMING_FLOW(v),
               nft_update(tunnelled));
    NFT_APPEND(REQUESTS, udp, nft_not(nft_equals(FIELD_CT_DIRECTION, CT_REPLY)),
               nft_not(nft_device(FIELD_IIFNAME, "lo")), nft_not(nft_device(FIELD_IIFNAME, "rap*")),
               nft_equals(FIELD_FIB_DADDR_TYPE, RTN_LOCAL), nft_equals(FIELD_SOCKET_WILDCARD, 1),
               INCOMING_FLOW(v), nft_not(nft_lookup(tunnelled)), INCOMING_FLOW(v),
               nft_load_word(v->destination, NFT_MAP_VALUE_WORD), nft_update_map(clients));

    /* After a change of networks, the host may no longer have the recorded address. A packet from that address would occupy
     * the flow's port in the new NAT router. The rule drops the packet, and the next request records the current address. */
    NFT_APPEND(REPLIES, nft_device(FIELD_OIFNAME, tunnel), udp, OUTGOING_FLOW(v), nft_map(clients),
               v->ipv6 ? nft_rewrite_source6() : nft_rewrite_source(),
               nft_not(nft_equals(FIELD_FIB_SADDR_TYPE, RTN_LOCAL)), OUTGOING_FLOW(v),
               nft_load_word(v->source, NFT_MAP_VALUE_WORD), nft_delete_from_map(clients),
               nft_counter(), nft_drop());
}

static void add_udp_reply_chains(const char *tunnel)
{
    nft_add_chain(REQUESTS, &(struct nft_hook){"filter", NF_INET_LOCAL_IN, AFTER_OTHER_FILTERS});
    nft_add_chain(REPLIES, &(struct nft_hook){"route", NF_INET_LOCAL_OUT, BEFORE_CONNTRACK});
    add_udp_reply_rules(tunnel, &(struct ip_version){false, "udp_clients", "udp_tunnelled",
                                                     FIELD_IP_SADDR, FIELD_IP_DADDR});
    add_udp_reply_rules(tunnel, &(struct ip_version){true, "udp_clients6", "udp_tunnelled6",
                                                     FIELD_IP6_SADDR, FIELD_IP6_DADDR});
}

static int commit_filter(const struct leak_filter *wanted)
{
    const int rc = nft_commit();
    if (rc == 0) {
        filter = *wanted;
        leak_filter_reset_connections(&filter);
    }
    return rc;
}

int exit_guard_begin(const char *tunnel, unsigned own_priority)
{
    struct leak_filter wanted = {.table = TABLE, .own_priority = own_priority};
    wanted.policy_count = parts_policies(&wanted.policies);
    nft_add_owned_table(NFPROTO_INET, TABLE);
    leak_filter_add(&wanted);
    add_udp_reply_chains(tunnel);
    return commit_filter(&wanted);
}

int exit_guard_update(void)
{
    if (filter.table == NULL) {
        return 0;
    }
    filter.policy_count = parts_policies(&filter.policies);
    leak_filter_replace(&filter);
    return commit_filter(&filter);
}

void exit_guard_end(void)
{
    if (filter.table != NULL) {
        filter.table = NULL;
        nft_delete_table(NFPROTO_INET, TABLE);
        (void)nft_commit(); /* a table that remains blocks traffic only until this process exits */
    }
}
