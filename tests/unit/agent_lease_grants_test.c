/* A serving node under a lease that lists several grants. */
#include "agent/behind.h"
#include "lib/serving_scene.h"

/* --- time --- */

static void test_each_account_ends_by_its_own_conditions(void **state)
{
    struct world *w = *state;
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("ops,dev"), .max_session_ms = HOUR_MS},
           {LOGINS("day"), .hours = blob_str("mon 00:00-02:00")},
           {LOGINS("temp"), .expires_at_ms = MONDAY_MS + 3 * HOUR_MS},
           {LOGINS("late"), .hours = blob_str("mon 03:00-04:00")});
    assert_string_equal(usable_accounts(w, ""), "dev,ops,day,temp");
    const struct connection *dev = shell(w, "dev", "off"), *ops = shell(w, "ops", "off");
    const struct connection *day = shell(w, "day", "off"), *temp = shell(w, "temp", "off");
    (void)shell(w, "late", "refused");
    set_time(w, HOUR_MS - MINUTE_MS);
    assert_false(ops->closed);
    set_time(w, HOUR_MS + MINUTE_MS);
    assert_closed(ops, "maximum duration");
    assert_false(day->closed);
    (void)shell(w, "ops", "off");
    set_time(w, 2 * HOUR_MS);
    assert_closed(day, "schedule");
    assert_false(temp->closed);
    set_time(w, 3 * HOUR_MS);
    assert_closed(temp, "expired");
    assert_string_equal(usable_accounts(w, ""), "dev,ops,late");
    (void)shell(w, "late", "off");
    (void)shell(w, "temp", "refused");
    assert_false(dev->closed);
}

static void test_a_session_of_any_protocol_lasts_while_one_grant_applies(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("postgres");
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {.max_session_ms = HOUR_MS, .expires_at_ms = MONDAY_MS + 2 * HOUR_MS},
           {.hours = blob_str("mon 00:30-03:00")});
    const struct connection *c = connect_as(w, "");
    set_time(w, 3 * HOUR_MS - MINUTE_MS);
    assert_false(c->closed);
    set_time(w, 3 * HOUR_MS);
    assert_closed(c, "schedule");
    c = request(w, NULL, "", (struct access_request){.look = false});
    assert_int_equal(c->rc, -ERR_LEASE_ENDED);
}

static void test_a_grant_with_an_unknown_condition_allows_nothing(void **state)
{
    static const char later[] = "\xc4\x09\x82\x05\xa4root\x63\x01", known[] = "\xc4\x06\x81\x05\xa3"
                                                                              "dev";
    struct world *w = *state;
    w->lease.ssh_logins = blob_str("root");
    buf_add(&w->grants, later, sizeof later - 1);
    w->lease.grants = (struct mp_list){.raw = buf_blob(&w->grants), .count = 1};
    publish(w);
    assert_int_equal(request(w, NULL, "root", (struct access_request){0})->rc, -ERR_LEASE_ENDED);
    buf_add(&w->grants, known, sizeof known - 1);
    w->lease.grants = (struct mp_list){.raw = buf_blob(&w->grants), .count = 2};
    publish(w);
    (void)shell(w, "root", "refused");
    (void)shell(w, "dev", "off");
}

static void test_a_subnet_lease_of_level_30_keeps_its_session_limit(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("network");
    w->lease.serves_restricted = true;
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {.access_rules = blob_str("10.20.3.7")});
    assert_int_equal(w->a.leases.line[0].max_session_ms, HOUR_MS);
    GRANTS(w, {.expires_at_ms = MONDAY_MS + 2 * HOUR_MS}, {.max_session_ms = HOUR_MS});
    assert_int_equal(w->a.leases.line[0].max_session_ms, 0);
}

static void test_an_account_beyond_the_room_of_the_answer_can_be_used(void **state)
{
    struct world *w = *state;
    char many[SSH_LOGINS_MAX_BYTES + 1] = "";
    for (char name[] = "aa"; account_list_add(many, SSH_LOGINS_MAX_BYTES, blob_str(name));
         name[1]++) {
        name[0] = (char)(name[0] + (name[1] == 'z'));
        name[1] = name[1] == 'z' ? 'a' : name[1];
    }
    GRANTS(w, {LOGINS(many)}, {LOGINS("root")});
    assert_string_equal(usable_accounts(w, ""), many);
    assert_true(account_list_has(blob_str(usable_accounts(w, "root")), blob_str("root")));
    (void)shell(w, "root", "off");
}

