/* The schema level rises once every member knows a higher one, also where the leader would rather leave it. */
#include "authority/consensus/core_impl.h"
#include "authority/state/fsm_impl.h"
#include "lib/core_cluster.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

#define MINUTE_MS 60000ull

/* How long a test watches for a change that must not happen. The short form still outlasts the five minutes that followers give
 * a leader to raise the level. */
static uint64_t watch_ms(uint64_t full_minutes)
{
    return (test_full_size() ? full_minutes : 6) * MINUTE_MS;
}

/* A version that knows one level more. */
static struct db_migration newer[64];
static unsigned level, higher;

enum held { NO, YES, AS_LEADER };
static enum held held[CLUSTER_NODES];

static bool is_held(void *data)
{
    const struct cluster_node *n = data;
    return held[n->i] == YES ||
           (held[n->i] == AS_LEADER && n->core != NULL && n->core->raft.state == RAFT_LEADER);
}

static void hold(enum held how)
{
    for (int i = 0; i < CLUSTER_NODES; i++) {
        held[i] = how;
    }
}

static void upgrade(struct core_cluster *c, int node)
{
    core_cluster_stop(c, node);
    c->nodes[node].schema = newer;
    core_cluster_start(c, node);
    core_cluster_run(c, 2000);
}

static int set_up(void **state)
{
    (void)state;
    level = (unsigned)db_migrations_count(migrations_state);
    higher = level + 1;
    for (unsigned i = 0; i < level; i++) {
        newer[i] = migrations_state[i];
    }
    newer[level] = (struct db_migration){
        "more", "CREATE TABLE more (id TEXT PRIMARY KEY NOT NULL) STRICT;"};
    return 0;
}

/* All know a higher level, and had a reason not to raise it. Who leads. */
static int begin(struct core_cluster *c)
{
    *c = (struct core_cluster){0};
    core_cluster_init(c, 3, 3);
    hold(YES);
    for (int i = 0; i < c->n; i++) {
        c->nodes[i].core_env.level_held = is_held;
    }
    hold(NO);
    (void)core_cluster_elect(c);
    core_cluster_run(c, 1000);
    hold(YES);
    for (int i = 0; i < c->n; i++) {
        assert_int_equal(fsm_level(c->nodes[i].fsm), level);
        upgrade(c, i);
    }
    return core_cluster_elect(c);
}

static void expect_leader(struct core_cluster *c, int leader, uint64_t term)
{
    struct core_status s = core_cluster_status(c, leader);
    assert_int_equal(s.role, CORE_LEADER);
    assert_int_equal(s.term, term);
    assert_int_equal(fsm_level(c->nodes[leader].fsm), level);
}

static uint64_t term_of(struct core_cluster *c, int node)
{
    return core_cluster_status(c, node).term;
}

static void test_a_leader_that_keeps_the_level_low_is_left_after_minutes(void **state)
{
    (void)state;
    struct core_cluster c;
    int thief = begin(&c);
    uint64_t term = term_of(&c, thief);
    hold(NO);
    held[thief] = YES;
    core_cluster_run(&c, 5 * MINUTE_MS - 5000);
    expect_leader(&c, thief, term);
    core_cluster_run(&c, 15000);
    for (int i = 0; i < c.n; i++) {
        assert_int_equal(fsm_level(c.nodes[i].fsm), higher);
    }
    int leader = core_cluster_elect(&c);
    assert_int_not_equal(leader, thief);
    term = term_of(&c, leader);
    core_cluster_run(&c, watch_ms(30));
    assert_int_equal(core_cluster_status(&c, leader).role, CORE_LEADER);
    assert_int_equal(term_of(&c, leader), term);
    assert_int_equal(core_cluster_status(&c, leader).seen, 3);
    core_cluster_fini(&c);
}

static void transferred(void *data, int rc)
{
    *(int *)data = rc;
}

/* Who was left may have followed the next leader before it led itself. */
static void be_followed_by_who_was_left(int next)
{
    struct core_cluster c;
    int before = begin(&c), thief = (before + next) % 3, rc = 1;
    assert_int_equal(core_transfer(c.nodes[before].core, c.nodes[thief].raft_id, transferred, &rc),
                     0);
    core_cluster_run(&c, 1000);
    assert_int_equal(core_cluster_elect(&c), thief);
    hold(NO);
    held[thief] = AS_LEADER;
    while (core_cluster_status(&c, thief).role == CORE_LEADER) {
        core_cluster_run(&c, 100);
    }
    int leader = core_cluster_elect(&c);
    uint64_t term = term_of(&c, leader);
    for (int i = 0; i < 200; i++) {
        core_cluster_run(&c, 100);
        assert_true(core_cluster_status(&c, thief).leader == c.nodes[leader].raft_id);
        assert_int_equal(term_of(&c, thief), term);
    }
    core_cluster_fini(&c);
}

static void test_the_next_leader_is_not_left_for_what_the_last_one_did(void **state)
{
    (void)state;
    be_followed_by_who_was_left(1);
    be_followed_by_who_was_left(2);
}

