/* Each command has one spelling, and help and completions show it. */
#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_forms.h"
#include "admin/cli/help/help.h"
#include "base/file.h"
#include "lib/cli_fixture.h"

#define EACH_COMMAND(cmd) for (const struct cli_cmd *cmd = cli_commands(); (cmd)->noun != NULL; (cmd)++)
#define EACH_LINE(line, text) for (const char *line = (text); *(line) != '\0'; (line) += strcspn(line, "\n") + 1)

static void test_help_shows_25_commands_on_one_screen(void **state)
{
    static const char *const expected[] = {"Use      login",
                                           "logout",
                                           "ls",
                                           "ssh",
                                           "scp",
                                           "connect",
                                           "proxy",
                                           "Request  access request",
                                           "access list",
                                           "access approve",
                                           "Set up   init",
                                           "token create",
                                           "join",
                                           "node list",
                                           "Share    resource create",
                                           "resource list",
                                           "user create",
                                           "team add",
                                           "grant create",
                                           "grant who",
                                           "apply",
                                           "Inspect  status",
                                           "doctor",
                                           "session list",
                                           "audit list"};
    size_t lines = 0, found = 0;
    (void)state;
    assert_int_equal(ARRAY_SIZE(expected), 25);
    assert_int_equal(rap("help"), 0);
    EACH_LINE(line, o.out)
    {
        lines++;
        assert_in_range(strcspn(line, "\n"), 0, 80);
        if (lines > 1 && line[0] != '\n' && found < ARRAY_SIZE(expected)) {
            assert_non_null(cli_after_words(expected[found++], line + strspn(line, " ")));
        }
    }
    assert_int_equal(found, 25);
    assert_in_range(lines, 25, 40);
    contains(o.out, "rap help all");
}

static void test_the_client_shows_only_its_own_commands(void **state)
{
    static const struct cli_ops client = {.host_commands = NULL};
    (void)state;
    struct cli_outcome help = run_cli(&client, NULL, "help");
    contains(help.out, "\nSet up   token create");
    assert_null(strstr(help.out, " join TOKEN"));
    run_cli_free(&help);
}

