/* Access requests on the state machine: who decides, what an approval opens, and what ends it. */
#include "lib/effective_access.h"
#include "lib/fsm_request.h"
#include "lib/peer_fixture.h"
#include "lib/fsm_time.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/state/tenant_view.h"

#include <setjmp.h>

#include <cmocka.h>

#define MINUTE (FSM_HOUR / 60)
#define ROOT_ON_DB1 "{\"resource\":\"db1\",\"login\":\"root\",\"reason\":\"disk full\"}"

/* Team dev (bob) has deploy on db1, and root on request. Team sre (alice, bob) reviews. carol has no access. */
struct scene {
    struct fsm_world w;
    struct admin alice, bob, carol;
    char id[UUID_TEXT_MAX]; /* of the latest request */
};

static void scene_init(struct scene *s)
{
    struct fsm_world *w = &s->w;
    fsm_world_init(w);
    fsm_world_raise(w);
    (void)fsm_make_node(w, 2, "host");
    admin_make(w, 1, "alice", "", "", &s->alice);
    admin_make(w, 2, "bob", "", "", &s->bob);
    admin_make(w, 3, "carol", "", "", &s->carol);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db1\",\"protocol\":\"ssh\",\"node\":\"host\"}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"dev\"}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(w, "team.add", "dev", "{\"user\":\"bob\"}");
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"bob\"}");
    fsm_request_must(w, "team.add", "sre", "{\"user\":\"alice\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"name\":\"deploy\",\"team\":\"dev\",\"resource\":\"db1\",\"login\":"
                     "\"deploy\",\"for\":\"30d\"}");
    fsm_request_must(
        w, "grant.create", "",
        "{\"name\":\"root\",\"team\":\"dev\",\"resource\":\"db*\",\"login\":\"root,postgres\","
        "\"reviewers\":\"sre\",\"max_session\":\"4h\"}");
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->alice.key);
    pki_key_free(s->bob.key);
    pki_key_free(s->carol.key);
    fsm_world_fini(&s->w);
}

static int setup(void **state)
{
    *state = xcalloc(1, sizeof(struct scene));
    scene_init(*state);
    return 0;
}

static int teardown(void **state)
{
    scene_fini(*state);
    free(*state);
    return 0;
}

static void expect_refusal(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(&s->w, "reason"), reason);
}

static void remember_id(struct scene *s)
{
    (void)snprintf(s->id, sizeof s->id, "%s", fsm_doc_text(&s->w, "id"));
}

static int try_request(struct scene *s, const struct admin *who, const char *json)
{
    s->w.now_ms += 10;
    const int rc = fsm_request(&s->w, who, "access.request", "", json);
    if (rc == 0) {
        remember_id(s);
    }
    return rc;
}

static int decide(struct scene *s, const struct admin *who, const char *method, const char *json)
{
    return fsm_request(&s->w, who, method, s->id, json);
}

static void approve_root(struct scene *s)
{
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    fsm_must(&s->w, decide(s, &s->alice, "access.approve", "{}"));
}

static void expect_text(struct scene *s, const char *sql, const char *want)
{
    char text[512];
    assert_true(fsm_one_text(db_prepare(fsm_db(s->w.fsm), sql), text, sizeof text) >= 0);
    assert_string_equal(text, want);
}

static void expect_status(struct scene *s, const char *want)
{
    char *sql = xasprintf(
        "SELECT status || coalesce(' ' || end_reason, '') FROM access_requests WHERE id = '%s'",
        s->id);
    expect_text(s, sql, want);
    free(sql);
}

/* The accounts of the only lease, and those that last as long as the lease. */
static void expect_accounts(struct scene *s, const char *now, const char *after)
{
    char lease[UUID_TEXT_MAX];
    struct db *db = fsm_db(s->w.fsm);
    assert_int_equal(
        fsm_one_text(
            db_prepare(db, "SELECT id FROM service_channel_leases WHERE status = 'active'"), lease,
            sizeof lease),
        1);
    const struct lease_accounts logins = lease_accounts(&s->w, lease);
    assert_string_equal(logins.now, now);
    assert_string_equal(logins.lasting, after);
}

