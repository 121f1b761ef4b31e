#include "lib/escalation_scene.h"

#include "lib/peer_fixture.h"
#include "authority/state/fsm_impl.h"
#include "base/text.h"
#include "lib/fsm_request.h"
#include "lib/gateway_fixture.h"
#include "lib/releases.h"

#include <setjmp.h>

#include <cmocka.h>

/* For rows that nodes report or that need a signature. */
static void run_sql(struct fsm_world *w, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(w->fsm), sql)), 0);
}

static void create_hosts(struct fsm_world *w)
{
    (void)fsm_make_node(w, 2, "web1");
    (void)fsm_make_node(w, 3, "web2");
    (void)fsm_make_node(w, 4, "gateway");
    (void)fsm_make_node(w, 5, "suspended");
    (void)fsm_make_node(w, 6, "revoked");
    (void)fsm_make_token(w, 9, 1);
    (void)fsm_make_request(w, 9, "pending", 9);
    run_sql(w, "UPDATE node_capabilities SET capability = 'can_run_vpn_connector'"
               " WHERE capability = 'can_accept_client_ingress'");
    if (fsm_level(w->fsm) >= LEVEL_PRESENCE) {
        run_sql(w, "UPDATE nodes SET approved_at = 1 WHERE name = 'web2'");
    }
    fsm_request_must(w, "node.disable", "suspended", "{\"reason\":\"incident\"}");
    fsm_request_must(w, "node.revoke", "revoked", "{\"reason\":\"incident\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"gateway\",\"role\":\"vpn-connector\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web2\",\"role\":\"vpn-connector\"}");
    fsm_request_must(w, "group.create", "", "{\"name\":\"builders\"}");
    fsm_request_must(w, "group.create", "", "{\"name\":\"unused\"}");
    fsm_request_must(w, "pool.create", "", "{\"name\":\"exits\"}");
    fsm_request_must(w, "pool.create", "", "{\"name\":\"unused\"}");
    fsm_request_must(w, "pool.add", "exits", "{\"node\":\"web1\"}");
    fsm_request_must(w, "intent.create", "",
                     "{\"name\":\"isolate\",\"policy\":\"deny\",\"from\":\"region:dmz\"}");
    fsm_request_must(w, "intent.create", "",
                     "{\"name\":\"detour\",\"policy\":\"prefer\",\"via\":\"region:eu\"}");
    fsm_request_must(w, "intent.disable", "detour", "{}");
    fsm_request_must(
        w, "vpn.create", "",
        "{\"name\":\"office\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gateway\",\"web2\"]}");
    fsm_request_must(w, "vpn.route", "office", "{\"cidr\":\"10.20.7.0/24\",\"action\":\"refuse\"}");
    fsm_request_must(w, "workload.apply", "",
                     "{\"name\":\"job\",\"manifest\":\"{\\\"run\\\":[\\\"/bin/true\\\"]}\","
                     "\"nodes\":[\"web2\"]}");
    fsm_request_must(w, "workload.apply", "",
                     "{\"name\":\"job\",\"manifest\":\"{\\\"run\\\":[\\\"/bin/false\\\"]}\","
                     "\"nodes\":[\"web2\"]}");
    fsm_request_must(w, "workload.stop", "job", "{}");
    fsm_request_must(w, "rollout.pin", "web2", "{}");
}

