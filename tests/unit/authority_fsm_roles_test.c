/* Kubernetes groups and database roles: grants, leases, access requests, policy files and the upgrade from level 30. */
#include "lib/lease_scene.h"
#include "lib/policy_fixture.h"

static void use_protocol(struct scene *s, const char *protocol)
{
    char json[128];
    (void)snprintf(json, sizeof json, "{'protocol':'%s','credential_ref':'file:db'}", protocol);
    run(s, "resource.set", "db", json);
}

static void expect_detail(struct scene *s, int rc, int wanted_rc, const char *text)
{
    assert_int_equal(rc, wanted_rc);
    if (memmem(s->w->doc.data, s->w->doc.len, text, strlen(text)) == NULL) {
        fail_msg("\"%s\" is not in: %s", text, fsm_doc_text(s->w, "detail"));
    }
}

static void refuse(struct scene *s, const char *method, const char *id, const char *json,
                   const char *text)
{
    expect_detail(s, try_as(s, NULL, method, id, json), -ERR_INVALID, text);
}

/* The grants of the lease, such as "[read] [write must]", or "plain" if a node of release 0.2.0 serves it. */
static const char *listed(struct scene *s)
{
    static const char *const modes[] = {"", " try", " must"};
    struct config_lease lease = served(s);
    size_t len = 0;
    assert_int_equal(lease.ssh_logins.len + lease.ssh_record + lease.record, 0);
    if (lease.serves) {
        return "plain";
    }
    for (struct lease_grant g; lease_grants_next(&lease.grants, &g);) {
        len += (size_t)snprintf(s->text + len, sizeof s->text - len, "%s[%.*s%s]",
                                len == 0 ? "" : " ", (int)g.ssh_logins.len,
                                (const char *)g.ssh_logins.data, modes[g.ssh_record]);
    }
    return len == 0 ? "no grants" : s->text;
}

static const char *select_text(struct scene *s, const char *sql)
{
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text), 1);
    return s->text;
}

static void execute(struct scene *s, const char *sql)
{
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, NULL), 0);
}

/* Returns the document of `rap grant show` or `rap resource show`. */
static struct blob show(struct scene *s, const char *query, const char *id)
{
    struct mp_writer w;
    buf_clear(&s->w->doc);
    mp_writer_init(&w, &s->w->doc);
    assert_int_equal(query_run(s->w->fsm, query, &(struct query_args){.id = id}, &w, &ERRMSG_INIT),
                     0);
    return buf_blob(&s->w->doc);
}

static const char *ssh_only(struct scene *s, const char *name)
{
    mp_find_str(show(s, "grants", name), "ssh_only", s->text, sizeof s->text);
    return s->text;
}

/* --- leases --- */

static void test_a_database_lease_follows_the_roles_and_recording_of_its_grants(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    grant(s, "default", "'wireguard':'allow'");
    open_session(s);
    assert_string_equal(listed(s), "plain");
    grant(s, "read", "'login':'read,app$1','record':'try'");
    assert_string_equal(listed(s), "[] [read,app$1 try]");
    assert_int_equal(served(s).serves_if, LEASE_FEATURE_DATABASE);
    run(s, "grant.set", "read", "{'login':'write','record':'must'}");
    run(s, "resource.set", "db", "{'record':'try'}");
    assert_string_equal(listed(s), "[ try] [write must]");
    run(s, "grant.delete", "default", "{}");
    assert_string_equal(listed(s), "[write must]");
}

static void test_a_role_does_not_displace_the_default_role(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "mysql");
    grant(s, "read", "'login':'read'");
    grant(s, "default", "'login':'none','max_session':'1h'");
    open_session(s);
    assert_string_equal(listed(s), "[read] []");
}

static void test_adding_or_removing_the_credential_ends_the_leases(void **state)
{
    static const char count[] = "SELECT CAST(count(*) AS TEXT) FROM service_channel_leases";
    struct scene *s = *state;
    run(s, "resource.set", "db", "{'protocol':'kubernetes'}");
    grant(s, "view", "'login':'team:view'");
    expect_detail(s, 0, 0, "the --login of grant view has no effect");
    open_session(s);
    assert_string_equal(listed(s), "plain");
    use_protocol(s, "kubernetes");
    assert_string_equal(select_text(s, count), "0");
    open_session(s);
    assert_string_equal(listed(s), "[team:view]");
    run(s, "resource.set", "db", "{'credential_ref':'none'}");
    expect_detail(s, 0, 0, "the --login of grant view has no effect");
    assert_string_equal(select_text(s, count), "0");
}

