/* A lease under several grants: when it ends, and what its serving node gets. The fixture's time is a Thursday, 20:26:40 UTC. */
#include "lib/lease_scene.h"

static int64_t minutes_of_lease(struct scene *s)
{
    return (served(s).expires_at_ms - s->opened_ms) / MINUTE_MS;
}

/* The accounts that the serving node allows to the unrecorded session after so many minutes, if it hears of no change. */
static const char *accounts_after(struct scene *s, int64_t minutes)
{
    const struct config_lease lease = served(s);
    assert_int_not_equal(lease.grants.count, 0);
    lease_grants_accounts(lease.grants, &(struct lease_use){.opened_at_ms = s->opened_ms},
                          s->opened_ms + minutes * MINUTE_MS, s->text);
    return s->text;
}

static const char *grant_of_lease(struct scene *s)
{
    struct db_stmt *st = fsm_select(fsm_db(s->w->fsm),
                                    "SELECT g.name FROM service_channel_leases l JOIN access_grants"
                                    " g ON g.id = l.grant_id WHERE l.id = ?",
                                    s->lease_id);
    return fsm_one_text(st, s->text, sizeof s->text) == 1 ? s->text : "no lease";
}

static void test_an_approved_extension_prolongs_the_open_lease(void **state)
{
    struct scene *s = *state;
    grant(s, "root", "'login':'root','approval':true");
    request_and_approve(s, "{'resource':'db','reason':'incident','for':'10m'}");
    open_session(s);
    assert_int_equal(minutes_of_lease(s), 10);
    request_and_approve(s, "{'resource':'db','reason':'it takes longer','for':'1h'}");
    assert_int_equal(minutes_of_lease(s), 60);
    fsm_world_run(s->w, 11 * MINUTE_MS);
    assert_int_equal(minutes_of_lease(s), 60);
    fsm_world_run(s->w, 50 * MINUTE_MS);
    assert_string_equal(grant_of_lease(s), "no lease");
}

static void test_a_lease_follows_schedules_until_they_leave_a_gap(void **state)
{
    struct scene *s = *state;
    grant(s, "evening", "'login':'dev','hours':'18:00-21:00'");
    grant(s, "late", "'login':'dev,ops','hours':'21:00-22:00'");
    grant(s, "night", "'login':'dev','hours':'22:01-23:00'");
    open_session(s);
    assert_int_equal(minutes_of_lease(s), 93);
    assert_string_equal(accounts_after(s, 33), "dev");
    assert_string_equal(accounts_after(s, 34), "dev,ops");
    fsm_world_run(s->w, 34 * MINUTE_MS);
    assert_string_equal(grant_of_lease(s), "late");
    run(s, "grant.set", "night", "{'hours':'22:00-23:00'}");
    assert_int_equal(minutes_of_lease(s), 153);
    run(s, "grant.delete", "night", "");
    assert_int_equal(minutes_of_lease(s), 93);
}

static void test_a_lease_carries_and_follows_the_rule_of_a_time_zone(void **state)
{
    struct scene *s = *state;
    grant(s, "berlin", "'login':'dev','hours':'18:00-23:00 Europe/Berlin'");
    grant(s, "nepal", "'login':'ops','hours':'fri 02:45-03:45, asia/kathmandu'");
    open_session(s);
    assert_int_equal(minutes_of_lease(s), 93);
    assert_string_equal(accounts_after(s, 33), "dev");
    assert_string_equal(accounts_after(s, 34), "ops");
    /* A node of release 0.2.0 gets only the account that needs no rule, and only until its span ends. */
    assert_true(blob_equal(served(s).ssh_logins, blob_str("dev")));
    assert_int_equal((served(s).ssh_logins_ms - s->opened_ms) / MINUTE_MS, 33);
    run(s, "grant.set", "nepal", "{'login':'root'}");
    assert_string_equal(accounts_after(s, 34), "root");
    run(s, "grant.set", "nepal", "{'hours':'21:00-21:30'}");
    assert_int_equal(minutes_of_lease(s), 63);
    run(s, "grant.set", "berlin", "{'unset':['hours']}");
    assert_int_equal(minutes_of_lease(s), 8 * 60);
}

static void test_an_approval_ends_with_the_schedule_in_its_time_zone(void **state)
{
    struct scene *s = *state;
    struct admin boss;
    admin_make(s->w, 2, "boss", "cluster_admin", "", &boss);
    run_as(s, &boss, "batch.apply", "",
           "{'requests':[{'method':'POST','path':'/v1/grants','body':{'user':'ana','resource':'db',"
           "'approval':true,'hours':'mon,tue,wed,thu,fri 09:00-18:00 "
           "America/Argentina/Buenos_Aires'}}]}");
    pki_key_free(boss.key);
    request_and_approve(s, "{'resource':'db','reason':'incident','for':'2h'}");
    open_session(s);
    assert_int_equal(minutes_of_lease(s), 33);
}

