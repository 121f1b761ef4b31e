/* Help, usage errors, the man page and completions show the full text of every command in the table. */
#include "admin/cli/cli_features.h"
#include "admin/cli/help/help.h"
#include "base/file.h"
#include "lib/cli_fixture.h"
#include "wire/nouns/role.h"

#include <ctype.h>
#include <stdarg.h>

#define EACH_COMMAND_WITHOUT(cmd, omitted) for (const struct cli_cmd *cmd = next_without(cli_commands(), omitted); (cmd)->noun != NULL; (cmd) = next_without((cmd) + 1, omitted))
#define EACH_COMMAND(cmd) EACH_COMMAND_WITHOUT(cmd, 0)
#define EACH_LISTED_COMMAND(cmd) EACH_COMMAND_WITHOUT(cmd, CLI_INTERNAL)

static const struct cli_cmd *next_without(const struct cli_cmd *cmd, unsigned flags)
{
    while ((cmd->flags & flags) != 0) {
        cmd++;
    }
    return cmd;
}

/* Returns the text with each run of white space replaced by one space, so that padding and line breaks do not matter. */
static char *single_spaced(const char *text)
{
    char *result = xstrdup(text), *end = result;
    for (const char *p = text; *p != '\0'; p++) {
        if (!isspace((unsigned char)*p)) {
            *end++ = *p;
        } else if (end > result && end[-1] != ' ') {
            *end++ = ' ';
        }
    }
    *end = '\0';
    return result;
}

/* Returns the text without the backslashes and font changes of roff and fish, single-spaced. */
static char *unescaped(const char *text)
{
    char *plain = xstrdup(text), *end = plain;
    for (const char *p = text; *p != '\0'; p++) {
        if (p[0] != '\\' || p[1] == '\0') {
            *end++ = *p;
        } else if (p[1] == 'f' && p[2] != '\0') {
            p += 2;
        } else if (*++p != '&') {
            *end++ = (char)(*p == 'e' ? '\\' : *p);
        }
    }
    *end = '\0';
    char *result = single_spaced(plain);
    free(plain);
    return result;
}

static char *format(const char *fmt, va_list ap) PRINTF_LIKE(1, 0);
static char *format(const char *fmt, va_list ap)
{
    char *text = NULL;
    assert_true(vasprintf(&text, fmt, ap) >= 0);
    char *result = single_spaced(text);
    free(text);
    return result;
}

