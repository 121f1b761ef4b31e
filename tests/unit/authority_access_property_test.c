/* Compares every decision about access with the model in lib/access_model.c. RAP_ACCESS_SEEDS=FIRST-LAST selects other seeds.
 * tests/soak/mutate_evaluator checks that this test fails without any one condition of the evaluator. */
#include "authority/state/fsm_impl.h"
#include "lib/access_world.h"

#include "authority/nouns/access/grants/scope.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <stdio.h>

#include <cmocka.h>

#define REPORT_MAX_BYTES (1u << 20)
#define CASES_PER_SEED 20000
#define STEPS 200
#define STEPS_PER_FOCUS 50

struct seeds {
    unsigned long long first, last;
};

static struct seeds choose_seeds(void)
{
    struct seeds s = {.first = 2, .last = test_full_size() ? 7 : 2};
    const char *text = getenv("RAP_ACCESS_SEEDS");
    if (text != NULL) {
        char *rest;
        s.first = strtoull(text, &rest, 10);
        s.last = *rest == '-' ? strtoull(rest + 1, &rest, 10) : s.first;
        if (*rest != '\0' || s.first == 0 || s.last < s.first) {
            fail_msg("RAP_ACCESS_SEEDS must be a positive number, or a range such as 1-100");
        }
    }
    return s;
}

/* --- the evaluator alone --- */

static void remove_needless_grants(struct drawn_case *c)
{
    for (size_t i = c->facts.count; i > 0; i--) {
        const struct access_grant removed = c->grants[i - 1];
        c->grants[i - 1] = c->grants[--c->facts.count];
        if (access_case_check(&c->facts, &c->question) == NULL) {
            c->grants[c->facts.count++] = c->grants[i - 1];
            c->grants[i - 1] = removed;
        }
    }
}

static void expect_agreement(struct drawn_case *c, unsigned long long seed)
{
    struct buf report;
    if (access_case_check(&c->facts, &c->question) == NULL) {
        return;
    }
    remove_needless_grants(c);
    buf_init(&report, REPORT_MAX_BYTES);
    access_case_describe(&c->facts, &c->question, &report);
    (void)fputs(buf_cstr(&report), stderr);
    buf_fini(&report);
    fail_msg("seed %llu: %s", seed, access_case_check(&c->facts, &c->question));
}

static void test_the_evaluator_agrees_with_the_model_on_random_cases(void **state)
{
    const struct seeds seeds = choose_seeds();
    struct drawn_case c;
    struct prng rng;
    (void)state;
    for (unsigned long long seed = seeds.first; seed <= seeds.last; seed++) {
        prng_seed(&rng, seed);
        for (int i = 0; i < CASES_PER_SEED; i++) {
            access_case_draw(&rng, &c);
            expect_agreement(&c, seed);
        }
    }
}

