/* The reverse proxy divides its connections among source addresses until a request shows the user. */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_address_cannot_take_all_connections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
