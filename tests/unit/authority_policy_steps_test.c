/* Plans in steps: the states between the steps, the sessions that stay open, and interruptions. */
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"
#include "lib/test_size.h"

#include "admin/cli/policy/policy_steps.h"
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/policy/policy.h"

#include <setjmp.h>

#include <cmocka.h>

#define PRUNE ((struct policy_options){.prune = true, .replace = true})
#define ADOPT ((struct policy_options){.prune = true, .adopt = true})

enum { USERS = 3, TEAMS = 2, RESOURCES = 4, ACCOUNTS = 2, CASES = USERS * RESOURCES * ACCOUNTS };

static void apply_in_steps(struct fsm_world *w, const char *text, struct policy_stepping how)
{
    struct policy_attempt a;
    int rc = policy_attempt_plan(w, text, PRUNE, &a);
    rc = rc != 0 ? rc : policy_attempt_steps(w, &a, how);
    if (rc != 0) {
        fail_msg("%s: %s\n%s", err_text(rc), a.em.text, text);
    }
    policy_attempt_fini(&a);
}

static void expect_no_changes(struct fsm_world *w, const char *text)
{
    struct policy_attempt a;
    fsm_must(w, policy_attempt_plan(w, text, PRUNE, &a));
    assert_int_equal(a.diff.change_count, 0);
    policy_attempt_fini(&a);
}

static void write_random(struct prng *rng, struct buf *out)
{
    static const char *const terms[] = {"login: [root]", "login: [deploy]",
                                        "login: [root], approval: true"};
    static const char *const selections[] = {"labels: {env: e0}", "labels: {env: e1}",
                                             "resource: 'r*'"};
    bool exists[RESOURCES];
    buf_clear(out);
    buf_add_str(out, POLICY_HEAD "teams:\n");
    for (int t = 0; t < TEAMS; t++) {
        buf_addf(out, "  t%d: {members: [", t);
        for (int u = 0; u < USERS; u++) {
            if (prng_below(rng, 2) == 0) {
                buf_addf(out, "u%d, ", u);
            }
        }
        buf_add_str(out, "]}\n");
    }
    buf_add_str(out, "resources:\n");
    for (int r = 0; r < RESOURCES; r++) {
        exists[r] = prng_below(rng, 4) != 0;
        if (exists[r]) {
            buf_addf(out,
                     "  r%d: {protocol: ssh, node: web1, target: 'host:%d', labels: {env: e%d}}\n",
                     r, prng_below(rng, 6) == 0 ? 2222 : 22, (int)prng_below(rng, 3));
        }
    }
    buf_add_str(out, "grants:\n");
    for (int g = 0; g < 6; g++) {
        const bool team = prng_below(rng, 3) != 0;
        const int r = (int)prng_below(rng, RESOURCES);
        char named[16];
        (void)snprintf(named, sizeof named, "resource: r%d", r);
        if (prng_below(rng, 3) != 0) {
            const int subject = (int)prng_below(rng, team ? TEAMS : USERS);
            const char *target = exists[r] && prng_below(rng, 3) != 0
                                     ? named
                                     : selections[prng_below(rng, ARRAY_SIZE(selections))];
            buf_addf(out, "  g%d: {%s%d, %s, %s}\n", g, team ? "team: t" : "user: u", subject,
                     target, terms[prng_below(rng, ARRAY_SIZE(terms))]);
        }
    }
}

static enum access_verdict decide(struct fsm_world *w, int index)
{
    char user[UUID_TEXT_MAX], resource[UUID_TEXT_MAX], name[8];
    struct db *db = fsm_db(w->fsm);
    struct access_result r;
    (void)snprintf(name, sizeof name, "u%d", index % USERS);
    assert_int_equal(policy_object_id(db, POLICY_USER, name, user), 1);
    (void)snprintf(name, sizeof name, "r%d", index / USERS % RESOURCES);
    if (policy_object_id(db, POLICY_RESOURCE, name, resource) != 1) {
        return ACCESS_DENY;
    }
    const struct access_pair pair = {
        .kind = SUBJECT_USER, .subject_id = user, .resource_id = resource};
    const struct access_question q = {.now_ms = w->now_ms,
                                      .account = index < CASES / 2 ? "root" : "deploy"};
    assert_int_equal(access_evaluate(db, &pair, &q, &r), 0);
    const enum access_verdict verdict = r.decision.verdict;
    access_result_fini(&r);
    return verdict;
}