static void test_a_desktop_closes_when_its_lease_restricts_the_clipboard_further(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("vnc");
    publish(w);
    const struct connection *c = connect_as(w, "");
    w->lease.clipboard_shut = 1;
    publish(w);
    assert_closed(c, "clipboard");
}

/* --- recording --- */

static void grant_three_modes(struct world *w)
{
    w->lease.ssh_record = RECORD_MUST;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("ops"), .ssh_record = RECORD_TRY},
           {LOGINS("root,dev"), .ssh_record = RECORD_MUST});
}

static bool allows_forwarding(struct world *w, const struct connection *c)
{
    const uint32_t from = ntohl(LIST_FIRST(&session_of(w, c)->streams)->from.sin_addr.s_addr);
    return (from & ~SSHD_RECORDED_HOSTS) != SSHD_RECORDED_ADDRESS;
}

static void test_each_account_has_its_own_recording_mode(void **state)
{
    struct world *w = *state;
    grant_three_modes(w);
    const struct connection *dev = shell(w, "dev", "off"), *root = shell(w, "root", "must");
    (void)shell(w, "ops", "try");
    assert_true(allows_forwarding(w, dev));
    assert_false(allows_forwarding(w, root));
    recheck(w);
    assert_false(dev->closed || root->closed);

    GRANTS(w, {LOGINS("ops")}, {LOGINS("root,dev"), .ssh_record = RECORD_MUST});
    assert_closed(dev, "require session recording");
    assert_false(root->closed);
}

static void test_a_recorded_account_cannot_be_reached_through_another_session(void **state)
{
    static const char *const announced[] = {"dev", "ops", "", "unlisted"};
    struct world *w = *state;
    grant_three_modes(w);
    for (size_t i = 0; i < ARRAY_SIZE(announced); i++) {
        const struct connection *c = connect_as(w, announced[i]);
        assert_string_equal(log_in(w, c, "root"), "refused");
        assert_int_equal(request(w, c, "root", (struct access_request){0})->rc, -ERR_RECORDED);
        recheck(w);
        assert_false(c->closed);
    }
    const struct connection *silent = connect_as(w, "");
    assert_string_equal(log_in(w, silent, "dev"), "off");
    assert_string_equal(log_in(w, request(w, silent, "ops", (struct access_request){0}), "ops"),
                        "refused");

    const struct connection *root = connect_as(w, "root");
    assert_string_equal(log_in(w, root, "dev"), "refused");
    assert_string_equal(log_in(w, request(w, root, "dev", (struct access_request){0}), "dev"),
                        "must");
}

static void enter_at_an_authority(struct world *w)
{
    const struct config_authority authority = {.node_id = w->lease.entry_node_id,
                                               .address = blob_str("127.0.0.1:1"),
                                               .issuer_fingerprint = blob_of(ssh_key, 32),
                                               .status = blob_str("active")};
    msg_list_add(&config_authority_desc, &authority, &w->authorities,
                 &w->config.body.authorities.count);
    w->config.body.authorities.raw = buf_blob(&w->authorities);
}

static const char *browser_mode(struct world *w, const char *account, bool authority_records)
{
    const struct access_request rq = {.recorder = RECORDER_TRIED,
                                      .recording_id = authority_records ? uuid_new() : UUID_NIL};
    return log_in(w, request(w, NULL, account, rq), account);
}

static void test_the_serving_node_records_what_the_authority_does_not(void **state)
{
    struct world *w = *state;
    const struct lease_grant root = {LOGINS("root"), .ssh_record = RECORD_MUST};
    enter_at_an_authority(w);
    GRANTS(w, root, {LOGINS("dev")});
    assert_string_equal(browser_mode(w, "root", true), "off");
    GRANTS(w, {LOGINS("dev"), .ssh_record = RECORD_TRY}, root);
    assert_string_equal(browser_mode(w, "dev", true), "off");
    assert_string_equal(browser_mode(w, "root", true), "must");
    GRANTS(w, {LOGINS("dev")}, root);
    assert_string_equal(browser_mode(w, "root", false), "must");
    for (size_t i = 0; i < w->count; i++) {
        assert_false(w->connections[i].closed);
    }
}

static void test_an_unrecorded_session_closes_when_one_recorded_grant_remains(void **state)
{
    struct world *w = *state;
    enter_at_an_authority(w);
    grant_three_modes(w);
    const struct connection *dev = shell(w, "dev", "off");
    w->lease.ssh_logins = blob_str("root,dev");
    set_grants(w, NULL, 0);
    assert_closed(dev, "requires session recording");
}

