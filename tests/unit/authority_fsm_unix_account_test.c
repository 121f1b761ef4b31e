/* Personal accounts at the authorities: their names and UIDs, and the list that each serving node receives. */
#include "lib/lease_scene.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/backlog.h"
#include "lib/policy_fixture.h"
#include "lib/scim_scene.h"

#define DAY_MS (24 * FSM_HOUR)
#define IDLE_MS (30 * DAY_MS)
#define HOST 2
#define OTHER_HOST 3
#define ME "'login':'+me'"

static char listing[512];
static char first_uses[256];        /* as "[TARGET GROUPS][TARGET GROUPS]" */
static struct config_account first; /* its strings are not valid */
static uint32_t listed_count, count_with_uses;
static size_t listed_bytes;

static void assert_nodes_were_told(struct fsm_world *w)
{
    uint8_t sent[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(w->fsm), sent);
    fsm_witness_rebuilt(w->fsm, rebuilt);
    assert_memory_equal(sent, rebuilt, sizeof sent);
}

static void describe_uses(struct mp_list uses)
{
    struct mp_reader r;
    mp_reader_init(&r, uses.raw);
    first_uses[0] = '\0';
    for (uint32_t i = 0; i < uses.count; i++) {
        struct config_account_use u;
        char target[RESOURCE_REF_MAX_BYTES + 1], groups[SSH_LOGINS_MAX_BYTES + 1];
        const size_t at = strlen(first_uses);
        assert_int_equal(
            msg_decode(&config_account_use_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &u), 0);
        text_copy(target, sizeof target, u.target);
        text_copy(groups, sizeof groups, u.groups);
        (void)snprintf(first_uses + at, sizeof first_uses - at, "[%.40s %.40s]", target, groups);
    }
}

/* The start of a node's list, as "ana_rap:70000:adm bob_rap:70001:". */
static const char *read_list(struct fsm_world *w, uint32_t node)
{
    struct fsm_fake fake;
    struct cut c;
    struct mp_reader r;
    fsm_fake(node, &fake);
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &fake.id, &c), 0);
    mp_reader_init(&r, c.body.accounts.raw);
    listing[0] = '\0';
    count_with_uses = 0;
    listed_count = c.body.accounts.count;
    listed_bytes = c.body.accounts.raw.len;
    for (uint32_t i = 0; i < listed_count; i++) {
        struct config_account a;
        const size_t at = strlen(listing);
        assert_int_equal(msg_decode(&config_account_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &a),
                         0);
        assert_true(personal_name_is_valid(a.name));
        first = i == 0 ? a : first;
        count_with_uses += a.uses.count > 0;
        if (i == 0) {
            describe_uses(a.uses);
        }
        (void)snprintf(listing + at, sizeof listing - at, "%s%.*s:%u:%.*s%s%.*s", i == 0 ? "" : " ",
                       (int)a.name.len, (const char *)a.name.data, (unsigned)a.uid,
                       (int)a.groups.len, (const char *)a.groups.data,
                       a.group_ends.len == 0 ? "" : ";", (int)a.group_ends.len,
                       (const char *)a.group_ends.data);
    }
    cut_fini(&c);
    return listing;
}

/* The same, if it is the list that the node was sent. */
static const char *list_of(struct scene *s, uint32_t node)
{
    assert_nodes_were_told(s->w);
    return read_list(s->w, node);
}

#define ANA "ana_rap:70000:"
#define assert_list(s, node, expected) assert_string_equal(list_of(s, node), expected)

static int setup_hosts(void **state)
{
    (void)setup(state);
    (void)fsm_make_node(((struct scene *)*state)->w, OTHER_HOST, "other");
    return 0;
}

/* Leaves the account listed, but no lease. */
static void log_in_and_out(struct scene *s)
{
    open_session(s);
    run(s, "lease.revoke", s->lease_id, "{}");
    assert_list(s, HOST, ANA);
}