/* Checks a grant with the terms of `g` against one resource of each sort. */
static void expect_same_coverage(const struct access_grant *g)
{
    static const struct access_resource resources[] = {
        {.protocol = "ssh", .kind = RESOURCE_SSH},
        {.protocol = "ssh", .kind = RESOURCE_SSH, .is_remote = true},
        {.protocol = "ssh", .kind = RESOURCE_SSH, .self_service = true},
        {.protocol = "postgres", .kind = RESOURCE_DATABASE},
        {.protocol = "mariadb", .kind = RESOURCE_DATABASE},
        {.protocol = "kubernetes", .kind = RESOURCE_KUBERNETES},
        {.protocol = "postgresql", .kind = RESOURCE_OTHER},
        {.protocol = "mysql", .kind = RESOURCE_OTHER},
        {.protocol = "kubernetes", .kind = RESOURCE_OTHER},
        {.protocol = "redis", .kind = RESOURCE_OTHER},
        {.protocol = "http", .kind = RESOURCE_OTHER},
        {.protocol = "rdp", .kind = RESOURCE_DESKTOP},
        {.protocol = "network", .kind = RESOURCE_SUBNET}};
    const struct scope_terms terms = {g->protocols, g->ssh_logins, g->db_roles, g->kube_groups,
                                      g->selects_many};
    struct scope_terms upgraded = terms;
    upgraded.protocols = "";
    const char *former = scope_former_protocols(&upgraded);
    upgraded.protocols = former == NULL ? "" : former;
    bool covers_any = false;
    for (const struct access_resource *r = resources; r < resources + ARRAY_SIZE(resources); r++) {
        const bool supplement = r->kind == RESOURCE_SSH && model_only_supplements(g);
        const enum grant_scope expected = !model_covers_resource(g, r) ? SCOPE_EXCLUDED
                                          : supplement                 ? SCOPE_SUPPLEMENT
                                                                       : SCOPE_OPENS;
        covers_any |= expected != SCOPE_EXCLUDED;
        if (scope_of(&terms, r) != expected || scope_of(&upgraded, r) != SCOPE_OPENS) {
            fail_msg("protocol \"%s\", login \"%s\", roles \"%s\", groups \"%s\", many %d, on "
                     "resource %td: scope %d, model %d, after an upgrade %d",
                     g->protocols, g->ssh_logins, g->db_roles, g->kube_groups, g->selects_many,
                     r - resources, scope_of(&terms, r), expected, scope_of(&upgraded, r));
        }
    }
    assert_true(g->protocols[0] != '\0' || scope_is_empty(&terms) == !covers_any);
}

static void test_every_combination_of_options_covers_what_the_model_does(void **state)
{
    static const char *const protocols[] = {
        "", "any", "unrestricted", "ssh", "http,redis,subnet", "kubernetes,mysql,postgres"};
    static const char *const logins[] = {"",      "none",       "dev",       "+me",
                                         "+sudo", "+adm,+sudo", "+sudo,dev", "+adm,+me"};
    static const char *const roles[] = {"", "none", "app"};
    const size_t count = 2 * ARRAY_SIZE(protocols) * ARRAY_SIZE(logins) * ARRAY_SIZE(roles) *
                         ARRAY_SIZE(roles);
    (void)state;
    for (size_t i = 0; i < count; i++) {
        size_t rest = i / 2;
        struct access_grant g = {.selects_many = i % 2 == 0};
        g.protocols = protocols[rest % ARRAY_SIZE(protocols)];
        rest /= ARRAY_SIZE(protocols);
        g.ssh_logins = logins[rest % ARRAY_SIZE(logins)];
        rest /= ARRAY_SIZE(logins);
        g.db_roles = roles[rest % ARRAY_SIZE(roles)];
        g.kube_groups = roles[rest / ARRAY_SIZE(roles)];
        expect_same_coverage(&g);
    }
}

/* Each grant has an account of its own. Returns how many of them have no room in the lease. */
static size_t fill_lease(int64_t confirm_ms, size_t count, const char *hours, const char *zone_rule,
                         const char *access_rules)
{
    char names[MODEL_GRANTS_MAX][8];
    struct drawn_case c = {.facts = {.grants = c.grants, .count = count},
                           .question.now_ms = FSM_T0};
    struct access_decision d;
    size_t left_out = 0;
    for (size_t i = 0; i < count; i++) {
        (void)snprintf(names[i], sizeof names[i], "u%02zu", i % 100);
        c.grants[i] = (struct access_grant){
            .id = names[i],
            .db_roles = "",
            .kube_groups = "",
            .ssh_logins = names[i],
            .hours = hours,
            .zone_rule = blob_str(zone_rule),
            .access_rules = i == 0 ? access_rules : "",
            .confirm_ms = confirm_ms,
            .presence = {.window_ends_ms = FSM_T0 + confirm_ms, .can_confirm = true},
            .expires_at_ms = ACCESS_NEVER,
            .max_session_ms = ACCESS_NEVER};
    }
    expect_agreement(&c, 0);
    access_decide(&c.facts, &c.question, &d);
    for (size_t i = 0; i < count; i++) {
        left_out += d.parts[i].state == GRANT_NO_ROOM;
    }
    access_decision_fini(&d);
    return left_out;
}

