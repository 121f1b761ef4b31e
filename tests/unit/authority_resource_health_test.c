/* What the leader makes of the faults that the members of a pool report. */
#include "authority/api/call_impl.h"
#include "authority/authority_impl.h"
#include "authority/maintenance/alerts.h"
#include "authority/node_api/resource_health.h"
#include "authority/node_api/serve.h"
#include "lib/fsm_fixture.h"
#include "lib/fsm_request.h"
#include "lib/fsm_time.h"
#include "wire/messages/probe_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

/* The members n0 and n1 serve the resource db, and have reported no fault. */
struct leader {
    struct fsm_world w;
    struct serving serve;
    struct authority a;
    struct live_node nodes[2];
    struct uuid pool_id, db_id;
    char db[UUID_TEXT_MAX];
    struct finding alert;
};

static void create_resource(struct leader *l, struct uuid id, const char *name)
{
    fsm_must(&l->w, fsm_do(&l->w, CMD_RESOURCE_CREATE,
                           &(struct resource_create){.resource_id = id,
                                                     .name = blob_str(name),
                                                     .protocol = blob_str("tcp"),
                                                     .target_ref = blob_str("db.example:1"),
                                                     .egress_pool_id = l->pool_id}));
}

static void set_member(struct leader *l, size_t node, bool removed)
{
    fsm_must(&l->w, fsm_do(&l->w, CMD_POOL_MEMBER,
                           &(struct pool_member){.pool_id = l->pool_id,
                                                 .node_id = l->nodes[node].node_id,
                                                 .removed = removed}));
}

static int leader_setup(void **state)
{
    struct leader *l = *state = xcalloc(1, sizeof *l);
    fsm_world_init(&l->w);
    fsm_world_raise(&l->w);
    l->a.fsm = l->w.fsm;
    l->a.serve = &l->serve;
    l->serve.members_known = true;
    l->pool_id = fsm_fake_id(7, 1);
    l->db_id = fsm_fake_id(8, 1);
    uuid_format(&l->db_id, l->db);
    fsm_must(&l->w, fsm_do(&l->w, CMD_POOL_CREATE,
                           &(struct pool_create){.pool_id = l->pool_id, .name = blob_str("edge")}));
    for (uint32_t i = 0; i < ARRAY_SIZE(l->nodes); i++) {
        struct live_node *n = &l->nodes[i];
        n->node_id = fsm_make_node(&l->w, 20 + i, i == 0 ? "n0" : "n1");
        n->heard = true;
        HASH_ADD(hh, l->serve.live, node_id, sizeof n->node_id, n);
        set_member(l, i, false);
    }
    create_resource(l, l->db_id, "db");
    return 0;
}

static int leader_teardown(void **state)
{
    struct leader *l = *state;
    HASH_CLEAR(hh, l->serve.live);
    for (size_t i = 0; i < ARRAY_SIZE(l->nodes); i++) {
        service_report_fini(&l->nodes[i].services);
    }
    fsm_world_fini(&l->w);
    free(l);
    return 0;
}

/* The node reports this fault for the first `count` resources. Returns how many of them the leader calls obsolete. */
static uint32_t report(struct leader *l, size_t node, enum probe_code code, uint32_t count)
{
    struct heartbeat hb = {.epoch = 1};
    const struct probe_ask ask = {.protocol = blob_str("tcp"), .target = blob_str("db.example:1")};
    AUTO_BUF(raw, RPC_FRAME_MAX);
    AUTO_BUF(obsolete, RPC_FRAME_MAX);
    for (uint32_t i = 1; i <= count; i++) {
        msg_list_add(&check_sample_desc,
                     &(struct check_sample){.resource_id = fsm_fake_id(8, i),
                                            .failing = true,
                                            .code = code,
                                            .detail = blob_str("the cause"),
                                            .definition = resource_definition(&ask)},
                     &raw, &hb.faults.count);
    }
    hb.faults.raw = buf_blob(&raw);
    l->nodes[node].heard = true;
    service_report_store(&l->nodes[node].services, &hb);
    resource_faults_review(&l->a, &l->nodes[node]);
    return resource_faults_obsolete(&l->nodes[node], &obsolete).count;
}

static const char *health(struct leader *l)
{
    struct resource_health h;
    resource_health_observe(&l->a, l->db, &h);
    const char *word = resource_health_word(&h);
    resource_health_fini(&h);
    return word;
}