static const char *text_of(struct scene *s, const char *sql)
{
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text), 1);
    return s->text;
}

static const char *newest_grant(struct scene *s)
{
    return text_of(s, "SELECT id FROM access_grants ORDER BY created_at DESC, id DESC");
}

/* Creates a user with +me who logs in, and returns the name of the account. */
static const char *add_user(struct scene *s, uint32_t n, const char *login)
{
    char id[UUID_TEXT_MAX], expected[PERSONAL_NAME_MAX_BYTES + 1];
    struct admin user;
    admin_make(s->w, n, login, "", "", &user);
    fsm_request_must(s->w, "grant.create", "",
                     "{\"user\":\"%s\",\"resource\":\"db\",\"login\":\"+me\"}",
                     fsm_id(&user.user, id));
    assert_int_equal(unix_account_name(fsm_db(s->w->fsm), id, expected), 0);
    s->w->now_ms += 1000;
    fsm_must(s->w, fsm_request_lease(s->w, &user, "db"));
    pki_key_free(user.key);
    assert_int_equal(unix_account_name(fsm_db(s->w->fsm), id, s->text), 1);
    assert_string_equal(s->text, expected);
    return s->text;
}

/* --- names and UIDs --- */

static void test_every_login_gets_a_valid_and_distinct_name(void **state)
{
    static const char *const cases[][2] = {
        {"root", "root_rap"},
        {"Postgres", "postgres_rap"},
        {"007", "u007_rap"},
        {"u007", "u0072_rap"},
        {"u0072", "u00722_rap"},
        {"bob_rap", "bob_rap_rap"},
        {"bob", "bob_rap"},
        {"jo+x@corp.example", "jo-x-corp.example_rap"},
        {"jo-x+corp.example", "jo-x-corp.example2_rap"},
        {"abcdefghijklmnopqrstuvwxyz0123456789-first", "abcdefghijklmnopqrstuvwxyz01_rap"},
        {"abcdefghijklmnopqrstuvwxyz0123456789-second", "abcdefghijklmnopqrstuvwxyz02_rap"},
        {"abcdefghijklmnopqrstuvwxyz02", "abcdefghijklmnopqrstuvwxyz03_rap"},
        {"123456789012345678901234567890123456789012345678901234567890123",
         "u123456789012345678901234567_rap"}};
    struct scene *s = *state;
    for (uint32_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(add_user(s, 10 + i, cases[i][0]), cases[i][1]);
    }
    (void)list_of(s, HOST);
    assert_int_equal(listed_count, ARRAY_SIZE(cases));
    assert_int_equal(first.uid, 70000 + ARRAY_SIZE(cases) - 1);
}

static void test_the_first_lease_brings_the_account_and_one_audit_event(void **state)
{
    struct scene *s = *state;
    grant(s, "shared", "'login':'deploy'");
    open_session(s);
    assert_int_equal(served(s).unix_uid, 0);
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM unix_accounts"), 0);

    const char *other_version = "SELECT config_index FROM nodes WHERE name = 'other'";
    const int64_t version = fsm_count(s->w, other_version);
    grant(s, "own", ME);
    assert_int_equal(served(s).unix_uid, 70000);
    assert_list(s, HOST, ANA);
    assert_true(uuid_equal(&first.user_id, &s->ana.user));
    assert_int_equal(first.ends_at_ms, served(s).expires_at_ms + IDLE_MS);
    assert_list(s, 1, "");
    assert_int_equal(fsm_count(s->w, other_version), version);

    fsm_world_run(s->w, 5 * FSM_HOUR);
    open_session(s);
    assert_list(s, HOST, ANA);
    assert_int_equal(first.ends_at_ms, s->opened_ms + LEASE_LIFE_MS + IDLE_MS);
    assert_string_equal(text_of(s, "SELECT group_concat(details) FROM cluster_audit_events WHERE "
                                   "event_type = 'unix_account_assigned'"),
                        "{\"login\":\"ana\",\"account\":\"ana_rap\",\"uid\":70000}");
    run(s, "grant.delete", "own", "");
    assert_int_equal(served(s).unix_uid, 0);
}

