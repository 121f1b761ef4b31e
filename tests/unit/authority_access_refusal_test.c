/* The last refusal and the near misses of an explanation, and which callers may learn them. */
#include "lib/explain_scene.h"

static const char *resource_id(struct scene *s, const char *name)
{
    assert_int_equal(try_explain(s, ASK(.user = "ana", .resource = name)), 0);
    return field(s, "resource_id");
}

/* As the node, or as the leader if node_id is NULL. */
static int submit(struct scene *s, const struct uuid *node_id, enum cmd_kind kind, const void *body)
{
    char id[UUID_TEXT_MAX];
    s->w.actor_kind = node_id == NULL ? ACTOR_SYSTEM : ACTOR_NODE;
    s->w.actor_id = node_id == NULL ? "" : fsm_id(node_id, id);
    const int rc = fsm_do(&s->w, kind, body);
    s->w.actor_kind = ACTOR_ADMIN;
    s->w.actor_id = "uid:0";
    return rc;
}

static void report_session(struct scene *s, enum session_event event, const struct admin *user,
                           const char *resource, const char *reason)
{
    static uint32_t sessions;
    const bool ssh = event == SESSION_SSH_DENIED || event == SESSION_SSH_KEYLESS_REFUSED;
    struct session_report r = {.session_id = fsm_fake_id(77, ++sessions),
                               .event = event,
                               .egress_node_id = s->host,
                               .entry_node_id = s->host,
                               .lease_id = fsm_fake_id(78, 1),
                               .device_key = blob_of(user->public_key, PKI_KEY_BYTES),
                               .opened_at_ms = s->w.now_ms,
                               .reason = blob_str(ssh ? "" : reason),
                               .account = blob_str(ssh ? reason : "")};
    assert_int_equal(uuid_parse(resource_id(s, resource), &r.resource_id), 0);
    s->w.now_ms += 10;
    fsm_must(&s->w, submit(s, &s->host, CMD_SESSION_REPORT, &r));
}

static int note_refusal(struct scene *s, const char *login, const char *resource, int64_t last_ms)
{
    struct refusal_noted r = {.what = REFUSAL_ACCESS,
                              .error = ERR_NO_GRANT,
                              .count = 1,
                              .since_ms = last_ms,
                              .last_ms = last_ms,
                              .subject = blob_str(login),
                              .detail = blob_str("grant_required"),
                              .resource = blob_str(resource)};
    assert_int_equal(uuid_parse(resource_id(s, resource), &r.resource_id), 0);
    return submit(s, NULL, CMD_REFUSAL_NOTED, &r);
}

/* "LOGIN RESOURCE REASON", with " outdated" if it is; "" if there is no refusal. */
static const char *last_refusal(struct scene *s, struct asking a)
{
    char login[64], resource[64], reason[64];
    a.refused = a.user == NULL || a.resource == NULL ? "true" : NULL;
    const int rc = try_explain(s, a);
    assert_true(rc == 0 || rc == -ERR_NOT_FOUND);
    const struct blob refusal = mp_find(buf_blob(&s->answer), "last_refusal");
    mp_find_str(buf_blob(&s->answer), "login", login, sizeof login);
    mp_find_str(buf_blob(&s->answer), "resource", resource, sizeof resource);
    mp_find_str(refusal, "reason", reason, sizeof reason);
    (void)snprintf(s->text, sizeof s->text, "%s %s %s%s", login, resource, reason,
                   mp_find_bool(refusal, "outdated") ? " outdated" : "");
    return reason[0] == '\0' ? "" : s->text;
}
#define EXPECT_REFUSAL(want, ...) assert_string_equal(last_refusal(s, ASK(__VA_ARGS__)), want)

static void test_a_refused_target_is_reported_until_any_user_connects(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "ana", "web1", "");
    EXPECT_REFUSAL("", .user = "ana");
    report_session(s, SESSION_OPENED, &s->ana, "web1", "");
    report_session(s, SESSION_REFUSED, &s->ana, "web1", "target_unreachable");
    report_session(s, SESSION_OPENED, &s->ana, "shop", "");
    EXPECT_REFUSAL("ana web1 target_unreachable", .user = "ana");
    assert_true(mentions(s, "could not connect to the target"));
    EXPECT_REFUSAL("ana web1 target_unreachable", .resource = "web1");
    EXPECT_REFUSAL("ana web1 target_unreachable", .caller = &s->ana, .user = "ana",
                   .resource = "web1");
    EXPECT_REFUSAL("", .user = "max");
    EXPECT_REFUSAL("", .resource = "shop");
    s->w.now_ms += 10;
    MUST("resource.set", "web1", "{\"target_ref\":\"192.0.2.9:22\"}");
    EXPECT_REFUSAL("ana web1 target_unreachable outdated", .user = "ana");
    report_session(s, SESSION_RECOVERED, &s->max, "web1", "");
    EXPECT_REFUSAL("", .user = "ana");

    report_session(s, SESSION_REFUSED, &s->ana, "web1", "io");
    EXPECT_REFUSAL("ana web1 io", .user = "ana");
    assert_true(mentions(s, "Input/output error."));
    s->w.now_ms += 8 * 24 * FSM_HOUR;
    EXPECT_REFUSAL("", .user = "ana");
}