/* --- the stored configuration --- */

static void test_a_stored_lease_with_more_grants_is_stale(void **state)
{
    struct world *w = *state;
    struct buf stored;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("root"), .max_session_ms = HOUR_MS});
    buf_init(&stored, w->leases.max);
    buf_add(&stored, w->leases.data, w->leases.len);
    const struct config old = {.body.leases = {.raw = buf_blob(&stored), .count = 1}};
    w->lease.expires_at_ms += HOUR_MS;
    publish(w);
    assert_false(behind_takes_away(&old, &w->config, MONDAY_MS));
    w->lease.expires_at_ms -= 2 * HOUR_MS;
    publish(w);
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    w->lease.expires_at_ms += HOUR_MS;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("root"), .max_session_ms = MINUTE_MS});
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    set_grants(w, NULL, 0);
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    buf_fini(&stored);
}

/* --- database roles and Kubernetes groups --- */

static void test_a_database_connection_lasts_while_a_grant_has_its_role(void **state)
{
    struct world *w = *state;
    struct connection *reader, *writer, *other;
    GRANTS(w, {LOGINS("reader")},
           {LOGINS("reader,app"), .ssh_record = RECORD_MUST, .expires_at_ms = MONDAY_MS + HOUR_MS});
    assert_string_equal(choose(w, &reader, "postgres", "reader"), "reader off");
    assert_string_equal(choose(w, &writer, "postgres", "app"), "app must");
    for (const char *const *name = (const char *[]){"", "App", "reader,app", NULL}; *name != NULL;
         name++) {
        assert_non_null(strstr(choose(w, &other, "postgres", *name), "now are: reader,app "));
    }
    become(w, "postgres");
    assert_false(reader->closed || writer->closed);
    set_time(w, HOUR_MS);
    assert_true(writer->closed && !reader->closed);
    GRANTS(w, {LOGINS("reader"), .ssh_record = RECORD_TRY});
    assert_true(reader->closed);
}

static void test_only_a_grant_without_roles_allows_the_default_role(void **state)
{
    struct world *w = *state;
    struct connection *plain, *named;
    GRANTS(w, {LOGINS("app")}, {.ssh_record = RECORD_TRY});
    assert_string_equal(choose(w, &plain, "mysql", "root"), " try");
    assert_string_equal(choose(w, &named, "mysql", "app"), "app off");
    become(w, "mysql");
    GRANTS(w, {LOGINS("app")});
    assert_true(plain->closed && !named->closed);
    set_grants(w, NULL, 0);
    assert_true(named->closed);
}

static void test_a_kubernetes_connection_needs_all_of_its_groups(void **state)
{
    struct world *w = *state;
    struct connection *both, *one;
    GRANTS(w, {LOGINS("view")},
           {LOGINS("edit"), .ssh_record = RECORD_MUST, .expires_at_ms = MONDAY_MS + HOUR_MS});
    assert_string_equal(choose(w, &both, "kubernetes", ""), "view,edit must");
    become(w, "kubernetes");
    assert_false(both->closed);
    set_time(w, HOUR_MS);
    assert_true(both->closed);
    assert_string_equal(choose(w, &one, "kubernetes", ""), "view off");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_account_ends_by_its_own_conditions),
        TEST(test_a_session_of_any_protocol_lasts_while_one_grant_applies),
        TEST(test_a_grant_with_an_unknown_condition_allows_nothing),
        TEST(test_a_subnet_lease_of_level_30_keeps_its_session_limit),
        TEST(test_an_account_beyond_the_room_of_the_answer_can_be_used),
        TEST(test_a_desktop_closes_when_its_lease_restricts_the_clipboard_further),
        TEST(test_each_account_has_its_own_recording_mode),
        TEST(test_a_recorded_account_cannot_be_reached_through_another_session),
        TEST(test_the_serving_node_records_what_the_authority_does_not),
        TEST(test_an_unrecorded_session_closes_when_one_recorded_grant_remains),
        TEST(test_a_stored_lease_with_more_grants_is_stale),
        TEST(test_a_database_connection_lasts_while_a_grant_has_its_role),
        TEST(test_only_a_grant_without_roles_allows_the_default_role),
        TEST(test_a_kubernetes_connection_needs_all_of_its_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
