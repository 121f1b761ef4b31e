/* No sequence of SCIM changes widens any user's access, and the largest changes take little time. */
#include "lib/effective_access.h"
#include "lib/scim_scene.h"

#include <time.h>

#define ACCOUNTS 4
#define STEPS 400

static const char *const subjects[ACCOUNTS] = {"s0", "s1", "s2", "s3"};
static const char *const group_names[] = {"/dev", "/ops", "*", "other"};

struct walk {
    struct company c;
    struct prng rng;
    struct uuid rows[2][ACCOUNTS]; /* users and groups, which may be deleted */
    struct effective_access before, after;
    unsigned narrowed, enabled;
};

static size_t pick(struct walk *k, size_t count)
{
    return (size_t)prng_below(&k->rng, count);
}

static struct blob pick_members(struct walk *k)
{
    const size_t first = pick(k, ACCOUNTS);
    return blob_of(&k->rows[0][first], pick(k, ACCOUNTS - first + 1) * SCIM_ID_BYTES);
}

static void send_any_change(struct walk *k)
{
    const bool is_group = pick(k, 2) == 0;
    const size_t slot = pick(k, ACCOUNTS);
    const char *const *names = is_group ? group_names : subjects;
    struct uuid *row = &k->rows[is_group][slot];
    struct scim_change change = {is_group ? SCIM_GROUP : SCIM_USER, .id = *row};
    change.action = uuid_is_nil(row) ? SCIM_CREATE : pick(k, 12) == 0 ? SCIM_DELETE : SCIM_UPDATE;
    change.set = pick(k, 256) |
                 (change.action == SCIM_CREATE ? SCIM_USER_NAME | SCIM_DISPLAY_NAME : 0);
    change.external_id = blob_str(names[pick(k, 6) == 0 ? pick(k, ACCOUNTS) : slot]);
    change.display_name = blob_str(names[pick(k, ACCOUNTS)]);
    change.user_name = blob_str(names[slot]);
    change.active = pick(k, 3) != 0;
    change.add = pick_members(k);
    change.remove = pick_members(k);
    if (scim_send(&k->c, &change) == 0 && uuid_parse(fsm_doc_text(k->c.w, "id"), row) == 0 &&
        change.action == SCIM_DELETE) {
        *row = UUID_NIL;
    }
}

static void expect_no_wider_access(struct walk *k)
{
    effective_access_read(k->c.w, &k->before);
    send_any_change(k);
    effective_access_read(k->c.w, &k->after);
    for (size_t i = 0; i < k->after.count; i++) {
        if (!effective_access_has(&k->before, &k->after.facts[i])) {
            fail_msg("a SCIM change widened access: %s", k->after.facts[i].detail);
        }
    }
    k->narrowed += k->after.count < k->before.count;
}

/* A login may enable a user, but none whom an administrator has disabled. */
static void log_in_any_account(struct walk *k)
{
    static const char *const claims[] = {",\"groups\":[\"/dev\"]",
                                         ",\"groups\":[\"/dev\",\"/ops\"]"};
    const char *disabled = "SELECT count(*) FROM admin_users WHERE status = 'disabled'";
    struct admin device = {.login = ""};
    struct says says = {.subject = subjects[pick(k, ACCOUNTS)]};
    says.more = claims[pick(k, ARRAY_SIZE(claims))];
    says.age_ms = pick(k, 4) == 0 ? MINUTE : 0;
    const int64_t before = fsm_count(k->c.w, disabled);
    if (sign_in(&k->c, &device, &says) == 0) {
        (void)fsm_request_lease(k->c.w, &device, "db"); /* the user may lack the team */
    }
    k->enabled += fsm_count(k->c.w, disabled) < before;
    pki_key_free(device.key);
    assert_int_equal(
        fsm_count(
            k->c.w,
            "SELECT count(*) FROM admin_users u WHERE status = 'active' AND 'user_disabled' = "
            "(SELECT"
            " event_type FROM cluster_audit_events WHERE subject_id = u.id AND actor_kind = 'admin'"
            " AND event_type IN ('user_disabled', 'user_enabled') ORDER BY seq DESC)"),
        0);
}

static void run_any_administration(struct walk *k)
{
    static const char *const logins[ACCOUNTS] = {"ana.b", "ana.b-2", "ana.b-3", "ana.b-4"};
    static const struct {
        const char *method, *id, *json;
    } requests[] = {{"user.disable", NULL, "{}"},
                    {"user.enable", NULL, "{}"},
                    {"user.enable", NULL, "{}"},
                    {"user.role_add", NULL, "{\"role\":\"owner\"}"},
                    {"user.role_remove", NULL, "{\"role\":\"owner\"}"},
                    {"team.add", "ops", "{\"user\":\"ana.b\"}"},
                    {"idp.unblock", "corp", "{\"since\":\"1h\"}"}};
    const size_t i = pick(k, ARRAY_SIZE(requests));
    const char *login = logins[pick(k, ACCOUNTS)];
    /* A request that does not suit the state is refused, which is a step like any other. */
    (void)fsm_request(k->c.w, NULL, requests[i].method,
                      requests[i].id == NULL ? login : requests[i].id, requests[i].json);
}

