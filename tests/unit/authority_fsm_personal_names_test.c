/* The names +me, +sudo and +GROUP in grants, leases, access requests, policy files and the lists of clients. */
#include "lib/lease_scene.h"
#include "lib/peer_fixture.h"
#include "lib/policy_fixture.h"

#include "authority/nouns/identity/device.h"
#include "client/login/resource_list.h"

#define CONFLICT "grant_personal_option_conflict"
#define REMOTE "{'target_ref':'10.1.0.9:22'}"

static void expect_answer(struct scene *s, const char *text)
{
    if (memmem(s->w->doc.data, s->w->doc.len, text, strlen(text)) == NULL) {
        fail_msg("\"%s\" is not in the answer: %s", text, fsm_doc_text(s->w, "detail"));
    }
}

static void refuse(struct scene *s, const struct admin *who, const char *method, const char *id,
                   const char *json, const char *reason)
{
    assert_int_not_equal(try_as(s, who, method, id, json), 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

static void refuse_grant(struct scene *s, const char *terms, const char *reason)
{
    char json[256];
    (void)snprintf(json, sizeof json, "{'user':'ana','resource':'db',%s}", terms);
    refuse(s, NULL, "grant.create", "", json, reason);
}

/* What the serving node gets for the lease, such as "+me,deploy". */
static const char *served_names(struct scene *s)
{
    struct config_lease lease = served(s);
    text_copy(s->text, sizeof s->text, lease.ssh_logins);
    for (struct lease_grant g; lease_grants_next(&lease.grants, &g);) {
        for (struct blob name; account_list_next(&g.ssh_logins, &name);) {
            assert_true(account_list_add(s->text, sizeof s->text - 1, name));
        }
    }
    return s->text;
}

/* The row of "db" in the whoami document of ana. */
static struct blob listed_row(struct scene *s)
{
    struct mp_writer w;
    struct mp_reader r;
    buf_clear(&s->w->doc);
    mp_writer_init(&w, &s->w->doc);
    assert_int_equal(query_of_device(s->w->fsm, blob_of(s->ana.public_key, PKI_KEY_BYTES), "",
                                     blob_of(NULL, 0), s->w->now_ms, NULL, &w, &ERRMSG_INIT),
                     0);
    mp_reader_init(&r, mp_find(buf_blob(&s->w->doc), "resources"));
    assert_int_equal(mp_get_array(&r, 1), 1);
    return mp_skip(&r);
}

static const char *listed(struct scene *s, const char *key)
{
    mp_find_str(listed_row(s), key, s->text, sizeof s->text);
    return s->text;
}

/* --- refusals --- */

static void test_level_31_refuses_the_names_as_before(void **state)
{
    struct scene *s = *state;
    refuse_grant(s, "'login':'+me'", "grant_login_invalid");
    expect_answer(s, "cannot start with . - @ or +");
    refuse(s, NULL, "grant.create", "", "{'user':'ana','resource':'d*','login':'+me'}",
           "grant_role_invalid");
    refuse(s, &s->ana, "access.request", "", "{'resource':'db','login':'+adm','reason':'x'}",
           "access_not_requestable");
}

static void test_a_group_must_have_a_valid_name(void **state)
{
    static const char *const bad[] = {"'login':'+'",
                                      "'login':'++me'",
                                      "'login':'+me,+0'",
                                      "'login':'+-x'",
                                      "'login':'+a b'",
                                      "'login':'+a:b'",
                                      "'login':'+a23456789012345678901234567890123'"};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        refuse_grant(s, bad[i], "grant_unix_group_invalid");
    }
    grant(s, "good", "'login':'+me,deploy,+_ssh,+a2345678901234567890123456789012','for':'1h'");
}

static void test_options_that_a_host_cannot_enforce_are_refused_in_either_order(void **state)
{
    static const struct {
        const char *json, *option;
        bool suits_sudo;
    } options[] = {
        {"'record':'try'", "--record", false},      {"'devices':'approved'", "--devices", false},
        {"'reviewers':'sre'", "--reviewers", true}, {"'reviewers':'admins'", "--reviewers", true},
        {"'approval':true", "--reviewers", true},   {"'hours':'08:00-18:00'", "--hours", true},
        {"'confirm':'1h'", "--confirm", true},      {"'max_session':'1h'", "--max-session", true}};
    struct scene *s = *state;
    char json[128];
    run(s, "team.create", "", "{'name':'sre'}");
    grant(s, "group", "'login':'+adm'");
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        const bool is_approval = strcmp(options[i].option, "--reviewers") == 0;
        (void)snprintf(json, sizeof json, "'login':'%s,+docker',%s", is_approval ? "deploy" : "+me",
                       options[i].json);
        refuse_grant(s, json, CONFLICT);
        expect_answer(s, options[i].option);
        (void)snprintf(json, sizeof json, "{%s}", options[i].json);
        refuse(s, NULL, "grant.set", "group", json, CONFLICT);
        (void)snprintf(json, sizeof json, "'login':'+me',%s", options[i].json);
        grant(s, "other", json);
        refuse(s, NULL, "grant.set", "other", "{'login':'+docker'}", CONFLICT);
        assert_int_equal(try_as(s, NULL, "grant.set", "other", "{'login':'+sudo'}"),
                         options[i].suits_sudo ? 0 : -ERR_INVALID);
        run(s, "grant.delete", "other", "{}");
    }
}

