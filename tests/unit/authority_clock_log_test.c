/* The log's time: it goes by a majority's clocks, and one that ran ahead is set right. */
#include "authority/consensus/core_impl.h"
#include "authority/state/fsm_impl.h"
#include "lib/core_cluster.h"
#include "lib/fsm_people.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define DAY_MS (24 * FSM_HOUR)

static struct {
    unsigned done;
    int rc;
} heard;

static void proposed(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    (void)p;
    (void)result;
    heard.done++;
    heard.rc = rc;
}

static void propose_this(struct core_cluster *c, int leader, struct cmd cmd, const void *body,
                         struct core_proposal *p)
{
    struct buf bytes;
    buf_init(&bytes, 1024);
    cmd_encode(&cmd, body, &bytes);
    heard.done = 0;
    assert_int_equal(core_propose(c->nodes[leader].core, p, buf_blob(&bytes), proposed), 0);
    buf_fini(&bytes);
}

/* Stamped as this leader says. */
static void propose(struct core_cluster *c, int leader, uint32_t number, int64_t time_ms,
                    struct core_proposal *p)
{
    const struct token_revoke body = {.token_id = {.b = {9}}};
    const struct cmd cmd = {.kind = CMD_TOKEN_REVOKE,
                            .time_ms = time_ms,
                            .actor_kind = blob_str(ACTOR_ADMIN),
                            .request_id = {.b = {8, (uint8_t)number}}};
    propose_this(c, leader, cmd, &body, p);
}

static int64_t true_ms(const struct core_cluster *c)
{
    return 1780000000000LL + (int64_t)c->now_ms;
}

static int64_t log_ms(struct core_cluster *c, int node)
{
    struct fsm_position at;
    fsm_position(c->nodes[node].fsm, &at);
    return at.time_ms;
}

static int elect(struct core_cluster *c)
{
    int leader = core_cluster_elect(c);
    core_cluster_run(c, 2000);
    assert_true(fsm_level(c->nodes[leader].fsm) >= LEVEL_29);
    return leader;
}

static void test_a_leader_whose_clock_leaps_a_day_goes_by_the_others(void **state)
{
    static const int64_t leaps_ms[] = {DAY_MS, -DAY_MS};
    struct core_cluster c;
    struct core_proposal p = {.data = NULL};
    (void)state;
    core_cluster_init(&c, 3, 3);
    int leader = elect(&c);
    for (uint32_t i = 0; i < ARRAY_SIZE(leaps_ms); i++) {
        c.nodes[leader].ahead_ms = leaps_ms[i];
        int64_t now_ms = core_now_ms(c.nodes[leader].core);
        assert_true(llabs(now_ms - true_ms(&c)) <= CLOCK_AHEAD_WARN_MS + 1000);
        int64_t ahead_ms = 0;
        assert_true(core_clock_ahead_ms(c.nodes[leader].core, &ahead_ms));
        assert_true(llabs(ahead_ms - leaps_ms[i]) < 1000);
        propose(&c, leader, i, now_ms, &p);
        core_cluster_run(&c, 500);
        assert_int_equal(heard.done, 1);
        assert_int_equal(heard.rc, 0);
        assert_true(log_ms(&c, (leader + 1) % 3) <= true_ms(&c) + CLOCK_AHEAD_WARN_MS + 1000);
    }
    core_cluster_fini(&c);
}

