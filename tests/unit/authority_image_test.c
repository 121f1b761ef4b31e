/* A member that is behind takes the state that the others have, and not what its leader makes up. */
#include "authority/consensus/raft_image.h"
#include "authority/state/fsm_impl.h"
#include "lib/core_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

struct asked {
    struct core_proposal p;
    bool done;
};

static void on_done(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    (void)result;
    assert_int_equal(rc, 0);
    container_of(p, struct asked, p)->done = true;
}

static uint32_t commands;

static void decide(struct core_cluster *c, int leader, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        struct asked one = {.done = false};
        assert_int_equal(core_propose(c->nodes[leader].core, &one.p,
                                      core_cluster_command(c, ++commands), on_done),
                         0);
        for (int k = 0; k < 100 && !one.done; k++) {
            core_cluster_run(c, 10);
        }
        assert_true(one.done);
    }
}

static uint64_t applied(struct core_cluster *c, int node)
{
    struct fsm_position at;
    fsm_position(c->nodes[node].fsm, &at);
    return at.index;
}

/* Whether it has all that the leader has within this time. */
static bool returns(struct core_cluster *c, int node, int leader, uint64_t ms)
{
    for (uint64_t t = 0; t < ms && applied(c, node) < applied(c, leader); t += 50) {
        core_cluster_run(c, 50);
    }
    return applied(c, node) == applied(c, leader);
}

/* Three members or fewer, of which one was away for longer than the log of the others reaches. */
static int begin(struct core_cluster *c, int voters, int *ret_behind)
{
    *c = (struct core_cluster){.threshold = 20, .trailing = 4};
    commands = 0;
    core_cluster_init(c, voters, voters);
    int leader = core_cluster_elect(c);
    decide(c, leader, 3);
    *ret_behind = (leader + 1) % voters;
    return leader;
}

static void fall_behind(struct core_cluster *c, int leader, int behind)
{
    core_cluster_isolate(c, behind, true);
    decide(c, leader, 60);
    assert_true(c->nodes[leader].snapshot_index > applied(c, behind) + 10);
}

/* What everybody has, and something besides. */
static void make_up(struct buf *image)
{
    struct errmsg em = ERRMSG_INIT;
    struct fsm *f;
    struct buf raw;
    buf_init(&raw, IMAGE_MAX_BYTES);
    assert_int_equal(raft_image_unpack(buf_blob(image), &raw), 0);
    assert_int_equal(fsm_new(&f, &em), 0);
    assert_int_equal(fsm_restore(f, buf_blob(&raw), &em), 0);
    assert_int_equal(db_exec(f->db, "UPDATE request_results SET rc = 1", &em), 0);
    buf_clear(&raw);
    buf_clear(image);
    assert_int_equal(fsm_image(f, &raw), 0);
    assert_int_equal(raft_image_pack_bytes(buf_blob(&raw), image), 0);
    fsm_free(f);
    buf_fini(&raw);
}

static void test_a_made_up_state_is_not_taken(void **state)
{
    (void)state;
    struct core_cluster c;
    int behind;
    int leader = begin(&c, 3, &behind);
    fall_behind(&c, leader, behind);
    uint64_t had = applied(&c, behind);
    c.nodes[leader].make_up = make_up;
    core_cluster_isolate(&c, behind, false);
    core_cluster_run(&c, 30000);
    assert_int_equal(applied(&c, behind), had);
    decide(&c, leader, 3); /* the others go on, */
    c.nodes[leader].make_up = NULL;
    assert_true(returns(&c, behind, leader, 30000)); /* and it takes what is true */
    core_cluster_fini(&c);
}

static void test_one_that_was_away_returns_while_the_others_decide(void **state)
{
    (void)state;
    struct core_cluster c;
    int behind;
    int leader = begin(&c, 3, &behind);
    fall_behind(&c, leader, behind);
    core_cluster_isolate(&c, behind, false);
    uint64_t began_ms = c.now_ms;
    while (applied(&c, behind) < 60) {
        decide(&c, leader, 1);
        assert_true(c.now_ms - began_ms < 8000);
    }
    assert_true(returns(&c, behind, leader, 1000));
    core_cluster_fini(&c);
}

static void test_one_that_was_away_returns_to_an_idle_cluster_at_once(void **state)
{
    (void)state;
    struct core_cluster c;
    int behind;
    int leader = begin(&c, 3, &behind);
    fall_behind(&c, leader, behind);
    core_cluster_isolate(&c, behind, false);
    assert_true(returns(&c, behind, leader, 2000));
    core_cluster_fini(&c);
}