static void test_recording_requires_a_credential_in_either_order(void **state)
{
    struct scene *s = *state;
    refuse(s, "resource.create", "",
           "{'name':'k','protocol':'kubernetes','node':'host','record':'try'}", "has a credential");
    refuse(s, "resource.create", "", "{'name':'r','protocol':'redis','node':'host','record':'try'}",
           "supports only");
    run(s, "resource.set", "db", "{'protocol':'mariadb'}");
    refuse(s, "resource.set", "db", "{'record':'must'}", "has a credential");
    refuse(s, "grant.create", "", "{'user':'ana','resource':'db','record':'must'}",
           "has a credential");
    run(s, "resource.set", "db", "{'credential_ref':'file:db','record':'must'}");
    refuse(s, "resource.set", "db", "{'credential_ref':'none'}", "has a credential");
    grant(s, "audited", "'record':'try'");
    refuse(s, "resource.set", "db", "{'credential_ref':'none','record':'off'}",
           "rap grant set audited --record off");
}

static void test_the_token_of_a_pod_keeps_its_target(void **state)
{
    struct scene *s = *state;
    run(s, "resource.set", "db",
        "{'protocol':'kubernetes','credential_ref':'pod:serviceaccount','target_ref':'kubernetes."
        "default.svc:443'}");
    assert_int_equal(try_as(s, NULL, "resource.set", "db", "{'target_ref':'other:443'}"),
                     -ERR_INVALID);
}

/* --- names --- */

static void test_only_unix_accounts_reach_sshd(void **state)
{
    struct scene *s = *state;
    refuse(s, "grant.create", "", "{'user':'ana','resource':'db','login':'team:dev'}",
           "Unix accounts");
    refuse(s, "grant.create", "", "{'user':'ana','resource':'*','login':'a b'}",
           "not a valid name");
    refuse(s, "grant.create", "", "{'user':'ana','resource':'*','login':'+dev'}",
           "not a valid name");
    run(s, "grant.create", "", "{'user':'ana','resource':'*','login':'team:dev,deploy,app$'}");
    open_session(s);
    assert_true(blob_equal(served(s).ssh_logins, blob_str("deploy")));
    use_protocol(s, "postgres");
    refuse(s, "grant.create", "", "{'user':'ana','resource':'db','login':'team:dev'}",
           "database roles");
}

static void test_unnamed_grants_differ_by_their_roles(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    run(s, "grant.create", "", "{'user':'ana','resource':'db'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db','login':'ana'}");
    assert_int_equal(
        try_as(s, NULL, "grant.create", "", "{'user':'ana','resource':'db','login':'none'}"),
        -ERR_EXISTS);
}

static void test_no_two_users_have_the_same_kubernetes_name(void **state)
{
    static const struct {
        const char *login, *name;
        bool from_sso;
    } cases[] = {{"ana", "ana", false},
                 {"ana@corp.example", "ana@corp.example", false},
                 {"ana@sso", "user:ana@sso", false},
                 {"partner:ana@sso", "partner:ana@sso", false},
                 {"ana", "ana@sso", true},
                 {"ana@corp", "ana@corp@sso", true}};
    struct scene *s = *state;
    use_protocol(s, "kubernetes");
    grant(s, "user", "'wireguard':'allow'");
    open_session(s);
    assert_string_equal(listed(s), "[]");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct db *db = fsm_db(s->w->fsm);
        struct lease_identity identity;
        assert_int_equal(db_run(fsm_select(db, "UPDATE admin_users SET login = ?", cases[i].login)),
                         0);
        if (cases[i].from_sso) {
            execute(s, "INSERT OR IGNORE INTO idp_people (idp_id, subject, user_id, cluster_id, "
                       "joined) SELECT '', id, id, '', 0 FROM admin_users");
        }
        assert_int_equal(
            msg_decode(&lease_identity_desc, MSG_STRICT, cut_lease_of_host(s).identity, &identity),
            0);
        text_copy(s->text, sizeof s->text, identity.user);
        assert_string_equal(s->text, cases[i].name);
    }
}