struct verdicts {
    enum access_verdict highest[CASES], lowest[CASES];
    size_t steps;
};

static bool note_state(struct fsm_world *w, void *data)
{
    struct verdicts *h = data;
    for (int i = 0; i < CASES; i++) {
        const enum access_verdict v = decide(w, i);
        h->highest[i] = h->steps == 0 || v > h->highest[i] ? v : h->highest[i];
        h->lowest[i] = h->steps == 0 || v < h->lowest[i] ? v : h->lowest[i];
    }
    h->steps++;
    return true;
}

static struct fsm_world *platform_with_users(void **state)
{
    struct fsm_world *w = *state;
    scene_create_platform(w);
    fsm_must(w, policy_apply_text(w, NULL,
                                  "version: 1\npolicy: users\nusers: {u0: {}, u1: {}, u2: {}}\n",
                                  PRUNE));
    return w;
}

/* Each request is a step of its own. */
static void test_no_step_gives_access_that_neither_policy_gives(void **state)
{
    struct fsm_world *w = platform_with_users(state);
    struct prng rng;
    struct buf text;
    prng_seed(&rng, 1);
    buf_init(&text, 8192);
    for (int round = 0; round < (test_full_size() ? 3000 : 100); round++) {
        struct verdicts before = {.steps = 0}, during = {.steps = 0};
        const bool divide_core = prng_below(&rng, 2) == 0;
        char *old = policy_export_text(w, "prod");
        (void)note_state(w, &before);
        write_random(&rng, &text);
        apply_in_steps(w, buf_cstr(&text),
                       (struct policy_stepping){1, divide_core, note_state, &during});
        for (int i = 0; during.steps > 0 && i < CASES; i++) {
            const enum access_verdict first = before.highest[i], last = decide(w, i);
            if ((during.highest[i] > first && during.highest[i] > last) ||
                (!divide_core && during.lowest[i] < first && during.lowest[i] < last)) {
                fail_msg("round %d, u%d to r%d: %d to %d between %d and %d\n%s\n%s", round,
                         i % USERS, i / USERS % RESOURCES, during.lowest[i], during.highest[i],
                         first, last, old, buf_cstr(&text));
            }
        }
        expect_no_changes(w, buf_cstr(&text));
        free(old);
    }
    buf_fini(&text);
}

static bool stop_at_once(struct fsm_world *w, void *data)
{
    (void)w, (void)data;
    return false;
}

static bool has_changes(struct fsm_world *w, const char *text)
{
    struct policy_attempt a;
    fsm_must(w, policy_attempt_plan(w, text, PRUNE, &a));
    const bool any = a.diff.change_count > 0;
    policy_attempt_fini(&a);
    return any;
}

/* The samples set, change and remove every key. No run needs --overwrite or --adopt. */
static void test_a_plan_that_is_interrupted_after_each_step_is_completed(void **state)
{
    struct fsm_world *w = *state;
    scene_create_platform(w);
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
    fsm_must(w, policy_apply_text(w, NULL, policy_samples[0], POLICY_FORCE));
    for (size_t i = 1; i <= 2 * ARRAY_SIZE(policy_samples); i++) {
        const char *text = policy_samples[i % ARRAY_SIZE(policy_samples)];
        const bool interrupts = i <= ARRAY_SIZE(policy_samples);
        size_t runs = 0;
        for (; has_changes(w, text); runs++) {
            assert_true(runs < 200);
            apply_in_steps(w, text,
                           (struct policy_stepping){interrupts ? 3 : 1, true,
                                                    interrupts ? stop_at_once : NULL, NULL});
        }
        assert_true(interrupts ? runs > 1 : runs == 1);
    }
}

