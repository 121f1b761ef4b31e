/* Aliases select the command that a user of other tools expects, and never change what an existing command means. */
#include "admin/cli/cli_alias.h"
#include "lib/cli_fixture.h"

static void test_an_alias_selects_its_command(void **state)
{
    static const char *const cases[][2] = {
        {"node ls", "node list"},
        {"nodes", "node list"},
        {"authorities ls", "authority list"},
        {"users add", "user create"},
        {"user delete", "user remove"},
        {"user rm", "user remove"},
        {"resource remove", "resource delete"},
        {"resource rm", "resource delete"},
        {"resource update", "resource set"},
        {"grant revoke", "grant delete"},
        {"cluster status", "cluster show"},
        {"node role rm", "node role remove"},
        {"token rm", "token revoke"},
        {"subnets", "subnet list"},
        {"subnet add", "subnet create"},
        {"token status", "token show"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char *alias = xasprintf("%s --help", cases[i][0]);
        char *command = xasprintf("%s --help", cases[i][1]);
        assert_int_equal(rap(command), 0);
        char *expected = xstrdup(o.out);
        assert_int_equal(rap(alias), 0);
        assert_string_equal(o.out, expected);
        free(expected);
        free(command);
        free(alias);
    }
}

static void test_no_alias_hides_a_command(void **state)
{
    (void)state;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        assert_ptr_equal(cli_alias_find(cmd->noun, cmd->verb), cmd);
    }
}

static void test_an_ambiguous_or_unknown_alias_is_a_usage_error(void **state)
{
    static const char *const cases[] = {"team rm dev",  "pool rm gateways", "logouts",
                                        "sso",          "node add n1",      "resource revoke db1",
                                        "device rm d1", "node role",        "role"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(rap(cases[i]), CLI_USAGE);
    }
    assert_null(cli_alias_find("", NULL));
    assert_int_equal(rap("mfa frobnicate"), CLI_USAGE);
    contains(o.err, "one of: list, show, add");
}

static void test_options_follow_a_plural_noun_without_a_verb(void **state)
{
    (void)state;
    fake_admin_rule(fake, "node.list", 0, "{\"items\":[],\"next_cursor\":null}", 0);
    assert_int_equal(rap("nodes -o json"), 0);
    contains(o.out, "\"items\"");
}

static void test_help_accepts_aliases(void **state)
{
    (void)state;
    assert_int_equal(rap("help nodes"), 0);
    contains(o.out, "rap node revoke");
    assert_int_equal(rap("sso --help"), 0);
    contains(o.out, "rap sso test");
    assert_int_equal(rap("help sso add"), 0);
    contains(o.out, "Usage: rap sso create");
    assert_int_equal(rap("help sso"), 0);
    contains(o.out, "Single sign-on (SSO)\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_an_alias_selects_its_command),
        CLI_TEST(test_no_alias_hides_a_command),
        CLI_TEST(test_an_ambiguous_or_unknown_alias_is_a_usage_error),
        CLI_TEST(test_options_follow_a_plural_noun_without_a_verb),
        CLI_TEST(test_help_accepts_aliases),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
