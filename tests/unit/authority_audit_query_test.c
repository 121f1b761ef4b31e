/* Reading the audit log: the facts of events, their filters, the context of sessions, and the state of feeds. */
#include "admin/cli/monitoring/time_input.h"
#include "authority/maintenance/alerts.h"
#include "authority/nouns/operations/feed.h"
#include "authority/state/audit_select.h"
#include "base/clock.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

static void test_times_are_read_as_people_type_them(void **state)
{
    static const struct {
        const char *text, *after, *expected;
    } cases[] = {
        {"now", NULL, "2026-03-29T10:30:00.000Z"},
        {"90m", NULL, "2026-03-29T09:00:00.000Z"},
        {"2d ago", NULL, "2026-03-27T10:30:00.000Z"},
        {"today", NULL, "2026-03-28T23:00:00.000Z"}, /* before the clocks change */
        {"Yesterday 02:00", NULL, "2026-03-28T01:00:00.000Z"},
        {"2:00 yesterday", NULL, "2026-03-28T01:00:00.000Z"},
        {"11:00", NULL, "2026-03-29T09:00:00.000Z"},
        {"23:00", NULL, "2026-03-28T22:00:00.000Z"},
        {"04:00", "2026-03-20T01:00:00Z", "2026-03-20T03:00:00.000Z"},
        {"01:00", "2026-03-20T22:00:00Z", "2026-03-21T00:00:00.000Z"},
        {"2026-01-31", NULL, "2026-01-30T23:00:00.000Z"},
        {"2026-01-31 12:00 UTC", NULL, "2026-01-31T12:00:00.000Z"},
        {"2026-01-31T12:00:05.25Z", NULL, "2026-01-31T12:00:05.250Z"},
        {"2026-01-31T12:00-05:30", NULL, "2026-01-31T17:30:00.000Z"},
        {"2026-02-30", NULL, NULL},
        {"24:00", NULL, NULL},
        {"yesterday today", NULL, NULL},
        {"2026", NULL, NULL},
        {"", NULL, NULL},
    };
    int64_t now_ms;
    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    assert_int_equal(clock_parse("2026-03-29T10:30:00Z", &now_ms), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char text[CLOCK_TEXT_MAX] = "invalid";
        int64_t after_ms = 0, ms;
        assert_true(cases[i].after == NULL || clock_parse(cases[i].after, &after_ms) == 0);
        if (time_input_parse(cases[i].text, now_ms, after_ms, &ms) == 0) {
            clock_format(ms, text);
        }
        assert_string_equal(text, cases[i].expected == NULL ? "invalid" : cases[i].expected);
    }
}

