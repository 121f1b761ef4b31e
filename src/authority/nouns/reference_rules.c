/* The rule for every column of the state that refers to another row (references.h). Replicas must agree on the rules
 * and their order, so a change after a release needs a new level. */
#include "authority/nouns/references.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/resource_publish.h"
#include "authority/nouns/access/session.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/deployment/channel.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/factor.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/oidc/robot_rule.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/token.h"
#include "authority/nouns/network/pool.h"
#include "authority/state/privileges.h"

static struct db_stmt *ids_of(struct fsm_ctx *x, const struct reference_end *e)
{
    return e->row_id != NULL ? fsm_select(x->db, "SELECT ? AS id", e->row_id)
                             : reference_rows(x->db, e->rule, "r.id", e->id);
}

static int end_leases(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_leases_end(x, ids_of(x, e), e->reason);
}

/* Leases have an index by user and none by device. */
static int end_device_leases(struct fsm_ctx *x, const struct reference_end *e)
{
    char user[UUID_TEXT_MAX];
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT user_id FROM admin_devices WHERE id = ?", e->id), user,
        sizeof user);
    if (rc <= 0) {
        return rc < 0 ? rc : end_leases(x, e);
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM service_channel_leases WHERE user_id = ? AND device_id = ? ORDER BY id",
        user);
    db_bind_text(st, e->id);
    return fsm_leases_end(x, st, e->reason);
}

/* A lease continues if another grant allows it. */
static int move_leases(struct fsm_ctx *x, const struct reference_end *e)
{
    if (x->v->level < LEVEL_31) {
        return fsm_leases_lost(x, ids_of(x, e), e->reason);
    }
    struct node_ids leases = {0};
    int rc = node_ids_read(ids_of(x, e), "id", &leases);
    rc = rc != 0 ? rc : fsm_backlog_review(x, BACKLOG_LEASES, &leases, e->reason);
    node_ids_fini(&leases);
    return rc;
}

static int end_grants(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_grants_end(x, ids_of(x, e), e->reason);
}

static int forget_reviewers(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_grants_forget_reviewers(x, ids_of(x, e), e->reason);
}

static int end_access_requests(struct fsm_ctx *x, const struct reference_end *e)
{
    return access_requests_end(x, ids_of(x, e), e->reason);
}

/* A pending request continues if another grant covers it. */
static int move_access_requests(struct fsm_ctx *x, const struct reference_end *e)
{
    return access_rule_set(x->v->level)->requests_lose_grant(x, ids_of(x, e), e->reason);
}

static int unbind_roles(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_roles_unbind(x, ids_of(x, e));
}

static int release_user_quota(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_each(x, ids_of(x, e),
                    "UPDATE admin_users SET quota_organization_id = NULL WHERE id = ?");
}

static int end_devices(struct fsm_ctx *x, const struct reference_end *e)
{
    return e->event == OBJECT_DELETED
               ? fsm_objects_delete(x, OBJECT_DEVICE, ids_of(x, e), e->reason)
               : fsm_devices_revoke(x, ids_of(x, e), e->reason);
}

static int leave_gateway(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_gateway_forget_node(x, e->id, e->event, e->reason);
}

/* From LEVEL_GATEWAY_GROUPS, a gateway that still exists after leave_gateway has other members. */
static int end_gateway_devices(struct fsm_ctx *x, const struct reference_end *e)
{
    const int rc = gateway_exists(x->db, e->id);
    if (rc < 0) {
        return rc;
    }
    if (rc == 1) {
        return 0;
    }
    return end_devices(x, e);
}

static int delete_single_gateway(struct fsm_ctx *x, const struct reference_end *e)
{
    return x->v->level >= LEVEL_GATEWAY_GROUPS
               ? 0
               : db_run(
                     fsm_select(x->db, "DELETE FROM wireguard_gateways WHERE node_id = ?", e->id));
}

