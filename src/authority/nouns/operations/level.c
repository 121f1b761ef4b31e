/* Schema levels: the state changes its shape at an index of the log, on every replica alike. */
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/grant_protocols.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "authority/state/command.h"
#include "authority/replay/level_30/level_30.h"
#include "authority/nouns/deployment/workload_consent.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/pool_sample.h"
#include "authority/nouns/identity/accreditation.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/references.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/oidc/former_link.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/oidc/idp.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/state/settled_time.h"

static int audit_raise(struct fsm_ctx *x, unsigned from)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "from", from);
    fsm_json_int(&j, "to", x->v->level);
    const struct fsm_audit a = {
        .event = "level_raised", .subject_type = "cluster", .subject_id = x->cluster_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* A level is raised once every authority has said that it knows it. What this one never said it knows was raised by a
 * leader that nobody may follow; what it did say so is missing because an older version was installed (decision 0045). */
static int unknown_level(struct fsm_ctx *x, uint64_t level)
{
    return level <= x->f->level_told
               ? -ERR_SCHEMA
               : fsm_refuse(
                     x, -ERR_UNSUPPORTED, WHY(schema_level_unsupported, (unsigned long long)level),
                     "not every authority supports schema level %llu", (unsigned long long)level);
}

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

COMMAND_OF_NOBODY(level_raise);

int fsm_level_raise(struct fsm_ctx *x, const struct level_raise *b)
{
    unsigned from = x->v->level;
    if (b->level <= from) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(schema_level_already_reached, from),
                          "the cluster is already at schema level %u", from);
    }
    if (b->level > fsm_level_known(x->f)) {
        return unknown_level(x, b->level);
    }
    struct errmsg em = ERRMSG_INIT;
    /* The replica stops instead of refusing the command: the rest of such a log would be applied at the wrong level. */
    int rc = fsm_level_check(b->level, &em);
    rc = rc != 0 ? rc : fsm_peering_lists_update(x->f); /* for earlier commands of this entry */
    rc = rc != 0 ? rc : fsm_tell(x->f, &x->config_changed);
    rc = rc != 0 ? rc : fsm_schema_raise(x, (unsigned)b->level, &em);
    if (rc != 0) {
        return rc;
    }
    fsm_track_tables(x->f);
    fsm_told_all(x->f);
    x->v->level = (unsigned)b->level;
    if (from < LEVEL_GRANT_PROTOCOLS && b->level >= LEVEL_GRANT_PROTOCOLS &&
        (rc = grant_protocols_upgrade(x)) != 0) {
        return rc;
    }
    /* What every node is told grows. */
    x->config_changed = x->config_changed || (from < LEVEL_RELAYS && b->level >= LEVEL_RELAYS) ||
                        (from < LEVEL_29 && b->level >= LEVEL_29) ||
                        (from < LEVEL_31 && b->level >= LEVEL_31) ||
                        (from < LEVEL_SIGNED && b->level >= LEVEL_SIGNED);
    if (from < LEVEL_MESH && b->level >= LEVEL_MESH) {
        x->telling = true;
        rc = fsm_peers_begin(x);
        x->telling = false;
    }
    if (rc == 0 && from < LEVEL_30 && b->level >= LEVEL_30) {
        rc = renew_network_leases(x);
    }
    if (rc == 0 && from < LEVEL_30 && b->level >= LEVEL_30) {
        rc = fsm_vpn_keep_routers(x);
    }
    if (rc == 0 && from < LEVEL_30 && b->level >= LEVEL_30) {
        rc = fsm_tell_tenant_isolation(x);
        rc = rc != 0 ? rc : fsm_recordings_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_INTENT_OWNERS && b->level >= LEVEL_INTENT_OWNERS) {
        rc = fsm_intents_send_owners(x);
    }
    if (rc == 0 && from < LEVEL_FACTORS && b->level >= LEVEL_FACTORS) {
        rc = fsm_codes_begin(x);
    }
    if (rc == 0 && from < LEVEL_30 && b->level >= LEVEL_30) {
        rc = fsm_accounts_upgrade(x);
        rc = rc != 0 ? rc : fsm_references_repair(x);
        rc = rc != 0 ? rc : fsm_workspace_roles_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_31 && b->level >= LEVEL_31) {
        rc = fsm_settled_time_begin(x);
        rc = rc != 0 ? rc : accreditations_upgrade(x);
        rc = rc != 0 ? rc : workload_consent_upgrade(x);
        rc = rc != 0 ? rc : fsm_peering_users_upgrade(x);
        rc = rc != 0 ? rc : fsm_tell_release_keys(x);
        rc = rc != 0 ? rc : fsm_tell_wireguard_gateways(x);
        rc = rc != 0 ? rc : requests_review_all(x);
        rc = rc != 0 ? rc : fsm_desktop_roles_upgrade(x);
        rc = rc != 0 ? rc : resource_credentials_upgrade(x);
        rc = rc != 0 ? rc : leases_upgrade(x);
        rc = rc != 0 ? rc : fsm_idp_confirmations_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_SCIM_FORMER_LINKS && b->level >= LEVEL_SCIM_FORMER_LINKS) {
        rc = fsm_former_links_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_POOL_SAMPLES && b->level >= LEVEL_POOL_SAMPLES) {
        rc = pool_sample_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_RESOURCE_PROBES && b->level >= LEVEL_RESOURCE_PROBES) {
        rc = fsm_tell_resource_probes(x);
    }
    if (rc == 0 && from < LEVEL_SCIM_EXEMPTIONS && b->level >= LEVEL_SCIM_EXEMPTIONS) {
        rc = fsm_scim_exemptions_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_GATEWAY_GROUPS && b->level >= LEVEL_GATEWAY_GROUPS) {
        rc = fsm_gateway_groups_upgrade(x);
    }
    if (rc == 0 && from < LEVEL_ACCOUNT_TARGETS && b->level >= LEVEL_ACCOUNT_TARGETS) {
        rc = fsm_unix_uses_upgrade(x);
    }
    /* The state may come from a backup of an earlier level, whose restore could not skip UIDs. */
    if (rc == 0 && from < LEVEL_PERSONAL_ACCOUNTS && x->v->epoch > 1) {
        rc = fsm_unix_uids_skip(x);
    }
    if (rc != 0) {
        return rc;
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "level", (int64_t)b->level);
    mp_doc_end(&x->doc, &d);
    return x->cluster_id[0] == '\0' ? 0 : audit_raise(x, from);
}