static void test_no_sequence_of_changes_widens_access(void **state)
{
    const char *chosen = getenv("RAP_SEED");
    const uint64_t seed = chosen == NULL ? 1 : strtoull(chosen, NULL, 10);
    struct walk k = {.narrowed = 0};
    print_message("RAP_SEED=%llu\n", (unsigned long long)seed);
    prng_seed(&k.rng, seed);
    scim_scene_begin(&k.c, *state);
    fsm_request_must(k.c.w, "team.create", "",
                     "{\"name\":\"ops\",\"idp\":\"corp\",\"group\":\"/ops\"}");
    fsm_request_must(k.c.w, "team.create", "", "{\"name\":\"all\",\"idp\":\"corp\"}");
    fsm_request_must(k.c.w, "grant.create", "", "{\"team\":\"ops\",\"resource\":\"*\"}");
    for (size_t step = 0; step < STEPS; step++) {
        const size_t choice = pick(&k, 10);
        k.c.w->now_ms += 2000;
        (choice < 5   ? expect_no_wider_access
         : choice < 8 ? log_in_any_account
                      : run_any_administration)(&k);
        assert_int_equal(
            fsm_count(
                k.c.w,
                "SELECT count(*) FROM admin_users u JOIN idp_people p ON p.user_id = u.id JOIN"
                " scim_blocks b ON b.external_id = p.subject WHERE u.status = 'active' AND"
                " u.id NOT IN (SELECT user_id FROM scim_exemptions)"),
            0);
    }
    assert_true(k.narrowed > 10 && k.enabled > 0);
    effective_access_fini(&k.before);
    effective_access_fini(&k.after);
    end(&k.c);
}

#define LARGE 10000
#define SERIES "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 9999) "
#define ID_OF_I "printf('%08x-0000-7000-8000-000000000000', i)"

static void run_sql(struct company *c, const char *sql)
{
    assert_int_equal(db_exec(fsm_db(c->w->fsm), sql, NULL), 0);
}

static void fill_team(struct company *c)
{
    run_sql(c, "INSERT INTO team_members SELECT t.id, u.id, u.cluster_id, 1, 1 FROM teams t, "
               "admin_users u");
}

static double cpu_ms(void)
{
    return 1e3 * (double)clock() / CLOCKS_PER_SEC;
}

/* Applies the change and the steps that continue it. None of these commands may end a large team or many leases at once. */
static struct uuid time_change(struct company *c, const char *name,
                               const struct scim_change *change)
{
    const char *members =
        "SELECT count(*) + (SELECT count(*) FROM service_channel_leases) FROM team_members";
    int64_t before = fsm_count(c->w, members);
    const double began_ms = cpu_ms();
    const struct uuid id = scim_must(c, change);
    const double took_ms = cpu_ms() - began_ms;
    unsigned steps = 0;
    for (;
         before - fsm_count(c->w, members) <= 1000 && scim_has_pending_removals(fsm_db(c->w->fsm));
         steps++) {
        before = fsm_count(c->w, members);
        scim_expire(c);
    }
    assert_in_range(before - fsm_count(c->w, members), 0, 1000);
    print_message("%s: %.1f ms of CPU time, then %u steps in %.1f ms\n", name, took_ms, steps,
                  cpu_ms() - began_ms - took_ms);
    return id;
}

