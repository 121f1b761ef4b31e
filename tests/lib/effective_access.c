#include "lib/effective_access.h"

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_impl.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define FACTS_MAX 4096

/* A column of level 30, or NULL at level 29: of two columns with one name, SQLite takes the first. */
#define IF_PRESENT(table, row, column) \
    "(SELECT " column " FROM (SELECT *, NULL AS " column " FROM " table ") WHERE id = " row ".id)"
#define COVERS                                                                      \
    " JOIN organization_resources r ON g.resource_id = r.id OR (g.organization_id =" \
    " r.organization_id AND r.name GLOB g.pattern AND NOT EXISTS (SELECT 1 FROM"       \
    " json_each('[\"' || replace(" IF_PRESENT("access_grants", "g", "selector") ", ',', '\",\"') || '\"]') WHERE instr(',' ||"  \
    " coalesce(" IF_PRESENT("organization_resources", "r", "labels") ", '') || ',', ',' || value || ',') = 0))"
#define USER_GRANTS                                                                               \
    " FROM admin_users u JOIN access_grants g ON g.subject_id = u.id OR g.subject_id IN (SELECT"   \
    " team_id FROM team_members WHERE user_id = u.id)" COVERS " WHERE u.status = 'active'"
#define OF_ACTIVE_USER " AND user_id IN (SELECT id FROM admin_users WHERE status = 'active')"
#define LIVE_DEVICES \
    " FROM admin_devices WHERE trust_state <> 'revoked' AND coalesce(expires_at > ?1, 1)" OF_ACTIVE_USER
#define PLATFORM(detail) "SELECT NULL AS user_id, NULL AS organization, " detail " AS detail"
#define RESOURCE_DETAIL                                                                        \
    "r.name || ' is ' || r.protocol || ' at ' || coalesce(r.target_ref, '') || ' via ' || n.id" \
    " || ' with ' || coalesce(r.credential_ref, '') || ' local ' || r.local_allowed"
#define SERVED_RESOURCES                                                                       \
    " FROM organization_resources r JOIN nodes n ON n.id = r.node_id OR n.id IN (SELECT node_id" \
    " FROM egress_pool_members WHERE pool_id = r.egress_pool_id)"
#define CONFINED                                                                               \
    "(r.self_service IS 1 AND r.node_id IS NULL AND r.credential_ref IS NULL AND NOT"          \
    " r.local_allowed AND r.egress_pool_id IN (SELECT id FROM egress_pools WHERE"              \
    " organization_id = r.organization_id))"

