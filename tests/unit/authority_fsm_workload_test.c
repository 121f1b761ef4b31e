/* Workloads in the replicated state: whose privileges run, and which manifest is whose while another one is on its way. */
#include "lib/fsm_fixture.h"
#include "lib/fsm_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static int apply(struct fsm_world *w, const char *manifest)
{
    return fsm_do(w, CMD_WORKLOAD_APPLY,
                  &(struct workload_apply){.workload_id = fsm_fake_id(6, 1),
                                           .name = blob_str("box"),
                                           .manifest = blob_str(manifest),
                                           .nodes = FSM_LIST("all")});
}

static int approve(struct fsm_world *w, const char *digest, size_t digits)
{
    return fsm_do(w, CMD_WORKLOAD_APPROVE,
                  &(struct workload_approve){.workload_id = fsm_fake_id(6, 1),
                                             .digest = blob_of(digest, digits)});
}

/* Two manifests with the same first 16 digits are found within hours, and could be exchanged between reading and approving. */
static void test_privileges_are_approved_by_as_many_digits_as_nobody_can_forge(void **state)
{
    struct fsm_world *w = *state;
    char digest[80];
    fsm_must(w, apply(w, "{\"image\": \"nginx\", \"privileges\": [\"NET_ADMIN\"]}"));
    (void)snprintf(digest, sizeof digest, "%s", fsm_doc_text(w, "digest"));
    assert_int_equal(strlen(digest), 64);
    fsm_check_refused(w, "16 digits", approve(w, digest, 16), -ERR_FINGERPRINT);
    fsm_check_refused(w, "31 digits", approve(w, digest, 31), -ERR_FINGERPRINT);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM workloads WHERE approved_by IS NOT NULL"),
                     0);
    fsm_must(w, approve(w, digest, 32));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM workloads WHERE approved_by IS NOT NULL"),
                     1);
}

/* --- a manifest on its way --- */

#define M1 "{\"run\":[\"/bin/sleep\",\"1\"]}"
#define M2 "{\"run\":[\"/bin/sleep\",\"2\"]}"
#define M3 "{\"run\":[\"/bin/sleep\",\"3\"]}"

static const char *place = "all";

static int roll(struct fsm_world *w, uint32_t number, const char *manifest, uint64_t at_most)
{
    return fsm_do(w, CMD_WORKLOAD_APPLY,
                  &(struct workload_apply){.workload_id = fsm_fake_id(7, number),
                                           .name = blob_str("box"),
                                           .manifest = blob_str(manifest),
                                           .nodes = FSM_LIST(place),
                                           .rollout = true,
                                           .at_most = at_most});
}

static int step(struct fsm_world *w, uint32_t number, struct uuid node, const char *status)
{
    struct cmd c = fsm_envelope(w, CMD_ROLLOUT_STEP);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    return fsm_do_cmd(w, c,
                      &(struct rollout_step){.rollout_id = fsm_fake_id(7, number),
                                             .node_id = node,
                                             .status = blob_str(status)});
}

static int back(struct fsm_world *w, uint32_t number, uint64_t at_most)
{
    return fsm_do(w, CMD_ROLLOUT_START,
                  &(struct rollout_start){.rollout_id = fsm_fake_id(7, number),
                                          .back = true,
                                          .workload_id = fsm_fake_id(6, 1),
                                          .at_most = at_most});
}

static int64_t has(struct fsm_world *w, const char *where)
{
    char sql[400];
    (void)snprintf(sql, sizeof sql, "SELECT count(*) FROM %s", where);
    return fsm_count(w, sql);
}

/* The leader had asked for it before it saw what people want. */
static void test_a_step_that_was_on_its_way_does_not_undo_what_people_said(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2"), n3 = fsm_make_node(w, 3, "n3");
    fsm_must(w, apply(w, M1));
    fsm_must(w, roll(w, 1, M2, 0));
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, fsm_do(w, CMD_ROLLOUT_SET,
                       &(struct rollout_set){.paused = true, .workload_id = fsm_fake_id(6, 1)}));
    fsm_check_refused(w, "another one while it is paused", step(w, 1, n3, "told"), -ERR_CONFLICT);
    fsm_check_refused(w, "done while it is paused", step(w, 1, UUID_NIL, "done"), -ERR_CONFLICT);
    fsm_must(w, step(w, 1, n2, "done")); /* how it is there is a fact */
    fsm_must(w, step(w, 1, n2, "told")); /* not well any more */
    fsm_must(w, back(w, 2, 0));
    fsm_check_refused(w, "another one on the way back", step(w, 1, n3, "told"), -ERR_CONFLICT);
    fsm_check_refused(w, "done on the way back", step(w, 1, UUID_NIL, "done"), -ERR_CONFLICT);
    assert_int_equal(has(w, "workloads WHERE manifest = '" M1 "'"), 1);
    fsm_must(w, step(w, 1, n2, "back"));
    fsm_must(w, step(w, 1, UUID_NIL, "ended"));
}