static void test_a_refused_user_is_reported_until_that_user_connects(void **state)
{
    struct scene *s = *state;
    const int64_t refused_ms = s->w.now_ms += 10;
    fsm_must(&s->w, note_refusal(s, "ana", "web1", refused_ms));
    report_session(s, SESSION_OPENED, &s->max, "web1", "");
    EXPECT_REFUSAL("ana web1 grant_required", .resource = "web1");
    grant(s, "user", "ana", "web1", "");
    EXPECT_REFUSAL("ana web1 grant_required outdated", .resource = "web1");
    report_session(s, SESSION_OPENED, &s->ana, "web1", "");
    fsm_must(&s->w,
             note_refusal(s, "ana", "web1", refused_ms + 1)); /* a repetition, audited late */
    EXPECT_REFUSAL("", .resource = "web1");

    report_session(s, SESSION_SSH_KEYLESS_REFUSED, &s->max, "web1", "root");
    EXPECT_REFUSAL("max web1 ssh_login_denied", .resource = "web1");
    report_session(s, SESSION_SSH_DENIED, &s->ana, "web1", "root");
    EXPECT_REFUSAL("ana web1 ssh_login_denied", .user = "ana");
    assert_string_equal(field(s, "reason"), "no_account");
    s->w.now_ms += 10;
    MUST("resource.delete", "web1", "{}");
    make_resource(s, "web1", "ssh", "");
    EXPECT_REFUSAL("", .user = "ana");
}

static void test_refusals_stay_within_what_the_caller_may_see(void **state)
{
    struct scene *s = *state;
    fsm_must(&s->w, note_refusal(s, "max", "shop", s->w.now_ms += 10));
    fsm_must(&s->w, note_refusal(s, "max", "web1", s->w.now_ms += 10));
    fsm_must(&s->w, note_refusal(s, "ana", "shop", s->w.now_ms += 10));
    EXPECT_REFUSAL("max web1 grant_required", .caller = &s->aud, .user = "max");
    EXPECT_REFUSAL("ana acme/shop grant_required", .caller = &s->aud, .resource = "shop");
    EXPECT_REFUSAL("max acme/shop grant_required", .caller = &s->olga, .user = "max");
    EXPECT_REFUSAL("max acme/shop grant_required", .caller = &s->olga, .resource = "shop");
    expect_unchanged_by_the_tenant_filter(s);
    expect_concealed(s, ASK(.caller = &s->olga, .resource = "web1", .refused = "true"), "web1");
    expect_concealed(s, ASK(.caller = &s->max, .resource = "web1"), "web1");
    assert_int_equal(try_explain(s, ASK(.caller = &s->max, .user = "max", .refused = "true")),
                     -ERR_DENIED);
    assert_int_equal(try_explain(s, ASK(.refused = "true")), -ERR_INVALID);
}

static void test_grants_that_nearly_apply_are_named_for_the_cluster(void **state)
{
    struct scene *s = *state;
    MUST("team.create", "", "{\"name\":\"sre\"}");
    grant(s, "team", "sre", "shop", "");
    grant(s, "user", "max", "acme/*", "\"labels\":[\"env=test\"]");
    grant(s, "user", "max", "shop", "\"login\":\"ops\",\"for\":\"1h\"");
    EXPECT("allow", "granted", .user = "max", .resource = "shop");
    EXPECT_COLUMN("near_misses", "reason", "");
    s->w.now_ms += 2 * FSM_HOUR;
    fsm_must(&s->w,
             submit(s, NULL, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = s->w.now_ms}));
    EXPECT("deny", "no_grant", .user = "max", .resource = "shop");
    EXPECT_COLUMN("near_misses", "reason", "grant_expired|not_in_team|label_mismatch");
    EXPECT_COLUMN("near_misses", "accounts", "ops||");
    EXPECT_COLUMN("near_misses", "labels", "||env=test");
    EXPECT_COLUMN("commands", "action", "create_grant|join_team");
    EXPECT_COLUMN("commands", "object", "|sre");
    EXPECT("deny", "no_grant", .caller = &s->olga, .user = "max", .resource = "shop");
    EXPECT_COLUMN("near_misses", "reason", "");
    run_sql(s, "UPDATE admin_devices SET trust_state = 'revoked'");
    EXPECT("deny", "no_grant", .user = "max", .resource = "shop");
    EXPECT_COLUMN("obstacles", "reason", "no_device");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_refused_target_is_reported_until_any_user_connects),
        TEST(test_a_refused_user_is_reported_until_that_user_connects),
        TEST(test_refusals_stay_within_what_the_caller_may_see),
        TEST(test_grants_that_nearly_apply_are_named_for_the_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
