/* The statements that select a network as the API shows it. */
#ifndef RAP_AUTHORITY_NOUN_VPN_SQL_H
#define RAP_AUTHORITY_NOUN_VPN_SQL_H

#include "wire/messages/vpn_msg.h"

#define VPN_COLUMNS(network, more)                                                                  \
    "SELECT v.id, v.cluster_id, r.name, " network " AS network, v.address, v.peer,"               \
    " r.credential_ref, coalesce(v.desired_state, 'enabled') AS desired_state, v.real_network,"  \
    " coalesce(v.nat, 'on') AS nat, v.owner_node_id,"                                            \
    " o.name AS owner_name, v.token, v.owned_at, v.cause, (SELECT json_group_array(name) FROM"   \
    " (SELECT coalesce(n.name, m.node_id) AS name FROM egress_pool_members m LEFT JOIN nodes n"  \
    " ON n.id = m.node_id WHERE m.pool_id = r.egress_pool_id ORDER BY 1)) AS node_names,"        \
    " v.created_at" more " FROM vpn_connections v JOIN organization_resources r ON r.id = v.id"          \
    " LEFT JOIN nodes o ON o.id = v.owner_node_id"
#define FSM_SQL_VPN VPN_COLUMNS("r.target_ref", "")
#define VPN_COLUMNS_30 \
    ", coalesce(v.dns_servers, '[]') AS dns_servers, coalesce(v.dns_domains, '[]') AS dns_domains," \
    " nullif(r.organization_id, '') AS organization_id"
#define FSM_SQL_VPN_30 VPN_COLUMNS("r.target_ref", VPN_COLUMNS_30)
#define FSM_SQL_VPN_31                                         \
    VPN_COLUMNS("nullif(r.target_ref, '" VPN_IPV6_ONLY "')", \
                VPN_COLUMNS_30 ", coalesce(v.dns_search, '[]') AS dns_search, v.network6")
#define ONE_VPN(x)                                                 \
    ((x)->v->level >= LEVEL_31   ? FSM_SQL_VPN_31 " WHERE v.id = ?" \
     : (x)->v->level >= LEVEL_30 ? FSM_SQL_VPN_30 " WHERE v.id = ?" \
                                 : FSM_SQL_VPN " WHERE v.id = ?")

#endif
