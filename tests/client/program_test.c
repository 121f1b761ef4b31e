/* The system can load and run the real client, which is in the same folder as raptest. */
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/process/subprocess.h"
#include "package/build.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static void check_command(const char *command, bool succeeds, const char *expected)
{
    AUTO_BUF(output, 1u << 20);
    struct errmsg em = ERRMSG_INIT;
    char *self = os_self_path();
    char *rap = xasprintf("%.*s%s", (int)(os_path_name(self) - self), self,
                          OS_IS_WINDOWS ? "rap.exe" : "rap");
    const struct subprocess p = {.argv = (const char *[]){rap, command, NULL},
                                 .out = SUBPROCESS_CAPTURE,
                                 .err = SUBPROCESS_CAPTURE,
                                 .output = &output};
    const int status = subprocess_run(&p, &em);
    free(rap);
    free(self);
    if (status < 0) {
        fail_msg("%s", em.text);
    }
    if ((status == 0) != succeeds || strstr(buf_cstr(&output), expected) == NULL) {
        fail_msg("rap %s exited with status %d: %s", command, status, buf_cstr(&output));
    }
}

static void test_the_client_prints_its_version(void **state)
{
    (void)state;
    check_command("version", true, build_version());
}

static void test_a_new_user_is_told_to_log_in(void **state)
{
    (void)state;
    check_command("ls", false, "rap login");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_client_prints_its_version),
        cmocka_unit_test(test_a_new_user_is_told_to_log_in),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
