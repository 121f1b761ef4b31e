/* `rap access explain` on the state machine: its verdicts, its commands, and what each caller may learn. */
#include "lib/explain_scene.h"
#include "lib/gateway_fixture.h"
#include "lib/peer_fixture.h"

#include "admin/cli/deployment/shell_words.h"

/* Runs a printed command: splits it as a shell does, and sends its operands and options in the fields of its method. */
static void run_command(struct scene *s, const struct admin *who, const char *command)
{
    const char *words[16], *id = "";
    size_t count = 0, next = 3;
    struct buf split, json;
    buf_init(&split, 1024);
    buf_init(&json, 1024);
    assert_int_equal(
        shell_words_split(command, (struct shell_words_options){.command = true}, &split, NULL), 0);
    for (size_t at = 0; at < split.len; at += strlen(words[count++]) + 1) {
        words[count] = (const char *)split.data + at;
    }
    char *name = xasprintf("%s.%s", words[1], words[2]);
    const struct method *m = method_find(name);
    assert_non_null(m);
    for (const struct method_field *f = m->fields; f->name != NULL; f++) {
        size_t values = 0;
        for (size_t i = 3; i < count; i++) {
            const bool is_option = strncmp(words[i - 1], "--", 2) == 0 &&
                                   strcmp(words[i - 1] + 2, f->option ? f->option : f->name) == 0;
            if (f->operand ? i != next || values > 0 : !is_option) {
                continue;
            }
            next += f->operand;
            if (f->in == METHOD_PATH) {
                id = words[i];
            } else if (values > 0) {
                buf_add_str(&json, ",");
            } else {
                buf_addf(&json, "%s\"%s\":%s", json.len == 0 ? "" : ",", f->name,
                         f->type == METHOD_STRS ? "[" : "");
            }
            values++;
            if (f->type == METHOD_BOOL) {
                buf_add_str(&json, strcmp(words[i], "on") == 0 ? "true" : "false");
            } else if (f->in == METHOD_BODY) {
                const int plain = (int)strcspn(words[i], "\\");
                buf_addf(&json, "\"%.*s%s%s\"", plain, words[i], words[i][plain] ? "\\" : "",
                         words[i] + plain);
            }
        }
        buf_add_str(&json, values > 0 && f->type == METHOD_STRS ? "]" : "");
    }
    char *body = xasprintf("{%s}", buf_cstr(&json));
    s->w.now_ms += 10;
    fsm_must(&s->w, fsm_request(&s->w, who, name, id, body));
    free(body);
    free(name);
    buf_fini(&json);
    buf_fini(&split);
}

/* Checks the commands of the last answer, which are separated by |, and runs them. */
static void follow(struct scene *s, const struct admin *who, const char *beginning)
{
    char *commands = xstrdup(column(s, "commands", "command")), *rest = NULL;
    if (strncmp(commands, beginning, strlen(beginning)) != 0) {
        fail_msg("\"%s\" does not begin with \"%s\"", commands, beginning);
    }
    for (char *c = strtok_r(commands, "|", &rest); c != NULL; c = strtok_r(NULL, "|", &rest)) {
        run_command(s, who, c);
    }
    free(commands);
}

static void test_grants_add_up_and_each_has_a_state(void **state)
{
    struct scene *s = *state;
    grant(s, "team", "devs", "web*", "\"name\":\"all\",\"login\":\"deploy\"");
    grant(s, "user", "ana", "web1", "\"name\":\"ops\",\"login\":\"ops\",\"for\":\"2h\"");
    grant(s, "user", "ana", "web1", "\"name\":\"same\",\"login\":\"deploy\",\"for\":\"1h\"");
    grant(s, "user", "ana", "web1", "\"name\":\"day\",\"login\":\"day\"," OFFICE_HOURS);
    grant(s, "team", "devs", "web1", "\"name\":\"root\",\"login\":\"root\",\"reviewers\":\"devs\"");
    EXPECT("allow", "granted", .user = "ana", .resource = "web1");
    EXPECT_COLUMN("grants", "name", "all|ops|same|day|root");
    EXPECT_COLUMN("grants", "state", "chosen|adds|redundant|outside_hours|requestable");
    EXPECT_COLUMN("grants", "source_name", "devs||||devs");
    EXPECT_COLUMN("grants", "selected_by", "web*||||");
    EXPECT_COLUMN("commands", "command", "");
    EXPECT_COLUMN("obstacles", "reason", "");
    assert_string_equal(field(s, "accounts"), "deploy,ops");
    assert_string_equal(field(s, "until"), "");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->ana, "web1"));

    EXPECT("deny", "outside_hours", .user = "ana", .resource = "web1", .account = "day");
    EXPECT("deny", "expired", .user = "ana", .resource = "web1", .account = "ops",
           .at = FRIDAY_NOON);
    EXPECT("request", "requestable", .user = "ana", .resource = "web1", .account = "root");
    EXPECT("deny", "no_account", .user = "ana", .resource = "web1", .account = "www");
    assert_string_equal(field(s, "resource_verdict"), "allow");
    EXPECT("deny", "no_grant", .user = "max", .resource = "web1");
    assert_int_equal(fsm_request_lease(&s->w, &s->max, "web1"), -ERR_NO_GRANT);
}