static void pass_time(struct scene *s, int64_t ms)
{
    s->w.now_ms += ms;
    assert_true(leases_overdue(s->w.fsm, s->w.now_ms));
    struct cmd c = fsm_envelope(&s->w, CMD_LEASE_EXPIRE);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    fsm_must(&s->w, fsm_do_cmd(&s->w, c, &(struct lease_expire){.before_ms = s->w.now_ms}));
}

#define STEPS \
    "SELECT group_concat(substr(event_type, 16) || ':' || json_extract(details, '$.login') || ',' ||" \
    " json_extract(details, '$.resource') || ',' || json_extract(details, '$.account') || ',' ||"     \
    " coalesce(json_extract(details, '$.approved_by'), json_extract(details, '$.ended_by'), ''), ' ')" \
    " FROM (SELECT * FROM cluster_audit_events WHERE subject_type = 'access_request' ORDER BY seq)"

static void test_an_approval_adds_the_account_from_the_approval_until_its_end(void **state)
{
    struct scene *s = *state;
    fsm_must(
        &s->w,
        try_request(
            s, &s->bob,
            "{\"resource\":\"DB1\",\"login\":\"root\",\"reason\":\"disk full\",\"for\":\"2h\"}"));
    assert_string_equal(fsm_doc_text(&s->w, "duration"), "2h");
    assert_string_equal(fsm_doc_text(&s->w, "reviewers"), "sre");
    s->w.now_ms += 3 * FSM_HOUR;
    expect_refusal(s, decide(s, &s->alice, "access.approve", "{\"for\":\"3h\"}"),
                   "approved_duration_invalid");
    fsm_must(&s->w, decide(s, &s->alice, "access.approve", "{\"for\":\"30m\"}"));
    assert_string_equal(fsm_doc_text(&s->w, "duration"), "30m");
    expect_refusal(s, decide(s, &s->alice, "access.approve", "{}"),
                   "access_request_status_conflict");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    expect_accounts(s, "deploy,root", "deploy");
    assert_int_equal(
        fsm_count(&s->w, "SELECT expires_at FROM access_grants WHERE parent_grant_id IS NOT NULL"),
        s->w.now_ms + 30 * MINUTE);

    pass_time(s, 30 * MINUTE);
    expect_accounts(s, "deploy", "deploy");
    expect_status(s, "expired");
    expect_text(s, STEPS,
                "created:bob,db1,root, approved:bob,db1,root,alice expired:bob,db1,root,alice");
    s->w.now_ms += ACCESS_REQUEST_KEPT_MS;
    fsm_world_run(&s->w, FSM_HOUR);
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM access_requests"), 1);
    fsm_world_settle(&s->w);
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM access_requests"), 0);
}

static void test_a_full_table_drops_an_ended_request_and_keeps_the_open_ones(void **state)
{
    struct scene *s = *state;
    fsm_must(&s->w,
             try_request(s, &s->bob,
                         "{\"resource\":\"db1\",\"login\":\"postgres\",\"reason\":\"vacuum\"}"));
    char *sql = xasprintf(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) INSERT INTO"
        " access_requests (id, cluster_id, organization_id, login, resource_id, resource_name,"
        " duration_ms, grant_id, status, created_at, expires_at, ended_at) SELECT i, cluster_id, "
        "'',"
        " login, resource_id, resource_name, 1, grant_id, 'denied', created_at, created_at,"
        " created_at FROM access_requests, n",
        ACCESS_REQUESTS_KEPT - 1);
    assert_int_equal(db_exec(fsm_db(s->w.fsm), sql, NULL), 0);
    free(sql);
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM access_requests"),
                     ACCESS_REQUESTS_KEPT);
    assert_int_equal(
        fsm_count(&s->w, "SELECT count(*) FROM access_requests WHERE ended_at IS NULL"), 2);
}