static void shows(const char *output, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void shows(const char *output, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *expected = format(fmt, ap);
    va_end(ap);
    if (strstr(output, expected) == NULL) {
        fail_msg("the output lacks \"%s\"", expected);
    }
    free(expected);
}

/* Runs a command line and returns its exit code. */
static int run(const char *fmt, ...) PRINTF_LIKE(1, 2);
static int run(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *words = format(fmt, ap);
    va_end(ap);
    size_t len = strlen(words);
    if (len > 0 && words[len - 1] == ' ') {
        words[len - 1] = '\0';
    }
    int code = rap(words);
    free(words);
    return code;
}

static const char *or_empty(const char *text)
{
    return text == NULL ? "" : text;
}

/* Returns the nth option of a command: its own, those of its flags, then the common ones. NULL follows the last. */
static const struct cli_opt *option(const struct cli_cmd *cmd, size_t nth)
{
    for (size_t i = 0; cmd->opts[i].name != NULL; i++) {
        if (cli_option_is_offered(cmd, &cmd->opts[i], 0) && nth-- == 0) {
            return &cmd->opts[i];
        }
    }
    for (size_t i = 0; cli_flag_opt(cmd->flags, i) != NULL; i++, nth--) {
        if (nth == 0) {
            return cli_flag_opt(cmd->flags, i);
        }
    }
    return cli_common[nth].name == NULL ? NULL : &cli_common[nth];
}

static void shows_command(const char *output, const struct cli_cmd *cmd)
{
    const struct cli_opt *opt;
    shows(output, "rap %s %s %s", cmd->noun, or_empty(cmd->verb), cmd->operands);
    shows(output, "%s", cmd->summary);
    for (const char *p = or_empty(cmd->details); *p != '\0'; p += strspn(p, "\n")) {
        size_t len = strcspn(p, "\n");
        shows(output, "%.*s", (int)len, p);
        p += len;
    }
    for (size_t i = 0; (opt = option(cmd, i)) != NULL; i++) {
        shows(output, "--%s %s %s", opt->name, or_empty(opt->value), opt->help);
    }
}

static void test_help_all_lists_every_command_in_full(void **state)
{
    (void)state;
    assert_int_equal(rap("help all"), 0);
    char *output = single_spaced(o.out);
    EACH_LISTED_COMMAND(cmd)
    {
        shows(output, "%s %s %s %s", cmd->noun, or_empty(cmd->verb), cmd->operands, cmd->summary);
    }
    free(output);
}

static void test_help_of_a_group_lists_its_commands_in_full(void **state)
{
    (void)state;
    EACH_COMMAND(cmd)
    {
        if (cmd->verb != NULL) {
            assert_int_equal(run("help %s", cmd->noun), 0);
            char *output = single_spaced(o.out);
            shows(output, "rap %s %s %s %s", cmd->noun, cmd->verb, cmd->operands, cmd->summary);
            free(output);
        }
    }
}

/* The page of a command refers to the topic `options` for the options that it shares with other commands. */
static void test_help_of_a_command_shows_all_its_text(void **state)
{
    (void)state;
    assert_int_equal(rap("help options"), 0);
    char *options = xstrdup(o.out);
    EACH_COMMAND(cmd)
    {
        assert_int_equal(run("help %s %s", cmd->noun, or_empty(cmd->verb)), 0);
        for (size_t i = 0; cli_flag_opt(cmd->flags, i) != NULL; i++) {
            shows(o.out, "--%s", cli_flag_opt(cmd->flags, i)->name);
        }
        contains(o.out, "`rap help options`");
        assert_null(strstr(o.out, "--no-input"));
        char *both = xasprintf("%s %s", o.out, options);
        char *output = single_spaced(both);
        shows_command(output, cmd);
        free(output);
        free(both);
    }
    free(options);
}

static void test_a_command_shows_the_details_of_its_method(void **state)
{
    (void)state;
    assert_int_equal(rap("help grant create"), 0);
    contains(o.out, "Grants add up");
}

static void test_a_missing_subcommand_lists_all_subcommands(void **state)
{
    (void)state;
    EACH_COMMAND(cmd)
    {
        if (cmd->verb != NULL) {
            const struct cli_cmd *next = cmd + 1;
            bool last = next->noun == NULL || strcmp(next->noun, cmd->noun) != 0;
            assert_int_equal(run("%s zzzzzzzzzzzzzzzz", cmd->noun), CLI_USAGE);
            char *listed = xasprintf(" %s%s", cmd->verb, last ? "\n" : ",");
            contains(o.err, listed);
            free(listed);
        }
    }
}

static void test_the_man_page_shows_all_text(void **state)
{
    (void)state;
    assert_int_equal(rap("completion man"), 0);
    char *output = unescaped(o.out);
    EACH_COMMAND(cmd)
    {
        shows_command(output, cmd);
    }
    free(output);
}

static void test_fish_completions_describe_commands_and_options_in_full(void **state)
{
    const struct cli_opt *opt;
    (void)state;
    assert_int_equal(rap("completion fish"), 0);
    char *output = unescaped(o.out);
    EACH_LISTED_COMMAND(cmd)
    {
        const char *word = cmd->verb == NULL ? cmd->noun : cmd->verb, *space = strchr(word, ' ');
        shows(output, "-a %s -d '%s'", space == NULL ? word : space + 1, cmd->summary);
        for (size_t i = 0; (opt = option(cmd, i)) != NULL; i++) {
            shows(output, "-d '%s'", opt->help);
        }
    }
    free(output);
}

/* Checks that the last output offers each literal word of a value such as "on|off|T". Returns their number. */
static size_t offers_choices(const char *value, size_t len)
{
    size_t count = 0;
    char *choices = xasprintf("%.*s", (int)len, value), *lines = xasprintf("\n%s", o.out),
         *save = NULL;
    for (char *word = strtok_r(choices, "[|]", &save); word != NULL;
         word = strtok_r(NULL, "[|]", &save)) {
        if (islower((unsigned char)word[0]) &&
            word[strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_-")] == '\0') {
            char *line = xasprintf("\n%s\n", word);
            contains(lines, line);
            free(line);
            count++;
        }
    }
    free(choices);
    free(lines);
    return count;
}

static void test_every_choice_of_an_option_is_completed(void **state)
{
    size_t count = 0;
    const struct cli_opt *opt;
    (void)state;
    EACH_COMMAND(cmd)
    {
        for (size_t i = 0; (opt = option(cmd, i)) != NULL; i++) {
            if (strchr(or_empty(opt->value), '|') != NULL) {
                assert_int_equal(
                    run("completion values %s %s --%s", cmd->noun, or_empty(cmd->verb), opt->name),
                    0);
                count += offers_choices(opt->value, strlen(opt->value));
            }
        }
    }
    assert_true(count > 0);
}

static void test_every_choice_of_an_operand_is_completed(void **state)
{
    size_t count = 0;
    (void)state;
    EACH_COMMAND(cmd)
    {
        for (const char *p = cmd->operands; *p != '\0'; p += strspn(p, " ")) {
            size_t len = strcspn(p, " ");
            if (memchr(p, '|', len) != NULL) {
                /* The placeholders of the preceding operands serve as their values. */
                assert_int_equal(run("completion values %s %s %.*s", cmd->noun, or_empty(cmd->verb),
                                     (int)(p - cmd->operands), cmd->operands),
                                 0);
                count += offers_choices(p, len);
            }
            p += len;
        }
    }
    assert_true(count > 0);
}

static void test_every_command_is_in_exactly_one_section(void **state)
{
    (void)state;
    EACH_LISTED_COMMAND(cmd)
    {
        size_t count = 0;
        for (const struct help_section *s = help_sections; s->title != NULL; s++) {
            for (const struct cli_cmd *listed = help_section_next(s, NULL); listed != NULL;
                 listed = help_section_next(s, listed)) {
                count += listed == cmd;
            }
        }
        if (count != 1) {
            fail_msg("`rap %s` is in %zu sections of help/sections.c", cmd->noun, count);
        }
    }
}

static void test_help_all_starts_with_everyday_commands(void **state)
{
    (void)state;
    assert_int_equal(rap("help all"), 0);
    const char *ssh = strstr(o.out, "\n  ssh "), *init = strstr(o.out, "\n  init ");
    assert_true(ssh != NULL && init != NULL && ssh < init);
}

static void test_the_client_package_shows_user_commands_first(void **state)
{
    static const struct cli_ops client = {.host_commands = NULL};
    (void)state;
    struct cli_outcome help = run_cli(&client, NULL, "help");
    contains(help.out, "First time: rap login");
    assert_null(strstr(help.out, "rap init"));
    run_cli_free(&help);
    assert_int_equal(rap("help"), 0);
    contains(o.out, "First time: rap init");
}

static void test_every_topic_has_a_page(void **state)
{
    (void)state;
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        assert_null(cli_find(topic->name, NULL));
        assert_int_equal(run("help %s", topic->name), 0);
        char *output = single_spaced(o.out);
        shows(output, "%s %s", topic->title, topic->text);
        shows(output, "%s", or_empty(topic->examples));
        free(output);
    }
}

static void test_help_lists_every_node_role(void **state)
{
    (void)state;
    assert_int_equal(rap("help node role add"), 0);
    char *output = single_spaced(o.out);
    for (const struct role_kind *kind = role_kinds; kind->name != NULL; kind++) {
        if (role_desktop_kind(blob_str(kind->name)) == NULL) {
            shows(output, "%s %s", kind->name, kind->purpose);
        } else {
            assert_null(strstr(output, kind->name));
        }
    }
    free(output);
}

static int accept_command(struct cli *c, const char *arg)
{
    (void)c;
    (void)arg;
    return CLI_OK;
}

/* Splits a command at spaces outside single quotes, up to a redirection, and parses it without running it. */
static void assert_parses(const char *line, size_t len)
{
    char *copy = xasprintf("%.*s", (int)len, line), *argv[32] = {0};
    int argc = 0;
    for (char *p = copy; *p != '\0' && *p != '>'; p += strspn(p, " ")) {
        const char *end = *p == '\'' ? "'" : " ";
        p += *p == '\'';
        assert_true(argc + 1 < (int)ARRAY_SIZE(argv));
        argv[argc++] = p;
        p += strcspn(p, end);
        if (*p != '\0') {
            *p++ = '\0';
        }
    }
    int skipped = strncmp(line, "sudo ", 5) == 0;
    if (strcmp(or_empty(argv[skipped]), "rap") != 0 ||
        cli_as(argc - skipped, argv + skipped, &run_cli_host, accept_command, NULL) != CLI_OK) {
        fail_msg("the example \"%.*s\" is not a valid command", (int)len, line);
    }
    free(copy);
}

static void assert_examples_parse(const char *lines)
{
    for (; *lines != '\0'; lines++) {
        size_t len = strcspn(lines, "\n");
        assert_int_equal(lines[len], '\n');
        if (lines[0] != '#') {
            assert_parses(lines, len);
        }
        lines += len;
    }
}

static void test_every_example_is_shown_and_parses(void **state)
{
    (void)state;
    for (const struct help_example *example = help_examples; example->command != NULL; example++) {
        assert_int_equal(run("help %s", example->command), 0);
        char *output = single_spaced(o.out);
        shows(output, "Examples: %s", example->lines);
        free(output);
        assert_examples_parse(example->lines);
    }
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        assert_examples_parse(or_empty(topic->examples));
    }
}