static void test_each_account_keeps_its_own_conditions(void **state)
{
    struct scene *s = *state;
    grant(s, "ops", "'login':'ops','max_session':'30m'");
    grant(s, "dev", "'login':'dev'");
    grant(s, "audited", "'login':'root','record':'must'");
    open_session(s);
    assert_string_equal(accounts_after(s, 29), "dev,ops");
    assert_string_equal(accounts_after(s, 30), "dev");
    const struct config_lease lease = served(s);
    const struct lease_use root = {.opened_at_ms = s->opened_ms, .account = blob_str("root")};
    assert_int_equal(lease_ssh_record(&lease, &root, s->opened_ms), RECORD_MUST);
    assert_true(blob_equal(lease.ssh_logins, blob_str("dev"))); /* for a node of release 0.2.0 */
}

static void test_an_older_node_gets_the_strictest_terms_of_successive_grants(void **state)
{
    struct scene *s = *state;
    grant(s, "first", "'login':'dev','for':'10m'");
    grant(s, "second", "'login':'ops','max_session':'1h','record':'try'");
    open_session(s);
    const struct config_lease lease = served(s);
    assert_int_equal(lease.expires_at_ms, s->opened_ms + FSM_HOUR);
    assert_int_equal(lease.max_session_ms, FSM_HOUR);
    assert_int_equal(lease.ssh_record, RECORD_TRY);
    assert_int_equal(lease.ssh_logins_ms, s->opened_ms + 10 * MINUTE_MS);
    assert_true(blob_equal(lease.ssh_logins_after, blob_str("ops")));
}

static void test_an_older_node_gets_a_new_lease_for_an_approved_recorded_account(void **state)
{
    struct scene *s = *state;
    grant(s, "dev", "'login':'dev'");
    grant(s, "root", "'login':'root','approval':true,'record':'must'");
    open_session(s);
    assert_int_equal(
        db_run(db_prepare(fsm_db(s->w->fsm),
                          "UPDATE nodes SET agent_version = '0.2.0' WHERE name = 'host'")),
        0);
    request_and_approve(s, "{'resource':'db','reason':'incident','login':'root'}");
    assert_string_equal(grant_of_lease(s), "no lease");
    assert_int_equal(db_exec(fsm_db(s->w->fsm), "UPDATE nodes SET agent_version = '0.4.0'", NULL),
                     0);
    open_session(s);
    assert_int_equal(served(s).ssh_record, RECORD_MUST);
    assert_true(blob_equal(served(s).ssh_logins, blob_str("dev,root")));
}

static void test_an_approved_recorded_account_leaves_other_sessions_open(void **state)
{
    struct scene *s = *state;
    grant(s, "dev", "'login':'dev'");
    grant(s, "root", "'login':'root','approval':true,'record':'must'");
    open_session(s);
    request_and_approve(s, "{'resource':'db','reason':'incident','login':'root'}");
    assert_string_equal(accounts_after(s, 0), "dev");
}

static void test_a_full_node_gets_no_recorded_account_without_the_list(void **state)
{
    struct scene *s = *state;
    struct config_lease lease = {.serves = true};
    grant(s, "dev", "'login':'dev'");
    grant(s, "root", "'login':'root','approval':true,'record':'must'");
    open_session(s);
    request_and_approve(s, "{'resource':'db','reason':'incident','login':'root'}");
    struct db_stmt *st = db_prepare(fsm_db(s->w->fsm), "SELECT terms FROM service_channel_leases");
    assert_int_equal(db_step(st), 1);
    const struct lease_cut cut = {
        .terms = db_col_blob(st, "terms"), .scope = LEASE_RULES_NONE, .serves = true};
    assert_int_equal(access_rule_set(LEVEL_31)->cut_lease(&cut, &lease), 0);
    const bool has_root = account_list_has(lease.ssh_logins, blob_str("root"));
    db_done(st);
    assert_false(has_root);
}

static void test_a_further_grant_does_not_take_an_approval_away(void **state)
{
    struct scene *s = *state;
    grant(s, "root", "'login':'root','approval':true,'max_session':'1h'");
    open_session(s);
    run(s, "lease.approve", s->lease_id, "{}");
    grant(s, "dev", "'login':'dev'");
    open_session(s);
    assert_string_equal(accounts_after(s, 59), "root,dev");
    assert_string_equal(accounts_after(s, 60), "dev");
    run(s, "access.revoke", s->lease_id, "{}");
    assert_string_equal(grant_of_lease(s), "dev");
    assert_true(blob_equal(served(s).ssh_logins, blob_str("dev")));
    run(s, "grant.delete", "dev", "");
    assert_string_equal(grant_of_lease(s), "no lease");
}

