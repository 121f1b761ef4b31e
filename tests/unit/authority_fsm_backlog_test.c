/* Commands that affect very many rows do bounded work in each log entry. With RAP_TEST_FULL=1 the cluster is at its limits, and
 * the test prints the longest entry of each command. */
#include "lib/lease_scene.h"

#include "authority/state/fsm_impl.h"
#include "lib/enforcement_alert.h"
#include "lib/peer_fixture.h"
#include "lib/test_size.h"

#include <time.h>

#define USERS (test_full_size() ? 9990 : 1500)
#define GRANTS (test_full_size() ? 19900 : 1500)
#define GUESTS (test_full_size() ? 1000 : 700)
#define HOSTS "20"
#define ENTRY_EVENTS_MAX 1450
#define ENTRY_STEPS_MAX (test_full_size() ? 4000000 : 1500000)

/* SQL: the id of the copy i of a row. */
#define ID(kind, i) "printf('%%08x-0000-7000-8000-%%012x', " #kind ", " i ")"
#define USER(i) ID(1, i)
#define DEVICE(i) ID(2, i)
#define CLIENT(i) ID(3, i)
#define HOST(i) ID(4, i)
#define RESOURCE(i) ID(5, i)
#define GRANT(i) ID(6, i)
#define KEY(kind) "printf('%%02x%%062x', " #kind ", i)"
#define NAMED(table, name) "(SELECT id FROM " table " WHERE name = '" name "')"
#define TEAM NAMED("teams", "all")
#define IDP NAMED("idps", "corp")

static void run_sql(struct scene *s, const char *sql)
{
    struct errmsg em = ERRMSG_INIT;
    if (db_exec(fsm_db(s->w->fsm), sql, &em) != 0) {
        fail_msg("%s: %s", sql, em.text);
    }
}

/* Copies the newest row that commands have made. `changes` is the SET clause, in which i counts from 1. */
static void copy_row(struct scene *s, const char *table, int count, const char *changes, ...)
    PRINTF_LIKE(4, 5);
static void copy_row(struct scene *s, const char *table, int count, const char *changes, ...)
{
    char set[1024];
    va_list ap;
    va_start(ap, changes);
    (void)vsnprintf(set, sizeof set, changes, ap);
    va_end(ap);
    char *sql = xasprintf(
        "CREATE TEMP TABLE IF NOT EXISTS model_%1$s AS SELECT * FROM %1$s ORDER BY rowid DESC LIMIT"
        " 1; CREATE TEMP TABLE copies AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1"
        " FROM n WHERE i < %2$d) SELECT * FROM n, model_%1$s; UPDATE copies SET %3$s; ALTER TABLE"
        " copies DROP COLUMN i; INSERT INTO %1$s SELECT * FROM copies; DROP TABLE copies",
        table, count, set);
    run_sql(s, sql);
    free(sql);
}

/* The team "all" has USERS members with a client device each. The hosts share GRANTS resources. */
static int setup_crowd(void **state)
{
    assert_int_equal(setup(state), 0);
    struct scene *s = *state;
    fsm_must(s->w, fsm_do(s->w, CMD_IDP_CREATE,
                          &(struct idp_create){.idp_id = fsm_fake_id(35, 1),
                                               .name = blob_str("corp"),
                                               .issuer = blob_str("https://login.corp.example"),
                                               .client_id = blob_str("rap")}));
    run(s, "team.create", "", "{'name':'all'}");
    run(s, "team.add", "all", "{'user':'ana'}");
    run(s, "grant.create", "", "{'team':'all','resource':'db'}");
    open_session(s);
    (void)approver_of(s, 1, "db", NULL);
    copy_row(s, "admin_users", USERS, "id = " USER("i") ", login = 'u' || i");
    copy_row(s, "admin_devices", USERS,
             "id = " DEVICE("i") ", user_id = " USER("i") ", public_key = " KEY(1));
    copy_row(s, "nodes", USERS,
             "id = " CLIENT("i") ", name = 'c' || i, fingerprint = " KEY(2) ", device_id = " DEVICE(
                 "i"));
    copy_row(s, "nodes", 20, "id = " HOST("i - 1") ", name = 'h' || i, fingerprint = " KEY(3));
    copy_row(s, "cluster_memberships", USERS, "node_id = " CLIENT("i"));
    copy_row(s, "cluster_memberships", 20, "node_id = " HOST("i - 1"));
    copy_row(s, "node_identities", USERS, "node_id = " CLIENT("i") ", certificate_serial = i");
    copy_row(s, "organization_resources", GRANTS,
             "id = " RESOURCE("i") ", name = 'r' || i, node_id = " HOST("i %% " HOSTS));
    run_sql(s, "INSERT INTO team_members (team_id, user_id, cluster_id, added_at) SELECT " TEAM
               ", id, cluster_id, 0 FROM admin_users WHERE login GLOB 'u*'");
    return 0;
}

