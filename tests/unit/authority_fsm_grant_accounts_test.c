/* Grants of one subject for one target that differ in their accounts, and administrators as reviewers. */
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/policy_fixture.h"

#include "authority/state/rows.h"
#include "base/text.h"

#include <setjmp.h>

#include <cmocka.h>

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct admin ana, ops, tenant;
    char text[1024];
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    (void)fsm_make_node(s->w, 1, "host");
    admin_make(s->w, 1, "ana", "organization_user", "acme", &s->ana);
    admin_make(s->w, 2, "ops", "cluster_admin", "", &s->ops);
    admin_make(s->w, 3, "tom", "organization_admin", "acme", &s->tenant);
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(s->w, "group.create", "", "{\"name\":\"eu\"}");
    static const char *const resources[][3] = {{"db1", "ssh", ""},
                                               {"pg", "postgres", ""},
                                               {"crm", "ssh", ",\"organization_id\":\"acme\""}};
    for (size_t i = 0; i < ARRAY_SIZE(resources); i++) {
        fsm_request_must(s->w, "resource.create", "",
                         "{\"name\":\"%s\",\"protocol\":\"%s\",\"node\":\"host\"%s}",
                         resources[i][0], resources[i][1], resources[i][2]);
    }
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    pki_key_free(s->ops.key);
    pki_key_free(s->tenant.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

/* The JSON has single quotes. Returns "ok", or the reason of the refusal. */
static const char *ask(struct scene *s, const struct admin *who, const char *method, const char *id,
                       const char *json)
{
    char text[512];
    text_copy(text, sizeof text, blob_str(json));
    for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\'')) {
        *c = '"';
    }
    buf_clear(&s->w->doc);
    const int rc = fsm_request(s->w, who, method, id, text);
    return rc == 0 ? "ok" : s->w->doc.len == 0 ? err_slug(rc) : fsm_doc_text(s->w, "reason");
}

static const char *create(struct scene *s, const char *subject, const char *target,
                          const char *more)
{
    char json[512];
    (void)snprintf(json, sizeof json, "{%s,%s%s}", subject, target, more);
    return ask(s, &s->ops, "grant.create", "", json);
}

static const char *text_of(struct scene *s, const char *sql)
{
    assert_true(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text) >= 0);
    return s->text;
}

/* Each grant as ACCOUNTS, with ? if it requires approval, followed by its reviewers. */
static const char *grants(struct scene *s)
{
    return text_of(s, "SELECT group_concat(x, ' ') FROM (SELECT coalesce(ssh_logins, '') ||"
                      " iif(approval, '?', '') || coalesce((SELECT name FROM teams WHERE id ="
                      " reviewers_team_id), '') AS x FROM access_grants ORDER BY 1)");
}

#define DEV "'team':'dev'"
#define DB1 "'resource':'db1'"
#define DUPLICATE "grant_already_exists"

static void test_only_a_shared_account_makes_a_duplicate(void **state)
{
    static const char *const subjects[] = {"'user':'ana'", DEV, "'node':'host'", "'group':'eu'"};
    static const char *const targets[] = {DB1, "'resource':'db*'", "'labels':['env=prod']"};
    static const char *const steps[][2] = {
        {",'login':'deploy,www'", "ok"},
        {",'login':'root','reviewers':'admins'", "ok"},
        {",'login':'root','reviewers':'admins'", DUPLICATE},
        {",'login':'www,deploy'", DUPLICATE},
        {",'login':'dba,deploy','approval':true", DUPLICATE},
        {",'login':'deploy2'", "ok"},
        {"", "ok"},
        {",'approval':true", DUPLICATE},
        {",'login':'none'", "ok"},
        {",'login':'none'", DUPLICATE},
    };
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(subjects) * ARRAY_SIZE(targets); i++) {
        for (size_t k = 0; k < ARRAY_SIZE(steps); k++) {
            assert_string_equal(create(s, subjects[i / ARRAY_SIZE(targets)],
                                       targets[i % ARRAY_SIZE(targets)], steps[k][0]),
                                steps[k][1]);
        }
    }
    assert_string_equal(create(s, "'user':'ana'", DB1, ",'login':'ana'"), DUPLICATE);
    assert_string_equal(create(s, DEV, DB1, ",'login':'root','name':'second'"), "ok");
    assert_string_equal(create(s, DEV, "'resource':'pg'", ",'login':'a'"), "ok");
    assert_string_equal(create(s, DEV, "'resource':'pg'", ",'login':'b'"), DUPLICATE);
}

