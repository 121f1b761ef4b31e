/* Session recordings in the replicated state: retention, gaps, commands, and which authority may store a recording. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/session.h"
#include "authority/state/tenant_view.h"
#include "lib/fsm_people.h"
#include "lib/fsm_time.h"
#include "wire/messages/access_msg.h"
#include "wire/node_msg.h"
#include "wire/messages/recording_gap.h"
#include "wire/messages/recording_msg.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#define DAY_MS (24 * FSM_HOUR)

struct scene {
    struct fsm_world w;
    struct uuid host, other, authority;
};

static int set_up_at_level_30(void **state)
{
    struct fsm_fake seed;
    struct scene *s = xcalloc(1, sizeof *s);
    fsm_world_init(&s->w);
    fsm_world_raise_to(&s->w, LEVEL_30);
    fsm_fake(1, &seed);
    s->authority = seed.id;
    s->host = fsm_make_node(&s->w, 31, "host");
    s->other = fsm_make_node(&s->w, 32, "other");
    *state = s;
    return 0;
}

static int set_up(void **state)
{
    const int rc = set_up_at_level_30(state);
    fsm_world_raise(&((struct scene *)*state)->w);
    return rc;
}

static int tear_down(void **state)
{
    struct scene *s = *state;
    fsm_world_fini(&s->w);
    free(s);
    return 0;
}

static int as_node(struct fsm_world *w, struct uuid node, uint64_t kind, const void *body)
{
    char id[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(w, kind);
    uuid_format(&node, id);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(id);
    return fsm_do_cmd(w, c, body);
}

static struct session_report report_of(const struct scene *s, uint32_t n, enum session_event event)
{
    static const uint8_t key[32] = {1};
    return (struct session_report){.session_id = fsm_fake_id(25, n),
                                   .event = event,
                                   .egress_node_id = s->host,
                                   .entry_node_id = s->other,
                                   .lease_id = fsm_fake_id(26, 1),
                                   .resource_id = fsm_fake_id(23, 1),
                                   .resource_name = blob_str("db1"),
                                   .login = blob_str("ana"),
                                   .device_key = blob_of(key, sizeof key),
                                   .opened_at_ms = s->w.now_ms,
                                   .closed_at_ms = event == SESSION_CLOSED ? s->w.now_ms : 0};
}

static int send_report(struct scene *s, struct session_report r)
{
    return as_node(&s->w, r.egress_node_id, CMD_SESSION_REPORT, &r);
}

static void open_recorded_session(struct scene *s, uint32_t n)
{
    struct session_report started = report_of(s, n, SESSION_RECORDING);
    started.recording_id = started.session_id;
    fsm_must(&s->w, send_report(s, report_of(s, n, SESSION_OPENED)));
    fsm_must(&s->w, send_report(s, started));
}

static int64_t count_events(struct scene *s, const char *type)
{
    char sql[128];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM cluster_audit_events WHERE event_type = '%s'", type);
    return fsm_count(&s->w, sql);
}

static bool plays_after(struct scene *s, int64_t ms)
{
    fsm_world_run(&s->w, ms);
    return fsm_do(&s->w, CMD_SESSION_WATCH,
                  &(struct session_watch){.session_id = fsm_fake_id(25, 1)}) == 0;
}

static void test_a_recording_is_reachable_for_exactly_its_retention_period(void **state)
{
    struct scene *s = *state;
    struct fsm_world *w = &s->w;
    open_recorded_session(s, 1);
    fsm_must(w, send_report(s, report_of(s, 1, SESSION_CLOSED)));
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO"
        " access_sessions (id, cluster_id, lease_id, resource_id, resource_name, login,"
        " entry_node_id, egress_node_id, opened_at, closed_at, bytes_in, bytes_out) SELECT i,"
        " cluster_id, lease_id, resource_id, resource_name, login, entry_node_id, egress_node_id,"
        " opened_at, closed_at + 1, 0, 0 FROM access_sessions, n",
        SESSIONS_KEPT - 1);
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, NULL), 0);
    free(sql);
    w->now_ms += FSM_HOUR;
    fsm_must(w, send_report(s, report_of(s, 2, SESSION_CLOSED)));
    fsm_must(w, send_report(s, report_of(s, 3, SESSION_CLOSED)));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_sessions"), SESSIONS_KEPT + 1);
    assert_true(plays_after(s, 89 * DAY_MS));
    assert_string_equal(fsm_doc_text(w, "recording_status"), "unconfirmed");
    fsm_must(w, fsm_do(w, CMD_CLUSTER_UPDATE,
                       &(struct cluster_update){.recording_retention_ms = 100 * DAY_MS}));
    assert_true(plays_after(s, 10 * DAY_MS));
    assert_false(plays_after(s, DAY_MS));
}

static void record_with_retention(struct scene *s, int64_t retention_ms, int64_t node_behind_ms)
{
    struct session_report closed = report_of(s, 1, SESSION_CLOSED);
    closed.opened_at_ms = closed.closed_at_ms = s->w.now_ms - node_behind_ms;
    fsm_must(&s->w, fsm_do(&s->w, CMD_CLUSTER_UPDATE,
                           &(struct cluster_update){.recording_retention_ms = retention_ms}));
    open_recorded_session(s, 1);
    fsm_must(&s->w, send_report(s, closed));
}

static void test_the_serving_nodes_clock_does_not_shorten_the_retention(void **state)
{
    struct scene *s = *state;
    record_with_retention(s, DAY_MS, 100 * DAY_MS);
    assert_true(plays_after(s, 23 * FSM_HOUR));
    assert_false(plays_after(s, 2 * FSM_HOUR));
}

static void test_a_gap_in_the_time_counts_after_one_to_two_weeks_of_running(void **state)
{
    struct scene *s = *state;
    record_with_retention(s, 90 * DAY_MS, 0);
    assert_true(plays_after(s, SETTLED_PERIOD_MS - 4 * FSM_HOUR));
    s->w.now_ms += 100 * DAY_MS;
    assert_false(leases_overdue(s->w.fsm, s->w.now_ms));
    assert_true(plays_after(s, SETTLED_PERIOD_MS));
    assert_false(plays_after(s, SETTLED_PERIOD_MS));
}

static void test_a_corrected_clock_neither_shortens_nor_extends_the_retention(void **state)
{
    struct scene *s = *state;
    const int64_t right_ms = s->w.now_ms;
    record_with_retention(s, 2 * DAY_MS, 0);
    s->w.now_ms += 100 * DAY_MS;
    assert_true(plays_after(s, DAY_MS));
    s->w.now_ms = right_ms + DAY_MS;
    fsm_as_leader(&s->w, CMD_CLOCK_SET, &(struct clock_set){.to_ms = s->w.now_ms});
    assert_true(plays_after(s, 20 * FSM_HOUR));
    assert_false(plays_after(s, 8 * FSM_HOUR));
}

static void test_files_are_deleted_only_without_a_session_and_after_the_retention(void **state)
{
    struct scene *s = *state;
    struct fsm_world *w = &s->w;
    struct recording_report r = {.session_id = fsm_fake_id(25, 1),
                                 .node_id = s->authority,
                                 .expired = true,
                                 .changed_ms = w->now_ms - 100 * DAY_MS};
    record_with_retention(s, DAY_MS, 0);
    assert_int_equal(as_node(w, s->authority, CMD_RECORDING_REPORT, &r), -ERR_CONFLICT);
    assert_false(plays_after(s, 25 * FSM_HOUR));
    r.changed_ms = w->now_ms;
    w->now_ms += 100 * DAY_MS;
    assert_int_equal(as_node(w, s->authority, CMD_RECORDING_REPORT, &r), -ERR_CONFLICT);
    fsm_world_run(w, 27 * FSM_HOUR);
    r.node_id = s->host;
    assert_int_equal(as_node(w, s->host, CMD_RECORDING_REPORT, &r), -ERR_DENIED);
    assert_int_equal(count_events(s, "recording_deleted"), 0);
    r.node_id = s->authority;
    fsm_must(w, as_node(w, s->authority, CMD_RECORDING_REPORT, &r));
    assert_int_equal(count_events(s, "recording_deleted"), 1);
}

static void test_only_an_unchanged_copy_replaces_a_recording_of_a_removed_authority(void **state)
{
    static const uint8_t digest[32] = {1}, altered[32] = {2};
    struct scene *s = *state;
    struct fsm_world *w = &s->w;
    struct recording_report r = {
        .session_id = fsm_fake_id(25, 1), .node_id = s->authority, .sha256 = blob_of(digest, 32)};
    open_recorded_session(s, 1);
    fsm_must(w, as_node(w, s->authority, CMD_RECORDING_REPORT, &r));
    r.copied = true;
    assert_int_equal(as_node(w, s->authority, CMD_RECORDING_REPORT, &r), -ERR_DENIED);
    assert_int_equal(db_exec(fsm_db(w->fsm),
                             "UPDATE access_sessions SET recording_node_id = entry_node_id", NULL),
                     0);
    r.sha256 = blob_of(altered, 32);
    assert_int_equal(as_node(w, s->authority, CMD_RECORDING_REPORT, &r), -ERR_DENIED);
    r.sha256 = blob_of(NULL, 0);
    assert_int_equal(as_node(w, s->authority, CMD_RECORDING_REPORT, &r), -ERR_DENIED);
    r.sha256 = blob_of(digest, 32);
    fsm_must(w, as_node(w, s->authority, CMD_RECORDING_REPORT, &r));
    assert_int_equal(count_events(s, "recording_moved"), 1);
}

static void test_only_a_platform_administrator_changes_the_retention(void **state)
{
    static const char json[] = "{\"recording_retention\":\"1d\"}";
    const struct cluster_update day = {.recording_retention_ms = DAY_MS};
    struct scene *s = *state;
    struct admin eve, pat;
    admin_make(&s->w, 1, "eve", "cluster_admin", "", &eve);
    admin_make(&s->w, 2, "pat", "platform_admin", "", &pat);
    eve.http = pat.http = "PATCH";
    assert_int_equal(as_admin(&s->w, &eve, "/v1/cluster", json, CMD_CLUSTER_UPDATE, &day),
                     -ERR_DENIED);
    fsm_must(&s->w, as_admin(&s->w, &pat, "/v1/cluster", json, CMD_CLUSTER_UPDATE, &day));
    assert_int_equal(count_events(s, "recording_settings_changed"), 1);
    assert_int_equal(fsm_do(&s->w, CMD_CLUSTER_UPDATE,
                            &(struct cluster_update){.recording_retention_ms = FSM_HOUR}),
                     -ERR_INVALID);
    pki_key_free(eve.key);
    pki_key_free(pat.key);
}

static void test_commands_and_gaps_are_audited_once_and_only_from_the_serving_node(void **state)
{
    struct scene *s = *state;
    struct buf list;
    char quotes[SSH_COMMAND_MAX_BYTES];
    uint32_t count = 0;
    memset(quotes, '"', sizeof quotes);
    const struct ssh_command longest = {.type = SSH_COMMAND_UPLOAD,
                                        .at_ms = s->w.now_ms,
                                        .channel = INT32_MAX,
                                        .text = blob_of(quotes, sizeof quotes),
                                        .truncated = true,
                                        .number = INT64_MIN,
                                        .result = SSH_RESULT_INCOMPLETE};
    buf_init(&list, CMD_BODY_MAX);
    while (list.len < 1536) { /* as many as a node sends at once */
        msg_list_add(&ssh_command_desc, &longest, &list, &count);
    }
    open_recorded_session(s, 1);
    struct session_report r = report_of(s, 1, SESSION_RECORDING);
    r.ssh_commands = buf_blob(&list);
    r.ssh_batch = 1;
    r.ssh_account = blob_str("root");
    r.recording_gaps = RECORDING_GAP_DISK_FULL | RECORDING_GAP_OUTPUT_TRUNCATED;
    r.egress_node_id = s->other;
    assert_int_equal(send_report(s, r), -ERR_DENIED);
    r.egress_node_id = s->host;
    fsm_must(&s->w, send_report(s, r));
    fsm_must(&s->w, send_report(s, r));
    assert_int_equal(count_events(s, "recording_gap"), 2);
    assert_int_equal(fsm_count(&s->w, "SELECT sum(json_array_length(details, '$.commands')) FROM"
                                      " cluster_audit_events WHERE event_type = 'ssh_commands'"),
                     count);
    while (count <= SSH_COMMANDS_BATCH_MAX) {
        msg_list_add(&ssh_command_desc, &longest, &list, &count);
    }
    r.ssh_commands = buf_blob(&list);
    r.ssh_batch = 2;
    assert_int_equal(send_report(s, r), -ERR_INVALID);
    assert_true(plays_after(s, 0));
    assert_string_equal(fsm_doc_text(&s->w, "recording_gaps"), "disk_full,output_truncated");
    buf_fini(&list);
}

