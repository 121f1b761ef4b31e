/* A serving node under a lease whose grant has a confirmation window. */
#include "lib/serving_scene.h"

#define WINDOW_MS (15 * MINUTE_MS)
#define WINDOW .connect_until_ms = (MONDAY_MS + WINDOW_MS)
#define NEVER_CONFIRMED .connect_until_ms = 1
#define PLAIN ((struct access_request){.look = false})

static struct world *begin(void **state, const char *protocol)
{
    struct world *w = *state;
    w->lease.protocol = blob_str(protocol);
    config_lease_require(&w->lease, false, LEASE_FEATURE_CONFIRM);
    return w;
}

static void assert_unconfirmed(const struct connection *c, const char *name)
{
    char expected[256];
    (void)snprintf(expected, sizeof expected,
                   "%s requires a confirmation; run `rap access confirm %s`, or confirm in the web "
                   "console",
                   name, name);
    assert_string_equal(c->text, expected);
    assert_int_equal(c->rc, -ERR_DENIED);
    assert_true(c->is_unconfirmed);
    assert_int_equal(c->member_fault, MEMBER_FAULT_NONE);
}

static struct connection *hold(struct world *w, const struct connection *joined,
                               struct access_request rq)
{
    return await_answer(w, send_request(w, joined, "", rq));
}

/* --- connections --- */

static void test_each_connection_of_a_session_needs_an_open_window(void **state)
{
    struct world *w = begin(state, "tcp");
    GRANTS(w, {WINDOW});
    const struct connection *session = hold(w, NULL, PLAIN);
    set_time(w, WINDOW_MS - MINUTE_MS);
    const struct connection *open = request(w, session, "", PLAIN);
    assert_int_equal(open->rc, 0);
    assert_int_equal(open->connect_until_ms, MONDAY_MS + WINDOW_MS);
    set_time(w, WINDOW_MS);
    assert_unconfirmed(request(w, session, "", PLAIN), "db1");
    assert_string_equal(session_of(w, session)->failure, ACCESS_REASON_UNCONFIRMED);
    assert_unconfirmed(request(w, NULL, "", PLAIN), "db1");
    assert_unconfirmed(request(w, NULL, "", (struct access_request){.look = true}), "db1");
    assert_unconfirmed(hold(w, NULL, PLAIN), "db1");
    assert_int_equal(w->a.counts.sessions, 1);
    set_time(w, 8 * HOUR_MS);
    assert_false(open->closed || session->closed);
    GRANTS(w, {.connect_until_ms = MONDAY_MS + 9 * HOUR_MS});
    assert_int_equal(request(w, session, "", PLAIN)->rc, 0);
    assert_false(open->closed);
}

static void test_a_refusal_is_reported_unless_the_entry_node_will_ask_again(void **state)
{
    struct world *w = begin(state, "tcp");
    w->lease.organization_id = blob_str("acme");
    GRANTS(w, {WINDOW});
    set_time(w, WINDOW_MS);
    assert_unconfirmed(request(w, NULL, "", (struct access_request){.may_recheck = true}),
                       "acme/db1");
    assert_int_equal(w->a.reports.count, 0);
    assert_unconfirmed(request(w, NULL, "", PLAIN), "acme/db1");
    assert_int_equal(w->a.reports.count, 1);
}

static void test_a_resumed_or_moved_session_continues_and_opens_nothing(void **state)
{
    struct world *w = begin(state, "tcp");
    GRANTS(w, {WINDOW});
    const struct connection *first = connect_as(w, "");
    way_gone(first->way, -ERR_UNREACHABLE);
    set_time(w, WINDOW_MS);
    const struct connection *resumed = hold(w, first,
                                            (struct access_request){.resume = true, .stream = 1});
    const struct connection *held = hold(w, NULL, (struct access_request){.resume = true});
    const struct connection *moved = hold(w, NULL, (struct access_request){.has_moved = true});
    recheck(w);
    assert_false(resumed->closed || held->closed || moved->closed);
    assert_unconfirmed(request(w, held, "", PLAIN), "db1");
    assert_unconfirmed(request(w, moved, "", (struct access_request){.has_moved = true}), "db1");
    assert_int_equal(request(w, held, "", (struct access_request){.resume = true})->rc,
                     -ERR_CLOSED);
}

static void test_a_later_connection_ends_with_the_standing_grant(void **state)
{
    struct world *w = begin(state, "tcp");
    GRANTS(w, {WINDOW}, {.expires_at_ms = MONDAY_MS + HOUR_MS});
    const struct connection *inside = connect_as(w, "");
    assert_int_equal(inside->connect_until_ms, 0);
    set_time(w, WINDOW_MS);
    const struct connection *later = request(w, inside, "", PLAIN);
    recheck(w);
    assert_false(later->closed);
    set_time(w, HOUR_MS);
    assert_closed(later, "require a confirmation");
    assert_false(inside->closed);
}

static void test_a_lease_without_its_list_allows_nothing(void **state)
{
    struct world *w = begin(state, "ssh");
    w->lease.ssh_logins = blob_str("root");
    GRANTS(w, {LOGINS("root"), WINDOW});
    const struct connection *root = shell(w, "root", "off"), *session = hold(w, NULL, PLAIN);
    set_grants(w, NULL, 0);
    assert_true(root->closed && session->closed);
    assert_int_equal(request(w, NULL, "root", PLAIN)->rc, -ERR_LEASE_ENDED);
}

