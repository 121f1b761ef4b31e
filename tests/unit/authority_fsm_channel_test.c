/* Channels, pins and the exits of rollouts, through API requests to the state machine. */
#include "lib/release_fleet.h"

/* --- scenarios; expect_installed lists seed, lab1, edge1, prod1 and plain1 --- */

static void test_promotion_upgrades_the_followers_of_each_channel(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 5);
    MUST(&f, "rollout.start", "", "{\"release\":\"1.1\"}");
    expect_installed(&f, "1.1 1.1 1.1 1.1 1.1");
    MUST(&f, "channel.follow", "lab", "{\"channel\":\"candidate\"}");
    MUST(&f, "channel.follow", "prod", "{\"channel\":\"stable\"}");
    MUST(&f, "release.promote", "1.2", "{}");
    expect_installed(&f, "1.1 1.2 1.2 1.1 1.1");
    MUST(&f, "channel.follow", "edge", "{\"channel\":\"current\"}");
    expect_installed(&f, "1.1 1.2 1.1 1.1 1.1");
    MUST(&f, "release.promote", "candidate", "{}");
    expect_installed(&f, "1.1 1.2 1.2 1.1 1.1");
    MUST(&f, "release.promote", "1.2", "{}");
    expect_installed(&f, "1.1 1.2 1.2 1.2 1.1");
    expect_refusal(&f, request(&f, "release.promote", "1.2", "{}"), "release_already_stable");

    /* A cluster rollout moves neither the followers nor the channels. */
    MUST(&f, "rollout.start", "", "{\"release\":\"1.5\"}");
    expect_installed(&f, "1.5 1.2 1.2 1.2 1.5");
    assert_string_equal(channel_of(&f, "1.5"), "");
    /* The followers of the empty candidate channel do not fall behind. */
    MUST(&f, "release.channel", "1.4", "{\"channel\":\"current\"}");
    expect_installed(&f, "1.5 1.4 1.4 1.2 1.5");
    MUST(&f, "channel.unfollow", "prod", "{}");
    expect_installed(&f, "1.5 1.4 1.4 1.5 1.5");
    assert_string_equal(status_of(&f, "channel:stable"), "ended");
    fleet_fini(&f);
}

static void test_a_bad_candidate_halts_its_channel_and_is_not_promoted(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 3);
    MUST(&f, "channel.follow", "lab", "{\"channel\":\"candidate\"}");
    MUST(&f, "release.promote", "1.2", "{}");
    expect_installed(&f, "- 1.2 1.2 - -");
    MUST(&f, "release.promote", BAD_VERSION, "{}");
    expect_installed(&f, "- 1.2 - - -");
    assert_int_equal(fsm_exists(rollouts_halted_in_scopes(fsm_db(f.w.fsm))), 1);
    expect_refusal(&f, request(&f, "release.promote", BAD_VERSION, "{}"), "release_rollout_halted");
    MUST(&f, "rollout.back", "", "{\"channel\":\"candidate\"}");
    expect_installed(&f, "- 1.2 1.2 - -");
    assert_string_equal(channel_of(&f, "1.2"), "candidate");
    fleet_fini(&f);
}

static void test_a_pin_works_while_the_cluster_rollout_is_halted(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 3);
    MUST(&f, "rollout.start", "", "{\"release\":\"" BAD_VERSION "\"}");
    settle(&f);
    MUST(&f, "release.pin", "1.1", "{\"node\":\"prod1\"}");
    expect_installed(&f, "- - - 1.1 -");
    assert_string_equal(status_of(&f, ""), "halted");
    /* The earlier release has the earlier row, and takes the candidate channel from the later one. */
    MUST(&f, "rollout.start", "", "{\"release\":\"1.2\"}");
    expect_installed(&f, "1.2 1.2 1.2 1.1 1.2");
    MUST(&f, "rollout.unpin", "prod1", "{}");
    expect_installed(&f, "1.2 1.2 1.2 1.2 1.2");

    MUST(&f, "release.block", "1.1", "{}");
    expect_refusal(&f, request(&f, "release.pin", "1.1", "{\"node\":\"lab1\"}"), "release_blocked");
    MUST(&f, "release.unblock", "1.1", "{}");
    MUST(&f, "release.pin", "1.1", "{\"node\":\"lab1\"}");
    MUST(&f, "node.revoke", "lab1", "{\"reason\":\"retired\"}");
    assert_int_equal(fsm_count(&f.w, "SELECT count(*) FROM rollouts WHERE status <> 'ended'"), 1);
    fleet_fini(&f);
}