static void create_resources(struct fsm_world *w)
{
    static const char *const rows[] = {
        "\"name\":\"shell\",\"protocol\":\"ssh\",\"node\":\"web1\"",
        "\"name\":\"db\",\"protocol\":\"postgres\",\"pool\":\"exits\",\"target_ref\":\"db:5432\"",
        "\"name\":\"app\",\"protocol\":\"postgres\",\"node\":\"web2\",\"organization_id\":\"acme\"",
        "\"name\":\"host\",\"protocol\":\"ssh\",\"node\":\"web2\",\"organization_id\":\"acme\"",
        "\"name\":\"crm\",\"protocol\":\"ssh\",\"node\":\"web2\",\"organization_id\":\"globex\""};
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        fsm_request_must(w, "resource.create", "", "{%s}", rows[i]);
    }
    if (fsm_level(w->fsm) >= LEVEL_30) {
        fsm_request_must(w, "pool.create", "", "{\"name\":\"branch\"}");
        fsm_request_must(w, "pool.add", "branch", "{\"node\":\"web2\"}");
        fsm_request_must(w, "pool.set", "branch",
                         "{\"organization_id\":\"acme\",\"targets\":[\"10.0.0.0/24\"]}");
        fsm_request_must(w, "resource.create", "",
                         "{\"name\":\"ledger\",\"protocol\":\"postgres\",\"pool\":\"branch\","
                         "\"organization_id\":\"acme\",\"target_ref\":\"10.0.0.9\","
                         "\"credential_ref\":\"file:ledger\"}");
        fsm_request_must(w, "resource.create", "",
                         "{\"name\":\"files\",\"protocol\":\"ssh\",\"pool\":\"branch\","
                         "\"organization_id\":\"acme\",\"target_ref\":\"10.0.0.9\"}");
    }
    fsm_request_must(w, "organization.set", "empty", "{\"name\":\"Empty\"}");
}

/* The grants all come from the platform. */
static void create_users(struct fsm_world *w)
{
    static const struct {
        const char *login, *role, *organization, *resource, *terms;
    } rows[] = {
        {"olga", "owner", "", "db", ""},
        {"dev", "", "", "shell", ",\"login\":\"root\",\"approval\":true"},
        {"ann", "organization_user", SCENE_TENANT, SCENE_TENANT "/host",
         ",\"login\":\"ops\",\"approval\":true"},
        {"abe", "organization_user", SCENE_TENANT, SCENE_TENANT "/host", ",\"login\":\"deploy\""},
        {"banned", "organization_user", SCENE_TENANT, "db", ""},
        {"gina", "organization_user", "globex", "globex/crm", ""},
    };
    for (uint32_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct admin user;
        admin_make(w, 10 + i, rows[i].login, rows[i].role, rows[i].organization, &user);
        fsm_request_must(w, "grant.create", "", "{\"user\":\"%s\",\"resource\":\"%s\"%s}",
                         rows[i].login, rows[i].resource, rows[i].terms);
        if (strstr(rows[i].terms, "approval") != NULL) {
            fsm_must(w, fsm_request_lease(w, &user, rows[i].resource));
        }
        pki_key_free(user.key);
    }
    fsm_request_must(w, "user.disable", "banned", "{}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"dba\"}");
    fsm_request_must(w, "team.add", "dba", "{\"user\":\"dev\"}");
    fsm_request_must(w, "grant.create", "", "{\"team\":\"dba\",\"resource\":\"db\"}");
    fsm_request_must(w, "grant.create", "", "{\"group\":\"builders\",\"resource\":\"db\"}");
    if (fsm_level(w->fsm) >= LEVEL_30) {
        fsm_request_must(w, "grant.create", "",
                         "{\"user\":\"ann\",\"resource\":\"office\",\"to\":[\"10.20.3.7:22\"]}");
    }
}

static void request_access(struct fsm_world *w, const struct admin *user, const char *resource,
                           const char *account, char ret_id[UUID_TEXT_MAX])
{
    char json[128];
    (void)snprintf(json, sizeof json,
                   "{\"resource\":\"%s\",\"reason\":\"incident\",\"login\":\"%s\"}", resource,
                   account);
    fsm_must(w, fsm_request(w, user, "access.request", "", json));
    text_copy(ret_id, UUID_TEXT_MAX, blob_str(fsm_doc_text(w, "id")));
}

void scene_create_access_requests(struct fsm_world *w, const struct admin *attacker, bool reviews)
{
    char id[UUID_TEXT_MAX];
    struct admin member;
    admin_make(w, 20, "rita", "organization_user", SCENE_TENANT, &member);
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    if (reviews) {
        fsm_request_must(w, "team.add", "sre", "{\"user\":\"%s\"}", attacker->login);
    }
    const struct admin *const requesters[] = {&member, attacker};
    for (size_t i = 0; i < ARRAY_SIZE(requesters); i++) {
        fsm_request_must(w, "grant.create", "",
                         "{\"user\":\"%s\",\"resource\":\"" SCENE_TENANT
                         "/*\",\"login\":\"root,ops\",\"reviewers\":\"sre\"%s}",
                         fsm_id(&requesters[i]->user, id),
                         fsm_level(w->fsm) >= LEVEL_GRANT_PROTOCOLS ? ",\"protocol\":[\"any\"]"
                                                                    : "");
        /* Without an account, the attacker requests all that the device can open. */
        request_access(w, requesters[i], SCENE_TENANT "/host", i == 0 ? "root" : "", id);
        request_access(w, requesters[i], SCENE_TENANT "/app", "", id);
    }
    request_access(w, &member, SCENE_TENANT "/host", "ops", id);
    fsm_request_must(w, "access.approve", id, "{}");
    pki_key_free(member.key);
}

