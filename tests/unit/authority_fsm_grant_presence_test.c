/* --confirm and --devices as properties of a grant: input, edits, inheritance, step-up, warnings and policy files. */
#include "lib/lease_scene.h"
#include "lib/peer_fixture.h"
#include "lib/policy_fixture.h"

static bool has_text(struct blob doc, const char *text)
{
    return doc.len > 0 && memmem(doc.data, doc.len, text, strlen(text)) != NULL;
}

static void expect_text(struct blob doc, const char *text)
{
    if (!has_text(doc, text)) {
        fail_msg("\"%s\" is not in: %.*s", text, (int)doc.len, (const char *)doc.data);
    }
}

static const char *select_text(struct scene *s, const char *sql)
{
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text), 1);
    return s->text;
}

static struct blob query(struct scene *s, const char *name, const char *id)
{
    struct mp_writer w;
    buf_clear(&s->w->doc);
    mp_writer_init(&w, &s->w->doc);
    assert_int_equal(query_run(s->w->fsm, name, &(struct query_args){.id = id}, &w, &ERRMSG_INIT),
                     0);
    return buf_blob(&s->w->doc);
}

/* The fields confirm, confirm_ms and devices of an answer. */
static const char *terms_in(struct scene *s, struct blob doc)
{
    char confirm[16], devices[16];
    mp_find_str(doc, "confirm", confirm, sizeof confirm);
    mp_find_str(doc, "devices", devices, sizeof devices);
    (void)snprintf(s->text, sizeof s->text, "%s|%lld|%s", confirm,
                   (long long)mp_find_int(doc, "confirm_ms"), devices);
    return s->text;
}

static const char *terms_of(struct scene *s, const char *name)
{
    return terms_in(s, query(s, "grants", name));
}

static int try_grant(struct scene *s, const char *fields)
{
    char json[400];
    (void)snprintf(json, sizeof json, "{%s}", fields);
    return try_as(s, NULL, "grant.create", "", json);
}

static void refuse_grant(struct scene *s, const char *fields, const char *reason)
{
    assert_int_equal(try_grant(s, fields), -ERR_INVALID);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

/* --- input --- */

static void test_values_outside_the_bounds_change_nothing(void **state)
{
    static const char *const bad[] = {
        "'confirm':'0'",    "'confirm':'0s'",       "'confirm':'59s'",
        "'confirm':'25h'",  "'confirm':'-1'",       "'confirm':'-15m'",
        "'confirm':'yes'",  "'confirm':''",         "'confirm':true",
        "'confirm':0",      "'confirm':'59999ms'",  "'confirm':-1",
        "'devices':''",     "'devices':'all'",      "'confirm':'86400001ms'",
        "'devices':'none'", "'devices':'Approved'", "'devices':'approved,approved'",
        "'devices':true"};
    struct scene *s = *state;
    grant(s, "g", "'confirm':'1m'");
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        char json[128];
        (void)snprintf(json, sizeof json, "'user':'ana','resource':'db','name':'h',%s", bad[i]);
        const int created = try_grant(s, json);
        (void)snprintf(json, sizeof json, "{%s}", bad[i]);
        const int edited = try_as(s, NULL, "grant.set", "g", json);
        if (created == 0 || edited == 0) {
            fail_msg("%s was accepted: %d, %d", bad[i], created, edited);
        }
    }
    assert_string_equal(terms_of(s, "g"), "1m|60000|");
    run(s, "grant.set", "g", "{'confirm':'24h'}");
    assert_string_equal(terms_of(s, "g"), "1d|86400000|");
}