/* The revocation of an earlier approver must still reach these devices (login_approval.h). */
static int pass_on_approvals(struct fsm_ctx *x, const struct reference_end *e)
{
    return db_run(fsm_select(x->db,
                             "UPDATE admin_devices SET approver_device_id = (SELECT"
                             " approver_device_id FROM admin_devices WHERE id = ?1)"
                             " WHERE approver_device_id = ?1",
                             e->id));
}

static int delete_factors(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_factors_delete(x, ids_of(x, e), e->reason);
}

static int end_sso_logins(struct fsm_ctx *x, const struct reference_end *e)
{
    struct db_stmt *st = fsm_select(
        x->db,
        e->row_id != NULL
            ? "SELECT id FROM admin_devices WHERE id = ? AND expires_at > ?"
            : "SELECT id FROM admin_devices WHERE idp_id = ? AND expires_at > ? ORDER BY id",
        e->row_id != NULL ? e->row_id : e->id);
    db_bind_int(st, x->now_ms);
    const int rc = fsm_devices_end(x, st, e->reason);
    return rc != 0
               ? rc
               : fsm_each(x, ids_of(x, e), "UPDATE admin_devices SET idp_id = NULL WHERE id = ?");
}

/* An expired login can be renewed, so its client node is disabled instead of revoked. */
static int end_client_nodes(struct fsm_ctx *x, const struct reference_end *e)
{
    return e->event == OBJECT_EXPIRED
               ? fsm_computers_suspend(x, e->id)
               : fsm_computers_end(x, fsm_select(x->db, "SELECT ? AS id", e->id), e->reason);
}

static int end_accounts(struct fsm_ctx *x, const struct reference_end *e)
{
    return e->event == OBJECT_DELETED ? fsm_accounts_ban(x, e->id)
                                      : fsm_accounts_unlink(x, e->id, "", e->reason);
}

static int revoke_join_tokens(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_tokens_lose_provider(x, ids_of(x, e));
}

static int delete_robot_rules(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_robot_rules_delete(x, ids_of(x, e), e->reason);
}

static int detach_teams(struct fsm_ctx *x, const struct reference_end *e)
{
    return e->row_id != NULL ? fsm_team_detach(x, e->row_id) : fsm_teams_forget_idp(x, e->id);
}

static int delete_guests(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_objects_delete(x, OBJECT_USER, ids_of(x, e), e->reason);
}

static int delete_guest_teams(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_objects_delete(x, OBJECT_TEAM, ids_of(x, e), e->reason);
}

static int mark_recordings(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_recordings_forget_node(x, e->id);
}

static int close_sessions(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_sessions_end(x, ids_of(x, e), e->reason);
}

static int leave_pools(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_pool_forget_node(x, e->id);
}

static int unpublish_resource(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_resource_unpublish(x, e->id, e->reason);
}

static int detach_resources(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_resources_detach(x, ids_of(x, e));
}

static int delete_rollouts(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_objects_delete(x, OBJECT_ROLLOUT, ids_of(x, e), e->reason);
}

static int unpin_node(struct fsm_ctx *x, const struct reference_end *e)
{
    const int rc = fsm_release_pin_cancel(x, e->id, "the node left the cluster");
    return rc != 0 ? rc
                   : db_run(fsm_select(x->db, "DELETE FROM rollout_pins WHERE node_id = ?", e->id));
}

static int unfollow_channel(struct fsm_ctx *x, const struct reference_end *e)
{
    return fsm_channel_forget_group(x, e->id);
}

