/* The deletion of one recording: who may ask for it, what the audit log keeps, and which reports still have an effect. */
#include "authority/nouns/access/session.h"
#include "authority/state/tenant_view.h"
#include "lib/fsm_people.h"
#include "wire/messages/recording_gap.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#define SIZE_BYTES 4711
#define DIGEST_HEX "ab00000000000000000000000000000000000000000000000000000000000000"

struct scene {
    struct fsm_world w;
    struct uuid host, authority, session;
    struct admin pat; /* a platform_admin */
};

static int report_as(struct scene *s, struct uuid node, uint64_t kind, const void *body)
{
    char id[UUID_TEXT_MAX];
    struct cmd c = fsm_envelope(&s->w, kind);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(fsm_id(&node, id));
    return fsm_do_cmd(&s->w, c, body);
}

/* The session is pat's own. */
static void report_event(struct scene *s, enum session_event event, uint64_t gaps)
{
    const struct session_report r = {.session_id = s->session,
                                     .event = event,
                                     .egress_node_id = s->host,
                                     .entry_node_id = s->host,
                                     .lease_id = fsm_fake_id(26, 1),
                                     .resource_id = fsm_fake_id(27, 1),
                                     .device_key = blob_of(s->pat.public_key, PKI_KEY_BYTES),
                                     .opened_at_ms = s->w.now_ms,
                                     .closed_at_ms = event == SESSION_CLOSED ? s->w.now_ms : 0,
                                     .recording_id = event == SESSION_RECORDING ? s->session
                                                                                : UUID_NIL,
                                     .recording_gaps = gaps};
    fsm_must(&s->w, report_as(s, s->host, CMD_SESSION_REPORT, &r));
}

static int report_files(struct scene *s, struct uuid node, struct recording_report r)
{
    static const uint8_t digest[32] = {0xab};
    r.session_id = s->session;
    r.node_id = node;
    r.sha256 = blob_of(digest, r.size_bytes > 0 ? sizeof digest : 0);
    return report_as(s, node, CMD_RECORDING_REPORT, &r);
}

static void finish_session(struct scene *s)
{
    report_event(s, SESSION_CLOSED, 0);
    fsm_must(&s->w,
             report_files(s, s->authority, (struct recording_report){.size_bytes = SIZE_BYTES}));
}

static int set_up_at_level_31(void **state)
{
    struct fsm_fake seed;
    struct scene *s = xcalloc(1, sizeof *s);
    fsm_world_init(&s->w);
    fsm_world_raise_to(&s->w, LEVEL_31);
    fsm_fake(1, &seed);
    s->authority = seed.id;
    s->host = fsm_make_node(&s->w, 31, "host");
    s->session = fsm_fake_id(25, 1);
    admin_make(&s->w, 1, "pat", "platform_admin", "", &s->pat);
    struct admin member;
    admin_make(&s->w, 2, "max", "organization_user", "acme", &member);
    pki_key_free(member.key);
    fsm_must(&s->w, fsm_do(&s->w, CMD_RESOURCE_CREATE,
                           &(struct resource_create){.resource_id = fsm_fake_id(27, 1),
                                                     .organization_id = blob_str("acme"),
                                                     .name = blob_str("db1"),
                                                     .protocol = blob_str("ssh"),
                                                     .node_id = s->host}));
    report_event(s, SESSION_OPENED, 0);
    report_event(s, SESSION_RECORDING, 0);
    *state = s;
    return 0;
}

static int set_up(void **state)
{
    const int rc = set_up_at_level_31(state);
    fsm_world_raise(&((struct scene *)*state)->w);
    return rc;
}

static int tear_down(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->pat.key);
    fsm_world_fini(&s->w);
    free(s);
    return 0;
}

static int delete_as(struct scene *s, const struct admin *a)
{
    char id[UUID_TEXT_MAX], target[128];
    (void)snprintf(target, sizeof target, "/v1/sessions/%s/delete-recording",
                   fsm_id(&s->session, id));
    return as_admin(&s->w, a, target, "{\"reason\":\"a password\"}", CMD_SESSION_DELETE_RECORDING,
                    &(struct session_delete_recording){.session_id = s->session,
                                                       .reason = blob_str("a password")});
}