static void test_a_lease_under_an_approval_names_the_approver(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "grant.delete", "deploy", "%s", "");
    expect_refusal(s, fsm_request_lease(&s->w, &s->bob, "db1"), "access_request_required");
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    expect_refusal(s, fsm_request_lease(&s->w, &s->bob, "db1"), "access_request_pending");
    fsm_must(&s->w, decide(s, &s->alice, "access.approve", "{}"));
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    expect_accounts(s, "root", "root");
    fsm_must(&s->w, decide(s, &s->alice, "access.revoke", "{}"));
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM service_channel_leases"), 0);
    expect_text(s,
                "SELECT group_concat(event_type, ' ') FROM cluster_audit_events WHERE subject_type "
                "= 'lease' AND"
                " json_extract(details, '$.approved_by') = 'alice'",
                "lease_issued lease_ended");
}

static void test_a_recorded_approval_adds_its_account_to_the_lease(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "grant.set", "root", "{\"record\":\"try\"}");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
    approve_root(s);
    expect_accounts(s, "deploy,root", "deploy");
    expect_text(
        s, "SELECT count(*) || '' FROM cluster_audit_events WHERE event_type = 'lease_ended'", "0");
}

/* The commands are applied without the leader's checks, as a compromised leader would propose them. */
static void test_only_a_current_reviewer_or_an_administrator_approves(void **state)
{
    struct scene *s = *state;
    struct admin auditor, ci = {.login = "ci", .device = fsm_fake_id(22, 9)};
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = 1};
    admin_make(&s->w, 4, "audrey", "auditor", "", &auditor);
    fsm_request_must(
        &s->w, "user.create", "",
        "{\"name\":\"ci\",\"robot\":true,\"role\":\"cluster_admin\",\"code_hash\":\"%064x\"}", 1u);
    fsm_must(&s->w, admin_bind(&s->w, &ci, hash, 0));
    fsm_request_must(&s->w, "team.add", "sre", "{\"user\":\"ci\"}");
    fsm_request_must(&s->w, "user.role_add", "bob", "{\"role\":\"cluster_admin\"}");
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    expect_refusal(s, decide(s, &s->bob, "access.approve", "{}"), "access_request_is_own");
    expect_refusal(s, decide(s, &ci, "access.approve", "{}"), "service_account_cannot_approve");
    expect_refusal(s, decide(s, &auditor, "access.approve", "{}"), "access_reviewer_required");
    expect_refusal(s, decide(s, &auditor, "access.deny", "{}"), "access_reviewer_required");
    expect_refusal(s, decide(s, &s->carol, "access.approve", "{}"), "access_request_not_found");
    expect_refusal(s, decide(s, &s->alice, "access.cancel", "{}"), "access_requester_required");

    /* A signature for a denial, or for a shorter time, does not approve. */
    const struct access_request_approve whole = {.request = blob_str(s->id)};
    char *denial = xasprintf("/v1/access-requests/%s/deny", s->id);
    char *approval = xasprintf("/v1/access-requests/%s/approve", s->id);
    expect_refusal(s, as_admin(&s->w, &s->alice, denial, "{}", CMD_ACCESS_REQUEST_APPROVE, &whole),
                   "signed_request_mismatch");
    expect_refusal(s,
                   as_admin(&s->w, &s->alice, approval, "{\"for\":\"5m\"}",
                            CMD_ACCESS_REQUEST_APPROVE, &whole),
                   "signed_request_mismatch");
    free(denial);
    free(approval);

    struct pki_key *password;
    fsm_must(&s->w, fsm_request_password(&s->w, &s->alice, &password));
    expect_refusal(s, decide(s, &s->alice, "access.approve", "{}"), "step_up_required");
    s->alice.secret = password;
    s->alice.kind = FACTOR_PASSWORD;
    fsm_request_must(&s->w, "team.remove", "sre", "{\"user\":\"alice\"}");
    expect_refusal(s, decide(s, &s->alice, "access.approve", "{}"), "access_request_not_found");
    expect_status(s, "pending");
    fsm_request_must(&s->w, "team.add", "sre", "{\"user\":\"alice\"}");
    fsm_must(&s->w, fsm_request(&s->w, &s->alice, "access.approve", s->id + 28, "{}"));
    pki_key_free(password);
    pki_key_free(auditor.key);
    pki_key_free(ci.key);
}

