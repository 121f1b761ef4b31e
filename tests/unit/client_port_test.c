/* A loopback listener beside a local server. The systems have different bind rules, and the outcome must be safe under each. */
#include "base/net/addr.h"
#include "base/os/network.h"
#include "client/tunnel/port.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uv_loop_t loop;
static struct port port;
static unsigned accepted, refusals;

static void free_client(uv_handle_t *client)
{
    free(client);
}

static void on_client(void *data, uv_stream_t *client)
{
    (void)data;
    accepted++;
    uv_close((uv_handle_t *)client, free_client);
}

static void on_refused(void *data, const char *text)
{
    (void)data;
    assert_non_null(strstr(text, "another program"));
    refusals++;
}

static int open_loop(void **state)
{
    (void)state;
    accepted = refusals = 0;
    return uv_loop_init(&loop);
}

static void close_port(void)
{
    port_close(&port);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
}

static int close_loop(void **state)
{
    (void)state;
    close_port();
    return uv_loop_close(&loop);
}

static struct addr parsed(const char *text)
{
    struct addr a;
    assert_int_equal(addr_parse(text, &a, NULL), 0);
    return a;
}

static uint16_t listening_port(void)
{
    const struct addr at = parsed(port.text);
    return addr_port(&at);
}

/* Listens with the options of a usual server, and stores the port. Returns -1 if the system refuses the address. */
static int start_server(const char *address, uint16_t *number)
{
    struct addr at = parsed(address);
    const int fd = os_socket(at.ss.ss_family, SOCK_STREAM, 0);
    if (fd < 0) {
        skip(); /* no IPv6 */
    }
    addr_set_port(&at, *number);
    (void)os_setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){!OS_IS_WINDOWS}, sizeof(int));
    (void)os_setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
    if (os_bind(fd, &at.ss, at.len) != 0 || os_listen(fd, 1) != 0) {
        assert_true(errno == EADDRINUSE || errno == EACCES);
        os_socket_close(fd);
        return -1;
    }
    assert_int_equal(os_getsockname(fd, &at.ss, &at.len), 0);
    *number = addr_port(&at);
    return fd;
}

static bool accepts_connection(void)
{
    const struct addr to = parsed(port.text);
    const unsigned accepted_before = accepted, refusals_before = refusals;
    const int fd = os_socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(os_connect(fd, &to.ss, to.len), 0);
    assert_int_equal(os_send(fd, "x", 1), 1);
    while (accepted == accepted_before && refusals == refusals_before) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    os_socket_close(fd);
    return accepted > accepted_before;
}

static void test_the_port_of_a_server_is_in_use(void **state)
{
    static const uint8_t key[64];
    struct port_wish wish = {.person = key};
    const int server = start_server(*state, &wish.port);
    assert_true(server >= 0);
    assert_int_equal(port_listen(&port, &loop, wish.port, on_client, NULL, NULL), -ERR_BUSY);
    close_port();
    assert_int_equal(port_listen_near(&port, &loop, &wish, on_client, NULL, NULL), 0);
    assert_int_not_equal(listening_port(), wish.port);
    os_socket_close(server);
}

/* Either the system refuses the server, or the listener refuses the server's clients. */
static void test_a_later_server_loses_no_client_to_the_resource(void **state)
{
    assert_int_equal(port_listen(&port, &loop, 0, on_client, NULL, NULL), 0);
    port.refused = on_refused;
    uint16_t number = listening_port();
    const int server = start_server(*state, &number);
    if (server >= 0) {
        assert_false(accepts_connection());
        os_socket_close(server);
    }
    assert_true(accepts_connection());
}

#define WITH_SERVER(test, address) {#test " " address, test, open_loop, close_loop, (char[]){address ":0"}}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_SERVER(test_the_port_of_a_server_is_in_use, "127.0.0.1"),
        WITH_SERVER(test_the_port_of_a_server_is_in_use, "0.0.0.0"),
        WITH_SERVER(test_the_port_of_a_server_is_in_use, "[::]"),
        WITH_SERVER(test_a_later_server_loses_no_client_to_the_resource, "127.0.0.1"),
        WITH_SERVER(test_a_later_server_loses_no_client_to_the_resource, "0.0.0.0"),
        WITH_SERVER(test_a_later_server_loses_no_client_to_the_resource, "[::]"),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
