#include "fuzz/dns/forwarding.h"

#include "fuzz/support/clock/clock.h"
#include "fuzz/support/mock_socket.h"
#include "fuzz/support/script.h"
#include "fuzz/support/seed.h"
#include "fuzz/support/wrap.h"
#include "vpn/dns/forwarder.h"
#include "vpn/dns/socket.h"
#include "wire/dns.h"

#define CLIENT_COUNT 4
#define SOCKET_COUNT 16 /* The clients come first, and then the servers in the order of dialling. */
#define TURNS_PER_STEP 4
#define SERVER(n) (CLIENT_COUNT + (n))

/* The argument is the number of a socket, or of seconds. */
enum action { SEND_UDP_QUERY, CONNECT, SEND, CLOSE, WAIT, ACTION_COUNT };

WRAPPED(socket);
WRAPPED(connect);

static uv_loop_t loop;
static struct mock_socket sockets[SOCKET_COUNT];
static unsigned dialled;

int __wrap_socket(int family, int type, int protocol)
{
    (void)family, (void)protocol;
    return mock_socket_pair(&sockets[SERVER(dialled++ % (SOCKET_COUNT - CLIENT_COUNT))], type);
}

int __wrap_connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
    (void)fd, (void)address, (void)len;
    return 0;
}

static struct addr host_address(unsigned host)
{
    char text[ADDR_TEXT_MAX];
    struct addr address;
    (void)snprintf(text, sizeof text, "192.0.2.%u:53", host + 1);
    CHECK(addr_parse(text, &address, NULL) == 0);
    return address;
}

static bool choose_route(void *data, const struct dns_request *request, struct dns_route *ret)
{
    (void)data;
    if (dns_name_has_suffix(request->name, "rap")) {
        return false;
    }
    ret->servers = (struct dns_servers){2, {host_address(SERVER(0)), host_address(SERVER(1))}};
    ret->timeout_ms = 4000;
    return true;
}

static void observe_response(void *data, const struct addr *client, struct blob response)
{
    (void)data, (void)client;
    if (response.len >= DNS_HEADER_BYTES) {
        fuzz_observe("rcode %d", response.data[3] & 15);
    }
    fuzz_observe_bytes("udp", response);
}

static void run_turns(void)
{
    struct blob bytes;
    for (int i = 0; i < TURNS_PER_STEP; i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    for (size_t i = 0; i < SOCKET_COUNT; i++) {
        if (mock_socket_receive(&sockets[i], &bytes)) {
            fuzz_observe_bytes(i < CLIENT_COUNT ? "client" : "server", bytes);
        }
    }
}

static void run_step(void *data, const struct script_step *step)
{
    const unsigned client = step->argument % CLIENT_COUNT;
    const struct addr from = host_address(client);
    switch ((enum action)step->action) {
        case SEND_UDP_QUERY:
            dns_forwarder_submit(data, &from, step->payload);
            break;
        case CONNECT:
            dns_forwarder_adopt(data, mock_socket_pair(&sockets[client], SOCK_STREAM), &from);
            break;
        case SEND:
            mock_socket_send(&sockets[step->argument % SOCKET_COUNT], step->payload);
            break;
        case CLOSE:
            mock_socket_close(&sockets[step->argument % SOCKET_COUNT]);
            break;
        case WAIT:
            virtual_clock_advance_ms(step->argument * 1000ULL);
            break;
        case ACTION_COUNT:
            break;
    }
    run_turns();
}

void forwarding_run(struct blob script)
{
    const struct dns_forwarder_config config = {.loop = &loop,
                                                .clients_max = 4,
                                                .clients_per_host_max = 3,
                                                .queries_per_upstream_max = 3,
                                                .route = choose_route,
                                                .respond = observe_response};
    static bool has_loop;
    virtual_clock_reset();
    CHECK(has_loop || uv_loop_init(&loop) == 0);
    has_loop = true;
    uv_update_time(&loop);
    dialled = 0;
    struct dns_forwarder *forwarder = dns_forwarder_new(&config);
    script_run(script, ACTION_COUNT, run_step, forwarder);
    dns_forwarder_free(forwarder);
    CHECK(uv_run(&loop, UV_RUN_NOWAIT) == 0);
    for (size_t i = 0; i < SOCKET_COUNT; i++) {
        mock_socket_close(&sockets[i]);
    }
}

/* --- seeds --- */

static struct buf seed = {.max = SIZE_MAX};

static void act(enum action action, uint8_t argument)
{
    script_add(&seed, (uint8_t)action, argument, blob_of(NULL, 0));
}

/* The result is valid until the next call. */
static struct blob query_for(const char *name)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    return blob_of(out, dns_build_query(7, name, out));
}

static struct blob response_for(const char *name, enum dns_rcode rcode)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    const struct blob message = query_for(name);
    struct dns_query query;
    CHECK(dns_parse_query(message.data, message.len, &query));
    return blob_of(out, dns_build_response(message.data, &query, rcode, 0, out));
}

static void send_frame_in_two_parts(uint8_t from, struct blob message)
{
    AUTO_BUF(frame, DNS_FRAME_MAX_BYTES);
    dns_frame_add(&frame, message);
    script_add(&seed, SEND, from, blob_of(frame.data, 1));
    script_add(&seed, SEND, from, blob_of(frame.data + 1, frame.len - 1));
}

static void finish(const char *name, const char *expected)
{
    fuzz_seed(name, buf_blob(&seed), expected);
    buf_fini(&seed);
}

void fuzz_generate_seeds(void)
{
    script_add(&seed, SEND_UDP_QUERY, 0, query_for("a.example"));
    script_add(&seed, SEND, SERVER(0), response_for("a.example", DNS_SERVFAIL));
    script_add(&seed, SEND, SERVER(1), response_for("a.example", DNS_NOERROR));
    script_add(&seed, SEND_UDP_QUERY, 0, query_for("b.rap"));
    script_add(&seed, SEND_UDP_QUERY, 0, query_for("c.example"));
    act(WAIT, 5);
    finish("udp", "server|server|rcode 0|a.example|rcode 3|b.rap|rcode 2|c.example");

    act(CONNECT, 0);
    send_frame_in_two_parts(0, query_for("a.example"));
    act(CLOSE, SERVER(0));
    send_frame_in_two_parts(SERVER(1), response_for("b.example", DNS_NOERROR));
    act(WAIT, 200);
    finish("tcp", "server|a.example|server|client|b.example");

    act(CONNECT, 2);
    for (uint8_t i = 0; i < 6; i++) {
        script_add(&seed, SEND_UDP_QUERY, i / 4, query_for("a.example"));
    }
    finish("full", "rcode 2|rcode 2");
}