/* Each statement has the columns user_id, organization and detail. ?1, where it occurs, is the time. */
static const struct {
    enum access_kind kind;
    const char *sql;
    unsigned level;
} queries[] = {
    {ACCESS_RESOURCE,
     "SELECT u.id AS user_id, r.organization_id AS organization, u.login || ' uses ' || r.name "
     "||"
     " ' by grant ' || g.id || iif(g.approval, ' with approval', '') || coalesce(' until ' ||"
     " g.expires_at, '') AS detail" USER_GRANTS,
     0},
    {ACCESS_RESOURCE,
     "SELECT u.id AS user_id, r.organization_id AS organization, u.login || ' reaches ' ||"
     " coalesce(g.access_rules, 'all') || ' in ' || r.name AS detail" USER_GRANTS
     " AND r.protocol = 'network'",
     LEVEL_30},
    /* A self-service resource opens no account. read_open_accounts reports a lease for which it does. */
    {ACCESS_SSH_ACCOUNT,
     "SELECT u.id AS user_id, r.organization_id AS organization, u.login || ' is ' ||"
     " coalesce(g.ssh_logins, u.login) || ' on ' || r.name AS detail" USER_GRANTS
     " AND r.protocol = 'ssh' AND g.ssh_logins IS NOT 'none' AND " IF_PRESENT(
         "organization_resources", "r", "self_service") " IS NOT 1",
     0},
    {ACCESS_APPROVED,
     "SELECT l.user_id, l.organization_id AS organization, 'lease ' || l.id AS detail FROM"
     " service_channel_leases l WHERE l.status = 'active' AND l.approved_by_user_id IS NOT "
     "NULL",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("m.user_id || ' reviews grant ' || g.id") " FROM access_grants g JOIN team_members m "
                                                        "ON m.team_id = g.reviewers_team_id",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM(
         "notify || ' receives the requests of ' || id") " FROM teams WHERE notify IS NOT NULL",
     LEVEL_30},
    {ACCESS_ROLE,
     "SELECT user_id, organization_id AS organization, role AS detail FROM admin_role_bindings"
     " WHERE 1" OF_ACTIVE_USER,
     0},
    {ACCESS_CREDENTIAL,
     "SELECT user_id, organization_id AS organization, 'device ' || id || coalesce(' until ' ||"
     " expires_at, '') AS detail" LIVE_DEVICES,
     0},
    {ACCESS_CREDENTIAL,
     "SELECT user_id, organization_id AS organization, 'code ' || id AS detail FROM"
     " admin_login_codes WHERE expires_at > ?1" OF_ACTIVE_USER,
     0},
    {ACCESS_FACTOR,
     "SELECT user_id, organization_id AS organization, kind || ' ' || id AS detail FROM"
     " admin_factors WHERE 1" OF_ACTIVE_USER,
     0},
    {ACCESS_FACTOR,
     "SELECT user_id, NULL AS organization, 'provider account ' || subject AS detail FROM"
     " idp_people WHERE idp_id IN (SELECT id FROM idps)" OF_ACTIVE_USER,
     0},
    {ACCESS_NO_STEP_UP,
     "SELECT user_id, NULL AS organization, 'accredited device ' || id AS detail" LIVE_DEVICES
     " AND accredited_at IS NOT NULL",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'approved node ' || id") " FROM nodes WHERE approved_at IS NOT NULL",
     LEVEL_PRESENCE},
    /* A device without a limit reaches beyond the user's organizations. */
    {ACCESS_PLATFORM,
     PLATFORM("'accredited unlimited device ' || id") LIVE_DEVICES
     " AND accredited_at IS NOT NULL AND organization_id IS NULL",
     LEVEL_31},
    {ACCESS_NO_STEP_UP,
     "SELECT DISTINCT user_id, NULL AS organization, 'no factor' AS detail FROM "
     "admin_role_bindings"
     " WHERE user_id NOT IN (SELECT user_id FROM admin_factors WHERE kind <> 'recovery' UNION"
     " SELECT user_id FROM idp_people p JOIN idps i ON i.id = p.idp_id)" OF_ACTIVE_USER,
     0},
    {ACCESS_NO_STEP_UP,
     "SELECT u.id AS user_id, NULL AS organization, 'no MFA required' AS detail FROM "
     "admin_users u,"
     " clusters c WHERE u.status = 'active' AND u.id IN (SELECT user_id FROM "
     "admin_role_bindings"
     " WHERE role LIKE '%admin' OR role = 'owner') AND u.id NOT IN (SELECT user_id FROM"
     " admin_factors UNION SELECT user_id FROM idp_people) AND c.mfa_policy IS NOT 'required' "
     "AND"
     " NOT (c.mfa_policy IS 'privileged' AND u.id IN (SELECT user_id FROM admin_role_bindings "
     "WHERE"
     " role IN ('owner', 'platform_admin')))",
     LEVEL_30},
    {ACCESS_NO_STEP_UP,
     "SELECT user_id, NULL AS organization, 'only factors of an organization' AS detail FROM"
     " admin_factors WHERE kind <> 'recovery' AND user_id IN (SELECT user_id FROM"
     " admin_role_bindings WHERE organization_id = '')" OF_ACTIVE_USER
     " GROUP BY user_id HAVING count(organization_id) = count(*)",
     0},
    {ACCESS_ROOT,
     PLATFORM(
         "'guests of ' || name || ' until ' || coalesce(expires_at, '')") " FROM cluster_peers "
                                                                          "WHERE side = 'host' AND "
                                                                          "name IS NOT NULL",
     LEVEL_30},
    {ACCESS_PLATFORM, PLATFORM("'the audit log goes to ' || url") " FROM audit_feeds", LEVEL_30},
    /* Only the terms that the owner signed give a guest a role, and nothing gives a guest a local credential. */
    {ACCESS_ROOT,
     PLATFORM("u.login || ' has ' || x.what") " FROM admin_users u JOIN (SELECT user_id, role AS "
                                              "what FROM admin_role_bindings UNION SELECT"
                                              " user_id, id FROM admin_login_codes UNION SELECT "
                                              "user_id, id FROM admin_factors UNION SELECT"
                                              " user_id, id FROM admin_devices UNION SELECT "
                                              "user_id, subject FROM idp_people) x ON"
                                              " x.user_id = u.id WHERE u.peer_id IS NOT NULL",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM("'peer ' || p.peer_id || ' admits ' || m.user_id") " FROM cluster_peer_teams p JOIN "
                                                                 "team_members m ON m.team_id = "
                                                                 "p.team_id",
     LEVEL_30},
    {ACCESS_ROOT,
     "SELECT NULL AS user_id, NULL AS organization, 'authority ' || node_id || ' since ' ||"
     " coalesce(issuer_renewed_at, added_at) AS detail FROM cluster_authorities"
     " WHERE status <> 'removed'"
     " UNION ALL SELECT NULL, NULL, 'authority set ' || seq FROM authority_sets"
     " UNION ALL SELECT NULL, NULL, status || ' root ' || root_id FROM cluster_trust_roots"
     " UNION ALL SELECT NULL, NULL, status || ' split ' || name FROM cluster_splits",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'host ' || m.node_id || ' uses ' || r.name") " FROM cluster_memberships m JOIN"
                                                            " access_grants g ON g.subject_id "
                                                            "IN (m.node_id, m.group_id)" COVERS,
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'site ' || g.subject_id || ' uses ' || r.name") " FROM access_grants g" COVERS
                                                               " WHERE g.subject_kind = 'network'",
     0},
    {ACCESS_PLATFORM,
     PLATFORM(RESOURCE_DETAIL) SERVED_RESOURCES
     " WHERE NOT EXISTS (SELECT 1 FROM pragma_table_info('organization_resources') WHERE name = "
     "'self_service')",
     0},
    {ACCESS_PLATFORM, PLATFORM(RESOURCE_DETAIL) SERVED_RESOURCES " WHERE NOT " CONFINED, LEVEL_30},
    {ACCESS_SELF_SERVICE,
     "SELECT NULL AS user_id, r.organization_id AS organization, " RESOURCE_DETAIL
     " AS detail" SERVED_RESOURCES " WHERE " CONFINED,
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM(
         "organization_id || ' may publish in ' || value || ' behind ' || p.id") " FROM "
                                                                                 "egress_pools p, "
                                                                                 "json_each('[\"' "
                                                                                 "|| "
                                                                                 "replace(targets, "
                                                                                 "' ', '\",\"') || "
                                                                                 "'\"]')",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM(
         "'member ' || node_id") " FROM cluster_memberships WHERE membership_status = 'active'",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("node_id || ' has ' || role") " FROM node_role_assignments WHERE status = 'active'",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("node_id || ' is verified for ' || capability") " FROM node_capabilities WHERE "
                                                              "verified",
     0},
    {ACCESS_PLATFORM,
     PLATFORM(
         "node_id || ' is in region ' || region") " FROM node_mesh_settings WHERE region <> ''",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'token ' || id || ' approves hosts'") " FROM node_join_tokens WHERE auto_approve AND"
                                                     " revoked_at IS NULL AND device_id IS NULL",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'token ' || id || ' accepts ' || claims") " FROM node_join_tokens WHERE claims IS "
                                                         "NOT NULL AND revoked_at IS NULL",
     LEVEL_31},
    {ACCESS_PLATFORM, PLATFORM("'provider ' || issuer || ' ' || client_id") " FROM idps", 0},
    {ACCESS_PLATFORM,
     PLATFORM(
         "'provider ' || issuer || ' reads ' || coalesce(groups_claim, 'groups')") " FROM idps",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM("'group ' || idp_group || ' joins team ' || id") " FROM teams WHERE idp_id IS "
                                                               "NOT NULL",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'subnet ' || id") " FROM vpn_connections WHERE desired_state IS NOT 'disabled'", 0},
    {ACCESS_PLATFORM,
     PLATFORM("'subnet ' || id || ' resolves ' || dns_domains") " FROM vpn_connections WHERE "
                                                                "dns_domains IS NOT NULL",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM("'subnet ' || id || ' searches ' || dns_search") " FROM vpn_connections WHERE "
                                                               "dns_search IS NOT NULL",
     LEVEL_31},
    {ACCESS_PLATFORM,
     PLATFORM("'subnet ' || id || ' routes ' || network6") " FROM vpn_connections WHERE network6 "
                                                           "IS NOT NULL",
     LEVEL_31},
    {ACCESS_PLATFORM,
     PLATFORM("'subnet ' || id || ' refuses nothing'") " FROM vpn_connections WHERE id NOT IN "
                                                       "(SELECT"
                                                       " vpn_connection_id FROM "
                                                       "vpn_connection_route_policies WHERE "
                                                       "action = 'refuse')",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'the intent isolate denies nothing'") " WHERE NOT EXISTS (SELECT 1 FROM "
                                                     "cluster_route_intents WHERE"
                                                     " name = 'isolate' AND status = 'active')",
     0},
    {ACCESS_PLATFORM,
     PLATFORM("'workload ' || name || ' runs ' || manifest") " FROM workloads WHERE desired ="
                                                             " 'running'",
     0},
    {ACCESS_PLATFORM, PLATFORM("group_id || ' follows ' || channel") " FROM group_channels",
     LEVEL_30},
    {ACCESS_PLATFORM,
     PLATFORM("id || iif(id IN (SELECT node_id FROM rollout_pins), ' keeps its release',"
              " ' follows rollouts')") " FROM nodes WHERE enrollment_status = 'enrolled'",
     0},
};

void effective_access_add(struct effective_access *all, const struct access_fact *fact)
{
    if (all->facts == NULL) {
        all->facts = xmalloc(FACTS_MAX * sizeof *all->facts);
    }
    assert_true(all->count < FACTS_MAX);
    all->facts[all->count++] = *fact;
}

bool effective_access_has(const struct effective_access *all, const struct access_fact *fact)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct access_fact *f = &all->facts[i];
        if (f->kind == fact->kind && strcmp(f->detail, fact->detail) == 0 &&
            strcmp(f->user_id, fact->user_id) == 0 &&
            strcmp(f->organization, fact->organization) == 0) {
            return true;
        }
    }
    return false;
}