static void test_sessions_move_to_the_grants_that_replace_theirs(void **state)
{
#define BOXES POLICY_HEAD "resources: {a: {protocol: ssh, node: web1, labels: {env: e}}}\n"
    static const char *const versions[] = {
        BOXES "teams: {t: {members: [dev]}}\ngrants: {g: {team: t, resource: a}}\n",
        BOXES "teams: {t: {}, s: {members: [dev]}}\ngrants: {g: {team: t, resource: a}, h: {team: "
              "s, resource: a}}\n",
        BOXES "teams: {s: {members: [dev]}}\ngrants: {i: {team: s, labels: {env: e}}}\n",
        BOXES "grants: {i: {user: dev, resource: a}}\n",
    };
    struct fsm_world *w = *state;
    struct admin dev;
    scene_create_platform(w);
    admin_make(w, 1, "dev", "", "", &dev);
    fsm_must(w, policy_apply_text(w, NULL, BOXES "grants: {f: {user: dev, resource: a}}\n", PRUNE));
    fsm_must(w, fsm_request_lease(w, &dev, "a"));
    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        apply_in_steps(w, versions[i],
                       (struct policy_stepping){.requests_max = 1, .divide_core = true});
        assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    }
    pki_key_free(dev.key);
}

static void test_sessions_stay_when_two_grants_exchange_their_users(void **state)
{
    struct fsm_world *w = platform_with_users(state);
    struct admin dev;
    admin_make(w, 1, "dev", "", "", &dev);
    fsm_must(w, policy_apply_text(
                    w, NULL,
                    BOXES "grants: {f: {user: dev, resource: a}, g: {user: u0, resource: a}}\n",
                    PRUNE));
    fsm_must(w, fsm_request_lease(w, &dev, "a"));
    apply_in_steps(w, BOXES "grants: {f: {user: u0, resource: a}, g: {user: dev, resource: a}}\n",
                   (struct policy_stepping){.requests_max = 1});
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    pki_key_free(dev.key);
}

/* The team's new member interacts with its deleted grant. The edit of the grant f interacts with nothing. */
static void test_a_refused_core_loses_the_grant_edits_before_it_is_divided(void **state)
{
    static const char old[] = BOXES
        "teams: {t: {}}\ngrants: {f: {user: u0, resource: a}, g: {team: t, resource: a}}\n";
    static const char wanted[] = BOXES
        "teams: {t: {members: [u2]}}\ngrants: {f: {user: u1, resource: a}}\n";
    struct fsm_world *w = platform_with_users(state);
    struct policy_attempt a;
    struct policy_steps steps;
    fsm_must(w, policy_apply_text(w, NULL, old, PRUNE));
    fsm_must(w, policy_attempt_plan(w, wanted, PRUNE, &a));
    policy_steps_init(&steps, &a.diff, &a.current, false);
    assert_true(steps.core_end - steps.core_start > 2);
    policy_steps_shrink_core(&steps, &a.current);
    assert_int_equal(steps.core_end - steps.core_start, 2);
    assert_int_equal(policy_steps_find_end(&steps, steps.core_start, 1), steps.core_end);
    policy_steps_shrink_core(&steps, &a.current);
    assert_int_equal(steps.core_end, steps.core_start);
    policy_steps_fini(&steps);
    policy_attempt_fini(&a);
}

static void test_deletions_with_many_dependent_rows_need_steps(void **state)
{
    struct fsm_world *w = *state;
    char *text = policy_of_many(90, 100, "");
    fsm_must(w, policy_apply_text(w, NULL, text, PRUNE));
    assert_int_equal(
        db_exec(fsm_db(w->fsm),
                "INSERT INTO team_members (team_id, user_id, cluster_id, added_at, by_idp)"
                " SELECT t.id, u.id, t.cluster_id, 1, 1 FROM teams t, admin_users u",
                NULL),
        0);
    assert_int_equal(policy_apply_text(w, NULL, POLICY_HEAD, PRUNE), -ERR_TOO_LARGE);
    assert_string_equal(fsm_doc_text(w, "reason"), "policy_plan_too_large");
    apply_in_steps(w, POLICY_HEAD, (struct policy_stepping){.requests_max = 8});
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM team_members"), 0);
    free(text);
}