/* A guest has no factor in this cluster, and may be a service account of the home cluster. */
static void test_a_guest_cannot_approve(void **state)
{
    struct scene *s = *state;
    peer_fixture_make_guest(&s->w, fsm_fake_id(92, 2), &s->carol);
    fsm_request_must(&s->w, "grant.set", "root", "{\"reviewers\":\"partner:ops\"}");
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    expect_refusal(s, decide(s, &s->carol, "access.approve", "{}"), "guest_cannot_approve");
    expect_status(s, "pending");
}

static void test_a_retry_creates_nothing_and_repeats_the_denial(void **state)
{
    struct scene *s = *state;
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    fsm_must(&s->w, try_request(s, &s->bob,
                                "{\"resource\":\"db1\",\"login\":\"root\",\"reason\":\"other\"}"));
    fsm_must(&s->w, decide(s, &s->alice, "access.deny", "{\"reason\":\"use the `rap replica`\"}"));
    expect_refusal(s, try_request(s, &s->bob, ROOT_ON_DB1), "access_request_denied");
    assert_string_equal(
        fsm_doc_text(&s->w, "detail"),
        "alice denied your access request for db1 (reason: \"use the 'rap replica'\")");
    expect_text(s, STEPS, "created:bob,db1,root, denied:bob,db1,root,alice");
    s->w.now_ms += ACCESS_REQUEST_DENIAL_MS;
    approve_root(s);
    fsm_must(&s->w, try_request(s, &s->bob, ROOT_ON_DB1));
    assert_string_equal(fsm_doc_text(&s->w, "status"), "approved");
    fsm_must(&s->w,
             try_request(s, &s->bob,
                         "{\"resource\":\"db1\",\"login\":\"root\",\"reason\":\"more time\"}"));
    assert_string_equal(fsm_doc_text(&s->w, "status"), "pending");
    pass_time(s, ACCESS_REQUEST_PENDING_MS);
    expect_status(s, "expired");
}

static void test_a_request_must_fit_a_grant(void **state)
{
    static const char *const refused[][2] = {
        {"\"resource\":\"db1\",\"reason\":\" \"", "access_reason_required"},
        {"\"resource\":\"db1\",\"reason\":\"a\\u202eb\"", "access_reason_invalid"},
        {"\"resource\":\"db1\",\"reason\":\"r\",\"login\":\"deploy\"",
         "access_account_not_requestable"},
        {"\"resource\":\"db1\",\"reason\":\"r\",\"login\":\"roo\"",
         "access_account_not_requestable"},
        {"\"resource\":\"db1\",\"reason\":\"r\",\"login\":\"root,postgres\"",
         "access_account_invalid"},
        {"\"resource\":\"db1\",\"reason\":\"r\",\"for\":\"5h\"", "access_duration_too_long"},
        {"\"resource\":\"db*\",\"reason\":\"r\"", "access_not_requestable"},
    };
    struct scene *s = *state;
    char json[128];
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        (void)snprintf(json, sizeof json, "{%s}", refused[i][0]);
        expect_refusal(s, try_request(s, &s->bob, json), refused[i][1]);
    }
    expect_refusal(s, try_request(s, &s->carol, ROOT_ON_DB1), "access_not_requestable");
    expect_refusal(s, try_request(s, NULL, ROOT_ON_DB1), "access_request_requires_user");
    for (int i = 0; i <= ACCESS_REQUESTS_PENDING_MAX; i++) {
        fsm_request_must(&s->w, "resource.create", "",
                         "{\"name\":\"dbx%d\",\"protocol\":\"ssh\",\"node\":\"host\"}", i);
        (void)snprintf(json, sizeof json, "{\"resource\":\"dbx%d\",\"reason\":\"r\"}", i);
        assert_int_equal(try_request(s, &s->bob, json),
                         i < ACCESS_REQUESTS_PENDING_MAX ? 0 : -ERR_TOO_LARGE);
    }
    fsm_must(&s->w, decide(s, &s->bob, "access.cancel", "{}"));
    fsm_must(&s->w, try_request(s, &s->bob, json));
    assert_string_equal(fsm_doc_text(&s->w, "account"), "root,postgres");
}

