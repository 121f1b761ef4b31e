/* Which resources a grant covers: account options, --protocol, grants with only +sudo or groups, and the upgrade from level 32. */
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/grants/grant_excess.h"
#include "lib/lease_scene.h"
#include "lib/policy_fixture.h"

#define EVERYTHING "agentless cache db pg pg-own wiki"

/* The scene's SSH host is called db. */
static void publish_labelled(struct scene *s)
{
    static const char *const resources[] = {
        "'agentless','protocol':'ssh','target_ref':'10.0.0.5:22'", "'cache','protocol':'redis'",
        "'pg','protocol':'postgres','credential_ref':'file:pg'", "'pg-own','protocol':'postgresql'",
        "'wiki','protocol':'http'"};
    for (size_t i = 0; i < ARRAY_SIZE(resources); i++) {
        char json[256];
        (void)snprintf(json, sizeof json, "{'node':'host','labels':['env=prod'],'name':%s}",
                       resources[i]);
        run(s, "resource.create", "", json);
    }
    run(s, "resource.label", "db", "{'labels':['env=prod']}");
}

static int try_label_grant(struct scene *s, const char *terms)
{
    char json[400];
    (void)snprintf(json, sizeof json, "{'user':'ana','labels':['env=prod'],%s}", terms);
    return try_as(s, NULL, "grant.create", "", json);
}

static void label_grant(struct scene *s, const char *terms)
{
    fsm_must(s->w, try_label_grant(s, terms));
}

/* The resources for which ana has this verdict. */
static const char *with_verdict(struct scene *s, enum access_verdict verdict)
{
    char user[UUID_TEXT_MAX];
    struct db *db = fsm_db(s->w->fsm);
    struct db_stmt *st = db_prepare(db,
                                    "SELECT id, name FROM organization_resources ORDER BY name");
    size_t len = 0;
    s->text[0] = '\0';
    while (db_step(st) == 1) {
        const struct access_pair pair = {SUBJECT_USER, fsm_id(&s->ana.user, user),
                                         db_col_text(st, "id")};
        struct access_result r;
        assert_int_equal(
            access_evaluate(db, &pair, &(struct access_question){.now_ms = s->w->now_ms}, &r), 0);
        if (r.decision.verdict == verdict) {
            len += (size_t)snprintf(s->text + len, sizeof s->text - len, "%s%s",
                                    len == 0 ? "" : " ", db_col_text(st, "name"));
        }
        access_result_fini(&r);
    }
    db_done(st);
    return s->text;
}

static const char *opened(struct scene *s)
{
    return with_verdict(s, ACCESS_ALLOW);
}

static bool answer_has(const struct scene *s, const char *text)
{
    return memmem(s->w->doc.data, s->w->doc.len, text, strlen(text)) != NULL;
}

static void expect_refusal(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

static int64_t count_leases(struct scene *s)
{
    return fsm_count(s->w, "SELECT count(*) FROM service_channel_leases");
}

/* --- new grants --- */

static void test_a_label_grant_opens_what_its_options_read_as(void **state)
{
    static const struct {
        const char *terms, *opened;
    } cases[] = {
        {"'max_session':'1h'", EVERYTHING},
        {"'login':'deploy'", "db"},
        {"'login':'root','db_role':'none'", "db"},
        {"'login':'none'", "agentless db"},
        {"'db_role':'readonly'", "pg"},
        {"'login':'none','db_role':'readonly'", "pg"},
        {"'login':'deploy','db_role':'readonly','kube_group':'viewers'", "db pg"},
        {"'db_role':'none'", ""},
        {"'login':'+sudo,+adm'", ""},
        {"'login':'+adm','protocol':['any']", ""},
        {"'protocol':['http']", "wiki"},
        {"'login':'deploy','protocol':['SSH, http']", "agentless db wiki"},
        {"'protocol':['postgres','redis']", "cache pg pg-own"},
        {"'db_role':'readonly','protocol':['postgres']", "pg"},
        {"'db_role':'readonly','protocol':['postgres','redis']", "cache pg"},
        {"'db_role':'readonly','protocol':['redis']", ""},
        {"'db_role':'none','protocol':['postgres','redis','ssh']", "agentless db"},
        {"'db_role':'none','protocol':['any']", "agentless db wiki"},
        {"'login':'deploy','protocol':['any']", EVERYTHING},
        {"'db_role':'readonly','protocol':['unrestricted']", EVERYTHING},
    };
    struct scene *s = *state;
    publish_labelled(s);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char id[UUID_TEXT_MAX];
        label_grant(s, cases[i].terms);
        text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
        if (strcmp(opened(s), cases[i].opened) != 0) {
            fail_msg("%s opens \"%s\"", cases[i].terms, s->text);
        }
        run(s, "grant.delete", id, "{}");
    }
}

