/* Plans on the state machine: atomicity, rights, ownership, previews and policy tests. */
#include "lib/effective_access.h"
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"
#include "lib/test_size.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/policy/policy.h"

#include <setjmp.h>

#include <cmocka.h>

#define HEAD POLICY_HEAD
#define PLAIN ((struct policy_options){.prune = false})
#define PRUNE ((struct policy_options){.prune = true})
#define ADOPT ((struct policy_options){.adopt = true})
#define SMALL_TEAM                                                      \
    HEAD "users: {ana: {}, ben: {}}\nteams: {dev: {members: [ana]}}\n"  \
         "resources: {box: {protocol: ssh, node: web1, labels: {env: test}}}\n"
#define SMALL_GRANT "grants: {dev-box: {team: dev, resource: box}}\n"

static struct fsm_world *platform(void **state)
{
    scene_create_platform(*state);
    return *state;
}

static void apply(struct fsm_world *w, const char *text, struct policy_options options)
{
    fsm_must(w, policy_apply_text(w, NULL, text, options));
}

static void expect_refusal(struct fsm_world *w, const struct admin *who, const char *text,
                           struct policy_options options, int rc, const char *cause)
{
    char *before = policy_export_text(w, "prod");
    assert_int_equal(policy_apply_text(w, who, text, options), rc);
    if (strstr(fsm_doc_text(w, "detail"), cause) == NULL) {
        fail_msg("expected \"%s\" in \"%s\"", cause, fsm_doc_text(w, "detail"));
    }
    char *after = policy_export_text(w, "prod");
    assert_string_equal(before, after);
    free(before);
    free(after);
}

static bool has_drift(struct fsm_world *w, const char *text, struct policy_options options)
{
    struct policy_attempt a;
    assert_int_not_equal(policy_attempt_plan(w, text, options, &a), -ERR_INVALID);
    const bool drift = policy_diff_has_drift(&a.diff);
    policy_attempt_fini(&a);
    return drift;
}

static void expect_in_export(struct fsm_world *w, const char *part, bool present)
{
    char *text = policy_export_text(w, "prod");
    if ((strstr(text, part) != NULL) != present) {
        fail_msg("\"%s\" is %s:\n%s", part, present ? "missing" : "present", text);
    }
    free(text);
}

/* --- every option --- */

static void expect_every_key(const struct policy_objects *all)
{
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        const struct policy_schema *s = policy_schema_of((enum policy_kind)kind);
        for (size_t key = 0; key < s->key_count; key++) {
            bool used = false;
            for (size_t i = 0; i < all->count; i++) {
                used = used ||
                       ((int)all->items[i].kind == kind && all->items[i].values[key] != NULL);
            }
            if (!used) {
                fail_msg("no test policy has the key %s of a %s: add it to lib/policy_samples.c",
                         s->keys[key].name, s->noun);
            }
        }
    }
}

static void test_every_key_is_created_changed_removed_and_exported(void **state)
{
    static const size_t order[] = {0, 1, 2, 0, 2, 1};
    struct fsm_world *w = platform(state);
    struct policy_attempt first;
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
    fsm_must(w, policy_attempt_plan(w, policy_samples[0], POLICY_FORCE, &first));
    expect_every_key(&first.source.objects);
    policy_attempt_fini(&first);
    for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
        apply(w, policy_samples[order[i]], POLICY_FORCE);
        assert_false(has_drift(w, policy_samples[order[i]], PLAIN));
        char *exported = policy_export_text(w, "prod");
        struct policy_attempt again;
        fsm_must(w, policy_attempt_plan(w, exported, ADOPT, &again));
        for (size_t k = 0; k < again.diff.change_count; k++) {
            assert_int_equal(again.diff.changes[k].action, ACTION_ADOPT);
        }
        policy_attempt_fini(&again);
        free(exported);
    }
    apply(w, HEAD, PRUNE);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM policy_objects"), 0);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM teams"), 0);
    expect_in_export(w, "ana: {}", true);
}