static void test_a_grant_that_no_one_could_use_is_refused(void **state)
{
    struct scene *s = *state;
    struct admin guest;
    run(s, "group.create", "", "{'name':'builders'}");
    run(s, "resource.create", "", "{'name':'desk','protocol':'vnc','node':'host'}");
    fsm_request_must(s->w, "user.create", "",
                     "{\"name\":\"ci\",\"robot\":true,\"code_hash\":\"%064x\"}", 1u);
    admin_make(s->w, 2, "gus", "", "", &guest);
    peer_fixture_make_guest(s->w, fsm_fake_id(92, 2), &guest);
    refuse_grant(s, "'node':'laptop','resource':'db','confirm':'1h'",
                 "grant_term_requires_user_subject");
    refuse_grant(s, "'group':'builders','resource':'*','devices':'approved'",
                 "grant_term_requires_user_subject");
    assert_int_equal(db_exec(fsm_db(s->w->fsm),
                             "UPDATE node_capabilities SET capability = 'can_run_vpn_connector'"
                             " WHERE capability = 'can_accept_client_ingress'",
                             NULL),
                     0);
    run(s, "role.assign", "", "{'node':'host','role':'vpn-connector'}");
    run(s, "role.assign", "", "{'node':'laptop','role':'vpn-connector'}");
    run(s, "vpn.create", "", "{'name':'office','network':'10.20.0.0/16','nodes':['host']}");
    run(s, "vpn.create", "", "{'name':'branch','network':'10.30.0.0/16','nodes':['laptop']}");
    refuse_grant(s, "'network':'branch','resource':'office','confirm':'1h'",
                 "grant_term_requires_user_subject");
    refuse_grant(s, "'network':'branch','resource':'office','devices':'approved'",
                 "grant_term_requires_user_subject");
    refuse_grant(s, "'user':'ci','resource':'db','confirm':'1h'", "grant_subject_cannot_confirm");
    expect_text(buf_blob(&s->w->doc), "ci is a service account");
    refuse_grant(s, "'team':'partner:ops','resource':'db','confirm':'1h'",
                 "grant_subject_cannot_confirm");
    refuse_grant(s, "'user':'partner:gus','resource':'db','confirm':'1h'",
                 "grant_subject_cannot_confirm");
    refuse_grant(s, "'user':'ana','resource':'desk','devices':'approved','clipboard':'none'",
                 "grant_devices_exclude_browser");
    refuse_grant(s, "'user':'ana','resource':'desk','devices':'approved','record':'must'",
                 "grant_devices_exclude_browser");

    fsm_must(s->w, try_grant(s, "'user':'ci','resource':'db','devices':'approved'"));
    fsm_must(s->w, try_grant(s, "'user':'ana','resource':'desk','devices':'approved'"));
    fsm_must(s->w, try_grant(s, "'node':'laptop','resource':'db','name':'n'"));
    assert_int_equal(try_as(s, NULL, "grant.set", "n", "{'confirm':'1h'}"), -ERR_INVALID);
    fsm_must(s->w, try_grant(s, "'network':'branch','resource':'office','name':'site'"));
    assert_int_equal(try_as(s, NULL, "grant.set", "site", "{'devices':'approved'}"), -ERR_INVALID);
    pki_key_free(guest.key);
}

static int setup_31(void **state)
{
    return setup_at(state, LEVEL_31);
}

static void test_level_31_refuses_the_terms(void **state)
{
    static const char *const edits[] = {"{'confirm':'1h'}", "{'devices':'approved'}"};
    struct scene *s = *state;
    grant(s, "g", "'login':'root'");
    assert_int_equal(try_grant(s, "'user':'ana','resource':'*','confirm':'1h'"), -ERR_UNSUPPORTED);
    assert_int_equal(try_grant(s, "'user':'ana','resource':'*','devices':'approved'"),
                     -ERR_UNSUPPORTED);
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        assert_int_equal(try_as(s, NULL, "grant.set", "g", edits[i]), -ERR_UNSUPPORTED);
    }
    assert_int_equal(try_as(s, NULL, "grant.set", "g", "{'unset':['confirm']}"), -ERR_INVALID);
    assert_int_not_equal(policy_apply_text(s->w, NULL,
                                           POLICY_HEAD
                                           "grants: {p: {user: ana, resource: db, confirm: 1h}}\n",
                                           POLICY_FORCE),
                         0);
    fsm_world_raise(s->w);
    assert_string_equal(terms_of(s, "g"), "|0|");
    run(s, "grant.set", "g", edits[0]);
}

/* --- edits --- */

static void test_an_edit_keeps_the_other_term_and_is_audited(void **state)
{
    struct scene *s = *state;
    grant(s, "g", "'confirm':'15m','devices':'approved'");
    run(s, "grant.set", "g", "{'login':'root'}");
    assert_string_equal(terms_of(s, "g"), "15m|900000|approved");
    run(s, "grant.set", "g", "{'confirm':'1h','unset':['devices']}");
    assert_string_equal(terms_of(s, "g"), "1h|3600000|");
    assert_string_equal(
        select_text(s, "SELECT json_extract(details, '$.before.confirm_ms', '$.before.devices',"
                       " '$.confirm_ms', '$.devices') FROM cluster_audit_events ORDER BY seq DESC"),
        "[900000,\"approved\",3600000,null]");
    run(s, "grant.set", "g", "{'devices':'approved','unset':['confirm']}");
    assert_string_equal(terms_of(s, "g"), "|0|approved");
    assert_int_equal(try_as(s, NULL, "grant.set", "g", "{'confirm':'1h','unset':['confirm']}"),
                     -ERR_INVALID);
}