static void test_as_many_at_once_as_people_say_are_never_none(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    fsm_must(w, apply(w, M1));
    fsm_must(w, roll(w, 1, M2, 10000));
    assert_int_equal(has(w, "rollouts WHERE at_most >= 4096"), 1);
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, back(w, 2, 20000));
    assert_int_equal(has(w, "rollouts WHERE back = 1 AND at_most >= 4096"), 1);
}

static void test_the_same_manifest_again_leaves_the_way_back(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    fsm_must(w, apply(w, M1));
    fsm_must(w, roll(w, 1, M2, 0));
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, roll(w, 2, M2, 0)); /* a script that runs twice */
    fsm_check_refused(w, "another one", roll(w, 3, M3, 0), -ERR_CONFLICT);
    fsm_must(w, step(w, 1, n2, "done"));
    fsm_must(w, step(w, 1, UUID_NIL, "done"));
    fsm_must(w, roll(w, 4, M2, 0));
    fsm_must(w, apply(w, M2));
    fsm_must(w, back(w, 5, 0));
    assert_int_equal(has(w, "rollouts WHERE status = 'running' AND manifest = '" M1 "'"), 1);
    fsm_must(w, apply(w, M2)); /* for all of them, at once */
    assert_int_equal(has(w, "rollouts"), 0);
}

static void test_privileges_on_their_way_are_approved_as_it_says(void **state)
{
    static const char said[] = "--digest ";
    struct fsm_world *w = *state;
    char digest[80];
    fsm_must(w, apply(w, M1));
    fsm_must(w, roll(w, 1, "{\"image\":\"nginx\",\"privileges\":[\"NET_ADMIN\"]}", 0));
    struct db_stmt *st = db_prepare(fsm_db(w->fsm), "SELECT detail FROM rollouts");
    assert_int_equal(db_step(st), 1);
    const char *at = strstr(db_col_text(st, "detail"), said);
    assert_non_null(at);
    (void)snprintf(digest, sizeof digest, "%s", at + sizeof said - 1);
    db_done(st);
    fsm_must(w, approve(w, digest, strcspn(digest, "`")));
    /* The audit has what was approved, and not what ran before. */
    assert_int_equal(has(w, "cluster_audit_events WHERE event_type = 'workload_approved' AND"
                            " details LIKE '%NET_ADMIN%' AND details LIKE '%digest%'"),
                     1);
}

/* The manifests of all workloads together have a limit, also by the way back. */
static void test_a_way_back_needs_room_for_the_manifest_before(void **state)
{
    struct fsm_world *w = *state;
    static char large[WORKLOAD_MANIFEST_MAX];
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    (void)snprintf(large, sizeof large, "{\"run\":[\"/bin/echo\",\"%0*d\"]}", 3900, 0);
    fsm_must(w, apply(w, large));
    fsm_must(w, roll(w, 1, M2, 0));
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, step(w, 1, n2, "done"));
    fsm_must(w, step(w, 1, UUID_NIL, "done"));
    for (uint32_t i = 2, rc = 0; rc == 0; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "box%u", i);
        rc = (uint32_t)-fsm_do(w, CMD_WORKLOAD_APPLY,
                               &(struct workload_apply){.workload_id = fsm_fake_id(6, i),
                                                        .name = blob_str(name),
                                                        .manifest = blob_str(large),
                                                        .nodes = FSM_LIST("all")});
        assert_in_range(i, 2, 100);
    }
    fsm_check_refused(w, "the way back", back(w, 5, 0), -ERR_TOO_LARGE);
    assert_int_equal(has(w, "rollouts WHERE status = 'done'"), 1);
}

/* Nobody has it any more, so nobody has to leave it. */
static void test_a_manifest_whose_nodes_went_keeps_no_other_away(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    place = "role:relay-node";
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(5, 1),
                                             .node_id = n2,
                                             .role = blob_str("relay-node")}));
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_APPLY,
                       &(struct workload_apply){.workload_id = fsm_fake_id(6, 1),
                                                .name = blob_str("box"),
                                                .manifest = blob_str(M1),
                                                .nodes = FSM_LIST(place)}));
    fsm_must(w, roll(w, 1, M2, 0));
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, fsm_do(w, CMD_ROLE_UNASSIGN,
                       &(struct role_unassign){.node_id = n2, .role = blob_str("relay-node")}));
    fsm_must(w, back(w, 2, 0));
    assert_int_equal(has(w, "rollouts WHERE status = 'ended'"), 1);
    fsm_must(w, roll(w, 3, M3, 0));
    place = "all";
}