static bool is_listed(const char *list, const char *method, const char *field)
{
    char word[96];
    (void)snprintf(word, sizeof word, " %s%s%s ", method, field[0] == '\0' ? "" : ":", field);
    return strstr(list, word) != NULL;
}

static bool is_key(enum policy_kind kind, const struct method_field *f)
{
    const struct policy_schema *s = policy_schema_of(kind);
    bool found = false;
    for (size_t i = 0; i < s->key_count; i++) {
        found = found || s->keys[i].create == f || s->keys[i].set == f;
    }
    return found;
}

static void test_every_command_and_option_for_these_objects_is_known(void **state)
{
    /* These change credentials or the state of operation, which a policy does not describe. */
    static const char outside[] =
        " user.code user.reset user.disable user.enable user.remove user.unlink user.readmit"
        " user.renumber"
        " role.require role.disable role.enable vpn.move vpn.fence vpn.disable vpn.enable ";
    /* The planner writes these fields itself, or a policy has no use for them. */
    static const char handled[] =
        " user.create:name user.create:code_hash user.create:ttl user.create:role"
        " user.create:organization_id user.create:robot user.role_add:role"
        " user.role_add:organization_id user.role_remove:role user.role_remove:organization_id"
        " team.create:name team.add:user team.remove:user role.assign:node role.assign:role"
        " role.assign:organization_id role.unassign:node role.unassign:role"
        " role.unassign:organization_id pool.create:name pool.add:node pool.remove:node"
        " vpn.create:name vpn.route:cidr vpn.route:action vpn.route:priority vpn.route:qos_class"
        " vpn.unroute:cidr resource.create:name resource.create:organization_id "
        "resource.create:record"
        " resource.describe:purpose resource.check:every resource.check:off resource.label:labels"
        " resource.label:replace grant.create:name grant.create:for grant.set:name grant.set:for"
        " grant.set:unset ";
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        char noun[48];
        enum policy_kind kind;
        text_copy(noun, sizeof noun, blob_of(m->name, strcspn(m->name, ".")));
        if (m->kind != METHOD_CHANGE || is_listed(outside, m->name, "") ||
            !is_listed(" user team role pool vpn resource grant ", noun, "")) {
            continue;
        }
        if (policy_method_find(blob_str(m->name), &kind) == NULL) {
            fail_msg("`rap apply` does not know the method %s", m->name);
        }
        for (const struct method_field *f = m->fields;
             f < m->fields + METHOD_FIELDS_MAX && f->name != NULL; f++) {
            if (f->in != METHOD_PATH && !is_key(kind, f) && !is_listed(handled, m->name, f->name)) {
                fail_msg("`rap apply` does not know the option %s of %s", f->name, m->name);
            }
        }
    }
}

/* --- ownership --- */

static void test_an_adopted_export_has_no_drift_and_keeps_every_lease(void **state)
{
    static const char facts[] =
        "SELECT (SELECT sum(expires_at) + count(*) FROM service_channel_leases l WHERE EXISTS"
        " (SELECT 1 FROM access_grants WHERE id = l.grant_id)) + (SELECT count(*) FROM "
        "access_grants)";
    struct fsm_world *w = platform(state);
    struct admin ana;
    scene_create_users(w);
    admin_make(w, 1, "ana", "", "", &ana);
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"*\",\"for\":\"2d\"}");
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"db\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"user\":\"olga\",\"resource\":\"shell\",\"name\":\"ana-db\"}");
    fsm_must(w, fsm_request_lease(w, &ana, "db"));
    const int64_t before = fsm_count(w, facts);
    char *text = policy_export_text(w, "prod");
    assert_null(strstr(text, "gus"));
    assert_true(has_drift(w, text, PLAIN));
    expect_refusal(w, NULL, text, PLAIN, -ERR_CONFLICT, "add --adopt");
    apply(w, text, ADOPT);
    assert_int_equal(fsm_count(w, facts), before);
    assert_false(has_drift(w, text, (struct policy_options){.strict = true}));
    char *again = policy_export_text(w, "prod");
    assert_string_equal(text, again);
    fsm_request_must(w, "team.create", "", "{\"name\":\"extra\"}");
    assert_false(has_drift(w, text, PLAIN));
    assert_true(has_drift(w, text, (struct policy_options){.strict = true}));
    pki_key_free(ana.key);
    free(again);
    free(text);
}

