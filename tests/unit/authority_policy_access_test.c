/* The verdicts of policy tests, and the terms that a plan shows. */
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"

#include <setjmp.h>

#include <cmocka.h>

#define HEAD POLICY_HEAD
#define PLAIN ((struct policy_options){.prune = false})
#define SMALL_TEAM                                                      \
    HEAD "users: {ana: {}, ben: {}}\nteams: {dev: {members: [ana]}}\n"  \
         "resources: {box: {protocol: ssh, node: web1, labels: {env: test}}}\n"

static struct fsm_world *platform(void **state)
{
    scene_create_platform(*state);
    return *state;
}

static void apply(struct fsm_world *w, const char *text, struct policy_options options)
{
    fsm_must(w, policy_apply_text(w, NULL, text, options));
}

static void expect_verdict(struct fsm_world *w, const char *test, const char *actual)
{
    struct policy_attempt a;
    struct mp_reader r;
    char got[16] = "";
    char *text = xasprintf(HEAD "tests: [%s]\n", test);
    fsm_must(w, policy_attempt_plan(w, text, PLAIN, &a));
    fsm_must(w, policy_attempt_preview(w, &a));
    mp_reader_init(&r, mp_find(buf_blob(&a.preview), "failed_tests"));
    if (mp_get_array(&r, 10) > 0) {
        mp_find_str(mp_skip(&r), "actual", got, sizeof got);
    }
    if (r.err != 0 || strcmp(got, actual) != 0) {
        fail_msg("%s: expected the failure \"%s\", got \"%s\"", test, actual, got);
    }
    policy_attempt_fini(&a);
    free(text);
}

static void test_policy_tests_judge_the_resulting_state(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w,
          SMALL_TEAM
          "grants:\n  a: {team: dev, labels: {env: test}, login: [deploy]}\n"
          "  b: {user: ana, resource: box}\n  c: {user: ben, resource: box, approval: true}\n"
          "  d: {user: ben, resource: db, hours: 'mon-fri 08:00-18:00'}\n"
          "  e: {node: web1, resource: db}\n"
          "  f: {user: ana, resource: box, login: [dba], reviewers: dev}\n",
          PLAIN);
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"shell\"}");
    expect_verdict(w, "{user: ana, allow: [box, deploy@box, ana@box, shell], deny: [root@box, db]}",
                   "");
    expect_verdict(w, "{team: dev, allow: [deploy@box], deny: [shell, ana@box]}", "");
    expect_verdict(w, "{user: ben, request: [box, ben@box], allow: [db], deny: [deploy@box]}", "");
    expect_verdict(w, "{node: web1, allow: [db]}, {node: web2, deny: [db]}", "");
    expect_verdict(w, "{user: ben, at: '2026-06-01T09:00:00Z', allow: [db]}", "");
    expect_verdict(w, "{user: ben, at: '2026-06-01T09:00:00+02:00', allow: [db]}", "deny");
    expect_verdict(w, "{user: ana, deny: [shell]}", "allow");
    expect_verdict(w, "{user: ana, deny: [dba@box]}", "request");
    expect_verdict(w, "{user: ben, deny: [box]}", "request");
    expect_verdict(w, "{user: ben, allow: [box]}", "request");
    expect_verdict(w, "{user: bem, deny: [box]}", "invalid");
    expect_verdict(w, "{user: ben, deny: [boxx]}", "invalid");
    expect_verdict(w, "{user: ana, deny: [root@db]}", "invalid");
}

static void test_a_test_of_an_account_that_no_grant_can_open_is_invalid(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w,
          SMALL_TEAM "grants: {a: {team: dev, resource: box}}\n---\n"
                     "resources: {pg: {protocol: postgres, node: web1, target: '10.0.0.5:5432', "
                     "credential: 'file:pg'}}\n",
          PLAIN);
    expect_verdict(w, "{team: dev, deny: [$USER@box]}", "allow");
    expect_verdict(w, "{user: ana, deny: [$USER@box]}", "invalid");
    expect_verdict(w, "{user: ana, deny: ['ssh://ana@box']}", "invalid");
    expect_verdict(w, "{user: ana, deny: ['@ana@box']}", "invalid");
    expect_verdict(w, "{user: ana, deny: ['role:app@pg']}", "invalid");
    expect_verdict(w, "{user: ana, deny: [app$1@pg, 'CORP\\ana@box', ana@corp@box]}", "");
    fsm_must(w, db_exec(fsm_db(w->fsm),
                        "UPDATE organization_resources SET self_service = 1 WHERE name = 'box'",
                        NULL));
    expect_verdict(w, "{user: ana, deny: [root@box]}", "invalid");
}

static void test_policy_tests_fail_where_a_lease_is_refused(void **state)
{
    struct fsm_world *w = platform(state);
    apply(w,
          SMALL_TEAM "grants:\n  a: {team: dev, resource: box, login: [dev]}\n"
                     "  b: {user: ana, resource: box, login: [ops], max-session: 4h}\n"
                     "  c: {user: ben, resource: 'd*', record: must}\n",
          PLAIN);
    expect_verdict(w, "{user: ben, allow: [db]}", "deny");
    expect_verdict(w, "{user: ana, allow: [dev@box, ops@box]}", "");
    fsm_request_must(w, "user.disable", "ana", "{}");
    expect_verdict(w, "{user: ana, allow: [box]}", "deny");
}

static void test_a_preview_shows_new_conditions_of_a_grant_that_adds_an_account(void **state)
{
#define WITH_LIMIT(limit)                                                \
    SMALL_TEAM "grants:\n  a: {team: dev, resource: box, login: [dev]}\n" \
               "  b: {team: dev, resource: 'b*', login: [ops], max-session: " limit "}\n"
    struct fsm_world *w = platform(state);
    struct policy_attempt a;
    struct mp_reader r;
    char text[256];
    apply(w, WITH_LIMIT("4h"), PLAIN);
    fsm_must(w, policy_attempt_plan(w, WITH_LIMIT("1h"), PLAIN, &a));
    fsm_must(w, policy_attempt_preview(w, &a));
    mp_reader_init(&r, mp_find(buf_blob(&a.preview), "access_changes"));
    assert_int_equal(mp_get_array(&r, 10), 1);
    const struct blob group = mp_skip(&r);
    mp_find_str(group, "after", text, sizeof text);
    assert_string_equal(text, "allow (login: [dev]) and allow (login: [ops], max-session: 1h)");
    mp_reader_init(&r, mp_find(group, "teams"));
    assert_int_equal(mp_get_array(&r, 10), 1);
    mp_reader_init(&r, mp_find(group, "users"));
    assert_int_equal(mp_get_array(&r, 10), 1);
    policy_attempt_fini(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_policy_tests_judge_the_resulting_state),
        FSM_TEST_RAISED(test_a_test_of_an_account_that_no_grant_can_open_is_invalid),
        FSM_TEST_RAISED(test_policy_tests_fail_where_a_lease_is_refused),
        FSM_TEST_RAISED(test_a_preview_shows_new_conditions_of_a_grant_that_adds_an_account),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