/* --- root --- */

#define ROOT "{\"run\":[\"/bin/sleep\",\"1\"],\"user\":\"root\"}"
#define ROOT_2 "{\"run\":[\"/bin/sleep\",\"2\"],\"user\":\"root\"}"
#define UNAPPROVED "workloads WHERE digest IS NOT NULL AND approved_by IS NULL"

static void test_root_and_host_mounts_need_approval(void **state)
{
    static const struct {
        const char *manifest;
        int64_t unapproved;
    } cases[] = {{ROOT, 1},
                 {"{\"run\":[\"x\"],\"user\":\"\\u0072oot\"}", 1},
                 {"{\"run\":[\"x\"],\"user\":\"www\",\"user\":\"root\"}", 1},
                 {"{\"run\":[\"x\"],\"user\":\"root\",\"image\":null}", 1},
                 {"{\"run\":[\"x\"],\"user\":\"www\"}", 0},
                 {"{\"image\":\"nginx\",\"user\":\"root\"}", 0},
                 {"{\"image\":\"nginx\",\"mounts\":[\"/etc:/host\"]}", 1},
                 {M1, 0}};
    struct fsm_world *w = *state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fsm_must(w, apply(w, cases[i].manifest));
        assert_int_equal(has(w, UNAPPROVED), cases[i].unapproved);
    }
    fsm_must(w, roll(w, 1, ROOT, 0));
    assert_int_equal(has(w, "rollouts WHERE status = 'unapproved'"), 1);
}

static void upgrade_with_root_workload(struct fsm_world *w)
{
    fsm_world_raise_to(w, LEVEL_29);
    fsm_must(w, apply(w, ROOT));
    fsm_world_raise(w);
    fsm_must(w, apply(w, ROOT));
    assert_int_equal(has(w, "workloads WHERE digest IS NULL AND applied_by IS NULL"), 1);
}

static void test_root_workload_from_before_the_upgrade_runs_until_its_manifest_changes(void **state)
{
    struct fsm_world *w = *state;
    upgrade_with_root_workload(w);
    fsm_must(w, apply(w, ROOT_2));
    assert_int_equal(has(w, UNAPPROVED), 1);
    fsm_must(w, apply(w, ROOT));
    assert_int_equal(has(w, UNAPPROVED), 1);
}

static void test_root_workload_from_before_the_upgrade_needs_approval_on_other_nodes(void **state)
{
    struct fsm_world *w = *state;
    upgrade_with_root_workload(w);
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_APPLY,
                       &(struct workload_apply){.workload_id = fsm_fake_id(6, 2),
                                                .name = blob_str("box"),
                                                .manifest = blob_str(ROOT),
                                                .nodes = FSM_LIST("seed")}));
    assert_int_equal(has(w, UNAPPROVED), 1);
}

#define BOX "{\"privileges\": [\"NET_RAW\", \"NET_ADMIN\"], \"image\": \"x\", \"stop_timeout\": \"60s\"}"
#define BOX_RESPELLED \
    "{\"image\":\"x\",\"privileges\":[\"CAP_NET_ADMIN\",\"NET_RAW\"],\"restart\":\"always\",\"stop_timeout\":\"1m\"}"

static void test_respelled_manifest_keeps_its_bytes_and_approval_from_level_30(void **state)
{
    struct fsm_world *w = *state;
    char digest[80];
    fsm_world_raise_to(w, LEVEL_29);
    fsm_must(w, apply(w, BOX_RESPELLED));
    fsm_must(w, apply(w, BOX));
    assert_string_equal(fsm_doc_text(w, "manifest"), BOX);
    (void)snprintf(digest, sizeof digest, "%s", fsm_doc_text(w, "digest"));
    fsm_must(w, approve(w, digest, 32));

    fsm_world_raise(w);
    fsm_must(w, apply(w, BOX_RESPELLED));
    assert_string_equal(fsm_doc_text(w, "manifest"), BOX);
    assert_string_equal(fsm_doc_text(w, "digest"), digest);
    assert_int_equal(has(w, UNAPPROVED), 0);
    fsm_must(w, apply(w, "{\"image\": \"x\", \"privileges\": [\"NET_ADMIN\"]}"));
    assert_int_equal(has(w, UNAPPROVED), 1);
}