static void test_a_manual_revocation_is_not_undone_without_overwrite(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w, SMALL_TEAM SMALL_GRANT, PLAIN);
    fsm_request_must(w, "grant.delete", "dev-box", "%s", "");
    assert_int_not_equal(mp_find(buf_blob(&w->doc), "warnings").len, 0);
    expect_refusal(w, NULL, SMALL_TEAM SMALL_GRANT, PRUNE, -ERR_CONFLICT,
                   "p.yaml:6: grant dev-box was deleted manually");
    apply(w, SMALL_TEAM, PLAIN); /* a part of the policy keeps the mark */
    expect_refusal(w, NULL, SMALL_TEAM SMALL_GRANT, PRUNE, -ERR_CONFLICT, "deleted manually");
    apply(w, SMALL_TEAM SMALL_GRANT, (struct policy_options){.overwrite = true});
    expect_in_export(w, "dev-box", true);

    fsm_request_must(w, "team.remove", "dev", "{\"user\":\"ana\"}");
    expect_refusal(w, NULL, SMALL_TEAM SMALL_GRANT, PRUNE, -ERR_CONFLICT, "team dev was changed");
    apply(w, HEAD "teams: {dev: {}}\n", PLAIN); /* the files agree */
    apply(w, SMALL_TEAM SMALL_GRANT, PRUNE);
    expect_in_export(w, "members: [ana]", true);

    apply(w, HEAD "users: {cleo: {roles: [auditor]}}\n", PLAIN);
    fsm_request_must(w, "user.role_remove", "cleo", "{\"role\":\"auditor\"}");
    apply(w, SMALL_TEAM SMALL_GRANT, PRUNE); /* files without the user agree too */
}

static void test_prune_deletes_only_what_the_policy_owns(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w, SMALL_TEAM SMALL_GRANT, PLAIN);
    apply(w, HEAD "users: {cleo: {roles: [auditor, organization_user@acme]}}\n", PLAIN);
    expect_in_export(w, "dev-box", true);
    assert_true(has_drift(w, HEAD, PLAIN));
    expect_refusal(w, NULL, "version: 1\npolicy: other\nteams: {dev: {}}\n", POLICY_FORCE,
                   -ERR_CONFLICT, "team dev belongs to policy prod");
    fsm_request_must(w, "team.create", "", "{\"name\":\"manual\"}");
    fsm_request_must(w, "team.add", "manual", "{\"user\":\"cleo\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"team\":\"manual\",\"resource\":\"box\",\"name\":\"m\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"user\":\"cleo\",\"resource\":\"acme/app\",\"name\":\"n\"}");
    expect_refusal(w, NULL, HEAD, PRUNE, -ERR_CONFLICT,
                   "grant m would be deleted by the change of resource box");
    fsm_request_must(w, "grant.delete", "m", "%s", "");
    expect_refusal(w, NULL, HEAD, PRUNE, -ERR_CONFLICT,
                   "grant n would be deleted by the change of user cleo");
    fsm_request_must(w, "grant.delete", "n", "%s", "");
    apply(w, HEAD, PRUNE);
    expect_in_export(w, "box", false);
    expect_in_export(w, "cleo: {}", true);
    expect_in_export(w, "manual: {}", true);
    expect_in_export(w, "shell: {", true);

    apply(w, HEAD "teams: {kept: {}}\n", PLAIN);
    apply(w, HEAD, (struct policy_options){.disown = true});
    apply(w, HEAD, PRUNE);
    expect_in_export(w, "kept: {}", true);
}

