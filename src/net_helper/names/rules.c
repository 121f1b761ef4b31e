#include "net_helper/names/rules.h"

#include "net_helper/dns_suffix.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#define TABLE "rap_names"
#define CHAIN(name) ((struct nft_name){NFPROTO_INET, TABLE, name})
#define PRIORITY_RAW (-300)
#define PRIORITY_BEFORE_DNAT (-110) /* an exit node's rules translate all other queries at -100 */
#define FIRST_USER_ZONE 7500
#define CHAIN_NAME_BYTES 24

#define IS_TCP nft_equals(FIELD_L4PROTO, IPPROTO_TCP)
#define IS_UDP nft_equals(FIELD_L4PROTO, IPPROTO_UDP)
/* Only the first packet of a connection is checked, so connections that are older than the table stay open. */
#define IS_SYN nft_masked_equals(FIELD_TCP_FLAGS, TH_SYN | TH_ACK, TH_SYN)
#define TO_SERVICES nft_prefix(FIELD_IP_DADDR, (struct cidr){NAMES_NETWORK, NAMES_NETWORK_BITS})

static struct nft_name slot_chain(const char *kind, size_t slot, char name[CHAIN_NAME_BYTES])
{
    (void)snprintf(name, CHAIN_NAME_BYTES, "%s_%zu", kind, slot);
    return CHAIN(name);
}

void names_rules_create(void)
{
    nft_add_owned_table(NFPROTO_INET, TABLE);
    nft_delete_table(NFPROTO_INET, TABLE);
    nft_add_owned_table(NFPROTO_INET, TABLE);
    nft_add_chain(CHAIN("queries"), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, PRIORITY_RAW});
    nft_add_chain(CHAIN("steer"),
                  &(struct nft_hook){"nat", NF_INET_LOCAL_OUT, PRIORITY_BEFORE_DNAT});
    nft_add_chain(CHAIN("output"), &(struct nft_hook){"filter", NF_INET_LOCAL_OUT, 0});
    nft_add_chain(CHAIN("input"), &(struct nft_hook){"filter", NF_INET_LOCAL_IN, 0});
    nft_add_chain(CHAIN("suffixes"), NULL);
    nft_add_chain(CHAIN("zones"), NULL);
    nft_add_chain(CHAIN("guard"), NULL);
    nft_add_chain(CHAIN("refuse"), NULL);

    dns_suffix_add_dispatch(CHAIN("queries"), CHAIN("suffixes"));
    NFT_APPEND(CHAIN("output"), IS_TCP, IS_SYN, nft_jump(CHAIN("guard")));
    NFT_APPEND(CHAIN("output"), nft_not(IS_TCP), nft_any_bit(FIELD_CT_STATE, CT_NEW),
               nft_jump(CHAIN("guard")));
    NFT_APPEND(CHAIN("refuse"), IS_TCP, nft_reject_with_reset());
    NFT_APPEND(CHAIN("refuse"), nft_reject());
}

/* A resolver that gets no address for db1.rap also tries db1.rap.DOMAIN. A host that is itself called "rap" or
 * rap.DOMAIN is not a service name. */
void names_rules_set_suffixes(const struct search_suffixes *search)
{
    nft_flush_chain(CHAIN("suffixes"));
    dns_suffix_add_jumps_below(CHAIN("suffixes"), NAMES_DOMAIN, CHAIN("zones"));
    for (size_t i = 0; i < search->count; i++) {
        dns_suffix_add_jumps_below(CHAIN("suffixes"), search->names[i], CHAIN("zones"));
    }
}

