/* What a raise to a level up to 32 does after the migrations. These rules are frozen, because released logs must replay unchanged.
 * A hook that needs the private code of its entity type is defined there. */
#include "authority/replay/replay.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/identity/accreditation.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/pool_sample.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/references.h"
#include "authority/replay/level_30/level_30.h"
#include "authority/state/settled_time.h"
#include "wire/messages/vpn_msg.h"

/* Every node that has peers gets a new configuration. */
static int fsm_peers_begin(struct fsm_ctx *x)
{
    x->telling = true;
    const int rc = fsm_nodes_config(
        x, db_prepare(x->db, "SELECT DISTINCT node_id FROM node_role_assignments"
                             " WHERE organization_id IS NOT NULL AND status = 'active'"));
    x->telling = false;
    return rc;
}

/* --- level 30 --- */

#define NETWORK_LEASES                                                                        \
    "SELECT DISTINCT l.entry_node_id AS node_id FROM service_channel_leases l JOIN"           \
    " organization_resources r ON r.id = l.resource_id WHERE l.status = 'active' AND"         \
    " r.protocol = 'network' ORDER BY 1"

/* From level 30 on a lease names its subnet, which changes the configuration of its entry node. */
static int renew_network_leases(struct fsm_ctx *x)
{
    int rc = fsm_exists(db_prepare(x->db, NETWORK_LEASES));
    if (rc != 1) {
        return rc;
    }
    x->config_changed = true;
    x->telling = true;
    rc = fsm_nodes_config(x, db_prepare(x->db, NETWORK_LEASES));
    x->telling = false;
    return rc;
}

/* A role that lets its node route a subnet only because level 29 ignores the role's organization. Exits come first, because the role
 * vpn-exit also covers the node's other subnets. */
static const char restricted_role_sql[] =
    "SELECT a.id, a.node_id, a.role FROM vpn_connections v"
    " JOIN organization_resources r ON r.id = v.id"
    " JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"
    " JOIN node_role_assignments a ON a.node_id = m.node_id AND a.status = 'active'"
    " WHERE a.role IN ('vpn-exit', iif(r.target_ref = ?1, NULL, 'vpn-connector'))"
    " AND NOT EXISTS (SELECT 1 FROM node_role_assignments b WHERE b.node_id = a.node_id"
    "  AND b.status <> 'removed' AND b.organization_id IS NULL"
    "  AND b.role IN ('vpn-exit', iif(r.target_ref = ?1, NULL, 'vpn-connector')))"
    " AND (SELECT count(*) FROM node_role_assignments c WHERE c.node_id = a.node_id"
    "  AND c.status <> 'removed') < ?2"
    " ORDER BY r.target_ref <> ?1, a.role, a.id LIMIT 1";