static void test_db_role_none_opens_no_database_without_a_credential(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    run(s, "grant.create", "", "{'user':'ana','resource':'pg-own','db_role':'none'}");
    assert_true(answer_has(s, "the grant opens nothing"));
    run(s, "grant.create", "", "{'user':'ana','resource':'pg','db_role':'none'}");
    run(s, "resource.set", "pg", "{'credential_ref':'none'}");
    assert_string_equal(opened(s), "");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "pg"), -ERR_NO_GRANT);
}

static void test_a_database_that_loses_its_credential_leaves_the_grant_for_its_roles(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'db_role':'readonly'");
    run(s, "resource.set", "pg", "{'credential_ref':'none'}");
    assert_string_equal(opened(s), "");
}

static void test_wrong_protocols_are_refused_and_unknown_ones_reported(void **state)
{
    static const char *const wrong[] = {
        "''",          "'*'",         "'all'",      "'none'",
        "'ssh,,http'", "'any','ssh'", "'ssh http'", "'a-name-of-17-bytes'"};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
        char terms[64];
        (void)snprintf(terms, sizeof terms, "'protocol':[%s]", wrong[i]);
        expect_refusal(s, try_label_grant(s, terms), "grant_protocol_invalid");
    }
    assert_int_equal(try_label_grant(s, "'protocol':[]"), -ERR_INVALID);
    label_grant(s, "'protocol':['ssh,shh','SSH']");
    assert_string_equal(fsm_doc_text(s->w, "protocols"), "shh,ssh");
    assert_true(answer_has(s, "no resource has the protocol shh"));
}

static void test_unnamed_grants_differ_by_their_protocols(void **state)
{
    struct scene *s = *state;
    label_grant(s, "'protocol':['http','postgres']");
    label_grant(s, "'protocol':['redis'],'approval':true");
    char id[UUID_TEXT_MAX];
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    assert_int_equal(try_as(s, NULL, "grant.set", id, "{'protocol':['http','redis']}"),
                     -ERR_EXISTS);
    assert_int_equal(try_label_grant(s, "'protocol':['postgresql']"), -ERR_EXISTS);
    assert_int_equal(try_label_grant(s, "'protocol':['any']"), -ERR_EXISTS);
    label_grant(s, "'login':'app'");
    label_grant(s, "'db_role':'app'");
}

static void test_no_edit_opens_other_protocols_as_a_side_effect(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'name':'g','login':'deploy'");
    expect_refusal(s, try_as(s, NULL, "grant.set", "g", "{'unset':['login']}"),
                   "grant_protocol_required");
    run(s, "grant.set", "g", "{'unset':['login'],'protocol':['ssh']}");
    run(s, "grant.set", "g", "{'max_session':'1h','resource':'*'}");
    assert_string_equal(opened(s), "agentless db");
    expect_refusal(s, try_as(s, NULL, "grant.set", "g", "{'unset':['protocol']}"),
                   "grant_protocol_required");
    run(s, "grant.set", "g", "{'unset':['protocol'],'login':'none','db_role':'readonly'}");
    assert_string_equal(opened(s), "pg");
    expect_refusal(s, try_as(s, NULL, "grant.set", "g", "{'db_role':'none'}"),
                   "grant_protocol_required");
}