static void test_only_users_and_teams_of_the_cluster_get_the_names(void **state)
{
    static const char *const subjects[] = {"'node':'laptop'", "'group':'eu'",
                                           "'user':'partner:gus'", "'team':'partner:ops'"};
    struct scene *s = *state;
    struct admin gus, tom;
    char json[128];
    admin_make(s->w, 2, "gus", "", "", &gus);
    admin_make(s->w, 3, "tom", "organization_admin", "acme", &tom);
    peer_fixture_make_guest(s->w, fsm_fake_id(92, 2), &gus);
    run(s, "group.create", "", "{'name':'eu'}");
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        (void)snprintf(json, sizeof json, "{%s,'resource':'d*','login':'+me'}", subjects[i]);
        refuse(s, NULL, "grant.create", "", json, "grant_personal_requires_user");
    }
    run(s, "resource.create", "",
        "{'name':'crm','protocol':'ssh','node':'host','organization_id':'acme'}");
    refuse(s, &tom, "grant.create", "", "{'user':'tom','resource':'crm','login':'+me'}",
           "grant_login_requires_cluster_admin");
    pki_key_free(gus.key);
    pki_key_free(tom.key);
}

static void test_a_group_cannot_be_requested_with_a_grant_for_sudo(void **state)
{
    struct scene *s = *state;
    grant(s, "sudo", "'login':'+sudo','approval':true");
    refuse(s, &s->ana, "access.request", "", "{'resource':'db','login':'+adm','reason':'x'}",
           "access_not_requestable");
}

/* --- where the names mean nothing --- */

static void test_a_remote_target_opens_neither_the_names_nor_the_default_account(void **state)
{
    struct scene *s = *state;
    grant(s, "me", "'login':'+me,+adm'");
    assert_int_equal(mp_find(buf_blob(&s->w->doc), "warnings").len, 0);
    open_session(s);
    assert_string_equal(served_names(s), "+me,+adm");
    run(s, "resource.set", "db", REMOTE);
    open_session(s);
    assert_string_equal(served_names(s), "");
    run(s, "grant.set", "me", "{'login':'+me,deploy'}");
    expect_answer(s, "have no effect on this resource");
    assert_string_equal(served_names(s), "deploy");
    run(s, "resource.set", "db", "{'target_ref':'127.0.0.1:2222'}");
    open_session(s);
    assert_string_equal(served_names(s), "+me,deploy");
}

