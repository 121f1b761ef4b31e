/* The HTTPS process divides the connections of the reverse proxy and of the HTTPS fallback among source addresses. */
#include "admin/server/carry.h"
#include "admin/server/web_proxy/gate.h"
#include "base/file.h"

#include <sys/socket.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define SHARE 1568

/* Returns the browser's end. */
static int connect_from(struct gate *proxy, const char *address)
{
    int pair[2];
    struct admin_guest guest = {.console = "https://rap.example.com/"};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(addr_parse(address, &guest.from, NULL), 0);
    guest.fd = pair[0];
    gate_take(proxy, &guest);
    return pair[1];
}

static void expect_answer(uv_loop_t *loop, int fd, const char *text)
{
    char answer[8192];
    ssize_t len;
    while ((len = read(fd, answer, sizeof answer - 1)) < 0) {
        (void)uv_run(loop, UV_RUN_ONCE);
    }
    answer[len] = '\0';
    assert_non_null(strstr(answer, text));
    assert_int_equal(close(fd), 0);
}

static void test_one_address_cannot_take_all_connections(void **state)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: wiki.apps.example.com\r\n"
                                  "Accept: text/html\r\n\r\n";
    static const struct http_daemon daemon;
    static int held[SHARE];
    struct share_status status;
    uv_loop_t loop;
    (void)state;
    file_allow_many();
    assert_int_equal(uv_loop_init(&loop), 0);
    struct gate *proxy = gate_new(&loop, &(struct http_config){.daemon = &daemon});
    for (size_t i = 0; i < SHARE; i++) {
        held[i] = connect_from(proxy, "192.0.2.7:5000");
    }
    const int refused = connect_from(proxy, "192.0.2.7:5000");
    gate_read_shares(proxy, &status);
    assert_int_equal(status.used, SHARE);
    assert_string_equal(status.name, "192.0.2.7");
    expect_answer(&loop, refused, "your address has used its share of the 2048 connections");

    const int neighbour = connect_from(proxy, "192.0.2.8:5000");
    assert_int_equal(write(neighbour, request, sizeof request - 1), sizeof request - 1);
    expect_answer(&loop, neighbour, "Location: https://rap.example.com/?open=wiki");

    for (size_t i = 0; i < SHARE; i++) {
        assert_int_equal(close(held[i]), 0);
    }
    while (status.used > 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
        gate_read_shares(proxy, &status);
    }
    gate_close(proxy);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static int open_no_relay(const struct addr *client)
{
    (void)client;
    return -ERR_IO;
}

static void close_socket(void *data)
{
    assert_int_equal(close(*(int *)data), 0);
}

static void test_one_ipv6_site_cannot_take_all_fallback_connections(void **state)
{
    static int sockets[CARRY_MAX];
    struct share_status status;
    struct addr from;
    uv_loop_t loop;
    size_t count = 0;
    (void)state;
    file_allow_many();
    assert_int_equal(uv_loop_init(&loop), 0);
    struct carry *fallback = carry_new(&loop, open_no_relay, &UUID_NIL);
    for (unsigned i = 0; i < 2 * CARRY_MAX; i++) {
        char text[ADDR_TEXT_MAX];
        (void)snprintf(text, sizeof text, "[2001:db8:1:%x::1]:5000", i);
        assert_int_equal(addr_parse(text, &from, NULL), 0);
        if (carry_has_room(fallback, &from)) {
            int *fd = &sockets[count++];
            *fd = socket(AF_UNIX, SOCK_STREAM, 0);
            carry_begin(fallback, *fd, blob_str(""), &from, fd, close_socket);
        }
    }
    assert_int_equal(count, 896);
    carry_read_shares(fallback, &status);
    assert_string_equal(status.name, "2001:db8:1::/48");
    assert_int_equal(addr_parse("[2001:db8:2::1]:5000", &from, NULL), 0);
    assert_true(carry_has_room(fallback, &from));

    carry_close(fallback);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    carry_read_shares(fallback, &status);
    assert_int_equal(status.used, 0);
    carry_free(fallback);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_address_cannot_take_all_connections),
        cmocka_unit_test(test_one_ipv6_site_cannot_take_all_fallback_connections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
