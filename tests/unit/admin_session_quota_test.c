/* Which web application session makes room when an authority has none left. */
#include "admin/server/web_proxy/session_quota.h"

#include <setjmp.h>

#include <cmocka.h>

static void test_the_largest_organization_loses_its_least_recently_used_session(void **state)
{
    int sessions[7];
    struct session_use uses[] = {
        {"globex", 1, &sessions[0]}, {"acme", 30, &sessions[1]},  {"globex", 2, &sessions[2]},
        {"acme", 10, &sessions[3]},  {"globex", 3, &sessions[4]}, {"acme", 20, &sessions[5]},
        {"acme", 40, &sessions[6]},
    };
    (void)state;
    assert_ptr_equal(session_quota_pick_victim(uses, ARRAY_SIZE(uses), 2), &sessions[3]);
    assert_ptr_equal(session_quota_pick_victim(uses, ARRAY_SIZE(uses), 3), &sessions[3]);
    assert_null(session_quota_pick_victim(uses, ARRAY_SIZE(uses), 4));
}

static void test_the_platform_has_no_quota(void **state)
{
    int sessions[4];
    struct session_use uses[] = {{"", 1, &sessions[0]},
                                 {"", 2, &sessions[1]},
                                 {"", 3, &sessions[2]},
                                 {"acme", 4, &sessions[3]}};
    (void)state;
    assert_null(session_quota_pick_victim(uses, ARRAY_SIZE(uses), 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_largest_organization_loses_its_least_recently_used_session),
        cmocka_unit_test(test_the_platform_has_no_quota),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
