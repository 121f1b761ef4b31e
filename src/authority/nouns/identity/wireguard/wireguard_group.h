/* The members of a gateway, from LEVEL_GATEWAY_GROUPS (decision 0345).
 *
 * A row of wireguard_gateways has the settings of the devices' files. Its node_id is the id of the gateway, which is that of its first
 * node and outlives that node. A row of wireguard_members has a node's last report, and its gateway. A gateway always has a member. */
#ifndef RAP_AUTHORITY_NOUN_WIREGUARD_GROUP_H
#define RAP_AUTHORITY_NOUN_WIREGUARD_GROUP_H

#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/references.h"
#include "authority/state/fsm_impl.h"

/* SQL: the name of gateway w. It follows the first node's name while that node is a member. */
#define SQL_GATEWAY_NAME(w) "coalesce(" w ".name, (SELECT name FROM nodes WHERE id = " w ".node_id))"
/* SQL: the id of the gateway with the name ?1. */
#define SQL_GATEWAY_BY_NAME "SELECT w.node_id AS id FROM wireguard_gateways w WHERE " SQL_GATEWAY_NAME("w") " = ?1"
/* SQL: member p may serve the devices of its gateway. */
#define SQL_MAY_SERVE(p) "(" p ".difference IS NULL AND " SQL_IS_GATEWAY(p ".node_id") ")"
/* SQL: gateway w has such a member. */
#define SQL_IS_SERVED(w) \
    "EXISTS (SELECT 1 FROM wireguard_members s WHERE s.gateway_id = " w ".node_id AND " SQL_MAY_SERVE("s") ")"
/* SQL: the id of the device for which a node has registered the key. */
#define SQL_DELEGATED_DEVICE(key) "(SELECT device_id FROM wireguard_delegations WHERE public_key = " key ")"
/* SQL: the id of that device, if the key is the node's own and the node may now serve the device's gateway. */
#define SQL_DEVICE_AT_MEMBER(key, node)                                                                 \
    "(SELECT k.device_id FROM wireguard_delegations k JOIN admin_devices e ON e.id = k.device_id JOIN"  \
    " wireguard_members p ON p.node_id = k.node_id AND p.gateway_id = e.gateway_node_id WHERE"          \
    " k.public_key = " key " AND k.node_id = " node " AND " SQL_MAY_SERVE("p") ")"
/* SQL: the login of the device with the key ?1, which is its own or a delegated one. */
#define SQL_LOGIN_OF_KEY                                                                            \
    "SELECT u.login FROM admin_devices d JOIN admin_users u ON u.id = d.user_id WHERE d.public_key" \
    " = ?1 OR d.id = " SQL_DELEGATED_DEVICE("?1")

/* clang-format off */
#define SQL_HAS_DEVICES(gateway_id) \
    "EXISTS (SELECT 1 FROM admin_devices WHERE gateway_node_id = " gateway_id " AND trust_state <> 'revoked')"
/* SQL: the other gateways t with the endpoint of row p. */
#define SQL_SAME_ENDPOINT(p) "wireguard_gateways t WHERE t.endpoint = " p ".endpoint AND t.node_id <> " p ".gateway_id"
/* SQL: a problem of row p, or NULL. A standby that gets the role before the key founds a gateway of its own. If it counted as
 * ready, it could take the floating address from the gateway that has the devices. */
#define SQL_ENDPOINT_PROBLEM(p)                                                                                 \
    "(SELECT 'another gateway with devices has the endpoint of the node; copy its wireguard.key, and run `rap"  \
    " pool add GATEWAY NODE`' FROM " SQL_SAME_ENDPOINT(p) " AND " SQL_HAS_DEVICES("t.node_id") " AND NOT "      \
    SQL_HAS_DEVICES(p ".gateway_id") ")"
/* SQL: why the node of row p gets no devices, as a sentence about "the node"; NULL if it gets them. */
#define SQL_MEMBER_PROBLEM(p)                                                                                   \
    "CASE WHEN " p ".gateway_id IS NULL THEN (SELECT printf('the node has the key and endpoint of gateway %s,"  \
    " but is not a member; run `rap pool add %s NODE`', name, iif(length(name) > 36 OR name IN (SELECT name"  \
    " FROM egress_pools), id, name)) FROM (SELECT "  \
    SQL_GATEWAY_NAME("t") " AS name, t.node_id AS id FROM wireguard_gateways t WHERE (t.public_key, t.endpoint)" \
    " = (" p ".public_key, " p ".endpoint) ORDER BY t.node_id LIMIT 1)) WHEN " p ".difference IS NULL THEN "     \
    SQL_ENDPOINT_PROBLEM(p) " WHEN " p ".difference = 'release' THEN"                                           \
    " 'the node needs an upgrade before it can share a gateway' ELSE 'the ' || replace(" p ".difference, '_'," \
    " ' ') || ' of the node differs from that of its gateway; a new value applies when all members report it' END"
/* clang-format on */

/* Stores a node's report of its settings, which the caller has checked. A node without a gateway founds one, unless a gateway has the
 * same key and endpoint. */
int fsm_gateway_store_member(struct fsm_ctx *x, const char *node_id,
                             const struct wireguard_report *report);
/* The gateway whose devices the node may serve. Returns 1, 0 or an error. */
int gateway_served_by(struct db *db, const char *node_id, char ret_id[UUID_TEXT_MAX]);
/* Returns 1, 0 or an error, and 0 below LEVEL_GATEWAY_GROUPS. */
int gateway_exists(struct db *db, const char *id);
/* Finds the approved or pending lease that a WireGuard device has at another member, if it has none for the resource at the holder's
 * entry node. Returns 1, 0 or an error, and 0 below LEVEL_GATEWAY_GROUPS. */
struct lease_holder;
int gateway_find_approved_lease(struct fsm_ctx *x, const struct lease_holder *holder,
                                char ret_id[UUID_TEXT_MAX]);

/* The work of `rap pool add` and `rap pool remove`. They refuse the command where needed. */
int fsm_gateway_add_member(struct fsm_ctx *x, const char *gateway_id, const struct fsm_node *node);
int fsm_gateway_remove_member(struct fsm_ctx *x, const char *gateway_id,
                              const struct fsm_node *node);

/* Ends the leases that the node has for devices. */
int fsm_gateway_role_lost(struct fsm_ctx *x, const char *node_id, const char *reason);
/* Call when a node is revoked or deleted. A gateway and its devices end with the last member. */
int fsm_gateway_forget_node(struct fsm_ctx *x, const char *node_id, enum object_event event,
                            const char *reason);
/* Makes each existing gateway a group of one. */
int fsm_gateway_groups_upgrade(struct fsm_ctx *x);

/* wireguard_address.c: assigns addresses to the services of a member's proposals (decision 0346). */
int fsm_gateway_assign_addresses(struct fsm_ctx *x, const char *gateway_id,
                                 struct mp_list proposals);
/* Selects the resources, as `id`, that have an address although none of the gateway's devices has a grant for them. */
struct db_stmt *gateway_unused_addresses(struct db *db, const char *gateway_id);
/* Deletes the addresses that the gateway's service network does not have any more. */
int fsm_gateway_trim_addresses(struct fsm_ctx *x, const char *gateway_id);
int fsm_gateway_delete_addresses(struct fsm_ctx *x, const char *gateway_id);

#endif