static void test_objects_that_others_manage_are_outside_the_policy(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w, SMALL_TEAM SMALL_GRANT, PLAIN);
    assert_int_equal(
        db_exec(
            fsm_db(w->fsm),
            "UPDATE organization_resources SET published_node_id = node_id WHERE name = 'shell';"
            "INSERT INTO team_members SELECT t.id, u.id, t.cluster_id, 1, 1 FROM teams t,"
            " admin_users u WHERE u.login = 'ben';"
            "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
            " max_session_ms, approval, created_at, parent_grant_id) SELECT u.id, g.cluster_id,"
            " 'user', u.id, g.resource_id, 0, 0, 1, g.id FROM access_grants g, admin_users u"
            " WHERE u.login = 'ben'",
            NULL),
        0);
    expect_in_export(w, "shell", false);
    expect_in_export(w, "ben-box", false);
    assert_false(has_drift(w, SMALL_TEAM SMALL_GRANT, PRUNE));
    expect_refusal(w, NULL, HEAD "resources: {shell: {protocol: ssh, node: web1}}\n", ADOPT,
                   -ERR_CONFLICT, "outside the policy");
    apply(w, HEAD "teams: {dev: {members: [ana, ben]}}\n", PLAIN);
    expect_in_export(w, "members: [ana, ben]", true);
}

static void test_an_expired_grant_is_neither_drift_nor_restored(void **state)
{
    static const char text[] = SMALL_TEAM
        "grants: {g: {user: ana, resource: box, until: '2026-05-29T00:00:00Z'}}\n";
    struct fsm_world *w = platform(state);
    apply(w, text, PLAIN);
    expect_in_export(w, "until: \"2026-05-29T00:00:00Z\"", true);
    w->now_ms += 24 * FSM_HOUR;
    struct cmd expiry = fsm_envelope(w, CMD_LEASE_EXPIRE);
    expiry.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(w, fsm_do_cmd(w, expiry, &(struct lease_expire){.before_ms = w->now_ms}));
    assert_false(has_drift(w, text, PLAIN));
    apply(w, text, PLAIN);
    expect_in_export(w, "until", false);
}

/* --- one command --- */

static void test_a_refusal_in_the_last_of_1000_changes_leaves_no_change(void **state)
{
    struct fsm_world *w = platform(state);
    struct admin ops, olga;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "olga", "owner", "", &olga);
    const int64_t events = fsm_count(w, "SELECT count(*) FROM cluster_audit_events");
    char *text = policy_of_many(499, 500, "  olga: {}\n"); /* removals run last */
    expect_refusal(w, &ops, text, ADOPT, -ERR_DENIED, "user olga: permission denied");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events"), events + 1);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM policy_objects"), 0);
    free(text);
    pki_key_free(ops.key);
    pki_key_free(olga.key);
}

static void test_a_file_gives_no_role_above_the_signers_and_removes_none_of_them(void **state)
{
    static const char owner[] = HEAD "users: {eve: {roles: [owner]}}\n";
    struct fsm_world *w = platform(state);
    struct admin ops, auditor, boss;
    struct policy_attempt a;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    admin_make(w, 2, "aud", "auditor", "", &auditor);
    admin_make(w, 3, "boss", "organization_admin", "acme", &boss);
    expect_refusal(w, &ops, owner, PLAIN, -ERR_DENIED, "user eve: permission denied");
    fsm_must(w, policy_attempt_plan(w, owner, PLAIN, &a));
    assert_int_equal(a.diff.required_role, RIGHT_OWNER);
    policy_attempt_fini(&a);
    expect_refusal(w, &auditor, SMALL_TEAM, PLAIN, -ERR_DENIED, "permission denied");
    expect_refusal(w, &boss, HEAD "grants: {g: {user: boss, resource: acme/app}}\n", PLAIN,
                   -ERR_DENIED, "permission denied");
    expect_refusal(w, &ops, HEAD "users: {ops: {}}\n", ADOPT, -ERR_DENIED, "the user who applies");
    fsm_must(w, policy_apply_text(w, &ops, HEAD "users: {eve: {roles: [auditor]}}\n", PLAIN));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE actor_id ="
                                  " 'user:ops' AND length(details ->> 'plan') = 64 AND event_type"
                                  " IN ('user_created', 'user_role_added', 'policy_applied')"),
                     3);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_login_codes"), 0);
    pki_key_free(ops.key);
    pki_key_free(auditor.key);
    pki_key_free(boss.key);
}