/* Of two voters the other one has the shorter log, and of three a majority has. */
static void test_what_a_leader_stamped_a_day_ahead_is_replaced_and_the_others_go_on(void **state)
{
    (void)state;
    for (int voters = 2; voters <= 3; voters++) {
        struct core_cluster c;
        struct core_proposal p = {.data = NULL}, next = {.data = NULL};
        core_cluster_init(&c, voters, voters);
        int leader = elect(&c);
        propose(&c, leader, 1, true_ms(&c) + DAY_MS, &p);
        core_cluster_run(&c, 4000);
        assert_int_equal(heard.done, 1);
        assert_int_not_equal(heard.rc, 0);
        int other = core_cluster_elect(&c);
        assert_int_not_equal(other, leader);
        propose(&c, other, 2, core_now_ms(c.nodes[other].core), &next);
        core_cluster_run(&c, 1000);
        assert_int_equal(heard.done, 1);
        assert_int_equal(heard.rc, 0);
        for (int i = 0; i < voters; i++) {
            assert_true(log_ms(&c, i) <= true_ms(&c));
            assert_int_equal(core_cluster_status(&c, i).applied_index,
                             core_cluster_status(&c, other).applied_index);
        }
        core_cluster_fini(&c);
    }
}

/* Of three voters, one of them away: it may hold what is refused here, and it may be decided. */
static void test_what_a_third_one_may_have_agreed_to_is_not_replaced(void **state)
{
    struct core_cluster c;
    struct core_proposal p = {.data = NULL};
    (void)state;
    core_cluster_init(&c, 3, 3);
    int leader = elect(&c);
    core_cluster_isolate(&c, (leader + 1) % 3, true);
    uint64_t before = core_cluster_status(&c, leader).last_index;
    propose(&c, leader, 1, true_ms(&c) + DAY_MS, &p);
    core_cluster_run(&c, 10000);
    assert_true(core_cluster_status(&c, leader).last_index > before);
    assert_int_equal(core_cluster_status(&c, (leader + 2) % 3).last_index, before);
    core_cluster_isolate(&c, (leader + 1) % 3, false);
    core_cluster_run(&c, 10000);
    int other = core_cluster_elect(&c);
    assert_int_not_equal(other, leader);
    assert_true(log_ms(&c, leader) <= true_ms(&c));
    core_cluster_fini(&c);
}

static void test_a_stolen_leader_that_claims_a_majority_moves_no_time(void **state)
{
    struct core_cluster c;
    struct core_proposal p = {.data = NULL};
    (void)state;
    core_cluster_init(&c, 3, 3);
    int leader = elect(&c);
    propose(&c, leader, 1, true_ms(&c) + DAY_MS, &p);
    core_cluster_run(&c, 100);
    struct raft *r = &c.nodes[leader].core->raft;
    r->commit_index = raft_last_index(r);
    for (int i = 0; i < 3; i++) {
        c.cut[i][leader] = i != leader; /* it hears of no other leader */
    }
    core_cluster_run(&c, 3000);
    for (int i = 0; i < 3; i++) {
        assert_true(i == leader || log_ms(&c, i) <= true_ms(&c));
    }
    core_cluster_fini(&c);
}

static void test_a_follower_whose_clock_is_a_day_behind_follows_the_majority(void **state)
{
    struct core_cluster c;
    struct core_proposal p = {.data = NULL};
    (void)state;
    core_cluster_init(&c, 3, 3);
    int leader = elect(&c);
    int late = (leader + 1) % 3;
    c.nodes[late].ahead_ms = -DAY_MS;
    for (uint32_t i = 0; i < 20; i++) {
        propose(&c, leader, i, core_now_ms(c.nodes[leader].core), &p);
        core_cluster_run(&c, 200);
        assert_int_equal(heard.done, 1);
        assert_int_equal(heard.rc, 0);
    }
    core_cluster_run(&c, 1000);
    assert_int_equal(core_cluster_status(&c, late).applied_index,
                     core_cluster_status(&c, leader).applied_index);
    core_cluster_fini(&c);
}