static void test_resuming_again_tolerates_no_more_failures(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 3);
    MUST(&f, "rollout.start", "", "{\"release\":\"" BAD_VERSION "\",\"failures\":1}");
    settle(&f);
    for (int i = 0; i < 3; i++) {
        MUST(&f, "rollout.resume", "", "{}");
        MUST(&f, "rollout.pause", "", "{}");
        assert_int_equal(fsm_count(&f.w, "SELECT failures FROM rollouts"), 3);
    }
    fleet_fini(&f);
}

static void test_a_failed_rollback_halts_and_resumes_after_signing_again(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 1);
    fsm_must(&f.w, add_release(&f, 2, 1, 0));
    MUST(&f, "rollout.start", "", "{\"release\":\"1.2\"}");
    settle(&f);
    MUST(&f, "rollout.start", "", "{\"release\":\"1.1\"}");
    settle(&f);
    MUST(&f, "rollout.back", "", "{}");
    register_keys(&f, 1); /* The signer of 1.2 is out. */
    assert_true(mp_find(buf_blob(&f.w.doc), "warnings").len > 0);
    while (lead_once(&f, false)) {
    }
    assert_string_equal(status_of(&f, ""), "halted");
    expect_refusal(&f, request(&f, "rollout.resume", "", "{}"), "release_signatures_outdated");
    expect_refusal(&f, request(&f, "rollout.back", "", "{}"), "release_signatures_outdated");
    fsm_must(&f.w, add_release(&f, 2, 0, 0));
    MUST(&f, "rollout.resume", "", "{}");
    expect_installed(&f, "1.2 1.2 1.2 1.2 1.2");
    fleet_fini(&f);
}

static void test_the_new_root_signs_the_same_list_of_keys(void **state)
{
    struct fleet f;
    (void)state;
    fleet_init(&f, 1);
    register_keys(&f, 1);
    rotate_root(&f);
    rotate_root(&f);
    expect_refusal(&f, request(&f, "rollout.start", "", "{\"release\":\"1.1\"}"),
                   "release_keys_outdated");
    expect_refusal(&f, sign_keys(&f, f.keys_seq - 1, 2), "release_keys_stale");
    expect_refusal(&f, sign_keys(&f, f.keys_seq, 2), "release_keys_stale");
    fsm_must(&f.w, sign_keys(&f, f.keys_seq, 1));
    MUST(&f, "rollout.start", "", "{\"release\":\"1.1\"}");
    fleet_fini(&f);
}

static void test_setting_the_time_back_hides_no_rollout_and_revives_no_login(void **state)
{
    struct fleet f;
    struct admin job;
    (void)state;
    fleet_init(&f, 2);
    admin_make(&f.w, 1, "job", "auditor", "", &job);
    const int64_t true_ms = f.w.now_ms;
    assert_int_equal(db_run(db_prepare(fsm_db(f.w.fsm), "UPDATE admin_devices SET expires_at ="
                                                        " created_at + 12 * 3600000")),
                     0);
    /* The user becomes a service account, whose logins end when it is disabled. */
    MUST(&f, "user.code", "job", "{\"code_hash\":\"%064d\"}", 7);
    assert_int_equal(db_run(db_prepare(fsm_db(f.w.fsm), "UPDATE admin_login_codes SET robot = 1")),
                     0);
    f.w.now_ms += FSM_HOUR;
    MUST(&f, "rollout.start", "", "{\"release\":\"1.1\"}");
    MUST(&f, "user.disable", "job", "{\"reason\":\"incident\"}");
    fsm_must(&f.w,
             apply_as(&f, ACTOR_SYSTEM, CMD_CLOCK_SET, &(struct clock_set){.to_ms = true_ms + 10}));
    f.w.now_ms = true_ms + 20;
    assert_true(fsm_count(&f.w, "SELECT max(expires_at) FROM admin_devices") < f.w.now_ms);
    MUST(&f, "rollout.start", "", "{\"release\":\"1.2\"}");
    MUST(&f, "rollout.pause", "", "{}");
    assert_string_equal(fsm_doc_text(&f.w, "version"), "1.2");
    pki_key_free(job.key);
    fleet_fini(&f);
}