static void test_the_names_are_never_roles_or_groups(void **state)
{
    struct scene *s = *state;
    run(s, "grant.create", "",
        "{'name':'me','user':'ana','resource':'d*','login':'+me,+sudo','protocol':['any']}");
    run(s, "resource.set", "db", "{'protocol':'kubernetes','credential_ref':'file:db'}");
    refuse_grant(s, "'login':'+me'", "grant_role_invalid");
    refuse_grant(s, "'kube_group':'+me'", "grant_role_invalid");
    open_session(s);
    assert_string_equal(served_names(s), "");
    run(s, "resource.set", "db", "{'protocol':'postgres'}");
    refuse_grant(s, "'db_role':'+me'", "grant_role_invalid");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"),
                     -ERR_NO_GRANT); /* no default role either */
    run(s, "grant.set", "me", "{'login':'read,+me'}");
    open_session(s);
    assert_string_equal(served_names(s), "read");
}

/* --- approvals --- */

static void test_an_approval_adds_sudo_to_the_open_lease_until_it_is_revoked(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    grant(s, "me", "'login':'+me'");
    grant(s, "sudo", "'login':'+sudo','reviewers':'admins','max_session':'1h'");
    open_session(s);
    assert_string_equal(served_names(s), "+me");
    request_and_approve(s, "{'resource':'db','login':'+sudo','reason':'x'}");
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    assert_string_equal(served_names(s), "+me,+sudo");
    run(s, "grant.delete", id, "{}");
    assert_string_equal(served_names(s), "+me");
}

static void test_a_remote_target_ends_an_approval_of_sudo_and_allows_no_other(void **state)
{
    static const char open[] = "SELECT count(*) FROM access_requests WHERE ended_at IS NULL";
    struct scene *s = *state;
    grant(s, "ask", "'login':'root,+sudo','approval':true");
    request_and_approve(s, "{'resource':'db','login':'+sudo','reason':'x'}");
    run(s, "resource.set", "db", REMOTE);
    assert_int_equal(fsm_count(s->w, open), 0);
    refuse(s, &s->ana, "access.request", "", "{'resource':'db','login':'+sudo','reason':'y'}",
           "access_account_not_requestable");
}

static void test_an_organization_administrator_cannot_approve_sudo(void **state)
{
    struct scene *s = *state;
    struct admin tom, mia;
    char id[UUID_TEXT_MAX];
    admin_make(s->w, 2, "mia", "organization_user", "acme", &mia);
    admin_make(s->w, 3, "tom", "organization_admin", "acme", &tom);
    run(s, "resource.create", "",
        "{'name':'crm','protocol':'ssh','node':'host','organization_id':'acme'}");
    run(s, "grant.create", "", "{'user':'mia','resource':'crm','login':'none'}");
    run(s, "grant.create", "", "{'user':'mia','resource':'crm','login':'+sudo','approval':true}");
    run_as(s, &mia, "access.request", "", "{'resource':'crm','reason':'x'}");
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    refuse(s, &tom, "access.approve", id, "{}", "account_approval_requires_reviewer");
    pki_key_free(mia.key);
    pki_key_free(tom.key);
}

static void test_the_bypass_warning_compares_the_names_like_accounts(void **state)
{
    struct scene *s = *state;
    grant(s, "strict", "'login':'+sudo','confirm':'1h'");
    grant(s, "me", "'login':'+me'");
    assert_int_equal(mp_find(buf_blob(&s->w->doc), "warnings").len, 0);
    grant(s, "lax", "'login':'+sudo'");
    expect_answer(s, "grant lax opens +sudo@db to ana without the --confirm of grant strict");
}

/* --- policy files --- */

#define POLICY(terms, tests) POLICY_HEAD "grants:\n  dev: {user: ana, resource: db, login: [+me, +adm]" terms "}\n" \
    "  sudo: {user: ana, resource: db, login: [+sudo], reviewers: admins}\ntests: [{user: ana, " tests "}]\n"