/* Returns the JSON of the entry, without its time and channel. */
static const char *audited_as(struct scene *s, struct blob entry, char ret[256])
{
    struct buf list;
    struct mp_writer w;
    buf_init(&list, CMD_BODY_MAX);
    mp_writer_init(&w, &list);
    mp_put_bin(&w, entry);
    struct session_report r = report_of(s, 1, SESSION_RECORDING);
    r.ssh_commands = buf_blob(&list);
    r.ssh_batch = 1 + (uint64_t)count_events(s, "ssh_commands");
    fsm_must(&s->w, send_report(s, r));
    buf_fini(&list);
    struct db_stmt *st = db_prepare(
        fsm_db(s->w.fsm),
        "SELECT json_remove(details -> '$.commands[0]', '$.at', '$.channel') AS entry"
        " FROM cluster_audit_events WHERE event_type = 'ssh_commands' ORDER BY rowid DESC");
    assert_int_equal(db_step(st), 1);
    text_copy(ret, 256, blob_str(db_col_text(st, "entry")));
    db_done(st);
    return ret;
}

static void test_kubernetes_requests_have_their_own_event_from_level_31_on(void **state)
{
    struct scene *s = *state;
    struct buf list;
    uint32_t count = 0;
    buf_init(&list, CMD_BODY_MAX);
    msg_list_add(&ssh_command_desc,
                 &(struct ssh_command){.type = SSH_COMMAND_KUBERNETES_SECRET,
                                       .text = blob_str("GET /api/v1/secrets"),
                                       .number = 403,
                                       .result = SSH_RESULT_REFUSED},
                 &list, &count);
    open_recorded_session(s, 1);
    struct session_report r = report_of(s, 1, SESSION_RECORDING);
    r.ssh_commands = buf_blob(&list);
    r.ssh_batch = 1;
    assert_int_equal(send_report(s, r), -ERR_INVALID);
    fsm_world_raise(&s->w);
    fsm_must(&s->w, send_report(s, r));
    assert_int_equal(count_events(s, "ssh_commands"), 0);
    assert_int_equal(fsm_count(&s->w,
                               "SELECT details ->> '$.requests[0].status' FROM cluster_audit_events"
                               " WHERE event_type = 'kubernetes_requests' AND"
                               " details ->> '$.requests[0].type' = 'secret'"),
                     403);
    buf_fini(&list);
}

