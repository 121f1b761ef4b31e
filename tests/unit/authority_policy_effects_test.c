/* What a plan must leave alone: open sessions, the reviewers of grants, and the exports of teams. */
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"

#include "authority/nouns/references.h"

#include <setjmp.h>

#include <cmocka.h>

#define HEAD POLICY_HEAD
#define BOX(env) HEAD "resources: {box: {protocol: ssh, node: web1, labels: {env: " env "}}}\n"
#define BY_LABEL(env) "grants: {g: {user: dev, labels: {env: " env "}}}\n"
#define RECORDED(name) "grants: {" name ": {user: dev, resource: box, record: must}}\n"

static void apply(struct fsm_world *w, const char *text)
{
    fsm_must(w, policy_apply_text(w, NULL, text, POLICY_FORCE));
}

static void expect_refusal(struct fsm_world *w, const char *text, int rc, const char *cause)
{
    assert_int_equal(policy_apply_text(w, NULL, text, POLICY_FORCE), rc);
    if (strstr(fsm_doc_text(w, "detail"), cause) == NULL) {
        fail_msg("expected \"%s\" in \"%s\"", cause, fsm_doc_text(w, "detail"));
    }
}

static int64_t leases(struct fsm_world *w)
{
    return fsm_count(w, "SELECT count(*) FROM service_channel_leases");
}

static struct fsm_world *platform_with_lease(void **state, const char *policy)
{
    struct fsm_world *w = *state;
    struct admin dev;
    scene_create_platform(w);
    admin_make(w, 1, "dev", "", "", &dev);
    apply(w, policy);
    fsm_must(w, fsm_request_lease(w, &dev, "box"));
    pki_key_free(dev.key);
    return w;
}

static void test_a_label_that_changes_in_resource_and_grant_keeps_the_lease(void **state)
{
    struct fsm_world *w = platform_with_lease(state, BOX("test") BY_LABEL("test"));
    apply(w, BOX("qa") BY_LABEL("qa"));
    assert_int_equal(leases(w), 1);
    apply(w, BOX("prod") BY_LABEL("qa"));
    assert_int_equal(leases(w), 0);
}

static void test_a_preview_reports_the_sessions_that_the_plan_closes(void **state)
{
    struct fsm_world *w = platform_with_lease(state, BOX("test") BY_LABEL("test"));
    struct policy_attempt a;
    assert_int_equal(db_exec(fsm_db(w->fsm),
                             "INSERT INTO access_sessions (id, cluster_id, lease_id, resource_id,"
                             " resource_name, login, entry_node_id, egress_node_id, opened_at,"
                             " bytes_in, bytes_out) SELECT id, cluster_id, id, resource_id, '', '',"
                             " entry_node_id, entry_node_id, 1, 0, 0 FROM service_channel_leases",
                             &ERRMSG_INIT),
                     0);
    fsm_must(w, policy_attempt_plan(w, BOX("prod") BY_LABEL("test"), POLICY_FORCE, &a));
    fsm_must(w, policy_attempt_preview(w, &a));
    assert_int_equal(mp_find_int(buf_blob(&a.preview), "closed_sessions"), 1);
    policy_attempt_fini(&a);
}

static void test_only_a_recorded_lease_moves_to_a_grant_that_requires_recording(void **state)
{
    struct fsm_world *w = platform_with_lease(state, BOX("test") RECORDED("first"));
    apply(w, BOX("test") RECORDED("renamed"));
    assert_int_equal(leases(w), 1);
    apply(w, BOX("test") BY_LABEL("test"));
    assert_int_equal(leases(w), 1);
    apply(w, BOX("test") RECORDED("again"));
    assert_int_equal(leases(w), 0);
}

static void test_the_adoption_of_a_grant_costs_one_audit_event(void **state)
{
    static const char events[] = "SELECT count(*) FROM cluster_audit_events";
    struct fsm_world *w = platform_with_lease(state, BOX("test") BY_LABEL("test"));
    fsm_must(w, policy_apply_text(w, NULL, BOX("test"), (struct policy_options){.disown = true}));
    fsm_request_must(w, "grant.set", "g", "{\"unset\":[\"name\"]}");
    const int64_t before = fsm_count(w, events);
    apply(w, BOX("test") BY_LABEL("test"));
    assert_int_equal(fsm_count(w, events), before + 2); /* and policy_applied */
    assert_int_equal(leases(w), 1);
}