/* --- access requests --- */

static void test_an_approval_adds_its_role_to_the_open_lease_until_it_ends(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    grant(s, "read", "'login':'read'");
    grant(s, "write", "'login':'write','approval':true,'record':'must'");
    open_session(s);
    assert_string_equal(listed(s), "[read]");
    request_and_approve(s, "{'resource':'db','reason':'migration'}");
    assert_string_equal(listed(s), "[read] [write must]");
    s->w->now_ms += FSM_HOUR;
    fsm_as_leader(s->w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = s->w->now_ms});
    assert_string_equal(listed(s), "[read]");
}

static void test_the_reviewers_of_a_role_cannot_approve_the_default_role(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    grant(s, "default", "'approval':true");
    run_as(s, &s->ana, "access.request", "", "{'resource':'db','reason':'migration'}");
    grant(s, "read", "'login':'read','approval':true");
    run(s, "grant.delete", "default", "{}");
    assert_string_equal(
        select_text(s,
                    "SELECT CAST(count(*) AS TEXT) FROM access_requests WHERE status = 'pending'"),
        "0");
}

static void test_a_session_names_the_approver_of_every_role(void **state)
{
    static const char *const names[] = {"ben", "cleo"};
    struct scene *s = *state;
    use_protocol(s, "kubernetes");
    run(s, "team.create", "", "{'name':'sre'}");
    grant(s, "view", "'login':'view'");
    grant(s, "edit", "'login':'ben,cleo','reviewers':'sre'");
    open_session(s);
    assert_string_equal(approver_of(s, 1, "db", NULL), "none");
    for (uint32_t i = 0; i < ARRAY_SIZE(names); i++) {
        char json[128], id[UUID_TEXT_MAX];
        struct admin reviewer;
        admin_make(s->w, 2 + i, names[i], "", "", &reviewer);
        fsm_request_must(s->w, "team.add", "sre", "{\"user\":\"%s\"}", names[i]);
        (void)snprintf(json, sizeof json, "{'resource':'db','reason':'incident','login':'%s'}",
                       names[i]);
        run_as(s, &s->ana, "access.request", "", json);
        text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
        s->w->now_ms++;
        run_as(s, &reviewer, "access.approve", id, "{}");
        pki_key_free(reviewer.key);
    }
    assert_string_equal(select_text(s, "SELECT approved_by FROM access_sessions"), "ben,cleo");
    assert_string_equal(approver_of(s, 2, "db", NULL), "ben,cleo");
    s->w->now_ms += 2 * FSM_HOUR;
    fsm_as_leader(s->w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = s->w->now_ms});
    assert_string_equal(approver_of(s, 3, "db", NULL), "none");
}

/* --- policy files --- */

static void test_one_policy_removes_a_credential_and_the_recording_that_needs_it(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w,
             policy_apply_text(
                 s->w, NULL,
                 POLICY_HEAD
                 "resources: {k1: {protocol: kubernetes, node: host, credential: 'file:k1', "
                 "record: try}}\n"
                 "grants: {edit: {user: ana, resource: k1, login: ['team:edit'], record: must}}\n"
                 "tests: [{user: ana, allow: ['team:edit@k1'], deny: [admin@k1]}]\n",
                 POLICY_FORCE));
    fsm_must(s->w,
             policy_apply_text(s->w, NULL,
                               POLICY_HEAD "resources: {k1: {protocol: kubernetes, node: host}}\n"
                                           "grants: {edit: {user: ana, resource: k1}}\n",
                               POLICY_FORCE));
    assert_string_equal(select_text(s, "SELECT coalesce(credential_ref, record, 'none') FROM "
                                       "organization_resources WHERE name = 'k1'"),
                        "none");
}

/* --- the upgrade --- */

static void test_level_30_refuses_what_its_nodes_cannot_enforce(void **state)
{
    struct scene *s = *state;
    assert_int_equal(
        try_as(s, NULL, "resource.set", "db", "{'protocol':'mysql','credential_ref':'file:db'}"),
        -ERR_UNSUPPORTED);
    refuse(s, "grant.create", "", "{'user':'ana','resource':'*','login':'team:dev'}",
           "Unix accounts");
    use_protocol(s, "postgres");
    refuse(s, "resource.set", "db", "{'record':'try'}", "only the protocols ssh, vnc and rdp");
}