static struct access_fact fact_of(enum access_kind kind, struct db_stmt *row)
{
    struct access_fact fact = {.kind = kind};
    (void)snprintf(fact.user_id, sizeof fact.user_id, "%s", db_col_text(row, "user_id"));
    (void)snprintf(fact.organization, sizeof fact.organization, "%s",
                   db_col_text(row, "organization"));
    (void)snprintf(fact.detail, sizeof fact.detail, "%s", db_col_text(row, "detail"));
    return fact;
}

static void add_accounts_of_grants(const struct mp_list *grants, struct lease_accounts *accounts)
{
    struct mp_reader r;
    mp_reader_init(&r, grants->raw);
    for (uint32_t i = 0; i < grants->count; i++) {
        char logins[SSH_LOGINS_MAX_BYTES + 1];
        struct lease_grant grant;
        assert_int_equal(
            msg_decode(&lease_grant_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &grant), 0);
        text_copy(logins, sizeof logins, grant.ssh_logins);
        accounts_add(accounts->all, sizeof accounts->all - 1, logins);
    }
}

static struct lease_accounts read_lease_accounts(struct fsm_world *w, const char *node,
                                                 const char *id)
{
    struct lease_accounts accounts = {.now = ""};
    struct uuid node_id;
    struct uuid lease_id;
    struct cut config;
    struct mp_reader r;
    assert_int_equal(uuid_parse(node, &node_id), 0);
    assert_int_equal(uuid_parse(id, &lease_id), 0);
    cut_init(&config);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &node_id, &config), 0);
    mp_reader_init(&r, config.body.leases.raw);
    for (uint32_t i = 0; i < config.body.leases.count; i++) {
        struct config_lease lease;
        assert_int_equal(
            msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease), 0);
        if (uuid_equal(&lease.lease_id, &lease_id)) {
            text_copy(accounts.now, sizeof accounts.now, lease.ssh_logins);
            text_copy(accounts.lasting, sizeof accounts.lasting,
                      lease.ssh_logins_ms == 0 ? lease.ssh_logins : lease.ssh_logins_after);
            text_copy(accounts.ends, sizeof accounts.ends, lease.ssh_login_ends);
            accounts.until_ms = lease.ssh_logins_ms;
            text_copy(accounts.all, sizeof accounts.all, lease.ssh_logins);
            add_accounts_of_grants(&lease.grants, &accounts);
        }
    }
    cut_fini(&config);
    return accounts;
}