static int assign_unrestricted(struct fsm_ctx *x, const char *restricted_id, const char *node_id,
                               const char *role)
{
    char id[UUID_TEXT_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_str(restricted_id), hash); /* every replica must choose the same id */
    const struct uuid assignment_id = uuid_make(x->now_ms, hash);
    int rc = fsm_role_insert(x, fsm_id(&assignment_id, id), node_id, blob_str(role),
                             blob_of(NULL, 0), blob_of(NULL, 0));
    if (rc == 0) {
        rc = fsm_peers_changed(x, node_id);
    }
    if (rc != 0) {
        return rc;
    }
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "role", role);
    fsm_json_text(&j, "reason", "upgrade");
    const struct fsm_audit a = {
        .event = "role_assigned", .subject_type = "node", .subject_id = node_id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* At the raise to level 30: a router whose role is restricted to an organization also gets that role without the restriction,
 * because the existing subnets belong to no organization. */
static int fsm_vpn_keep_routers(struct fsm_ctx *x)
{
    for (;;) {
        char id[UUID_TEXT_MAX], node_id[UUID_TEXT_MAX], role[NAME_MAX_BYTES + 1];
        struct db_stmt *st = fsm_select(x->db, restricted_role_sql, VPN_INTERNET);
        db_bind_int(st, ROLES_MAX);
        int rc = db_step(st);
        if (rc != 1) {
            db_done(st);
            return rc;
        }
        text_copy(id, sizeof id, blob_str(db_col_text(st, "id")));
        text_copy(node_id, sizeof node_id, blob_str(db_col_text(st, "node_id")));
        text_copy(role, sizeof role, blob_str(db_col_text(st, "role")));
        db_done(st);
        rc = assign_unrestricted(x, id, node_id, role);
        if (rc != 0) {
            return rc;
        }
    }
}

/* Level 30 moves organizations' relays into the nodes' own parts, and takes SSH accounts out of some leases. */
static int fsm_tell_tenant_isolation(struct fsm_ctx *x)
{
    int rc = fsm_exists(db_prepare(
        x->db,
        "SELECT 1 FROM node_role_assignments WHERE organization_id IS NOT NULL AND role IN"
        " (" CUT_RELAY_ROLES
        ", 'vpn-connector', 'vpn-exit') UNION ALL SELECT 1 FROM service_channel_leases l JOIN"
        " admin_devices d ON d.id = l.device_id WHERE d.organization_id IS NOT NULL"));
    if (rc != 1) {
        return rc;
    }
    x->config_changed = true;
    x->telling = true;
    rc = fsm_nodes_config(
        x, db_prepare(x->db,
                      "SELECT node_id FROM node_role_assignments WHERE status = 'active' UNION"
                      " SELECT node_id FROM cluster_authorities WHERE status <> 'removed' UNION"
                      " SELECT node_id FROM organization_resources WHERE node_id IS NOT NULL UNION"
                      " SELECT node_id FROM egress_pool_members UNION " CLIENTS_OF_ENTRY_NODES));
    x->telling = false;
    return rc;
}

/* The audit log has the issuer of a deleted provider, unless that event was moved to the archive. */
static int record_issuers(struct fsm_ctx *x)
{
    int rc = fsm_each(
        x, db_prepare(x->db, "SELECT DISTINCT idp_id AS id FROM idp_people ORDER BY 1"),
        "UPDATE idp_people SET issuer = coalesce((SELECT issuer FROM idps WHERE id = ?1),"
        " (SELECT json_extract(details, '$.issuer') FROM cluster_audit_events WHERE"
        " event_type = 'idp_deleted' AND subject_id = ?1)) WHERE idp_id = ?1");
    struct node_ids providers = {0};
    if (rc == 0) {
        rc = node_ids_read(db_prepare(x->db, "SELECT id FROM idps ORDER BY id"), "id", &providers);
    }
    for (size_t i = 0; rc == 0 && i < providers.count; i++) {
        rc = fsm_accounts_adopt(x, providers.id[i]);
    }
    node_ids_fini(&providers);
    return rc;
}

#define LAST_EVENT(type)                                                                     \
    "(SELECT coalesce(max(seq), 0) FROM cluster_audit_events WHERE event_type = '" type "'" \
    " AND subject_id = p.user_id)"

#define USERS_WITH_INVALID_LINKS                                                                \
    "SELECT DISTINCT p.user_id FROM idp_people p WHERE p.joined = 1 AND p.user_id <> '' AND"    \
    " (p.user_id IN (SELECT user_id FROM admin_login_codes WHERE robot = 1)"                    \
    " OR " LAST_EVENT("user_reset") " > " LAST_EVENT("idp_joined") ") ORDER BY 1"

/* For the raise to LEVEL_30: records the issuer of every account, and removes the links that a reset should have ended
 * or that a service account made. */
static int fsm_accounts_upgrade(struct fsm_ctx *x)
{
    struct node_ids users = {0};
    int rc = record_issuers(x);
    if (rc == 0) {
        rc = node_ids_read(db_prepare(x->db, USERS_WITH_INVALID_LINKS), "user_id", &users);
    }
    for (size_t i = 0; rc == 0 && i < users.count; i++) {
        rc = fsm_accounts_unlink(x, users.id[i], "", "orphaned");
    }
    node_ids_fini(&users);
    return rc;
}

/* --- level 31 --- */

/* Tells the nodes that they need consent. */
static int workload_consent_upgrade(struct fsm_ctx *x)
{
    struct node_ids all = {0};
    int rc = node_ids_read(db_prepare(x->db, "SELECT id FROM workloads ORDER BY id"), "id", &all);
    x->telling = true;
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_workload_config(x, all.id[i]);
    }
    x->telling = false;
    node_ids_fini(&all);
    return rc;
}