static void test_a_term_does_not_make_a_second_grant_for_an_account(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, try_grant(s, "'user':'ana','resource':'db','login':'root'"));
    assert_int_equal(try_grant(s, "'user':'ana','resource':'db','login':'root','confirm':'1h'"),
                     -ERR_EXISTS);
}

static void test_only_a_weaker_term_needs_step_up(void **state)
{
    static const struct {
        const char *json;
        int rc;
    } edits[] = {{"{'confirm':'1h'}", 0},
                 {"{'confirm':'1h'}", 0},
                 {"{'confirm':'61m'}", -ERR_TOUCH_NEEDED},
                 {"{'confirm':'15m','devices':'approved'}", 0},
                 {"{'confirm':'1h','devices':'approved'}", -ERR_TOUCH_NEEDED},
                 {"{'devices':'approved'}", 0},
                 {"{'confirm':'5m','login':'root'}", -ERR_TOUCH_NEEDED},
                 {"{'confirm':'5m','unset':['devices']}", -ERR_TOUCH_NEEDED},
                 {"{'unset':['confirm']}", -ERR_TOUCH_NEEDED},
                 {"{'unset':['devices']}", -ERR_TOUCH_NEEDED}};
    struct scene *s = *state;
    struct admin ops;
    struct pki_key *password;
    admin_make(s->w, 2, "ops", "cluster_admin", "", &ops);
    fsm_must(s->w, fsm_request_password(s->w, &ops, &password));
    grant(s, "g", "'login':'dev'");
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        const int rc = try_as(s, &ops, "grant.set", "g", edits[i].json);
        if (rc != edits[i].rc) {
            fail_msg("%s: %d", edits[i].json, rc);
        }
    }
    assert_string_equal(terms_of(s, "g"), "15m|900000|approved");
    pki_key_free(password);
    pki_key_free(ops.key);
}

static void test_a_new_term_ends_the_lease(void **state)
{
    static const char *const edits[] = {"{'confirm':'1h'}", "{'devices':'approved'}"};
    struct scene *s = *state;
    grant(s, "g", "'login':'root'");
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        open_session(s);
        run(s, "grant.set", "g", edits[i]);
        assert_string_equal(select_text(s, "SELECT count(*) || '' FROM service_channel_leases"),
                            "0");
        run(s, "grant.set", "g", "{'unset':['confirm','devices']}");
    }
}

static void test_a_temporary_grant_inherits_both_terms(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    grant(s, "g", "'login':'root','approval':true,'confirm':'15m','devices':'approved'");
    request_and_approve(s, "{'resource':'db','login':'root','for':'1h','reason':'incident'}");
    text_copy(
        id, sizeof id,
        blob_str(select_text(s, "SELECT id FROM access_grants WHERE parent_grant_id NOT NULL")));
    assert_string_equal(terms_of(s, id), "15m|900000|approved");
}

static void test_access_reviews_show_the_terms_and_assume_that_they_are_met(void **state)
{
    static const char *const reviews[][2] = {{"who", "db"}, {"user_access", "ana"}};
    struct scene *s = *state;
    grant(s, "g", "'confirm':'24h','devices':'approved'");
    for (size_t i = 0; i < ARRAY_SIZE(reviews); i++) {
        struct mp_reader r;
        mp_reader_init(&r, mp_find(query(s, reviews[i][0], reviews[i][1]), "items"));
        assert_int_equal(mp_get_array(&r, 1), 1);
        const struct blob row = mp_skip(&r);
        assert_string_equal(terms_in(s, row), "1d|86400000|approved");
        assert_true(mp_find_bool(row, "applies"));
    }
}

/* --- warnings --- */

static struct blob warnings(struct scene *s)
{
    return mp_find(buf_blob(&s->w->doc), "warnings");
}

static void make_teams_and_resources(struct scene *s)
{
    fsm_must(s->w,
             policy_apply_text(s->w, NULL,
                               "version: 1\npolicy: base\nusers: {ben: {}}\n"
                               "teams: {sre: {members: [ana]}, dev: {members: [ana, ben]},\n"
                               "        qa: {members: [ben]}, new: {}}\n"
                               "resources:\n"
                               "  web1: {protocol: ssh, node: host, labels: {env: prod}}\n"
                               "  web2: {protocol: ssh, node: host, labels: {env: test}}\n"
                               "  pg: {protocol: postgres, node: host, credential: 'file:pg'}\n",
                               POLICY_FORCE));
}

