/* A UNIX socket with a full queue must not be taken for one whose program has exited. macOS gives the same error for both. */
#include "base/os/local.h"
#include "base/os/network.h"
#include "lib/temp_dir.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#define WAIT_MS 20

static char folder[] = TEST_TEMP_DIR "/rap-local-XXXXXX";
static struct sockaddr_un at = {.sun_family = AF_UNIX};

static int create_folder(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    (void)snprintf(at.sun_path, sizeof at.sun_path, "%s/socket", folder);
    return 0;
}

static int remove_folder(void **state)
{
    (void)state;
    (void)unlink(at.sun_path);
    return rmdir(folder);
}

static void expect_results(int of_connect, int of_bind)
{
    uv_loop_t loop;
    uv_pipe_t pipe;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_pipe_init(&loop, &pipe, 0), 0);
    assert_int_equal(os_local_connect(&pipe, at.sun_path, 0), of_connect);
    assert_int_equal(os_local_connect(&pipe, at.sun_path, WAIT_MS), of_connect);
    assert_int_equal(os_unix_bind_private(&pipe, at.sun_path), of_bind);
    uv_close((uv_handle_t *)&pipe, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_a_full_queue_is_busy_and_a_closed_socket_is_stale(void **state)
{
    int waiting[16];
    size_t count = 0;
    (void)state;
    const int listener = os_socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(os_bind(listener, &at, sizeof at), 0);
    assert_int_equal(os_listen(listener, 2), 0);
    while (count < ARRAY_SIZE(waiting) &&
           (waiting[count] = os_local_open(at.sun_path, WAIT_MS)) >= 0) {
        count++;
    }
    expect_results(UV_EAGAIN, UV_EADDRINUSE);
    os_socket_close(listener);
    expect_results(UV_ECONNREFUSED, 0);
    while (count > 0) {
        close(waiting[--count]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_queue_is_busy_and_a_closed_socket_is_stale),
    };
    return cmocka_run_group_tests(tests, create_folder, remove_folder);
}
