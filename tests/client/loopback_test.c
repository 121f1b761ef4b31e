/* QUIC sessions between a client, a relay and a server, on this system's own sockets and clocks.
 * Nothing listens on a wildcard address, for which a firewall would ask the user. */
#include "lib/fabric_relays.h"

#include <setjmp.h>
#include <cmocka.h>

#define FRAMES 16 /* of 64 KiB, each compared after its echo */

/* A client's real socket has both families, so it sees IPv4 peers at mapped addresses. */
#define DUAL_STACK "[::ffff:127.0.0.1]:0"
#define IPV4 "127.0.0.1:0"
#define IPV6 "[::1]:0"

struct scene {
    struct relay_world *w;
    struct relay_node *client, *relay, *server;
    struct transfer transfer;
    struct echo_end echo;
};

static int set_up(void **state)
{
    struct scene *s = *state = xcalloc(1, sizeof *s);
    s->w = relay_world_new();
    return 0;
}

static int tear_down(void **state)
{
    struct scene *s = *state;
    relay_world_free(s->w);
    free(s);
    return 0;
}

static void skip_without_ipv6(void)
{
    uv_interface_address_t *addresses;
    int count;
    bool found = false;
    assert_int_equal(uv_interface_addresses(&addresses, &count), 0);
    for (int i = 0; i < count; i++) {
        found |= addresses[i].is_internal && addresses[i].address.address6.sin6_family == AF_INET6;
    }
    uv_free_interface_addresses(addresses, count);
    if (!found) {
        skip();
    }
}

static struct relay_node *add_node(struct scene *s, const char *listen, bool relays)
{
    s->w->listen = listen;
    struct relay_node *node = relay_world_add(s->w, relays);
    fabric_local_addr(node->n->f, &node->n->addr);
    endpoint_unmap(&node->n->addr);
    return node;
}

static void add_ends(struct scene *s, const char *client_listens, const char *server_listens)
{
    s->server = add_node(s, server_listens, false);
    s->client = add_node(s, client_listens, false);
}

static void add_relay(struct scene *s, const char *listen)
{
    s->relay = add_node(s, listen, true);
    relay_world_link(s->client, s->relay);
    relay_world_link(s->server, s->relay);
    relay_world_route(s->client, s->server, s->relay);
    relay_world_route(s->server, s->client, s->relay);
    relay_world_settle(s->w);
}

static void cut_direct_path(struct scene *s)
{
    relay_world_cut(s->client, s->server);
    relay_world_cut(s->server, s->client);
}

static bool is_relayed(void *scene)
{
    struct scene *s = scene;
    const struct relay_found session = relay_session_to(s->client, s->server);
    assert_int_not_equal(session.count, 0);
    return session.info.relayed;
}

static bool is_direct(void *scene)
{
    return !is_relayed(scene);
}

static void echo_bulk_data(struct scene *s)
{
    transfer_start(&s->transfer, s->client, s->server);
    transfer_run(s->w, &s->transfer, FRAMES);
    fabric_stream_close(s->transfer.s);
}

static void check_direct(struct scene *s, const char *client_listens, const char *others_listen)
{
    add_ends(s, client_listens, others_listen);
    fabric_world_introduce(s->client->n, s->server->n);
    echo_bulk_data(s);
    assert_true(is_direct(s));
}

static void check_relayed(struct scene *s, const char *client_listens, const char *others_listen)
{
    add_ends(s, client_listens, others_listen);
    add_relay(s, others_listen);
    cut_direct_path(s);
    echo_bulk_data(s);
    assert_true(is_relayed(s));
    assert_int_not_equal(relay_counters(s->relay).forwarded, 0);
}

static void test_a_direct_session_carries_data_over_ipv4(void **state)
{
    check_direct(*state, IPV4, IPV4);
}

static void test_a_direct_session_carries_data_over_ipv6(void **state)
{
    skip_without_ipv6();
    check_direct(*state, IPV6, IPV6);
}

static void test_a_direct_session_carries_data_from_a_dual_stack_socket(void **state)
{
    skip_without_ipv6();
    check_direct(*state, DUAL_STACK, IPV4);
}

static void test_a_relayed_session_carries_data_over_ipv4(void **state)
{
    check_relayed(*state, IPV4, IPV4);
}

static void test_a_relayed_session_carries_data_over_ipv6(void **state)
{
    skip_without_ipv6();
    check_relayed(*state, IPV6, IPV6);
}

static void test_a_relayed_session_carries_data_from_a_dual_stack_socket(void **state)
{
    skip_without_ipv6();
    check_relayed(*state, DUAL_STACK, IPV4);
}

static void wait_for_echo(struct scene *s)
{
    fabric_world_run(&s->w->e.w, echo_ended, &s->echo);
    assert_false(s->echo.closed);
    s->echo.got = 0;
}

static void echo_again(struct scene *s)
{
    assert_int_equal(fabric_stream_send(s->echo.s, blob_str("again")), 0);
    wait_for_echo(s);
}

static void test_a_stream_moves_to_a_relay_and_back(void **state)
{
    struct scene *s = *state;
    add_ends(s, IPV4, IPV4);
    fabric_world_introduce(s->client->n, s->server->n);
    echo_open(&s->echo, s->client->n, s->server->n);
    wait_for_echo(s);

    add_relay(s, IPV4);
    cut_direct_path(s);
    echo_again(s);
    assert_true(is_relayed(s));

    relay_world_mend(s->w);
    fabric_world_run(&s->w->e.w, is_direct, s);
    echo_again(s);
    fabric_stream_close(s->echo.s);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_a_direct_session_carries_data_over_ipv4),
        T(test_a_direct_session_carries_data_over_ipv6),
        T(test_a_direct_session_carries_data_from_a_dual_stack_socket),
        T(test_a_relayed_session_carries_data_over_ipv4),
        T(test_a_relayed_session_carries_data_over_ipv6),
        T(test_a_relayed_session_carries_data_from_a_dual_stack_socket),
        T(test_a_stream_moves_to_a_relay_and_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
