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
    refuse(s, "grant.create", "", "{'user':'ana','resource':'*','login':'@dev'}",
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

/* --- --db-role and --kube-group --- */

static void publish_each_kind(struct scene *s)
{
    use_protocol(s, "postgres");
    run(s, "resource.create", "", "{'name':'web','protocol':'ssh','node':'host'}");
    run(s, "resource.create", "",
        "{'name':'k1','protocol':'kubernetes','node':'host','credential_ref':'file:k1'}");
}

/* What `rap grant who` lists for the only grant, as "ACCOUNTS|ROLES|GROUPS". A dash means no access. */
static const char *opened(struct scene *s)
{
    static const char *const columns[][2] = {
        {"web", "ssh_logins"}, {"db", "db_roles"}, {"k1", "kube_groups"}};
    size_t len = 0;
    for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
        char names[SSH_LOGINS_MAX_BYTES + 1] = "-";
        struct mp_reader r;
        mp_reader_init(&r, mp_find(show(s, "who", columns[i][0]), "items"));
        const struct blob row = mp_get_array(&r, 1) == 1 ? mp_skip(&r) : blob_str("");
        assert_int_equal(r.err, 0);
        if (mp_find_bool(row, "applies")) {
            mp_find_str(row, columns[i][1], names, sizeof names);
        }
        len += (size_t)snprintf(s->text + len, sizeof s->text - len, "%s%s", i == 0 ? "" : "|",
                                names);
    }
    return s->text;
}

static int try_grant(struct scene *s, const char *resource, const char *terms)
{
    char json[256];
    (void)snprintf(json, sizeof json, "{'user':'ana','resource':'%s',%s}", resource, terms);
    return try_as(s, NULL, "grant.create", "", json);
}

static void test_each_option_of_a_wildcard_grant_names_one_kind(void **state)
{
    /* The options, what they open, and what they open with --protocol any. */
    static const char *const cases[][3] = {
        {"'login':'dev'", "dev|-|-", "dev|dev|dev"},
        {"'login':'root'", "root|-|-", "root||"},
        {"'login':'postgres,rooted,root'", "postgres,rooted,root|-|-",
         "postgres,rooted,root|rooted|rooted"},
        {"'login':'root','record':'must'", "root|-|-", "root|-|"},
        {"'record':'must'", "ana||", "ana||"},
        {"'login':'dev','db_role':'root,app'", "dev|root,app|-", "dev|root,app|"},
        {"'login':'dev','kube_group':'team:dev'", "dev|-|team:dev", "dev||team:dev"},
        {"'login':'dev','db_role':'none','kube_group':'none'", "dev|-|-", "dev|-|"},
        {"'login':'none','db_role':'app'", "-|app|-", "none|app|"}};
    struct scene *s = *state;
    publish_each_kind(s);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char id[UUID_TEXT_MAX];
        fsm_must(s->w, try_grant(s, "*", cases[i][0]));
        text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
        assert_string_equal(opened(s), cases[i][1]);
        run(s, "grant.set", id, "{'max_session':'1h'}");
        assert_string_equal(opened(s), cases[i][1]);
        run(s, "grant.set", id, "{'protocol':['any']}");
        if (i == 0) {
            expect_detail(s, 0, 0, "now also names the database roles and Kubernetes groups dev");
        }
        assert_string_equal(opened(s), cases[i][2]);
        run(s, "grant.delete", id, "{}");
    }
}

static void test_no_edit_opens_a_superuser_role_through_a_new_wildcard(void **state)
{
    struct scene *s = *state;
    publish_each_kind(s);
    grant(s, "g", "'login':'root'");
    assert_string_equal(opened(s), "-|root|-");
    run(s, "grant.set", "g", "{'resource':'*','protocol':['any']}");
    expect_detail(s, 0, 0, "no longer names the database roles root");
    assert_string_equal(opened(s), "root||");
    run(s, "grant.set", "g", "{'login':'postgres,dev','db_role':'read'}");
    open_session(s);
    assert_int_equal(served(s).serves_if, LEASE_FEATURE_DATABASE);
    run(s, "grant.set", "g", "{'db_role':'app'}");
    assert_string_equal(listed(s), "[app]");
    run(s, "grant.set", "g", "{'unset':['db-role']}");
    expect_detail(s, 0, 0, "now also names");
    assert_string_equal(listed(s), "[dev]");
}

static void test_an_edit_of_login_says_that_it_leaves_the_roles(void **state)
{
    struct scene *s = *state;
    publish_each_kind(s);
    grant(s, "g", "'db_role':'app'");
    run(s, "grant.set", "g", "{'login':'read'}");
    expect_detail(s, 0, 0, "--login names only Unix accounts");
    assert_string_equal(opened(s), "-|app|-");
}

static void test_wrong_and_duplicate_roles_are_refused(void **state)
{
    static const struct {
        const char *resource, *terms;
        int rc;
    } cases[] = {{"*", "'db_role':''", -ERR_INVALID},
                 {"*", "'db_role':'a,'", -ERR_INVALID},
                 {"*", "'db_role':'a:b'", -ERR_INVALID},
                 {"*", "'kube_group':'a,none'", -ERR_INVALID},
                 {"*", "'login':'team:dev','db_role':'a'", -ERR_INVALID},
                 {"web", "'db_role':'a'", -ERR_INVALID},
                 {"db", "'login':'a','kube_group':'a'", -ERR_INVALID},
                 {"db", "'login':'a'", 0},
                 {"db", "'db_role':'b'", 0},
                 {"db", "'db_role':'a'", -ERR_EXISTS},
                 {"db", "'login':'b'", -ERR_EXISTS},
                 {"db", "'approval':true", 0},
                 {"*", "'db_role':'a'", 0},
                 {"*", "'db_role':'root'", 0},
                 {"*", "'kube_group':'a'", 0},
                 {"*", "'login':'root'", 0},
                 {"*", "'login':'dev','db_role':'c,a'", -ERR_EXISTS},
                 {"*", "'db_role':'none'", 0},
                 {"*", "'db_role':'none'", -ERR_EXISTS}};
    struct scene *s = *state;
    publish_each_kind(s);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (try_grant(s, cases[i].resource, cases[i].terms) != cases[i].rc) {
            fail_msg("case %zu: %s", i, cases[i].terms);
        }
    }
}

