/* An export that is over a limit omits the newcomer, and a change costs work only in the lists that it affects. */
#include "lib/peer_pair.h"

#include "authority/maintenance/alerts.h"

#include <setjmp.h>

#include <cmocka.h>

#define OPS "\"ops\""
#define JANE(number) "jane.doe" #number "@corp.example"

static void export_staff(struct pair *p, unsigned count, unsigned devices_each)
{
    pair_add_staff(p, "ops", count, devices_each);
    pair_offer(p, "site-b", OPS);
    pair_synchronize(p, &p->host);
}

static void log_in(struct pair *p, const char *login, uint64_t life_ms)
{
    char hex[HEX32];
    uint8_t code[PKI_HASH_BYTES];
    struct admin device = {.device = fsm_fake_id(22, 5000 + ++p->serial)};
    fsm_fake_token(5000 + p->serial, code);
    fsm_request_must(&p->home.w, "user.code", login, "{\"code_hash\":\"%s\"}",
                     fsm_hex(blob_of(code, sizeof code), hex));
    fsm_must(&p->home.w, admin_bind(&p->home.w, &device, code, life_ms));
    pki_key_free(device.key);
}

static bool has_warned(const struct pair *p)
{
    const struct blob warnings = mp_find(buf_blob(&p->home.w.doc), "warnings");
    return warnings.len > 0 && memmem(warnings.data, warnings.len, "peer site-b", 11) != NULL;
}

static int64_t deletions_on_host(struct pair *p)
{
    return pair_host_count(
        p, "cluster_audit_events WHERE event_type IN ('user_removed', 'device_revoked')");
}

static int64_t devices_on_host(struct pair *p, const char *login)
{
    return fsm_number(fsm_select(fsm_db(p->host.w.fsm),
                                 "SELECT count(*) FROM admin_devices d JOIN admin_users u ON u.id ="
                                 " d.user_id WHERE u.login = 'hq:' || ?",
                                 login));
}

/* Checks what `rap peer show` and the alert report. */
static void expect_omitted(struct pair *p, int64_t users, int64_t devices, const char *first_name)
{
    char id[UUID_TEXT_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct findings *alerts = xcalloc(1, sizeof *alerts);
    struct peering row;
    struct buf doc;
    struct mp_writer w;
    struct mp_reader names;
    buf_init(&doc, 1u << 16);
    mp_writer_init(&w, &doc);
    const struct query_args args = {.id = fsm_id(&p->host.peer_id, id)};
    assert_int_equal(query_run(p->home.w.fsm, "peers", &args, &w, &em), 0);
    assert_int_equal(mp_find_int(buf_blob(&doc), "omitted_count"), users);
    assert_int_equal(mp_find_int(buf_blob(&doc), "omitted_devices_count"), devices);
    mp_reader_init(&names, mp_find(buf_blob(&doc), "omitted_names"));
    const struct blob first = mp_get_array(&names, 20) == 0 ? blob_str("")
                                                            : mp_get_str(&names, NAME_MAX_BYTES);
    assert_true(names.err == 0 && blob_equal(first, blob_str(first_name)));
    pair_read_row(&p->home.w, &p->host.peer_id, &row);
    alert_find_peering(&row, p->home.w.now_ms, alerts);
    assert_string_equal(alerts->all[0].kind, users + devices > 0 ? "peer_limit" : "");
    buf_fini(&doc);
    free(alerts);
}

static void test_a_newcomer_waits_at_the_limit_of_users(void **state)
{
    struct pair *p = *state;
    struct fsm_world *home = &p->home.w;
    export_staff(p, PEER_USERS_MAX - 1, 0);
    fsm_request_must(&p->host.w, "grant.create", "",
                     "{\"user\":\"hq:" JANE(9) "\",\"resource\":\"db\"}");
    pair_add_user(p, "abe", "ops");
    pair_synchronize(p, &p->host);
    pair_add_user(p, "aaron", "ops");
    const bool warned = has_warned(p);
    pair_offer(p, "site-b", OPS);
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_host_count(p, "access_grants WHERE subject_kind = 'user'"), 1);
    assert_int_equal(deletions_on_host(p), 0);
    assert_true(warned);
    expect_omitted(p, 2, 0, "abe");

    fsm_request_must(home, "user.disable", "ana", "{}");
    assert_false(has_warned(p));
    pair_synchronize(p, &p->host);
    assert_int_equal(pair_ana_asks(p), -ERR_NOT_LOGGED_IN);

    fsm_request_must(home, "user.remove", "ana", "%s", "");
    pair_synchronize(p, &p->host);
    assert_int_equal(devices_on_host(p, "ana"), 0);
    assert_int_equal(devices_on_host(p, "abe"), 1);
    expect_omitted(p, 1, 0, "aaron");
    fsm_request_must(home, "team.remove", "ops", "{\"user\":\"aaron\"}");
    expect_omitted(p, 0, 0, "");

    fsm_request_must(home, "peer.remove", "site-b", "%s", "");
    assert_int_equal(fsm_count(home, "SELECT count(*) FROM cluster_peer_users"), 0);
}

