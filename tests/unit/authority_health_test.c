/* When the leader declares a node offline, and how many changes of personal accounts it commits for one node. */
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "lib/core_cluster.h"
#include "lib/lease_scene.h"

#include <limits.h>
#include <setjmp.h>
#include <cmocka.h>

static uint64_t mono_ms = 1000000;
static unsigned offline_proposals;

/* Every reading is later than the one before, as on a busy leader. */
uint64_t __wrap_clock_mono_ms(void);
uint64_t __wrap_clock_mono_ms(void)
{
    return ++mono_ms;
}

/* No node sends a heartbeat, so each change of health declares a node offline. */
static void count_proposal(struct authority *a, const struct authority_call *call)
{
    (void)a;
    offline_proposals += strcmp(call->method, "node.health") == 0;
    call->cb(call->data, 0, blob_str(""));
}

static void tick_after(struct authority *a, uint64_t ms)
{
    mono_ms += ms;
    health_tick(a);
}

static void test_new_member_is_offline_only_after_three_missed_heartbeats(void **state)
{
    struct fsm_world *w = *state;
    struct core_cluster c = {0};
    struct core_status status;
    core_cluster_init(&c, 1, 1);
    /* The leader neither reports itself nor calls silent nodes. */
    struct serving sv = {.self_busy = true, .node_calls = UINT_MAX};
    struct authority a = {.call = count_proposal,
                          .fsm = w->fsm,
                          .serve = &sv,
                          .core = c.nodes[core_cluster_elect(&c)].core,
                          .state_known = true};
    const uint64_t interval_ms = health_interval_ms(&a);
    core_status(a.core, &status);
    w->term = status.term;
    health_became_leader(&a);
    (void)fsm_make_node(w, 7, "n7");

    tick_after(&a, 0);
    assert_true(sv.members_known);
    assert_int_equal(offline_proposals, 0);
    tick_after(&a, 2 * interval_ms);
    assert_int_equal(offline_proposals, 0);
    tick_after(&a, interval_ms);
    assert_int_equal(offline_proposals, HASH_COUNT(sv.live));
    health_fini(&a);
    core_cluster_fini(&c);
}

/* --- reports of personal accounts --- */

#define FIRST_UID 70000
#define REPORTS_PER_HEARTBEAT 64
#define REPORT_BURST 256
#define REPORTS_PER_MINUTE 30

static struct {
    struct scene *scene;
    struct serving serving;
    struct authority authority;
    unsigned reports;
} leader;

static void commit_report(struct authority *a, const struct authority_call *call)
{
    struct host_account_report r;
    (void)a;
    if (strcmp(call->method, "host_account.report") == 0) {
        struct cmd c = fsm_envelope(leader.scene->w, CMD_HOST_ACCOUNT_REPORT);
        c.actor_kind = blob_str(ACTOR_SYSTEM);
        assert_int_equal(msg_decode(&host_account_report_desc, MSG_STRICT, call->args, &r), 0);
        fsm_must(leader.scene->w, fsm_do_cmd(leader.scene->w, c, &r));
        leader.reports++;
    }
    call->cb(call->data, 0, blob_str(""));
}

static int setup_leader(void **state)
{
    (void)setup(state);
    struct scene *s = leader.scene = *state;
    grant(s, "own", "'login':'+me'");
    open_session(s);
    leader.serving = (struct serving){.self_busy = true};
    leader.authority = (struct authority){
        .call = commit_report, .fsm = s->w->fsm, .serve = &leader.serving};
    budget_init(&leader.authority.door);
    return 0;
}

static int teardown_leader(void **state)
{
    health_fini(&leader.authority);
    return teardown(state);
}