static void test_an_edit_cannot_make_a_duplicate(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    assert_string_equal(create(s, DEV, DB1, ",'login':'deploy'"), "ok");
    assert_string_equal(create(s, DEV, DB1, ""), "ok");
    assert_string_equal(create(s, DEV, "'resource':'db*'", ",'login':'dba'"), "ok");
    assert_string_equal(create(s, DEV, DB1, ",'login':'root'"), "ok");
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    static const char *const edits[][2] = {
        {"{'login':'root,deploy'}", DUPLICATE},
        {"{'unset':['login']}", DUPLICATE},
        {"{'login':'root,dba'}", "ok"},
        {"{'resource':'db*'}", DUPLICATE},
        {"{'login':'deploy','name':'x'}", "ok"},
        {"{'unset':['name']}", DUPLICATE},
        {"{'unset':['name'],'login':'root'}", "ok"},
        {"{'resource':'db*'}", "ok"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        assert_string_equal(ask(s, &s->ops, "grant.set", id, edits[i][0]), edits[i][1]);
    }
}

static void test_a_reference_to_several_grants_is_ambiguous(void **state)
{
    static const char *const cases[][3] = {
        {"'user':'ana'", DB1, "ana/db1"},
        {DEV, DB1, "dev/db1"},
        {"'node':'host'", "'resource':'db*'", "host/db*"},
        {"'group':'eu'", "'labels':['env=prod']", "eu/env=prod"},
    };
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct uuid id;
        assert_string_equal(create(s, cases[i][0], cases[i][1], ",'login':'deploy'"), "ok");
        assert_int_equal(query_resolve(s->w->fsm, &rows_grants, cases[i][2], &id, &em),
                         i == 0 ? 0 : -ERR_NOT_FOUND);
        assert_string_equal(create(s, cases[i][0], cases[i][1], ",'login':'root'"), "ok");
        assert_int_equal(query_resolve(s->w->fsm, &rows_grants, cases[i][2], &id, &em),
                         -ERR_AMBIGUOUS);
    }
}

static void test_an_organization_administrator_grants_beside_an_account(void **state)
{
    const char *grant = "{'user':'ana','resource':'acme/crm','reviewers':'admins'}";
    struct scene *s = *state;
    assert_string_equal(ask(s, &s->tenant, "grant.create", "", grant), "ok");
    assert_string_equal(ask(s, &s->tenant, "grant.create", "", grant), DUPLICATE);
    assert_null(strstr(fsm_doc_text(s->w, "detail"), "--name"));
    assert_string_equal(ask(s, &s->tenant, "grant.set", "ana%2Fcrm", "{'unset':['approval']}"),
                        "ok");
    assert_string_not_equal(ask(s, &s->tenant, "grant.set", "ana%2Fcrm", "{'reviewers':'sre'}"),
                            "ok");
    assert_string_equal(create(s, "'user':'ana'", "'resource':'acme/crm'", ",'login':'root'"),
                        "ok");
    assert_string_equal(ask(s, &s->tenant, "grant.delete", "ana%2Fcrm", ""), "ambiguous");
    assert_string_equal(grants(s), "none root");
}

static void test_admins_are_the_administrators_unless_a_team_has_the_name(void **state)
{
    static const char *const edits[][2] = {
        {"{'reviewers':'sre'}", "?sre"}, {"{'reviewers':'admins'}", "?"},
        {"{'reviewers':'sre'}", "?sre"}, {"{'unset':['reviewers']}", "?"},
        {"{'unset':['approval']}", ""},  {"{'reviewers':'admins'}", "?"},
        {"{'approval':false}", ""},
    };
    struct scene *s = *state;
    assert_string_equal(create(s, DEV, DB1, ",'name':'g'"), "ok");
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        assert_string_equal(ask(s, &s->ops, "grant.set", "g", edits[i][0]), "ok");
        assert_string_equal(grants(s), edits[i][1]);
    }
    assert_string_equal(ask(s, &s->ops, "team.create", "", "{'name':'admins'}"), "ok");
    assert_true(mp_find(buf_blob(&s->w->doc), "warnings").len > 0);
    assert_string_equal(ask(s, &s->ops, "grant.set", "g", "{'reviewers':'admins'}"), "ok");
    assert_string_equal(grants(s), "?admins");
    char *text = policy_export_text(s->w, "prod");
    assert_int_equal(policy_apply_text(s->w, NULL, text, (struct policy_options){.adopt = true}),
                     0);
    assert_string_equal(grants(s), "?admins");
    free(text);
}