static void test_removals_come_first_at_a_limit(void **state)
{
    struct fsm_world *w = *state;
    char *text = policy_of_many(200, 250, "");
    fsm_must(w, policy_apply_text(w, NULL, text, PRUNE));
    fsm_must(w, policy_apply_text(
                    w, NULL, "version: 1\npolicy: other\nteams: {x: {members: [u0]}}\n", PRUNE));
    assert_int_equal(
        db_exec(fsm_db(w->fsm),
                "INSERT INTO team_members (team_id, user_id, cluster_id, added_at, by_idp)"
                " SELECT t.id, u.id, t.cluster_id, 1, 0 FROM teams t, admin_users u"
                " WHERE t.name <> 'x' LIMIT 49999",
                NULL),
        0);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM team_members"), TEAM_MEMBERS_MAX);
    apply_in_steps(w, "version: 1\npolicy: other\nteams: {x: {members: [u1]}}\n",
                   (struct policy_stepping){.requests_max = 1});
    free(text);
}

/* Each site has a grant for the first one. */
static void write_sites(int routes, struct buf *out)
{
    enum { SITES = 17 };
    buf_clear(out);
    buf_add_str(out, POLICY_HEAD "networks:\n");
    for (int i = 0; i < SITES; i++) {
        buf_addf(out, "  s%d: {network: 10.%d.0.0/16, nodes: [%s], routes: {", i, 100 + i,
                 i == 0 ? "web2" : "gateway");
        for (int k = 0; k < routes; k++) {
            buf_addf(out, "10.%d.%d.0/24: refuse, ", 100 + i, k);
        }
        buf_add_str(out, "}}\n");
    }
    buf_add_str(out, "grants:\n");
    for (int i = 1; i < SITES; i++) {
        buf_addf(out, "  g%d: {network: s%d, resource: s0}\n", i, i);
    }
}

static void test_the_routes_of_connected_sites_need_not_fit_into_one_step(void **state)
{
    struct fsm_world *w = platform_with_users(state);
    AUTO_BUF(text, POLICY_PLAN_MAX_BYTES);
    write_sites(0, &text);
    fsm_must(w, policy_apply_text(w, NULL, buf_cstr(&text), PRUNE));
    write_sites(60, &text);
    apply_in_steps(w, buf_cstr(&text),
                   (struct policy_stepping){.requests_max = POLICY_STEP_REQUESTS});
    expect_no_changes(w, buf_cstr(&text));
}

static bool count_down(struct fsm_world *w, void *data)
{
    (void)w;
    return --*(int *)data > 0;
}

static void interrupt_after(struct fsm_world *w, const char *text, int steps)
{
    struct policy_attempt a;
    fsm_must(w, policy_attempt_plan(w, text, ADOPT, &a));
    fsm_must(w, policy_attempt_steps(w, &a, (struct policy_stepping){1, true, count_down, &steps}));
    policy_attempt_fini(&a);
    assert_int_equal(steps, 0);
}

static void expect_conflict(struct fsm_world *w, const char *text, const char *cause)
{
    assert_int_equal(policy_apply_text(w, NULL, text, ADOPT), -ERR_CONFLICT);
    assert_non_null(strstr(fsm_doc_text(w, "detail"), cause));
}

static void test_a_removal_from_an_unfinished_team_is_a_conflict(void **state)
{
    static const char wanted[] = POLICY_HEAD "teams: {t: {members: [u0, u2]}}\n";
    struct fsm_world *w = platform_with_users(state);
    fsm_must(w, policy_apply_text(w, NULL, POLICY_HEAD "teams: {t: {members: [u0, u1]}}\n", PRUNE));
    interrupt_after(w, wanted, 1);
    assert_true(has_changes(w, wanted));
    fsm_request_must(w, "team.remove", "t", "{\"user\":\"u2\"}");
    expect_conflict(w, wanted, "team t was changed manually");
    fsm_must(w, policy_apply_text(w, NULL, wanted, POLICY_FORCE));
    expect_no_changes(w, wanted);
}

static void test_a_plan_adopts_before_it_changes_anything(void **state)
{
    static const char wanted[] = POLICY_HEAD "teams: {a: {}, t: {members: [u0, u1]}}\n";
    struct fsm_world *w = platform_with_users(state);
    fsm_request_must(w, "team.create", "", "{\"name\":\"t\"}");
    fsm_request_must(w, "team.add", "t", "{\"user\":\"u0\"}");
    interrupt_after(w, wanted, 1);
    fsm_request_must(w, "team.remove", "t", "{\"user\":\"u0\"}");
    expect_conflict(w, wanted, "team t was changed manually");
}