static void test_facts_are_derived_from_events_of_every_release(void **state)
{
    static const struct {
        const char *actor_kind, *actor_id, *event, *subject_type, *details;
        const char *facts; /* user|target|resource|account|address|approver */
    } cases[] = {
        {"node", "n", "access_opened", "session", "{\"login\":\"bob\",\"resource\":\"db1\"}",
         "bob||db1|||"},
        {"admin", "user:ana", "access_closed", "session", "{\"login\":\"bob\"}", "bob|||||"},
        {"system", "", "lease_ended", "lease", "{\"login\":\"bob\",\"resource_name\":\"db1\"}",
         "|bob|db1|||"},
        {"admin", "user:ana", "lease_approved", "lease",
         "{\"login\":\"bob\",\"by\":{\"login\":\"ana\",\"address\":\"[::ffff:192.0.2.9]:4711\"}}",
         "ana|bob|||192.0.2.9|ana"},
        {"admin", "uid:0", "grant_created", "grant",
         "{\"subject_kind\":\"user\",\"subject_name\":\"bob\",\"resource_name\":\"db*\"}",
         "|bob|db*|||"},
        {"admin", "uid:0", "grant_created", "grant",
         "{\"subject_kind\":\"team\",\"subject_name\":\"bob\"}", "|||||"},
        {"admin", "uid:0", "resource_deleted", "resource", "{\"name\":\"db1\"}", "||db1|||"},
        {"admin", "uid:0", "team_created", "team", "{\"name\":\"db1\"}", "|||||"},
        /* A text cannot pose as another member. */
        {"node", "n", "access_closed", "session",
         "{\"reason\":\"\\\",\\\"login\\\":\\\"eve\",\"list\":[{\"login\":\"eve\"}],\"account\":"
         "\"a\\\"b\"}",
         "|||a\"b||"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct audit_facts f;
        audit_facts_derive(&(struct audit_row){.actor_kind = blob_str(cases[i].actor_kind),
                                               .actor_id = blob_str(cases[i].actor_id),
                                               .event_type = blob_str(cases[i].event),
                                               .subject_type = blob_str(cases[i].subject_type),
                                               .details = blob_str(cases[i].details)},
                           &f);
        char *facts = xasprintf("%s|%s|%s|%s|%s|%s", f.user, f.target_user, f.resource, f.account,
                                f.source_address, f.approved_by);
        assert_string_equal(facts, cases[i].facts);
        free(facts);
    }
}

/* --- sessions --- */

static int report(struct fsm_world *w, const struct session_report *r)
{
    char id[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(w, CMD_SESSION_REPORT);
    uuid_format(&r->egress_node_id, id);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(id);
    return fsm_do_cmd(w, c, r);
}

static struct session_report session_of(struct fsm_world *w, uint32_t n, const char *login)
{
    static const uint8_t key[32] = {1};
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    return (struct session_report){.session_id = fsm_fake_id(25, n),
                                   .event = SESSION_OPENED,
                                   .egress_node_id = seed.id,
                                   .entry_node_id = seed.id,
                                   .lease_id = fsm_fake_id(26, n),
                                   .resource_id = fsm_fake_id(23, 1),
                                   .resource_name = blob_str("db1"),
                                   .login = blob_str(login),
                                   .device_key = blob_of(key, sizeof key),
                                   .opened_at_ms = w->now_ms};
}

static struct session_report log_in_as(struct fsm_world *w, uint32_t n, const char *login,
                                       const char *account)
{
    struct session_report r = session_of(w, n, login);
    fsm_must(w, report(w, &r));
    r.event = SESSION_SSH_ALLOWED;
    r.account = blob_str(account);
    fsm_must(w, report(w, &r));
    return r;
}

static void log_out(struct fsm_world *w, struct session_report r)
{
    r.event = SESSION_CLOSED;
    r.closed_at_ms = w->now_ms;
    fsm_must(w, report(w, &r));
}

/* Compares "event:value" of each listed event. */
static void expect_listed(struct fsm_world *w, struct query_args args, const char *key,
                          const char *expected)
{
    struct buf page, listed;
    struct mp_writer out;
    struct mp_reader r;
    buf_init(&page, 1 << 20);
    buf_init(&listed, 4096);
    mp_writer_init(&out, &page);
    args.now_ms = w->now_ms;
    assert_int_equal(query_run(w->fsm, "audit", &args, &out, NULL), 0);
    mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
    for (uint32_t left = mp_get_array(&r, PAGE_MAX); left > 0; left--) {
        char event[64], value[64];
        const struct blob item = mp_skip(&r);
        mp_find_str(item, "event_type", event, sizeof event);
        mp_find_str(item, key, value, sizeof value);
        if (mp_find_bool(item, key)) {
            memcpy(value, "true", sizeof "true");
        }
        buf_addf(&listed, "%s%s:%s", listed.len == 0 ? "" : " ", event, value);
    }
    assert_string_equal(buf_cstr(&listed), expected);
    buf_fini(&page);
    buf_fini(&listed);
}

static void test_a_time_range_finds_the_sessions_that_overlap_it(void **state)
{
    struct fsm_world *w = *state;
    char since[CLOCK_TEXT_MAX], until[CLOCK_TEXT_MAX];
    const struct session_report before = log_in_as(w, 1, "before", "root");
    const struct session_report across = log_in_as(w, 2, "across", "root");
    (void)log_in_as(w, 3, "open", "root");
    log_out(w, before);
    clock_format(w->now_ms + 2 * FSM_HOUR, since);
    clock_format(w->now_ms + 4 * FSM_HOUR, until);
    w->now_ms += 3 * FSM_HOUR;
    (void)log_in_as(w, 4, "inside", "root");
    (void)log_in_as(w, 5, "deployer", "deploy");
    w->now_ms += 2 * FSM_HOUR;
    log_out(w, across);
    log_out(w, log_in_as(w, 6, "after", "root"));
    expect_listed(
        w,
        (struct query_args){.resource = "db*", .account = "root", .since = since, .until = until},
        "user", "ssh_login_allowed:open ssh_login_allowed:inside access_closed:across");
    expect_listed(w, (struct query_args){.since = since, .until = until}, "user",
                  "access_opened:inside ssh_login_allowed:inside access_opened:deployer "
                  "ssh_login_allowed:deployer");
    expect_listed(w, (struct query_args){.resource = "acme/db1"}, "user", "");
}

static void test_a_segment_is_searched_if_it_closes_a_session_of_the_range(void **state)
{
    struct fsm_world *w = *state;
    struct fsm_position pos;
    struct audit_selection s = {.filter = {.until_ms = w->now_ms + FSM_HOUR}};
    const struct session_report r = log_in_as(w, 1, "bob", "root");
    for (uint64_t number = 1; number <= 3; number++) {
        struct fsm_entry e;
        fsm_position(w->fsm, &pos);
        fsm_entry_begin(&e, w->term);
        for (uint64_t seq = pos.audit_seq; seq <= number * HISTORY_PART; seq++) {
            w->now_ms += seq == number * HISTORY_PART ? 2 * FSM_HOUR : 0;
            fsm_entry_add(&e, fsm_envelope(w, CMD_MESH_SET),
                          &(struct mesh_set){.overlay = 1 + seq % 2});
        }
        fsm_world_apply(w, &e, NULL, NULL);
        fsm_entry_fini(&e);
        struct cmd seal = fsm_envelope(w, CMD_AUDIT_SEAL);
        seal.actor_kind = blob_str(ACTOR_SYSTEM);
        seal.actor_id = blob_of(NULL, 0);
        fsm_must(w, fsm_do_cmd(w, seal, &(struct audit_seal){.number = number}));
        if (number == 2) {
            log_out(w, r);
        }
    }
    assert_false(audit_selection_needs_segment(&s, w->fsm, 3));
    memcpy(s.filter.user, "bob", 4);
    assert_true(audit_selection_needs_segment(&s, w->fsm, 1));
    assert_false(audit_selection_needs_segment(&s, w->fsm, 2));
    assert_true(audit_selection_needs_segment(&s, w->fsm, 3));
    s.scan_from_ms = r.opened_at_ms + FSM_HOUR;
    assert_false(audit_selection_needs_segment(&s, w->fsm, 1));
}

static void test_an_ssh_login_is_audited_once_for_each_account_and_outcome(void **state)
{
    struct fsm_world *w = *state;
    struct session_report r = log_in_as(w, 1, "bob", "deploy");
    fsm_must(w, report(w, &r));
    r.event = SESSION_SSH_DENIED;
    r.account = blob_str("root");
    fsm_must(w, report(w, &r));
    fsm_must(w, report(w, &r));
    log_out(w, r);
    expect_listed(w, (struct query_args){.user = "bob"}, "account",
                  "access_opened: ssh_login_allowed:deploy ssh_login_denied:root "
                  "access_closed:deploy");
    r.account = blob_of(NULL, 0);
    fsm_check_refused(w, "no account", report(w, &r), -ERR_INVALID);
}

static void test_only_an_authority_is_trusted_with_a_browsers_address(void **state)
{
    struct fsm_world *w = *state;
    struct session_report r = session_of(w, 1, "bob");
    r.peer_address = blob_str("192.0.2.1");
    r.browser_address = blob_str("2001:db8::7");
    fsm_must(w, report(w, &r));
    r.session_id = fsm_fake_id(25, 2);
    r.entry_node_id = fsm_make_node(w, 30, "laptop");
    fsm_must(w, report(w, &r));
    r.session_id = fsm_fake_id(25, 3);
    r.peer_address = blob_str("the moon");
    fsm_must(w, report(w, &r));
    expect_listed(w, (struct query_args){.user = "bob"}, "source_address",
                  "access_opened:2001:db8::7 access_opened:192.0.2.1 access_opened:");
}

static void test_a_login_names_the_approver_of_the_grant_for_its_account(void **state)
{
    struct fsm_world *w = *state;
    char resource[UUID_TEXT_MAX];
    const struct session_report r = session_of(w, 1, "bob");
    uuid_format(&r.resource_id, resource);
    char *sql = xasprintf(
        "INSERT INTO admin_users (id, cluster_id, login, status, created_at, updated_at) VALUES"
        " ('u', '', 'bob', 'active', 1, 1);"
        "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
        " max_session_ms, approval, ssh_logins, created_by_user_id, created_at, parent_grant_id)"
        " VALUES ('g1', '', 'user', 'u', '%s', 0, 0, 'deploy', 'user:boss', 1, NULL),"
        " ('g2', '', 'user', 'u', '%s', 0, 0, 'dba,root', 'user:ana', 1, 'g0')",
        resource, resource);
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, NULL), 0);
    free(sql);
    log_out(w, log_in_as(w, 1, "bob", "root"));
    log_out(w, log_in_as(w, 2, "bob", "deploy"));
    expect_listed(w, (struct query_args){.account = "root"}, "approved_by",
                  "ssh_login_allowed:ana access_closed:ana");
    expect_listed(w, (struct query_args){.account = "deploy"}, "approved_by",
                  "ssh_login_allowed: access_closed:");

    /* A session can have several connections, each with its own account. */
    struct session_report several = log_in_as(w, 3, "bob", "ops");
    several.account = blob_str("dba");
    fsm_must(w, report(w, &several));
    log_out(w, several);
    expect_listed(w, (struct query_args){.account = "dba"}, "approved_by",
                  "ssh_login_allowed:ana access_closed:ana");
}