struct lease_accounts lease_accounts(struct fsm_world *w, const char *lease_id)
{
    char node[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        fsm_db(w->fsm),
        "SELECT coalesce(r.node_id, (SELECT node_id FROM egress_pool_members WHERE pool_id ="
        " r.egress_pool_id)) FROM service_channel_leases l JOIN organization_resources r ON r.id ="
        " l.resource_id WHERE l.id = ?",
        lease_id);
    assert_int_equal(fsm_one_text(st, node, sizeof node), 1);
    return read_lease_accounts(w, node, lease_id);
}

static void read_open_accounts(struct fsm_world *w, struct effective_access *ret)
{
    struct db_stmt *st = db_prepare(
        fsm_db(w->fsm),
        "SELECT l.id, n.id AS node_id, l.user_id, l.organization_id AS organization, l.device_id "
        "AS "
        "detail"
        " FROM service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id"
        " JOIN nodes n ON (n.id = r.node_id OR n.id IN (SELECT node_id FROM egress_pool_members"
        " WHERE pool_id = r.egress_pool_id)) AND n.enrollment_status = 'enrolled'"
        " WHERE l.status = 'active' AND r.protocol = 'ssh'");
    while (db_step(st) == 1) {
        struct lease_accounts accounts = read_lease_accounts(w, db_col_text(st, "node_id"),
                                                             db_col_text(st, "id"));
        char *rest = NULL;
        for (const char *account = strtok_r(accounts.all, ",", &rest); account != NULL;
             account = strtok_r(NULL, ",", &rest)) {
            struct access_fact fact = fact_of(ACCESS_SSH_ACCOUNT, st);
            (void)snprintf(fact.detail, sizeof fact.detail, "device %s has a shell as %s",
                           db_col_text(st, "detail"), account);
            effective_access_add(ret, &fact);
        }
    }
    db_done(st);
}

