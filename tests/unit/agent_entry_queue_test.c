/* The entry node's queue for a client that does not read. */
#include "agent/access/entry_impl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>

static void ignore_close(void *data, int rc)
{
    (void)data;
    (void)rc;
}

static void test_full_queue_drops_data_and_reopens_after_the_client_has_read(void **state)
{
    static const struct frame_pipe_vtab vtab = {.closed = ignore_close};
    static uint8_t frame[DUCT_FRAME_MAX] = {'D'};
    static struct access a;
    const size_t share = 1 << 20, others = DUCT_BUDGET_BYTES - 2 * share;
    struct client c = {.a = &a, .state = CL_RELAYING, .login = "ana"};
    uv_loop_t loop;
    int fds[2];
    (void)state;
    a.entry_budget.bytes = others;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_pipe_init(&loop, &c.pipe.pipe, 0), 0);
    assert_int_equal(uv_pipe_open(&c.pipe.pipe, fds[0]), 0);
    frame_pipe_start(&c.pipe, &vtab, &c, ACCESS_FRAME_MAX);
    entry_queue_open(&c);
    while (!duct_charge_is_full(&c.queue)) {
        assert_int_equal(entry_queue_add(&c, blob_of(frame, sizeof frame)), 0);
        entry_queue_charge(&c);
    }
    for (const char *kind = "AE"; *kind != '\0'; kind++) { /* no data is missing before them */
        const size_t before = c.pipe.queued;
        assert_int_equal(entry_queue_add(&c, blob_of(kind, 1)), 0);
        assert_true(c.pipe.queued > before);
    }
    for (size_t sent = 0; sent < DUCT_WINDOW; sent += sizeof frame) {
        assert_int_equal(entry_queue_add(&c, blob_of(frame, sizeof frame)), 0);
    }
    const size_t queued = c.pipe.queued;
    assert_in_range(queued, share, share + DUCT_FIRST + ACCESS_FRAME_MAX);
    assert_false(entry_queue_must_reopen(&c));

    a.entry_budget
        .bytes -= others; /* data must not follow a gap, even when there is memory again */
    assert_int_equal(entry_queue_add(&c, blob_of(frame, 10)), 0);
    assert_int_equal(c.pipe.queued, queued);
    const size_t bye_bytes = duct_put_bye(-ERR_LEASE_ENDED, "revoked", frame);
    assert_int_equal(entry_queue_add(&c, blob_of(frame, bye_bytes)), 0);
    assert_true(c.pipe.queued > queued);

    while (read(fds[1], frame, sizeof frame) > 0) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    assert_true(entry_queue_must_reopen(&c));
    frame_pipe_close(&c.pipe);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    entry_queue_close(&c);
    assert_int_equal(a.entry_budget.bytes, 0);
    close(fds[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_full_queue_drops_data_and_reopens_after_the_client_has_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