/* The attacker may be the guest. */
static void create_peer(struct fsm_world *w)
{
    struct admin guest;
    if (fsm_count(w, "SELECT count(*) FROM cluster_peers") == 0) {
        admin_make(w, 30, "gus", "", "", &guest);
        peer_fixture_make_guest(w, fsm_fake_id(92, 2), &guest);
        pki_key_free(guest.key);
    }
    fsm_request_must(w, "grant.create", "", "{\"team\":\"partner:ops\",\"resource\":\"db\"}");
}

static void create_reported_rows(struct fsm_world *w)
{
    if (fsm_level(w->fsm) >= LEVEL_30) {
        fsm_request_must(w, "feed.create", "",
                         "{\"name\":\"siem\",\"url\":\"syslog+tls://siem.example\"}");
    }
    run_sql(w,
            "INSERT INTO cluster_alerts (id, cluster_id, kind, subject_id, subject_name, severity,"
            " title, detail, next, began_at) SELECT id, id, 'disk', '', '', 'bad', '', '', '', 1"
            " FROM clusters");
    run_sql(w, "INSERT INTO access_sessions (id, cluster_id, lease_id, resource_id, resource_name,"
               " login, entry_node_id, egress_node_id, opened_at, bytes_in, bytes_out) SELECT id,"
               " cluster_id, id, resource_id, '', '', entry_node_id, entry_node_id, 1, 0, 0 FROM"
               " service_channel_leases");
}

void scene_create_platform(struct fsm_world *w)
{
    create_hosts(w);
    create_resources(w);
}

void scene_create_users(struct fsm_world *w)
{
    create_users(w);
    if (fsm_level(w->fsm) >= LEVEL_30) {
        create_peer(w);
    }
    if (fsm_level(w->fsm) >= LEVEL_31) {
        fsm_request_must(
            w, "idp.create", "",
            "{\"name\":\"gh\",\"type\":\"github-actions\",\"issuer\":\"https://ci.example\"}");
        fsm_request_must(
            w, "robot.create", "",
            "{\"name\":\"deploy\",\"provider\":\"gh\",\"claims\":[\"repository_id=1\"]}");
    }
    create_reported_rows(w);
}

void scene_create_releases(struct fsm_world *w, const struct test_ca *owner)
{
    static const char *const versions[] = {"1.0", "1.1"};
    struct signers signers;
    struct buf bytes;
    signers_init(&signers);
    signers_name(&signers, owner->root_key, &owner->cluster_id, 1, 1, 1, &bytes);
    fsm_must(w, fsm_do(w, CMD_RELEASE_TRUST, &(struct release_trust){.keys = buf_blob(&bytes)}));
    buf_fini(&bytes);
    for (uint32_t i = 0; i < ARRAY_SIZE(versions); i++) {
        signers_release(&signers, 0, 1, versions[i], i + 1, 0, &bytes);
        fsm_must(w, fsm_do(w, CMD_RELEASE_ADD,
                           &(struct release_add){.release_id = fsm_fake_id(70, i + 1),
                                                 .release = buf_blob(&bytes)}));
        buf_fini(&bytes);
    }
    signers_fini(&signers);
    fsm_request_must(w, "release.block", "1.1", "{}");
    fsm_request_must(w, "rollout.start", "", "{\"release\":\"1.0\"}");
}

void scene_create_wireguard_device(struct fsm_world *w, const struct admin *own)
{
    const struct uuid id = fsm_fake_id(25, 1);
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"" WIREGUARD_ROLE "\"}");
    fsm_must(w, gateway_report(w, &(struct gateway_report){.node = 2}));
    gateway_insert_device(w, 2, &id, own->login);
}