/* Returns the number of findings, and leaves the last one in l->alert. */
static size_t find_alerts(struct leader *l)
{
    struct findings *f = xcalloc(1, sizeof *f);
    size_t count = 0;
    alert_find_observed(&l->a, f);
    for (size_t i = 0; i < f->count; i++) {
        if (strcmp(f->all[i].kind, RESOURCE_ALERT) == 0) {
            l->alert = f->all[i];
            count++;
        }
    }
    free(f);
    return count;
}

static void open_alert(struct leader *l)
{
    assert_int_equal(find_alerts(l), 1);
    fsm_as_leader(&l->w, CMD_ALERT_SET,
                  &(struct alert_set){.alert_id = fsm_fake_id(9, 1),
                                      .kind = blob_str(l->alert.kind),
                                      .subject_id = blob_str(l->alert.subject_id),
                                      .severity = blob_str(l->alert.severity),
                                      .title = blob_str(l->alert.title)});
}

static void change_leader(struct leader *l)
{
    for (size_t i = 0; i < ARRAY_SIZE(l->nodes); i++) {
        service_report_fini(&l->nodes[i].services);
        l->nodes[i].heard = false;
    }
}

static void test_the_alert_tells_one_failing_member_from_an_outage(void **state)
{
    struct leader *l = *state;
    assert_string_equal(health(l), "unknown");
    assert_int_equal(report(l, 1, PROBE_SECRET_MISSING, 1), 0);
    assert_string_equal(health(l), "degraded");
    assert_int_equal(find_alerts(l), 1);
    assert_string_equal(l->alert.severity, "warn");
    assert_string_equal(l->alert.title, "Resource db is failing on n1 (secret missing)");
    assert_string_equal(l->alert.detail,
                        "The resource still works on 1 of 2 serving nodes (node n1: the cause).");

    (void)report(l, 0, (enum probe_code)9999, 1);
    assert_int_equal(find_alerts(l), 1);
    assert_string_equal(l->alert.severity, "bad");
    assert_string_equal(l->alert.title,
                        "Resource db is failing on n0 (check failed), n1 (secret missing)");

    (void)report(l, 0, PROBE_NO_FINDING, 0);
    (void)snprintf(l->nodes[0].committed, sizeof l->nodes[0].committed, "stale");
    assert_string_equal(health(l), "unhealthy");
}

static void test_a_fault_ends_when_its_member_leaves_or_the_resource_changes(void **state)
{
    struct leader *l = *state;
    (void)report(l, 1, PROBE_TARGET_UNREACHABLE, 1);
    set_member(l, 1, true);
    assert_int_equal(find_alerts(l), 0);
    assert_int_equal(report(l, 1, PROBE_TARGET_UNREACHABLE, 1), 1);

    assert_int_equal(report(l, 0, PROBE_TARGET_UNREACHABLE, 2), 1); /* the second does not exist */
    assert_int_equal(find_alerts(l), 1);
    fsm_must(&l->w, fsm_do(&l->w, CMD_RESOURCE_SET,
                           &(struct resource_set){.resource_id = l->db_id,
                                                  .protocol = blob_str("tcp"),
                                                  .target_ref = blob_str("db.example:2"),
                                                  .egress_pool_id = l->pool_id}));
    assert_int_equal(find_alerts(l), 0);
    assert_int_equal(report(l, 0, PROBE_TARGET_UNREACHABLE, 1), 1);
}

static void test_a_fault_ends_when_its_member_is_revoked(void **state)
{
    struct leader *l = *state;
    (void)report(l, 1, PROBE_TARGET_UNREACHABLE, 1);
    open_alert(l);
    fsm_request_must(&l->w, "node.revoke", "n1", "{\"reason\":\"sold\"}");
    assert_false(alert_observed_lasts(&l->a, RESOURCE_ALERT, l->db));
}

