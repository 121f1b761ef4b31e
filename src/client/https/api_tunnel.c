/* A socket pair would be simpler than a listener, but libcurl 7.88 ignores CURL_SOCKOPT_ALREADY_CONNECTED. */
#include "client/https/api_tunnel.h"

#include "base/os/socket.h"
#include "base/text.h"
#include "base/thread.h"
#include "client/https/carrier_dial.h"
#include "wire/http/carrier.h"
#include "wire/http/websocket_bridge.h"

struct api_tunnel {
    struct carrier carrier; /* its pipe carries nothing, and only cancels the thread */
    int listener, local;
    struct addr caller;
    struct websocket_bridge bridge;
};

static ssize_t tls_result(CURLcode code, size_t n)
{
    if (code == CURLE_AGAIN) {
        return 0;
    }
    return code == CURLE_OK && n > 0 ? (ssize_t)n : -ERR_CLOSED;
}

static ssize_t tls_receive(void *curl, uint8_t *out, size_t max)
{
    size_t n = 0;
    const CURLcode code = curl_easy_recv(curl, out, max, &n);
    return tls_result(code, n);
}

static ssize_t tls_send(void *curl, struct blob bytes)
{
    size_t n = 0;
    const CURLcode code = curl_easy_send(curl, bytes.data, bytes.len, &n);
    return tls_result(code, n);
}

static bool is_cancelled(const struct api_tunnel *t)
{
    return record_pipe_peer_closed(t->carrier.pipe, RECORD_END_THREAD);
}

static struct pollfd poll_readable(int fd)
{
    return (struct pollfd){.fd = (curl_socket_t)fd, .events = POLLIN};
}

/* A socket without events is left out, because its hangup would end every wait. */
static struct pollfd poll_side(int fd, struct blob from_it, struct blob to_it)
{
    const short events = (short)((from_it.len == 0 ? POLLIN : 0) | (to_it.len > 0 ? POLLOUT : 0));
    return (struct pollfd){.fd = events == 0 ? CURL_SOCKET_BAD : (curl_socket_t)fd,
                           .events = events};
}

static void carry_api(void *data, const struct carrier_link *link)
{
    struct api_tunnel *t = data;
    struct websocket_bridge *b = &t->bridge;
    const struct bridge_side tls = {.data = link->curl, .receive = tls_receive, .send = tls_send};
    bridge_init(b, true, tls, bridge_socket(&t->local), carrier_link_rest(link));
    for (enum bridge_state state; (state = bridge_move(b)) != BRIDGE_ENDED && !is_cancelled(t);) {
        struct pollfd p[] = {poll_side(link->tcp, b->to_plain, b->to_framed),
                             poll_side(t->local, b->to_framed, b->to_plain),
                             poll_readable(record_pipe_socket(link->pipe))};
        if (state == BRIDGE_BLOCKED && os_poll(p, ARRAY_SIZE(p), CARRIER_PING_MS) == 0) {
            bridge_ping(b);
        }
    }
}

/* Another local user must not get a connection through this user's proxy. Returns -1 on failure. */
static int accept_caller(const struct api_tunnel *t)
{
    while (!is_cancelled(t)) {
        struct addr peer = {.len = sizeof peer.ss};
        struct pollfd p[] = {poll_readable(t->listener),
                             poll_readable(record_pipe_socket(t->carrier.pipe))};
        if (os_poll(p, ARRAY_SIZE(p), -1) <= 0 || p[0].revents == 0) {
            continue;
        }
        const int fd = os_accept(t->listener);
        if (fd < 0 ||
            (getpeername((curl_socket_t)fd, (struct sockaddr *)&peer.ss, &peer.len) == 0 &&
             addr_equal(&peer, &t->caller) && os_socket_set_nonblocking(fd) == 0)) {
            return fd;
        }
        os_socket_close(fd);
    }
    return -1;
}

static void *run_api_tunnel(void *data)
{
    struct api_tunnel *t = data;
    const struct carrier_user user = {.target = CARRIER_API_TARGET, .data = t, .carry = carry_api};
    t->local = accept_caller(t);
    os_socket_close(t->listener);
    if (t->local >= 0) {
        (void)os_setsockopt(t->local, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        carrier_dial(&t->carrier, &user);
        os_socket_close(t->local);
    }
    record_pipe_close(t->carrier.pipe, RECORD_END_THREAD);
    return NULL;
}

/* Returns a non-blocking socket with a free port, or -1. */
static int bind_loopback(struct addr *ret)
{
    const struct sockaddr_in any_port = {.sin_family = AF_INET,
                                         .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = os_socket(AF_INET, SOCK_STREAM, 0);
    *ret = (struct addr){.len = sizeof ret->ss};
    if (fd >= 0 &&
        (os_bind(fd, &any_port, sizeof any_port) != 0 ||
         os_getsockname(fd, &ret->ss, &ret->len) != 0 || os_socket_set_nonblocking(fd) != 0)) {
        os_socket_close(fd);
        return -1;
    }
    return fd;
}

static bool listen_for_caller(struct api_tunnel *t, struct curl_sockaddr *to)
{
    struct addr at;
    t->listener = bind_loopback(&at);
    if (t->listener < 0) {
        return false;
    }
    if (os_listen(t->listener, SOMAXCONN) != 0 || (t->carrier.pipe = record_pipe_new()) == NULL) {
        os_socket_close(t->listener);
        return false;
    }
    memcpy(&to->addr, &at.ss, sizeof(struct sockaddr_in));
    return true;
}

curl_socket_t api_tunnel_open(const char *address, enum carrier_trust trust,
                              struct curl_sockaddr *to, struct api_tunnel **ret)
{
    struct addr caller;
    const int fd = to->family == AF_INET ? bind_loopback(&caller) : -1;
    if (fd < 0) {
        return CURL_SOCKET_BAD;
    }
    struct api_tunnel *t = xcalloc(1, sizeof *t);
    if (!listen_for_caller(t, to)) {
        os_socket_close(fd);
        free(t);
        return CURL_SOCKET_BAD;
    }
    t->caller = caller;
    t->carrier.plan.trust = trust;
    text_copy(t->carrier.plan.addresses, sizeof t->carrier.plan.addresses, blob_str(address));
    t->carrier.started = true;
    t->carrier.thread = thread_start(run_api_tunnel, t);
    *ret = t;
    return (curl_socket_t)fd;
}

bool api_tunnel_report(const struct api_tunnel *t, struct carrier_report *ret)
{
    *ret = (struct carrier_report){.failure = CARRIER_NO_FAILURE};
    if (t != NULL) {
        carrier_get_report(&t->carrier, ret);
    }
    return ret->address[0] != '\0';
}

void api_tunnel_close(struct api_tunnel *t)
{
    if (t != NULL) {
        record_pipe_close(t->carrier.pipe, RECORD_END_LOOP);
        carrier_close(&t->carrier);
        free(t);
    }
}
