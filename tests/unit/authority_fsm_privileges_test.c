/* The power to approve is a privilege like a role: for quotas, delegated administration, device trust and the MFA policy. */
#include "lib/fsm_company.h"
#include "lib/fsm_request.h"
#include "lib/peer_fixture.h"
#include "lib/soft_provider.h"

#include "authority/nouns/identity/user.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/step_up.h"

#include <setjmp.h>

#include <cmocka.h>

/* The team sre, which has no members yet, reviews bo's requests for root on db1. boss administers acme, and ana and bo are its
 * members. No device is limited to acme. */
struct scene {
    struct fsm_world *w;
    struct admin boss, ana, bo;
};

static void scene_init(struct scene *s, struct fsm_world *w, unsigned level)
{
    *s = (struct scene){.w = w};
    fsm_world_raise_to(w, level);
    admin_make(w, 1, "boss", "organization_admin", "acme", &s->boss);
    admin_make(w, 2, "ana", "organization_user", "acme", &s->ana);
    admin_make(w, 3, "bo", "organization_user", "acme", &s->bo);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db1\",\"protocol\":\"ssh\",\"node\":\"seed\"}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"sre\"}");
    fsm_request_must(w, "grant.create", "",
                     "{\"name\":\"root\",\"user\":\"bo\",\"resource\":\"db1\",\"login\":\"root\","
                     "\"reviewers\":\"sre\"}");
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->boss.key);
    pki_key_free(s->ana.key);
    pki_key_free(s->bo.key);
}

static void join_sre(struct scene *s, const char *login)
{
    fsm_request_must(s->w, "team.add", "sre", "{\"user\":\"%s\"}", login);
}

static void expect_reason(struct scene *s, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

static void request_access(struct scene *s, const char *resource, char ret_id[UUID_TEXT_MAX])
{
    char json[128];
    (void)snprintf(json, sizeof json, "{\"resource\":\"%s\",\"reason\":\"incident\"}", resource);
    s->w->now_ms += 10;
    fsm_must(s->w, fsm_request(s->w, &s->bo, "access.request", "", json));
    text_copy(ret_id, UUID_TEXT_MAX, blob_str(fsm_doc_text(s->w, "id")));
}

/* --- quotas --- */

static void fill_grant_quota(struct scene *s, const char *resource)
{
    struct db_stmt *st = fsm_select(
        fsm_db(s->w->fsm),
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2) INSERT INTO"
        " access_grants (id, cluster_id, subject_kind, subject_id, resource_id, max_session_ms,"
        " approval, created_at) SELECT ?1 || i, '', 'user', 'u' || i, r.id, 0, 0, 0 FROM n,"
        " organization_resources r WHERE r.name = ?1",
        resource);
    db_bind_int(st, ORGANIZATION_GRANTS_MAX);
    assert_int_equal(db_run(st), 0);
}

static void test_the_grant_quota_binds_no_reviewer(void **state)
{
    struct scene s;
    char platform[UUID_TEXT_MAX], tenant[UUID_TEXT_MAX];
    scene_init(&s, *state, LEVEL_30);
    join_sre(&s, "ana");
    fsm_request_must(s.w, "resource.create", "",
                     "{\"name\":\"app\",\"protocol\":\"postgres\",\"node\":\"seed\","
                     "\"organization_id\":\"acme\"}");
    fsm_request_must(s.w, "grant.create", "",
                     "{\"user\":\"bo\",\"resource\":\"acme/app\",\"reviewers\":\"sre\"}");
    request_access(&s, "db1", platform);
    request_access(&s, "acme/app", tenant);
    fill_grant_quota(&s, "db1");
    fill_grant_quota(&s, "app");
    expect_reason(&s, fsm_request(s.w, &s.ana, "access.approve", platform, "{}"),
                  "organization_quota_reached");

    fsm_world_raise(s.w);
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.approve", platform, "{}"));
    expect_reason(&s, fsm_request(s.w, &s.boss, "access.approve", tenant, "{}"),
                  "organization_quota_reached");
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.approve", tenant, "{}"));
    scene_fini(&s);
}

/* --- organization administrators --- */

/* The hash of a code is a number, which must be new. who NULL: the local socket. */
static int create_code(struct scene *s, const struct admin *who, const char *method,
                       const char *login, uint8_t number)
{
    char json[128];
    (void)snprintf(json, sizeof json, "{\"code_hash\":\"%064x\"}", number);
    return fsm_request(s->w, who, method, login, json);
}