static void test_sudo_alone_assigns_nothing_and_follows_the_uid(void **state)
{
    struct scene *s = *state;
    grant(s, "sudo", "'login':'+sudo'");
    grant(s, "connect", "'login':'none'");
    open_session(s);
    assert_int_equal(served(s).unix_uid, 0);
    run(s, "resource.create", "", "{'name':'web','protocol':'ssh','node':'other'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'web'," ME "}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "web"));
    assert_int_equal(served(s).unix_uid, 70000);
    assert_list(s, HOST, "");
    assert_list(s, OTHER_HOST, ANA);
}

static void test_a_user_with_a_former_login_gets_another_name_and_uid(void **state)
{
    struct scene *s = *state;
    assert_string_equal(add_user(s, 10, "bob"), "bob_rap");
    run(s, "user.remove", "bob", "{}");
    assert_list(s, HOST, "");
    (void)add_user(s, 11, "bob");
    assert_list(s, HOST, "bob2_rap:70001:");
}

static void test_renumbering_replaces_the_name_and_the_uid(void **state)
{
    struct scene *s = *state;
    assert_int_equal(try_as(s, NULL, "user.renumber", "ana", "{}"), -ERR_NOT_FOUND);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "unix_account_not_found");
    grant(s, "own", ME);
    open_session(s);
    run(s, "user.renumber", "ana", "{}");
    assert_string_equal(fsm_doc_text(s->w, "unix_account"), "ana2_rap");
    assert_list(s, HOST, "ana2_rap:70001:");
    assert_int_equal(served(s).unix_uid, 70001);

    run(s, "cluster.update", "", "{'unix_uids':'70000-70001'}");
    assert_int_equal(try_as(s, NULL, "user.renumber", "ana", "{}"), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(s->w, "reason"), "unix_uids_exhausted");
    assert_list(s, HOST, "ana2_rap:70001:");
}

static void test_an_exhausted_range_leaves_the_lease_without_a_uid_until_it_grows(void **state)
{
    static const char *const invalid[] = {"70000",     "999-2000",        "60000-70000",
                                          "9000-8000", "1000-2147483648", "a-b"};
    struct scene *s = *state;
    struct uid_range free_uids;
    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        (void)snprintf(s->text, sizeof s->text, "{'unix_uids':'%s'}", invalid[i]);
        assert_int_equal(try_as(s, NULL, "cluster.update", "", s->text), -ERR_INVALID);
        assert_string_equal(fsm_doc_text(s->w, "reason"), "unix_uids_invalid");
    }
    run(s, "cluster.update", "", "{'unix_uids':'5001-5001'}");
    (void)add_user(s, 10, "bob");
    run(s, "user.remove", "bob", "{}");
    grant(s, "own", ME);
    open_session(s);
    assert_int_equal(served(s).unix_uid, 0);
    assert_int_equal(unix_uids_find_free(fsm_db(s->w->fsm), &free_uids), 0);

    run(s, "cluster.update", "", "{'unix_uids':'5000-6000'}");
    assert_int_equal(served(s).unix_uid, 5000);
    (void)add_user(s, 11, "cleo");
    assert_list(s, HOST, "cleo_rap:5002: ana_rap:5000:");
}

/* --- changes --- */

struct step {
    const char *method, *id, *json;
};