static void grant_each_resource(struct scene *s, const char *kind, const char *subject)
{
    copy_row(s, "access_grants", GRANTS,
             "id = " GRANT("i") ", resource_id = " RESOURCE(
                 "i") ", subject_kind = '%s', subject_id = %s",
             kind, subject);
}

/* Each user has a lease on the resource of the same number. */
static void lease_each_user(struct scene *s, const char *grant_id)
{
    /* clang-format off */
    copy_row(s, "service_channel_leases", USERS,
             "id = " ID(7, "i") ", resource_id = " RESOURCE("i") ", entry_node_id = " CLIENT("i")
             ", user_id = " USER("i") ", device_id = " DEVICE("i") ", device_key = " KEY(1) ", grant_id = %s",
             grant_id);
    /* clang-format on */
}
#define OWN_GRANT "printf('%08x-0000-7000-8000-%012x', 6, i)"

/* The pattern grant "wide" gives the team every resource, and each member uses it. */
static void lease_by_pattern(struct scene *s)
{
    run(s, "grant.create", "", "{'team':'all','resource':'r*','name':'wide'}");
    lease_each_user(s, NAMED("access_grants", "wide"));
}

/* --- measuring --- */

static struct {
    int64_t steps, events, began_ns; /* at the start of the entry */
    int64_t steps_max, events_max, first_ns, longest_ns, total_ns, entries;
} work;
static int64_t steps_so_far;

static int count_steps(void *data)
{
    (void)data;
    steps_so_far += 100;
    return 0;
}

static int64_t cpu_ns(void)
{
    struct timespec t;
    assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
    return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static void entry_begin(struct scene *s)
{
    sqlite3_progress_handler(db_handle(fsm_db(s->w->fsm)), 100, count_steps, NULL);
    work.steps = steps_so_far;
    work.events = (int64_t)s->w->fsm->vars.audit_seq;
    work.began_ns = cpu_ns();
}

static void raise_to(int64_t *maximum, int64_t value)
{
    *maximum = value > *maximum ? value : *maximum;
}

static void entry_end(struct scene *s)
{
    const int64_t ns = cpu_ns() - work.began_ns;
    raise_to(&work.steps_max, steps_so_far - work.steps);
    raise_to(&work.events_max, (int64_t)s->w->fsm->vars.audit_seq - work.events);
    raise_to(&work.longest_ns, ns);
    work.first_ns = work.entries++ == 0 ? ns : work.first_ns;
    work.total_ns += ns;
}

static void start_as(struct scene *s, const struct admin *who, const char *method, const char *id,
                     const char *json)
{
    memset(&work, 0, sizeof work);
    entry_begin(s);
    run_as(s, who, method, id, json);
    entry_end(s);
}

static void start(struct scene *s, const char *method, const char *id)
{
    start_as(s, NULL, method, id, "{}");
}

static void step(struct scene *s)
{
    assert_true(work.entries < 1000);
    entry_begin(s);
    fsm_as_leader(s->w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = s->w->now_ms});
    entry_end(s);
}

/* Proposes what a leader would, and checks the bounds. */
static void finish(struct scene *s)
{
    while (leases_overdue(s->w->fsm, s->w->now_ms)) {
        step(s);
    }
    if (test_full_size()) {
        print_message("longest %.0f ms, first %.0f ms, total %.0f ms in %lld entries; at most %lld "
                      "steps and %lld events\n",
                      (double)work.longest_ns / 1e6, (double)work.first_ns / 1e6,
                      (double)work.total_ns / 1e6, (long long)work.entries,
                      (long long)work.steps_max, (long long)work.events_max);
    }
    assert_in_range(work.events_max, 0, ENTRY_EVENTS_MAX);
    assert_in_range(work.steps_max, 0, ENTRY_STEPS_MAX);
}