static void test_approved_access_ends_when_its_grant_no_longer_covers_it(void **state)
{
    static const struct {
        const char *method, *id, *json,
            *status; /* id NULL: the request's, and its temporary grant's */
    } changes[] = {
        {"grant.delete", "root", "", "revoked grant_deleted"},
        {"grant.delete", NULL, "", "revoked grant_deleted"},
        {"team.remove", "dev", "{\"user\":\"bob\"}", "revoked left_team"},
        {"team.delete", "dev", "", "revoked team_deleted"},
        {"user.disable", "bob", "{}", "revoked user_disabled"},
        {"user.remove", "bob", "", "revoked user_removed"},
        {"user.reset", "bob",
         "{\"code_hash\":\"0000000000000000000000000000000000000000000000000000000000000007\"}",
         "revoked user_reset"},
        {"resource.delete", "db1", "", "revoked resource_deleted"},
        {"grant.set", "root", "{\"login\":\"postgres\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"resource\":\"web*\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"labels\":[\"env=test\"]}", "revoked grant_changed"},
        {"grant.set", "root", "{\"max_session\":\"30m\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"for\":\"30m\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"hours\":\"mon 23:58-23:59\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"record\":\"must\"}", "revoked grant_changed"},
        {"grant.set", "root", "{\"clipboard\":\"none\"}", "revoked grant_changed"},
        {"access.revoke", NULL, "{\"reason\":\"done\"}", "revoked done"},
        {"grant.set", "root", "{\"login\":\"ops,root\",\"max_session\":\"1h\",\"for\":\"2h\"}",
         "approved"},
        {"team.delete", "sre", "", "approved"},
    };
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        fsm_request_must(&s->w, "grant.delete", "deploy", "%s", "");
        approve_root(s);
        fsm_must(&s->w, fsm_request_lease(&s->w, &s->bob, "db1"));
        fsm_request_must(&s->w, changes[i].method, changes[i].id == NULL ? s->id : changes[i].id,
                         "%s", changes[i].json);
        expect_status(s, changes[i].status);
        const bool stays = strcmp(changes[i].status, "approved") == 0;
        assert_int_equal(fsm_count(&s->w, "SELECT count(parent_grant_id) FROM access_grants"),
                         stays);
        assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM service_channel_leases"), stays);
        scene_fini(s);
        scene_init(s);
    }
}

static void test_reviewers_can_be_set_and_removed(void **state)
{
    static const char terms[] =
        "SELECT approval || (reviewers_team_id IS NOT NULL) FROM access_grants WHERE name = 'root'";
    struct scene *s = *state;
    expect_text(s, terms, "11");
    fsm_request_must(&s->w, "grant.set", "root", "{\"login\":\"root\"}");
    expect_text(s, terms, "11");
    fsm_request_must(&s->w, "grant.set", "root", "{\"approval\":false}");
    expect_text(s, terms, "00");
    fsm_request_must(&s->w, "grant.set", "root", "{\"reviewers\":\"sre\"}");
    expect_text(s, terms, "11");
    fsm_request_must(&s->w, "grant.set", "root", "{\"unset\":[\"reviewers\"]}");
    expect_text(s, terms, "10");
    fsm_request_must(&s->w, "grant.set", "root", "{\"reviewers\":\"sre\"}");
    fsm_request_must(&s->w, "team.delete", "sre", "%s", "");
    expect_text(s, terms, "10");
    expect_refusal(
        s,
        fsm_request(&s->w, NULL, "grant.set", "root", "{\"reviewers\":\"dev\",\"approval\":false}"),
        "reviewers_require_approval");
    expect_refusal(s,
                   fsm_request(&s->w, NULL, "grant.create", "",
                               "{\"node\":\"host\",\"resource\":\"db1\",\"reviewers\":\"dev\"}"),
                   "reviewers_require_user_subject");
    expect_refusal(s, fsm_request(&s->w, NULL, "team.set", "dev", "{\"notify\":\"file:../key\"}"),
                   "team_destination_invalid");
    expect_refusal(
        s, fsm_request(&s->w, NULL, "team.set", "dev", "{\"notify\":\"mailto:a@b.example,c@d\"}"),
        "team_destination_invalid");
}

