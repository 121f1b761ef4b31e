#include "admin/cli/cli_yaml.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static struct cli_yaml yaml;
static struct errmsg em;

static int parse(const char *text)
{
    cli_yaml_fini(&yaml);
    em = ERRMSG_INIT;
    return cli_yaml_parse("f", blob_str(text), cli_find("agent", "run"), &yaml, &em);
}

static const char *value(const char *name)
{
    for (size_t i = 0; i < yaml.count; i++) {
        if (strcmp(yaml.given[i].opt->name, name) == 0) {
            return yaml.given[i].value == NULL ? "(off)" : yaml.given[i].value;
        }
    }
    return "(none)";
}

static void test_a_file_says_the_same_however_it_is_written(void **state)
{
    static const char *const texts[] = {
        "listen: 192.0.2.1:7400\noverlay: true\n",
        "listen: 192.0.2.1:7400\r\noverlay: true\r\n",
        "# a comment\n\n---\nlisten:   '192.0.2.1:7400'   # mine\noverlay: Yes",
        "  listen: \"192.0.2.1:7400\"\n  overlay: on\n...\n",
        "{listen: \"192.0.2.1:7400\", overlay: true}",
        "listen:\t192.0.2.1:7400\noverlay: true\n\t\n\t# a comment\n",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (parse(texts[i]) != 0) {
            fail_msg("%s: %s", texts[i], em.text);
        }
        assert_string_equal(value("listen"), "192.0.2.1:7400");
        assert_string_equal(value("overlay"), "");
        assert_int_equal(yaml.count, 2);
    }
    assert_int_equal(parse("overlay: false\n"), 0);
    assert_string_equal(value("overlay"), "(off)");
    assert_int_equal(parse("authority: [a:1, b:2]\n"), 0);
    assert_int_equal(yaml.count, 2);
    assert_string_equal(yaml.given[1].value, "b:2");
    assert_int_equal(parse("api-proxies: a , b\n"), 0);
    assert_string_equal(value("api-proxies"), "a,b");
    assert_int_equal(parse(""), 0);
    assert_int_equal(parse("# nothing\n"), 0);
    assert_int_equal(yaml.count, 0);
    cli_yaml_fini(&yaml);
}

static void test_what_is_wrong_is_named_with_its_line(void **state)
{
    static const char *const list[][2] = {
        {"overlay: true\nlisen: 192.0.2.1:7400\n",
         "f:2: unknown option \"lisen\": did you mean listen?"},
        {"overlay: true\nlog_level: info\n",
         "f:2: unknown option \"log_level\": did you mean log-level?"},
        {"config: x\n", "f:1: unknown option \"config\""},
        {"overlay: true\n\tlisten: 192.0.2.1:7400\n", "f:2: YAML does not allow tabs"},
        {"overlay: true\n  \tlisten: 192.0.2.1:7400\n", "f:2: YAML does not allow tabs"},
        {"log-level:info\noverlay: true\n", "f:1: expected `key: value`, with a space"},
        {"overlay: true\nlog-level info\n", "f:2: expected `key: value`, with a space"},
        {"log-level info\n", "f:1: expected `key: value`, with a space"},
        {"- listen\n", "f:1: expected `key: value`"},
        {"\nlisten: [::]:7400\n", "f:2: "},
        {"listen:\n  - 192.0.2.1:7400\n", "f:2: listen takes a single value"},
        {"listen:\n  port: 7400\n", "f:2: listen takes a single value"},
        {"listen:\noverlay: true\n", "f:1: listen has no value"},
        {"listen: [a, b]\n", "f:1: listen takes a single value, not a list: write one value"},
        {"\n# old\xc2\x85overlay: true\n", "f:2: the line contains the invisible character U+0085"},
        {"\n<<<<<<< HEAD\noverlay: true\n", "f:2: <<<<<<< is a Git conflict marker"},
        {"overlay: true\n=======", "f:2: ======= is a Git conflict marker"},
        {"api-proxies: [a, b]\n", "f:1: api-proxies takes a single value, not a list: separate"},
        {"authority: a:1 , b:2\n", "f:1: authority: a comma separates items only in brackets"},
        {"listen: ~\n", "f:1: listen has no value"},
        {"overlay: perhaps\n", "f:1: overlay must be true or false"},
        {"overlay: true\noverlay: true\n", "f:2: overlay is already set on line 1"},
        {"overlay: true\nlisten: \"192.0.2.1:7400\nsynthetic: true\n", "f:2: unterminated quote"},
        {"overlay: true\n---\noverlay: true\n",
         "f:2: the file must contain only one YAML document"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
        assert_int_equal(parse(list[i][0]), -ERR_INVALID);
        if (strncmp(em.text, list[i][1], strlen(list[i][1])) != 0) {
            fail_msg("%s: %s", list[i][0], em.text);
        }
    }
    cli_yaml_fini(&yaml);
}

static void test_a_keyword_or_variable_that_is_taken_as_text_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(parse("alert-mail: false\n"), 0);
    assert_non_null(strstr(yaml.warning.text, "f:1: alert-mail takes false as text"));
    assert_int_equal(parse("\nadvertise: $HOST:7400\n"), 0);
    assert_non_null(strstr(yaml.warning.text, "f:2: variables in advertise are not expanded"));
    assert_int_equal(parse("overlay: false\nhttps-fallback: off\nsecrets-dir: '/$a'\n"), 0);
    assert_string_equal(yaml.warning.text, "");
    cli_yaml_fini(&yaml);
}

/* The file that packages install, with every line in force. */
static void test_the_installed_file_is_right_when_it_is_uncommented(void **state)
{
    char *text = NULL;
    size_t size = 0, options = 0;
    const struct cli_cmd *cmd = cli_find("agent", "run");
    FILE *f = open_memstream(&text, &size);
    (void)state;
    assert_non_null(f);
    assert_true(cli_generate(NULL, "config", f));
    (void)fclose(f);
    assert_int_equal(parse(text), 0);
    assert_int_equal(yaml.count, 0);
    for (char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (line[0] == '#' && line[1] != ' ') {
            line[0] = ' ';
            memmove(line, line + 1, strlen(line));
        }
    }
    if (parse(text) != 0) {
        fail_msg("%s", em.text);
    }
    while (cmd->opts[options].name != NULL) {
        options++;
    }
    assert_int_equal(yaml.count, options - 4); /* all but config, check, token-file and name */
    cli_yaml_fini(&yaml);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_says_the_same_however_it_is_written),
        cmocka_unit_test(test_what_is_wrong_is_named_with_its_line),
        cmocka_unit_test(test_a_keyword_or_variable_that_is_taken_as_text_gets_a_warning),
        cmocka_unit_test(test_the_installed_file_is_right_when_it_is_uncommented),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