static size_t count_changes(struct scene *s, const char *text)
{
    struct policy_attempt a;
    assert_int_equal(policy_attempt_plan(s->w, text, (struct policy_options){.prune = true}, &a),
                     0);
    const size_t count = a.diff.change_count;
    policy_attempt_fini(&a);
    return count;
}

#define IDS "SELECT group_concat(id || ssh_logins) FROM (SELECT * FROM access_grants ORDER BY id)"

static void test_an_exported_policy_adopts_each_grant(void **state)
{
    struct scene *s = *state;
    assert_string_equal(create(s, DEV, DB1, ",'login':'root','reviewers':'sre'"), "ok");
    assert_string_equal(create(s, DEV, DB1, ",'login':'deploy'"), "ok");
    assert_string_equal(create(s, DEV, DB1, ",'login':'dba','approval':true"), "ok");
    char *before = xstrdup(text_of(s, IDS)), *text = policy_export_text(s->w, "prod");
    assert_non_null(
        strstr(text, "dev-db1-dba: {team: dev, resource: db1, login: [dba], reviewers: admins}"));
    assert_null(strstr(text, "approval"));
    assert_int_equal(policy_apply_text(s->w, NULL, text, (struct policy_options){.adopt = true}),
                     0);
    assert_string_equal(text_of(s, IDS), before);
    assert_string_equal(grants(s), "dba? deploy root?sre");
    assert_int_equal(count_changes(s, text), 0);
    free(text);
    free(before);
}

static void test_a_policy_lists_grants_without_names(void **state)
{
#define ROOT "  - {team: dev, resource: db1, login: [root], reviewers: admins, until: 2036-01-01T01:00:00+0100}\n"
#define DEPLOY "  - {team: dev, resource: db1, login: [deploy]}\n"
    const struct policy_options usual = {.prune = true};
    struct scene *s = *state;
    assert_string_equal(create(s, DEV, DB1, ",'login':'www'"), "ok");
    assert_int_equal(policy_apply_text(s->w, NULL, POLICY_HEAD "grants:\n" DEPLOY ROOT, usual), 0);
    assert_string_equal(grants(s), "deploy root? www");
    assert_string_equal(text_of(s, "SELECT max(expires_at) FROM access_grants"), "2082758400000");
    assert_int_equal(count_changes(s, POLICY_HEAD "grants:\n" ROOT DEPLOY), 0);
    assert_int_equal(policy_apply_text(s->w, NULL, POLICY_HEAD "grants:\n" ROOT ROOT, usual),
                     -ERR_INVALID);
    assert_int_equal(policy_apply_text(s->w, NULL, POLICY_HEAD "grants:\n  - db1\n", usual),
                     -ERR_INVALID);
    assert_int_equal(policy_apply_text(s->w, NULL, POLICY_HEAD "grants:\n" DEPLOY, usual), 0);
    assert_string_equal(grants(s), "deploy www");
}

static void test_a_utc_offset_needs_no_colon(void **state)
{
    static const char *const cases[][2] = {
        {"00:00:00Z", "ok"},         {"05:30:00+0530", "ok"},      {"05:30:00+05:30", "ok"},
        {"02:00:00+02", "ok"},       {"00:00:00.000-0000", "ok"},  {"00:00:00+", "invalid"},
        {"00:00:00+100", "invalid"}, {"00:00:00+0160", "invalid"}, {"00:00:00+01000", "invalid"},
    };
    struct scene *s = *state;
    assert_string_equal(create(s, DEV, DB1, ",'name':'g','hours':'mon-fri 08:00-18:00 +0100'"),
                        "ok");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char json[64];
        (void)snprintf(json, sizeof json, "{'until':'2036-01-01T%s'}", cases[i][0]);
        assert_string_equal(ask(s, &s->ops, "grant.set", "g", json), cases[i][1]);
        assert_string_equal(text_of(s, "SELECT expires_at FROM access_grants"), "2082758400000");
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_a_shared_account_makes_a_duplicate),
        TEST(test_an_edit_cannot_make_a_duplicate),
        TEST(test_a_reference_to_several_grants_is_ambiguous),
        TEST(test_an_organization_administrator_grants_beside_an_account),
        TEST(test_admins_are_the_administrators_unless_a_team_has_the_name),
        TEST(test_an_exported_policy_adopts_each_grant),
        TEST(test_a_policy_lists_grants_without_names),
        TEST(test_a_utc_offset_needs_no_colon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