static void test_a_pending_lease_is_a_request_that_can_be_denied(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "grant.create", "",
                     "{\"name\":\"plain\",\"user\":\"carol\",\"resource\":\"db1\",\"login\":"
                     "\"ops\",\"approval\":true}");
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->carol, "db1"));
    remember_id(s);
    fsm_request_must(&s->w, "lease.revoke", s->id, "{\"reason\":\"not today\"}");
    expect_status(s, "denied not today");
    expect_refusal(s, fsm_request_lease(&s->w, &s->carol, "db1"), "access_request_denied");
    s->w.now_ms += ACCESS_REQUEST_DENIAL_MS;

    /* The approver must not approve other terms than the request shows. */
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->carol, "db1"));
    remember_id(s);
    fsm_request_must(&s->w, "grant.set", "plain", "{\"login\":\"root\"}");
    expect_status(s, "cancelled grant_changed");

    fsm_must(&s->w, fsm_request_lease(&s->w, &s->carol, "db1"));
    remember_id(s);
    fsm_request_must(&s->w, "access.approve", s->id, "{\"for\":\"10m\"}");
    expect_accounts(s, "root", "root");
    pass_time(s, 10 * MINUTE);
    expect_status(s, "expired");

    fsm_must(&s->w, fsm_request_lease(&s->w, &s->carol, "db1"));
    fsm_must(&s->w, try_request(s, &s->carol, ROOT_ON_DB1));
    assert_int_equal(
        fsm_count(&s->w, "SELECT count(*) FROM access_requests WHERE status = 'pending'"), 1);
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM service_channel_leases"), 0);
}

static void test_a_pending_lease_of_level_29_becomes_a_request(void **state)
{
    struct scene *s = *state;
    struct admin dev;
    fsm_world_fini(&s->w);
    fsm_world_init(&s->w);
    fsm_world_raise_to(&s->w, LEVEL_29);
    (void)fsm_make_node(&s->w, 2, "host");
    admin_make(&s->w, 1, "dev", "", "", &dev);
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"db1\",\"protocol\":\"ssh\",\"node\":\"host\"}");
    fsm_request_must(&s->w, "grant.create", "",
                     "{\"user\":\"dev\",\"resource\":\"db1\",\"approval\":true}");
    fsm_must(&s->w, fsm_request_lease(&s->w, &dev, "db1"));
    remember_id(s);
    fsm_world_raise(&s->w);
    expect_text(s, "SELECT login || ' ' || account || ' ' || status FROM access_requests",
                "dev dev pending");
    fsm_request_must(&s->w, "lease.approve", s->id, "{}");
    expect_status(s, "approved");
    pki_key_free(dev.key);
}

/* --- organizations --- */

/* The logins, reviewers and approvers of the requests that the user sees. */
static void expect_visible(struct scene *s, const struct admin *who,
                           const char *device_organization, const char *want)
{
    static const char *const keys[] = {"login", "reviewers", "approved_by"};
    struct errmsg em = ERRMSG_INIT;
    char user[UUID_TEXT_MAX], text[NAME_MAX_BYTES + 1];
    struct buf page, seen;
    struct mp_writer w;
    struct mp_reader r;
    buf_init(&page, 65536);
    buf_init(&seen, 1024);
    mp_writer_init(&w, &page);
    assert_int_equal(
        access_requests_query(
            fsm_db(s->w.fsm),
            &(struct access_viewer){fsm_id(&who->user, user), device_organization, fsm_levels()},
            &(struct query_args){.limit = 0}, &(struct access_filter){.resource = NULL}, &w, &em),
        0);
    mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
    for (uint32_t n = mp_get_array(&r, PAGE_MAX); n > 0; n--) {
        const struct blob item = mp_skip(&r);
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
            mp_find_str(item, keys[i], text, sizeof text);
            buf_addf(&seen, "%s%s", text, i + 1 < ARRAY_SIZE(keys) ? "/" : " ");
        }
    }
    assert_string_equal(buf_cstr(&seen), want);
    buf_fini(&page);
    buf_fini(&seen);
}