static void test_a_leader_that_alters_one_byte_is_refused(void **state)
{
    struct fsm_world *w = platform(state);
    struct policy_attempt a;
    struct policy_attachment parts;
    struct admin ops;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    fsm_must(w, policy_attempt_plan(
                    w, HEAD "grants: {g: {user: ops, resource: shell, login: dev}}\n", PLAIN, &a));
    fsm_must(w, policy_attempt_prepare(w, &a));
    assert_int_equal(
        msg_decode(&policy_attachment_desc, MSG_STRICT, buf_blob(&a.attachment), &parts), 0);
    /* The leader chooses the grant's id, which is the first field of the only command. */
    struct mp_reader r;
    mp_reader_init(&r, parts.commands.raw);
    const uint8_t *body = mp_get_bin(&r, CMD_BODY_MAX).data;
    mp_reader_init(&r, blob_of(body, (size_t)(a.attachment.data + a.attachment.len - body)));
    (void)mp_get_map(&r, 64);
    (void)mp_get_u64(&r);
    const struct blob id = mp_get_bin(&r, 16);
    for (uint8_t *byte = a.attachment.data; byte < a.attachment.data + a.attachment.len; byte++) {
        if (byte < id.data || byte >= id.data + id.len) {
            *byte ^= 1;
            assert_int_not_equal(policy_attempt_commit(w, &ops, &a), 0);
            *byte ^= 1;
        }
    }
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_grants"), 0);
    fsm_must(w, policy_attempt_commit(w, &ops, &a));
    assert_int_equal(policy_attempt_commit(w, &ops, &a), -ERR_CONFLICT);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_grants"), 1);
    policy_attempt_fini(&a);
    pki_key_free(ops.key);
}

static void test_a_manual_change_invalidates_a_plan_and_a_lease_does_not(void **state)
{
    struct fsm_world *w = platform(state);
    struct policy_attempt a;
    struct admin dev;
    admin_make(w, 1, "dev", "", "", &dev);
    fsm_request_must(w, "grant.create", "", "{\"user\":\"dev\",\"resource\":\"db\"}");
    fsm_must(w, policy_attempt_plan(w, SMALL_TEAM, PLAIN, &a));
    fsm_must(w, policy_attempt_prepare(w, &a));
    fsm_must(w, fsm_request_lease(w, &dev, "db"));
    fsm_must(w, policy_attempt_commit(w, NULL, &a));
    policy_attempt_fini(&a);
    fsm_must(w, policy_attempt_plan(w, SMALL_TEAM SMALL_GRANT, PLAIN, &a));
    fsm_must(w, policy_attempt_prepare(w, &a));
    fsm_request_must(w, "team.add", "dev", "{\"user\":\"dev\"}");
    assert_int_equal(policy_attempt_commit(w, NULL, &a), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "policy_revision_changed");
    policy_attempt_fini(&a);
    pki_key_free(dev.key);
}

static void test_a_plan_with_too_many_audit_events_is_refused(void **state)
{
    struct fsm_world *w = platform(state);
    char *most = policy_of_many(0, POLICY_CHANGES_MAX, "");
    apply(w, most, PLAIN);
    apply(w, HEAD, (struct policy_options){.disown = true});
    free(most);

    /* One deletion, whose dependent rows exceed the limit. */
    apply(w, HEAD SMALL_GRANT "teams: {dev: {}}\nresources: {box: {protocol: ssh, node: web1}}\n",
          PLAIN);
    assert_int_equal(
        db_exec(fsm_db(w->fsm),
                "INSERT INTO service_channel_leases (id, cluster_id, organization_id, resource_id,"
                " service_class, entry_node_id, grant_id, user_id, device_key, status, issued_at,"
                " expires_at) SELECT u.id, u.cluster_id, '', g.resource_id, 'remote_workspace', '',"
                " g.id, u.id, u.id, 'pending', 1, 1 FROM admin_users u, access_grants g",
                NULL),
        0);
    expect_refusal(w, NULL,
                   HEAD
                   "grants: {dev-box: {team: dev, resource: box, until: '2020-01-01T00:00:00Z'}}\n",
                   PLAIN, -ERR_TOO_LARGE, "audit events");
}

