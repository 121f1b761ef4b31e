/* WireGuard devices and their gateways, from level 30 (decision 0164). */
#ifndef RAP_AUTHORITY_NOUN_WIREGUARD_H
#define RAP_AUTHORITY_NOUN_WIREGUARD_H

#include "authority/state/fsm_impl.h"

/* SQL: whether the node is an active member with the gateway role. */
#define SQL_IS_GATEWAY(node)                                                                    \
    "EXISTS (SELECT 1 FROM node_role_assignments a JOIN cluster_memberships m ON m.node_id ="   \
    " a.node_id WHERE a.node_id = " node " AND a.role = '" WIREGUARD_ROLE "' AND a.status ="    \
    " 'active' AND a.organization_id IS NULL AND m.membership_status = 'active')"

/* SQL, from level 31: the name of the exit node of device d, or NULL if it has none. */
#define SQL_EXIT_NAME(d)                                                                    \
    "iif(" d ".exit_resource_id IS NULL, NULL, coalesce((SELECT e.name FROM"                \
    " organization_resources e WHERE e.id = " d ".exit_resource_id), '(deleted)'))"

/* clang-format off */
/* SQL: the listed devices d of gateway ?1, with their users u. */
#define SQL_DEVICES(columns, joins)                                                               \
    "SELECT " columns " FROM admin_devices d JOIN admin_users u ON u.id = d.user_id" joins        \
    " WHERE d.gateway_node_id = ?1 AND d.trust_state <> 'revoked' AND u.status = 'active'"
#define SQL_GRANT_OF_DEVICE "d.id AS device_id, g.id AS grant_id, g.pattern IS NOT NULL AS wildcard," \
    " coalesce(d.organization_id, '') AS organization"
/* SQL: each of those devices with each of its grants g that meets the condition. */
#define SQL_GRANTS_OF_DEVICES(condition)                                                          \
    SQL_DEVICES(SQL_GRANT_OF_DEVICE, " JOIN access_grants g ON g.subject_kind = 'user' AND g.subject_id = u.id") \
    " AND " condition " UNION ALL "                                                               \
    SQL_DEVICES(SQL_GRANT_OF_DEVICE, " JOIN team_members m ON m.user_id = u.id JOIN access_grants g ON" \
                " g.subject_kind = 'team' AND g.subject_id = m.team_id")                          \
    " AND " condition
/* clang-format on */

/* These two return 1, 0 or an error, and 0 below level 30. device_id may be NULL or "". */
int wireguard_is_device(struct db *db, unsigned level, const char *device_id);
int wireguard_key_is_delegated(struct db *db, unsigned level, const char *key_hex);
/* Finds the device for which the node has registered this delegated key. Returns 1, 0 or an error. `ret` gets the IP address of its last
 * reported handshake, or "". */
int wireguard_last_address(struct db *db, unsigned level, const char *node_id, const char *key_hex,
                           char ret[IP_TEXT_MAX_BYTES + 1]);
/* Call after a node has lost a role. Ends its devices' leases if the node is no gateway any more. */
int fsm_wireguard_role_lost(struct fsm_ctx *x, const char *node_id);
int fsm_wireguard_refuse_report(struct fsm_ctx *x, const char *cause);

/* The caller of the API. A login that is limited to an organization sees only the devices with the same limit. */
struct wireguard_owner {
    const char *user_id, *organization;
};
/* Finds a device that is not revoked by its name or id. Returns 1, 0 or an error. */
int wireguard_device_find(struct db *db, const struct wireguard_owner *owner, struct blob name,
                          char ret_id[UUID_TEXT_MAX]);
/* Finds an exit node that the owner's devices may use, by NAME, ORGANIZATION/NAME or id. Returns 1, 0 or an error. */
int wireguard_exit_find(struct db *db, const struct wireguard_owner *owner, struct blob name,
                        int64_t now_ms, char ret_id[UUID_TEXT_MAX]);
int wireguard_device_put(struct db *db, unsigned level, const char *id, int64_t now_ms,
                         struct mp_writer *w);
int wireguard_devices_put(struct db *db, unsigned level, const struct wireguard_owner *owner,
                          int64_t now_ms, struct mp_writer *w);
int wireguard_gateways_put(struct db *db, unsigned level, const struct wireguard_owner *owner,
                           int64_t now_ms, struct mp_writer *w);
/* Selects `id` and `name` of the gateways that have reached their limit of devices. */
struct db_stmt *wireguard_full_gateways(struct db *db, int64_t limit);
/* Selects gateway_id, gateway_name, node_id, node_name and member_count of the nodes that may serve a gateway, ordered by gateway.
 * member_count is the number of such nodes in the gateway. */
struct db_stmt *wireguard_gateway_members(struct db *db);

/* These three need LEVEL_GATEWAY_GROUPS. */
/* Selects node_id, name and problem of the nodes that do not serve a gateway that they share or wait to join. */
struct db_stmt *wireguard_member_problems(struct db *db);
/* Selects id, name and other_name of the gateways that have the key of another gateway. */
struct db_stmt *wireguard_shared_keys(struct db *db);
/* Selects gateway_id, serving_count and failed_count. */
struct db_stmt *wireguard_member_counts(struct db *db);

#endif