static void test_results_are_fields_from_level_31_on_and_labels_before(void **state)
{
    static const struct {
        uint64_t type, result, limit;
        const char *text, *at_30, *at_31;
    } cases[] = {
        {SSH_COMMAND_FILE, SSH_RESULT_REFUSED, 0, "[refused] rmdir",
         "{\"type\":\"file\",\"operation\":\"[refused] rmdir\"}",
         "{\"type\":\"file\",\"operation\":\"rmdir\",\"result\":\"refused\"}"},
        {SSH_COMMAND_UPLOAD, SSH_RESULT_OK, 0, "/a",
         "{\"type\":\"upload\",\"path\":\"/a\",\"bytes\":0}",
         "{\"type\":\"upload\",\"path\":\"/a\",\"bytes\":0,\"result\":\"ok\"}"},
        {SSH_COMMAND_FILE, 0, 0, "rmdir", "{\"type\":\"file\",\"operation\":\"rmdir\"}",
         "{\"type\":\"file\",\"operation\":\"rmdir\",\"result\":\"unknown\"}"},
        {SSH_COMMAND_EXEC, SSH_RESULT_REFUSED, 0, "[refused] x",
         "{\"type\":\"exec\",\"command\":\"[refused] x\"}",
         "{\"type\":\"exec\",\"command\":\"[refused] x\",\"result\":\"refused\"}"},
        {SSH_COMMAND_FILE, 0, SSH_QUOTA_DOWNLOADS, "[limit]",
         "{\"type\":\"file\",\"operation\":\"[limit]\"}",
         "{\"type\":\"limit\",\"kind\":\"downloads\"}"},
    };
    static const uint8_t text_as_result[] = {0x82, 1, SSH_COMMAND_SHELL, 7, 0xa1, 'x'};
    struct scene *s = *state;
    struct buf entry;
    char json[256];
    buf_init(&entry, CMD_BODY_MAX);
    open_recorded_session(s, 1);
    assert_string_equal(audited_as(s, blob_of(text_as_result, sizeof text_as_result), json),
                        "{\"type\":\"shell\"}");
    for (int raised = 0; raised < 2; raised++) {
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
            buf_clear(&entry);
            msg_encode(&ssh_command_desc,
                       &(struct ssh_command){.type = cases[i].type,
                                             .text = blob_str(cases[i].text),
                                             .result = cases[i].result,
                                             .limit = cases[i].limit},
                       &entry);
            assert_string_equal(audited_as(s, buf_blob(&entry), json),
                                raised ? cases[i].at_31 : cases[i].at_30);
        }
        fsm_world_raise(&s->w);
    }
    buf_fini(&entry);
}