static int fsm_desktop_roles_upgrade(struct fsm_ctx *x)
{
    struct node_ids nodes = {0};
    int rc = node_ids_read(db_prepare(x->db,
                                      "SELECT DISTINCT node_id FROM node_role_assignments"
                                      " WHERE role IN (" DESKTOP_ADAPTERS_SQL ") ORDER BY node_id"),
                           "node_id", &nodes);
    for (size_t i = 0; rc == 0 && i < nodes.count; i++) {
        rc = fsm_desktop_role_sync(x, nodes.id[i]);
    }
    node_ids_fini(&nodes);
    return rc;
}

/* Every lease gets its terms. */
static int leases_upgrade(struct fsm_ctx *x)
{
    return fsm_leases_lost(
        x, db_prepare(x->db, "SELECT l.id FROM service_channel_leases l ORDER BY l.id"),
        "grant_changed");
}

/* Discards the reports that are older than a manual confirmation. */
static int fsm_idp_confirmations_upgrade(struct fsm_ctx *x)
{
    return fsm_each(
        x,
        db_prepare(x->db, "SELECT idp_id AS id FROM idp_sightings WHERE node_id = '' AND kid = ''"
                          " ORDER BY idp_id"),
        "DELETE FROM idp_sightings WHERE idp_id = ?1 AND node_id <> '' AND seen_at <= (SELECT"
        " seen_at FROM idp_sightings WHERE idp_id = ?1 AND node_id = '' AND kid = '')");
}

/* --- level 32 --- */

/* An event has no object id, so that comes from the account's ban or from its next user. */
#define RESTORE_FORMER_LINKS                                                                           \
    "INSERT INTO idp_former_links (user_id, issuer, subject, cluster_id, object_id) SELECT u.id,"      \
    " e.issuer, e.subject, u.cluster_id, (SELECT max(object_id) FROM idp_people WHERE subject ="       \
    " e.subject AND issuer = e.issuer) FROM (SELECT subject_id, json_extract(details, '$.issuer') AS"  \
    " issuer, json_extract(details, '$.subject') AS subject FROM cluster_audit_events WHERE"           \
    " event_type = 'idp_unlinked') e JOIN admin_users u ON u.id = e.subject_id WHERE e.issuer <> ''"   \
    " AND e.subject <> '' ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING"

/* A ban has the name of its user. The insertion always conflicts, and unlike an UPDATE it has an order. */
#define ASSIGN_BANS                                                                                    \
    "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, former_user_id) SELECT p.idp_id,"   \
    " p.subject, '', p.cluster_id, u.id FROM idp_former_links f JOIN admin_users u ON u.id ="          \
    " f.user_id JOIN idp_people p ON p.subject = f.subject AND p.issuer = f.issuer WHERE p.user_id ="  \
    " '' AND p.login = u.login ORDER BY 1, 2 ON CONFLICT DO UPDATE SET former_user_id ="               \
    " excluded.former_user_id"

/* Restores the former links from the audit events that are not archived. */
static int fsm_former_links_upgrade(struct fsm_ctx *x)
{
    const int rc = db_run(db_prepare(x->db, RESTORE_FORMER_LINKS));
    if (rc != 0) {
        return rc;
    }
    return db_run(db_prepare(x->db, ASSIGN_BANS));
}