void effective_access_read(struct fsm_world *w, struct effective_access *ret)
{
    struct db *db = fsm_db(w->fsm);
    ret->count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(queries); i++) {
        if (queries[i].level > fsm_level(w->fsm)) {
            continue;
        }
        struct db_stmt *st = db_prepare(db, queries[i].sql);
        if (strstr(queries[i].sql, "?1") != NULL) {
            db_bind_int(st, w->now_ms);
        }
        int rc;
        while ((rc = db_step(st)) == 1) {
            const struct access_fact fact = fact_of(queries[i].kind, st);
            effective_access_add(ret, &fact);
        }
        db_done(st);
        if (rc != 0) {
            fail_msg("%s: %s", queries[i].sql, db_errmsg(db));
        }
    }
    read_open_accounts(w, ret);
}

void effective_access_fini(struct effective_access *all)
{
    free(all->facts);
    *all = (struct effective_access){.facts = NULL};
}

bool effective_access_trusts_own_approval(struct fsm_world *w, const struct access_fact *fact,
                                          const char *user_id)
{
    if (fsm_level(w->fsm) < LEVEL_LOGIN_APPROVAL) {
        return false;
    }
    struct db_stmt *st = fsm_select(
        fsm_db(w->fsm),
        "SELECT 1 FROM admin_devices WHERE 'accredited unlimited device ' || id = ? AND user_id = ?"
        " AND approver_device_id IS NOT NULL",
        fact->detail);
    db_bind_text(st, user_id);
    return fsm_exists(st) == 1;
}

bool user_has_role(struct fsm_world *w, const char *user_id, const char *condition)
{
    char sql[256];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM admin_role_bindings WHERE user_id = '%s' AND %s", user_id,
                   condition);
    return fsm_count(w, sql) > 0;
}