static void test_a_rollout_halts_when_it_stalls(void **state)
{
    const struct rollout_rule rule = {.at_most = 5};
    struct rollout_node nodes[] = {{.ring = 0}, {.ring = RING_REST, .heard = true}};
    struct rollout_progress p = {.idle_ms = 22 * 60000, .window_ms = 40000, .watch_ms = 120000};
    struct rollout_next next;
    (void)state;
    assert_null(rollout_dead_end(nodes, 2, &rule, &p));
    p.idle_ms++;
    assert_non_null(rollout_dead_end(nodes, 2, &rule, &p));
    /* A pinned node that is offline upgrades when it returns. */
    p.scoped = nodes[1].left_out = true;
    assert_null(rollout_dead_end(nodes, 2, &rule, &p));
    /* Rollouts of different scopes never upgrade two authorities at once. */
    nodes[0] = (struct rollout_node){.ring = RING_LEADER, .heard = true, .authority = true};
    nodes[1].authority = nodes[1].busy = true;
    rollout_next(nodes, 2, &rule, &next);
    assert_int_equal(next.what, NEXT_WAIT);
    nodes[1].busy = false;
    rollout_next(nodes, 2, &rule, &next);
    assert_int_equal(next.what, NEXT_TELL);
}

static struct uuid first_source(struct fleet *f, uint32_t node)
{
    struct fsm_fake fake;
    struct config_release release;
    struct config_peer peer;
    struct mp_reader r;
    struct cut cut;
    fsm_fake(node, &fake);
    cut_init(&cut);
    assert_int_equal(cut_node(fsm_db(f->w.fsm), fsm_level(f->w.fsm), &fake.id, &cut), 0);
    assert_int_equal(msg_decode(&config_release_desc, MSG_LENIENT, cut.body.release, &release), 0);
    assert_int_equal(release.sources.count, RELEASE_SOURCES_MAX);
    mp_reader_init(&r, release.sources.raw);
    assert_int_equal(msg_decode(&config_peer_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &peer),
                     0);
    cut_fini(&cut);
    return peer.node_id;
}

static void test_nodes_ask_the_nearest_of_many_caches_first(void **state)
{
    struct fleet f;
    struct uuid caches[12];
    (void)state;
    fleet_init(&f, 1);
    MUST(&f, "rollout.start", "", "{\"release\":\"1.1\"}");
    settle(&f);
    for (uint32_t i = 0; i < ARRAY_SIZE(caches); i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "cache%u", i);
        caches[i] = fsm_make_node(&f.w, 20 + i, name);
        assert_int_equal(
            db_run(db_prepare(fsm_db(f.w.fsm),
                              "UPDATE node_capabilities SET capability = 'can_run_update_cache' "
                              "WHERE capability = 'can_accept_client_ingress'")),
            0);
        MUST(&f, "role.assign", "", "{\"node\":\"%s\",\"role\":\"update-cache\"}", name);
        MUST(&f, "node.mesh", name, "{\"region\":\"region%u\"}", i);
    }
    assert_int_equal(
        db_run(db_prepare(fsm_db(f.w.fsm), "UPDATE nodes SET address = '192.0.2.1:7400'")), 0);
    MUST(&f, "node.group", "cache9", "{\"group\":\"lab\"}");
    struct uuid first = first_source(&f, 2);
    assert_true(uuid_equal(&first, &caches[9]));
    for (uint32_t i = 0; i < ARRAY_SIZE(caches); i++) {
        const char *index = "SELECT config_index FROM nodes WHERE name = 'lab1'";
        const int64_t before = fsm_count(&f.w, index);
        MUST(&f, "node.mesh", "lab1", "{\"region\":\"region%u\"}", i);
        assert_true(fsm_count(&f.w, index) > before);
        first = first_source(&f, 2);
        assert_true(uuid_equal(&first, &caches[i]));
    }
    fleet_fini(&f);
}

/* --- random sequences --- */

#define PICK(rng, list) (list)[prng_below(rng, ARRAY_SIZE(list))]

enum action {
    DO_ADD,
    DO_START,
    DO_PAUSE,
    DO_RESUME,
    DO_BACK,
    DO_CANCEL,
    DO_BLOCK,
    DO_UNBLOCK,
    DO_PIN,
    DO_HOLD,
    DO_UNPIN,
    DO_FOLLOW,
    DO_UNFOLLOW,
    DO_PROMOTE,
    DO_CHANNEL,
    DO_MOVE,
    DO_KEYS,
    DO_ROTATE,
    DO_OUTAGE,
    ACTIONS
};

