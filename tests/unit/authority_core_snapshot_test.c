/* When a member writes its state down. */
#include "authority/consensus/core_impl.h"
#include "authority/consensus/raft_image.h"
#include "authority/state/fsm_impl.h"
#include "lib/core_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define MIB ((uint64_t)1 << 20)

static void test_a_snapshot_is_due_when_the_log_has_grown_by_what_it_is_worth(void **state)
{
    (void)state;
    static const struct {
        uint64_t entries, log_bytes, image_bytes;
        bool due;
    } cases[] = {
        {8191, 3 * MIB, 1 * MIB, false},
        {8192, 3 * MIB, 1 * MIB, true}, /* small state: by entries alone */
        {8192, 0, 8 * MIB, true},
        {8192, 3 * MIB, 100 * MIB, false}, /* 25 MiB of log are worth 100 MiB of image */
        {8192, 25 * MIB, 100 * MIB, true},
        {8191, 25 * MIB, 100 * MIB, false},
        {16 * 8192 - 1, 3 * MIB, 100 * MIB, false}, /* but not for ever */
        {16 * 8192, 3 * MIB, 100 * MIB, true},
        {100, 64 * MIB - 1, 1 * MIB, false}, /* large entries */
        {100, 64 * MIB, 1 * MIB, true},
        {100, 64 * MIB, 400 * MIB, false},
        {100, 200 * MIB, 400 * MIB, true},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct core_growth g = {.entries = cases[i].entries,
                                      .log_bytes = cases[i].log_bytes,
                                      .image_bytes = cases[i].image_bytes,
                                      .threshold = 8192};
        if (core_snapshot_due(&g) != cases[i].due) {
            fail_msg("case %zu", i);
        }
    }
}

static unsigned snapshot_level(const struct cluster_node *n)
{
    return raft_image_level(buf_blob(&n->snapshot_image));
}

static void test_each_member_takes_one_snapshot_after_a_level_raise(void **state)
{
    (void)state;
    struct core_cluster c = {0};
    core_cluster_init(&c, 3, 3);
    (void)core_cluster_elect(&c);
    core_cluster_run(&c, 1000);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(snapshot_level(&c.nodes[i]), fsm_levels());
        assert_int_equal(c.nodes[i].log[0].index, 1);
    }
    const uint64_t index = c.nodes[0].snapshot_index;
    for (int i = 0; i < 3; i++) {
        core_cluster_stop(&c, i);
        core_cluster_start(&c, i);
    }
    const int leader = core_cluster_elect(&c);
    core_cluster_run(&c, 1000);
    assert_true(core_cluster_status(&c, leader).applied_index > index);
    assert_int_equal(c.nodes[0].snapshot_index, index);
    core_cluster_fini(&c);
}

/* Leaves a stopped follower with a log that raises the level, and without a snapshot. */
static struct cluster_node *follower_with_only_a_log(struct core_cluster *c)
{
    core_cluster_init(c, 3, 3);
    const int first = core_cluster_elect(c);
    core_cluster_run(c, 1000);
    core_cluster_stop(c, first); /* The next leader's entry records that the raise is committed. */
    struct cluster_node *n = &c->nodes[3 - first - core_cluster_elect(c)];
    core_cluster_run(c, 100);
    core_cluster_stop(c, n->i);
    n->snapshot_index = 0;
    buf_clear(&n->snapshot_conf);
    buf_clear(&n->snapshot_image);
    return n;
}

static void test_member_that_stops_in_the_turn_of_the_raise_has_its_snapshot(void **state)
{
    (void)state;
    struct core_cluster c = {0};
    struct cluster_node *n = follower_with_only_a_log(&c);
    core_cluster_start(&c, n->i);
    core_flush(n->core);
    core_cluster_stop(&c, n->i);
    assert_int_equal(snapshot_level(n), fsm_levels());
    core_cluster_fini(&c);
}

static void test_snapshot_waits_for_a_backup_and_does_not_block_the_next(void **state)
{
    (void)state;
    struct core_cluster c = {0};
    struct db_image *backup = NULL;
    struct cluster_node *n = follower_with_only_a_log(&c);
    core_cluster_start(&c, n->i);
    assert_int_equal(fsm_freeze(n->fsm, &backup), 0);
    core_cluster_run(&c, 200);
    assert_int_equal(n->snapshot_index, 0);
    db_image_free(backup);
    core_tick(n->core);
    assert_int_equal(snapshot_level(n), fsm_levels());
    assert_true(n->core->raft.legacy.snapshot_taking);
    assert_int_equal(fsm_freeze(n->fsm, &backup), 0);
    db_image_free(backup);
    core_cluster_fini(&c);
}

static void test_start_from_a_snapshot_of_a_newer_version_fails_with_the_reason(void **state)
{
    (void)state;
    const struct db_migration older[] = {migrations_state[0], {NULL, NULL}};
    struct core_cluster c = {0};
    struct errmsg em = ERRMSG_INIT;
    core_cluster_init(&c, 1, 1);
    (void)core_cluster_elect(&c);
    core_cluster_run(&c, 100);
    struct cluster_node *n = &c.nodes[0];
    struct core_config config = n->core->config;
    core_cluster_stop(&c, 0);
    assert_int_equal(fsm_new_of(older, &n->fsm, &em), 0);
    assert_int_equal(raft_io_init(&n->io, &n->store, &n->net, &n->io_env), 0);
    config.fsm = n->fsm;
    assert_int_equal(core_new(&config, &n->core, &em), 0);
    assert_int_equal(core_start(n->core, &em), -ERR_SCHEMA);
    assert_non_null(strstr(em.text, "install the version that wrote the state"));
    core_cluster_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_snapshot_is_due_when_the_log_has_grown_by_what_it_is_worth),
        cmocka_unit_test(test_each_member_takes_one_snapshot_after_a_level_raise),
        cmocka_unit_test(test_member_that_stops_in_the_turn_of_the_raise_has_its_snapshot),
        cmocka_unit_test(test_snapshot_waits_for_a_backup_and_does_not_block_the_next),
        cmocka_unit_test(test_start_from_a_snapshot_of_a_newer_version_fails_with_the_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