#define ASSERT_ROWS(s, rows, count) \
    assert_int_equal(fsm_count((s)->w, "SELECT count(*) FROM " rows), count)
#define EVENTS(type) "cluster_audit_events WHERE event_type = '" type "'"
#define WITH(key, value) " AND json_extract(details, '$." key "') = '" value "'"

/* --- teams and grants --- */

static void test_a_team_with_many_grants(void **state)
{
    struct scene *s = *state;
    struct admin root;
    admin_make(s->w, 2, "root", "cluster_admin", "", &root);
    grant_each_resource(s, "team", TEAM);
    run_sql(s, "DELETE FROM team_members WHERE user_id GLOB '00000001-0000-*'");
    start_as(s, &root, "team.delete", "all", "{}");
    pki_key_free(root.key);
    ASSERT_ROWS(s, "service_channel_leases", 0);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1400"), -ERR_NO_GRANT);
    run(s, "team.create", "", "{'name':'all'}");
    run(s, "team.add", "all", "{'user':'ana'}");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1400"), -ERR_NO_GRANT);
    assert_string_equal(enforcement_alert(s->w->fsm), "bad deletion_stuck after 60 s");
    finish(s);
    assert_string_equal(enforcement_alert(s->w->fsm), "");
    ASSERT_ROWS(s, "access_grants", 0);
    ASSERT_ROWS(s, "team_members", 1);
    ASSERT_ROWS(s,
                EVENTS("grant_deleted") WITH("subject_name", "all") WITH("reason", "team_deleted")
                    WITH("by.login", "root") " AND actor_id = 'user:root' AND high_risk = (SELECT"
                                             " high_risk FROM " EVENTS("team_deleted") ")",
                GRANTS + 1);
}

/* A backup and a new replica both start from such an image. */
static void test_a_deletion_continues_from_a_snapshot(void **state)
{
    struct scene *s = *state;
    struct errmsg em = ERRMSG_INIT;
    struct buf image;
    grant_each_resource(s, "team", TEAM);
    start(s, "team.delete", "all");
    buf_init(&image, SIZE_MAX);
    assert_int_equal(fsm_image(s->w->fsm, &image), 0);
    finish(s);

    assert_int_equal(fsm_restore(s->w->fsm, buf_blob(&image), &em), 0);
    buf_fini(&image);
    assert_true(fsm_count(s->w, "SELECT count(*) FROM access_grants") > 0);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1400"), -ERR_NO_GRANT);
    finish(s);
    ASSERT_ROWS(s, "access_grants", 0);
    ASSERT_ROWS(s, "backlog", 0);
}

static void test_a_team_with_many_members(void **state)
{
    struct scene *s = *state;
    start(s, "team.delete", "all");
    ASSERT_ROWS(s, "team_members", 0);
    finish(s);
}

static void test_a_team_with_many_members_grants_and_leases(void **state)
{
    struct scene *s = *state;
    grant_each_resource(s, "team", TEAM);
    lease_each_user(s, OWN_GRANT);
    start(s, "team.delete", "all");
    finish(s);
    ASSERT_ROWS(s, "service_channel_leases", 0);
    ASSERT_ROWS(s, EVENTS("lease_ended") WITH("reason", "team_deleted") " AND actor_id = 'uid:0'",
                USERS + 1);
}

static void test_a_team_that_reviews_many_grants(void **state)
{
    struct scene *s = *state;
    run(s, "team.create", "", "{'name':'reviewers'}");
    grant_each_resource(s, "team", TEAM);
    run_sql(s, "UPDATE access_grants SET approval = 1, reviewers_team_id = " NAMED("teams",
                                                                                   "reviewers"));
    start(s, "team.delete", "reviewers");
    finish(s);
    ASSERT_ROWS(s, "access_grants WHERE reviewers_team_id IS NULL", GRANTS + 1);
}