/* Two of three were a day ahead for a while, and the third was off. The time was set right an hour ago. */
static void test_who_was_away_while_time_ran_ahead_catches_up(void **state)
{
    struct core_cluster c;
    struct core_proposal p = {.data = NULL};
    (void)state;
    core_cluster_init(&c, 3, 3);
    int leader = elect(&c);
    int away = (leader + 1) % 3;
    core_cluster_isolate(&c, away, true);
    for (int i = 0; i < 3; i++) {
        c.nodes[i].ahead_ms = i == away ? 0 : DAY_MS;
    }
    core_cluster_run(&c, 2000);
    for (uint32_t i = 0; i < 5; i++) {
        propose(&c, leader, i, core_now_ms(c.nodes[leader].core), &p);
        core_cluster_run(&c, 200);
        assert_int_equal(heard.rc, 0);
    }
    assert_true(log_ms(&c, leader) > true_ms(&c) + DAY_MS / 2);
    for (int i = 0; i < 3; i++) {
        c.nodes[i].ahead_ms = 0;
    }
    core_cluster_run(&c, 2000);
    const struct cmd set = {.kind = CMD_CLOCK_SET,
                            .time_ms = true_ms(&c),
                            .actor_kind = blob_str(ACTOR_SYSTEM),
                            .request_id = {.b = {7}}};
    propose_this(&c, leader, set, &(struct clock_set){.to_ms = true_ms(&c)}, &p);
    core_cluster_run(&c, 200);
    assert_int_equal(heard.rc, 0);
    for (int i = 0; i < 3; i++) {
        c.nodes[i].ahead_ms = FSM_HOUR;
    }
    core_cluster_isolate(&c, away, false);
    core_cluster_run(&c, 5000);
    assert_int_equal(core_cluster_status(&c, away).applied_index,
                     core_cluster_status(&c, leader).applied_index);
    core_cluster_fini(&c);
}

/* --- the way back --- */

static int set_back(struct fsm_world *w, int64_t to_ms)
{
    struct cmd c = fsm_envelope(w, CMD_CLOCK_SET);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    return fsm_do_cmd(w, c, &(struct clock_set){.to_ms = to_ms});
}

static void test_people_decide_again_once_the_time_is_set_right(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    const int64_t right_ms = w->now_ms;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    const struct group_create west = {.group_id = fsm_fake_id(30, 1), .name = blob_str("west")};
    const struct group_create east = {.group_id = fsm_fake_id(30, 2), .name = blob_str("east")};
    w->now_ms += 30 * DAY_MS; /* one command under a wrong clock */
    (void)fsm_make_token(w, 1, 1);
    w->now_ms = right_ms + 60000;
    fsm_check_refused(
        w, "the log is a month ahead",
        as_admin(w, &ops, "/v1/groups", "{\"name\":\"west\"}", CMD_GROUP_CREATE, &west),
        -ERR_EXPIRED);
    assert_int_equal(set_back(w, w->now_ms), 0);
    assert_int_equal(fsm_count(w,
                               "SELECT count(*) FROM node_join_tokens WHERE expires_at - created_at"
                               " > 86400000 * 2"),
                     0);
    fsm_check_refused(
        w, "signed before that",
        as_admin(w, &ops, "/v1/groups", "{\"name\":\"west\"}", CMD_GROUP_CREATE, &west),
        -ERR_EXPIRED);
    w->now_ms += 1000;
    fsm_must(w, as_admin(w, &ops, "/v1/groups", "{\"name\":\"east\"}", CMD_GROUP_CREATE, &east));
    fsm_check_refused(w, "it is right", set_back(w, w->now_ms - 1000), -ERR_CONFLICT);
    fsm_check_refused(w, "before the cluster was", set_back(w, 1000), -ERR_CONFLICT);
    pki_key_free(ops.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_whose_clock_leaps_a_day_goes_by_the_others),
        cmocka_unit_test(test_what_a_leader_stamped_a_day_ahead_is_replaced_and_the_others_go_on),
        cmocka_unit_test(test_what_a_third_one_may_have_agreed_to_is_not_replaced),
        cmocka_unit_test(test_a_stolen_leader_that_claims_a_majority_moves_no_time),
        cmocka_unit_test(test_a_follower_whose_clock_is_a_day_behind_follows_the_majority),
        cmocka_unit_test(test_who_was_away_while_time_ran_ahead_catches_up),
        FSM_TEST_RAISED(test_people_decide_again_once_the_time_is_set_right),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
