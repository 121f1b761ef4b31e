#include "wire/http/websocket_bridge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/socket.h>
#include <unistd.h>

#define STREAM_BYTES 300000
#define ROUNDS_MAX 100000

/* ends[0] ── client ── server ── ends[1], over sockets whose small buffers split the frames. */
struct chain {
    int ends[2], plain[2], framed[2];
    struct websocket_bridge bridges[2];
    bool ended[2];
};

static void open_pair(int *a, int *b)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(setsockopt(pair[i], SOL_SOCKET, SO_SNDBUF, &(int){4096}, sizeof(int)), 0);
    }
    *a = pair[0];
    *b = pair[1];
}

static int open_chain(void **state)
{
    struct chain *c = xcalloc(1, sizeof *c);
    open_pair(&c->framed[0], &c->framed[1]);
    for (int i = 0; i < 2; i++) {
        open_pair(&c->ends[i], &c->plain[i]);
        bridge_init(&c->bridges[i], i == 0, bridge_socket(&c->framed[i]),
                    bridge_socket(&c->plain[i]), blob_str(""));
    }
    *state = c;
    return 0;
}

static int close_chain(void **state)
{
    struct chain *c = *state;
    for (int i = 0; i < 2; i++) {
        close(c->ends[i]);
        close(c->plain[i]);
        close(c->framed[i]);
    }
    free(c);
    return 0;
}

static void move_chain(struct chain *c)
{
    for (int i = 0; i < 2; i++) {
        c->ended[i] = c->ended[i] || bridge_move(&c->bridges[i]) == BRIDGE_ENDED;
    }
}

static size_t count_of(ssize_t n)
{
    return n > 0 ? (size_t)n : 0;
}

static void test_slow_readers_get_every_byte_in_both_directions_between_pings(void **state)
{
    static uint8_t stream[STREAM_BYTES];
    struct chain *c = *state;
    size_t sent[2] = {0}, received[2] = {0};
    for (size_t i = 0; i < sizeof stream; i++) {
        stream[i] = (uint8_t)(i % 251);
    }
    for (int round = 0; received[0] + received[1] < 2 * sizeof stream; round++) {
        uint8_t piece[777];
        const int i = round % 2;
        assert_true(round < ROUNDS_MAX);
        sent[i] += count_of(write(c->ends[i], stream + sent[i], sizeof stream - sent[i]));
        bridge_ping(&c->bridges[0]);
        move_chain(c);
        const size_t n = count_of(read(c->ends[i], piece, sizeof piece));
        assert_memory_equal(piece, stream + received[i], n);
        received[i] += n;
        assert_true(sent[1 - i] - received[i] < STREAM_BYTES / 3); /* the reader slows the writer */
    }
}

static void test_response_of_a_server_that_has_closed_arrives_before_the_end(void **state)
{
    struct chain *c = *state;
    char text[16] = "";
    assert_int_equal(write(c->ends[1], "refused", 7), 7);
    assert_int_equal(shutdown(c->ends[1], SHUT_RDWR), 0);
    assert_int_equal(write(c->ends[0], "body", 4), 4);
    move_chain(c);
    move_chain(c);
    assert_true(c->ended[0] && c->ended[1]);
    assert_int_equal(read(c->ends[0], text, sizeof text - 1), 7);
    assert_string_equal(text, "refused");
}

static void test_ping_is_answered_and_text_ends_the_bridge(void **state)
{
    struct chain *c = *state;
    char pong[8];
    assert_int_equal(write(c->framed[0], "\x89\x82\0\0\0\0hi", 8), 8);
    assert_int_equal(bridge_move(&c->bridges[1]), BRIDGE_BLOCKED);
    assert_int_equal(read(c->framed[0], pong, sizeof pong), 4);
    assert_memory_equal(pong, "\x8a\x02hi", 4);
    assert_int_equal(write(c->framed[0], "\x81\x82\0\0\0\0hi", 8), 8);
    assert_int_equal(bridge_move(&c->bridges[1]), BRIDGE_ENDED);
}

#define CHAIN_TEST(name) cmocka_unit_test_setup_teardown(name, open_chain, close_chain)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CHAIN_TEST(test_slow_readers_get_every_byte_in_both_directions_between_pings),
        CHAIN_TEST(test_response_of_a_server_that_has_closed_arrives_before_the_end),
        CHAIN_TEST(test_ping_is_answered_and_text_ends_the_bridge),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