static void test_a_grant_with_many_leases(void **state)
{
    struct scene *s = *state;
    lease_by_pattern(s);
    start(s, "grant.delete", "wide");
    finish(s);
    ASSERT_ROWS(s, "service_channel_leases", 1);
}

static void test_a_change_of_a_grant_with_many_leases(void **state)
{
    struct scene *s = *state;
    lease_by_pattern(s);
    start_as(s, NULL, "grant.set", "wide", "{\"login\":\"deploy\"}");
    finish(s);
    ASSERT_ROWS(s, "service_channel_leases WHERE instr(terms, CAST('deploy' AS BLOB))", USERS);
}

/* A batch has 200 such requests. */
static void test_a_further_grant_does_not_read_the_others_of_its_team(void **state)
{
    struct scene *s = *state;
    grant_each_resource(s, "team", TEAM);
    run(s, "resource.create", "", "{'name':'new','protocol':'ssh','node':'host'}");
    start_as(s, NULL, "grant.create", "", "{\"team\":\"all\",\"resource\":\"new\"}");
    assert_in_range(work.steps_max, 0, 3 * GRANTS);
}

/* --- access requests --- */

/* Each member of the team has an approved request for "r1", and the first 1,000 use it. */
static void approve_each_user(struct scene *s)
{
    run(s, "grant.create", "", "{'team':'all','resource':'r1','name':'ask','approval':true}");
    request_and_approve(s, "{'resource':'r1','reason':'repair'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "r1"));
    /* clang-format off */
    copy_row(s, "access_requests", USERS,
             "id = " GRANT("i") ", temporary_grant_id = " GRANT("i") ", user_id = " USER("i"));
    copy_row(s, "access_grants", USERS, "id = " GRANT("i") ", subject_id = " USER("i"));
    copy_row(s, "service_channel_leases", 1000,
             "id = " ID(7, "i") ", entry_node_id = " CLIENT("i") ", user_id = " USER("i") ", device_id = " DEVICE("i")
             ", device_key = " KEY(1) ", grant_id = " GRANT("i"));
    /* clang-format on */
}

#define OPEN_REQUESTS "access_requests WHERE ended_at IS NULL"
#define IS_COPY "user_id GLOB '00000001-0000-*'"

static void test_an_approval_in_the_backlog_gives_no_new_lease(void **state)
{
    struct scene *s = *state;
    approve_each_user(s);
    start_as(s, NULL, "grant.set", "ask", "{\"resource\":\"r2\"}");
    ASSERT_ROWS(s, OPEN_REQUESTS " AND NOT " IS_COPY, 1);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1"), -ERR_NO_GRANT);
    finish(s);
}

static void test_an_approval_in_the_backlog_stays_usable_if_it_is_still_covered(void **state)
{
    struct scene *s = *state;
    approve_each_user(s);
    start_as(s, NULL, "grant.set", "ask", "{\"login\":\"ana,deploy\"}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "r1"));
    finish(s);
    ASSERT_ROWS(s, OPEN_REQUESTS, USERS + 1);
}

static void test_leases_end_before_other_work(void **state)
{
    struct scene *s = *state;
    approve_each_user(s);
    /* clang-format off */
    copy_row(s, "access_grants", GRANTS - 1,
             "id = " ID(0, "i") ", resource_id = " RESOURCE("i + 1") ", subject_kind = 'team', subject_id = " TEAM
             ", parent_grant_id = NULL, expires_at = 0");
    /* clang-format on */
    start(s, "team.delete", "all");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1"), -ERR_NO_GRANT);
    while (fsm_count(s->w, "SELECT count(*) FROM service_channel_leases") > 0) {
        ASSERT_ROWS(s, OPEN_REQUESTS " AND " IS_COPY " AND substr(id, -4) > printf('%04x', 1000)",
                    USERS - 1000);
        step(s);
    }
    finish(s);
    ASSERT_ROWS(s, "access_grants", 0);
    ASSERT_ROWS(s,
                EVENTS("access_request_revoked")
                    WITH("comment", "team_deleted") " AND actor_id = 'uid:0'",
                USERS + 1);
}

/* The lease is reviewed before the request's turn, and must not get more than its approver saw. */
static void test_an_approved_lease_does_not_follow_a_widened_grant(void **state)
{
    struct scene *s = *state;
    run(s, "grant.create", "", "{'team':'all','resource':'r1','name':'ask','approval':true}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "r1"));
    text_copy(s->lease_id, sizeof s->lease_id, blob_str(fsm_doc_text(s->w, "id")));
    run(s, "lease.approve", s->lease_id, "{}");
    /* clang-format off */
    copy_row(s, "access_requests", 300, "id = " ID(7, "i") ", lease_id = " ID(7, "i") ", user_id = " USER("i"));
    copy_row(s, "service_channel_leases", 300,
             "id = " ID(7, "i") ", entry_node_id = " CLIENT("i") ", user_id = " USER("i") ", device_id = " DEVICE("i")
             ", device_key = " KEY(1));
    /* clang-format on */
    start_as(s, NULL, "grant.set", "ask", "{\"login\":\"root\"}");
    ASSERT_ROWS(s, "service_channel_leases WHERE instr(terms, CAST('root' AS BLOB))", 0);
    finish(s);
    ASSERT_ROWS(s, EVENTS("lease_ended") WITH("reason", "grant_widened"), 301);
}

/* --- expiry --- */

static void expire(struct scene *s, const char *sql)
{
    run_sql(s, sql);
    memset(&work, 0, sizeof work);
    finish(s);
}

static void test_many_grants_expire(void **state)
{
    struct scene *s = *state;
    grant_each_resource(s, "team", TEAM);
    lease_each_user(s, OWN_GRANT);
    expire(s, "UPDATE access_grants SET expires_at = 1");
    ASSERT_ROWS(s, "service_channel_leases", 0);
}

static void test_many_pattern_grants_of_a_large_team_expire(void **state)
{
    struct scene *s = *state;
    copy_row(
        s, "access_grants", 300,
        "id = " GRANT(
            "i") ", resource_id = cluster_id, organization_id = '', pattern = 'x' || i || '*'");
    lease_by_pattern(s);
    expire(s, "UPDATE access_grants SET expires_at = 1 WHERE pattern GLOB 'x*'");
    ASSERT_ROWS(s, "service_channel_leases", USERS + 1);
}

static void test_many_leases_expire(void **state)
{
    struct scene *s = *state;
    lease_by_pattern(s);
    expire(s, "UPDATE service_channel_leases SET expires_at = 1");
    ASSERT_ROWS(s, "service_channel_leases", 0);
}

static void test_many_logins_expire(void **state)
{
    struct scene *s = *state;
    lease_by_pattern(s);
    expire(s, "UPDATE admin_devices SET expires_at = (SELECT min(created_at) FROM admin_users)");
    ASSERT_ROWS(s, "service_channel_leases", 1);
}

/* --- users --- */

/* A service account is a user too. Its client has as many leases as a node can have. */
static void give_ana_everything(struct scene *s)
{
    grant_each_resource(s, "user", "(SELECT id FROM admin_users WHERE login = 'ana')");
    copy_row(s, "service_channel_leases", 1000,
             "id = " ID(7, "i") ", resource_id = " RESOURCE("i") ", grant_id = " GRANT("i"));
}

static void test_a_user_with_many_grants_and_leases_is_disabled(void **state)
{
    struct scene *s = *state;
    give_ana_everything(s);
    start(s, "user.disable", "ana");
    ASSERT_ROWS(s, "service_channel_leases", 0);
    finish(s);
}

static void test_a_user_with_many_grants_and_leases_is_removed(void **state)
{
    struct scene *s = *state;
    give_ana_everything(s);
    start(s, "user.remove", "ana");
    ASSERT_ROWS(s, "service_channel_leases", 0);
    finish(s);
    ASSERT_ROWS(s, EVENTS("grant_deleted") WITH("subject_name", "ana"), GRANTS);
}

/* --- resources and nodes --- */

static void test_a_resource_with_many_grants_and_leases(void **state)
{
    struct scene *s = *state;
    copy_row(s, "access_grants", GRANTS,
             "id = " GRANT("i") ", subject_kind = 'user', subject_id = " USER("1 + i %% %d"),
             USERS);
    /* clang-format off */
    copy_row(s, "service_channel_leases", 1000,
             "id = " ID(7, "i") ", entry_node_id = " CLIENT("i") ", user_id = " USER("i") ", device_id = " DEVICE("i")
             ", device_key = " KEY(1) ", grant_id = " GRANT("i"));
    /* clang-format on */
    run_sql(s, "UPDATE organization_resources SET organization_id = 'acme' WHERE name = 'db'");
    start(s, "resource.delete", "db");
    ASSERT_ROWS(s, "service_channel_leases", 0);
    finish(s);
    ASSERT_ROWS(s,
                EVENTS("grant_deleted") WITH("resource_name", "db") " AND organization_id = 'acme'",
                GRANTS + 1);
}

static void test_a_node_with_many_resources_grants_and_sessions(void **state)
{
    struct scene *s = *state;
    copy_row(s, "access_sessions", test_full_size() ? 4095 : 1500, "id = " ID(8, "i"));
    grant_each_resource(s, "node", NAMED("nodes", "host"));
    run_sql(s, "UPDATE organization_resources SET node_id = " NAMED("nodes", "host"));
    start_as(s, NULL, "node.revoke", "host", "{\"reason\":\"lost\",\"force\":true}");
    run(s, "node.remove", "host", "{}");
    finish(s);
    ASSERT_ROWS(s, "organization_resources WHERE node_id IS NULL", GRANTS + 1);
    ASSERT_ROWS(s, "access_sessions WHERE closed_at IS NULL", 0);
    ASSERT_ROWS(s, EVENTS("grant_deleted") WITH("subject_name", "host"), GRANTS);
}

static void test_a_node_group_with_many_grants(void **state)
{
    struct scene *s = *state;
    run(s, "group.create", "", "{'name':'west'}");
    grant_each_resource(s, "group", NAMED("node_groups", "west"));
    start(s, "group.delete", "west");
    finish(s);
    ASSERT_ROWS(s, EVENTS("grant_deleted") WITH("subject_name", "west"), GRANTS);
}

/* --- organizations, providers and peers --- */

static void test_an_organization_with_many_members_and_grants(void **state)
{
    struct scene *s = *state;
    run(s, "organization.set", "acme", "{}");
    fsm_must(s->w, fsm_do(s->w, CMD_USER_ROLE,
                          &(struct user_role){.user_id = s->ana.user,
                                              .binding_id = fsm_fake_id(36, 1),
                                              .role = blob_str("organization_user"),
                                              .organization_id = blob_str("acme")}));
    copy_row(s, "admin_role_bindings", USERS, "id = " ID(9, "i") ", user_id = " USER("i"));
    copy_row(s, "access_grants", GRANTS,
             "id = " GRANT(
                 "i") ", resource_id = cluster_id, organization_id = 'acme', pattern = i || '*'");
    run_sql(s, "UPDATE admin_devices SET organization_id = 'acme' WHERE rowid <= 1000;"
               "UPDATE admin_users SET quota_organization_id = 'acme' WHERE rowid <= 1000");
    start(s, "organization.delete", "acme");
    assert_int_equal(try_as(s, NULL, "organization.set", "acme", "{}"), -ERR_BUSY);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"), -ERR_BUSY);
    finish(s);
    run(s, "organization.set", "acme", "{}");
    ASSERT_ROWS(s, "access_grants", 1);
    ASSERT_ROWS(s, "admin_role_bindings", 0);
    ASSERT_ROWS(s, "admin_devices WHERE organization_id IS NOT NULL", 0);
}

static void test_a_provider_with_many_users(void **state)
{
    struct scene *s = *state;
    lease_by_pattern(s);
    copy_row(s, "teams", 4, "id = " ID(10, "i") ", name = 't' || i");
    run_sql(s, "INSERT INTO team_members SELECT t.id, user_id, m.cluster_id, 0, 0 FROM teams t,"
               " team_members m WHERE t.name <> 'all';"
               "UPDATE team_members SET by_idp = 1; UPDATE teams SET idp_group = '*', idp_id = " IDP
               "; INSERT INTO idp_people (idp_id, subject, user_id, cluster_id) SELECT " IDP
               ", login, id, cluster_id FROM admin_users;"
               "UPDATE admin_devices SET expires_at = 1 << 60, idp_id = " IDP " WHERE rowid > 1");
    start(s, "idp.delete", "corp");
    /* Ana's device is her own, but her membership comes from the provider. */
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1"), -ERR_BUSY);
    assert_int_equal(try_as(s, &s->ana, "team.create", "", "{'name':'x'}"), -ERR_BUSY);
    finish(s);
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "r1"), -ERR_NO_GRANT);
    ASSERT_ROWS(s, "service_channel_leases", 0);
    ASSERT_ROWS(s, "teams WHERE idp_id IS NULL AND idp_group IS NULL", 5);
    ASSERT_ROWS(s, "admin_devices WHERE ended_early AND idp_id IS NULL", USERS);
    ASSERT_ROWS(s, EVENTS("team_left"), 5 * (USERS + 1));
}

static void test_a_peer_with_many_guests(void **state)
{
    struct scene *s = *state;
    const struct uuid peer = fsm_fake_id(37, 1);
    char sql[256];
    lease_by_pattern(s);
    copy_row(s, "access_grants", GRANTS,
             "id = " GRANT("i") ", subject_kind = 'user', subject_id = " USER(
                 "1 + i %% %d") ", pattern = NULL, name = NULL, resource_id = " RESOURCE("i"),
             GUESTS - 1);
    peer_fixture_make_guest(s->w, peer, &s->ana);
    (void)snprintf(
        sql, sizeof sql,
        "UPDATE admin_users SET peer_id = (SELECT id FROM cluster_peers) WHERE rowid <= %d",
        GUESTS);
    run_sql(s, sql);
    memset(&work, 0, sizeof work);
    entry_begin(s);
    fsm_must(s->w, fsm_do(s->w, CMD_PEER_REMOVE, &(struct peer_remove){.peer_id = peer}));
    entry_end(s);
    assert_int_not_equal(fsm_request_lease(s->w, &s->ana, "r1"), 0);
    s->w->now_ms += PEER_TOMBSTONE_MS;
    entry_begin(s);
    fsm_as_leader(s->w, CMD_PEER_STATUS,
                  &(struct peer_status){.peer_id = peer, .state = blob_str("removed")});
    entry_end(s);
    s->w->now_ms -= PEER_TOMBSTONE_MS;
    finish(s);
    ASSERT_ROWS(s, "admin_users WHERE peer_id IS NOT NULL", 0);
    ASSERT_ROWS(s, "access_grants WHERE subject_kind = 'user'", 0);
}

#define CROWD_TEST(name) cmocka_unit_test_setup_teardown(name, setup_crowd, teardown)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        CROWD_TEST(test_a_team_with_many_grants),
        CROWD_TEST(test_a_deletion_continues_from_a_snapshot),
        CROWD_TEST(test_a_team_with_many_members),
        CROWD_TEST(test_a_team_with_many_members_grants_and_leases),
        CROWD_TEST(test_a_team_that_reviews_many_grants),
        CROWD_TEST(test_a_grant_with_many_leases),
        CROWD_TEST(test_a_change_of_a_grant_with_many_leases),
        CROWD_TEST(test_a_further_grant_does_not_read_the_others_of_its_team),
        CROWD_TEST(test_an_approval_in_the_backlog_gives_no_new_lease),
        CROWD_TEST(test_an_approval_in_the_backlog_stays_usable_if_it_is_still_covered),
        CROWD_TEST(test_leases_end_before_other_work),
        CROWD_TEST(test_an_approved_lease_does_not_follow_a_widened_grant),
        CROWD_TEST(test_many_grants_expire),
        CROWD_TEST(test_many_pattern_grants_of_a_large_team_expire),
        CROWD_TEST(test_many_leases_expire),
        CROWD_TEST(test_many_logins_expire),
        CROWD_TEST(test_a_user_with_many_grants_and_leases_is_disabled),
        CROWD_TEST(test_a_user_with_many_grants_and_leases_is_removed),
        CROWD_TEST(test_a_resource_with_many_grants_and_leases),
        CROWD_TEST(test_a_node_with_many_resources_grants_and_sessions),
        CROWD_TEST(test_a_node_group_with_many_grants),
        CROWD_TEST(test_an_organization_with_many_members_and_grants),
        CROWD_TEST(test_a_provider_with_many_users),
        CROWD_TEST(test_a_peer_with_many_guests),
    };
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
