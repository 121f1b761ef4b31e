/* Scenarios of `rap fault run`: those that come with the program are right, and a mistake is named with its line. */
#include "admin/cli/fault_injection/cli_scenario.h"
#include "base/text_file.h"

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

#define FOLDER RAP_SOURCE_DIR "/docs/scenarios"

static int parse(const char *text, struct scenario *ret, struct errmsg *em)
{
    return scenario_parse("f", blob_str(text), ret, em);
}

static void test_every_scenario_of_the_manual_is_one(void **state)
{
    struct scenario *s = xcalloc(1, sizeof *s);
    unsigned count = 0;
    DIR *d = opendir(FOLDER);
    (void)state;
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        struct errmsg em = ERRMSG_INIT;
        struct buf text;
        int64_t waits_ms = 0;
        if (e->d_name[0] == '.') {
            continue;
        }
        char *path = xasprintf(FOLDER "/%s", e->d_name);
        assert_int_equal(text_file_read(path, 65536, &text, &em), 0);
        if (scenario_parse(path, buf_blob(&text), s, &em) != 0) {
            fail_msg("%s", em.text);
        }
        for (size_t i = 0; i < s->count; i++) {
            waits_ms += s->steps[i].kind == STEP_WAIT ? s->steps[i].ms : 0;
        }
        assert_true(waits_ms < 60000); /* each takes less than 90 s */
        assert_int_equal(s->steps[s->count - 1].expect, EXPECT_KEPT);
        buf_fini(&text);
        free(path);
        count++;
    }
    (void)closedir(d);
    free(s);
    assert_true(count >= 5);
}

static void test_steps_say_what_when_and_for_how_long(void **state)
{
    struct errmsg em = ERRMSG_INIT;
    struct scenario *s = xcalloc(1, sizeof *s);
    (void)state;
    assert_int_equal(parse("name: x\nsteps:\n- inject: loss\n  nodes: a1,leader\n  amount: 5%\n"
                           "  for: 10s\n- expect: leader within 2s\n- clear: all\n",
                           s, &em),
                     0);
    assert_int_equal(s->count, 3);
    assert_string_equal(s->steps[0].word, "loss");
    assert_string_equal(s->steps[0].nodes, "a1,leader");
    assert_string_equal(s->steps[0].amount, "5%");
    assert_int_equal(s->steps[1].expect, EXPECT_LEADER);
    assert_int_equal(s->steps[1].ms, 2000);
    assert_int_equal(s->steps[2].kind, STEP_CLEAR);
    assert_int_equal(parse("x-loss: &loss {inject: loss, nodes: [a1, a2], for: 1m30s}\nsteps:\n"
                           "- {<<: *loss, amount: 5%}\n- wait: 1.5s\n---\n",
                           s, &em),
                     0);
    assert_string_equal(s->steps[0].nodes, "a1,a2");
    assert_int_equal(s->steps[1].ms, 1500);
    static const char *const yes[] = {"true", "True", "YES", "on"};
    for (size_t i = 0; i < ARRAY_SIZE(yes); i++) {
        char text[128];
        (void)snprintf(text, sizeof text,
                       "name: x\nsteps:\n- inject: kill\n  nodes: a1\n  for: 1s\n  force: %s\n",
                       yes[i]);
        assert_int_equal(parse(text, s, &em), 0);
        assert_true(s->steps[0].force);
    }
    free(s);
}

static void test_mistake_is_named_with_its_line(void **state)
{
    static const struct {
        const char *text, *says;
    } rows[] = {
        {"", "f:1: "},
        {"- a\n", "f:1: "},
        {"steps:\n- wait: 1s\n  wait: 2s\n", "f:3: wait is already set on line 2"},
        {"steps:\n- wait: 1s\n---\nsteps:\n- wait: 2s\n", "f:3: the file must contain only one"},
        {"steps:\n- {inject: kill, nodes: a1, for: 10}\n", "f:2: `for` must be a duration"},
        {"name: x\n", "f:1: the scenario has no steps"},
        {"name: x\nstep:\n- wait: 1s\n", "f:2: unexpected \"step\""},
        {"name: x\nsteps:\n- inject: partition\n", "f:3: an inject step requires"},
        {"name: x\nsteps:\n- wait: soon\n", "f:3: wait must be a duration"},
        {"name: x\nsteps:\n- wait: 1s\n  clear: all\n", "f:3: a step must have exactly one of"},
        {"name: x\nsteps:\n- wait: 1s\n- expect: laeder within 1s\n", "did you mean leader"},
        {"name: x\nsteps:\n- expect: leader within\n", "f:3: "},
        {"name: x\nsteps:\n- leader: a1\n", "f:3: leader must be \"here\" or \"elsewhere\""},
        {"name: x\nsteps:\n- inject: kill\n  nodes: a1\n  for: 1s\n  force: maybe\n", "f:6: force"},
        {"name: x\nsteps:\n- stream: a1\n  for: 2s\n- stream: a2\n  for: 2s\n",
         "f:5: a scenario can have only one stream"},
        {"name: x\nsteps:\n- expect: streams survive\n",
         "f:3: \"streams survive\" requires an earlier"},
        {"name: x\nsteps: [[[[\n", "f:"},
        {"name: x\nsteps:\n-\twait: 1s\n", "f:3: YAML does not allow tabs"},
        {"name: x\nsteps:\n\t- wait: 1s\n", "f:3: YAML does not allow tabs"},
    };
    struct scenario *s = xcalloc(1, sizeof *s);
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct errmsg em = ERRMSG_INIT;
        assert_int_equal(parse(rows[i].text, s, &em), -ERR_INVALID);
        if (strstr(em.text, rows[i].says) == NULL) {
            fail_msg("row %zu: %s", i, em.text);
        }
    }
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_scenario_of_the_manual_is_one),
        cmocka_unit_test(test_steps_say_what_when_and_for_how_long),
        cmocka_unit_test(test_mistake_is_named_with_its_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