static void test_access_lasts_while_grants_follow_each_other(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "ana", "web1", OFFICE_HOURS);
    EXPECT("allow", "granted", .user = "ana", .resource = "web1", .at = FRIDAY_NOON);
    assert_memory_equal(field(s, "until"), "2026-05-29T18:00:00", 19);
    grant(s, "team", "devs", "web1", "\"hours\":\"fri 18:00-23:00 +00:00\"");
    EXPECT("allow", "granted", .user = "ana", .resource = "web1", .at = FRIDAY_NOON);
    assert_memory_equal(field(s, "until"), "2026-05-29T23:00:00", 19);
}

static void test_schedules_without_a_gap_end_only_when_a_grant_expires(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "max", "web1", "\"hours\":\"00:00-24:00\"");
    EXPECT("allow", "granted", .user = "max", .resource = "web1");
    assert_string_equal(field(s, "until"), "");
    grant(s, "user", "ana", "web1", "\"hours\":\"08:00-20:00\"");
    grant(s, "team", "devs", "web1",
          "\"hours\":\"20:00-08:00\",\"until\":\"2029-01-01T12:00:00Z\"");
    EXPECT("allow", "granted", .user = "ana", .resource = "web1");
    assert_memory_equal(field(s, "until"), "2029-01-01T20:00:00", 19);
}

static void test_a_question_may_have_a_utc_offset_and_upper_case(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "ana", "web1", "\"hours\":\"fri 22:00-06:00 +02:00\"");
    EXPECT("allow", "granted", .user = "ana", .resource = "web1",
           .at = "2026-05-30T05:59:59+02:00");
    assert_memory_equal(field(s, "at"), "2026-05-30T03:59:59", 19);
    EXPECT("deny", "outside_hours", .caller = &s->ana, .user = "Ana", .resource = "WEB1",
           .at = "2026-05-29T23:00:00-05:00");
}

static void test_grants_that_a_lease_cannot_use_say_why(void **state)
{
    struct scene *s = *state;
    make_resource(s, "db1", "postgres", "");
    grant(s, "team", "devs", "db*", "\"record\":\"must\"");
    EXPECT("deny", "cannot_record", .user = "ana", .resource = "db1");
    follow(s, NULL, "rap grant create --user ana --resource db1");
    EXPECT("allow", "granted", .user = "ana", .resource = "db1");

    make_resource(s, "pc", "vnc", "");
    grant(s, "user", "ana", "pc", "\"clipboard\":\"in\"");
    grant(s, "team", "devs", "pc", "\"clipboard\":\"none\"");
    EXPECT("allow", "granted", .user = "ana", .resource = "pc");
    EXPECT_COLUMN("grants", "state", "chosen|shadowed");
    EXPECT_COLUMN("obstacles", "reason", "desktops_closed|browser_only");
    EXPECT_COLUMN("devices", "name", "");

    for (int i = 0; i <= LEASE_GRANTS_MAX; i++) {
        MUST("grant.create", "",
             "{\"user\":\"max\",\"resource\":\"web1\",\"name\":\"g%d\",\"login\":\"a%d\",\"for\":"
             "\"%dh\"}",
             i, i, 1000 - i);
    }
    char *last = xasprintf("a%d", LEASE_GRANTS_MAX);
    EXPECT("deny", "no_room", .user = "max", .resource = "web1", .account = last);
    free(last);
}

