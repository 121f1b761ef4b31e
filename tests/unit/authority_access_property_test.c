/* Compares every decision about access with the model in lib/access_model.c. RAP_ACCESS_SEEDS=FIRST-LAST selects other seeds.
 * tests/soak/mutate_evaluator checks that this test fails without any one condition of the evaluator. */
#include "lib/access_cases.h"
#include "lib/fsm_fixture.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <stdio.h>

#include <cmocka.h>

#define REPORT_MAX_BYTES (1u << 20)
#define CASES_PER_SEED 10000

struct seeds {
    unsigned long long first, last;
};

static struct seeds choose_seeds(void)
{
    struct seeds s = {.first = 1, .last = test_full_size() ? 20 : 2};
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

/* Each grant has an account of its own. Returns how many of them have no room in the lease. */
static size_t fill_lease(size_t count, const char *hours, const char *access_rules)
{
    char names[MODEL_GRANTS_MAX][8];
    struct drawn_case c = {.facts = {.grants = c.grants, .count = count},
                           .question.now_ms = FSM_T0};
    struct access_decision d;
    size_t left_out = 0;
    for (size_t i = 0; i < count; i++) {
        (void)snprintf(names[i], sizeof names[i], "u%02zu", i % 100);
        c.grants[i] = (struct access_grant){.id = names[i],
                                            .ssh_logins = names[i],
                                            .hours = hours,
                                            .access_rules = i == 0 ? access_rules : "",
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
    assert_int_equal(fill_lease(LEASE_GRANTS_MAX + 2, "", ""), 2);
    memset(rules, '1', SPARE_BYTES);
    assert_int_equal(fill_lease(LEASE_GRANTS_MAX, "00:00-24:00", rules), 0);
    rules[SPARE_BYTES] = '1';
    assert_int_equal(fill_lease(LEASE_GRANTS_MAX, "00:00-24:00", rules), 1);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_list_of_accounts_takes_each_new_account_that_fits),
        cmocka_unit_test(test_a_lease_takes_grants_up_to_its_limits),
        cmocka_unit_test(test_three_shifts_keep_a_lease_for_its_whole_lifetime),
        cmocka_unit_test(test_the_evaluator_agrees_with_the_model_on_random_cases),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