static void test_a_plan_does_not_remove_reviewers_as_a_side_effect(void **state)
{
    static const char cause[] = "would lose its reviewers by the change of team leads";
    struct fsm_world *w = platform_with_lease(state, BOX("test") BY_LABEL("test"));
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
#define REVIEWED "grants: {g: {user: dev, resource: db, reviewers: leads}}\n"
    apply(w, HEAD "teams: {leads: {}}\n" REVIEWED);
    expect_refusal(w, HEAD REVIEWED, -ERR_CONFLICT, cause);
    expect_refusal(w, HEAD "teams: {leads: {from: corp}}\n" REVIEWED, -ERR_CONFLICT, cause);
    fsm_request_must(w, "grant.create", "",
                     "{\"user\":\"dev\",\"resource\":\"shell\",\"reviewers\":\"leads\"}");
    expect_refusal(w, HEAD, -ERR_CONFLICT, cause);
    fsm_request_must(w, "grant.delete", "dev%2Fshell", "%s", "");
    apply(w, HEAD "grants: {g: {user: dev, resource: db, approval: true}}\n");
}

static void test_a_plan_does_not_end_the_export_of_a_team(void **state)
{
    static const char cause[] = "the export to peer east and the export to peer west";
    struct fsm_world *w = *state;
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
    apply(w, HEAD "teams: {ops: {}, other: {}}\n");
    fsm_request_must(w, "peer.offer", "",
                     "{\"name\":\"west\",\"teams\":[\"ops\"],\"offer_key\":\"%064x\"}", 1);
    fsm_request_must(w, "peer.offer", "",
                     "{\"name\":\"east\",\"teams\":[\"ops\"],\"offer_key\":\"%064x\"}", 2);
    expect_refusal(w, HEAD "teams: {ops: {from: corp}}\n", -ERR_CONFLICT, cause);
    expect_refusal(w, HEAD "teams: {renamed: {}}\n", -ERR_CONFLICT, cause);
    assert_string_equal(fsm_doc_text(w, "reason"), "policy_object_in_use");
    apply(w, HEAD "teams: {ops: {notify: 'file:ops'}}\n");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_peer_teams"), 2);

    fsm_request_must(w, "team.delete", "ops", "%s", "");
    const struct blob warnings = mp_find(buf_blob(&w->doc), "warnings");
    assert_non_null(memmem(warnings.data, warnings.len, cause, strlen(cause)));
    apply(w, HEAD);
}

/* If this fails, give the rule a `loss`, or make plans account for the table and list it here. */
static void test_plans_account_for_every_row_that_ends_with_an_object(void **state)
{
    static const char accounted[] =
        " egress_pool_members vpn_connection_route_policies" /* keys of the object */
        " access_grants service_channel_leases"              /* conflicts and access changes */
        " access_confirmations" /* they give no access without their grant */
        " unix_account_uses"    /* the same, and a new lease restores them */
        " wireguard_addresses"  /* assigned by the cluster, not by a user */
        " team_members policy_former_members access_requests " /* policy/losses.c */;
    (void)state;
    for (const struct reference *r = reference_rules; r->column != NULL; r++) {
        enum policy_kind kind;
        if ((r->on_delete != REFERENCE_DELETE && r->on_delete != REFERENCE_CALL) ||
            !policy_kind_parse(blob_str(object_noun(r->object)), &kind) ||
            policy_schema_of(kind)->remove == NULL) {
            continue;
        }
        char *word = xasprintf(" %s ", r->table);
        if (r->loss == NULL && strstr(accounted, word) == NULL) {
            fail_msg("a plan that deletes a %s silently ends rows of %s", object_noun(r->object),
                     r->table);
        }
        free(word);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_label_that_changes_in_resource_and_grant_keeps_the_lease),
        FSM_TEST_RAISED(test_a_preview_reports_the_sessions_that_the_plan_closes),
        FSM_TEST_RAISED(test_only_a_recorded_lease_moves_to_a_grant_that_requires_recording),
        FSM_TEST_RAISED(test_the_adoption_of_a_grant_costs_one_audit_event),
        FSM_TEST_RAISED(test_a_plan_does_not_remove_reviewers_as_a_side_effect),
        FSM_TEST_RAISED(test_a_plan_does_not_end_the_export_of_a_team),
        cmocka_unit_test(test_plans_account_for_every_row_that_ends_with_an_object),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