static void test_one_that_was_away_returns_while_the_third_is_down(void **state)
{
    (void)state;
    struct core_cluster c;
    int behind;
    int leader = begin(&c, 3, &behind);
    fall_behind(&c, leader, behind);
    core_cluster_stop(&c, 3 - leader - behind);
    core_cluster_isolate(&c, behind, false);
    assert_true(returns(&c, behind, core_cluster_elect(&c), 6000));
    decide(&c, core_cluster_elect(&c), 3);
    core_cluster_fini(&c);
}

/* The others are most of all, but no majority: who was away has to vote before anything is decided again. */
static void test_who_was_away_returns_when_nothing_can_be_decided_without_them(void **state)
{
    (void)state;
    for (int voters = 4; voters <= 5; voters++) {
        struct core_cluster c;
        int behind;
        int leader = begin(&c, voters, &behind);
        int another = (leader + 2) % voters; /* of five two are away */
        core_cluster_isolate(&c, another, voters == 5);
        fall_behind(&c, leader, behind);
        core_cluster_stop(&c, (leader + 3) % voters);
        core_cluster_isolate(&c, behind, false);
        core_cluster_isolate(&c, another, false);
        uint64_t had = applied(&c, leader);
        for (uint64_t t = 0; t < 15000 && applied(&c, behind) < had; t += 50) {
            core_cluster_run(&c, 50); /* nobody leads for long until then */
        }
        assert_true(applied(&c, behind) >= had);
        decide(&c, core_cluster_elect(&c), 3);
        core_cluster_fini(&c);
    }
}

static void on_changed(struct core_change *change, int rc)
{
    assert_int_equal(rc, 0);
    *(bool *)change->data = true;
}

/* The returning member still counts the removed one as a voter, which answers but never reaches the snapshot. */
static void test_removed_voter_that_still_runs_does_not_block_a_snapshot(void **state)
{
    (void)state;
    struct core_cluster c;
    int behind;
    int leader = begin(&c, 4, &behind);
    bool removed = false;
    struct core_change change = {.data = &removed};
    core_cluster_isolate(&c, behind, true);
    assert_int_equal(
        core_remove(c.nodes[leader].core, &change, c.nodes[(leader + 2) % 4].raft_id, on_changed),
        0);
    core_cluster_run(&c, 200);
    assert_true(removed);
    fall_behind(&c, leader, behind);
    while (c.nodes[leader].snapshot_index + 2 > applied(&c, leader)) {
        decide(&c, leader, 1);
    }
    core_cluster_isolate(&c, behind, false);
    assert_true(returns(&c, behind, leader, 20000));
    core_cluster_fini(&c);
}

static void on_transferred(void *data, int rc)
{
    (void)data;
    assert_int_equal(rc, 0);
}

/* The returning member does not count the leader as a voter, but must still ask it for a newer snapshot. */
static void test_leader_that_joined_meanwhile_is_asked_for_a_newer_snapshot(void **state)
{
    (void)state;
    enum { JOINED = 3 };
    struct core_cluster c = {.threshold = 20, .trailing = 4};
    bool changed = false;
    struct core_change change = {.data = &changed};
    char address[UUID_TEXT_MAX];
    commands = 0;
    core_cluster_init(&c, 4, 3);
    const int first = core_cluster_elect(&c);
    const int behind = (first + 1) % 3;
    struct core *core = c.nodes[first].core;
    const raft_id joined = c.nodes[JOINED].raft_id;
    decide(&c, first, 3);
    core_cluster_isolate(&c, behind, true);
    uuid_format(&c.nodes[JOINED].id, address);
    assert_int_equal(core_add(core, &change, joined, address, on_changed), 0);
    core_cluster_run(&c, 500);
    assert_int_equal(core_assign(core, &change, joined, RAFT_VOTER, on_changed), 0);
    core_cluster_run(&c, 2000);
    fall_behind(&c, first, behind);
    assert_int_equal(core_transfer(core, joined, on_transferred, NULL), 0);
    core_cluster_run(&c, 1000);
    assert_int_equal(core_cluster_elect(&c), JOINED);
    while (c.nodes[JOINED].snapshot_index + 2 > applied(&c, JOINED)) {
        decide(&c, JOINED, 1);
    }
    core_cluster_isolate(&c, behind, false);
    assert_true(returns(&c, behind, JOINED, 20000));
    core_cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_made_up_state_is_not_taken),
        cmocka_unit_test(test_one_that_was_away_returns_while_the_others_decide),
        cmocka_unit_test(test_one_that_was_away_returns_to_an_idle_cluster_at_once),
        cmocka_unit_test(test_one_that_was_away_returns_while_the_third_is_down),
        cmocka_unit_test(test_who_was_away_returns_when_nothing_can_be_decided_without_them),
        cmocka_unit_test(test_removed_voter_that_still_runs_does_not_block_a_snapshot),
        cmocka_unit_test(test_leader_that_joined_meanwhile_is_asked_for_a_newer_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