static void test_a_session_moves_to_the_grant_that_replaces_its_own(void **state)
{
    struct fsm_world *w = platform(state);
    struct admin dev;
    admin_make(w, 1, "dev", "", "", &dev);
    apply(w, HEAD "grants: {a: {user: dev, resource: db}}\n", PLAIN);
    fsm_must(w, fsm_request_lease(w, &dev, "db"));
    apply(w, HEAD "teams: {t: {members: [dev]}}\ngrants: {a: {team: t, resource: db}}\n", PRUNE);
    apply(w, HEAD "grants: {b: {user: dev, resource: 'd*'}}\n", PRUNE);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    apply(w, HEAD, PRUNE);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 0);
    pki_key_free(dev.key);
}

/* --- policy tests --- */

static void test_a_failed_policy_test_blocks_a_plan(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w, SMALL_TEAM "grants: {a: {team: dev, labels: {env: test}, login: [deploy]}}\n", PLAIN);
    expect_refusal(
        w, NULL,
        HEAD "teams: {dev: {members: [ana, ben]}}\ntests: [{user: ben, deny: [deploy@box]}]\n",
        PLAIN, -ERR_CONFLICT, "a policy test fails");
}

/* --- previews --- */

enum { USERS = POLICY_RANDOM_USERS, RESOURCES = POLICY_RANDOM_RESOURCES };

struct decision {
    char verdict[8];
    bool root;
};

/* Asks lease_issue, and ends the lease again. To revoke a pending lease would block the next request. */
static struct decision ask_for_lease(struct fsm_world *w, const struct admin *user, int resource)
{
    struct decision d = {.verdict = "deny"};
    char name[8], id[UUID_TEXT_MAX];
    (void)snprintf(name, sizeof name, "r%d", resource);
    if (fsm_request_lease(w, user, name) == 0) {
        text_copy(d.verdict, sizeof d.verdict,
                  blob_str(strcmp(fsm_doc_text(w, "status"), "active") == 0 ? "allow" : "request"));
        text_copy(id, sizeof id, blob_str(fsm_doc_text(w, "id")));
        if (strcmp(d.verdict, "request") == 0) {
            fsm_request_must(w, "lease.approve", id, "{}");
        }
        const struct lease_accounts accounts = lease_accounts(w, id);
        d.root = strstr(accounts.all, "root") != NULL;
        fsm_request_must(w, "lease.revoke", id, "{}");
    }
    return d;
}

static struct decision decision_in(struct blob group, const char *key)
{
    struct decision d;
    char text[256];
    mp_find_str(group, key, text, sizeof text);
    text_copy(d.verdict, sizeof d.verdict, blob_of(text, strcspn(text, " ,")));
    d.root = strstr(text, "root") != NULL;
    return d;
}

/* Moves the decisions of before to those that the preview announces. */
static size_t follow_preview(struct blob preview, struct decision decisions[USERS][RESOURCES])
{
    struct mp_reader groups, users;
    size_t followed = 0;
    assert_true(mp_find_bool(preview, "access_changes_complete"));
    mp_reader_init(&groups, mp_find(preview, "access_changes"));
    for (uint32_t n = mp_get_array(&groups, 1000); n > 0; n--) {
        const struct blob group = mp_skip(&groups);
        char resource[8];
        mp_find_str(group, "resource", resource, sizeof resource);
        mp_reader_init(&users, mp_find(group, "users"));
        for (uint32_t k = mp_get_array(&users, USERS); k > 0; k--, followed++) {
            struct decision *d = &decisions[mp_get_str(&users, 8).data[1] - '0'][resource[1] - '0'];
            assert_string_equal(decision_in(group, "before").verdict, d->verdict);
            assert_int_equal(decision_in(group, "before").root, d->root);
            *d = decision_in(group, "after");
        }
    }
    return followed;
}