static void test_an_empty_restriction_is_refused(void **state)
{
    static const char *const empty[] = {"'login':''", "'hours':''", "'reviewers':''",
                                        "'record':''"};
    for (size_t i = 0; i < ARRAY_SIZE(empty); i++) {
        assert_int_equal(try_label_grant(*state, empty[i]), -ERR_INVALID);
    }
}

static void test_a_grant_that_opens_nothing_or_less_than_before_says_so(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    run(s, "grant.create", "", "{'user':'ana','resource':'pg*','login':'app'}");
    assert_true(answer_has(s, "the grant opens nothing"));
    label_grant(s, "'name':'g'");
    run(s, "grant.set", "g", "{'login':'deploy'}");
    assert_true(answer_has(s, "covers only 1 of the 6 resources"));
    run(s, "grant.set", "g", "{'login':'root'}");
    assert_false(answer_has(s, "covers only"));
}

static void test_an_excluded_resource_hides_no_bypass(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'name':'open','login':'root'");
    label_grant(s, "'name':'strict','login':'root','confirm':'15m'");
    assert_true(answer_has(s, "opens root@db to ana without"));
}

static void test_narrowing_the_protocols_ends_leases_and_requests(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'name':'web','protocol':['http','ssh']");
    label_grant(s, "'name':'data','protocol':['postgres','redis'],'approval':true");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "wiki"));
    request_and_approve(s, "{'resource':'cache','reason':'repair'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "cache"));
    run(s, "grant.set", "web", "{'protocol':['ssh']}");
    assert_int_equal(count_leases(s), 1);
    run(s, "grant.set", "data", "{'protocol':['postgres']}");
    assert_int_equal(count_leases(s), 0);
    assert_string_equal(opened(s), "agentless db");
}

/* --- grants with only +sudo or groups --- */

static void test_a_grant_for_a_group_leaves_the_approval_of_its_login_grant(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'login':'+me','protocol':['any'],'approval':true");
    label_grant(s, "'login':'+adm'");
    assert_string_equal(opened(s), "");
    assert_string_equal(with_verdict(s, ACCESS_REQUEST), "agentless cache db pg-own wiki");
    open_session(s);
    assert_string_equal(fsm_doc_text(s->w, "status"), "pending");
    run(s, "lease.approve", s->lease_id, "{}");
    assert_int_equal(
        fsm_count(s->w, "SELECT count(*) FROM unix_account_uses WHERE group_ends LIKE '%adm%'"), 1);
}

static void test_an_approval_of_sudo_opens_nothing_without_a_login(void **state)
{
    struct scene *s = *state;
    grant(s, "sudo", "'login':'+sudo','approval':true");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"), -ERR_NO_GRANT);
    grant(s, "me", "'login':'+me','approval':true");
    request_and_approve(s, "{'resource':'db','reason':'repair','login':'+sudo'}");
    assert_string_equal(opened(s), "");
    request_and_approve(s, "{'resource':'db','reason':'repair'}");
    open_session(s);
    run(s, "grant.delete", "me", "{}");
    assert_int_equal(count_leases(s), 0);
}

static bool lease_covers(struct scene *s, struct lease_use use, int64_t after_ms)
{
    const int64_t now_ms = s->opened_ms + after_ms;
    use.opened_at_ms = use.is_privilege ? now_ms : s->opened_ms;
    return lease_grants_cover(served(s).grants, &use, now_ms, now_ms) == COVER_APPLIES;
}

static void test_the_serving_node_allows_no_session_under_a_grant_for_sudo(void **state)
{
    const struct lease_use sudo = {.account = blob_str("+sudo"), .is_privilege = true};
    struct scene *s = *state;
    grant(s, "me", "'login':'+me','record':'must','max_session':'1h'");
    grant(s, "sudo", "'login':'+sudo'");
    open_session(s);
    assert_true(lease_covers(s, sudo, 0));
    assert_true(lease_covers(s, (struct lease_use){.record = RECORD_MUST}, 0));
    assert_false(lease_covers(s, (struct lease_use){.record = RECORD_OFF}, 0));
    assert_false(lease_covers(s, (struct lease_use){.account = sudo.account}, 0));
    assert_false(lease_covers(s, (struct lease_use){.record = RECORD_MUST}, 61 * MINUTE_MS));
}