void names_rules_set_services(size_t slot, uint16_t tcp_port, const struct names_service *services,
                              size_t count)
{
    char names[2][CHAIN_NAME_BYTES];
    const struct nft_name redirects = slot_chain("services", slot, names[0]);
    const struct nft_name refusals = slot_chain("addresses", slot, names[1]);
    nft_add_chain(redirects, NULL);
    nft_add_chain(refusals, NULL);
    nft_flush_chain(redirects);
    nft_flush_chain(refusals);
    for (const struct names_service *s = services; s < services + count; s++) {
        const struct nft_step to_address = nft_equals(FIELD_IP_DADDR, s->address);
        if (s->port != 0) {
            NFT_APPEND(redirects, to_address, IS_TCP, nft_equals(FIELD_DPORT, s->port),
                       nft_redirect(tcp_port));
        }
        NFT_APPEND(refusals, to_address, nft_jump(CHAIN("refuse")));
    }
}

/* Each user has a zone. In a shared zone, a query could follow the conntrack entry that another user's query left for
 * the same source port. */
static void add_route(size_t slot, const struct names_route *r)
{
    char name[CHAIN_NAME_BYTES];
    const uint16_t zone = (uint16_t)(FIRST_USER_ZONE + slot);
    const struct nft_step from_user = nft_equals(FIELD_SKUID, r->uid);
    if (r->active) {
        NFT_APPEND(CHAIN("zones"), from_user, nft_assign(FIELD_CT_ORIGINAL_ZONE, zone),
                   nft_accept());
        dns_suffix_add_redirect(CHAIN("steer"), zone, r->dns_port);
        NFT_APPEND(CHAIN("steer"), TO_SERVICES, IS_TCP, IS_SYN, from_user,
                   nft_jump(slot_chain("services", slot, name)));
    }
    dns_suffix_add_guard(CHAIN("input"), zone, r->dns_port);
    /* The guard runs after the redirect, so it also stops a connection that reuses a conntrack entry of the user. */
    NFT_APPEND(CHAIN("guard"), nft_equals(FIELD_IP_DADDR, INADDR_LOOPBACK), IS_TCP,
               nft_equals(FIELD_DPORT, r->tcp_port),
               r->active ? nft_not(from_user) : nft_equals(FIELD_NFPROTO, NFPROTO_IPV4),
               nft_jump(CHAIN("refuse")));
    /* The user holds DNS sockets that belong to this process. They may only send replies. */
    NFT_APPEND(CHAIN("guard"), IS_UDP, nft_equals(FIELD_TRANSPORT(0, 2), r->dns_port),
               nft_equals(FIELD_SKUID, geteuid()), nft_drop());
    /* After a shutdown, the listener could open a connection under this process's uid. */
    NFT_APPEND(CHAIN("guard"), IS_TCP, nft_equals(FIELD_TRANSPORT(0, 2), r->tcp_port),
               nft_equals(FIELD_SKUID, geteuid()), nft_equals(FIELD_IP_SADDR, INADDR_LOOPBACK),
               nft_jump(CHAIN("refuse")));
    NFT_APPEND(CHAIN("guard"), TO_SERVICES, nft_jump(slot_chain("addresses", slot, name)));
}

void names_rules_set_routes(const struct names_route routes[NAMES_USERS_MAX],
                            uint16_t nxdomain_port)
{
    nft_flush_chain(CHAIN("zones"));
    nft_flush_chain(CHAIN("steer"));
    nft_flush_chain(CHAIN("guard"));
    nft_flush_chain(CHAIN("input"));
    NFT_APPEND(CHAIN("input"), nft_not(IS_UDP), nft_accept());
    for (size_t slot = 0; slot < NAMES_USERS_MAX; slot++) {
        if (routes[slot].dns_port != 0) {
            add_route(slot, &routes[slot]);
        }
    }
    NFT_APPEND(CHAIN("zones"), nft_assign(FIELD_CT_ORIGINAL_ZONE, DNS_ZONE_SERVICE_NAMES),
               nft_accept());
    dns_suffix_add_redirect(CHAIN("steer"), DNS_ZONE_SERVICE_NAMES, nxdomain_port);
    dns_suffix_add_guard(CHAIN("input"), DNS_ZONE_SERVICE_NAMES, nxdomain_port);
}