/* A code of boss limits the device to acme. The caller frees ret->key. */
static void add_device(struct scene *s, const struct admin *inviter, const char *login,
                       uint8_t number, struct admin *ret)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = number};
    fsm_must(s->w, create_code(s, inviter, "user.code", login, number));
    *ret = (struct admin){.login = login, .device = fsm_fake_id(24, number)};
    fsm_must(s->w, admin_bind(s->w, ret, hash, 0));
}

static int accredit(struct scene *s, const struct admin *who, const struct admin *device)
{
    char id[UUID_TEXT_MAX];
    return fsm_request(s->w, who, "device.accredit", fsm_id(&device->device, id), "{}");
}

static void test_an_organization_administrator_accredits_only_limited_devices(void **state)
{
    struct scene s;
    struct admin limited, own, own_limited;
    scene_init(&s, *state, LEVEL_30);
    add_device(&s, &s.boss, "ana", 1, &limited);
    add_device(&s, NULL, "boss", 2, &own);
    add_device(&s, &s.boss, "boss", 3, &own_limited);
    fsm_must(s.w, accredit(&s, &s.boss, &s.bo));

    fsm_world_raise(s.w);
    expect_reason(&s, accredit(&s, &s.boss, &s.ana), "device_outside_organization");
    fsm_must(s.w, accredit(&s, &s.boss, &limited));
    /* Another administrator of acme can hold a limited device of boss. */
    expect_reason(&s, accredit(&s, &own_limited, &own), "device_outside_organization");
    fsm_must(s.w, accredit(&s, &s.boss, &own));
    pki_key_free(limited.key);
    pki_key_free(own.key);
    pki_key_free(own_limited.key);
    scene_fini(&s);
}

static void test_an_organization_administrator_only_restricts_a_reviewer(void **state)
{
    static const char reason[] = "reviewer_requires_cluster_admin";
    struct scene s;
    struct admin limited, admin;
    scene_init(&s, *state, LEVEL_30);
    admin_make(s.w, 4, "ops", "cluster_admin", "", &admin);
    join_sre(&s, "ana");
    add_device(&s, &s.boss, "ana", 1, &limited);

    fsm_world_raise(s.w);
    expect_reason(&s, create_code(&s, &s.boss, "user.code", "ana", 2), reason);
    expect_reason(&s, create_code(&s, &s.boss, "user.reset", "ana", 2), reason);
    expect_reason(&s, accredit(&s, &s.boss, &limited), reason);
    char device[UUID_TEXT_MAX];
    fsm_must(s.w, fsm_request(s.w, &s.boss, "device.revoke", fsm_id(&s.ana.device, device), "{}"));
    fsm_must(s.w, fsm_request(s.w, &s.boss, "user.disable", "ana", "{}"));
    expect_reason(&s, fsm_request(s.w, &s.boss, "user.enable", "ana", "{}"), reason);

    fsm_must(s.w, fsm_request(s.w, &admin, "user.enable", "ana", "{}"));
    fsm_must(s.w, create_code(&s, &admin, "user.reset", "ana", 2));
    join_sre(&s, "boss");
    fsm_must(s.w, create_code(&s, &s.boss, "user.code", "boss", 3));
    fsm_request_must(s.w, "grant.delete", "root", "%s", "");
    fsm_must(s.w, create_code(&s, &s.boss, "user.reset", "ana", 4));
    pki_key_free(limited.key);
    pki_key_free(admin.key);
    scene_fini(&s);
}

/* --- the MFA policy --- */

static void set_policy(struct scene *s, const char *policy)
{
    fsm_request_must(s->w, "cluster.update", "", "{\"factors\":\"%s\"}", policy);
}