/* No lease exists during these changes. */
static void test_each_change_locks_the_account_and_its_reversal_restores_it(void **state)
{
#define TEAM_GRANT {"grant.create", "", "{'name':'own','team':'dev','labels':['env=test']," ME "}"}
    static const struct step changes[][2] = {
        {{"user.disable", "ana", "{}"}, {"user.enable", "ana", "{}"}},
        {{"team.remove", "dev", "{'user':'ana'}"}, {"team.add", "dev", "{'user':'ana'}"}},
        {{"resource.label", "db", "{'labels':['env=prod']}"},
         {"resource.label", "db", "{'labels':['env=test']}"}},
        {{"resource.set", "db", "{'target_ref':'10.0.0.9:22'}"},
         {"resource.set", "db", "{'target_ref':'127.0.0.1:22'}"}},
        {{"resource.set", "db", "{'node':'other'}"}, {"resource.set", "db", "{'node':'host'}"}},
        {{"grant.set", "own", "{'login':'deploy'}"}, {"grant.set", "own", "{" ME "}"}},
        {{"grant.delete", "own", ""}, TEAM_GRANT},
        {{"team.delete", "dev", ""},
         {"grant.create", "", "{'user':'ana','resource':'d*'," ME "}"}}};
    struct scene *s = *state;
    const struct step first_grant = TEAM_GRANT;
    run(s, "team.create", "", "{'name':'dev'}");
    run(s, "team.add", "dev", "{'user':'ana'}");
    run(s, "resource.label", "db", "{'labels':['env=test']}");
    run(s, first_grant.method, first_grant.id, first_grant.json);
    log_in_and_out(s);
    for (size_t i = 0; i < 2 * ARRAY_SIZE(changes); i++) {
        const struct step *step = &changes[i / 2][i % 2];
        run(s, step->method, step->id, step->json);
        if (strcmp(list_of(s, HOST), i % 2 == 0 ? "" : ANA) != 0) {
            fail_msg("the list is \"%s\" after %s %s", listing, step->method, step->json);
        }
    }
    run(s, "resource.delete", "db", "");
    assert_list(s, HOST, "");
}

static void test_every_member_of_a_pool_lists_the_account(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    log_in_and_out(s);
    run(s, "pool.create", "", "{'name':'both'}");
    run(s, "pool.add", "both", "{'node':'other'}");
    run(s, "resource.set", "db", "{'pool':'both'}");
    assert_list(s, HOST, "");
    assert_list(s, OTHER_HOST, ANA);
    run(s, "pool.add", "both", "{'node':'host'}");
    assert_list(s, HOST, ANA);
    run(s, "pool.remove", "both", "{'node':'other'}");
    assert_list(s, OTHER_HOST, "");
    run(s, "user.renumber", "ana", "{}");
    assert_list(s, HOST, "ana2_rap:70001:");
    run(s, "user.disable", "ana", "{}");
    assert_list(s, HOST, "");
}

static void test_a_disabled_node_lists_no_account(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    log_in_and_out(s);
    run(s, "node.disable", "host", "{'reason':'test'}");
    assert_list(s, HOST, "");
    run(s, "node.enable", "host", "{}");
    assert_list(s, HOST, ANA);
}

static void test_a_policy_locks_and_restores_the_account(void **state)
{
    static const char with_grant[] = POLICY_HEAD
        "grants: {own: {user: ana, resource: db, login: ['+me']}}\n";
    struct scene *s = *state;
    fsm_must(s->w, policy_apply_text(s->w, NULL, with_grant, POLICY_FORCE));
    log_in_and_out(s);
    fsm_must(s->w, policy_apply_text(s->w, NULL, POLICY_HEAD, POLICY_FORCE));
    assert_list(s, HOST, "");
    fsm_must(s->w, policy_apply_text(s->w, NULL, with_grant, POLICY_FORCE));
    assert_list(s, HOST, ANA);
}

static void test_schedules_confirmations_and_device_approval_lock_nothing(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    log_in_and_out(s);
    run(s, "grant.set", "own", "{'hours':'mon 03:00-03:01','confirm':'15m','devices':'approved'}");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "db"), -ERR_NO_GRANT);
    assert_list(s, HOST, ANA);
}