static void test_a_lease_takes_grants_up_to_its_limits(void **state)
{
    enum {
        BYTES_OF_EACH = 40 + 3 + 11,
        SPARE_BYTES = LEASE_RULES_MAX_BYTES - LEASE_GRANTS_MAX * BYTES_OF_EACH
    };
    char rules[SPARE_BYTES + 2] = "";
    (void)state;
    assert_int_equal(fill_lease(0, LEASE_GRANTS_MAX + 2, "", "", ""), 2);
    memset(rules, '1', SPARE_BYTES);
    assert_int_equal(fill_lease(0, LEASE_GRANTS_MAX, "00:00-24:00", "", rules), 0);
    rules[SPARE_BYTES] = '1';
    assert_int_equal(fill_lease(0, LEASE_GRANTS_MAX, "00:00-24:00", "", rules), 1);
}

static void test_the_rules_of_time_zones_take_room_in_a_lease(void **state)
{
    const char *hours = "mon-sat 22:00-06:00 Europe/Berlin", *zone_rule = model_zones[0].rule;
    const size_t bytes_of_each = 40 + 3 + strlen(hours) + 4 + strlen(zone_rule);
    const size_t count = LEASE_RULES_MAX_BYTES / bytes_of_each;
    const size_t spare_bytes = LEASE_RULES_MAX_BYTES % bytes_of_each;
    char rules[LEASE_RULES_MAX_BYTES] = "";
    (void)state;
    memset(rules, '1', spare_bytes);
    assert_int_equal(fill_lease(0, count, hours, zone_rule, rules), 0);
    rules[spare_bytes] = '1';
    assert_int_equal(fill_lease(0, count, hours, zone_rule, rules), 1);
}

static void test_confirmation_windows_take_room_in_a_lease(void **state)
{
    enum { BYTES_OF_EACH = 40 + 10 + 3 + 11, COUNT = LEASE_RULES_MAX_BYTES / BYTES_OF_EACH };
    (void)state;
    _Static_assert(LEASE_RULES_MAX_BYTES % BYTES_OF_EACH == 0, "these grants fill a lease");
    assert_int_equal(fill_lease(MODEL_HOUR_MS, COUNT, "00:00-24:00", "", ""), 0);
    assert_int_equal(fill_lease(MODEL_HOUR_MS, COUNT, "00:00-24:00", "", "1"), 1);
}

static void test_three_shifts_keep_a_lease_for_its_whole_lifetime(void **state)
{
    struct drawn_case c = {.facts = {.grants = c.grants, .count = 3}, .question.now_ms = FSM_T0};
    struct access_decision d;
    (void)state;
    for (size_t i = 0; i < c.facts.count; i++) {
        const char *shift = model_schedules[i].text;
        c.grants[i] = (struct access_grant){.id = shift,
                                            .hours = shift,
                                            .db_roles = "",
                                            .kube_groups = "",
                                            .ssh_logins = "",
                                            .access_rules = "",
                                            .expires_at_ms = ACCESS_NEVER,
                                            .max_session_ms = MODEL_WEEK_MS};
    }
    expect_agreement(&c, 0);
    access_decide(&c.facts, &c.question, &d);
    assert_int_equal(d.until_ms, FSM_T0 + MODEL_WEEK_MS);
    access_decision_fini(&d);
}

static void test_a_list_of_accounts_takes_each_new_account_that_fits(void **state)
{
    static const struct {
        const char *all, *more, *result;
        size_t room;
    } cases[] = {
        {"", "dev", "dev", 3},
        {"", "root,dev", "dev", 3},
        {"dev", "root,dev,de", "dev,root,de", 20},
        {"dev", "root", "dev,root", 8},
        {"dev", "root,ops", "dev,ops", 7},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char all[32];
        (void)snprintf(all, sizeof all, "%s", cases[i].all);
        accounts_add(all, cases[i].room, cases[i].more);
        assert_string_equal(all, cases[i].result);
    }
}