static void test_a_new_login_waits_at_the_limit_of_devices_unless_another_has_expired(void **state)
{
    struct pair *p = *state;
    log_in(p, "ana", FSM_HOUR);
    export_staff(p, (PEER_DEVICES_MAX - 2) / 9, 9);
    assert_int_equal(pair_host_count(p, "admin_devices"), PEER_DEVICES_MAX);
    log_in(p, JANE(1), 0);
    pair_add_user(p, "aaron", "ops");
    pair_synchronize(p, &p->host);
    assert_int_equal(deletions_on_host(p), 0);
    assert_int_equal(pair_host_count(p, "admin_users WHERE login = 'hq:aaron'"), 1);
    expect_omitted(p, 0, 2, JANE(1));

    fsm_request_must(&p->home.w, "device.revoke", JANE(2) "%2Fthinkpad-1", "{}");
    pair_synchronize(p, &p->host);
    assert_int_equal(devices_on_host(p, JANE(2)), 8);
    assert_int_equal(devices_on_host(p, JANE(1)), 10);
    expect_omitted(p, 0, 1, "aaron");

    pair_pass_time(p, FSM_HOUR);
    pair_add_user(p, "abe", "ops");
    pair_synchronize(p, &p->host);
    assert_int_equal(devices_on_host(p, "aaron"), 1);
    assert_int_equal(devices_on_host(p, "ana"), 1);
    fsm_must(&p->host.w, pair_ana_asks(p));
    expect_omitted(p, 0, 1, "abe");
}

/* Returns the next login in ana's shard. The logins sort before hers. */
static const char *next_in_shard_of_ana(unsigned *number, char ret[NAME_MAX_BYTES + 1])
{
    do {
        (void)snprintf(ret, NAME_MAX_BYTES + 1, "a%u", ++*number);
    } while (peering_shard_of(blob_str(ret)) != peering_shard_of(blob_str("ana")));
    return ret;
}

/* Adds the staff to ana's shard, and returns the number of users and devices that are omitted. */
static int64_t crowd_shard_of_ana(struct pair *p, unsigned count, unsigned devices_each,
                                  const char *device_name)
{
    char login[NAME_MAX_BYTES + 1];
    struct db *db = fsm_db(p->home.w.fsm);
    unsigned number = 0;
    pair_add_staff(p, "ops", count, devices_each);
    for (unsigned i = 1; i <= count; i++) {
        struct db_stmt *st = fsm_select(
            db,
            "UPDATE admin_users SET login = ? WHERE login = printf('jane.doe%d@corp.example', ?)",
            next_in_shard_of_ana(&number, login));
        db_bind_int(st, i);
        assert_int_equal(db_run(st), 0);
    }
    assert_int_equal(db_run(fsm_select(db, "UPDATE admin_devices SET name = ? WHERE created_at = 0",
                                       device_name)),
                     0);
    pair_offer(p, "site-b", OPS);
    const bool warned = has_warned(p);
    pair_synchronize(p, &p->host);
    assert_int_equal(deletions_on_host(p), 0);
    fsm_must(&p->host.w, pair_ana_asks(p));
    assert_true(warned);
    return fsm_count(&p->home.w, "SELECT omitted_count + omitted_devices_count FROM cluster_peers");
}

static void test_a_shard_that_is_full_of_users_keeps_them(void **state)
{
    assert_int_equal(crowd_shard_of_ana(*state, PEER_SHARD_USERS_MAX, 0, ""), 1);
}