static void test_a_reviewer_without_a_required_factor_can_do_all_but_approve(void **state)
{
    struct scene s;
    struct admin fresh;
    struct pki_key *password;
    char id[UUID_TEXT_MAX];
    scene_init(&s, *state, LEVEL_30);
    join_sre(&s, "ana");
    s.w->now_ms += ENROLLMENT_WINDOW_MS + MINUTE;
    set_policy(&s, "required");
    request_access(&s, "db1", id);
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.approve", id, "{}"));

    fsm_world_raise(s.w);
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.revoke", id, "{}"));
    request_access(&s, "db1", id);
    expect_reason(&s, fsm_request(s.w, &s.ana, "access.approve", id, "{}"), "mfa_factor_required");
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.deny", id, "{}"));
    fsm_request_must(s.w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"db1\"}");
    fsm_must(s.w, fsm_request_lease(s.w, &s.ana, "db1"));

    s.w->now_ms += FSM_HOUR; /* a denial blocks new requests for a while */
    set_policy(&s, "privileged");
    request_access(&s, "db1", id);
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.approve", id, "{}"));
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.revoke", id, "{}"));

    set_policy(&s, "required");
    expect_reason(&s, fsm_request_password(s.w, &s.ana, &password), "mfa_factor_required");
    pki_key_free(password);
    add_device(&s, NULL, "ana", 1, &fresh);
    fsm_must(s.w, fsm_request_password(s.w, &fresh, &password));
    s.ana.secret = password;
    s.ana.kind = FACTOR_PASSWORD;
    request_access(&s, "db1", id);
    fsm_must(s.w, fsm_request(s.w, &s.ana, "access.approve", id, "{}"));
    pki_key_free(password);
    pki_key_free(fresh.key);
    scene_fini(&s);
}

static bool is_listed_as_reviewer(struct scene *s, const char *login)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    buf_clear(&s->w->doc);
    mp_writer_init(&w, &s->w->doc);
    assert_int_equal(query_rows(s->w->fsm, &rows_users, &(struct query_args){.id = login}, &w, &em),
                     0);
    return mp_find_bool(buf_blob(&s->w->doc), "reviewer");
}

static void test_reviewers_are_listed_except_guests_who_cannot_approve(void **state)
{
    struct scene s;
    struct admin guest;
    struct mp_reader warnings;
    char warning[512];
    scene_init(&s, *state, fsm_levels());
    join_sre(&s, "ana");
    admin_make(s.w, 4, "gus", "", "", &guest);
    join_sre(&s, "gus");
    peer_fixture_make_guest(s.w, fsm_fake_id(92, 2), &guest);
    set_policy(&s, "required");
    mp_reader_init(&warnings, mp_find(buf_blob(&s.w->doc), "warnings"));
    assert_int_equal(mp_get_array(&warnings, 8), 1);
    text_copy(warning, sizeof warning, mp_get_str(&warnings, sizeof warning));
    assert_non_null(strstr(warning, ": ana, boss."));
    assert_true(is_listed_as_reviewer(&s, "ana"));
    assert_false(is_listed_as_reviewer(&s, "bo"));
    assert_false(is_listed_as_reviewer(&s, guest.login));
    pki_key_free(guest.key);
    scene_fini(&s);
}

static void test_the_last_factor_of_a_reviewer_stays(void **state)
{
    struct scene s;
    struct soft_passkey corp;
    struct pki_key *password;
    char factor[UUID_TEXT_MAX];
    scene_init(&s, *state, fsm_levels());
    soft_passkey_init(&corp, SOFT_RSA);
    soft_provider_register(s.w, &corp);
    fsm_must(s.w, soft_provider_link(s.w, &corp, &s.bo, "bo-at-corp"));
    fsm_must(s.w, fsm_request_password(s.w, &s.ana, &password));
    text_copy(factor, sizeof factor, blob_str(fsm_doc_text(s.w, "id")));
    s.ana.secret = password;
    s.ana.kind = FACTOR_PASSWORD;
    join_sre(&s, "ana");
    join_sre(&s, "bo");
    set_policy(&s, "required");
    expect_reason(&s, fsm_request(s.w, &s.ana, "factor.remove", factor, ""),
                  "last_factor_required");
    expect_reason(&s, fsm_request(s.w, NULL, "user.unlink", "bo", "{}"),
                  "user_would_lose_last_factor");
    expect_reason(&s, fsm_request(s.w, NULL, "idp.delete", "corp", ""),
                  "user_would_lose_last_factor");

    fsm_request_must(s.w, "grant.delete", "root", "%s", "");
    fsm_must(s.w, fsm_request(s.w, &s.ana, "factor.remove", factor, ""));
    fsm_request_must(s.w, "idp.delete", "corp", "%s", "");
    soft_passkey_fini(&corp);
    pki_key_free(password);
    scene_fini(&s);
}