/* The group has every user that a cluster can have, and each is in the mapped team. At the deletion, each has a lease. */
static void test_a_large_group_is_created_replaced_and_deleted(void **state)
{
    struct company c;
    struct uuid *ids = xcalloc(LARGE, sizeof *ids);
    scim_scene_begin(&c, *state);
    run_sql(&c, SERIES "INSERT INTO admin_users (id, cluster_id, login, status, created_at, "
                       "updated_at) SELECT " ID_OF_I
                       ", cluster_id, 'u' || i, 'active', 1, 1 FROM n, idps;"
                       "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, issuer) "
                       "SELECT i.id, u.login, u.id,"
                       " u.cluster_id, i.issuer FROM idps i, admin_users u;"
                       "INSERT INTO scim_resources (id, cluster_id, idp_id, type, external_id, "
                       "user_name, active, created_at,"
                       " modified_at) SELECT user_id, cluster_id, idp_id, 1, subject, subject, 1, "
                       "1, 1 FROM idp_people");
    for (size_t i = 0; i < LARGE; i++) {
        ids[i] = (struct uuid){{0, 0, (uint8_t)(i >> 8), (uint8_t)i, 0, 0, 0x70, 0, 0x80}};
    }
    fill_team(&c);
    struct scim_change change = {SCIM_GROUP, SCIM_CREATE, .set = SCIM_DISPLAY_NAME | SCIM_MEMBERS,
                                 .display_name = blob_str("/dev"),
                                 .add = blob_of(ids, LARGE * sizeof *ids)};
    const struct uuid group = time_change(&c, "create", &change);
    change.action = SCIM_UPDATE;
    change.id = group;
    (void)time_change(&c, "replace with the same members", &change);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM scim_members JOIN (SELECT count(*) AS n "
                                    "FROM team_members) WHERE n = 10000"),
                     LARGE);
    (void)time_change(
        &c, "remove one member",
        &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group, .remove = blob_of(ids, sizeof *ids)});
    (void)time_change(&c, "deactivate one user",
                      &(struct scim_change){SCIM_USER, SCIM_UPDATE, ids[1], .set = SCIM_ACTIVE});
    (void)time_change(&c, "create one user",
                      &(struct scim_change){SCIM_USER, SCIM_CREATE, .set = SCIM_USER_NAME,
                                            .user_name = blob_str("new")});
    double began_ms = cpu_ms();
    (void)time_change(&c, "replace with no members",
                      &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group, .set = SCIM_MEMBERS});
    const double without_leases_ms = cpu_ms() - began_ms;
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);
    (void)scim_must(&c, &change);
    fill_team(&c);
    run_sql(&c, "INSERT INTO service_channel_leases (id, cluster_id, organization_id, resource_id,"
                " service_class, entry_node_id, grant_id, user_id, device_id, device_key, status,"
                " issued_at, expires_at) SELECT u.id, u.cluster_id, r.organization_id, r.id,"
                " 'interactive', u.id, g.id, u.id, u.id, u.id, 'active', 1, 1 << 60 FROM"
                " admin_users u, organization_resources r, access_grants g");
    began_ms = cpu_ms();
    (void)time_change(&c, "delete", &(struct scim_change){SCIM_GROUP, SCIM_DELETE, .id = group});
    assert_true(cpu_ms() - began_ms <
                15 * without_leases_ms); /* No lease costs a scan of all users. */
    assert_int_equal(
        fsm_count(c.w, "SELECT count(*) + (SELECT count(*) FROM scim_members) FROM team_members"),
        0);
    assert_int_equal(
        fsm_count(c.w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'team_left' AND"
                  " actor_kind = 'scim' AND actor_id = 'corp'"),
        2 * LARGE);
    free(ids);
    end(&c);
}

static void test_limits_refuse_new_rows_but_never_a_deactivation(void **state)
{
    struct company c;
    scim_scene_begin(&c, *state);
    const struct uuid user = scim_create_user(&c, "42");
    const struct uuid group = scim_create_group(&c, "/dev", blob_of(NULL, 0));
    run_sql(
        &c, SERIES
        "INSERT INTO scim_resources (id, cluster_id, idp_id, type, active, created_at, modified_at)"
        " SELECT i, cluster_id, id, 2, 1, 1, 1 FROM n, idps WHERE i < 4999;" SERIES
        "INSERT INTO scim_members SELECT 2, -1 - i FROM n UNION ALL SELECT 2, 100000 + i FROM "
        "n;" SERIES "INSERT INTO scim_blocks SELECT issuer, i || '-' || k.i0, cluster_id, "
        "created_at, 0, 0 FROM n, idps,"
        " (SELECT i AS i0 FROM n LIMIT 5) k");
    const struct scim_change refused[] = {
        {SCIM_GROUP, SCIM_CREATE, .set = SCIM_DISPLAY_NAME, .display_name = blob_str("more")},
        {SCIM_GROUP, SCIM_UPDATE, group, .add = blob_of(&user, sizeof user)},
        {SCIM_USER, SCIM_UPDATE, user, SCIM_EXTERNAL_ID, .external_id = blob_str("43")}};
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        fsm_check_refused(c.w, "a limit", scim_send(&c, &refused[i]), -ERR_TOO_LARGE);
    }
    scim_set_active(&c, user, false);
    const double began_ms = cpu_ms();
    fsm_request_must(c.w, "idp.unblock", "corp", "{\"since\":\"1h\"}");
    print_message("unblock: %.1f ms of CPU time\n", cpu_ms() - began_ms);
    assert_int_equal(mp_find_int(buf_blob(&c.w->doc), "accounts_count"), LARGE);
    end(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_no_sequence_of_changes_widens_access),
        FSM_TEST(test_limits_refuse_new_rows_but_never_a_deactivation),
        FSM_TEST(test_a_large_group_is_created_replaced_and_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