static void test_a_grant_that_was_never_confirmed_keeps_no_session_open(void **state)
{
    struct world *w = *state;
    GRANTS(w, {LOGINS("deploy"), .max_session_ms = HOUR_MS}, {LOGINS("root"), NEVER_CONFIRMED});
    const struct connection *session = hold(w, NULL, PLAIN);
    assert_unconfirmed(request(w, session, "root", PLAIN), "root@db1");
    set_time(w, HOUR_MS + MINUTE_MS);
    assert_closed(session, "maximum duration");
}

static void test_a_refusal_waits_for_the_configuration_that_the_authority_has_named(void **state)
{
    struct world *w = begin(state, "tcp");
    GRANTS(w, {WINDOW});
    set_time(w, WINDOW_MS);
    struct access_request rq = {.stream = 1, .config_version = w->config.body.config_version};
    assert_unconfirmed(send_request(w, NULL, "", rq), "db1");
    rq.config_version++;
    struct connection *lost = send_request(w, NULL, "", rq), *early = send_request(w, NULL, "", rq);
    lost->way->wait_until_ms = 1;
    recheck(w);
    assert_unconfirmed(lost, "db1");
    assert_false(early->answered);
    GRANTS(w, {.connect_until_ms = MONDAY_MS + HOUR_MS});
    assert_int_equal(await_answer(w, early)->rc, 0);
}

/* --- accounts, roles and groups --- */

static void test_after_the_window_only_the_standing_account_can_log_in(void **state)
{
    struct world *w = begin(state, "ssh");
    GRANTS(w, {LOGINS("deploy")}, {LOGINS("root"), WINDOW});
    const struct connection *root = shell(w, "root", "off"), *held = connect_as(w, "root");
    set_time(w, WINDOW_MS);
    assert_string_equal(log_in(w, held, "root"), "refused");
    assert_unconfirmed(request(w, NULL, "root", PLAIN), "root@db1");
    assert_string_equal(usable_accounts(w, ""), "deploy");
    assert_string_equal(log_in(w, connect_as(w, ""), "root"), "refused");
    assert_string_equal(log_in(w, request(w, root, "", PLAIN), "root"), "refused");
    const struct connection *deploy = shell(w, "deploy", "off");
    set_time(w, HOUR_MS);
    assert_false(root->closed || deploy->closed);
}

static void test_a_closed_window_does_not_excuse_a_connection_from_recording(void **state)
{
    struct world *w = begin(state, "ssh");
    GRANTS(w, {LOGINS("root"), .ssh_record = RECORD_MUST}, {LOGINS("root"), WINDOW});
    const struct connection *inside = shell(w, "root", "off");
    set_time(w, WINDOW_MS);
    (void)shell(w, "root", "must");
    recheck(w);
    assert_false(inside->closed);
}

static void test_a_later_shell_ends_with_the_standing_grant_for_its_account(void **state)
{
    struct world *w = begin(state, "ssh");
    GRANTS(w, {LOGINS("deploy")}, {LOGINS("root"), .expires_at_ms = MONDAY_MS + HOUR_MS},
           {LOGINS("root"), WINDOW});
    const struct connection *inside = shell(w, "root", "off");
    set_time(w, WINDOW_MS);
    const struct connection *later = shell(w, "root", "off");
    set_time(w, HOUR_MS);
    assert_true(later->closed && !inside->closed);
}

static void test_a_database_role_needs_an_open_window_at_the_login(void **state)
{
    struct world *w = *state;
    struct connection *admin, *reader, *refused;
    GRANTS(w, {LOGINS("reader")}, {LOGINS("admin"), WINDOW});
    assert_string_equal(choose(w, &admin, "postgres", "admin"), "admin off");
    set_time(w, WINDOW_MS);
    assert_non_null(strstr(choose(w, &refused, "postgres", "admin"), "admin@db1 requires a conf"));
    assert_non_null(strstr(choose(w, &refused, "postgres", "other"), "now are: reader "));
    assert_string_equal(choose(w, &reader, "postgres", "reader"), "reader off");
    become(w, "postgres");
    assert_false(admin->closed || reader->closed);
    GRANTS(w, {LOGINS("reader,admin"), WINDOW});
    assert_true(reader->closed && !admin->closed);
}

static void test_a_kubernetes_request_has_the_groups_of_open_windows(void **state)
{
    struct world *w = *state;
    struct connection *watch, *later;
    GRANTS(w, {LOGINS("view")}, {LOGINS("edit"), WINDOW});
    assert_string_equal(choose(w, &watch, "kubernetes", ""), "view,edit off");
    set_time(w, WINDOW_MS);
    assert_string_equal(choose(w, &later, "kubernetes", ""), "view off");
    become(w, "kubernetes");
    assert_false(watch->closed || later->closed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_connection_of_a_session_needs_an_open_window),
        TEST(test_a_refusal_is_reported_unless_the_entry_node_will_ask_again),
        TEST(test_a_resumed_or_moved_session_continues_and_opens_nothing),
        TEST(test_a_later_connection_ends_with_the_standing_grant),
        TEST(test_a_lease_without_its_list_allows_nothing),
        TEST(test_a_grant_that_was_never_confirmed_keeps_no_session_open),
        TEST(test_a_refusal_waits_for_the_configuration_that_the_authority_has_named),
        TEST(test_after_the_window_only_the_standing_account_can_log_in),
        TEST(test_a_closed_window_does_not_excuse_a_connection_from_recording),
        TEST(test_a_later_shell_ends_with_the_standing_grant_for_its_account),
        TEST(test_a_database_role_needs_an_open_window_at_the_login),
        TEST(test_a_kubernetes_request_has_the_groups_of_open_windows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