static void test_a_policy_grants_tests_and_exports_the_names(void **state)
{
    struct scene *s = *state;
    assert_int_equal(
        policy_apply_text(
            s->w, NULL,
            POLICY("", "allow: [+me@db, +adm@db], request: [+sudo@db], deny: [+docker@db]"),
            POLICY_FORCE),
        0);
    assert_int_not_equal(
        policy_apply_text(s->w, NULL, POLICY("", "allow: [+sudo@db]"), POLICY_FORCE), 0);
    assert_int_not_equal(policy_apply_text(s->w, NULL, POLICY("", "deny: [+0@db]"), POLICY_FORCE),
                         0);
    assert_int_equal(
        policy_apply_text(s->w, NULL, POLICY(", record: must", "allow: [db]"), POLICY_FORCE),
        -ERR_INVALID);
    expect_answer(s, "cannot combine --login +adm with --record");
    char *text = policy_export_text(s->w, "prod");
    assert_int_equal(policy_apply_text(s->w, NULL, text, POLICY_FORCE), 0);
    free(text);
    open_session(s);
    assert_true(accounts_include(served_names(s), "+me,+adm"));
}

/* --- clients --- */

static void test_a_client_gets_the_personal_name_before_its_first_lease(void **state)
{
    struct scene *s = *state;
    grant(s, "me", "'login':'+adm,+me,deploy'");
    grant(s, "sudo", "'login':'+sudo','approval':true");
    assert_string_equal(listed(s, "ssh_logins"), "ana_rap,deploy");
    assert_string_equal(listed(s, "personal_terms"), "+adm");
    assert_string_equal(listed(s, "requestable_accounts"), "+sudo");
    open_session(s);
    run(s, "user.renumber", "ana", "{}");
    assert_string_equal(listed(s, "ssh_logins"), "ana2_rap,deploy");
}

static void test_a_client_confirms_under_the_personal_name(void **state)
{
    struct scene *s = *state;
    struct mp_reader r;
    grant(s, "me", "'login':'+me,+sudo','confirm':'1h'");
    mp_reader_init(&r, mp_find(listed_row(s), "confirmations"));
    assert_int_equal(mp_get_array(&r, 1), 1);
    mp_find_str(mp_skip(&r), "accounts", s->text, sizeof s->text);
    assert_string_equal(s->text, "ana_rap,+sudo");
    assert_string_equal(listed(s, "ssh_logins"), "ana_rap");
}

static void test_a_client_requests_under_the_personal_name(void **state)
{
    struct scene *s = *state;
    struct listed_resource resource;
    grant(s, "me", "'login':'+sudo,+me','approval':true");
    assert_string_equal(listed(s, "ssh_logins"), "ana_rap");
    listed_resource_read(listed_row(s), &resource);
    assert_string_equal(resource.requestable, "+sudo,ana_rap");
    refuse(s, &s->ana, "access.request", "", "{'resource':'db','login':'ben_rap','reason':'x'}",
           "access_account_not_requestable");
    request_and_approve(s, "{'resource':'db','login':'ana_rap','reason':'x'}");
    open_session(s);
    assert_string_equal(served_names(s), "+me");
}

static int setup_31(void **state)
{
    return setup_at(state, LEVEL_31);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_level_31_refuses_the_names_as_before, setup_31,
                                        teardown),
        TEST(test_a_group_must_have_a_valid_name),
        TEST(test_options_that_a_host_cannot_enforce_are_refused_in_either_order),
        TEST(test_only_users_and_teams_of_the_cluster_get_the_names),
        TEST(test_a_group_cannot_be_requested_with_a_grant_for_sudo),
        TEST(test_a_remote_target_opens_neither_the_names_nor_the_default_account),
        TEST(test_the_names_are_never_roles_or_groups),
        TEST(test_an_approval_adds_sudo_to_the_open_lease_until_it_is_revoked),
        TEST(test_a_remote_target_ends_an_approval_of_sudo_and_allows_no_other),
        TEST(test_an_organization_administrator_cannot_approve_sudo),
        TEST(test_the_bypass_warning_compares_the_names_like_accounts),
        TEST(test_a_policy_grants_tests_and_exports_the_names),
        TEST(test_a_client_gets_the_personal_name_before_its_first_lease),
        TEST(test_a_client_confirms_under_the_personal_name),
        TEST(test_a_client_requests_under_the_personal_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