static void test_the_account_ends_with_its_last_grant(void **state)
{
    struct scene *s = *state;
    grant(s, "short", "'for':'1d'," ME);
    grant(s, "long", "'for':'2d','login':'+me,deploy'");
    const int64_t ends_ms = fsm_count(s->w, "SELECT max(expires_at) FROM access_grants");
    log_in_and_out(s);
    assert_int_equal(first.ends_at_ms, ends_ms);
    fsm_world_run(s->w, DAY_MS + FSM_HOUR);
    assert_list(s, HOST, ANA);
    fsm_world_run(s->w, DAY_MS);
    assert_list(s, HOST, "");
}

static void test_an_idle_account_needs_a_new_login(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    log_in_and_out(s);
    const int64_t ends_ms = first.ends_at_ms;
    s->w->now_ms = ends_ms - MINUTE_MS;
    fsm_world_run(s->w, 0);
    assert_list(s, HOST, ANA);
    fsm_world_run(s->w, MINUTE_MS);
    assert_list(s, HOST, "");
    grant(s, "more", "'login':'+me,deploy'");
    assert_list(s, HOST, "");
    open_session(s);
    assert_list(s, HOST, ANA);
}

static void test_a_corrected_clock_limits_the_idle_time(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    s->w->now_ms += 400 * DAY_MS;
    log_in_and_out(s);
    s->w->now_ms -= 399 * DAY_MS;
    fsm_as_leader(s->w, CMD_CLOCK_SET, &(struct clock_set){.to_ms = s->w->now_ms});
    assert_list(s, HOST, ANA);
    assert_int_equal(first.ends_at_ms, s->w->now_ms + LEASE_LIFE_MAX_MS + IDLE_MS);
}

static const char *open_request(struct scene *s)
{
    return text_of(s, "SELECT id FROM access_requests WHERE ended_at IS NULL");
}

static void test_an_approved_request_lists_the_account_until_it_ends(void **state)
{
    struct scene *s = *state;
    grant(s, "own", "'approval':true,'max_session':'1h'," ME);
    request_and_approve(s, "{'resource':'db','reason':'work'}");
    assert_list(s, HOST, "");
    open_session(s);
    assert_list(s, HOST, ANA);
    assert_int_equal(first.ends_at_ms, fsm_count(s->w, "SELECT expires_at FROM access_requests"));
    run(s, "grant.delete", newest_grant(s), "");
    assert_list(s, HOST, "");
    request_and_approve(s, "{'resource':'db','reason':'again'}");
    assert_list(s, HOST, ANA);
    run(s, "access.revoke", open_request(s), "{}");
    assert_list(s, HOST, "");
    request_and_approve(s, "{'resource':'db','reason':'once more'}");
    fsm_world_run(s->w, FSM_HOUR);
    assert_list(s, HOST, "");
}

static void test_a_group_is_approved_together_with_its_account(void **state)
{
    struct scene *s = *state;
    grant(s, "own", ME);
    grant(s, "logs", "'approval':true,'login':'+me,+adm'");
    log_in_and_out(s);
    assert_list(s, HOST, ANA);
    request_and_approve(s, "{'resource':'db','login':'+adm','reason':'work'}");
    assert_non_null(strstr(list_of(s, HOST), "adm="));
    run(s, "access.revoke", open_request(s), "{}");
    assert_list(s, HOST, ANA);
    run(s, "grant.delete", "own", "{}");
    request_and_approve(s, "{'resource':'db','reason':'work'}");
    open_session(s);
    assert_list(s, HOST, ANA "adm");
}