static void test_only_an_authority_finishes_a_recording_and_its_digest_is_final(void **state)
{
    static const uint8_t first[32] = {1}, second[32] = {2};
    struct scene *s = *state;
    struct recording_report r = {
        .session_id = fsm_fake_id(25, 1), .node_id = s->host, .sha256 = blob_of(first, 32)};
    open_recorded_session(s, 1);
    assert_int_equal(as_node(&s->w, s->host, CMD_RECORDING_REPORT, &r), -ERR_DENIED);
    r.node_id = s->authority;
    assert_int_not_equal(as_node(&s->w, s->host, CMD_RECORDING_REPORT, &r), 0);
    fsm_must(&s->w, as_node(&s->w, s->authority, CMD_RECORDING_REPORT, &r));
    r.sha256 = blob_of(second, 32);
    fsm_must(&s->w, as_node(&s->w, s->authority, CMD_RECORDING_REPORT, &r));
    assert_int_equal(count_events(s, "recording_finished"), 1);
    assert_true(plays_after(s, 0));
    assert_string_equal(fsm_doc_text(&s->w, "recording_status"), "complete");
    assert_memory_equal(fsm_doc_text(&s->w, "recording_sha256"), "0100", 4);
}

static int64_t recorded_for_acme(struct scene *s)
{
    int64_t count = 0;
    struct db_stmt *st = sessions_recorded_by_owner(s->w.fsm);
    while (db_step(st) == 1) {
        assert_string_equal(db_col_text(st, "login"), "ana");
        count += strcmp(db_col_text(st, "organization"), "acme") == 0 ? db_col_int(st, "count") : 0;
    }
    db_done(st);
    return count;
}