static void test_a_grant_can_be_revoked_while_a_plan_suspends_it(void **state)
{
    static const char wanted[] = POLICY_HEAD
        "resources: {a: {protocol: ssh, node: web2}}\n"
        "grants: {g: {user: u0, resource: 'a*', login: [root]}}\n";
    struct fsm_world *w = platform_with_users(state);
    fsm_must(w,
             policy_apply_text(w, NULL, BOXES "grants: {g: {user: u0, resource: 'a*'}}\n", PRUNE));
    interrupt_after(w, wanted, 1);
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM access_grants WHERE selector = 'suspended-by-plan=' || id"),
        1);
    fsm_request_must(w, "grant.delete", "g", "%s", "");
    expect_conflict(w, wanted, "grant g was deleted manually");
}

static void test_a_plan_removes_roles_first_and_counts_the_other_removals(void **state)
{
    static const char old[] = BOXES
        "users: {ana: {roles: [cluster_admin]}}\n"
        "teams: {t: {members: [ana]}}\n"
        "grants: {f: {team: t, resource: a}, g: {user: ana, resource: a}}\n";
    static const char wanted[] = BOXES "users: {ana: {roles: [auditor]}}\nteams: {s: {}, t: {}}\n"
                                       "grants: {f: {team: t, resource: a, approval: true}}\n";
    struct fsm_world *w = platform_with_users(state);
    struct policy_attempt a;
    struct policy_steps steps;
    fsm_must(w, policy_apply_text(w, NULL, old, PRUNE));
    fsm_must(w, policy_attempt_plan(w, wanted, PRUNE, &a));
    policy_steps_init(&steps, &a.diff, &a.current, true);
    assert_int_equal(policy_steps_outstanding(&steps, 1).removals, 3);
    assert_int_equal(policy_steps_outstanding(&steps, 2).removals, 2);
    assert_int_equal(policy_steps_outstanding(&steps, 2).edits, 1);
    policy_steps_fini(&steps);
    policy_attempt_fini(&a);
    interrupt_after(w, wanted, 2);
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM admin_role_bindings WHERE role = 'cluster_admin'"), 0);
}

static bool delete_organization(struct fsm_world *w, void *data)
{
    fsm_request_must(w, "organization.delete", data, "%s", "");
    return true;
}

static void test_the_deletion_of_an_organization_stops_a_plan(void **state)
{
    static const char wanted[] = POLICY_HEAD "users: {ana: {roles: [organization_admin@empty]}}\n";
    struct fsm_world *w = platform_with_users(state);
    struct policy_attempt a;
    char name[] = "empty";
    fsm_must(w, policy_attempt_plan(w, wanted, PRUNE, &a));
    assert_int_equal(
        policy_attempt_steps(w, &a, (struct policy_stepping){1, true, delete_organization, name}),
        -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "policy_revision_changed");
    policy_attempt_fini(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_no_step_gives_access_that_neither_policy_gives),
        FSM_TEST_RAISED(test_a_plan_that_is_interrupted_after_each_step_is_completed),
        FSM_TEST_RAISED(test_sessions_move_to_the_grants_that_replace_theirs),
        FSM_TEST_RAISED(test_sessions_stay_when_two_grants_exchange_their_users),
        FSM_TEST_RAISED(test_a_refused_core_loses_the_grant_edits_before_it_is_divided),
        FSM_TEST_RAISED(test_deletions_with_many_dependent_rows_need_steps),
        FSM_TEST_RAISED(test_removals_come_first_at_a_limit),
        FSM_TEST_RAISED(test_the_routes_of_connected_sites_need_not_fit_into_one_step),
        FSM_TEST_RAISED(test_a_removal_from_an_unfinished_team_is_a_conflict),
        FSM_TEST_RAISED(test_a_plan_adopts_before_it_changes_anything),
        FSM_TEST_RAISED(test_a_grant_can_be_revoked_while_a_plan_suspends_it),
        FSM_TEST_RAISED(test_a_plan_removes_roles_first_and_counts_the_other_removals),
        FSM_TEST_RAISED(test_the_deletion_of_an_organization_stops_a_plan),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
