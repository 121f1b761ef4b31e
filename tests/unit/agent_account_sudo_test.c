/* Until when a configuration gives a personal account sudo. */
#include "agent/accounts/sudo.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MINUTE_MS 60000LL
#define HOUR_MS (60 * MINUTE_MS)
#define AT(hours) (20458 * 24 * HOUR_MS + (hours) * HOUR_MS) /* from Monday, 2026-01-05 00:00 UTC */
#define ANA 70001
#define BOB 70000
#define SUDO .ssh_logins = blob_str("deploy,+sudo")

static struct scene {
    struct buf leases, grants;
    uint32_t lease_count;
    struct config_lease lease;
    int64_t account_ends_ms, next_ms;
    bool is_open;
    struct host_account bob;
} scene;

static int reset_scene(void **state)
{
    (void)state;
    static const uint8_t key[32] = {1};
    buf_fini(&scene.leases);
    buf_fini(&scene.grants);
    scene = (struct scene){
        .leases.max = 1 << 16, .grants.max = 1 << 16, .account_ends_ms = AT(1000), .is_open = true};
    scene.lease = (struct config_lease){.lease_id = {{1}},
                                        .device_key = blob_of(key, sizeof key),
                                        .entry_node_id = {{2}},
                                        .resource_id = {{3}},
                                        .resource_name = blob_str("web1"),
                                        .protocol = blob_str("ssh"),
                                        .login = blob_str("ana"),
                                        .expires_at_ms = AT(8),
                                        .serves = true,
                                        .unix_uid = ANA};
    return 0;
}

static void append_item(struct buf *list, const struct msg_desc *kind, const void *item)
{
    AUTO_BUF(encoded, 1 << 16);
    struct mp_writer w;
    msg_encode(kind, item, &encoded);
    mp_writer_init(&w, list);
    mp_put_bin(&w, buf_blob(&encoded));
}

static void add_grant(struct lease_grant grant)
{
    append_item(&scene.grants, &lease_grant_desc, &grant);
    scene.lease.grants = (struct mp_list){.raw = buf_blob(&scene.grants),
                                          .count = scene.lease.grants.count + 1};
}

static void add_lease(void)
{
    append_item(&scene.leases, &config_lease_desc, &scene.lease);
    scene.lease_count++;
    buf_clear(&scene.grants);
    scene.lease.grants = (struct mp_list){.count = 0};
}

/* Ana's deadline. Her account follows Bob's. */
static int64_t until_at(int64_t now_ms)
{
    AUTO_BUF(listed, 1 << 16);
    struct config_account account = {
        .user_id = {{4}}, .name = blob_str("bob_rap"), .uid = BOB, .ends_at_ms = AT(1000)};
    append_item(&listed, &config_account_desc, &account);
    account = (struct config_account){.user_id = {{5}},
                                      .name = blob_str("ana_rap"),
                                      .uid = ANA,
                                      .ends_at_ms = scene.account_ends_ms};
    append_item(&listed, &config_account_desc, &account);
    const struct config_body body = {
        .leases = {.raw = buf_blob(&scene.leases), .count = scene.lease_count},
        .accounts = {.raw = buf_blob(&listed), .count = 2}};
    struct host_account accounts[] = {{.uid = BOB, .open = true},
                                      {.uid = ANA, .open = scene.is_open}};
    scene.next_ms = sudo_decide(&body, blob_str("127.0.0.1:22"), now_ms, accounts);
    scene.bob = accounts[0];
    return accounts[1].sudo_until_ms;
}

static void assert_ends_at(int64_t end_ms)
{
    assert_int_equal(until_at(AT(1)), end_ms);
    assert_int_equal(scene.next_ms, end_ms);
    assert_int_equal(scene.bob.sudo_until_ms, 0);
    assert_int_equal(until_at(end_ms - 1), end_ms);
    assert_int_equal(until_at(end_ms), 0);
    assert_true(scene.next_ms > end_ms);
}

static void test_the_earliest_condition_ends_sudo(void **state)
{
    const struct {
        struct lease_grant grant;
        int64_t account_ends_ms, end_ms;
    } cases[] = {
        {{SUDO, .expires_at_ms = AT(9)}, AT(10), AT(8)},
        {{SUDO, .expires_at_ms = AT(2), .connect_until_ms = AT(3)}, AT(10), AT(2)},
        {{SUDO, .expires_at_ms = AT(4), .connect_until_ms = AT(3)}, AT(10), AT(3)},
        {{SUDO, .expires_at_ms = AT(5), .hours = blob_str("mon 00:00-04:00")}, AT(10), AT(4)},
        {{SUDO, .expires_at_ms = AT(3), .hours = blob_str("mon 00:00-04:00")}, AT(10), AT(3)},
        {{SUDO}, AT(5), AT(5)},
        {{SUDO, .max_session_ms = MINUTE_MS, .ssh_record = RECORD_MUST}, AT(10), AT(8)},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        reset_scene(state);
        scene.account_ends_ms = cases[i].account_ends_ms;
        add_grant((struct lease_grant){.ssh_logins = blob_str("+me")});
        add_grant(cases[i].grant);
        add_lease();
        assert_ends_at(cases[i].end_ms);
    }
}

