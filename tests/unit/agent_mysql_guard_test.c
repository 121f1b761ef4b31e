/* What reaches the server on an unrecorded MySQL connection. Short messages arrive byte by byte, with a restart of the node wherever
 * one is possible. */
#include "agent/observer/mysql_guard.h"
#include "lib/mysql_script.h"

#include <setjmp.h>
#include <cmocka.h>

#define OK "\0\0\0\2\0\0\0"
#define TO_ROOT "\x11root\0\0\0"

static struct mysql_guard *guard;
static struct buf waiting = {.max = SIZE_MAX}, server = {.max = SIZE_MAX};

static int end_connection(void **state)
{
    (void)state;
    if (guard != NULL) {
        mysql_guard_free(guard);
    }
    buf_fini(&waiting);
    buf_fini(&server);
    return 0;
}

static void begin(uint64_t capabilities)
{
    end_connection(NULL);
    guard = mysql_guard_new(&(struct mysql_guard_login){
        .capabilities = capabilities, .account = blob_str("app"), .client_user = blob_str("ana")});
}

static void forward_and_restart(void)
{
    AUTO_BUF(saved, SIZE_MAX);
    struct mysql_guard_step step;
    do {
        step = mysql_guard_next(guard, buf_blob(&waiting));
        if (mysql_guard_refusal(guard) != NULL) {
            return;
        }
        buf_add(&server, waiting.data, step.passed);
        buf_add(&server, step.to_server.data, step.to_server.len);
        waiting.len -= step.passed + step.dropped;
        memmove(waiting.data, waiting.data + step.passed + step.dropped, waiting.len);
    } while (step.passed + step.dropped + step.to_server.len > 0);
    if (mysql_guard_save(guard, &saved) == 0) {
        mysql_guard_free(guard);
        guard = mysql_guard_restore(buf_blob(&saved));
    }
}

/* Returns whether a server's message goes to the client. */
static bool send_message(bool is_client, unsigned sequence, struct blob message)
{
    AUTO_BUF(packets, SIZE_MAX);
    bool is_for_client = false;
    buf_clear(&server);
    mysql_script_put(&packets, sequence, message);
    for (struct cursor c = {.rest = buf_blob(&packets)}; c.rest.len > 0;) {
        const struct blob piece = cursor_take(&c, c.rest.len > 64 ? c.rest.len - 64 : 1);
        if (is_client) {
            buf_add(&waiting, piece.data, piece.len);
        } else {
            is_for_client = mysql_guard_from_server(guard, piece);
        }
        forward_and_restart();
    }
    return is_for_client;
}

#define CLIENT(sequence, literal) send_message(true, sequence, BYTES(literal))
#define SERVER(sequence, literal) send_message(false, sequence, BYTES(literal))

static void expect_payload(struct blob payload)
{
    assert_int_equal(server.len, MYSQL_HEADER_BYTES + payload.len);
    assert_memory_equal(server.data + MYSQL_HEADER_BYTES, payload.data, payload.len);
}

static void expect_refusal(const char *words)
{
    const char *refusal = mysql_guard_refusal(guard);
    assert_true(refusal != NULL && strstr(refusal, words) != NULL);
    assert_int_equal(server.len, 0);
}

static void test_the_same_user_resets_the_connection_after_earlier_commands(void **state)
{
    (void)state;
    begin(CLIENT_QUERY_ATTRIBUTES);
    CLIENT(0, "\x0e"), CLIENT(0, "\21ana\0\2pwshop\0\x08\0"), CLIENT(0, "\1");
    assert_true(SERVER(1, OK));
    expect_payload(BYTES("\x1f"));
    assert_false(SERVER(1, OK));
    expect_payload(BYTES(
        "\3\0\1SET character_set_client = 8, character_set_results = 8, collation_connection = 8"));
    assert_false(SERVER(1, OK));
    assert_true(blob_equal(buf_blob(&server), BYTES("\5\0\0\0\2shop\1\0\0\0\1")));
    assert_true(SERVER(1, OK));

    begin(0);
    CLIENT(0, "\21app\0\0\0"), SERVER(1, "\xff\x17\x04#08S01Unknown command");
    expect_refusal("cannot reset");
}

static void test_only_the_first_packet_of_a_command_can_change_the_user(void **state)
{
    AUTO_BUF(data, SIZE_MAX);
    (void)state;
    begin(CLIENT_LOCAL_FILES);
    memset(buf_grow(&data, MYSQL_PAYLOAD_MAX + 9), COM_CHANGE_USER, MYSQL_PAYLOAD_MAX + 9);
    data.data[0] = 0x18; /* COM_STMT_SEND_LONG_DATA */
    send_message(true, 0, buf_blob(&data));
    assert_int_equal(server.len, data.len + 2 * MYSQL_HEADER_BYTES);
    CLIENT(0, "\3load data"), SERVER(1, "\xfbrows");
    for (unsigned sequence = 2; sequence < 300; sequence++) {
        CLIENT(sequence, TO_ROOT);
        expect_payload(BYTES(TO_ROOT));
    }
    CLIENT(300, ""), SERVER(301, OK), CLIENT(0, TO_ROOT);
    expect_refusal("another database user");
}

static void test_a_command_waits_while_the_server_could_request_a_file(void **state)
{
    (void)state;
    begin(CLIENT_LOCAL_FILES);
    CLIENT(0, "\3call p"), CLIENT(0, "\3load data");
    assert_int_equal(server.len, 0);
    SERVER(1, OK);
    expect_payload(BYTES("\3load data"));
    CLIENT(0, "\x0e\0\0\0" TO_ROOT), SERVER(1, "\xfbrows");
    expect_refusal("commands from files");

    begin(CLIENT_LOCAL_FILES);
    CLIENT(0, "\3load xml"), SERVER(254, "\xfbrows"), CLIENT(255, "<row>"), CLIENT(0, TO_ROOT);
    expect_refusal("control character");
}

static void test_a_gap_does_not_end_the_checks(void **state)
{
    (void)state;
    begin(0);
    CLIENT(0, "\x12"), SERVER(1, "\0event"), CLIENT(0, "\3do 1");
    expect_payload(BYTES("\3do 1"));
    CLIENT(0, TO_ROOT);
    expect_refusal("another database user");
    assert_true(mysql_guard_is_busy(guard));

    begin(CLIENT_LOCAL_FILES);
    CLIENT(0, "\x12"); /* COM_BINLOG_DUMP */
    expect_payload(BYTES("\x12"));
    CLIENT(0, "\3load data");
    expect_refusal("commands from files");

    begin(0);
    CLIENT(7, "\x08\0\0\0" TO_ROOT);
    expect_refusal("out of order");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_same_user_resets_the_connection_after_earlier_commands),
        cmocka_unit_test(test_only_the_first_packet_of_a_command_can_change_the_user),
        cmocka_unit_test(test_a_command_waits_while_the_server_could_request_a_file),
        cmocka_unit_test(test_a_gap_does_not_end_the_checks),
    };
    return cmocka_run_group_tests(tests, NULL, end_connection);
}