static void test_the_upgrade_gives_open_leases_the_displaced_accounts(void **state)
{
    struct scene *s = *state;
    grant(s, "ops", "'login':'ops','max_session':'30m'");
    grant(s, "dev", "'login':'dev'");
    open_session(s);
    assert_int_equal(served(s).grants.count, 0);
    fsm_world_raise(s->w);
    assert_string_equal(accounts_after(s, 0), "dev,ops");
    assert_int_equal(minutes_of_lease(s), 8 * 60);
}

static void set_time_back(struct scene *s, int64_t by_ms)
{
    s->w->now_ms -= by_ms;
    s->opened_ms -= by_ms;
    fsm_as_leader(s->w, CMD_CLOCK_SET, &(struct clock_set){.to_ms = s->w->now_ms});
}

static void test_a_corrected_clock_does_not_prolong_an_approval(void **state)
{
    struct scene *s = *state;
    grant(s, "root", "'login':'root','approval':true");
    s->w->now_ms += 24 * FSM_HOUR;
    open_session(s);
    run(s, "access.approve", s->lease_id, "{'for':'10m'}");
    set_time_back(s, 24 * FSM_HOUR);
    s->w->now_ms += 6 * MINUTE_MS;
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db"));
    assert_int_equal(minutes_of_lease(s), 10);
}

static void test_a_corrected_clock_decides_the_leases_again(void **state)
{
    struct scene *s = *state;
    grant(s, "dev", "'login':'dev'");
    grant(s, "root", "'login':'root','hours':'22:00-23:00'");
    grant(s, "ops", "'login':'ops','for':'1h'");
    s->w->now_ms += 2 * FSM_HOUR;
    open_session(s);
    set_time_back(s, 2 * FSM_HOUR - MINUTE_MS);
    assert_string_equal(accounts_after(s, 0), "dev,ops");
}

static void test_only_an_approved_account_has_an_approver(void **state)
{
    struct scene *s = *state;
    grant(s, "root", "'login':'root','approval':true");
    open_session(s);
    run(s, "lease.approve", s->lease_id, "{}");
    grant(s, "dev", "'login':'dev'");
    assert_string_not_equal(approver_of(s, 1, "db", "root"), "none");
    assert_string_equal(approver_of(s, 2, "db", "dev"), "none");
}

static void test_a_session_that_an_approval_adds_to_has_an_approver(void **state)
{
    struct scene *s = *state;
    run(s, "resource.set", "db", "{'protocol':'vnc'}");
    grant(s, "short", "'max_session':'10m'");
    grant(s, "long", "'approval':true");
    open_session(s);
    assert_string_equal(approver_of(s, 1, "db", NULL), "none");
    request_and_approve(s, "{'resource':'db','reason':'migration'}");
    assert_string_equal(grant_of_lease(s), "short");
    assert_string_not_equal(approver_of(s, 2, "db", NULL), "none");
}

static void test_an_open_lease_follows_the_recording_of_its_resource(void **state)
{
    struct scene *s = *state;
    grant(s, "a", "'login':'dev'");
    open_session(s);
    run(s, "resource.set", "db", "{'record':'try'}");
    assert_int_equal(served(s).ssh_record, RECORD_TRY);
}

/* Deletes the grants unnoticed, so that every lease and request that the change causes to be reviewed ends. Returns what is left. */
static const char *left_after(struct scene *s, const char *unnoticed, const char *change)
{
    struct fsm *f = s->w->fsm;
    struct fsm_vars vars = f->vars;
    struct fsm_ctx x = {.f = f,
                        .db = f->db,
                        .v = &vars,
                        .cmd = &(struct cmd){.kind = CMD_LEASE_EXPIRE},
                        .now_ms = s->w->now_ms,
                        .cluster_id = vars.cluster_id,
                        .actor_kind = blob_str(ACTOR_SYSTEM)};
    assert_int_equal(db_begin(f->db), 0);
    assert_int_equal(
        db_exec(
            f->db,
            "CREATE TEMP TABLE deleted AS SELECT * FROM access_grants; DELETE FROM access_grants",
            NULL),
        0);
    assert_int_equal(db_exec(f->db, unnoticed, NULL), 0);
    buf_clear(&f->changes);
    buf_clear(&f->before);
    fsm_told_all(f);
    f->recording = true;
    assert_int_equal(db_exec(f->db, change, NULL), 0);
    f->recording = false;
    assert_int_equal(access_review(&x, (struct told_mark){0}), 0);
    struct db_stmt *st = db_prepare(
        f->db, "SELECT trim(iif(EXISTS (SELECT 1 FROM service_channel_leases), 'lease', '') || iif("
               "EXISTS (SELECT 1 FROM access_requests WHERE ended_at IS NULL), ' request', ''))");
    assert_int_equal(fsm_one_text(st, s->text, sizeof s->text), 1);
    db_rollback(f->db);
    return s->text;
}