static void test_an_approved_lease_lists_the_account_until_it_ends(void **state)
{
    struct scene *s = *state;
    grant(s, "own", "'approval':true,'max_session':'1h'," ME);
    for (int ending = 0; ending < 3; ending++) {
        open_session(s);
        assert_list(s, HOST, "");
        run(s, "lease.approve", s->lease_id, "{}");
        assert_list(s, HOST, ANA);
        assert_int_equal(first.ends_at_ms, served(s).expires_at_ms);
        if (ending == 0) {
            run(s, "lease.revoke", s->lease_id, "{}");
        } else if (ending == 1) {
            run(s, "access.revoke", open_request(s), "{}");
        } else {
            fsm_world_run(s->w, FSM_HOUR);
        }
        assert_list(s, HOST, "");
    }
}

static void test_groups_add_up_over_the_grants_and_resources_of_a_node(void **state)
{
    struct scene *s = *state;
    char expected[128];
    grant(s, "own", ME);
    log_in_and_out(s);
    grant(s, "logs", "'login':'+adm,+sudo,deploy'");
    grant(s, "brief", "'for':'1d','login':'+adm,+docker'");
    (void)snprintf(expected, sizeof expected, ANA "adm;docker=%lld",
                   (long long)fsm_count(s->w, "SELECT max(expires_at) FROM access_grants"));
    assert_list(s, HOST, expected);

    /* Groups count only on a resource with +me. */
    run(s, "resource.create", "", "{'name':'db2','protocol':'ssh','node':'host'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db2','login':'+docker,+video'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db2','login':'none'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db2"));
    assert_list(s, HOST, expected);
    run(s, "grant.create", "", "{'user':'ana','resource':'db2'," ME "}");
    (void)list_of(s, HOST);
    assert_non_null(strstr(listing, "docker,video"));
    run(s, "resource.delete", "db2", "");
    fsm_world_run(s->w, DAY_MS);
    assert_list(s, HOST, ANA "adm");
}

static void test_a_group_ends_at_the_idle_limit_of_its_own_resource(void **state)
{
    struct scene *s = *state;
    char expected[128];
    grant(s, "own", "'login':'+me,+adm'");
    open_session(s);
    (void)snprintf(expected, sizeof expected, ANA ";adm=%lld",
                   (long long)(served(s).expires_at_ms + IDLE_MS));
    fsm_world_run(s->w, DAY_MS);
    run(s, "resource.create", "", "{'name':'db2','protocol':'ssh','node':'host'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db2'," ME "}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db2"));
    assert_list(s, HOST, expected);
}

static int setup_without_targets(void **state)
{
    return setup_at(state, LEVEL_ACCOUNT_TARGETS - 1);
}