static int64_t count_events(struct scene *s, const char *type, const char *condition)
{
    char *sql = xasprintf(
        "SELECT count(*) FROM cluster_audit_events WHERE event_type = '%s' AND %s", type,
        condition);
    const int64_t count = fsm_count(&s->w, sql);
    free(sql);
    return count;
}

#define HAS_DIGEST "details ->> 'sha256' = '" DIGEST_HEX "' AND details ->> 'bytes' = 4711"

static void test_only_a_platform_administrator_or_an_owner_deletes_a_recording(void **state)
{
    static const char *const refused[][2] = {
        {"cluster_admin", ""},          {"recovery_admin", ""},
        {"recording_viewer", ""},       {"auditor", ""},
        {"organization_admin", "acme"}, {"organization_admin", "globex"},
        {"organization_user", "acme"}};
    struct scene *s = *state;
    struct admin a;
    finish_session(s);
    for (uint32_t i = 0; i < ARRAY_SIZE(refused); i++) {
        char login[16];
        (void)snprintf(login, sizeof login, "user%u", i);
        admin_make(&s->w, 10 + i, login, refused[i][0], refused[i][1], &a);
        assert_int_equal(delete_as(s, &a), -ERR_DENIED);
        pki_key_free(a.key);
    }
    assert_int_equal(fsm_count(&s->w, "SELECT count(recording_deleted_at) FROM access_sessions"),
                     0);
    admin_make(&s->w, 9, "olga", "owner", "", &a);
    fsm_must(&s->w, delete_as(s, &a));
    pki_key_free(a.key);
    assert_string_equal(fsm_doc_text(&s->w, "recording_deleted_by"), "olga");
    assert_int_equal(count_events(s, "recording_deleted",
                                  HAS_DIGEST
                                  " AND details ->> 'own_session' IS NULL AND high_risk"),
                     1);
}

static void test_the_event_marks_an_administrators_own_session_and_is_not_repeated(void **state)
{
    struct scene *s = *state;
    finish_session(s);
    /* The audit log may have archived this event. */
    assert_int_equal(db_exec(fsm_db(s->w.fsm),
                             "UPDATE cluster_audit_events SET details = '{}' WHERE event_type ="
                             " 'recording_finished'",
                             NULL),
                     0);
    fsm_must(&s->w, delete_as(s, &s->pat));
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_int_equal(count_events(s, "recording_deleted", "1"), 1);
    assert_int_equal(count_events(s, "recording_deleted",
                                  HAS_DIGEST
                                  " AND details ->> 'own_session' AND details ->> 'login'"
                                  " = 'pat' AND details ->> 'resource' = 'db1' AND"
                                  " details ->> 'reason' = 'a password'"),
                     1);
}

static void test_a_recording_of_level_31_is_deleted_with_its_size_after_the_upgrade(void **state)
{
    struct scene *s = *state;
    finish_session(s);
    assert_int_not_equal(delete_as(s, &s->pat), 0);
    assert_int_not_equal(report_files(s, s->authority, (struct recording_report){.erased = true}),
                         0);
    fsm_world_raise(&s->w);
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_int_equal(count_events(s, "recording_deleted", HAS_DIGEST), 1);
}

static void test_an_open_or_unrecorded_session_is_refused(void **state)
{
    struct scene *s = *state;
    assert_int_equal(delete_as(s, &s->pat), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(&s->w, "reason"), "recording_in_progress");
    s->session = fsm_fake_id(25, 2);
    report_event(s, SESSION_CLOSED, 0);
    assert_int_equal(delete_as(s, &s->pat), -ERR_NOT_FOUND);
    assert_string_equal(fsm_doc_text(&s->w, "reason"), "session_has_no_recording");
}

