/* How a process ends: after a crash, and without a reader of its output. Each case runs in a child. */
#include "base/clock.h"
#include "base/os/consumer.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static int wait_status_of(pid_t child)
{
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

static void test_a_stack_overflow_is_reported(void **state)
{
    (void)state;
    int ends[2];
    char text[256] = "";
    assert_int_equal(pipe(ends), 0);
    const pid_t child = fork();
    if (child == 0) {
        volatile char *below = __builtin_frame_address(0);
        (void)dup2(ends[1], STDERR_FILENO);
        (void)signal(SIGSEGV, SIG_DFL); /* cmocka has a handler */
        (void)setrlimit(RLIMIT_STACK, &(struct rlimit){1 << 20, 1 << 20});
        process_keep_memory_private();
        while (below != NULL) {
            below = __builtin_alloca(1024);
            *below = 0;
        }
        _exit(0);
    }
    close(ends[1]);
    const int status = wait_status_of(child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
    assert_true(read(ends[0], text, sizeof text - 1) > 0);
    assert_non_null(strstr(text, " signal=11"));
    close(ends[0]);
}

static void test_a_cancelled_watch_does_not_end_the_process(void **state)
{
    (void)state;
    const pid_t child = fork();
    if (child == 0) {
        int ends[2];
        CHECK(pipe(ends) == 0 && dup2(ends[1], STDOUT_FILENO) >= 0 && close(ends[0]) == 0);
        consumer_watch();
        while (!consumer_is_gone()) {
            clock_pause_ms(1);
        }
        consumer_unwatch();
        clock_pause_ms(CONSUMER_GRACE_MS * 3 / 2); /* The signal would come within this time. */
        _exit(0);
    }
    assert_int_equal(wait_status_of(child), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stack_overflow_is_reported),
        cmocka_unit_test(test_a_cancelled_watch_does_not_end_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