static void test_a_new_leader_keeps_the_alert_until_every_member_has_reported(void **state)
{
    struct leader *l = *state;
    (void)report(l, 0, PROBE_TARGET_UNREACHABLE, 1);
    (void)report(l, 1, PROBE_TARGET_UNREACHABLE, 1);
    open_alert(l);
    change_leader(l);
    assert_string_equal(health(l), "unhealthy");
    assert_true(alert_observed_lasts(&l->a, RESOURCE_ALERT, l->db));
    (void)report(l, 0, PROBE_TARGET_UNREACHABLE, 1);
    assert_int_equal(find_alerts(l), 0); /* a finding with one node would rewrite it */
    (void)report(l, 0, PROBE_NO_FINDING, 0);
    assert_true(alert_observed_lasts(&l->a, RESOURCE_ALERT, l->db));
    (void)report(l, 1, PROBE_NO_FINDING, 0);
    assert_false(alert_observed_lasts(&l->a, RESOURCE_ALERT, l->db));
    assert_string_equal(health(l), "unknown");
}

static void test_a_new_leader_keeps_the_alert_about_many_resources(void **state)
{
    struct leader *l = *state;
    for (uint32_t i = 2; i <= FINDINGS_NAMED_MAX + 1; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "db%u", i);
        create_resource(l, fsm_fake_id(8, i), name);
    }
    (void)report(l, 1, PROBE_TARGET_UNREACHABLE, FINDINGS_NAMED_MAX + 1);
    open_alert(l);
    assert_string_equal(l->alert.title, "21 resources are failing");
    change_leader(l);
    (void)report(l, 0, PROBE_NO_FINDING, 0);
    assert_int_equal(find_alerts(l), 1);
    assert_null(l->alert.severity);
    (void)report(l, 1, PROBE_NO_FINDING, 0);
    assert_int_equal(find_alerts(l), 0);
}

static void test_many_failures_leave_another_organization_its_own_alert(void **state)
{
    struct leader *l = *state;
    for (uint32_t i = 2; i <= FINDINGS_NAMED_MAX + 1; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "db%u", i);
        create_resource(l, fsm_fake_id(8, i), name);
    }
    assert_int_equal(db_exec(fsm_db(l->w.fsm),
                             "UPDATE organization_resources SET organization_id = 'noisy' WHERE"
                             " name <> 'db'",
                             NULL),
                     0);
    (void)report(l, 1, PROBE_TARGET_UNREACHABLE, FINDINGS_NAMED_MAX + 1);
    assert_int_equal(find_alerts(l), 2);
    assert_string_equal(l->alert.title, "Resource db is failing on n1 (target unreachable)");
}

/* The leader's report and the state of the authority that answers can be of different moments. */
static void test_a_member_is_not_listed_as_both_failing_and_offline(void **state)
{
    struct leader *l = *state;
    struct pending_call call = {.a = &l->a};
    struct resource_healths healths;
    struct mp_writer w;
    struct mp_doc d;
    char problem[RESOURCE_PROBLEM_MAX + 1];
    AUTO_BUF(row, 256);
    AUTO_BUF(out, 4096);
    (void)report(l, 1, PROBE_SECRET_MISSING, 1);
    buf_init(&call.observed, 4096);
    mp_writer_init(&w, &call.observed);
    resource_healths_observe(&l->a, &healths);
    resource_healths_put(&healths, &w);
    resource_healths_fini(&healths);
    assert_int_equal(db_exec(state_db(&l->a), "UPDATE nodes SET health_status = 'stale'", NULL), 0);

    mp_writer_init(&w, &row);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "id", l->db);
    mp_doc_uuid(&w, &d, "egress_pool_id", &l->pool_id);
    mp_doc_end(&w, &d);
    mp_writer_init(&w, &out);
    mp_doc_begin(&w, &d);
    observed_put_resource(&call, buf_blob(&row), &w, &d);
    mp_doc_end(&w, &d);
    buf_fini(&call.observed);
    mp_find_str(buf_blob(&out), "problem", problem, sizeof problem);
    assert_string_equal(problem, "works on 1 of 2: n1 (secret missing), n0 (offline)");
}

#define LEADER_TEST(name) cmocka_unit_test_setup_teardown(name, leader_setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LEADER_TEST(test_the_alert_tells_one_failing_member_from_an_outage),
        LEADER_TEST(test_a_fault_ends_when_its_member_leaves_or_the_resource_changes),
        LEADER_TEST(test_a_fault_ends_when_its_member_is_revoked),
        LEADER_TEST(test_a_new_leader_keeps_the_alert_until_every_member_has_reported),
        LEADER_TEST(test_a_new_leader_keeps_the_alert_about_many_resources),
        LEADER_TEST(test_many_failures_leave_another_organization_its_own_alert),
        LEADER_TEST(test_a_member_is_not_listed_as_both_failing_and_offline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
