/* The settings of the UDP gate: what holds up enforcement and the end of a rotation. */
#include "authority/nouns/membership/gate_settings.h"
#include "lib/fsm_request.h"

#include <setjmp.h>
#include <cmocka.h>

static struct gate_settings settings_of(struct fsm_world *w)
{
    struct gate_settings s;
    assert_int_equal(gate_settings_get(fsm_db(w->fsm), fsm_level(w->fsm), &s), 0);
    return s;
}

static void step(struct fsm_world *w, struct gate_step b)
{
    struct cmd c = fsm_envelope(w, CMD_GATE_STEP);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(w, fsm_do_cmd(w, c, &b));
}

static void create_key(struct fsm_world *w)
{
    w->now_ms += 1000;
    step(w, (struct gate_step){.first_key = blob_str("0123456789abcdef")});
}

static void confirm(struct fsm_world *w, uint32_t key)
{
    struct fsm_fake node;
    const struct gate_settings s = settings_of(w);
    fsm_fake(key, &node);
    step(w, (struct gate_step){.node_id = node.id, .key_id = blob_str(s.key_id)});
}

static int update(struct fsm_world *w, const char *json)
{
    return fsm_request(w, NULL, "cluster.update", "", json);
}

static void expect_refusal(struct fsm_world *w, const char *json, const char *reason)
{
    assert_int_not_equal(update(w, json), 0);
    assert_string_equal(fsm_doc_text(w, "reason"), reason);
}

#define ON "{\"gate\":\"on\"}"
#define OFF "{\"gate\":\"off\"}"
#define ROTATE "{\"gate\":\"rotate\"}"

static void test_enforcement_waits_for_nodes_and_for_tokens_that_are_still_needed(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_node(w, 2, "web1");
    const struct uuid token = fsm_make_token(w, 50, 1);
    expect_refusal(w, ON, "gate_key_missing");
    create_key(w);
    (void)fsm_make_token(w, 51, 1);
    confirm(w, 1);
    expect_refusal(w, ON, "gate_would_lock_out");
    char id[UUID_TEXT_MAX], expected[80];
    uuid_format(&token, id);
    (void)snprintf(expected, sizeof expected, "out node web1, join token %s:", id + strlen(id) - 8);
    assert_non_null(strstr(fsm_doc_text(w, "detail"), expected));
    confirm(w, 2);
    const struct uuid request = fsm_make_request(w, 3, "web2", 50); /* uses the token up */
    expect_refusal(w, ON, "gate_would_lock_out");
    fsm_must(w, fsm_do(w, CMD_JOIN_REJECT,
                       &(struct join_reject){.join_id = request, .reason = blob_str("no")}));
    fsm_must(w, update(w, ON));
    assert_true(settings_of(w).enforced);
}

static void test_a_refusal_counts_the_nodes_that_it_cannot_name(void **state)
{
    struct fsm_world *w = *state;
    for (uint32_t i = 2; i < 12; i++) {
        char name[NAME_MAX_BYTES + 1];
        (void)snprintf(name, sizeof name, "a%062u", i);
        (void)fsm_make_node(w, i, name);
    }
    create_key(w);
    expect_refusal(w, ON, "gate_would_lock_out");
    assert_non_null(strstr(fsm_doc_text(w, "detail"), " and 9 more"));
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "--force"));
    expect_refusal(w, "{\"gate\":\"open\"}", "gate_setting_invalid");
    expect_refusal(w, "{\"gate\":\"off\",\"force\":true}", "gate_setting_invalid");
    fsm_must(w, update(w, "{\"gate\":\"on\",\"force\":true}"));
    assert_true(settings_of(w).enforced);
}

static void test_a_rotation_ends_only_when_every_node_has_confirmed(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_node(w, 2, "web1");
    create_key(w);
    confirm(w, 2);
    const struct gate_settings before = settings_of(w);
    fsm_must(w, update(w, ROTATE));
    const struct gate_settings during = settings_of(w);
    assert_true(gate_key_equal(&during.previous, &before.key));
    assert_false(gate_key_equal(&during.key, &before.key));
    expect_refusal(w, ROTATE, "gate_rotation_open");
    confirm(w, 1);
    step(w, (struct gate_step){.enforce = false});
    assert_true(settings_of(w).rotating);
    confirm(w, 2);
    step(w, (struct gate_step){.enforce = false});
    assert_false(settings_of(w).rotating);
}