/* clang-format off */
#define RULE(object_, table_, column_, on_delete_, on_revoke_, ...)                              \
    {.table = table_, .column = column_, .object = OBJECT_##object_,                             \
     .on_delete = REFERENCE_##on_delete_, .on_revoke = REFERENCE_##on_revoke_, __VA_ARGS__}
#define KEPT(object_, table_, column_, ...) RULE(object_, table_, column_, KEEP, KEEP, __VA_ARGS__)
#define BLOCKS(object_, table_, column_, noun_, name_, command_, ...) \
    RULE(object_, table_, column_, REFUSE, KEEP, .noun = noun_, .name = name_, .command = command_, __VA_ARGS__)
#define INTENT_BLOCKS(object_, column_, ...) \
    BLOCKS(object_, "cluster_route_intents", column_, "intent", "r.name", "rap intent delete", __VA_ARGS__)
#define OPEN_REQUESTS_END(object_, column_, on_revoke_) \
    RULE(object_, "access_requests", column_, CALL, on_revoke_, .call = end_access_requests, .only = SQL_REQUEST_IS_OPEN)
#define STEPWISE(call_) .call = call_, .stepwise = true
#define NODE_NAME "(SELECT name FROM nodes WHERE id = r.node_id)"

const struct reference reference_rules[] = {
    /*   object, table, column, on delete, on revoke (also reset and expiry) */

    /* The id of an organization is its name and can be used again, so only history may keep it. A credential that is
     * limited to the organization is deleted, because it would be valid everywhere with a cleared column. */
    BLOCKS(ORGANIZATION, "node_role_assignments", "organization_id", "a role of node", NODE_NAME, "rap node role remove",
           .only = "status <> 'removed'"),
    BLOCKS(ORGANIZATION, "egress_pools", "organization_id", "pool", "r.name", "rap pool delete", ),
    BLOCKS(ORGANIZATION, "organization_resources", "organization_id", "resource", "r.name", "rap resource delete", ),
    INTENT_BLOCKS(ORGANIZATION, "organization_id", ),
    INTENT_BLOCKS(ORGANIZATION, "source_ref", .only = "source_kind = 'organization'"),
    RULE(ORGANIZATION, "service_channel_leases", "organization_id", CALL, KEEP, .call = end_leases),
    RULE(ORGANIZATION, "access_grants", "organization_id", CALL, KEEP, STEPWISE(end_grants), .only = "pattern IS NOT NULL"),
    /* Administrators lose their roles and factors at once, so that fsm_mfa_guarded_delete sees the outcome. */
    RULE(ORGANIZATION, "admin_role_bindings", "organization_id", CALL, KEEP, .call = unbind_roles, .since = LEVEL_31,
         .only = "role <> 'organization_user'"),
    RULE(ORGANIZATION, "admin_factors", "organization_id", CALL, KEEP, .call = delete_factors, .since = LEVEL_31,
         .only = IS_PRIVILEGED("r.user_id")),
    RULE(ORGANIZATION, "admin_role_bindings", "organization_id", CALL, KEEP, STEPWISE(unbind_roles)),
    RULE(ORGANIZATION, "admin_devices", "organization_id", CALL, KEEP, STEPWISE(end_devices)),
    RULE(ORGANIZATION, "admin_login_codes", "organization_id", DELETE, KEEP, ),
    RULE(ORGANIZATION, "admin_factors", "organization_id", CALL, KEEP, STEPWISE(delete_factors)),
    RULE(ORGANIZATION, "admin_users", "quota_organization_id", CALL, KEEP, STEPWISE(release_user_quota)),
    RULE(ORGANIZATION, "access_requests", "organization_id", DELETE, KEEP, .stepwise = true),
    KEPT(ORGANIZATION, "nodes", "organization_id", ), /* always NULL */
    KEPT(ORGANIZATION, "cluster_audit_events", "organization_id", ),

    /* A reset ends every credential and keeps the rights. A deletion turns provider accounts into bans. */
    RULE(USER, "service_channel_leases", "user_id", CALL, CALL, .call = end_leases),
    OPEN_REQUESTS_END(USER, "user_id", CALL), /* possibly made with a stolen key */
    RULE(USER, "admin_devices", "user_id", CALL, CALL, .call = end_devices),
    RULE(USER, "admin_login_codes", "user_id", DELETE, DELETE, ),
    RULE(USER, "admin_factors", "user_id", DELETE, DELETE, ),
    RULE(USER, "idp_people", "user_id", CALL, CALL, .call = end_accounts),
    RULE(USER, "idp_former_links", "user_id", DELETE, KEEP, .since = LEVEL_SCIM_FORMER_LINKS),
    RULE(USER, "scim_exemptions", "user_id", DELETE, KEEP, .since = LEVEL_SCIM_EXEMPTIONS),
    KEPT(USER, "idp_people", "former_user_id", .since = LEVEL_SCIM_FORMER_LINKS), /* the ban stays */
    RULE(USER, "access_grants", "subject_id", CALL, KEEP, STEPWISE(end_grants), .only = "subject_kind = 'user'"),
    RULE(USER, "team_members", "user_id", DELETE, KEEP, ),
    RULE(USER, "admin_role_bindings", "user_id", DELETE, KEEP, ),
    RULE(USER, "policy_former_users", "user_id", DELETE, KEEP, .since = LEVEL_FORMER_POLICY_USERS),
    RULE(USER, "policy_former_members", "user_id", DELETE, KEEP, .since = LEVEL_FORMER_POLICY_USERS),
    RULE(USER, "unix_account_uses", "user_id", DELETE, KEEP, .since = LEVEL_PERSONAL_ACCOUNTS),
    KEPT(USER, "unix_accounts", "user_id", .since = LEVEL_PERSONAL_ACCOUNTS), /* so that no other user gets the name or UID */
    KEPT(USER, "access_sessions", "user_id", ),
    KEPT(USER, "scim_directories", "spared_user_id", .since = LEVEL_SCIM),
    KEPT(USER, "cluster_peer_users", "user_id", .since = LEVEL_PEER_USERS), /* fsm_peering_users_follow deletes the row */

    /* A revoked client node keeps its device id, which tells it from a host. A token checks its device when it is used. */
    RULE(DEVICE, "service_channel_leases", "device_id", CALL, CALL, .call = end_device_leases),
    RULE(DEVICE, "nodes", "device_id", CALL, CALL, .call = end_client_nodes, .only = "enrollment_status = 'enrolled'"),
    RULE(DEVICE, "wireguard_delegations", "device_id", DELETE, KEEP, .since = LEVEL_GATEWAY_GROUPS), /* names late sessions */
    RULE(DEVICE, "access_confirmations", "device_id", DELETE, DELETE, .since = LEVEL_PRESENCE),
    KEPT(DEVICE, "node_join_tokens", "device_id", ),
    RULE(DEVICE, "admin_devices", "approver_device_id", CALL, KEEP, .call = pass_on_approvals, .since = LEVEL_LOGIN_APPROVAL),
    KEPT(DEVICE, "admin_login_codes", "creator_device_id", .since = LEVEL_CREDENTIAL_CREATORS), /* related_credentials.h */
    KEPT(OTHER, "admin_devices", "rule_id", .since = LEVEL_JOB_LOGIN), /* robot_rule.h: the login ends with the rule */

    RULE(TEAM, "access_grants", "subject_id", CALL, KEEP, STEPWISE(end_grants), .only = "subject_kind = 'team'"),
    RULE(TEAM, "access_grants", "reviewers_team_id", CALL, KEEP, STEPWISE(forget_reviewers)),
    RULE(TEAM, "team_members", "team_id", DELETE, KEEP, ),
    RULE(TEAM, "cluster_peer_teams", "team_id", DELETE, KEEP,
         .loss = "'the export to peer ' || (SELECT name FROM cluster_peers WHERE id = r.peer_id)"),
    RULE(TEAM, "policy_former_members", "team_id", DELETE, KEEP, .since = LEVEL_FORMER_POLICY_USERS),

    /* These rules apply when a peering ends. The peer's own row stays longer, to inform the other cluster. */
    RULE(PEER, "admin_users", "peer_id", CALL, KEEP, STEPWISE(delete_guests)),
    RULE(PEER, "teams", "peer_id", CALL, KEEP, .call = delete_guest_teams),
    RULE(PEER, "cluster_peer_teams", "peer_id", DELETE, KEEP, ),
    KEPT(PEER, "cluster_peer_users", "peer_id", .since = LEVEL_PEER_USERS), /* these rows follow the teams */

    /* Accounts and bans belong to the issuer and outlive the provider (identity/oidc/account.h). */
    RULE(IDP, "admin_devices", "idp_id", CALL, KEEP, STEPWISE(end_sso_logins)),
    RULE(IDP, "admin_login_codes", "idp_id", CALL, KEEP, .call = delete_robot_rules, .since = LEVEL_JOB_LOGIN),
    RULE(IDP, "teams", "idp_id", CALL, KEEP, STEPWISE(detach_teams)),
    RULE(IDP, "node_join_tokens", "idp_id", CALL, KEEP, .call = revoke_join_tokens, .since = LEVEL_OIDC_JOIN),
    RULE(IDP, "idp_sightings", "idp_id", DELETE, KEEP, ),
    RULE(IDP, "scim_directories", "idp_id", DELETE, KEEP, .since = LEVEL_SCIM),
    KEPT(IDP, "scim_resources", "idp_id", .since = LEVEL_SCIM), /* fsm_scim_expire deletes them in steps */
    KEPT(IDP, "idp_people", "idp_id", ),

    /* fsm_node_shut_out marks the membership, identities and roles of a revoked node as ended, and bans its key. */
    INTENT_BLOCKS(NODE, "source_ref", .only = "source_kind = 'node'"),
    INTENT_BLOCKS(NODE, "destination_ref", .only = "destination_kind = 'node'"),
    INTENT_BLOCKS(NODE, "via_ref", .only = "via_kind = 'node'"),
    BLOCKS(NODE, "cluster_splits", "seed_node_id", "open split", "r.name", "rap split cancel", .only = "status = 'open'"),
    BLOCKS(NODE, "cluster_split_nodes", "node_id", "open split", "(SELECT name FROM cluster_splits WHERE id = r.split_id)",
           "rap split cancel", .only = "split_id IN (SELECT id FROM cluster_splits WHERE status = 'open')"),
    RULE(NODE, "service_channel_leases", "entry_node_id", CALL, CALL, .call = end_leases),
    RULE(NODE, "access_confirmations", "entry_node_id", DELETE, DELETE, .since = LEVEL_PRESENCE, .only = "entry_node_id <> cluster_id"),
    RULE(NODE, "wireguard_members", "node_id", CALL, CALL, .call = leave_gateway, .since = LEVEL_GATEWAY_GROUPS),
    RULE(NODE, "wireguard_delegations", "node_id", DELETE, KEEP, .since = LEVEL_GATEWAY_GROUPS), /* names late sessions */
    RULE(NODE, "admin_devices", "gateway_node_id", CALL, CALL, .call = end_gateway_devices),
    RULE(NODE, "wireguard_gateways", "node_id", CALL, CALL, .call = delete_single_gateway),
    KEPT(OTHER, "wireguard_members", "gateway_id", .since = LEVEL_GATEWAY_GROUPS),   /* A gateway ends with its last member, */
    KEPT(OTHER, "wireguard_addresses", "gateway_id", .since = LEVEL_GATEWAY_GROUPS), /* and its addresses end with it. */
    RULE(NODE, "access_grants", "subject_id", CALL, CALL, STEPWISE(end_grants), .only = "subject_kind = 'node'"),
    RULE(NODE, "access_sessions", "egress_node_id", KEEP, CALL, STEPWISE(close_sessions), .only = "closed_at IS NULL"),
    RULE(NODE, "access_sessions", "egress_node_id", KEEP, CALL, .call = mark_recordings),
    KEPT(NODE, "access_sessions", "entry_node_id", ), /* The serving node closes it when the lease ends. */
    KEPT(NODE, "access_sessions", "recording_node_id", ),
    RULE(NODE, "egress_pool_members", "node_id", CALL, CALL, .call = leave_pools),
    RULE(NODE, "organization_resources", "published_node_id", CALL, CALL, .call = unpublish_resource),
    RULE(NODE, "organization_resources", "node_id", CALL, CALL, STEPWISE(detach_resources)),
    RULE(NODE, "mesh_links", "from_node_id", DELETE, DELETE, ),
    RULE(NODE, "mesh_links", "to_node_id", DELETE, DELETE, ),
    RULE(NODE, "mesh_routes", "from_node_id", DELETE, DELETE, ),
    RULE(NODE, "mesh_routes", "to_node_id", DELETE, DELETE, ),
    RULE(NODE, "node_role_assignments", "node_id", DELETE, KEEP, ),
    RULE(NODE, "host_accounts", "node_id", DELETE, KEEP, .since = LEVEL_PERSONAL_ACCOUNTS),
    RULE(NODE, "acme_certificates", "node_id", DELETE, DELETE, .since = LEVEL_ACME),
    RULE(NODE, "node_capabilities", "node_id", DELETE, KEEP, ),
    RULE(NODE, "node_latest_state", "node_id", DELETE, KEEP, ),
    RULE(NODE, "node_identities", "node_id", DELETE, KEEP, ),
    RULE(NODE, "cluster_memberships", "node_id", DELETE, KEEP, ),
    RULE(NODE, "node_mesh_settings", "node_id", DELETE, KEEP, ),
    RULE(NODE, "workload_places", "ref", DELETE, KEEP, .only = "kind = 'node'"),
    RULE(NODE, "workload_data", "node_id", DELETE, KEEP, .since = LEVEL_WORKLOAD_DATA),
    RULE(NODE, "workload_node_starts", "node_id", DELETE, KEEP, ),
    RULE(NODE, "node_releases", "node_id", DELETE, KEEP, ),
    RULE(NODE, "rollout_nodes", "node_id", DELETE, KEEP, ),
    RULE(NODE, "rollout_pins", "node_id", CALL, CALL, .call = unpin_node),
    KEPT(NODE, "vpn_connections", "owner_node_id", ), /* until a standby fails over */
    KEPT(NODE, "idp_sightings", "node_id", ),         /* counts only while the node is a voter */
    KEPT(NODE, "node_heartbeats", "node_id", ),       /* until the sweep */
    KEPT(NODE, "admin_devices", "node_id", ),         /* where the device logged in */
    KEPT(NODE, "cluster_authorities", "node_id", ),
    KEPT(NODE, "cluster_authority_terms", "leader_node_id", ),
    KEPT(NODE, "cluster_fault_nodes", "node_id", ),
    KEPT(NODE, "cluster_recoveries", "node_id", ),
    KEPT(NODE, "divergence_entries", "node_id", ),
    KEPT(NODE, "divergence_reports", "node_id", ),
    KEPT(NODE, "node_join_requests", "approved_node_id", ),
    KEPT(NODE, "workspace_gates", "node_id", ),

    BLOCKS(GROUP, "node_groups", "parent_group_id", "group", "r.name", "rap group delete", ),
    BLOCKS(GROUP, "cluster_memberships", "group_id", "node", NODE_NAME, "rap node set N --group none", ),
    BLOCKS(GROUP, "workload_places", "ref", "workload", "(SELECT name FROM workloads WHERE id = r.workload_id)",
           "rap workload delete", .only = "kind = 'group'"),
    RULE(GROUP, "access_grants", "subject_id", CALL, KEEP, STEPWISE(end_grants), .only = "subject_kind = 'group'"),
    RULE(GROUP, "group_channels", "group_id", CALL, KEEP, .call = unfollow_channel),

    INTENT_BLOCKS(POOL, "destination_ref", .only = "destination_kind = 'pool'"),
    BLOCKS(POOL, "organization_resources", "egress_pool_id", "resource", "r.name", "rap resource delete", ),
    RULE(POOL, "egress_pool_members", "pool_id", DELETE, KEEP, ),

    INTENT_BLOCKS(RESOURCE, "destination_ref", .only = "destination_kind = 'resource'"),
    BLOCKS(RESOURCE, "vpn_connections", "id", "network", "(SELECT name FROM organization_resources WHERE id = r.id)",
           "rap subnet delete", ),
    RULE(RESOURCE, "access_grants", "resource_id", CALL, KEEP, STEPWISE(end_grants), .only = "pattern IS NULL"),
    RULE(RESOURCE, "service_channel_leases", "resource_id", CALL, KEEP, .call = end_leases),
    OPEN_REQUESTS_END(RESOURCE, "resource_id", KEEP),
    RULE(RESOURCE, "wireguard_addresses", "resource_id", DELETE, KEEP, .since = LEVEL_GATEWAY_GROUPS),
    RULE(RESOURCE, "unix_account_uses", "resource_id", DELETE, KEEP, .since = LEVEL_PERSONAL_ACCOUNTS),
    KEPT(OTHER, "unix_account_uses", "server_id", .since = LEVEL_PERSONAL_ACCOUNTS), /* follows the resource */
    KEPT(RESOURCE, "access_sessions", "resource_id", ),
    KEPT(RESOURCE, "admin_devices", "exit_resource_id", .since = LEVEL_WIREGUARD_EXITS), /* or the gateway would resolve the device's names */

    RULE(NETWORK, "vpn_connection_route_policies", "vpn_connection_id", DELETE, KEEP, ),
    RULE(NETWORK, "access_grants", "subject_id", CALL, KEEP, .call = end_grants, .only = "subject_kind = 'network'"),

    RULE(GRANT, "access_grants", "parent_grant_id", CALL, KEEP, .call = end_grants),
    RULE(GRANT, "service_channel_leases", "grant_id", CALL, CALL, .call = move_leases),
    RULE(GRANT, "access_confirmations", "grant_id", DELETE, DELETE, .since = LEVEL_PRESENCE),
    RULE(GRANT, "access_requests", "grant_id", CALL, KEEP, .call = move_access_requests, .only = SQL_REQUEST_IS_OPEN),
    OPEN_REQUESTS_END(GRANT, "temporary_grant_id", KEEP),

    RULE(WORKLOAD, "rollouts", "workload_id", CALL, KEEP, .call = delete_rollouts),
    RULE(WORKLOAD, "workload_revisions", "workload_id", DELETE, KEEP, ),
    RULE(WORKLOAD, "workload_data", "workload_id", DELETE, KEEP, .since = LEVEL_WORKLOAD_DATA),
    RULE(WORKLOAD, "workload_node_starts", "workload_id", DELETE, KEEP, ),
    RULE(WORKLOAD, "workload_places", "workload_id", DELETE, KEEP, ),

    RULE(ROLLOUT, "rollout_nodes", "rollout_id", DELETE, KEEP, ),
    RULE(ROLLOUT, "rollout_places", "rollout_id", DELETE, KEEP, ),
    KEPT(ROLLOUT, "node_releases", "rollout_id", ), /* The node continues to run the release. */

    RULE(FAULT, "cluster_fault_nodes", "fault_id", DELETE, KEEP, ),

    /* The object is never deleted, or only when no row needs it any more. */
    KEPT(OTHER, NULL, "cluster_id", ),
    KEPT(OTHER, NULL, "root_id", ),
    KEPT(OTHER, "cluster_authorities", "previous_root_id", ),
    KEPT(OTHER, "cluster_split_nodes", "split_id", ),
    KEPT(OTHER, "node_join_requests", "join_token_id", ),
    KEPT(OTHER, "node_releases", "release_id", ),
    KEPT(OTHER, "node_releases", "before_id", ),
    KEPT(OTHER, "rollouts", "release_id", ),
    KEPT(OTHER, "rollouts", "before_id", ),

    /* Records of the past. An id that no longer exists matches nothing. */
    KEPT(OTHER, "access_sessions", "lease_id", ),
    KEPT(OTHER, "access_requests", "lease_id", ), /* The end of the lease ends the request. */
    KEPT(OTHER, "backlog", "object_id", .since = LEVEL_BACKLOG),
    KEPT(OTHER, "mesh_routes", "intent_id", ),
    KEPT(OTHER, "policy_objects", "object_id", ),
    KEPT(OTHER, "rollout_places", "ref", ),
    KEPT(OTHER, "alert_mutes", "subject_id", ),
    KEPT(OTHER, "certificate_alarms", "subject_id", ),
    KEPT(OTHER, "cluster_alerts", "subject_id", ),
    KEPT(OTHER, "cluster_audit_events", "subject_id", ),
    KEPT(OTHER, "divergence_entries", "subject_id", ),
    KEPT(OTHER, "used_id_tokens", "rule_id", .since = LEVEL_31), /* another rule must refuse the token too */

    /* The author of a change. What an administrator created belongs to the cluster and outlives that administrator. */
    KEPT(OTHER, NULL, "actor_id", ),
    KEPT(OTHER, "acme_certificates", "attempt_id", .since = LEVEL_ACME),
    KEPT(OTHER, NULL, "acme_accepted_by", .since = LEVEL_ACME),
    KEPT(OTHER, NULL, "applied_by", ),
    KEPT(OTHER, NULL, "approved_by", ),
    KEPT(OTHER, NULL, "approved_by_user_id", ),
    KEPT(OTHER, NULL, "assigned_by_user_id", ),
    KEPT(OTHER, NULL, "created_by", ),
    KEPT(OTHER, NULL, "created_by_user_id", ),
    KEPT(OTHER, NULL, "ended_by", ),
    KEPT(OTHER, NULL, "injected_by", ),
    KEPT(OTHER, NULL, "offered_by", .since = LEVEL_CREDENTIAL_CREATORS),
    KEPT(OTHER, NULL, "recording_deleted_by", .since = LEVEL_RECORDING_DELETION),
    KEPT(OTHER, NULL, "resolved_by", ),
    KEPT(OTHER, NULL, "reviewed_by_user_id", ),

    /* These columns are named like references and identify something outside the state. */
    KEPT(OTHER, NULL, "request_id", ),
    KEPT(OTHER, "admin_factors", "credential_id", ),
    KEPT(OTHER, "admin_login_codes", "code_id", ),
    KEPT(OTHER, "audit_feeds", "credential_ref", ),
    KEPT(OTHER, "audit_feeds", "token_ref", ),
    KEPT(OTHER, "cluster_peers", "peer_cluster_id", ),
    KEPT(OTHER, "cluster_splits", "new_cluster_id", ),
    KEPT(OTHER, "idps", "client_id", ),
    KEPT(OTHER, "idp_people", "object_id", .since = LEVEL_31),
    KEPT(OTHER, "idp_former_links", "object_id", .since = LEVEL_SCIM_FORMER_LINKS),
    KEPT(OTHER, "scim_resources", "former_external_id", .since = LEVEL_SCIM_FORMER_LINKS),
    KEPT(OTHER, NULL, "external_id", .since = LEVEL_31),
    KEPT(OTHER, "nodes", "gate_key_id", .since = LEVEL_GATE),
    KEPT(OTHER, "organization_resources", "credential_ref", ),
    KEPT(OTHER, "organization_resources", "target_ref", ),
    {.column = NULL},
};
/* clang-format on */
