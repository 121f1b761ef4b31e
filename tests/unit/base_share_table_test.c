#include "base/net/addr.h"
#include "base/share_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define LIMIT 64

struct scene {
    struct share_table table;
    struct share_hold holds[LIMIT + 1];
    size_t count;
    struct errmsg em;
};

static int open_scene(void **state)
{
    struct scene *s = *state = xcalloc(1, sizeof *s);
    s->table = (struct share_table){.what = "desktops", .limit = LIMIT};
    return 0;
}

static int close_scene(void **state)
{
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(s->holds); i++) {
        share_release(&s->holds[i]);
    }
    assert_int_equal(s->table.used, 0);
    assert_null(s->table.holders);
    free(s);
    return 0;
}

/* Returns how many units the party has got, of at most `max`. */
static size_t take_up_to(struct scene *s, struct share_party party, size_t max)
{
    const size_t before = s->count;
    s->em = (struct errmsg)ERRMSG_INIT;
    while (s->count - before < max &&
           share_take(&s->table, &party, &s->holds[s->count], &s->em) == 0) {
        s->count++;
    }
    return s->count - before;
}

static struct share_party user(const char *organization, const char *login)
{
    return share_party_of_user(organization, blob_str(login));
}

static struct share_party address(const char *text)
{
    struct addr from;
    assert_int_equal(addr_parse(text, &from, NULL), 0);
    return share_party_of_address(&from);
}

static void test_a_user_leaves_room_for_colleagues_and_they_for_other_organizations(void **state)
{
    struct scene *s = *state;
    assert_int_equal(take_up_to(s, user("acme", "ana"), LIMIT), 49);
    assert_string_equal(s->em.text, "you have used your share of the 64 desktops, and the rest is "
                                    "reserved for other users: close some of yours");
    assert_int_equal(take_up_to(s, user("acme", "bob"), LIMIT), 6);
    assert_int_equal(take_up_to(s, user("acme", "cy"), LIMIT), 1);
    assert_int_equal(take_up_to(s, user("acme", "dee"), LIMIT), 0);
    assert_non_null(strstr(s->em.text, "the organization has used its share of the 64 desktops"));
    assert_int_equal(take_up_to(s, user("globex", "eve"), LIMIT), 6);
    assert_int_equal(s->table.refused, 5);
}

static void test_users_outside_organizations_together_reach_the_limit(void **state)
{
    struct scene *s = *state;
    assert_int_equal(take_up_to(s, user("", "ana"), LIMIT), 56);
    assert_int_equal(take_up_to(s, user("", "bob"), LIMIT), 7);
    assert_int_equal(take_up_to(s, user("", "cy"), LIMIT), 1);
    assert_int_equal(take_up_to(s, user("", "dee"), LIMIT), 0);
    assert_string_equal(s->em.text, "the limit of 64 desktops is reached: try again later");
}

static void test_a_user_has_one_share_for_the_resources_of_all_organizations(void **state)
{
    struct scene *s = *state;
    assert_int_equal(take_up_to(s, user("acme", "ana"), LIMIT), 49);
    assert_int_equal(take_up_to(s, user("globex", "ana"), LIMIT), 7);
    assert_non_null(strstr(s->em.text, "you have used your share"));
    assert_int_equal(take_up_to(s, user("initech", "ana"), LIMIT), 0);
    assert_int_equal(take_up_to(s, user("", "ana"), LIMIT), 0);
    assert_int_equal(take_up_to(s, user("", "bob"), LIMIT), 7);
}

static void test_the_addresses_of_one_network_have_one_share(void **state)
{
    struct scene *s = *state;
    assert_int_equal(take_up_to(s, address("[2001:db8:1:1::1]:1"), LIMIT), 49);
    assert_int_equal(take_up_to(s, address("[2001:db8:1:1::2]:2"), LIMIT), 0);
    assert_int_equal(take_up_to(s, address("[2001:db8:1:2::1]:1"), LIMIT), 6);
    assert_int_equal(take_up_to(s, address("[2001:db8:1:ff00::1]:1"), LIMIT), 1);
    assert_int_equal(take_up_to(s, address("[2001:db8:1:3::1]:1"), LIMIT), 0);
    assert_non_null(strstr(s->em.text, "your network has used its share"));
    assert_int_equal(take_up_to(s, address("[2001:db8:2::1]:1"), 1), 1);
    assert_string_equal(address("[2001:db8:1:2::9]:1").name, "2001:db8:1:2::/64");
    assert_string_equal(address("[2001:db8:1:2::9]:1").group, "2001:db8:1::/48");
    assert_string_equal(address("[::ffff:192.0.2.7]:1").name, "192.0.2.7");
    assert_string_equal(address("192.0.2.7:1").group, "192.0.2.0/24");
}

static void test_a_unit_moves_to_another_party_only_within_its_share(void **state)
{
    struct scene *s = *state;
    const struct share_party ana = user("", "ana"), bob = user("", "bob");
    assert_int_equal(take_up_to(s, ana, LIMIT), 56);
    assert_int_equal(take_up_to(s, address("192.0.2.7:1"), 1), 1);
    struct share_hold *connection = &s->holds[56];
    assert_int_equal(share_take(&s->table, &ana, connection, NULL), -ERR_BUSY);
    assert_int_equal(s->table.used, 57);
    assert_int_equal(share_take(&s->table, &bob, connection, NULL), 0);
    /* Her share has shrunk to 55, but she keeps what she has. */
    assert_int_equal(share_take(&s->table, &ana, &s->holds[0], NULL), 0);
    assert_int_equal(s->table.used, 57);
}

static void test_the_status_names_the_party_that_is_closest_to_its_share(void **state)
{
    struct scene *s = *state;
    struct share_status status;
    assert_int_equal(take_up_to(s, user("acme", "ana"), 36), 36);
    share_table_status(&s->table, &status);
    assert_int_equal(status.held, 0);
    assert_int_equal(take_up_to(s, user("acme", "ana"), 1), 1);
    share_table_status(&s->table, &status);
    assert_int_equal(status.kind, SHARE_USER);
    assert_string_equal(status.name, "ana");
    assert_int_equal(status.share, 49);
    assert_int_equal(take_up_to(s, user("acme", "bob"), 5), 5);
    for (size_t i = 0; i < 20; i++) {
        const struct share_party cy = user("acme", "cy");
        assert_int_equal(share_take(&s->table, &cy, &s->holds[i], NULL), 0);
    }
    share_table_status(&s->table, &status);
    assert_int_equal(status.kind, SHARE_ORGANIZATION);
    assert_string_equal(status.name, "acme");
    assert_int_equal(status.held, 42);
}

#define IN_SCENE(name) cmocka_unit_test_setup_teardown(name, open_scene, close_scene)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(test_a_user_leaves_room_for_colleagues_and_they_for_other_organizations),
        IN_SCENE(test_users_outside_organizations_together_reach_the_limit),
        IN_SCENE(test_a_user_has_one_share_for_the_resources_of_all_organizations),
        IN_SCENE(test_the_addresses_of_one_network_have_one_share),
        IN_SCENE(test_a_unit_moves_to_another_party_only_within_its_share),
        IN_SCENE(test_the_status_names_the_party_that_is_closest_to_its_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