static int rotate_like_the_cli(struct fleet *f, struct prng *rng)
{
    rotate_root(f);
    /* The command may be interrupted before it signs the release keys again. */
    return prng_below(rng, 4) == 0 ? 0 : sign_keys(f, f->keys_seq, f->keys_count);
}

static int act(struct fleet *f, struct prng *rng, enum action action)
{
    char version[16], scope[32] = "";
    const unsigned minor = 1 + (unsigned)prng_below(rng, VERSIONS);
    const char *node = PICK(rng, node_names), *group = PICK(rng, group_names);
    const char *channel = PICK(rng, channel_names);
    (void)snprintf(version, sizeof version, "1.%u", minor);
    if (prng_below(rng, 3) == 0) {
        (void)snprintf(scope, sizeof scope, "\"channel\":\"%s\"", channel);
    }
    switch (action) {
        case DO_ADD:
            return add_release(f, minor, (unsigned)prng_below(rng, 2),
                               minor == VERSIONS ? FIRST_NUMBER + 2 : 0);
        case DO_START:
            return request(f, "rollout.start", "", "{\"release\":\"%s\",\"failures\":%u%s%s}",
                           version, (unsigned)prng_below(rng, 2) * 9, scope[0] == '\0' ? "" : ",",
                           scope);
        case DO_PAUSE:
            return request(f, "rollout.pause", "", "{%s}", scope);
        case DO_RESUME:
            return request(f, "rollout.resume", "", "{%s}", scope);
        case DO_BACK:
            return request(f, "rollout.back", "", "{%s}", scope);
        case DO_CANCEL:
            return request(f, "rollout.cancel", "", "{%s}", scope);
        case DO_BLOCK:
            return request(f, "release.block", version, "{}");
        case DO_UNBLOCK:
            return request(f, "release.unblock", version, "{}");
        case DO_PIN:
            return request(f, "release.pin", version, "{\"node\":\"%s\"}", node);
        case DO_HOLD:
            return request(f, "rollout.pin", node, "{}");
        case DO_UNPIN:
            return request(f, "rollout.unpin", node, "{}");
        case DO_FOLLOW:
            return request(f, "channel.follow", group, "{\"channel\":\"%s\"}", channel);
        case DO_UNFOLLOW:
            return request(f, "channel.unfollow", group, "{}");
        case DO_PROMOTE:
            return request(f, "release.promote", version, "{}");
        case DO_CHANNEL:
            return request(f, "release.channel", version, "{\"channel\":\"%s\"}", channel);
        case DO_MOVE:
            return request(f, "node.group", node, "{\"group\":\"%s\"}", group);
        case DO_KEYS:
            register_keys(f, (unsigned)(prng_below(rng, 6) + 1) / 2);
            return 0;
        case DO_ROTATE:
            return rotate_like_the_cli(f, rng);
        case DO_OUTAGE:
            f->offline = prng_below(rng, 2) == 0 ? node : "";
            return 0;
        case ACTIONS:
            break;
    }
    return -ERR_INVALID;
}

static void check_invariants(struct fleet *f, uint64_t seed)
{
    /* clang-format off */
    static const char *const violations[] = {
        /* A scope has two rollouts, or its rollout is not its last. */
        "SELECT count(*) FROM rollouts o WHERE status <> 'ended' AND id IS NOT ("
        ROLLOUT_LAST_OF(ROLLOUT_SCOPE_OF("o.id")) ")",
        /* A blocked release is on its way, or in a channel. */
        "SELECT count(*) FROM releases r WHERE blocked AND (channel IS NOT NULL OR id IN (SELECT"
        " release_id FROM rollouts WHERE status IN ('running', 'paused', 'done') UNION SELECT"
        " release_id FROM node_releases WHERE status IN ('told', 'trying')))",
        /* A rollout outlives its pin or its followers. */
        "SELECT count(*) FROM rollouts o JOIN rollout_places p ON p.rollout_id = o.id AND p.ring = -1"
        " WHERE o.status <> 'ended' AND p.ref NOT IN (SELECT node_id FROM rollout_pins UNION SELECT"
        " channel FROM group_channels)"};
    /* clang-format on */
    for (size_t i = 0; i < ARRAY_SIZE(violations); i++) {
        if (fsm_count(&f->w, violations[i]) != 0) {
            fail_msg("seed %llu violates: %s", (unsigned long long)seed, violations[i]);
        }
    }
}

