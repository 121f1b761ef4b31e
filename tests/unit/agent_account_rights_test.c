/* Which resources of a node let a personal account open, stay open and have groups on the host. */
#include "agent/accounts/rights.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ANA 70000
#define NOW_MS 1000
#define END_MS 9000
#define HOST ""
#define BOX "localhost:2222"

static struct scene {
    struct sshd_listeners sshd;
    struct buf uses, leases;
    uint32_t use_count, lease_count;
    int64_t next_ms;
    char other_targets[64];
} scene;

static int reset_scene(void **state)
{
    (void)state;
    buf_fini(&scene.uses);
    buf_fini(&scene.leases);
    scene = (struct scene){
        .sshd.current = "127.0.0.1:22,127.0.0.1:2200", .uses.max = 1 << 16, .leases.max = 1 << 16};
    return 0;
}

static void add_use(const char *target, const char *groups, int64_t ends_at_ms)
{
    const struct config_account_use use = {
        .target = blob_str(target), .groups = blob_str(groups), .ends_at_ms = ends_at_ms};
    msg_list_add(&config_account_use_desc, &use, &scene.uses, &scene.use_count);
}

static void add_lease(uint64_t uid, const char *target, const char *logins, int64_t expires_at_ms)
{
    static const uint8_t key[32] = {1};
    const struct config_lease lease = {.lease_id = {{1}},
                                       .device_key = blob_of(key, sizeof key),
                                       .entry_node_id = {{2}},
                                       .resource_id = {{3}},
                                       .resource_name = blob_str("web1"),
                                       .protocol = blob_str("ssh"),
                                       .login = blob_str("ana"),
                                       .expires_at_ms = expires_at_ms,
                                       .serves = true,
                                       .local_allowed = true,
                                       .target = blob_str(target),
                                       .ssh_logins = blob_str(logins),
                                       .unix_uid = uid};
    msg_list_add(&config_lease_desc, &lease, &scene.leases, &scene.lease_count);
}

/* Describes the rights as "STATE GROUPS/GROUPS_TO_KEEP". All resources together give adm and video. */
static const char *rights_at(int64_t now_ms)
{
    static char text[512];
    AUTO_BUF(listed, 1 << 16);
    AUTO_BUF(others, sizeof scene.other_targets - 1);
    struct config_body body = {
        .leases = {.raw = buf_blob(&scene.leases), .count = scene.lease_count}};
    const struct config_account account = {
        .user_id = {{4}},
        .name = blob_str("ana_rap"),
        .uid = ANA,
        .ends_at_ms = END_MS,
        .groups = blob_str("adm,video"),
        .uses = {.raw = buf_blob(&scene.uses), .count = scene.use_count}};
    msg_list_add(&config_account_desc, &account, &listed, &body.accounts.count);
    body.accounts.raw = buf_blob(&listed);
    struct account_rights r;
    scene.next_ms = account_rights_decide(&body, &scene.sshd, now_ms, &r);
    account_rights_other_targets(&body, blob_str(scene.sshd.current), &others);
    (void)snprintf(scene.other_targets, sizeof scene.other_targets, "%s", buf_cstr(&others));
    const char *state = r.may_stay_open ? "stays" : "locked";
    (void)snprintf(text, sizeof text, "%s %s/%s", r.may_open ? "opens" : state, r.groups,
                   r.groups_to_keep);
    return text;
}

static void test_another_server_gives_no_account_and_no_group(void **state)
{
    (void)state;
    add_use(BOX, "adm", END_MS);
    add_use("127.0.0.2:22", "adm", END_MS);
    add_lease(ANA, BOX, "+me,+adm", END_MS);
    assert_string_equal(rights_at(NOW_MS), "locked /");
    assert_string_equal(scene.other_targets, BOX ",127.0.0.2:22");
    add_use(HOST, "video", 2000);
    add_use("localhost:2200", "", 3000);
    assert_string_equal(rights_at(NOW_MS), "opens video/");
    assert_int_equal(scene.next_ms, 2000);
    assert_string_equal(rights_at(2000), "opens /");
    assert_string_equal(rights_at(3000), "locked /");
}

static void test_a_former_listener_only_keeps_rights_until_its_deadline(void **state)
{
    (void)state;
    scene.sshd = (struct sshd_listeners){"127.0.0.1:2200", "127.0.0.1:22", 2000};
    add_use(HOST, "video", END_MS);
    add_use(BOX, "adm", END_MS);
    assert_string_equal(rights_at(NOW_MS), "stays /video");
    assert_int_equal(scene.next_ms, 2000);
    assert_string_equal(rights_at(2000), "locked /");
}

static void test_unknown_listeners_give_nothing_and_take_nothing(void **state)
{
    (void)state;
    scene.sshd.current[0] = '\0';
    add_lease(ANA, HOST, "+me,+video", END_MS);
    assert_string_equal(rights_at(NOW_MS), "stays /adm,video");
    add_use(HOST, "video", END_MS);
    assert_string_equal(rights_at(NOW_MS), "stays /video");
}

static void test_without_uses_only_a_lease_for_the_host_gives_rights(void **state)
{
    (void)state;
    assert_string_equal(rights_at(NOW_MS), "stays /adm,video");
    add_lease(ANA + 1, HOST, "+me,+adm", END_MS);
    add_lease(ANA, HOST, "+me,+adm", NOW_MS);
    add_lease(ANA, HOST, "+sudo", END_MS);
    add_lease(ANA, BOX, "+me,+adm", END_MS);
    assert_string_equal(rights_at(NOW_MS), "stays /adm,video");
    add_lease(ANA, HOST, "+me,+video,+docker", END_MS);
    assert_string_equal(rights_at(NOW_MS), "opens video/video");
    assert_string_equal(rights_at(END_MS), "locked /");
}

static void test_without_uses_a_group_of_both_servers_stays(void **state)
{
    (void)state;
    add_lease(ANA, BOX, "+me,+adm", END_MS);
    add_lease(ANA, HOST, "+me,+adm", END_MS);
    assert_string_equal(rights_at(NOW_MS), "opens adm/video");
}

int main(void)
{
#define RIGHTS_TEST(name) cmocka_unit_test_setup_teardown(name, reset_scene, reset_scene)
    const struct CMUnitTest tests[] = {
        RIGHTS_TEST(test_another_server_gives_no_account_and_no_group),
        RIGHTS_TEST(test_a_former_listener_only_keeps_rights_until_its_deadline),
        RIGHTS_TEST(test_unknown_listeners_give_nothing_and_take_nothing),
        RIGHTS_TEST(test_without_uses_only_a_lease_for_the_host_gives_rights),
        RIGHTS_TEST(test_without_uses_a_group_of_both_servers_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