/* bo requests access, ana approves it from this address without a factor, and the access is revoked. */
static int approve_from(struct scene *s, const char *address)
{
    char id[UUID_TEXT_MAX];
    request_access(s, "db1", id);
    s->ana.address = address;
    const int rc = fsm_request(s->w, &s->ana, "access.approve", id, "{}");
    fsm_request_must(s->w, rc == 0 ? "access.revoke" : "access.deny", id, "{}");
    return rc;
}

static void test_the_accredited_device_of_a_reviewer_confirms_when_it_is_risky(void **state)
{
    struct scene s;
    struct pki_key *password;
    scene_init(&s, *state, fsm_levels());
    join_sre(&s, "ana");
    fsm_must(s.w, fsm_request_password(s.w, &s.ana, &password));
    fsm_must(s.w, accredit(&s, NULL, &s.ana));
    assert_int_equal(approve_from(&s, "192.0.2.9"), 0);
    set_policy(&s, "required");
    assert_int_equal(approve_from(&s, "198.51.100.9"), -ERR_TOUCH_NEEDED);
    for (int period = 0; period < 3; period++) {
        s.w->now_ms += KNOWN_NETWORK_LIFE_MS - FSM_HOUR;
        assert_int_equal(approve_from(&s, "192.0.2.9"), 0);
    }
    s.w->now_ms += 4 * FSM_HOUR; /* accredited more than 90 days ago */
    assert_int_equal(approve_from(&s, "192.0.2.9"), -ERR_TOUCH_NEEDED);
    pki_key_free(password);
    scene_fini(&s);
}

/* --- the end of an accreditation --- */

static int64_t count_accredited(struct fsm_world *w, const char *login)
{
    char sql[256];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(accredited_at) FROM admin_devices d JOIN admin_users u ON u.id ="
                   " d.user_id WHERE u.login GLOB '%s'",
                   login);
    return fsm_count(w, sql);
}

static void test_an_accreditation_ends_when_its_user_gains_a_privilege(void **state)
{
    static const char ana[] = "{\"user\":\"ana\"}";
    /* The device is accredited before each row. */
    static const struct {
        const char *method, *id, *json;
        bool ends;
    } rows[] = {
        {"team.create", "", "{\"name\":\"dba\"}", false},
        {"team.add", "dba", ana, false},
        {"team.add", "sre", "{\"user\":\"boss\"}", false},
        {"user.role_add", "ana", "{\"role\":\"organization_user\",\"organization_id\":\"b\"}",
         false},
        {"team.add", "sre", ana, true},
        {"grant.set", "root", "{\"max_session\":\"1h\"}", false},
        {"team.remove", "sre", ana, false},
        {"team.add", "sre", ana, false},
        {"team.remove", "sre", ana, false},
        {"user.role_add", "ana", "{\"role\":\"auditor\"}", true},
        {"grant.set", "root", "{\"reviewers\":\"dba\"}", true},
        {"grant.delete", "root", "", false},
        {"user.role_add", "ana", "{\"role\":\"organization_admin\",\"organization_id\":\"b\"}",
         true},
        {"grant.create", "",
         "{\"name\":\"again\",\"user\":\"bo\",\"resource\":\"db1\",\"reviewers\":\"dba\"}", true},
        {"grant.delete", "again", "", false},
        {"user.role_add", "ana", "{\"role\":\"organization_admin\",\"organization_id\":\"acme\"}",
         true},
        {"policy.apply", "",
         "version: 1\npolicy: prod\ngrants:\n  file: {user: bo, resource: db1, reviewers: dba}\n",
         true},
        {"team.remove", "dba", ana, false},
        {"user.role_add", "ana", "{\"role\":\"cluster_admin\"}", true},
        {"team.add", "dba", ana, false}, /* a cluster administrator approves every request */
        {"user.role_add", "ana", "{\"role\":\"owner\"}", true},
        {"user.role_add", "ana", "{\"role\":\"organization_admin\",\"organization_id\":\"c\"}",
         false},
    };
    struct scene s;
    int64_t ended = 0;
    scene_init(&s, *state, fsm_levels());
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (count_accredited(s.w, "ana") == 0) {
            fsm_must(s.w, accredit(&s, NULL, &s.ana));
        }
        fsm_must(s.w, fsm_request(s.w, NULL, rows[i].method, rows[i].id, rows[i].json));
        if (count_accredited(s.w, "ana") != (rows[i].ends ? 0 : 1)) {
            fail_msg("row %zu: %s %s", i, rows[i].method, rows[i].json);
        }
        ended += rows[i].ends ? 1 : 0;
    }
    assert_int_equal(fsm_count(s.w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                    " 'device_accreditation_ended' AND json_extract(details,"
                                    " '$.login') = 'ana'"),
                     ended);
    scene_fini(&s);
}

