/* A user name that an SSO account has chosen does not identify the user whom a file or a command means. */
#include "lib/fsm_company.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"

#define HEAD POLICY_HEAD
#define PLAIN ((struct policy_options){.prune = false})
#define PRUNE ((struct policy_options){.prune = true})
#define ADOPT ((struct policy_options){.adopt = true})
#define ALL_BUT_ADOPT ((struct policy_options){.prune = true, .overwrite = true, .replace = true})

#define ACCOUNT "the SSO account corp:42 (ana@contractor.example)"
#define ANA(keys) "users: {ana.b: {" keys "}}\n"
#define IDENTIFIED "sso: 'corp:42'"
#define ADMIN "roles: [cluster_admin]"
#define MEMBER "teams: {sre: {members: [ana.b]}}\n"
#define GRANT "grants: {g: {user: ana.b, resource: db}}\n"
#define REVIEWER MEMBER "grants: {g: {team: dev, resource: db, reviewers: sre}}\n"

static int setup(void **state)
{
    struct company *c = xcalloc(1, sizeof *c);
    void *w = NULL;
    assert_int_equal(fsm_setup(&w), 0);
    begin(c, w);
    see_key(c);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db\",\"protocol\":\"ssh\",\"node\":\"a2\"}");
    *state = c;
    return 0;
}

static int teardown(void **state)
{
    struct company *c = *state;
    void *w = c->w;
    end(c);
    free(c);
    return fsm_teardown(&w);
}

/* The account asks for the name ana.b. */
static struct fsm_world *log_in_contractor(struct company *c)
{
    struct admin device = {.key = NULL};
    const struct says token = {
        .more = ",\"groups\":[\"/dev\"],\"email\":\"ana@contractor.example\""};
    fsm_must(c->w, sign_in(c, &device, &token));
    pki_key_free(device.key);
    return c->w;
}

static void apply(struct fsm_world *w, const char *text, struct policy_options options)
{
    fsm_must(w, policy_apply_text(w, NULL, text, options));
}

static void expect_in(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("expected \"%s\" in \"%s\"", part, text);
    }
}

static void expect_conflict(struct fsm_world *w, const char *text, struct policy_options options,
                            const char *cause)
{
    assert_int_equal(policy_apply_text(w, NULL, text, options), -ERR_CONFLICT);
    expect_in(fsm_doc_text(w, "detail"), cause);
}

static void expect_no_drift(struct fsm_world *w, const char *text)
{
    struct policy_attempt a;
    if (policy_attempt_plan(w, text, PRUNE, &a) != 0) {
        fail_msg("%s\n%s", a.em.text, text);
    }
    assert_int_equal(a.diff.change_count, 0);
    policy_attempt_fini(&a);
}

/* The roles, grants and manual memberships of the user whom the SSO account created. */
static int64_t contractor_rights(struct fsm_world *w)
{
    return fsm_count(w, "SELECT count(*) FROM (SELECT user_id FROM admin_role_bindings UNION ALL"
                        " SELECT subject_id FROM access_grants UNION ALL SELECT user_id FROM"
                        " team_members WHERE NOT by_idp) JOIN idp_people USING (user_id)");
}

/* --- policy files --- */

static void test_a_file_gives_nothing_to_an_account_that_it_has_not_identified(void **state)
{
    static const char *const files[] = {HEAD ANA(ADMIN), HEAD ANA(""), HEAD ANA("") MEMBER,
                                        HEAD MEMBER,     HEAD GRANT,   HEAD REVIEWER};
    struct fsm_world *w = log_in_contractor(*state);
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        expect_conflict(w, files[i], ALL_BUT_ADOPT, ACCOUNT);
        expect_in(fsm_doc_text(w, "detail"), "sso: \"corp:42\"");
    }
    apply(w, HEAD "teams: {sre: {}}\ngrants: {g: {team: sre, resource: db}}\n", PLAIN);
    expect_conflict(w, HEAD MEMBER, PLAIN, "p.yaml:3: team sre");
    expect_conflict(w, HEAD GRANT, PLAIN, "p.yaml:3: grant g");
    assert_int_equal(contractor_rights(w), 0);
}

static void test_the_key_sso_identifies_the_account(void **state)
{
    static const char text[] = HEAD ANA(IDENTIFIED ", " ADMIN) MEMBER GRANT;
    struct fsm_world *w = ((struct company *)*state)->w;
    expect_conflict(w, text, POLICY_FORCE, "has not logged in yet");
    log_in_contractor(*state);
    expect_conflict(w, HEAD ANA("sso: 'corp:4'"), POLICY_FORCE, ACCOUNT);
    expect_conflict(w, HEAD ANA("sso: 'other:42'"), POLICY_FORCE, ACCOUNT);
    expect_conflict(w, HEAD "users: {ben: {" IDENTIFIED "}}\n", POLICY_FORCE, "is user ana.b");
    apply(w, text, PLAIN);
    assert_int_equal(contractor_rights(w), 3);
    expect_no_drift(w, text);
    expect_conflict(w, HEAD ANA("sso: 'corp:43', " ADMIN), POLICY_FORCE, ACCOUNT);
}

