/* What others ask of networks behind nodes. */
#ifndef RAP_AUTHORITY_NOUN_VPN_H
#define RAP_AUTHORITY_NOUN_VPN_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "wire/ip6_prefix.h"
#include "wire/split_dns.h"

/* The other nodes that may lead to a network which ?1 may lead to: they ask each other. */
#define FSM_SQL_VPN_PEERS                                                                      \
    "SELECT DISTINCT o.node_id FROM egress_pool_members o WHERE o.node_id <> ?1 AND o.pool_id IN" \
    " (SELECT r.egress_pool_id FROM vpn_connections v JOIN organization_resources r ON r.id ="  \
    " v.id JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id WHERE m.node_id = ?1)"   \
    " ORDER BY o.node_id"

/* told.c: who may lead there, by the network or by the pool of its nodes. */
int fsm_vpn_config(struct fsm_ctx *x, const char *vpn_id);
int fsm_vpn_pool_config(struct fsm_ctx *x, const char *pool_id);
/* Refused when the resource is a network: where it is and who leads there are changed by commands of their own. */
int fsm_vpn_is_none(struct fsm_ctx *x, const char *resource_id, const char *name);
/* Refused when the pool, which has so many nodes, is a network's and has no room for another. From LEVEL_29 on. */
int fsm_vpn_has_room(struct fsm_ctx *x, const char *pool_id, const char *name, int64_t count);
/* Refused when a node of that pool's network leads to another one whose hosts have the same addresses: it knows one way there. */
int fsm_vpn_is_apart(struct fsm_ctx *x, const char *pool_id);
/* A new epoch may begin with older rows than nodes have seen, and nodes ignore a token below one that they know. */
int fsm_vpn_new_epoch(struct fsm_ctx *x);
/* Nodes that may lead to the same network as this one get a new configuration: they have to know its address. */
int fsm_vpn_peer(struct fsm_ctx *x, const char *node_id);

/* Adds an audit event with the network's settings. */
int fsm_vpn_audit(struct fsm_ctx *x, const char *event, const char *vpn_id);
/* The same, and answers with the network. */
int fsm_vpn_report(struct fsm_ctx *x, const char *event, const char *vpn_id);

/* vpn_router.c. Refuses a node that lacks the role for a subnet or exit of this organization ("": of none). */
int fsm_vpn_check_router(struct fsm_ctx *x, const char *node_id, const char *name, bool internet,
                         const char *organization);
/* Finds a host by its name or id, and checks it in the same way. */
int fsm_vpn_find_router(struct fsm_ctx *x, struct blob text, bool internet,
                        const char *organization, struct uuid *ret);
/* Returns 1 if fsm_vpn_check_router would accept the node. Needs level 30. */
int vpn_node_may_route(struct db *db, const char *node_id, bool internet, const char *organization);

/* vpn_exit.c. Whether the network with this id or pool is a public subnet that shares a node with an exit. */
int vpn_restricts_exit(struct db *state, const char *id, bool *ret);

/* vpn_dns.c. Validates and stores the lists of a vpn_dns_set. Does nothing below LEVEL_30. */
int fsm_vpn_dns_update(struct fsm_ctx *x, const char *vpn_id, struct mp_list servers,
                       struct mp_list domains, struct mp_list search);
/* The settings as leases and gateways receive them. Both parts are empty if the subnet has none. */
int fsm_vpn_dns_parts(struct db *state, unsigned level, const char *vpn_id,
                      struct split_dns_parts *ret);

/* Applies a vpn_dns_set. The caller must call grant_rules_check_ipv6 afterwards, which a plan does after its last request. */
int fsm_vpn_change_settings(struct fsm_ctx *x, const struct vpn_dns_set *b);

/* vpn_ipv6.c. The subnet's IPv6 prefix, or "". At any level. */
int fsm_vpn_network6(struct db *state, const char *vpn_id, char out[IP6_PREFIX_TEXT_MAX]);
/* Validates and stores the prefix. "" keeps the stored one, and "none" removes it. */
int fsm_vpn_ipv6_update(struct fsm_ctx *x, const char *vpn_id, struct blob text);
/* Warns if the subnet has both an IPv6 prefix and a restricting route policy. */
int fsm_vpn_warn_of_unrestricted_ipv6(struct fsm_ctx *x, const char *vpn_id);
/* Refuses the options that a subnet without an IPv4 prefix cannot have. */
int fsm_vpn_check_ipv6_only(struct fsm_ctx *x, const struct vpn_create *b);
/* The judge of vpn_create. */
struct prepare;
int vpn_judge_families(struct prepare *p, const void *body);

/* vpn_route.c. The route policies of a network; from LEVEL_29 on. */
struct vpn_routes;
int fsm_vpn_routes(struct db *state, const char *vpn_id, struct vpn_routes *ret);

/* vpn_join.c. Writes a list of texts: what keeps the hosts of one network from another that they are granted. id: of a grant, a network,
 * or the pool of its nodes. From LEVEL_29 on. */
int fsm_vpn_warnings(struct db *state, const char *id, struct mp_writer *w, uint32_t *ret_count);
/* As fsm_doc_put; from LEVEL_29 on with that list as "warnings", unless it is empty. */
int fsm_vpn_put_warned(struct fsm_ctx *x, const char *sql, const char *id);
/* Refused when the grant, which is for one resource, leads the hosts of a network to addresses that they have themselves. */
int fsm_vpn_can_join(struct fsm_ctx *x, const char *grant_id);

extern const struct rows rows_vpns;

#endif
