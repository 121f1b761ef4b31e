#include "base/err.h"
#include "base/net/record_pipe.h"
#include "base/net/record_queue.h"
#include "base/os/socket.h"
#include "base/wake.h"

#include <setjmp.h>
#include <cmocka.h>

#define DELIVERY_MS 5000 /* On Windows, the sockets use TCP. */

static bool thread_is_notified(struct record_pipe *p, int wait_ms)
{
    struct pollfd socket = {.fd = (uv_os_sock_t)record_pipe_socket(p), .events = POLLIN};
    const bool notified = os_poll(&socket, 1, wait_ms) == 1;
    record_pipe_clear_socket(p);
    return notified;
}

static void test_records_arrive_in_order_before_the_end(void **state)
{
    struct record_pipe *p = record_pipe_new();
    uint8_t got[8];
    (void)state;
    assert_int_equal(record_pipe_receive(p, RECORD_END_THREAD, got, sizeof got), 0);
    record_pipe_send(p, RECORD_END_LOOP, blob_str("ab"), blob_str("c"));
    assert_true(thread_is_notified(p, DELIVERY_MS));
    record_pipe_send(p, RECORD_END_LOOP, blob_str(""), blob_str("0123456789"));
    assert_false(thread_is_notified(p, 0));
    record_pipe_close(p, RECORD_END_LOOP);
    assert_true(thread_is_notified(p, DELIVERY_MS) &&
                record_pipe_peer_closed(p, RECORD_END_THREAD));
    assert_int_equal(record_pipe_receive(p, RECORD_END_THREAD, got, sizeof got), 3);
    assert_memory_equal(got, "abc", 3);
    assert_int_equal(record_pipe_receive(p, RECORD_END_THREAD, got, sizeof got), sizeof got);
    assert_int_equal(record_pipe_receive(p, RECORD_END_THREAD, got, sizeof got), -ERR_CLOSED);
    record_pipe_close(p, RECORD_END_THREAD);
}

static void test_a_full_queue_drops_records_until_it_is_read(void **state)
{
    struct record_pipe *p = record_pipe_new();
    uint8_t record[1024 - RECORD_OVERHEAD_BYTES] = {0};
    (void)state;
    for (int round = 0; round < 2; round++) {
        size_t bytes = 0;
        for (size_t i = 0; i < 2 * RECORD_PIPE_BYTES / sizeof record; i++) {
            record_pipe_send(p, RECORD_END_THREAD, blob_str(""), blob_of(record, sizeof record));
        }
        while (record_pipe_receive(p, RECORD_END_LOOP, record, sizeof record) > 0) {
            bytes += RECORD_OVERHEAD_BYTES + sizeof record;
        }
        assert_int_equal(bytes, RECORD_PIPE_BYTES);
    }
    record_pipe_close(p, RECORD_END_THREAD);
    record_pipe_close(p, RECORD_END_LOOP);
}

/* Passes one record each millisecond, for a second. */
static size_t allowance_after(struct record_queue *q, uint64_t *now_ms, size_t len)
{
    static uint8_t record[50000];
    for (int i = 0; i < 1000; i++) {
        record_queue_put(q, blob_str(""), blob_of(record, len));
        assert_int_equal(record_queue_take(q, ++*now_ms, record, sizeof record), len);
    }
    return record_queue_allowance(q, *now_ms);
}

static void test_the_allowance_follows_the_readers_rate(void **state)
{
    struct record_queue q = {.bytes = 0};
    uint64_t now_ms = 123456;
    (void)state;
    assert_int_equal(allowance_after(&q, &now_ms, 20000), 20000 * RECORD_QUEUE_DELAY_MS);
    assert_int_equal(allowance_after(&q, &now_ms, 50000), RECORD_QUEUE_MAX_BYTES);
    assert_in_range(record_queue_allowance(&q, now_ms + 1000), 0, RECORD_PIPE_BYTES);
    assert_int_equal(allowance_after(&q, &now_ms, 500), 500 * RECORD_QUEUE_DELAY_MS);
}

static void test_a_queue_that_never_empties_keeps_its_records_intact(void **state)
{
    struct record_pipe *p = record_pipe_new();
    uint8_t pattern[2048], got[1024];
    (void)state;
    for (size_t i = 0; i < sizeof pattern; i++) {
        pattern[i] = (uint8_t)(i % 251);
    }
    record_pipe_send(p, RECORD_END_THREAD, blob_str(""), blob_of(pattern, 999));
    for (size_t i = 0; i < 5000; i++) {
        record_pipe_send(p, RECORD_END_THREAD, blob_str(""), blob_of(pattern + (i + 1) % 251, 999));
        assert_int_equal(record_pipe_receive(p, RECORD_END_LOOP, got, sizeof got), 999);
        assert_memory_equal(got, pattern + i % 251, 999);
    }
    record_pipe_close(p, RECORD_END_THREAD);
    record_pipe_close(p, RECORD_END_LOOP);
}

static void close_wake(struct wake *w)
{
    wake_close(w, NULL);
}

static void test_the_loop_learns_of_a_close_before_its_wake_was_set(void **state)
{
    struct record_pipe *p = record_pipe_new();
    uv_loop_t loop;
    struct wake wake;
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    wake_init(&wake, &loop, close_wake);
    record_pipe_close(p, RECORD_END_THREAD);
    record_pipe_set_wake(p, &wake);
    record_pipe_close(p, RECORD_END_LOOP);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(wake_is_closed(&wake));
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_records_arrive_in_order_before_the_end),
        cmocka_unit_test(test_a_full_queue_drops_records_until_it_is_read),
        cmocka_unit_test(test_the_allowance_follows_the_readers_rate),
        cmocka_unit_test(test_a_queue_that_never_empties_keeps_its_records_intact),
        cmocka_unit_test(test_the_loop_learns_of_a_close_before_its_wake_was_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