static void test_the_host_gets_the_groups_of_each_target_after_the_upgrade(void **state)
{
    struct scene *s = *state;
    grant(s, "own", "'login':'+me,+video'");
    open_session(s);
    run(s, "resource.create", "",
        "{'name':'box','protocol':'ssh','node':'host','target_ref':'localhost:2222','local_allowed'"
        ":true}");
    run(s, "grant.create", "", "{'user':'ana','resource':'box','login':'+me,+adm'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "box"));
    fsm_world_run(s->w, 2 * DAY_MS); /* No lease remains, which would also notify the node. */
    (void)list_of(s, HOST);
    assert_string_equal(first_uses, "");
    char *merged = xstrdup(listing);

    fsm_world_raise_to(s->w, LEVEL_ACCOUNT_TARGETS);
    assert_list(s, HOST, merged); /* for a helper that does not know the uses */
    free(merged);
    assert_string_equal(first_uses, "[ video][localhost:2222 adm]");
    run(s, "resource.set", "box", "{'target_ref':'127.0.0.2:22'}");
    (void)list_of(s, HOST);
    assert_string_equal(first_uses, "[ video][127.0.0.2:22 adm]");
    run(s, "grant.delete", "own", "");
    (void)list_of(s, HOST);
    assert_string_equal(first_uses, "[127.0.0.2:22 adm]");
}

/* --- many accounts --- */

/* Adds members of the team dev who have used "db". Those with higher UIDs did so earlier. */
static void add_members(struct scene *s, int count, const char *name_format)
{
    char *sql = xasprintf("CREATE TEMP TABLE n AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
                          "SELECT i + 1 FROM n WHERE i < %d)"
                          " SELECT i, printf('00000001-0000-7000-8000-%%012x', i) AS id FROM n;"
                          "INSERT INTO admin_users (id, cluster_id, login, status, created_at, "
                          "updated_at) SELECT n.id,"
                          " c.id, 'u' || i, 'active', 1, 1 FROM n, clusters c;"
                          "INSERT INTO team_members (team_id, user_id, cluster_id, added_at) "
                          "SELECT t.id, n.id, t.cluster_id, 1 FROM n, teams t;"
                          "INSERT INTO unix_accounts SELECT 70000 + i, c.id, 70000 + i, "
                          "printf('%s', i), n.id, 1, NULL FROM n, clusters c;"
                          "INSERT INTO unix_account_uses SELECT n.id, u.cluster_id, n.id, "
                          "resource_id, idle_at - i, server_id,"
                          " ends_at - i, NULL FROM n, unix_account_uses u; DROP TABLE n",
                          count, name_format);
    struct errmsg em = ERRMSG_INIT;
    if (db_exec(fsm_db(s->w->fsm), sql, &em) != 0) {
        fail_msg("%s", em.text);
    }
    free(sql);
}

static void begin_team(struct scene *s)
{
    run(s, "team.create", "", "{'name':'dev'}");
    run(s, "team.add", "dev", "{'user':'ana'}");
    run(s, "grant.create", "", "{'name':'own','team':'dev','resource':'db'," ME "}");
    log_in_and_out(s);
}

static void test_a_full_list_keeps_the_most_recent_accounts(void **state)
{
    struct scene *s = *state;
    begin_team(s);
    add_members(s, CONFIG_ACCOUNTS_MAX + 10, "u%d_rap");
    assert_memory_equal(read_list(s->w, HOST), ANA " u1_rap:70001: u2_rap", strlen(ANA) + 21);
    assert_int_equal(listed_count, CONFIG_ACCOUNTS_MAX);

    assert_int_equal(db_exec(fsm_db(s->w->fsm),
                             "UPDATE unix_accounts SET name = printf('u%027d_rap', uid)", NULL),
                     0);
    (void)read_list(s->w, HOST);
    assert_int_equal(first.uid, 70000);
    assert_in_range(listed_bytes, 56 << 10, 62 << 10);
    assert_in_range(count_with_uses, 1, listed_count - 1);
    assert_string_equal(first_uses, "[ ]");
}

static void test_a_change_for_many_accounts_continues_in_the_backlog(void **state)
{
    struct scene *s = *state;
    begin_team(s);
    add_members(s, 300, "u%d_rap");
    run(s, "user.disable", "ana", "{}");
    assert_false(backlog_is_pending(s->w->fsm));
    run(s, "grant.delete", "own", "");
    assert_true(backlog_is_pending(s->w->fsm));
    fsm_world_run(s->w, 0);
    assert_list(s, HOST, "");
}

/* A team's grant for many hosts has more uses than a plan may end leases. */
static void test_a_policy_can_lock_more_accounts_than_one_entry_reviews(void **state)
{
    static const char with_grant[] = POLICY_HEAD
        "grants: {own: {team: dev, resource: db, login: ['+me']}}\n";
    struct scene *s = *state;
    begin_team(s);
    fsm_must(s->w, policy_apply_text(s->w, NULL, with_grant, POLICY_FORCE));
    add_members(s, 1500, "u%d_rap");
    fsm_must(s->w, policy_apply_text(s->w, NULL, POLICY_HEAD, POLICY_FORCE));
    while (backlog_is_pending(s->w->fsm)) {
        fsm_world_run(s->w, 0);
    }
    assert_list(s, HOST, "");
}

/* --- SSO and SCIM --- */

static void begin_company(struct company *c, struct fsm_world *w)
{
    scim_scene_begin(c, w);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"web\",\"protocol\":\"ssh\",\"node\":\"a2\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"team\":\"dev\",\"resource\":\"web\",\"login\":\"+me\"}");
}

