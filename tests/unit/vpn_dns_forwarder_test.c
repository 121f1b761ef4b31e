/* Which queries a full forwarder fails. The loop never runs before the end, so every forwarded query stays pending. */
#include "vpn/dns/forwarder.h"
#include "wire/dns.h"

#include <setjmp.h>

#include <cmocka.h>

#define ALL_MAX 24
#define HOST_MAX 12
#define UPSTREAM_MAX 8

struct scene {
    uv_loop_t loop;
    struct dns_forwarder *forwarder;
    unsigned failed[128], answered; /* by the letter of the name */
    uint16_t last_failed_id, next_id;
};

/* Each name is one letter, and has its own server. The name "l" is local. */
static bool route_by_letter(void *data, const struct dns_request *request, struct dns_route *ret)
{
    (void)data;
    ret->timeout_ms = 4000;
    if (request->name[0] == 'l') {
        ret->local_answer = 1;
    } else {
        dns_servers_add_ipv4(&ret->servers, 0x7f000000u | (uint8_t)request->name[0]);
    }
    return true;
}

static void count_response(void *data, const struct addr *client, struct blob response)
{
    struct scene *s = data;
    (void)client;
    if ((response.data[3] & 15) == DNS_SERVFAIL) {
        s->failed[response.data[DNS_HEADER_BYTES + 1]]++;
        s->last_failed_id = response.data[1];
    } else {
        s->answered++;
    }
}

static void submit(struct scene *s, unsigned host, char name, unsigned count)
{
    char text[32];
    struct addr client;
    (void)snprintf(text, sizeof text, "100.96.0.%u:5000", host);
    assert_int_equal(addr_parse(text, &client, NULL), 0);
    for (unsigned i = 0; i < count; i++) {
        const uint8_t query[] = {0, (uint8_t)s->next_id++, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0,
                                 1, (uint8_t)name,         0, 0, 1, 0, 1};
        dns_forwarder_submit(s->forwarder, &client, blob_of(query, sizeof query));
    }
}

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(uv_loop_init(&s->loop), 0);
    s->forwarder = dns_forwarder_new(
        &(struct dns_forwarder_config){.loop = &s->loop,
                                       .clients_max = ALL_MAX,
                                       .clients_per_host_max = HOST_MAX,
                                       .queries_per_upstream_max = UPSTREAM_MAX,
                                       .data = s,
                                       .route = route_by_letter,
                                       .respond = count_response});
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    dns_forwarder_free(s->forwarder);
    (void)uv_run(&s->loop, UV_RUN_DEFAULT);
    const int rc = uv_loop_close(&s->loop);
    free(s);
    return rc;
}

static void silent_servers_that_fill_a_hosts_share_leave_room_for_others(void **state)
{
    struct scene *s = *state;
    submit(s, 2, 'a', 20);
    assert_int_equal(s->failed['a'], 20 - UPSTREAM_MAX);
    submit(s, 2, 'b', 20);
    submit(s, 2, 'p', HOST_MAX / 3);
    submit(s, 2, 'a', 20);
    submit(s, 2, 'l', 1);
    assert_int_equal(s->failed['p'], 0);
    assert_int_equal(s->failed['a'] + s->failed['b'], 60 - 2 * HOST_MAX / 3);
    assert_int_equal(s->answered, 1);
}

static void hosts_that_fill_the_forwarder_leave_room_for_others(void **state)
{
    struct scene *s = *state;
    for (unsigned host = 2; host < 7; host++) {
        submit(s, host, 'a', 20);
    }
    submit(s, 9, 'p', ALL_MAX / 6);
    submit(s, 2, 'a', 20);
    assert_int_equal(s->failed['p'], 0);
    assert_int_equal(s->failed['a'], 120 - 5 * ALL_MAX / 6);
}

/* A recursive resolver is slow for a dead domain, and fast for all others. */
static void an_overdue_query_gives_way_to_a_new_one_for_the_same_server(void **state)
{
    struct scene *s = *state;
    submit(s, 2, 'p', UPSTREAM_MAX + 1);
    assert_int_equal(s->last_failed_id, UPSTREAM_MAX);
    s->loop.time += 1000;
    submit(s, 2, 'p', 1);
    assert_int_equal(s->last_failed_id, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(silent_servers_that_fill_a_hosts_share_leave_room_for_others),
        TEST(hosts_that_fill_the_forwarder_leave_room_for_others),
        TEST(an_overdue_query_gives_way_to_a_new_one_for_the_same_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