static void test_the_printed_commands_change_the_verdict(void **state)
{
    struct scene *s = *state;
    const char *account = "CORP\\ana@hq";
    MUST("user.disable", "ana", "{}");
    EXPECT("deny", "user_disabled", .user = "ana", .resource = "web1");
    follow(s, NULL, "rap user enable ana|rap grant create --user ana --resource web1");
    EXPECT("deny", "no_account", .user = "ana", .resource = "web1", .account = account);
    EXPECT_COLUMN("commands", "command",
                  "rap grant create --user ana --resource web1 --login 'CORP\\ana@hq'");
    follow(s, NULL, "rap grant create ");
    EXPECT("allow", "granted", .user = "ana", .resource = "web1", .account = account);

    MUST("user.disable", "ana", "{}");
    EXPECT("deny", "user_disabled", .user = "ana", .resource = "web1");
    EXPECT_COLUMN("grants", "state", "user_disabled|user_disabled");
    EXPECT_COLUMN("commands", "command", "rap user enable ana");

    grant(s, "user", "max", "shop", "\"name\":\"days\",\"for\":\"1h\"," OFFICE_HOURS);
    EXPECT("deny", "expired", .user = "max", .resource = "shop", .at = "2026-05-30T12:00:00Z");
    follow(s, NULL, "rap grant set days --unset for --unset hours");
    EXPECT("allow", "granted", .user = "max", .resource = "shop", .at = "2026-05-30T12:00:00Z");

    grant(s, "node", "gate7", "web1", "\"login\":\"root\",\"approval\":true");
    EXPECT("request", "requestable", .user = "node:gate7", .resource = "web1", .account = "root");
    follow(s, NULL, "rap grant create --node gate7 --resource web1 --login root --name ");
    EXPECT("allow", "granted", .user = "node:gate7", .resource = "web1", .account = "root");

    EXPECT("deny", "no_grant", .user = "node:gate7", .resource = "shop");
    follow(s, NULL, "rap grant create --node gate7 --resource acme/shop");
    EXPECT("allow", "granted", .user = "node:gate7", .resource = "shop");
}

static void test_a_team_is_suggested_but_its_grant_is_not_widened(void **state)
{
    struct scene *s = *state;
    grant(s, "team", "devs", "web1", OFFICE_HOURS);
    EXPECT("deny", "outside_hours", .user = "ana", .resource = "web1");
    EXPECT_COLUMN("commands", "command", "rap grant create --user ana --resource web1");
    EXPECT("deny", "no_grant", .user = "max", .resource = "web1", .at = FRIDAY_NOON);
    EXPECT_COLUMN("commands", "command",
                  "rap grant create --user max --resource web1|rap team add devs max");
    run_command(s, NULL, "rap team add devs max");
    EXPECT("allow", "granted", .user = "max", .resource = "web1", .at = FRIDAY_NOON);
}

static void test_a_request_and_its_approval_are_suggested_in_turn(void **state)
{
    struct scene *s = *state;
    grant(s, "team", "devs", "web1", "\"login\":\"root\",\"approval\":true");
    EXPECT("request", "requestable", .caller = &s->ana, .resource = "web1", .account = "root");
    follow(s, &s->ana, "rap access request web1 --login root --reason REASON");
    EXPECT("request", "requestable", .caller = &s->ana, .resource = "web1", .account = "root");
    follow(s, NULL, "rap access approve ");
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1", .account = "root");
    EXPECT_COLUMN("grants", "source", "request|team");
    assert_memory_equal(field(s, "until"), "2026-05-28T21:26", 16);
}

static void test_an_approved_connection_allows_only_its_device(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    grant(s, "user", "ana", "web1", "\"approval\":true");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->ana, "web1"));
    text_copy(id, sizeof id, blob_str(fsm_doc_text(&s->w, "id")));
    EXPECT("request", "requestable", .caller = &s->ana, .resource = "web1");
    MUST("access.approve", id, "{}");
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1");
    EXPECT("request", "requestable", .user = "ana", .resource = "web1");
    EXPECT_COLUMN("devices", "verdict", "allow");
}