/* Leaves every open rollout with the commands that need no release and no key, and then upgrades all nodes. */
static void take_the_exits(struct fleet *f)
{
    f->offline = "";
    settle(f);
    /* Only a channel without nodes may still be waiting. */
    assert_int_equal(fsm_count(&f->w, ROLLOUT_WITH_FOLLOWERS
                               "SELECT count(*) FROM rollouts o WHERE"
                               " status = 'running' AND " ROLLOUT_SCOPE_OF(
                                   "o.id") " IN (SELECT ''"
                                           " UNION SELECT " ROLLOUT_NODE_SCOPE
                                           " FROM cluster_memberships m)"),
                     0);
    (void)request(f, "rollout.cancel", "", "{}"); /* The count below checks these results. */
    for (size_t i = 0; i < ARRAY_SIZE(channel_names); i++) {
        (void)request(f, "rollout.cancel", "", "{\"channel\":\"%s\"}", channel_names[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(node_names); i++) {
        MUST(f, "rollout.unpin", node_names[i], "{}");
    }
    assert_int_equal(
        fsm_count(&f->w, "SELECT count(*) FROM rollouts WHERE status IN (" ROLLOUT_OPEN ")"), 0);
    assert_false(rollout_holds_levels(f->w.fsm));

    register_keys(f, 1);
    fsm_must(&f->w, add_release(f, 9, 0, 0));
    MUST(f, "rollout.start", "", "{\"release\":\"1.9\"}");
    while (strcmp(channel_of(f, "1.9"), "stable") != 0) {
        MUST(f, "release.promote", "1.9", "{}");
    }
    expect_installed(f, "1.9 1.9 1.9 1.9 1.9");
}

static void test_no_sequence_ends_in_a_constraint_error_or_without_an_exit(void **state)
{
    unsigned succeeded[ACTIONS] = {0};
    const uint64_t seeds = test_full_size() ? 150 : 20;
    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct fleet f;
        struct prng rng;
        prng_seed(&rng, seed);
        fleet_init(&f, 4);
        for (uint64_t left = 10 + prng_below(&rng, 70); left > 0; left--) {
            const enum action action = (enum action)prng_below(&rng, ACTIONS);
            const int rc = act(&f, &rng, action);
            /* The leader refuses an unknown name without a log entry, and so without a document. */
            const char *reason = rc == 0 || f.w.doc.len == 0 ? "" : fsm_doc_text(&f.w, "reason");
            if (rc != 0 &&
                (f.w.doc.len == 0 ? rc != -ERR_NOT_FOUND
                                  : reason[0] == '\0' || strcmp(reason, "id_in_use") == 0)) {
                fail_msg("seed %llu: action %d fails with %s (%s)", (unsigned long long)seed,
                         action, err_text(rc), reason);
            }
            succeeded[action] += rc == 0;
            for (uint64_t steps = prng_below(&rng, 8); steps > 0; steps--) {
                (void)lead_once(&f, prng_below(&rng, 8) == 0);
            }
            check_invariants(&f, seed);
        }
        take_the_exits(&f);
        fleet_fini(&f);
    }
    for (size_t i = 0; i < ACTIONS; i++) {
        assert_true(succeeded[i] > 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_promotion_upgrades_the_followers_of_each_channel),
        cmocka_unit_test(test_a_bad_candidate_halts_its_channel_and_is_not_promoted),
        cmocka_unit_test(test_a_pin_works_while_the_cluster_rollout_is_halted),
        cmocka_unit_test(test_resuming_again_tolerates_no_more_failures),
        cmocka_unit_test(test_a_failed_rollback_halts_and_resumes_after_signing_again),
        cmocka_unit_test(test_the_new_root_signs_the_same_list_of_keys),
        cmocka_unit_test(test_setting_the_time_back_hides_no_rollout_and_revives_no_login),
        cmocka_unit_test(test_a_rollout_halts_when_it_stalls),
        cmocka_unit_test(test_nodes_ask_the_nearest_of_many_caches_first),
        cmocka_unit_test(test_no_sequence_ends_in_a_constraint_error_or_without_an_exit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