/* --- the upgrade --- */

/* The grants for which the leader raises an alert, as GRANT:RESOURCE. */
static const char *alerted(struct scene *s)
{
    struct grant_excess g = {.id = ""};
    char after_id[UUID_TEXT_MAX] = "";
    size_t len = 0;
    s->text[0] = '\0';
    while (grant_excess_next(fsm_db(s->w->fsm), after_id, &g) == 1) {
        memcpy(after_id, g.id, sizeof after_id);
        if (g.resource[0] != '\0') {
            len += (size_t)snprintf(s->text + len, sizeof s->text - len, "%s%s:%s",
                                    len == 0 ? "" : " ", g.name, g.resource);
        }
    }
    return s->text;
}

static void test_the_upgrade_spells_out_each_grant_and_keeps_its_access(void **state)
{
    static const struct {
        const char *terms, *protocols;
    } cases[] = {
        {"'resource':'*'", ""},
        {"'resource':'db','login':'deploy'", ""},
        {"'resource':'pg-own','db_role':'readonly'", ""},
        {"'resource':'*','login':'deploy'", "any"},
        {"'resource':'*','login':'none'", "any"},
        {"'resource':'*','login':'root','db_role':'none'", "unrestricted"},
        {"'resource':'*','kube_group':'viewers'", "unrestricted"},
        {"'resource':'*','login':'+adm'", "unrestricted"},
        {"'resource':'db','login':'+sudo'", "unrestricted"},
        {"'resource':'pg-own','db_role':'none'", "unrestricted"},
    };
    char before[ARRAY_SIZE(cases)][sizeof((struct scene){0}).text], json[256], name[16];
    struct scene *s = *state;
    publish_labelled(s);
    assert_int_equal(try_label_grant(s, "'protocol':['ssh']"), -ERR_UNSUPPORTED);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        (void)snprintf(name, sizeof name, "t%zu", i);
        (void)snprintf(json, sizeof json, "{'name':'%s'}", name);
        run(s, "team.create", "", json);
        (void)snprintf(json, sizeof json, "{'team':'%s','name':'%s',%s}", name, name,
                       cases[i].terms);
        run(s, "grant.create", "", json);
        run(s, "team.add", name, "{'user':'ana'}");
        text_copy(before[i], sizeof before[i], blob_str(opened(s)));
        run(s, "team.remove", name, "{'user':'ana'}");
    }
    fsm_world_raise(s->w);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        (void)snprintf(name, sizeof name, "t%zu", i);
        run(s, "team.add", name, "{'user':'ana'}");
        assert_string_not_equal(opened(s), "");
        assert_string_equal(s->text, before[i]);
        run(s, "grant.delete", name, "{}");
        assert_string_equal(fsm_doc_text(s->w, "protocols"), cases[i].protocols);
        assert_int_equal(mp_find_bool(buf_blob(&s->w->doc), "unreviewed"),
                         cases[i].protocols[0] != '\0');
    }
}