static void test_a_former_spelling_is_refused_with_a_suggestion(void **state)
{
    static const char *const cases[][2] = {
        {"whoami", "`rap ls`"},
        {"factor list", "`rap mfa list`"},
        {"idp create corp", "`rap sso create`"},
        {"vpn list", "`rap subnet list`"},
        {"network show office", "`rap subnet show`"},
        {"request approve 12", "`rap node approve`"},
        {"role assign n1 relay-node", "`rap node role add`"},
        {"node role assign n1 relay-node", "one of: list, add"},
        {"node rename n1 n2", "`rap node set`"},
        {"node group n1 lab", "`rap node set`"},
        {"device add phone", "wireguard add"},
        {"subnet enable office", "`rap subnet set`"},
        {"resource check db1", "`rap resource set`"},
        {"context remove work", "`rap logout --context NAME`"},
        {"lease approve 12", "`rap access approve`"},
        {"lease list --status pending", "unknown option --status"},
        {"apply -f policy.yaml", "`rap apply FILE`"},
        {"device wireguard add --wireguard", "unknown option --wireguard"},
        {"grant set g1 --approval off", "--unset approval"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(rap(cases[i][0]), CLI_USAGE);
        contains(o.err, cases[i][1]);
    }
    for (const struct cli_form *s = cli_forms; s->target != NULL; s++) {
        char *words = xasprintf("%s --help", s->target);
        const bool is_show = strstr(s->target, " show ") != NULL &&
                             strstr(s->typed, " list ") != NULL;
        if (rap(words) != (is_show ? CLI_OK : CLI_USAGE)) {
            fail_msg("`rap %s` exits with %d", words, o.code);
        }
        free(words);
    }
}

static void test_approval_is_an_option_only_where_a_team_is_named_admins(void **state)
{
    (void)state;
    fake_admin_rule(fake, "grant.create", 0, "{}", 0);
    fake_admin_rule(fake, "team.show", -ERR_NOT_FOUND, NULL, 1);
    assert_int_equal(rap("grant create --user ana --resource db1 --approval"), CLI_USAGE);
    contains(o.err, "did you mean --reviewers admins?");
    fake_admin_rule(fake, "team.show", 0, "{\"name\":\"admins\"}", 0);
    assert_int_equal(rap("grant create --user ana --resource db1 --approval"), CLI_OK);
}

/* The next test shows that help, completions and the reference have each command of the table. */
static void test_every_noun_with_a_list_has_show(void **state)
{
    /* No command takes an audit event or a role assignment as its operand. */
    static const char without[] = "|audit list|node role list|";
    size_t count = 0;
    (void)state;
    EACH_COMMAND(cmd)
    {
        char *name = help_command_name(cmd, false), *marked = xasprintf("|%s|", name);
        char *verb = strrchr(name, ' ');
        if (verb != NULL && strcmp(verb, " list") == 0 && (cmd->flags & CLI_INTERNAL) == 0 &&
            strstr(without, marked) == NULL) {
            memcpy(verb, " show", strlen(" show"));
            const struct cli_cmd *show = cli_find(cmd->noun, name + strlen(cmd->noun) + 1);
            if (show == NULL || (show->flags & CLI_INTERNAL) != 0) {
                fail_msg("`rap %s` is not a listed command", name);
            }
            count++;
        }
        free(marked);
        free(name);
    }
    assert_true(count >= 30);
}

static void test_show_picks_one_entry_of_a_list(void **state)
{
    (void)state;
    fake_admin_rule(
        fake, "authority.list", 0,
        "{\"items\":[{\"name\":\"a1\",\"node_id\":\"" NODE_ID "\",\"status\":\"voter\"},"
        "{\"name\":\"a2\",\"address\":\"second\"},{\"name\":\"twin\"},{\"name\":\"twin\"}]}",
        0);
    assert_int_equal(rap("authority show a2 -o json"), CLI_OK);
    assert_string_equal(o.out, "{\n  \"name\": \"a2\",\n  \"address\": \"second\"\n}\n");
    assert_int_equal(rap("authority show 0000000a"), CLI_OK);
    contains(o.out, "a1\n");
    assert_int_equal(rap("authority show voter"), CLI_NOT_FOUND);
    contains(o.err, "rap authority list");
    assert_int_equal(rap("authority show a"), CLI_NOT_FOUND);
    assert_int_equal(rap("authority show twin"), CLI_CONFLICT);
    assert_int_equal(rap("context show work"), CLI_NOT_FOUND);
}

static void test_help_and_completions_have_each_command_that_is_not_internal(void **state)
{
    static const char *const outputs[][3] = {{"help all", "\n  ", " "},
                                             {"completion bash", "\n    '", "'"},
                                             {"completion zsh", "\n    '", "'"},
                                             {"completion powershell", " '", "' ="},
                                             {"completion markdown", "### rap ", "\n"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(outputs); i++) {
        assert_int_equal(rap(outputs[i][0]), 0);
        const unsigned omitted = outputs[i][1][0] == '#' ? 0 : CLI_INTERNAL;
        EACH_COMMAND(cmd)
        {
            char *name = help_command_name(cmd, false);
            char *entry = xasprintf("%s%s%s", outputs[i][1], name, outputs[i][2]);
            if ((strstr(o.out, entry) == NULL) != ((cmd->flags & omitted) != 0)) {
                fail_msg("`rap %s` is wrong about `rap %s`", outputs[i][0], name);
            }
            free(entry);
            free(name);
        }
    }
    assert_int_equal(rap("completion values node role"), 0);
    assert_string_equal(o.out, "list\nadd\nremove\ndisable\nenable\n");
}

static void test_settings_that_cannot_be_combined_are_refused(void **state)
{
    (void)state;
    assert_int_equal(rap("qos set bulk --reset --priority 3"), CLI_USAGE);
    contains(o.err, "--priority cannot be combined with `rap qos set CLASS --reset`");
    assert_int_equal(rap("cluster update --config-copies 1 --faults allow"), CLI_USAGE);
    contains(o.err, "--faults cannot be combined with other settings");
    assert_int_equal(rap("subnet set office --enabled maybe --dns none"), CLI_USAGE);
    contains(o.err, "--enabled must be on|off");
    contains(o.err, "rap help subnet set");
    assert_int_equal(rap("resource set db1 --check maybe"), CLI_USAGE);
    contains(o.err, "--check maybe: expected a duration");
}

static void test_each_option_of_a_forms_target_can_be_typed(void **state)
{
    (void)state;
    for (const struct cli_form *s = cli_forms; s->target != NULL; s++) {
        const struct cli_cmd *target = cli_command_of_line(s->target);
        for (const struct cli_opt *opt = target->opts; opt->name != NULL; opt++) {
            bool listed = cli_find_opt(cli_command_of_line(s->typed), opt->name,
                                       strlen(opt->name)) != NULL;
            for (const struct cli_form *form = cli_forms; form->target != NULL; form++) {
                const char *rest = cli_after_name(target, form->target);
                const char *option = rest == NULL ? NULL : strstr(rest, "--");
                listed = listed ||
                         (option != NULL && cli_after_words(opt->name, option + 2) != NULL);
            }
            if (!listed) {
                fail_msg("no listed command offers --%s of `rap %s`", opt->name, s->target);
            }
        }
    }
}

/* Each line of the file is a command with all its options. tests/tools/record_scripts writes the file. */
static void test_every_command_and_option_of_the_last_release_is_accepted(void **state)
{
    static const char global[] = "--data-dir=x --context=x --output=table --yes --no-input --help";
    struct buf file;
    size_t count = 0;
    (void)state;
    buf_init(&file, 1 << 20);
    assert_int_equal(file_read(RAP_SOURCE_DIR "/tests/golden/scripts/commands.txt", &file, NULL),
                     0);
    EACH_LINE(line, buf_cstr(&file))
    {
        char words[1024], *argv[64] = {(char[]){"rap"}};
        int argc = 1;
        (void)snprintf(words, sizeof words, "%.*s %s", (int)strcspn(line, "\n"), line, global);
        for (char *rest = words; rest != NULL;) {
            assert_in_range(argc, 1, ARRAY_SIZE(argv) - 2);
            argv[argc++] = strsep(&rest, " ");
        }
        run_cli_free(&o);
        o = run_cli_argv(NULL, NULL, argc, argv);
        if (o.code != CLI_OK) {
            fail_msg("rap %.*s: %s", (int)strcspn(line, "\n"), line, o.err);
        }
        contains(o.out, strcmp(argv[1], "help") == 0 ? "rap: " : "Usage: rap ");
        count++;
    }
    assert_true(count > 200);
    buf_fini(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_help_shows_25_commands_on_one_screen),
        CLI_TEST(test_the_client_shows_only_its_own_commands),
        CLI_TEST(test_a_former_spelling_is_refused_with_a_suggestion),
        CLI_TEST(test_approval_is_an_option_only_where_a_team_is_named_admins),
        CLI_TEST(test_every_noun_with_a_list_has_show),
        CLI_TEST(test_show_picks_one_entry_of_a_list),
        CLI_TEST(test_help_and_completions_have_each_command_that_is_not_internal),
        CLI_TEST(test_settings_that_cannot_be_combined_are_refused),
        CLI_TEST(test_each_option_of_a_forms_target_can_be_typed),
        CLI_TEST(test_every_command_and_option_of_the_last_release_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
