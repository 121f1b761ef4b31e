#include "wire/http/websocket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct websocket_reader r;
static enum websocket_kind kind;
static struct blob m;
static size_t used;

static int given(const char *bytes, size_t len)
{
    return websocket_read(&r, blob_of(bytes, len), &used, &kind, &m);
}
#define GIVEN(text) given(text, sizeof(text) - 1)

/* RFC 6455, section 5.7. */
static void test_examples_of_the_standard_are_read(void **state)
{
    (void)state;
    websocket_reader_init(&r, true);
    assert_int_equal(GIVEN("\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"), 1);
    assert_int_equal(kind, WEBSOCKET_TEXT);
    assert_true(blob_equal(m, blob_str("Hello")));
    websocket_reader_init(&r, false);
    assert_int_equal(GIVEN("\x01\x03\x48\x65\x6c\x80\x02\x6c\x6f"), 1);
    assert_int_equal(kind, WEBSOCKET_TEXT);
    assert_true(blob_equal(m, blob_str("Hello")));
}

static void test_ping_between_the_parts_of_a_message_harms_it_not(void **state)
{
    (void)state;
    static const char bytes[] = "\x02\x01"
                                "a\x89\x01p\x80\x01"
                                "b";
    websocket_reader_init(&r, false);
    assert_int_equal(given(bytes, sizeof bytes - 1), 1);
    assert_int_equal(kind, WEBSOCKET_PING);
    assert_int_equal(given(bytes + used, sizeof bytes - 1 - used), 1);
    assert_int_equal(kind, WEBSOCKET_BINARY);
    assert_true(blob_equal(m, blob_str("ab")));
}

static void test_what_no_peer_may_send_is_refused(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t len;
        bool masked;
        int rc;
    } cases[] = {
        {"\x82\x01", 2, true, -ERR_MALFORMED},          /* no mask */
        {"\x82\x81", 2, false, -ERR_MALFORMED},         /* a mask */
        {"\xc2\x00", 2, false, -ERR_MALFORMED},         /* a bit of an extension */
        {"\x83\x00", 2, false, -ERR_MALFORMED},         /* an unknown kind */
        {"\x80\x00", 2, false, -ERR_MALFORMED},         /* goes on with nothing */
        {"\x09\x00", 2, false, -ERR_MALFORMED},         /* a ping in parts */
        {"\x89\x7e\x00\x7e", 4, false, -ERR_MALFORMED}, /* a long ping */
        {"\x82\x7f\x00\x00\x00\x00\x00\x01\x00\x01", 10, false, -ERR_TOO_LARGE},
        {"\x82\x7f\xff\xff\xff\xff\xff\xff\xff\xff", 10, false, -ERR_TOO_LARGE},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        websocket_reader_init(&r, cases[i].masked);
        assert_int_equal(given(cases[i].bytes, cases[i].len), cases[i].rc);
    }
}

static void test_what_is_written_reads_the_same_in_any_pieces(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, 125, 126, 65535, WEBSOCKET_MESSAGE_MAX};
    static uint8_t room[WEBSOCKET_HEAD_MAX + WEBSOCKET_MESSAGE_MAX];
    static const uint8_t mask[4] = {1, 2, 3, 4};
    for (size_t i = 0; i < 2 * ARRAY_SIZE(sizes); i++) {
        size_t len = sizes[i / 2];
        uint8_t *payload = room + WEBSOCKET_HEAD_MAX;
        for (size_t k = 0; k < len; k++) {
            payload[k] = (uint8_t)(k * 7);
        }
        uint8_t *at = websocket_frame(WEBSOCKET_BINARY, i % 2 == 0 ? mask : NULL, payload, len);
        websocket_reader_init(&r, i % 2 == 0);
        int rc = 0;
        for (; rc == 0 && at < payload + len; at += used) {
            size_t left = (size_t)(payload + len - at);
            rc = websocket_read(&r, blob_of(at, left < 997 ? left : 997), &used, &kind, &m);
        }
        assert_int_equal(rc, 1);
        assert_int_equal(m.len, len);
        for (size_t k = 0; k < len; k++) {
            assert_int_equal(m.data[k], (uint8_t)(k * 7));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples_of_the_standard_are_read),
        cmocka_unit_test(test_ping_between_the_parts_of_a_message_harms_it_not),
        cmocka_unit_test(test_what_no_peer_may_send_is_refused),
        cmocka_unit_test(test_what_is_written_reads_the_same_in_any_pieces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
