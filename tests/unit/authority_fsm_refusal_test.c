/* What the state stores of a refusal, and what the caller receives (decision 0100). */
#include "lib/fsm_people.h"

#include "authority/state/fsm_impl.h"

#include <setjmp.h>
#include <cmocka.h>

static void assert_stored_result(struct fsm_world *w, const char *key, const char *value)
{
    struct buf expected;
    struct mp_writer out;
    struct mp_doc d;
    buf_init(&expected, 1024);
    mp_writer_init(&out, &expected);
    mp_doc_begin(&out, &d);
    mp_doc_str(&out, &d, key, value);
    mp_doc_end(&out, &d);
    struct db_stmt *st = db_prepare(fsm_db(w->fsm),
                                    "SELECT doc FROM request_results ORDER BY seq DESC LIMIT 1");
    assert_int_equal(db_step(st), 1);
    assert_true(blob_equal(db_col_blob(st, "doc"), buf_blob(&expected)));
    db_done(st);
    buf_fini(&expected);
}

/* A key of the details of the last command_refused event. expected "": the key is absent. */
static void assert_audited(struct fsm_world *w, const char *path, const char *expected)
{
    char value[ERR_OLD_MAX];
    assert_int_equal(
        fsm_one_text(
            fsm_select(fsm_db(w->fsm),
                       "SELECT coalesce(json_extract(details, ?), '') FROM cluster_audit_events "
                       "WHERE event_type = 'command_refused' ORDER BY seq DESC LIMIT 1",
                       path),
            value, sizeof value),
        1);
    assert_string_equal(value, expected);
}

/* The node "seed" is an authority, so its revocation is refused. */
static struct node_revoke revoke_seed(void)
{
    return (struct node_revoke){.node_id = fsm_fake_id(1, 1), .reason = blob_str("retired")};
}

static void refuse(struct fsm_world *w, struct cmd c)
{
    const struct node_revoke body = revoke_seed();
    assert_int_equal(fsm_do_cmd(w, c, &body), -ERR_CONFLICT);
}

static void refuse_signed(struct fsm_world *w)
{
    const struct node_revoke body = revoke_seed();
    struct admin ops;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    assert_int_equal(as_admin(w, &ops, "/v1/nodes/seed/revoke?timeout=60000ms",
                              "{\"reason\":\"retired\"}", CMD_NODE_REVOKE, &body),
                     -ERR_CONFLICT);
    pki_key_free(ops.key);
}

static void test_level_29_stores_the_frozen_text(void **state)
{
    static const char frozen[] =
        "node seed is an authority: use `rap authority remove seed`, which revokes it";
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    refuse_signed(w);
    assert_string_equal(fsm_doc_text(w, "reason"), "node_is_authority");
    assert_stored_result(w, "detail", frozen);
    assert_audited(w, "$.detail", frozen);
    assert_audited(w, "$.target", "");
}

static void test_level_30_stores_the_reason_and_the_request_path(void **state)
{
    struct fsm_world *w = *state;
    refuse_signed(w);
    assert_string_equal(fsm_doc_text(w, "reason"), "node_is_authority");
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "seed"));
    assert_stored_result(w, "reason", "node_is_authority");
    assert_audited(w, "$.command", "node_revoke");
    assert_audited(w, "$.error", "conflict");
    assert_audited(w, "$.detail", "node_is_authority");
    assert_audited(w, "$.target", "/v1/nodes/seed/revoke");
}

static void test_unsigned_command_is_audited_with_its_objects(void **state)
{
    struct fsm_world *w = *state;
    struct admin ops;
    char id[UUID_TEXT_MAX], expected[UUID_TEXT_MAX + 8];
    refuse(w, fsm_envelope(w, CMD_NODE_REVOKE));
    assert_audited(w, "$.detail", "node_is_authority");
    assert_audited(w, "$.target", "node:seed");

    const struct device_revoke unknown = {.device_id = fsm_fake_id(22, 4711)};
    assert_int_equal(fsm_do(w, CMD_DEVICE_REVOKE, &unknown), -ERR_NOT_FOUND);
    (void)snprintf(expected, sizeof expected, "device:%s", fsm_id(&unknown.device_id, id));
    assert_audited(w, "$.target", expected);

    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    const struct user_role role = {
        .user_id = ops.user, .binding_id = fsm_fake_id(23, 4711), .role = blob_str("pilot")};
    assert_int_not_equal(fsm_do(w, CMD_USER_ROLE, &role), 0);
    assert_audited(w, "$.target", "user:ops role:pilot");
    pki_key_free(ops.key);
}

static void test_unsigned_command_has_no_target_at_level_29(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    refuse(w, fsm_envelope(w, CMD_NODE_REVOKE));
    assert_audited(w, "$.target", "");
}

static void test_path_with_an_invalid_signature_is_not_audited(void **state)
{
    struct fsm_world *w = *state;
    const struct node_revoke body = revoke_seed();
    struct signed_command c;
    struct admin ops;
    admin_make(w, 1, "ops", "cluster_admin", "", &ops);
    sign_command(w, &ops, "/v1/nodes/seed/revoke", "{\"reason\":\"retired\"}", CMD_NODE_REVOKE, &c);
    c.cmd.request_id = fsm_fake_id(9, 4711); /* the signature covers the request id */
    assert_int_equal(fsm_do_cmd(w, c.cmd, &body), -ERR_BAD_SIGNATURE);
    assert_audited(w, "$.detail", "request_signature_invalid");
    assert_audited(w, "$.target", "");
    buf_fini(&c.proof);
    pki_key_free(ops.key);
}

static void test_retry_gets_the_reason_and_the_general_text(void **state)
{
    struct fsm_world *w = *state;
    const struct cmd c = fsm_envelope(w, CMD_NODE_REVOKE);
    refuse(w, c);
    refuse(w, c);
    assert_true(w->replayed);
    assert_string_equal(fsm_doc_text(w, "reason"), "node_is_authority");
    assert_string_equal(fsm_doc_text(w, "detail"), err_text(-ERR_CONFLICT));
}

static void test_retry_across_the_upgrade_gets_the_stored_text(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    const struct cmd c = fsm_envelope(w, CMD_NODE_REVOKE);
    refuse(w, c);
    fsm_world_raise_to(w, LEVEL_30);
    refuse(w, c);
    assert_true(w->replayed);
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "node seed is an authority"));
}

static void test_replacing_an_error_text_drops_its_reason(void **state)
{
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    (void)errmsg_set(&em, -ERR_NOT_FOUND, "Resource db1 does not exist");
    errmsg_set_reason(&em, "resource_not_found");
    (void)errmsg_wrap(&em, -ERR_NOT_FOUND, "Cannot create the grant");
    assert_string_equal(em.reason, "resource_not_found");
    (void)errmsg_set(&em, -ERR_NOT_FOUND, "The resource does not exist, or it is not yours");
    assert_string_equal(em.reason, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_level_29_stores_the_frozen_text),
        FSM_TEST_RAISED(test_level_30_stores_the_reason_and_the_request_path),
        FSM_TEST_RAISED(test_unsigned_command_is_audited_with_its_objects),
        FSM_TEST(test_unsigned_command_has_no_target_at_level_29),
        FSM_TEST_RAISED(test_path_with_an_invalid_signature_is_not_audited),
        FSM_TEST_RAISED(test_retry_gets_the_reason_and_the_general_text),
        FSM_TEST(test_retry_across_the_upgrade_gets_the_stored_text),
        cmocka_unit_test(test_replacing_an_error_text_drops_its_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