static void test_a_grant_has_an_alert_until_it_is_narrowed_or_kept(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    run(s, "grant.create", "", "{'user':'ana','name':'hosts','resource':'d*','login':'deploy'}");
    run(s, "grant.create", "",
        "{'user':'ana','name':'recorded','resource':'c*','login':'root','record':'must'}");
    run(s, "grant.create", "", "{'user':'ana','name':'web','resource':'w*','login':'deploy'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "wiki"));
    fsm_world_raise(s->w);
    assert_int_equal(count_leases(s), 1);
    run(s, "grant.set", "web", "{'max_session':'12h','login':'www'}");
    assert_string_equal(alerted(s), "web:wiki");
    run(s, "grant.set", "web", "{'unset':['protocol']}");
    assert_int_equal(count_leases(s), 0);
    assert_string_equal(alerted(s), "");
    run(s, "resource.create", "", "{'name':'docs','protocol':'http','node':'host'}");
    assert_string_equal(alerted(s), "hosts:docs");
    run(s, "grant.set", "hosts", "{'protocol':['any']}");
    assert_string_equal(alerted(s), "");
    assert_string_equal(opened(s), "db docs");
}

static void test_approved_sudo_outlasts_the_upgrade_and_the_narrowing(void **state)
{
    const struct lease_use sudo = {.account = blob_str("+sudo"), .is_privilege = true};
    struct scene *s = *state;
    grant(s, "sudo", "'login':'+sudo','approval':true");
    request_and_approve(s, "{'resource':'db','reason':'repair'}");
    open_session(s);
    fsm_world_raise(s->w);
    assert_string_equal(opened(s), "db");
    grant(s, "me", "'login':'+me'");
    run(s, "grant.set", "sudo", "{'unset':['protocol']}");
    assert_true(lease_covers(s, sudo, 0));
    run(s, "grant.delete", "me", "{}");
    assert_string_equal(opened(s), "");
}

static void test_the_former_meaning_of_one_resource_does_not_pass_to_a_wildcard(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    grant(s, "sudo", "'login':'+sudo'");
    fsm_world_raise(s->w);
    expect_refusal(s, try_as(s, NULL, "grant.set", "sudo", "{'resource':'*','unset':['login']}"),
                   "grant_protocol_required");
    run(s, "grant.set", "sudo", "{'labels':['env=prod']}");
    assert_string_equal(opened(s), "");
}

static void test_a_new_db_role_none_closes_the_databases_of_an_upgraded_grant(void **state)
{
    struct scene *s = *state;
    publish_labelled(s);
    label_grant(s, "'name':'g','login':'none','db_role':'readonly'");
    fsm_world_raise(s->w);
    run(s, "grant.set", "g", "{'db_role':'none'}");
    assert_string_equal(opened(s), "agentless db wiki");
}

#define LABEL_POLICY(more) POLICY_HEAD "grants: {g: {user: ana, labels: {env: prod}, login: [deploy]" more "}}\n"
#define NO_OPTIONS ((struct policy_options){.prune = false})

static void apply_and_upgrade(struct scene *s)
{
    publish_labelled(s);
    fsm_must(s->w, policy_apply_text(s->w, NULL, LABEL_POLICY(""), NO_OPTIONS));
    fsm_world_raise(s->w);
    assert_string_not_equal(alerted(s), "");
}

static void test_listed_grants_of_a_policy_differ_by_their_protocols(void **state)
{
    static const char policy[] = POLICY_HEAD
        "grants: [{user: ana, labels: {env: prod}, protocol: [redis]},"
        " {user: ana, labels: {env: prod}, protocol: [postgres, shh]}]\n";
    struct scene *s = *state;
    struct policy_attempt a;
    publish_labelled(s);
    label_grant(s, "'protocol':['http']");
    assert_int_equal(policy_attempt_plan(s->w, policy, NO_OPTIONS, &a), 0);
    assert_int_equal(policy_attempt_preview(s->w, &a), 0);
    const char *warning = "no resource has the protocol shh";
    assert_non_null(memmem(a.preview.data, a.preview.len, warning, strlen(warning)));
    policy_attempt_fini(&a);
    fsm_must(s->w, policy_apply_text(s->w, NULL, policy, NO_OPTIONS));
    assert_string_equal(opened(s), "cache pg pg-own wiki");
}

static void test_the_plan_of_an_unchanged_policy_shows_what_it_takes_away(void **state)
{
    struct scene *s = *state;
    struct policy_attempt a;
    struct mp_reader r;
    char lost[128] = "", resource[32], after[32];
    apply_and_upgrade(s);
    assert_int_equal(policy_attempt_plan(s->w, LABEL_POLICY(""), NO_OPTIONS, &a), 0);
    assert_int_equal(policy_attempt_preview(s->w, &a), 0);
    mp_reader_init(&r, mp_find(buf_blob(&a.preview), "access_changes"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0; left--) {
        const struct blob change = mp_skip(&r);
        mp_find_str(change, "resource", resource, sizeof resource);
        mp_find_str(change, "after", after, sizeof after);
        assert_string_equal(after, "deny");
        accounts_add(lost, sizeof lost - 1, resource);
    }
    policy_attempt_fini(&a);
    assert_string_equal(lost, "agentless,cache,pg,pg-own,wiki");
    fsm_must(s->w, policy_apply_text(s->w, NULL, LABEL_POLICY(""), NO_OPTIONS));
    assert_string_equal(opened(s), "db");
    assert_string_equal(alerted(s), "");
}

static void test_a_policy_keeps_a_grant_with_the_exported_protocol(void **state)
{
    struct scene *s = *state;
    struct policy_attempt a;
    apply_and_upgrade(s);
    char *exported = policy_export_text(s->w, "prod");
    assert_non_null(strstr(exported, "protocol: [any]"));
    free(exported);
    assert_int_equal(policy_attempt_plan(s->w, LABEL_POLICY(", protocol: any"), NO_OPTIONS, &a), 0);
    assert_false(policy_diff_has_drift(&a.diff));
    policy_attempt_fini(&a);
    fsm_must(s->w, policy_apply_text(s->w, NULL, LABEL_POLICY(", protocol: any"), NO_OPTIONS));
    assert_string_equal(opened(s), EVERYTHING);
    assert_string_equal(alerted(s), "");
}

static void test_a_policy_does_not_undo_a_manual_decision_to_keep_a_grant(void **state)
{
    struct scene *s = *state;
    apply_and_upgrade(s);
    run(s, "grant.set", "g", "{'protocol':['any']}");
    assert_int_equal(policy_apply_text(s->w, NULL, LABEL_POLICY(""), NO_OPTIONS), -ERR_CONFLICT);
}

static int setup_32(void **state)
{
    return setup_at(state, LEVEL_32);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_32(name) cmocka_unit_test_setup_teardown(name, setup_32, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_label_grant_opens_what_its_options_read_as),
        TEST(test_db_role_none_opens_no_database_without_a_credential),
        TEST(test_a_database_that_loses_its_credential_leaves_the_grant_for_its_roles),
        TEST(test_wrong_protocols_are_refused_and_unknown_ones_reported),
        TEST(test_unnamed_grants_differ_by_their_protocols),
        TEST(test_no_edit_opens_other_protocols_as_a_side_effect),
        TEST(test_an_empty_restriction_is_refused),
        TEST(test_a_grant_that_opens_nothing_or_less_than_before_says_so),
        TEST(test_an_excluded_resource_hides_no_bypass),
        TEST(test_listed_grants_of_a_policy_differ_by_their_protocols),
        TEST(test_narrowing_the_protocols_ends_leases_and_requests),
        TEST(test_a_grant_for_a_group_leaves_the_approval_of_its_login_grant),
        TEST(test_an_approval_of_sudo_opens_nothing_without_a_login),
        TEST(test_the_serving_node_allows_no_session_under_a_grant_for_sudo),
        TEST_32(test_the_upgrade_spells_out_each_grant_and_keeps_its_access),
        TEST_32(test_a_grant_has_an_alert_until_it_is_narrowed_or_kept),
        TEST_32(test_approved_sudo_outlasts_the_upgrade_and_the_narrowing),
        TEST_32(test_the_former_meaning_of_one_resource_does_not_pass_to_a_wildcard),
        TEST_32(test_a_new_db_role_none_closes_the_databases_of_an_upgraded_grant),
        TEST_32(test_the_plan_of_an_unchanged_policy_shows_what_it_takes_away),
        TEST_32(test_a_policy_keeps_a_grant_with_the_exported_protocol),
        TEST_32(test_a_policy_does_not_undo_a_manual_decision_to_keep_a_grant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