static void test_an_accreditation_ends_when_an_sso_group_makes_a_reviewer(void **state)
{
    struct company c;
    struct admin ana = {.login = ""};
    char device[UUID_TEXT_MAX];
    begin(&c, *state);
    see_key(&c);
    fsm_request_must(c.w, "team.create", "", "{\"name\":\"sre\",\"idp\":\"corp\",\"group\":\"s\"}");
    fsm_request_must(c.w, "grant.create", "",
                     "{\"team\":\"dev\",\"resource\":\"*\",\"reviewers\":\"sre\"}");
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.head = NULL}));
    text_copy(device, sizeof device, blob_str(fsm_doc_text(c.w, "id")));
    fsm_request_must(c.w, "device.accredit", device, "{}");
    c.w->now_ms += MINUTE;
    fsm_must(c.w, renew(&c, &ana, &(struct says){.head = NULL}));
    assert_int_equal(count_accredited(c.w, "*"), 1);
    c.w->now_ms += MINUTE;
    fsm_must(c.w, renew(&c, &ana, &(struct says){.more = ",\"groups\":[\"s\"]"}));
    assert_int_equal(count_accredited(c.w, "*"), 0);
    pki_key_free(ana.key);
    end(&c);
}

static void test_the_upgrade_ends_the_accreditations_that_reach_beyond_an_organization(void **state)
{
    struct scene s;
    struct admin ops;
    struct pki_key *password;
    char request[UUID_TEXT_MAX];
    scene_init(&s, *state, LEVEL_30);
    admin_make(s.w, 4, "ops", "auditor", "", &ops);
    fsm_must(s.w, fsm_request_password(s.w, &s.ana, &password));
    fsm_must(s.w, accredit(&s, &s.boss, &s.ana));
    fsm_must(s.w, accredit(&s, &s.boss, &s.bo));
    fsm_must(s.w, accredit(&s, NULL, &s.boss));
    fsm_must(s.w, accredit(&s, NULL, &ops));
    join_sre(&s, "ana");
    join_sre(&s, "ops");
    fsm_request_must(s.w, "user.role_add", "bo", "{\"role\":\"cluster_admin\"}");
    assert_int_equal(count_accredited(s.w, "*"), 4);

    fsm_world_raise(s.w);
    assert_int_equal(count_accredited(s.w, "*"), 2);
    request_access(&s, "db1", request);
    expect_reason(&s, fsm_request(s.w, &s.ana, "access.approve", request, "{}"),
                  "step_up_required");
    fsm_request_must(s.w, "user.role_add", "boss", "{\"role\":\"auditor\"}");
    assert_int_equal(count_accredited(s.w, "*"), 1);
    assert_int_equal(count_accredited(s.w, "ops"), 1);
    pki_key_free(password);
    pki_key_free(ops.key);
    scene_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_the_grant_quota_binds_no_reviewer),
        FSM_TEST(test_an_organization_administrator_accredits_only_limited_devices),
        FSM_TEST(test_an_organization_administrator_only_restricts_a_reviewer),
        FSM_TEST(test_a_reviewer_without_a_required_factor_can_do_all_but_approve),
        FSM_TEST(test_reviewers_are_listed_except_guests_who_cannot_approve),
        FSM_TEST(test_the_last_factor_of_a_reviewer_stays),
        FSM_TEST(test_the_accredited_device_of_a_reviewer_confirms_when_it_is_risky),
        FSM_TEST(test_an_accreditation_ends_when_its_user_gains_a_privilege),
        FSM_TEST(test_an_accreditation_ends_when_an_sso_group_makes_a_reviewer),
        FSM_TEST(test_the_upgrade_ends_the_accreditations_that_reach_beyond_an_organization),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