static void test_a_preview_announces_what_lease_issue_decides_afterwards(void **state)
{
    static const char *const names[USERS] = {"u0", "u1", "u2", "u3"};
    struct fsm_world *w = platform(state);
    struct decision announced[USERS][RESOURCES];
    struct admin users[USERS];
    size_t followed = 0;
    struct prng rng;
    prng_seed(&rng, 1);
    for (int u = 0; u < USERS; u++) {
        admin_make(w, (uint32_t)u + 1, names[u], "", "", &users[u]);
        for (int r = 0; r < RESOURCES; r++) {
            announced[u][r] = (struct decision){.verdict = "deny"};
        }
    }
    for (int round = 0; round < (test_full_size() ? 100 : 15); round++) {
        struct policy_attempt a;
        struct buf text;
        buf_init(&text, 8192);
        policy_write_random(&rng, &text);
        fsm_must(w, policy_attempt_plan(w, buf_cstr(&text), PRUNE, &a));
        fsm_must(w, policy_attempt_preview(w, &a));
        followed += follow_preview(buf_blob(&a.preview), announced);
        fsm_must(w, policy_attempt_prepare(w, &a));
        fsm_must(w, policy_attempt_commit(w, NULL, &a));
        for (int i = 0; i < USERS * RESOURCES; i++) {
            const struct decision real = ask_for_lease(w, &users[i / RESOURCES], i % RESOURCES);
            const struct decision *d = &announced[i / RESOURCES][i % RESOURCES];
            if (strcmp(real.verdict, d->verdict) != 0 || real.root != d->root) {
                fail_msg("round %d, u%d to r%d: announced %s, decided %s\n%s", round, i / RESOURCES,
                         i % RESOURCES, d->verdict, real.verdict, buf_cstr(&text));
            }
        }
        policy_attempt_fini(&a);
        buf_fini(&text);
    }
    assert_true(followed > 50);
    for (int u = 0; u < USERS; u++) {
        pki_key_free(users[u].key);
    }
}

/* --- files --- */

static void test_files_as_people_save_them_give_the_same_plan(void **state)
{
    static const char *const files[] = {
        SMALL_TEAM "grants: {g: {team: dev, resource: box, login: [a, b], max-session: 2h}}\n"
                   "tests: [{user: ana, allow: [a@box, b@box]}, {user: ben, deny: [box]}]\n",
        "\xef\xbb\xbf# The policy\r\ntests:\r\n- deny: box\r\n  user: Ben\r\n- {user: ana, allow: "
        "'b@box, a@box'}\r\n"
        "x-ssh: &ssh\r\n  protocol: ssh  # shared\r\n  node: web2\r\nresources:\r\n  BOX:\r\n    "
        "<<: *ssh\r\n"
        "    node: web1\r\n    labels: [env=test]\r\n    allow-local: no\r\n---\r\n---\r\npolicy: "
        "prod\r\n"
        "grants:\r\n  g: {max-session: 120m, login: 'b,a,b', resource: /box, team: dev, record: "
        "off}\r\n"
        "users:\r\n  ben:\r\n  ana: {roles: []}\r\nteams: {dev: {members: ana}}\r\nversion: "
        "'1'\r\n...\r\n"};
    struct fsm_world *w = platform(state);
    struct policy_attempt clean, saved;
    fsm_must(w, policy_attempt_plan(w, files[0], PLAIN, &clean));
    assert_int_equal(policy_attempt_plan(w, files[1], PLAIN, &saved), 0);
    assert_int_equal(clean.diff.change_count, 5);
    assert_memory_equal(clean.diff.sha256, saved.diff.sha256, PKI_HASH_BYTES);
    policy_attempt_fini(&clean);
    policy_attempt_fini(&saved);
}

