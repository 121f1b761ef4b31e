/* The power to approve is a privilege like a role: for quotas, delegated administration, device trust and the MFA policy. */
#include "lib/fsm_request.h"

#include "authority/state/fsm_impl.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_the_grant_quota_binds_no_reviewer),
        FSM_TEST(test_an_organization_administrator_accredits_only_limited_devices),
        FSM_TEST(test_an_organization_administrator_only_restricts_a_reviewer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