static void test_an_invalid_key_sso_names_the_line_and_the_cause(void **state)
{
    static const char *const cases[][2] = {
        {HEAD ANA("sso: ana@corp.example"), "p.yaml:3: sso must be PROVIDER:SUBJECT"},
        {HEAD ANA("sso: 'corp:'"), "p.yaml:3: sso must be PROVIDER:SUBJECT"},
        {HEAD ANA("sso: ':42'"), "p.yaml:3: sso must be PROVIDER:SUBJECT"},
        {HEAD ANA("sso: "), "p.yaml:3: sso must be PROVIDER:SUBJECT"},
        {HEAD ANA("sso: {corp: 42}"), "p.yaml:3: sso must be PROVIDER:SUBJECT"},
        {HEAD ANA("ssoo: 'corp:42'"), "did you mean sso?"},
        {HEAD "teams: {t: {sso: 'corp:42'}}\n", "unknown key \"sso\""}};
    struct fsm_world *w = ((struct company *)*state)->w;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(policy_apply_text(w, NULL, cases[i][0], PLAIN), -ERR_INVALID);
        expect_in(fsm_doc_text(w, "detail"), cases[i][1]);
    }
}

/* The export of release 0.2.0 has no key sso, and no entry for an SSO user without roles. */
static void test_files_without_the_key_keep_working_for_users_whom_they_already_name(void **state)
{
    struct fsm_world *w = log_in_contractor(*state);
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"ana.b\"}");
    apply(w, HEAD MEMBER, ADOPT);
    expect_no_drift(w, HEAD MEMBER);
    apply(w, HEAD MEMBER GRANT, PLAIN);
    expect_conflict(w, HEAD ANA(ADMIN) MEMBER GRANT, PLAIN, ACCOUNT);
    apply(w, HEAD ANA(ADMIN), POLICY_FORCE);
    expect_no_drift(w, HEAD ANA(ADMIN));
    apply(w, "version: 1\npolicy: other\n" GRANT, PLAIN);
    apply(w, HEAD, PRUNE);
    apply(w, HEAD ANA(ADMIN) MEMBER, PRUNE); /* a revert */
    assert_int_equal(contractor_rights(w), 3);
}

static void test_an_export_identifies_the_accounts_that_it_names(void **state)
{
    struct fsm_world *w = log_in_contractor(*state);
    char *text = policy_export_text(w, "prod");
    assert_null(strstr(text, "ana.b"));
    apply(w, text, ADOPT);
    free(text);
    apply(w, HEAD GRANT, ADOPT);
    text = policy_export_text(w, "prod");
    expect_in(text, "  ana.b: {sso: \"corp:42\"}\n");
    expect_no_drift(w, text);
    apply(w, HEAD, PRUNE);
    apply(w, text, PLAIN);
    assert_int_equal(contractor_rights(w), 1);
    free(text);
}

static void test_an_account_that_logs_in_later_gets_another_name(void **state)
{
    struct fsm_world *w = ((struct company *)*state)->w;
    apply(w, HEAD ANA(ADMIN) MEMBER GRANT, PLAIN);
    log_in_contractor(*state);
    expect_no_drift(w, HEAD ANA(ADMIN) MEMBER GRANT);
    expect_conflict(w, HEAD ANA(IDENTIFIED), POLICY_FORCE, "is user ana.b-2");
    assert_int_equal(contractor_rights(w), 0);
}

static struct fsm_world *reuse_name(struct company *c, const char *policy)
{
    apply(c->w, policy, PLAIN);
    fsm_request_must(c->w, "user.remove", "ana.b", "%s", "");
    return log_in_contractor(c);
}

static void test_an_account_does_not_inherit_from_a_removed_user_of_its_name(void **state)
{
    static const char text[] = HEAD ANA("") MEMBER GRANT;
    struct fsm_world *w = reuse_name(*state, text);
    expect_conflict(w, text, ALL_BUT_ADOPT, ACCOUNT);
    expect_conflict(w, HEAD ANA(""), PLAIN, ACCOUNT);
    expect_conflict(w, HEAD GRANT, ALL_BUT_ADOPT, ACCOUNT);
    expect_conflict(w, "version: 1\npolicy: other\ngrants: {h: {user: ana.b, resource: db}}\n",
                    PLAIN, ACCOUNT);
    apply(w, HEAD ANA(""), ADOPT);
    apply(w, text, ALL_BUT_ADOPT);
    assert_int_equal(contractor_rights(w), 2);
}