static void test_an_invalid_file_names_the_line_and_the_cause(void **state)
{
    static const struct {
        const char *text, *error;
    } cases[] = {
        {"policy: prod\n", "p.yaml: the line `version: 1` is missing"},
        {"version: 2\n", "p.yaml:1: this version of rap supports only"},
        {HEAD "---\npolicy: other\n", "p.yaml:4: the policy is already named prod in p.yaml:2"},
        {HEAD "grant: {}\n",
         "p.yaml:3: unknown key \"grant\" in a policy file: did you mean grants?"},
        {HEAD "users: {ana: {}}\n---\nusers: {Ana: {}}\n",
         "p.yaml:5: user ana is already defined in p.yaml:3"},
        {HEAD "users: [ana]\n", "p.yaml:3: users must be a mapping"},
        {HEAD "teams:\n  dev:\n    member: [a]\n", "p.yaml:5: unknown key \"member\" in team dev"},
        {HEAD "resources: {a: {node: web1}}\n", "p.yaml:3: resource a needs the key protocol"},
        {HEAD "resources: {a: {protocol: ssh, labels: {a: 'b,c=d'}}}\n",
         "p.yaml:3: a label cannot"},
        {HEAD "nodes: {web1: {roles: [authority]}}\n", "p.yaml:3: the authority role is outside"},
        {HEAD "grants: {g: {resource: a}}\n", "p.yaml:3: grant g needs exactly one of"},
        {HEAD "grants: {g: {user: a, resource: a, for: 1h}}\n",
         "p.yaml:3: a policy cannot use a relative"},
        {HEAD "grants: {g: {user: a, resource: a, until: 2030-01-01}}\n",
         "p.yaml:3: until must be a date with"},
        {HEAD "grants: {g: {user: a, resource: a, max-session: 60}}\n",
         "p.yaml:3: max-session must be"},
        {HEAD "grants: {g: {user: a, resource: a, to: [10.0.0.1:22,443]}}\n",
         "p.yaml:3: cannot use \"443\""},
        {HEAD "grants:\n  g:\n    user: a\n    resource: '*'\n    labels: {}\n",
         "p.yaml:7: labels is empty"},
        {HEAD "grants:\n  g:\n    user: a\n    resource: a\n    hours:\n",
         "p.yaml:7: hours is empty"},
        {HEAD "teams: {t: {from: corp, group: ''}}\n", "p.yaml:3: group is empty"},
        {HEAD "networks: {n: {network: a, nodes: a, peer: PrivateKey = k}}\n", "a secret key"},
        {HEAD "tests: [{user: a}]\n", "p.yaml:3: a test needs resources"},
        {HEAD "tests: [{user: a, denied: [b]}]\n", "p.yaml:3: unknown key \"denied\" in a test"},
        {HEAD "resources: {a: {protocol: ssh, node: WEB1.example.com}}\n",
         "write them as {node: web1,"},
    };
    struct fsm_world *w = platform(state);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        expect_refusal(w, NULL, cases[i].text, PLAIN, -ERR_INVALID, cases[i].error);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_command_and_option_for_these_objects_is_known),
        FSM_TEST_RAISED(test_every_key_is_created_changed_removed_and_exported),
        FSM_TEST_RAISED(test_an_adopted_export_has_no_drift_and_keeps_every_lease),
        FSM_TEST_RAISED(test_a_manual_revocation_is_not_undone_without_overwrite),
        FSM_TEST_RAISED(test_prune_deletes_only_what_the_policy_owns),
        FSM_TEST_RAISED(test_objects_that_others_manage_are_outside_the_policy),
        FSM_TEST_RAISED(test_an_expired_grant_is_neither_drift_nor_restored),
        FSM_TEST_RAISED(test_a_refusal_in_the_last_of_1000_changes_leaves_no_change),
        FSM_TEST_RAISED(test_a_file_gives_no_role_above_the_signers_and_removes_none_of_them),
        FSM_TEST_RAISED(test_a_leader_that_alters_one_byte_is_refused),
        FSM_TEST_RAISED(test_a_manual_change_invalidates_a_plan_and_a_lease_does_not),
        FSM_TEST_RAISED(test_a_plan_with_too_many_audit_events_is_refused),
        FSM_TEST_RAISED(test_a_session_moves_to_the_grant_that_replaces_its_own),
        FSM_TEST_RAISED(test_a_failed_policy_test_blocks_a_plan),
        FSM_TEST_RAISED(test_a_preview_announces_what_lease_issue_decides_afterwards),
        FSM_TEST_RAISED(test_files_as_people_save_them_give_the_same_plan),
        FSM_TEST_RAISED(test_an_invalid_file_names_the_line_and_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