static void test_a_recording_counts_for_its_organization_after_its_resource_is_deleted(void **state)
{
    struct scene *s = *state;
    struct fsm_world *w = &s->w;
    char id[UUID_TEXT_MAX], organization[ORGANIZATION_MAX_BYTES + 1];
    struct session_report by_browser = report_of(s, 3, SESSION_OPENED);
    by_browser.recording_id = fsm_fake_id(27, 1);
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(23, 1),
                                                 .organization_id = blob_str("acme"),
                                                 .name = blob_str("db1"),
                                                 .protocol = blob_str("ssh"),
                                                 .node_id = s->host}));
    open_recorded_session(s, 1);
    fsm_world_raise(w);
    assert_int_equal(recorded_for_acme(s), 1);
    open_recorded_session(s, 2);
    fsm_must(w, send_report(s, by_browser));
    fsm_must(w, send_report(s, report_of(s, 4, SESSION_OPENED)));
    assert_int_equal(recorded_for_acme(s), 3);

    fsm_must(w, fsm_do(w, CMD_RESOURCE_DELETE,
                       &(struct resource_delete){.resource_id = fsm_fake_id(23, 1)}));
    assert_int_equal(recorded_for_acme(s), 2); /* the first is from before the column */
    uuid_format(&by_browser.session_id, id);
    session_recording_organization(w->fsm, id, organization);
    assert_string_equal(organization, "acme");
}

static void test_a_node_cannot_claim_the_recording_of_another_session(void **state)
{
    struct scene *s = *state;
    struct session_report claim = report_of(s, 2, SESSION_OPENED);
    open_recorded_session(s, 1);
    claim.egress_node_id = s->other;
    claim.recording_id = fsm_fake_id(25, 1);
    fsm_must(&s->w, send_report(s, claim));
    assert_int_equal(
        fsm_count(&s->w, "SELECT count(*) FROM access_sessions WHERE recording IS NOT NULL"), 1);
}