static void test_the_latest_grant_and_lease_count(void **state)
{
    (void)state;
    add_grant((struct lease_grant){SUDO, .expires_at_ms = AT(3)});
    add_grant((struct lease_grant){SUDO, .expires_at_ms = AT(2)});
    add_lease();
    assert_ends_at(AT(3));
    for (int hour = 5; hour >= 4; hour--) {
        add_grant((struct lease_grant){SUDO, .expires_at_ms = AT(hour)});
        add_lease();
        assert_int_equal(until_at(AT(1)), AT(5));
    }
}

static void test_a_schedule_opens_on_time_and_joins_its_spans(void **state)
{
    (void)state;
    scene.lease.expires_at_ms = AT(60);
    add_grant((struct lease_grant){SUDO, .hours = blob_str("tue-wed 00:00-24:00 +05:45")});
    add_lease();
    int64_t now_ms = AT(18) + 1234;
    while (until_at(now_ms) == 0) {
        assert_in_range(scene.next_ms, now_ms + 1, AT(19));
        now_ms = scene.next_ms;
    }
    assert_int_equal(now_ms, AT(18) + 15 * MINUTE_MS);
    assert_int_equal(until_at(now_ms), AT(60));
}

static void test_a_lease_without_grants_has_three_ways_to_end_sudo(void **state)
{
    const struct {
        const char *after, *ends;
        int64_t end_ms;
    } cases[] = {{"+me", "", AT(2) + 1},
                 {"+me", "ops=1767596400000,+sudo=1767582000007", AT(3) + 7},
                 {"+me,+sudo", "", AT(8)}};
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        reset_scene(state);
        scene.lease.ssh_logins = blob_str("+me,+sudo,ops");
        scene.lease.ssh_logins_ms = AT(2) + 1;
        scene.lease.ssh_logins_after = blob_str(cases[i].after);
        scene.lease.ssh_login_ends = blob_str(cases[i].ends);
        add_lease();
        assert_ends_at(cases[i].end_ms);
    }
}

static void test_nothing_else_gives_sudo(void **state)
{
    enum {
        CONTROL,
        ENTRY_NODE,
        NOT_SSH,
        OTHER_PORT,
        OTHER_ADDRESS,
        NO_UID,
        OTHER_UID,
        LOCKED,
        OTHER_NAMES,
        LIST_DECIDES,
        EMPTY_LIST,
        UNCONFIRMED,
        CASES
    };
    for (int c = CONTROL; c < CASES; c++) {
        reset_scene(state);
        scene.lease.ssh_logins = blob_str(c == OTHER_NAMES ? "+me,sudo,+sudoers,root" : "+sudo");
        scene.lease.serves = c != ENTRY_NODE;
        scene.lease.protocol = blob_str(c == NOT_SSH ? "tcp" : "ssh");
        scene.lease.unix_uid = c == NO_UID ? 0 : c == OTHER_UID ? ANA + (1ULL << 32) : ANA;
        scene.lease.serves_if = c == EMPTY_LIST ? LEASE_FEATURE_CONFIRM : 0;
        scene.lease.local_allowed = true;
        scene.lease.target = blob_str(c == OTHER_PORT      ? "localhost:2222"
                                      : c == OTHER_ADDRESS ? "127.0.0.2:22"
                                                           : "");
        scene.is_open = c != LOCKED;
        if (c == LIST_DECIDES) {
            add_grant((struct lease_grant){.ssh_logins = blob_str("+me")});
        } else if (c == UNCONFIRMED) {
            add_grant((struct lease_grant){SUDO, .connect_until_ms = 1});
        }
        add_lease();
        assert_int_equal(until_at(AT(1)), c == CONTROL ? AT(8) : 0);
        assert_int_equal(scene.next_ms, c == CONTROL ? AT(8) : INT64_MAX);
    }
}

int main(void)
{
#define SUDO_TEST(name) cmocka_unit_test_setup_teardown(name, reset_scene, reset_scene)
    const struct CMUnitTest tests[] = {
        SUDO_TEST(test_the_earliest_condition_ends_sudo),
        SUDO_TEST(test_the_latest_grant_and_lease_count),
        SUDO_TEST(test_a_schedule_opens_on_time_and_joins_its_spans),
        SUDO_TEST(test_a_lease_without_grants_has_three_ways_to_end_sudo),
        SUDO_TEST(test_nothing_else_gives_sudo),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