static void test_the_reference_in_the_manual_is_current(void **state)
{
    struct buf page;
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    buf_init(&page, 1u << 20);
    assert_int_equal(file_read(RAP_SOURCE_DIR "/docs/reference/cli.md", &page, &em), 0);
    assert_int_equal(rap("completion markdown"), 0);
    if (strcmp(buf_cstr(&page), o.out) != 0) {
        fail_msg("run `rap completion markdown > docs/reference/cli.md`");
    }
    buf_fini(&page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_help_all_lists_every_command_in_full),
        CLI_TEST(test_help_of_a_group_lists_its_commands_in_full),
        CLI_TEST(test_help_of_a_command_shows_all_its_text),
        CLI_TEST(test_a_command_shows_the_details_of_its_method),
        CLI_TEST(test_a_missing_subcommand_lists_all_subcommands),
        CLI_TEST(test_the_man_page_shows_all_text),
        CLI_TEST(test_fish_completions_describe_commands_and_options_in_full),
        CLI_TEST(test_every_choice_of_an_option_is_completed),
        CLI_TEST(test_every_choice_of_an_operand_is_completed),
        CLI_TEST(test_every_command_is_in_exactly_one_section),
        CLI_TEST(test_help_all_starts_with_everyday_commands),
        CLI_TEST(test_the_client_package_shows_user_commands_first),
        CLI_TEST(test_every_topic_has_a_page),
        CLI_TEST(test_help_lists_every_node_role),
        CLI_TEST(test_every_example_is_shown_and_parses),
        CLI_TEST(test_the_reference_in_the_manual_is_current),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