static void test_devices_that_get_less_are_listed(void **state)
{
    struct scene *s = *state;
    const struct uuid phone = fsm_fake_id(22, 99);
    gateway_insert_device(&s->w, 2, &phone, "max");
    grant(s, "user", "max", "web1", "\"wireguard\":\"deny\"");
    grant(s, "user", "max", "shop", "");
    run_sql(s, "UPDATE admin_devices SET organization_id = 'acme' WHERE name = 'laptop'");
    EXPECT("allow", "granted", .user = "max", .resource = "web1");
    EXPECT_COLUMN("devices", "name", "laptop|phone");
    EXPECT_COLUMN("devices", "reason", "other_organization|excludes_device");
    EXPECT("allow", "granted", .user = "max", .resource = "shop");
    EXPECT_COLUMN("devices", "verdict", "allow|allow");
    EXPECT_COLUMN("devices", "reason", "no_account|no_account");
    s->w.now_ms += 13 * FSM_HOUR;
    EXPECT("allow", "granted", .user = "max", .resource = "shop");
    EXPECT_COLUMN("devices", "reason", "no_account|login_expired");
}

static void report(struct scene *s, const char *health, const char *version)
{
    fsm_must(&s->w,
             fsm_do(&s->w, CMD_NODE_HEALTH,
                    &(struct node_health){.node_id = s->host,
                                          .health = blob_str(health),
                                          .agent_version = blob_str(version),
                                          .capabilities = FSM_LIST("can_run_vpn_connector")}));
}

static void expect_obstacles(struct scene *s, const char *resource, const char *account,
                             const char *want)
{
    assert_int_equal(try_explain(s, ASK(.user = "ana", .resource = resource, .account = account)),
                     0);
    EXPECT_COLUMN("obstacles", "reason", want);
}

static void remove_obstacle(struct scene *s, const char *resource, const char *reason)
{
    expect_obstacles(s, resource, NULL, reason);
    run_command(s, NULL, column(s, "obstacles", "command"));
    expect_obstacles(s, resource, NULL, "");
}

static void test_problems_of_the_serving_node_are_reported(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "ana", "*", "");
    report(s, "stale", "0.3.0");
    expect_obstacles(s, "web1", NULL, "node_offline");
    assert_true(mentions(s, "gate7"));
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1");
    EXPECT_COLUMN("obstacles", "detail", "The serving node is offline.");
    report(s, "healthy", "0.3.0");
    MUST("node.disable", "gate7", "{\"reason\":\"repair\"}");
    remove_obstacle(s, "web1", "node_disabled");

    make_resource(s, "db1", "postgres", ",\"target_ref\":\"localhost:5432\"");
    remove_obstacle(s, "db1", "local_target");
    MUST("role.assign", "", "{\"node\":\"gate7\",\"role\":\"vpn-connector\"}");
    MUST("vpn.create", "", "{\"name\":\"lab\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gate7\"]}");
    MUST("vpn.disable", "lab", "{}");
    expect_obstacles(s, "lab", NULL, "subnet_disabled");
    /* The CLI translates this spelling to the method vpn.enable. */
    EXPECT_COLUMN("obstacles", "command", "rap subnet set lab --enabled on");
    MUST("vpn.enable", "lab", "{}");
    expect_obstacles(s, "lab", NULL, "");

    MUST("resource.set", "web1", "{\"record\":\"must\"}");
    expect_obstacles(s, "web1", "ana", "");
    expect_obstacles(s, "web1", "root", "recording_requires_account");
    MUST("node.revoke", "gate7", "{\"reason\":\"sold\"}");
    expect_obstacles(s, "db1", NULL, "no_serving_node");
}

static void test_a_failing_check_shows_its_cause_only_to_the_cluster(void **state)
{
    struct scene *s = *state;
    struct mp_writer w;
    struct mp_doc all, d;
    grant(s, "user", "ana", "web1", "");
    expect_obstacles(s, "web1", NULL, "");
    mp_writer_init(&w, &s->checks);
    mp_doc_begin(&w, &all);
    mp_doc_key(&w, &all, field(s, "resource_id"));
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "health", "unhealthy");
    mp_doc_str(&w, &d, "health_detail", "gate7: connection refused");
    mp_doc_end(&w, &d);
    mp_doc_end(&w, &all);
    expect_obstacles(s, "web1", NULL, "health_check_failed");
    assert_true(mentions(s, "connection refused"));
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1");
    EXPECT_COLUMN("obstacles", "detail", "The resource fails.");
}