#define SRE_PROD "'team':'sre','labels':['env=prod'],'login':'root,dba'"

static void test_a_grant_that_defeats_a_term_is_reported_in_either_order(void **state)
{
    static const struct {
        const char *strict, *other, *warning;
    } cases[] = {
        {SRE_PROD, "'team':'sre','resource':'web1','login':'dba'", "dba@web1 to ana"},
        {SRE_PROD, "'user':'ana','resource':'web*','login':'dev,root'", "root@web1 to ana"},
        {SRE_PROD, "'team':'dev','resource':'*','login':'root','approval':true",
         "root@web1 to ana"},
        {SRE_PROD, "'team':'sre','resource':'web1','login':'deploy'", NULL},
        {SRE_PROD, "'team':'sre','resource':'web2','login':'root'", NULL},
        {SRE_PROD, "'team':'sre','labels':['env=test'],'login':'root'", NULL},
        {SRE_PROD, "'team':'qa','resource':'web1','login':'root'", NULL},
        {SRE_PROD, "'team':'sre','resource':'web1','login':'root','confirm':'1h'", NULL},
        {"'user':'ana','resource':'web1'", "'team':'dev','resource':'web1'", "ana@web1 to ana"},
        {"'team':'new','resource':'web1'", "'team':'new','resource':'*'", "@web1 to the team"},
        {"'user':'ana','resource':'web1','login':'none'", "'team':'dev','resource':'web1'",
         "opens web1 to ana"},
        {"'user':'ana','resource':'pg'", "'team':'dev','resource':'*'", "opens pg to ana"},
        {"'user':'ana','resource':'pg'", "'team':'dev','resource':'pg','db_role':'app'", NULL},
        {"'user':'ana','resource':'*','login':'root','db_role':'app'",
         "'team':'dev','resource':'*','db_role':'app'", "app@pg to ana"}};
    struct scene *s = *state;
    make_teams_and_resources(s);
    for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
        char grants[2][200];
        (void)snprintf(grants[i % 2], sizeof grants[0], "'name':'strict','confirm':'15m',%s",
                       cases[i / 2].strict);
        (void)snprintf(grants[1 - (i % 2)], sizeof grants[0], "'name':'other',%s",
                       cases[i / 2].other);
        fsm_must(s->w, try_grant(s, grants[0]));
        fsm_must(s->w, try_grant(s, grants[1]));
        if (cases[i / 2].warning != NULL) {
            expect_text(warnings(s), cases[i / 2].warning);
            expect_text(warnings(s), "grant other opens");
            expect_text(warnings(s), "without the --confirm of grant strict");
        } else if (has_text(warnings(s), "grants add up")) {
            fail_msg("a warning for %s", cases[i / 2].other);
        }
        run(s, "grant.delete", "strict", "{}");
        run(s, "grant.delete", "other", "{}");
    }
}

static void test_an_edit_reports_each_missing_term(void **state)
{
    struct scene *s = *state;
    grant(s, "a", "'login':'root'");
    grant(s, "b", "'login':'root'");
    run(s, "grant.set", "a", "{'confirm':'1h','devices':'approved'}");
    expect_text(warnings(s), "grant b opens root@db to ana without the --confirm and --devices of");
    run(s, "grant.set", "b", "{'confirm':'1h'}");
    expect_text(warnings(s), "without the --devices of grant a");
    run(s, "grant.set", "b", "{'devices':'approved'}");
    assert_false(has_text(warnings(s), "grants add up"));
}

/* --- policy files --- */

#define STRICT_GRANT \
    "  prod: {user: ana, resource: db, login: [root], confirm: 900s, devices: approved}\n"

static size_t count_changes(struct scene *s, const char *text, int wanted_rc)
{
    struct policy_attempt a;
    assert_int_equal(policy_attempt_plan(s->w, text, (struct policy_options){0}, &a), wanted_rc);
    const size_t count = a.diff.change_count;
    policy_attempt_fini(&a);
    return count;
}