static void test_respelled_manifest_continues_its_rollout(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    fsm_must(w, apply(w, M1));
    fsm_must(w, roll(w, 1, M2, 0));
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, roll(w, 2, "{\"restart\": \"always\", \"run\": [\"/bin/sleep\", \"2\"]}", 0));
    assert_int_equal(has(w, "rollouts WHERE manifest = '" M2 "'"), 1);
}

/* --- batches, history and rolling restarts --- */

static int apply_two(struct fsm_world *w, const char *second_name, const char *second_placement)
{
    struct workload_apply_batch b = {.batch_id = fsm_fake_id(8, 1)};
    const char *const texts[3][2] = {
        {"box", second_name}, {M2, M3}, {"[\"all\"]", second_placement}};
    struct mp_list *const lists[] = {&b.names, &b.manifests, &b.placements};
    struct buf storage[3];
    for (size_t i = 0; i < 3; i++) {
        struct mp_writer out;
        buf_init(&storage[i], 1024);
        mp_writer_init(&out, &storage[i]);
        mp_put_str(&out, texts[i][0]);
        mp_put_str(&out, texts[i][1]);
        *lists[i] = (struct mp_list){.count = 2, .raw = buf_blob(&storage[i])};
    }
    const int rc = fsm_do(w, CMD_WORKLOAD_APPLY_BATCH, &b);
    for (size_t i = 0; i < 3; i++) {
        buf_fini(&storage[i]);
    }
    return rc;
}

static int revert(struct fsm_world *w, uint64_t revision)
{
    return fsm_do(
        w, CMD_WORKLOAD_REVERT,
        &(struct workload_revert){.workload_id = fsm_fake_id(6, 1), .revision = revision});
}

static int stop(struct fsm_world *w)
{
    return fsm_do(w, CMD_WORKLOAD_SET,
                  &(struct workload_set){.workload_id = fsm_fake_id(6, 1), .stopped = true});
}

static int restart_rolling(struct fsm_world *w, uint32_t number)
{
    return fsm_do(w, CMD_WORKLOAD_ROLLING_RESTART,
                  &(struct workload_rolling_restart){.workload_id = fsm_fake_id(6, 1),
                                                     .rollout_id = fsm_fake_id(7, number)});
}

static void test_refused_manifest_undoes_its_batch(void **state)
{
    struct fsm_world *w = *state;
    fsm_must(w, apply(w, M1));
    assert_int_equal(apply_two(w, "two", "[\"nowhere\"]"), -ERR_NOT_FOUND);
    assert_memory_equal(fsm_doc_text(w, "detail"), "workload two: ", 14);
    assert_int_equal(apply_two(w, "box", "[\"all\"]"), -ERR_INVALID);
    assert_int_equal(apply_two(w, "two", "[]"), -ERR_INVALID);
    assert_int_equal(apply_two(w, "two", "[\"all\""), -ERR_INVALID);
    assert_int_equal(has(w, "workloads WHERE manifest <> '" M1 "'"), 0);
    assert_int_equal(has(w, "workload_revisions"), 1);
    fsm_must(w, apply_two(w, "two", "[\"all\"]"));
    assert_int_equal(has(w, "workloads WHERE manifest <> '" M1 "'"), 2);
}

static void test_unchanged_manifest_leaves_a_workload_stopped_from_level_30(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    fsm_must(w, apply(w, M1));
    fsm_must(w, stop(w));
    fsm_must(w, apply(w, M1));
    assert_string_equal(fsm_doc_text(w, "desired"), "running");
    fsm_world_raise(w);
    fsm_must(w, stop(w));
    fsm_must(w, apply(w, M1));
    assert_string_equal(fsm_doc_text(w, "desired"), "stopped");
    fsm_must(w, apply(w, M2));
    assert_string_equal(fsm_doc_text(w, "desired"), "running");
    /* The manifest from before the upgrade is the first revision. */
    fsm_must(w, revert(w, 0));
    assert_string_equal(fsm_doc_text(w, "manifest"), M1);
}