/* The events about access requests in the audit log of the user's organization. */
static void expect_audited(struct scene *s, const struct admin *who, const char *want)
{
    char user[UUID_TEXT_MAX];
    struct tenant_view view;
    assert_int_equal(tenant_view_begin(&view, s->w.fsm,
                                       &(struct tenant){.user_id = fsm_id(&who->user, user),
                                                        .device_organization = "",
                                                        .right = RIGHT_ORGANIZATION_ADMIN}),
                     0);
    expect_text(s,
                "SELECT coalesce(group_concat(substr(event_type, 16) || ':' ||"
                " coalesce(json_extract(details, '$.login'), ''), ' '), '') FROM (SELECT * FROM"
                " cluster_audit_events WHERE subject_type = 'access_request' ORDER BY seq)",
                want);
    tenant_view_end(&view);
}

static void test_an_organization_administrator_sees_and_approves_only_what_they_could_grant(
    void **state)
{
    struct scene *s = *state;
    struct admin boss, rival, ana;
    admin_make(&s->w, 4, "boss", "organization_admin", "acme", &boss);
    admin_make(&s->w, 5, "rival", "organization_admin", "globex", &rival);
    admin_make(&s->w, 6, "ana", "organization_user", "acme", &ana);
    fsm_request_must(&s->w, "team.add", "dev", "{\"user\":\"ana\"}");
    fsm_request_must(
        &s->w, "resource.create", "",
        "{\"name\":\"shell\",\"protocol\":\"ssh\",\"node\":\"host\",\"organization_id\":\"acme\"}");
    fsm_request_must(&s->w, "resource.create", "",
                     "{\"name\":\"orders\",\"protocol\":\"postgres\",\"node\":\"host\","
                     "\"organization_id\":\"acme\"}");
    fsm_request_must(
        &s->w, "grant.create", "",
        "{\"team\":\"dev\",\"resource\":\"acme/*\",\"login\":\"root\",\"reviewers\":\"sre\","
        "\"protocol\":[\"any\"]}");
    fsm_must(&s->w, try_request(s, &ana, ROOT_ON_DB1));
    expect_refusal(s, decide(s, &boss, "access.deny", "{}"), "access_request_not_found");
    fsm_must(&s->w, try_request(s, &s->bob, "{\"resource\":\"acme/orders\",\"reason\":\"r\"}"));
    expect_refusal(s, decide(s, &boss, "access.approve", "{}"), "access_request_not_found");
    fsm_must(&s->w, try_request(s, &ana, "{\"resource\":\"shell\",\"reason\":\"r\"}"));
    expect_refusal(s, decide(s, &boss, "access.approve", "{}"),
                   "account_approval_requires_reviewer");
    fsm_must(&s->w, decide(s, &s->alice, "access.approve", "{}"));
    fsm_must(&s->w, try_request(s, &ana, "{\"resource\":\"orders\",\"reason\":\"r\"}"));
    expect_refusal(s, decide(s, &rival, "access.approve", "{}"), "access_request_not_found");
    fsm_must(&s->w, decide(s, &boss, "access.approve", "{}"));
    expect_visible(s, &boss, "", "ana//boss ana// ");
    expect_visible(s, &rival, "", "");
    expect_visible(s, &s->carol, "", "");
    expect_visible(s, &ana, "", "ana/sre/boss ana/sre/alice ana/sre/ ");
    expect_visible(s, &ana, "acme", "ana/sre/boss ana/sre/alice ");
    expect_visible(s, &s->alice, "", "ana/sre/boss ana/sre/alice bob/sre/ ana/sre/ ");
    expect_visible(s, &s->alice, "acme", "");
    expect_audited(s, &boss, "created:ana approved:ana created:ana approved:ana");
    expect_audited(s, &rival, "");
    pki_key_free(boss.key);
    pki_key_free(rival.key);
    pki_key_free(ana.key);
}