static void test_a_policy_applies_exports_and_detects_drift(void **state)
{
    struct scene *s = *state;
    const char *text = POLICY_HEAD "grants:\n" STRICT_GRANT;
    fsm_must(s->w, policy_apply_text(s->w, NULL, text, POLICY_FORCE));
    assert_string_equal(terms_of(s, "prod"), "15m|900000|approved");
    assert_int_equal(count_changes(s, text, 0), 0);
    char *exported = policy_export_text(s->w, "prod");
    expect_text(blob_str(exported), "confirm: 15m");
    expect_text(blob_str(exported), "devices: approved");
    fsm_must(s->w, policy_apply_text(s->w, NULL, exported, POLICY_FORCE));
    assert_int_equal(count_changes(s, exported, 0), 0);

    run(s, "grant.set", "prod", "{'unset':['confirm']}");
    (void)count_changes(s, exported, -ERR_CONFLICT);
    fsm_must(s->w, policy_apply_text(s->w, NULL, exported, POLICY_FORCE));
    assert_string_equal(terms_of(s, "prod"), "15m|900000|approved");
    free(exported);
}

/* Returns a field of the preview, which stays valid until the next command. */
static struct blob preview(struct scene *s, const char *rest, const char *key)
{
    struct policy_attempt a;
    char *text = xasprintf(POLICY_HEAD "grants:\n" STRICT_GRANT "%s", rest);
    assert_int_equal(policy_attempt_plan(s->w, text, POLICY_FORCE, &a), 0);
    assert_int_equal(policy_attempt_preview(s->w, &a), 0);
    assert_int_equal(mp_find(buf_blob(&a.preview), "refusal").len, 0);
    buf_clear(&s->w->doc);
    buf_add(&s->w->doc, a.preview.data, a.preview.len);
    policy_attempt_fini(&a);
    free(text);
    return mp_find(buf_blob(&s->w->doc), key);
}

#define OLD_GRANT "  old: {user: ana, resource: '*', login: [root, deploy]}\n"

static void test_a_plan_warns_only_of_its_result(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, policy_apply_text(s->w, NULL, POLICY_HEAD "grants:\n" OLD_GRANT, POLICY_FORCE));
    expect_text(preview(s, OLD_GRANT, "warnings"), "grant old opens root@db to ana");
    assert_int_equal(preview(s, "", "warnings").len, 0);
}

static void test_a_policy_test_asserts_that_every_grant_has_the_term(void **state)
{
    static const char *const cases[][2] = {
        {"tests: [{user: ana, allow: [root@db], confirm: [root@db, db], approved-device: [db]}]",
         NULL},
        {"  dev: {user: ana, resource: db, login: [deploy]}\n"
         "tests: [{user: ana, confirm: [root@db], approved-device: [root@db]}]",
         NULL},
        {"  dev: {user: ana, resource: db, login: [deploy], confirm: 1h, approval: true}\n"
         "tests: [{user: ana, request: [deploy@db], confirm: [deploy@db]}]",
         NULL},
        {"  dev: {user: ana, resource: db, login: [deploy]}\ntests: [{user: ana, confirm: [db]}]",
         "without the key confirm in grant dev"},
        {"  any: {user: ana, resource: '*', login: [root], confirm: 1h, approval: true}\n"
         "tests: [{user: ana, approved-device: [root@db]}]",
         "without the key devices in grant any"},
        {"tests: [{user: ana, confirm: [deploy@db]}]", "deny"},
        {"tests: [{user: ana, deny: [root@db]}]", "allow"}};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct blob failed = preview(s, cases[i][0], "failed_tests");
        if (cases[i][1] != NULL) {
            expect_text(failed, cases[i][1]);
        } else if (has_text(failed, "actual")) {
            fail_msg("%s fails: %.*s", cases[i][0], (int)failed.len, (const char *)failed.data);
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_values_outside_the_bounds_change_nothing),
        TEST(test_a_grant_that_no_one_could_use_is_refused),
        cmocka_unit_test_setup_teardown(test_level_31_refuses_the_terms, setup_31, teardown),
        TEST(test_an_edit_keeps_the_other_term_and_is_audited),
        TEST(test_a_term_does_not_make_a_second_grant_for_an_account),
        TEST(test_only_a_weaker_term_needs_step_up),
        TEST(test_a_new_term_ends_the_lease),
        TEST(test_a_temporary_grant_inherits_both_terms),
        TEST(test_access_reviews_show_the_terms_and_assume_that_they_are_met),
        TEST(test_a_grant_that_defeats_a_term_is_reported_in_either_order),
        TEST(test_an_edit_reports_each_missing_term),
        TEST(test_a_policy_applies_exports_and_detects_drift),
        TEST(test_a_plan_warns_only_of_its_result),
        TEST(test_a_policy_test_asserts_that_every_grant_has_the_term),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