static void test_the_status_is_deleting_until_the_storing_authority_reports(void **state)
{
    const struct recording_report erased = {.erased = true, .size_bytes = SIZE_BYTES};
    struct scene *s = *state;
    char id[UUID_TEXT_MAX], text[RECORDED_TEXT_MAX];
    finish_session(s);
    assert_int_equal(report_files(s, s->authority, erased), -ERR_CONFLICT);
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_int_equal(report_files(s, s->host, erased), -ERR_DENIED);
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_string_equal(fsm_doc_text(&s->w, "recording_status"), "deleting");
    assert_int_equal(sessions_recorded_on(s->w.fsm, fsm_id(&s->authority, id), text), 1);
    fsm_must(&s->w, report_files(s, s->authority, erased));
    fsm_must(&s->w, report_files(s, s->authority, (struct recording_report){.erased = true}));
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_string_equal(fsm_doc_text(&s->w, "recording_status"), "deleted");
    assert_int_equal(sessions_recorded_on(s->w.fsm, id, text), 0);
    assert_int_equal(count_events(s, "recording_erased", "1"), 1);
    assert_int_equal(count_events(s, "recording_erased", HAS_DIGEST), 1);
}

static void test_late_reports_neither_revive_a_deleted_recording_nor_add_a_gap(void **state)
{
    struct scene *s = *state;
    report_event(s, SESSION_CLOSED, 0);
    fsm_must(&s->w, delete_as(s, &s->pat));
    assert_string_equal(fsm_doc_text(&s->w, "recording_status"), "deleted");
    report_event(s, SESSION_RECORDING, RECORDING_GAP_DISK_FULL);
    assert_int_equal(
        report_files(s, s->authority, (struct recording_report){.size_bytes = SIZE_BYTES}),
        -ERR_DENIED);
    assert_int_equal(count_events(s, "recording_gap", "1"), 0);
    assert_int_equal(
        fsm_do(&s->w, CMD_SESSION_WATCH, &(struct session_watch){.session_id = s->session}),
        -ERR_NOT_FOUND);
    assert_string_equal(fsm_doc_text(&s->w, "reason"), "recording_deleted");
}

static void test_only_its_own_organization_sees_the_deletion_and_not_who_asked(void **state)
{
    static const char *const organizations[] = {"acme", "globex"};
    struct scene *s = *state;
    finish_session(s);
    fsm_must(&s->w, delete_as(s, &s->pat));
    for (uint32_t i = 0; i < ARRAY_SIZE(organizations); i++) {
        char id[UUID_TEXT_MAX];
        struct admin boss;
        struct tenant_view view;
        admin_make(&s->w, 10 + i, organizations[i], "organization_admin", organizations[i], &boss);
        const struct tenant tenant = {.user_id = fsm_id(&boss.user, id),
                                      .device_organization = "",
                                      .right = RIGHT_ORGANIZATION_ADMIN};
        assert_int_equal(tenant_view_begin(&view, s->w.fsm, &tenant), 0);
        assert_int_equal(
            fsm_count(&s->w, "SELECT count(recording_deleted_at) FROM access_sessions"), i == 0);
        assert_int_equal(
            fsm_count(&s->w, "SELECT count(recording_deleted_by) FROM access_sessions"), 0);
        assert_int_equal(count_events(s, "recording_deleted", "instr(details, 'a password')"),
                         i == 0);
        assert_int_equal(count_events(s, "recording_deleted", "1"), i == 0);
        assert_int_equal(count_events(s, "recording_deleted", "instr(details, 'sha256')"), 0);
        assert_int_equal(
            count_events(s, "recording_deleted", "(actor_id IS NOT NULL OR instr(details, 'pat'))"),
            0);
        tenant_view_end(&view);
        pki_key_free(boss.key);
    }
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_a_platform_administrator_or_an_owner_deletes_a_recording),
        TEST(test_the_event_marks_an_administrators_own_session_and_is_not_repeated),
        cmocka_unit_test_setup_teardown(
            test_a_recording_of_level_31_is_deleted_with_its_size_after_the_upgrade,
            set_up_at_level_31, tear_down),
        TEST(test_an_open_or_unrecorded_session_is_refused),
        TEST(test_the_status_is_deleting_until_the_storing_authority_reports),
        TEST(test_late_reports_neither_revive_a_deleted_recording_nor_add_a_gap),
        TEST(test_only_its_own_organization_sees_the_deletion_and_not_who_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