static void test_prune_leaves_the_new_holder_of_a_name_alone(void **state)
{
    struct fsm_world *w = reuse_name(*state, HEAD ANA(""));
    fsm_request_must(w, "team.create", "", "{\"name\":\"oncall\"}");
    fsm_request_must(w, "team.add", "oncall", "{\"user\":\"ana.b\"}");
    apply(w, HEAD, PRUNE);
    assert_int_equal(contractor_rights(w), 1);
    expect_conflict(w, HEAD ANA(""), PLAIN, ACCOUNT);
}

static void test_an_organizations_user_does_not_inherit_from_a_removed_user(void **state)
{
    static const char origin[] = "created by an administrator of organization acme";
    struct fsm_world *w = ((struct company *)*state)->w;
    struct admin boss;
    admin_make(w, 1, "boss", "organization_admin", "acme", &boss);
    apply(w, HEAD ANA(ADMIN), PLAIN);
    fsm_request_must(w, "user.remove", "ana.b", "%s", "");
    char *json = xasprintf("{\"name\":\"ana.b\",\"code_hash\":\"%064x\",\"role\":"
                           "\"organization_user\",\"organization_id\":\"acme\"}",
                           7);
    fsm_must(w, fsm_request(w, &boss, "user.create", "", json));
    expect_conflict(w, HEAD ANA(ADMIN), ALL_BUT_ADOPT, origin);
    free(json);
    pki_key_free(boss.key);
}

/* --- single commands --- */

static bool warns_of_account(struct fsm_world *w)
{
    const struct blob warnings = mp_find(buf_blob(&w->doc), "warnings");
    return warnings.len > 0 &&
           memmem(warnings.data, warnings.len, ACCOUNT, strlen(ACCOUNT)) != NULL;
}

static void test_a_command_that_gives_rights_shows_the_account(void **state)
{
    static const char *const commands[][3] = {
        {"user.role_add", "ana.b", "{\"role\":\"organization_user\",\"organization_id\":\"acme\"}"},
        {"team.add", "sre", "{\"user\":\"ana.b\"}"},
        {"grant.create", "", "{\"user\":\"ana.b\",\"resource\":\"db\"}"}};
    struct fsm_world *w = log_in_contractor(*state);
    struct admin boss;
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        fsm_must(w, fsm_request(w, NULL, commands[i][0], commands[i][1], commands[i][2]));
        assert_true(warns_of_account(w));
    }
    fsm_request_must(w, "user.code", "ana.b", "{\"code_hash\":\"%064x\"}", 7);
    assert_true(warns_of_account(w));
    fsm_request_must(w, "user.reset", "ana.b", "{\"code_hash\":\"%064x\"}", 8);
    assert_true(warns_of_account(w));

    char *json = xasprintf("{\"name\":\"ana.b\",\"code_hash\":\"%064x\"}", 9);
    assert_int_equal(fsm_request(w, NULL, "user.create", "", json), -ERR_NAME_TAKEN);
    assert_string_equal(fsm_doc_text(w, "reason"), "user_name_taken");
    expect_in(fsm_doc_text(w, "detail"), ACCOUNT);
    free(json);

    admin_make(w, 1, "boss", "organization_admin", "acme", &boss);
    fsm_must(w, fsm_request(w, &boss, "user.role_add", "ana.b",
                            "{\"role\":\"organization_admin\",\"organization_id\":\"acme\"}"));
    assert_false(warns_of_account(w)); /* The address is hidden from organizations. */
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"boss\"}");
    assert_int_equal(mp_find(buf_blob(&w->doc), "warnings").len, 0);
    pki_key_free(boss.key);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_file_gives_nothing_to_an_account_that_it_has_not_identified),
        TEST(test_the_key_sso_identifies_the_account),
        TEST(test_an_invalid_key_sso_names_the_line_and_the_cause),
        TEST(test_files_without_the_key_keep_working_for_users_whom_they_already_name),
        TEST(test_an_export_identifies_the_accounts_that_it_names),
        TEST(test_an_account_that_logs_in_later_gets_another_name),
        TEST(test_an_account_does_not_inherit_from_a_removed_user_of_its_name),
        TEST(test_prune_leaves_the_new_holder_of_a_name_alone),
        TEST(test_an_organizations_user_does_not_inherit_from_a_removed_user),
        TEST(test_a_command_that_gives_rights_shows_the_account),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