static void test_a_resource_without_a_grant_looks_like_a_missing_one(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    make_resource(s, "db1", "postgres", "");
    grant(s, "user", "max", "db1", "\"for\":\"1h\"");
    EXPECT("allow", "granted", .caller = &s->max, .resource = "DB1");
    text_copy(id, sizeof id, blob_str(field(s, "resource_id")));
    s->w.now_ms += 2 * FSM_HOUR;
    const struct admin *const callers[] = {&s->ana, &s->max, &s->olga};
    const char *const names[] = {"db1", "/db1", "db2", id, id + 28};
    for (size_t i = 0; i < ARRAY_SIZE(callers) * ARRAY_SIZE(names); i++) {
        const struct admin *caller = callers[i % ARRAY_SIZE(callers)];
        const char *name = names[i / ARRAY_SIZE(callers)];
        expect_concealed(s, ASK(.caller = caller, .resource = name), "db1");
        expect_concealed(s,
                         ASK(.caller = caller, .user = caller->login, .resource = name,
                             .account = "root", .at = "2026-05-28T20:30:00Z"),
                         "db1");
    }
    EXPECT("deny", "no_grant", .caller = &s->ana, .resource = "db1");
    EXPECT_COLUMN("commands", "command", "rap grant create --user ana --resource db1");
}

static void test_a_limited_device_learns_nothing_outside_its_organization(void **state)
{
    struct scene *s = *state;
    grant(s, "user", "max", "web1", "");
    grant(s, "user", "max", "shop", "");
    MUST("user.role_add", "max", "{\"role\":\"auditor\"}");
    EXPECT("deny", "no_grant", .caller = &s->max, .user = "ana", .resource = "web1");
    run_sql(s, "UPDATE admin_devices SET organization_id = 'acme'");
    assert_int_equal(try_explain(s, ASK(.caller = &s->max, .user = "ana", .resource = "web1")),
                     -ERR_DENIED);
    expect_concealed(s, ASK(.caller = &s->max, .resource = "web1"), "web1");
    expect_concealed(s, ASK(.caller = &s->max, .user = "max", .resource = "/web1"), "web1");
    EXPECT("allow", "granted", .caller = &s->max, .resource = "shop");
    EXPECT("deny", "no_account", .caller = &s->max, .resource = "shop", .account = "max");
    EXPECT_COLUMN("commands", "command", "");
}

static void test_only_administrators_and_auditors_ask_about_others(void **state)
{
    struct scene *s = *state;
    grant(s, "team", "devs", "web1", "\"name\":\"secret\"");
    EXPECT("allow", "granted", .caller = &s->aud, .user = "ana", .resource = "web1");
    assert_true(mentions(s, "devs") && mentions(s, "secret"));
    EXPECT("allow", "granted", .caller = &s->ana, .user = "ana", .resource = "web1");
    assert_false(mentions(s, "devs") || mentions(s, "secret"));
    assert_int_equal(try_explain(s, ASK(.caller = &s->ana, .user = "max", .resource = "web1")),
                     -ERR_DENIED);
    assert_int_equal(try_explain(s, ASK(.caller = &s->ana, .user = "unknown", .resource = "web1")),
                     -ERR_DENIED);
    assert_int_equal(try_explain(s, ASK(.caller = &s->max, .user = "olga", .resource = "shop")),
                     -ERR_DENIED);
    assert_int_equal(try_explain(s, ASK(.caller = &s->aud, .user = "ana", .resource = "web2")),
                     -ERR_NOT_FOUND);
}