/* Makes the deactivations due that missed a user with a former link, unless the user was enabled afterwards. */
static int fsm_scim_exemptions_upgrade(struct fsm_ctx *x)
{
    return db_run(db_prepare(
        x->db,
        "INSERT INTO scim_exemptions (issuer, external_id, user_id, cluster_id, is_deferred) "
        "SELECT b.issuer, b.external_id, f.user_id, b.cluster_id, NOT EXISTS (SELECT 1 FROM"
        " cluster_audit_events WHERE event_type = 'user_enabled' AND subject_id = f.user_id AND"
        " created_at >= b.blocked_at) FROM idp_former_links f CROSS JOIN scim_blocks b ON"
        " b.issuer = f.issuer AND b.external_id IN (f.subject, f.object_id) WHERE NOT"
        " b.reactivated ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING"));
}

/* The state may come from a backup of an earlier level, whose restore could not skip UIDs. */
static int skip_uids_of_restore(struct fsm_ctx *x)
{
    return x->v->epoch > 1 ? fsm_unix_uids_skip(x) : 0;
}

/* --- the raise --- */

/* One raise can cross several levels. The digest depends on this order, which is not that of the levels. */
static const struct {
    unsigned level;
    int (*run)(struct fsm_ctx *x);
} hooks[] = {
    {LEVEL_MESH, fsm_peers_begin},
    {LEVEL_30, renew_network_leases},
    {LEVEL_30, fsm_vpn_keep_routers},
    {LEVEL_30, fsm_tell_tenant_isolation},
    {LEVEL_30, fsm_recordings_upgrade},
    {LEVEL_INTENT_OWNERS, fsm_intents_send_owners},
    {LEVEL_FACTORS, fsm_codes_begin},
    {LEVEL_30, fsm_accounts_upgrade},
    {LEVEL_30, fsm_references_repair},
    {LEVEL_30, fsm_workspace_roles_upgrade},
    {LEVEL_31, fsm_settled_time_begin},
    {LEVEL_31, accreditations_upgrade},
    {LEVEL_31, workload_consent_upgrade},
    {LEVEL_31, fsm_peering_users_upgrade},
    {LEVEL_31, fsm_tell_release_keys},
    {LEVEL_31, fsm_tell_wireguard_gateways},
    {LEVEL_31, requests_review_all},
    {LEVEL_31, fsm_desktop_roles_upgrade},
    {LEVEL_31, resource_credentials_upgrade},
    {LEVEL_31, leases_upgrade},
    {LEVEL_31, fsm_idp_confirmations_upgrade},
    {LEVEL_SCIM_FORMER_LINKS, fsm_former_links_upgrade},
    {LEVEL_POOL_SAMPLES, pool_sample_upgrade},
    {LEVEL_RESOURCE_PROBES, fsm_tell_resource_probes},
    {LEVEL_SCIM_EXEMPTIONS, fsm_scim_exemptions_upgrade},
    {LEVEL_GATEWAY_GROUPS, fsm_gateway_groups_upgrade},
    {LEVEL_PERSONAL_ACCOUNTS, skip_uids_of_restore},
};

static bool crosses(const struct fsm_ctx *x, unsigned from, unsigned level)
{
    return from < level && x->v->level >= level;
}

int replay_raise(struct fsm_ctx *x, unsigned from)
{
    /* These levels add to the part of the configuration that all nodes share. */
    if (crosses(x, from, LEVEL_RELAYS) || crosses(x, from, LEVEL_SIGNED) ||
        crosses(x, from, LEVEL_29) || crosses(x, from, LEVEL_31)) {
        x->config_changed = true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++) {
        const int rc = crosses(x, from, hooks[i].level) ? hooks[i].run(x) : 0;
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}