static void test_the_end_of_a_database_session_has_its_roles_and_its_summary(void **state)
{
    struct fsm_world *w = *state;
    struct session_report database = session_of(w, 4, "bob");
    fsm_must(w, report(w, &database));
    database.event = SESSION_ROLE_USED;
    for (const char *const *role = (const char *[]){"reader", "root", "root", NULL}; *role != NULL;
         role++) {
        database.account = blob_str(*role);
        fsm_must(w, report(w, &database));
    }
    database.account = blob_str("");
    database.database_roles = blob_str("reader,\"v-root\"");
    database.database_names = blob_str("shop");
    database.statement_count = 12;
    database.error_count = UINT64_MAX;
    log_out(w, database);
    expect_listed(w, (struct query_args){.account = "reader"}, "account",
                  "access_closed:reader,root");
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM access_sessions s JOIN cluster_audit_events e ON"
                     " e.subject_id = s.id WHERE s.account = 'reader,root' AND s.statement_count ="
                     " 12 AND s.error_count > 0 AND s.database_names = 'shop' AND"
                     " json_extract(e.details, '$.database_roles') = s.database_roles"),
        1);
}

static void test_the_sessions_of_a_deleted_resource_are_found_by_its_full_name(void **state)
{
    static const struct {
        const char *resource;
        uint32_t count;
    } cases[] = {{"db1", 1}, {"shop/DB*", 1}, {"shop/db2", 0}};
    struct fsm_world *w = *state;
    const struct session_report session = session_of(w, 4, "bob");
    fsm_must(w, report(w, &session));
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct query_args args = {.resource = cases[i].resource};
        struct mp_writer out;
        struct mp_reader items;
        buf_clear(&w->doc);
        mp_writer_init(&out, &w->doc);
        assert_int_equal(query_run(w->fsm, "sessions", &args, &out, &ERRMSG_INIT), 0);
        mp_reader_init(&items, mp_find(buf_blob(&w->doc), "items"));
        assert_int_equal(mp_get_array(&items, PAGE_MAX), cases[i].count);
    }
}