static void use_sso(struct company *c, const char *subject, const char *user_name)
{
    struct admin device = {.login = ""};
    c->w->now_ms += 1000;
    fsm_must(c->w, sign_in(c, &device, &(struct says){.subject = subject, .user_name = user_name}));
    fsm_must(c->w, fsm_request_lease(c->w, &device, "web"));
    pki_key_free(device.key);
}

static void test_sso_names_in_any_script_get_distinct_accounts(void **state)
{
    static const char *const names[] = {"山田太郎", "山田太郎", "Иван",   "-x",  "X",
                                        "x",        "$(id)",    "José Ñ", "root"};
    struct company c;
    begin_company(&c, *state);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        use_sso(&c, (char[]){(char)('1' + i), '\0'}, names[i]);
    }
    use_sso(&c, "9", "renamed");
    assert_string_equal(
        read_list(c.w, HOST),
        "root_rap:70008: jose.n_rap:70007: id_rap:70006: x-3_rap:70005: x-2_rap:70004: x_rap:70003:"
        " user-4e0740_rap:70002: user-d4735e_rap:70001: user-6b86b2_rap:70000:");
    end(&c);
}

static void test_scim_locks_the_account(void **state)
{
    struct company c;
    begin_company(&c, *state);
    use_sso(&c, "42", "ana");
    const struct uuid ana = scim_create_user(&c, "42");
    assert_string_equal(read_list(c.w, HOST), ANA);
    scim_set_active(&c, ana, false);
    assert_string_equal(read_list(c.w, HOST), "");
    scim_set_active(&c, ana, true);
    use_sso(&c, "42", "ana");
    assert_string_equal(read_list(c.w, HOST), ANA);
    end(&c);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup_hosts, teardown)
    const struct CMUnitTest tests[] = {
        T(test_every_login_gets_a_valid_and_distinct_name),
        T(test_the_first_lease_brings_the_account_and_one_audit_event),
        T(test_sudo_alone_assigns_nothing_and_follows_the_uid),
        T(test_a_user_with_a_former_login_gets_another_name_and_uid),
        T(test_renumbering_replaces_the_name_and_the_uid),
        T(test_an_exhausted_range_leaves_the_lease_without_a_uid_until_it_grows),
        T(test_each_change_locks_the_account_and_its_reversal_restores_it),
        T(test_every_member_of_a_pool_lists_the_account),
        T(test_a_disabled_node_lists_no_account),
        T(test_a_policy_locks_and_restores_the_account),
        T(test_schedules_confirmations_and_device_approval_lock_nothing),
        T(test_the_account_ends_with_its_last_grant),
        T(test_an_idle_account_needs_a_new_login),
        T(test_a_corrected_clock_limits_the_idle_time),
        T(test_an_approved_request_lists_the_account_until_it_ends),
        T(test_a_group_is_approved_together_with_its_account),
        T(test_an_approved_lease_lists_the_account_until_it_ends),
        T(test_groups_add_up_over_the_grants_and_resources_of_a_node),
        T(test_a_group_ends_at_the_idle_limit_of_its_own_resource),
        cmocka_unit_test_setup_teardown(
            test_the_host_gets_the_groups_of_each_target_after_the_upgrade, setup_without_targets,
            teardown),
        T(test_a_full_list_keeps_the_most_recent_accounts),
        T(test_a_change_for_many_accounts_continues_in_the_backlog),
        T(test_a_policy_can_lock_more_accounts_than_one_entry_reviews),
        FSM_TEST(test_sso_names_in_any_script_get_distinct_accounts),
        FSM_TEST(test_scim_locks_the_account),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