/* --- the evaluator in a cluster --- */

static void check_decisions(struct access_world *world, size_t subject, size_t resource)
{
    static const char *const accounts[] = {"", "dev", "root", "ana"};
    const struct world_subject *s = &world->facts->subjects[subject];
    const struct world_resource *r = &world->facts->resources[resource];
    const struct access_pair pair = {
        .kind = s->kind, .subject_id = s->id, .resource_id = r->terms.id};
    const bool has_accounts = r->terms.kind == RESOURCE_SSH || resource_has_roles(r->terms.kind);
    struct drawn_case c;
    world_case(world->facts, subject, resource, world->w->now_ms, &c);
    for (size_t i = 0; i < (has_accounts && c.facts.count > 0 ? ARRAY_SIZE(accounts) : 1); i++) {
        struct access_result result;
        struct model_answer model;
        c.question.account = accounts[i];
        assert_int_equal(access_evaluate(fsm_db(world->w->fsm), &pair, &c.question, &result), 0);
        model_decide(&c.facts, &c.question, &model);
        const char *difference = access_decisions_differ(&result.decision, &model.decision);
        WORLD_EXPECT(world, &c, difference == NULL, "%s and %s: %s", s->name, r->full_name,
                     difference);
        access_result_fini(&result);
    }
}

/* A temporary grant allows nothing that its parent does not, and ends when its resource moves to another node. */
static void check_temporary_grants(struct access_world *world, size_t user, size_t resource)
{
    struct drawn_case c;
    struct model_answer model;
    const bool moved = strcmp(world->before->resources[resource].node_id,
                              world->facts->resources[resource].node_id) != 0;
    world_case(world->facts, user, resource, world->w->now_ms, &c);
    model_decide(&c.facts, &c.question, &model);
    for (const struct grant_part *p = model.parts; p < model.parts + c.facts.count; p++) {
        const char *parent_id = world_find_grant(world->facts, p->grant->id)->parent_id;
        bool founded = !p->grant->temporary || p->state == GRANT_EXPIRED;
        for (const struct grant_part *parent = model.parts; parent < model.parts + c.facts.count;
             parent++) {
            const char *rules = parent->grant->access_rules;
            founded |= !moved && strcmp(parent->grant->id, parent_id) == 0 &&
                       p->ends_ms <= parent->ends_ms &&
                       model_covers_accounts(c.facts.resource.kind, parent->accounts,
                                             p->accounts) &&
                       p->record >= parent->record &&
                       (parent->clipboard_shut & ~p->clipboard_shut) == 0 &&
                       p->grant->excludes_wireguard >= parent->grant->excludes_wireguard &&
                       (rules[0] == '\0' || strcmp(rules, p->grant->access_rules) == 0);
        }
        WORLD_EXPECT(world, &c, founded, "temporary grant %s allows more than its parent %s",
                     p->grant->id, parent_id);
    }
}

/* The grants of earlier levels keep their meaning. */
static void check_raise(struct access_world *world, size_t subject, size_t resource)
{
    struct drawn_case old, c;
    struct model_answer before, after;
    world_case(world->before, subject, resource, world->w->now_ms, &old);
    world_case(world->facts, subject, resource, world->w->now_ms, &c);
    model_decide(&old.facts, &old.question, &before);
    model_decide(&c.facts, &c.question, &after);
    const char *difference = access_decisions_differ(&before.decision, &after.decision);
    WORLD_EXPECT(world, &c, difference == NULL, "the raise changes %s", difference);
}

struct run {
    unsigned level;
    struct world_step steps[STEPS];
    size_t count;
    size_t snapshot_after; /* the number of a step */
};