static void test_a_resource_matches_the_pattern_of_a_grant_with_labels(void **state)
{
    const struct audit_filter f = {.resource = "db1"};
    (void)state;
    assert_true(audit_filter_has_resource(&f, blob_str(""), "db* env=prod"));
    assert_false(audit_filter_has_resource(&f, blob_str(""), "web* env=prod"));
    assert_false(audit_filter_has_resource(&f, blob_str(""), "env=prod"));
    assert_false(audit_filter_has_resource(&f, blob_str(""), "example.com/role=db1"));
}

static void test_an_event_shows_whether_its_session_has_a_recording(void **state)
{
    struct fsm_world *w = *state;
    struct session_report r = session_of(w, 1, "bob");
    fsm_must(w, report(w, &r));
    r.session_id = r.recording_id = fsm_fake_id(25, 2);
    fsm_must(w, report(w, &r));
    expect_listed(w, (struct query_args){.user = "bob", .names = true}, "recorded",
                  "access_opened: access_opened:true");
}

/* --- feeds --- */

static int create_feed(struct fsm_world *w, uint32_t n, const char *url, const char *credential)
{
    char name[16];
    (void)snprintf(name, sizeof name, "feed%u", n);
    return fsm_do(w, CMD_FEED_CREATE,
                  &(struct feed_create){.feed_id = fsm_fake_id(61, n),
                                        .name = blob_str(name),
                                        .url = blob_str(url),
                                        .credential_ref = blob_str(credential)});
}