static void test_a_tenant_sees_the_status_of_its_own_recordings_and_no_commands(void **state)
{
    struct scene *s = *state;
    struct fsm_world *w = &s->w;
    struct admin bosses[2];
    struct buf list;
    uint32_t count = 0;
    admin_make(w, 1, "boss", "organization_admin", "acme", &bosses[0]);
    admin_make(w, 2, "gina", "organization_admin", "globex", &bosses[1]);
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(23, 1),
                                                 .organization_id = blob_str("acme"),
                                                 .name = blob_str("db1"),
                                                 .protocol = blob_str("ssh"),
                                                 .node_id = s->host}));
    open_recorded_session(s, 1);
    buf_init(&list, CMD_BODY_MAX);
    msg_list_add(
        &ssh_command_desc,
        &(struct ssh_command){.type = SSH_COMMAND_EXEC, .text = blob_str("psql -W s3cret")}, &list,
        &count);
    struct session_report r = report_of(s, 1, SESSION_RECORDING);
    r.ssh_commands = buf_blob(&list);
    r.ssh_batch = 1;
    r.recording_gaps = RECORDING_GAP_DISK_FULL;
    fsm_must(w, send_report(s, r));
    static const char secrets[] =
        "SELECT count(*) FROM cluster_audit_events WHERE instr(details, 's3cret')";
    assert_int_equal(fsm_count(w, secrets), 1);
    for (int i = 0; i < 2; i++) {
        char id[UUID_TEXT_MAX];
        struct tenant_view view;
        const struct tenant tenant = {.user_id = fsm_id(&bosses[i].user, id),
                                      .device_organization = "",
                                      .right = RIGHT_ORGANIZATION_ADMIN};
        assert_int_equal(tenant_view_begin(&view, w->fsm, &tenant), 0);
        assert_int_equal(fsm_count(w, "SELECT count(recording_gaps) FROM access_sessions"), i == 0);
        assert_int_equal(count_events(s, "recording_gap"), i == 0);
        assert_int_equal(fsm_count(w, secrets), 0);
        tenant_view_end(&view);
        pki_key_free(bosses[i].key);
    }
    buf_fini(&list);
}

static void test_a_node_refuses_a_lease_that_requires_an_unknown_feature(void **state)
{
    struct config_lease lease = {.serves = true};
    (void)state;
    config_lease_require(&lease, false, LEASE_FEATURE_SSH_RECORDING);
    assert_false(lease.serves);
    assert_true(config_lease_is_served(&lease));
    lease.serves_if |= 1ULL << 40;
    assert_false(config_lease_is_served(&lease));
    lease = (struct config_lease){.serves = false};
    config_lease_require(&lease, true, LEASE_FEATURE_SSH_RECORDING);
    assert_false(config_lease_is_served(&lease));
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_recording_is_reachable_for_exactly_its_retention_period),
        TEST(test_the_serving_nodes_clock_does_not_shorten_the_retention),
        TEST(test_a_gap_in_the_time_counts_after_one_to_two_weeks_of_running),
        TEST(test_a_corrected_clock_neither_shortens_nor_extends_the_retention),
        TEST(test_files_are_deleted_only_without_a_session_and_after_the_retention),
        TEST(test_only_an_unchanged_copy_replaces_a_recording_of_a_removed_authority),
        TEST(test_only_a_platform_administrator_changes_the_retention),
        TEST(test_commands_and_gaps_are_audited_once_and_only_from_the_serving_node),
        cmocka_unit_test_setup_teardown(
            test_kubernetes_requests_have_their_own_event_from_level_31_on, set_up_at_level_30,
            tear_down),
        cmocka_unit_test_setup_teardown(test_results_are_fields_from_level_31_on_and_labels_before,
                                        set_up_at_level_30, tear_down),
        TEST(test_only_an_authority_finishes_a_recording_and_its_digest_is_final),
        cmocka_unit_test_setup_teardown(
            test_a_recording_counts_for_its_organization_after_its_resource_is_deleted,
            set_up_at_level_30, tear_down),
        TEST(test_a_node_cannot_claim_the_recording_of_another_session),
        TEST(test_a_tenant_sees_the_status_of_its_own_recordings_and_no_commands),
        cmocka_unit_test(test_a_node_refuses_a_lease_that_requires_an_unknown_feature),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
