/* A suite with the fault that the variable PLANTED_FAULT specifies, for the tests of the runner. No archive contains it. */
#include "base/file.h"
#include "base/os/files.h"

#include <uv.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static bool is_planted(const char *fault)
{
    const char *planted = getenv("PLANTED_FAULT");
    return planted != NULL && strcmp(planted, fault) == 0;
}

static void test_that_leaves_files_behind(void **state)
{
    char *folders[] = {os_config_dir(), os_data_dir(), os_home_dir(), xstrdup(".")};
    (void)state;
    assert_null(getenv("RAP_HOME"));
    for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
        char *path = path_join(folders[i], "litter");
        assert_int_equal(file_mkdirs(folders[i], NULL), 0);
        assert_int_equal(file_write_atomic(path, blob_str("x"), 0600, NULL), 0);
        free(path);
        free(folders[i]);
    }
}

static int set_up(void **state)
{
    (void)state;
    return is_planted("fixture") ? -1 : 0;
}

static void test_with_the_fault(void **state)
{
    (void)state;
    assert_false(is_planted("failure"));
    if (is_planted("crash")) {
        abort();
    }
    if (is_planted("exit")) {
        exit(EXIT_SUCCESS);
    }
    if (is_planted("skip")) {
        skip();
    }
    while (is_planted("hang")) {
        uv_sleep(1000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_that_leaves_files_behind),
        cmocka_unit_test_setup(test_with_the_fault, set_up),
    };
    const int failed = is_planted("no tests") ? 0 : cmocka_run_group_tests(tests, NULL, NULL);
    if (is_planted("late crash")) {
        abort();
    }
    return failed;
}