static int commit_progress(struct fsm_world *w, uint64_t seq, const char *error)
{
    struct cmd c = fsm_envelope(w, CMD_FEED_PROGRESS);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    return fsm_do_cmd(w, c,
                      &(struct feed_progress){.feed_id = fsm_fake_id(61, 1),
                                              .sent_seq = seq,
                                              .error = blob_str(error)});
}

static void test_a_feed_needs_a_safe_receiver_and_its_own_kind_of_secret(void **state)
{
    static const struct {
        const char *url, *credential, *reason;
    } refused[] = {
        {"syslog://siem.example", "", "feed_url_invalid"},
        {"syslog+tcp://siem.example/path", "", "feed_url_invalid"},
        {"syslog+tcp://siem.example:65536", "", "feed_url_invalid"},
        {"syslog+tcp://[::1", "", "feed_url_invalid"},
        {"http://logs.example/", "", "feed_url_invalid"},
        {"http://127.0.0.1.logs.example/", "", "feed_url_invalid"},
        {"https://user:secret@logs.example/", "", "feed_url_invalid"},
        {"https://logs.example/?token=secret", "", "feed_url_invalid"},
        {"syslog+tcp://[::1]", "", "feed_receiver_is_local"},
        {"https://logs.example/", "file:db1", "feed_credential_invalid"},
        {"https://logs.example/", "file:feed-/../db1", "feed_credential_invalid"},
        {"https://logs.example/", "exec:feed-a", "feed_credential_invalid"},
        {"syslog+tls://siem.example", "file:feed-a", "feed_credential_invalid"},
    };
    struct fsm_world *w = *state;
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        fsm_check_refused(w, refused[i].url,
                          create_feed(w, 1, refused[i].url, refused[i].credential), -ERR_INVALID);
        assert_string_equal(fsm_doc_text(w, "reason"), refused[i].reason);
    }
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE details GLOB '*secret*'"), 0);
    for (uint32_t n = 1; n <= FEEDS_MAX; n++) {
        fsm_must(w, create_feed(w, n, "https://logs.example:8443/rap", "file:feed-a"));
    }
    fsm_check_refused(w, "a name twice", create_feed(w, 1, "https://a.example", ""),
                      -ERR_NAME_TAKEN);
    fsm_check_refused(w, "too many", create_feed(w, 99, "https://a.example", ""), -ERR_TOO_LARGE);
}

static void test_a_feed_needs_options_that_fit_its_receiver(void **state)
{
    static const char hook[] = "https://logs.example/", token[] = "file:feed-token-a";
    static const struct {
        const char *url, *framing, *token, *header, *reason;
    } refused[] = {
        {hook, "octet-counting", "", "", "feed_framing_invalid"},
        {"relp+tls://siem.example", "newline", "", "", "feed_framing_invalid"},
        {hook, "xml", "", "", "feed_framing_invalid"},
        {"syslog+tls://siem.example", "loki", "", "", "feed_framing_invalid"},
        {"syslog+tls://siem.example", "", token, "", "feed_token_invalid"},
        {hook, "", "file:db1", "", "feed_token_invalid"},
        {hook, "", "file:feed-signing-key", "", "feed_token_invalid"},
        {hook, "", "file:feed-token-/../db1", "", "feed_token_invalid"},
        {hook, "", "", "X-Key", "feed_token_invalid"},
        {hook, "", token, ": Bearer", "feed_token_invalid"},
        {hook, "", token, "X Key", "feed_token_invalid"},
        {hook, "", token, "X-Key: 0123abcd", "feed_token_invalid"},
        {hook, "", token, "Authorization: Bearer abcd", "feed_token_invalid"},
        {hook, "", token, "content-length", "feed_token_invalid"},
    };
    struct fsm_world *w = *state;
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        const struct feed_create create = {.feed_id = fsm_fake_id(61, 1),
                                           .name = blob_str("siem"),
                                           .url = blob_str(refused[i].url),
                                           .framing = blob_str(refused[i].framing),
                                           .token_ref = blob_str(refused[i].token),
                                           .token_header = blob_str(refused[i].header)};
        fsm_check_refused(w, refused[i].reason, fsm_do(w, CMD_FEED_CREATE, &create), -ERR_INVALID);
        assert_string_equal(fsm_doc_text(w, "reason"), refused[i].reason);
    }
}