static void test_history_is_bounded_and_ends_with_its_workload(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2");
    fsm_must(w, apply(w, M1));
    assert_int_equal(revert(w, 0), -ERR_NOT_FOUND);
    fsm_must(w, roll(w, 1, M2, 0));
    assert_int_equal(revert(w, 0), -ERR_CONFLICT);
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, step(w, 1, n2, "done"));
    assert_int_equal(has(w, "workload_revisions"), 1);
    fsm_must(w, step(w, 1, UUID_NIL, "done"));
    assert_int_equal(has(w, "workload_revisions WHERE cause = 'rollout' AND changed = 'run'"), 1);
    for (int i = 0; i < WORKLOAD_REVISIONS_KEPT; i++) {
        fsm_must(w, revert(w, 0));
        assert_string_equal(fsm_doc_text(w, "manifest"), i % 2 == 0 ? M1 : M2);
    }
    assert_int_equal(has(w, "workload_revisions"), WORKLOAD_REVISIONS_KEPT);
    assert_int_equal(revert(w, 2), -ERR_NOT_FOUND);
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_DELETE,
                       &(struct workload_delete){.workload_id = fsm_fake_id(6, 1)}));
    assert_int_equal(has(w, "workload_revisions"), 0);
}

static void test_revert_obeys_approval_and_the_signature_policy(void **state)
{
    struct fsm_world *w = *state;
    char digest[80];
    fsm_must(w, apply(w, ROOT));
    (void)snprintf(digest, sizeof digest, "%s", fsm_doc_text(w, "digest"));
    fsm_must(w, approve(w, digest, 32));
    fsm_must(w, apply(w, M1));
    fsm_must(w, revert(w, 0));
    assert_int_equal(has(w, UNAPPROVED), 1);
    assert_int_equal(restart_rolling(w, 1), -ERR_CONFLICT);
    fsm_must(w, apply(w, "{\"image\":\"x@sha256:"
                         "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"}"));
    fsm_request_must(w, "cluster.update", "", "{\"workloads\":\"signed\"}");
    assert_int_equal(revert(w, 2), -ERR_DENIED);
    assert_string_equal(fsm_doc_text(w, "reason"), "workload_not_signed");
}

static void test_rolling_restart_restarts_each_node_once_and_keeps_the_manifest(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n2 = fsm_make_node(w, 2, "n2"), n3 = fsm_make_node(w, 3, "n3");
    fsm_must(w, apply(w, M1));
    fsm_must(w, restart_rolling(w, 1));
    assert_int_equal(restart_rolling(w, 2), -ERR_CONFLICT);
    fsm_must(w, step(w, 1, n2, "told"));
    fsm_must(w, step(w, 1, n2, "done"));
    fsm_must(w, step(w, 1, n2, "told")); /* no longer ready */
    fsm_must(w, apply(w, M1));           /* a periodic apply does not end the restart */
    fsm_must(w, step(w, 1, n3, "told"));
    fsm_must(w, step(w, 1, UUID_NIL, "done"));
    assert_int_equal(has(w, "workload_node_starts WHERE starts = 1"), 2);
    assert_int_equal(has(w, "workloads WHERE applied_by IS NOT NULL"), 1);
    assert_int_equal(has(w, "workload_revisions"), 1);
    assert_int_equal(back(w, 3, 0), -ERR_NOT_FOUND);
    fsm_must(w, roll(w, 4, M2, 0));
    assert_int_equal(restart_rolling(w, 5), -ERR_CONFLICT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_privileges_are_approved_by_as_many_digits_as_nobody_can_forge),
        FSM_TEST_RAISED(test_a_step_that_was_on_its_way_does_not_undo_what_people_said),
        FSM_TEST_RAISED(test_as_many_at_once_as_people_say_are_never_none),
        FSM_TEST_RAISED(test_the_same_manifest_again_leaves_the_way_back),
        FSM_TEST_RAISED(test_privileges_on_their_way_are_approved_as_it_says),
        FSM_TEST_RAISED(test_a_way_back_needs_room_for_the_manifest_before),
        FSM_TEST_RAISED(test_a_manifest_whose_nodes_went_keeps_no_other_away),
        FSM_TEST_RAISED(test_root_and_host_mounts_need_approval),
        FSM_TEST(test_root_workload_from_before_the_upgrade_runs_until_its_manifest_changes),
        FSM_TEST(test_respelled_manifest_keeps_its_bytes_and_approval_from_level_30),
        FSM_TEST_RAISED(test_respelled_manifest_continues_its_rollout),
        FSM_TEST(test_root_workload_from_before_the_upgrade_needs_approval_on_other_nodes),
        FSM_TEST_RAISED(test_refused_manifest_undoes_its_batch),
        FSM_TEST(test_unchanged_manifest_leaves_a_workload_stopped_from_level_30),
        FSM_TEST_RAISED(test_history_is_bounded_and_ends_with_its_workload),
        FSM_TEST_RAISED(test_revert_obeys_approval_and_the_signature_policy),
        FSM_TEST_RAISED(test_rolling_restart_restarts_each_node_once_and_keeps_the_manifest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