static void test_a_leader_can_neither_replace_the_key_nor_enforce_by_itself(void **state)
{
    struct fsm_world *w = *state;
    create_key(w);
    const struct gate_settings before = settings_of(w);
    step(w, (struct gate_step){.first_key = blob_str("fedcba9876543210"), .enforce = true});
    const struct gate_settings after = settings_of(w);
    assert_true(gate_key_equal(&after.key, &before.key));
    assert_false(after.enforced);
}

#define GATE_EVENTS(gate) \
    "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'gate_changed' AND details ->> 'gate' = '" gate "'"

static bool step_enforces(struct fsm_world *w)
{
    step(w, (struct gate_step){.enforce = false});
    return settings_of(w).enforced;
}

static void test_the_gate_turns_on_once_the_key_is_everywhere(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_node(w, 2, "web1");
    const struct uuid token = fsm_make_token(w, 50, 1);
    assert_false(step_enforces(w));
    create_key(w);
    confirm(w, 1);
    confirm(w, 2);
    assert_false(step_enforces(w));
    fsm_must(w, fsm_do(w, CMD_TOKEN_REVOKE, &(struct token_revoke){.token_id = token}));
    (void)fsm_make_node(w, 3, "web2");
    assert_false(step_enforces(w));
    confirm(w, 3);
    assert_true(step_enforces(w));
    assert_true(step_enforces(w));
    assert_int_equal(fsm_count(w, GATE_EVENTS("on")), 1);
    fsm_must(w, update(w, OFF));
    assert_false(step_enforces(w));
}

static void test_a_gate_that_was_turned_off_before_it_was_on_stays_off(void **state)
{
    struct fsm_world *w = *state;
    fsm_must(w, update(w, OFF));
    fsm_must(w, update(w, OFF));
    assert_int_equal(fsm_count(w, GATE_EVENTS("off")), 1);
    create_key(w);
    confirm(w, 1);
    assert_false(step_enforces(w));
}

static void test_level_32_neither_turns_the_gate_on_nor_records_off(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_32);
    create_key(w);
    confirm(w, 1);
    assert_false(step_enforces(w));
    assert_int_equal(update(w, OFF), -ERR_UNSUPPORTED);
    /* A leader of 0.4.0 commits it. */
    fsm_must(w, fsm_do(w, CMD_CLUSTER_UPDATE, &(struct cluster_update){.gate = blob_str("off")}));
    assert_int_equal(fsm_count(w, GATE_EVENTS("off")), 0);
    fsm_world_raise_to(w, LEVEL_GATE_BY_DEFAULT);
    assert_false(settings_of(w).enforced);
    assert_true(step_enforces(w));
}

static void test_a_gate_that_was_on_and_off_at_level_32_stays_off(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_32);
    create_key(w);
    confirm(w, 1);
    fsm_must(w, update(w, ON));
    fsm_must(w, update(w, OFF));
    fsm_must(w, update(w, OFF));
    fsm_world_raise_to(w, LEVEL_GATE_BY_DEFAULT);
    assert_false(step_enforces(w));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_enforcement_waits_for_nodes_and_for_tokens_that_are_still_needed),
        FSM_TEST_RAISED(test_a_refusal_counts_the_nodes_that_it_cannot_name),
        FSM_TEST_RAISED(test_a_rotation_ends_only_when_every_node_has_confirmed),
        FSM_TEST_RAISED(test_a_leader_can_neither_replace_the_key_nor_enforce_by_itself),
        FSM_TEST_RAISED(test_the_gate_turns_on_once_the_key_is_everywhere),
        FSM_TEST_RAISED(test_a_gate_that_was_turned_off_before_it_was_on_stays_off),
        FSM_TEST(test_level_32_neither_turns_the_gate_on_nor_records_off),
        FSM_TEST(test_a_gate_that_was_on_and_off_at_level_32_stays_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