/* The steps at level 30 only make an old state for the raise, because nothing reads it before then.
 * The checks cover all leases, and a sample of the rest. At full size, they cover everything. */
static void check_step(struct access_world *world, const struct world_step *step)
{
    if (fsm_level(world->w->fsm) < LEVEL_OLDEST_LIVE) {
        return;
    }
    struct prng rng;
    const uint64_t one_in = test_full_size() ? 1 : 32;
    prng_seed(&rng, step->number);
    world_check_leases(world, step);
    if (step->number % 4 == 0 || strcmp(step->method, "raise") == 0 || test_full_size()) {
        world_check_signed_tree(world);
    }
    if (world->plan.len > 0) {
        world_check_plan(world);
    }
    world_check_readers(world, &rng, one_in);
    for (size_t resource = 0; resource < WORLD_RESOURCES; resource++) {
        for (size_t subject = 0; subject < WORLD_SUBJECTS; subject++) {
            if (prng_below(&rng, subject == 0 ? 1 + one_in / 8 : one_in) == 0) {
                check_decisions(world, subject, resource);
            }
            if (strcmp(step->method, "raise") == 0 &&
                fsm_level(world->w->fsm) >= LEVEL_GRANT_PROTOCOLS) {
                check_raise(world, subject, resource);
            }
            if (subject < WORLD_USERS) {
                check_temporary_grants(world, subject, resource);
            }
        }
        for (size_t device = 0; device < WORLD_DEVICES; device++) {
            if (prng_below(&rng, one_in) == 0) {
                world_check_lease_issue(world, &world->devices[device], resource);
            }
        }
    }
}

static int run_step(struct access_world *world, const struct run *run,
                    const struct world_step *step, bool checks)
{
    const int rc = world_apply(world, step);
    world_follow_leases(world);
    if (step->number == run->snapshot_after) {
        world_restore_replica(world);
    }
    if (checks) {
        check_step(world, step);
    }
    return rc;
}

/* Checks only the last step. The caller frees the world. */
static struct access_world *replay(const struct run *run)
{
    struct access_world *world = world_new(run->level);
    for (size_t i = 0; i < run->count; i++) {
        (void)run_step(world, run, &run->steps[i], i + 1 == run->count);
    }
    return world;
}

/* Removes ever shorter sequences of steps, as long as the last step fails the same check. */
static void shorten(struct run *run, const char *failed_check)
{
    struct run *shorter = xcalloc(1, sizeof *shorter);
    for (size_t length = run->count / 2; length > 0; length /= 2) {
        for (size_t end = run->count - 1; end >= length; end -= length) {
            *shorter = *run;
            memmove(&shorter->steps[end - length], &shorter->steps[end],
                    (run->count - end) * sizeof *run->steps);
            shorter->count -= length;
            struct access_world *world = replay(shorter);
            if (world->failed_check == failed_check) {
                *run = *shorter;
            }
            world_free(world);
        }
    }
    free(shorter);
}

/* Frees the world. */
static void expect_no_failure(struct access_world *world, struct run *run, unsigned long long seed)
{
    const char *failed_check = world->failed_check;
    world_free(world);
    if (failed_check == NULL) {
        return;
    }
    shorten(run, failed_check);
    world = replay(run);
    for (const struct world_step *s = run->steps; s < run->steps + run->count; s++) {
        (void)fprintf(stderr, "%3u. at %lld ms, %s: %s %s %s\n", s->number, (long long)s->at_ms,
                      s->device < 0 ? "root" : world->devices[s->device].name, s->method, s->id,
                      s->json);
    }
    (void)fputs(buf_cstr(&world->failure), stderr);
    world_free(world);
    fail_msg("seed %llu, from level %u: %s", seed, run->level, failed_check);
}