static void test_a_shard_that_is_full_of_devices_keeps_them(void **state)
{
    assert_int_equal(crowd_shard_of_ana(*state, PEER_SHARD_DEVICES_MAX / 8, 8, "pc"), 1);
}

static void test_a_shard_that_is_full_of_bytes_has_room_for_longer_expiries(void **state)
{
    struct pair *p = *state;
    char name[NAME_MAX_BYTES + 1] = "";
    memset(name, 'x', NAME_MAX_BYTES);
    assert_true(crowd_shard_of_ana(p, 31, 8, name) > 0);
    struct db_stmt *st = db_prepare(fsm_db(p->home.w.fsm),
                                    "UPDATE admin_devices SET expires_at = ?");
    db_bind_int(st, p->home.w.now_ms + FSM_HOUR);
    assert_int_equal(db_run(st), 0);
    pair_offer(p, "site-b", OPS);
    pair_synchronize(p, &p->host);
    assert_int_equal(deletions_on_host(p), 0);
    assert_int_equal(pair_host_count(p, "admin_devices WHERE home_expires_at IS NULL"), 0);
}

/* Level 30 omits jane.doe9, whose devices do not fit. They must not take the place of zoe, who sorts after her. */
static void test_an_upgrade_keeps_the_guests_of_a_full_list(void **state)
{
    struct pair *p = *state;
    pair_add_user(p, "zoe", "ops");
    pair_add_staff(p, "ops", PEER_DEVICES_MAX / 16, 16);
    pair_offer(p, "site-b", OPS);
    fsm_world_raise(&p->home.w);
    pair_synchronize(p, &p->host);
    assert_int_equal(devices_on_host(p, "zoe"), 1);
    assert_int_equal(pair_host_count(p, "admin_devices"), PEER_DEVICES_MAX);
    expect_omitted(p, 0, 2, JANE(9));
}

static int count_instruction(void *data)
{
    ++*(int64_t *)data;
    return 0;
}

/* In instructions of SQLite's virtual machine. */
static int64_t login_cost(struct pair *p, const char *login)
{
    int64_t count = 0;
    sqlite3 *db = db_handle(fsm_db(p->home.w.fsm));
    log_in(p, login, 0); /* prepares the statements */
    sqlite3_progress_handler(db, 1, count_instruction, &count);
    log_in(p, login, 0);
    sqlite3_progress_handler(db, 0, NULL, NULL);
    return count;
}

static void test_a_login_costs_work_only_in_the_lists_and_shards_of_its_user(void **state)
{
    enum { STAFF = 400, HOSTS = 3 };
    struct pair *p = *state;
    const int64_t outsider_before = login_cost(p, "ben"), member_before = login_cost(p, "ana");
    pair_add_staff(p, "ops", STAFF, 1);
    pair_offer(p, "site-b", OPS);
    /* Reading one row takes about 20 instructions, and a shard has a sixteenth of the rows. */
    assert_in_range(login_cost(p, "ana"), 0, member_before + 4 * STAFF);
    for (unsigned i = 0; i < HOSTS; i++) {
        pair_add_host(p, (uint8_t)(5 + i), OPS);
    }
    assert_in_range(login_cost(p, "ben"), 0, outsider_before + STAFF / 2);
}

/* A host of the last release reads the lists of an upgraded home cluster. */
static int setup_old_host(void **state)
{
    return pair_setup_at(state, fsm_levels(), LEVEL_OLDEST_LIVE);
}

static int setup_level_30(void **state)
{
    return pair_setup_at(state, LEVEL_30, fsm_levels());
}

#define PAIR_TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, pair_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PAIR_TEST(test_a_newcomer_waits_at_the_limit_of_users, setup_old_host),
        PAIR_TEST(test_a_new_login_waits_at_the_limit_of_devices_unless_another_has_expired,
                  pair_setup),
        PAIR_TEST(test_a_shard_that_is_full_of_users_keeps_them, pair_setup),
        PAIR_TEST(test_a_shard_that_is_full_of_devices_keeps_them, pair_setup),
        PAIR_TEST(test_a_shard_that_is_full_of_bytes_has_room_for_longer_expiries, pair_setup),
        PAIR_TEST(test_an_upgrade_keeps_the_guests_of_a_full_list, setup_level_30),
        PAIR_TEST(test_a_login_costs_work_only_in_the_lists_and_shards_of_its_user, pair_setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
