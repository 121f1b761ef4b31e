/* What a row names cannot vanish under it, and what was said of a node holds when it comes back under its name. */
#include "lib/fsm_fixture.h"

#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

static int intent(struct fsm_world *w, const char *name, const char *policy, const char *from,
                  const char *from_ref, const char *to, const char *to_ref)
{
    static uint32_t n;
    return fsm_do(w, CMD_INTENT_CREATE,
                  &(struct intent_create){.intent_id = fsm_fake_id(70, ++n),
                                          .name = blob_str(name),
                                          .policy = blob_str(policy),
                                          .source_kind = blob_str(from),
                                          .source_ref = blob_str(from_ref),
                                          .destination_kind = blob_str(to),
                                          .destination_ref = blob_str(to_ref),
                                          .via_kind = blob_str("any")});
}

static int revoke(struct fsm_world *w, struct uuid node)
{
    return fsm_do(w, CMD_NODE_REVOKE,
                  &(struct node_revoke){.node_id = node, .reason = blob_str("new disk")});
}

static void test_a_node_that_an_intent_names_is_not_removed_and_the_refusal_names_it(void **state)
{
    struct fsm_world *w = *state;
    struct uuid node = fsm_make_node(w, 21, "n1");
    char id[UUID_TEXT_MAX];
    uuid_format(&node, id);
    fsm_must(w, intent(w, "keep-out", "deny", "any", "", "node", id));
    fsm_must(w, intent(w, "two", "deny", "node", id, "any", ""));
    fsm_must(w, revoke(w, node));
    assert_int_equal(fsm_do(w, CMD_NODE_REMOVE, &(struct node_remove){.node_id = node}),
                     -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "object_in_use");
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "keep-out"));
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "two"));
    for (uint32_t i = 1; i <= 2; i++) {
        fsm_must(w, fsm_do(w, CMD_INTENT_DELETE,
                           &(struct intent_delete){.intent_id = fsm_fake_id(70, i)}));
    }
    fsm_must(w, fsm_do(w, CMD_NODE_REMOVE, &(struct node_remove){.node_id = node}));
}

static void test_a_pool_that_a_resource_names_is_not_deleted_and_the_refusal_names_it(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid pool = fsm_fake_id(71, 1);
    fsm_must(w, fsm_do(w, CMD_POOL_CREATE,
                       &(struct pool_create){.pool_id = pool, .name = blob_str("dmz")}));
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(72, 1),
                                                 .organization_id = blob_str("acme"),
                                                 .name = blob_str("db1"),
                                                 .protocol = blob_str("tcp"),
                                                 .target_ref = blob_str("10.0.0.5:5432"),
                                                 .egress_pool_id = pool}));
    assert_int_equal(fsm_do(w, CMD_POOL_DELETE, &(struct pool_delete){.pool_id = pool}),
                     -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "object_in_use");
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "db1"));
}

static int64_t about(struct fsm_world *w, const char *name, const char *column, struct uuid node)
{
    char sql[256];
    char id[UUID_TEXT_MAX];
    uuid_format(&node, id);
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM cluster_route_intents WHERE name = '%s' AND %s = '%s'",
                   name, column, id);
    return fsm_count(w, sql);
}

static void test_a_denied_node_is_still_denied_when_it_joins_again_under_its_name(void **state)
{
    struct fsm_world *w = *state;
    struct uuid other = fsm_make_node(w, 20, "n0");
    struct uuid old = fsm_make_node(w, 21, "n1");
    char id[UUID_TEXT_MAX];
    char other_id[UUID_TEXT_MAX];
    uuid_format(&old, id);
    uuid_format(&other, other_id);
    fsm_must(w, intent(w, "keep-out", "deny", "any", "", "node", id));
    fsm_must(w, intent(w, "keep-in", "deny", "node", id, "any", ""));
    fsm_must(w, intent(w, "let-in", "direct", "node", other_id, "node", id));
    fsm_must(w, revoke(w, old));
    struct uuid new = fsm_make_node(w, 22, "n1");
    assert_int_equal(about(w, "keep-out", "destination_ref", new), 1);
    assert_int_equal(about(w, "keep-in", "source_ref", new), 1);
    assert_int_equal(about(w, "let-in", "destination_ref", old), 1); /* what it had is over */
    /* Nobody gets out of it by another's name, and a new name for the node itself changes nothing. */
    fsm_must(w, fsm_do(w, CMD_NODE_RENAME,
                       &(struct node_rename){.node_id = new, .name = blob_str("n2")}));
    assert_int_equal(about(w, "keep-out", "destination_ref", new), 1);
    fsm_must(w, revoke(w, new));
    fsm_must(w, fsm_do(w, CMD_NODE_RENAME,
                       &(struct node_rename){.node_id = other, .name = blob_str("n2")}));
    assert_int_equal(about(w, "keep-out", "destination_ref", other), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_node_that_an_intent_names_is_not_removed_and_the_refusal_names_it),
        FSM_TEST_RAISED(test_a_pool_that_a_resource_names_is_not_deleted_and_the_refusal_names_it),
        FSM_TEST_RAISED(test_a_denied_node_is_still_denied_when_it_joins_again_under_its_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