/* An even seed begins with the rules of level 30, and reaches level 32 after a quarter of its steps, and the last level after half. */
static void test_random_commands_keep_the_cluster_in_agreement_with_the_model(void **state)
{
    static struct run run;
    const struct seeds seeds = choose_seeds();
    (void)state;
    for (unsigned long long seed = seeds.first; seed <= seeds.last; seed++) {
        struct prng rng;
        size_t focus = 0;
        prng_seed(&rng, seed);
        run = (struct run){.level = seed % 2 == 0 ? LEVEL_30 : fsm_levels(),
                           .snapshot_after = STEPS - 30};
        struct access_world *world = world_new(run.level);
        while (run.count < STEPS && world->failed_check == NULL) {
            struct world_step *step = &run.steps[run.count];
            step->number = (unsigned)run.count++;
            if (step->number % STEPS_PER_FOCUS == STEPS_PER_FOCUS - 1) {
                focus = focus < 2 ? focus + 1 : prng_below(&rng, WORLD_RESOURCES);
            }
            world_draw_step(world, &rng, focus, step);
            if (run.level == LEVEL_30 && (step->number == STEPS / 4 || step->number == STEPS / 2)) {
                *step = (struct world_step){
                    .number = step->number, .at_ms = step->at_ms, .device = -1, .method = "raise"};
                (void)snprintf(step->id, sizeof step->id, "%u",
                               step->number == STEPS / 4 ? LEVEL_32 : fsm_levels());
            } else if (step->number == STEPS / 4 + 1 && run.level == LEVEL_30) {
                *step = (struct world_step){.number = step->number,
                                            .at_ms = step->at_ms,
                                            .device = -1,
                                            .method = "vpn.set",
                                            .id = "office",
                                            .json = WORLD_IPV6_PREFIX};
            }
            (void)run_step(world, &run, step, true);
        }
        expect_no_failure(world, &run, seed);
    }
}

/* The lease exists first, and then the grants fill it. Two accounts get no room until other grants are deleted. */
static void test_a_cluster_agrees_with_the_model_about_a_full_lease(void **state)
{
    enum { GRANTS = LEASE_GRANTS_MAX + 2, COUNT = GRANTS + 3 };
    static struct run run = {.snapshot_after = COUNT};
    struct access_world *world = world_new(run.level = fsm_levels());
    (void)state;
    for (unsigned i = 0; i < COUNT && world->failed_check == NULL; i++) {
        struct world_step *step = &run.steps[run.count++];
        *step = (struct world_step){.number = i, .at_ms = FSM_T0 + i, .device = i == 1 ? 0 : -1};
        if (i == 1) {
            step->method = "lease";
            (void)snprintf(step->id, sizeof step->id, "web1");
        } else if (i <= GRANTS) {
            step->method = "grant.create";
            (void)snprintf(step->json, sizeof step->json,
                           "{\"name\": \"g%u\", \"user\": \"ana\", \"resource\": \"web1\", "
                           "\"login\": \"u%u\"}",
                           i, i);
        } else {
            step->method = "grant.delete";
            (void)snprintf(step->id, sizeof step->id, "g%u", i - GRANTS + 1);
        }
        assert_int_equal(run_step(world, &run, step, i >= LEASE_GRANTS_MAX), 0);
    }
    assert_int_equal(world->facts->lease_count, 1);
    expect_no_failure(world, &run, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_list_of_accounts_takes_each_new_account_that_fits),
        cmocka_unit_test(test_a_lease_takes_grants_up_to_its_limits),
        cmocka_unit_test(test_the_rules_of_time_zones_take_room_in_a_lease),
        cmocka_unit_test(test_confirmation_windows_take_room_in_a_lease),
        cmocka_unit_test(test_three_shifts_keep_a_lease_for_its_whole_lifetime),
        cmocka_unit_test(test_the_evaluator_agrees_with_the_model_on_random_cases),
        cmocka_unit_test(test_every_combination_of_options_covers_what_the_model_does),
        cmocka_unit_test(test_a_cluster_agrees_with_the_model_about_a_full_lease),
        cmocka_unit_test(test_random_commands_keep_the_cluster_in_agreement_with_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