static void test_an_upgrade_neither_widens_nor_narrows_a_grant(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    run(s, "grant.create", "",
        "{'name':'all','user':'ana','resource':'*','login':'postgres','record':'try'}");
    open_session(s);
    fsm_world_raise(s->w);
    assert_string_equal(listed(s), "plain");
    assert_string_equal(ssh_only(s, "all"), "login,record");
    char *exported = policy_export_text(s->w, "prod");
    fsm_must(s->w, policy_apply_text(s->w, NULL, exported, POLICY_FORCE));
    free(exported);
    run(s, "grant.set", "all", "{'max_session':'12h'}");
    assert_string_equal(listed(s), "plain");
    run(s, "grant.set", "all", "{'record':'try'}");
    assert_string_equal(listed(s), "[ try]");
    assert_string_equal(ssh_only(s, "all"), "login");
    run(s, "grant.set", "all", "{'login':'postgres'}");
    assert_string_equal(listed(s), "[postgres try]");
    assert_string_equal(ssh_only(s, "all"), "");
}

static void test_an_upgrade_does_not_open_a_database_to_a_grant_that_must_record(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    run(s, "grant.create", "", "{'user':'ana','resource':'*','record':'must'}");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"), -ERR_RECORDED);
    fsm_world_raise(s->w);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"), -ERR_RECORDED);
}

static void test_an_approval_under_an_earlier_grant_opens_the_default_role(void **state)
{
    struct scene *s = *state;
    use_protocol(s, "postgres");
    run(s, "grant.create", "",
        "{'user':'ana','resource':'*','login':'postgres','record':'try','approval':true}");
    fsm_world_raise(s->w);
    request_and_approve(s, "{'resource':'db','reason':'migration'}");
    open_session(s);
    assert_string_equal(listed(s), "plain");
}

/* The first release accepted any credential. */
static void test_a_credential_that_was_ignored_stays_ignored_until_it_is_set_again(void **state)
{
    struct scene *s = *state;
    execute(s, "UPDATE organization_resources SET protocol = 'mysql', credential_ref = 'file:db'");
    fsm_world_raise(s->w);
    run(s, "resource.set", "db", "{'target_ref':'db:3306'}");
    expect_detail(s, 0, 0, "--credential none");
    assert_int_equal(mp_find_int(show(s, "resources", "db"), "credential_ignored"), 1);
    grant(s, "default", "'wireguard':'allow'");
    open_session(s);
    assert_string_equal(listed(s), "plain");
    run(s, "resource.set", "db", "{'credential_ref':'none'}");
    use_protocol(s, "mysql");
    open_session(s);
    assert_string_equal(listed(s), "[]");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_30(name) cmocka_unit_test_setup_teardown(name, setup_30, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_database_lease_follows_the_roles_and_recording_of_its_grants),
        TEST(test_a_role_does_not_displace_the_default_role),
        TEST(test_adding_or_removing_the_credential_ends_the_leases),
        TEST(test_recording_requires_a_credential_in_either_order),
        TEST(test_the_token_of_a_pod_keeps_its_target),
        TEST(test_only_unix_accounts_reach_sshd),
        TEST(test_unnamed_grants_differ_by_their_roles),
        TEST(test_no_two_users_have_the_same_kubernetes_name),
        TEST(test_an_approval_adds_its_role_to_the_open_lease_until_it_ends),
        TEST(test_the_reviewers_of_a_role_cannot_approve_the_default_role),
        TEST(test_a_session_names_the_approver_of_every_role),
        TEST(test_one_policy_removes_a_credential_and_the_recording_that_needs_it),
        TEST_30(test_level_30_refuses_what_its_nodes_cannot_enforce),
        TEST_30(test_an_upgrade_neither_widens_nor_narrows_a_grant),
        TEST_30(test_an_upgrade_does_not_open_a_database_to_a_grant_that_must_record),
        TEST_30(test_an_approval_under_an_earlier_grant_opens_the_default_role),
        TEST_30(test_a_credential_that_was_ignored_stays_ignored_until_it_is_set_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