static void test_an_organization_administrator_cannot_set_or_remove_roles(void **state)
{
    struct scene *s = *state;
    struct admin olga;
    char id[UUID_TEXT_MAX];
    admin_make(s->w, 2, "olga", "organization_admin", "acme", &olga);
    run(s, "resource.create", "",
        "{'name':'pg','organization_id':'acme','protocol':'postgres','node':'host','credential_ref'"
        ":'"
        "file:db'}");
    static const char wanted[] = "{'user':'olga','resource':'acme/pg','db_role':'app'}";
    expect_detail(s, try_as(s, &olga, "grant.create", "", wanted), -ERR_DENIED,
                  "grant_roles_require_cluster_admin");
    run(s, "grant.create", "", wanted);
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    expect_detail(s, try_as(s, &olga, "grant.set", id, "{'unset':['db-role']}"), -ERR_DENIED,
                  "grant_edit_requires_cluster_admin");
    pki_key_free(olga.key);
}

static void test_an_approved_unix_account_never_becomes_a_role(void **state)
{
    static const char root[] = "{'resource':'db','reason':'repair','login':'root'}";
    struct scene *s = *state;
    fsm_must(s->w, try_grant(s, "*", "'login':'root','db_role':'postgres','approval':true"));
    request_and_approve(s, root);
    use_protocol(s, "postgres");
    assert_int_equal(try_as(s, &s->ana, "access.request", "", root), -ERR_NO_GRANT);
    request_and_approve(s, "{'resource':'db','reason':'repair'}");
    open_session(s);
    assert_string_equal(listed(s), "[postgres]");
}

static void test_a_superuser_role_of_level_31_survives_edits_policies_and_an_export(void **state)
{
    static const char policy[] = POLICY_HEAD
        "grants: {all: {user: ana, resource: '*', login: [root]}}\n";
    static const char edits[] =
        "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'grant_changed'";
    struct scene *s = *state;
    publish_each_kind(s);
    assert_int_equal(try_grant(s, "*", "'db_role':'app'"), -ERR_UNSUPPORTED);
    run(s, "grant.create", "", "{'name':'all','user':'ana','resource':'*','login':'root'}");
    fsm_world_raise(s->w);
    char *exported = policy_export_text(s->w, "prod");
    fsm_must(s->w, policy_apply_text(s->w, NULL, exported, POLICY_FORCE));
    assert_int_equal(fsm_count(s->w, edits), 0);
    run(s, "grant.set", "all", "{'resource':'**','login':'root,dev','record':'must'}");
    expect_detail(s, 0, 0, "dates from an earlier release");
    assert_string_equal(opened(s), "root,dev|root,dev|root,dev");
    run(s, "grant.delete", "all", "{}");
    fsm_must(s->w, policy_apply_text(s->w, NULL, exported, POLICY_FORCE));
    free(exported);
    assert_string_equal(opened(s), "root|root|root");
    fsm_must(s->w, policy_apply_text(s->w, NULL, policy, (struct policy_options){0}));
    assert_string_equal(opened(s), "root|-|-");
}

static void test_listed_grants_of_a_policy_differ_by_their_roles(void **state)
{
    struct scene *s = *state;
    publish_each_kind(s);
    fsm_must(s->w,
             policy_apply_text(
                 s->w, NULL,
                 POLICY_HEAD
                 "grants: [{user: ana, resource: '*', db-role: [app]},\n"
                 "         {user: ana, resource: '*', kube-group: [app], approval: true}]\n"
                 "tests: [{user: ana, allow: [app@db], request: [app@k1], deny: [app@web]}]\n",
                 POLICY_FORCE));
}

/* --- the upgrade --- */

static void test_level_30_refuses_what_its_nodes_cannot_enforce(void **state)
{
    struct scene *s = *state;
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

static int setup_31(void **state)
{
    return setup_at(state, LEVEL_31);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_31(name) cmocka_unit_test_setup_teardown(name, setup_31, teardown)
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
        TEST(test_each_option_of_a_wildcard_grant_names_one_kind),
        TEST(test_no_edit_opens_a_superuser_role_through_a_new_wildcard),
        TEST(test_an_edit_of_login_says_that_it_leaves_the_roles),
        TEST(test_wrong_and_duplicate_roles_are_refused),
        TEST(test_an_organization_administrator_cannot_set_or_remove_roles),
        TEST(test_an_approved_unix_account_never_becomes_a_role),
        TEST_31(test_a_superuser_role_of_level_31_survives_edits_policies_and_an_export),
        TEST(test_listed_grants_of_a_policy_differ_by_their_roles),
        TEST_30(test_level_30_refuses_what_its_nodes_cannot_enforce),
        TEST_30(test_an_upgrade_neither_widens_nor_narrows_a_grant),
        TEST_30(test_an_upgrade_does_not_open_a_database_to_a_grant_that_must_record),
        TEST_30(test_an_approval_under_an_earlier_grant_opens_the_default_role),
        TEST_30(test_a_credential_that_was_ignored_stays_ignored_until_it_is_set_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