/* The node reports the first `count` UIDs as unlocked. Returns the number of commands. */
static unsigned report_unlocked(const struct uuid *node, unsigned count)
{
    AUTO_BUF(list, ACCOUNT_STATUS_MAX);
    AUTO_BUF(encoded, ACCOUNT_STATUS_MAX);
    struct account_status status = {.limits = blob_str("limits")};
    for (unsigned i = 0; i < count; i++) {
        msg_list_add(&host_account_desc, &(struct host_account){.uid = FIRST_UID + i, .open = true},
                     &list, &status.accounts.count);
    }
    status.accounts.raw = buf_blob(&list);
    msg_encode(&account_status_desc, &status, &encoded);
    leader.reports = 0;
    health_seen(&leader.authority, &(struct heartbeat){.node_id = *node,
                                                       .health = blob_str("healthy"),
                                                       .agent_version = blob_str("0.4.0"),
                                                       .personal_accounts = blob_str("on"),
                                                       .account_status = buf_blob(&encoded)});
    return leader.reports;
}

static int64_t count_account_events(struct scene *s)
{
    return fsm_count(
        s->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type LIKE 'host_account_%'");
}

static void test_a_flapping_account_report_is_rate_limited_for_its_node_only(void **state)
{
    struct scene *s = *state;
    const struct uuid other = fsm_make_node(s->w, 3, "other");
    run(s, "resource.create", "", "{'name':'web','protocol':'ssh','node':'other'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'web','login':'+me'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "web"));

    /* Every heartbeat contradicts the stored state. They arrive twice per second for four minutes. */
    const uint64_t start_ms = mono_ms;
    unsigned commands = 0;
    for (unsigned i = 0; i < 480; i++) {
        mono_ms = start_ms + i * 500ULL;
        commands += report_unlocked(&s->host, 1 - commands % 2);
    }
    const unsigned limit = REPORT_BURST + 4 * REPORTS_PER_MINUTE;
    assert_in_range(commands, limit - 1, limit);
    assert_int_equal(count_account_events(s), commands);
    assert_int_equal(report_unlocked(&s->host, 1 - commands % 2), 0);
    assert_int_equal(report_unlocked(&other, 1), 1);
}

static void test_a_report_of_the_most_accounts_arrives_completely(void **state)
{
    struct scene *s = *state;
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < %d)"
        " INSERT INTO unix_accounts SELECT uid + i, cluster_id, uid + i, printf('u%%d_rap', i),"
        " printf('00000001-0000-7000-8000-%%012x', i), 1, NULL FROM n, unix_accounts;"
        "INSERT INTO unix_account_uses SELECT a.user_id, u.cluster_id, a.user_id, resource_id,"
        " idle_at, server_id, ends_at, NULL FROM unix_accounts a JOIN unix_account_uses u"
        " ON a.user_id != u.user_id",
        CONFIG_ACCOUNTS_MAX);
    assert_int_equal(db_exec(fsm_db(s->w->fsm), sql, NULL), 0);
    free(sql);

    for (unsigned i = 0; i < REPORT_BURST / REPORTS_PER_HEARTBEAT; i++) {
        assert_int_equal(report_unlocked(&s->host, CONFIG_ACCOUNTS_MAX), REPORTS_PER_HEARTBEAT);
    }
    assert_int_equal(report_unlocked(&s->host, CONFIG_ACCOUNTS_MAX), 0);
    for (unsigned left = CONFIG_ACCOUNTS_MAX - REPORT_BURST; left > 0;) {
        const unsigned expected = left < 2 * REPORTS_PER_MINUTE ? left : 2 * REPORTS_PER_MINUTE;
        mono_ms += 2 * MINUTE_MS;
        assert_int_equal(report_unlocked(&s->host, CONFIG_ACCOUNTS_MAX), expected);
        left -= expected;
    }
    mono_ms += MINUTE_MS;
    assert_int_equal(report_unlocked(&s->host, CONFIG_ACCOUNTS_MAX), 0);
    assert_int_equal(fsm_count(s->w, "SELECT sum(is_open) FROM host_accounts"),
                     CONFIG_ACCOUNTS_MAX);
    assert_int_equal(count_account_events(s), CONFIG_ACCOUNTS_MAX);
}

#define ON_LEADER(test) cmocka_unit_test_setup_teardown(test, setup_leader, teardown_leader)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_new_member_is_offline_only_after_three_missed_heartbeats),
        ON_LEADER(test_a_flapping_account_report_is_rate_limited_for_its_node_only),
        ON_LEADER(test_a_report_of_the_most_accounts_arrives_completely),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