static void test_an_organization_administrator_stays_in_the_tenant_view(void **state)
{
    struct scene *s = *state;
    const struct uuid phone = fsm_fake_id(22, 99);
    struct fsm_fake gateway;
    fsm_fake(2, &gateway);
    gateway_insert(&s->w, gateway.id_text);
    gateway_insert_device(&s->w, 2, &phone, "max");
    run_sql(s, "UPDATE admin_devices SET name = 'gate7', named_after_host = 1 WHERE name = 'phone';"
               "UPDATE admin_devices SET organization_id = 'globex' WHERE name = 'laptop' AND"
               " user_id = (SELECT id FROM admin_users WHERE login = 'max')");
    grant(s, "team", "devs", "acme/*", "\"name\":\"secret\"");
    EXPECT("deny", "no_grant", .caller = &s->olga, .user = "max", .resource = "shop");
    EXPECT_COLUMN("commands", "command", "rap grant create --user max --resource acme/shop");
    MUST("team.add", "devs", "{\"user\":\"max\"}");
    grant(s, "team", "devs", "shop", "\"login\":\"root\",\"reviewers\":\"devs\"");
    MUST("node.disable", "gate7", "{\"reason\":\"repair\"}");
    EXPECT("allow", "granted", .caller = &s->olga, .user = "max", .resource = "shop");
    EXPECT_COLUMN("grants", "source", "team|team");
    EXPECT_COLUMN("obstacles", "reason", "node_disabled|entry_node_disabled");
    EXPECT_COLUMN("devices", "reason", "no_account");
    assert_false(mentions(s, "devs") || mentions(s, "secret") || mentions(s, "gate7") ||
                 mentions(s, "globex"));
    expect_unchanged_by_the_tenant_filter(s);

    assert_int_equal(try_explain(s, ASK(.caller = &s->olga, .user = "ana", .resource = "shop")),
                     -ERR_NOT_FOUND);
    assert_int_equal(
        try_explain(s, ASK(.caller = &s->olga, .user = "node:gate7", .resource = "shop")),
        -ERR_NOT_FOUND);
    expect_concealed(s, ASK(.caller = &s->olga, .user = "max", .resource = "web1"), "web1");
}

static void test_a_guest_asks_about_the_grants_of_the_home_team(void **state)
{
    struct scene *s = *state;
    peer_fixture_make_guest(&s->w, fsm_fake_id(40, 1), &s->ana);
    EXPECT("deny", "no_grant", .caller = &s->ana, .resource = "web1");
    follow(s, NULL, "rap grant create --user partner:gus --resource web1");
    grant(s, "team", "partner:ops", "web1", "\"login\":\"ops\"");
    EXPECT("allow", "granted", .caller = &s->ana, .resource = "web1", .account = "ops");
    EXPECT("deny", "no_account", .user = "partner:gus", .resource = "web1", .account = "gus");
}

static void test_bad_questions_are_refused(void **state)
{
    struct scene *s = *state;
    make_resource(s, "db1", "postgres", "");
    const struct asking questions[] = {
        {.resource = "web1"},
        {.user = "ana"},
        {.user = "ana", .resource = "web*"},
        {.user = "ana", .resource = "--all"},
        {.user = "ana", .resource = "web1", .account = "a,b"},
        {.user = "ana", .resource = "db1", .account = "root"},
        {.user = "ana", .resource = "web1", .at = "tomorrow"},
        {.user = "ana", .resource = "web1", .at = "2026-05-29T12:00:00+24:00"},
        {.user = "ana", .resource = "web1", .at = "2026-05-29T12:00:00Z+02:00"},
        {.user = "ana", .resource = "web1", .at = "1970-01-01T01:00:00+02:00"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
        assert_int_equal(try_explain(s, questions[i]), -ERR_INVALID);
    }
    EXPECT("deny", "no_grant", .caller = &s->ana, .resource = "it's $x");
    EXPECT_COLUMN("commands", "command", "rap grant create --user ana --resource 'it'\\''s $x'");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_grants_add_up_and_each_has_a_state),
        TEST(test_access_lasts_while_grants_follow_each_other),
        TEST(test_schedules_without_a_gap_end_only_when_a_grant_expires),
        TEST(test_a_question_may_have_a_utc_offset_and_upper_case),
        TEST(test_grants_that_a_lease_cannot_use_say_why),
        TEST(test_the_printed_commands_change_the_verdict),
        TEST(test_a_team_is_suggested_but_its_grant_is_not_widened),
        TEST(test_a_request_and_its_approval_are_suggested_in_turn),
        TEST(test_an_approved_connection_allows_only_its_device),
        TEST(test_devices_that_get_less_are_listed),
        TEST(test_problems_of_the_serving_node_are_reported),
        TEST(test_a_failing_check_shows_its_cause_only_to_the_cluster),
        TEST(test_a_resource_without_a_grant_looks_like_a_missing_one),
        TEST(test_a_limited_device_learns_nothing_outside_its_organization),
        TEST(test_only_administrators_and_auditors_ask_about_others),
        TEST(test_an_organization_administrator_stays_in_the_tenant_view),
        TEST(test_a_guest_asks_about_the_grants_of_the_home_team),
        TEST(test_bad_questions_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