static void test_a_relp_feed_waits_for_level_31(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_30);
    fsm_check_refused(w, "RELP", create_feed(w, 1, "relp+tls://siem.example", ""), -ERR_INVALID);
    assert_string_equal(fsm_doc_text(w, "reason"), "feed_url_invalid");
    fsm_must(w, create_feed(w, 1, "syslog+tls://siem.example", ""));
    fsm_world_raise(w);
    assert_int_equal(feeds_read(w->fsm, (struct audit_feed[FEEDS_MAX]){0}), 1);
    fsm_must(w, create_feed(w, 2, "relp+tls://siem.example", ""));
}

static size_t feed_alerts_after(struct fsm_world *w, int64_t minutes)
{
    static struct findings findings;
    findings.count = 0;
    alert_find_feeds(w->fsm, w->now_ms + minutes * 60000, &findings);
    return findings.count;
}

static void test_a_feed_that_is_five_minutes_behind_raises_an_alert(void **state)
{
    struct fsm_world *w = *state;
    struct fsm_position before, after;
    w->now_ms += FSM_HOUR; /* The events from before the feed's creation are not late. */
    fsm_must(w, create_feed(w, 1, "syslog+tls://siem.example", ""));
    assert_int_equal(feed_alerts_after(w, 4), 0);
    assert_int_equal(feed_alerts_after(w, 5), 1);
    fsm_position(w->fsm, &before);
    fsm_check_refused(w, "a future event", commit_progress(w, before.audit_seq + 1, ""),
                      -ERR_INVALID);
    fsm_must(w, commit_progress(w, before.audit_seq, ""));
    assert_int_equal(feed_alerts_after(w, 600), 0);

    w->now_ms +=
        FSM_HOUR; /* A failure replays old events, and a change of its cause does not restart it. */
    fsm_must(w, commit_progress(w, 1, "connection refused"));
    w->now_ms += 4LL * 60000;
    fsm_must(w, commit_progress(w, 1, "timed out"));
    assert_int_equal(feed_alerts_after(w, 0), 0);
    assert_int_equal(feed_alerts_after(w, 1), 1);
    fsm_position(w->fsm, &after);
    assert_int_equal(after.audit_seq, before.audit_seq);
    fsm_must(w, fsm_do(w, CMD_FEED_DELETE, &(struct feed_delete){.feed_id = fsm_fake_id(61, 1)}));
    assert_int_equal(feed_alerts_after(w, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times_are_read_as_people_type_them),
        cmocka_unit_test(test_facts_are_derived_from_events_of_every_release),
        cmocka_unit_test(test_a_resource_matches_the_pattern_of_a_grant_with_labels),
        FSM_TEST_RAISED(test_a_time_range_finds_the_sessions_that_overlap_it),
        FSM_TEST_RAISED(test_a_segment_is_searched_if_it_closes_a_session_of_the_range),
        FSM_TEST_RAISED(test_an_ssh_login_is_audited_once_for_each_account_and_outcome),
        FSM_TEST_RAISED(test_only_an_authority_is_trusted_with_a_browsers_address),
        FSM_TEST_RAISED(test_the_end_of_a_database_session_has_its_roles_and_its_summary),
        FSM_TEST_RAISED(test_the_sessions_of_a_deleted_resource_are_found_by_its_full_name),
        FSM_TEST_RAISED(test_a_login_names_the_approver_of_the_grant_for_its_account),
        FSM_TEST_RAISED(test_an_event_shows_whether_its_session_has_a_recording),
        FSM_TEST_RAISED(test_a_feed_needs_a_safe_receiver_and_its_own_kind_of_secret),
        FSM_TEST_RAISED(test_a_feed_needs_options_that_fit_its_receiver),
        FSM_TEST(test_a_relp_feed_waits_for_level_31),
        FSM_TEST_RAISED(test_a_feed_that_is_five_minutes_behind_raises_an_alert),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