#define LAPTOP "(SELECT id FROM nodes WHERE name = 'laptop')"
#define EXPIRED_GRANTS "INSERT INTO access_grants SELECT * FROM deleted; UPDATE access_grants SET expires_at = 1"
#define OF_NODE "UPDATE service_channel_leases SET user_id = NULL, device_id = NULL;"
#define JOIN_POOL "INSERT INTO egress_pool_members (pool_id, node_id, cluster_id, added_at) VALUES ('p', " LAPTOP ", '', 0);"

static void test_each_input_of_the_evaluator_causes_a_review(void **state)
{
    static const struct {
        const char *unnoticed, *change, *left;
    } cases[] = {
        {"", "UPDATE admin_users SET updated_at = 1", "lease request"},
        {"", "UPDATE admin_users SET login = 'ann' WHERE login = 'ana'", ""},
        {"", "UPDATE admin_users SET status = 'disabled'", ""},
        {"",
         "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id) SELECT '', id, id, '' FROM "
         "admin_users",
         ""},
        {"",
         "INSERT INTO team_members (team_id, user_id, cluster_id, added_at) SELECT '', id, '', 0 "
         "FROM admin_users",
         ""},
        {"", "UPDATE admin_devices SET organization_id = 'acme'", "request"},
        {"", "UPDATE admin_devices SET expires_at = 1", "request"},
        {"", "UPDATE organization_resources SET purpose = 'orders'", "lease request"},
        {"", "UPDATE organization_resources SET labels = 'env=prod'", ""},
        {"", "UPDATE organization_resources SET record = 'try'", ""},
        {"", "UPDATE organization_resources SET has_roles = 1", "request"},
        {"", "UPDATE organization_resources SET self_service = 1", "request"},
        {"UPDATE service_channel_leases SET entry_node_id = (SELECT node_id FROM "
         "cluster_authorities)",
         "UPDATE cluster_authorities SET status = 'removed'", "request"},
        {OF_NODE, "UPDATE cluster_memberships SET group_id = 'g' WHERE node_id = " LAPTOP,
         "request"},
        {OF_NODE, JOIN_POOL, "request"},
        {EXPIRED_GRANTS, "UPDATE access_grants SET created_at = 1", "lease request"},
        {EXPIRED_GRANTS, "UPDATE access_grants SET role_terms = 0", ""},
        {EXPIRED_GRANTS, "UPDATE access_grants SET db_roles = 'app'", ""},
        {EXPIRED_GRANTS, "UPDATE access_grants SET kube_groups = 'view'", ""},
        {EXPIRED_GRANTS, "UPDATE access_grants SET zone_rule = 'UTC UTC0'", ""},
        {OF_NODE JOIN_POOL,
         "UPDATE organization_resources SET node_id = NULL, egress_pool_id = 'p'", "request"},
    };
    struct scene *s = *state;
    grant(s, "dev", "'login':'dev'");
    grant(s, "root", "'login':'root','approval':true");
    open_session(s);
    run_as(s, &s->ana, "access.request", "", "{'resource':'db','reason':'incident'}");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *left = left_after(s, cases[i].unnoticed, cases[i].change);
        if (strcmp(left, cases[i].left) != 0) {
            fail_msg("%s: left \"%s\" instead of \"%s\"", cases[i].change, left, cases[i].left);
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_approved_extension_prolongs_the_open_lease),
        TEST(test_a_lease_follows_schedules_until_they_leave_a_gap),
        TEST(test_a_lease_carries_and_follows_the_rule_of_a_time_zone),
        TEST(test_an_approval_ends_with_the_schedule_in_its_time_zone),
        TEST(test_each_account_keeps_its_own_conditions),
        TEST(test_an_older_node_gets_the_strictest_terms_of_successive_grants),
        TEST(test_an_older_node_gets_a_new_lease_for_an_approved_recorded_account),
        TEST(test_an_approved_recorded_account_leaves_other_sessions_open),
        TEST(test_an_open_lease_follows_the_recording_of_its_resource),
        TEST(test_a_full_node_gets_no_recorded_account_without_the_list),
        TEST(test_a_further_grant_does_not_take_an_approval_away),
        TEST(test_a_corrected_clock_does_not_prolong_an_approval),
        TEST(test_a_corrected_clock_decides_the_leases_again),
        TEST(test_each_input_of_the_evaluator_causes_a_review),
        TEST(test_only_an_approved_account_has_an_approver),
        TEST(test_a_session_that_an_approval_adds_to_has_an_approver),
        cmocka_unit_test_setup_teardown(test_the_upgrade_gives_open_leases_the_displaced_accounts,
                                        setup_30, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