static void test_a_leader_with_a_reason_that_others_have_too_stays(void **state)
{
    (void)state;
    struct core_cluster c;
    int leader = begin(&c);
    uint64_t term = term_of(&c, leader);
    core_cluster_run(&c, watch_ms(20));
    expect_leader(&c, leader, term);
    held[(leader + 1) % 3] = NO; /* one alone */
    core_cluster_run(&c, watch_ms(20));
    expect_leader(&c, leader, term);
    hold(NO);
    core_cluster_run(&c, 1000);
    assert_int_equal(fsm_level(c.nodes[leader].fsm), higher);
    assert_int_equal(term_of(&c, leader), term);
    core_cluster_fini(&c);
}

/* A full disk on each of them, say. */
static void test_a_reason_that_each_leader_has_costs_few_elections(void **state)
{
    (void)state;
    struct core_cluster c;
    int leader = begin(&c);
    uint64_t term = term_of(&c, leader);
    hold(AS_LEADER);
    /* Leaders are replaced after 5, 15, 35 and 75 minutes, each with at most two elections. */
    const uint64_t replaced = test_full_size() ? 4 : 2;
    core_cluster_run(&c, (test_full_size() ? 150 : 32) * MINUTE_MS);
    leader = core_cluster_elect(&c);
    assert_in_range(term_of(&c, leader), term + 1, term + 2 * replaced);
    assert_int_equal(core_cluster_status(&c, leader).seen, 3);
    core_cluster_fini(&c);
}

static void test_nobody_is_left_while_a_member_is_away_or_older(void **state)
{
    (void)state;
    struct core_cluster c;
    int leader = begin(&c);
    int away = (leader + 1) % 3;
    uint64_t term = term_of(&c, leader);
    held[away] = held[3 - leader - away] = NO;
    core_cluster_stop(&c, away);
    core_cluster_run(&c, watch_ms(30));
    expect_leader(&c, leader, term);
    c.nodes[away].schema = NULL;
    core_cluster_start(&c, away);
    core_cluster_run(&c, watch_ms(30));
    expect_leader(&c, leader, term);
    upgrade(&c, away);
    core_cluster_run(&c, 4 * MINUTE_MS);
    expect_leader(&c, leader, term);
    core_cluster_run(&c, 2 * MINUTE_MS);
    assert_int_equal(fsm_level(c.nodes[leader].fsm), higher);
    core_cluster_fini(&c);
}

static void test_who_was_left_cannot_hold_the_level_back_by_silence(void **state)
{
    (void)state;
    struct core_cluster c;
    int thief = begin(&c);
    hold(NO);
    held[thief] = YES;
    core_cluster_run(&c, 1000);
    core_cluster_isolate(&c, thief, true);
    core_cluster_run(&c, 5000);
    assert_int_equal(fsm_level(c.nodes[(thief + 1) % 3].fsm), higher);
    assert_int_equal(fsm_level(c.nodes[(thief + 2) % 3].fsm), higher);
    core_cluster_fini(&c);
}

static void test_a_quorum_raises_old_data_to_the_oldest_live_level_and_no_further(void **state)
{
    (void)state;
    static struct db_migration older[LEVEL_OLDEST_LIVE];
    struct core_cluster c = {0};
    memcpy(older, migrations_state, (LEVEL_OLDEST_LIVE - 1) * sizeof older[0]);
    core_cluster_init(&c, 3, 3);
    for (int i = 0; i < c.n; i++) {
        core_cluster_stop(&c, i);
        c.nodes[i].schema = i == 0 ? NULL : older;
    }
    core_cluster_start(&c, 0);
    core_cluster_start(&c, 1);
    (void)core_cluster_elect(&c);
    core_cluster_run(&c, 2000);
    assert_int_equal(fsm_level(c.nodes[0].fsm), FSM_LEVEL_FIRST);

    upgrade(&c, 1);
    (void)core_cluster_elect(&c);
    core_cluster_run(&c, 2000);
    assert_int_equal(fsm_level(c.nodes[0].fsm), LEVEL_OLDEST_LIVE);
    assert_int_equal(fsm_level(c.nodes[1].fsm), LEVEL_OLDEST_LIVE);

    c.nodes[2].schema = NULL;
    core_cluster_start(&c, 2);
    core_cluster_run(&c, 2000);
    assert_int_equal(fsm_level(c.nodes[2].fsm), level);
    core_cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_that_keeps_the_level_low_is_left_after_minutes),
        cmocka_unit_test(test_the_next_leader_is_not_left_for_what_the_last_one_did),
        cmocka_unit_test(test_a_leader_with_a_reason_that_others_have_too_stays),
        cmocka_unit_test(test_a_reason_that_each_leader_has_costs_few_elections),
        cmocka_unit_test(test_nobody_is_left_while_a_member_is_away_or_older),
        cmocka_unit_test(test_who_was_left_cannot_hold_the_level_back_by_silence),
        cmocka_unit_test(test_a_quorum_raises_old_data_to_the_oldest_live_level_and_no_further),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}