/* The organization chooses the target of such a resource, so no grant may open an account on it. */
static void test_a_self_service_resource_has_no_account_to_request(void **state)
{
    struct scene *s = *state;
    struct admin boss;
    admin_make(&s->w, 4, "boss", "organization_admin", "acme", &boss);
    fsm_request_must(&s->w, "pool.create", "", "{\"name\":\"office\"}");
    fsm_request_must(&s->w, "pool.add", "office", "{\"node\":\"host\"}");
    fsm_request_must(&s->w, "pool.set", "office",
                     "{\"organization_id\":\"acme\",\"targets\":[\"10.1.0.0/16\"]}");
    fsm_request_must(
        &s->w, "grant.create", "",
        "{\"user\":\"boss\",\"resource\":\"acme/*\",\"login\":\"root\",\"reviewers\":\"sre\","
        "\"protocol\":[\"ssh\"]}");
    fsm_must(&s->w, fsm_request(&s->w, &boss, "resource.create", "",
                                "{\"name\":\"shell\",\"pool\":\"office\",\"protocol\":\"ssh\","
                                "\"target_ref\":\"10.1.0.1\"}"));
    expect_refusal(
        s, try_request(s, &boss, "{\"resource\":\"shell\",\"login\":\"root\",\"reason\":\"r\"}"),
        "access_account_not_requestable");
    fsm_must(&s->w, try_request(s, &boss, "{\"resource\":\"shell\",\"reason\":\"r\"}"));
    fsm_must(&s->w, decide(s, &s->alice, "access.approve", "{}"));
    fsm_must(&s->w, fsm_request_lease(&s->w, &boss, "acme/shell"));
    expect_accounts(s, "", "");
    pki_key_free(boss.key);
}

/* The first row of the list must have this value. */
static void expect_first(struct scene *s, const char *list, const char *id, const char *key,
                         const char *want)
{
    char value[64];
    struct buf page;
    struct mp_writer w;
    struct mp_reader r;
    buf_init(&page, 65536);
    mp_writer_init(&w, &page);
    assert_int_equal(query_run(s->w.fsm, list, &(struct query_args){.id = id}, &w, &ERRMSG_INIT),
                     0);
    mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
    assert_true(mp_get_array(&r, PAGE_MAX) > 0);
    mp_find_str(mp_skip(&r), key, value, sizeof value);
    assert_string_equal(value, want);
    buf_fini(&page);
}

static void test_effective_access_includes_the_terms_of_the_resource(void **state)
{
    struct scene *s = *state;
    fsm_request_must(&s->w, "grant.delete", "root", "%s", "");
    fsm_request_must(&s->w, "grant.set", "deploy", "{\"record\":\"try\"}");
    expect_first(s, "user_access", "bob", "record", "try");
    fsm_request_must(&s->w, "resource.set", "db1", "{\"record\":\"must\"}");
    expect_first(s, "user_access", "bob", "record", "must");
    expect_first(s, "who", "db1", "record", "must");
    expect_first(s, "user_access", "bob", "ssh_logins", "deploy");
    assert_int_equal(
        db_exec(fsm_db(s->w.fsm), "UPDATE organization_resources SET self_service = 1", NULL), 0);
    expect_first(s, "user_access", "bob", "ssh_logins", "none");
    expect_first(s, "who", "db1", "ssh_logins", "none");
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(test_an_approval_adds_the_account_from_the_approval_until_its_end),
        SCENE_TEST(test_a_full_table_drops_an_ended_request_and_keeps_the_open_ones),
        SCENE_TEST(test_a_lease_under_an_approval_names_the_approver),
        SCENE_TEST(test_a_recorded_approval_adds_its_account_to_the_lease),
        SCENE_TEST(test_only_a_current_reviewer_or_an_administrator_approves),
        SCENE_TEST(test_a_guest_cannot_approve),
        SCENE_TEST(test_a_retry_creates_nothing_and_repeats_the_denial),
        SCENE_TEST(test_a_request_must_fit_a_grant),
        SCENE_TEST(test_approved_access_ends_when_its_grant_no_longer_covers_it),
        SCENE_TEST(test_reviewers_can_be_set_and_removed),
        SCENE_TEST(test_a_pending_lease_is_a_request_that_can_be_denied),
        SCENE_TEST(test_a_pending_lease_of_level_29_becomes_a_request),
        SCENE_TEST(test_an_organization_administrator_sees_and_approves_only_what_they_could_grant),
        SCENE_TEST(test_a_self_service_resource_has_no_account_to_request),
        SCENE_TEST(test_effective_access_includes_the_terms_of_the_resource),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
